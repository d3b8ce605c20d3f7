//! Runs commands and reads on this node's replicas.
//!
//! A command goes into the mailbox of its shard, which requires this node to lead the group. A read sees one
//! linearizable snapshot of one group's rows (P3, P4), or, if the call sets `stale_ok`, whatever the replica has
//! applied.

use super::view::{ClusterView, no_leader};
use crate::actor::mailbox::Pushed;
use crate::call::{Call, catch_panic};
use crate::clock::Clock;
use crate::format::ActiveFormat;
use crate::in_flight::InFlight;
use crate::registry::ServiceEntry;
use crate::rows::{Committed, engine_error, group_time};
use crate::shard::{Command, Mutant, ReplyTo, RunCommand};
use crate::trace::{self, Tracer};
use bytes::Bytes;
use sdk::runtime::{Rows, Scope};
use sdk::{Error, Time, View};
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
    /// The cluster's key, from which entity ids and encryption keys are derived.
    pub key: [u8; 32],
    cluster: Arc<ClusterView>,
    public_url: Arc<str>,
    format: ActiveFormat,
    /// The applied index at which a read last timed out on each replica. Reads go to other nodes until it advances.
    stalled_at: BTreeMap<GroupId, AtomicU64>,
}

impl LocalGroups {
    pub(crate) fn new(
        cluster: Arc<ClusterView>,
        clock: Arc<Clock>,
        tracer: Arc<Tracer>,
        key: [u8; 32],
        public_url: Arc<str>,
        format: ActiveFormat,
    ) -> LocalGroups {
        let stalled_at = cluster.groups().keys().map(|group| (*group, AtomicU64::new(0))).collect();
        LocalGroups { clock, tracer, in_flight: Arc::default(), key, cluster, public_url, format, stalled_at }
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
        let (sender, receiver) = oneshot::channel();
        let in_flight = self.in_flight.begin(&call.account, &call.request_id);
        let span = self.tracer.open(&call, "command").with("group", group.0);
        let reply = ReplyTo::counted(sender, in_flight, trace::is_on(&call.trace).then(Box::default));
        let progress = reply.progress();
        let Call { account, endpoint, request_id, deadline, body, .. } = call;
        let disk_full = if endpoint.frees { None } else { self.cluster.peers.disk_full(group) };
        let command =
            Command { account, entity, endpoint: endpoint.clone(), run, request_id, body, deadline, disk_full, reply };
        match mailbox.push(command) {
            Pushed::Queued => {}
            Pushed::NeedsActor => service.start_actor(group, mailbox),
            Pushed::Full => {
                let full = reasons::OVERLOADED.refuse("too many commands wait for this part of the service");
                span.end(Some(&full));
                return Err(full.retry_after_ms(100));
            }
        }
        let reply = match tokio::time::timeout_at(deadline.into(), receiver).await {
            Ok(Ok(reply)) => reply,
            // The actor failed while it held the command.
            Ok(Err(_)) => Err(reasons::LEADER_LOST
                .refuse("the service's actor failed; ask again under the same request id")
                .with_outcome(Outcome::Unknown)),
            // The command is committed, but its saga is not known to have ended.
            Err(_) if progress.ran.load(Ordering::Acquire) => Err(reasons::SETTLING
                .refuse(format!(
                    "{} ran, and what it began has not ended yet: ask again under the same request id",
                    endpoint.id()
                ))
                .with_outcome(Outcome::Ran)),
            Err(_) => Err(reasons::DEADLINE
                .refuse("no answer in time; it may still happen: ask again under the same request id")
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
        let run_query = |rows: &dyn Rows, now| {
            let scope = Scope {
                account: Scope::space(&call.endpoint, &call.account),
                caller: call.account.clone(),
                service: call.endpoint.service,
                entity: entity.clone(),
                now,
                public_url: self.public_url.clone(),
                key: self.key,
                tables: service.tables.clone(),
            };
            run(&View::new(scope, rows).with_format(self.format.get()), &call.body)
        };
        let result = self.read(group, call, until, run_query).await;
        span.end(result.as_ref().err());
        result.map(|(reply, stale)| (reply.into(), stale))
    }

    /// Runs `reader` on the group's rows and clock. Returns its result, and whether the result may be stale.
    ///
    /// The rows include every write that was acknowledged before the call, unless the call sets `stale_ok`.
    pub(crate) async fn read<T>(
        &self,
        group: GroupId,
        call: &Call,
        until: Instant,
        reader: impl Fn(&dyn Rows, Time) -> Result<T, Error>,
    ) -> Result<(T, bool), Error> {
        let entry = self.cluster.group(group)?;
        let store = entry.rows.get().ok_or_else(no_leader)?;
        let now = self.clock.now();
        let read_rows = || {
            let found = catch_panic(call, || read_snapshot(&store, call.endpoint.service, now, &reader));
            // A replica that was removed during the read may have lost its rows, and its successor may not have them
            // yet.
            let is_same_replica = entry.rows.get().is_some_and(|current| current.replica() == store.replica());
            if is_same_replica { found } else { Err(no_leader()) }
        };
        // The only voter of a group needs no read index, provided that its term does not change during the read.
        if let Some(term) = entry.handle.sole() {
            let found = read_rows();
            if entry.handle.sole() == Some(term) {
                return found.map(|found| (found, false));
            }
        }
        let (has, applied) = (|mutant| self.cluster.env.has(mutant), store.state().applied);
        if call.stale_ok || has(Mutant::ReadAtOnce) || has(Mutant::CutOffReads) && self.cluster.peers.cut_off() {
            // A new replica has none of its group's rows yet. Its answer would be wrong, not merely stale.
            return if applied > Index(0) { read_rows().map(|found| (found, true)) } else { Err(no_leader()) };
        }
        // Without this check, every read would time out here for as long as the replica waits for a snapshot.
        let stalled_at = &self.stalled_at[&group];
        if applied.0 <= stalled_at.load(Ordering::Relaxed) && entry.handle.leading().is_none() {
            return Err(no_leader());
        }
        match tokio::time::timeout_at(until.into(), cluster::meta::caught_up(&*entry.handle)).await {
            Ok(Ok(())) => read_rows().map(|found| (found, false)),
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
    service: &str,
    now: Time,
    reader: &impl Fn(&dyn Rows, Time) -> Result<T, Error>,
) -> Result<T, Error> {
    let found = store.view(|rows| Ok(group_time(rows, service, now).and_then(|now| reader(&Committed(rows), now))));
    found.unwrap_or_else(|error| Err(engine_error(error)))
}
