//! Runs commands and reads on this node's replicas.
//!
//! A command goes into the mailbox of its shard, which requires this node to lead the group. A read sees one
//! linearizable snapshot of one group's rows (P3, P4), or, if the call sets `stale_ok`, whatever the replica has
//! applied.

use super::gates::Gates;
use super::view::{ClusterView, check_readable, no_leader};
use crate::actor::mailbox::Pushed;
use crate::blocking::reads::{Budgeted, Mode, ReadPool};
use crate::blocking::{SlowRuns, block_in_place};
use crate::call::{Call, boxed, catch_panic};
use crate::clock::Clock;
use crate::clock::grace::RowsWithGrace;
use crate::format::ActiveFormat;
use crate::holds::Holds;
use crate::in_flight::InFlight;
use crate::mutants::Mutant;
use crate::registry::ServiceEntry;
use crate::rows::{Committed, engine_error, group_time};
use crate::shard::{Command, ReplyTo, RunCommand};
use crate::trace::Tracer;
use bytes::Bytes;
use cluster::layout::Layout;
use sdk::runtime::{Rows, Scope};
use sdk::{Error, Resources, Time, View};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use storage::replica::ReplicaStore;
use tokio::sync::oneshot;
use wire::Outcome;
use wire::error::reasons;
use wire::ids::{GroupId, Index};

/// The type-erased function of a query endpoint.
pub(crate) type RunQuery = Arc<dyn Fn(&View, &[u8]) -> Result<Vec<u8>, Error> + Send + Sync>;

/// Runs calls on the groups that have a replica on this node.
pub(crate) struct LocalGroups {
    pub clock: Arc<Clock>,
    pub tracer: Arc<Tracer>,
    pub in_flight: Arc<InFlight>,
    pub holds: Holds,
    pub gates: Gates,
    resources: Resources,
    /// The cluster's key, from which entity ids and encryption keys are derived.
    pub key: [u8; 32],
    cluster: Arc<ClusterView>,
    public_url: Arc<str>,
    format: ActiveFormat,
    /// For each replica, the applied index at which a read last timed out. Reads go to other nodes until the replica's
    /// applied index advances.
    stalled_at: BTreeMap<GroupId, AtomicU64>,
    /// Simulations have no pool, and run every read in place.
    pool: Option<ReadPool>,
    slow_reads: Arc<SlowRuns>,
}

impl LocalGroups {
    pub(crate) fn new(
        cluster: Arc<ClusterView>,
        clock: Arc<Clock>,
        tracer: Arc<Tracer>,
        key: [u8; 32],
        public_url: Arc<str>,
        format: ActiveFormat,
        resources: Resources,
    ) -> LocalGroups {
        let holds = Holds::clone(&resources.get_or_default::<Holds>());
        let stalled_at = cluster.groups().keys().map(|group| (*group, AtomicU64::new(0))).collect();
        let (pool, slow_reads, in_flight) = (cluster.env.cores().map(ReadPool::new), Arc::default(), Arc::default());
        LocalGroups {
            clock,
            tracer,
            in_flight,
            holds,
            gates: Gates::of(cluster.groups().keys().copied().filter(|_| cluster.can_regroup())),
            resources,
            key,
            cluster,
            public_url,
            format,
            stalled_at,
            pool,
            slow_reads,
        }
    }

    /// Runs a command on the shard of `service` in `group`, which this node must lead.
    pub(crate) async fn command(
        &self,
        service: &ServiceEntry,
        group: GroupId,
        call: Call,
        entity: Arc<str>,
        run: RunCommand,
    ) -> Result<Bytes, Error> {
        let mailbox = service.mailboxes.get(&group).ok_or_else(no_leader)?;
        if self.gates.closed_until(group).is_some() {
            boxed(|| self.gates.pass(group, call.deadline)).await?;
        }
        self.cluster.check_serves(group)?;
        let (sender, receiver) = oneshot::channel();
        let in_flight = self.in_flight.begin(&call.account, &call.request_id);
        let span = self.tracer.open(&call, "command").with("group", group.0);
        let reply = ReplyTo::counted(sender, in_flight, call.trace);
        let progress = reply.progress();
        let Call { account, endpoint, request_id, deadline, body, .. } = call;
        let disk_full = if endpoint.frees { None } else { self.cluster.peers.disk_full(group) };
        let command =
            Command { account, entity, endpoint: endpoint.clone(), run, request_id, body, deadline, disk_full, reply };
        match mailbox.push(command) {
            Pushed::Queued => {}
            Pushed::NeedsActor => service.start_actor(group, mailbox),
            Pushed::Full => {
                let full = reasons::OVERLOADED.refuse("too many commands are queued for this shard of the service");
                span.end(Some(&full));
                return Err(full.retry_after_ms(100));
            }
        }
        let reply = match tokio::time::timeout_at(deadline.into(), receiver).await {
            Ok(Ok(reply)) => reply,
            // The actor failed while it held the command.
            Ok(Err(_)) => Err(reasons::LEADER_LOST
                .refuse("the service's actor failed; retry with the same request id")
                .with_outcome(Outcome::Unknown)),
            // The command is committed, but its saga is not known to have ended.
            Err(_) if progress.ran.load(Ordering::Acquire) => Err(reasons::SETTLING
                .refuse(format!(
                    "{} ran, but its follow-up steps have not finished: retry with the same request id",
                    endpoint.id()
                ))
                .with_outcome(Outcome::Ran)),
            Err(_) => Err(reasons::DEADLINE
                .refuse("no answer in time; the call may still take effect: retry with the same request id")
                .with_outcome(Outcome::Unknown)),
        };
        span.stages(group, progress.stages.as_deref());
        span.end(reply.as_ref().err());
        reply
    }

    /// Runs a query endpoint. Returns its reply, and whether the reply may be stale.
    pub(crate) async fn query(
        &self,
        service: &ServiceEntry,
        group: GroupId,
        entity: &Arc<str>,
        call: &Call,
        run: &RunQuery,
        until: Instant,
    ) -> Result<(Bytes, bool), Error> {
        let span = self.tracer.open(call, "query").with("group", group.0);
        let new_reader = || {
            let (run, body, format) = (run.clone(), call.body.clone(), self.format.get());
            let scope = Scope {
                account: Scope::space(&call.endpoint, &call.account),
                caller: call.account.clone(),
                service: call.endpoint.service,
                entity: entity.clone(),
                now: Time::default(),
                public_url: self.public_url.clone(),
                key: self.key,
                tables: service.tables.clone(),
            };
            let resources = self.resources.clone();
            move |rows: &dyn Rows, now| {
                run(&View::new(Scope { now, ..scope }, rows).with_format(format).with_cache_of(&resources), &body)
            }
        };
        let result = self.read_pooled(group, call, until, Mode::Short, new_reader).await;
        span.end(result.as_ref().err());
        result.map(|(reply, stale)| (reply.into(), stale))
    }

    /// Runs a reader from `new_reader` on the group's rows, at the group's current time. A long read moves to the
    /// [thread pool](crate::blocking::reads). Returns the result, and whether it may be stale.
    pub(crate) async fn read_pooled<T, R>(
        &self,
        group: GroupId,
        call: &Call,
        until: Instant,
        mode: Mode,
        new_reader: impl Fn() -> R,
    ) -> Result<(T, bool), Error>
    where
        T: Send + 'static,
        R: FnOnce(&dyn Rows, Time) -> Result<T, Error> + Send + 'static,
    {
        let (new_reader, layout) = (&new_reader, self.layout_to_check(group));
        let read = |store: ReplicaStore, now| async move {
            let Some(pool) = &self.pool else {
                return read_snapshot(&store, layout, &self.clock, call, now, new_reader());
            };
            if mode == Mode::Short {
                let (reader, runs) = (new_reader(), self.slow_reads.clone());
                let short =
                    move |rows: &dyn Rows, now| Budgeted::run(rows, &runs, |rows| reader(rows, now)).transpose();
                let found = if self.slow_reads.begin() {
                    let (store, clock, owned) = (store.clone(), self.clock.clone(), call.clone());
                    let read = move || read_snapshot(&store, layout, &clock, &owned, now, short);
                    boxed(|| pool.slow_read(call.deadline, read)).await?
                } else {
                    read_snapshot(&store, layout, &self.clock, call, now, short)
                };
                if let Some(found) = found? {
                    return Ok(found);
                }
            }
            let (reader, clock, owned) = (new_reader(), self.clock.clone(), call.clone());
            boxed(|| {
                pool.scan(&call.account, call.deadline, move || {
                    read_snapshot(&store, layout, &clock, &owned, now, reader)
                })
            })
            .await?
        };
        self.confirm(group, call, until, read).await
    }

    /// Like [`LocalGroups::read_pooled`], for the system service. Its readers borrow their state and do a bounded
    /// amount of work, so they block the current thread while another thread takes over that thread's other tasks.
    pub(crate) async fn read<T>(
        &self,
        group: GroupId,
        call: &Call,
        until: Instant,
        reader: impl Fn(&dyn Rows, Time) -> Result<T, Error>,
    ) -> Result<(T, bool), Error> {
        let layout = self.layout_to_check(group);
        let read = |store, now| {
            std::future::ready(block_in_place(|| read_snapshot(&store, layout, &self.clock, call, now, &reader)))
        };
        let result = self.confirm(group, call, until, read).await;
        if self.pool.is_some() {
            // Yield, so that the task continues on a worker thread. The runtime may have stopped during the blocking
            // read, and using its timers from this thread would then panic.
            tokio::task::yield_now().await;
        }
        result
    }

    /// Returns the group's layout, if reads must check the group's phase.
    fn layout_to_check(&self, group: GroupId) -> Option<Layout> {
        let is_checked = self.cluster.can_regroup() && !self.cluster.env.has(Mutant::TrustRouter);
        is_checked.then(|| self.cluster.layout_of(group))
    }

    /// Calls `read` once the replica has every write that was acknowledged before the call, or at once if the call
    /// sets `stale_ok`.
    async fn confirm<T, F: Future<Output = Result<T, Error>>>(
        &self,
        group: GroupId,
        call: &Call,
        until: Instant,
        read: impl Fn(ReplicaStore, Time) -> F,
    ) -> Result<(T, bool), Error> {
        self.cluster.check_serves(group)?;
        let entry = self.cluster.group(group)?;
        let store = entry.rows.get().ok_or_else(no_leader)?;
        let now = self.clock.now();
        let read_rows = || async {
            let found = read(store.clone(), now).await;
            // A replica that was removed during the read may have lost its rows, and the replica that replaces it may
            // not have them yet.
            let is_same_replica = entry.rows.replica() == Some(store.replica());
            if is_same_replica { found } else { Err(no_leader()) }
        };
        // The only voter of a group needs no read index, provided that its term does not change during the read.
        if let Some(term) = entry.handle.sole() {
            let found = read_rows().await;
            if entry.handle.sole() == Some(term) {
                return found.map(|found| (found, false));
            }
        }
        let (has, applied) = (|mutant| self.cluster.env.has(mutant), store.state().applied);
        if call.stale_ok
            || has(Mutant::ReadAtOnce)
            || has(Mutant::CutOffReads) && self.cluster.peers.cut_off(group).is_some()
        {
            // A new replica has none of its group's rows yet. Its answer would be wrong, not merely stale.
            return if applied > Index(0) { read_rows().await.map(|found| (found, true)) } else { Err(no_leader()) };
        }
        // Without this check, every read would time out here for as long as the replica waits for a snapshot.
        let stalled_at = &self.stalled_at[&group];
        if applied.0 <= stalled_at.load(Ordering::Relaxed) && entry.handle.leading().is_none() {
            return Err(no_leader());
        }
        match tokio::time::timeout_at(until.into(), cluster::meta::caught_up(&*entry.handle)).await {
            Ok(Ok(())) => read_rows().await.map(|found| (found, false)),
            Ok(Err(_)) => Err(no_leader()),
            Err(_) if until < call.deadline => {
                stalled_at.fetch_max(applied.0, Ordering::Relaxed);
                Err(no_leader())
            }
            Err(_) => Err(reasons::DEADLINE.refuse("the read was not confirmed in time")),
        }
    }
}

fn read_snapshot<T>(
    store: &ReplicaStore,
    layout: Option<Layout>,
    clock: &Clock,
    call: &Call,
    now: Time,
    reader: impl FnOnce(&dyn Rows, Time) -> Result<T, Error>,
) -> Result<T, Error> {
    catch_panic(call, || {
        let service = call.endpoint.service;
        let found = store.view(|snapshot| {
            let read =
                |now| reader(&RowsWithGrace { rows: Committed(snapshot), snapshot, clock: Some(clock), now }, now);
            let readable = layout.map_or(Ok(()), |layout| check_readable(snapshot, layout));
            Ok(readable.and_then(|()| group_time(snapshot, service, now)).and_then(read))
        });
        found.unwrap_or_else(|error| Err(engine_error(error)))
    })
}
