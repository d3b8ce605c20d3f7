//! Adds messages to an inbox, and chooses their *runner*, which runs the actor's code on them.
//!
//! The choice depends on the first waiting message. If a caller waits for its result, the handler of that call is the
//! runner. A workflow's step handles its own report, and any other message gets a job. If the actor's class has workers,
//! the actor is queued for them instead. While the inbox is not empty, a timer is set that starts a job if the runner is
//! lost (P36).

use super::mutants::Mutant;
use super::rows::*;
use crate::api::*;
use sdk::prelude::*;
use sdk::{JobState, Retry};
use std::time::Duration;

/// Callers are refused while this many messages wait.
pub const CALLERS_WAITING_MAX: u32 = 1000;
/// Other actors' messages become dead letters while this many wait. Refusing them would hold up the messages of all
/// other actors in the sender's group.
pub const WAITING_MAX: u32 = 10_000;
/// How many messages one outside message or timer may cause in total.
pub const CHAIN_MESSAGES_MAX: u32 = 100_000;
/// How long messages may wait before a job is started to handle them, in case their runner was lost.
pub const WAKE_AFTER: Duration = Duration::from_secs(2);
const WAKE_AFTER_MAX: Duration = Duration::from_secs(300);
/// The size limit for the batch of messages that one turn handles.
const TURN_BYTES_MAX: usize = 256 << 10;
/// Actors whose reservations expire together are queued again at random times within this many milliseconds. Otherwise
/// a message that crashes a worker would be handed out with the same other actors each time, and their messages would
/// become dead letters too.
const SPREAD_MS: u64 = 2000;
/// How long a turn waits in memory for a worker, and how long a worker is expected back after its `Take` has ended.
pub const PICKUP: Duration = Duration::from_millis(50);
const WAKE: &str = "wake";
const RUN: &str = "run";
const RUN_RETRIES_MS: [u64; 5] = [50, 150, 400, 800, 1600];

pub fn new_chain() -> Chain {
    Chain { depth: 0, budget: CHAIN_MESSAGES_MAX }
}

pub fn deliver(tx: &mut Tx, req: DeliverRequest) -> Result<Done> {
    let (mut record, message) = (Record::open(tx)?, req.message.id(tx.new_id()));
    if record.inbox.len() < WAITING_MAX {
        push(tx, &mut record, Queued::default().message(message).chain(req.chain))?;
    } else {
        add_dead_letter(tx, &mut record, message, problem(INBOX_FULL, format!("{WAITING_MAX} messages were waiting")))?;
    }
    record.save(tx).map(|()| Done {})
}

pub fn ring(tx: &mut Tx, req: RingRequest) -> Result<Done> {
    let Some(timer) = tx.get_at(&TIMERS, &req.name)? else { return Ok(Done {}) };
    let mut record = Record::open(tx)?;
    tx.delete_at(&TIMERS, &req.name)?;
    record.timers -= 1;
    push(tx, &mut record, timer.queued)?;
    record.save(tx).map(|()| Done {})
}

/// Appends a message and returns its position. The caller must save the record.
pub fn push(tx: &mut Tx, record: &mut Record, queued: Queued) -> Result<u64> {
    push_with_runner(tx, record, queued, false)
}

/// Like [`push`]. With `continues`, the sender runs the next turn if its message is the only one.
pub fn push_with_runner(tx: &mut Tx, record: &mut Record, mut queued: Queued, continues: bool) -> Result<u64> {
    if queued.trace.is_empty() {
        queued.trace = sdk::trace::save();
    }
    if Mutant::Overtake.is_on() && record.inbox.len() > 1 && queued.keep_seconds == 0 {
        let last = record.inbox.end - 1;
        if let Some(overtaken) = tx.get_at(&INBOX, &last)?.filter(|last| last.keep_seconds == 0) {
            tx.put_at(&INBOX, &last, &std::mem::replace(&mut queued, overtaken))?;
            record.revision = tx.new_id();
        }
    }
    let position = record.inbox.push();
    tx.put_at(&INBOX, &position, &queued)?;
    if record.inbox.len() == 1 {
        schedule(tx, record, continues)?;
    }
    Ok(position)
}

pub fn add_dead_letter(tx: &mut Tx, record: &mut Record, message: Message, error: Problem) -> Result<()> {
    store_dead_letter(tx, record, DeadLetter::default().message(message).error(error))
}

/// Gives a dead letter its id and time, and stores it. The caller must save the record.
pub fn store_dead_letter(tx: &mut Tx, record: &mut Record, letter: DeadLetter) -> Result<()> {
    // Callers see these ids, so a restore must not cause one to be reused. `history()` exceeds all ids from before the
    // last restore.
    record.last_dead_letter = record.last_dead_letter.max(tx.history()?.unsigned_abs()) + 1;
    record.dead_letters += 1;
    let letter = DeadLetter { id: record.last_dead_letter as i64, time: tx.now(), ..letter };
    tx.put_at(&DEAD_LETTERS, &record.last_dead_letter, &letter)
}

/// Decides who runs the actor's next turn: a worker, the waiting caller or a job. `continues` says that the job which
/// has sent this command will run it.
pub fn schedule(tx: &mut Tx, record: &mut Record, continues: bool) -> Result<()> {
    record.wakes = 0;
    let Some(first) = tx.get_at(&INBOX, &record.inbox.first)? else { return stop(tx) };
    wake_after(tx, WAKE_AFTER)?;
    if record.has_workers {
        offer(tx)
    } else if continues {
        Ok(())
    } else if first.keep_seconds > 0 {
        cancel_job(tx)
    } else {
        start_job(tx)
    }
}

/// Cancels the timer and the job that would run the actor's next turn.
pub fn stop(tx: &mut Tx) -> Result<()> {
    tx.cancel_timer(WAKE)?;
    cancel_job(tx)
}

pub fn wake(tx: &mut Tx, _: WakeRequest) -> Result<Done> {
    keep_reply_briefly(tx);
    let Some(mut record) = tx.get(&ACTOR)?.filter(|record| !record.inbox.is_empty()) else { return Ok(Done {}) };
    if !Mutant::NeverWake.is_on() && !has_job(tx.job(RUN)?) {
        start_job(tx)?;
    }
    // Back off, because many actors may be waiting for workers that are not running.
    wake_after(tx, (WAKE_AFTER * (1 << record.wakes.min(8))).min(WAKE_AFTER_MAX))?;
    record.wakes = record.wakes.saturating_add(1);
    record.save(tx).map(|()| Done {})
}

pub fn wake_after(tx: &mut Tx, wait: Duration) -> Result<()> {
    tx.set_timer(WAKE, tx.now().plus(wait), WakeRequest { entity: tx.key().into() })
}

/// Returns how long a turn is reserved if it has yet to find its worker.
pub fn reservation(seconds: u32) -> Duration {
    Duration::from_secs(seconds.into()) + PICKUP
}

/// Reserves a turn of `messages` under the record's revision, and sets the timer that follows up on its expiry.
pub fn reserve(tx: &mut Tx, record: &mut Record, messages: u32, time: Duration) -> Result<Reserved> {
    (record.reserved, record.reserved_until, record.wakes) = (messages, tx.now().plus(time), 0);
    if messages == 0 {
        stop(tx)?;
    } else {
        let spread = Duration::from_millis(tx.random() % SPREAD_MS);
        wake_after(tx, time + spread)?;
    }
    Ok(Reserved { revision: record.revision.clone(), messages })
}

/// Adds the actor to the queue of its class's workers.
pub fn offer(tx: &mut Tx) -> Result<()> {
    let (class, key) = split(tx.key());
    let offer = OfferRequest { entity: class_id(class), key: key.into() };
    tx.send(offer)?.or_parked();
    cancel_job(tx)
}

fn start_job(tx: &mut Tx) -> Result<()> {
    let request = RunRequest { entity: tx.key().into() };
    tx.start(RUN, request, Retry::after(&RUN_RETRIES_MS.map(Duration::from_millis))).map(drop)
}

pub fn cancel_job(tx: &mut Tx) -> Result<()> {
    if tx.job(RUN)?.is_some() { tx.cancel_job(RUN) } else { Ok(()) }
}

fn has_job(state: Option<JobState>) -> bool {
    matches!(state, Some(JobState::Waiting | JobState::Running))
}

/// Returns the first waiting messages, up to the limits of one turn.
pub fn first_messages(rows: &impl Read, record: &Record, limit: usize) -> Result<Vec<Queued>> {
    let Span { first, end } = &record.inbox;
    // A lookup is much cheaper than a scan.
    if record.inbox.len() == 1 {
        return Ok(rows.get_at(&INBOX, first)?.into_iter().collect());
    }
    let found = rows.scan(&INBOX).from(first).before(end).within(TURN_BYTES_MAX).take(limit)?;
    Ok(found.into_iter().map(|(_, queued)| queued).collect())
}

pub fn turn_messages(rows: &impl Read, record: &Record) -> Result<Vec<Queued>> {
    first_messages(rows, record, if record.inbox.first < record.alone_before { 1 } else { TURN_MESSAGES_MAX })
}

pub fn read_turn(view: &View, req: ReadTurnRequest) -> Result<NextTurn> {
    let record = view.get_or_default(&ACTOR)?;
    if record.inbox.is_empty() != req.if_idle && !(req.if_idle && Mutant::RunAheadOfInbox.is_on()) {
        return Ok(NextTurn::default());
    }
    let (class, key) = split(view.key());
    let waiting = if req.if_idle { vec![] } else { turn_messages(view, &record)? };
    let (messages, mut traces): (_, Vec<_>) = waiting.into_iter().map(|queued| (queued.message, queued.trace)).unzip();
    if traces.iter().all(String::is_empty) {
        traces.clear();
    }
    let turn = Turn {
        class: class.into(),
        key: key.into(),
        messages,
        revision: record.revision,
        state: view.get_or_default(&STATE)?,
        state_version: record.state_version,
        attempt: record.crashes + 1,
    };
    Ok(NextTurn { turn, code: record.code, traces, now: None })
}

pub fn progress(view: &View, req: AwaitRequest) -> Result<Progress> {
    let record = view.get_or_default(&ACTOR)?;
    // The inbox is read first, because looking up a result that does not exist yet would miss the row cache. A
    // replayed dead letter has the same id, but no caller.
    if req.position >= record.inbox.first
        && view
            .get_at(&INBOX, &req.position)?
            .is_some_and(|queued| queued.message.id == req.id && queued.keep_seconds > 0)
    {
        let is_next = record.inbox.first == req.position && !record.has_workers && !has_job(view.job(RUN)?);
        return Ok(Progress::default().is_next(is_next));
    }
    let Some(outcome) = view.get_at(&RESULTS, &req.id)? else {
        return Err(ACTOR_DELETED.because("the actor was deleted before it handled the message"));
    };
    Ok(Progress::default().outcome(Some(outcome)).handled_before(record.inbox.first))
}
