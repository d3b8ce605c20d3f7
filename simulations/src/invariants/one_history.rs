//! Each group has one history. Every replica applies the same entry at each index, and every acknowledged entry is in
//! the history exactly once and stays there.

use crate::oracle::Ledger;
use bytes::Bytes;
use cluster::consensus::{Committed, EntryPayload};
use cluster::entry::Entry;
use cluster::invariants::clock_never_falls;
use std::collections::BTreeMap;
use storage::state::Op;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// What an entry of a client is known by: group, writer, epoch, n.
pub type EntryId = (GroupId, String, u64, u64);

/// Every entry that anybody applied.
#[derive(Default)]
pub struct History {
    entries: BTreeMap<(GroupId, Index), (Term, EntryPayload)>,
    groups: BTreeMap<GroupId, Model>,
    /// Which of them had their effect.
    pub ledger: Ledger<EntryId>,
    /// Where each group's membership last changed.
    changed: BTreeMap<GroupId, Index>,
    /// How far each replica's rows are on its disk.
    flushed: BTreeMap<ReplicaId, Index>,
}

/// What a group's rows must be, by the entries alone.
pub struct Model {
    pub applied: Index,
    pub rows: BTreeMap<Bytes, Bytes>,
    /// Each writer's open view, how far it is, and its clock.
    views: BTreeMap<String, (u64, u64, i64)>,
}

impl Default for Model {
    fn default() -> Model {
        // A group is founded with its first index applied.
        Model { applied: Index(1), rows: BTreeMap::new(), views: BTreeMap::new() }
    }
}

impl History {
    pub fn applied(&mut self, group: GroupId, replica: ReplicaId, committed: &Committed) -> Result<(), String> {
        let Committed { index, term, what, .. } = committed;
        let model = self.groups.entry(group).or_default();
        if *index <= model.applied {
            return match self.entries.get(&(group, *index)) {
                Some((t, w)) if (t, w) == (term, what) => Ok(()),
                Some((t, w)) => Err(format!(
                    "{group} at {index}: {replica} applies {what:.60?} of {term}, and another applied {w:.60?} of {t}"
                )),
                None => Err(format!("{group} at {index}: {replica} applies again what the group was founded with")),
            };
        }
        if index.0 != model.applied.0 + 1 {
            return Err(format!("{group} at {index}: {replica} is ahead of all, who are at {}", model.applied));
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
        let fits = n == 0 || before.is_some_and(|(open, last, _)| (open, last) == (epoch, n - 1));
        if !fits {
            return Ok(());
        }
        if let Some((_, _, then)) = before {
            clock_never_falls(group, &writer, then, entry.now_ns)?;
        }
        model.views.insert(writer.clone(), (epoch, n, entry.now_ns));
        entry.ops.into_iter().for_each(|op| model.write(op));
        self.ledger.landed((group, writer, epoch, n), *index)
    }

    pub fn flushed(&mut self, replica: ReplicaId, index: Index) {
        self.flushed.insert(replica, index);
    }

    /// It would start again under the newest membership that was applied, and that has these voters.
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
