//! The in-memory form of a row in the pending buffer and the row cache.

use bytes::{Buf, Bytes};
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// A key, and its hash.
#[derive(Clone, Copy)]
pub struct Hashed<'a> {
    pub key: &'a [u8],
    pub hash: u64,
}

impl Hashed<'_> {
    pub fn of(key: &[u8]) -> Hashed<'_> {
        Hashed { key, hash: xxh3_64(key) }
    }

    /// Returns the upper half of the hash. It is independent of the cache slot and the filter bit, which use other bits
    /// of the hash.
    fn tag(self) -> u32 {
        (self.hash >> 32) as u32
    }
}

/// The value stored under a key, or a record that there is none. Clones share the bytes.
#[derive(Clone)]
pub struct Row {
    /// Part of the key's hash, so that a lookup can skip other rows without reading their keys.
    tag: u32,
    key_bytes: u32,
    /// The key followed by the stored value. A stored value always has a checksum, so an empty one means that the row
    /// does not exist.
    bytes: Arc<[u8]>,
}

impl Row {
    /// `bytes` is the key followed by the stored value.
    pub fn new(key: Hashed, bytes: &[u8]) -> Row {
        let key_bytes = u32::try_from(key.key.len()).expect("a key fits in one log entry, so it is under 4 GiB");
        Row { tag: key.tag(), key_bytes, bytes: bytes.into() }
    }

    pub fn key(&self) -> &[u8] {
        &self.bytes[..self.key_bytes as usize]
    }

    /// Returns the stored value, or `None` if the row does not exist.
    pub fn stored(&self) -> Option<&[u8]> {
        Some(&self.bytes[self.key_bytes as usize..]).filter(|stored| !stored.is_empty())
    }

    /// Works like [`Row::stored`], but the result shares the row's memory and can outlive it.
    pub fn shared_stored(&self) -> Option<Bytes> {
        self.stored()?;
        let mut stored = Bytes::from_owner(self.bytes.clone());
        stored.advance(self.key_bytes as usize);
        Some(stored)
    }

    pub fn has_key(&self, key: Hashed) -> bool {
        self.tag == key.tag() && self.key() == key.key
    }

    pub fn has_key_of(&self, other: &Row) -> bool {
        self.tag == other.tag && self.key() == other.key()
    }

    /// Returns the size of the key and the stored value.
    pub fn size_bytes(&self) -> usize {
        self.bytes.len()
    }
}
