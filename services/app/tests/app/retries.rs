//! Tests the retries of signed-in visitors.

use super::*;

const UUID: &str = "6f1c2a9e-41d7-4b53-9c0e-7a8d5e3b2f10";
const ANN: &str = r#"{"id":"ann","verified":false}"#;
const VERIFIED_ANN: &str = r#"{"id":"ann","verified":true}"#;
const BOB: &str = r#"{"id":"bob","verified":false}"#;

/// Returns the body of the response, or the reason of the error.
fn post(sandbox: &Sandbox, key: &str, user: Option<&str>) -> String {
    let mut headers = vec![Header::new("idempotency-key", key)];
    headers.extend(user.map(|user| Header::new("commons-user", user)));
    let request = HttpRequest::default().method("POST".into()).url("http://blog.localhost/".into()).headers(headers);
    let context = Context { request_id: key.into(), ..Context::default() };
    match sandbox.call(ServeRequest::default().id(NAME.into()).name(NAME.into()).request(request).context(context)) {
        Ok(response) => String::from_utf8_lossy(&response.body.0).into_owned(),
        Err(error) => error.reason.to_string(),
    }
}

#[test]
fn a_response_is_stored_for_one_user_whose_details_may_change() {
    for (key, for_others) in [("1", "two"), (UUID, "request_id_reused")] {
        let sandbox = sandbox();
        deploy(&sandbox, &[("app.js", "one")]);
        assert_eq!(post(&sandbox, key, Some(ANN)), "one");
        deploy(&sandbox, &[("app.js", "two")]);
        let replies = [None, Some(BOB), Some(VERIFIED_ANN)].map(|user| post(&sandbox, key, user));
        assert_eq!(replies, [for_others, for_others, "one"]);
    }
}
