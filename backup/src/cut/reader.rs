//! Turns one group's snapshot into chunks, and keeps each until the client asks for a later one.

use super::snapshot::Snapshot;
use crate::api::{BackupChunk, CUT_GONE, ReadBackupBatchRequest, ReadBackupRequest};
use crate::chunk;
use crate::keys::{Keys, Tag, hash};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use storage::state::View;
use tokio::sync::Mutex;
use wire::Error;
use wire::error::reasons;

/// A batch ends with the chunk that brings it to this size.
const BATCH_BYTES: u64 = 2 << 20;
/// A smaller chunk counts as this size, because it may have been compressed from many rows that took long to read.
const CHUNK_BYTES_MIN: u64 = 32 << 10;

pub(super) struct Reader {
    /// The snapshot and the key at which the next chunk begins. It is `None` once the last chunk has been encoded.
    rest: Option<(Snapshot, Bytes)>,
    /// The encoded chunks from the number `first` on.
    ready: VecDeque<BackupChunk>,
    first: u64,
    keys: Arc<Keys>,
    tag: Tag,
}

impl Reader {
    pub(super) fn new(snapshot: Snapshot, keys: Arc<Keys>, tag: Tag) -> Reader {
        Reader { rest: Some((snapshot, Bytes::new())), ready: VecDeque::new(), first: 0, keys, tag }
    }

    pub(super) async fn chunk(&mut self, request: &ReadBackupRequest) -> Result<BackupChunk, Error> {
        self.seek(request.chunk).await?;
        Ok(if request.hash_only { without_data(&self.ready[0]) } else { self.ready[0].clone() })
    }

    pub(super) async fn batch(&mut self, request: &ReadBackupBatchRequest) -> Result<Vec<BackupChunk>, Error> {
        self.seek(request.first.chunk).await?;
        while self.has_less_than(BATCH_BYTES) {
            self.advance().await?;
        }
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for (number, chunk) in (self.first..).zip(&self.ready) {
            // The last chunk is a batch of its own, because the last batch of every group stays in memory.
            if bytes >= BATCH_BYTES || bytes > 0 && !chunk.tag.is_empty() {
                break;
            }
            let has_data = !request.first.hash_only || request.with_data.contains(&number);
            batch.push(if has_data { chunk.clone() } else { without_data(chunk) });
            bytes += counted_bytes(chunk);
        }
        Ok(batch)
    }

    /// Makes the chunk with this number the first of `ready`.
    async fn seek(&mut self, number: u64) -> Result<(), Error> {
        let skipped = number.checked_sub(self.first);
        if skipped == Some(self.ready.len() as u64) {
            self.advance().await?;
        }
        let skipped = skipped.filter(|skipped| *skipped < self.ready.len() as u64);
        let skipped = skipped.ok_or_else(|| CUT_GONE.refuse("the chunks of a group must be read in order"))?;
        self.ready.drain(..skipped as usize);
        self.first = number;
        Ok(())
    }

    /// Whether fewer than `bytes` are ready, and more can be encoded.
    fn has_less_than(&self, bytes: u64) -> bool {
        self.rest.is_some() && self.ready.iter().map(counted_bytes).sum::<u64>() < bytes
    }

    /// Encodes the next chunk, if there is one. Nothing changes if the future is dropped.
    async fn advance(&mut self) -> Result<(), Error> {
        let Some((snapshot, from)) = &self.rest else { return Ok(()) };
        let (from, keys) = (from.clone(), self.keys.clone());
        let encode =
            move |rows: &dyn View| chunk::encode(rows, &from, &keys).map(|encoded| (hash(&encoded.data), encoded));
        let (hash, chunk::Encoded { data, next }) =
            snapshot.read(encode).await.map_err(|why| reasons::STORAGE.refuse(why))?;
        self.tag.add(&hash);
        self.rest = self.rest.take().zip(next).map(|((snapshot, _), next)| (snapshot, next));
        let tag = if self.rest.is_none() { self.tag.finish() } else { String::new() };
        self.ready.push_back(BackupChunk { hash, bytes: data.len() as u64, data: wire::Bytes(data), tag });
        Ok(())
    }
}

/// Encodes the next batch while the client stores the current one. After an error it stops, and the client's next call
/// meets that error again.
pub(super) async fn read_ahead(reader: Weak<Mutex<Reader>>) {
    // If the reader is in use, a call is being answered, which reads ahead in its turn.
    while let Some(mut reader) = reader.upgrade().and_then(|reader| reader.try_lock_owned().ok()) {
        if !reader.has_less_than(2 * BATCH_BYTES) || reader.advance().await.is_err() {
            return;
        }
    }
}

fn counted_bytes(chunk: &BackupChunk) -> u64 {
    chunk.bytes.max(CHUNK_BYTES_MIN)
}

fn without_data(chunk: &BackupChunk) -> BackupChunk {
    BackupChunk { hash: chunk.hash.clone(), bytes: chunk.bytes, data: Default::default(), tag: chunk.tag.clone() }
}
