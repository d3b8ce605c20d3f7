//! Accepts an upload to a signed URL, in one `PUT` or in several. It uses the same headers as
//! [`files`](crate::ingress::http::files).

use super::{Reading, RouteCall, value};
use crate::deadline::DEADLINE_DEFAULT;
use crate::ingress::http::files::pieces::Pieces;
use crate::ingress::http::files::resume::{self, Checked};
use crate::ingress::http::files::window::{self, Destination};
use crate::ingress::http::files::{UPLOAD_COMPLETE, UPLOAD_OFFSET, empty, number};
use crate::limiter::Counted;
use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, Version, header, request::Parts};
use axum::response::Response;
use bytes::Bytes;
use sdk::blob::PIECE_BYTES;
use sdk::public::Served;
use sdk::resume::Check;
use wire::Error;
use wire::error::reasons::BAD_BODY;
use wire::rpc::RequestId;

pub async fn put(mut route_call: RouteCall, parts: &Parts, body: &mut Body) -> Result<Response, Error> {
    let length = number(parts, header::CONTENT_LENGTH)?;
    let completes = completes(parts, length)?;
    let _permit = route_call.ingress.gate.enter(Counted::Upload, 0)?;
    // Check the upload before reading the body, so that a client that waits for `100 Continue` sends nothing in vain.
    let at = number(parts, UPLOAD_OFFSET)?.unwrap_or(0);
    let mut pieces = Pieces::of(body, parts, length)?;
    let end = length.filter(|_| completes).map(|length| at.saturating_add(length));
    let declared = resume::declare(&route_call, at, resume::declared(parts, end)?).await?;
    if completes {
        resume::start_digest(&route_call, &declared, at, &mut pieces).await?;
    }
    let last = window::store_all_but_last(&route_call.ingress.gate, &mut pieces, at, &route_call).await?;
    if completes {
        resume::verify(&route_call, &declared, &last, pieces.take_digests()).await?;
    }
    (route_call.visit.at, route_call.visit.content, route_call.visit.is_last) = (last.at, last.content, completes);
    // Only the piece that completes the upload needs a request id, because the others are safe to repeat. A generated
    // id contains a space, so it cannot collide with an id that a caller chose.
    let id = if completes { actors::call_id::CallId::generated(rand::random()).into() } else { RequestId::None };
    progress(&route_call.call_with_retries(route_call.request()?, id).await?)
}

impl Checked for RouteCall {
    async fn check(&self, check: Check) -> Result<Served, Error> {
        let mut visit = self.visit.clone();
        visit.check = Some(check);
        self.call_with_retries((self.found.routed.request)(&visit)?.into(), RequestId::None).await
    }
}

impl Destination for RouteCall {
    type Reply = Served;

    fn encode(&self, at: i64, content: Vec<u8>) -> Result<Bytes, Error> {
        let mut visit = self.visit.clone();
        (visit.at, visit.content) = (at, content);
        Ok((self.found.routed.request)(&visit)?.into())
    }

    fn refuses_gaps(&self) -> bool {
        self.found.routed.route.is_pipelined()
    }

    async fn try_store(&self, request: Bytes) -> Result<Served, Error> {
        self.attempt(request, RequestId::None, DEADLINE_DEFAULT, Reading::Linearizable).await
    }

    async fn store(&self, request: Bytes) -> Result<Served, Error> {
        self.call_with_retries(request, RequestId::None).await
    }

    fn received(reply: &Served) -> i64 {
        reply.size as i64
    }
}

/// Returns whether this request completes the upload.
fn completes(parts: &Parts, length: Option<i64>) -> Result<bool, Error> {
    if parts.headers.contains_key(header::CONTENT_RANGE) {
        return Err(BAD_BODY.refuse("Content-Range: to send a part, use Upload-Offset"));
    }
    // Over HTTP/2, a cancelled request looks like a complete one unless its length is known.
    if parts.version == Version::HTTP_2 && length.is_none() {
        return Err(BAD_BODY.refuse("Content-Length: must be given over HTTP/2"));
    }
    match parts.headers.get(UPLOAD_COMPLETE).map(HeaderValue::as_bytes) {
        None | Some(b"?1") => Ok(true),
        Some(b"?0") if parts.headers.get(header::CONTENT_ENCODING).is_some_and(|coding| coding != "identity") => {
            Err(BAD_BODY.refuse("Content-Encoding: only the last part of an upload may be compressed"))
        }
        Some(b"?0") if length.is_some_and(|length| length % PIECE_BYTES as i64 == 0) => Ok(false),
        _ => Err(BAD_BODY.refuse(format!("Upload-Complete: must be ?1, or ?0 with a multiple of {PIECE_BYTES} bytes"))),
    }
}

/// Reports from where an upload must be resumed and whether it is complete.
pub async fn upload_progress(route_call: RouteCall) -> Result<Response, Error> {
    let served = route_call.call_once(DEADLINE_DEFAULT).await?;
    let size = if served.etag.is_empty() { resume::offset(served.size) } else { served.size };
    progress(&Served { size, ..served })
}

/// Reports the progress of an upload. Only a complete upload has an ETag.
fn progress(served: &Served) -> Result<Response, Error> {
    let mut response = empty(StatusCode::OK);
    let headers = response.headers_mut();
    headers.insert(UPLOAD_OFFSET, served.size.into());
    headers.insert(UPLOAD_COMPLETE, HeaderValue::from_static(if served.etag.is_empty() { "?0" } else { "?1" }));
    if !served.etag.is_empty() {
        headers.insert(header::ETAG, value(&format!("\"{}\"", served.etag))?);
    }
    Ok(response)
}
