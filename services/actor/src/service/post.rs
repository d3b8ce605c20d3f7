//! Stores a caller's message (P34), together with the turn that the caller has begun for it (P41, P42).

use super::commit;
use super::inbox::{self, CALLERS_WAITING_MAX};
use super::mutants::Mutant;
use super::rows::*;
use crate::api::*;
use futures::FutureExt;
use sdk::prelude::*;
use sdk::retain::Retained;
use service_support_common::inner;
use std::time::Duration;
use wire::error::reasons::BAD_FIELD;

/// Returns a random (version 4) UUID, like the ids that commands give to messages.
pub fn new_id(cx: &Cx) -> String {
    sdk::runtime::uuid(cx.node_context().random())
}

/// Sends the command under the caller's request id. If its turn is rejected, the message is stored without it.
pub async fn store(caller: &Cx, mut request: PostRequest) -> Result<Posted> {
    let (entity, begun) = (request.entity.clone(), request.begun.take());
    let reserved = begun.as_ref().filter(|begun| begun.reserve_seconds > 0).map(|begun| begun.id.clone());
    let plain = begun.is_some().then(|| request.clone());
    let is_rejected = |error: &Error| !error.is_refusal() && [400, 413].contains(&error.code);
    let mut posted = inner::call(caller, request.begun(begun)).await;
    if let (Err(first), Some(plain)) = (&posted, plain)
        && is_rejected(first)
        && caller.reuse_last_id()
    {
        let may_have_run = first.outcome == wire::Outcome::Unknown;
        posted = inner::call(caller, plain).await.map_err(|error| match error.outcome {
            wire::Outcome::NotRun if may_have_run => error.with_outcome(wire::Outcome::Unknown),
            _ => error,
        });
    }
    if posted.as_ref().is_err_and(|error| error.outcome == wire::Outcome::Unknown) {
        // The message may be stored, and nobody would run it until the actor's timer fires.
        let find_runner = move |cx: Cx| async move {
            match reserved {
                Some(unused) => fresh(&cx).call(HandOverRequest { entity, unused }).await,
                None => fresh(&cx).call(WakeRequest { entity }).await,
            }
        };
        caller.spawn(inbox::WAKE_AFTER, find_runner).now_or_never();
    }
    posted
}

pub fn post(tx: &mut Tx, req: PostRequest) -> Result<Posted> {
    if is_too_deep(&req.message.args.0) {
        return Err(BAD_FIELD.refuse(format!("args: JSON may be nested at most {NESTING_MAX} levels deep")));
    }
    let mut record = Record::open(tx)?;
    if record.inbox.len() >= CALLERS_WAITING_MAX {
        // This error counts as temporary, so it is not stored under the request id, and a retry can succeed.
        let detail = format!("the actor has {} messages waiting: try again later", record.inbox.len());
        return Err(INBOX_FULL.refuse(detail).retry_after_ms(200));
    }
    if req.keep_seconds > 0 {
        // The message's result is in this reply, or is stored after it and kept for the same duration. A retry that
        // gets this stored reply therefore also finds the result (P34).
        tx.keep_reply_until(tx.now().plus(Duration::from_secs(req.keep_seconds.into())));
    }
    let begun = req.begun.filter(|begun| is_current(&record, begun));
    let id = begun.as_ref().map_or_else(|| tx.new_id(), |begun| begun.id.clone());
    let queued = Queued::default().message(req.message.id(id.clone())).chain(inbox::new_chain());
    let queued = queued.keep_seconds(req.keep_seconds).trace(sdk::trace::save());
    let posted = match begun {
        Some(begun) => accept(tx, &mut record, &queued, begun)?,
        None => Posted::default().is_first(record.inbox.is_empty()).position(inbox::push(tx, &mut record, queued)?),
    };
    record.save(tx)?;
    Ok(posted.id(id).is_offered(record.has_workers))
}

/// Keeps the result of a message for as long as the request id under which it was posted (P34).
pub fn retain(tx: &mut Tx, retained: &Retained) -> Result<Vec<String>> {
    let Some(Posted { id, position, .. }) = retained.reply_of::<PostRequest>()? else { return Ok(vec![]) };
    let seconds = tx.now().until(retained.until).as_secs() as u32 + 1;
    let is_awaited = |queued: &Queued| queued.message.id == id && (1..seconds).contains(&queued.keep_seconds);
    if let Some(queued) = tx.get_at(&INBOX, &position)?.filter(is_awaited) {
        tx.put_at(&INBOX, &position, &queued.keep_seconds(seconds))?;
    } else if tx.due_at(&RESULTS, &id)? < Some(retained.until)
        && let Some(result) = tx.get_at(&RESULTS, &id)?
    {
        tx.put_at_until(&RESULTS, &id, &result, retained.until)?;
    }
    Ok(vec![])
}

/// Returns whether `begun` can be the actor's next turn.
fn is_current(record: &Record, begun: &BegunTurn) -> bool {
    if begun.reserve_seconds > 0 {
        return record.inbox.is_empty() || (Mutant::ReserveAheadOfInbox.is_on() && record.inbox.first > 0);
    }
    // The first revision of an actor is its incarnation.
    let expected = if begun.revision.is_empty() { &record.incarnation } else { &begun.revision };
    let is_unchanged = record.revision == *expected || Mutant::AcceptStaleBegunTurn.is_on();
    is_unchanged && record.inbox.first > 0 && (record.inbox.is_empty() || !record.has_workers)
}

/// Commits the turn, or else puts its message first in the inbox.
fn accept(tx: &mut Tx, record: &mut Record, queued: &Queued, begun: BegunTurn) -> Result<Posted> {
    record.has_workers = begun.reserve_seconds > 0;
    if let Some(turn) = begun.commit {
        // A refusal would be stored as the call's reply.
        let outcome = commit::apply_ahead(tx, record, turn, queued).map_err(|why| BAD_OUTCOMES.refuse(why.detail))?;
        if outcome.is_some() {
            return Ok(Posted::default().outcome(outcome));
        }
    }
    if record.inbox.is_empty() {
        record.inbox.push();
    } else {
        record.inbox.first -= 1;
    }
    record.revision = begun.id;
    tx.put_at(&INBOX, &record.inbox.first, queued)?;
    if record.has_workers {
        inbox::reserve(tx, record, 1, inbox::reservation(begun.reserve_seconds))?;
    } else {
        inbox::schedule(tx, record, false)?;
    }
    Ok(Posted::default().is_first(true).position(record.inbox.first))
}
