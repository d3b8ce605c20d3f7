//! The part of `commons recover --lost-quorum` that concerns messages and audits. It reads the recovered rows while no
//! node runs.

use super::store::{self, AuditState};
use super::{Loss, audit};
use crate::env::{Env, SystemEnv};
use crate::rows::{Committed, engine_error};
use crate::shard::Channels;
use bytes::Bytes;
use cluster::meta::Meta;
use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use rand::RngCore;
use sdk::fetch::{Fetch, Fetched, Url};
use sdk::public::{Links, Site};
use sdk::runtime::{Caller, GatherScope, NodeServices, Rows, Run, Scope, Subscription, merge};
use sdk::{Cx, Endpoint, Error, Key, NodeContext, Result, Service, Stamp, Time, View};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use storage::replica::ReplicaStore;
use storage::state::Op;
use wire::error::reasons;
use wire::ids::GroupId;

/// The changes to each group's rows.
pub type Changes = BTreeMap<GroupId, Vec<Op>>;

/// The serving groups of a recovered cluster, before its node has started.
#[derive(Clone)]
pub struct RecoveredGroups {
    stores: BTreeMap<GroupId, ReplicaStore>,
    meta: Meta,
    state: AuditState,
}

impl RecoveredGroups {
    /// Creates the set of recovered groups. `emptied` lists the groups that have no surviving replica.
    pub fn new(
        stores: BTreeMap<GroupId, ReplicaStore>,
        meta: Meta,
        emptied: impl IntoIterator<Item = GroupId>,
    ) -> Result<RecoveredGroups> {
        let mut groups = RecoveredGroups { stores, meta, state: AuditState::default() };
        groups.state = AuditState { recovered: true, ..groups.read(groups.meta.layout().first(), AuditState::read)? };
        groups.state.add_emptied(&groups.meta);
        groups.state.emptied.extend(emptied);
        Ok(groups)
    }

    /// Returns the gaps between the groups, and the changes to each group's rows that close those gaps, record them and
    /// make the node audit the cluster when it starts. A release that has no audits ignores those rows.
    pub fn reconcile(&self) -> Result<(Vec<Loss>, Changes)> {
        let (home, mut channels) = (self.meta.layout().first(), Channels::default());
        self.stores.keys().try_for_each(|group| self.read(*group, |rows| channels.read(*group, rows)))?;
        let mut rows = vec![self.state.row()?];
        let mut losses = vec![];
        for loss in channels.gaps(&channels).iter().map(audit::gap_loss) {
            let row = self.read(home, |rows| store::new_row(&loss, |key| Ok(rows.get(key)?.is_some())))?;
            losses.extend(row.is_some().then_some(loss));
            rows.extend(row);
        }
        let mut ops = channels.reconcile()?.ops;
        ops.entry(home).or_default().extend(rows.into_iter().map(|(key, value)| Op::Put { key, value }));
        Ok((losses, ops))
    }

    /// Returns what the audit of these services will have to repair or report. It changes nothing.
    pub fn preview(&self, services: &[Service], now: Time) -> Result<Vec<Loss>> {
        let (mut losses, groups) = (vec![], Arc::new(self.clone()));
        for service in services {
            let Some(handler) = audit::handler(service) else { continue };
            let Some((_, Run::Handler(run))) = service.run(handler.name) else { continue };
            let (body, service) = (audit::request(handler, &self.meta, &self.state, true)?, Arc::new(service.clone()));
            for account in self.accounts(service.name())? {
                let (groups, service) = (groups.clone(), service.clone());
                let reader = Arc::new(Reader { groups, service, account: account.as_str().into(), now });
                let audited = run(Cx::new(reader.clone(), NodeContext::new(reader)), body.clone().into());
                losses.extend(audit::findings(handler, &account, &audited.now_or_never().ok_or_else(offline)??)?);
            }
        }
        Ok(losses)
    }

    fn accounts(&self, service: &str) -> Result<BTreeSet<String>> {
        let mut accounts = BTreeSet::new();
        for group in self.stores.keys() {
            let mut from = Some(wire::Bytes::default());
            while let Some(at) = from {
                let step = self.read(*group, |rows| store::accounts(rows, service, &at.0))?;
                accounts.extend(step.rows.iter().map(|(name, _)| String::from_utf8_lossy(&name.0).into_owned()));
                from = step.next;
            }
        }
        Ok(accounts)
    }

    fn read<T>(&self, group: GroupId, reader: impl FnOnce(&dyn Rows) -> Result<T>) -> Result<T> {
        let store = self.stores.get(&group).ok_or_else(offline)?;
        store.view(|rows| Ok(reader(&Committed(rows)))).map_err(engine_error)?
    }
}

/// The runtime of an audit handler's dry run. It answers the queries and gathers of one service, and nothing else.
#[derive(Clone)]
struct Reader {
    groups: Arc<RecoveredGroups>,
    service: Arc<Service>,
    account: Arc<str>,
    now: Time,
}

impl Reader {
    fn answer(&self, endpoint: &Endpoint, body: &[u8]) -> Result<Vec<u8>> {
        let (account, service, now) = (&self.account, self.service.name(), self.now);
        let group_of = |entity: &str| self.groups.meta.layout().owner(account, service, entity);
        match (self.service.run(endpoint.name), (endpoint.key_of)(body)?) {
            (Some((_, Run::Query(run))), Key::Entity(entity)) => {
                let scope = Scope {
                    account: account.clone(),
                    caller: account.clone(),
                    service,
                    entity: entity.as_str().into(),
                    now,
                    public_url: "".into(),
                    key: [0; 32],
                    tables: self.service.tables().into(),
                };
                self.groups.read(group_of(&entity), |rows| run(&View::new(scope, rows), body))
            }
            (Some((_, Run::Gather { part, order, wanted, page, .. })), _) => {
                let wanted = wanted(body)?;
                let (limit, rows_max) = (wanted.of_each(), wanted.rows_max());
                let read_part = |group: &GroupId| {
                    let (account, after) = (account.clone(), wanted.after()?);
                    let owns = &|entity: &str| group_of(entity) == *group;
                    self.groups.read(*group, |rows| {
                        part(&GatherScope { account, service, rows, now, after, limit, rows_max, owns }, body)
                    })
                };
                let parts = self.groups.stores.keys().map(read_part).collect::<Result<_>>()?;
                let (lines, cursor) = merge(parts, &wanted, *order);
                page(lines, cursor)
            }
            _ => Err(offline()),
        }
    }
}

fn offline() -> Error {
    reasons::NOT_RUN.refuse("this is not available while the node is stopped")
}

fn unavailable<T: Send + 'static>() -> BoxFuture<'static, Result<T>> {
    ready(Err(offline())).boxed()
}

impl Caller for Reader {
    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        ready(self.answer(&endpoint, &body).map(Bytes::from)).boxed()
    }

    fn links(&self) -> Links {
        Site::new([0; 32], "".into()).links(self.account.clone())
    }

    fn under(&self, _: &str) -> Arc<dyn Caller> {
        Arc::new(self.clone())
    }

    fn follow(&self, _: Endpoint, _: Bytes, _: Bytes, _: Duration) -> BoxFuture<'static, Result<Bytes>> {
        unavailable()
    }

    fn publish(&self, _: &'static str, _: String, _: Bytes) -> BoxFuture<'static, Result<()>> {
        unavailable()
    }

    fn listen(&self, _: &'static str, _: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
        unavailable()
    }
}

impl NodeServices for Reader {
    fn now(&self) -> Time {
        self.now
    }

    fn fill(&self, out: &mut [u8]) {
        SystemEnv.random().fill_bytes(out);
    }

    fn node(&self) -> u64 {
        0
    }

    fn public_url(&self) -> &str {
        ""
    }

    fn worker(&self) -> Result<u16> {
        Err(offline())
    }

    fn stamp(&self, _: &'static str, _: Duration, _: u64) -> Result<Stamp> {
        Err(offline())
    }

    fn sleep(&self, _: Duration) -> BoxFuture<'static, ()> {
        ready(()).boxed()
    }

    fn fetch(&self, _: Fetch, _: Url) -> BoxFuture<'static, Result<Fetched>> {
        unavailable()
    }
}
