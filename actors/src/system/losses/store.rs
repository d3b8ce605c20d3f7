//! The rows of audits, and the steps that read and write a group's rows for them.
//!
//! The rows are in the first serving group, whose leader runs the audits. Their keys begin with [`AUDIT`] and the system service's name:
//!
//! | rest of the key | value |
//! |---|---|
//! | `s` | The [`AuditState`]. |
//! | `o`, id | A [`Loss`] that is open. |
//! | `a`, id | Empty. The loss was acknowledged, and later audits do not list it again. |

use super::entities::Reconcile;
use super::{Loss, LossesRequest, imported_keys};
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::groups::scatter::{GroupFuture, GroupOperation};
use crate::groups::view::no_leader;
use crate::protocol::{AuditStep, GroupResult, GroupsRequest, PeerRequest};
use crate::shard::{ABANDON_SAGA, Channels, RunCommand};
use crate::system::walk::walk;
use crate::system::{PAGE_MAX, SERVICE, System, peer_call, shard_call};
use cluster::layout::Layout;
use cluster::meta::Meta;
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::{Op, Order, Rows};
use sdk::{Error, Read, Tx};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::{GroupId, ReplicaId};
use wire::rpc::RequestId;
use wire::{Bytes, Endpoint};

/// The key tag of the audit's rows, followed by the byte that identifies each kind of row.
const AUDIT: u8 = 18;
const STATE: u8 = b's';
const OPEN: u8 = b'o';
const ACKNOWLEDGED: u8 = b'a';
/// The time limit of one step.
const STEP_TIMEOUT: Duration = Duration::from_secs(30);
/// How many accounts one step looks at.
const ACCOUNTS_PER_STEP: usize = 256;

/// Which losses of writes have been audited.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct AuditState {
    /// For each group, the id of the first replica that was created by its last audited rebuild.
    pub audited: BTreeMap<GroupId, ReplicaId>,
    /// The groups that have ever been rebuilt empty, without any of their rows.
    pub emptied: BTreeSet<GroupId>,
    /// Whether the cluster was recovered from one node since the last audit.
    pub recovered: bool,
    /// Whether an operator has asked for an audit.
    pub requested: bool,
}

impl AuditState {
    pub(crate) fn read(rows: &dyn Rows) -> Result<AuditState, Error> {
        rows.get(&key(STATE, ""))?.map_or_else(|| Ok(AuditState::default()), |row| decode(&row))
    }

    pub(crate) fn row(&self) -> Result<(bytes::Bytes, bytes::Bytes), Error> {
        Ok((key(STATE, "").into(), encode(self)?.into()))
    }

    /// The data groups that may have lost writes since the last audit.
    pub(super) fn lost(&self, meta: &Meta) -> BTreeSet<GroupId> {
        let rebuilt = |group: &GroupId| meta.rebuilds.get(group).map(|rebuild| rebuild.into);
        let is_new = |group: &GroupId| rebuilt(group).is_some_and(|into| self.audited.get(group) != Some(&into));
        meta.layout().groups().filter(|group| self.recovered || is_new(group)).collect()
    }

    pub(crate) fn is_due(&self, meta: &Meta) -> bool {
        self.requested || !self.lost(meta).is_empty()
    }

    /// Adds to `emptied` the lost groups whose rebuild had no surviving replica to copy from. An earlier rebuild has
    /// been added already, or happened before its group had any rows.
    pub(super) fn add_emptied(&mut self, meta: &Meta) {
        let is_emptied = |group: &GroupId| {
            let rebuild = meta.rebuilds.get(group);
            rebuild.is_some_and(|rebuild| rebuild.from.is_none() && self.audited.get(group) != Some(&rebuild.into))
        };
        let emptied: Vec<GroupId> = meta.layout().groups().filter(is_emptied).collect();
        self.emptied.extend(emptied);
    }

    /// Returns the state after a regrouping, which begins only when no audit is due.
    pub(crate) fn moved(&self, meta: &Meta, old: Layout, new: Layout) -> AuditState {
        let emptied = self.emptied.iter().flat_map(|group| old.successors(*group, new)).collect();
        AuditState::after_audit(meta, emptied)
    }

    /// Returns the state in which all rebuilds so far count as audited.
    pub(super) fn after_audit(meta: &Meta, emptied: BTreeSet<GroupId>) -> AuditState {
        let audited = meta.rebuilds.iter().map(|(group, rebuild)| (*group, rebuild.into)).collect();
        AuditState { audited, emptied, ..AuditState::default() }
    }
}

/// Reads the state of the cluster's audits.
pub(crate) async fn state(system: &System) -> Result<AuditState, Error> {
    Ok(Store::new(system).state().await?.unwrap_or_default())
}

fn key(kind: u8, id: &str) -> Vec<u8> {
    [&[AUDIT], SERVICE.as_bytes(), &[0, kind], id.as_bytes()].concat()
}

/// Returns the row that lists `loss`, unless it is listed or acknowledged already.
pub(super) fn new_row(
    loss: &Loss,
    exists: impl Fn(&[u8]) -> Result<bool, Error>,
) -> Result<Option<(bytes::Bytes, bytes::Bytes)>, Error> {
    if exists(&key(OPEN, &loss.id))? || exists(&key(ACKNOWLEDGED, &loss.id))? {
        return Ok(None);
    }
    Ok(Some((key(OPEN, &loss.id).into(), encode(loss)?.into())))
}

/// Returns the first loss that is not acknowledged. Unrepaired losses come first, so the result is an unrepaired loss
/// if there is one.
pub(crate) fn first_open(rows: &dyn Rows) -> Result<Option<Loss>, Error> {
    let prefix = key(OPEN, "");
    rows.scan(&prefix, &keys::successor(&prefix), Order::Ascending, 1)?.pop().map(|(_, row)| decode(&row)).transpose()
}

/// Lists some of the accounts that have rows in `service`. The account names are returned as the keys of the step's
/// rows.
pub(super) fn accounts(rows: &dyn Rows, service: &str, from: &[u8]) -> Result<AuditStep, Error> {
    let all = keys::rows_within(None);
    let (mut step, mut at, end) = (AuditStep::default(), from.max(&all).to_vec(), keys::successor(&all));
    for _ in 0..ACCOUNTS_PER_STEP {
        let Some((key, _)) = rows.scan(&at, &end, Order::Ascending, 1)?.pop() else { return Ok(step) };
        let broken = || reasons::STORAGE.refuse("a row has a key that names no account");
        let (account, ..) = keys::parse_service(&key).ok_or_else(broken)?;
        let within = RowKey::service(&account, service);
        at = keys::successor(&keys::rows_within(Some(&account)));
        if service.is_empty() || !rows.scan(within.as_bytes(), &within.end(), Order::Ascending, 1)?.is_empty() {
            step.rows.push((Bytes(account.into_bytes()), Bytes::default()));
        }
    }
    Ok(AuditStep { next: Some(Bytes(at)), ..step })
}

/// What a group does in one step. It is sent between nodes, so the order of the variants must not change.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Task {
    /// Reads the rows whose keys have one of these prefixes.
    Scan(Vec<Vec<u8>>),
    /// Lists the accounts that have rows in this service. An empty name means any service.
    Accounts(String),
    /// Abandons a saga, which is identified by its service and its number.
    AbandonSaga(String, u64),
    Save(AuditState),
    Record(Vec<Loss>),
    Acknowledge(Vec<String>),
    Reconcile(Reconcile),
    ImportedKeys,
    /// Stores the encoded key of an account and a service.
    InstallKey((String, String), Bytes),
}

/// Runs tasks in any group, through whichever node can serve it.
pub(super) struct Store<'a> {
    system: &'a System,
    deadline: Option<Instant>,
}

impl<'a> Store<'a> {
    pub(super) fn new(system: &'a System) -> Store<'a> {
        Store { system, deadline: None }
    }

    pub(super) fn of_call(system: &'a System, call: &Call) -> Store<'a> {
        Store { system, deadline: Some(call.deadline) }
    }

    fn home(&self) -> GroupId {
        self.system.cluster.layout().first()
    }

    /// Returns `None` if no audit has ever begun.
    pub(super) async fn state(&self) -> Result<Option<AuditState>, Error> {
        let mut step = self.step(self.home(), &Task::Scan(vec![key(STATE, "")]), Bytes::default()).await?;
        step.rows.pop().map(|(_, row)| decode(&row.0)).transpose()
    }

    pub(super) async fn save(&self, state: &AuditState) -> Result<(), Error> {
        self.write(self.home(), Task::Save(state.clone())).await
    }

    /// Returns a page of the unacknowledged losses, and the cursor of the next page.
    pub(super) async fn open_losses(&self, cursor: &str) -> Result<(Vec<Loss>, String), Error> {
        let from = Bytes([key(OPEN, cursor), vec![0]].concat());
        let AuditStep { rows, next } = self.step(self.home(), &Task::Scan(vec![key(OPEN, "")]), from).await?;
        let has_more = next.is_some() || rows.len() > PAGE_MAX as usize;
        let page = rows.iter().take(PAGE_MAX as usize).map(|(_, row)| decode(&row.0));
        let losses: Vec<Loss> = page.collect::<Result<_, _>>()?;
        let cursor = losses.last().filter(|_| has_more).map(|last| last.id.clone()).unwrap_or_default();
        Ok((losses, cursor))
    }

    pub(super) async fn record(&self, losses: &[Loss]) -> Result<(), Error> {
        for some in losses.chunks(PAGE_MAX as usize) {
            self.write(self.home(), Task::Record(some.to_vec())).await?;
        }
        Ok(())
    }

    pub(super) async fn acknowledge(&self, ids: Vec<String>) -> Result<(), Error> {
        self.write(self.home(), Task::Acknowledge(ids)).await
    }

    pub(super) async fn write(&self, group: GroupId, task: Task) -> Result<(), Error> {
        self.step(group, &task, Bytes::default()).await.map(drop)
    }

    /// Returns both ends of every channel.
    pub(super) async fn channels(&self) -> Result<Channels, Error> {
        let mut channels = Channels::default();
        let prefixes = Channels::TAGS.map(|tag| vec![tag]).into();
        self.read_all(Task::Scan(prefixes), |group, key, value| channels.add(group, key, value)).await?;
        Ok(channels)
    }

    /// Returns the accounts that have rows in `service`, with each group in which they have some.
    pub(super) async fn accounts(&self, service: &str) -> Result<Vec<(GroupId, String)>, Error> {
        let mut accounts = vec![];
        let add = |group, account: &[u8], _: &[u8]| {
            accounts.push((group, String::from_utf8_lossy(account).into_owned()));
            Ok(())
        };
        self.read_all(Task::Accounts(service.into()), add).await?;
        Ok(accounts)
    }

    /// Runs a read-only task in every data group, and passes each row that it finds to `visit`.
    pub(super) async fn read_all(
        &self,
        task: Task,
        mut visit: impl FnMut(GroupId, &[u8], &[u8]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for group in self.system.cluster.data_groups().collect::<Vec<_>>() {
            self.read(group, &task, |key, value| visit(group, key, value)).await?;
        }
        Ok(())
    }

    /// Runs a task in one group, and passes each row that it returns to `visit`.
    pub(super) async fn read(
        &self,
        group: GroupId,
        task: &Task,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut from = Some(Bytes::default());
        while let Some(at) = from {
            let step = self.step(group, task, at).await?;
            step.rows.iter().try_for_each(|(key, value)| visit(&key.0, &value.0))?;
            from = step.next;
        }
        Ok(())
    }

    async fn step(&self, group: GroupId, task: &Task, from: Bytes) -> Result<AuditStep, Error> {
        let call = Call {
            account: SERVICE.into(),
            endpoint: Endpoint::of::<LossesRequest>(),
            request_id: RequestId::None,
            deadline: self.deadline.unwrap_or_else(|| monotonic_now() + STEP_TIMEOUT),
            trace: Default::default(),
            body: encode(&(task, from))?.into(),
            stale_ok: false,
        };
        let writes = !matches!(task, Task::Scan(_) | Task::Accounts(_) | Task::ImportedKeys);
        let operation = RunStep { system: self.system, writes };
        match self.system.scatter.run_on(&operation, &call, vec![group]).await?.results.pop() {
            Some(GroupResult::Audit(step)) => Ok(step),
            _ => Err(reasons::PANICKED.refuse(format!("group {group} sent a reply of the wrong kind"))),
        }
    }
}

/// Handles [`PeerRequest::Audit`].
pub(crate) async fn serve(
    system: &System,
    writes: bool,
    GroupsRequest { header, groups }: GroupsRequest,
    deadline: Instant,
) -> Result<bytes::Bytes, Error> {
    let call = peer_call::<LossesRequest>(header, deadline)?;
    system.scatter.respond(system.scatter.serve(&RunStep { system, writes }, &call, groups).await, false)
}

/// Takes one step in one group. The call's body holds the task and the key to start at.
struct RunStep<'a> {
    system: &'a System,
    writes: bool,
}

impl GroupOperation for RunStep<'_> {
    fn writes(&self) -> bool {
        self.writes
    }

    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let (local, (task, Bytes(from))) = (&self.system.local, decode(&call.body)?);
            if self.writes {
                self.system.cluster.check_clock()?;
            }
            let step = match task {
                Task::Scan(prefixes) => local.read(group, call, until, |rows, _| scan(rows, &prefixes, &from)).await?.0,
                Task::Accounts(name) => local.read(group, call, until, |rows, _| accounts(rows, &name, &from)).await?.0,
                Task::Reconcile(step) => step.run(self.system, group, call, &from, until).await?,
                Task::ImportedKeys => {
                    local.read(group, call, until, |rows, _| imported_keys::list(rows, &local.key, &from)).await?.0
                }
                Task::InstallKey(owner, key) => imported_keys::install(self.system, group, call, owner, &key.0).await?,
                task => self.command(group, call, task).await.map(|()| AuditStep::default())?,
            };
            Ok((GroupResult::Audit(step), false))
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Audit(self.writes, request)
    }
}

impl RunStep<'_> {
    async fn command(&self, group: GroupId, call: &Call, task: Task) -> Result<(), Error> {
        let System { services, local, .. } = self.system;
        let (service, name, body) = match &task {
            Task::AbandonSaga(service, saga) => (&**services.require(service)?, ABANDON_SAGA, encode(saga)?),
            // The audit's rows belong to no service, so the shard of the first service writes them.
            _ => (services.iter().next().ok_or_else(no_leader)?, "~Audit", vec![]),
        };
        let template = service.definition.endpoints().next().ok_or_else(no_leader)?;
        let command = Call { body: body.into(), ..shard_call(call, template, name) };
        let run: RunCommand = Arc::new(move |tx, _| write(tx, &task).map(|()| vec![]));
        local.command(service, group, command, "".into(), run).await.map(drop)
    }
}

fn scan(rows: &dyn Rows, prefixes: &[Vec<u8>], from: &[u8]) -> Result<AuditStep, Error> {
    let mut found = vec![];
    let next = walk(rows, prefixes.to_vec(), from, &mut |key, value| {
        found.push((Bytes(key.into()), Bytes(value.into())));
        Ok(0)
    })?;
    Ok(AuditStep { rows: found, next })
}

fn write(tx: &mut Tx, task: &Task) -> Result<(), Error> {
    fn exists(tx: &Tx, key: &[u8]) -> Result<bool, Error> {
        Ok(!tx.raw_scan(key, &[key, &[0]].concat(), Order::Ascending, 1)?.is_empty())
    }
    match task {
        Task::Save(state) => state.row().map(|(key, value)| tx.stage(Op::Put { key, value }))?,
        Task::Record(losses) => {
            for loss in losses {
                if let Some((key, value)) = new_row(loss, |key| exists(tx, key))? {
                    tx.stage(Op::Put { key, value });
                    log(loss);
                }
            }
        }
        Task::Acknowledge(ids) => {
            for id in ids {
                if exists(tx, &key(OPEN, id))? {
                    tx.stage(Op::Delete { key: key(OPEN, id).into() });
                    tx.stage(Op::Put { key: key(ACKNOWLEDGED, id).into(), value: bytes::Bytes::new() });
                }
            }
        }
        // The shard ends a saga by itself, and the other tasks write none of the audit's rows.
        _ => {}
    }
    Ok(())
}

fn log(loss: &Loss) {
    match loss.kind.as_str() {
        Loss::UNREPAIRED => tracing::error!(%loss, "a loss of writes left data that needs a correction"),
        Loss::REPAIRED => tracing::warn!(%loss, "repaired data after a loss of writes"),
        _ => tracing::warn!(%loss, "a loss of writes left a gap between two groups"),
    }
}
