//! Answering [`crate::system::tables`]: a gather over what the runtime keeps in all groups. And what waits on this node, for metrics.

use super::Router;
use super::groups::Question;
use super::message::Part;
use crate::call::Call;
use crate::rows::{Committed, engine_error};
use crate::shard::{ParkedFilter, ScanLimit, find_parked, next_timer, pending_channels};
use crate::system::parked::{PAGE, PAGE_MAX};
use crate::system::tables::scan::{Select, Table};
use crate::system::tables::{
    Backlog, JOB_STATES, JobsRequest, JobsResponse, OutboxRequest, OutboxResponse, TimersRequest, TimersResponse,
};
use crate::trace::Tracer;
use bytes::Bytes;
use sdk::runtime::{Gathered, Order, Rows, merge};
use sdk::{Error, Time};
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;

/// Pages that one node gathers at the same time: looking at a cluster must not be what slows it down.
pub(super) const PAGES_AT_ONCE: usize = 4;

impl Router {
    pub(super) async fn jobs(&self, call: Call) -> Result<Bytes, Error> {
        let JobsRequest { service, account, state, limit, cursor } = decode(&call.body)?;
        if !state.is_empty() && !JOB_STATES.contains(&state.as_str()) {
            return Err(reasons::BAD_FIELD.refuse(format!("state: must be one of {}", JOB_STATES.join(", "))));
        }
        let (lines, cursor) =
            self.table(call, Select { account, state, ..select(Table::Jobs, service, limit, cursor) }).await?;
        encode(&JobsResponse { jobs: items(&lines)?, cursor }).map(Bytes::from)
    }

    pub(super) async fn timers(&self, call: Call) -> Result<Bytes, Error> {
        let TimersRequest { service, account, limit, cursor } = decode(&call.body)?;
        let (lines, cursor) =
            self.table(call, Select { account, ..select(Table::Timers, service, limit, cursor) }).await?;
        encode(&TimersResponse { timers: items(&lines)?, cursor }).map(Bytes::from)
    }

    pub(super) async fn outbox(&self, call: Call) -> Result<Bytes, Error> {
        let OutboxRequest { service, limit, cursor } = decode(&call.body)?;
        let (lines, cursor) = self.table(call, select(Table::Outbox, service, limit, cursor)).await?;
        encode(&OutboxResponse { lanes: items(&lines)?, cursor }).map(Bytes::from)
    }

    /// One page. As in any gather, each group's part is a moment of its own.
    async fn table(&self, call: Call, select: Select) -> Result<(Vec<Gathered>, String), Error> {
        self.seats_of(&select.service)?;
        select.wanted().behind()?;
        let _turn = self.inner.sys_pages.try_acquire().map_err(|_| {
            let detail = format!("this node reads {PAGES_AT_ONCE} pages of system tables already");
            reasons::OVERLOADED.refuse(detail).retry_after_ms(200)
        })?;
        let call = Call { body: encode(&select)?.into(), stale_ok: false, ..call };
        let parts = self.ask_groups(Question::Table, &call).await?.parts.into_iter().filter_map(|part| match part {
            Part::Lines(part) => Some(part),
            _ => None,
        });
        Ok(merge(parts.collect(), &select.wanted(), Order::Ascending))
    }

    /// One group's part of it.
    pub(super) async fn table_in(&self, group: GroupId, call: &Call, until: Instant) -> Result<(Part, bool), Error> {
        let select: Select = decode(&call.body)?;
        let services: Vec<&str> = self.seats_of(&select.service)?.iter().map(|seat| seat.service.name()).collect();
        self.read(group, call, until, |rows, _| select.scan(rows, group, &services).map(Part::Lines)).await
    }

    /// This node's spans.
    pub fn tracer(&self) -> Arc<Tracer> {
        self.inner.tracer.clone()
    }

    /// Commands in this node's mailboxes, by service.
    pub fn queued(&self) -> BTreeMap<&'static str, usize> {
        let services = self.inner.services.iter();
        services.map(|(name, seat)| (*name, seat.mailboxes.values().map(|mailbox| mailbox.waiting()).sum())).collect()
    }

    /// What waits in the groups that this node leads, by service. It reads rows of each: call it where blocking is fine.
    pub fn backlog(&self) -> Result<BTreeMap<&'static str, Backlog>, Error> {
        let mut all: BTreeMap<_, _> = self.inner.services.keys().map(|name| (*name, Backlog::default())).collect();
        for group in self.inner.founded.topology.owners().filter(|group| self.inner.leads(*group)) {
            let Some(store) = self.inner.groups.get(&group).and_then(|seat| seat.rows.get()) else { continue };
            let now = self.inner.clock.now();
            let added = store.view(|rows| {
                Ok(all.iter_mut().try_for_each(|(service, sum)| add(sum, &Committed(rows), group, service, now)))
            });
            added.map_err(engine_error)??;
        }
        Ok(all)
    }
}

fn add(sum: &mut Backlog, rows: &dyn Rows, group: GroupId, service: &str, now: Time) -> Result<(), Error> {
    for (_, waiting, oldest) in pending_channels(rows, service)? {
        sum.messages += waiting;
        sum.message_age = sum.message_age.max(oldest.until(now));
    }
    if let Some(due_ns) = next_timer(rows, service)? {
        sum.timer_delay = sum.timer_delay.max(wire::Rfc3339(due_ns).until(now));
    }
    let most = ScanLimit { rows: PAGE as usize, bytes: 1 << 20 };
    sum.parked += find_parked(rows, group, &ParkedFilter { service, account: "", after: None, most })?.0.len() as u64;
    Ok(())
}

fn select(table: Table, service: String, limit: i64, cursor: String) -> Select {
    let limit = if limit <= 0 { PAGE as usize } else { limit.min(PAGE_MAX.into()) as usize };
    Select { table, service, account: String::new(), state: String::new(), limit, cursor }
}

fn items<T: DeserializeOwned>(lines: &[Gathered]) -> Result<Vec<T>, Error> {
    lines.iter().map(|line| decode(&line.item.0)).collect()
}
