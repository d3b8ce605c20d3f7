//! Workers, which are users' own programs that run the turns of actors.
//!
//! An actor with waiting messages adds its key to a queue in its class. A worker takes a key and reserves that actor's
//! turn. Neither step matters for safety: a key that is lost is queued again (P36), and the reservation only keeps
//! other workers from doing the same work. A call skips the queue if a worker is asking for turns, at the same node
//! ([`ready`]) or at another ([`remote`]).

use super::callers::Place;
use super::classes::{self, CLASS, WORKER};
use super::deploy::SEND_SCOPE;
use super::mutants::Mutant;
use super::rows::*;
use super::script::{Output, Ran};
use super::{commit, finish, inbox, load, post, ready, remote, shared_read};
use crate::api::*;
use futures::future::{Either, join_all, select};
use guest::settings::scopes_for;
use sdk::prelude::*;
use service_support_common::inner::{self, as_own};
use std::pin::pin;
use std::time::Duration;

pub static QUEUE: Row<Span> = Row::new("queue");
/// The keys in the queue, by position.
pub static QUEUED: Table<u64, String> = Table::new("queued");
/// The position of each key in the queue.
pub static POSITIONS: Table<String, u64> = Table::new("positions");

/// The time that `Take` sets aside before the call's deadline for reserving turns.
const RESERVE_TIME: Duration = Duration::from_secs(1);
/// How long a caller expects the worker to commit through this node, before it watches the actor's rows.
const COMMIT_WAIT: Duration = Duration::from_millis(20);

/// Stores a call's message through `caller`, and passes its turn to a worker if one is free (P42).
pub async fn call(caller: &Cx, cx: &Cx, loaded: &Loaded, request: PostRequest, place: &mut Place) -> Result<Posted> {
    let (entity, id, class) = (request.entity.clone(), post::new_id(cx), &loaded.class);
    let is_local = ready::has_workers(cx, &class.name);
    let is_free = is_local || remote::find(caller, &class.name).await.is_some();
    let begun = is_free.then(|| BegunTurn::default().id(id.clone()).reserve_seconds(class.timeout.unsigned_abs()));
    let mut posted = post::store(caller, request.begun(begun)).await?;
    if posted.id != id && !Mutant::OfferUnstored.is_on() {
        return Ok(posted);
    }
    // The commit may have taken long, so the node that was found before it may be gone.
    if !is_local && let Some(listener) = remote::find(cx, &class.name).await {
        remote::offer(cx, listener, entity, id);
        return Ok(posted);
    }
    place.set(&posted);
    // After an error, the actor is queued when the reservation expires.
    if ready::offer(cx, &entity, Reserved { revision: id, messages: 1 }).await.unwrap_or(false) {
        posted.outcome = within(cx, COMMIT_WAIT, place.outcome()).await;
    }
    Ok(posted)
}

pub fn hand_over(tx: &mut Tx, req: HandOverRequest) -> Result<Done> {
    keep_reply_briefly(tx);
    let Some(mut record) = tx.get(&ACTOR)?.filter(|record| !record.inbox.is_empty()) else { return Ok(Done {}) };
    if record.revision == req.unused {
        record.reserved = 0;
        inbox::wake_after(tx, inbox::WAKE_AFTER)?;
    }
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
    record.revision = tx.new_id();
    let messages = inbox::turn_messages(tx, &record)?.len() as u32;
    let reserved = inbox::reserve(tx, &mut record, messages, Duration::from_secs(req.seconds.into()))?;
    record.save(tx).map(|()| reserved)
}

pub async fn take(cx: Cx, req: TakeRequest) -> Result<TakeResponse> {
    let (cx, entity) = (&fresh(&cx), class_id(&req.class));
    let loaded = shared_read::load(cx, &req.class).await?;
    let class = &loaded.class;
    if class.runtime != WORKER {
        return Err(BAD_RUNTIME.because(format!("the class {} is a script, so workers cannot run it", class.name)));
    }
    let mut wait = Duration::from_secs(req.wait.unsigned_abs().into());
    if req.context.time_ms > 0 {
        wait = wait.min(Duration::from_millis(req.context.time_ms).saturating_sub(RESERVE_TIME));
    }
    let (until, nothing) = (cx.node_context().now().plus(wait), Offered::default());
    let reserve = ReserveRequest::default().seconds(class.timeout.unsigned_abs()).state_version(req.state_version);
    let taker = (!wait.is_zero()).then(|| ready::Taker::new(cx, &req));
    if taker.is_some() {
        remote::start_listener(cx, &req.class);
    }
    loop {
        let (left, offered) = (cx.node_context().now().until(until), OfferedRequest { entity: entity.clone() });
        if let Some(taker) = taker.as_ref().filter(|_| !left.is_zero())
            && !taker.finds_stored_queue().await?
        {
            let (turns, queued) = (pin!(taker.turns()), pin!(cx.follow_for(offered, &nothing, left)));
            match select(turns, queued).await {
                Either::Left((turns, _)) => return Ok(TakeResponse { turns }),
                Either::Right((Ok(Some(_)), _)) => {}
                Either::Right((ended, _)) => return ended.map(|_| TakeResponse::default()).map_err(as_own),
            }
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
    let entity = request.entity.clone();
    ready::read_turn(cx, &entity, &cx.call(request).await?).await
}

pub async fn commit(cx: Cx, req: CommitRequest) -> Result<CommitResponse> {
    let cx = &fresh(&cx);
    if req.outcomes.iter().any(|outcome| !outcome.sends.is_empty()) {
        load::gateway(cx)?.check_scopes(&req.context.scopes, &[SEND_SCOPE.into()])?;
    }
    let loaded = classes::if_deployed(shared_read::load(cx, &req.class).await)?;
    let Some(loaded) = loaded.filter(|loaded| loaded.class.runtime == WORKER) else {
        return Ok(CommitResponse::default());
    };
    let CommitRequest { class, key, revision, state, state_version, outcomes, crash, context } = req;
    let entity = actor_id(&class, &key);
    let seconds = if ready::has_workers(cx, &class) { loaded.class.timeout.unsigned_abs() } else { 0 };
    let request = ApplyRequest::default().entity(entity.clone()).revision(revision).code(loaded.revision.clone());
    let output =
        if crash.is_empty() { Ok(Output { state, state_version, outcomes }) } else { Err(problem(CRASHED, crash)) };
    let request = request.scopes(scopes_for(&[], &context)).by_worker(true).reserve_seconds(seconds);
    let applied = finish::commit(cx, request, Ran { output, logs: vec![] }).await?;
    if let Some(next) = applied.next {
        // The reply must not wait for this, because the worker may ask for its next turn only afterwards.
        ready::offer_in_task(cx, entity, next);
    }
    Ok(CommitResponse { committed: applied.is_current })
}
