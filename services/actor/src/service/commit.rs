//! The command that commits a turn (P33).
//!
//! A turn reports only the state after its last message. If the turn crashed or broke a limit, it is not known which
//! message was at fault, so each of its messages is run again in a separate turn.

use super::inbox::{self, new_chain};
use super::mutants::Mutant;
use super::rows::*;
use super::{calls, clear, events, refusal_options, workflow_engine};
use crate::api::*;
use sdk::prelude::*;
use sdk::trace;
use std::time::Duration;

/// A message becomes a dead letter after it has crashed this many turns in which it was the only message.
const CRASHES_MAX: u32 = 3;
pub const CHAIN_DEPTH_MAX: u32 = 1000;
const CALLS_MAX: u32 = 1000;
const ROWS_MAX: u32 = 1_000_000;
/// A timer with at least this delay starts a new [`Chain`] of messages, with fresh limits. An actor can therefore
/// repeat work for ever, but not in a tight loop.
const NEW_CHAIN_SECONDS: f64 = 1.0;
/// When an actor sends exactly one message to itself, each other message that it sends may cause at most this many
/// further messages. The message to itself gets the rest of the [`Chain`]'s budget.
const SIDE_BUDGET: u32 = 250;
/// The method that decides who may watch. It has no effects.
pub const WATCH: &str = "watch";

pub fn apply(tx: &mut Tx, mut req: ApplyRequest) -> Result<Applied> {
    keep_reply_briefly(tx);
    let Some(mut record) = tx.get(&ACTOR)?.filter(|record| !record.inbox.is_empty()) else {
        return Ok(Applied::default());
    };
    let is_stale = record.revision != req.revision;
    if is_stale && Mutant::SendWithoutCommit.is_on() {
        for outgoing in req.outcomes.iter().flat_map(|outcome| outcome.sends.clone()) {
            send(tx, outgoing, new_chain())?;
        }
    }
    if is_stale && !Mutant::CommitStaleTurn.is_on() {
        return Ok(Applied::default());
    }
    let mut messages = vec![];
    for (position, outcome) in (record.inbox.first..).zip(&req.outcomes) {
        messages.extend(tx.get_at(&INBOX, &position)?.filter(|queued| queued.message.id == outcome.id || is_stale));
    }
    if req.failure.is_none() && (messages.is_empty() || messages.len() < req.outcomes.len()) {
        return Err(
            BAD_OUTCOMES.refuse("outcomes: they must match the turn's first messages, in order and with their ids")
        );
    }
    let failure = match &req.failure {
        Some(failure) => Some((failure.clone(), if req.by_worker { record.reserved } else { req.attempted })),
        // Workflow runs skip this check, because their built-in class enforces its own limits.
        None if req.run.is_some() => None,
        None => broken_limit(tx, &record, &req, &messages)?.map(|problem| (problem, messages.len() as u32)),
    };
    let (has_outcomes, continues, reserve_seconds) = (failure.is_none(), req.continues, req.reserve_seconds);
    (record.code, record.has_workers) = (req.code.clone(), req.by_worker);
    match failure {
        Some((problem, attempted)) => fail(tx, &mut record, attempted, problem)?,
        None => {
            let run = req.run.take();
            if run.is_some() {
                workflow_engine::before_commit(tx, &messages, &mut req.outcomes)?;
            }
            let cause = messages.last().map(|queued| trace::parse(&queued.trace)).unwrap_or_default();
            succeed(tx, &mut record, req, messages)?;
            run.map_or(Ok(()), |changes| trace::with(cause, || workflow_engine::commit(tx, &mut record, changes)))?;
        }
    }
    (record.revision, record.reserved) = (tx.new_id(), 0);
    let next = if reserve_seconds > 0 && has_outcomes && !record.inbox.is_empty() {
        inbox::cancel_job(tx)?;
        let messages = inbox::turn_messages(tx, &record)?.len() as u32;
        Some(inbox::reserve(tx, &mut record, messages, inbox::reservation(reserve_seconds))?)
    } else {
        inbox::schedule(tx, &mut record, continues)?;
        None
    };
    record.save(tx)?;
    Ok(Applied { is_current: true, has_outcomes, is_idle: record.inbox.is_empty(), next })
}

/// Commits the turn of a message that is not in the inbox (P41), and returns its result or error. It does nothing if
/// the turn breaks a limit. The caller must check the revision and save the record.
pub fn apply_ahead(tx: &mut Tx, record: &mut Record, req: ApplyRequest, queued: &Queued) -> Result<Option<Outcome>> {
    let ([outcome], messages) = (req.outcomes.as_slice(), std::slice::from_ref(queued)) else { return Ok(None) };
    if outcome.id != queued.message.id || broken_limit(tx, record, &req, messages)?.is_some() {
        return Ok(None);
    }
    if has_effects(queued, outcome) {
        store_state(tx, record, &req)?;
        apply_effects(tx, record, &queued.chain, outcome, &req)?;
    }
    (record.code, record.revision, record.updated) = (req.code, tx.new_id(), tx.now());
    Ok(req.outcomes.into_iter().next().map(|outcome| for_caller(outcome.result, outcome.error)))
}

fn for_caller(result: Json, error: Option<Problem>) -> Outcome {
    Outcome::default().result(refusal_options::kept(result, error.as_ref())).error(error)
}

/// Records that a turn with `attempted` messages has failed as a whole. The caller must replace `record.revision`.
pub fn fail(tx: &mut Tx, record: &mut Record, attempted: u32, mut error: Problem) -> Result<()> {
    if attempted > 1 && error.reason != CLASS_NOT_FOUND.word {
        record.alone_before = record.inbox.first + u64::from(attempted);
        return Ok(());
    }
    if error.reason == CRASHED.word {
        record.crashes += 1;
        // This message must be alone in its next turn too, or its next crash would not be counted.
        record.alone_before = record.alone_before.max(record.inbox.first + 1);
        if record.crashes < CRASHES_MAX {
            return Ok(());
        }
        let detail = format!("the message crashed {CRASHES_MAX} turns and is now a dead letter: {}", error.detail);
        error = problem(CRASHED, detail);
    }
    for _ in 0..attempted.max(1) {
        let Some(queued) = tx.get_at(&INBOX, &record.inbox.first)? else { break };
        finish(tx, record, queued, Json::default(), Some(error.clone()))?;
    }
    Ok(())
}

fn has_effects(queued: &Queued, outcome: &Outcome) -> bool {
    (outcome.error.is_none() || Mutant::KeepFailedEffects.is_on()) && queued.message.method != WATCH
}

fn store_state(tx: &mut Tx, record: &mut Record, req: &ApplyRequest) -> Result<()> {
    record.state_version = record.state_version.max(req.state_version).max(1);
    // The states are compared as JSON text, because the order of an object's fields is part of the state.
    let (old, new) = (tx.get_or_default(&STATE)?.0.to_string(), req.state.0.to_string());
    if old != new {
        tx.put(&STATE, &req.state)?;
    }
    Ok(())
}

fn succeed(tx: &mut Tx, record: &mut Record, mut req: ApplyRequest, messages: Vec<Queued>) -> Result<()> {
    if messages.iter().zip(&req.outcomes).any(|(queued, outcome)| has_effects(queued, outcome)) {
        store_state(tx, record, &req)?;
    }
    for (queued, outcome) in messages.into_iter().zip(std::mem::take(&mut req.outcomes)) {
        if has_effects(&queued, &outcome) {
            trace::with(trace::parse(&queued.trace), || apply_effects(tx, record, &queued.chain, &outcome, &req))?;
        }
        finish(tx, record, queued, outcome.result, outcome.error)?;
    }
    Ok(())
}

/// Removes the first message from the inbox, and stores its result for its caller or its error as a dead letter.
fn finish(tx: &mut Tx, record: &mut Record, queued: Queued, result: Json, error: Option<Problem>) -> Result<()> {
    tx.delete_at(&INBOX, &record.inbox.first)?;
    (record.inbox.first, record.crashes, record.updated) = (record.inbox.first + 1, 0, tx.now());
    let Queued { message, keep_seconds, .. } = queued;
    if keep_seconds > 0 && !Mutant::ForgetResult.is_on() {
        let due = tx.now().plus(Duration::from_secs(keep_seconds.into()));
        tx.insert_at_until(&RESULTS, &message.id, &for_caller(result, error.clone()), due)?;
    }
    match error {
        Some(error) if keep_seconds == 0 || error.reason == CRASHED.word => {
            inbox::add_dead_letter(tx, record, message, error)
        }
        _ => Ok(()),
    }
}

fn apply_effects(tx: &mut Tx, record: &mut Record, chain: &Chain, outcome: &Outcome, req: &ApplyRequest) -> Result<()> {
    let (own, other) = next_links(tx.key(), chain, outcome).unwrap_or_default();
    for outgoing in &outcome.sends {
        let chain = if is_to(tx.key(), outgoing) { &own } else { &other };
        send(tx, outgoing.clone(), chain.clone())?;
    }
    for timer in &outcome.timers {
        set_timer(tx, record, timer, if continues_chain(timer) { own.clone() } else { new_chain() })?;
    }
    for call in &outcome.calls {
        let call = PendingCall {
            id: tx.new_id(),
            call: call.clone(),
            scopes: req.scopes.clone(),
            release: req.release.clone(),
            chain: other.clone(),
            trace: trace::save(),
            ..PendingCall::default()
        };
        calls::push(tx, record, call)?;
    }
    for Entry { key, value } in &outcome.rows {
        record.rows = record.rows + u32::from(!value.0.is_null()) - u32::from(tx.get_at(&ROWS, key)?.is_some());
        if value.0.is_null() { tx.delete_at(&ROWS, key)? } else { tx.put_at(&ROWS, key, value)? }
    }
    if outcome.clears_actor { clear::apply(tx, record) } else { events::append(tx, &outcome.events) }
}

fn send(tx: &mut Tx, Outgoing { class, key, method, args }: Outgoing, chain: Chain) -> Result<()> {
    let message = Message::default().method(method).args(args).sender(tx.key().into());
    tx.send(DeliverRequest { entity: actor_id(&class, &key), message, chain })?.or_parked();
    Ok(())
}

fn set_timer(tx: &mut Tx, record: &mut Record, timer: &Timer, chain: Chain) -> Result<()> {
    let id = tx.new_id();
    let name = if timer.name.is_empty() { id.clone() } else { timer.name.clone() };
    record.timers -= u32::from(tx.get_at(&TIMERS, &name)?.is_some());
    if timer.method.is_empty() {
        tx.delete_at(&TIMERS, &name)?;
        return tx.cancel_timer(&timer_name(&name));
    }
    record.timers += 1;
    let due = tx.now().plus(Duration::try_from_secs_f64(timer.seconds).unwrap_or_default());
    let message = Message::default().id(id).method(timer.method.clone()).args(timer.args.clone());
    // An actor may repeat a timer for ever, but a workflow's sleep is part of its run.
    let continues_trace = continues_chain(timer) || runs::workflow_name(split(tx.key()).0).is_some();
    let cause = if continues_trace { trace::save() } else { String::new() };
    tx.put_at(
        &TIMERS,
        &name,
        &StoredTimer { due, queued: Queued::default().message(message).chain(chain).trace(cause) },
    )?;
    tx.set_timer(&timer_name(&name), due, RingRequest { entity: tx.key().into(), name })
}

fn is_to(entity: &str, outgoing: &Outgoing) -> bool {
    split(entity) == (&outgoing.class, &outgoing.key)
}

fn continues_chain(timer: &Timer) -> bool {
    !timer.method.is_empty() && timer.seconds < NEW_CHAIN_SECONDS
}

/// Divides a message's budget (how many further messages it may cause) between the messages that it sends, so that a
/// chain is bounded however it branches. Returns one [`Chain`] for messages to the actor itself and one for all others,
/// or `None` if the chain must end.
fn next_links(entity: &str, chain: &Chain, outcome: &Outcome) -> Option<(Chain, Chain)> {
    let timers = outcome.timers.iter().filter(|timer| continues_chain(timer)).count();
    let own = timers + outcome.sends.iter().filter(|outgoing| is_to(entity, outgoing)).count();
    let all = (timers + outcome.sends.len() + outcome.calls.len()) as u32;
    if all == 0 {
        return Some(Default::default());
    }
    let left = chain.budget.checked_sub(all).filter(|_| chain.depth < CHAIN_DEPTH_MAX)?;
    let link = |budget| Chain { depth: chain.depth + 1, budget };
    // An actor that sends itself one message is looping. With only an equal share of the budget, the loop would end
    // after a few rounds.
    let share = if own == 1 { (left / all).min(SIDE_BUDGET) } else { left / all };
    Some((link(if own == 1 { left - share * (all - 1) } else { share }), link(share)))
}

/// Returns an error for the limit that the turn would exceed, if any. Limits on single fields are not checked here.
fn broken_limit(tx: &Tx, record: &Record, req: &ApplyRequest, messages: &[Queued]) -> Result<Option<Problem>> {
    let exceeded = |detail: String| Ok(Some(problem(LIMIT_EXCEEDED, detail)));
    let (mut effects, mut timers, mut calls, mut rows) = (0, record.timers, record.calls.len(), record.rows);
    let mut values = vec![&req.state];
    for (queued, outcome) in messages.iter().zip(&req.outcomes) {
        values.push(&outcome.result);
        if !has_effects(queued, outcome) {
            continue;
        }
        if next_links(tx.key(), &queued.chain, outcome).is_none() {
            let detail = format!(
                "one message or timer may cause {} messages, shared between its branches, and {CHAIN_DEPTH_MAX} in a \
                 row. Continue with a timer of a second or more",
                inbox::CHAIN_MESSAGES_MAX
            );
            return Ok(Some(problem(CHAIN_TOO_LONG, detail)));
        }
        let Outcome { sends, timers: set, calls: made, events, rows: written, .. } = outcome;
        effects += sends.len() + set.len() + made.len() + events.len() + written.len();
        calls += made.len() as u32;
        for timer in set.iter().filter(|timer| !timer.method.is_empty()) {
            timers += u32::from(tx.get_at(&TIMERS, &timer.name)?.is_none());
        }
        for row in written.iter().filter(|row| !row.value.0.is_null()) {
            rows += u32::from(rows < ROWS_MAX || tx.get_at(&ROWS, &row.key)?.is_none());
        }
        values.extend(sends.iter().map(|send| &send.args).chain(set.iter().map(|timer| &timer.args)));
        values.extend(made.iter().flat_map(|call| [&call.request, &call.context]));
        values.extend(events.iter().map(|event| &event.data).chain(written.iter().map(|row| &row.value)));
    }
    if effects > EFFECTS_MAX {
        return exceeded(format!("a message may have {EFFECTS_MAX} messages, timers, calls, events and rows in total"));
    }
    let counts = [(timers, TIMERS_MAX, "timers"), (calls, CALLS_MAX, "unfinished calls"), (rows, ROWS_MAX, "rows")];
    if let Some((_, max, what)) = counts.into_iter().find(|(count, max, _)| count > max) {
        return exceeded(format!("an actor may have {max} {what}"));
    }
    if values.into_iter().any(|value| is_too_deep(&value.0)) {
        return exceeded(format!("JSON may be nested at most {NESTING_MAX} levels deep"));
    }
    Ok(clear::check(&req.outcomes))
}
