//! Tests what the tokens of end users allow, and when they stop being valid.

use super::{authenticate, call, node, page, reason, with_token};
use anyhow::{Context, Result};
use client::Client;
use serde_json::{Value, json};
use services::{cache, db};
use std::time::Duration;
use tests::http::{Http, Lines};
use tests::wait::until;

const TIMEOUT: Duration = Duration::from_secs(30);

async fn open_notes(owner: &Http) -> Result<Value> {
    let own = "owner == $user";
    let tables = json!({"notes": {"rules": {"read": own, "create": own}}});
    call(owner, "db/SetSchema", json!({"database": "diary", "tables": tables})).await
}

#[tokio::test]
async fn access_and_streams_end_when_the_session_user_or_publishable_token_is_removed() -> Result<()> {
    let node = node().await?;
    let (operator, notes) = (node.caller(), json!({"table": "diary/notes"}));
    open_notes(&operator).await?;
    let ends = ["user/Logout", "user/LogoutAll", "user/Suspend", "user/Delete", "account/RevokeToken"];
    let end = async |(number, path): (usize, &str)| -> Result<()> {
        let (page, token_id) = page(&operator, "", &["user", "db"]).await?;
        let (user, signed) = authenticate(&page, "SignUp", &format!("user{number}")).await?;
        let mut stream = user.follow("/v1/db/Watch", &notes).await?;
        assert_eq!(reason(&user, "db/Read", notes.clone()).await?, "");
        let (id, session) = (&signed["user"]["id"], json!({"session_id": signed["session_id"]}));
        match path {
            "user/Logout" => call(&user, path, session.clone()).await?,
            "user/LogoutAll" => call(&operator, path, json!({"user_id": id})).await?,
            "user/Suspend" => call(&operator, path, json!({"user_id": id})).await?,
            "user/Delete" => call(&operator, path, json!({"id": id})).await?,
            _ => call(&operator, path, json!({"id": token_id})).await?,
        };
        let last = stream.next().await?.context("the stream ended early")?;
        assert_eq!(last["code"], 401, "{path}: {last}");
        assert_eq!(reason(&user, "db/Read", notes.clone()).await?, "unauthorized", "{path}");
        assert_ne!(reason(&page, "user/Refresh", session).await?, "", "{path}");
        Ok(())
    };
    futures::future::try_join_all(ends.into_iter().enumerate().map(end)).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_change_of_address_ends_only_the_streams_whose_rule_uses_it() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    open_notes(&operator).await?;
    let by_address = "to == $user.email";
    let mail = json!({"rules": {"read": by_address}, "references": {"about": "own"}});
    let tables = json!({"own": {"rules": {"read": "owner == $user"}}, "mail": mail});
    call(&operator, "db/SetSchema", json!({"database": "app", "tables": tables})).await?;
    let (user, signed) = authenticate(&page(&operator, "", &["user", "db"]).await?.0, "SignUp", "ann").await?;
    let id = &signed["user"]["id"];
    let watch = async |table: &str| user.follow("/v1/db/Watch", &json!({"table": table})).await;
    let (mut notes, mut own, mut mail) =
        (watch("diary/notes").await?, watch("app/own").await?, watch("app/mail").await?);
    let mut expanded = user.follow("/v1/db/WatchPage", &json!({"table": "app/own", "expand": ["mail.about"]})).await?;

    let request = json!({"email": "ann@example.com", "subject": "Hi", "text_content": "$verification_token"});
    call(&operator, "user/SendVerificationEmail", request).await?;
    let outbox = call(&operator, "user/Outbox", json!({})).await?;
    call(&user, "user/VerifyEmail", json!({"token": outbox["mails"][0]["text"]})).await?;
    assert_eq!(next_with(&mut mail, "reason").await?, "access_token_expired");
    assert_eq!(next_with(&mut expanded, "reason").await?, "access_token_expired");
    for (table, stream) in [("diary/notes", &mut notes), ("app/own", &mut own)] {
        for name in ["a", "b"] {
            call(&operator, "db/Create", json!({"table": table, "id": name, "record": {"owner": id}})).await?;
            assert_eq!(next_with(stream, "id").await?, name);
        }
    }

    let mut mail = watch("app/mail").await?;
    call(&operator, "db/Create", json!({"table": "app/mail", "id": "a", "record": {"to": "ann@example.com"}})).await?;
    assert_eq!(next_with(&mut mail, "id").await?, "a");
    call(&operator, "db/SetRules", json!({"table": "app/own", "read": by_address})).await?;
    assert_eq!(next_with(&mut own, "reason").await?, "access_token_expired");
    call(&operator, "user/Update", json!({"id": id, "email": "other@example.com"})).await?;
    assert_eq!(next_with(&mut mail, "reason").await?, "access_token_expired");
    node.check_no_panic()
}

/// Skips to the stream's next item in which `field` is not empty, and returns that field.
async fn next_with(stream: &mut Lines, field: &str) -> Result<String> {
    loop {
        let item = stream.next().await?.context("the stream ended early")?;
        if let Some(text) = item[field].as_str().filter(|text| !text.is_empty()) {
            return Ok(text.into());
        }
    }
}

#[tokio::test]
async fn an_end_user_is_limited_to_the_tokens_scopes_and_never_has_operator_rights() -> Result<()> {
    let node = node().await?;
    let (operator, notes) = (node.caller(), json!({"table": "diary/notes"}));
    open_notes(&operator).await?;
    for scope in ["admin", "account", "account:read", "metrics"] {
        assert_eq!(reason(&operator, "account/CreatePublishableToken", json!({"scopes": [scope]})).await?, "bad_scope");
    }
    let (page, id) = page(&operator, "", &["user", "db:read"]).await?;
    let listed = operator.call_account("ListTokens", json!({})).await?;
    assert_eq!((&listed["tokens"][0]["id"], &listed["tokens"][0]["publishable"]), (&id, &json!(true)));
    assert_eq!(reason(&page, "user/Read", json!({})).await?, "sign_in_required");

    let (ann, signed) = authenticate(&page, "SignUp", "ann").await?;
    let record = json!({"table": "diary/notes", "record": {"owner": signed["user"]["id"]}});
    assert_eq!(reason(&ann, "db/Create", record.clone()).await?, "insufficient_scope");
    let renewed = call(&page, "user/Refresh", json!({"session_id": signed["session_id"]})).await?;
    assert_eq!(reason(&with_token(&page, &renewed["access_token"])?, "db/Read", notes.clone()).await?, "");

    // A server may sign its users in with an ordinary token.
    for server in [operator.clone(), operator.new_token("", &["admin"]).await?] {
        let (ann, _) = authenticate(&server, "SignIn", "ann").await?;
        assert_eq!(reason(&ann, "db/Create", record.clone()).await?, "");
        for path in ["/status", "/metrics", "/v1/_/outcome/1", "/v1/api/keys/list", "/v1/file/project/a.txt"] {
            assert_eq!(ann.get(path).await?.code, 403, "{path}");
        }
    }

    // Editing a token's text cannot turn it into a token of another kind or account.
    operator.new_account("other").await?;
    let (publishable, access) = (page.token.unwrap_or_default(), ann.token.unwrap_or_default());
    let unmarked = publishable[..publishable.len() - 8].replace("pub_", "");
    let unmarked = format!("{unmarked}{:08x}", tests::faults::crc32(unmarked.as_bytes()));
    for forged in [unmarked, access.replace("cmn_local_", "cmn_other_"), access[..access.len() - 2].into()] {
        assert_eq!(reason(&with_token(&operator, &json!(forged))?, "db/Read", notes.clone()).await?, "unauthorized");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn request_ids_are_separate_for_each_user_and_rust_callers_follow_the_rules() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    open_notes(&operator).await?;
    let (page, _) = page(&operator, "", &["*"]).await?;
    for name in ["ann", "bob"] {
        let (user, signed) = authenticate(&page, "SignUp", name).await?;
        let note = json!({"table": "diary/notes", "record": {"owner": signed["user"]["id"]}});
        let first = user.call_with_id("/v1/db/Create", &note, "same").await?.done()?;
        assert_eq!(user.call_with_id("/v1/db/Create", &note, "same").await?.done()?, first);

        let client = Client::builder().node(node.listen().to_string()).token(user.token.unwrap_or_default());
        let client = client.connect().await?;
        let read = client.call(db::ReadRequest { table: "diary/notes".into(), ..Default::default() }).await?;
        assert_eq!(read.records.iter().map(|record| &record.0["id"]).collect::<Vec<_>>(), [&first["id"]]);
        let closed = client.call(cache::GetRequest { key: "a".into() }).await.unwrap_err();
        assert_eq!(closed.answer().context("no node answered")?.reason, "closed_to_end_users");
        assert!(client.call_json("_", "Topology", &json!({})).await.is_err());
    }
    assert_eq!(call(&operator, "db/Count", json!({"table": "diary/notes"})).await?["count"], 2);
    node.check_no_panic()
}

#[tokio::test]
async fn sign_ins_are_rate_limited_for_end_users_only() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    let (page, _) = page(&operator, "", &["user"]).await?;
    call(&operator, "_/SetSetting", json!({"key": "end_users.sign_ins_per_minute", "value": "1"})).await?;
    let guess = || json!({"email": format!("{}@example.com", rand::random::<u32>()), "password": "a wrong guess"});
    assert_eq!(reason(&page, "user/SignIn", guess()).await?, "wrong_credentials");
    let refused = until("a rate-limited sign-in", TIMEOUT, || async {
        let reply = page.call("/v1/user/SignIn", &guess()).await?;
        Ok((reply.code == 429).then_some(reply))
    });
    assert!(refused.await?.header("retry-after").is_some());
    assert_eq!(reason(&operator, "user/SignIn", guess()).await?, "wrong_credentials");
    node.check_no_panic()
}
