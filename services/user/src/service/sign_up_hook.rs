//! Asks the code that the option `before_sign_up` names. Only the answer `{"allow":true}` lets a sign-up continue.

use super::keys;
use crate::api::*;
use guest::endpoint::BUILT_IN_FIELDS;
use guest::gateway::{FOR_VISITOR, GuestCall, SharedGateway};
use guest::reasons::UNSAFE_RETRY;
use sdk::prelude::*;
use sdk::trace::{self, Subject};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::Outcome;
use wire::error::reasons::{ID_REUSED, NOT_RUN};

const TIME_MAX: Duration = Duration::from_secs(30);
const DEPLOYMENT_WAIT_MS: u32 = 2000;
const MESSAGE_CHARS_MAX: usize = 500;

/// What the code learns about a sign-up.
#[derive(Default, Serialize)]
pub struct Applicant<'a> {
    /// `password`, `link`, `provider`, `guest` or `server`.
    pub method: &'a str,
    pub email: &'a str,
    pub username: &'a str,
    pub profile: BTreeMap<String, String>,
    pub provider: &'a str,
    pub proof: &'a str,
}

enum Answer {
    Allow,
    Refuse(String),
}

/// Whether the text names a function, or an endpoint of a project or a package. No built-in endpoint can be named.
pub fn is_name(hook: &str) -> bool {
    match hook.split_once('.') {
        Some((service, endpoint)) => {
            wire::installation::is_name(service) && keys::is_word(service, "-") && keys::is_word(endpoint, "_")
        }
        None => keys::is_word(hook, "-_"),
    }
}

/// `attempt` is a random text that stays the same in a retry, which therefore does not repeat the code's writes.
pub async fn check(cx: &Cx, options: &SignInOptions, attempt: &str, applicant: Applicant<'_>) -> Result<()> {
    let hook = options.before_sign_up.as_str();
    if hook.is_empty() {
        return Ok(());
    }
    match ask(cx, hook, attempt, json!(applicant)).await {
        Ok(Answer::Allow) => Ok(()),
        Ok(Answer::Refuse(message)) => {
            let shown: String = message.replace(char::is_control, " ").chars().take(MESSAGE_CHARS_MAX).collect();
            Err(SIGN_UP_REFUSED.because(if shown.is_empty() { "this sign-up is not allowed" } else { &shown }))
        }
        Err(error) => Err(hidden(cx, hook, &error)),
    }
}

async fn ask(cx: &Cx, hook: &str, attempt: &str, request: Value) -> Result<Answer> {
    let Some((service, endpoint)) = hook.split_once('.') else {
        let request = json!({"name": hook, "request": request, "any_status": true});
        let reply = call(cx, "function", "Call", attempt, request).await?;
        return match reply["status"].as_u64().unwrap_or_default() {
            200..300 => answer_in(&reply["response"]),
            400..500 => Ok(refusal_in(&reply["response"])),
            status => Err(SIGN_UP_CHECK_FAILED.because(format!("it responded with the status {status}"))),
        };
    };
    match call(cx, service, endpoint, attempt, request).await {
        Err(error) if is_thrown_refusal(&error) => Ok(Answer::Refuse(error.detail)),
        reply => answer_in(&reply?),
    }
}

async fn call(cx: &Cx, service: &str, endpoint: &str, attempt: &str, request: Value) -> Result<Value> {
    let gateway = cx.node_context().resources().get::<SharedGateway>();
    let gateway = gateway.ok_or_else(|| SIGN_UP_CHECK_FAILED.because("this node runs no code"))?;
    let id = keys::digest(&format!("{attempt} {service} {endpoint} {request}"));
    let call = GuestCall {
        account: cx.account().to_string(),
        guest: "sign_in:before_sign_up".into(),
        scopes: vec![format!("{service}:{endpoint}"), BUILT_IN_FIELDS.into()],
        depth: 1,
        service: service.into(),
        endpoint: endpoint.into(),
        json: request.to_string(),
        request_id: format!("{FOR_VISITOR}{id}"),
        // The rest of the time is for creating the user.
        time: cx.time_left().map_or(TIME_MAX, |left| TIME_MAX.min(left * 3 / 4)),
        release: None,
        // A sign-up must work even while the writes of end users are refused.
        visitor: None,
    };
    let reply = gateway.0.call(call).await.map_err(wire::Error::without_details)?;
    serde_json::from_str(&reply).map_err(|why| SIGN_UP_CHECK_FAILED.because(format!("its reply is not JSON: {why}")))
}

fn is_thrown_refusal(error: &Error) -> bool {
    error.code < 500 && error.outcome == Outcome::Ran && !error.is(&UNSAFE_RETRY) && !error.is(&ID_REUSED)
}

fn answer_in(reply: &Value) -> Result<Answer> {
    match reply["allow"].as_bool() {
        Some(true) => Ok(Answer::Allow),
        Some(false) => Ok(refusal_in(reply)),
        None => Err(SIGN_UP_CHECK_FAILED.because("it must return { allow: true } or { allow: false, message }")),
    }
}

fn refusal_in(reply: &Value) -> Answer {
    Answer::Refuse(reply["message"].as_str().unwrap_or_default().into())
}

/// Records a failure in the request log, and returns an error that tells a visitor nothing about the code.
fn hidden(cx: &Cx, hook: &str, error: &Error) -> Error {
    let subject = Subject { service: "user", target: "before_sign_up", ..Subject::default() };
    cx.span(trace::current(), subject).end(Err(error), &[("error".into(), format!("{hook}: {}", error.detail))]);
    // A push sets the option before it deploys the code, so that nobody signs up unchecked under the new rules.
    if matches!(error.code, 404 | 429 | 503) {
        let wait_ms = if error.code == 404 { DEPLOYMENT_WAIT_MS } else { error.retry_after_ms };
        return NOT_RUN.refuse("before_sign_up is busy or not deployed yet: try again").retry_after_ms(wait_ms);
    }
    SIGN_UP_CHECK_FAILED.because("before_sign_up failed: the request log has the details")
}
