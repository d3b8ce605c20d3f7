//! Downloads a file or a range of it.

use super::range::{self, RequestedRange};
use super::{Conditions, FileTarget, PART_TIMEOUT, empty, tag};
use crate::ingress::http::connection_guard::STALL_TIMEOUT;
use crate::ingress::{IngressResponse, IngressState, Items};
use axum::body::Body;
use axum::http::{HeaderValue, Method, StatusCode, header, request::Parts};
use axum::response::Response;
use bytes::Bytes;
use service_file::{CHANGED, DownloadRequest, DownloadResponse, FILE_BYTES_MAX};
use std::io;
use std::time::Instant;
use tokio::sync::mpsc;
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Error, Reason};

/// The requested range contains no byte of the file.
pub const NO_SUCH_RANGE: Reason = Reason { code: 416, word: "no_such_range" };
/// How many times a download starts again because the file changed between reading its version and its first byte.
const RESTARTS_MAX: usize = 5;

pub(super) async fn get(ingress: &IngressState, target: &FileTarget, parts: &Parts) -> Result<Response, Error> {
    let mut changes = 0;
    loop {
        match answer(ingress, target, parts).await {
            Err(error) if error.is(&CHANGED) && changes < RESTARTS_MAX => changes += 1,
            answered => return answered,
        }
    }
}

/// Returns the file's current version.
pub(super) async fn version(ingress: &IngressState, target: &FileTarget) -> Result<i64, Error> {
    Ok(describe(ingress, target).await?.version)
}

/// Returns the file's size and version. The offset is past the end of every file, so no piece is read.
async fn describe(ingress: &IngressState, target: &FileTarget) -> Result<DownloadResponse, Error> {
    wire::endpoint::decode(&open(ingress, target, (FILE_BYTES_MAX, 1), 0).await?.0)
}

async fn answer(ingress: &IngressState, target: &FileTarget, parts: &Parts) -> Result<Response, Error> {
    let header = |name| parts.headers.get(name).and_then(|value| value.to_str().ok());
    let metadata = describe(ingress, target).await?;
    let etag = tag(metadata.version);
    let conditions = Conditions::of(&parts.headers);
    if !conditions.if_match_holds(metadata.version) {
        return Err(Error { code: 412, ..CHANGED.refuse("the file's ETag has changed").at("file.download") });
    }
    let size = metadata.size.unsigned_abs();
    let mut response = if !conditions.if_none_match_holds(metadata.version) {
        empty(StatusCode::NOT_MODIFIED)
    } else {
        // Ignore the range if the file has changed, because a part of another version is useless to the caller.
        let range_header = header(header::RANGE)
            .filter(|_| parts.method == Method::GET && header(header::IF_RANGE).is_none_or(|tag| tag.trim() == etag));
        match range::parse(range_header, size) {
            RequestedRange::All => content(ingress, target, parts, &metadata, (0, size)).await?,
            RequestedRange::Part(from, length) => {
                let mut response = content(ingress, target, parts, &metadata, (from, length)).await?;
                *response.status_mut() = StatusCode::PARTIAL_CONTENT;
                let range = format!("bytes {from}-{}/{size}", from + length - 1);
                response.headers_mut().insert(header::CONTENT_RANGE, value(&range));
                response
            }
            RequestedRange::Nothing => {
                let refused = NO_SUCH_RANGE.refuse(format!("Range: the file has {size} bytes")).at("file.download");
                let mut response = crate::ingress::http::reply::error(&refused);
                response.headers_mut().insert(header::CONTENT_RANGE, value(&format!("bytes */{size}")));
                return Ok(response);
            }
        }
    };
    let headers = response.headers_mut();
    headers.insert(header::ETAG, value(&etag));
    headers.insert(header::ACCEPT_RANGES, HeaderValue::from_static("bytes"));
    // Uploaded content must never run as a page of this node's origin.
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("sandbox"));
    Ok(response)
}

fn value(text: &str) -> HeaderValue {
    HeaderValue::from_str(text).expect("ETags and content ranges are printable ASCII")
}

async fn content(
    ingress: &IngressState,
    target: &FileTarget,
    parts: &Parts,
    metadata: &DownloadResponse,
    (from, length): (u64, u64),
) -> Result<Response, Error> {
    let mut response = match parts.method == Method::HEAD || length == 0 {
        true => Response::new(Body::empty()),
        false => {
            let (first, items) = open(ingress, target, (from, length), metadata.version).await?;
            let (out, pieces) = mpsc::channel(1);
            tokio::spawn(forward_pieces(first, items, out));
            Response::new(Body::from_stream(futures::stream::unfold((pieces, length), next)))
        }
    };
    response.headers_mut().insert(header::CONTENT_LENGTH, length.into());
    Ok(response)
}

/// Starts a download, and returns its first item and the stream of the remaining ones.
async fn open(
    ingress: &IngressState,
    target: &FileTarget,
    (from, length): (u64, u64),
    if_version: i64,
) -> Result<(Bytes, Items), Error> {
    let (project, path) = (target.project.clone(), target.path.clone());
    let request = DownloadRequest { project, path, from: from as i64, length: length as i64, if_version };
    let (body, deadline) = (wire::endpoint::encode(&request)?.into(), Instant::now() + PART_TIMEOUT);
    let (resolved, answered) = target.enter::<DownloadRequest>(ingress, body, RequestId::None, deadline).await?;
    let IngressResponse::Items(mut items) = answered else {
        return Err(reasons::BAD_BODY.refuse("expected a stream, but got a single reply").at(&resolved.id));
    };
    match items.recv().await {
        Some(first) => Ok((first.map_err(|error| error.at(&resolved.id))?, items)),
        None => Err(reasons::STORAGE
            .refuse("the download ended before the first piece of the file arrived")
            .at(&resolved.id)),
    }
}

/// Passes the pieces to hyper. This runs as a separate task, because hyper stops polling the body while it cannot send,
/// so the body itself could not time out a reader that has stalled.
async fn forward_pieces(first: Bytes, mut items: Items, out: mpsc::Sender<io::Result<Bytes>>) {
    let mut piece = Some(Ok(first));
    while let Some(chunk) = piece {
        let chunk = chunk.map_err(io::Error::other).and_then(|item| content_of(&item));
        if !matches!(tokio::time::timeout(STALL_TIMEOUT, out.send(chunk)).await, Ok(Ok(()))) {
            return;
        }
        piece = tokio::select! {
            biased;
            () = out.closed() => return,
            item = items.recv() => item,
        };
    }
}

/// Returns the content of an encoded [`DownloadResponse`], without copying it.
fn content_of(item: &Bytes) -> io::Result<Bytes> {
    let (_size, _version, content): (i64, i64, &[u8]) = wire::codec::decode_borrowed(item).map_err(io::Error::other)?;
    Ok(item.slice_ref(content))
}

type BodyState = (mpsc::Receiver<io::Result<Bytes>>, u64);

/// Yields the next piece to hyper. An error cuts the body short, which the client notices from its length.
pub async fn next((mut pieces, left): BodyState) -> Option<(io::Result<Bytes>, BodyState)> {
    match pieces.recv().await {
        Some(piece) => {
            let left = left.saturating_sub(piece.as_ref().map_or(0, |piece| piece.len() as u64));
            Some((piece, (pieces, left)))
        }
        None if left == 0 => None,
        None => Some((Err(io::Error::new(io::ErrorKind::TimedOut, "the client stopped reading")), (pieces, 0))),
    }
}
