//! The groups of triggers, whose consumer is a function or a workflow. [`crate::trigger`] describes the protocol.
//!
//! Back-off, dead letters and replay work as in any group. A trigger handles one event at a time, and an event that
//! waits for a retry blocks all others. No event is *held*, because the consumer's job already has a lease.

pub mod delivery;
pub mod members;
pub mod transfer;

use super::groups::GroupTx;
use super::watch;
use crate::trigger::SubscribeRequest;
use sdk::prelude::*;

/// What only the groups of triggers have, by stored name. This table and the next exist since format 7.
pub static TRIGGERS: Table<String, Trigger> = Table::new("triggers");
/// The stored name of each consumer's group.
pub static SUBSCRIBERS: Table<String, String> = Table::new("subscribers");

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Trigger {
    /// The consumers, in the order in which they joined. Only the last one gets events.
    pub consumers: Vec<SubscribeRequest>,
    /// Whether the group has no consumer, but collects events for the next one.
    pub is_reserved: bool,
    /// The ranges `from..to` of the events that were published before the group began, or between its consumers.
    skipped: Vec<(u64, u64)>,
    /// The work that remains after the last consumer has left or a new one has come. No event is delivered meanwhile.
    pending: Option<Pending>,
    handover: Option<Handover>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Pending {
    /// The unfinished events before this sequence number become dead letters.
    AbandonBefore(u64),
    /// The dead letters that were made in that way return to the group, from this sequence number on.
    ResumeFrom(u64),
}

/// A consumer that lost the group while it may have been handling the event `seq`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Handover {
    consumer: String,
    seq: u64,
    /// Its successor waits until it reports that it is idle, or until this time.
    until: Option<Time>,
}

impl Trigger {
    pub fn read(rows: &impl Read, group: &String) -> Result<Trigger> {
        Ok(rows.get_at(&TRIGGERS, group)?.unwrap_or_default())
    }

    /// Returns the consumer that gets the events.
    pub fn active(&self) -> Option<&str> {
        self.consumers.last().map(|member| member.consumer.as_str())
    }

    fn delivers_to(&self, consumer: &str) -> bool {
        let is_handed_over = self.handover.as_ref().is_none_or(|handover| handover.until.is_none());
        self.active() == Some(consumer) && self.pending.is_none() && is_handed_over
    }

    /// Returns the end of the events that must not expire unnoticed. A group that has no consumer wants no new events.
    pub fn wanted_before(&self) -> u64 {
        match self.pending {
            _ if self.active().is_some() || self.is_reserved => u64::MAX,
            Some(Pending::AbandonBefore(end)) => end,
            _ => 0,
        }
    }
}

impl GroupTx<'_, '_> {
    pub fn wake_trigger(&mut self) -> Result<()> {
        let trigger = Trigger::read(self.tx, &self.group)?;
        trigger.active().map_or(Ok(()), |consumer| watch::wake(self.tx, watch::watcher_of(consumer)))
    }
}
