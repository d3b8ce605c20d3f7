//! The part of a source's leader: it copies the group's rows to its successors, one bounded step at a time (P45).
//!
//! It scans all rows once, and copies those again that change behind the scan. Values are always read from the rows,
//! after their keys have been taken. A copy is kept only in memory, so a new leader starts again.

use super::changed_rows::ChangedRows;
use super::home::{Home, Mapping};
use super::marks::{self, InheritedMark};
use super::phases::{self, ROWS};
use super::target::{FIRST_FILL, Fill, RowChange};
use super::tasks::{self, Scanned, Task};
use super::{Services, is_outdated, outdated};
use crate::blocking::block_in_place;
use crate::mutants::Mutant;
use crate::rows::{Committed, engine_error};
use crate::system::System;
use cluster::layout::Layout;
use cluster::runtime::Phase;
use futures::future::try_join_all;
use sdk::runtime::{Order, Rows};
use sdk::{Bytes, Result};
use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;
use std::sync::Arc;
use tokio::sync::Mutex;
use wire::ids::GroupId;

/// The bytes that each row counts towards a step and an entry, besides its key and its value.
const ROW_BYTES: usize = 64;
/// An entry of a copy has this fraction of a step's bytes.
const ENTRIES_IN_STEP: usize = 4;
/// The tags of the idempotency records.
const RECORD_TAGS: [u8; 2] = [3, 4];

/// The copy that this node is making of each group.
pub(crate) struct Copies(BTreeMap<GroupId, Mutex<Option<GroupCopy>>>);

impl Copies {
    pub(crate) fn of(groups: impl Iterator<Item = GroupId>) -> Copies {
        Copies(groups.map(|group| (group, Mutex::default())).collect())
    }

    /// Ends the copies of the groups that are no longer `wanted`, unless they are in use.
    pub(crate) fn retain(&self, wanted: impl Fn(GroupId) -> bool) {
        for (_, slot) in self.0.iter().filter(|(group, _)| !wanted(**group)) {
            slot.try_lock().into_iter().for_each(|mut copy| *copy = None);
        }
    }

    /// Returns how far the copy of a group has come, if this node makes one.
    pub(super) async fn scanned(&self, group: GroupId) -> Option<Scanned> {
        Some(self.0.get(&group)?.lock().await.as_ref()?.scanned)
    }

    fn slot(&self, group: GroupId) -> Result<&Mutex<Option<GroupCopy>>> {
        self.0.get(&group).ok_or_else(|| outdated(format!("the cluster has no {group}")))
    }
}

/// Takes one step, and returns whether the targets then lack only the changes that were made during it.
pub(super) async fn step(system: &System, group: GroupId, round: u64) -> Result<bool> {
    let mut slot = system.copies.slot(group)?.lock().await;
    let copy = match &mut *slot {
        Some(copy) => copy,
        None => slot.insert(GroupCopy::begin(system, group, round).await?),
    };
    copy.round = copy.round.max(round);
    let result = copy.step(system, |phase| matches!(phase, None | Some(Phase::Serving))).await;
    slot.take_if(|copy| copy.has_failed(&result));
    result
}

/// Copies the last changes of a frozen source, and tells its successors that they are filled. The first of them also
/// gets the `extra` change.
pub(super) async fn seal(system: &System, group: GroupId, round: u64, extra: Option<RowChange>) -> Result<()> {
    let mut slot = system.copies.slot(group)?.lock().await;
    let copy = slot.as_mut().filter(|copy| copy.round == round);
    let result = copy.ok_or_else(|| outdated(format!("the copy of {group} has ended")))?.seal(system, extra).await;
    slot.take_if(|copy| copy.has_failed(&result));
    result
}

/// A step can be cancelled at any await, because what it has read stays in [`Target::unsent`] until it is stored.
struct GroupCopy {
    group: GroupId,
    old: Layout,
    new: Layout,
    services: Services,
    round: u64,
    changed: Arc<ChangedRows>,
    /// The first key that the scan has not read.
    scanned_to: bytes::Bytes,
    scanned: Scanned,
    targets: BTreeMap<GroupId, Target>,
    /// Whether changes have been taken, and not queued.
    is_incomplete: bool,
}

struct Target {
    epoch: u64,
    next_n: u64,
    unsent: VecDeque<Fill>,
    /// The changes for the next entry, and their size.
    collected: Vec<RowChange>,
    collected_bytes: usize,
}

impl GroupCopy {
    async fn begin(system: &System, group: GroupId, round: u64) -> Result<GroupCopy> {
        let moving = system.cluster.meta().layouts.as_ref().and_then(|layouts| layouts.moving());
        let (old, new) = moving.filter(|(old, _)| old.contains(group)).ok_or_else(|| not_copied(group))?;
        let changed = ChangedRows::of(system.cluster.group(group)?.rows.clone());
        let begin = |target| async move {
            let epoch = tasks::run(system, target, &Task::Begin { round }).await?;
            let (unsent, collected) = Default::default();
            Ok::<_, sdk::Error>((target, Target { epoch, next_n: FIRST_FILL, unsent, collected, collected_bytes: 0 }))
        };
        let targets = try_join_all(old.successors(group, new).map(begin)).await?.into_iter().collect();
        // The applier reports no keys for the entries that it was working on when it was asked to. By now those have
        // very likely been written. Otherwise it reports a missed change, and the copy starts again.
        changed.start();
        let services = system.services.iter().map(|service| (service.name(), service.definition.clone())).collect();
        Ok(GroupCopy {
            group,
            old,
            new,
            services,
            round,
            changed,
            scanned_to: ROWS.start,
            scanned: Scanned { bytes: 0, source_bytes: phases::replica(system, group)?.bytes() },
            targets,
            is_incomplete: false,
        })
    }

    /// Whether the copy cannot go on after this result.
    fn has_failed<T>(&self, result: &Result<T>) -> bool {
        self.is_incomplete || result.as_ref().is_err_and(is_outdated)
    }

    async fn step(&mut self, system: &System, is_expected: impl Fn(Option<Phase>) -> bool) -> Result<bool> {
        self.send(system).await?;
        let store = phases::replica(system, self.group)?;
        let limit = system.cluster.env.copy_step_bytes();
        self.is_incomplete = true;
        let missed = || outdated("more rows have changed than can be remembered");
        let taken = self.changed.take(limit / (2 * ROW_BYTES)).ok_or_else(missed)?;
        let read = |snapshot: &storage::replica::Rows<'_>| {
            if !is_expected(Phase::of(snapshot).map_err(engine_error)?) {
                return Err(not_copied(self.group));
            }
            for range in taken.deleted_ranges.iter().filter(|_| !system.cluster.env.has(Mutant::DropRangeDelete)) {
                let change = RowChange::DeleteRange(Bytes(range.start.to_vec()), Bytes(range.end.to_vec()));
                self.collect(system, self.old.successors(self.group, self.new), &change);
            }
            let has_all = self.read_changed(system, &Committed(snapshot), taken.keys, limit / 2)?;
            self.scan(system, &Committed(snapshot), limit / 2)?;
            Ok(has_all && taken.is_all && self.scanned_to == ROWS.end)
        };
        let is_current = block_in_place(|| store.view(|snapshot| Ok(read(snapshot)))).map_err(engine_error)??;
        let round = self.round;
        self.targets.values_mut().filter(|it| !it.collected.is_empty()).for_each(|target| target.queue(round, None));
        self.is_incomplete = false;
        // After a blocking read, the task must continue on a worker thread.
        tokio::task::yield_now().await;
        self.send(system).await?;
        Ok(is_current)
    }

    async fn seal(&mut self, system: &System, extra: Option<RowChange>) -> Result<()> {
        let (frozen, env) = (Some(Phase::Frozen(self.round)), &system.cluster.env);
        let is_expected =
            |phase| phase == frozen || env.has(Mutant::ThawWithoutDecision) || env.has(Mutant::SkipFreeze);
        while !env.has(Mutant::SealWithoutChanges) && !self.step(system, is_expected).await? {}
        let mut marks = phases::replica(system, self.group)?.view(marks::of_source).map_err(engine_error)?;
        marks.retain(|_| !env.has(Mutant::ClockZero));
        if let Some(first) = self.targets.get_mut(&self.new.first()) {
            first.collected.extend(extra);
        }
        self.targets.values_mut().for_each(|target| target.queue(self.round, Some(marks.clone())));
        self.send(system).await
    }

    /// Reads the rows with these keys until it has about `limit` bytes. Returns whether it has read all.
    fn read_changed(
        &mut self,
        system: &System,
        rows: &dyn Rows,
        keys: Vec<bytes::Bytes>,
        limit: usize,
    ) -> Result<bool> {
        let (mut keys, mut bytes) = (keys.into_iter(), 0);
        while bytes < limit
            && let Some(key) = keys.next()
        {
            // The scan has yet to read the later rows.
            if ROWS.start <= key && key < self.scanned_to {
                let change = match rows.get(&key)? {
                    Some(value) => RowChange::Put(Bytes(key.to_vec()), Bytes(value.into())),
                    None => RowChange::Delete(Bytes(key.to_vec())),
                };
                bytes += self.copy_row(system, &key, &change)?;
            }
        }
        let left: Vec<_> = keys.collect();
        let has_all = left.is_empty();
        self.changed.put_back(left);
        Ok(has_all)
    }

    /// Continues the scan for about `limit` bytes.
    fn scan(&mut self, system: &System, rows: &dyn Rows, limit: usize) -> Result<()> {
        let (from, mut bytes) = (std::mem::replace(&mut self.scanned_to, ROWS.end), 0);
        if from == ROWS.end {
            return Ok(());
        }
        let mut visit = |key: &[u8], value: &[u8]| {
            if bytes >= limit {
                self.scanned_to = bytes::Bytes::copy_from_slice(key);
                return Ok(ControlFlow::Break(()));
            }
            bytes += self.copy_row(system, key, &RowChange::Put(Bytes(key.into()), Bytes(value.into())))?;
            Ok(ControlFlow::Continue(()))
        };
        let visited = rows.visit(&from, &ROWS.end, Order::Ascending, usize::MAX, &mut visit);
        self.scanned.bytes += bytes as u64;
        visited.map(drop)
    }

    /// Collects the change of one row for the targets that get it, and returns its size.
    fn copy_row(&mut self, system: &System, key: &[u8], change: &RowChange) -> Result<usize> {
        let mapping = Mapping { old: self.old, new: self.new, services: &self.services };
        let is_forgotten = system.cluster.env.has(Mutant::ForgetRecords) && RECORD_TAGS.contains(&key[0]);
        // The first key of a deleted range counts as changed, but need not be the key of any row.
        let is_absent = matches!(change, RowChange::Delete(_));
        match mapping.home(self.group, key) {
            _ if is_forgotten => {}
            Err(_) if is_absent => {}
            Err(error) => return Err(error),
            Ok(Home::Nowhere) => {}
            // A target has one source, so no other row has the same number.
            Ok(Home::In(target) | Home::Renumbered(target)) => self.collect(system, [target], change),
            Ok(Home::Successors) => self.collect(system, self.old.successors(self.group, self.new), change),
        }
        Ok(ROW_BYTES + change.size())
    }

    fn collect(&mut self, system: &System, groups: impl IntoIterator<Item = GroupId>, change: &RowChange) {
        for group in groups {
            let target = self.targets.get_mut(&group).expect("a row goes to a successor of its group");
            target.collected.push(change.clone());
            target.collected_bytes += ROW_BYTES + change.size();
            if target.collected_bytes >= system.cluster.env.copy_step_bytes() / ENTRIES_IN_STEP {
                target.queue(self.round, None);
            }
        }
    }

    async fn send(&mut self, system: &System) -> Result<()> {
        try_join_all(self.targets.iter_mut().map(|(group, target)| target.send(system, *group))).await.map(drop)
    }
}

impl Target {
    /// Makes an entry of the collected changes.
    fn queue(&mut self, round: u64, last: Option<Vec<InheritedMark>>) {
        let changes = std::mem::take(&mut self.collected);
        self.unsent.push_back(Fill { round, epoch: self.epoch, n: self.next_n, changes, last });
        (self.next_n, self.collected_bytes) = (self.next_n + 1, 0);
    }

    async fn send(&mut self, system: &System, group: GroupId) -> Result<()> {
        while let Some(fill) = self.unsent.front() {
            tasks::run::<()>(system, group, &Task::Fill(fill.clone())).await?;
            self.unsent.pop_front();
        }
        Ok(())
    }
}

fn not_copied(group: GroupId) -> sdk::Error {
    outdated(format!("{group} is not being copied"))
}
