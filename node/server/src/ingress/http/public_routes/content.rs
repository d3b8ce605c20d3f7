//! Sends the content of a public route to its reader, within the node's memory pool.
//!
//! A download holds the memory of its buffers until it ends, but that of a piece only while its reader makes progress.

use super::RouteCall;
use crate::ingress::http::connection_guard::STALL_TIMEOUT;
use crate::ingress::http::files::PART_TIMEOUT;
use crate::ingress::http::files::get::next;
use axum::body::Body;
use bytes::Bytes;
use sdk::blob::PIECE_BYTES;
use sdk::memory::{Claim, Kind, Pool, Reservation, no_memory};
use sdk::public::Served;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout;
use wire::Error;

/// The bytes that a download can always pass to hyper at a time. hyper holds them for as long as a stalled reader stays
/// connected.
const CHUNK_BYTES: usize = 32 << 10;
/// How many chunks of up to a whole piece all downloads together may have on their way. They need fewer system calls.
const LARGE_CHUNKS_MAX: usize = 16;
/// The chunks that are on their way to a reader.
const BUFFER_BYTES: u64 = 4 * CHUNK_BYTES as u64;
/// A download frees its piece when its reader has taken nothing for this long.
const IDLE_AFTER: Duration = Duration::from_secs(2);
/// How long a download waits for memory before it is refused.
const START_WAIT: Duration = Duration::from_secs(10);

/// The memory that the downloads of a node share.
pub struct Memory {
    pool: Pool,
    large_chunks: Arc<Semaphore>,
}

impl Memory {
    pub fn new(pool: Pool) -> Memory {
        Memory { pool, large_chunks: Arc::new(Semaphore::new(LARGE_CHUNKS_MAX)) }
    }
}

/// Bytes for a reader. A large chunk holds its permit until hyper has written or dropped it.
struct Chunk {
    bytes: Vec<u8>,
    _permit: Option<OwnedSemaphorePermit>,
}

impl Chunk {
    /// Copies as much of `bytes` as one chunk may hold now.
    fn take(bytes: &[u8], large_chunks: &Arc<Semaphore>) -> Bytes {
        let permit = if bytes.len() > CHUNK_BYTES { large_chunks.clone().try_acquire_owned().ok() } else { None };
        let length = bytes.len().min(if permit.is_some() { PIECE_BYTES } else { CHUNK_BYTES });
        Bytes::from_owner(Chunk { bytes: bytes[..length].to_vec(), _permit: permit })
    }
}

impl AsRef<[u8]> for Chunk {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

struct Download {
    route_call: RouteCall,
    /// The latest piece. Its content is empty if it has been freed.
    piece: Served,
    /// The bytes that remain to be sent.
    span: Range<u64>,
    memory: Reservation,
    /// The memory for the buffers and a piece.
    active_bytes: u64,
    large_chunks: Arc<Semaphore>,
}

/// Returns a body with the bytes `span` of the content whose first piece is `piece`.
pub async fn body(route_call: RouteCall, mut piece: Served, span: Range<u64>, shared: &Memory) -> Result<Body, Error> {
    let (length, pool, large_chunks) = (span.end - span.start, &shared.pool, shared.large_chunks.clone());
    if leading_bytes(&piece, &span).len() as u64 == length && length <= PIECE_BYTES as u64 {
        let whole = Chunk::take(leading_bytes(&piece, &span), &large_chunks);
        if whole.len() as u64 == length {
            return Ok(whole.into());
        }
    }
    let claim = Claim::new(&route_call.account, Kind::Download);
    let active_bytes = BUFFER_BYTES + (piece.content.0.len().max(PIECE_BYTES) as u64).min(piece.size);
    let memory = match pool.try_take(claim.clone(), active_bytes) {
        Some(memory) => memory,
        None => {
            // Content that is kept is not counted yet, so it waits only briefly.
            let time = if free_content(&mut piece) { START_WAIT } else { IDLE_AFTER };
            timeout(time, pool.take(claim, active_bytes)).await.ok().flatten().ok_or_else(no_memory)?
        }
    };
    let (out, chunks) = mpsc::channel(1);
    tokio::spawn(async move {
        // The length was declared, so a client notices a body that ends early.
        if let Err(why) = (Download { route_call, piece, span, memory, active_bytes, large_chunks }).send(&out).await {
            tracing::debug!(%why, "a public download was interrupted");
        }
    });
    Ok(Body::from_stream(futures::stream::unfold((chunks, length), next)))
}

impl Download {
    async fn send(mut self, out: &mpsc::Sender<io::Result<Bytes>>) -> io::Result<()> {
        while !self.span.is_empty() {
            if leading_bytes(&self.piece, &self.span).is_empty() {
                self.read_piece().await?;
            }
            let Ok(room) = timeout(IDLE_AFTER, out.reserve()).await else {
                if free_content(&mut self.piece) {
                    self.memory.shrink_to(BUFFER_BYTES);
                }
                drop(timeout(STALL_TIMEOUT - IDLE_AFTER, out.reserve()).await?.map_err(io::Error::other)?);
                continue;
            };
            let chunk = Chunk::take(leading_bytes(&self.piece, &self.span), &self.large_chunks);
            self.span.start += chunk.len() as u64;
            room.map_err(io::Error::other)?.send(Ok(chunk));
        }
        Ok(())
    }

    async fn read_piece(&mut self) -> io::Result<()> {
        self.piece.content.0 = vec![];
        timeout(PART_TIMEOUT, self.memory.grow_to(self.active_bytes)).await?;
        self.route_call.visit.at = self.span.start as i64;
        self.piece = self.route_call.read_piece().await.map_err(io::Error::other)?;
        if self.piece.etag != self.route_call.visit.etag || leading_bytes(&self.piece, &self.span).is_empty() {
            return Err(io::Error::other("the content changed meanwhile"));
        }
        Ok(())
    }
}

/// Frees a piece that can be read again. Returns `false` for content that came whole, which may have been computed.
fn free_content(piece: &mut Served) -> bool {
    let is_part = (piece.content.0.len() as u64) < piece.size;
    if is_part {
        piece.content.0 = vec![];
    }
    is_part
}

/// Returns the first bytes of `span`, if the piece contains them.
fn leading_bytes<'a>(piece: &'a Served, span: &Range<u64>) -> &'a [u8] {
    let rest =
        span.start.checked_sub(piece.at).and_then(|from| piece.content.0.get(from as usize..)).unwrap_or_default();
    &rest[..rest.len().min((span.end - span.start) as usize)]
}
