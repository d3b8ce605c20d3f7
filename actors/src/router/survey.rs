//! Runs the services' [survey](sdk::survey) over the groups that this node leads.

use super::Router;
use crate::call::{Answer, Call, Shares};
use crate::clock::monotonic_now;
use crate::holds::Hold;
use crate::rows::{Committed, engine_error};
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::{Order, Rows, Scope};
use sdk::survey::{Measure, Observation, Source, Tally};
use sdk::{Endpoint, Error, Time, View};
use std::sync::Arc;
use std::time::Duration;
use wire::frame::Trace;
use wire::ids::GroupId;
use wire::rpc::RequestId;

/// A step ends after about this many scans, so that it holds its snapshot only briefly.
const STEP_SCANS: usize = 512;
/// Few rows are read at a time, because they may be large.
const SCAN_ROWS: usize = 8;
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// One pass over the rows. Alternate [`Survey::step`] and [`Survey::take`] until it is done.
#[doc(hidden)]
pub struct Survey {
    router: Router,
    /// The groups that remain. The last one is being read, and continues at the key `from`.
    groups: Vec<GroupId>,
    from: Vec<u8>,
    scans: usize,
    observed: Vec<(Arc<str>, Observation)>,
}

impl Survey {
    pub fn new(router: Router) -> Survey {
        let cluster = &router.parts.cluster;
        let groups: Vec<GroupId> = cluster.data_groups().filter(|group| cluster.leads(*group)).collect();
        Survey { router, groups, from: keys::rows_within(None), scans: 0, observed: vec![] }
    }

    pub fn is_done(&self) -> bool {
        self.groups.is_empty()
    }

    pub fn now(&self) -> Time {
        self.router.parts.local.clock.now()
    }

    /// Examines the next entities. It reads rows, and so may block.
    pub fn step(&mut self) -> Result<(), Error> {
        let cluster = self.router.parts.cluster.clone();
        self.scans = 0;
        while let Some(&group) = self.groups.last() {
            if let Some(store) = cluster.group(group)?.rows.get()
                && !store.view(|rows| Ok(self.read_group(&Committed(rows)))).map_err(engine_error)??
            {
                break;
            }
            self.groups.pop();
            self.from = keys::rows_within(None);
        }
        Ok(())
    }

    /// Returns whether it has reached the end of the group's rows.
    fn read_group(&mut self, rows: &dyn Rows) -> Result<bool, Error> {
        let end = keys::successor(&keys::rows_within(None));
        loop {
            let next = rows.scan(&self.from, &end, Order::Ascending, 1)?.pop();
            let Some(row) = next.and_then(|(key, _)| keys::parse(&key)) else { return Ok(true) };
            if !self.read_account(rows, &Arc::from(row.account.as_str()))? {
                return Ok(false);
            }
            self.from = keys::successor(&keys::rows_within(Some(&row.account)));
        }
    }

    /// Returns whether it has reached the end of the account's rows.
    fn read_account(&mut self, rows: &dyn Rows, account: &Arc<str>) -> Result<bool, Error> {
        let parts = self.router.parts.clone();
        let mut probes = vec![];
        for service in parts.services.iter() {
            for &(table, examine) in service.definition.probes() {
                probes.push((RowKey::table(account, service.name(), table), service, table, examine));
            }
        }
        probes.sort_by(|one, other| one.0.cmp(&other.0));
        let active = self.router.meta().active;
        for (prefix, service, table, examine) in probes {
            self.from = prefix.as_bytes().max(self.from.as_slice()).to_vec();
            while self.from < prefix.end() {
                if self.scans == STEP_SCANS {
                    return Ok(false);
                }
                self.scans += 1;
                let page = rows.scan(&self.from, &prefix.end(), Order::Ascending, SCAN_ROWS)?;
                let mut entities: Vec<_> = page.iter().filter_map(|(key, _)| keys::entity_of(&prefix, key)).collect();
                entities.dedup();
                self.from = match entities.last().filter(|_| page.len() == SCAN_ROWS) {
                    Some(last) => RowKey::entity(account, service.name(), table, last).end(),
                    None => prefix.end(),
                };
                for entity in entities {
                    let scope = Scope {
                        account: account.clone(),
                        caller: account.clone(),
                        service: service.name(),
                        entity: entity.into(),
                        now: self.now(),
                        public_url: Arc::default(),
                        key: parts.local.key,
                        tables: service.tables.clone(),
                    };
                    // One entity that cannot be read must not hide the others.
                    let Ok(Some(observation)) = examine(&View::new(scope, rows).with_format(active)) else { continue };
                    // The triggers of an account whose code is paused are meant to wait.
                    if observation.measure != Measure::TriggerBacklog
                        || !matches!(parts.local.holds.of(account, service.name()), Hold::All | Hold::AllButFreeing)
                    {
                        self.observed.push((account.clone(), observation));
                    }
                }
            }
        }
        Ok(true)
    }

    /// Returns what the last step has found, each with the names of its entity and its account.
    pub async fn take(&mut self) -> Vec<(Measure, Tally, String)> {
        let mut found = vec![];
        for (account, Observation { measure, subject, source }) in std::mem::take(&mut self.observed) {
            let tally = match source {
                Source::Counted(tally) => tally,
                Source::Query(endpoint, body) => self.query(account.clone(), *endpoint, body).await.unwrap_or_default(),
                Source::Installations(endpoint, requests) => {
                    let (mut names, mut queries) = (vec![], vec![]);
                    for (id, name, body) in requests {
                        names.push(format!("{subject} {name} of the account {account}"));
                        let inside = wire::installation::account(&account, &id);
                        queries.push(self.query(inside.into(), (*endpoint).clone(), body));
                    }
                    for (tally, name) in futures::future::join_all(queries).await.into_iter().zip(names) {
                        found.extend(tally.filter(|tally| tally.count > 0).map(|tally| (measure, tally, name)));
                    }
                    continue;
                }
            };
            if tally.count > 0 {
                found.push((measure, tally, format!("{subject} of the account {account}")));
            }
        }
        found
    }

    async fn query(&self, account: Arc<str>, endpoint: Endpoint, body: Vec<u8>) -> Option<Tally> {
        if self.router.meta().active < endpoint.since {
            return None;
        }
        let (request_id, deadline, trace) = (RequestId::None, monotonic_now() + QUERY_TIMEOUT, Trace::default());
        let call = Call { account, endpoint, request_id, deadline, trace, body: body.into(), stale_ok: true };
        match self.router.dispatch(call, None, Shares::default()).await.ok()? {
            Answer::Reply(reply) | Answer::Stale(reply) => wire::endpoint::decode(&reply).ok(),
            Answer::Items(_) => None,
        }
    }
}
