//! Maps the node's own paths to their handlers.

use super::admitted::Called;
use super::{
    call, client_module, console, docs, explore, files, handshake, installed, keys, mcp, metrics, multiplex, openapi,
    origin, outcome, reply, socket, tunnel,
};
use crate::ingress::{IngressState, METHOD, NO_SUCH_PATH};
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode, Uri, request::Parts};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};
use std::sync::Arc;

/// Returns the router for the node's own paths.
pub fn router(ingress: Arc<IngressState>) -> Router {
    Router::new()
        .merge(console::routes(&ingress))
        .route("/openapi.json", openapi::route(|ingress| ingress.catalogue.described()))
        .route("/account.openapi.json", openapi::route(|_| openapi::account()))
        .route("/packages.openapi.json", get(installed::openapi))
        .route("/client.js", client_module::route())
        .route("/llms.txt", get(docs::index))
        .route("/docs", get(docs::contents))
        .route("/docs/", get(docs::contents))
        .route("/docs/{*page}", get(docs::page))
        .route("/publicapi/explore/{what}", any(explore::answer))
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/status", get(status))
        .route("/metrics", get(metrics::answer))
        .route("/mcp", any(mcp::answer))
        .route(mcp::COMPACT_PATH, any(mcp::answer))
        .route("/v1/_/outcome/{id}", any(outcome::answer))
        .route("/v1/_/streams", any(multiplex::answer))
        .route(client::tunnel::PATH, any(tunnel::answer))
        .route("/v1/api/{*rest}", any(keys::answer))
        .route("/v1/file/{*rest}", any(files::answer))
        .route("/v1/{service}/{endpoint}", any(call::short))
        .route("/v1/{service}/{again}/{endpoint}", any(call::long))
        .fallback(no_such_path)
        .method_not_allowed_fallback(wrong_method)
        .with_state(ingress)
}

/// Resolves a plain `POST /v1/{service}/{Endpoint}`, which [`router`] would pass to `call::short`. Nearly every request
/// has this form.
pub(super) fn plain_call<'a>(ingress: &'a IngressState, parts: &'a Parts) -> Option<Called<'a>> {
    let (service, endpoint) = parts.uri.path().strip_prefix("/v1/")?.split_once('/')?;
    let is_plain = parts.method == Method::POST && !matches!(service, "api" | files::SERVICE);
    match ingress.catalogue.exact_operation(service, endpoint) {
        _ if !is_plain => None,
        Some(operation) => Some(Called::BuiltIn(Ok(operation))),
        None if service.contains('%') || endpoint.contains(['%', '/']) => None,
        None => ingress.catalogue.address(service, endpoint).map(Called::Installed),
    }
}

/// Any other query is ignored, as it has always been.
async fn ready(State(ingress): State<Arc<IngressState>>, uri: Uri) -> Response {
    let mut parameters = uri.query().unwrap_or_default().split('&');
    let is_strict = parameters.any(|it| matches!(it, "caught_up" | "caught_up=" | "caught_up=true" | "caught_up=1"));
    match ingress.status.ready().and_then(|()| if is_strict { ingress.status.caught_up() } else { Ok(()) }) {
        Ok(()) => "ready\n".into_response(),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("not ready: {why}\n")).into_response(),
    }
}

async fn status(State(ingress): State<Arc<IngressState>>, request: Request) -> Response {
    let (parts, _) = request.into_parts();
    match origin::enter(&ingress, &parts, None).await.and_then(|caller| caller.need_admin()) {
        Ok(()) => reply::json(StatusCode::OK, &ingress.status.status()),
        Err(refused) => reply::error(&refused),
    }
}

async fn no_such_path(State(ingress): State<Arc<IngressState>>, request: Request) -> Response {
    let detail = format!(
        "No such API: there is no path {:?}; endpoints are at /v1/{{service}}/{{Endpoint}}",
        request.uri().path()
    );
    let error = NO_SUCH_PATH.refuse(detail).at("v1");
    let (parts, _) = request.into_parts();
    match handshake::is_requested(&parts) {
        true => socket::accept(ingress, parts, Err(error)),
        false => reply::error(&error),
    }
}

async fn wrong_method(request: Request) -> Response {
    let detail = format!("{} is not allowed for {}: use GET", request.method(), request.uri().path());
    reply::error(&METHOD.refuse(detail).at("v1"))
}
