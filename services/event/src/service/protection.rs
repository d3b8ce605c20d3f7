//! Keeps the request ids of a failed event for as long as it can be delivered again, so that no write is repeated.
//!
//! A failure gives the event a row and a place in the topic's queue, from which one job [extends](sdk::retain) the ids
//! in batches. An event that succeeds at once has neither.

use super::groups::{GroupTx, Open};
use super::retry::read_event;
use super::{names, upgrades};
use crate::api::*;
use sdk::prelude::*;
use sdk::retain::RetainRequest;
use sdk::{JobState, Retry, hex};
use service_support_common::numbered::show_id;
use sha2::{Digest, Sha256};
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);
/// An extension lasts at least as long as the group's copy of the event.
const EXTENDED_FOR: Duration = DAY.saturating_mul(38);
/// An attempt that has timed out may still be writing, so each extension is repeated once after this time.
const REPEAT_AFTER: Duration = Duration::from_secs(3600);
/// The delay after the job has failed.
const RETRY_AFTER: Duration = Duration::from_secs(10);
/// How many rows the command of an upgrade examines.
const UPGRADED_MAX: usize = 500;
/// The name of the job, and of the timer that starts it.
const JOB: &str = "protect";

/// A group's stored name and a sequence number.
type EventKey = (String, u64);

pub static PROTECTIONS: Table<EventKey, Protection> = Table::new("protections").expiring_with_grace();
/// The events that wait for the job, by [`Protection::due`].
pub static PROTECTION_QUEUE: Table<(i64, EventKey), ()> = Table::new("protection_queue");

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Protection {
    /// See [`ProtectedEvent::target`].
    target: String,
    /// Until when another attempt is known to repeat no write.
    until: Time,
    /// When the next extension is due, and whether it is the repetition.
    due: Option<Time>,
    is_repetition: bool,
    /// A random number that changes whenever an extension is asked for.
    revision: u64,
    /// The table and the time of a change event that a worker has had, whose form an [upgrade](upgrades) can change.
    change: Option<(String, Time)>,
}

/// Returns the request id that every delivery of an event to a group carries.
pub fn request_id(group: &str, event_id: &str) -> String {
    format!("event-{}", hex(&Sha256::digest(format!("{event_id} {group}"))[..16]))
}

/// Returns the entity in which the `function` service keeps the journal of an event. Every release derives it alike.
fn journal_of(origin: &str, event_id: &str) -> String {
    let origin = names::shown(origin);
    let label = format!("function:{}", origin.strip_prefix("function:").unwrap_or(&origin));
    let named = serde_json::json!([label, format!("event {event_id}")]);
    format!("invocation:{}", hex(&Sha256::digest(named.to_string())))
}

/// Returns how long the request ids of a group's consumer last if they are not extended.
fn usual_retention(group: &str) -> Duration {
    if names::is_trigger(group) { 7 * DAY } else { DAY }
}

/// The trigger of a workflow only starts a run, which is recognised by its id.
fn starts_runs(group: &str) -> bool {
    group.starts_with(&names::of_trigger("workflow:"))
}

impl GroupTx<'_, '_> {
    /// Protects the writes of an attempt that has ended without success. `origin` is the group that first had the event.
    pub fn protect(&mut self, open: &Open, origin: &str) -> Result<()> {
        if self.queue.webhook.is_some() || starts_runs(&self.group) {
            return Ok(());
        }
        let mut protection = self.take_protection(open.seq)?.unwrap_or_default();
        let target = if names::is_trigger(&self.group) { journal_of } else { request_id };
        protection.target = target(origin, &show_id(open.id));
        if !names::is_trigger(&self.group)
            && let Some(event) = read_event(self.tx, &self.group, open.seq)?
        {
            protection.change = upgrades::table_of(&event.message).map(|table| (table, event.at));
        }
        // The new writes of this attempt have the usual retention until the job has run.
        let (now, usual) = (self.tx.now(), self.tx.now().plus(usual_retention(&self.group)));
        protection.until = if protection.until > now { protection.until.min(usual) } else { usual };
        self.store_protection(open.seq, protection)
    }

    /// Protects the writes of an attempt that may have stopped halfway, unless an extension is due anyway.
    pub fn protect_interrupted(&mut self, open: &Open, origin: &str) -> Result<()> {
        let known = self.tx.get_at(&PROTECTIONS, &(self.group.clone(), open.seq))?;
        if known.is_some_and(|protection| protection.due.is_some()) { Ok(()) } else { self.protect(open, origin) }
    }

    /// Extends an event's request ids again, if it has had an attempt.
    pub fn renew_protection(&mut self, seq: u64) -> Result<()> {
        self.take_protection(seq)?.map_or(Ok(()), |protection| self.store_protection(seq, protection))
    }

    /// Stores an event's row, and asks for an extension. An event that is waiting for one keeps its place.
    pub fn store_protection(&mut self, seq: u64, protection: Protection) -> Result<()> {
        self.queue.has_failed = true;
        enqueue(self.tx, (self.group.clone(), seq), protection)?;
        start_next_job(self.tx)
    }

    /// Removes an event's row, and returns it.
    pub fn take_protection(&mut self, seq: u64) -> Result<Option<Protection>> {
        let key = (self.group.clone(), seq);
        let Some(protection) = self.tx.get_at(&PROTECTIONS, &key)? else { return Ok(None) };
        remove(self.tx, &key, &protection).map(|()| Some(protection))
    }
}

/// Returns whether the replay of a dead letter may repeat the writes of its attempts.
pub fn has_lapsed(rows: &impl Read, group: &str, open: &Open, failed_at: Time) -> Result<bool> {
    Ok(match rows.get_at(&PROTECTIONS, &(group.to_string(), open.seq))? {
        Some(protection) => protection.until <= rows.now(),
        None => open.tries > 0 && !starts_runs(group) && failed_at.plus(usual_retention(group)) <= rows.now(),
    })
}

/// Asks for an extension of the events of `table` that workers have failed, because an upgrade has changed their form.
/// Beyond [`UPGRADED_MAX`] failed events, each gets that extension with its next failure or replay.
pub fn after_upgrade(tx: &mut Tx, table: &str) -> Result<()> {
    for (key, protection) in tx.scan(&PROTECTIONS).take(UPGRADED_MAX)? {
        if protection.change.as_ref().is_some_and(|(changed, _)| changed == table) {
            remove(tx, &key, &protection)?;
            enqueue(tx, key, protection)?;
        }
    }
    start_next_job(tx)
}

fn enqueue(tx: &mut Tx, key: EventKey, protection: Protection) -> Result<()> {
    let (now, revision) = (tx.now(), new_revision(tx));
    let due = Some(protection.due.map_or(now, |due| due.min(now)));
    store(tx, key, &Protection { due, is_repetition: false, revision, ..protection })
}

/// Returns a random number that fits a signed integer, as the numbers in requests must.
fn new_revision(tx: &mut Tx) -> u64 {
    tx.random() >> 1
}

fn store(tx: &mut Tx, key: EventKey, protection: &Protection) -> Result<()> {
    tx.put_at_until(&PROTECTIONS, &key, protection, tx.now().plus(EXTENDED_FOR))?;
    protection.due.map_or(Ok(()), |due| tx.put_at(&PROTECTION_QUEUE, &(due.0, key), &()))
}

fn remove(tx: &mut Tx, key: &EventKey, protection: &Protection) -> Result<()> {
    tx.delete_at(&PROTECTIONS, key)?;
    protection.due.map_or(Ok(()), |due| tx.delete_at(&PROTECTION_QUEUE, &(due.0, key.clone())))
}

fn begin_at(tx: &mut Tx, due: Time) -> Result<()> {
    tx.set_timer(JOB, due, BeginProtectingRequest::default().topic(tx.key().into()))
}

pub fn begin(tx: &mut Tx, req: BeginProtectingRequest) -> Result<LeaveResponse> {
    if !req.why.is_empty() {
        tx.cancel_job(JOB)?;
        begin_at(tx, tx.now().plus(RETRY_AFTER))?;
    } else {
        start_next_job(tx)?;
    }
    Ok(LeaveResponse {})
}

/// Starts the job, or sets its timer if nothing is due. A running job does this itself when it ends.
fn start_next_job(tx: &mut Tx) -> Result<()> {
    if matches!(tx.job(JOB)?, Some(JobState::Waiting | JobState::Running)) {
        return Ok(());
    }
    let (now, mut events) = (tx.now().max(tx.fired().unwrap_or_default()), vec![]);
    let waiting = tx.scan(&PROTECTION_QUEUE).take(JOB_EVENTS_MAX)?;
    for ((due, key), ()) in waiting.into_iter().take_while(|((due, _), ())| *due <= now.0) {
        match tx.get_at(&PROTECTIONS, &key)?.filter(|protection| protection.due == Some(Time(due))) {
            Some(Protection { target, revision, change, .. }) => {
                let is_upgraded = change.map_or(Ok(false), |(table, at)| upgrades::has_followed(tx, &table, at))?;
                events.push(ProtectedEvent { group: key.0, seq: key.1, target, revision, is_upgraded });
            }
            // The row has expired, or was deleted with its group.
            None => tx.delete_at(&PROTECTION_QUEUE, &(due, key))?,
        }
    }
    tx.cancel_timer(JOB)?;
    if events.is_empty() {
        return tx.scan(&PROTECTION_QUEUE).first()?.map_or(Ok(()), |((due, _), ())| begin_at(tx, Time(due)));
    }
    let failed = BeginProtectingRequest::default().topic(tx.key().into());
    tx.start(JOB, ProtectRequest { topic: failed.topic.clone(), events }, Retry::never())?.if_failed(failed)
}

pub async fn run(job: Job, ProtectRequest { topic, events }: ProtectRequest) -> Result<()> {
    let mut request = RetainRequest::lasting(job.node_context().now(), EXTENDED_FOR);
    let mut upgraded = RetainRequest { has_new_input: true, ..request.clone() };
    for event in &events {
        match names::is_trigger(&event.group) {
            true => request.entities.push(("function".into(), event.target.clone())),
            // A worker's refusals stay too, because any of its other writes may be a fallback.
            false if event.is_upgraded => upgraded.prefixes.push(event.target.clone()),
            false => request.prefixes.push(event.target.clone()),
        }
    }
    let (until, mut used) = (request.until, vec![]);
    for request in [upgraded, request].into_iter().filter(|it| !it.prefixes.is_empty() || !it.entities.is_empty()) {
        used.extend(job.call(request).await?);
    }
    job.call(EndProtectingRequest { topic, events, used, until }).await.map(drop)
}

pub fn end(tx: &mut Tx, req: EndProtectingRequest) -> Result<LeaveResponse> {
    let now = tx.now();
    // Running this command twice does no harm.
    tx.keep_reply_until(now.plus(RETRY_AFTER));
    for ProtectedEvent { group, seq, target, revision, .. } in req.events {
        let (is_extended, key) = (names::is_trigger(&group) || req.used.contains(&target), (group, seq));
        let Some(mut protection) = tx.get_at(&PROTECTIONS, &key)?.filter(|row| row.revision == revision) else {
            continue;
        };
        remove(tx, &key, &protection)?;
        if is_extended && protection.until > now {
            protection.until = req.until;
        }
        let due = (!protection.is_repetition).then(|| now.plus(REPEAT_AFTER));
        let revision = new_revision(tx);
        store(tx, key, &Protection { due, is_repetition: true, revision, ..protection })?;
    }
    tx.cancel_job(JOB)?;
    start_next_job(tx).map(|()| LeaveResponse {})
}
