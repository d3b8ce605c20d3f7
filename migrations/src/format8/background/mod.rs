//! The background work that waits: the delivery of events, and the extension of the request ids of failed work.
//!
//! Functions and workflows fetched their events in jobs of their own, and a webhook had a job for each attempt. Their
//! topic now delivers to all three. An interrupted attempt is made again, and its request ids derive from its event as before.

#[cfg(test)]
mod tests;

use sdk::migration::{Step, Visit};
use sdk::retain::scheduler;
use sdk::{Read, Request, Result, Row, Table, Time, Tx};
use service_actor::internals::protection as actor;
use service_actor::internals::rows::FAILED_CALLS;
use service_event::TRIES_MAX;
use service_event::internals::groups::GroupTx;
use service_event::internals::names::is_trigger;
use service_event::internals::protection::{self as event, FailedEvents};
use service_event::internals::targets::TARGETED;
use service_event::internals::triggers::TRIGGERS as TRIGGER_GROUPS;
use service_event::trigger::{RENEWAL, SubscribeRequest};
use service_function::internals::FUNCTION;
use service_workflow::internals::rows::TRIGGERS;
use std::time::Duration;
use wire::endpoint::kind::Command;

pub(super) const STEPS: &[Step] = &[
    Step { name: "jobs of topics", service: "event", table: "topic", run: cancel_jobs },
    Step { name: "webhooks", service: "event", table: "hooked", run: migrate_webhooks },
    Step { name: "groups of triggers", service: "event", table: "triggers", run: migrate_groups },
    Step { name: "watchers of topics", service: "event", table: "watchers", run: |tx, _| tx.delete(&WATCHERS) },
    Step { name: "triggers of functions", service: "function", table: "function", run: migrate_function },
    Step { name: "triggers of workflows", service: "workflow", table: "triggers", run: migrate_workflow },
    Step { name: "request ids of failed events", service: "event", table: "protection_queue", run: migrate_queue },
    Step { name: "request ids of failed calls", service: "actor", table: "failed_calls", run: migrate_calls },
    Step {
        name: "request ids of failed runs",
        service: "actor",
        table: "run",
        run: |tx, _| move_timer(tx, actor::RUN),
    },
];

/// The functions and workflows that waited for a topic's next event.
static WATCHERS: Row<Vec<String>> = Row::new("watchers");
/// The events whose request ids were to be extended, by their due time.
static PROTECTION_QUEUE: Table<(i64, (String, u64)), ()> = Table::new("protection_queue");

/// The name of the job and the timer with which a function or a workflow fetched its events.
const EVENTS: &str = "events";
/// The name of the job and the timer that extended request ids.
const PROTECT: &str = "protect";
/// How long a topic keeps an event.
const EVENTS_KEPT: Duration = Duration::from_hours(7 * 24);
/// How many rows one commit moves.
const BATCH_MAX: usize = 500;

/// Cancels a job, the timer of the same name, and the timer that reports the job's failure.
fn cancel(tx: &mut Tx, name: &str) -> Result<()> {
    tx.cancel_job(name)?;
    tx.cancel_timer(name)?;
    tx.cancel_timer(&format!("~failed/{name}"))
}

fn cancel_jobs(tx: &mut Tx, _: &mut Visit) -> Result<()> {
    let posts = tx.job_names()?.into_iter().filter(|name| name.starts_with("post/"));
    posts.chain([PROTECT.into()]).try_for_each(|name| cancel(tx, &name))
}

/// Starts a job for each slot that holds an event.
fn migrate_webhooks(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let topic = tx.key().to_string();
    for group in tx.get_or_default(&TARGETED)? {
        // If the migration was interrupted, the next step may already have listed the groups of triggers here.
        if is_trigger(&group) {
            continue;
        }
        let Some(mut work) = GroupTx::on(tx, &topic, &group)? else { continue };
        // A group that was configured without `max_attempts` stored the default of that time.
        if let Some(policy) = work.queue.policy.as_mut().filter(|policy| policy.max_attempts == TRIES_MAX) {
            policy.max_attempts = 0;
            visit.changed(format!(
                "The webhook of the group {group} in the topic {topic} is retried for a day. If it should get only \
                 {TRIES_MAX} attempts, set `max_attempts` again."
            ));
        }
        work.end()?;
    }
    Ok(())
}

/// Gives each group with a consumer its target, which starts its job if it has events.
fn migrate_groups(tx: &mut Tx, _: &mut Visit) -> Result<()> {
    let topic = tx.key().to_string();
    for (group, trigger) in tx.scan(&TRIGGER_GROUPS).take(usize::MAX)? {
        if let Some(mut work) = GroupTx::on(tx, &topic, &group)?.filter(|_| trigger.active().is_some()) {
            work.set_targeted(true)?;
            work.end()?;
        }
    }
    Ok(())
}

fn migrate_function(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    cancel(tx, EVENTS)?;
    let Some(mut record) = tx.get(&FUNCTION)?.filter(|record| record.shown.reads_topic()) else { return Ok(()) };
    let mut request = service_function::internals::subscription::request(&record);
    if record.shown.consumer_group.is_empty() {
        record.shown.consumer_group = request.consumer.clone();
        // Before format 7, this field counted the failed attempts.
        request = request.is_conversion(true).failures(std::mem::take(&mut record.reserved));
        tx.put(&FUNCTION, &record)?;
    }
    subscribe(tx, visit, request, service_function::RenewRequest { name: tx.key().into() })
}

fn migrate_workflow(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    cancel(tx, EVENTS)?;
    let Some(mut triggers) = tx.get(&TRIGGERS)?.filter(|triggers| !triggers.topic.is_empty()) else { return Ok(()) };
    // Before format 8, this field said whether the workflow had joined its group.
    let is_in_group = std::mem::take(&mut triggers.reserved);
    tx.put(&TRIGGERS, &triggers)?;
    let request = service_workflow::internals::subscription::request(tx.key(), &triggers).is_conversion(!is_in_group);
    subscribe(tx, visit, request, service_workflow::RenewRequest { name: tx.key().into() })
}

/// Hands the position that a consumer has kept itself before format 7 to its group, and has it subscribe once timers run.
fn subscribe(
    tx: &mut Tx,
    visit: &mut Visit,
    request: SubscribeRequest,
    renewal: impl Request<Kind = Command>,
) -> Result<()> {
    if request.is_conversion {
        // A topic whose events have all expired is removed, and leaves no gap to report.
        if let Some(since) = tx.timer(RENEWAL)?.filter(|due| due.plus(EVENTS_KEPT) <= tx.now()) {
            visit.changed(format!(
                "The trigger {} has waited since {since}. Any events of the topic {} that are older than a week have expired.",
                request.consumer, request.topic
            ));
        }
        tx.send(request)?.or_parked();
    }
    tx.set_timer(RENEWAL, tx.now(), renewal)
}

fn migrate_queue(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let batch = tx.scan(&PROTECTION_QUEUE).take(BATCH_MAX)?;
    visit.next = (batch.len() == BATCH_MAX).then(Vec::new);
    for (key, ()) in batch {
        tx.delete_at(&PROTECTION_QUEUE, &key)?;
        scheduler::schedule::<FailedEvents>(tx, &event::work_of(&key.1), Time(key.0))?;
    }
    Ok(())
}

fn migrate_calls(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let from = visit.cursor.as_slice().try_into().map_or(0, u64::from_be_bytes);
    // A row can have a large request.
    let Some((letter, _)) = tx.scan(&FAILED_CALLS).from(&from).first()? else { return Ok(()) };
    visit.next = Some((letter + 1).to_be_bytes().into());
    move_timer(tx, letter)
}

/// Gives the scheduler the timer with which a run or the dead letter of a call had its request ids extended.
fn move_timer(tx: &mut Tx, work: u64) -> Result<()> {
    let name = format!("{PROTECT}/{work}");
    let Some(due) = tx.timer(&name)? else { return Ok(()) };
    let due = if tx.job(&name)?.is_some() { tx.now() } else { due };
    cancel(tx, &name)?;
    actor::begin(tx, work, due)
}
