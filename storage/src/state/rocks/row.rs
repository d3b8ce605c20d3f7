//! The in-memory form of a row in the pending buffer and the row cache.

use bytes::Bytes;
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

    /// The half that chooses no slot and no bit.
    fn tag(self) -> u32 {
        (self.hash >> 32) as u32
    }
}

/// What is stored under a key, or that nothing is. Clones share the bytes.
#[derive(Clone)]
pub struct Row {
    /// Of the key's hash: so other rows' bytes are not looked at.
    tag: u32,
    key_bytes: u32,
    /// Key, then stored value. That has a checksum, so an empty one means that there is no such row.
    bytes: Arc<[u8]>,
}

impl Row {
    /// `bytes` is the key followed by the stored value.
    pub fn new(key: Hashed, bytes: &[u8]) -> Row {
        let key_bytes = u32::try_from(key.key.len()).expect("a key is of one entry of the log");
        Row { tag: key.tag(), key_bytes, bytes: bytes.into() }
    }

    pub fn key(&self) -> &[u8] {
        &self.bytes[..self.key_bytes as usize]
    }

    /// `None`: there is no such row.
    pub fn stored(&self) -> Option<&[u8]> {
        Some(&self.bytes[self.key_bytes as usize..]).filter(|stored| !stored.is_empty())
    }

    /// As [`Row::stored`], for a reader.
    pub fn found(&self) -> Option<Bytes> {
        self.stored().map(Bytes::copy_from_slice)
    }

    pub fn is_of(&self, key: Hashed) -> bool {
        self.tag == key.tag() && self.key() == key.key
    }

    pub fn has_key_of(&self, other: &Row) -> bool {
        self.tag == other.tag && self.key() == other.key()
    }

    /// Of key and stored value.
    pub fn size_bytes(&self) -> usize {
        self.bytes.len()
    }
}
