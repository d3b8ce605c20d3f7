//! The liveness phase at the end of a run. Faults stop, and then every call must be answered, the state must be
//! consistent, and no expired data may remain.

use super::calls::{Kind, Reply};
use super::clients::ACCOUNTS;
use super::world::{Event, MS, World};
use crate::invariants::leftovers;
use crate::probe::{Alarms, RungRequest};
use services::wallet::{BalanceRequest, BalanceResponse, TransactionsRequest, TransactionsResponse};
use std::collections::BTreeSet;
use std::sync::Arc;
use wire::ids::GroupId;
use wire::{Endpoint, Request};

/// The virtual time within which every pending call must end.
const HEALING_MS: u64 = 120_000;
/// The virtual time within which all expired data must be swept.
const SWEEPING_MS: u64 = 60_000;
const DAY_US: u64 = 86_400_000_000;
const WALLET_CHECK_EVERY_MS: u64 = 300;

impl World {
    /// Stops the faults, waits until every call is answered, and runs the final checks.
    pub fn heal(&mut self) -> Result<(), String> {
        self.faulty = false;
        self.clients.iter_mut().for_each(|client| client.resting = true);
        self.trace.line(self.now, format_args!("faults stop"));
        // Crash once more, to clear the disk faults that have not fired yet.
        self.crash();
        self.run_until(self.now + HEALING_MS * MS, |world| {
            let serves = world.life.as_ref().is_some_and(|life| life.groups.values().all(|g| g.leading().is_some()));
            serves && world.attempts.is_empty() && world.calls.iter().all(|call| call.done.is_some())
        })?;
        if let Some(call) = self.calls.iter().find(|call| call.done.is_none()) {
            return Err(format!("{} is not answered {HEALING_MS} ms after the last fault", call.names()));
        }
        self.check_wallets()?;
        self.check_histories()?;
        self.checkers.at_rest(&self.calls)?;
        // Move the wall clock forward first. If it was set far back, the groups' time would stand still during the day
        // that passes next.
        let mut latest = self.clocks.wall_ns(self.now);
        for group in (1..=u64::from(self.plan.groups)).map(GroupId) {
            for service in super::queues::SERVICES {
                latest = latest.max(self.group_time(group, service)?.0);
            }
        }
        self.clocks.wall_off_ns += latest - self.clocks.wall_ns(self.now);
        // Advance the slewed clock too, as a router does when it starts and has read every high-water mark.
        self.process_mut().hand.not_before(wire::Rfc3339(latest));
        self.sleep(25 * DAY_US / 24);
        if self.plan.sweep_every_ms > 0 {
            self.sweep_until_clean()?;
            // A shard measures a session's idle time from when it first saw the session.
            self.sleep(DAY_US / 24 / 5);
            self.sweep_until_clean()?;
            self.check_no_leftovers()?;
            self.check_timers()?;
        }
        Ok(())
    }

    /// Checks that every timer whose call added its item fired once, that no other timer fired, and that none fired
    /// early.
    fn check_timers(&mut self) -> Result<(), String> {
        let alarms = self.calls.iter().filter(|call| matches!(call.kind, Kind::Alarm { .. }));
        let entities: BTreeSet<_> = alarms.map(|call| (call.account.clone(), call.entity.clone())).collect();
        for (account, entity) in entities {
            let now = self.moment().time;
            let group = self.group_of(&account, "probe", &entity);
            let request = RungRequest { entity: entity.to_string() };
            let Alarms { items, rung } = self.read(group, &account, &entity, &request, now)?;
            let call = |token: u64| self.calls.get(usize::try_from(token).ok()?.checked_sub(1)?);
            let is_alarm = |token: &u64| call(*token).is_some_and(|call| matches!(call.kind, Kind::Alarm { .. }));
            let set: BTreeSet<u64> = items.into_iter().filter(is_alarm).collect();
            if let Some((token, times, _)) = rung.iter().find(|(_, times, early)| *times != 1 || *early) {
                return Err(format!("the timer of call {token} fired {times} times, or fired early: {rung:?}"));
            }
            let fired: BTreeSet<u64> = rung.into_iter().map(|(token, ..)| token).collect();
            if fired != set {
                return Err(format!("{account} {entity}: the timers {set:?} were set, but {fired:?} fired"));
            }
        }
        Ok(())
    }

    fn sweep_until_clean(&mut self) -> Result<(), String> {
        let until = self.now + SWEEPING_MS * MS;
        while self.now < until && !self.life.as_ref().is_some_and(|life| life.swept(&self.plan)) {
            self.run_until(self.now + self.plan.sweep_every_ms * MS, |_| false)?;
        }
        Ok(())
    }

    pub(super) fn check_no_leftovers(&mut self) -> Result<(), String> {
        for store in self.process_mut().stores.clone().values() {
            let left = leftovers(store)?;
            if let Some(first) = left.first() {
                return Err(format!("{} rows were not cleaned up after a day; the first is {first}", left.len()));
            }
        }
        Ok(())
    }

    /// Reads and checks the final history of every probe entity, as a query would.
    fn check_histories(&mut self) -> Result<(), String> {
        let mut entities: Vec<_> = self.calls.iter().filter(|call| call.endpoint.service == "probe").collect();
        entities.sort_by_key(|call| (call.account.clone(), call.entity.clone()));
        entities.dedup_by_key(|call| (call.account.clone(), call.entity.clone()));
        let entities: Vec<_> = entities.into_iter().map(|call| (call.account.clone(), call.entity.clone())).collect();
        for (account, entity) in entities {
            let client = self.add_client(account.clone(), super::client_state::Style::Bare);
            let number = self.issue(client, Kind::Look, entity.clone());
            self.calls[number].done = Some(super::calls::Done::Unknown);
            let call = self.calls[number].clone();
            let group = self.group_of(&account, "probe", &entity);
            let now = self.group_time(group, "probe")?;
            let reply = self.run_query(group, &call.endpoint, &account, &entity, &call.body, now)?;
            self.checkers.ran(number, &self.calls, &reply, Some(now.0), now.0)?;
        }
        Ok(())
    }

    /// Checks each wallet with two queries on the same view of the rows.
    pub(super) fn check_wallets(&mut self) -> Result<(), String> {
        if self.faulty {
            self.at(WALLET_CHECK_EVERY_MS * MS, Event::Look);
        }
        if self.life.is_none() {
            return Ok(());
        }
        let now = self.moment().time;
        for account in ACCOUNTS.map(Arc::<str>::from) {
            for id in ["default", "w1"].map(Arc::<str>::from) {
                let group = self.group_of(&account, "wallet", &id);
                let request = BalanceRequest { id: id.to_string() };
                let balance: BalanceResponse = self.read(group, &account, &id, &request, now)?;
                let mut entries = Vec::new();
                let mut request = TransactionsRequest { id: id.to_string(), limit: 1000, ..Default::default() };
                loop {
                    let page: TransactionsResponse = self.read(group, &account, &id, &request, now)?;
                    entries.extend(page.transactions);
                    request.cursor = page.cursor;
                    if request.cursor.is_empty() {
                        break;
                    }
                }
                self.checkers.wallets.looked((account.clone(), id), balance.balance, &entries, &self.calls)?;
            }
        }
        Ok(())
    }

    fn read<R: Request>(
        &mut self,
        group: GroupId,
        account: &Arc<str>,
        entity: &Arc<str>,
        request: &R,
        now: sdk::Time,
    ) -> Result<R::Response, String> {
        let body = wire::endpoint::encode(request).map_err(|error| error.to_string())?;
        let reply: Reply = self.run_query(group, &Endpoint::of::<R>(), account, entity, &body, now)?;
        let bytes = reply.map_err(|error| format!("a query failed: {error}"))?;
        wire::endpoint::decode(&bytes).map_err(|error| error.to_string())
    }
}
