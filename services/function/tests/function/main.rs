//! Tests of the service's rules, with a fake engine. `tests/tests/node/functions` tests the real one.

mod end_users;
mod groups;
mod large_replies;
mod rates;
mod retries;
mod streaks;
mod triggers;

use guest::engine::{Failure, HostCall, Report};
use guest::gateway::Context;
use guest::testing::{FakeGateway, engine, responded};
use sdk::{Bytes, JsonObject, Reason, Result, Sandbox};
use serde_json::{Value, json};
use service_function::*;
use std::sync::Arc;
use std::time::Duration;

/// The fake engine refuses the code `broken`, and throws for a request with `fail`. It logs each request, calls the
/// endpoints of `wallet` that the request's `calls` names, and responds with its code and environment.
fn sandbox() -> (Sandbox, FakeGateway) {
    let (sandbox, gateway) = (Sandbox::new(service()), FakeGateway::default());
    sandbox.provide(Arc::new(gateway.shared()));
    sandbox.provide(Arc::new(engine(|code, invocation| {
        let body = invocation.request.as_ref().map(|request| String::from_utf8_lossy(&request.body.0).into_owned());
        let request: Value = serde_json::from_str(body.as_deref().unwrap_or("{}")).unwrap();
        // Code that is JSON replaces the request, so that a deploy can change the calls of a retry.
        let request = serde_json::from_str(code)
            .ok()
            .filter(|code: &Value| code.is_object() && body.is_some())
            .unwrap_or(request);
        let call = |name: &Value| HostCall::Call {
            service: "wallet".into(),
            endpoint: name.as_str().unwrap().into(),
            json: "{}".into(),
            key: String::new(),
        };
        let result = match () {
            () if code.contains("broken") => Err(Failure::Invalid("SyntaxError".into())),
            () if request["fail"] == true => Err(Failure::Threw("Error: a private detail".into())),
            () => responded(&json!({ "code": code, "env": invocation.env }).to_string()).result,
        };
        let logs = body.map(|body| ("info".into(), body)).into_iter().collect();
        (request["calls"].as_array().into_iter().flatten().map(call).collect(), Report { result, logs })
    })));
    (sandbox, gateway)
}

fn holding(scopes: &[&str]) -> Context {
    Context { scopes: scopes.iter().map(|scope| scope.to_string()).collect(), ..Context::default() }
}

fn script(source: &str) -> DeployRequest {
    DeployRequest::default()
        .name("hello".into())
        .runtime("js".into())
        .source(source.into())
        .context(holding(&["admin"]))
}

fn change(source: &str) -> UpdateRequest {
    UpdateRequest::default().name("hello".into()).source(source.into()).context(holding(&["admin"]))
}

fn object(value: Value) -> JsonObject {
    serde_json::from_value(value).unwrap()
}

fn call(sandbox: &Sandbox, request: Value) -> Result<Value> {
    let reply = sandbox.call(CallRequest::default().name("hello".into()).request(object(request)))?;
    Ok(reply.response.0.into())
}

fn code(sandbox: &Sandbox) -> Value {
    call(sandbox, json!({})).unwrap()["code"].take()
}

fn described(sandbox: &Sandbox) -> Func {
    sandbox.call(DescribeRequest::default().name("hello".into())).unwrap().function
}

fn log(sandbox: &Sandbox) -> String {
    sandbox.call(LogsRequest::default().name("hello".into())).unwrap().logs
}

/// Makes a request to the public URL of the id `hello`.
fn visit(sandbox: &Sandbox, json: &str) -> Result<u16> {
    let owned = sandbox.call(ResolveRequest::default().id("hello".into()))?;
    let request = guest::http::HttpRequest::post_json(String::new(), json.into());
    let serve = ServeRequest::default().id("hello".into()).name(owned.name).request(request);
    Ok(sandbox.account(&owned.account).call(serve)?.status)
}

#[test]
fn the_documented_examples_pass() {
    let sandbox = Sandbox::new(service());
    let greets = Report { logs: vec![("info".into(), "called".into())], ..responded(r#"{"message":"Hello Ann"}"#) };
    sandbox.provide(Arc::new(engine(move |_, _| (vec![], greets.clone()))));
    sandbox.run_examples();
}

#[test]
fn a_rejected_deploy_stores_nothing() {
    let (sandbox, _) = sandbox();
    let rows: [(DeployRequest, Reason, &str); 11] = [
        (script("a").name(String::new()), MISSING_NAME, "Missing name"),
        (script("a").name("a/b".into()), BAD_NAME, "Invalid name"),
        (script(""), BAD_SOURCE, "Missing source"),
        (script("a").region("moon".into()), BAD_REGION, "europe-west1"),
        (script("a").runtime(String::new()), BAD_RUNTIME, "js, ts or wasm"),
        (script("a").runtime("python39".into()), BAD_RUNTIME, "componentize-py"),
        (script("a").upload("u".into()), BAD_SOURCE, "only one"),
        (script("a").env_vars([("A=B".into(), "c".into())].into()), BAD_ENV, "A=B"),
        (script("a").schedule("sometimes".into()), BAD_SCHEDULE, "schedule"),
        (script("?").runtime("wasm".into()), BAD_SOURCE, "base64"),
        (script("broken"), BAD_CODE, "SyntaxError"),
    ];
    for (request, reason, words) in rows {
        let error = sandbox.call(request).unwrap_err();
        assert!(error.is(&reason) && error.detail.contains(words), "{words}: {error}");
    }
    assert_eq!(sandbox.row_count(), 0);
}

#[test]
fn a_token_cannot_gain_scopes_through_a_function() {
    let (sandbox, _) = sandbox();
    let (weak, is_forbidden) = (|| holding(&["function"]), |error: sdk::Error| error.code == 403);
    assert!(sandbox.call(script("a").scopes(vec!["wallet".into()]).context(weak())).is_err_and(is_forbidden));
    assert!(sandbox.call(script("a").topic("orders".into()).context(weak())).is_err_and(is_forbidden));
    let reads_secret = script("a").env_vars([("KEY".into(), "secret:key".into())].into());
    assert!(sandbox.call(reads_secret.context(weak())).is_err_and(is_forbidden));
    assert_eq!(sandbox.call(script("a")).unwrap().function.scopes, ["*"]);
    assert!(sandbox.call(change("b").context(weak())).is_err_and(is_forbidden));
    sandbox.call(change("b").scopes(vec!["none".into()]).context(weak())).unwrap();
    assert!(sandbox.call(RollbackRequest::default().name("hello".into()).context(weak())).is_err_and(is_forbidden));
    // An update with a more privileged token does not by itself widen the function's scopes.
    sandbox.call(change("c")).unwrap();
    assert!(described(&sandbox).scopes.is_empty());
}

#[test]
fn a_retry_gives_each_call_the_same_id_even_if_other_calls_differ() {
    let (sandbox, gateway) = sandbox();
    sandbox.call(script("a")).unwrap();
    let debits = |id: &str, calls: Value| {
        sandbox.call(change(&json!({ "calls": calls, "fail": true }).to_string())).unwrap();
        let request = CallRequest::default().name("hello".into());
        sandbox.call(request.context(Context { request_id: id.into(), ..Context::default() })).unwrap_err();
        let made = std::mem::take(&mut *gateway.calls());
        made.into_iter().filter(|call| call.endpoint == "Debit").map(|call| call.request_id).collect::<Vec<_>>()
    };
    let first = debits("one", json!(["Debit", "Debit"]));
    assert_ne!(first[0], first[1]);
    assert_eq!(debits("one", json!(["Read", "Debit", "Debit"])), first);
    assert_ne!(debits("two", json!(["Debit"]))[0], first[0]);
    assert_eq!(debits("", json!(["Debit"])), [""]);
    assert_eq!(log(&sandbox).matches("info").count(), 4);
}

#[test]
fn a_retried_change_is_applied_only_once() {
    let (sandbox, _) = sandbox();
    let under = |id: &str| Context { request_id: id.into(), ..holding(&["admin"]) };
    for _ in 0..2 {
        assert_eq!(sandbox.call(script("a").context(under("deploy"))).unwrap().function.version, 1);
    }
    assert!(sandbox.call(script("a").context(under("other"))).unwrap_err().is(&ALREADY_EXISTS));
    for id in ["two", "two", "three"] {
        sandbox.call(change(id).context(under(id))).unwrap();
    }
    for _ in 0..2 {
        assert_eq!(
            sandbox.call(RollbackRequest::default().name("hello".into()).context(under("back"))).unwrap().version,
            2
        );
    }
}

#[test]
fn environment_variables_are_merged_stored_encrypted_and_can_refer_to_secrets() {
    let (sandbox, gateway) = sandbox();
    let variables =
        |pairs: &[(&str, &str)]| pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    sandbox.call(script("a").env_vars(variables(&[("OLD", "x"), ("KEPT", "plain-value")]))).unwrap();
    sandbox.call(change("").env_vars(variables(&[("OLD", ""), ("KEY", "secret:stripe")]))).unwrap();
    assert_eq!(call(&sandbox, json!({})).unwrap()["env"], json!({"KEPT": "plain-value", "KEY": "fake"}));
    assert_eq!(gateway.calls().last().unwrap().json, r#"{"key":"stripe"}"#);
    assert_eq!(described(&sandbox).env_vars["KEY"], "secret:stripe");
    assert!(!sandbox.dump().concat().contains(&sdk::hex(b"plain-value")));
}

#[test]
fn five_versions_are_kept_and_deleting_leaves_nothing() {
    let (sandbox, _) = sandbox();
    sandbox.call(script("v1")).unwrap();
    // The third version shares its code with the second. That code must survive when the second version is dropped.
    for source in ["v2", "", "v4", "v5", "v6", "v7"] {
        sandbox.call(change(source)).unwrap();
    }
    let rollback = |version| {
        sandbox.call(RollbackRequest::default().version(version).name("HELLO".into()).context(holding(&["admin"])))
    };
    assert!(rollback(2).unwrap_err().is(&NOT_FOUND));
    assert_eq!((rollback(0).unwrap().version, code(&sandbox)), (6, json!("v6")));
    assert_eq!((rollback(3).unwrap().version, code(&sandbox)), (3, json!("v2")));
    assert!(rollback(0).unwrap_err().is(&NOT_FOUND));
    assert!(!sandbox.dump().concat().contains(&sdk::hex(b"\x02v1")));
    sandbox.call(DeleteRequest::default().name("hello".into())).unwrap();
    sandbox.advance(Duration::from_secs(7200));
    assert_eq!(sandbox.row_count(), 0);
}

#[test]
fn the_old_version_answers_until_an_upload_has_compiled() {
    let (sandbox, _) = sandbox();
    sandbox.call(script("old")).unwrap();
    for (content, status, answers) in [("broken", "DeploymentError", "old"), ("new", "Deployed", "new")] {
        let content = Bytes(content.into());
        sandbox.call(UploadRequest::default().name("hello".into()).upload("u".into()).at(0).content(content)).unwrap();
        sandbox.call(change("").upload("u".into()).runtime("wasm".into())).unwrap();
        assert_eq!((described(&sandbox).status, code(&sandbox)), ("Updating".into(), json!("old")));
        assert!(sandbox.call(change("")).unwrap_err().is(&BUSY));
        sandbox.advance(Duration::ZERO);
        assert_eq!((described(&sandbox).status, code(&sandbox)), (status.into(), json!(answers)));
    }
    assert!(sandbox.call(change("").upload("u".into())).unwrap_err().is(&BAD_SOURCE));
}

#[test]
fn an_upload_that_is_not_deployed_is_deleted() {
    let (sandbox, _) = sandbox();
    sandbox
        .call(UploadRequest::default().name("hello".into()).upload("u".into()).at(0).content(Bytes(vec![1])))
        .unwrap();
    sandbox.advance(Duration::from_secs(3600));
    assert_eq!(sandbox.row_count(), 0);
}

#[test]
fn accounts_can_use_the_same_function_name_but_not_the_same_public_id() {
    let (sandbox, _) = sandbox();
    let other = sandbox.account("other");
    sandbox.call(ReserveRequest::default().name("hello".into())).unwrap();
    assert!(other.call(ReserveRequest::default().name("hello".into())).unwrap_err().is(&NAME_TAKEN));
    assert!(other.call(script("theirs")).unwrap().function.id.starts_with("hello-"));
    assert!(call(&sandbox, json!({})).unwrap_err().is(&NOT_FOUND));
    assert_eq!(sandbox.call(script("ours")).unwrap().function.id, "hello");
    assert_eq!((code(&sandbox), code(&other)), (json!("ours"), json!("theirs")));
    sandbox.advance(Duration::from_secs(400 * 86_400));
    assert_eq!(visit(&sandbox, "{}").unwrap(), 200);
}

#[test]
fn the_public_url_hides_private_functions_and_exceptions() {
    let (sandbox, _) = sandbox();
    sandbox.call(script("a").private(true)).unwrap();
    assert!(visit(&sandbox, "{}").unwrap_err().is(&NOT_FOUND));
    sandbox.call(change("").private(Some(false))).unwrap();
    assert!(!visit(&sandbox, r#"{"fail":true}"#).unwrap_err().detail.contains("private detail"));
    assert!(log(&sandbox).contains("private detail"));
    assert!(call(&sandbox, json!({"fail": true})).unwrap_err().detail.contains("private detail"));
}

#[test]
fn the_log_keeps_its_newest_lines_and_can_be_followed() {
    let (sandbox, _) = sandbox();
    sandbox.call(script("a")).unwrap();
    for _ in 0..6 {
        sandbox.call(AppendRequest::default().name("hello".into()).lines(vec![LogLine::default(); 200])).unwrap();
    }
    assert_eq!(log(&sandbox).lines().count(), 1000);
    sandbox.meanwhile(|sandbox| drop(call(sandbox, json!({"n": 1}))));
    let lines = sandbox.items(TailRequest::default().name("hello".into()).after(1199)).unwrap();
    assert_eq!(
        lines.iter().map(|line| (line.number, &*line.text)).collect::<Vec<_>>(),
        [(1200, ""), (1201, r#"{"n":1}"#)]
    );
}

#[test]
fn a_reader_that_is_ahead_of_a_restored_log_misses_no_new_line() {
    let (sandbox, _) = sandbox();
    sandbox.call(script("a")).unwrap();
    let append =
        || sandbox.call(AppendRequest::default().name("hello".into()).lines(vec![LogLine::default(); 200])).unwrap();
    (0..5).for_each(|_| _ = append());
    sandbox.set_history(1_800_000_000_000_000);
    append();
    assert_eq!(sandbox.items(TailRequest::default().name("hello".into()).after(1100)).unwrap().len(), 200);
    let rows = sandbox.row_count();
    (0..6).for_each(|_| _ = append());
    assert_eq!((sandbox.row_count(), log(&sandbox).lines().count()), (rows, 1000));
}

#[test]
fn respond_early_is_stored_per_version() {
    let (sandbox, _) = sandbox();
    sandbox.call(script("one")).unwrap();
    sandbox.call(change("two").respond_early(Some(true))).unwrap();
    sandbox.call(change("three")).unwrap();
    assert!(described(&sandbox).respond_early);
    sandbox.call(RollbackRequest::default().name("hello".into()).version(1).context(holding(&["admin"]))).unwrap();
    assert!(!described(&sandbox).respond_early);
}

#[test]
fn the_release_is_stored_per_version_and_goes_with_each_call() {
    let (sandbox, gateway) = sandbox();
    sandbox.call(script("one")).unwrap();
    assert_eq!(sandbox.call(change("two").release("v1.2".into())).unwrap_err().reason, "bad_release");
    sandbox.call(change("two").release("shop/3".into())).unwrap();
    sandbox.call(change("three")).unwrap();
    sandbox.call(change("four").release("shop/4".into())).unwrap();
    assert_eq!(described(&sandbox).release, "shop/4");
    sandbox.call(RollbackRequest::default().name("hello".into()).context(holding(&["admin"]))).unwrap();
    assert_eq!(described(&sandbox).release, "shop/3");
    call(&sandbox, json!({"calls": ["Debit"]})).unwrap();
    assert_eq!(gateway.calls()[0].release.as_ref().map(|release| release.number), Some(3));
}

#[test]
fn a_function_with_a_trigger_must_ask_for_its_url() {
    let hourly = || script("a").schedule("@every 1h".into());
    let schedule = |text: &str| change("b").schedule(Some(text.into()));
    // The last column says whether it is public after the deploy, and after the update.
    for (deploy, update, expected) in [
        (hourly(), change("b"), [false, false]),
        (hourly(), change("b").private(Some(false)), [false, true]),
        (hourly(), schedule(""), [false, false]),
        (hourly().public(true), schedule("@every 2h"), [true, true]),
        (hourly().public(true).private(true), change("b"), [false, false]),
        (script("a"), schedule("@every 1h"), [true, false]),
    ] {
        let (sandbox, case) = (sandbox().0, format!("{deploy:?} {update:?}"));
        sandbox.call(deploy).unwrap();
        let was_public = visit(&sandbox, "{}").is_ok();
        sandbox.call(update).unwrap();
        assert_eq!([was_public, visit(&sandbox, "{}").is_ok()], expected, "{case}");
    }
}
