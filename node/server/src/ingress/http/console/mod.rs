//! This module serves the web console. `GET /` returns its page to browsers and the version to other clients.
//! `/console/…` returns its files and the service descriptions that it shows.
//!
//! The console (`node/console/`) is an ordinary client of the JSON API. Only `/console/installations` needs a token
//! and returns an account's data.

mod accept;
mod assets;
mod catalogue;
pub(super) mod destructive;

use super::{public, reply};
use crate::VERSION;
use crate::ingress::IngressState;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::Response;
use axum::routing::{get, post};
use serde_json::json;
use std::sync::Arc;

/// The page may load only the node's files, connect only to the node, and never turn a string into markup or code.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
    img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
    require-trusted-types-for 'script'; trusted-types 'none'";

const HEADERS: [(&str, &str); 5] = [
    ("content-security-policy", POLICY),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "no-referrer"),
    ("cache-control", "no-cache"),
    ("cross-origin-opener-policy", "same-origin"),
];

/// Returns the console's routes.
pub fn routes(ingress: &Arc<IngressState>) -> Router<Arc<IngressState>> {
    Router::new()
        .route("/", get(root))
        .route("/console/catalogue", get(catalogue::index))
        .route("/console/catalogue/{service}", get(catalogue::service))
        .route("/console/installations", get(catalogue::installations))
        .route("/console/snippets/{service}/{endpoint}", post(catalogue::snippets))
        .route("/console/{*file}", get(assets::file))
        .route_layer(middleware::from_fn_with_state(ingress.clone(), guard))
}

async fn guard(State(ingress): State<Arc<IngressState>>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    // Another site may link to the console, because the linking page cannot read what the browser opens.
    if is_navigation(&parts.headers) {
        parts.headers.remove("sec-fetch-site");
    }
    if let Err(refused) = public::admit(&ingress, &parts) {
        return reply::error(&refused);
    }
    let mut response = next.run(Request::from_parts(parts, body)).await;
    for (name, value) in HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Returns whether the request is a top-level navigation.
fn is_navigation(headers: &HeaderMap) -> bool {
    let has_value = |name: &str, what: &str| headers.get(name).is_some_and(|value| value == what);
    has_value("sec-fetch-mode", "navigate") && has_value("sec-fetch-dest", "document")
}

async fn root(headers: HeaderMap) -> Response {
    let mut response = match accept::prefers_html(&headers) {
        true => assets::named("index.html", &headers),
        false => reply::json(StatusCode::OK, &json!({ "version": VERSION })),
    };
    response.headers_mut().append(header::VARY, HeaderValue::from_static("Accept"));
    response
}
