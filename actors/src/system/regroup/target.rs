//! The part of a target's leader: it stores the entries of one copy in order, and those of no other (P45).
//!
//! A copy has an epoch of its own in each target. That epoch is stored, so the copy goes on under a new leader.

use super::marks::{self, InheritedMark};
use super::{outdated, phases};
use crate::groups::view::no_leader;
use crate::rows::engine_error;
use crate::system::System;
use cluster::meta::layouts::Layouts;
use cluster::runtime::{Phase, mark_in, phase};
use sdk::{Bytes, Result};
use serde::{Deserialize, Serialize};
use storage::state::Op;
use wire::ids::GroupId;

/// The number of a copy's first [`Fill`]. The entries before it open its epoch and empty the group.
pub(super) const FIRST_FILL: u64 = 2;

/// One entry of a copy.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Fill {
    pub round: u64,
    pub epoch: u64,
    pub n: u64,
    pub changes: Vec<RowChange>,
    /// The source's marks, which are sent with the last entry of a round.
    pub last: Option<Vec<InheritedMark>>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum RowChange {
    Put(Bytes, Bytes),
    Delete(Bytes),
    DeleteRange(Bytes, Bytes),
}

impl RowChange {
    pub(super) fn size(&self) -> usize {
        match self {
            RowChange::Put(first, second) | RowChange::DeleteRange(first, second) => first.0.len() + second.0.len(),
            RowChange::Delete(key) => key.0.len(),
        }
    }

    fn into_op(self) -> Op {
        match self {
            RowChange::Put(key, value) => Op::Put { key: key.0.into(), value: value.0.into() },
            RowChange::Delete(key) => Op::Delete { key: key.0.into() },
            RowChange::DeleteRange(from, to) => Op::DeleteRange { from: from.0.into(), to: to.0.into() },
        }
    }
}

/// Whether a copy may change the group. Once it is filled, its round may be decided at any time, and only a later round
/// proves that it was not.
fn may_fill(layouts: Option<&Layouts>, group: GroupId, phase: Option<Phase>, round: u64) -> bool {
    let is_next = layouts.and_then(Layouts::next).is_some_and(|next| next.contains(group));
    match phase {
        None | Some(Phase::Filling) => is_next,
        Some(Phase::Filled(earlier)) => is_next && earlier < round,
        Some(Phase::Serving | Phase::Frozen(_) | Phase::Retired) => false,
    }
}

/// Empties the group, which ends any earlier copy, and returns the epoch of the new one.
pub(super) async fn begin(system: &System, group: GroupId, round: u64) -> Result<u64> {
    let choose =
        |phase| may_fill(system.cluster.meta().layouts.as_ref(), group, phase, round).then_some(Phase::Filling);
    phases::change(system, group, choose).await?.ok_or_else(|| refused(group))
}

/// Stores an entry, unless that has been done.
pub(super) async fn fill(system: &System, group: GroupId, fill: Fill) -> Result<()> {
    let Fill { round, epoch, n, changes, last } = fill;
    system.cluster.peers.disk_full(group).map_or(Ok(()), Err)?;
    // A deposed leader would take its outdated mark for the end of the copy.
    cluster::meta::caught_up(&*system.cluster.group(group)?.handle).await.map_err(|_| no_leader())?;
    let inherited = last.as_deref().unwrap_or_default();
    let (mark, phase, mut ops) = phases::replica(system, group)?
        .view(|rows| Ok((mark_in(rows, phase::WRITER)?, Phase::of(rows)?, marks::raise(rows, inherited)?)))
        .map_err(engine_error)?;
    let stored = mark.filter(|mark| mark.epoch == epoch).ok_or_else(|| refused(group))?.n;
    if stored >= n {
        return Ok(());
    }
    // The fence admits the entry only after entry n - 1, so the phase is still the one that was read.
    if stored + 1 < n || !may_fill(system.cluster.meta().layouts.as_ref(), group, phase, round) {
        return Err(refused(group));
    }
    ops.extend(changes.into_iter().map(RowChange::into_op));
    ops.push(if last.is_some() { Phase::Filled(round) } else { Phase::Filling }.put());
    phases::write(system, group, epoch, n, ops).await
}

fn refused(group: GroupId) -> sdk::Error {
    outdated(format!("{group} does not take this copy"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_copy_changes_no_group_that_may_serve() {
        let (mut layouts, target) = (Layouts::new(vec![1, 2, 4]), GroupId(2));
        let accepts = |layouts: &Layouts, phase| may_fill(Some(layouts), target, phase, 5);
        for phase in [None, Some(Phase::Filling), Some(Phase::Filled(4))] {
            assert!(accepts(&layouts, phase), "{phase:?}");
        }
        for phase in [Phase::Filled(5), Phase::Filled(6), Phase::Serving, Phase::Frozen(1), Phase::Retired] {
            assert!(!accepts(&layouts, Some(phase)), "{phase:?}");
        }
        layouts.serving = 1;
        assert!(!accepts(&layouts, None), "a serving group that was rebuilt empty has no phase");
    }
}
