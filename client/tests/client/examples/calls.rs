// Every example of the catalogue as the docs print it. Written by `cargo xtask openapi`.
// tidy: long because it is one list that nobody edits

use super::*;

example!(actor_deploy_1, "actor", "Deploy", r#"{"source":"export class Counter { state = { n: 0 }; add({ n }) { this.emit('added', n); console.log('adding'); return this.state.n += n } }","scopes":["none"]}"#, |client| {
    let reply = client.call(actor::DeployRequest::default()
        .source("export class Counter { state = { n: 0 }; add({ n }) { this.emit('added', n); console.log('adding'); return this.state.n += n } }".into())
        .scopes(vec!["none".into()])).await?;
});

example!(actor_deploy_2, "actor", "Deploy", r#"{"source":"export class Counter { state = { n: 0 }; add({ n }) { this.emit('added', n); console.log('adding'); return this.state.n += n } }","scopes":["none"],"timeout":20}"#, |client| {
    let reply = client.call(actor::DeployRequest::default()
        .source("export class Counter { state = { n: 0 }; add({ n }) { this.emit('added', n); console.log('adding'); return this.state.n += n } }".into())
        .scopes(vec!["none".into()])
        .timeout(20)).await?;
});

example!(actor_deploy_3, "actor", "Deploy", r#"{"runtime":"worker","class":"Mailer"}"#, |client| {
    let reply = client.call(actor::DeployRequest::default()
        .runtime("worker".into())
        .class("Mailer".into())).await?;
});

example!(actor_call_1, "actor", "Call", r#"{"class":"Counter","key":"visits","method":"add","args":{"n":2}}"#, |client| {
    let reply = client.call(actor::CallRequest::default()
        .class("Counter".into())
        .key("visits".into())
        .method("add".into())
        .args(wire::Json(serde_json::json!({"n":2})))).await?;
});

example!(actor_send_1, "actor", "Send", r#"{"class":"Counter","key":"visits","method":"add","args":{"n":1}}"#, |client| {
    let reply = client.call(actor::SendRequest::default()
        .class("Counter".into())
        .key("visits".into())
        .method("add".into())
        .args(wire::Json(serde_json::json!({"n":1})))).await?;
});

example!(actor_watch_1, "actor", "Watch", r#"{"class":"Counter","key":"visits","after":0}"#, |client| {
    let mut items = client.stream(actor::WatchRequest::default()
        .class("Counter".into())
        .key("visits".into())
        .after(Some(0))).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(actor_signal_1, "actor", "Signal", r#"{"class":"Counter","key":"visits","name":"typing"}"#, |client| {
    let reply = client.call(actor::SignalRequest::default()
        .class("Counter".into())
        .key("visits".into())
        .name("typing".into())).await?;
});

example!(actor_list_1, "actor", "List", r#"{"class":"Counter"}"#, |client| {
    let reply = client.call(actor::ListRequest::default()
        .class("Counter".into())).await?;
});

example!(actor_inspect_1, "actor", "Inspect", r#"{"class":"Counter","key":"visits"}"#, |client| {
    let reply = client.call(actor::InspectRequest::default()
        .class("Counter".into())
        .key("visits".into())).await?;
});

example!(actor_rows_1, "actor", "Rows", r#"{"class":"Counter","key":"visits"}"#, |client| {
    let reply = client.call(actor::RowsRequest::default()
        .class("Counter".into())
        .key("visits".into())).await?;
});

example!(actor_delete_1, "actor", "Delete", r#"{"class":"Counter","key":"visits","force":true}"#, |client| {
    let reply = client.call(actor::DeleteRequest::default()
        .class("Counter".into())
        .key("visits".into())
        .force(true)).await?;
});

example!(actor_deadletters_1, "actor", "DeadLetters", r#"{"class":"Counter","key":"visits"}"#, |client| {
    let reply = client.call(actor::DeadLettersRequest::default()
        .class("Counter".into())
        .key("visits".into())).await?;
});

example!(actor_replaydeadletters_1, "actor", "ReplayDeadLetters", r#"{"class":"Counter","key":"visits"}"#, |client| {
    let reply = client.call(actor::ReplayDeadLettersRequest::default()
        .class("Counter".into())
        .key("visits".into())).await?;
});

example!(actor_deletedeadletters_1, "actor", "DeleteDeadLetters", r#"{"class":"Counter","key":"visits"}"#, |client| {
    let reply = client.call(actor::DeleteDeadLettersRequest::default()
        .class("Counter".into())
        .key("visits".into())).await?;
});

example!(actor_classes_1, "actor", "Classes", r#"{}"#, |client| {
    let reply = client.call(actor::ClassesRequest::default()).await?;
});

example!(actor_describe_1, "actor", "Describe", r#"{"class":"Counter"}"#, |client| {
    let reply = client.call(actor::DescribeRequest::default()
        .class("Counter".into())).await?;
});

example!(actor_rollback_1, "actor", "Rollback", r#"{"class":"Counter"}"#, |client| {
    let reply = client.call(actor::RollbackRequest::default()
        .class("Counter".into())).await?;
});

example!(actor_deleteclass_1, "actor", "DeleteClass", r#"{"class":"Counter"}"#, |client| {
    let reply = client.call(actor::DeleteClassRequest::default()
        .class("Counter".into())).await?;
});

example!(actor_logs_1, "actor", "Logs", r#"{"class":"Counter"}"#, |client| {
    let reply = client.call(actor::LogsRequest::default()
        .class("Counter".into())).await?;
});

example!(actor_tail_1, "actor", "Tail", r#"{"class":"Counter"}"#, |client| {
    let mut items = client.stream(actor::TailRequest::default()
        .class("Counter".into())).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(actor_take_1, "actor", "Take", r#"{"class":"Mailer"}"#, |client| {
    let reply = client.call(actor::TakeRequest::default()
        .class("Mailer".into())).await?;
});

example!(actor_commit_1, "actor", "Commit", r#"{"class":"Mailer","key":"ann","revision":"4f1c","state":{"sent":1}}"#, |client| {
    let reply = client.call(actor::CommitRequest::default()
        .class("Mailer".into())
        .key("ann".into())
        .revision("4f1c".into())
        .state(wire::Json(serde_json::json!({"sent":1})))).await?;
});

example!(address_lookuppostcode_1, "address", "LookupPostcode", r#"{"postcode":"SW1A 2AA"}"#, |client| {
    let reply = client.call(address::LookupPostcodeRequest::default()
        .postcode("SW1A 2AA".into())).await?;
});

example!(ai_chat_1, "ai", "Chat", r#"{"prompt":"What is the capital of France?"}"#, |client| {
    let reply = client.call(ai::ChatRequest::default()
        .prompt("What is the capital of France?".into())).await?;
});

example!(ai_stream_1, "ai", "Stream", r#"{"prompt":"What is the capital of France?","max_tokens":3}"#, |client| {
    let mut items = client.stream(ai::StreamRequest::default()
        .prompt("What is the capital of France?".into())
        .max_tokens(3)).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(ai_complete_1, "ai", "Complete", r#"{"text":"What is the capital of France?"}"#, |client| {
    let reply = client.call(ai::CompleteRequest::default()
        .text("What is the capital of France?".into())).await?;
});

example!(ai_edit_1, "ai", "Edit", r#"{"text":"The wether is nice."}"#, |client| {
    let reply = client.call(ai::EditRequest::default()
        .text("The wether is nice.".into())).await?;
});

example!(ai_embed_1, "ai", "Embed", r#"{"texts":["The weather is lovely today."]}"#, |client| {
    let reply = client.call(ai::EmbedRequest::default()
        .texts(vec!["The weather is lovely today.".into()])).await?;
});

example!(ai_moderate_1, "ai", "Moderate", r#"{"text":"I will hurt you."}"#, |client| {
    let reply = client.call(ai::ModerateRequest::default()
        .text("I will hurt you.".into())).await?;
});

example!(ai_generate_1, "ai", "Generate", r#"{"text":"A lighthouse at dawn"}"#, |client| {
    let reply = client.call(ai::GenerateRequest::default()
        .text("A lighthouse at dawn".into())).await?;
});

example!(analytics_track_1, "analytics", "Track", r#"{"name":"click"}"#, |client| {
    let reply = client.call(analytics::TrackRequest {
        name: "click".into(),
        ..Default::default()
    }).await?;
});

example!(analytics_track_2, "analytics", "Track", r#"{"name":"click","value":2,"properties":{"browser":"firefox"},"id":"ada"}"#, |client| {
    let reply = client.call(analytics::TrackRequest {
        name: "click".into(),
        value: 2,
        properties: [("browser".into(), "firefox".into())].into(),
        id: "ada".into(),
        ..Default::default()
    }).await?;
});

example!(analytics_read_1, "analytics", "Read", r#"{"name":"click"}"#, |client| {
    let reply = client.call(analytics::ReadRequest {
        name: "click".into(),
    }).await?;
});

example!(analytics_delete_1, "analytics", "Delete", r#"{"name":"click"}"#, |client| {
    let reply = client.call(analytics::DeleteRequest {
        name: "click".into(),
    }).await?;
});

example!(analytics_list_1, "analytics", "List", r#"{}"#, |client| {
    let reply = client.call(analytics::ListRequest::default()).await?;
});

example!(analytics_query_1, "analytics", "Query", r#"{"name":"click","step":"hour"}"#, |client| {
    let reply = client.call(analytics::QueryRequest {
        name: "click".into(),
        step: analytics::Step::Hour,
        ..Default::default()
    }).await?;
});

example!(analytics_top_1, "analytics", "Top", r#"{"name":"click","property":"browser"}"#, |client| {
    let reply = client.call(analytics::TopRequest {
        name: "click".into(),
        property: "browser".into(),
    }).await?;
});

example!(analytics_uniques_1, "analytics", "Uniques", r#"{"name":"click"}"#, |client| {
    let reply = client.call(analytics::UniquesRequest {
        name: "click".into(),
    }).await?;
});

example!(answer_question_1, "answer", "Question", r#"{"query":"What is water?"}"#, |client| {
    let reply = client.call(answer::QuestionRequest::default()
        .query("What is water?".into())).await?;
});

example!(answer_question_2, "answer", "Question", r#"{"query":"5 miles in km"}"#, |client| {
    let reply = client.call(answer::QuestionRequest::default()
        .query("5 miles in km".into())).await?;
});

example!(app_run_1, "app", "Run", r#"{"name":"blog","repo":"github.com/example/blog","branch":"main"}"#, |client| {
    let reply = client.call(app::RunRequest::default()
        .name("blog".into())
        .repo("github.com/example/blog".into())
        .branch("main".into())).await?;
});

example!(app_update_1, "app", "Update", r#"{"name":"blog"}"#, |client| {
    let reply = client.call(app::UpdateRequest::default()
        .name("blog".into())).await?;
});

example!(app_get_1, "app", "Get", r#"{"name":"blog"}"#, |client| {
    let reply = client.call(app::GetRequest::default()
        .name("blog".into())).await?;
});

example!(app_status_1, "app", "Status", r#"{"name":"blog"}"#, |client| {
    let reply = client.call(app::StatusRequest::default()
        .name("blog".into())).await?;
});

example!(app_list_1, "app", "List", r#"{}"#, |client| {
    let reply = client.call(app::ListRequest::default()).await?;
});

example!(app_delete_1, "app", "Delete", r#"{"name":"blog"}"#, |client| {
    let reply = client.call(app::DeleteRequest::default()
        .name("blog".into())).await?;
});

example!(app_resolve_1, "app", "Resolve", r#"{"id":"blog"}"#, |client| {
    let reply = client.call(app::ResolveRequest::default()
        .id("blog".into())).await?;
});

example!(app_regions_1, "app", "Regions", r#"{}"#, |client| {
    let reply = client.call(app::RegionsRequest::default()).await?;
});

example!(app_reserve_1, "app", "Reserve", r#"{"name":"shop"}"#, |client| {
    let reply = client.call(app::ReserveRequest::default()
        .name("shop".into())).await?;
});

example!(app_logs_1, "app", "Logs", r#"{"name":"blog","logs_type":"build"}"#, |client| {
    let reply = client.call(app::LogsRequest::default()
        .name("blog".into())
        .logs_type("build".into())).await?;
});

example!(app_upload_1, "app", "Upload", r#"{"name":"blog","upload":"build-7","content":"H4sIAA=="}"#, |client| {
    let reply = client.call(app::UploadRequest::default()
        .name("blog".into())
        .upload("build-7".into())
        .content(wire::Bytes(b"\x1f\x8b\x08\x00".to_vec()))).await?;
});

example!(app_versions_1, "app", "Versions", r#"{"name":"blog"}"#, |client| {
    let reply = client.call(app::VersionsRequest::default()
        .name("blog".into())).await?;
});

example!(app_rollback_1, "app", "Rollback", r#"{"name":"blog","version":1}"#, |client| {
    let reply = client.call(app::RollbackRequest::default()
        .name("blog".into())
        .version(1)).await?;
});

example!(app_adddomain_1, "app", "AddDomain", r#"{"name":"blog","domain":"example.com"}"#, |client| {
    let reply = client.call(app::AddDomainRequest::default()
        .name("blog".into())
        .domain("example.com".into())).await?;
});

example!(app_domains_1, "app", "Domains", r#"{"name":"blog"}"#, |client| {
    let reply = client.call(app::DomainsRequest::default()
        .name("blog".into())).await?;
});

example!(app_removedomain_1, "app", "RemoveDomain", r#"{"name":"blog","domain":"example.com"}"#, |client| {
    let reply = client.call(app::RemoveDomainRequest::default()
        .name("blog".into())
        .domain("example.com".into())).await?;
});

example!(avatar_generate_1, "avatar", "Generate", r##"{"username":"lovelace","format":"svg","style":"initials","background":"#264653"}"##, |client| {
    let reply = client.call(avatar::GenerateRequest {
        username: "lovelace".into(),
        format: "svg".into(),
        style: avatar::Style::Initials,
        background: "#264653".into(),
        ..Default::default()
    }).await?;
});

example!(bitcoin_lookup_1, "bitcoin", "Lookup", r#"{"address":"1MDUoxL1bGvMxhuoDYx6i11ePytECAk9QK"}"#, |client| {
    let reply = client.call(bitcoin::LookupRequest::default()
        .address("1MDUoxL1bGvMxhuoDYx6i11ePytECAk9QK".into())).await?;
});

example!(bitcoin_price_1, "bitcoin", "Price", r#"{"symbol":"EUR"}"#, |client| {
    let reply = client.call(bitcoin::PriceRequest::default()
        .symbol("EUR".into())).await?;
});

example!(bitcoin_balance_1, "bitcoin", "Balance", r#"{"address":"1MDUoxL1bGvMxhuoDYx6i11ePytECAk9QK"}"#, |client| {
    let reply = client.call(bitcoin::BalanceRequest::default()
        .address("1MDUoxL1bGvMxhuoDYx6i11ePytECAk9QK".into())).await?;
});

example!(bitcoin_transaction_1, "bitcoin", "Transaction", r#"{"hash":"f854aebae95150b379cc1187d848d58225f3c4157fe992bcd166f58bd5063449"}"#, |client| {
    let reply = client.call(bitcoin::TransactionRequest::default()
        .hash("f854aebae95150b379cc1187d848d58225f3c4157fe992bcd166f58bd5063449".into())).await?;
});

example!(cache_get_1, "cache", "Get", r#"{"key":"name"}"#, |client| {
    let reply = client.call(cache::GetRequest { key: "name".into() }).await?;
});

example!(cache_set_1, "cache", "Set", r#"{"key":"name","value":"Ada","ttl":3600}"#, |client| {
    let reply = client.call(cache::SetRequest {
        key: "name".into(),
        value: "Ada".into(),
        ttl: 3600,
        ..Default::default()
    }).await?;
});

example!(cache_set_2, "cache", "Set", r#"{"key":"name","value":"Ada L.","if_version":1}"#, |client| {
    let reply = client.call(cache::SetRequest {
        key: "name".into(),
        value: "Ada L.".into(),
        if_version: 1,
        ..Default::default()
    }).await?;
});

example!(cache_delete_1, "cache", "Delete", r#"{"key":"counter","if_version":2}"#, |client| {
    let reply = client.call(cache::DeleteRequest::default()
        .key("counter".into())
        .if_version(2)).await?;
});

example!(cache_delete_2, "cache", "Delete", r#"{"key":"name"}"#, |client| {
    let reply = client.call(cache::DeleteRequest::default()
        .key("name".into())).await?;
});

example!(cache_increment_1, "cache", "Increment", r#"{"key":"counter","value":2}"#, |client| {
    let reply = client.call(cache::IncrementRequest::default()
        .key("counter".into())
        .value(2)).await?;
});

example!(cache_increment_2, "cache", "Increment", r#"{"key":"counter","value":1,"ttl":60}"#, |client| {
    let reply = client.call(cache::IncrementRequest::default()
        .key("counter".into())
        .value(1)
        .ttl(60)).await?;
});

example!(cache_decrement_1, "cache", "Decrement", r#"{"key":"counter","value":2}"#, |client| {
    let reply = client.call(cache::DecrementRequest {
        key: "counter".into(),
        value: 2,
    }).await?;
});

example!(cache_listkeys_1, "cache", "ListKeys", r#"{}"#, |client| {
    let reply = client.call(cache::ListKeysRequest::default()).await?;
});

example!(cache_touch_1, "cache", "Touch", r#"{"key":"name","ttl":3600}"#, |client| {
    let reply = client.call(cache::TouchRequest {
        key: "name".into(),
        ttl: 3600,
    }).await?;
});

example!(cache_getdelete_1, "cache", "GetDelete", r#"{"key":"a"}"#, |client| {
    let reply = client.call(cache::GetDeleteRequest { key: "a".into() }).await?;
});

example!(cache_getmany_1, "cache", "GetMany", r#"{"keys":["a","b"]}"#, |client| {
    let reply = client.call(cache::GetManyRequest {
        keys: vec!["a".into(), "b".into()],
    }).await?;
});

example!(cache_setmany_1, "cache", "SetMany", r#"{"entries":[{"key":"a","value":"1"},{"key":"counter","value":"1","if_absent":true}]}"#, |client| {
    let reply = client.call(cache::SetManyRequest {
        entries: vec![
            cache::SetRequest {
                key: "a".into(),
                value: "1".into(),
                ..Default::default()
            },
            cache::SetRequest {
                key: "counter".into(),
                value: "1".into(),
                if_absent: true,
                ..Default::default()
            },
        ],
    }).await?;
});

example!(carbon_offset_1, "carbon", "Offset", r#"{}"#, |client| {
    let reply = client.call(carbon::OffsetRequest::default()).await?;
});

example!(carbon_purchases_1, "carbon", "Purchases", r#"{}"#, |client| {
    let reply = client.call(carbon::PurchasesRequest::default()).await?;
});

example!(chat_create_1, "chat", "Create", r#"{"name":"general","description":"The general group"}"#, |client| {
    let reply = client.call(chat::CreateRequest {
        name: "general".into(),
        description: "The general group".into(),
        ..Default::default()
    }).await?;
});

example!(chat_history_1, "chat", "History", r#"{"group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(chat::HistoryRequest {
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        ..Default::default()
    }).await?;
});

example!(chat_send_1, "chat", "Send", r#"{"client":"web","group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209","user_id":"user-1","subject":"Random","text":"Hey whats up?"}"#, |client| {
    let reply = client.call(chat::SendRequest {
        client: "web".into(),
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        user_id: "user-1".into(),
        subject: "Random".into(),
        text: "Hey whats up?".into(),
    }).await?;
});

example!(chat_list_1, "chat", "List", r#"{"user_id":"user-1"}"#, |client| {
    let reply = client.call(chat::ListRequest {
        user_id: "user-1".into(),
        ..Default::default()
    }).await?;
});

example!(chat_delete_1, "chat", "Delete", r#"{"group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(chat::DeleteRequest {
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(chat_join_1, "chat", "Join", r#"{"group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209","user_id":"user-2","after":"00000000-0000-7000-8000-000000000000"}"#, |client| {
    let mut items = client.stream(chat::JoinRequest {
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        user_id: "user-2".into(),
        after: "00000000-0000-7000-8000-000000000000".into(),
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(chat_invite_1, "chat", "Invite", r#"{"group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209","user_id":"user-1"}"#, |client| {
    let reply = client.call(chat::InviteRequest {
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        user_id: "user-1".into(),
    }).await?;
});

example!(chat_leave_1, "chat", "Leave", r#"{"group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209","user_id":"user-2"}"#, |client| {
    let reply = client.call(chat::LeaveRequest {
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        user_id: "user-2".into(),
    }).await?;
});

example!(chat_kick_1, "chat", "Kick", r#"{"group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209","user_id":"user-1"}"#, |client| {
    let reply = client.call(chat::KickRequest {
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        user_id: "user-1".into(),
    }).await?;
});

example!(chat_update_1, "chat", "Update", r#"{"group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209","name":"random"}"#, |client| {
    let reply = client.call(chat::UpdateRequest {
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        name: Some("random".into()),
        ..Default::default()
    }).await?;
});

example!(chat_deletemessage_1, "chat", "DeleteMessage", r#"{"group_id":"12056e59-5d56-40f6-aef0-90f0cd25a209","id":"00000000-0000-7000-a197-f998fce5e975"}"#, |client| {
    let reply = client.call(chat::DeleteMessageRequest {
        group_id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        id: "00000000-0000-7000-a197-f998fce5e975".into(),
    }).await?;
});

example!(comments_create_1, "comments", "Create", r#"{"text":"Nice","topic":"/blog/hello"}"#, |client| {
    let reply = client.call(comments::CreateRequest {
        text: "Nice".into(),
        topic: "/blog/hello".into(),
        ..Default::default()
    }).await?;
});

example!(comments_read_1, "comments", "Read", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(comments::ReadRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(comments_update_1, "comments", "Update", r#"{"comment":{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","text":"Very nice"},"version":1}"#, |client| {
    let reply = client.call(comments::UpdateRequest {
        comment: comments::Comment {
            id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
            created: wire::Rfc3339(0),
            updated: wire::Rfc3339(0),
            text: "Very nice".into(),
            status: comments::Status::Visible,
            ..Default::default()
        },
        version: 1,
    }).await?;
});

example!(comments_delete_1, "comments", "Delete", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(comments::DeleteRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(comments_list_1, "comments", "List", r#"{"topic":"/blog/hello","order":"newest"}"#, |client| {
    let reply = client.call(comments::ListRequest {
        topic: "/blog/hello".into(),
        order: comments::Order::Newest,
        ..Default::default()
    }).await?;
});

example!(comments_events_1, "comments", "Events", r#"{"after":"1"}"#, |client| {
    let mut items = client.stream(comments::EventsRequest {
        after: "1".into(),
        ..Default::default()
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(comments_vote_1, "comments", "Vote", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","user":"user-1","value":1}"#, |client| {
    let reply = client.call(comments::VoteRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        user: "user-1".into(),
        value: 1,
    }).await?;
});

example!(comments_moderate_1, "comments", "Moderate", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","status":"hidden"}"#, |client| {
    let reply = client.call(comments::ModerateRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        status: comments::Status::Hidden,
        ..Default::default()
    }).await?;
});

example!(comments_count_1, "comments", "Count", r#"{"topic":"/blog/hello"}"#, |client| {
    let reply = client.call(comments::CountRequest {
        topic: "/blog/hello".into(),
    }).await?;
});

example!(contact_create_1, "contact", "Create", r#"{"name":"Joe Bloggs","phones":[{"label":"home","number":"010-12345678"}]}"#, |client| {
    let reply = client.call(contact::CreateRequest {
        name: "Joe Bloggs".into(),
        phones: vec![
            contact::Phone {
                label: "home".into(),
                number: "010-12345678".into(),
            },
        ],
        ..Default::default()
    }).await?;
});

example!(contact_read_1, "contact", "Read", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(contact::ReadRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(contact_update_1, "contact", "Update", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","birthday":"1995-01-03","fields":["birthday"]}"#, |client| {
    let reply = client.call(contact::UpdateRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        birthday: "1995-01-03".into(),
        fields: vec!["birthday".into()],
        ..Default::default()
    }).await?;
});

example!(contact_delete_1, "contact", "Delete", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(contact::DeleteRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(contact_list_1, "contact", "List", r#"{}"#, |client| {
    let reply = client.call(contact::ListRequest::default()).await?;
});

example!(contact_search_1, "contact", "Search", r#"{"query":"blo"}"#, |client| {
    let reply = client.call(contact::SearchRequest {
        query: "blo".into(),
        ..Default::default()
    }).await?;
});

example!(contact_birthdays_1, "contact", "Birthdays", r#"{"days":7}"#, |client| {
    let reply = client.call(contact::BirthdaysRequest { days: 7 }).await?;
});

example!(contact_export_1, "contact", "Export", r#"{}"#, |client| {
    let reply = client.call(contact::ExportRequest::default()).await?;
});

example!(contact_import_1, "contact", "Import", r#"{"format":"csv","content":"name,emails\nAnn,work: ann@example.com"}"#, |client| {
    let reply = client.call(contact::ImportRequest::default()
        .format(Some(contact::Format::Csv))
        .content("name,emails\nAnn,work: ann@example.com".into())).await?;
});

example!(contact_import_2, "contact", "Import", r#"{"content":"First Name;Last Name;City\nBen;Okafor;Leeds\n;;York"}"#, |client| {
    let reply = client.call(contact::ImportRequest::default()
        .content("First Name;Last Name;City\nBen;Okafor;Leeds\n;;York".into())).await?;
});

example!(cron_schedule_1, "cron", "Schedule", r#"{"id":"report","name":"Daily report","description":"Mails the numbers of yesterday","interval":"CRON_TZ=Europe/Berlin 30 7 * * MON-FRI","callback":"https://example.com/report"}"#, |client| {
    let reply = client.call(cron::ScheduleRequest {
        id: "report".into(),
        name: "Daily report".into(),
        description: "Mails the numbers of yesterday".into(),
        interval: "CRON_TZ=Europe/Berlin 30 7 * * MON-FRI".into(),
        callback: "https://example.com/report".into(),
    }).await?;
});

example!(cron_delete_1, "cron", "Delete", r#"{"id":"report"}"#, |client| {
    let reply = client.call(cron::DeleteRequest { id: "report".into() }).await?;
});

example!(cron_jobs_1, "cron", "Jobs", r#"{}"#, |client| {
    let reply = client.call(cron::JobsRequest::default()).await?;
});

example!(cron_runs_1, "cron", "Runs", r#"{"id":"report"}"#, |client| {
    let reply = client.call(cron::RunsRequest { id: "report".into() }).await?;
});

example!(cron_trigger_1, "cron", "Trigger", r#"{"id":"report"}"#, |client| {
    let reply = client.call(cron::TriggerRequest { id: "report".into() }).await?;
});

example!(cron_pause_1, "cron", "Pause", r#"{"id":"report"}"#, |client| {
    let reply = client.call(cron::PauseRequest { id: "report".into() }).await?;
});

example!(cron_resume_1, "cron", "Resume", r#"{"id":"report"}"#, |client| {
    let reply = client.call(cron::ResumeRequest { id: "report".into() }).await?;
});

example!(cron_create_1, "cron", "Create", r#"{"id":"reminder","name":"Renewal reminder","at":"2040-01-01T00:00:00Z","callback":"https://example.com/remind","headers":{"Authorization":"Bearer my-token"},"body":"{\"user\":\"u1\"}"}"#, |client| {
    let reply = client.call(cron::CreateRequest::default()
        .id("reminder".into())
        .name("Renewal reminder".into())
        .at(Some(wire::Rfc3339(2208988800000000000)))
        .callback("https://example.com/remind".into())
        .headers([("Authorization".into(), "Bearer my-token".into())].into())
        .body("{\"user\":\"u1\"}".into())).await?;
});

example!(cron_rotatesecret_1, "cron", "RotateSecret", r#"{"id":"report","overlap_seconds":86400}"#, |client| {
    let reply = client.call(cron::RotateSecretRequest::default()
        .id("report".into())
        .overlap_seconds(86400)).await?;
});

example!(crypto_news_1, "crypto", "News", r#"{"symbol":"BTC"}"#, |client| {
    let reply = client.call(crypto::NewsRequest::default()
        .symbol("BTC".into())).await?;
});

example!(crypto_quote_1, "crypto", "Quote", r#"{"symbol":"BTC-USD"}"#, |client| {
    let reply = client.call(crypto::QuoteRequest::default()
        .symbol("BTC-USD".into())).await?;
});

example!(crypto_price_1, "crypto", "Price", r#"{"symbol":"BTCUSD"}"#, |client| {
    let reply = client.call(crypto::PriceRequest::default()
        .symbol("BTCUSD".into())).await?;
});

example!(crypto_history_1, "crypto", "History", r#"{"symbol":"BTCUSD"}"#, |client| {
    let reply = client.call(crypto::HistoryRequest::default()
        .symbol("BTCUSD".into())).await?;
});

example!(crypto_symbols_1, "crypto", "Symbols", r#"{}"#, |client| {
    let reply = client.call(crypto::SymbolsRequest::default()).await?;
});

example!(currency_codes_1, "currency", "Codes", r#"{"prefix":"EU"}"#, |client| {
    let reply = client.call(currency::CodesRequest::default()
        .prefix("EU".into())).await?;
});

example!(currency_rates_1, "currency", "Rates", r#"{"code":"EUR"}"#, |client| {
    let reply = client.call(currency::RatesRequest::default()
        .code("EUR".into())).await?;
});

example!(currency_convert_1, "currency", "Convert", r#"{"from":"USD","to":"GBP","amount":10.0}"#, |client| {
    let reply = client.call(currency::ConvertRequest::default()
        .from("USD".into())
        .to("GBP".into())
        .amount(10.0)).await?;
});

example!(currency_history_1, "currency", "History", r#"{"code":"EUR","date":"2026-03-15"}"#, |client| {
    let reply = client.call(currency::HistoryRequest::default()
        .code("EUR".into())
        .date("2026-03-15".into())).await?;
});

example!(db_create_1, "db", "Create", r#"{"table":"users","record":{"id":"1","name":"Jane","age":42}}"#, |client| {
    let reply = client.call(db::CreateRequest::default()
        .table("users".into())
        .record([
            ("id".into(), wire::Json(serde_json::json!("1"))),
            ("name".into(), wire::Json(serde_json::json!("Jane"))),
            ("age".into(), wire::Json(serde_json::json!(42))),
        ].into())).await?;
});

example!(db_create_2, "db", "Create", r#"{"table":"blog/tags","record":{"name":"jam"},"id":"1","returning":true}"#, |client| {
    let reply = client.call(db::CreateRequest::default()
        .table("blog/tags".into())
        .record([("name".into(), wire::Json(serde_json::json!("jam")))].into())
        .id("1".into())
        .returning(true)).await?;
});

example!(db_create_3, "db", "Create", r#"{"table":"field/jobs","record":{"report":{"id":"08af2ec4-5684-480f-abcf-282cd1300ecf"}},"id":"1"}"#, |client| {
    let reply = client.call(db::CreateRequest::default()
        .table("field/jobs".into())
        .record([
            (
                "report".into(),
                wire::Json(serde_json::json!({"id":"08af2ec4-5684-480f-abcf-282cd1300ecf"})),
            ),
        ].into())
        .id("1".into())).await?;
});

example!(db_create_4, "db", "Create", r#"{"table":"field/jobs","record":{"title":"Roof"},"id":"2"}"#, |client| {
    let reply = client.call(db::CreateRequest::default()
        .table("field/jobs".into())
        .record([("title".into(), wire::Json(serde_json::json!("Roof")))].into())
        .id("2".into())).await?;
});

example!(db_create_5, "db", "Create", r#"{"table":"blog/tags","record":{"name":"tea"},"id":"2"}"#, |client| {
    let reply = client.call(db::CreateRequest::default()
        .table("blog/tags".into())
        .record([("name".into(), wire::Json(serde_json::json!("tea")))].into())
        .id("2".into())).await?;
});

example!(db_read_1, "db", "Read", r#"{"table":"users","query":"age >= 18","orderBy":"name"}"#, |client| {
    let reply = client.call(db::ReadRequest::default()
        .table("users".into())
        .query("age >= 18".into())
        .order_by("name".into())).await?;
});

example!(db_read_2, "db", "Read", r#"{"table":"users","query":"name == $name","params":{"name":"Ann"}}"#, |client| {
    let reply = client.call(db::ReadRequest::default()
        .table("users".into())
        .query("name == $name".into())
        .params([("name".into(), wire::Json(serde_json::json!("Ann")))].into())).await?;
});

example!(db_read_3, "db", "Read", r#"{"table":"users","query":"age > 18","orderBy":"age desc"}"#, |client| {
    let reply = client.call(db::ReadRequest::default()
        .table("users".into())
        .query("age > 18".into())
        .order_by("age desc".into())).await?;
});

example!(db_update_1, "db", "Update", r#"{"table":"users","id":"1","record":{"age":43}}"#, |client| {
    let reply = client.call(db::UpdateRequest::default()
        .table("users".into())
        .id("1".into())
        .record([("age".into(), wire::Json(serde_json::json!(43)))].into())).await?;
});

example!(db_update_2, "db", "Update", r#"{"table":"blog/tags","id":"1","increment":{"uses":1},"where":"uses < 10"}"#, |client| {
    let reply = client.call(db::UpdateRequest::default()
        .table("blog/tags".into())
        .id("1".into())
        .increment([("uses".into(), wire::Json(serde_json::json!(1)))].into())
        .r#where("uses < 10".into())).await?;
});

example!(db_delete_1, "db", "Delete", r#"{"table":"users","id":"2"}"#, |client| {
    let reply = client.call(db::DeleteRequest::default()
        .table("users".into())
        .id("2".into())).await?;
});

example!(db_delete_2, "db", "Delete", r#"{"table":"blog/tags","id":"1","where":"uses == 0"}"#, |client| {
    let reply = client.call(db::DeleteRequest::default()
        .table("blog/tags".into())
        .id("1".into())
        .r#where("uses == 0".into())).await?;
});

example!(db_delete_3, "db", "Delete", r#"{"table":"field/jobs","id":"2"}"#, |client| {
    let reply = client.call(db::DeleteRequest::default()
        .table("field/jobs".into())
        .id("2".into())).await?;
});

example!(db_truncate_1, "db", "Truncate", r#"{"table":"users"}"#, |client| {
    let reply = client.call(db::TruncateRequest { table: "users".into() }).await?;
});

example!(db_count_1, "db", "Count", r#"{"table":"users"}"#, |client| {
    let reply = client.call(db::CountRequest::default()
        .table("users".into())).await?;
});

example!(db_count_2, "db", "Count", r#"{"table":"users","query":"age in $ages","params":{"ages":[17,30]}}"#, |client| {
    let reply = client.call(db::CountRequest::default()
        .table("users".into())
        .query("age in $ages".into())
        .params([("ages".into(), wire::Json(serde_json::json!([17,30])))].into())).await?;
});

example!(db_count_3, "db", "Count", r#"{"table":"users","query":"email == null"}"#, |client| {
    let reply = client.call(db::CountRequest::default()
        .table("users".into())
        .query("email == null".into())).await?;
});

example!(db_renametable_1, "db", "RenameTable", r#"{"from":"users","to":"people"}"#, |client| {
    let reply = client.call(db::RenameTableRequest {
        from: "users".into(),
        to: "people".into(),
    }).await?;
});

example!(db_listtables_1, "db", "ListTables", r#"{}"#, |client| {
    let reply = client.call(db::ListTablesRequest {}).await?;
});

example!(db_droptable_1, "db", "DropTable", r#"{"table":"people"}"#, |client| {
    let reply = client.call(db::DropTableRequest {
        table: "people".into(),
    }).await?;
});

example!(db_batch_1, "db", "Batch", r#"{"table":"users","writes":[{"record":{"id":"2","name":"Joe","age":17}},{"record":{"id":"3","name":"Ann","age":30}}]}"#, |client| {
    let reply = client.call(db::BatchRequest::default()
        .table("users".into())
        .writes(vec![
            db::Write::default()
                .op(db::Op::Create)
                .record([
                    ("id".into(), wire::Json(serde_json::json!("2"))),
                    ("name".into(), wire::Json(serde_json::json!("Joe"))),
                    ("age".into(), wire::Json(serde_json::json!(17))),
                ].into()),
            db::Write::default()
                .op(db::Op::Create)
                .record([
                    ("id".into(), wire::Json(serde_json::json!("3"))),
                    ("name".into(), wire::Json(serde_json::json!("Ann"))),
                    ("age".into(), wire::Json(serde_json::json!(30))),
                ].into()),
        ])).await?;
});

example!(db_batch_2, "db", "Batch", r#"{"table":"blog/tags","writes":[{"op":"upsert","id":"2","record":{"name":"jam","uses":2},"where":"uses < 2","on":["name"]}]}"#, |client| {
    let reply = client.call(db::BatchRequest::default()
        .table("blog/tags".into())
        .writes(vec![
            db::Write::default()
                .op(db::Op::Upsert)
                .id("2".into())
                .record([
                    ("name".into(), wire::Json(serde_json::json!("jam"))),
                    ("uses".into(), wire::Json(serde_json::json!(2))),
                ].into())
                .r#where("uses < 2".into())
                .on(vec!["name".into()]),
        ])).await?;
});

example!(db_aggregate_1, "db", "Aggregate", r#"{"table":"users","query":"age >= 18","field":"age"}"#, |client| {
    let reply = client.call(db::AggregateRequest::default()
        .table("users".into())
        .query("age >= 18".into())
        .field("age".into())).await?;
});

example!(db_aggregate_2, "db", "Aggregate", r#"{"table":"users","query":"age > 40","field":"age","group_by":["name"]}"#, |client| {
    let reply = client.call(db::AggregateRequest::default()
        .table("users".into())
        .query("age > 40".into())
        .field("age".into())
        .group_by(vec!["name".into()])).await?;
});

example!(db_explain_1, "db", "Explain", r#"{"table":"users","query":"age == 43"}"#, |client| {
    let reply = client.call(db::ExplainRequest::default()
        .table("users".into())
        .query("age == 43".into())).await?;
});

example!(db_createindex_1, "db", "CreateIndex", r#"{"table":"users","field":"age"}"#, |client| {
    let reply = client.call(db::CreateIndexRequest::default()
        .table("users".into())
        .field("age".into())).await?;
});

example!(db_createindex_2, "db", "CreateIndex", r#"{"table":"users","fields":["name","age"]}"#, |client| {
    let reply = client.call(db::CreateIndexRequest::default()
        .table("users".into())
        .fields(vec!["name".into(), "age".into()])).await?;
});

example!(db_dropindex_1, "db", "DropIndex", r#"{"table":"users","field":"age"}"#, |client| {
    let reply = client.call(db::DropIndexRequest {
        table: "users".into(),
        field: "age".into(),
    }).await?;
});

example!(db_configuretable_1, "db", "ConfigureTable", r#"{"table":"users","scan_rows":50000}"#, |client| {
    let reply = client.call(db::ConfigureTableRequest {
        table: "users".into(),
        scan_rows: 50000,
        ..Default::default()
    }).await?;
});

example!(db_describetable_1, "db", "DescribeTable", r#"{"table":"users"}"#, |client| {
    let reply = client.call(db::DescribeTableRequest {
        table: "users".into(),
    }).await?;
});

example!(db_watch_1, "db", "Watch", r#"{"table":"users","after":4}"#, |client| {
    let mut items = client.stream(db::WatchRequest::default()
        .table("users".into())
        .after(4)).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(db_watch_2, "db", "Watch", r#"{"table":"users","query":"age > 40","existing":true}"#, |client| {
    let mut items = client.stream(db::WatchRequest::default()
        .table("users".into())
        .query("age > 40".into())
        .existing(true)).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(db_setrules_1, "db", "SetRules", r#"{"table":"shop/orders","read":"buyer == $user"}"#, |client| {
    let reply = client.call(db::SetRulesRequest::default()
        .table("shop/orders".into())
        .read("buyer == $user".into())).await?;
});

example!(db_readrules_1, "db", "ReadRules", r#"{"table":"shop/orders"}"#, |client| {
    let reply = client.call(db::ReadRulesRequest::default()
        .table("shop/orders".into())).await?;
});

example!(db_configuresearch_1, "db", "ConfigureSearch", r#"{"table":"users","fields":["name"]}"#, |client| {
    let reply = client.call(db::ConfigureSearchRequest::default()
        .table("users".into())
        .fields(vec!["name".into()])).await?;
});

example!(db_search_1, "db", "Search", r#"{"table":"users","text":"jan*"}"#, |client| {
    let reply = client.call(db::SearchRequest::default()
        .table("users".into())
        .text("jan*".into())).await?;
});

example!(db_search_2, "db", "Search", r#"{"table":"users","text":"jane","query":"age > 40"}"#, |client| {
    let reply = client.call(db::SearchRequest::default()
        .table("users".into())
        .text("jane".into())
        .query("age > 40".into())).await?;
});

example!(db_watchpage_1, "db", "WatchPage", r#"{"table":"users","query":"age > 40","orderBy":"age desc","limit":20}"#, |client| {
    let mut items = client.stream(db::WatchPageRequest::default()
        .table("users".into())
        .query("age > 40".into())
        .order_by("age desc".into())
        .limit(20)).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(db_get_1, "db", "Get", r#"{"table":"users","id":"3","query":"age >= 18"}"#, |client| {
    let reply = client.call(db::GetRequest::default()
        .table("users".into())
        .id("3".into())
        .query("age >= 18".into())).await?;
});

example!(db_setschema_1, "db", "SetSchema", r#"{"database":"shop","tables":{"stock":{"schema":{"properties":{"left":{"type":"integer","minimum":0}}}},"orders":{"references":{"item":"stock restrict"}}}}"#, |client| {
    let reply = client.call(db::SetSchemaRequest::default()
        .database("shop".into())
        .tables([
            (
                "stock".into(),
                wire::Json(serde_json::json!({"schema":{"properties":{"left":{"type":"integer","minimum":0}}}})),
            ),
            (
                "orders".into(),
                wire::Json(serde_json::json!({"references":{"item":"stock restrict"}})),
            ),
        ].into())).await?;
});

example!(db_setschema_2, "db", "SetSchema", r#"{"database":"blog","tables":{"tags":{"schema":{"properties":{"name":{"type":"string"},"uses":{"type":"integer","default":0}}},"indexes":[{"fields":["name"],"unique":true}]}}}"#, |client| {
    let reply = client.call(db::SetSchemaRequest::default()
        .database("blog".into())
        .tables([
            (
                "tags".into(),
                wire::Json(serde_json::json!({"schema":{"properties":{"name":{"type":"string"},"uses":{"type":"integer","default":0}}},"indexes":[{"fields":["name"],"unique":true}]})),
            ),
        ].into())).await?;
});

example!(db_setschema_3, "db", "SetSchema", r#"{"database":"field","tables":{"jobs":{"files":{"report":{}},"numbers":{"number":{"format":"WO-{n:04}"}},"history":{"keep":"7y"}}}}"#, |client| {
    let reply = client.call(db::SetSchemaRequest::default()
        .database("field".into())
        .tables([
            (
                "jobs".into(),
                wire::Json(serde_json::json!({"files":{"report":{}},"numbers":{"number":{"format":"WO-{n:04}"}},"history":{"keep":"7y"}})),
            ),
        ].into())).await?;
});

example!(db_transact_1, "db", "Transact", r#"{"database":"shop","writes":[{"table":"stock","record":{"id":"jam","left":5}},{"op":"update","table":"stock","id":"jam","increment":{"left":-1}},{"table":"orders","record":{"id":"1","item":"jam"}}]}"#, |client| {
    let reply = client.call(db::TransactRequest::default()
        .database("shop".into())
        .writes(vec![
            db::Write::default()
                .op(db::Op::Create)
                .table("stock".into())
                .record([
                    ("id".into(), wire::Json(serde_json::json!("jam"))),
                    ("left".into(), wire::Json(serde_json::json!(5))),
                ].into()),
            db::Write::default()
                .op(db::Op::Update)
                .table("stock".into())
                .id("jam".into())
                .increment([
                    ("left".into(), wire::Json(serde_json::json!(-1))),
                ].into()),
            db::Write::default()
                .op(db::Op::Create)
                .table("orders".into())
                .record([
                    ("id".into(), wire::Json(serde_json::json!("1"))),
                    ("item".into(), wire::Json(serde_json::json!("jam"))),
                ].into()),
        ])).await?;
});

example!(db_transact_2, "db", "Transact", r#"{"database":"blog","writes":[{"op":"update","table":"tags","id":"1","increment":{"uses":-2},"where":"uses >= 2"}],"returning":true}"#, |client| {
    let reply = client.call(db::TransactRequest::default()
        .database("blog".into())
        .writes(vec![
            db::Write::default()
                .op(db::Op::Update)
                .table("tags".into())
                .id("1".into())
                .increment([
                    ("uses".into(), wire::Json(serde_json::json!(-2))),
                ].into())
                .r#where("uses >= 2".into()),
        ])
        .returning(true)).await?;
});

example!(db_describedatabase_1, "db", "DescribeDatabase", r#"{"database":"shop"}"#, |client| {
    let reply = client.call(db::DescribeDatabaseRequest::default()
        .database("shop".into())).await?;
});

example!(db_listdatabases_1, "db", "ListDatabases", r#"{}"#, |client| {
    let reply = client.call(db::ListDatabasesRequest::default()).await?;
});

example!(db_exportdatabase_1, "db", "ExportDatabase", r#"{"database":"shop"}"#, |client| {
    let reply = client.call(db::ExportDatabaseRequest::default()
        .database("shop".into())).await?;
});

example!(db_validaterecords_1, "db", "ValidateRecords", r#"{"table":"shop/orders"}"#, |client| {
    let reply = client.call(db::ValidateRecordsRequest::default()
        .table("shop/orders".into())).await?;
});

example!(db_tryrule_1, "db", "TryRule", r#"{"table":"shop/orders","rule":"buyer == $user","user":"ann","records":[{"buyer":"ann"},{"buyer":"bob"}]}"#, |client| {
    let reply = client.call(db::TryRuleRequest::default()
        .table("shop/orders".into())
        .rule("buyer == $user".into())
        .user("ann".into())
        .records(vec![
            [("buyer".into(), wire::Json(serde_json::json!("ann")))].into(),
            [("buyer".into(), wire::Json(serde_json::json!("bob")))].into(),
        ])).await?;
});

example!(db_deletewhere_1, "db", "DeleteWhere", r#"{"table":"shop/orders","query":"item == $item","params":{"item":"jam"}}"#, |client| {
    let reply = client.call(db::DeleteWhereRequest::default()
        .table("shop/orders".into())
        .query("item == $item".into())
        .params([("item".into(), wire::Json(serde_json::json!("jam")))].into())).await?;
});

example!(db_dropdatabase_1, "db", "DropDatabase", r#"{"database":"shop"}"#, |client| {
    let reply = client.call(db::DropDatabaseRequest::default()
        .database("shop".into())).await?;
});

example!(db_recordmigration_1, "db", "RecordMigration", r#"{"database":"shop","name":"shop/0001-seed"}"#, |client| {
    let reply = client.call(db::RecordMigrationRequest::default()
        .database("shop".into())
        .name("shop/0001-seed".into())).await?;
});

example!(db_import_1, "db", "Import", r#"{"database":"shop","writes":[{"table":"stock","id":"jam","record":{"left":5}},{"table":"orders","id":"2","record":{"item":"jam"}}]}"#, |client| {
    let reply = client.call(db::ImportRequest::default()
        .database("shop".into())
        .writes(vec![
            db::Write::default()
                .op(db::Op::Create)
                .table("stock".into())
                .id("jam".into())
                .record([
                    ("left".into(), wire::Json(serde_json::json!(5))),
                ].into()),
            db::Write::default()
                .op(db::Op::Create)
                .table("orders".into())
                .id("2".into())
                .record([
                    ("item".into(), wire::Json(serde_json::json!("jam"))),
                ].into()),
        ])).await?;
});

example!(db_convert_1, "db", "Convert", r#"{"table":"shop/stock","name":"labels","step":"begin","fills":["label"]}"#, |client| {
    let reply = client.call(db::ConvertRequest::default()
        .table("shop/stock".into())
        .name("labels".into())
        .step(db::ConversionStep::Begin)
        .fills(vec!["label".into()])).await?;
});

example!(db_readconversion_1, "db", "ReadConversion", r#"{"table":"shop/stock","name":"labels"}"#, |client| {
    let reply = client.call(db::ReadConversionRequest::default()
        .table("shop/stock".into())
        .name("labels".into())).await?;
});

example!(db_storefile_1, "db", "StoreFile", r#"{"table":"field/jobs","field":"report","name":"report.txt","content":"RG9uZQ=="}"#, |client| {
    let reply = client.call(db::StoreFileRequest::default()
        .table("field/jobs".into())
        .field("report".into())
        .name("report.txt".into())
        .content(wire::Bytes(b"Done".to_vec()))).await?;
});

example!(db_beginupload_1, "db", "BeginUpload", r#"{"table":"field/jobs","field":"report","name":"film.mp4","size":15000000}"#, |client| {
    let reply = client.call(db::BeginUploadRequest::default()
        .table("field/jobs".into())
        .field("report".into())
        .name("film.mp4".into())
        .size(15000000)).await?;
});

example!(db_finishupload_1, "db", "FinishUpload", r#"{"table":"field/jobs","id":"08af2ec4-5684-480f-abcf-282cd1300ecf"}"#, |client| {
    let reply = client.call(db::FinishUploadRequest::default()
        .table("field/jobs".into())
        .id("08af2ec4-5684-480f-abcf-282cd1300ecf".into())).await?;
});

example!(db_readfile_1, "db", "ReadFile", r#"{"table":"field/jobs","id":"1","file":"08af2ec4-5684-480f-abcf-282cd1300ecf"}"#, |client| {
    let reply = client.call(db::ReadFileRequest::default()
        .table("field/jobs".into())
        .id("1".into())
        .file("08af2ec4-5684-480f-abcf-282cd1300ecf".into())).await?;
});

example!(db_history_1, "db", "History", r#"{"table":"field/jobs","op":"delete"}"#, |client| {
    let reply = client.call(db::HistoryRequest::default()
        .table("field/jobs".into())
        .op("delete".into())).await?;
});

example!(db_undelete_1, "db", "Undelete", r#"{"table":"field/jobs","id":"2"}"#, |client| {
    let reply = client.call(db::UndeleteRequest::default()
        .table("field/jobs".into())
        .id("2".into())).await?;
});

example!(db_erase_1, "db", "Erase", r#"{"table":"blog/tags","id":"2"}"#, |client| {
    let reply = client.call(db::EraseRequest::default()
        .table("blog/tags".into())
        .id("2".into())).await?;
});

example!(db_sql_1, "db", "Sql", r#"{"sql":"SELECT 3 * $price AS total","params":{"price":4}}"#, |client| {
    let reply = client.call(db::SqlRequest::default()
        .sql("SELECT 3 * $price AS total".into())
        .params([("price".into(), wire::Json(serde_json::json!(4)))].into())).await?;
});

example!(db_readworkbook_1, "db", "ReadWorkbook", r#"{"content":"UEsDBBQAAAAIAAAAIVihD2yldwAAAKgAAAALAAAAX3JlbHMvLnJlbHNdzkEOwiAQheGrNByg07hwYaArN26NF0AcCikwZJjGentZVpd/8vLl6TsmK5FKC7G2WR9zuL2MYjU8PhWNCiL1AtBcwGzbSBXLnpMnzlZ68gLkfXR4JbdlLAKnaToDH/m/RZctLyhG7QnexOuTaB07qmDW8HvsC1BLAwQUAAAACAAAACFYC/Le9S8AAABAAAAADwAAAHhsL3dvcmtib29rLnhtbLMpzy/KTsrPz7azKc5ITS0phtIKeYm5qbZKjkoKRVaZKbZKRUr6djb6MCX6cF0AUEsDBBQAAAAIAAAAIVhgXPhfdwAAAKQAAAAaAAAAeGwvX3JlbHMvd29ya2Jvb2sueG1sLnJlbHNVzjEOwjAMheGrVDlAXTEwoKQTCyviAlFwmogmjmwj6O2bCZXxf8OnZ++4es1UJeUmsz3mcHs6w2Z4bA2dSartAiAhYfEyUsP6LWskLl578gIUYw54pfAuWBVO03QGPvLwIX5JQtSOel5QnflNAn7soIHZwv+pHVBLAwQUAAAACAAAACFYuq9e308AAACgAAAAEwAAAHhsL3dvcmtzaGVldHMvYS54bWyzKc8vyi7OSE0tsbMBUy6JJYl2NkX55XY2yQoltkrFJUVKdjZldnmJuak2+mV2NvrJaDKJ6QgJfbBGTN2OKYkIzSABYzM0PfpItusjHAUAUEsBAhQDFAAAAAgAAAAhWKEPbKV3AAAAqAAAAAsAAAAAAAAAAAAAAIABAAAAAF9yZWxzLy5yZWxzUEsBAhQDFAAAAAgAAAAhWAvy3vUvAAAAQAAAAA8AAAAAAAAAAAAAAIABoAAAAHhsL3dvcmtib29rLnhtbFBLAQIUAxQAAAAIAAAAIVhgXPhfdwAAAKQAAAAaAAAAAAAAAAAAAACAAfwAAAB4bC9fcmVscy93b3JrYm9vay54bWwucmVsc1BLAQIUAxQAAAAIAAAAIVi6r17fTwAAAKAAAAATAAAAAAAAAAAAAACAAasBAAB4bC93b3Jrc2hlZXRzL2EueG1sUEsFBgAAAAAEAAQA/wAAACsCAAAAAA=="}"#, |client| {
    let reply = client.call(db::ReadWorkbookRequest::default()
        .content(wire::Bytes(b"PK\x03\x04\x14\x00\x00\x00\x08\x00\x00\x00!X\xa1\x0fl\xa5w\x00\x00\x00\xa8\x00\x00\x00\x0b\x00\x00\x00_rels/.rels]\xceA\x0e\xc2 \x10\x85\xe1\xab4\x1c\xa0\xd3\xb8pa\xa0+7n\x8d\x17@\x1c\n)0d\x98\xc6z{YV\x97\x7f\xf2\xf2\xe5\xe9;&+\x91J\x0b\xb1\xb6Y\x1fs\xb8\xbd\x8cb5<>\x15\x8d\n\"\xf5\x02\xd0\\\xc0l\xdbH\x15\xcb\x9e\x93\'\xceVz\xf2\x02\xe4}tx%\xb7e,\x02\xa7i:\x03\x1f\xf9\xbfE\x97-/(F\xed\t\xde\xc4\xeb\x93h\x1d;\xaa`\xd6\xf0{\xec\x0bPK\x03\x04\x14\x00\x00\x00\x08\x00\x00\x00!X\x0b\xf2\xde\xf5/\x00\x00\x00@\x00\x00\x00\x0f\x00\x00\x00xl/workbook.xml\xb3)\xcf/\xcaN\xca\xcf\xcf\xb6\xb3)\xceHM-)\x86\xd2\ny\x89\xb9\xa9\xb6J\x8eJ\nEV\x99)\xb6JEJ\xfav6\xfa0%\xfap]\x00PK\x03\x04\x14\x00\x00\x00\x08\x00\x00\x00!X`\\\xf8_w\x00\x00\x00\xa4\x00\x00\x00\x1a\x00\x00\x00xl/_rels/workbook.xml.relsU\xce1\x0e\xc20\x0c\x85\xe1\xabT9@]10\xa0\xa4\x13\x0b+\xe2\x02Qp\x9a\x88&\x8el#\xe8\xed\x9b\t\x95\xf1\x7f\xc3\xa7g\xef\xb8z\xcdT%\xe5&\xb3=\xe6p{:\xc3fxl\r\x9dI\xaa\xed\x02 !a\xf12R\xc3\xfa-k$.^{\xf2\x02\x14c\x0ex\xa5\xf0.X\x15N\xd3t\x06>\xf2\xf0!~IB\xd4\x8ez^P\x9d\xf9M\x02~\xec\xa0\x81\xd9\xc2\xff\xa9\x1dPK\x03\x04\x14\x00\x00\x00\x08\x00\x00\x00!X\xba\xaf^\xdfO\x00\x00\x00\xa0\x00\x00\x00\x13\x00\x00\x00xl/worksheets/a.xml\xb3)\xcf/\xca.\xceHM-\xb1\xb3\x01S.\x89%\x89v6E\xf9\xe5v6\xc9\n%\xb6J\xc5%EJv6evy\x89\xb9\xa96\xfaev6\xfa\xc9h2\x89\xe9\x08\t}\xb0FL\xdd\x8e)\x89\x08\xcd \x01c34=\xfaH\xb6\xeb#\x1c\x05\x00PK\x01\x02\x14\x03\x14\x00\x00\x00\x08\x00\x00\x00!X\xa1\x0fl\xa5w\x00\x00\x00\xa8\x00\x00\x00\x0b\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x01\x00\x00\x00\x00_rels/.relsPK\x01\x02\x14\x03\x14\x00\x00\x00\x08\x00\x00\x00!X\x0b\xf2\xde\xf5/\x00\x00\x00@\x00\x00\x00\x0f\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x01\xa0\x00\x00\x00xl/workbook.xmlPK\x01\x02\x14\x03\x14\x00\x00\x00\x08\x00\x00\x00!X`\\\xf8_w\x00\x00\x00\xa4\x00\x00\x00\x1a\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x01\xfc\x00\x00\x00xl/_rels/workbook.xml.relsPK\x01\x02\x14\x03\x14\x00\x00\x00\x08\x00\x00\x00!X\xba\xaf^\xdfO\x00\x00\x00\xa0\x00\x00\x00\x13\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x01\xab\x01\x00\x00xl/worksheets/a.xmlPK\x05\x06\x00\x00\x00\x00\x04\x00\x04\x00\xff\x00\x00\x00+\x02\x00\x00\x00\x00".to_vec()))).await?;
});

example!(db_exportrecord_1, "db", "ExportRecord", r#"{"table":"blog/tags","id":"2"}"#, |client| {
    let mut items = client.stream(db::ExportRecordRequest::default()
        .table("blog/tags".into())
        .id("2".into())).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(dns_query_1, "dns", "Query", r#"{"name":"example.com","type":"MX"}"#, |client| {
    let reply = client.call(dns::QueryRequest::default()
        .name("example.com".into())
        .r#type("MX".into())).await?;
});

example!(dns_whois_1, "dns", "Whois", r#"{"domain":"www.example.com"}"#, |client| {
    let reply = client.call(dns::WhoisRequest::default()
        .domain("www.example.com".into())).await?;
});

example!(email_send_1, "email", "Send", r#"{"from":"Example Shop","to":"joe@example.com","subject":"Your order has shipped","text_body":"It arrives on Tuesday."}"#, |client| {
    let reply = client.call(email::SendRequest::default()
        .from("Example Shop".into())
        .to("joe@example.com".into())
        .subject("Your order has shipped".into())
        .text_body("It arrives on Tuesday.".into())).await?;
});

example!(email_parse_1, "email", "Parse", r#"{"address":"Joe Blogs <joe@example.com>"}"#, |client| {
    let reply = client.call(email::ParseRequest::default()
        .address("Joe Blogs <joe@example.com>".into())).await?;
});

example!(email_validate_1, "email", "Validate", r#"{"address":"joe@example.com"}"#, |client| {
    let reply = client.call(email::ValidateRequest::default()
        .address("joe@example.com".into())).await?;
});

example!(email_status_1, "email", "Status", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(email::StatusRequest::default()
        .id("12056e59-5d56-40f6-aef0-90f0cd25a209".into())).await?;
});

example!(email_messages_1, "email", "Messages", r#"{}"#, |client| {
    let reply = client.call(email::MessagesRequest::default()).await?;
});

example!(email_outbox_1, "email", "Outbox", r#"{"to":"joe@example.com"}"#, |client| {
    let reply = client.call(email::OutboxRequest::default()
        .to("joe@example.com".into())).await?;
});

example!(email_unsuppress_1, "email", "Unsuppress", r#"{"address":"joe@example.com"}"#, |client| {
    let reply = client.call(email::UnsuppressRequest::default()
        .address("joe@example.com".into())).await?;
});

example!(emoji_find_1, "emoji", "Find", r#"{"alias":":beer:"}"#, |client| {
    let reply = client.call(emoji::FindRequest {
        alias: ":beer:".into(),
        ..Default::default()
    }).await?;
});

example!(emoji_flag_1, "emoji", "Flag", r#"{"code":"GB"}"#, |client| {
    let reply = client.call(emoji::FlagRequest { code: "GB".into() }).await?;
});

example!(emoji_print_1, "emoji", "Print", r#"{"text":"grab a :beer:"}"#, |client| {
    let reply = client.call(emoji::PrintRequest {
        text: "grab a :beer:".into(),
    }).await?;
});

example!(emoji_demojize_1, "emoji", "Demojize", r#"{"text":"grab a 🍺"}"#, |client| {
    let reply = client.call(emoji::DemojizeRequest {
        text: "grab a 🍺".into(),
    }).await?;
});

example!(emoji_strip_1, "emoji", "Strip", r#"{"text":"cheers🍺"}"#, |client| {
    let reply = client.call(emoji::StripRequest {
        text: "cheers🍺".into(),
    }).await?;
});

example!(emoji_describe_1, "emoji", "Describe", r#"{"emoji":"🍕"}"#, |client| {
    let reply = client.call(emoji::DescribeRequest { emoji: "🍕".into() }).await?;
});

example!(emoji_search_1, "emoji", "Search", r#"{"query":"pepperoni","limit":1}"#, |client| {
    let reply = client.call(emoji::SearchRequest {
        query: "pepperoni".into(),
        limit: 1,
    }).await?;
});

example!(emoji_random_1, "emoji", "Random", r#"{"group":"food"}"#, |client| {
    let reply = client.call(emoji::RandomRequest { group: "food".into() }).await?;
});

example!(emoji_list_1, "emoji", "List", r#"{"group":"food","limit":1}"#, |client| {
    let reply = client.call(emoji::ListRequest {
        group: "food".into(),
        limit: 1,
        ..Default::default()
    }).await?;
});

example!(ethereum_balance_1, "ethereum", "Balance", r#"{"address":"0x70997970C51812dc3A010C7d01b50e0d17dc79C8"}"#, |client| {
    let reply = client.call(ethereum::BalanceRequest::default()
        .address("0x70997970C51812dc3A010C7d01b50e0d17dc79C8".into())).await?;
});

example!(ethereum_broadcast_1, "ethereum", "Broadcast", r#"{"hex":"0x02f874827a6980843b9aca0084773594008252089470997970c51812dc3a010c7d01b50e0d17dc79c8880de0b6b3a764000080c080a074128fd7d42631897474d93692787a2e56b813754468caaca4993c641c986a37a06d5a3b027177cc2841199b70400fece0a29ac5eabee2fa9cbf9b6aa213716c48"}"#, |client| {
    let reply = client.call(ethereum::BroadcastRequest::default()
        .hex("0x02f874827a6980843b9aca0084773594008252089470997970c51812dc3a010c7d01b50e0d17dc79c8880de0b6b3a764000080c080a074128fd7d42631897474d93692787a2e56b813754468caaca4993c641c986a37a06d5a3b027177cc2841199b70400fece0a29ac5eabee2fa9cbf9b6aa213716c48".into())).await?;
});

example!(ethereum_transaction_1, "ethereum", "Transaction", r#"{"hash":"0x7d4c13ed95c0cee830d7457ec5a5976db1fc301cfa7a23fef0039a7ccf6aea87"}"#, |client| {
    let reply = client.call(ethereum::TransactionRequest::default()
        .hash("0x7d4c13ed95c0cee830d7457ec5a5976db1fc301cfa7a23fef0039a7ccf6aea87".into())).await?;
});

example!(evchargers_search_1, "evchargers", "Search", r#"{"location":{"latitude":51.53125,"longitude":-0.015625},"distance":1000,"min_power":50}"#, |client| {
    let reply = client.call(evchargers::SearchRequest::default()
        .location(Some(
            evchargers::Coordinates::default()
                .latitude(51.53125)
                .longitude(-0.015625),
        ))
        .distance(1000)
        .min_power(50)).await?;
});

example!(evchargers_referencedata_1, "evchargers", "ReferenceData", r#"{}"#, |client| {
    let reply = client.call(evchargers::ReferenceDataRequest::default()).await?;
});

example!(event_publish_1, "event", "Publish", r#"{"topic":"user","message":{"type":"signup"}}"#, |client| {
    let reply = client.call(event::PublishRequest::default()
        .topic("user".into())
        .message([
            ("type".into(), wire::Json(serde_json::json!("signup"))),
        ].into())).await?;
});

example!(event_publish_2, "event", "Publish", r#"{"topic":"jobs","message":{"resize":"cat.jpg"}}"#, |client| {
    let reply = client.call(event::PublishRequest::default()
        .topic("jobs".into())
        .message([
            ("resize".into(), wire::Json(serde_json::json!("cat.jpg"))),
        ].into())).await?;
});

example!(event_publish_3, "event", "Publish", r#"{"topic":"jobs","message":{"resize":"cat.jpg"},"delay_ms":3600000}"#, |client| {
    let reply = client.call(event::PublishRequest::default()
        .topic("jobs".into())
        .message([
            ("resize".into(), wire::Json(serde_json::json!("cat.jpg"))),
        ].into())
        .delay_ms(3600000)).await?;
});

example!(event_consume_1, "event", "Consume", r#"{"topic":"user","group":"mail","offset":"1970-01-01T00:00:00.000000001Z","manual_ack":true}"#, |client| {
    let mut items = client.stream(event::ConsumeRequest::default()
        .topic("user".into())
        .group("mail".into())
        .offset(wire::Rfc3339(1))
        .manual_ack(true)).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(event_consume_2, "event", "Consume", r#"{"topic":"jobs","group":"workers","manual_ack":true}"#, |client| {
    let mut items = client.stream(event::ConsumeRequest::default()
        .topic("jobs".into())
        .group("workers".into())
        .manual_ack(true)).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(event_read_1, "event", "Read", r#"{"topic":"user"}"#, |client| {
    let reply = client.call(event::ReadRequest {
        topic: "user".into(),
        ..Default::default()
    }).await?;
});

example!(event_publishbatch_1, "event", "PublishBatch", r#"{"topic":"user","events":[{"message":{"type":"login"},"key":"ann"},{"message":{"type":"logout"},"key":"ann"}]}"#, |client| {
    let reply = client.call(event::PublishBatchRequest::default()
        .topic("user".into())
        .events(vec![
            event::News {
                message: [
                    ("type".into(), wire::Json(serde_json::json!("login"))),
                ].into(),
                key: "ann".into(),
            },
            event::News {
                message: [
                    ("type".into(), wire::Json(serde_json::json!("logout"))),
                ].into(),
                key: "ann".into(),
            },
        ])).await?;
});

example!(event_publishbatch_2, "event", "PublishBatch", r#"{"topic":"jobs","events":[{"message":{"resize":"cat.jpg"}}],"delay_ms":86400000}"#, |client| {
    let reply = client.call(event::PublishBatchRequest::default()
        .topic("jobs".into())
        .events(vec![
            event::News {
                message: [
                    ("resize".into(), wire::Json(serde_json::json!("cat.jpg"))),
                ].into(),
                ..Default::default()
            },
        ])
        .delay_ms(86400000)).await?;
});

example!(event_ack_1, "event", "Ack", r#"{"topic":"user","group":"mail","ids":["00000000-0000-7000-bdac-1597565b8144"]}"#, |client| {
    let reply = client.call(event::AckRequest {
        topic: "user".into(),
        group: "mail".into(),
        ids: vec!["00000000-0000-7000-bdac-1597565b8144".into()],
    }).await?;
});

example!(event_nack_1, "event", "Nack", r#"{"topic":"user","group":"mail","ids":["00000000-0000-7000-bdac-1597565b8144"]}"#, |client| {
    let reply = client.call(event::NackRequest::default()
        .topic("user".into())
        .group("mail".into())
        .ids(vec!["00000000-0000-7000-bdac-1597565b8144".into()])).await?;
});

example!(event_nack_2, "event", "Nack", r#"{"topic":"jobs","group":"workers","ids":["00000000-0000-7000-95df-2ea78fec736f"],"delay_ms":60000,"reason":"the disk is full"}"#, |client| {
    let reply = client.call(event::NackRequest::default()
        .topic("jobs".into())
        .group("workers".into())
        .ids(vec!["00000000-0000-7000-95df-2ea78fec736f".into()])
        .delay_ms(Some(60000))
        .reason("the disk is full".into())).await?;
});

example!(event_topics_1, "event", "Topics", r#"{}"#, |client| {
    let reply = client.call(event::TopicsRequest::default()).await?;
});

example!(event_topics_2, "event", "Topics", r#"{"include_empty":true}"#, |client| {
    let reply = client.call(event::TopicsRequest::default()
        .include_empty(true)).await?;
});

example!(event_groups_1, "event", "Groups", r#"{"topic":"user"}"#, |client| {
    let reply = client.call(event::GroupsRequest::default()
        .topic("user".into())).await?;
});

example!(event_groups_2, "event", "Groups", r#"{"topic":"jobs"}"#, |client| {
    let reply = client.call(event::GroupsRequest::default()
        .topic("jobs".into())).await?;
});

example!(event_delete_1, "event", "Delete", r#"{"topic":"user"}"#, |client| {
    let reply = client.call(event::DeleteRequest { topic: "user".into() }).await?;
});

example!(event_configuregroup_1, "event", "ConfigureGroup", r#"{"topic":"jobs","group":"workers","max_attempts":8,"backoff_ms":500,"max_backoff_ms":60000}"#, |client| {
    let reply = client.call(event::ConfigureGroupRequest::default()
        .topic("jobs".into())
        .group("workers".into())
        .max_attempts(Some(8))
        .backoff_ms(Some(500))
        .max_backoff_ms(Some(60000))).await?;
});

example!(event_deletegroup_1, "event", "DeleteGroup", r#"{"topic":"user","group":"crm"}"#, |client| {
    let reply = client.call(event::DeleteGroupRequest::default()
        .topic("user".into())
        .group("crm".into())).await?;
});

example!(event_deadletters_1, "event", "DeadLetters", r#"{"topic":"jobs"}"#, |client| {
    let reply = client.call(event::DeadLettersRequest::default()
        .topic("jobs".into())).await?;
});

example!(event_replaydeadletters_1, "event", "ReplayDeadLetters", r#"{"topic":"jobs","group":"workers","all":true}"#, |client| {
    let reply = client.call(event::ReplayDeadLettersRequest::default()
        .topic("jobs".into())
        .group("workers".into())
        .all(true)).await?;
});

example!(event_deletedeadletters_1, "event", "DeleteDeadLetters", r#"{"topic":"jobs","group":"workers","ids":["00000000-0000-7000-95df-2ea78fec736f"]}"#, |client| {
    let reply = client.call(event::DeleteDeadLettersRequest::default()
        .topic("jobs".into())
        .group("workers".into())
        .ids(vec!["00000000-0000-7000-95df-2ea78fec736f".into()])).await?;
});

example!(event_setwebhook_1, "event", "SetWebhook", r#"{"topic":"user","group":"crm","url":"https://example.com/hooks/user","secret":"whsec_ZXhhbXBsZSBvbmx5LCB1c2UgYW5vdGhlciBvbmU="}"#, |client| {
    let reply = client.call(event::SetWebhookRequest::default()
        .topic("user".into())
        .group("crm".into())
        .url("https://example.com/hooks/user".into())
        .secret("whsec_ZXhhbXBsZSBvbmx5LCB1c2UgYW5vdGhlciBvbmU=".into())).await?;
});

example!(event_deletewebhook_1, "event", "DeleteWebhook", r#"{"topic":"user","group":"crm"}"#, |client| {
    let reply = client.call(event::DeleteWebhookRequest::default()
        .topic("user".into())
        .group("crm".into())).await?;
});

example!(event_extend_1, "event", "Extend", r#"{"topic":"jobs","group":"workers","ids":["00000000-0000-7000-95df-2ea78fec736f"],"ack_wait":600}"#, |client| {
    let reply = client.call(event::ExtendRequest::default()
        .topic("jobs".into())
        .group("workers".into())
        .ids(vec!["00000000-0000-7000-95df-2ea78fec736f".into()])
        .ack_wait(600)).await?;
});

example!(event_reservetrigger_1, "event", "ReserveTrigger", r#"{"topic":"user","group":"function:welcome"}"#, |client| {
    let reply = client.call(event::ReserveTriggerRequest::default()
        .topic("user".into())
        .group("function:welcome".into())).await?;
});

example!(file_read_1, "file", "Read", r#"{"project":"examples","path":"/documents/text-files/file.txt"}"#, |client| {
    let reply = client.call(file::ReadRequest {
        project: "examples".into(),
        path: "/documents/text-files/file.txt".into(),
    }).await?;
});

example!(file_list_1, "file", "List", r#"{"project":"examples","path":"/documents"}"#, |client| {
    let reply = client.call(file::ListRequest {
        project: "examples".into(),
        path: "/documents".into(),
        ..Default::default()
    }).await?;
});

example!(file_save_1, "file", "Save", r#"{"file":{"project":"examples","path":"/documents/text-files/file.txt","content":"file content example"}}"#, |client| {
    let reply = client.call(file::SaveRequest {
        file: file::Record {
            project: "examples".into(),
            path: "/documents/text-files/file.txt".into(),
            content: "file content example".into(),
            created: wire::Rfc3339(0),
            updated: wire::Rfc3339(0),
            encoding: file::Encoding::Text,
            ..Default::default()
        },
        ..Default::default()
    }).await?;
});

example!(file_delete_1, "file", "Delete", r#"{"project":"examples","path":"/documents/text-files/file.txt"}"#, |client| {
    let reply = client.call(file::DeleteRequest {
        project: "examples".into(),
        path: "/documents/text-files/file.txt".into(),
        ..Default::default()
    }).await?;
});

example!(file_upload_1, "file", "Upload", r#"{"project":"examples","path":"/a.bin","content":"AQID","last":true}"#, |client| {
    let reply = client.call(file::UploadRequest {
        project: "examples".into(),
        path: "/a.bin".into(),
        content: wire::Bytes(b"\x01\x02\x03".to_vec()),
        last: true,
        ..Default::default()
    }).await?;
});

example!(file_download_1, "file", "Download", r#"{"project":"examples","path":"/a.bin","from":1}"#, |client| {
    let mut items = client.stream(file::DownloadRequest {
        project: "examples".into(),
        path: "/a.bin".into(),
        from: 1,
        ..Default::default()
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(forex_quote_1, "forex", "Quote", r#"{"symbol":"EUR/USD"}"#, |client| {
    let reply = client.call(forex::QuoteRequest::default()
        .symbol("EUR/USD".into())).await?;
});

example!(forex_price_1, "forex", "Price", r#"{"symbol":"GBPUSD"}"#, |client| {
    let reply = client.call(forex::PriceRequest::default()
        .symbol("GBPUSD".into())).await?;
});

example!(forex_history_1, "forex", "History", r#"{"symbol":"EURUSD"}"#, |client| {
    let reply = client.call(forex::HistoryRequest::default()
        .symbol("EURUSD".into())).await?;
});

example!(function_deploy_1, "function", "Deploy", r#"{"name":"hello","source":"exports.hello = (req) => { console.log('called'); return { message: `Hello ${req.body.name}` } }","runtime":"js","scopes":["none"]}"#, |client| {
    let reply = client.call(function::DeployRequest::default()
        .name("hello".into())
        .source("exports.hello = (req) => { console.log('called'); return { message: `Hello ${req.body.name}` } }".into())
        .runtime("js".into())
        .scopes(vec!["none".into()])).await?;
});

example!(function_update_1, "function", "Update", r#"{"name":"hello","env_vars":{"LANGUAGE":"en"},"schedule":"0 9 * * *"}"#, |client| {
    let reply = client.call(function::UpdateRequest::default()
        .name("hello".into())
        .env_vars([("LANGUAGE".into(), "en".into())].into())
        .schedule(Some("0 9 * * *".into()))).await?;
});

example!(function_call_1, "function", "Call", r#"{"name":"hello","request":{"name":"Ann"}}"#, |client| {
    let reply = client.call(function::CallRequest::default()
        .name("hello".into())
        .request([("name".into(), wire::Json(serde_json::json!("Ann")))].into())).await?;
});

example!(function_describe_1, "function", "Describe", r#"{"name":"hello"}"#, |client| {
    let reply = client.call(function::DescribeRequest::default()
        .name("hello".into())).await?;
});

example!(function_list_1, "function", "List", r#"{}"#, |client| {
    let reply = client.call(function::ListRequest::default()).await?;
});

example!(function_delete_1, "function", "Delete", r#"{"name":"hello"}"#, |client| {
    let reply = client.call(function::DeleteRequest::default()
        .name("hello".into())).await?;
});

example!(function_proxy_1, "function", "Proxy", r#"{"id":"hello"}"#, |client| {
    let reply = client.call(function::ProxyRequest::default()
        .id("hello".into())).await?;
});

example!(function_regions_1, "function", "Regions", r#"{}"#, |client| {
    let reply = client.call(function::RegionsRequest::default()).await?;
});

example!(function_runtimes_1, "function", "Runtimes", r#"{}"#, |client| {
    let reply = client.call(function::RuntimesRequest::default()).await?;
});

example!(function_reserve_1, "function", "Reserve", r#"{"name":"shop"}"#, |client| {
    let reply = client.call(function::ReserveRequest::default()
        .name("shop".into())).await?;
});

example!(function_logs_1, "function", "Logs", r#"{"name":"hello"}"#, |client| {
    let reply = client.call(function::LogsRequest::default()
        .name("hello".into())).await?;
});

example!(function_tail_1, "function", "Tail", r#"{"name":"hello"}"#, |client| {
    let mut items = client.stream(function::TailRequest::default()
        .name("hello".into())).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(function_upload_1, "function", "Upload", r#"{"name":"hello","upload":"build-7","content":"AGFzbQEAAAA="}"#, |client| {
    let reply = client.call(function::UploadRequest::default()
        .name("hello".into())
        .upload("build-7".into())
        .content(wire::Bytes(b"\x00asm\x01\x00\x00\x00".to_vec()))).await?;
});

example!(function_versions_1, "function", "Versions", r#"{"name":"hello"}"#, |client| {
    let reply = client.call(function::VersionsRequest::default()
        .name("hello".into())).await?;
});

example!(function_rollback_1, "function", "Rollback", r#"{"name":"hello"}"#, |client| {
    let reply = client.call(function::RollbackRequest::default()
        .name("hello".into())).await?;
});

example!(function_backlog_1, "function", "Backlog", r#"{"name":"hello"}"#, |client| {
    let reply = client.call(function::BacklogRequest::default()
        .name("hello".into())).await?;
});

example!(geocoding_lookup_1, "geocoding", "Lookup", r#"{"address":"Place du Casino","city":"Monaco"}"#, |client| {
    let reply = client.call(geocoding::LookupRequest::default()
        .address("Place du Casino".into())
        .city("Monaco".into())).await?;
});

example!(geocoding_reverse_1, "geocoding", "Reverse", r#"{"latitude":43.73944,"longitude":7.42722}"#, |client| {
    let reply = client.call(geocoding::ReverseRequest::default()
        .latitude(Some(43.73944))
        .longitude(Some(7.42722))).await?;
});

example!(gifs_search_1, "gifs", "Search", r#"{"query":"happy cat","limit":1}"#, |client| {
    let reply = client.call(gifs::SearchRequest::default()
        .query("happy cat".into())
        .limit(1)).await?;
});

example!(github_authorize_1, "github", "Authorize", r#"{"token":"TOKEN"}"#, |client| {
    let reply = client.call(github::AuthorizeRequest::default()
        .token("TOKEN".into())).await?;
});

example!(github_listrepos_1, "github", "ListRepos", r#"{}"#, |client| {
    let reply = client.call(github::ListReposRequest::default()).await?;
});

example!(github_listbranches_1, "github", "ListBranches", r#"{"repo":"example/blog"}"#, |client| {
    let reply = client.call(github::ListBranchesRequest::default()
        .repo("example/blog".into())).await?;
});

example!(github_installations_1, "github", "Installations", r#"{}"#, |client| {
    let reply = client.call(github::InstallationsRequest::default()).await?;
});

example!(github_unlink_1, "github", "Unlink", r#"{"installation_id":"token"}"#, |client| {
    let reply = client.call(github::UnlinkRequest::default()
        .installation_id("token".into())).await?;
});

example!(google_search_1, "google", "Search", r#"{"query":"how to make donuts"}"#, |client| {
    let reply = client.call(google::SearchRequest::default()
        .query("how to make donuts".into())).await?;
});

example!(helloworld_call_1, "helloworld", "Call", r#"{"name":"John"}"#, |client| {
    let reply = client.call(helloworld::CallRequest {
        name: "John".into(),
        ..Default::default()
    }).await?;
});

example!(helloworld_call_2, "helloworld", "Call", r#"{"name":"John","language":"de"}"#, |client| {
    let reply = client.call(helloworld::CallRequest {
        name: "John".into(),
        language: helloworld::Language::De,
    }).await?;
});

example!(helloworld_stream_1, "helloworld", "Stream", r#"{"name":"John","messages":2}"#, |client| {
    let mut items = client.stream(helloworld::StreamRequest {
        name: "John".into(),
        messages: 2,
        ..Default::default()
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(holidays_countries_1, "holidays", "Countries", r#"{"country_code":"GB"}"#, |client| {
    let reply = client.call(holidays::CountriesRequest {
        country_code: "GB".into(),
    }).await?;
});

example!(holidays_list_1, "holidays", "List", r#"{"year":2027,"country_code":"DE","from":"2027-10-01","to":"2027-10-15"}"#, |client| {
    let reply = client.call(holidays::ListRequest {
        year: 2027,
        country_code: "DE".into(),
        from: "2027-10-01".into(),
        to: "2027-10-15".into(),
        ..Default::default()
    }).await?;
});

example!(holidays_next_1, "holidays", "Next", r#"{"country_code":"DE","from":"2027-09-01"}"#, |client| {
    let reply = client.call(holidays::NextRequest {
        country_code: "DE".into(),
        from: "2027-09-01".into(),
        ..Default::default()
    }).await?;
});

example!(holidays_isholiday_1, "holidays", "IsHoliday", r#"{"country_code":"DE","region":"DE-BE","date":"2027-10-03"}"#, |client| {
    let reply = client.call(holidays::IsHolidayRequest {
        country_code: "DE".into(),
        region: "DE-BE".into(),
        date: "2027-10-03".into(),
    }).await?;
});

example!(holidays_workingdays_1, "holidays", "WorkingDays", r#"{"country_code":"DE","region":"DE-BY","from":"2027-05-01","to":"2027-05-31"}"#, |client| {
    let reply = client.call(holidays::WorkingDaysRequest {
        country_code: "DE".into(),
        region: "DE-BY".into(),
        from: "2027-05-01".into(),
        to: "2027-05-31".into(),
    }).await?;
});

example!(holidays_addworkingdays_1, "holidays", "AddWorkingDays", r#"{"country_code":"DE","date":"2027-03-25","days":1}"#, |client| {
    let reply = client.call(holidays::AddWorkingDaysRequest {
        country_code: "DE".into(),
        date: "2027-03-25".into(),
        days: 1,
        ..Default::default()
    }).await?;
});

example!(holidays_longweekends_1, "holidays", "LongWeekends", r#"{"year":2027,"country_code":"DE"}"#, |client| {
    let reply = client.call(holidays::LongWeekendsRequest {
        year: 2027,
        country_code: "DE".into(),
        ..Default::default()
    }).await?;
});

example!(holidays_export_1, "holidays", "Export", r#"{"year":2027,"country_code":"IN","from":"2027-12-25"}"#, |client| {
    let reply = client.call(holidays::ExportRequest {
        year: 2027,
        country_code: "IN".into(),
        from: "2027-12-25".into(),
        ..Default::default()
    }).await?;
});

example!(id_generate_1, "id", "Generate", r#"{"type":"nanoid"}"#, |client| {
    let reply = client.call(id::GenerateRequest {
        r#type: "nanoid".into(),
        ..Default::default()
    }).await?;
});

example!(id_generate_2, "id", "Generate", r#"{"type":"uuid","count":2,"prefix":"usr"}"#, |client| {
    let reply = client.call(id::GenerateRequest {
        r#type: "uuid".into(),
        count: 2,
        prefix: "usr".into(),
        ..Default::default()
    }).await?;
});

example!(id_types_1, "id", "Types", r#"{}"#, |client| {
    let reply = client.call(id::TypesRequest {}).await?;
});

example!(id_parse_1, "id", "Parse", r#"{"id":"1971933570662428683"}"#, |client| {
    let reply = client.call(id::ParseRequest {
        id: "1971933570662428683".into(),
        ..Default::default()
    }).await?;
});

example!(id_sequence_1, "id", "Sequence", r#"{"name":"invoices"}"#, |client| {
    let reply = client.call(id::SequenceRequest {
        name: "invoices".into(),
    }).await?;
});

example!(id_sequence_2, "id", "Sequence", r#"{"name":"invoices"}"#, |client| {
    let reply = client.call(id::SequenceRequest {
        name: "invoices".into(),
    }).await?;
});

example!(image_upload_1, "image", "Upload", r#"{"base64":"data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=","name":"dot.gif"}"#, |client| {
    let reply = client.call(image::UploadRequest::default()
        .base64("data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=".into())
        .name("dot.gif".into())).await?;
});

example!(image_upload_2, "image", "Upload", r#"{"base64":"data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=","name":"dot.gif","strip_metadata":true}"#, |client| {
    let reply = client.call(image::UploadRequest::default()
        .base64("data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=".into())
        .name("dot.gif".into())
        .strip_metadata(true)).await?;
});

example!(image_resize_1, "image", "Resize", r#"{"base64":"data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=","name":"big.png","outputURL":true,"width":100}"#, |client| {
    let reply = client.call(image::ResizeRequest {
        base64: "data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=".into(),
        name: "big.png".into(),
        output_url: true,
        width: 100,
        ..Default::default()
    }).await?;
});

example!(image_convert_1, "image", "Convert", r#"{"base64":"data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=","name":"dot.jpg","outputURL":true}"#, |client| {
    let reply = client.call(image::ConvertRequest {
        base64: "data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=".into(),
        name: "dot.jpg".into(),
        output_url: true,
        ..Default::default()
    }).await?;
});

example!(image_delete_1, "image", "Delete", r#"{"url":"http://localhost:8080/images/HoY-G9Jv8TZLAU8qjkFHa6234hMe/dot.gif"}"#, |client| {
    let reply = client.call(image::DeleteRequest {
        url: "http://localhost:8080/images/HoY-G9Jv8TZLAU8qjkFHa6234hMe/dot.gif".into(),
    }).await?;
});

example!(image_detect_1, "image", "Detect", r#"{"base64":"data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs="}"#, |client| {
    let reply = client.call(image::DetectRequest {
        base64: "data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=".into(),
        ..Default::default()
    }).await?;
});

example!(image_list_1, "image", "List", r#"{}"#, |client| {
    let reply = client.call(image::ListRequest::default()).await?;
});

example!(image_list_2, "image", "List", r#"{"prefix":"dot"}"#, |client| {
    let reply = client.call(image::ListRequest::default()
        .prefix("dot".into())).await?;
});

example!(image_link_1, "image", "Link", r#"{"name":"dot.gif","ttl":60}"#, |client| {
    let reply = client.call(image::LinkRequest {
        name: "dot.gif".into(),
        ttl: 60,
    }).await?;
});

example!(image_setrules_1, "image", "SetRules", r#"{"rules":[{"prefix":"private/$user/","read":"owner","write":"owner"}]}"#, |client| {
    let reply = client.call(image::SetRulesRequest::default()
        .rules(vec![
            image::Rule::default()
                .prefix("private/$user/".into())
                .read("owner".into())
                .write("owner".into()),
        ])).await?;
});

example!(image_readrules_1, "image", "ReadRules", r#"{}"#, |client| {
    let reply = client.call(image::ReadRulesRequest::default()).await?;
});

example!(ip_lookup_1, "ip", "Lookup", r#"{"ip":"93.148.214.31"}"#, |client| {
    let reply = client.call(ip::LookupRequest::default()
        .ip("93.148.214.31".into())).await?;
});

example!(joke_random_1, "joke", "Random", r#"{"category":"animals"}"#, |client| {
    let reply = client.call(joke::RandomRequest {
        category: "animals".into(),
        ..Default::default()
    }).await?;
});

example!(joke_get_1, "joke", "Get", r#"{"id":"1"}"#, |client| {
    let reply = client.call(joke::GetRequest { id: "1".into() }).await?;
});

example!(joke_daily_1, "joke", "Daily", r#"{}"#, |client| {
    let reply = client.call(joke::DailyRequest::default()).await?;
});

example!(joke_search_1, "joke", "Search", r#"{"query":"bear teeth"}"#, |client| {
    let reply = client.call(joke::SearchRequest {
        query: "bear teeth".into(),
        ..Default::default()
    }).await?;
});

example!(joke_categories_1, "joke", "Categories", r#"{}"#, |client| {
    let reply = client.call(joke::CategoriesRequest::default()).await?;
});

example!(lists_create_1, "lists", "Create", r#"{"name":"Shop","items":["milk"]}"#, |client| {
    let reply = client.call(lists::CreateRequest {
        name: "Shop".into(),
        items: vec!["milk".into()],
    }).await?;
});

example!(lists_read_1, "lists", "Read", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(lists::ReadRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(lists_update_1, "lists", "Update", r#"{"list":{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","name":"Shop","items":["rice"]},"version":7}"#, |client| {
    let reply = client.call(lists::UpdateRequest {
        list: lists::List {
            id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
            created: wire::Rfc3339(0),
            updated: wire::Rfc3339(0),
            name: "Shop".into(),
            items: vec!["rice".into()],
            ..Default::default()
        },
        version: 7,
    }).await?;
});

example!(lists_delete_1, "lists", "Delete", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(lists::DeleteRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(lists_list_1, "lists", "List", r#"{}"#, |client| {
    let reply = client.call(lists::ListRequest::default()).await?;
});

example!(lists_events_1, "lists", "Events", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","after":"1"}"#, |client| {
    let mut items = client.stream(lists::EventsRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        after: "1".into(),
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(lists_range_1, "lists", "Range", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","offset":1,"limit":2}"#, |client| {
    let reply = client.call(lists::RangeRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        offset: 1,
        limit: 2,
    }).await?;
});

example!(lists_push_1, "lists", "Push", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","items":["eggs"]}"#, |client| {
    let reply = client.call(lists::PushRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        items: vec!["eggs".into()],
        ..Default::default()
    }).await?;
});

example!(lists_pop_1, "lists", "Pop", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","count":1,"front":true}"#, |client| {
    let reply = client.call(lists::PopRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        count: 1,
        front: true,
    }).await?;
});

example!(lists_insert_1, "lists", "Insert", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","index":1,"item":"tea"}"#, |client| {
    let reply = client.call(lists::InsertRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        index: 1,
        item: "tea".into(),
        ..Default::default()
    }).await?;
});

example!(lists_remove_1, "lists", "Remove", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","item":"tea"}"#, |client| {
    let reply = client.call(lists::RemoveRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        item: Some("tea".into()),
        ..Default::default()
    }).await?;
});

example!(lists_move_1, "lists", "Move", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","from":2,"version":3}"#, |client| {
    let reply = client.call(lists::MoveRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        from: 2,
        version: 3,
        ..Default::default()
    }).await?;
});

example!(lists_mark_1, "lists", "Mark", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","task":{"done":true}}"#, |client| {
    let reply = client.call(lists::MarkRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        task: lists::Task { done: true, ..Default::default() },
        ..Default::default()
    }).await?;
});

example!(lists_archive_1, "lists", "Archive", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(lists::ArchiveRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        ..Default::default()
    }).await?;
});

example!(location_save_1, "location", "Save", r#"{"entity":{"id":"1","type":"bike","location":{"latitude":51.511061,"longitude":-0.120022,"timestamp":1622802761}}}"#, |client| {
    let reply = client.call(location::SaveRequest {
        entity: location::Entity {
            id: "1".into(),
            r#type: "bike".into(),
            location: Some(
                location::Point {
                    latitude: 51.511061,
                    longitude: -0.120022,
                    timestamp: 1622802761,
                },
            ),
            ..Default::default()
        },
        ..Default::default()
    }).await?;
});

example!(location_read_1, "location", "Read", r#"{"id":"1"}"#, |client| {
    let reply = client.call(location::ReadRequest { id: "1".into() }).await?;
});

example!(location_search_1, "location", "Search", r#"{"center":{"latitude":51.512061,"longitude":-0.120022},"radius":500.0,"type":"bike"}"#, |client| {
    let reply = client.call(location::SearchRequest {
        center: Some(
            location::Point {
                latitude: 51.512061,
                longitude: -0.120022,
                ..Default::default()
            },
        ),
        radius: 500.0,
        r#type: "bike".into(),
        ..Default::default()
    }).await?;
});

example!(location_savebatch_1, "location", "SaveBatch", r#"{"entities":[{"id":"1","type":"bike","location":{"latitude":51.511061,"longitude":-0.120022,"timestamp":1622802761}}],"ttl":60}"#, |client| {
    let reply = client.call(location::SaveBatchRequest {
        entities: vec![
            location::Entity {
                id: "1".into(),
                r#type: "bike".into(),
                location: Some(
                    location::Point {
                        latitude: 51.511061,
                        longitude: -0.120022,
                        timestamp: 1622802761,
                    },
                ),
                ..Default::default()
            },
        ],
        ttl: 60,
    }).await?;
});

example!(location_track_1, "location", "Track", r#"{"id":"1"}"#, |client| {
    let reply = client.call(location::TrackRequest {
        id: "1".into(),
        ..Default::default()
    }).await?;
});

example!(location_fence_1, "location", "Fence", r#"{"id":"1","name":"town","center":{"latitude":51.512061,"longitude":-0.120022},"radius":9000.0}"#, |client| {
    let reply = client.call(location::FenceRequest {
        id: "1".into(),
        name: "town".into(),
        center: Some(
            location::Point {
                latitude: 51.512061,
                longitude: -0.120022,
                ..Default::default()
            },
        ),
        radius: 9000.0,
        ..Default::default()
    }).await?;
});

example!(location_follow_1, "location", "Follow", r#"{"id":"1"}"#, |client| {
    let mut items = client.stream(location::FollowRequest {
        id: "1".into(),
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(location_delete_1, "location", "Delete", r#"{"id":"1"}"#, |client| {
    let reply = client.call(location::DeleteRequest { id: "1".into() }).await?;
});

example!(memegen_templates_1, "memegen", "Templates", r#"{}"#, |client| {
    let reply = client.call(memegen::TemplatesRequest::default()).await?;
});

example!(memegen_generate_1, "memegen", "Generate", r#"{"id":"local-plain","top_text":"It compiles","bottom_text":"Ship it"}"#, |client| {
    let reply = client.call(memegen::GenerateRequest::default()
        .id("local-plain".into())
        .top_text("It compiles".into())
        .bottom_text("Ship it".into())).await?;
});

example!(memegen_delete_1, "memegen", "Delete", r#"{"id":"16c702ebf2e5b3f2a951639964ad1b5a"}"#, |client| {
    let reply = client.call(memegen::DeleteRequest::default()
        .id("16c702ebf2e5b3f2a951639964ad1b5a".into())).await?;
});

example!(minecraft_ping_1, "minecraft", "Ping", r#"{"address":"play.example.com:25565"}"#, |client| {
    let reply = client.call(minecraft::PingRequest::default()
        .address("play.example.com:25565".into())).await?;
});

example!(movie_search_1, "movie", "Search", r#"{"query":"inception","year":2010}"#, |client| {
    let reply = client.call(movie::SearchRequest::default()
        .query("inception".into())
        .year(2010)).await?;
});

example!(mq_publish_1, "mq", "Publish", r#"{"topic":"orders","message":{"id":1}}"#, |client| {
    let reply = client.call(mq::PublishRequest {
        topic: "orders".into(),
        message: [("id".into(), wire::Json(serde_json::json!(1)))].into(),
    }).await?;
});

example!(mq_subscribe_1, "mq", "Subscribe", r#"{"topic":"orders"}"#, |client| {
    let mut items = client.stream(mq::SubscribeRequest {
        topic: "orders".into(),
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(news_headlines_1, "news", "Headlines", r#"{"locale":"us,ca"}"#, |client| {
    let reply = client.call(news::HeadlinesRequest::default()
        .locale("us,ca".into())).await?;
});

example!(news_topstories_1, "news", "TopStories", r#"{"language":"en","locale":"us"}"#, |client| {
    let reply = client.call(news::TopStoriesRequest::default()
        .language("en".into())
        .locale("us".into())).await?;
});

example!(nft_assets_1, "nft", "Assets", r#"{"limit":1,"collection":"cryptopunks"}"#, |client| {
    let reply = client.call(nft::AssetsRequest::default()
        .limit(1)
        .collection("cryptopunks".into())).await?;
});

example!(nft_collections_1, "nft", "Collections", r#"{"limit":1}"#, |client| {
    let reply = client.call(nft::CollectionsRequest::default().limit(1)).await?;
});

example!(nft_asset_1, "nft", "Asset", r#"{"contract_address":"0xb47e3cd837ddf8e4c57f05d70ab865de6e193bbb","token_id":"1"}"#, |client| {
    let reply = client.call(nft::AssetRequest::default()
        .contract_address("0xb47e3cd837ddf8e4c57f05d70ab865de6e193bbb".into())
        .token_id("1".into())).await?;
});

example!(nft_collection_1, "nft", "Collection", r#"{"slug":"doodles-official"}"#, |client| {
    let reply = client.call(nft::CollectionRequest::default()
        .slug("doodles-official".into())).await?;
});

example!(notes_create_1, "notes", "Create", r#"{"title":"Ideas","text":"Grow basil"}"#, |client| {
    let reply = client.call(notes::CreateRequest {
        title: "Ideas".into(),
        text: "Grow basil".into(),
        ..Default::default()
    }).await?;
});

example!(notes_read_1, "notes", "Read", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(notes::ReadRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(notes_update_1, "notes", "Update", r#"{"note":{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","pinned":true},"fields":["pinned"],"version":1}"#, |client| {
    let reply = client.call(notes::UpdateRequest {
        note: notes::Note {
            id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
            created: wire::Rfc3339(0),
            updated: wire::Rfc3339(0),
            pinned: true,
            ..Default::default()
        },
        fields: vec!["pinned".into()],
        version: 1,
    }).await?;
});

example!(notes_delete_1, "notes", "Delete", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(notes::DeleteRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(notes_list_1, "notes", "List", r#"{"query":"basil"}"#, |client| {
    let reply = client.call(notes::ListRequest {
        query: "basil".into(),
        ..Default::default()
    }).await?;
});

example!(notes_events_1, "notes", "Events", r#"{"after":"1"}"#, |client| {
    let mut items = client.stream(notes::EventsRequest {
        after: "1".into(),
        ..Default::default()
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(notes_history_1, "notes", "History", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(notes::HistoryRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(notes_share_1, "notes", "Share", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209","revoke":true}"#, |client| {
    let reply = client.call(notes::ShareRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
        revoke: true,
    }).await?;
});

example!(otp_generate_1, "otp", "Generate", r#"{"id":"asim@example.com","size":6,"expiry":120}"#, |client| {
    let reply = client.call(otp::GenerateRequest {
        id: "asim@example.com".into(),
        size: 6,
        expiry: 120,
        ..Default::default()
    }).await?;
});

example!(otp_validate_1, "otp", "Validate", r#"{"id":"asim@example.com","code":"838534"}"#, |client| {
    let reply = client.call(otp::ValidateRequest {
        id: "asim@example.com".into(),
        code: "838534".into(),
        ..Default::default()
    }).await?;
});

example!(otp_validate_2, "otp", "Validate", r#"{"id":"asim@example.com","code":"838534"}"#, |client| {
    let reply = client.call(otp::ValidateRequest {
        id: "asim@example.com".into(),
        code: "838534".into(),
        ..Default::default()
    }).await?;
});

example!(otp_enroll_1, "otp", "Enroll", r#"{"id":"asim@example.com","issuer":"Example"}"#, |client| {
    let reply = client.call(otp::EnrollRequest {
        id: "asim@example.com".into(),
        issuer: "Example".into(),
        ..Default::default()
    }).await?;
});

example!(otp_verify_1, "otp", "Verify", r#"{"id":"asim@example.com","code":"392928"}"#, |client| {
    let reply = client.call(otp::VerifyRequest {
        id: "asim@example.com".into(),
        code: "392928".into(),
    }).await?;
});

example!(otp_unenroll_1, "otp", "Unenroll", r#"{"id":"asim@example.com"}"#, |client| {
    let reply = client.call(otp::UnenrollRequest {
        id: "asim@example.com".into(),
    }).await?;
});

example!(otp_send_1, "otp", "Send", r#"{"id":"asim@example.com","from":"Example"}"#, |client| {
    let reply = client.call(otp::SendRequest::default()
        .id("asim@example.com".into())
        .from("Example".into())).await?;
});

example!(package_prepare_1, "package", "Prepare", r#"{"name":"meeting-rooms","grants":["fetch:example.com"],"interface":{"summary":"Books rooms","endpoints":{"Book":{"end_users":true,"errors":{"taken":409}}}}}"#, |client| {
    let reply = client.call(package::PrepareRequest::default()
        .name("meeting-rooms".into())
        .grants(vec!["fetch:example.com".into()])
        .interface(package::Interface::default()
            .summary("Books rooms".into())
            .endpoints([
                (
                    "Book".into(),
                    package::Declaration::default()
                        .end_users(true)
                        .errors([("taken".into(), 409)].into()),
                ),
            ].into()))).await?;
});

example!(package_activate_1, "package", "Activate", r#"{"name":"meeting-rooms","interface":{"summary":"Books rooms","endpoints":{"Book":{"end_users":true,"errors":{"taken":409}}}}}"#, |client| {
    let reply = client.call(package::ActivateRequest::default()
        .name("meeting-rooms".into())
        .interface(package::Interface::default()
            .summary("Books rooms".into())
            .endpoints([
                (
                    "Book".into(),
                    package::Declaration::default()
                        .end_users(true)
                        .errors([("taken".into(), 409)].into()),
                ),
            ].into()))).await?;
});

example!(package_read_1, "package", "Read", r#"{"name":"meeting-rooms"}"#, |client| {
    let reply = client.call(package::ReadRequest::default()
        .name("meeting-rooms".into())).await?;
});

example!(package_list_1, "package", "List", r#"{}"#, |client| {
    let reply = client.call(package::ListRequest::default()).await?;
});

example!(package_describe_1, "package", "Describe", r#"{}"#, |client| {
    let reply = client.call(package::DescribeRequest::default()).await?;
});

example!(package_remove_1, "package", "Remove", r#"{"name":"meeting-rooms"}"#, |client| {
    let reply = client.call(package::RemoveRequest::default()
        .name("meeting-rooms".into())).await?;
});

example!(package_erase_1, "package", "Erase", r#"{"name":"meeting-rooms"}"#, |client| {
    let reply = client.call(package::EraseRequest::default()
        .name("meeting-rooms".into())).await?;
});

example!(package_serve_1, "package", "Serve", r#"{"name":"meeting-rooms","endpoints":["Book"],"concurrency":8}"#, |client| {
    let mut items = client.stream(package::ServeRequest::default()
        .name("meeting-rooms".into())
        .endpoints(vec!["Book".into()])
        .concurrency(8)).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(package_reply_1, "package", "Reply", r#"{"ticket":"meeting-rooms.1.53f955076a9af49b.0","drain":true}"#, |client| {
    let reply = client.call(package::ReplyRequest::default()
        .ticket("meeting-rooms.1.53f955076a9af49b.0".into())
        .drain(true)).await?;
});

example!(package_workers_1, "package", "Workers", r#"{"name":"meeting-rooms"}"#, |client| {
    let reply = client.call(package::WorkersRequest::default()
        .name("meeting-rooms".into())).await?;
});

example!(password_generate_1, "password", "Generate", r#"{"length":16,"lowercase":true,"uppercase":true,"numbers":true}"#, |client| {
    let reply = client.call(password::GenerateRequest {
        length: 16,
        lowercase: true,
        uppercase: true,
        numbers: true,
        ..Default::default()
    }).await?;
});

example!(password_generate_2, "password", "Generate", r#"{"words":6}"#, |client| {
    let reply = client.call(password::GenerateRequest {
        words: 6,
        ..Default::default()
    }).await?;
});

example!(password_strength_1, "password", "Strength", r#"{"password":"P@ssw0rd"}"#, |client| {
    let reply = client.call(password::StrengthRequest {
        password: "P@ssw0rd".into(),
    }).await?;
});

example!(ping_ip_1, "ping", "Ip", r#"{"address":"example.com"}"#, |client| {
    let reply = client.call(ping::IpRequest::default()
        .address("example.com".into())).await?;
});

example!(ping_tcp_1, "ping", "Tcp", r#"{"address":"example.com:80"}"#, |client| {
    let reply = client.call(ping::TcpRequest::default()
        .address("example.com:80".into())).await?;
});

example!(ping_url_1, "ping", "Url", r#"{"address":"example.com"}"#, |client| {
    let reply = client.call(ping::UrlRequest::default()
        .address("example.com".into())).await?;
});

example!(place_nearby_1, "place", "Nearby", r#"{"location":"43.7307,7.4170","radius":100,"type":"supermarket"}"#, |client| {
    let reply = client.call(place::NearbyRequest::default()
        .location("43.7307,7.4170".into())
        .radius(100)
        .r#type("supermarket".into())).await?;
});

example!(place_search_1, "place", "Search", r#"{"query":"Carrefour, Fontvieille"}"#, |client| {
    let reply = client.call(place::SearchRequest::default()
        .query("Carrefour, Fontvieille".into())).await?;
});

example!(postcode_lookup_1, "postcode", "Lookup", r#"{"postcode":"sw1a2aa"}"#, |client| {
    let reply = client.call(postcode::LookupRequest::default()
        .postcode("sw1a2aa".into())).await?;
});

example!(postcode_random_1, "postcode", "Random", r#"{}"#, |client| {
    let reply = client.call(postcode::RandomRequest::default()).await?;
});

example!(postcode_validate_1, "postcode", "Validate", r#"{"postcode":"SW1A 2AA"}"#, |client| {
    let reply = client.call(postcode::ValidateRequest::default()
        .postcode("SW1A 2AA".into())).await?;
});

example!(prayer_times_1, "prayer", "Times", r#"{"date":"2021-09-22","latitude":51.5073509,"longitude":-0.1277583}"#, |client| {
    let reply = client.call(prayer::TimesRequest::default()
        .date("2021-09-22".into())
        .latitude(51.5073509)
        .longitude(-0.1277583)).await?;
});

example!(price_add_1, "price", "Add", r#"{"name":"Coffee","price":3.2,"currency":"USD"}"#, |client| {
    let reply = client.call(price::AddRequest::default()
        .name("Coffee".into())
        .price(3.2)
        .currency("USD".into())).await?;
});

example!(price_get_1, "price", "Get", r#"{"symbol":"BTC"}"#, |client| {
    let reply = client.call(price::GetRequest::default()
        .symbol("BTC".into())).await?;
});

example!(price_list_1, "price", "List", r#"{"limit":2}"#, |client| {
    let reply = client.call(price::ListRequest::default().limit(2)).await?;
});

example!(price_index_1, "price", "Index", r#"{"own":true}"#, |client| {
    let reply = client.call(price::IndexRequest::default().own(true)).await?;
});

example!(price_report_1, "price", "Report", r#"{"name":"Coffee","symbol":"COFFEE","comment":"It costs 3.40 now."}"#, |client| {
    let reply = client.call(price::ReportRequest::default()
        .name("Coffee".into())
        .symbol("COFFEE".into())
        .comment("It costs 3.40 now.".into())).await?;
});

example!(price_history_1, "price", "History", r#"{"symbol":"COFFEE"}"#, |client| {
    let reply = client.call(price::HistoryRequest::default()
        .symbol("COFFEE".into())).await?;
});

example!(price_delete_1, "price", "Delete", r#"{"symbol":"COFFEE"}"#, |client| {
    let reply = client.call(price::DeleteRequest::default()
        .symbol("COFFEE".into())).await?;
});

example!(price_reports_1, "price", "Reports", r#"{}"#, |client| {
    let reply = client.call(price::ReportsRequest::default()).await?;
});

example!(qr_generate_1, "qr", "Generate", r#"{"text":"https://example.com","size":300}"#, |client| {
    let reply = client.call(qr::GenerateRequest {
        text: "https://example.com".into(),
        size: 300,
        ..Default::default()
    }).await?;
});

example!(qr_codes_1, "qr", "Codes", r#"{}"#, |client| {
    let reply = client.call(qr::CodesRequest::default()).await?;
});

example!(qr_delete_1, "qr", "Delete", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(qr::DeleteRequest {
        id: "12056e59-5d56-40f6-aef0-90f0cd25a209".into(),
    }).await?;
});

example!(quran_chapters_1, "quran", "Chapters", r#"{}"#, |client| {
    let reply = client.call(quran::ChaptersRequest::default()).await?;
});

example!(quran_summary_1, "quran", "Summary", r#"{"chapter":1}"#, |client| {
    let reply = client.call(quran::SummaryRequest::default().chapter(1)).await?;
});

example!(quran_verses_1, "quran", "Verses", r#"{"chapter":112,"translate":true,"page":2,"limit":1}"#, |client| {
    let reply = client.call(quran::VersesRequest::default()
        .chapter(112)
        .translate(true)
        .page(2)
        .limit(1)).await?;
});

example!(quran_search_1, "quran", "Search", r#"{"query":"الصمد"}"#, |client| {
    let reply = client.call(quran::SearchRequest::default()
        .query("الصمد".into())).await?;
});

example!(routing_route_1, "routing", "Route", r#"{"origin":{"latitude":43.73113,"longitude":7.41944},"destination":{"latitude":43.73113,"longitude":7.42}}"#, |client| {
    let reply = client.call(routing::RouteRequest::default()
        .origin(routing::Point::default()
            .latitude(Some(43.73113))
            .longitude(Some(7.41944)))
        .destination(routing::Point::default()
            .latitude(Some(43.73113))
            .longitude(Some(7.42)))).await?;
});

example!(routing_eta_1, "routing", "Eta", r#"{"origin":{"latitude":43.73113,"longitude":7.41944},"destination":{"latitude":43.73113,"longitude":7.42}}"#, |client| {
    let reply = client.call(routing::EtaRequest::default()
        .origin(routing::Point::default()
            .latitude(Some(43.73113))
            .longitude(Some(7.41944)))
        .destination(routing::Point::default()
            .latitude(Some(43.73113))
            .longitude(Some(7.42)))).await?;
});

example!(routing_directions_1, "routing", "Directions", r#"{"origin":{"latitude":43.73113,"longitude":7.41944},"destination":{"latitude":43.73113,"longitude":7.42}}"#, |client| {
    let reply = client.call(routing::DirectionsRequest::default()
        .origin(routing::Point::default()
            .latitude(Some(43.73113))
            .longitude(Some(7.41944)))
        .destination(routing::Point::default()
            .latitude(Some(43.73113))
            .longitude(Some(7.42)))).await?;
});

example!(rss_add_1, "rss", "Add", r#"{"name":"blog","url":"https://example.com/feed.xml","category":"news"}"#, |client| {
    let reply = client.call(rss::AddRequest::default()
        .name("blog".into())
        .url("https://example.com/feed.xml".into())
        .category("news".into())).await?;
});

example!(rss_remove_1, "rss", "Remove", r#"{"name":"blog"}"#, |client| {
    let reply = client.call(rss::RemoveRequest::default()
        .name("blog".into())).await?;
});

example!(rss_feed_1, "rss", "Feed", r#"{"name":"blog"}"#, |client| {
    let reply = client.call(rss::FeedRequest::default()
        .name("blog".into())).await?;
});

example!(rss_list_1, "rss", "List", r#"{}"#, |client| {
    let reply = client.call(rss::ListRequest::default()).await?;
});

example!(search_index_1, "search", "Index", r#"{"index":"customers","data":{"name":"John Doe"},"id":"1"}"#, |client| {
    let reply = client.call(search::IndexRequest {
        index: "customers".into(),
        data: [("name".into(), wire::Json(serde_json::json!("John Doe")))].into(),
        id: "1".into(),
        ..Default::default()
    }).await?;
});

example!(search_delete_1, "search", "Delete", r#"{"id":"1","index":"customers"}"#, |client| {
    let reply = client.call(search::DeleteRequest {
        id: "1".into(),
        index: "customers".into(),
    }).await?;
});

example!(search_search_1, "search", "Search", r#"{"index":"customers","query":"name == 'john'","highlight":["name"]}"#, |client| {
    let reply = client.call(search::SearchRequest::default()
        .index("customers".into())
        .query("name == 'john'".into())
        .highlight(vec!["name".into()])).await?;
});

example!(search_search_2, "search", "Search", r#"{"index":"customers","text":"Jöhn?"}"#, |client| {
    let reply = client.call(search::SearchRequest::default()
        .index("customers".into())
        .text("Jöhn?".into())).await?;
});

example!(search_createindex_1, "search", "CreateIndex", r#"{"index":"customers"}"#, |client| {
    let reply = client.call(search::CreateIndexRequest::default()
        .index("customers".into())).await?;
});

example!(search_createindex_2, "search", "CreateIndex", r#"{"index":"articles","language":"english"}"#, |client| {
    let reply = client.call(search::CreateIndexRequest::default()
        .index("articles".into())
        .language("english".into())).await?;
});

example!(search_deleteindex_1, "search", "DeleteIndex", r#"{"index":"customers"}"#, |client| {
    let reply = client.call(search::DeleteIndexRequest {
        index: "customers".into(),
    }).await?;
});

example!(search_indexmany_1, "search", "IndexMany", r#"{"index":"customers","records":[{"id":"2","data":{"name":"Jane Doe"}},{"id":"3","data":{"name":"Mary Roe"}}]}"#, |client| {
    let reply = client.call(search::IndexManyRequest {
        index: "customers".into(),
        records: vec![
            search::Record {
                id: "2".into(),
                data: [
                    ("name".into(), wire::Json(serde_json::json!("Jane Doe"))),
                ].into(),
            },
            search::Record {
                id: "3".into(),
                data: [
                    ("name".into(), wire::Json(serde_json::json!("Mary Roe"))),
                ].into(),
            },
        ],
        ..Default::default()
    }).await?;
});

example!(search_listindexes_1, "search", "ListIndexes", r#"{}"#, |client| {
    let reply = client.call(search::ListIndexesRequest::default()).await?;
});

example!(search_configureindex_1, "search", "ConfigureIndex", r#"{"index":"articles","language":"de"}"#, |client| {
    let reply = client.call(search::ConfigureIndexRequest::default()
        .index("articles".into())
        .language("de".into())).await?;
});

example!(search_describeindex_1, "search", "DescribeIndex", r#"{"index":"articles"}"#, |client| {
    let reply = client.call(search::DescribeIndexRequest::default()
        .index("articles".into())).await?;
});

example!(search_setrules_1, "search", "SetRules", r#"{"index":"articles","read":"author == $user OR published == true"}"#, |client| {
    let reply = client.call(search::SetRulesRequest::default()
        .index("articles".into())
        .read("author == $user OR published == true".into())).await?;
});

example!(search_readrules_1, "search", "ReadRules", r#"{"index":"articles"}"#, |client| {
    let reply = client.call(search::ReadRulesRequest::default()
        .index("articles".into())).await?;
});

example!(secret_get_1, "secret", "Get", r#"{"key":"smtp","path":"login/password"}"#, |client| {
    let reply = client.call(secret::GetRequest {
        key: "smtp".into(),
        path: "login/password".into(),
    }).await?;
});

example!(secret_get_2, "secret", "Get", r#"{"key":"smtp"}"#, |client| {
    let reply = client.call(secret::GetRequest {
        key: "smtp".into(),
        ..Default::default()
    }).await?;
});

example!(secret_set_1, "secret", "Set", r#"{"key":"github/token","value":"ghp_16C7e42F292c"}"#, |client| {
    let reply = client.call(secret::SetRequest {
        key: "github/token".into(),
        value: "ghp_16C7e42F292c".into(),
        ..Default::default()
    }).await?;
});

example!(secret_set_2, "secret", "Set", r#"{"key":"smtp","value":"{\"host\":\"mx.example.com\",\"login\":{\"user\":\"ada\",\"password\":\"s3cret\"}}","ttl":86400}"#, |client| {
    let reply = client.call(secret::SetRequest {
        key: "smtp".into(),
        value: "{\"host\":\"mx.example.com\",\"login\":{\"user\":\"ada\",\"password\":\"s3cret\"}}".into(),
        ttl: 86400,
        ..Default::default()
    }).await?;
});

example!(secret_set_3, "secret", "Set", r#"{"key":"smtp","path":"login/password","value":"n3w","if_version":1}"#, |client| {
    let reply = client.call(secret::SetRequest {
        key: "smtp".into(),
        path: "login/password".into(),
        value: "n3w".into(),
        if_version: 1,
        ..Default::default()
    }).await?;
});

example!(secret_delete_1, "secret", "Delete", r#"{"key":"smtp","path":"login/password"}"#, |client| {
    let reply = client.call(secret::DeleteRequest {
        key: "smtp".into(),
        path: "login/password".into(),
    }).await?;
});

example!(secret_delete_2, "secret", "Delete", r#"{"key":"smtp"}"#, |client| {
    let reply = client.call(secret::DeleteRequest {
        key: "smtp".into(),
        ..Default::default()
    }).await?;
});

example!(secret_list_1, "secret", "List", r#"{}"#, |client| {
    let reply = client.call(secret::ListRequest::default()).await?;
});

example!(secret_getnote_1, "secret", "GetNote", r#"{"key":"commons-project/example"}"#, |client| {
    let reply = client.call(secret::GetNoteRequest {
        key: "commons-project/example".into(),
    }).await?;
});

example!(secret_setnote_1, "secret", "SetNote", r#"{"key":"commons-project/example","value":"example"}"#, |client| {
    let reply = client.call(secret::SetNoteRequest {
        key: "commons-project/example".into(),
        value: "example".into(),
        ..Default::default()
    }).await?;
});

example!(secret_deletenote_1, "secret", "DeleteNote", r#"{"key":"commons-project/example"}"#, |client| {
    let reply = client.call(secret::DeleteNoteRequest {
        key: "commons-project/example".into(),
    }).await?;
});

example!(secret_listnotes_1, "secret", "ListNotes", r#"{}"#, |client| {
    let reply = client.call(secret::ListNotesRequest::default()).await?;
});

example!(sentiment_analyze_1, "sentiment", "Analyze", r#"{"text":"this is amazing"}"#, |client| {
    let reply = client.call(sentiment::AnalyzeRequest {
        text: "this is amazing".into(),
        ..Default::default()
    }).await?;
});

example!(sentiment_batch_1, "sentiment", "Batch", r#"{"texts":["this is amazing","this is a table"]}"#, |client| {
    let reply = client.call(sentiment::BatchRequest {
        texts: vec!["this is amazing".into(), "this is a table".into()],
        ..Default::default()
    }).await?;
});

example!(sms_send_1, "sms", "Send", r#"{"from":"Example Shop","to":"+447700900123","message":"Your order has shipped."}"#, |client| {
    let reply = client.call(sms::SendRequest::default()
        .from("Example Shop".into())
        .to("+447700900123".into())
        .message("Your order has shipped.".into())).await?;
});

example!(sms_status_1, "sms", "Status", r#"{"id":"12056e59-5d56-40f6-aef0-90f0cd25a209"}"#, |client| {
    let reply = client.call(sms::StatusRequest::default()
        .id("12056e59-5d56-40f6-aef0-90f0cd25a209".into())).await?;
});

example!(sms_outbox_1, "sms", "Outbox", r#"{"to":"+447700900123"}"#, |client| {
    let reply = client.call(sms::OutboxRequest::default()
        .to("+447700900123".into())).await?;
});

example!(space_create_1, "space", "Create", r#"{"object":"SGVsbG8=","name":"docs/hello.txt","visibility":"public"}"#, |client| {
    let reply = client.call(space::CreateRequest {
        object: wire::Bytes(b"Hello".to_vec()),
        name: "docs/hello.txt".into(),
        visibility: "public".into(),
        ..Default::default()
    }).await?;
});

example!(space_update_1, "space", "Update", r#"{"object":"SGVsbG8=","name":"docs/hello.txt"}"#, |client| {
    let reply = client.call(space::UpdateRequest {
        object: wire::Bytes(b"Hello".to_vec()),
        name: "docs/hello.txt".into(),
        ..Default::default()
    }).await?;
});

example!(space_delete_1, "space", "Delete", r#"{"name":"docs/hello.txt"}"#, |client| {
    let reply = client.call(space::DeleteRequest {
        name: "docs/hello.txt".into(),
        ..Default::default()
    }).await?;
});

example!(space_list_1, "space", "List", r#"{"delimiter":"/"}"#, |client| {
    let reply = client.call(space::ListRequest {
        delimiter: "/".into(),
        ..Default::default()
    }).await?;
});

example!(space_head_1, "space", "Head", r#"{"name":"docs/hello.txt"}"#, |client| {
    let reply = client.call(space::HeadRequest {
        name: "docs/hello.txt".into(),
    }).await?;
});

example!(space_read_1, "space", "Read", r#"{"name":"docs/hello.txt"}"#, |client| {
    let reply = client.call(space::ReadRequest {
        name: "docs/hello.txt".into(),
    }).await?;
});

example!(space_download_1, "space", "Download", r#"{"name":"docs/hello.txt"}"#, |client| {
    let reply = client.call(space::DownloadRequest {
        name: "docs/hello.txt".into(),
        ..Default::default()
    }).await?;
});

example!(space_upload_1, "space", "Upload", r#"{"name":"film.mp4"}"#, |client| {
    let reply = client.call(space::UploadRequest {
        name: "film.mp4".into(),
        ..Default::default()
    }).await?;
});

example!(space_copy_1, "space", "Copy", r#"{"name":"docs/hello.txt","to":"a.txt"}"#, |client| {
    let reply = client.call(space::CopyRequest {
        name: "docs/hello.txt".into(),
        to: "a.txt".into(),
        ..Default::default()
    }).await?;
});

example!(space_move_1, "space", "Move", r#"{"name":"a.txt","to":"b.txt"}"#, |client| {
    let reply = client.call(space::MoveRequest {
        name: "a.txt".into(),
        to: "b.txt".into(),
        ..Default::default()
    }).await?;
});

example!(space_deletemany_1, "space", "DeleteMany", r#"{"names":["b.txt","film.mp4"]}"#, |client| {
    let reply = client.call(space::DeleteManyRequest {
        names: vec!["b.txt".into(), "film.mp4".into()],
    }).await?;
});

example!(space_setrules_1, "space", "SetRules", r#"{"rules":[{"prefix":"private/$user/","read":"owner","write":"owner"}]}"#, |client| {
    let reply = client.call(space::SetRulesRequest::default()
        .rules(vec![
            space::Rule::default()
                .prefix("private/$user/".into())
                .read("owner".into())
                .write("owner".into()),
        ])).await?;
});

example!(space_readrules_1, "space", "ReadRules", r#"{}"#, |client| {
    let reply = client.call(space::ReadRulesRequest::default()).await?;
});

example!(spam_classify_1, "spam", "Classify", r#"{"from":"ada@example.com","subject":"Welcome","text_body":"Hi there"}"#, |client| {
    let reply = client.call(spam::ClassifyRequest {
        from: "ada@example.com".into(),
        subject: "Welcome".into(),
        text_body: "Hi there".into(),
        ..Default::default()
    }).await?;
});

example!(spam_batch_1, "spam", "Batch", r#"{"email_bodies":["From: bob@ads.example\nSubject: Hi\n\nBuy!"]}"#, |client| {
    let reply = client.call(spam::BatchRequest {
        email_bodies: vec!["From: bob@ads.example\nSubject: Hi\n\nBuy!".into()],
        ..Default::default()
    }).await?;
});

example!(spam_train_1, "spam", "Train", r#"{"is_spam":true,"text_body":"Cheap watches"}"#, |client| {
    let reply = client.call(spam::TrainRequest {
        is_spam: true,
        text_body: "Cheap watches".into(),
        ..Default::default()
    }).await?;
});

example!(spam_forget_1, "spam", "Forget", r#"{}"#, |client| {
    let reply = client.call(spam::ForgetRequest {}).await?;
});

example!(spam_setlists_1, "spam", "SetLists", r#"{"block":["ads.example"]}"#, |client| {
    let reply = client.call(spam::SetListsRequest {
        block: vec!["ads.example".into()],
        ..Default::default()
    }).await?;
});

example!(spam_read_1, "spam", "Read", r#"{}"#, |client| {
    let reply = client.call(spam::ReadRequest {}).await?;
});

example!(stock_quote_1, "stock", "Quote", r#"{"symbol":"AAPL"}"#, |client| {
    let reply = client.call(stock::QuoteRequest::default()
        .symbol("AAPL".into())).await?;
});

example!(stock_price_1, "stock", "Price", r#"{"symbol":"AAPL"}"#, |client| {
    let reply = client.call(stock::PriceRequest::default()
        .symbol("AAPL".into())).await?;
});

example!(stock_history_1, "stock", "History", r#"{"stock":"AAPL","date":"2020-10-01"}"#, |client| {
    let reply = client.call(stock::HistoryRequest::default()
        .stock("AAPL".into())
        .date("2020-10-01".into())).await?;
});

example!(stream_createchannel_1, "stream", "CreateChannel", r#"{"name":"general","description":"The channel for all things"}"#, |client| {
    let reply = client.call(stream::CreateChannelRequest {
        name: "general".into(),
        description: "The channel for all things".into(),
    }).await?;
});

example!(stream_sendmessage_1, "stream", "SendMessage", r#"{"channel":"general","text":"Hey checkout this tweet"}"#, |client| {
    let reply = client.call(stream::SendMessageRequest {
        channel: "general".into(),
        text: "Hey checkout this tweet".into(),
    }).await?;
});

example!(stream_listmessages_1, "stream", "ListMessages", r#"{"channel":"general"}"#, |client| {
    let reply = client.call(stream::ListMessagesRequest {
        channel: "general".into(),
        ..Default::default()
    }).await?;
});

example!(stream_listchannels_1, "stream", "ListChannels", r#"{}"#, |client| {
    let reply = client.call(stream::ListChannelsRequest::default()).await?;
});

example!(stream_subscribe_1, "stream", "Subscribe", r#"{"channel":"general","after":"gone"}"#, |client| {
    let mut items = client.stream(stream::SubscribeRequest {
        channel: "general".into(),
        after: "gone".into(),
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(stream_deletemessage_1, "stream", "DeleteMessage", r#"{"channel":"general","id":"ce67cf65-2df5-45e7-9589-dfb40af1b4c7"}"#, |client| {
    let reply = client.call(stream::DeleteMessageRequest {
        channel: "general".into(),
        id: "ce67cf65-2df5-45e7-9589-dfb40af1b4c7".into(),
    }).await?;
});

example!(stream_deletechannel_1, "stream", "DeleteChannel", r#"{"name":"general"}"#, |client| {
    let reply = client.call(stream::DeleteChannelRequest {
        name: "general".into(),
    }).await?;
});

example!(sunnah_collections_1, "sunnah", "Collections", r#"{"limit":1}"#, |client| {
    let reply = client.call(sunnah::CollectionsRequest::default()
        .limit(1)).await?;
});

example!(sunnah_books_1, "sunnah", "Books", r#"{"collection":"bukhari","limit":1}"#, |client| {
    let reply = client.call(sunnah::BooksRequest::default()
        .collection("bukhari".into())
        .limit(1)).await?;
});

example!(sunnah_chapters_1, "sunnah", "Chapters", r#"{"collection":"bukhari","limit":1}"#, |client| {
    let reply = client.call(sunnah::ChaptersRequest::default()
        .collection("bukhari".into())
        .limit(1)).await?;
});

example!(sunnah_hadiths_1, "sunnah", "Hadiths", r#"{"collection":"bukhari","limit":1}"#, |client| {
    let reply = client.call(sunnah::HadithsRequest::default()
        .collection("bukhari".into())
        .limit(1)).await?;
});

example!(thumbnail_screenshot_1, "thumbnail", "Screenshot", r#"{"url":"https://example.com","width":600,"height":600}"#, |client| {
    let reply = client.call(thumbnail::ScreenshotRequest::default()
        .url("https://example.com".into())
        .width(600)
        .height(600)).await?;
});

example!(time_now_1, "time", "Now", r#"{"location":"London","at":"2021-09-13T14:35:44.144293723Z"}"#, |client| {
    let reply = client.call(time::NowRequest::default()
        .location("London".into())
        .at("2021-09-13T14:35:44.144293723Z".into())).await?;
});

example!(time_now_2, "time", "Now", r#"{"location":"10 Downing Street, London","at":"2021-09-13T14:35:44.144293723Z"}"#, |client| {
    let reply = client.call(time::NowRequest::default()
        .location("10 Downing Street, London".into())
        .at("2021-09-13T14:35:44.144293723Z".into())).await?;
});

example!(time_zone_1, "time", "Zone", r#"{"location":"London","at":"2021-09-13T14:35:44.144293723Z"}"#, |client| {
    let reply = client.call(time::ZoneRequest::default()
        .location("London".into())
        .at("2021-09-13T14:35:44.144293723Z".into())).await?;
});

example!(time_zone_2, "time", "Zone", r#"{"location":"London UK","at":"2021-09-13T14:35:44.144293723Z"}"#, |client| {
    let reply = client.call(time::ZoneRequest::default()
        .location("London UK".into())
        .at("2021-09-13T14:35:44.144293723Z".into())).await?;
});

example!(time_convert_1, "time", "Convert", r#"{"time":"2026-07-01 12:00","from":"New York","to":"Asia/Kolkata"}"#, |client| {
    let reply = client.call(time::ConvertRequest::default()
        .time("2026-07-01 12:00".into())
        .from("New York".into())
        .to("Asia/Kolkata".into())).await?;
});

example!(time_convert_2, "time", "Convert", r#"{"time":"2026-07-01 12:00","from":"Maine","to":"India"}"#, |client| {
    let reply = client.call(time::ConvertRequest::default()
        .time("2026-07-01 12:00".into())
        .from("Maine".into())
        .to("India".into())).await?;
});

example!(time_list_1, "time", "List", r#"{"prefix":"america/new","at":"2026-07-01T16:00:00Z"}"#, |client| {
    let reply = client.call(time::ListRequest {
        prefix: "america/new".into(),
        at: "2026-07-01T16:00:00Z".into(),
    }).await?;
});

example!(time_batch_1, "time", "Batch", r#"{"locations":["London","Narnia"],"at":"2021-09-13T14:35:44.144293723Z"}"#, |client| {
    let reply = client.call(time::BatchRequest::default()
        .locations(vec!["London".into(), "Narnia".into()])
        .at("2021-09-13T14:35:44.144293723Z".into())).await?;
});

example!(time_batch_2, "time", "Batch", r#"{"locations":["Londres"],"at":"2021-09-13T14:35:44.144293723Z"}"#, |client| {
    let reply = client.call(time::BatchRequest::default()
        .locations(vec!["Londres".into()])
        .at("2021-09-13T14:35:44.144293723Z".into())).await?;
});

example!(translate_text_1, "translate", "Text", r#"{"content":"The house is small.","source":"en","target":"es"}"#, |client| {
    let reply = client.call(translate::TextRequest::default()
        .content("The house is small.".into())
        .source("en".into())
        .target("es".into())).await?;
});

example!(tunnel_send_1, "tunnel", "Send", r#"{"url":"https://example.com"}"#, |client| {
    let reply = client.call(tunnel::SendRequest::default()
        .url("https://example.com".into())).await?;
});

example!(twitter_timeline_1, "twitter", "Timeline", r#"{"username":"example","limit":1}"#, |client| {
    let reply = client.call(twitter::TimelineRequest::default()
        .username("example".into())
        .limit(1)).await?;
});

example!(twitter_search_1, "twitter", "Search", r#"{"query":"cats","limit":1}"#, |client| {
    let reply = client.call(twitter::SearchRequest::default()
        .query("cats".into())
        .limit(1)).await?;
});

example!(twitter_user_1, "twitter", "User", r#"{"username":"example"}"#, |client| {
    let reply = client.call(twitter::UserRequest::default()
        .username("example".into())).await?;
});

example!(twitter_trends_1, "twitter", "Trends", r#"{}"#, |client| {
    let reply = client.call(twitter::TrendsRequest::default()).await?;
});

example!(url_create_1, "url", "Create", r#"{"id":"my-site","destinationURL":"https://mysite.com/this-is-a-rather-long-web-address"}"#, |client| {
    let reply = client.call(url::CreateRequest {
        id: "my-site".into(),
        destination_url: "https://mysite.com/this-is-a-rather-long-web-address".into(),
        ..Default::default()
    }).await?;
});

example!(url_shorten_1, "url", "Shorten", r#"{"destinationURL":"https://example.com/a/long/way?to=go"}"#, |client| {
    let reply = client.call(url::ShortenRequest {
        destination_url: "https://example.com/a/long/way?to=go".into(),
    }).await?;
});

example!(url_resolve_1, "url", "Resolve", r#"{"shortURL":"http://localhost:8080/u/my-site"}"#, |client| {
    let reply = client.call(url::ResolveRequest {
        short_url: "http://localhost:8080/u/my-site".into(),
        ..Default::default()
    }).await?;
});

example!(url_update_1, "url", "Update", r#"{"shortURL":"http://localhost:8080/u/my-site","destinationURL":"https://example.com/new"}"#, |client| {
    let reply = client.call(url::UpdateRequest {
        short_url: "http://localhost:8080/u/my-site".into(),
        destination_url: "https://example.com/new".into(),
        ..Default::default()
    }).await?;
});

example!(url_delete_1, "url", "Delete", r#"{"id":"my-site"}"#, |client| {
    let reply = client.call(url::DeleteRequest {
        id: "my-site".into(),
        ..Default::default()
    }).await?;
});

example!(url_list_1, "url", "List", r#"{}"#, |client| {
    let reply = client.call(url::ListRequest::default()).await?;
});

example!(user_create_1, "user", "Create", r#"{"id":"user-1","username":"joe","email":"joe@example.com","password":"Password1"}"#, |client| {
    let reply = client.call(user::CreateRequest {
        id: "user-1".into(),
        username: "joe".into(),
        email: "joe@example.com".into(),
        password: "Password1".into(),
        ..Default::default()
    }).await?;
});

example!(user_read_1, "user", "Read", r#"{"email":"joe@example.com"}"#, |client| {
    let reply = client.call(user::ReadRequest {
        email: "joe@example.com".into(),
        ..Default::default()
    }).await?;
});

example!(user_update_1, "user", "Update", r#"{"id":"user-1","email":"joe+2@example.com"}"#, |client| {
    let reply = client.call(user::UpdateRequest {
        id: "user-1".into(),
        email: "joe+2@example.com".into(),
        ..Default::default()
    }).await?;
});

example!(user_delete_1, "user", "Delete", r#"{"id":"user-1"}"#, |client| {
    let reply = client.call(user::DeleteRequest { id: "user-1".into() }).await?;
});

example!(user_list_1, "user", "List", r#"{}"#, |client| {
    let reply = client.call(user::ListRequest::default()).await?;
});

example!(user_suspend_1, "user", "Suspend", r#"{"user_id":"kim"}"#, |client| {
    let reply = client.call(user::SuspendRequest {
        user_id: "kim".into(),
        ..Default::default()
    }).await?;
});

example!(user_events_1, "user", "Events", r#"{"after":"0"}"#, |client| {
    let mut items = client.stream(user::EventsRequest {
        after: "0".into(),
        ..Default::default()
    }).await?;
    while let Some(item) = items.next().await {
        println!("{:?}", item?);
    }
});

example!(user_updatepassword_1, "user", "UpdatePassword", r#"{"userId":"user-1","old_password":"Password1","new_password":"Password2","confirm_password":"Password2"}"#, |client| {
    let reply = client.call(user::UpdatePasswordRequest {
        user_id: "user-1".into(),
        old_password: "Password1".into(),
        new_password: "Password2".into(),
        confirm_password: "Password2".into(),
    }).await?;
});

example!(user_login_1, "user", "Login", r#"{"email":"joe@example.com","password":"Password1"}"#, |client| {
    let reply = client.call(user::LoginRequest {
        email: "joe@example.com".into(),
        password: "Password1".into(),
        ..Default::default()
    }).await?;
});

example!(user_logout_1, "user", "Logout", r#"{"session_id":"633NsWcNS3IVoWGCdsDUPJ9Kn7YRQWQCh3cMIlbJTRVw4eJY7A4eCOIJtfnVwbKfTRLCRbS5Vvnj9mbJv7cAw8UHqtIFbrPIyDG52MZG8sefVXrFPR5xDRYZIZKXHGWr"}"#, |client| {
    let reply = client.call(user::LogoutRequest {
        session_id: "633NsWcNS3IVoWGCdsDUPJ9Kn7YRQWQCh3cMIlbJTRVw4eJY7A4eCOIJtfnVwbKfTRLCRbS5Vvnj9mbJv7cAw8UHqtIFbrPIyDG52MZG8sefVXrFPR5xDRYZIZKXHGWr".into(),
    }).await?;
});

example!(user_logoutall_1, "user", "LogoutAll", r#"{"user_id":"user-1"}"#, |client| {
    let reply = client.call(user::LogoutAllRequest {
        user_id: "user-1".into(),
    }).await?;
});

example!(user_readsession_1, "user", "ReadSession", r#"{"session_id":"633NsWcNS3IVoWGCdsDUPJ9Kn7YRQWQCh3cMIlbJTRVw4eJY7A4eCOIJtfnVwbKfTRLCRbS5Vvnj9mbJv7cAw8UHqtIFbrPIyDG52MZG8sefVXrFPR5xDRYZIZKXHGWr"}"#, |client| {
    let reply = client.call(user::ReadSessionRequest {
        session_id: "633NsWcNS3IVoWGCdsDUPJ9Kn7YRQWQCh3cMIlbJTRVw4eJY7A4eCOIJtfnVwbKfTRLCRbS5Vvnj9mbJv7cAw8UHqtIFbrPIyDG52MZG8sefVXrFPR5xDRYZIZKXHGWr".into(),
    }).await?;
});

example!(user_listsessions_1, "user", "ListSessions", r#"{"user_id":"user-1"}"#, |client| {
    let reply = client.call(user::ListSessionsRequest {
        user_id: "user-1".into(),
    }).await?;
});

example!(user_revokesession_1, "user", "RevokeSession", r#"{"user_id":"user-1","handle":"50276ceb7d2a0d0d04c3f4c3a0256220a0f1360015745a8dee806446d0d0a24b"}"#, |client| {
    let reply = client.call(user::RevokeSessionRequest {
        user_id: "user-1".into(),
        handle: "50276ceb7d2a0d0d04c3f4c3a0256220a0f1360015745a8dee806446d0d0a24b".into(),
    }).await?;
});

example!(user_enrolltotp_1, "user", "EnrollTotp", r#"{"user_id":"user-1","issuer":"Awesome"}"#, |client| {
    let reply = client.call(user::EnrollTotpRequest {
        user_id: "user-1".into(),
        issuer: "Awesome".into(),
    }).await?;
});

example!(user_verifytotp_1, "user", "VerifyTotp", r#"{"user_id":"user-1","code":"743957"}"#, |client| {
    let reply = client.call(user::VerifyTotpRequest {
        user_id: "user-1".into(),
        code: "743957".into(),
    }).await?;
});

example!(user_disabletotp_1, "user", "DisableTotp", r#"{"user_id":"user-1"}"#, |client| {
    let reply = client.call(user::DisableTotpRequest {
        user_id: "user-1".into(),
    }).await?;
});

example!(user_sendverificationemail_1, "user", "SendVerificationEmail", r#"{"email":"joe@example.com","subject":"Email verification","text_content":"Please verify your email: $micro_verification_link","redirect_url":"https://example.com/welcome","failure_redirect_url":"https://example.com/sorry","from_name":"Awesome Dot Com"}"#, |client| {
    let reply = client.call(user::SendVerificationEmailRequest::default()
        .email("joe@example.com".into())
        .subject("Email verification".into())
        .text_content("Please verify your email: $micro_verification_link".into())
        .redirect_url("https://example.com/welcome".into())
        .failure_redirect_url("https://example.com/sorry".into())
        .from_name("Awesome Dot Com".into())).await?;
});

example!(user_sendverificationemail_2, "user", "SendVerificationEmail", r#"{"email":"ada@example.com"}"#, |client| {
    let reply = client.call(user::SendVerificationEmailRequest::default()
        .email("ada@example.com".into())).await?;
});

example!(user_verifyemail_1, "user", "VerifyEmail", r#"{"token":"633NsWcNS3IVoWGCdsDUPJ9Uni4JcyeoLiJloP7YihBMXxjwxdcUOPIaogSTJYt8y18ZR1ysAI8csiJphgJGHJ7CMhn1FSMZuL9BLRVMKxu6f9072lQkMRiJ9WlPAuIMFgEk2ww4P2tuE2kRqWpMVrIGeEavLOjSg7bvVJPL3S7n2ORx6CqpEisNK8yMsfiJCuFbyukDed74li6lHvDSUKBOalIuvPJy153ZVFliByRcqqvNchOT0tqJrqgoj9zz"}"#, |client| {
    let reply = client.call(user::VerifyEmailRequest {
        token: "633NsWcNS3IVoWGCdsDUPJ9Uni4JcyeoLiJloP7YihBMXxjwxdcUOPIaogSTJYt8y18ZR1ysAI8csiJphgJGHJ7CMhn1FSMZuL9BLRVMKxu6f9072lQkMRiJ9WlPAuIMFgEk2ww4P2tuE2kRqWpMVrIGeEavLOjSg7bvVJPL3S7n2ORx6CqpEisNK8yMsfiJCuFbyukDed74li6lHvDSUKBOalIuvPJy153ZVFliByRcqqvNchOT0tqJrqgoj9zz".into(),
    }).await?;
});

example!(user_sendpasswordresetemail_1, "user", "SendPasswordResetEmail", r#"{"email":"joe@example.com","subject":"Password reset","text_content":"Your code: $code","from_name":"Awesome Dot Com"}"#, |client| {
    let reply = client.call(user::SendPasswordResetEmailRequest::default()
        .email("joe@example.com".into())
        .subject("Password reset".into())
        .text_content("Your code: $code".into())
        .from_name("Awesome Dot Com".into())).await?;
});

example!(user_sendpasswordresetemail_2, "user", "SendPasswordResetEmail", r#"{"email":"ada@example.com"}"#, |client| {
    let reply = client.call(user::SendPasswordResetEmailRequest::default()
        .email("ada@example.com".into())).await?;
});

example!(user_resetpassword_1, "user", "ResetPassword", r#"{"email":"joe@example.com","code":"nX38XoPgQK97","new_password":"Password3","confirm_password":"Password3"}"#, |client| {
    let reply = client.call(user::ResetPasswordRequest {
        email: "joe@example.com".into(),
        code: "nX38XoPgQK97".into(),
        new_password: "Password3".into(),
        confirm_password: "Password3".into(),
    }).await?;
});

example!(user_sendmagiclink_1, "user", "SendMagicLink", r#"{"email":"joe@example.com","subject":"Your way in","text_content":"Log in here: $micro_verification_link","from_name":"Awesome Dot Com","address":"www.example.com","endpoint":"login"}"#, |client| {
    let reply = client.call(user::SendMagicLinkRequest {
        email: "joe@example.com".into(),
        subject: "Your way in".into(),
        text_content: "Log in here: $micro_verification_link".into(),
        from_name: "Awesome Dot Com".into(),
        address: "www.example.com".into(),
        endpoint: "login".into(),
    }).await?;
});

example!(user_verifytoken_1, "user", "VerifyToken", r#"{"token":"633NsWcNS3IVoWGCdsDUPJiWm0DOEcgY9q9KUTUCrWR6RxO7yIuuGfL2VGoUIbafI7kolsinnxCfSDJpdiT7lVuUn8hJkYRC2GSMMiLpeK9z2AewtVmnVgJoKRSc0E1w"}"#, |client| {
    let reply = client.call(user::VerifyTokenRequest {
        token: "633NsWcNS3IVoWGCdsDUPJiWm0DOEcgY9q9KUTUCrWR6RxO7yIuuGfL2VGoUIbafI7kolsinnxCfSDJpdiT7lVuUn8hJkYRC2GSMMiLpeK9z2AewtVmnVgJoKRSc0E1w".into(),
        ..Default::default()
    }).await?;
});

example!(user_outbox_1, "user", "Outbox", r#"{}"#, |client| {
    let reply = client.call(user::OutboxRequest::default()).await?;
});

example!(user_signup_1, "user", "SignUp", r#"{"email":"ada@example.com","password":"Password1"}"#, |client| {
    let reply = client.call(user::SignUpRequest::default()
        .email("ada@example.com".into())
        .password("Password1".into())).await?;
});

example!(user_signin_1, "user", "SignIn", r#"{"email":"ada@example.com","password":"Password1"}"#, |client| {
    let reply = client.call(user::SignInRequest::default()
        .email("ada@example.com".into())
        .password("Password1".into())).await?;
});

example!(user_refresh_1, "user", "Refresh", r#"{"session_id":"69BuC1ufyv8sp6pWRJueIBUQUxjTbga9JtNoUa6jXhFxsYMM0Q8Fbtlfh3uGlDcyAs0NJkjb8nHZlFSlsEzgOurIQdHaSEizqwPEtEQPmDsQwwShLYKm6zjxSibXEIpA"}"#, |client| {
    let reply = client.call(user::RefreshRequest::default()
        .session_id("69BuC1ufyv8sp6pWRJueIBUQUxjTbga9JtNoUa6jXhFxsYMM0Q8Fbtlfh3uGlDcyAs0NJkjb8nHZlFSlsEzgOurIQdHaSEizqwPEtEQPmDsQwwShLYKm6zjxSibXEIpA".into())).await?;
});

example!(user_setmailtemplate_1, "user", "SetMailTemplate", r#"{"kind":"verification","subject":"Welcome","text_content":"Verify your address: $micro_verification_link"}"#, |client| {
    let reply = client.call(user::SetMailTemplateRequest::default()
        .kind("verification".into())
        .subject("Welcome".into())
        .text_content("Verify your address: $micro_verification_link".into())).await?;
});

example!(user_setmailtemplate_2, "user", "SetMailTemplate", r#"{"kind":"password_reset","subject":"Your code","text_content":"Open https://example.com/reset#$code"}"#, |client| {
    let reply = client.call(user::SetMailTemplateRequest::default()
        .kind("password_reset".into())
        .subject("Your code".into())
        .text_content("Open https://example.com/reset#$code".into())).await?;
});

example!(user_listmailtemplates_1, "user", "ListMailTemplates", r#"{}"#, |client| {
    let reply = client.call(user::ListMailTemplatesRequest::default()).await?;
});

example!(user_setoidcprovider_1, "user", "SetOidcProvider", r#"{"name":"example","issuer":"https://id.example.com","client_id":"photos","client_secret":"the-secret","redirect_urls":["https://photos.example.com/"]}"#, |client| {
    let reply = client.call(user::SetOidcProviderRequest::default()
        .name("example".into())
        .issuer("https://id.example.com".into())
        .client_id("photos".into())
        .client_secret("the-secret".into())
        .redirect_urls(vec!["https://photos.example.com/".into()])).await?;
});

example!(user_listoidcproviders_1, "user", "ListOidcProviders", r#"{}"#, |client| {
    let reply = client.call(user::ListOidcProvidersRequest::default()).await?;
});

example!(user_deleteoidcprovider_1, "user", "DeleteOidcProvider", r#"{"name":"example"}"#, |client| {
    let reply = client.call(user::DeleteOidcProviderRequest::default()
        .name("example".into())).await?;
});

example!(user_startoidc_1, "user", "StartOidc", r#"{"provider":"example","redirect_url":"https://photos.example.com/","code_challenge":"4UBQ-0mgQXWky2ndItrjFPZOLbXpkIfLtBD9yPDe2n4"}"#, |client| {
    let reply = client.call(user::StartOidcRequest::default()
        .provider("example".into())
        .redirect_url("https://photos.example.com/".into())
        .code_challenge("4UBQ-0mgQXWky2ndItrjFPZOLbXpkIfLtBD9yPDe2n4".into())).await?;
});

example!(user_finishoidc_1, "user", "FinishOidc", r#"{"state":"example.600.XNLCoDyoV8YDZib5gHWtjx8V1v9Yiv5rUUWwErABNMo","code":"the-code","code_verifier":"use-32-random-bytes-in-url-safe-base64-here"}"#, |client| {
    let reply = client.call(user::FinishOidcRequest::default()
        .state("example.600.XNLCoDyoV8YDZib5gHWtjx8V1v9Yiv5rUUWwErABNMo".into())
        .code("the-code".into())
        .code_verifier("use-32-random-bytes-in-url-safe-base64-here".into())).await?;
});

example!(user_setsigninoptions_1, "user", "SetSignInOptions", r#"{"options":{"guests":true,"magic_link_urls":["https://photos.example.com/"],"linking":true}}"#, |client| {
    let reply = client.call(user::SetSignInOptionsRequest::default()
        .options(user::SignInOptions::default()
            .guests(true)
            .magic_link_urls(vec!["https://photos.example.com/".into()])
            .linking(true))).await?;
});

example!(user_getsigninoptions_1, "user", "GetSignInOptions", r#"{}"#, |client| {
    let reply = client.call(user::GetSignInOptionsRequest::default()).await?;
});

example!(user_signinasguest_1, "user", "SignInAsGuest", r#"{}"#, |client| {
    let reply = client.call(user::SignInAsGuestRequest::default()).await?;
});

example!(user_sendsigninlink_1, "user", "SendSignInLink", r#"{"email":"lin@example.com","session_id":"1igl6FhyKQq8eaCxGCRma6IjCEpH2HNGa4UDcwUe1fu1O8xixABlOvpsdAiwnKAxsKQ3JnacyO9xGtuXwi5yabUCdm3T6L280cqMproORhFv4NnLR8o77EyWlGN12I4B"}"#, |client| {
    let reply = client.call(user::SendSignInLinkRequest::default()
        .email("lin@example.com".into())
        .session_id("1igl6FhyKQq8eaCxGCRma6IjCEpH2HNGa4UDcwUe1fu1O8xixABlOvpsdAiwnKAxsKQ3JnacyO9xGtuXwi5yabUCdm3T6L280cqMproORhFv4NnLR8o77EyWlGN12I4B".into())).await?;
});

example!(user_signinwithlink_1, "user", "SignInWithLink", r#"{"token":"bGluQGV4YW1wbGUuY29t.iwJWCZzSJt9G3ulFztnrnX7zNF7wrKMLLDbCAHuHrEz","session_id":"1igl6FhyKQq8eaCxGCRma6IjCEpH2HNGa4UDcwUe1fu1O8xixABlOvpsdAiwnKAxsKQ3JnacyO9xGtuXwi5yabUCdm3T6L280cqMproORhFv4NnLR8o77EyWlGN12I4B"}"#, |client| {
    let reply = client.call(user::SignInWithLinkRequest::default()
        .token("bGluQGV4YW1wbGUuY29t.iwJWCZzSJt9G3ulFztnrnX7zNF7wrKMLLDbCAHuHrEz".into())
        .session_id("1igl6FhyKQq8eaCxGCRma6IjCEpH2HNGa4UDcwUe1fu1O8xixABlOvpsdAiwnKAxsKQ3JnacyO9xGtuXwi5yabUCdm3T6L280cqMproORhFv4NnLR8o77EyWlGN12I4B".into())).await?;
});

example!(user_linkprovider_1, "user", "LinkProvider", r#"{"state":"example.600.XNLCoDyoV8YDZib5gHWtjx8V1v9Yiv5rUUWwErABNMo","code":"another-code","code_verifier":"use-32-random-bytes-in-url-safe-base64-here","session_id":"60qvoKo2TsxhwOMrJB11F0JHllN0LwsaSF0CHtcJ7iehk14Q4jI4lMrMgS5rNm8R7cgAt3Am98HJCFEE3zewkujgtGpw5ybHkzSFFLlGeR4Dl5Hj8vI6RKWUH6aDySR7"}"#, |client| {
    let reply = client.call(user::LinkProviderRequest::default()
        .state("example.600.XNLCoDyoV8YDZib5gHWtjx8V1v9Yiv5rUUWwErABNMo".into())
        .code("another-code".into())
        .code_verifier("use-32-random-bytes-in-url-safe-base64-here".into())
        .session_id("60qvoKo2TsxhwOMrJB11F0JHllN0LwsaSF0CHtcJ7iehk14Q4jI4lMrMgS5rNm8R7cgAt3Am98HJCFEE3zewkujgtGpw5ybHkzSFFLlGeR4Dl5Hj8vI6RKWUH6aDySR7".into())).await?;
});

example!(user_listlinkedproviders_1, "user", "ListLinkedProviders", r#"{"user_id":"c31de75c-8c1c-4b44-8c7c-8e3ee8923e93"}"#, |client| {
    let reply = client.call(user::ListLinkedProvidersRequest::default()
        .user_id("c31de75c-8c1c-4b44-8c7c-8e3ee8923e93".into())).await?;
});

example!(user_unlinkprovider_1, "user", "UnlinkProvider", r#"{"user_id":"c31de75c-8c1c-4b44-8c7c-8e3ee8923e93","id":"af0e4a2543d4bac866ed80fd589cb28f907aae9a513195688bcc35495e7de45a"}"#, |client| {
    let reply = client.call(user::UnlinkProviderRequest::default()
        .user_id("c31de75c-8c1c-4b44-8c7c-8e3ee8923e93".into())
        .id("af0e4a2543d4bac866ed80fd589cb28f907aae9a513195688bcc35495e7de45a".into())).await?;
});

example!(user_import_1, "user", "Import", r#"{"users":[{"id":"kim","email":"kim@example.com","password_hash":"$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW","verified":true},{"id":"lin","email":"lin@example.com"}]}"#, |client| {
    let reply = client.call(user::ImportRequest::default()
        .users(vec![
            user::ImportedUser::default()
                .id("kim".into())
                .email("kim@example.com".into())
                .password_hash("$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW".into())
                .verified(true),
            user::ImportedUser::default()
                .id("lin".into())
                .email("lin@example.com".into()),
        ])).await?;
});

example!(user_exportpasswords_1, "user", "ExportPasswords", r#"{"ids":["kim"]}"#, |client| {
    let reply = client.call(user::ExportPasswordsRequest::default()
        .ids(vec!["kim".into()])).await?;
});

example!(user_setpassword_1, "user", "SetPassword", r#"{"user_id":"kim","password":"a long password"}"#, |client| {
    let reply = client.call(user::SetPasswordRequest::default()
        .user_id("kim".into())
        .password("a long password".into())).await?;
});

example!(vehicle_lookup_1, "vehicle", "Lookup", r#"{"registration":"lc60 ota"}"#, |client| {
    let reply = client.call(vehicle::LookupRequest::default()
        .registration("lc60 ota".into())).await?;
});

example!(wallet_create_1, "wallet", "Create", r#"{"id":"holiday","name":"Holiday","description":"For the beach","currency":"EUR"}"#, |client| {
    let reply = client.call(wallet::CreateRequest {
        id: "holiday".into(),
        name: "Holiday".into(),
        description: "For the beach".into(),
        currency: "EUR".into(),
        ..Default::default()
    }).await?;
});

example!(wallet_read_1, "wallet", "Read", r#"{"id":"holiday"}"#, |client| {
    let reply = client.call(wallet::ReadRequest { id: "holiday".into() }).await?;
});

example!(wallet_balance_1, "wallet", "Balance", r#"{"id":"holiday"}"#, |client| {
    let reply = client.call(wallet::BalanceRequest {
        id: "holiday".into(),
    }).await?;
});

example!(wallet_credit_1, "wallet", "Credit", r#"{"id":"holiday","amount":10,"reference":"saved"}"#, |client| {
    let reply = client.call(wallet::CreditRequest {
        id: "holiday".into(),
        amount: 10,
        reference: "saved".into(),
        ..Default::default()
    }).await?;
});

example!(wallet_debit_1, "wallet", "Debit", r#"{"id":"holiday","amount":4,"reference":"sun cream"}"#, |client| {
    let reply = client.call(wallet::DebitRequest {
        id: "holiday".into(),
        amount: 4,
        reference: "sun cream".into(),
        ..Default::default()
    }).await?;
});

example!(wallet_transfer_1, "wallet", "Transfer", r#"{"from_id":"holiday","to_id":"default","amount":2,"reference":"left over"}"#, |client| {
    let reply = client.call(wallet::TransferRequest {
        from_id: "holiday".into(),
        to_id: "default".into(),
        amount: 2,
        reference: "left over".into(),
        ..Default::default()
    }).await?;
});

example!(wallet_transactions_1, "wallet", "Transactions", r#"{"id":"holiday"}"#, |client| {
    let reply = client.call(wallet::TransactionsRequest {
        id: "holiday".into(),
        ..Default::default()
    }).await?;
});

example!(wallet_list_1, "wallet", "List", r#"{}"#, |client| {
    let reply = client.call(wallet::ListRequest::default()).await?;
});

example!(wallet_delete_1, "wallet", "Delete", r#"{"id":"holiday"}"#, |client| {
    let reply = client.call(wallet::DeleteRequest {
        id: "holiday".into(),
    }).await?;
});

example!(wallet_authorize_1, "wallet", "Authorize", r#"{"id":"holiday","amount":5,"reference":"hotel"}"#, |client| {
    let reply = client.call(wallet::AuthorizeRequest {
        id: "holiday".into(),
        amount: 5,
        reference: "hotel".into(),
        ..Default::default()
    }).await?;
});

example!(wallet_authorize_2, "wallet", "Authorize", r#"{"id":"holiday","amount":2,"reference":"boat"}"#, |client| {
    let reply = client.call(wallet::AuthorizeRequest {
        id: "holiday".into(),
        amount: 2,
        reference: "boat".into(),
        ..Default::default()
    }).await?;
});

example!(wallet_capture_1, "wallet", "Capture", r#"{"id":"holiday","hold_id":"ebc3ae44-95d3-4281-ab3a-46b6996bff84","amount":3}"#, |client| {
    let reply = client.call(wallet::CaptureRequest {
        id: "holiday".into(),
        hold_id: "ebc3ae44-95d3-4281-ab3a-46b6996bff84".into(),
        amount: 3,
        ..Default::default()
    }).await?;
});

example!(wallet_void_1, "wallet", "Void", r#"{"id":"holiday","hold_id":"7b0da3df-4445-4c0c-8897-aa26a44a04fb"}"#, |client| {
    let reply = client.call(wallet::VoidRequest {
        id: "holiday".into(),
        hold_id: "7b0da3df-4445-4c0c-8897-aa26a44a04fb".into(),
    }).await?;
});

example!(wallet_holds_1, "wallet", "Holds", r#"{"id":"holiday"}"#, |client| {
    let reply = client.call(wallet::HoldsRequest { id: "holiday".into() }).await?;
});

example!(wallet_statement_1, "wallet", "Statement", r#"{"id":"holiday"}"#, |client| {
    let reply = client.call(wallet::StatementRequest {
        id: "holiday".into(),
        ..Default::default()
    }).await?;
});

example!(weather_now_1, "weather", "Now", r#"{"location":"London"}"#, |client| {
    let reply = client.call(weather::NowRequest::default()
        .location("London".into())).await?;
});

example!(weather_forecast_1, "weather", "Forecast", r#"{"location":"London","days":1}"#, |client| {
    let reply = client.call(weather::ForecastRequest::default()
        .location("London".into())
        .days(1)).await?;
});

example!(wordle_guess_1, "wordle", "Guess", r#"{"player":"ada","word":"noise"}"#, |client| {
    let reply = client.call(wordle::GuessRequest {
        player: "ada".into(),
        word: "noise".into(),
        ..Default::default()
    }).await?;
});

example!(wordle_guess_2, "wordle", "Guess", r#"{"player":"ada","word":"plead"}"#, |client| {
    let reply = client.call(wordle::GuessRequest {
        player: "ada".into(),
        word: "plead".into(),
        ..Default::default()
    }).await?;
});

example!(wordle_next_1, "wordle", "Next", r#"{}"#, |client| {
    let reply = client.call(wordle::NextRequest {}).await?;
});

example!(wordle_state_1, "wordle", "State", r#"{"player":"ada"}"#, |client| {
    let reply = client.call(wordle::StateRequest {
        player: "ada".into(),
        ..Default::default()
    }).await?;
});

example!(wordle_stats_1, "wordle", "Stats", r#"{"player":"ada"}"#, |client| {
    let reply = client.call(wordle::StatsRequest { player: "ada".into() }).await?;
});

example!(wordle_leaderboard_1, "wordle", "Leaderboard", r#"{}"#, |client| {
    let reply = client.call(wordle::LeaderboardRequest::default()).await?;
});

example!(wordle_challenge_1, "wordle", "Challenge", r#"{"word":"tipsy"}"#, |client| {
    let reply = client.call(wordle::ChallengeRequest {
        word: "tipsy".into(),
    }).await?;
});

example!(wordle_delete_1, "wordle", "Delete", r#"{"player":"ada"}"#, |client| {
    let reply = client.call(wordle::DeleteRequest {
        player: "ada".into(),
    }).await?;
});

example!(workflow_deploy_1, "workflow", "Deploy", r#"{"source":"export const review = workflow(async (flow, { title }) => { if (await flow.waitFor('approval') === 'no') throw 'rejected'; return title })","scopes":["none"]}"#, |client| {
    let reply = client.call(workflow::DeployRequest::default()
        .source("export const review = workflow(async (flow, { title }) => { if (await flow.waitFor('approval') === 'no') throw 'rejected'; return title })".into())
        .scopes(vec!["none".into()])).await?;
});

example!(workflow_start_1, "workflow", "Start", r#"{"name":"review","id":"post-1","input":{"title":"Hello"}}"#, |client| {
    let reply = client.call(workflow::StartRequest::default()
        .name("review".into())
        .id("post-1".into())
        .input(wire::Json(serde_json::json!({"title":"Hello"})))).await?;
});

example!(workflow_start_2, "workflow", "Start", r#"{"name":"review","id":"post-2","input":{"title":"Hello"}}"#, |client| {
    let reply = client.call(workflow::StartRequest::default()
        .name("review".into())
        .id("post-2".into())
        .input(wire::Json(serde_json::json!({"title":"Hello"})))).await?;
});

example!(workflow_signal_1, "workflow", "Signal", r#"{"name":"review","id":"post-1","signal":"approval","value":"no"}"#, |client| {
    let reply = client.call(workflow::SignalRequest::default()
        .name("review".into())
        .id("post-1".into())
        .signal("approval".into())
        .value(wire::Json(serde_json::json!("no")))).await?;
});

example!(workflow_status_1, "workflow", "Status", r#"{"name":"review","id":"post-1"}"#, |client| {
    let reply = client.call(workflow::StatusRequest::default()
        .name("review".into())
        .id("post-1".into())).await?;
});

example!(workflow_list_1, "workflow", "List", r#"{"name":"review","status":"failed"}"#, |client| {
    let reply = client.call(workflow::ListRequest::default()
        .name("review".into())
        .status("failed".into())).await?;
});

example!(workflow_cancel_1, "workflow", "Cancel", r#"{"name":"review","id":"post-2"}"#, |client| {
    let reply = client.call(workflow::CancelRequest::default()
        .name("review".into())
        .id("post-2".into())).await?;
});

example!(workflow_cancel_2, "workflow", "Cancel", r#"{"name":"review","id":"post-2","undo":true}"#, |client| {
    let reply = client.call(workflow::CancelRequest::default()
        .name("review".into())
        .id("post-2".into())
        .undo(true)).await?;
});

example!(workflow_retry_1, "workflow", "Retry", r#"{"name":"review","id":"post-1"}"#, |client| {
    let reply = client.call(workflow::RetryRequest::default()
        .name("review".into())
        .id("post-1".into())).await?;
});

example!(workflow_delete_1, "workflow", "Delete", r#"{"name":"review","id":"post-1"}"#, |client| {
    let reply = client.call(workflow::DeleteRequest::default()
        .name("review".into())
        .id("post-1".into())).await?;
});

example!(workflow_workflows_1, "workflow", "Workflows", r#"{}"#, |client| {
    let reply = client.call(workflow::WorkflowsRequest::default()).await?;
});

example!(workflow_describe_1, "workflow", "Describe", r#"{"name":"review"}"#, |client| {
    let reply = client.call(workflow::DescribeRequest::default()
        .name("review".into())).await?;
});

example!(workflow_logs_1, "workflow", "Logs", r#"{"name":"review"}"#, |client| {
    let reply = client.call(workflow::LogsRequest::default()
        .name("review".into())).await?;
});

example!(workflow_deleteworkflow_1, "workflow", "DeleteWorkflow", r#"{"name":"review"}"#, |client| {
    let reply = client.call(workflow::DeleteWorkflowRequest::default()
        .name("review".into())).await?;
});

example!(workflow_rollback_1, "workflow", "Rollback", r#"{"name":"review","version":1}"#, |client| {
    let reply = client.call(workflow::RollbackRequest::default()
        .name("review".into())
        .version(1)).await?;
});

example!(workflow_retryall_1, "workflow", "RetryAll", r#"{"name":"review","version":1}"#, |client| {
    let reply = client.call(workflow::RetryAllRequest::default()
        .name("review".into())
        .version(1)).await?;
});

example!(workflow_backlog_1, "workflow", "Backlog", r#"{"name":"review"}"#, |client| {
    let reply = client.call(workflow::BacklogRequest::default()
        .name("review".into())).await?;
});

example!(workflow_upgrade_1, "workflow", "Upgrade", r#"{"name":"review","id":"post-1"}"#, |client| {
    let reply = client.call(workflow::UpgradeRequest::default()
        .name("review".into())
        .id("post-1".into())).await?;
});

example!(youtube_search_1, "youtube", "Search", r#"{"query":"donuts"}"#, |client| {
    let reply = client.call(youtube::SearchRequest::default()
        .query("donuts".into())).await?;
});

example!(youtube_embed_1, "youtube", "Embed", r#"{"url":"https://www.youtube.com/watch?v=GWRWZu7XsJ0"}"#, |client| {
    let reply = client.call(youtube::EmbedRequest::default()
        .url("https://www.youtube.com/watch?v=GWRWZu7XsJ0".into())).await?;
});
