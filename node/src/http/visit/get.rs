//! A redirect, or content: whole, a range of it, or the word that the visitor has it already.

use super::{Visitor, inert, value};
use crate::door::gate;
use crate::http::files::get::{NO_SUCH_RANGE, next};
use crate::http::files::{
    empty,
    range::{self, Wanted},
};
use crate::http::lifeline::TAKES_WITHIN;
use crate::http::reply;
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
/// What hyper is given at a time: it keeps that for as long as a reader who takes nothing stays.
const HANDED_BYTES_MAX: usize = 32 << 10;

pub async fn get(mut visitor: Visitor, parts: &Parts, held: &Arc<Semaphore>) -> Result<Response, Error> {
    // Once only: a visit may count, or use something up.
    let served = visitor.ask(RequestId::None).await?;
    if !served.location.is_empty() {
        return redirect(&served.location);
    }
    let etag = format!("\"{}\"", served.etag);
    if said(parts, header::IF_MATCH).is_some_and(|tags| !names(tags, &etag)) {
        return Err(CHANGED.refuse("If-Match: the content has another ETag by now"));
    }
    let mut response = described(&visitor, &served, &etag)?;
    if said(parts, header::IF_NONE_MATCH).is_some_and(|tags| names(&tags.replace("W/", ""), &etag)) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        response.headers_mut().insert(header::CONTENT_LENGTH, served.size.into());
        return Ok(response);
    }
    let goes_on = !visitor.visit.is_head && said(parts, header::IF_RANGE).is_none_or(|tag| tag == etag);
    let span = match range::parse(said(parts, header::RANGE).filter(|_| goes_on), served.size) {
        Wanted::All => 0..served.size,
        Wanted::Nothing => return no_such_range(served.size),
        Wanted::Part(from, length) => {
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            let range = format!("bytes {from}-{}/{}", from + length - 1, served.size);
            response.headers_mut().insert(header::CONTENT_RANGE, value(&range)?);
            from..from + length
        }
    };
    response.headers_mut().insert(header::CONTENT_LENGTH, (span.end - span.start).into());
    if !visitor.visit.is_head {
        visitor.visit.etag.clone_from(&served.etag);
        *response.body_mut() = body(visitor, served, span, held)?;
    }
    Ok(response)
}

fn said(parts: &Parts, name: HeaderName) -> Option<&str> {
    parts.headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

fn names(tags: &str, etag: &str) -> bool {
    tags.split(',').map(str::trim).any(|tag| tag == etag || tag == "*")
}

fn redirect(location: &str) -> Result<Response, Error> {
    let mut response = empty(StatusCode::FOUND);
    response.headers_mut().insert(header::LOCATION, value(location)?);
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("private, max-age=0"));
    Ok(response)
}

fn no_such_range(size: u64) -> Result<Response, Error> {
    let mut response = reply::error(&NO_SUCH_RANGE.refuse(format!("Range: there are {size} bytes")).at("v1"));
    response.headers_mut().insert(header::CONTENT_RANGE, value(&format!("bytes */{size}"))?);
    Ok(response)
}

fn described(visitor: &Visitor, served: &Served, etag: &str) -> Result<Response, Error> {
    let cached = match served.max_age {
        // A cache would answer after the link has expired.
        _ if visitor.found.routed.route.is_signed() => "private, no-cache".into(),
        0 => "private, no-cache".into(),
        secs => format!("public, max-age={secs}{}", if served.immutable { ", immutable" } else { "" }),
    };
    let (content_type, disposition) = inert::describe(&served.content_type, visitor.found.origin);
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

fn body(visitor: Visitor, first: Served, span: Range<u64>, held: &Arc<Semaphore>) -> Result<Body, Error> {
    let length = span.end - span.start;
    if front(&first, &span).len() as u64 == length {
        return Ok(front(&first, &span).to_vec().into());
    }
    let place = held.clone().try_acquire_many_owned(first.content.0.len().div_ceil(PIECE_BYTES).max(1) as u32);
    let place = place.map_err(|_| gate::full("too many downloads are under way on this node".into()))?;
    let (out, carried) = mpsc::channel(1);
    tokio::spawn(async move {
        // A body that ends early is cut off, and its length was told: nobody takes it for whole.
        if let Err(why) = carry(visitor, first, span, &out).await {
            tracing::debug!(%why, "a public download broke off");
        }
        drop(place);
    });
    Ok(Body::from_stream(futures::stream::unfold((carried, length), next)))
}

async fn carry(
    mut visitor: Visitor,
    mut piece: Served,
    mut span: Range<u64>,
    out: &mpsc::Sender<io::Result<Bytes>>,
) -> io::Result<()> {
    while !span.is_empty() {
        if front(&piece, &span).is_empty() {
            visitor.visit.at = span.start as i64;
            piece = visitor.insist(RequestId::None).await.map_err(io::Error::other)?;
        }
        let bytes = Bytes::copy_from_slice(front(&piece, &span));
        if piece.etag != visitor.visit.etag || bytes.is_empty() {
            return Err(io::Error::other("the content changed meanwhile"));
        }
        span.start += bytes.len() as u64;
        out.send_timeout(Ok(bytes), TAKES_WITHIN).await.map_err(io::Error::other)?;
    }
    Ok(())
}

/// The first bytes of `span`, if the piece has them.
fn front<'a>(piece: &'a Served, span: &Range<u64>) -> &'a [u8] {
    let rest =
        span.start.checked_sub(piece.at).and_then(|from| piece.content.0.get(from as usize..)).unwrap_or_default();
    &rest[..rest.len().min(HANDED_BYTES_MAX).min((span.end - span.start) as usize)]
}
