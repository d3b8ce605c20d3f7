//! Reads the body of a response piece by piece, and decompresses it.

use crate::Permit;
use crate::config::Config;
use crate::decoder::Decoder;
use crate::pool::Connection;
use futures::StreamExt;
use futures::stream::BoxStream;
use http_body_util::BodyExt;
use hyper::Response;
use hyper::body::{Bytes, Incoming};
use hyper::header::{CONTENT_ENCODING, HeaderValue};
use sdk::fetch::{ANSWER_TOO_LARGE, BAD_ANSWER, Fetched, Host, Policy, Url};
use sdk::{Error, Result};
use std::fmt::Display;
use std::sync::Arc;
use tokio::time::{Instant, timeout_at};
use wire::error::Outcome;

/// The number of compressed bytes that are decoded at once. Deflate expands data at most about a thousandfold, so this
/// limits the size of a decoded piece.
const DECODED_AT_ONCE: usize = 1024;

/// A response whose body has not been read yet, with everything that must stay alive while the body is read.
pub(crate) struct Opened {
    pub response: Response<Incoming>,
    pub connection: Connection,
    /// The configuration that owns the pool to which the connection returns, or `None` if it must not be reused.
    pub pooled_in: Option<Arc<Config>>,
    pub permit: Permit,
}

/// The unread part of a response. Dropping it closes the connection.
pub(crate) struct Reader {
    body: Incoming,
    compressed: Option<Compressed>,
    url: Url,
    connection: Connection,
    pooled_in: Option<Arc<Config>>,
    _permit: Permit,
}

struct Compressed {
    decoder: Decoder,
    pending: Bytes,
    /// Whether the decoder has had input since it last finished. This keeps an empty body from being reported as
    /// invalid.
    is_started: bool,
}

impl Reader {
    /// Splits a response into its head and its body. If the body will be decoded, `Content-Encoding` and
    /// `Content-Length` are removed from the head.
    pub(crate) fn new(opened: Opened, url: Url, decodes: bool, policy: Policy) -> (Fetched, Reader) {
        let Opened { response, connection, pooled_in, permit } = opened;
        let (head, body) = response.into_parts();
        let text = |value: &HeaderValue| match std::str::from_utf8(value.as_bytes()) {
            Err(_) if policy == Policy::Script => value.as_bytes().iter().copied().map(char::from).collect::<String>(),
            _ => String::from_utf8_lossy(value.as_bytes()).into_owned(),
        };
        let encoding = head.headers.get(CONTENT_ENCODING).map(|value| text(value).trim().to_ascii_lowercase());
        let decoder = encoding.filter(|coding| decodes && !["", "identity"].contains(&coding.as_str()));
        // The reader takes the output after every few bytes of input, and counts it.
        let decoder = decoder.and_then(|coding| Decoder::of(&coding, usize::MAX));
        let headers = head.headers.iter().map(|(name, value)| (name.to_string(), text(value)));
        let headers = headers
            .filter(|(name, _)| !(decoder.is_some() && (name == "content-encoding" || name == "content-length")));
        let head =
            Fetched { status: head.status.as_u16(), headers: headers.collect(), body: vec![], url: url.to_string() };
        let compressed = decoder.map(|decoder| Compressed { decoder, pending: Bytes::new(), is_started: false });
        (head, Reader { body, compressed, url, connection, pooled_in, _permit: permit })
    }

    /// Returns the body as a stream of pieces. The stream fails with the error `late` if the deadline passes.
    pub(crate) fn until(self, deadline: Instant, late: Error) -> BoxStream<'static, Result<Bytes>> {
        let pieces = futures::stream::try_unfold((self, late), move |(mut reader, late)| async move {
            let next = timeout_at(deadline, reader.next()).await.ok().filter(|_| Instant::now() < deadline);
            match next.ok_or_else(|| late.clone())?? {
                Some(piece) => Ok(Some((piece, (reader, late)))),
                None => {
                    if let Some(config) = reader.pooled_in {
                        config.pool.put(&reader.url, reader.connection);
                    }
                    Ok(None)
                }
            }
        });
        pieces.boxed()
    }

    async fn next(&mut self) -> Result<Option<Bytes>> {
        let Reader { body, compressed, url, .. } = self;
        let Some(Compressed { decoder, pending, is_started }) = compressed else {
            return receive(body, &url.host).await;
        };
        loop {
            let decoded = if !pending.is_empty() {
                *is_started = true;
                let pushed = decoder.push(&pending.split_to(pending.len().min(DECODED_AT_ONCE)));
                // Browsers ignore what follows a `deflate` stream too.
                if decoder.has_ended() { Ok(()) } else { pushed }
            } else if let Some(piece) = receive(body, &url.host).await? {
                *pending = piece;
                continue;
            } else if std::mem::take(is_started) {
                decoder.finish()
            } else {
                return Ok(None);
            };
            decoded.map_err(|why| broken(&url.host, format!("invalid {}: {why}", decoder.name())))?;
            let decoded = std::mem::take(decoder.output());
            if !decoded.is_empty() {
                return Ok(Some(decoded.into()));
            }
        }
    }
}

/// Returns the next bytes from the wire. Trailers are ignored.
async fn receive(body: &mut Incoming, host: &Host) -> Result<Option<Bytes>> {
    while let Some(frame) = body.frame().await {
        if let Ok(piece) = frame.map_err(|why| broken(host, why))?.into_data() {
            return Ok(Some(piece));
        }
    }
    Ok(None)
}

/// Returns the error for an exchange that failed when the server may already have received the request.
pub(crate) fn broken(host: &Host, why: impl Display) -> Error {
    BAD_ANSWER.refuse(format!("{host}: {why}")).with_outcome(Outcome::Unknown)
}

pub(crate) fn too_large(max_body: usize) -> Error {
    ANSWER_TOO_LARGE.refuse(format!("the response has more than {max_body} bytes")).with_outcome(Outcome::Unknown)
}
