//! The four-byte checksum after every stored value, which turns a flipped bit or a misdirected read into an error.
//!
//! The checksum also covers the key, so a valid value under the wrong key counts as damage. Engines store values with
//! [`with_checksum`] and read them through [`Checked`]. No engine computes or verifies a checksum itself.

use super::{Error, OnRow, Order, View, joined};
use bytes::Bytes;
use std::ops::{ControlFlow, Range};

const LEN: usize = 4;

/// The stored form of `value` under `key`.
pub fn with_checksum(key: &[u8], value: &[u8]) -> Bytes {
    let mut stored = Vec::with_capacity(value.len() + LEN);
    append_with_checksum(key, value, &mut stored);
    stored.into()
}

/// Works like [`with_checksum`], but appends to `stored`.
pub fn append_with_checksum(key: &[u8], value: &[u8], stored: &mut Vec<u8>) {
    stored.extend_from_slice(value);
    stored.extend_from_slice(&sum(key, value).to_be_bytes());
}

/// Verifies the checksum and returns the value that was stored under `key`.
fn open<'a>(key: &[u8], stored: &'a [u8]) -> Result<&'a [u8], Error> {
    match stored.split_last_chunk::<LEN>() {
        Some((value, checksum)) if *checksum == sum(key, value).to_be_bytes() => Ok(value),
        _ => Err(Error::Damaged { key: key.escape_ascii().to_string() }),
    }
}

fn sum(key: &[u8], value: &[u8]) -> u32 {
    // The key's length distinguishes this key and value from the same bytes split at another point.
    let length = (key.len() as u64).to_be_bytes();
    let parts = [&length[..], key, value];
    // One pass over a copy of a small row is faster than three short passes.
    if let Some(joined) = joined(&parts, &mut [0; 256]) {
        return crc32fast::hash(joined);
    }
    let mut sum = crc32fast::Hasher::new();
    parts.iter().for_each(|part| sum.update(part));
    sum.finalize()
}

/// A view that verifies and strips the checksum of each stored row.
pub struct Checked<V>(pub V);

impl<V: View> View for Checked<V> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let Some(mut stored) = self.0.get(key)? else { return Ok(None) };
        stored.truncate(open(key, &stored)?.len());
        Ok(Some(stored))
    }

    fn visit(&self, range: Range<&[u8]>, order: Order, row: OnRow) -> Result<(), Error> {
        if range.is_empty() {
            return Ok(());
        }
        let mut damage = None;
        self.0.visit(range, order, &mut |key, stored| match open(key, stored) {
            Ok(value) => row(key, value),
            Err(error) => {
                damage = Some(error);
                ControlFlow::Break(())
            }
        })?;
        damage.map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn small_and_large_rows_have_the_checksum_of_the_stored_format() {
        for length in 0..300 {
            let value = vec![7; length];
            assert_eq!(super::sum(b"key", &value), crc32fast::hash(&[&b"\0\0\0\0\0\0\0\x03key"[..], &value].concat()));
        }
    }
}
