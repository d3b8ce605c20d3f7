//! Shows that the declared properties select the services and endpoints that they are meant for.

use super::installations::Route;
use super::{api, guest_context, restores, scope};
use actors::call::Call;
use actors::router::rules::is_invocation;
use sdk::Service;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Instant;
use wire::coerce::merge;
use wire::endpoint::property::Property::*;
use wire::{Endpoint, Kind};

fn all_endpoints() -> Vec<Endpoint> {
    let services = services::all();
    services.iter().flat_map(Service::endpoints).cloned().chain(api::endpoints()).collect()
}

fn names<'a>(endpoints: impl Iterator<Item = &'a Endpoint>) -> BTreeSet<String> {
    endpoints.map(|endpoint| format!("{}.{}", endpoint.service, endpoint.name)).collect()
}

fn words(text: &str) -> BTreeSet<String> {
    text.split(' ').map(String::from).collect()
}

#[test]
fn each_property_selects_its_endpoints() {
    // The name of a service stands for all of its endpoints.
    let lists = [
        (HostsCode, "function app actor workflow"),
        (ServesVisitors, "function app"),
        (ServesSites, "app"),
        (ManagesPackages, "package"),
        (LongJobs, "actor event function"),
        (StartsWork, "function actor workflow event"),
        (InPackages, "db cache space search wallet secret event function actor workflow"),
        (StoresIn("actor"), "workflow"),
        (StoresIn("space"), "db.StoreFile db.BeginUpload"),
        (RunsWith("function"), "package"),
        (KeepsResults, "function.Call actor.Call package.Call workflow"),
        (RepeatsReplies, "db"),
        (RunsFunction, "function.Call"),
        (RunsPackage, "package.Call package.CallReadOnly package.CallStream package.CallStreamReadOnly"),
        (ForWorkers, "actor.Take actor.Commit actor.Rows package.Serve package.Reply"),
        (LongPoll, "actor.Take package.Serve"),
        (PartOfVisit, "app.ReadContent"),
        (SignsIn, "user"),
        (SignsInWithoutSecret, "user.SignInAsGuest"),
        (HasTables, "db"),
        (HasIndexRules, "search"),
        (HasFileRules, "space image"),
        (ChecksMigration, "db.ReadConversion"),
        (PublishesTo("topic"), "event.Publish event.PublishBatch"),
        (FetchesUrl("url"), "image.Upload image.Resize image.Convert image.Detect"),
        (FetchesLinks("text"), "stream.SendMessage"),
        (FetchesLinks("images"), "ai"),
        (FetchesLinks("messages.images"), "ai"),
        (HoldsReleases("key"), "secret"),
        (HoldsReleases("project"), "file"),
        (HoldsReleases("file.project"), "file"),
        (Visibility("visibility"), "space"),
        (Subject("name"), "function.Call workflow.Start workflow.Signal"),
        (Subject("class"), "actor.Call actor.Send"),
        (Subject("database"), "db.Transact db.Sql"),
        (ReplyKeptFor(600), "account.CreateToken account.CreatePublishableToken account.CreatePreview"),
        (ReplyKeptFor(3600), "otp.Enroll"),
        (ReplyExpires, "otp.Generate otp.Send"),
    ];
    let all = all_endpoints();
    let mut wrong = vec![];
    for (property, list) in lists {
        let list = words(list);
        for endpoint in &all {
            let name = format!("{}.{}", endpoint.service, endpoint.name);
            if endpoint.has(property) != (list.contains(endpoint.service) || list.contains(&name)) {
                wrong.push(format!("{name}: {property:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn the_same_calls_are_invocations_and_get_a_context() {
    for it in all_endpoints() {
        let is_stream_of_package = it.service == "package" && it.name.starts_with("CallStream");
        let runs_code = if it.kind == Kind::Stream { it.name == "~Visit" } else { !it.reads };
        let is_listed = matches!((it.service, it.name), ("function" | "app", _) | ("package", "Call"));
        assert_eq!(is_invocation(&it), runs_code && is_listed || is_stream_of_package, "{}", it.id());
        let is_about_workers = it.service == "package" && ["Reply", "Workers"].contains(&it.name);
        let is_listed = ["function", "app", "actor", "workflow", "package"].contains(&it.service);
        let is_handler = it.kind == Kind::Handler && it.name != "Serve" && !is_about_workers;
        assert_eq!(guest_context::takes_context(&it), is_listed && is_handler || is_stream_of_package, "{}", it.id());
    }
}

#[test]
fn the_same_endpoints_need_admin_or_no_scope() {
    let all = all_endpoints();
    let open = all.iter().filter(|endpoint| scope::allow(&[], endpoint).is_ok());
    assert_eq!(names(open), words("account.Whoami package.Describe"));
    let held = Vec::from_iter(words("* account package"));
    let closed = all.iter().filter(|endpoint| scope::allow(&held, endpoint).is_err());
    let expected = "account.Create account.Update account.List account.Delete account.Audit user.ExportPasswords \
        account.CreatePreview account.DeletePreview";
    assert_eq!(names(closed), words(expected));
}

#[test]
fn a_scope_for_reading_records_allows_getting_one() {
    let (read, get) = (Endpoint::of::<services::db::ReadRequest>(), Endpoint::of::<services::db::GetRequest>());
    for (held, expected) in [("db:Read", [true, true]), ("db:Get", [false, true]), ("user:Read", [false, false])] {
        assert_eq!([&read, &get].map(|endpoint| scope::allow(&[held.into()], endpoint).is_ok()), expected, "{held}");
    }
}

#[test]
fn a_write_that_can_reveal_stored_data_needs_the_scope_to_read_it() {
    let db = services::all().into_iter().find(|service| service.name() == "db").unwrap();
    let record = json!({"id": "a", "n": 1});
    let write = |condition: Value| merge(json!({"op": "update", "id": "a", "record": {"n": 1}}), condition);
    for (name, request, reveals) in [
        ("Create", json!({"record": record}), false),
        ("Create", json!({"record": record, "returning": true}), true),
        ("Update", json!({"record": record}), false),
        ("Update", json!({"id": "a", "increment": {"n": 1}}), true),
        ("Delete", json!({"id": "a"}), false),
        ("Delete", json!({"id": "a", "where": "n == 1"}), true),
        ("Batch", json!({"writes": [write(json!({}))]}), false),
        ("Batch", json!({"writes": [write(json!({})), write(json!({"where": "n == 1"}))]}), true),
    ] {
        let endpoint = db.public_endpoint(name).unwrap().clone();
        let call = Call {
            account: "acme".into(),
            body: endpoint.read_json(request.clone()).unwrap().into(),
            endpoint,
            request_id: Default::default(),
            deadline: Instant::now(),
            trace: Default::default(),
            stale_ok: false,
        };
        let allows = |held| Route::default().allow_request(&Vec::from_iter(words(held)), &call).is_ok();
        assert_eq!((allows("db:write"), allows("db:write db:Read")), (!reveals, true), "{name} {request}");
    }
}

#[test]
fn a_restore_has_the_same_steps() {
    let steps = restores::steps(&services::all());
    let audited = "db.DropTable db.RenameTable db.Swap db.BeginDatabaseRestore app.Attach account.NameSuccessor";
    let others = "db.ListTables db.ListOrphans db.Find db.Open db.Advance db.LocateDatabase db.DescribeDatabase \
        db.FinishDatabaseRestore db.RebuildIndexes space.Names space.Head space.Piece space.Begin space.Part function.List \
        function.Claim function.SetId function.Bind function.~UndoWrites app.List app.Claim app.SetId \
        app.Bind app.~UndoWrites app.Attached app.ReadDomains url.Note url.List actor.MarkRestored \
        user.Suspend package.List account.WriteNotes account.ReadNotes db.CarryOver db.ListCounters db.ListDatabases \
        db.ListErasures db.ListUnfinishedDatabases space.RecordFileNames";
    assert_eq!(names(steps.iter().filter(|step| step.has(AuditedRestoreStep))), words(audited));
    assert_eq!(names(steps.iter().filter(|step| !step.has(AuditedRestoreStep))), words(others));
}

#[test]
fn a_field_that_spends_money_is_outside_the_scope_view() {
    let mut search = Endpoint::of::<services::db::SearchRequest>();
    search.table_properties = &[BuiltIn, SpendsMoneyWith("query")];
    for (held, query, is_allowed) in [("db:view", "", true), ("*:view", "a", false), ("*:view db:Search", "a", true)] {
        let held = Vec::from_iter(words(held));
        let body = (search.request_from_json)(serde_json::json!({ "query": query })).unwrap();
        assert!(scope::allow(&held, &search).is_ok());
        assert_eq!(scope::allow_request(&held, &search, &body).is_ok(), is_allowed, "{held:?} {query}");
    }
}

#[test]
fn the_scope_view_does_not_cover_a_service_without_properties() {
    let mut own = Endpoint::of::<services::db::ReadRequest>();
    own.table_properties = &[];
    assert!(scope::allow(&["*:view".into()], &own).is_err());
}

#[test]
fn naming_a_sign_up_hook_needs_the_scope_to_call_it() {
    let set = Endpoint::of::<services::user::SetSignInOptionsRequest>();
    for (held, expected) in [
        ("user", [true, false, false]),
        ("user function:Call", [true, true, false]),
        ("user shop-api:Check", [true, false, true]),
        ("*", [true, true, true]),
    ] {
        let held = Vec::from_iter(words(held));
        let allowed = ["", "check", "shop-api.Check"].map(|hook| {
            let body = (set.request_from_json)(serde_json::json!({"options": {"before_sign_up": hook}})).unwrap();
            scope::allow_request(&held, &set, &body).is_ok()
        });
        assert_eq!(allowed, expected, "{held:?}");
    }
}
