//! What end users may do. They can call only the methods that a class lists as `open`.

use super::classes::{self, WORKER};
use super::commit::WATCH;
use super::rows::fresh;
use super::{runner, shared_read};
use crate::api::*;
use sdk::end_user::{EndUser, NOT_ALLOWED};
use sdk::prelude::*;
use std::sync::Arc;
use wire::Outcome as CallOutcome;

pub async fn call(cx: Cx, user: EndUser, req: CallRequest) -> Result<CallResponse> {
    let loaded = open(&cx, &req.class, &req.method).await?;
    runner::call_as(&cx, Some(loaded), req, Some(shown(&user))).await.map_err(without_details)
}

/// Fails unless the class lets the user watch this actor. If `watch` is open and the script does not define that
/// method, every user may watch.
pub async fn check_watch(cx: &Cx, user: &EndUser, class: &str, key: &str) -> Result<()> {
    let loaded = open(cx, class, WATCH).await?;
    if loaded.class.runtime != WORKER && !loaded.class.methods.iter().any(|method| method == WATCH) {
        return Ok(());
    }
    let request = CallRequest::default().class(class.into()).key(key.into()).method(WATCH.into());
    match runner::call_as(&fresh(cx), Some(loaded), request, Some(shown(user))).await.map_err(without_details)?.result.0
    {
        // A script returns a boolean. A worker returns null to allow watching.
        serde_json::Value::Bool(false) => Err(NOT_ALLOWED.because("the actor's method watch did not return true")),
        _ => Ok(()),
    }
}

/// Reads a class for an end user. The error is the same whether the class is missing or `method` is not open to end
/// users.
async fn open(cx: &Cx, class: &str, method: &str) -> Result<Arc<Loaded>> {
    let loaded = classes::if_deployed(shared_read::load(cx, class).await)?;
    let loaded = loaded.filter(|loaded| loaded.class.open.iter().any(|open| open == method));
    loaded.ok_or_else(|| NOT_ALLOWED.because(format!("{class}.{method} is not open to end users")))
}

fn shown(user: &EndUser) -> User {
    let EndUser { id, email, verified, proved_email, .. } = user.clone();
    User { id, email, verified, proved_email }
}

/// Removes the details that only the class's owner may read, such as an exception or the key of a secret.
fn without_details(error: Error) -> Error {
    let detail = match error.outcome {
        CallOutcome::Unknown => "the message may still be handled: retry under the same request id",
        CallOutcome::Ran if error.code >= 500 => "the actor failed: its log has the details",
        _ => return error,
    };
    Error { detail: detail.into(), ..error }
}
