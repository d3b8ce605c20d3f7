//! Stores the pieces of an upload with several calls in flight, so that they do not each wait for a round of consensus.
//!
//! The window is the pieces that have been read and are not confirmed yet. A service accepts pieces only in order, so
//! it refuses one that overtakes another. That piece and all later ones are then sent again. Calls that start together
//! often overtake each other between nodes, so there is a gap between their starts.

use super::pieces::Pieces;
use crate::limiter::{AdmissionLimiter, Counted, Permit};
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use futures::stream::{FuturesOrdered, StreamExt};
use sdk::blob::PIECE_BYTES;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use wire::Error;

/// The most pieces in flight.
const WIDTH_MAX: usize = 8;
/// The pieces in flight that the uploads of a node share, so that they leave their accounts' quotas to other calls. Each
/// upload can always have one.
const SHARED_PIECES: usize = 32;

/// The endpoint that stores an upload's pieces.
pub trait Destination: Sync {
    type Reply: Send;

    /// Returns the request that stores `content` at the offset `at`.
    fn encode(&self, at: i64, content: Vec<u8>) -> Result<Bytes, Error>;

    /// Returns whether the endpoint refuses a piece that leaves a gap. Otherwise it gets one piece at a time.
    fn refuses_gaps(&self) -> bool;

    /// Sends such a request once.
    fn try_store(&self, request: Bytes) -> impl Future<Output = Result<Self::Reply, Error>> + Send;

    /// Sends such a request, and retries temporary errors.
    fn store(&self, request: Bytes) -> impl Future<Output = Result<Self::Reply, Error>> + Send;

    /// Returns how many bytes the upload has.
    fn received(reply: &Self::Reply) -> i64;
}

/// The last piece of a body, which is not stored yet.
pub struct LastPiece<R> {
    pub at: i64,
    pub content: Vec<u8>,
    /// The reply for the piece before it, if the body had one.
    pub previous: Option<R>,
}

struct Piece {
    request: Bytes,
    /// The offset of the next piece.
    end: i64,
    /// Whether an earlier piece was unconfirmed when this one was last sent.
    was_early: bool,
    sent_at: Instant,
    _memory: Permit,
}

struct Window<'a, D: Destination> {
    destination: &'a D,
    unconfirmed: VecDeque<Piece>,
    /// The calls for the first pieces of `unconfirmed`.
    calls: FuturesOrdered<BoxFuture<'a, Result<D::Reply, Error>>>,
    width: usize,
    width_max: usize,
    /// The time of the quickest successful call so far.
    quickest: Option<Duration>,
    /// When the next call may start, if others are in flight.
    next_start: Instant,
    latest_reply: Option<D::Reply>,
}

/// Stores the pieces of a body that begins at the offset `at`. The last one is left to the caller, because it may
/// complete the upload. If the body breaks off, the whole pieces that have arrived are still stored.
pub async fn store_all_but_last<D: Destination>(
    gate: &Arc<AdmissionLimiter>,
    pieces: &mut Pieces<'_>,
    mut at: i64,
    destination: &D,
) -> Result<LastPiece<D::Reply>, Error> {
    let mut window = Window {
        destination,
        unconfirmed: VecDeque::new(),
        calls: FuturesOrdered::new(),
        width: 1,
        width_max: if destination.refuses_gaps() { WIDTH_MAX } else { 1 },
        quickest: None,
        next_start: Instant::now(),
        latest_reply: None,
    };
    let last = loop {
        let room = window.room(gate);
        let has_room = room.is_some();
        tokio::select! {
            biased;
            Some(reply) = window.next_reply() => window.on_reply(reply).await?,
            piece = pieces.next(), if has_room => match (piece, room) {
                (Ok((content, false)), Some(memory)) => {
                    let request = destination.encode(at, content)?;
                    at += PIECE_BYTES as i64;
                    let piece = Piece { request, end: at, was_early: false, sent_at: Instant::now(), _memory: memory };
                    window.unconfirmed.push_back(piece);
                }
                (last, _) => break last,
            },
        }
    };
    while let Some(reply) = window.next_reply().await {
        window.on_reply(reply).await?;
    }
    Ok(LastPiece { at, content: last?.0, previous: window.latest_reply })
}

impl<D: Destination> Window<'_, D> {
    /// Returns the memory for another piece, if the window and the node have room for it. The limit on uploads already
    /// allows for one piece.
    fn room(&self, gate: &Arc<AdmissionLimiter>) -> Option<Permit> {
        let share = SHARED_PIECES / gate.inside(Counted::Upload).max(1);
        match self.unconfirmed.len() {
            0 => Some(gate.arriving()),
            held if held < self.width.min(share) => gate.spare(PIECE_BYTES),
            _ => None,
        }
    }

    /// Starts calls as they become due, until the first one ends. Returns `None` if every piece is confirmed. Nothing is
    /// lost if the future is dropped.
    async fn next_reply(&mut self) -> Option<Result<D::Reply, Error>> {
        loop {
            let has_unsent = self.calls.len() < self.width.min(self.unconfirmed.len());
            if has_unsent && (self.calls.is_empty() || self.next_start <= Instant::now()) {
                self.send_next();
                continue;
            }
            tokio::select! {
                biased;
                reply = self.calls.next() => return reply,
                () = tokio::time::sleep_until(self.next_start), if has_unsent => {}
            }
        }
    }

    /// Starts the call for the first piece that has none.
    fn send_next(&mut self) {
        let piece = &mut self.unconfirmed[self.calls.len()];
        (piece.was_early, piece.sent_at) = (!self.calls.is_empty(), Instant::now());
        // The calls of a full window start within half the time of one call.
        self.next_start = piece.sent_at + self.quickest.unwrap_or_default() / (2 * WIDTH_MAX as u32);
        let (destination, request) = (self.destination, piece.request.clone());
        let call =
            if piece.was_early { destination.try_store(request).boxed() } else { destination.store(request).boxed() };
        self.calls.push_back(call);
    }

    /// Handles the result of the call for the first unconfirmed piece.
    async fn on_reply(&mut self, result: Result<D::Reply, Error>) -> Result<(), Error> {
        let piece = self.unconfirmed.front().expect("every call has its piece");
        match result {
            Ok(reply) => {
                // The window stays narrow while the upload has further content from an earlier request. That may be
                // another file, to which nothing must be appended before all of it has been compared with this one.
                if D::received(&reply) == piece.end {
                    self.width = self.width_max.min(self.width + 1);
                }
                let took = piece.sent_at.elapsed();
                self.quickest = Some(self.quickest.map_or(took, |quickest| quickest.min(took)));
                self.unconfirmed.pop_front();
                self.latest_reply = Some(reply);
            }
            Err(error) if piece.was_early => {
                // The later calls must end before their pieces are sent again, so that they hold no uncounted memory.
                while self.calls.next().await.is_some() {}
                self.width = self.width.div_ceil(2);
                // Pieces that are refused would use up a quota, so the window does not grow again.
                if error.code == 429 {
                    (self.width, self.width_max) = (1, 1);
                }
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }
}
