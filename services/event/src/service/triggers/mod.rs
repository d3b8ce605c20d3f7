//! The groups of triggers, whose consumer is a function or a workflow. [`crate::trigger`] describes the protocol.
//!
//! Back-off, dead letters and replay work as in any group. A trigger handles one [`batch`] at a time, and an event
//! that waits for a retry blocks its [line](super::lines), or for a workflow all others. No event is *held*, because the
//! group has only one [job](super::delivery). Batches of a single event can form a [`streak`], which is settled as one.

pub mod attempts;
pub mod batch;
pub mod leftovers;
pub mod loops;
pub mod members;
pub mod reservations;
mod streak;
pub mod transfer;

use super::groups::GroupTx;
use crate::api::ProceedRequest;
use crate::trigger::SubscribeRequest;
use sdk::prelude::*;

/// What only the groups of triggers have, by stored name.
pub static TRIGGERS: Table<String, Trigger> = Table::new("triggers");
/// The stored name of each consumer's group.
pub static SUBSCRIBERS: Table<String, String> = Table::new("subscribers");

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Trigger {
    /// The consumers, in the order in which they joined. Only the last one gets events.
    pub consumers: Vec<SubscribeRequest>,
    /// It is set if the group has no consumer, but a release is about to deploy one.
    reservation: Option<Reservation>,
    /// Whether a rollback takes or has taken its last consumer away, so that the next reservation resumes.
    is_rolled_back: bool,
    /// The stored name of the group that does its work in place of its last consumer. It must then not resume.
    successor: Option<String>,
    /// The ranges `from..to` of the events that were published before the group began, or between its consumers.
    skipped: Vec<(u64, u64)>,
    /// The work that remains after the last consumer has left or a new one has come. No event is delivered meanwhile.
    pending: Option<Pending>,
    handover: Option<Handover>,
    /// While it has no consumer, the delayed events below this serial number were waiting when the last one left.
    delayed_before: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Reservation {
    Resumes,
    /// It has added the last of the skipped ranges.
    Skips,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Pending {
    /// The unfinished events before this sequence number become dead letters, as far as there is room.
    AbandonBefore(u64),
    /// The dead letters that were made in that way return to the group, from this sequence number on.
    ResumeFrom(u64),
    /// The waiting events become free, because new code may handle them.
    EndBackOffs,
}

/// A consumer that lost the group while it may have been handling the event `seq`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Handover {
    consumer: String,
    seq: u64,
    /// Unused. Stored rows have a time here.
    reserved: Option<Time>,
}

impl Trigger {
    pub fn read(rows: &impl Read, group: &String) -> Result<Trigger> {
        Ok(rows.get_at(&TRIGGERS, group)?.unwrap_or_default())
    }

    pub fn has_pending_work(&self) -> bool {
        self.pending.is_some()
    }

    /// Returns the consumer that gets the events.
    pub fn active(&self) -> Option<&str> {
        self.consumers.last().map(|member| member.consumer.as_str())
    }

    /// Returns whether events are retried for a day although the consumer has not asked for it.
    pub fn has_long_default(&self) -> bool {
        self.consumers.last().is_some_and(|member| member.outlasts_outages() && member.settings.max_attempts == 0)
    }

    /// Returns the consumer that may get an event now, while this many wait for a retry.
    fn receiver(&self, waiting: u64) -> Option<&SubscribeRequest> {
        let may_overtake = |member: &SubscribeRequest| waiting == 0 || member.outlasts_outages();
        self.consumers.last().filter(|member| self.pending.is_none() && !member.is_conversion && may_overtake(member))
    }

    /// Returns whether the group has no consumer, but collects events for the next one.
    pub fn is_collecting(&self) -> bool {
        self.consumers.is_empty() && (self.reservation.is_some() || (self.is_rolled_back && self.successor.is_none()))
    }

    /// Returns the end of the events that must not expire unnoticed.
    pub fn wanted_before(&self) -> u64 {
        match self.pending {
            _ if self.active().is_some() || self.is_collecting() => u64::MAX,
            Some(Pending::AbandonBefore(end)) => end,
            _ => 0,
        }
    }
}

impl GroupTx<'_, '_> {
    /// Lets further abandoned events become dead letters, after some have been removed.
    pub fn use_freed_room(&mut self) -> Result<()> {
        if Trigger::read(self.tx, &self.group)?.pending.is_some() { self.proceed_at(self.tx.now()) } else { Ok(()) }
    }

    fn proceed_at(&mut self, due: Time) -> Result<()> {
        let request = self.proceed_request();
        self.tx.set_timer(&format!("proceed/{}", self.group), due, request)
    }

    fn proceed_request(&self) -> ProceedRequest {
        ProceedRequest::default().topic(self.topic.clone()).group(self.group.clone())
    }
}
