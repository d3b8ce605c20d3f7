//! Uploads a file in pieces, so that it is never in memory as a whole. A compressed body is stored decompressed.

use super::pieces::Pieces;
use super::resume::{self, Checked};
use super::window::{self, Destination};
use super::{Conditions, FileTarget, PART_TIMEOUT, UPLOAD_COMPLETE, UPLOAD_OFFSET, bad, empty, number};
use crate::ingress::IngressState;
use crate::ingress::http::reply;
use crate::limiter::Counted;
use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header, request::Parts};
use axum::response::Response;
use bytes::Bytes;
use http_body_util::BodyExt;
use sdk::blob::WRONG_PLACE;
use sdk::public::Served;
use sdk::resume::{Check, Declared};
use service_file::{CheckUploadRequest, DeleteRequest, FILE_BYTES_MAX, TOO_LARGE, UploadRequest, UploadResponse};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Error, Request};

/// How long the rest of a rejected body is read. Closing the connection on a client that is still sending would make it
/// lose the response.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// An upload in progress.
struct Upload {
    ingress: Arc<IngressState>,
    target: Arc<FileTarget>,
    name: String,
    /// Whether the caller chose the name, and so can resume the upload.
    is_named: bool,
    /// The offset at which the body begins.
    at: i64,
    /// The [`UploadResponse::digest`] of the content before `at`.
    digest: String,
    conditions: Conditions,
    /// Whether the service may have stored pieces, which must be discarded if the upload ends now.
    is_begun: AtomicBool,
}

pub(super) async fn put(
    ingress: &Arc<IngressState>,
    target: Arc<FileTarget>,
    upload: RequestId,
    parts: &Parts,
    mut body: Body,
) -> Result<Response, Error> {
    let mut is_reading = false;
    let response = receive_file(ingress, target, upload, parts, &mut body, &mut is_reading).await;
    // Drain a rejected body, unless the client is still waiting for `100 Continue`, which reading the body would send.
    if response.is_err() && (is_reading || !parts.headers.contains_key(header::EXPECT)) {
        drain(body);
    }
    response
}

/// Reads and discards the rest of a rejected body.
pub fn drain(mut body: Body) {
    tokio::spawn(tokio::time::timeout(DRAIN_TIMEOUT, async move { while let Some(Ok(_)) = body.frame().await {} }));
}

async fn receive_file(
    ingress: &Arc<IngressState>,
    target: Arc<FileTarget>,
    upload: RequestId,
    parts: &Parts,
    body: &mut Body,
    is_reading: &mut bool,
) -> Result<Response, Error> {
    check(parts)?;
    let at = number(parts, UPLOAD_OFFSET)?.unwrap_or(0);
    let length = number(parts, header::CONTENT_LENGTH)?;
    if at.saturating_add(length.unwrap_or(0)) as u64 > FILE_BYTES_MAX {
        return Err(TOO_LARGE.refuse(format!("file over {FILE_BYTES_MAX} bytes")).at("file.upload"));
    }
    let declared = resume::declared(parts, length.map(|length| at + length))?;
    let _permit = ingress.gate.enter(Counted::Upload, 0).map_err(|error| error.at("file.upload"))?;
    let (name, is_named) = match upload {
        RequestId::Caller(name) => (name, true),
        // A generated name starts with a space, which tells the service not to keep the upload's result.
        _ => (actors::call_id::CallId::generated(rand::random()).key().into(), false),
    };
    let conditions = Conditions::of(&parts.headers);
    let (ingress, digest) = (ingress.clone(), String::new());
    let mut upload =
        Upload { ingress, target, name, is_named, at, digest, conditions, is_begun: AtomicBool::new(false) };
    let mut pieces = Pieces::of(body, parts, length).map_err(|error| error.at("file.upload"))?;
    let progress =
        if is_named || at > 0 { upload.send(upload.request(), RequestId::None).await? } else { <_>::default() };
    upload.digest.clone_from(&progress.digest);
    // Skip the early check for a retry of a finished upload. The retry must return the original reply, even though the
    // upload itself has made the preconditions false.
    if progress.version == 0 {
        upload
            .conditions
            .check_early(&upload.ingress, &upload.target)
            .await
            .map_err(|error| error.at("file.upload"))?;
    }
    *is_reading = true;
    let stored = match progress.version {
        0 => upload.store_pieces(&mut pieces, declared).await.map_err(|error| error.at("file.upload"))?,
        // This is a retry after a lost response. The same content is not stored again.
        _ if at == 0 && pieces.digest().await? == progress.digest => progress,
        _ if at == 0 => {
            let error = reasons::ID_REUSED.refuse("this Idempotency-Key was used for another file");
            return Err(error.with_outcome(wire::Outcome::Ran).at("file.upload"));
        }
        _ => return Err(WRONG_PLACE.refuse("the upload has ended").at("file.upload")),
    };
    let resolved = upload.ingress.catalogue.find(UploadRequest::SERVICE, UploadRequest::ENDPOINT)?;
    Ok(reply::json(StatusCode::OK, &resolved.shown(&wire::endpoint::encode(&stored)?)?))
}

/// Rejects the headers of a `PUT` that are not supported.
fn check(parts: &Parts) -> Result<(), Error> {
    if parts.headers.contains_key(header::CONTENT_RANGE) {
        return Err(bad(
            "Content-Range: a PUT sends the whole file; to resume an interrupted upload, use Upload-Offset",
        ));
    }
    match parts.headers.get(UPLOAD_COMPLETE) {
        Some(complete) if complete != "?1" => Err(bad("Upload-Complete: must be ?1, because a PUT ends the upload")),
        _ => Ok(()),
    }
}

impl Upload {
    async fn store_pieces(&mut self, pieces: &mut Pieces<'_>, mut declared: Declared) -> Result<UploadResponse, Error> {
        if self.is_named {
            declared = resume::declare(&*self, self.at, declared).await?;
        }
        resume::start_digest(&*self, &declared, self.at, pieces).await?;
        let last = window::store_all_but_last(&self.ingress.gate, pieces, self.at, &*self).await?;
        resume::verify(&*self, &declared, &last, pieces.take_digests()).await?;
        let if_version = self.conditions.if_version(&self.ingress, &self.target).await?;
        // Resending a stored piece changes nothing, so only the last piece needs a request id. With that id, a retry
        // that follows the same content does not complete the upload a second time. The id is derived from the upload's
        // name, and contains spaces so that it cannot collide with an id that a caller chose.
        let digest = last.previous.as_ref().map_or(&self.digest, |previous| &previous.digest);
        let id = RequestId::Caller(format!("{} {} {digest} {if_version}", self.name, last.at));
        let content = wire::Bytes(last.content);
        let request = UploadRequest { at: last.at, content, last: true, if_version, ..self.request() };
        *self.is_begun.get_mut() = true;
        let stored = self.send(request, id).await?;
        *self.is_begun.get_mut() = false;
        Ok(stored)
    }

    fn request(&self) -> UploadRequest {
        let Upload { target, name, at, .. } = self;
        let (project, path) = (target.project.clone(), target.path.clone());
        UploadRequest { project, path, upload: name.clone(), at: *at, ..Default::default() }
    }

    async fn send(&self, request: UploadRequest, id: RequestId) -> Result<UploadResponse, Error> {
        self.target.call(&self.ingress, &request, id).await
    }
}

impl Checked for Upload {
    async fn check(&self, check: Check) -> Result<Served, Error> {
        // An upload without a name starts at 0 and is discarded when it is dropped. Its caller may not be admitted yet.
        if !self.is_named {
            return Ok(Served::default());
        }
        let (project, path) = (self.target.project.clone(), self.target.path.clone());
        let request = CheckUploadRequest { project, path, upload: self.name.clone(), check };
        self.target.call_internal(&self.ingress, &request).await
    }
}

impl Destination for Upload {
    type Reply = UploadResponse;

    fn encode(&self, at: i64, content: Vec<u8>) -> Result<Bytes, Error> {
        Ok(wire::endpoint::encode(&UploadRequest { at, content: wire::Bytes(content), ..self.request() })?.into())
    }

    fn refuses_gaps(&self) -> bool {
        true
    }

    async fn try_store(&self, request: Bytes) -> Result<UploadResponse, Error> {
        let deadline = Instant::now() + PART_TIMEOUT;
        self.target.attempt::<UploadRequest>(&self.ingress, request, RequestId::None, deadline).await
    }

    async fn store(&self, request: Bytes) -> Result<UploadResponse, Error> {
        self.is_begun.store(true, Ordering::Relaxed);
        self.target.call_encoded::<UploadRequest>(&self.ingress, request, RequestId::None).await
    }

    fn received(reply: &UploadResponse) -> i64 {
        reply.received
    }
}

impl Drop for Upload {
    /// Discards an unfinished upload that has no name, because it cannot be resumed.
    fn drop(&mut self) {
        if self.is_named || !*self.is_begun.get_mut() {
            return;
        }
        let (ingress, target) = (self.ingress.clone(), self.target.clone());
        let (project, path, upload) = (target.project.clone(), target.path.clone(), self.name.clone());
        tokio::spawn(async move {
            let request = DeleteRequest { project, path, upload, ..Default::default() };
            // If this fails, the upload expires after a day.
            let _ = target.call(&ingress, &request, RequestId::None).await;
        });
    }
}

/// Reports from where an upload must be resumed and whether it is complete. The status is 404 if nothing has arrived.
pub(super) async fn upload_progress(
    ingress: &IngressState,
    target: &FileTarget,
    upload: String,
) -> Result<Response, Error> {
    let request =
        UploadRequest { project: target.project.clone(), path: target.path.clone(), upload, ..Default::default() };
    let UploadResponse { received, version, .. } = target.call(ingress, &request, RequestId::None).await?;
    let is_known = received > 0 || version > 0;
    let mut response = empty(if is_known { StatusCode::NO_CONTENT } else { StatusCode::NOT_FOUND });
    let offset = if version > 0 { received.unsigned_abs() } else { resume::offset(received.unsigned_abs()) };
    response.headers_mut().insert(UPLOAD_OFFSET, offset.into());
    let complete = HeaderValue::from_static(if version > 0 { "?1" } else { "?0" });
    response.headers_mut().insert(UPLOAD_COMPLETE, complete);
    Ok(response)
}
