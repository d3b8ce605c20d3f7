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
    /// A replica is destroyed when it is to leave, not once it has left and a quorum has that on disk (Raft §4).
    DestroyAtOnce,
    /// A node that lost its disk opens the replicas it had, under their old ids (Raft §4).
    OldIds,
    /// Batches are reported as synced before they are written (P18).
    AckBeforeSync,
    /// A node that is to leave is removed while replicas are on it.
    RetireAtOnce,
    /// Nodes that are to go are given the groups they hold to lead.
    LeadDrained,
    /// A node whose clock is off goes on leading.
    ClockUnheeded,
    /// A node that was removed may register.
    LetInAgain,
    /// Two entries that are committed together are applied in each other's place.
    ApplyOutOfOrder,
    /// A move drops the entries after the snapshot, which the new replica needs to catch up.
    MoveDropsTail,
    /// A damaged log is cut like a torn tail, and its replicas go on (P17).
    CutDamage,
    /// The log shrinks up to what is applied, not what is flushed (P18). Needs the feature `mutants`.
    PurgeToApplied,
    /// The feature's, of services only: see [`actors::mutants::Mutant`].
    Shard(actors::mutants::Mutant),
}

/// A mutant of the rules for lost nodes. Scripted scenarios find these.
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
    /// A rebuilt group continues its message numbers where its survivor stood (P29).
    ReuseMessageNumbers,
    /// Placement does not know which nodes are down (P30).
    IgnoreAbsence,
    /// Learners count towards node leases (P29).
    CountLearners,
    /// A move to a node that is down and being removed is never cancelled (P30).
    KeepDeadMoves,
}

/// Whatever is on them, nodes that are to leave are nodes no more.
pub(super) fn retire_at_once(meta: &mut Meta) {
    let leave: Vec<NodeId> =
        meta.duties.iter().filter(|(_, d)| **d == DesiredState::Leave).map(|(node, _)| *node).collect();
    for node in leave {
        meta.nodes.retain(|row| row.node != node);
        meta.duties.remove(&node);
        meta.removed.insert(node);
    }
}

/// The first two proposals of a job change places; indexes stay in order.
pub(super) fn swap_entries(job: &mut ApplyJob) {
    if let ApplyJob::Entries { entries, .. } = job
        && let [(first, _), (second, _), ..] = entries.as_mut_slice()
        && let (EntryPayload::Entry(first), EntryPayload::Entry(second)) = (&mut first.what, &mut second.what)
    {
        std::mem::swap(first, second);
    }
}

/// Of the first entries that a new replica applies, only the indexes count.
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
