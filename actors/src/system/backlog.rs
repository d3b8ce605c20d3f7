//! The work that is pending in the groups that this node leads, for metrics and health checks.

use super::{PAGE, System};
use crate::holds::{Hold, Holds};
use crate::messaging::ShardAddress;
use crate::rows::{Committed, engine_error};
use crate::shard::{ParkedFilter, ScanLimit, all_pending_channels, find_parked, pending_channels};
use crate::stored_name;
use sdk::runtime::{Order, Rows, Timer, keys};
use sdk::{Error, Service, Time};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::GroupId;

/// The most held timers of one shard that are passed over in search of an overdue one.
const HELD_MAX: usize = 4096;

/// The pending work of one service.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Backlog {
    /// The number of messages in its outboxes.
    pub messages: u64,
    /// How long the oldest outbox message has waited.
    pub message_age: Duration,
    /// How late the most overdue timer is. Timers that are held do not count.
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
        let limit = ScanLimit { rows: PAGE as usize, bytes: 1 << 20 };
        let (parked, _) = find_parked(rows, group, &ParkedFilter { service, account: "", after: None, limit })?;
        self.parked += parked.len() as u64;
        Ok(())
    }

    fn add_timers(&mut self, rows: &dyn Rows, service: &Service, holds: &Holds, now: Time) -> Result<(), Error> {
        let (name, (from, to)) = (service.name(), keys::timers_until(service.name(), now.0));
        for (index, _) in rows.scan(&from, &to, Order::Ascending, HELD_MAX)? {
            let Some((due_ns, row)) = keys::parse_timer(name, &index) else { continue };
            let is_held = match Timer::find(name, &index, rows.get(row)?, now.0) {
                Ok(Some(due)) => stored_name::endpoint(service, &due.timer.endpoint).is_some_and(|(endpoint, _)| {
                    let hold = holds.of(&due.account, name);
                    hold != Hold::Undecided && hold.covers(&due.timer, endpoint)
                }),
                // The entry of a timer that was deleted while it was held stays until the hold ends.
                Ok(None) => true,
                Err(_) => false,
            };
            if !is_held {
                self.timer_delay = self.timer_delay.max(wire::Rfc3339(due_ns).until(now));
                break;
            }
        }
        Ok(())
    }
}

/// A message in an outbox.
#[derive(Clone, Debug)]
pub struct WaitingMessage {
    pub to: ShardAddress,
    pub sent: Time,
    pub age: Duration,
}

impl System {
    pub(crate) fn oldest_message(&self) -> Result<Option<WaitingMessage>, Error> {
        let mut channels = Vec::new();
        for group in self.cluster.data_groups().filter(|group| self.cluster.leads(*group)) {
            let Some(store) = self.cluster.group(group)?.rows.get() else { continue };
            let read = store.view(|rows| Ok(all_pending_channels(&Committed(rows))));
            channels.extend(read.map_err(engine_error)??);
        }
        let oldest = channels.into_iter().min_by_key(|(_, _, sent)| sent.0);
        Ok(oldest.map(|(to, _, sent)| WaitingMessage { to, sent, age: sent.until(self.local.clock.now()) }))
    }

    pub(crate) fn backlog(&self) -> Result<BTreeMap<&'static str, Backlog>, Error> {
        let mut all: BTreeMap<_, _> =
            self.services.iter().map(|service| (service.name(), Backlog::default())).collect();
        for group in self.cluster.data_groups().filter(|group| self.cluster.leads(*group)) {
            let Some(store) = self.cluster.group(group)?.rows.get() else { continue };
            let now = self.local.clock.now();
            let added = store.view(|rows| {
                Ok(self.services.iter().try_for_each(|entry| {
                    let sum = all.entry(entry.name()).or_default();
                    sum.add_group(&Committed(rows), group, entry.name(), now)?;
                    sum.add_timers(&Committed(rows), &entry.definition, &self.local.holds, now)
                }))
            });
            added.map_err(engine_error)??;
        }
        Ok(all)
    }
}
