//! A hash map for the lookups that every call makes, in which a tree would compare a dozen names.

use std::hash::{BuildHasherDefault, Hasher};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Its hash function is no secret, so callers must not choose its keys unless their number is bounded.
// tidy: order because the hash function has no random seed
pub type LookupMap<K, V> = std::collections::HashMap<K, V, BuildHasherDefault<FixedHasher>>;

#[derive(Default)]
pub struct FixedHasher(u64);

impl Hasher for FixedHasher {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.0 = xxh3_64_with_seed(bytes, self.0);
    }

    /// A string ends with such a byte, which needs no further mixing.
    #[inline]
    fn write_u8(&mut self, byte: u8) {
        self.0 ^= u64::from(byte);
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.0
    }
}
