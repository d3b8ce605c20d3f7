//! What one group does for a migration. Each task handles a bounded page of rows, and is safe to repeat.

use super::rows::{self, Mark, Place};
use super::run::Run;
use super::seek::{entities, first_account};
use super::{MIGRATION_FAILED, UpgradeReportRequest, declared};
use crate::call::Call;
use crate::groups::scatter::{GroupFuture, GroupOperation};
use crate::groups::view::no_leader;
use crate::protocol::{GroupResult, GroupsRequest, MigrationPage, PeerRequest};
use crate::registry::ServiceEntry;
use crate::rows::read_row;
use crate::shard::{RunCommand, merged};
use crate::system::walk::walk;
use crate::system::{SERVICE, System, peer_call, shard_call};
use futures::{StreamExt, TryStreamExt, stream};
use sdk::migration::{Finding, Step, Visit};
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::portable::due_key;
use sdk::runtime::{Op, Order, Rows, TIMERS};
use sdk::{Error, Read, Tx};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Instant;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;
use wire::rpc::RequestId;
use wire::{Bytes, Endpoint};

/// How many commands are queued at the same time.
const CONCURRENCY: usize = 64;

/// A task is sent between nodes, so the order of the variants must not change.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Task {
    /// Runs the step with this position in [`sdk::migration::Migration::all_steps`].
    Step(Run, u32),
    /// Gives the idempotency records of merged commands their new names.
    Records(Run),
    End(Run),
    /// Reads the report of one account, or of all.
    Report(Option<String>),
    Dismiss,
    /// Finds the first account that has rows in this service.
    FirstAccount(String),
}

impl Task {
    fn writes(&self) -> bool {
        !matches!(self, Task::Report(_) | Task::FirstAccount(_))
    }
}

/// What one command has done.
#[derive(Default, Serialize, Deserialize)]
struct Commit {
    /// It is false if the work had been done before.
    is_new: bool,
    /// Whether the command must run again.
    has_more: bool,
    /// The number of timers that it has paused.
    timers: u64,
}

/// Runs `task` from the key `from` on, through whichever node can serve the group.
pub(super) async fn run(
    system: &System,
    group: GroupId,
    task: &Task,
    from: Bytes,
    deadline: Instant,
) -> Result<MigrationPage, Error> {
    let call = Call {
        account: SERVICE.into(),
        endpoint: Endpoint::of::<UpgradeReportRequest>(),
        request_id: RequestId::None,
        deadline,
        trace: Default::default(),
        body: encode(&(task, from))?.into(),
        stale_ok: false,
    };
    let operation = RunTask { system, writes: task.writes() };
    match system.scatter.run_on(&operation, &call, vec![group]).await?.results.pop() {
        Some(GroupResult::Migration(page)) => Ok(page),
        _ => Err(reasons::PANICKED.refuse(format!("group {group} sent a reply of the wrong kind"))),
    }
}

/// Handles [`PeerRequest::Migration`].
pub(crate) async fn serve(
    system: &System,
    writes: bool,
    GroupsRequest { header, groups }: GroupsRequest,
    deadline: Instant,
) -> Result<bytes::Bytes, Error> {
    let call = peer_call::<UpgradeReportRequest>(header, deadline)?;
    system.scatter.respond(system.scatter.serve(&RunTask { system, writes }, &call, groups).await, false)
}

/// Runs a task in one group. The call's body holds the task and the key to start at.
struct RunTask<'a> {
    system: &'a System,
    writes: bool,
}

impl GroupOperation for RunTask<'_> {
    fn writes(&self) -> bool {
        self.writes
    }

    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let (system, (task, Bytes(from))) = (self.system, decode(&call.body)?);
            if system.cluster.meta().active < declared(system)?.format {
                // This node will learn in a moment that the format has risen.
                return Err(no_leader());
            }
            if self.writes {
                system.cluster.check_clock()?;
            }
            let local = LocalTask { system, group, call, until, from: &from };
            let page = match task {
                Task::Step(run, nth) => local.step(run, nth).await?,
                Task::Records(run) => local.records(run).await?,
                Task::End(run) => local.write(move |tx| end(tx, &run)).await?,
                Task::Report(account) => local.read(|rows| report(rows, account.as_deref(), &from)).await?,
                Task::Dismiss => local.write(dismiss).await?,
                Task::FirstAccount(service) => local.read(|rows| first_account(rows, &service, &from)).await?,
            };
            Ok((GroupResult::Migration(page), false))
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Migration(self.writes, request)
    }
}

/// A task on this node's replica.
struct LocalTask<'a> {
    system: &'a System,
    group: GroupId,
    call: &'a Call,
    until: Instant,
    from: &'a [u8],
}

/// A command, and the entity on which it runs.
struct Item<'a> {
    service: &'a ServiceEntry,
    account: String,
    entity: String,
    run: RunCommand,
}

impl<'a> Item<'a> {
    fn new(
        service: &'a ServiceEntry,
        account: String,
        entity: String,
        run: impl Fn(&mut Tx) -> Result<Commit, Error> + Send + Sync + 'static,
    ) -> Item<'a> {
        Item { service, account, entity, run: Arc::new(move |tx, _| encode(&run(tx)?)) }
    }
}

impl LocalTask<'_> {
    async fn step(&self, run: Run, nth: u32) -> Result<MigrationPage, Error> {
        let step = declared(self.system)?.all_steps().nth(nth as usize);
        let step = step.ok_or_else(|| MIGRATION_FAILED.refuse("the nodes have different migrations"))?;
        // A program's own service may have replaced the built-in one.
        let Some(service) = self.system.services.get(step.service).filter(|it| it.definition.migration().is_some())
        else {
            return Ok(MigrationPage::default());
        };
        let (found, next) = self.read(|rows| entities(rows, run.account.as_deref(), step, self.from)).await?;
        let item = |(account, entity): (String, String)| {
            let run = run.clone();
            Item::new(service, account, entity, move |tx| visit(tx, &run, nth, step))
        };
        self.run_all(found.into_iter().map(item).collect(), next).await
    }

    async fn records(&self, run: Run) -> Result<MigrationPage, Error> {
        let prefix = run.account.as_deref().map_or_else(|| merged::RECORDS.to_vec(), keys::once_of);
        let find = |rows: &dyn Rows| {
            let (mut items, mut seen) = (vec![], 0);
            let next = walk(rows, vec![prefix.clone()], self.from, &mut |key, _| {
                seen += 1;
                items.extend(self.record(&run, key));
                Ok(0)
            })?;
            Ok((items, seen, next))
        };
        let (items, visited, next) = self.read(find).await?;
        Ok(MigrationPage { visited, ..self.run_all(items, next).await? })
    }

    /// Returns the command for the idempotency record at `key`, if that belongs to a merged command.
    fn record(&self, run: &Run, key: bytes::Bytes) -> Option<Item<'_>> {
        let (service, endpoint, entity) = keys::parse_once(&key)?;
        let service = self.system.services.get(&service)?;
        let (command, run) = (service.definition.merged_command(&endpoint)?, run.clone());
        Some(Item::new(service, merged::account_of(&key)?, entity, move |tx| {
            let is_new = !rows::has_ended(tx, &run)? && merged::migrate(tx, command, &key)?;
            Ok(Commit { is_new, ..Commit::default() })
        }))
    }

    /// Changes rows that belong to no service. The shard of the first service writes them.
    async fn write(
        &self,
        change: impl Fn(&mut Tx) -> Result<Commit, Error> + Send + Sync + 'static,
    ) -> Result<MigrationPage, Error> {
        let service = self.system.services.iter().next().ok_or_else(no_leader)?;
        self.run_all(vec![Item::new(service, SERVICE.into(), String::new(), change)], None).await
    }

    async fn read<T>(&self, reader: impl Fn(&dyn Rows) -> Result<T, Error>) -> Result<T, Error> {
        Ok(self.system.local.read(self.group, self.call, self.until, |rows, _| reader(rows)).await?.0)
    }

    async fn run_all(&self, items: Vec<Item<'_>>, next: Option<Bytes>) -> Result<MigrationPage, Error> {
        let commands: Vec<_> = items.iter().map(|item| self.run_to_end(item)).collect();
        let timers: Vec<u64> = stream::iter(commands).buffer_unordered(CONCURRENCY).try_collect().await?;
        Ok(MigrationPage { next, visited: items.len() as u64, timers: timers.iter().sum(), ..Default::default() })
    }

    /// Repeats a command until it has no more to do, and returns the number of timers that it has paused.
    async fn run_to_end(&self, item: &Item<'_>) -> Result<u64, Error> {
        let Item { service, account, entity, run } = item;
        let mut call = shard_call(self.call, service.definition.endpoints().next().ok_or_else(no_leader)?, "~Migrate");
        // With `frees`, a step's messages wait in the outbox and are not delivered in its own commit.
        (call.account, call.endpoint.shared, call.endpoint.frees) = (account.as_str().into(), false, true);
        let failed = |error: Error| match error.code > 500 || error.is(&reasons::OVERLOADED) {
            true => error,
            false => MIGRATION_FAILED.refuse(format!(
                "{} {entity:?} of account {account:?}: {}",
                service.name(),
                error.detail
            )),
        };
        let mut timers = 0;
        loop {
            let reply =
                self.system.local.command(service, self.group, call.clone(), entity.as_str().into(), run.clone());
            let commit: Commit = decode(&reply.await.map_err(failed)?)?;
            timers += commit.timers;
            if commit.is_new {
                self.system.cluster.env.after_migration_commit();
            }
            if !commit.has_more {
                return Ok(timers);
            }
        }
    }
}

/// Runs the next commit of a step on the command's entity, unless the step has finished there.
fn visit(tx: &mut Tx, run: &Run, nth: u32, step: &Step) -> Result<Commit, Error> {
    let (account, entity) = (tx.scope().caller.clone(), tx.scope().entity.clone());
    let place = Place { run, step: nth, account: &account, entity: &entity };
    let (false, Mark::At(cursor)) = (rows::has_ended(tx, run)?, place.mark(tx)?) else { return Ok(Commit::default()) };
    let mut visit = Visit { cursor: cursor.clone(), ..Visit::of(run.from) };
    step.apply(tx, &mut visit)?;
    let has_more = visit.next.is_some();
    place.report(tx, &cursor, &visit.findings)?;
    place.set_mark(tx, &visit.next.map_or(Mark::Done, Mark::At))?;
    // An imported account must do nothing until it is resumed, because the original may still be running.
    let timers = if run.account.is_some() { pause_timers(tx)? } else { 0 };
    Ok(Commit { is_new: true, has_more, timers })
}

/// Deletes the index entries of the entity's timers, and returns their number.
fn pause_timers(tx: &mut Tx) -> Result<u64, Error> {
    let (service, mut paused) = (tx.scope().service, 0);
    let timers = RowKey::entity(&tx.scope().account, service, TIMERS, &tx.scope().entity);
    for (key, stored) in tx.raw_scan(timers.as_bytes(), &timers.end(), Order::Ascending, usize::MAX)? {
        if let Some(key) = due_key(service, &key, &stored)
            && read_row(tx, &key)?.is_some()
        {
            tx.stage(Op::Delete { key });
            paused += 1;
        }
    }
    Ok(paused)
}

fn end(tx: &mut Tx, run: &Run) -> Result<Commit, Error> {
    let is_new = !rows::has_ended(tx, run)?;
    if is_new {
        rows::end(tx, run);
    }
    Ok(Commit { is_new, ..Commit::default() })
}

fn dismiss(tx: &mut Tx) -> Result<Commit, Error> {
    rows::delete_all(tx, rows::report_prefix(None));
    Ok(Commit::default())
}

fn report(rows: &dyn Rows, account: Option<&str>, from: &[u8]) -> Result<MigrationPage, Error> {
    let mut findings = vec![];
    let next = walk(rows, vec![rows::report_prefix(account)], from, &mut |key, value| {
        let account = rows::reported_account(&key).unwrap_or_default();
        let stored: Vec<Finding> = decode(&value)?;
        findings.extend(stored.into_iter().map(|finding| (account.clone(), finding)));
        Ok(0)
    })?;
    Ok(MigrationPage { findings, next, ..Default::default() })
}
