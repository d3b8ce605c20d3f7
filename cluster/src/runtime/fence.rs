//! Enforces the fencing tokens of log entries (P1). For each writer, a *mark* records the epoch and sequence number of
//! the last entry that was applied.
//!
//! A mark is a row (key `0 writer`; value epoch, n and clock) that is written in the same batch as the effects it
//! admits. So marks are rolled back, moved and copied together with those effects.

use crate::entry::Entry;
use crate::invariants::clock_never_falls;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use std::collections::BTreeMap;
use storage::replica::{Error, ReplicaStore, Rows};
use storage::state::{Op, Order, View};
use wire::ids::GroupId;

/// The tag of the marks' rows. The rows of the SDK and of the shards have other tags.
const MARK: u8 = 0;

/// The epoch and sequence number of the last entry that was applied for a writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    pub epoch: u64,
    pub n: u64,
    /// The group's clock at that entry, in nanoseconds.
    pub now_ns: i64,
}

/// The marks of one replica, read from its rows when first asked for.
#[derive(Default)]
pub(super) struct Fences {
    marks: BTreeMap<String, Mark>,
}

impl Fences {
    /// Checks an entry's fencing token. The entry is admitted if it opens a new epoch (n = 0) or is the next entry of
    /// the current epoch. Returns the write that advances the writer's mark, or `None` if the entry must be ignored.
    pub(super) fn admit(&mut self, group: GroupId, store: &ReplicaStore, entry: &Entry) -> Result<Option<Op>, Error> {
        let fence = &entry.fence;
        if !self.marks.contains_key(&fence.writer)
            && let Some(mark) = mark(store, &fence.writer)?
        {
            self.marks.insert(fence.writer.clone(), mark);
        }
        let next = match self.marks.get(&fence.writer) {
            _ if fence.n == 0 => true,
            Some(mark) => mark.epoch == fence.epoch && mark.n + 1 == fence.n,
            None => false,
        };
        if !next {
            return Ok(None);
        }
        let mark = Mark { epoch: fence.epoch, n: fence.n, now_ns: entry.now_ns };
        if let Some(before) = self.marks.insert(fence.writer.clone(), mark)
            && let Err(violation) = clock_never_falls(group, &fence.writer, before.now_ns, mark.now_ns)
        {
            // Only log the violation. The entry is committed, so stopping here would stop every replica, and would do
            // so again after every restart.
            tracing::error!(violation, "a committed entry violates an invariant; applying it anyway");
        }
        Ok(Some(put(&fence.writer, mark)))
    }
}

/// The writer's mark in the replica's rows.
pub fn mark(store: &ReplicaStore, writer: &str) -> Result<Option<Mark>, Error> {
    store.view(|rows| mark_in(rows, writer))
}

/// Like [`mark`], but reads from a point-in-time view.
pub fn mark_in(rows: &Rows<'_>, writer: &str) -> Result<Option<Mark>, Error> {
    rows.get(&key(writer))?.map(|bytes| decode(writer, bytes)).transpose()
}

/// The marks of all writers.
pub fn marks_in(rows: &Rows<'_>) -> Result<Vec<(String, Mark)>, Error> {
    let found = rows.scan(&[MARK][..]..&[MARK + 1][..], Order::Ascending, usize::MAX)?;
    let named = found.into_iter().map(|(key, bytes)| (String::from_utf8_lossy(&key[1..]).into_owned(), bytes));
    named.map(|(writer, bytes)| decode(&writer, bytes).map(|mark| (writer, mark))).collect()
}

pub(super) fn decode(writer: &str, mut bytes: Bytes) -> Result<Mark, Error> {
    if bytes.len() != 24 {
        return Err(Error::Malformed { what: format!("the mark of writer {writer}"), why: "it is not 24 bytes long" });
    }
    Ok(Mark { epoch: bytes.get_u64(), n: bytes.get_u64(), now_ns: bytes.get_i64() })
}

/// Returns the operation that stores a writer's fencing mark.
pub fn put(writer: &str, mark: Mark) -> Op {
    Op::Put { key: key(writer), value: encode(mark) }
}

pub(super) fn key(writer: &str) -> Bytes {
    [&[MARK], writer.as_bytes()].concat().into()
}

fn encode(mark: Mark) -> Bytes {
    let mut out = BytesMut::with_capacity(24);
    out.put_u64(mark.epoch);
    out.put_u64(mark.n);
    out.put_i64(mark.now_ns);
    out.freeze()
}
