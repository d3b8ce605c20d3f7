//! Reads a visitor's request body for a guest (a user's function or app). A short body is read completely before the
//! guest starts, so that a slow sender occupies none of the account's slots for running guests. A long body is read
//! piece by piece, as the guest asks for it.

use crate::ingress::http::headers::IDEMPOTENCY_KEY;
use crate::ingress::http::{body, files};
use crate::ingress::{IngressState, TOO_SLOW, too_large};
use axum::body::{Body, HttpBody};
use axum::http::{HeaderMap, header};
use bytes::Bytes;
use guest::engine::STREAM_BYTES_MAX;
use guest::http::BODY_BYTES_MAX;
use http_body_util::BodyExt;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use wire::Error;
use wire::error::reasons;

/// How long to wait for the end of a body of unknown length. After that, the guest starts with what has arrived.
const WHOLE_BODY_WAIT: Duration = Duration::from_millis(250);
/// How long to wait for more data after a piece's first bytes, before the piece is passed on.
const PIECE_WAIT: Duration = Duration::from_millis(1);
const PIECE_BYTES_MAX: usize = 256 << 10;

/// The part of a body that has not been passed to the guest yet. Whatever the guest never asks for is read and
/// discarded, because some clients read the response only after they have sent everything.
pub(super) struct Unread {
    /// The length of the whole body, if the visitor declared it.
    pub length: Option<usize>,
    body: Body,
    /// Bytes that have arrived, but did not fit into the last piece.
    surplus: Bytes,
    received: usize,
    has_ended: bool,
}

fn declared_length(headers: &HeaderMap) -> Option<usize> {
    headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// Returns whether [`start`] is certain to read the whole body.
pub(super) fn is_short(headers: &HeaderMap, body: &Body) -> bool {
    body.is_end_stream() || declared_length(headers).is_some_and(|length| length <= BODY_BYTES_MAX)
}

/// Reads the start of a body. Returns those bytes, and the unread rest if there is any.
pub(super) async fn start(
    ingress: &IngressState,
    headers: &HeaderMap,
    body: Body,
) -> Result<(Vec<u8>, Option<Unread>), Error> {
    let mut arriving = ingress.gate.arriving();
    if is_short(headers, &body) || headers.contains_key(header::CONTENT_ENCODING) {
        return Ok((body::bytes(headers, body, BODY_BYTES_MAX, &mut arriving).await?, None));
    }
    let length = declared_length(headers);
    let mut unread = Unread { length, body, surplus: Bytes::new(), received: 0, has_ended: false };
    let (mut start, has_key) = (vec![], headers.contains_key(IDEMPOTENCY_KEY));
    match length {
        Some(length) if length > STREAM_BYTES_MAX => return Err(too_large(STREAM_BYTES_MAX)),
        Some(_) if !has_key => {}
        _ => {
            // With an `Idempotency-Key`, the request id is derived from the start of the body too. The start must
            // therefore not depend on timing, or on whether the length is declared.
            let until = Instant::now() + if has_key { super::TIME } else { WHOLE_BODY_WAIT };
            match timeout_at(until, unread.fill(&mut start, BODY_BYTES_MAX, |bytes| arriving.grow(bytes))).await {
                Ok(filled) => filled?,
                Err(_) if has_key => return Err(TOO_SLOW.refuse("the body did not arrive in time")),
                Err(_) => {}
            }
        }
    }
    Ok((start, (!unread.has_ended).then_some(unread)))
}

impl Unread {
    /// Returns the next piece, and whether it is the last.
    pub async fn next_piece(&mut self) -> Result<(Vec<u8>, bool), Error> {
        let mut piece = vec![];
        self.receive().await?;
        let filled = timeout_at(Instant::now() + PIECE_WAIT, self.fill(&mut piece, PIECE_BYTES_MAX, |_| Ok(())));
        filled.await.unwrap_or(Ok(()))?;
        Ok((piece, self.has_ended))
    }

    /// Appends to `piece` until the body ends or exceeds `bytes_max`. It is cancel-safe.
    async fn fill(
        &mut self,
        piece: &mut Vec<u8>,
        bytes_max: usize,
        mut count: impl FnMut(usize) -> Result<(), Error>,
    ) -> Result<(), Error> {
        loop {
            self.receive().await?;
            let taken = self.surplus.split_to(self.surplus.len().min(bytes_max - piece.len()));
            if taken.is_empty() {
                return Ok(());
            }
            count(taken.len())?;
            piece.extend_from_slice(&taken);
        }
    }

    /// Waits until `surplus` holds some bytes or the body has ended.
    async fn receive(&mut self) -> Result<(), Error> {
        while self.surplus.is_empty() && !self.has_ended {
            let frame = self.body.frame().await.transpose();
            let frame = frame.map_err(|why| reasons::BAD_BODY.refuse(format!("the body was interrupted: {why}")))?;
            self.has_ended = frame.is_none();
            // Trailers are ignored.
            self.surplus = frame.and_then(|frame| frame.into_data().ok()).unwrap_or_default();
            self.received += self.surplus.len();
        }
        if self.received > STREAM_BYTES_MAX { Err(too_large(STREAM_BYTES_MAX)) } else { Ok(()) }
    }
}

impl Drop for Unread {
    fn drop(&mut self) {
        if !self.has_ended && tokio::runtime::Handle::try_current().is_ok() {
            files::put::drain(std::mem::take(&mut self.body));
        }
    }
}
