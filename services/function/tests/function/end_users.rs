//! Tests of `Call` by two end users and an anonymous caller.

use super::*;
use guest::http::HttpResponse;
use sdk::end_user::{EndUser, NOT_ALLOWED, SIGN_IN_REQUIRED};

fn user(id: &str) -> EndUser {
    EndUser::default().id(id.into())
}

fn call_as(sandbox: &Sandbox, user: &EndUser, request: Value) -> Result<Value> {
    call_once_as(sandbox, user, "", request)
}

fn call_once_as(sandbox: &Sandbox, user: &EndUser, id: &str, request: Value) -> Result<Value> {
    let context = Context { request_id: id.into(), ..holding(&["admin"]) };
    let request = CallRequest::default().name("Hello".into()).request(object(request)).context(context);
    Ok(sandbox.call_as_user(user, request)?.response.0.into())
}

/// The function responds with its `commons-user` headers, under the status that the request names.
fn echoing_the_user() -> Sandbox {
    let sandbox = Sandbox::new(service());
    sandbox.provide(Arc::new(FakeGateway::default().shared()));
    sandbox.provide(Arc::new(engine(|_, invocation| {
        let Some(request) = &invocation.request else { return (vec![], responded("{}")) };
        let status = serde_json::from_slice::<Value>(&request.body.0).unwrap()["status"].as_u64().unwrap_or(200);
        let users = request.headers.iter().filter(|header| header.name == "commons-user").map(|header| &header.value);
        let response = HttpResponse::json(status as u16, json!({ "users": users.collect::<Vec<_>>() }).to_string());
        (vec![], Report { result: Ok(response), logs: vec![] })
    })));
    sandbox.call(script("a").end_users(true)).unwrap();
    sandbox
}

#[test]
fn end_users_can_call_only_a_version_that_was_deployed_as_open_to_them() {
    let ((sandbox, _), ann) = (sandbox(), user("ann"));
    let missing = call_as(&sandbox, &ann, json!({})).unwrap_err();
    assert!(missing.is(&NOT_ALLOWED));
    let assert_open = |is_open: bool| {
        assert_eq!(call_as(&sandbox, &ann, json!({})).err(), (!is_open).then(|| missing.clone()));
        assert_eq!(described(&sandbox).end_users, is_open);
        assert!(call_as(&sandbox, &user(""), json!({})).unwrap_err().is(&SIGN_IN_REQUIRED));
    };
    sandbox.call(script("one")).unwrap();
    assert_open(false);
    assert_eq!(log(&sandbox), "");
    sandbox.call(change("two").end_users(Some(true))).unwrap();
    assert_open(true);
    sandbox.call(change("three")).unwrap();
    assert_open(true);
    sandbox.call(RollbackRequest::default().name("hello".into()).version(1).context(holding(&["admin"]))).unwrap();
    assert_open(false);
    sandbox.call(change("four").end_users(Some(true))).unwrap();
    sandbox.call(change("five").end_users(Some(false))).unwrap();
    assert_open(false);

    let service = service();
    let open = endpoints().into_iter().map(|endpoint| endpoint.name).filter(|name| service.user_entry(name).is_some());
    assert_eq!(open.collect::<Vec<_>>(), ["Call"]);
}

#[test]
fn the_function_sees_the_verified_user_and_no_other() {
    let sandbox = echoing_the_user();
    let forged = json!({"commons-user": {"id": "bob"}, "headers": {"commons-user": "bob"}});
    for (id, email, verified) in [("ann", "ann@example.com", true), ("b\"\r\n\u{7f}ö😀", "", false)] {
        let caller = user(id).email(email.into()).verified(verified).session("handle".into());
        let users = call_as(&sandbox, &caller, forged.clone()).unwrap()["users"].take();
        let [Value::String(header)] = &users.as_array().unwrap()[..] else { panic!("{users}") };
        assert!(header.bytes().all(|byte| (b' '..=b'~').contains(&byte)), "{header}");
        let seen: Value = serde_json::from_str(header).unwrap();
        assert_eq!(seen, json!({"id": id, "email": email, "verified": verified}));
    }
    assert_eq!(call(&sandbox, forged).unwrap(), json!({"users": []}));
}

#[test]
fn the_function_keeps_its_own_scopes_and_users_share_no_request_ids() {
    let (sandbox, gateway) = sandbox();
    sandbox.call(script("a").end_users(true).scopes(vec!["wallet:Debit".into()])).unwrap();
    for id in ["ann", "ann", "bob"] {
        call_once_as(&sandbox, &user(id), "1", json!({"calls": ["Debit"], "fail": true})).unwrap_err();
    }
    let [first, retry, other] = &gateway.calls().clone()[..] else { panic!("expected one call from each run") };
    assert_eq!(first.scopes, ["wallet:Debit"]);
    assert!(first.request_id == retry.request_id && first.request_id != other.request_id);
}

#[test]
fn a_user_never_gets_the_stored_response_of_another() {
    let sandbox = echoing_the_user();
    let [ann, bob] = ["ann", "bob"].map(|id| call_once_as(&sandbox, &user(id), "1", json!({})).unwrap().to_string());
    assert!(ann.contains("ann") && bob.contains("bob"), "{ann} {bob}");
}

#[test]
fn a_user_sees_no_exception_and_no_body_of_a_server_error() {
    let ((sandbox, _), ann) = (sandbox(), user("ann"));
    sandbox.call(script("a").end_users(true)).unwrap();
    let error = call_as(&sandbox, &ann, json!({"fail": true})).unwrap_err();
    assert!(error.is(&FAILED) && !error.detail.contains("private"), "{error}");
    assert!(log(&sandbox).contains("a private detail"));

    let sandbox = echoing_the_user();
    let detail = |status: u16| call_as(&sandbox, &ann, json!({ "status": status })).unwrap_err().detail;
    assert_eq!(detail(500), "function failed: status 500");
    assert!(detail(402).starts_with(r#"function failed: status 402: {"users":"#));
}

#[test]
fn any_status_gives_a_user_the_status_and_body_of_a_refusal_but_not_of_a_server_error() {
    let sandbox = echoing_the_user();
    let request = |status: u16| {
        CallRequest::default().name("hello".into()).request(object(json!({ "status": status }))).any_status(true)
    };
    for status in [201, 409] {
        let reply = sandbox.call_as_user(&user("ann"), request(status)).unwrap();
        assert!(reply.status == Some(status.into()) && reply.response.0.contains_key("users"), "{reply:?}");
    }
    assert_eq!(sandbox.call_as_user(&user("ann"), request(503)).unwrap_err().detail, "function failed: status 503");
    assert_eq!(sandbox.call(request(503)).unwrap().status, Some(503));
    assert_eq!(json!(sandbox.call(request(201).any_status(false)).unwrap()), json!({"response": {"users": []}}));
}
