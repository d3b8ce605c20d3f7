//! Serves `GET /openapi.json`, which is the document in `services/openapi.json` with the requested host as its server.

use super::{public, reply};
use crate::VERSION;
use crate::ingress::IngressState;
use axum::extract::{Request, State};
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get};
use sdk::describe::openapi::{Key, Options, document};
use std::sync::Arc;

/// Stands for the address until somebody asks.
const SERVER: &str = "http://the-address-asked.invalid";

/// The document is serialised once, because it has megabytes and is served without a token.
pub fn route(ingress: &IngressState) -> MethodRouter<Arc<IngressState>> {
    let key = if public::is_keyless(ingress) { Key::Optional } else { Key::Needed };
    let options = Options { server: SERVER.into(), key, ..Options::default() };
    let text: Arc<str> = document(ingress.catalogue.described(), VERSION, &options).to_string().into();
    get(move |State(ingress): State<Arc<IngressState>>, request: Request| {
        let text = text.clone();
        async move { answer(&ingress, &text, request) }
    })
}

fn answer(ingress: &IngressState, text: &str, request: Request) -> Response {
    let (parts, _) = request.into_parts();
    if let Err(refused) = public::admit(ingress, &parts) {
        return reply::error(&refused);
    }
    let text = text.replacen(SERVER, &public::server(&parts), 1);
    let headers = [(header::CONTENT_TYPE, reply::JSON), (header::CACHE_CONTROL, HeaderValue::from_static("no-cache"))];
    (headers, text).into_response()
}
