//! Compresses responses with zstd or gzip if the client accepts that. Only complete text bodies are compressed, because
//! compression would delay the items of a stream, and ranges count uncompressed bytes.

use super::reply;
use axum::body::HttpBody;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use std::io::{self, Write};
use std::sync::Arc;
use tokio::sync::Semaphore;
use wire::error::reasons;

/// The smallest body that is compressed. A smaller body fits into one packet anyway.
const BYTES_MIN: u64 = 1024;
/// A body larger than this is compressed on a blocking thread, so that it does not delay calls.
const INLINE_BYTES_MAX: usize = 32 << 10;
/// The number of large bodies that are compressed concurrently. Any more are sent uncompressed.
const CONCURRENT_MAX: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coding {
    Gzip,
    Zstd,
}

/// The compressor that all connections of a listener share.
pub struct Compressor {
    permits: Arc<Semaphore>,
}

impl Compressor {
    pub fn new() -> Compressor {
        Compressor { permits: Arc::new(Semaphore::new(CONCURRENT_MAX)) }
    }

    /// `accepted` is the request's `Accept-Encoding`.
    pub async fn compress(&self, accepted: Option<HeaderValue>, mut response: Response) -> Response {
        if !is_compressible(&response) {
            return response;
        }
        response.headers_mut().append(header::VARY, HeaderValue::from_static("Accept-Encoding"));
        match accepted.and_then(|accepted| Coding::chosen(accepted.to_str().ok()?)) {
            Some(coding) => Box::pin(compress_response(coding, response, self.permits.clone())).await,
            None => response,
        }
    }
}

async fn compress_response(coding: Coding, response: Response, permits: Arc<Semaphore>) -> Response {
    let (mut parts, body) = response.into_parts();
    let Ok(plain) = axum::body::to_bytes(body, usize::MAX).await else {
        return reply::error(
            &reasons::PANICKED.refuse("the reply was interrupted").with_outcome(wire::Outcome::Ran).at("v1"),
        );
    };
    let Some(compressed) = compress_bytes(coding, plain.clone(), permits).await else {
        return Response::from_parts(parts, plain.into());
    };
    parts.headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static(coding.name()));
    parts.headers.insert(header::CONTENT_LENGTH, compressed.len().into());
    // A strong ETag promises identical bytes, so the tag of a compressed body must be weak.
    let etag = text(&parts.headers, header::ETAG);
    if etag.starts_with('"')
        && let Ok(weak) = format!("W/{etag}").parse()
    {
        parts.headers.insert(header::ETAG, weak);
    }
    Response::from_parts(parts, compressed.into())
}

async fn compress_bytes(coding: Coding, plain: bytes::Bytes, permits: Arc<Semaphore>) -> Option<Vec<u8>> {
    if plain.len() <= INLINE_BYTES_MAX {
        return coding.encode(&plain).ok();
    }
    let permit = permits.try_acquire_owned().ok()?;
    tokio::task::spawn_blocking(move || (coding.encode(&plain), permit)).await.ok()?.0.ok()
}

fn is_compressible(response: &Response) -> bool {
    let headers = response.headers();
    response.status() == StatusCode::OK
        && response.body().size_hint().exact().is_some_and(|bytes| bytes >= BYTES_MIN)
        && ["text", "json", "xml"].iter().any(|word| text(headers, header::CONTENT_TYPE).contains(word))
        && !headers.contains_key(header::CONTENT_ENCODING)
        && !headers.contains_key(header::ACCEPT_RANGES)
        && !text(headers, header::CACHE_CONTROL).contains("no-transform")
}

fn text(headers: &HeaderMap, name: HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

impl Coding {
    /// Chooses an encoding by the weights in `Accept-Encoding`. A tie goes to zstd.
    fn chosen(accepted: &str) -> Option<Coding> {
        let weight = |wanted: &str| {
            let mut entries = accepted.split(',').map(|entry| entry.split_once(';').unwrap_or((entry, "q=1")));
            let (_, weight) = entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted))?;
            Some(weight.split_once('=').and_then(|(_, q)| q.trim().parse::<f32>().ok()).unwrap_or(0.0))
        };
        let (zstd, gzip) = (weight("zstd").unwrap_or(0.0), weight("gzip").or_else(|| weight("*")).unwrap_or(0.0));
        let (best, coding) = if zstd >= gzip { (zstd, Coding::Zstd) } else { (gzip, Coding::Gzip) };
        (best > 0.0 && best >= weight("identity").unwrap_or(0.0)).then_some(coding)
    }

    fn name(self) -> &'static str {
        match self {
            Coding::Gzip => "gzip",
            Coding::Zstd => "zstd",
        }
    }

    fn encode(self, plain: &[u8]) -> io::Result<Vec<u8>> {
        match self {
            Coding::Zstd => zstd::bulk::compress(plain, 1),
            Coding::Gzip => {
                let mut encoder = flate2::write::GzEncoder::new(vec![], flate2::Compression::fast());
                encoder.write_all(plain)?;
                encoder.finish()
            }
        }
    }
}
