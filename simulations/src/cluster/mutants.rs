//! The mutants of the cluster world. Each removes one rule, and the checkers must detect that. All but one are
//! implemented in this world, so production code does not contain them.

use cluster::consensus::EntryPayload;
use cluster::meta::{DesiredState, Meta};
use cluster::runtime::ApplyJob;
use std::collections::BTreeSet;
use wire::ids::{GroupId, NodeId};

/// A mutant: the code with one rule removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A replica is destroyed as soon as it is marked as leaving, before a quorum has its removal on disk (Raft §4).
    DestroyAtOnce,
    /// A node that lost its disk opens the replicas it had, under their old ids (Raft §4).
    OldIds,
    /// Batches are reported as synced before they are written (P18).
    AckBeforeSync,
    /// A leaving node is removed while it still holds replicas.
    RetireAtOnce,
    /// Nodes that are being drained or removed are given the leadership of their groups.
    LeadDrained,
    /// A node whose clock is off goes on leading.
    ClockUnheeded,
    /// A node that was removed is allowed to register again.
    LetInAgain,
    /// Two entries that are committed together are applied in reverse order.
    ApplyOutOfOrder,
    /// A move drops the entries after the snapshot, which the new replica needs to catch up.
    MoveDropsTail,
    /// A damaged log is truncated like a torn tail, and its replicas keep running (P17).
    CutDamage,
    /// The log is purged up to the applied index instead of the flushed index (P18). Needs the feature `mutants`.
    PurgeToApplied,
    /// A mutant that needs the feature `mutants` and affects only services: see [`actors::mutants::Mutant`].
    Shard(actors::mutants::Mutant),
}

/// A mutant that removes one rule of the recovery from lost nodes. Scripted scenarios detect these mutants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RecoveryMutant {
    /// A node takes part in consensus without a lease (P29).
    NoLease,
    /// Nodes are evicted before their leases have expired (P29).
    EvictAtOnce,
    /// A survivor forgets an eviction when it restarts (P29).
    ForgetEviction,
    /// A group is rebuilt from a survivor that does not have the newest log (P29).
    AnySurvivor,
    /// A rebuild leaves out the entries that the survivor had not applied (P29).
    DropTail,
    /// A rebuilt group continues its message numbers from those of its surviving replica (P29).
    ReuseMessageNumbers,
    /// Placement does not know which nodes are down (P30).
    IgnoreAbsence,
    /// A learner counts like a voter when a node renews its lease (P29).
    CountLearners,
    /// A node does not notice that it starts on a copy of its disk (P44).
    IgnoreCopy,
    /// A leader adds a learner whose node still holds another member of the group (P44).
    AddLearnerEarly,
    /// The replication factor decides whether leases are used, so a raise ends them in one step (P43).
    LeasesFromFactor,
    /// After a raise, the next electorate uses no leases although groups still lack voters (P43).
    EndLeasesEarly,
    /// Replicas count towards the tolerated failures as soon as they are placed (P43).
    CountPlacedReplicas,
}

/// Removes the leaving nodes from the cluster, even if they still hold replicas.
pub(super) fn retire_at_once(meta: &mut Meta) {
    let leave: Vec<NodeId> =
        meta.duties.iter().filter(|(_, d)| **d == DesiredState::Leave).map(|(node, _)| *node).collect();
    for node in leave {
        meta.nodes.retain(|row| row.node != node);
        meta.duties.remove(&node);
        meta.removed.insert(node);
    }
}

/// Swaps the payloads of a job's first two entries. Their indexes stay in order.
pub(super) fn swap_entries(job: &mut ApplyJob) {
    if let ApplyJob::Entries { entries, .. } = job
        && let [(first, _), (second, _), ..] = entries.as_mut_slice()
        && let (EntryPayload::Entry(first), EntryPayload::Entry(second)) = (&mut first.what, &mut second.what)
    {
        std::mem::swap(first, second);
    }
}

/// Empties the first entries that a new replica applies, so that only its applied index advances.
pub(super) fn drop_tail(job: &mut ApplyJob, moved_in: &mut BTreeSet<GroupId>) {
    if let ApplyJob::Open { group, .. } = job {
        moved_in.insert(*group);
    } else if let ApplyJob::Entries { group, entries } = job
        && moved_in.remove(group)
    {
        for (committed, _) in entries {
            if matches!(committed.what, EntryPayload::Entry(_)) {
                committed.what = EntryPayload::Nothing;
            }
        }
    }
}

impl Mutant {
    pub(super) fn of_shards(mutant: Option<Mutant>) -> actors::mutants::Mutants {
        match mutant {
            Some(Mutant::Shard(mutant)) => actors::mutants::Mutants::default().with(mutant),
            _ => actors::mutants::Mutants::default(),
        }
    }

    pub(super) fn of_core(mutant: Option<Mutant>) -> cluster::consensus::Mutants {
        let none = cluster::consensus::Mutants::default();
        match mutant {
            Some(Mutant::PurgeToApplied) => none.with(cluster::consensus::Mutant::PurgeToApplied),
            _ => none,
        }
    }
}
