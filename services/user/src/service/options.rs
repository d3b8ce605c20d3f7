//! The account's sign-in options, which are stored in the entity `settings`.
//!
//! A command on a user's entity cannot read them. A handler therefore opens a session for seven days and then moves its
//! end, before anybody has seen its id. A command sends a message to the settings instead.

use super::{keys, oidc, sessions};
use crate::api::{entity_keys::of_token, internal_sign_in::*, *};
use sdk::Format;
use sdk::prelude::*;
use service_event::PublishRequest;
use service_support_common::inner;

/// A sliding session is extended at most this often, or ten times within its length if that is more often.
const SLIDE_STEP_SECS: i64 = 3600;

pub static OPTIONS: Row<SignInOptions> = Row::new("sign_in_options");

pub fn set(tx: &mut Tx, req: SetSignInOptionsRequest) -> Result<Done> {
    let is_usable = |url: &&String| oidc::providers::is_secure(url) && url.bytes().all(|sign| sign.is_ascii_graphic());
    if let Some(url) = req.options.magic_link_urls.iter().find(|url| !is_usable(url)) {
        return Err(BAD_OPTION.because(format!("magic_link_urls: {url:?} must be an https URL without a fragment")));
    }
    if req.options == SignInOptions::default() {
        tx.delete(&OPTIONS)?
    } else {
        tx.put(&OPTIONS, &req.options)?
    }
    Ok(Done {})
}

pub fn get(view: &View, _: GetSignInOptionsRequest) -> Result<GetSignInOptionsResponse> {
    Ok(GetSignInOptionsResponse { options: view.get_or_default(&OPTIONS)? })
}

pub async fn load(cx: &Cx) -> Result<SignInOptions> {
    if !cx.is_active(Format::V5) {
        return Ok(SignInOptions::default());
    }
    Ok(inner::call(cx, GetSignInOptionsRequest {}).await?.options)
}

/// Fails unless the option with this name is on.
pub fn require(is_on: bool, name: &str) -> Result<()> {
    if is_on { Ok(()) } else { Err(NOT_ENABLED.because(format!("the account's sign-in option {name} is off"))) }
}

/// Gives a new session the account's length.
pub async fn with_length(cx: &Cx, session: Session) -> Result<Session> {
    let seconds = load(cx).await?.session_seconds;
    if seconds == 0 {
        return Ok(session);
    }
    move_end(cx, &session.id, seconds, None).await?;
    Ok(Session { expires: session.created + seconds, ..session })
}

/// Extends a session if the account's sessions slide, and returns whether they do.
pub async fn slide(cx: &Cx, session_id: &str) -> Result<bool> {
    let SignInOptions { sliding_sessions, session_seconds, .. } = load(cx).await?;
    if sliding_sessions {
        let seconds = if session_seconds == 0 { sessions::LIFETIME_SECS } else { session_seconds };
        let step = cx.node_context().now().0 / 1_000_000_000 / SLIDE_STEP_SECS.min(seconds / 10);
        move_end(cx, session_id, seconds, Some(step)).await?;
    }
    Ok(sliding_sessions)
}

/// The call has a request id of its own. Within one `step` of time it therefore writes once, and a retry of the outer
/// call is not refused because the options have changed.
async fn move_end(cx: &Cx, session_id: &str, seconds: i64, step: Option<i64>) -> Result<Done> {
    let session = keys::digest(session_id);
    let cx = cx.under(&format!(" session {session} {seconds} {}", step.unwrap_or(-1)));
    inner::call(&cx, SetSessionEndRequest { key: of_token(session_id), session, seconds, from_now: step.is_some() })
        .await
}

pub fn session_opened(tx: &mut Tx, req: SessionOpenedRequest) -> Result<Done> {
    let seconds = tx.get_or_default(&OPTIONS)?.session_seconds;
    if seconds != 0 {
        tx.send(SetSessionEndRequest { key: req.key, session: req.session, seconds, from_now: false })?.or_parked();
    }
    Ok(Done {})
}

pub fn user_deleted(tx: &mut Tx, req: UserDeletedRequest) -> Result<Done> {
    let topic = tx.get_or_default(&OPTIONS)?.deletion_topic;
    if !topic.is_empty() {
        let fields = [("event", "delete"), ("id", req.id.as_str())];
        let message = JsonObject(fields.into_iter().map(|(name, text)| (name.into(), text.into())).collect());
        tx.send(PublishRequest { topic, message, key: req.id })?.or_parked();
    }
    Ok(Done {})
}
