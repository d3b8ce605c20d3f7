//! The options `before_sign_up` and `topic`.

use super::*;
use guest::gateway::{Gateway, GuestCall, SharedGateway};
use serde_json::{Value, json};
use std::pin::Pin;
use std::sync::{Arc, Mutex};

/// Stands in for the project's code.
struct Code {
    reply: Result<Value>,
    requests: Mutex<Vec<Value>>,
}

impl Gateway for Code {
    fn call(&self, call: GuestCall) -> Pin<Box<dyn Future<Output = Result<String>> + Send>> {
        self.requests.lock().unwrap().push(serde_json::from_str(&call.json).unwrap());
        Box::pin(std::future::ready(self.reply.clone().map(|reply| reply.to_string())))
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        unreachable!("nothing is deployed")
    }
}

fn hook(on: &Sandbox, name: &str, reply: Result<Value>) -> Arc<Code> {
    let code = Arc::new(Code { reply, requests: Mutex::default() });
    on.provide(Arc::new(SharedGateway(code.clone())));
    enable(on, everything().before_sign_up(name.into()).topic("users".into()));
    code
}

/// Returns the topic and the kind of each published event.
fn events(on: &Sandbox) -> Vec<Value> {
    on.sent().iter().map(|sent| json!([sent.request["topic"], sent.request["message"]["event"]])).collect()
}

#[test]
fn every_way_of_signing_up_asks_the_hook_and_is_announced_only_if_it_is_allowed() {
    let ways = ["password", "link", "provider", "guest", "server"];
    for (method, is_guest) in ways.into_iter().flat_map(|method| [(method, false), (method, true)]) {
        for allow in [false, true] {
            let (on, provider) = oidc::with_provider();
            enable(&on, everything());
            let session = if is_guest { guest(&on).session_id } else { String::new() };
            let code = hook(&on, "shop-api.Check", Ok(json!({ "allow": allow })));
            let (before, proof) = (on.call(ListRequest::default()).unwrap(), String::from("invited"));
            let result = match method {
                "password" => {
                    let request = SignUpRequest::default().email(JOE.into()).password(STRONG.into());
                    on.call(request.guest_session(session).proof(proof)).map(drop)
                }
                "link" => {
                    let request = SendSignInLinkRequest::default().email(JOE.into());
                    on.call(request.session_id(session.clone()).proof(proof)).unwrap();
                    follow_link(&on, last_mail(&on).split(['=', '\n']).nth(3).unwrap(), &session).map(drop)
                }
                "provider" => {
                    on.call(oidc::visit(&on, &provider, json!({})).session_id(session).proof(proof)).map(drop)
                }
                "guest" => on.call(SignInAsGuestRequest::default().proof(proof)).map(drop),
                _ => on.call(imported("1", "joe", JOE)).map(drop),
            };
            let asked =
                Vec::from_iter(code.requests.lock().unwrap().iter().map(|it| json!([it["method"], it["proof"]])));
            assert_eq!(asked, [json!([method, if method == "server" { "" } else { "invited" }])]);
            if allow {
                result.unwrap();
                assert_eq!(events(&on), [json!(["users", if method == "guest" { "create_guest" } else { "create" }])]);
            } else {
                refused(result, SIGN_UP_REFUSED);
                assert_eq!((on.call(ListRequest::default()).unwrap(), events(&on)), (before, vec![]));
            }
        }
    }
}

#[test]
fn anything_but_consent_stops_a_sign_up_and_only_a_refusal_is_shown() {
    let responded = |status: u16, response: Value| Ok(json!({"status": status, "response": response}));
    for (name, reply, reason) in [
        ("check", responded(200, json!({"allow": false, "message": "why"})), "sign_up_refused"),
        ("check", responded(403, json!({"allow": true, "message": "why"})), "sign_up_refused"),
        ("check", responded(500, json!({"allow": true, "message": "why"})), "sign_up_check_failed"),
        ("check", responded(200, json!({"allow": "yes"})), "sign_up_check_failed"),
        ("check", Err(NOT_FOUND.because("why")), wire::error::reasons::NOT_RUN.word),
        ("a-b.Check", Ok(json!({})), "sign_up_check_failed"),
        ("a-b.Check", Err(BAD_EMAIL.because("why")), "sign_up_refused"),
        ("a-b.Check", Err(NOT_FOUND.refuse("why")), wire::error::reasons::NOT_RUN.word),
        ("a-b.Check", Err(BAD_EMAIL.refuse("why")), "sign_up_check_failed"),
    ] {
        let on = Sandbox::new(service());
        hook(&on, name, reply);
        let error = on.call(SignInAsGuestRequest::default()).unwrap_err();
        assert_eq!((&*error.reason, error.detail.contains("why")), (reason, reason == "sign_up_refused"));
        assert_eq!(on.call(ListRequest::default()).unwrap().users, []);
    }
}

#[test]
fn existing_and_imported_users_are_not_new_and_both_topics_get_deletions() {
    let on = with_joe(service());
    let code = hook(&on, "check", Ok(json!({})));
    take_over_by_link(&on, &mailed_link(&on, JOE, ""), "").unwrap();
    let ada = ImportedUser::default().id("2".into()).email("ada@example.com".into());
    on.call(ImportRequest::default().users(vec![ada])).unwrap();
    on.call(DeleteRequest { id: "2".into() }).unwrap();
    assert!(code.requests.lock().unwrap().is_empty());
    assert_eq!(events(&on), [json!(["deleted", "delete"]), json!(["users", "delete"])]);
}
