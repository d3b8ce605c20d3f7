//! Encodes a consistent view of a replica's rows as snapshot chunks.

use super::{END, HEAD, ROWS, VERSION};
use crate::replica::hash::RowHasher;
use crate::replica::store::ReplicaStore;
use crate::replica::{Error, ReplicaState, Rows};
use bytes::{BufMut, Bytes, BytesMut};
use std::ops::ControlFlow;

/// Sends the chunks from `from` on, until `send` stops it. Returns true if it reached the end. The same view always
/// produces the same chunks.
fn write(
    rows: &Rows<'_>,
    chunk_bytes: usize,
    from: u32,
    send: &mut dyn FnMut(Bytes) -> ControlFlow<()>,
) -> Result<bool, Error> {
    let mut chunks = Chunks { state: rows.state(), next: 0, from, send };
    if chunks.send(HEAD, &rows.state().conf_state).is_break() {
        return Ok(false);
    }
    let (mut hasher, mut body, mut flow) = (RowHasher::default(), BytesMut::new(), ControlFlow::Continue(()));
    rows.visit_all(&mut |key, value| {
        hasher.row(key, value);
        for part in [key, value] {
            body.put_u32(u32::try_from(part.len()).expect("a row is smaller than 4 GiB"));
            body.put_slice(part);
        }
        if body.len() >= chunk_bytes {
            flow = chunks.send(ROWS, &body);
            body.clear();
        }
        flow
    })?;
    if flow.is_continue() && !body.is_empty() {
        flow = chunks.send(ROWS, &body);
    }
    if flow.is_continue() {
        let mut end = BytesMut::new();
        end.put_u64(hasher.rows);
        end.put_u128(hasher.hash());
        flow = chunks.send(END, &end);
    }
    Ok(flow.is_continue())
}

struct Chunks<'a> {
    state: &'a ReplicaState,
    next: u32,
    /// The first chunk to send. The receiver already has the earlier ones.
    from: u32,
    send: &'a mut dyn FnMut(Bytes) -> ControlFlow<()>,
}

impl Chunks<'_> {
    fn send(&mut self, kind: u8, body: &[u8]) -> ControlFlow<()> {
        let number = self.next;
        self.next = number.checked_add(1).expect("a snapshot has fewer than 2^32 chunks");
        if number < self.from {
            return ControlFlow::Continue(());
        }
        let mut chunk = BytesMut::with_capacity(26 + body.len());
        chunk.put_u8(VERSION);
        chunk.put_u8(kind);
        chunk.put_u32(number);
        chunk.put_u64(self.state.applied.0);
        chunk.put_u64(self.state.applied_term.0);
        chunk.put_slice(body);
        let sum = crc32fast::hash(&chunk);
        chunk.put_u32(sum);
        (self.send)(chunk.freeze())
    }
}

impl ReplicaStore {
    /// Passes the chunks of a consistent snapshot to `send` until it stops, and returns whether the end was reached.
    /// Each chunk has about `chunk_bytes` (see [`super::CHUNK_BYTES`]). This blocks as long as `send` does, holding one
    /// engine snapshot and one chunk, so do not call it on the consensus thread or an async one.
    pub fn snapshot(&self, chunk_bytes: usize, send: &mut dyn FnMut(Bytes) -> ControlFlow<()>) -> Result<bool, Error> {
        self.view(|rows| write(rows, chunk_bytes, 0, send))
    }
}

impl<'a> Rows<'a> {
    /// Streams this view as a snapshot, starting at chunk `from`. It is [`ReplicaStore::snapshot`] for a caller
    /// that already holds a view. The skipped chunks are still read, because the last chunk holds a hash of all rows.
    pub fn snapshot(
        &self,
        chunk_bytes: usize,
        from: u32,
        send: &mut dyn FnMut(Bytes) -> ControlFlow<()>,
    ) -> Result<bool, Error> {
        write(self, chunk_bytes, from, send)
    }
}
