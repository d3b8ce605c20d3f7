//! Builds the keys and key ranges of the layout that [`crate::replica`] describes.

use super::Generation;
use bytes::{BufMut, Bytes, BytesMut};
use std::ops::Range;
use wire::ids::ReplicaId;

const STATE: u8 = 1;
const ROWS: u8 = 2;
/// The length of a row key's prefix: the tag, the replica id and the generation.
pub const ROWS_PREFIX: usize = 1 + 8 + 4;

/// The key of a replica's state row.
pub fn state(replica: ReplicaId) -> [u8; 9] {
    let mut key = [STATE; 9];
    key[1..].copy_from_slice(&replica.0.to_be_bytes());
    key
}

/// The replica whose state row has this key.
pub fn replica_of_state(key: &[u8]) -> Option<ReplicaId> {
    let id = key.strip_prefix(&[STATE])?;
    Some(ReplicaId(u64::from_be_bytes(id.try_into().ok()?)))
}

/// Returns the range that holds every replica's state row.
pub fn states() -> Range<[u8; 1]> {
    [STATE]..[STATE + 1]
}

/// Returns the prefix of every row key of this generation.
pub fn rows_prefix(replica: ReplicaId, generation: Generation) -> [u8; ROWS_PREFIX] {
    let mut prefix = [ROWS; ROWS_PREFIX];
    prefix[1..9].copy_from_slice(&replica.0.to_be_bytes());
    prefix[9..].copy_from_slice(&generation.0.to_be_bytes());
    prefix
}

/// Returns the range that holds exactly the rows of one generation.
pub fn rows(replica: ReplicaId, generation: Generation) -> Range<Bytes> {
    let prefix = rows_prefix(replica, generation);
    Bytes::copy_from_slice(&prefix)..end_of(&prefix)
}

/// Returns the key range that holds exactly the replica's rows in the generations before `generation`.
pub fn rows_before(replica: ReplicaId, generation: Generation) -> Range<Bytes> {
    let (from, to) = (rows_prefix(replica, Generation(0)), rows_prefix(replica, generation));
    Bytes::copy_from_slice(&from)..Bytes::copy_from_slice(&to)
}

/// Returns the key range that holds exactly the replica's rows in the generations after `generation`.
pub fn rows_after(replica: ReplicaId, generation: Generation) -> Range<Bytes> {
    rows(replica, generation).end..all_rows(replica).end
}

/// Returns the range that holds exactly the rows of one replica, in all generations.
pub fn all_rows(replica: ReplicaId) -> Range<Bytes> {
    let prefix = rows_prefix(replica, Generation(0));
    Bytes::copy_from_slice(&prefix)..end_of(&prefix[..9])
}

/// Returns a row's full key in the engine.
pub fn row(prefix: &[u8; ROWS_PREFIX], key: &[u8]) -> Bytes {
    let mut absolute = BytesMut::with_capacity(ROWS_PREFIX + key.len());
    absolute.put_slice(prefix);
    absolute.put_slice(key);
    absolute.freeze()
}

/// Returns the smallest key that is greater than every key with this prefix. The prefix must not consist only of `ff`
/// bytes.
pub fn end_of(prefix: &[u8]) -> Bytes {
    let kept = prefix.iter().rposition(|byte| *byte != 0xff).expect("the prefix is not all 0xff");
    let mut end = BytesMut::from(&prefix[..=kept]);
    end[kept] += 1;
    end.freeze()
}
