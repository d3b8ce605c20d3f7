//! Changes the phase of a group, on its leader (P45).
//!
//! A change opens a new epoch, reads the phase, and commits the new one as the epoch's first entry. If any other change
//! comes in between, that entry has no effect (P1).

use super::outdated;
use crate::groups::view::no_leader;
use crate::mutants::Mutant;
use crate::rows::engine_error;
use crate::system::System;
use bytes::Bytes;
use cluster::entry::{Entry, Fence};
use cluster::group::{Settled, commit};
use cluster::meta::layouts::Layouts;
use cluster::runtime::{Phase, phase};
use rand::Rng;
use sdk::Result;
use std::ops::Range;
use storage::replica::ReplicaStore;
use storage::state::Op;
use wire::ids::GroupId;

/// The keys of all rows but the marks, which have the tag 0.
pub(super) const ROWS: Range<Bytes> = Bytes::from_static(&[1])..Bytes::from_static(&[u8::MAX]);

pub(super) fn replica(system: &System, group: GroupId) -> Result<ReplicaStore> {
    system.cluster.group(group)?.rows.get().ok_or_else(no_leader)
}

/// Returns the phase that the local replica has applied.
pub(super) fn read(system: &System, group: GroupId) -> Result<Option<Phase>> {
    replica(system, group)?.view(Phase::of).map_err(engine_error)
}

/// Commits an entry of the regrouping's writer.
pub(super) async fn write(system: &System, group: GroupId, epoch: u64, n: u64, ops: Vec<Op>) -> Result<()> {
    let handle = &*system.cluster.group(group)?.handle;
    let entry = Entry { fence: Fence { writer: phase::WRITER.into(), epoch, n }, now_ns: 0, ops };
    match commit(handle, handle.leading().ok_or_else(no_leader)?, entry).await {
        Settled::Applied => Ok(()),
        Settled::NotRun | Settled::Unknown => Err(no_leader()),
    }
}

/// Changes to the phase that `choose` returns for the current one. Returns the epoch of the change, or `None` if
/// `choose` asks for none. A group that begins to fill or retires deletes its rows in the same entry.
pub(super) async fn change(
    system: &System,
    group: GroupId,
    choose: impl Fn(Option<Phase>) -> Option<Phase>,
) -> Result<Option<u64>> {
    // An opening ends the epoch of a copy, so it is left out if nothing is to be done.
    if choose(read(system, group)?).is_none() {
        return Ok(None);
    }
    let epoch = system.cluster.env.random().random();
    write(system, group, epoch, 0, vec![]).await?;
    let Some(next) = choose(read(system, group)?) else { return Ok(None) };
    let mut ops = vec![next.put()];
    if matches!(next, Phase::Filling | Phase::Retired) {
        ops.push(Op::DeleteRange { from: ROWS.start, to: ROWS.end });
    }
    write(system, group, epoch, 1, ops).await?;
    Ok(Some(epoch))
}

/// Makes a source's rows final for a round.
pub(super) async fn freeze(system: &System, group: GroupId, round: u64) -> Result<()> {
    let choose = |phase| match phase {
        None | Some(Phase::Serving) => Some(Phase::Frozen(round)),
        Some(Phase::Frozen(earlier)) if earlier <= round => Some(Phase::Frozen(round)),
        Some(_) => None,
    };
    let frozen = change(system, group, choose).await?;
    frozen.map(drop).ok_or_else(|| outdated(format!("{group} has left round {round} behind")))
}

/// Gives a group the phase that `layouts` ask for. Returns whether that has changed it.
pub(crate) async fn align(system: &System, group: GroupId, layouts: &Layouts) -> Result<bool> {
    let thaws_unasked = system.cluster.env.has(Mutant::ThawWithoutDecision);
    let choose = |phase| match phase {
        Some(Phase::Frozen(_)) if thaws_unasked && !layouts.is_decided() => Some(Phase::Serving),
        phase => layouts.next_phase(group, phase),
    };
    Ok(change(system, group, choose).await?.is_some())
}
