//! Keeps the request ids of a failed event for as long as it can be delivered again, so that no write is repeated.
//!
//! A failure gives the event a row, and has its ids [extended](sdk::retain). An event that succeeds at once has no row.

use super::groups::{GroupTx, Open};
use super::retry::read_event;
use super::{names, upgrades};
use sdk::hex;
use sdk::prelude::*;
use sdk::retain::scheduler::{self, Extension, FailedWork, Ids};
use service_support_common::numbered::show_id;
use sha2::{Digest, Sha256};
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);
/// An extension lasts at least as long as the group's copy of the event.
const EXTENDED_FOR: Duration = DAY.saturating_mul(38);
/// An attempt that has timed out may still be writing, so each extension is repeated once after this time.
const REPEAT_AFTER: Duration = Duration::from_secs(3600);
/// How many rows the command of an upgrade examines.
const UPGRADED_MAX: usize = 500;

/// A group's stored name and a sequence number.
type EventKey = (String, u64);

pub static PROTECTIONS: Table<EventKey, Protection> = Table::new("protections").expiring_with_grace();

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Protection {
    /// The request id of the event's deliveries or, for a trigger, the entity of its journal.
    target: String,
    /// Until when another attempt is known to repeat no write.
    until: Time,
    /// Unused. Stored rows have a time here.
    reserved_time: Option<Time>,
    /// Whether the next extension is the repetition.
    is_repetition: bool,
    /// Unused. Stored rows have a number here.
    reserved_number: u64,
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
        let mut protection = self.tx.get_at(&PROTECTIONS, &(self.group.clone(), open.seq))?.unwrap_or_default();
        let target = if names::is_trigger(&self.group) { journal_of } else { request_id };
        protection.target = target(origin, &show_id(open.id));
        if !names::is_trigger(&self.group)
            && let Some(event) = read_event(self.tx, &self.group, open.seq)?
        {
            protection.change = super::erasures::table_of(&event.message).map(|table| (table, event.at));
        }
        // The new writes of this attempt have the usual retention until the job has run.
        let (now, usual) = (self.tx.now(), self.tx.now().plus(usual_retention(&self.group)));
        protection.until = if protection.until > now { protection.until.min(usual) } else { usual };
        self.store_protection(open.seq, protection)
    }

    /// Protects the writes of an attempt that may have stopped halfway, unless an extension is due anyway.
    pub fn protect_interrupted(&mut self, open: &Open, origin: &str) -> Result<()> {
        let is_due = scheduler::is_scheduled(self.tx, &work_of(&(self.group.clone(), open.seq)))?;
        if is_due { Ok(()) } else { self.protect(open, origin) }
    }

    /// Extends an event's request ids again, if it has had an attempt.
    pub fn renew_protection(&mut self, seq: u64) -> Result<()> {
        let protection = self.tx.get_at(&PROTECTIONS, &(self.group.clone(), seq))?;
        protection.map_or(Ok(()), |protection| self.store_protection(seq, protection))
    }

    /// Stores an event's row, and asks for an extension. An event that is waiting for one keeps its place.
    pub fn store_protection(&mut self, seq: u64, protection: Protection) -> Result<()> {
        self.queue.has_failed = true;
        enqueue(self.tx, &(self.group.clone(), seq), protection)
    }

    /// Removes an event's row, and returns it.
    pub fn take_protection(&mut self, seq: u64) -> Result<Option<Protection>> {
        let key = (self.group.clone(), seq);
        let Some(protection) = self.tx.get_at(&PROTECTIONS, &key)? else { return Ok(None) };
        self.tx.delete_at(&PROTECTIONS, &key)?;
        scheduler::cancel::<FailedEvents>(self.tx, &work_of(&key)).map(|()| Some(protection))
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
            enqueue(tx, &key, protection)?;
        }
    }
    Ok(())
}

fn enqueue(tx: &mut Tx, key: &EventKey, protection: Protection) -> Result<()> {
    store(tx, key, &Protection { is_repetition: false, ..protection })?;
    scheduler::schedule::<FailedEvents>(tx, &work_of(key), tx.now())
}

fn store(tx: &mut Tx, key: &EventKey, protection: &Protection) -> Result<()> {
    tx.put_at_until(&PROTECTIONS, key, protection, tx.now().plus(EXTENDED_FOR))
}

/// Returns the name by which the scheduler knows an event.
pub fn work_of((group, seq): &EventKey) -> String {
    format!("{seq}/{group}")
}

/// Returns the row of the event with this name, unless it has expired or was deleted with its group.
fn read(tx: &Tx, work: &str) -> Result<Option<(EventKey, Protection)>> {
    let Some((Ok(seq), group)) = work.split_once('/').map(|(seq, group)| (seq.parse(), group)) else { return Ok(None) };
    let key = (group.to_string(), seq);
    Ok(tx.get_at(&PROTECTIONS, &key)?.map(|protection| (key, protection)))
}

#[derive(Clone, Default)]
pub struct FailedEvents;

impl FailedWork for FailedEvents {
    const SERVICE: &'static str = "event";
    const EXTENDED_FOR: Duration = EXTENDED_FOR;

    fn ids(tx: &Tx, work: &str) -> Result<Option<Ids>> {
        let Some(((group, _), Protection { target, change, .. })) = read(tx, work)? else { return Ok(None) };
        if names::is_trigger(&group) {
            return Ok(Some(Ids { entities: vec![("function".into(), target)], ..Ids::default() }));
        }
        let has_new_input = change.map_or(Ok(false), |(table, at)| upgrades::has_followed(tx, &table, at))?;
        // A worker's refusals stay too, because any of its other writes may be a fallback.
        Ok(Some(Ids { prefixes: vec![target], has_new_input, ..Ids::default() }))
    }

    fn record(tx: &mut Tx, work: &str, extension: Extension) -> Result<Option<Duration>> {
        let Some((key, mut protection)) = read(tx, work)? else { return Ok(None) };
        if extension.is_used && protection.until > tx.now() {
            protection.until = extension.until;
        }
        let was_repetition = std::mem::replace(&mut protection.is_repetition, true);
        store(tx, &key, &protection)?;
        Ok((!was_repetition).then_some(REPEAT_AFTER))
    }
}
