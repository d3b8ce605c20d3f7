//! Each group has one history. Every replica applies the same entry at each index, and every acknowledged entry is in
//! the history exactly once and stays there. Rebuilding a group may truncate its history, but must keep every entry
//! that a survivor had applied.

use crate::oracle::Ledger;
use bytes::Bytes;
use cluster::consensus::{Committed, EntryPayload, ReplicaSeed};
use cluster::entry::Entry;
use cluster::invariants::clock_never_falls;
use cluster::runtime::Phase;
use std::collections::BTreeMap;
use storage::log::{self, EntryKind};
use storage::state::Op;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// The identity of a client's entry: its group, writer, epoch and sequence number.
pub type EntryId = (GroupId, String, u64, u64);

/// Every entry that any replica has applied.
#[derive(Default)]
pub struct History {
    entries: BTreeMap<(GroupId, Index), (Term, EntryPayload)>,
    groups: BTreeMap<GroupId, Model>,
    /// The entries that took effect.
    pub ledger: Ledger<EntryId>,
    /// The index of each group's last membership change.
    changed: BTreeMap<GroupId, Index>,
    /// The index up to which each replica's rows are flushed.
    flushed: BTreeMap<ReplicaId, Index>,
    /// The first replica of each rebuilt group. Earlier replicas no longer count.
    rebuilt: BTreeMap<GroupId, ReplicaId>,
    /// The index up to which the next rebuild of each group must keep the history.
    required: BTreeMap<GroupId, Index>,
}

/// The expected rows of a group, computed from its entries alone.
pub struct Model {
    pub applied: Index,
    pub rows: BTreeMap<Bytes, Bytes>,
    pub phase: Option<Phase>,
    /// Each writer's current epoch, last sequence number and clock.
    views: BTreeMap<String, (u64, u64, i64)>,
}

impl Default for Model {
    fn default() -> Model {
        // A group is bootstrapped with its first index already applied.
        Model { applied: Index(1), rows: BTreeMap::new(), phase: None, views: BTreeMap::new() }
    }
}

impl History {
    pub fn applied(&mut self, group: GroupId, replica: ReplicaId, committed: &Committed) -> Result<(), String> {
        if self.is_superseded(group, replica) {
            return Ok(());
        }
        let Committed { index, term, what, .. } = committed;
        let model = self.groups.entry(group).or_default();
        if *index <= model.applied {
            return match self.entries.get(&(group, *index)) {
                Some((t, w)) if (t, w) == (term, what) => Ok(()),
                Some((t, w)) => Err(format!(
                    "{group} at {index}: {replica} applies {what:.60?} of {term}, and another applied {w:.60?} of {t}"
                )),
                None => Err(format!("{group} at {index}: {replica} applies an entry from the group's bootstrap")),
            };
        }
        if index.0 != model.applied.0 + 1 {
            return Err(format!("{group} at {index}: {replica} skips entries; the history ends at {}", model.applied));
        }
        model.applied = *index;
        self.entries.insert((group, *index), (*term, what.clone()));
        if matches!(what, EntryPayload::Members(_)) {
            self.changed.insert(group, *index);
        }
        let EntryPayload::Entry(bytes) = what else { return Ok(()) };
        let entry = Entry::decode(bytes.clone()).map_err(|error| error.to_string())?;
        let (writer, epoch, n) = (entry.fence.writer, entry.fence.epoch, entry.fence.n);
        let before = model.views.get(&writer).copied();
        let passes_fence = n == 0 || before.is_some_and(|(open, last, _)| (open, last) == (epoch, n - 1));
        if !passes_fence || model.phase.is_some_and(|phase| !phase.admits(&writer)) {
            return Ok(());
        }
        if let Some((_, _, then)) = before {
            clock_never_falls(group, &writer, then, entry.now_ns)?;
        }
        model.views.insert(writer.clone(), (epoch, n, entry.now_ns));
        model.phase = Phase::set_by(&entry.ops).map_err(|error| error.to_string())?.or(model.phase);
        entry.ops.into_iter().for_each(|op| model.write(op));
        self.ledger.landed((group, writer, epoch, n), *index)
    }

    /// Whether the replica is from before its group's latest rebuild.
    pub fn is_superseded(&self, group: GroupId, replica: ReplicaId) -> bool {
        self.rebuilt.get(&group).is_some_and(|first| replica < *first)
    }

    /// The number of groups that were rebuilt.
    pub fn rebuilds(&self) -> usize {
        self.rebuilt.len()
    }

    /// Records that a survivor of the group has applied its history up to `index`.
    pub fn must_keep(&mut self, group: GroupId, index: Index) {
        self.required.insert(group, index);
    }

    /// Replaces a group's history with its entries up to `applied`, followed by `tail`. Returns false if this rebuild
    /// was recorded before.
    pub fn rebuilt(&mut self, seed: &ReplicaSeed, applied: Index, tail: &[log::Entry]) -> Result<bool, String> {
        let (group, start) = (seed.group, &seed.state);
        if self.rebuilt.insert(group, seed.replica) == Some(seed.replica) {
            return Ok(false);
        }
        let old = self.entries.range((group, Index(0))..=(group, applied));
        let mut entries: BTreeMap<Index, _> = old.map(|((_, index), entry)| (*index, entry.clone())).collect();
        for entry in tail.iter().filter(|entry| entry.index > applied) {
            let is_proposal = entry.kind == EntryKind::Normal && !entry.data.is_empty();
            let what = if is_proposal { EntryPayload::Entry(entry.data.clone()) } else { EntryPayload::Nothing };
            entries.insert(entry.index, (entry.term, what));
        }
        let required = self.required.remove(&group).unwrap_or_default();
        if entries.get(&required).map(|(term, _)| term) != self.entries.get(&(group, required)).map(|(term, _)| term) {
            return Err(format!("{group} is rebuilt without entry {required}, which a survivor had applied"));
        }
        let last = entries.keys().next_back().copied().unwrap_or(applied);
        if start.applied.0 != last.0 + 1 {
            return Err(format!("{group} is rebuilt at {}, but its survivor's log ends at {last}", start.applied));
        }
        entries.insert(start.applied, (start.applied_term, EntryPayload::Members(start.conf.clone())));
        self.entries.retain(|(of, _), _| *of != group);
        self.groups.insert(group, Model::default());
        self.ledger.forget(|id| id.0 == group);
        for (index, (term, what)) in entries.into_iter().filter(|(index, _)| index.0 > 1) {
            self.applied(group, seed.replica, &Committed { index, term, what, ticket: None })?;
        }
        Ok(true)
    }

    pub fn flushed(&mut self, replica: ReplicaId, index: Index) {
        self.flushed.insert(replica, index);
    }

    /// Returns whether the newest applied membership has exactly these voters, and the replica has flushed it and so
    /// would restart with it.
    pub fn keeps_voters(&self, group: GroupId, replica: ReplicaId, voters: &[ReplicaId]) -> bool {
        let Some(index) = self.changed.get(&group) else { return false };
        let Some((_, EntryPayload::Members(conf))) = self.entries.get(&(group, *index)) else { return false };
        conf.voters == voters && conf.voters_outgoing.is_empty() && self.flushed.get(&replica) >= Some(index)
    }

    pub fn model(&self, group: GroupId) -> Option<&Model> {
        self.groups.get(&group)
    }
}

impl Model {
    fn write(&mut self, op: Op) {
        match op {
            Op::Put { key, value } => drop(self.rows.insert(key, value)),
            Op::Delete { key } => drop(self.rows.remove(&key)),
            Op::DeleteRange { from, to } => self.rows.retain(|key, _| *key < from || *key >= to),
        }
    }
}
