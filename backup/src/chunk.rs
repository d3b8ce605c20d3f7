//! A chunk holds consecutive rows of one group, compressed and encrypted.
//!
//! Where a chunk ends depends on the rows' keys and not on their position, so a change to a row alters the chunk that
//! holds it and rarely any other.

use crate::keys::{Content, Keys};
use bytes::{Buf, Bytes};
use std::ops::ControlFlow;
use storage::state::{Order, View};

const BYTES_MIN: usize = 32 << 10;
/// Once a chunk has its minimum size, it ends after this many further bytes on average.
const BYTES_MEAN: u64 = 64 << 10;
const BYTES_MAX: usize = 512 << 10;
pub(crate) const COMPRESSION_LEVEL: i32 = 1;
/// A row key begins with a small tag, so every key is below this one.
const END: [u8; 16] = [0xff; 16];

/// A key and its value.
pub type Row = (Bytes, Bytes);

/// An encrypted chunk, and the key at which the next one begins.
pub(crate) struct Encoded {
    pub data: Vec<u8>,
    pub next: Option<Bytes>,
}

/// Encodes the chunk that begins at the key `from`.
pub(crate) fn encode(rows: &dyn View, from: &[u8], keys: &Keys) -> Result<Encoded, String> {
    let (mut plain, mut next, mut is_full, mut tag) = (Vec::new(), None, false, None);
    let visited = rows.visit(from..&END[..], Order::Ascending, &mut |key, value| {
        // The bookkeeping rows change all the time. They have other tags than the services' rows, and get their own
        // chunks.
        if is_full || *tag.get_or_insert(key.first().copied()) != key.first().copied() {
            next = Some(Bytes::copy_from_slice(key));
            return ControlFlow::Break(());
        }
        for part in [key, value] {
            plain.extend_from_slice(&(part.len() as u32).to_le_bytes());
            plain.extend_from_slice(part);
        }
        let is_boundary = || xxhash_rust::xxh3::xxh3_64(key) % BYTES_MEAN < (key.len() + value.len()) as u64;
        is_full = plain.len() >= BYTES_MAX || plain.len() >= BYTES_MIN && is_boundary();
        ControlFlow::Continue(())
    });
    visited.map_err(|error| error.to_string())?;
    let compressed = zstd::bulk::compress(&plain, COMPRESSION_LEVEL).map_err(|error| error.to_string())?;
    Ok(Encoded { data: keys.encrypt(Content::Chunk, compressed), next })
}

/// Returns `None` if the chunk was not written by [`encode`] under these keys.
pub(crate) fn decode(data: &[u8], keys: &Keys) -> Option<Vec<Row>> {
    let mut plain = decompress(&keys.decrypt(Content::Chunk, data)?)?;
    let mut rows = Vec::new();
    while plain.has_remaining() {
        rows.push((part(&mut plain)?, part(&mut plain)?));
    }
    Some(rows)
}

/// Decompresses a frame. It must have been authenticated, because the size that it states is allocated at once.
pub(crate) fn decompress(frame: &[u8]) -> Option<Bytes> {
    let plain = match zstd::zstd_safe::get_frame_content_size(frame).ok()? {
        Some(bytes) => zstd::bulk::decompress(frame, usize::try_from(bytes).ok()?),
        None => zstd::decode_all(frame),
    };
    plain.ok().map(Bytes::from)
}

/// Takes a value that is preceded by its length.
pub(crate) fn part(plain: &mut Bytes) -> Option<Bytes> {
    let length = plain.try_get_u32_le().ok()? as usize;
    (length <= plain.len()).then(|| plain.split_to(length))
}
