//! A heuristic that keeps streamed files out of the block cache, where one download would evict every hot row.
//!
//! A row's size is known only after it has been read. But the keys of a blob's pieces differ only in their last bytes,
//! so one large row predicts that its neighbours are large. A wrong guess costs one read from the page cache.

use std::sync::atomic::{AtomicU32, Ordering};

const LARGE_BYTES: usize = 128 << 10;
/// The length of the piece number at the end of a key.
const TAIL_BYTES: usize = 4;

/// The hashes of the keys, without their piece numbers, under which large rows were most recently read.
#[derive(Default)]
pub struct Bulk([AtomicU32; 32]);

impl Bulk {
    /// Calls `read` with a flag that says whether it should fill the block cache.
    pub fn get<E>(
        &self,
        key: &[u8],
        read: impl FnOnce(bool) -> Result<Option<Vec<u8>>, E>,
    ) -> Result<Option<Vec<u8>>, E> {
        let stem = crc32fast::hash(&key[..key.len().saturating_sub(TAIL_BYTES)]);
        let slot = &self.0[stem as usize % self.0.len()];
        let expected = slot.load(Ordering::Relaxed) == stem;
        let row = read(!expected)?;
        let is_large = row.as_ref().is_some_and(|row| row.len() >= LARGE_BYTES);
        if is_large != expected {
            slot.store(if is_large { stem } else { !stem }, Ordering::Relaxed);
        }
        Ok(row)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_bypasses_the_block_cache_only_after_a_neighbouring_row_was_large() {
        let bulk = Bulk::default();
        for (key, bytes, cached) in [
            ("film0001", LARGE_BYTES, true),
            ("user0001", 9, true),
            ("film0002", LARGE_BYTES, false),
            ("film0003", 9, false),
            ("film0003", 9, true),
        ] {
            let read = |fill| if fill == cached { Ok(Some(vec![0; bytes])) } else { Err(key) };
            bulk.get(key.as_bytes(), read).unwrap();
        }
    }
}
