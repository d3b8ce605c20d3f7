//! The format of a log entry. An entry holds the effects of commands, and a fencing token which ensures that they apply
//! only to the state they were computed from (P1).
//!
//! A *writer* is one service's actor in one group. It computes effects on a *view*, its speculative state. The writer
//! *opens* a view with a special entry that carries an epoch never used before. Its proposals then carry that epoch and
//! a sequence number n = 1, 2, 3 … Applying an entry changes nothing if its epoch is not the open one or its n is not
//! the last plus one. So after a lost term, a restarted actor or a dropped proposal, effects that were computed on an
//! outdated state are ignored, wherever they appear in the log.
//!
//! | bytes | field |
//! |---|---|
//! | 1 | version |
//! | 1 | 0 = opens a view, 1 = effects |
//! | 1 + … | writer: length, UTF-8 |
//! | 8 | epoch |
//! | 8 | n; 0 in an opening |
//! | 8 | the group's clock at the leader, ns since 1970 (P13) |
//! | rest | operations: tag, then each part as length (4) and bytes |

use bytes::{Buf, BufMut, Bytes, BytesMut};
use storage::state::Op;

const VERSION: u8 = 1;
const OPEN: u8 = 0;
const EFFECTS: u8 = 1;
/// The writer of the entries that [`Entry::marker`] creates.
const MARKER: &str = "~compare";

/// One entry, as proposed by a leader and applied by every replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub fence: Fence,
    /// The group's clock at this entry. It never decreases from one entry of a writer to the next.
    pub now_ns: i64,
    /// The operations, with keys relative to the replica. An entry that opens a view has none.
    pub ops: Vec<Op>,
}

/// The fencing token of an entry. It identifies the writer's view (its overlay of uncommitted writes) that produced the
/// entry, and the entry's position in that view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fence {
    /// The service's name.
    pub writer: String,
    /// Identifies the view. No two views that this writer ever opens in this group have the same epoch.
    pub epoch: u64,
    /// The sequence number within the view. Entry 0 opens it.
    pub n: u64,
}

/// Identifies a proposal on every replica, independently of its log index. It is unique because epochs are random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct ProposalId {
    pub epoch: u64,
    pub n: u64,
}

/// An entry could not be decoded. The node must stop, and must never skip the entry.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    #[error("a log entry has version {0}, but this program reads version {VERSION}: upgrade the program")]
    Newer(u8),
    #[error("the `{0}` field of a log entry is malformed")]
    Malformed(&'static str),
}

impl Entry {
    /// Creates a *marker*, an entry without operations at which the replicas of a group can be compared. See
    /// [`crate::runtime::ReplicaCell::on_marker`].
    pub fn marker(id: u64) -> Entry {
        Entry { fence: Fence { writer: MARKER.into(), epoch: id, n: 0 }, now_ns: 0, ops: Vec::new() }
    }

    /// Returns the id of an encoded marker, or `None` for any other entry.
    pub(crate) fn marker_id(encoded: &[u8]) -> Option<u64> {
        let [VERSION, OPEN, length, rest @ ..] = encoded else { return None };
        let (writer, mut rest) = rest.split_at_checked(usize::from(*length))?;
        rest.try_get_u64_le().ok().filter(|_| writer == MARKER.as_bytes())
    }

    pub fn encode(&self) -> Bytes {
        let size: usize = self.ops.iter().map(op_size).sum();
        let mut out = BytesMut::with_capacity(27 + self.fence.writer.len() + size);
        out.put_u8(VERSION);
        out.put_u8(if self.fence.n == 0 { OPEN } else { EFFECTS });
        out.put_u8(self.fence.writer.len() as u8);
        out.put_slice(self.fence.writer.as_bytes());
        out.put_u64_le(self.fence.epoch);
        out.put_u64_le(self.fence.n);
        out.put_i64_le(self.now_ns);
        for op in &self.ops {
            match op {
                Op::Put { key, value } => put_op(&mut out, 0, [key, value]),
                Op::Delete { key } => put_op(&mut out, 1, [key]),
                Op::DeleteRange { from, to } => put_op(&mut out, 2, [from, to]),
            }
        }
        out.freeze()
    }

    /// Reads only the proposal id of an encoded entry.
    pub fn proposal_id(encoded: &[u8]) -> Option<ProposalId> {
        let [VERSION, _kind, writer, rest @ ..] = encoded else { return None };
        let mut rest = rest.get(usize::from(*writer)..)?;
        Some(ProposalId { epoch: rest.try_get_u64_le().ok()?, n: rest.try_get_u64_le().ok()? })
    }

    /// Decodes an entry. The result shares the bytes of `input`, and only the writer's name is copied.
    pub fn decode(mut input: Bytes) -> Result<Entry, EntryError> {
        let version = input.try_get_u8().map_err(|_| EntryError::Malformed("version"))?;
        if version != VERSION {
            return Err(EntryError::Newer(version));
        }
        let kind = input.try_get_u8().map_err(|_| EntryError::Malformed("kind"))?;
        let length = input.try_get_u8().map_err(|_| EntryError::Malformed("writer"))?;
        let writer = take(&mut input, length.into(), "writer")?;
        let writer = String::from_utf8(writer.to_vec()).map_err(|_| EntryError::Malformed("writer"))?;
        let epoch = input.try_get_u64_le().map_err(|_| EntryError::Malformed("epoch"))?;
        let n = input.try_get_u64_le().map_err(|_| EntryError::Malformed("n"))?;
        let now_ns = input.try_get_i64_le().map_err(|_| EntryError::Malformed("clock"))?;
        if kind > EFFECTS || (kind == OPEN) != (n == 0) {
            return Err(EntryError::Malformed("kind"));
        }
        let mut ops = Vec::new();
        while input.has_remaining() {
            ops.push(match input.get_u8() {
                0 => Op::Put { key: part(&mut input)?, value: part(&mut input)? },
                1 => Op::Delete { key: part(&mut input)? },
                2 => Op::DeleteRange { from: part(&mut input)?, to: part(&mut input)? },
                _ => return Err(EntryError::Malformed("operation")),
            });
        }
        Ok(Entry { fence: Fence { writer, epoch, n }, now_ns, ops })
    }
}

/// Returns the encoded size of an operation in an entry, in bytes.
pub fn op_size(op: &Op) -> usize {
    match op {
        Op::Put { key, value } => 9 + key.len() + value.len(),
        Op::Delete { key } => 5 + key.len(),
        Op::DeleteRange { from, to } => 9 + from.len() + to.len(),
    }
}

fn put_op<const N: usize>(out: &mut BytesMut, tag: u8, parts: [&Bytes; N]) {
    out.put_u8(tag);
    for part in parts {
        out.put_u32_le(part.len() as u32);
        out.put_slice(part);
    }
}

fn part(input: &mut Bytes) -> Result<Bytes, EntryError> {
    let length = input.try_get_u32_le().map_err(|_| EntryError::Malformed("length"))?;
    take(input, length as usize, "operation")
}

fn take(input: &mut Bytes, length: usize, what: &'static str) -> Result<Bytes, EntryError> {
    if input.len() < length {
        return Err(EntryError::Malformed(what));
    }
    Ok(input.split_to(length))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry() -> Entry {
        let b = |text: &'static str| Bytes::from_static(text.as_bytes());
        let ops = vec![
            Op::DeleteRange { from: b("a"), to: b("b") },
            Op::Put { key: b("a1"), value: b("one") },
            Op::Delete { key: b("z") },
            Op::Put { key: b("e"), value: Bytes::new() },
        ];
        Entry { fence: Fence { writer: "wallet".into(), epoch: 7, n: 3 }, now_ns: -5, ops }
    }

    #[test]
    fn an_entry_survives_encoding_and_decoding() {
        assert_eq!(Entry::decode(entry().encode()).unwrap(), entry());
        let open = Entry { fence: Fence { n: 0, ..entry().fence }, ops: vec![], now_ns: 1 };
        assert_eq!(Entry::decode(open.encode()).unwrap(), open);
    }

    #[test]
    fn decoding_a_truncated_entry_fails_or_yields_fewer_ops_but_never_panics() {
        let whole = entry().encode();
        for end in 0..whole.len() {
            if let Ok(short) = Entry::decode(whole.slice(..end)) {
                assert!(short.ops.len() < entry().ops.len());
            }
        }
        assert_eq!(Entry::decode(Bytes::from_static(&[9])), Err(EntryError::Newer(9)));
    }
}
