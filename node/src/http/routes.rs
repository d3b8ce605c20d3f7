//! Which path leads where.

use super::{call, console, explore, files, handshake, keys, mcp, metrics, openapi, origin, outcome, reply};
use crate::door::{Doors, Known, METHOD, NO_SUCH_PATH};
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};
use std::net::SocketAddr;
use std::sync::Arc;

/// Who is on the other end; put into each request by the connection.
#[derive(Clone, Copy, Debug)]
pub struct Peer(pub SocketAddr);

/// The node's own paths.
pub fn router(doors: Arc<Doors>) -> Router {
    Router::new()
        .merge(console::routes(&doors))
        .route("/openapi.json", openapi::route(&doors))
        .route("/publicapi/explore/{what}", any(explore::answer))
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/status", get(status))
        .route("/metrics", get(metrics::answer))
        .route("/mcp", any(mcp::answer))
        .route("/v1/_/outcome/{id}", any(outcome::answer))
        .route("/v1/api/{*rest}", any(keys::answer))
        .route("/v1/file/{*rest}", any(files::answer))
        .route("/v1/{service}/{endpoint}", any(call::short))
        .route("/v1/{service}/{again}/{endpoint}", any(call::long))
        .fallback(no_such_path)
        .method_not_allowed_fallback(wrong_method)
        .with_state(doors)
}

/// The endpoint of a `POST /v1/{service}/{Endpoint}` that [`router`] would lead to `call::short`: nearly every request is one.
pub fn plain_call(doors: &Doors, request: &Request) -> Option<Arc<Known>> {
    let (service, endpoint) = request.uri().path().strip_prefix("/v1/")?.split_once('/')?;
    let is_plain = request.method() == Method::POST && !matches!(service, "api" | "file");
    doors.catalogue.exact(service, endpoint).filter(|_| is_plain).cloned()
}

async fn ready(State(doors): State<Arc<Doors>>) -> Response {
    match doors.status.ready() {
        Ok(()) => "ready\n".into_response(),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("not ready: {why}\n")).into_response(),
    }
}

async fn status(State(doors): State<Arc<Doors>>, request: Request) -> Response {
    let (parts, _) = request.into_parts();
    match origin::enter(&doors, &parts, None).await.and_then(|caller| caller.need_admin()) {
        Ok(()) => reply::json(StatusCode::OK, &doors.status.status()),
        Err(refused) => reply::error(&refused),
    }
}

async fn no_such_path(State(doors): State<Arc<Doors>>, request: Request) -> Response {
    let detail = format!(
        "No such API: there is no path {:?}; endpoints are at /v1/{{service}}/{{Endpoint}}",
        request.uri().path()
    );
    let error = NO_SUCH_PATH.refuse(detail).at("v1");
    let (parts, _) = request.into_parts();
    match handshake::is_asked(&parts) {
        true => handshake::accept(doors, parts, Err(error)),
        false => reply::error(&error),
    }
}

async fn wrong_method(request: Request) -> Response {
    let detail = format!("{} is not for {}: use GET", request.method(), request.uri().path());
    reply::error(&METHOD.refuse(detail).at("v1"))
}
