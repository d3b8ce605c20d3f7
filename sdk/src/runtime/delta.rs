//! Staged writes: the uncommitted changes of one or more commands.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Bound;

/// One change to rows.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Op {
    Put { key: Bytes, value: Bytes },
    Delete { key: Bytes },
    DeleteRange { from: Bytes, to: Bytes },
}

/// The state of a key according to the staged writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Staged<'a> {
    Put(&'a Bytes),
    Deleted,
    /// The key has no staged write, so its value must be read from the underlying rows.
    Unknown,
}

/// Writes that are staged but not yet visible to queries. Each has a *stamp*, which identifies the proposal that
/// carries it.
///
/// Range deletions apply before single keys. A key inside a staged range is always newer than the range, because
/// staging a range drops the keys that it covers.
#[derive(Clone, Debug, Default)]
pub struct Delta {
    points: BTreeMap<Bytes, (u64, Option<Bytes>)>,
    ranges: Vec<(u64, Bytes, Bytes)>,
}

impl Delta {
    /// Stages `op` under `stamp`. Stamps must never decrease.
    pub fn stage(&mut self, stamp: u64, op: Op) {
        match op {
            Op::Put { key, value } => drop(self.points.insert(key, (stamp, Some(value)))),
            Op::Delete { key } => drop(self.points.insert(key, (stamp, None))),
            Op::DeleteRange { from, to } => {
                if from >= to {
                    return;
                }
                let covered: Vec<Bytes> =
                    self.points.range(from.clone()..to.clone()).map(|(key, _)| key.clone()).collect();
                covered.iter().for_each(|key| {
                    self.points.remove(key);
                });
                self.ranges.push((stamp, from, to));
            }
        }
    }

    /// Forgets the writes with stamps up to and including `stamp`, once they have been applied to the underlying rows.
    pub fn settle(&mut self, stamp: u64) {
        // Only a few proposals are staged at a time, so scanning all keys is cheaper than tracking the keys of each
        // proposal's stamp.
        self.points.retain(|_, (staged, _)| *staged > stamp);
        self.ranges.retain(|(staged, ..)| *staged > stamp);
    }

    /// Returns the staged state of `key`.
    pub fn get(&self, key: &[u8]) -> Staged<'_> {
        match self.points.get(key) {
            Some((_, Some(value))) => Staged::Put(value),
            Some((_, None)) => Staged::Deleted,
            None if self.ranges.iter().any(|(_, from, to)| from.as_ref() <= key && key < to.as_ref()) => {
                Staged::Deleted
            }
            None => Staged::Unknown,
        }
    }

    /// Returns the staged single keys with `from ≤ key < to`, in order. A value of `None` is a deletion.
    pub fn points(&self, from: &[u8], to: &[u8]) -> impl DoubleEndedIterator<Item = (&Bytes, &Option<Bytes>)> {
        let bounds = if from < to {
            (Bound::Included(from), Bound::Excluded(to))
        } else {
            (Bound::Included(to), Bound::Excluded(to))
        };
        self.points.range::<[u8], _>(bounds).map(|(key, (_, value))| (key, value))
    }

    /// Returns whether any staged write affects a key with `from ≤ key < to`.
    pub(crate) fn touches(&self, from: &[u8], to: &[u8]) -> bool {
        self.points(from, to).next().is_some()
            || self.ranges.iter().any(|(_, start, end)| start.as_ref() < to && from < end.as_ref())
    }

    /// Returns whether nothing is staged.
    pub fn is_empty(&self) -> bool {
        self.points.is_empty() && self.ranges.is_empty()
    }

    /// Returns all staged writes, with range deletions first.
    pub fn into_ops(self) -> Vec<Op> {
        let ranges = self.ranges.into_iter().map(|(_, from, to)| Op::DeleteRange { from, to });
        let points = self.points.into_iter().map(|(key, (_, value))| match value {
            Some(value) => Op::Put { key, value },
            None => Op::Delete { key },
        });
        ranges.chain(points).collect()
    }
}
