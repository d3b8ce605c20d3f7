//! Applies the sign-in options to sessions.
//!
//! A command on a user's entity cannot read the options, so it opens every session for seven days and without a
//! restriction. The calling handler corrects that before it returns the session's id. A command that is not called by a
//! handler sends a message to `settings` instead, which applies the length.
//!
//! The calls here have request ids of their own, so that a retry of the outer call is not refused if the options have
//! changed in the meantime.

use super::options::{self, OPTIONS};
use super::policy::Policy;
use super::{second_factor, session_ids, sessions};
use crate::api::{entity_keys::of_token, internal_policy::*, internal_sign_in::*, *};
use sdk::prelude::*;
use service_support_common::inner;

/// A sliding session is extended at most once per interval of this length. If a tenth of the session's length is less,
/// that is the interval instead.
const SLIDE_STEP_SECS: i64 = 3600;

/// A new session to which the options have been applied.
pub struct Opened {
    pub session: Session,
    /// Whether it can only be used to set up a second factor.
    pub is_restricted: bool,
}

pub async fn apply_to_new(cx: &Cx, mut session: Session) -> Result<Opened> {
    let options = options::load(cx).await?;
    let policy = Policy::of(&options);
    if let Some(seconds) = first_length(&policy) {
        move_end(cx, &session.id, &policy, None).await?;
        session.expires = session.created + seconds;
    }
    let is_restricted = second_factor::is_missing(cx, &options, of_token(&session.id)).await?;
    if is_restricted {
        restrict(cx, &session.id, true).await?;
    }
    Ok(Opened { session, is_restricted })
}

/// Applies the options to a session that is being renewed, and returns whether that may have changed it.
pub async fn apply_to_renewed(cx: &Cx, options: &SignInOptions, granted: &SignInResponse) -> Result<bool> {
    let id = &granted.session_id;
    let is_restricted = second_factor::is_missing(cx, options, of_token(id)).await?;
    let is_changed = is_restricted != granted.needs_second_factor;
    if is_changed {
        restrict(cx, id, is_restricted).await?;
    }
    if !options.sliding_sessions {
        return Ok(is_changed);
    }
    let policy = Policy::of(options);
    let step = cx.node_context().now().0 / 1_000_000_000 / SLIDE_STEP_SECS.min(policy.session_secs / 10);
    // Ignore a failure to extend the session. The session is still valid, and the next Refresh tries again.
    Ok(move_end(cx, id, &policy, Some(step)).await.is_ok() || is_changed)
}

pub fn session_opened(tx: &mut Tx, req: SessionOpenedRequest) -> Result<Done> {
    if let Some(seconds) = first_length(&Policy::of(&tx.get_or_default(&OPTIONS)?)) {
        tx.send(SetSessionEndRequest::default().key(req.key).session(req.session).seconds(seconds))?.or_parked();
    }
    Ok(Done {})
}

/// Takes an id that a caller has sent, and returns the first id of its session. A replaced id ends the session,
/// and the call continues as it does with any session that has ended.
pub async fn present(cx: &Cx, id: &str) -> Result<String> {
    if id.is_empty() {
        return Ok(id.into());
    }
    let cx = unrepeated(cx);
    if !inner::call(&cx, IsCurrentIdRequest { session_id: id.into() }).await?.accepted {
        inner::call(&cx, AdoptIdRequest { session_id: id.into() }).await?;
    }
    Ok(session_ids::first(id).into())
}

/// Returns the length of a new session, unless it is the length with which commands open it.
fn first_length(policy: &Policy) -> Option<i64> {
    let seconds = policy.session_secs.min(policy.session_secs_max);
    (seconds != sessions::LIFETIME_SECS).then_some(seconds)
}

/// Changes a session's expiry time. It writes only once in each time interval `step`.
async fn move_end(cx: &Cx, session_id: &str, policy: &Policy, step: Option<i64>) -> Result<Done> {
    let request = SetSessionEndRequest {
        key: of_token(session_id),
        session: session_ids::handle(session_id),
        seconds: policy.session_secs,
        from_now: step.is_some(),
        max_seconds: policy.session_secs_max,
        keeps_granted_time: step.is_some() && policy.has_default_max,
    };
    let id = format!(" session {} {} {} {}", request.session, request.seconds, step.unwrap_or(-1), request.max_seconds);
    inner::call(&cx.under(&id), request).await
}

async fn restrict(cx: &Cx, id: &str, is_restricted: bool) -> Result<Done> {
    let request = RestrictRequest { key: of_token(id), session: session_ids::handle(id), is_restricted };
    inner::call(&unrepeated(cx), request).await
}

/// Returns a context for commands that can safely run twice, and must not be answered from a stored reply.
fn unrepeated(cx: &Cx) -> Cx {
    cx.under(&format!(" session {}", nonce(cx)))
}

pub fn nonce(cx: &Cx) -> String {
    sdk::hex(&cx.node_context().random::<16>())
}
