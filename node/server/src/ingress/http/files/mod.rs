//! Serves the files of the `file` service as plain bytes of any size: `PUT`, `GET`, `HEAD` and `DELETE` of
//! `/v1/file/PROJECT/PATH`.
//!
//! An interrupted `PUT` that has an `Idempotency-Key` can be resumed. `HEAD` with the same key returns `Upload-Offset`,
//! and another `PUT` with that header sends the rest. The header names are those of
//! draft-ietf-httpbis-resumable-upload. A `GET` is resumed with `Range` and `If-Range`. `If-Match` and `If-None-Match`
//! apply to reads and writes.

mod conditions;
pub mod envelope;
pub mod get;
pub mod pieces;
pub mod put;
pub mod range;
pub mod resume;
#[cfg(test)]
mod tests;
pub mod window;

use super::call::{self, PathParam, invalid_path};
use super::{admitted, headers, origin, reply};
use crate::accounts::Caller;
use crate::accounts::api::STORAGE_QUOTA;
use crate::ingress::{IngressResponse, IngressState, METHOD, ResolvedEndpoint};
use crate::request::IngressRequest;
use actors::call::{Answer, Call};
use axum::extract::{Path, Request, State};
use axum::http::{HeaderName, Method, StatusCode, header, request::Parts};
use axum::response::Response;
use bytes::Bytes;
use conditions::Conditions;
use service_file::{CHANGED, DeleteRequest};
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Error, Source};

/// The service whose files these routes serve.
pub(super) const SERVICE: &str = <DeleteRequest as wire::Request>::SERVICE;

/// The time limit for reading or writing one part of a file, including retries across a change of leader.
pub const PART_TIMEOUT: Duration = Duration::from_secs(30);
pub const RETRY_DELAY: Duration = Duration::from_millis(200);

pub const UPLOAD_OFFSET: HeaderName = HeaderName::from_static("upload-offset");
const UPLOAD_LENGTH: HeaderName = HeaderName::from_static("upload-length");
pub const UPLOAD_COMPLETE: HeaderName = HeaderName::from_static("upload-complete");

/// The file that a request addresses, and its caller.
struct FileTarget {
    project: String,
    path: String,
    caller: Caller,
    trace: Trace,
}

/// Handles `/v1/file/…`. A path that names an endpoint of the service is an ordinary call, and any other path is a
/// file.
pub async fn answer(State(ingress): State<Arc<IngressState>>, rest: PathParam, request: Request) -> Response {
    let rest = match &rest {
        Ok(Path(rest)) => rest.as_str(),
        Err(rejection) => return reply::error(&invalid_path(rejection)),
    };
    let endpoint = match rest.split_once('/') {
        None => Some(rest),
        // M3O's OpenAPI files use paths such as `POST /v1/file/File/Save`. That is unambiguous, because POST is never
        // used for a file.
        Some((again, name)) if again.eq_ignore_ascii_case(SERVICE) && request.method() == Method::POST => Some(name),
        Some(_) => None,
    };
    let answered = match (endpoint, rest.split_once('/')) {
        (None, Some((project, path))) => file(&ingress, project, path, request).await,
        (name, _) => {
            let found = ingress.catalogue.find(SERVICE, name.unwrap_or_default()).cloned();
            call::answer(&ingress, found, request).await
        }
    };
    answered.unwrap_or_else(|error| reply::error(&error))
}

async fn file(ingress: &Arc<IngressState>, project: &str, path: &str, request: Request) -> Result<Response, Error> {
    let (parts, body) = request.into_parts();
    let kind = if parts.method == Method::GET { wire::Kind::Query } else { wire::Kind::Command };
    let caller = origin::enter(ingress, &parts, Some(kind)).await?;
    let trace = headers::trace(&parts.headers);
    let target = Arc::new(FileTarget { project: project.into(), path: path.into(), caller, trace });
    let id = headers::request_id(&parts.headers)?;
    match (&parts.method, id) {
        (&Method::PUT, upload) => {
            put::put(ingress, target, upload, &parts, body).await.map_err(with_precondition_status)
        }
        (&Method::HEAD, RequestId::Caller(upload)) => put::upload_progress(ingress, &target, upload).await,
        (&Method::GET | &Method::HEAD, _) => get::get(ingress, &target, &parts).await,
        (&Method::DELETE, id) => delete(ingress, &target, id, &parts).await.map_err(with_precondition_status),
        (method, _) => {
            let refused = METHOD.refuse(format!("{method} is not allowed: use PUT, GET, HEAD or DELETE")).at("v1");
            let mut response = reply::error(&refused);
            let allowed = axum::http::HeaderValue::from_static("PUT, GET, HEAD, DELETE, OPTIONS");
            response.headers_mut().insert(header::ALLOW, allowed);
            Ok(response)
        }
    }
}

async fn delete(ingress: &IngressState, target: &FileTarget, id: RequestId, parts: &Parts) -> Result<Response, Error> {
    if target.path.is_empty() || target.path.ends_with('/') {
        return Err(bad("this is a folder: use file.Delete to delete everything in it").at("file.delete"));
    }
    // A retry needs a request id, or it could delete a file that was written in the meantime.
    let id = match id {
        RequestId::None => RequestId::Caller(format!("{:032x}", rand::random::<u128>())),
        id => id,
    };
    let (project, path) = (target.project.clone(), target.path.clone());
    let if_version = Conditions::of(&parts.headers).if_version(ingress, target).await;
    let if_version = if_version.map_err(|error| error.at("file.delete"))?;
    let request = DeleteRequest { project, path, if_version, ..Default::default() };
    target.call(ingress, &request, id).await?;
    Ok(empty(StatusCode::NO_CONTENT))
}

/// Formats a version as an `ETag`.
fn tag(version: i64) -> String {
    format!("\"{version}\"")
}

/// Gives a failed precondition its HTTP status, 412.
fn with_precondition_status(error: Error) -> Error {
    if error.is(&CHANGED) { Error { code: 412, ..error } } else { error }
}

fn bad(rule: &str) -> Error {
    reasons::BAD_BODY.refuse(rule).at("file.upload")
}

pub fn empty(status: StatusCode) -> Response {
    let mut response = Response::new(axum::body::Body::empty());
    *response.status_mut() = status;
    response
}

impl FileTarget {
    /// Calls an endpoint of the service as the request's caller, and retries temporary errors of the cluster. The call
    /// must therefore have a request id or be safe to repeat.
    async fn call<R: wire::Request>(
        &self,
        ingress: &IngressState,
        request: &R,
        id: RequestId,
    ) -> Result<R::Response, Error> {
        self.call_encoded::<R>(ingress, wire::endpoint::encode(request)?.into(), id).await
    }

    async fn call_encoded<R: wire::Request>(
        &self,
        ingress: &IngressState,
        body: Bytes,
        id: RequestId,
    ) -> Result<R::Response, Error> {
        let deadline = Instant::now() + PART_TIMEOUT;
        retry_until(deadline, || self.attempt::<R>(ingress, body.clone(), id.clone(), deadline)).await
    }

    /// Calls an internal endpoint, for which no token has a scope. An earlier call must have shown that the caller may
    /// upload this file.
    async fn call_internal<R: wire::Request>(&self, ingress: &IngressState, request: &R) -> Result<R::Response, Error> {
        let (body, deadline) = (Bytes::from(wire::endpoint::encode(request)?), Instant::now() + PART_TIMEOUT);
        let attempt = || {
            ingress.dispatch.call(Call {
                account: self.caller.account().clone(),
                endpoint: crate::accounts::callable(wire::Endpoint::of::<R>()),
                request_id: RequestId::None,
                deadline,
                trace: self.trace,
                body: body.clone(),
                stale_ok: false,
            })
        };
        match retry_until(deadline, attempt).await? {
            Answer::Reply(reply) | Answer::Stale(reply) => wire::endpoint::decode(&reply),
            Answer::Items(_) => Err(reasons::BAD_BODY.refuse("expected a single reply, but got a stream")),
        }
    }

    async fn attempt<R: wire::Request>(
        &self,
        ingress: &IngressState,
        body: Bytes,
        id: RequestId,
        deadline: Instant,
    ) -> Result<R::Response, Error> {
        match self.enter::<R>(ingress, body, id, deadline).await? {
            (_, IngressResponse::Reply(reply) | IngressResponse::Stale(reply)) => wire::endpoint::decode(&reply),
            (resolved, IngressResponse::Items(_)) => {
                Err(reasons::BAD_BODY.refuse("expected a single reply, but got a stream").at(&resolved.id))
            }
        }
    }

    async fn enter<R: wire::Request>(
        &self,
        ingress: &IngressState,
        body: Bytes,
        request_id: RequestId,
        deadline: Instant,
    ) -> Result<(Arc<ResolvedEndpoint>, IngressResponse), Error> {
        let resolved = ingress.catalogue.find(R::SERVICE, R::ENDPOINT)?.clone();
        let (caller, trace) = (self.caller.clone(), self.trace);
        let ingress_request = IngressRequest { caller, request_id, deadline, trace, body, stale_ok: false };
        let answered = admitted::run(ingress, &resolved, ingress_request).await?;
        Ok((resolved, answered))
    }
}

/// Repeats an attempt while it fails with a temporary error of the cluster.
async fn retry_until<T, F>(deadline: Instant, attempt: impl Fn() -> F) -> Result<T, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    loop {
        match attempt().await {
            Err(error) if is_transient(&error) && Instant::now() < deadline => {}
            result => return result,
        }
        tokio::time::sleep_until((Instant::now() + RETRY_DELAY).into()).await;
    }
}

/// Returns whether an error is a temporary one of the cluster, so that a retry may succeed.
pub fn is_transient(error: &Error) -> bool {
    let is_full = error.is(&reasons::DISK_FULL) || error.is(&STORAGE_QUOTA);
    error.source == Source::Cluster && matches!(error.code, 429 | 503) && !is_full
}

/// Parses a header that holds a whole number. Returns `None` if the header is absent.
pub fn number(parts: &Parts, name: HeaderName) -> Result<Option<i64>, Error> {
    let Some(value) = parts.headers.get(&name) else { return Ok(None) };
    let number = value.to_str().ok().filter(|text| text.bytes().all(|byte| byte.is_ascii_digit()));
    let number = number.and_then(|text| text.parse().ok());
    number.map(Some).ok_or_else(|| bad(&format!("{name}: must be a whole number")))
}
