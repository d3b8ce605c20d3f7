//! The work that is pending in the groups that this node leads, for metrics.

use super::{PAGE, System};
use crate::rows::{Committed, engine_error};
use crate::shard::{ParkedFilter, ScanLimit, find_parked, next_timer, pending_channels};
use sdk::runtime::Rows;
use sdk::{Error, Time};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::GroupId;

/// The pending work of one service.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Backlog {
    /// The number of messages in its outboxes.
    pub messages: u64,
    /// How long the oldest outbox message has waited.
    pub message_age: Duration,
    /// How late the most overdue timer is.
    pub timer_delay: Duration,
    /// The number of its parked messages, counted up to 100 in each group.
    pub parked: u64,
}

impl Backlog {
    fn add_group(&mut self, rows: &dyn Rows, group: GroupId, service: &str, now: Time) -> Result<(), Error> {
        for (_, waiting, oldest) in pending_channels(rows, service)? {
            self.messages += waiting;
            self.message_age = self.message_age.max(oldest.until(now));
        }
        if let Some(due_ns) = next_timer(rows, service)? {
            self.timer_delay = self.timer_delay.max(wire::Rfc3339(due_ns).until(now));
        }
        let limit = ScanLimit { rows: PAGE as usize, bytes: 1 << 20 };
        let (parked, _) = find_parked(rows, group, &ParkedFilter { service, account: "", after: None, limit })?;
        self.parked += parked.len() as u64;
        Ok(())
    }
}

impl System {
    pub(crate) fn backlog(&self) -> Result<BTreeMap<&'static str, Backlog>, Error> {
        let mut all: BTreeMap<_, _> =
            self.services.iter().map(|service| (service.name(), Backlog::default())).collect();
        for group in self.cluster.data_groups().filter(|group| self.cluster.leads(*group)) {
            let Some(store) = self.cluster.group(group)?.rows.get() else { continue };
            let now = self.local.clock.now();
            let added = store.view(|rows| {
                Ok(all.iter_mut().try_for_each(|(service, sum)| sum.add_group(&Committed(rows), group, service, now)))
            });
            added.map_err(engine_error)??;
        }
        Ok(all)
    }
}
