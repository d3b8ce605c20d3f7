//! Delivers the events of the groups that have a *target*: a [webhook](super::webhook), or the function or workflow of a
//! [trigger](super::triggers).
//!
//! Each [`Slot`] that has events has a [`job`]. It reads attempts with `Peek`, passes their events to the target, and
//! records the results with `Settle`. Back-off and dead letters then work as in any group.

pub mod job;

use super::groups::GroupTx;
use super::targets::{TARGETED, wake};
use super::{names, triggers, webhook};
use crate::api::{LeaveResponse, ProceedRequest};
use crate::delivery::*;
use sdk::prelude::*;
use sdk::{JobState, Retry, trace};
use std::time::Duration;

/// The waits of a job whose target could not be reached or started, which uses up no attempt of the event. Another job
/// follows after the last.
const JOB_WAITS: [Duration; 20] = [Duration::from_secs(3); 20];
/// Only the node's router retries the job's commands, so their stored replies can expire sooner than usual.
const REPLY_KEPT: Duration = Duration::from_secs(60);

impl Slot {
    fn of(stored_group: &str, name: &str) -> Slot {
        Slot { group: names::shown(stored_group), name: name.into() }
    }

    fn is_of_trigger(&self) -> bool {
        self.name.is_empty()
    }

    pub(crate) fn stored_group(&self) -> String {
        if self.is_of_trigger() { names::of_trigger(&self.group) } else { self.group.clone() }
    }

    fn job_name(&self) -> String {
        format!("deliver/{}/{}", self.name, self.group)
    }

    fn has_job(&self, tx: &Tx) -> Result<bool> {
        Ok(matches!(tx.job(&self.job_name())?, Some(JobState::Waiting | JobState::Running)))
    }
}

/// Makes the topic's targets look for new events, and returns whether it has any. Timers do the work, so that publishing
/// stays cheap.
pub fn wake_all(tx: &mut Tx) -> Result<bool> {
    let Some(groups) = tx.get(&TARGETED)? else { return Ok(false) };
    for group in groups {
        // A job looks for events when it ends.
        if !(names::is_trigger(&group) && Slot::of(&group, "").has_job(tx)?) {
            wake(tx, group)?;
        }
    }
    Ok(true)
}

pub fn dispatch(tx: &mut Tx, req: DispatchRequest) -> Result<LeaveResponse> {
    GroupTx::on(tx, &req.topic, &req.group)?.map(GroupTx::end).transpose()?;
    Ok(LeaveResponse {})
}

pub fn peek(view: &View, PeekRequest { topic, slot, handled }: PeekRequest) -> Result<PeekResponse> {
    if !slot.is_of_trigger() {
        return Ok(PeekResponse { post: webhook::request::next(view, &topic, &slot)?, deliveries: vec![] });
    }
    let deliveries = triggers::attempts::next(view, &topic, &slot.stored_group(), handled)?;
    Ok(PeekResponse { deliveries, post: None })
}

pub fn settle(tx: &mut Tx, SettleRequest { topic, slot, results }: SettleRequest) -> Result<LeaveResponse> {
    tx.keep_reply_until(tx.now().plus(REPLY_KEPT));
    let Some(mut work) = GroupTx::on(tx, &topic, &slot.stored_group())? else { return Ok(LeaveResponse {}) };
    for AttemptResult { attempt, report } in results {
        work.progress.gap &= !(attempt.gap && report.is_some());
        match report {
            report if slot.is_of_trigger() => work.settle_trigger(&attempt, report)?,
            Some(report) => work.settle_post(&slot.name, &attempt, report)?,
            None => {}
        }
    }
    work.end().map(|_| LeaveResponse {})
}

pub fn end(tx: &mut Tx, EndDeliveryRequest { topic, slot, .. }: EndDeliveryRequest) -> Result<LeaveResponse> {
    tx.keep_reply_until(tx.now().plus(REPLY_KEPT));
    tx.cancel_job(&slot.job_name())?;
    // The events of a removed consumer have waited for the end of its last attempt.
    if slot.is_of_trigger() && triggers::Trigger::read(tx, &slot.stored_group())?.has_pending_work() {
        return triggers::members::proceed(tx, ProceedRequest::default().topic(topic).group(slot.stored_group()));
    }
    dispatch(tx, DispatchRequest { topic, group: slot.stored_group() })
}

impl GroupTx<'_, '_> {
    /// Starts a job for each slot that has an event and no job.
    pub fn dispatch(&mut self) -> Result<()> {
        let ready = if names::is_trigger(&self.group) { self.prepare_trigger()? } else { self.fill_slots()? };
        for slot in ready.iter().map(|name| Slot::of(&self.group, name)) {
            if slot.has_job(self.tx)? {
                continue;
            }
            let (topic, name) = (self.topic.clone(), slot.job_name());
            let end = EndDeliveryRequest { topic: topic.clone(), slot: slot.clone(), why: String::new() };
            // Each event continues its own trace.
            trace::with(trace::NONE, || {
                self.tx.start(&name, DeliverRequest { topic, slot }, Retry::after(&JOB_WAITS))?.if_failed(end)
            })?;
        }
        Ok(())
    }

    /// Records whether the group has a target.
    pub fn set_targeted(&mut self, has_target: bool) -> Result<()> {
        let mut groups = self.tx.get_or_default(&TARGETED)?;
        if groups.contains(&self.group) == has_target {
            return Ok(());
        }
        groups.retain(|group| *group != self.group);
        groups.extend(has_target.then(|| self.group.clone()));
        if groups.is_empty() { self.tx.delete(&TARGETED) } else { self.tx.put(&TARGETED, &groups) }
    }

    /// Returns whether the group's trigger may be handling an event now.
    pub fn is_trigger_running(&self) -> Result<bool> {
        Ok(matches!(self.tx.job(&Slot::of(&self.group, "").job_name())?, Some(JobState::Running)))
    }

    /// Returns whether the group's trigger has a job, which may have handled events without settling them.
    pub fn has_trigger_job(&self) -> Result<bool> {
        Slot::of(&self.group, "").has_job(self.tx)
    }

    /// Ends the wait of a trigger's job for a consumer that no longer reads the topic.
    pub fn wake_trigger(&mut self) -> Result<()> {
        self.tx.wake_job(&Slot::of(&self.group, "").job_name())
    }
}
