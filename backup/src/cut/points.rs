//! Takes restore points, and fetches the entries between them from the replicas (P32). A restore point is the log index
//! of every group at one moment.

use super::holder::{lock, pause};
use super::{Agent, Mutant, PeerRequest};
use crate::api::NO_CUT;
use crate::archive::layout::{MS, Position, pack};
use cluster::entry::Entry;
use cluster::group::{Group, LogSlice};
use cluster::runtime::rebuild_count;
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;
use std::time::Duration;
use storage::state::View;
use tokio::sync::oneshot;
use tokio::time::Instant;
use wire::Error;
use wire::ids::{GroupId, Index, NodeId, ReplicaId};

/// How long a node gets to send entries, before the next replica is asked.
const FETCH_TIMEOUT: Duration = Duration::from_secs(3);
/// The most bytes of entries in one reply. A reply with a single entry may be larger.
const REPLY_BYTES_MAX: usize = 2 << 20;

/// The committed index of every group at one moment.
#[derive(Clone, Debug)]
pub(super) struct Point {
    pub ns: i64,
    pub groups: Vec<Position>,
}

/// This node's part of the restore point that is being taken.
pub(super) struct PinnedPoint {
    pub id: String,
    pub groups: Vec<(GroupId, ReplicaId, Index)>,
    /// Dropping the sender lets the paused groups accept writes again.
    pub pause: oneshot::Sender<()>,
}

/// Asks for a group's committed entries after `after`, up to and including `to`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct EntriesRequest {
    pub group: GroupId,
    pub after: u64,
    pub to: u64,
    pub rebuilds: u64,
}

/// A prefix of the requested entries. It has at least one entry.
#[derive(Serialize, Deserialize)]
pub(super) struct Entries {
    /// The hash of the entry at `after`, if the replica still has it.
    pub previous: Option<u64>,
    pub count: u64,
    pub packed: wire::Bytes,
    /// The hash of the last entry.
    pub last: u64,
}

impl Agent {
    /// Takes a restore point, which pauses writes for at most `pause_max`.
    pub(super) async fn take_point(&self, pause_max: Duration) -> Result<Point, Error> {
        let id = format!("{:016x}", self.parts.host.random());
        let leaders = self.leaders(&self.parts.groups.keys().copied().collect::<Vec<_>>()).await?;
        let (until, pause_ms) = (Instant::now() + pause_max, pause_max.as_millis() as u64);
        let mut pins = Vec::new();
        for (node, groups) in &leaders {
            pins.push(self.ask::<()>(
                *node,
                PeerRequest::PinPoint { id: id.clone(), groups: groups.clone(), pause_ms },
                until,
            ));
        }
        try_join_all(pins).await.inspect_err(|_| self.release(&id))?;
        let ns = self.parts.host.now_ns().max(0);
        let groups = self.positions(&id, leaders.into_keys().collect()).await.inspect_err(|_| self.release(&id))?;
        Ok(Point { ns: ns - ns % MS, groups })
    }

    pub(super) async fn pin_point(&self, id: String, groups: Vec<GroupId>, pause_max: Duration) -> Result<(), Error> {
        let replicas = groups.iter().map(|group| self.replica(*group)).collect::<Result<Vec<_>, _>>()?;
        let pause = pause(replicas.iter().map(|(gate, _)| (*gate).clone()).collect(), pause_max).await?;
        let mut groups = Vec::new();
        for (gate, store) in replicas {
            let index = store.view(|rows| Ok(rows.state().applied)).map_err(|why| NO_CUT.refuse(why.to_string()))?;
            groups.push((gate.id(), store.replica(), index));
        }
        *lock(&self.point) = Some(PinnedPoint { id, groups, pause });
        Ok(())
    }

    pub(super) async fn read_log(&self, group: GroupId, indexes: RangeInclusive<u64>) -> Option<LogSlice> {
        let (done, read) = oneshot::channel();
        self.parts.groups.get(&group)?.0.read_log(indexes, Box::new(move |slice| drop(done.send(slice))));
        read.await.ok()?
    }

    /// Returns the requested entries from this node's replica, or `None` if that replica will never have them.
    pub(super) async fn entries(&self, request: EntriesRequest) -> Result<Option<Entries>, Error> {
        let EntriesRequest { group, after, to, rebuilds } = request;
        let not_yet = || NO_CUT.refuse(format!("{} does not have the entries of group {} yet", self.parts.me, group.0));
        let (slice, (_, store)) = (self.read_log(group, after..=to).await, self.replica(group)?);
        let slice = slice.filter(|slice| slice.replica == store.replica()).ok_or_else(not_yet)?;
        let count = store.view(|rows| Ok(rebuild_count(|key| rows.get(key))?)).map_err(|_| not_yet())?;
        let rebuilt = if self.has(Mutant::ChainAcrossRebuild) { rebuilds } else { count };
        if slice.first.0 > after + 1 || rebuilt > rebuilds {
            return Ok(None);
        }
        // Beyond its applied index, a replica may have entries of a deposed leader.
        let committed = if self.has(Mutant::ArchiveUncommitted) { u64::MAX } else { slice.applied.0 };
        let usable = committed.saturating_sub(slice.first.0 - 1).min(slice.entries.len() as u64);
        let (before, entries) =
            slice.entries[..usable as usize].split_at(usable.min(after + 1 - slice.first.0) as usize);
        // Two large entries may not fit into one reply.
        let is_large = entries.iter().map(|(_, entry)| entry.len()).sum::<usize>() > REPLY_BYTES_MAX;
        let entries = if is_large { &entries[..1] } else { entries };
        let hash =
            |(term, entry): &(wire::ids::Term, bytes::Bytes)| xxhash_rust::xxh3::xxh3_64_with_seed(entry, term.0);
        let last = entries.last().filter(|_| rebuilt == rebuilds).map(hash).ok_or_else(not_yet)?;
        let mut packed = Vec::with_capacity(entries.iter().map(|(_, entry)| 4 + entry.len()).sum());
        entries.iter().for_each(|(_, entry)| pack(entry, &mut packed));
        let (previous, count) = (before.first().map(hash), entries.len() as u64);
        Ok(Some(Entries { previous, count, packed: wire::Bytes(packed), last }))
    }

    /// Requests entries from the group's replicas, one after another. This node is asked first, and then `source`,
    /// which is updated to the last other node that answered. `None` means that the entries are lost. One replica that
    /// has taken a snapshot does not prove that, so at least half of the replicas must say so.
    pub(super) async fn fetch(&self, request: EntriesRequest, source: &mut NodeId) -> Result<Option<Entries>, Error> {
        let mut nodes: Vec<_> = self.meta().topology.of(request.group).map(|placed| placed.node).collect();
        nodes.sort_by_key(|node| (*node != self.parts.me, *node != *source));
        let mut failure = NO_CUT.refuse(format!("group {} has no replica", request.group.0));
        let mut lacking = 0;
        for node in nodes.iter().copied() {
            match self.ask(node, PeerRequest::Entries(request.clone()), Instant::now() + FETCH_TIMEOUT).await {
                Ok(Some(entries)) => {
                    *source = if node == self.parts.me { *source } else { node };
                    return Ok(Some(entries));
                }
                Ok(None) => lacking += 1,
                Err(error) => failure = error,
            }
        }
        if lacking > 0 && 2 * lacking >= nodes.len() { Ok(None) } else { Err(failure) }
    }

    /// Implements the deliberate bug `StopByClock`: each group ends at its last entry that is dated before the point.
    pub(super) async fn stop_by_clock(&self, from: &Point, point: &mut Point) {
        for (group, (from, to)) in (0..).zip(from.groups.iter().zip(&mut point.groups)) {
            let request =
                EntriesRequest { group: GroupId(group), after: from.index, to: u64::MAX, rebuilds: to.rebuilds };
            let Ok(Some(found)) = self.fetch(request, &mut NodeId(0)).await else { continue };
            let mut packed = bytes::Bytes::from(found.packed.0);
            let entries = std::iter::from_fn(|| crate::chunk::part(&mut packed));
            let due =
                entries.take_while(|entry| !Entry::decode(entry.clone()).is_ok_and(|entry| entry.now_ns > point.ns));
            (to.index, to.marks) = (from.index + due.count() as u64, None);
        }
    }
}
