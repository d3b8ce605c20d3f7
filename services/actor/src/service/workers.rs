//! Workers, which are users' own programs that run the turns of actors.
//!
//! An actor with waiting messages adds its key to a queue in its class. A worker takes a key and reserves that actor's
//! turn. Neither step matters for safety: a key that is lost is queued again (P36), and the reservation only keeps
//! other workers from doing the same work.

use super::classes::{self, CLASS, WORKER};
use super::deploy::SEND_SCOPE;
use super::rows::*;
use super::script::{Output, Ran};
use super::{commit, inbox, load, runner};
use crate::api::*;
use futures::future::join_all;
use sdk::prelude::*;
use service_support_common::inner::{self, as_own};
use service_support_guest::settings::scopes_for;
use std::time::Duration;

pub static QUEUE: Row<Span> = Row::new("queue");
/// The keys in the queue, by position.
pub static QUEUED: Table<u64, String> = Table::new("queued");
/// The position of each key in the queue.
pub static POSITIONS: Table<String, u64> = Table::new("positions");

/// The time that `Take` sets aside before the call's deadline for reserving turns.
const RESERVE_TIME: Duration = Duration::from_secs(1);
/// Actors whose reservations expire together are queued again at random times within this many milliseconds. Otherwise
/// a message that crashes a worker would be handed out with the same other actors each time, and their messages would
/// become dead letters too.
const SPREAD_MS: u64 = 2000;

pub fn hand_over(tx: &mut Tx, _: HandOverRequest) -> Result<Done> {
    keep_reply_briefly(tx);
    let Some(record) = tx.get(&ACTOR)?.filter(|record| !record.inbox.is_empty()) else { return Ok(Done {}) };
    inbox::offer(tx)?;
    record.has_workers(true).save(tx).map(|()| Done {})
}

pub fn offer(tx: &mut Tx, req: OfferRequest) -> Result<Done> {
    if tx.get(&CLASS)?.is_none() || tx.get_at(&POSITIONS, &req.key)?.is_some() {
        return Ok(Done {});
    }
    let mut queue = tx.get_or_default(&QUEUE)?;
    let position = queue.push();
    tx.put_at(&QUEUED, &position, &req.key)?;
    tx.put_at(&POSITIONS, &req.key, &position)?;
    tx.put(&QUEUE, &queue).map(|()| Done {})
}

pub fn offered(view: &View, _: OfferedRequest) -> Result<Offered> {
    Ok(Offered { any: !view.get_or_default(&QUEUE)?.is_empty() })
}

pub fn pop(tx: &mut Tx, req: PopRequest) -> Result<Popped> {
    keep_reply_briefly(tx);
    let (mut queue, mut keys) = (tx.get_or_default(&QUEUE)?, vec![]);
    while keys.len() < req.limit as usize
        && let Some(key) = tx.get_at(&QUEUED, &queue.first)?
    {
        tx.delete_at(&QUEUED, &queue.first)?;
        tx.delete_at(&POSITIONS, &key)?;
        queue.first += 1;
        keys.push(key);
    }
    if !keys.is_empty() {
        tx.put(&QUEUE, &queue)?;
    }
    Ok(Popped { keys })
}

pub fn reserve(tx: &mut Tx, req: ReserveRequest) -> Result<Reserved> {
    keep_reply_briefly(tx);
    let is_ready = |record: &Record| {
        let is_free = record.reserved == 0 || record.reserved_until <= tx.now();
        !record.inbox.is_empty() && is_free && record.state_version <= req.state_version.max(1)
    };
    let Some(mut record) = tx.get(&ACTOR)?.filter(is_ready) else { return Ok(Reserved::default()) };
    if record.reserved > 0 {
        let (attempted, why) = (record.reserved, "the worker stopped, or did not commit within the class's timeout");
        commit::fail(tx, &mut record, attempted, problem(CRASHED, why))?;
    }
    let time = Duration::from_secs(req.seconds.into());
    (record.revision, record.reserved_until, record.wakes) = (tx.new_id(), tx.now().plus(time), 0);
    record.reserved = inbox::turn_messages(tx, &record)?.len() as u32;
    if record.reserved == 0 {
        inbox::stop(tx)?;
    } else {
        let spread = Duration::from_millis(tx.random() % SPREAD_MS);
        inbox::wake_after(tx, time + spread)?;
    }
    record.save(tx)?;
    Ok(Reserved { revision: record.revision, messages: record.reserved })
}

pub async fn take(cx: Cx, req: TakeRequest) -> Result<TakeResponse> {
    let (cx, entity) = (&fresh(&cx), class_id(&req.class));
    let class = classes::load(cx, &req.class).await?.class;
    if class.runtime != WORKER {
        return Err(BAD_RUNTIME.because(format!("the class {} is a script, so workers cannot run it", class.name)));
    }
    let mut wait = Duration::from_secs(req.wait.unsigned_abs().into());
    if req.context.time_ms > 0 {
        wait = wait.min(Duration::from_millis(req.context.time_ms).saturating_sub(RESERVE_TIME));
    }
    let (until, nothing) = (cx.node_context().now().plus(wait), Offered::default());
    let reserve = ReserveRequest::default().seconds(class.timeout.unsigned_abs()).state_version(req.state_version);
    loop {
        let (left, offered) = (cx.node_context().now().until(until), OfferedRequest { entity: entity.clone() });
        if !left.is_zero() && cx.follow_for(offered, &nothing, left).await.map_err(as_own)?.is_none() {
            return Ok(TakeResponse::default());
        }
        let keys =
            inner::call(cx, PopRequest { entity: entity.clone(), limit: req.limit.unsigned_abs().max(1) }).await?.keys;
        let turns = keys.iter().map(|key| reserve_turn(cx, reserve.clone().entity(actor_id(&req.class, key))));
        // Errors are ignored, because an actor that could not be reserved is offered to the workers again.
        let turns: Vec<Turn> = join_all(turns).await.into_iter().flatten().flatten().collect();
        if !turns.is_empty() || left.is_zero() && keys.is_empty() {
            return Ok(TakeResponse { turns });
        }
    }
}

async fn reserve_turn(cx: &Cx, request: ReserveRequest) -> Result<Option<Turn>> {
    let read = ReadTurnRequest { entity: request.entity.clone() };
    let reserved = cx.call(request).await?;
    if reserved.messages == 0 {
        return Ok(None);
    }
    let mut turn = cx.call(read).await?.turn;
    turn.messages.truncate(reserved.messages as usize);
    Ok((turn.revision == reserved.revision).then_some(turn))
}

pub async fn commit(cx: Cx, req: CommitRequest) -> Result<CommitResponse> {
    let cx = &fresh(&cx);
    if req.outcomes.iter().any(|outcome| !outcome.sends.is_empty()) {
        load::gateway(cx)?.check_scopes(&req.context.scopes, &[SEND_SCOPE.into()])?;
    }
    let Some(loaded) = classes::find(cx, &req.class).await?.filter(|loaded| loaded.class.runtime == WORKER) else {
        return Ok(CommitResponse::default());
    };
    let CommitRequest { class, key, revision, state, state_version, outcomes, crash, context } = req;
    let request = ApplyRequest::default().entity(actor_id(&class, &key)).revision(revision).code(loaded.revision);
    let output =
        if crash.is_empty() { Ok(Output { state, state_version, outcomes }) } else { Err(problem(CRASHED, crash)) };
    let request = request.scopes(scopes_for(&[], &context)).by_worker(true);
    Ok(CommitResponse { committed: runner::commit(cx, request, Ran { output, logs: vec![] }).await?.is_current })
}
