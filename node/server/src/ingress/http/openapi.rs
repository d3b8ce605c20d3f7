//! Serves `GET /openapi.json`, which is the document in `services/openapi.json` with the requested host as its server,
//! and `GET /account.openapi.json`, which is `client/account.openapi.json` in the same way.

use super::{public, reply};
use crate::VERSION;
use crate::accounts::{self, api};
use crate::ingress::IngressState;
use axum::extract::{Request, State};
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get};
use sdk::describe::openapi::{Key, Options, document};
use sdk::describe::{Described, describe};
use std::sync::{Arc, LazyLock, OnceLock};

/// A placeholder for the server's URL, which each response replaces with the requested host.
const SERVER: &str = "http://the-address-asked.invalid";

/// Describes the public endpoints of `account`, which is part of the node and so is not among the services.
pub fn account() -> &'static [Described] {
    static DESCRIBED: LazyLock<Vec<Described>> = LazyLock::new(|| {
        // The node answers these endpoints itself, so the `account` service lacks them. These stubs exist only to
        // be described, and never run.
        let registry = accounts::service()
            .local(|_, _: api::WhoamiRequest| Ok(api::Actor::default()))
            .local(|_, _: api::RecentCallsRequest| Ok(api::RecentCallsResponse::default()))
            .local(|_, _: api::ReadTraceRequest| Ok(api::ReadTraceResponse::default()));
        let (mut described, public) = (describe(&[registry]), api::endpoints());
        let endpoints = &mut described[0].endpoints;
        endpoints.retain(|endpoint| public.iter().any(|known| known.name == endpoint.name));
        // Hide the field `by`, because the node sets it to the caller whatever a client sends.
        for fields in endpoints.iter_mut().filter_map(|one| one.request.get_mut("properties")?.as_object_mut()) {
            fields.retain(|name, _| name != "by");
        }
        described
    });
    &DESCRIBED
}

/// Serves the OpenAPI document of `services`. It is serialised only once, because it is megabytes long and is served
/// without a token. That happens at the first request, so that a node starts sooner.
pub fn route(services: fn(&IngressState) -> &[Described]) -> MethodRouter<Arc<IngressState>> {
    let text = Arc::new(OnceLock::new());
    get(move |State(ingress): State<Arc<IngressState>>, request: Request| {
        let text = text.get_or_init(|| {
            let key = if public::is_keyless(&ingress) { Key::Optional } else { Key::Needed };
            let options = Options { server: SERVER.into(), key, ..Options::default() };
            document(services(&ingress), VERSION, &options).to_string()
        });
        std::future::ready(answer(&ingress, text, request))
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
