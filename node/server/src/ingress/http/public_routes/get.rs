//! Answers `GET` on a public route with a redirect, the content, a range of it, or 304 Not Modified.

use super::{RouteCall, sandboxing, value};
use crate::ingress::http::connection_guard::STALL_TIMEOUT;
use crate::ingress::http::files::empty;
use crate::ingress::http::files::get::{NO_SUCH_RANGE, next};
use crate::ingress::http::files::range::{self, RequestedRange};
use crate::ingress::http::reply;
use crate::limiter;
use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, StatusCode, header, request::Parts};
use axum::response::Response;
use bytes::Bytes;
use sdk::blob::PIECE_BYTES;
use sdk::public::Served;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use tokio::sync::{Semaphore, mpsc};
use wire::rpc::RequestId;
use wire::{Error, Reason};

const CHANGED: Reason = Reason { code: 412, word: "content_changed" };
/// The most bytes passed to hyper at a time. hyper holds them for as long as a stalled reader stays connected.
const CHUNK_BYTES_MAX: usize = 32 << 10;

pub async fn get(mut route_call: RouteCall, parts: &Parts, piece_permits: &Arc<Semaphore>) -> Result<Response, Error> {
    // Do not retry, because the request may have side effects, such as counting a visit or using up a limited link.
    let served = route_call.call_once(RequestId::None).await?;
    if !served.location.is_empty() {
        return redirect(&served.location);
    }
    let etag = format!("\"{}\"", served.etag);
    if header_text(parts, header::IF_MATCH).is_some_and(|tags| !has_matching_tag(tags, &etag)) {
        return Err(CHANGED.refuse("If-Match: the content's ETag has changed"));
    }
    let mut response = response_head(&route_call, &served, &etag)?;
    if header_text(parts, header::IF_NONE_MATCH).is_some_and(|tags| has_matching_tag(&tags.replace("W/", ""), &etag)) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        response.headers_mut().insert(header::CONTENT_LENGTH, served.size.into());
        return Ok(response);
    }
    let uses_range = !route_call.visit.is_head && header_text(parts, header::IF_RANGE).is_none_or(|tag| tag == etag);
    let span = match range::parse(header_text(parts, header::RANGE).filter(|_| uses_range), served.size) {
        RequestedRange::All => 0..served.size,
        RequestedRange::Nothing => return no_such_range(served.size),
        RequestedRange::Part(from, length) => {
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            let range = format!("bytes {from}-{}/{}", from + length - 1, served.size);
            response.headers_mut().insert(header::CONTENT_RANGE, value(&range)?);
            from..from + length
        }
    };
    response.headers_mut().insert(header::CONTENT_LENGTH, (span.end - span.start).into());
    if !route_call.visit.is_head {
        route_call.visit.etag.clone_from(&served.etag);
        *response.body_mut() = body(route_call, served, span, piece_permits)?;
    }
    Ok(response)
}

fn header_text(parts: &Parts, name: HeaderName) -> Option<&str> {
    parts.headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

fn has_matching_tag(tags: &str, etag: &str) -> bool {
    tags.split(',').map(str::trim).any(|tag| tag == etag || tag == "*")
}

fn redirect(location: &str) -> Result<Response, Error> {
    let mut response = empty(StatusCode::FOUND);
    response.headers_mut().insert(header::LOCATION, value(location)?);
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("private, max-age=0"));
    Ok(response)
}

fn no_such_range(size: u64) -> Result<Response, Error> {
    let mut response = reply::error(&NO_SUCH_RANGE.refuse(format!("Range: the content has {size} bytes")).at("v1"));
    response.headers_mut().insert(header::CONTENT_RANGE, value(&format!("bytes */{size}"))?);
    Ok(response)
}

fn response_head(route_call: &RouteCall, served: &Served, etag: &str) -> Result<Response, Error> {
    let cached = match served.max_age {
        // A cache would keep serving the content after the link has expired.
        _ if route_call.found.routed.route.is_signed() => "private, no-cache".into(),
        0 => "private, no-cache".into(),
        secs => format!("public, max-age={secs}{}", if served.immutable { ", immutable" } else { "" }),
    };
    let (content_type, disposition) = sandboxing::describe(&served.content_type, route_call.found.origin);
    let mut response = empty(StatusCode::OK);
    response.headers_mut().extend([
        (header::ETAG, value(etag)?),
        (header::CACHE_CONTROL, value(&cached)?),
        (header::CONTENT_TYPE, value(&content_type)?),
        (header::CONTENT_DISPOSITION, HeaderValue::from_static(disposition)),
        (header::ACCEPT_RANGES, HeaderValue::from_static("bytes")),
    ]);
    Ok(response)
}

fn body(route_call: RouteCall, first: Served, span: Range<u64>, piece_permits: &Arc<Semaphore>) -> Result<Body, Error> {
    let length = span.end - span.start;
    if leading_bytes(&first, &span).len() as u64 == length {
        return Ok(leading_bytes(&first, &span).to_vec().into());
    }
    let permit =
        piece_permits.clone().try_acquire_many_owned(first.content.0.len().div_ceil(PIECE_BYTES).max(1) as u32);
    let permit = permit.map_err(|_| limiter::full("too many downloads are in progress on this node".into()))?;
    let (out, pieces) = mpsc::channel(1);
    tokio::spawn(async move {
        // The length was declared, so a client notices a body that ends early.
        if let Err(why) = forward_pieces(route_call, first, span, &out).await {
            tracing::debug!(%why, "a public download was interrupted");
        }
        drop(permit);
    });
    Ok(Body::from_stream(futures::stream::unfold((pieces, length), next)))
}

async fn forward_pieces(
    mut route_call: RouteCall,
    mut piece: Served,
    mut span: Range<u64>,
    out: &mpsc::Sender<io::Result<Bytes>>,
) -> io::Result<()> {
    while !span.is_empty() {
        if leading_bytes(&piece, &span).is_empty() {
            route_call.visit.at = span.start as i64;
            piece = route_call.call_with_retries(RequestId::None).await.map_err(io::Error::other)?;
        }
        let bytes = Bytes::copy_from_slice(leading_bytes(&piece, &span));
        if piece.etag != route_call.visit.etag || bytes.is_empty() {
            return Err(io::Error::other("the content changed meanwhile"));
        }
        span.start += bytes.len() as u64;
        out.send_timeout(Ok(bytes), STALL_TIMEOUT).await.map_err(io::Error::other)?;
    }
    Ok(())
}

/// Returns the first bytes of `span`, if the piece contains them.
fn leading_bytes<'a>(piece: &'a Served, span: &Range<u64>) -> &'a [u8] {
    let rest =
        span.start.checked_sub(piece.at).and_then(|from| piece.content.0.get(from as usize..)).unwrap_or_default();
    &rest[..rest.len().min(CHUNK_BYTES_MAX).min((span.end - span.start) as usize)]
}
