//! The tasks of a live regrouping, and their way to the node that must do them. Each may be repeated.

use super::spread::SpreadGroupsRequest;
use super::target::{Fill, RowChange};
use super::{coordinator, phases, source, target};
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::groups::scatter::{GroupFuture, GroupOperation};
use crate::groups::view::no_leader;
use crate::protocol::{GroupResult, GroupsRequest, PeerRequest};
use crate::system::{SERVICE, System, peer_call};
use cluster::meta::layouts::Layouts;
use cluster::runtime::Phase;
use sdk::{Bytes, Result};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::{Duration, Instant};
use wire::Endpoint;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};
use wire::rpc::RequestId;

/// The time limit of a task, with its retries.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The time in which a replica must report on itself.
const INSPECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// What a group's leader does, unless another node is named. It is sent between nodes, so the order of the variants must
/// not change.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Task {
    /// Any replica catches up, and returns its [`Report`].
    Inspect,
    /// The meta group begins the regrouping that leaves the layout of this group.
    Spread(GroupId),
    /// A target empties itself, and returns the epoch of a new copy.
    Begin {
        round: u64,
    },
    Fill(Fill),
    /// A source takes one step of its copy, and returns whether that is current.
    Copy {
        round: u64,
    },
    /// A source makes its commands and timers wait.
    CloseGate,
    Freeze {
        round: u64,
    },
    /// A frozen source completes its copy. The first target also gets the `extra` change.
    Seal {
        round: u64,
        extra: Option<RowChange>,
    },
    /// A group takes the phase that these layouts ask for, and lets its commands go on.
    Align(Layouts),
}

/// The state of one replica, and of its node.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Report {
    pub phase: Option<Phase>,
    /// An estimate of the size of its rows.
    pub bytes: u64,
    pub spare_disk_bytes: Option<u64>,
    /// The first group of the old layout, if the node knows of a regrouping.
    pub known_source: Option<GroupId>,
    /// It is present if the replica is being copied.
    pub scanned: Option<Scanned>,
}

/// How far the scan of a source has come.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Scanned {
    /// The size of the rows that have been read, before compression.
    pub bytes: u64,
    /// The estimated size of the source when its copy began.
    pub source_bytes: u64,
}

/// Has a group do a task, and returns its result.
pub(super) async fn run<T: DeserializeOwned>(system: &System, group: GroupId, task: &Task) -> Result<T> {
    let operation = RunTask { system, writes: !matches!(task, Task::Inspect) };
    let mut collected = system.scatter.run_on(&operation, &call(task, TIMEOUT)?, vec![group]).await?;
    result_of(collected.results.pop().ok_or_else(no_leader)?)
}

/// Returns the reports of one node's replicas of these groups.
pub(super) async fn inspect(system: &System, node: NodeId, groups: Vec<GroupId>) -> Result<Vec<(GroupId, Report)>> {
    let (operation, call) = (RunTask { system, writes: false }, call(&Task::Inspect, INSPECTION_TIMEOUT)?);
    let attempts = system.scatter.run_at(&operation, &call, node, groups).await.into_iter();
    attempts.map(|(group, attempt)| Ok((group, result_of(attempt.map_err(|failure| failure.error)?.0)?))).collect()
}

fn call(task: &Task, timeout: Duration) -> Result<Call> {
    Ok(Call {
        account: SERVICE.into(),
        endpoint: Endpoint::of::<SpreadGroupsRequest>(),
        request_id: RequestId::None,
        deadline: monotonic_now() + timeout,
        trace: sdk::trace::NONE,
        body: encode(task)?.into(),
        stale_ok: false,
    })
}

fn result_of<T: DeserializeOwned>(result: GroupResult) -> Result<T> {
    match result {
        GroupResult::Regroup(encoded) => decode(&encoded.0),
        _ => Err(reasons::PANICKED.refuse("a group sent a reply of the wrong kind")),
    }
}

/// Handles [`PeerRequest::Regroup`].
pub(crate) async fn serve(
    system: &System,
    writes: bool,
    GroupsRequest { header, groups }: GroupsRequest,
    deadline: Instant,
) -> Result<bytes::Bytes> {
    let call = peer_call::<SpreadGroupsRequest>(header, deadline)?;
    system.scatter.respond(system.scatter.serve(&RunTask { system, writes }, &call, groups).await, false)
}

/// Does the task in the call's body on this node.
struct RunTask<'a> {
    system: &'a System,
    writes: bool,
}

impl GroupOperation for RunTask<'_> {
    fn writes(&self) -> bool {
        self.writes
    }

    fn needs_serving_group(&self) -> bool {
        false
    }

    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let late = |_| reasons::DEADLINE.refuse(format!("{group} has not answered in time"));
            let done = tokio::time::timeout_at(until.into(), perform(self.system, group, decode(&call.body)?));
            Ok((GroupResult::Regroup(Bytes(done.await.map_err(late)??)), false))
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Regroup(self.writes, request)
    }
}

async fn perform(system: &System, group: GroupId, task: Task) -> Result<Vec<u8>> {
    match task {
        Task::Inspect => encode(&report(system, group).await?),
        Task::Spread(from) => encode(&coordinator::begin(system, system.cluster.layout_of(from)).await?),
        Task::Begin { round } => encode(&target::begin(system, group, round).await?),
        Task::Fill(fill) => encode(&target::fill(system, group, fill).await?),
        Task::Copy { round } => encode(&source::step(system, group, round).await?),
        Task::CloseGate => {
            system.local.gates.close(group);
            encode(&())
        }
        Task::Freeze { round } => encode(&phases::freeze(system, group, round).await?),
        Task::Seal { round, extra } => encode(&source::seal(system, group, round, extra).await?),
        Task::Align(layouts) => {
            phases::align(system, group, &layouts).await?;
            system.local.gates.open(group);
            encode(&())
        }
    }
}

async fn report(system: &System, group: GroupId) -> Result<Report> {
    let store = phases::replica(system, group)?;
    cluster::meta::caught_up(&*system.cluster.group(group)?.handle).await.map_err(|_| no_leader())?;
    let scanned = system.copies.scanned(group).await;
    let moving = system.cluster.meta().layouts.as_ref().and_then(Layouts::moving);
    Ok(Report {
        phase: store.view(Phase::of).map_err(|_| no_leader())?,
        bytes: store.bytes(),
        spare_disk_bytes: system.cluster.peers.spare_disk_bytes(),
        known_source: moving.map(|(old, _)| old.first()),
        scanned,
    })
}
