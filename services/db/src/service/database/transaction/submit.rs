//! The handlers' side of a [transaction](crate::service::database::transaction): it sends the command, and waits for a large cascade.

use crate::api::inner::*;
use crate::api::*;
use crate::service::access;
use crate::service::database::limits::explained;
use crate::service::unparsed::bodies::Apply;
use crate::service::unparsed::{self, recode};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner::{as_own, call};

pub async fn user_transact(cx: Cx, user: EndUser, req: unparsed::Transact) -> Result<TransactResponse> {
    send(&cx, Some(&user), req.body.into()).await
}

pub async fn send(cx: &Cx, user: Option<&EndUser>, apply: Apply) -> Result<TransactResponse> {
    let only_deletes = apply.transaction.writes.iter().all(|write| write.op == Op::Delete);
    let apply = apply.user(user.map(|user| access::reader(user).ip(user.ip.clone())));
    if !only_deletes {
        return call(cx, unparsed::Apply::from(apply)).await;
    }
    let database = apply.transaction.database.clone();
    let mut reply = call(cx, ApplyErasureRequest { apply: recode(&apply)? }).await?;
    if reply.versions.is_empty()
        && let Some(id) = reply.ids.pop()
    {
        let version = await_cascade(cx, AwaitCascadeRequest { database, id }).await;
        reply.versions.push(version.map_err(|error| explained(error, user.is_some()))?);
    }
    Ok(reply)
}

/// Waits until a large cascade has ended, and returns the version at which its root was deleted.
pub async fn await_cascade(cx: &Cx, request: AwaitCascadeRequest) -> Result<i64> {
    // The cascade goes on whatever happens to this query.
    let interrupted =
        |error: Error| if error.is_refusal() { error } else { error.with_outcome(wire::Outcome::Unknown) };
    let outcome = cx.follow(request, &CascadeOutcome::default()).await.map_err(as_own).map_err(interrupted)?;
    if outcome.reason.is_empty() {
        return Ok(outcome.version);
    }
    let reason = [INVALID_RECORD, NO_TABLE].into_iter().find(|reason| reason.word == outcome.reason);
    Err(reason.unwrap_or(STILL_REFERENCED).because(outcome.detail))
}
