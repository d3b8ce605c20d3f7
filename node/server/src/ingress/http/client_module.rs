//! Serves `GET /client.js`: the source files of `client/typescript` joined into one module, with this node's endpoints.
//!
//! Every origin may load it, even in dev mode, because pages need it to call a node. It reveals only endpoint names.

use super::openapi;
use crate::ingress::IngressState;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use bytes::Bytes;
use sdk::Service;
use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};
use std::sync::{Arc, OnceLock};
use wire::Kind;

/// The source files, each listed after the files that it imports. Every import must be on one line, and no two files
/// may declare the same name.
const SOURCES: [&str; 20] = [
    include_str!("../../../../../client/typescript/json.js"),
    include_str!("../../../../../client/typescript/bytes.js"),
    include_str!("../../../../../client/typescript/transport.js"),
    include_str!("../../../../../client/typescript/ids.js"),
    include_str!("../../../../../client/typescript/files.js"),
    include_str!("../../../../../client/typescript/uploads.js"),
    include_str!("../../../../../client/typescript/requests.js"),
    include_str!("../../../../../client/typescript/sessions.js"),
    include_str!("../../../../../client/typescript/auth.js"),
    include_str!("../../../../../client/typescript/borrowed.js"),
    include_str!("../../../../../client/typescript/socket.js"),
    include_str!("../../../../../client/typescript/positions.js"),
    include_str!("../../../../../client/typescript/streams.js"),
    include_str!("../../../../../client/typescript/transaction.js"),
    include_str!("../../../../../client/typescript/worker.js"),
    include_str!("../../../../../client/typescript/serve.js"),
    include_str!("../../../../../client/typescript/actor.js"),
    include_str!("../../../../../client/typescript/watcher.js"),
    include_str!("../../../../../client/typescript/workflow.js"),
    include_str!("../../../../../client/typescript/client.js"),
];

/// The exports. The default URL is the directory from which the module was loaded.
const ENTRY: &str = r#"
export { CommonsError, Refusal };

export class Commons extends Client {
  constructor(options = {}) {
    const origin = import.meta.url.startsWith("http") ? new URL(".", import.meta.url).href : undefined;
    super(ENDPOINTS, { ...options, url: options.url ?? origin });
  }
}
"#;

/// The module is built at the first request, so that a node starts sooner.
pub fn route() -> MethodRouter<Arc<IngressState>> {
    let built = Arc::new(OnceLock::new());
    get(move |State(ingress): State<Arc<IngressState>>, headers: HeaderMap| {
        let (module, tag) = built.get_or_init(|| {
            let module = Bytes::from(module(ingress.catalogue.definitions()));
            let tag = format!("\"{}\"", URL_SAFE_NO_PAD.encode(&Sha256::digest(&module)[..12]));
            (module, tag)
        });
        std::future::ready(answer(module, tag, &headers))
    })
}

fn answer(module: &Bytes, tag: &str, headers: &HeaderMap) -> Response {
    let caching = [(header::ETAG, format!("W/{tag}")), (header::CACHE_CONTROL, "no-cache".into())];
    let cached = headers.get(header::IF_NONE_MATCH).and_then(|tags| tags.to_str().ok());
    if cached.is_some_and(|tags| tags.contains(tag)) {
        return (StatusCode::NOT_MODIFIED, caching).into_response();
    }
    (caching, [(header::CONTENT_TYPE, "text/javascript; charset=utf-8")], module.clone()).into_response()
}

fn module(services: &[Service]) -> String {
    let lines = SOURCES.iter().flat_map(|source| source.lines()).filter(|line| !line.starts_with("import "));
    let code: Vec<&str> = lines.map(|line| line.strip_prefix("export ").unwrap_or(line)).collect();
    let mut table = Map::new();
    for service in services {
        let public = service.endpoints().filter(|endpoint| !endpoint.internal);
        table.insert(service.name().into(), methods(public.map(|endpoint| (endpoint.name, endpoint.kind))));
    }
    for service in openapi::account() {
        let public = service.endpoints.iter().map(|endpoint| (endpoint.name.as_str(), endpoint.kind));
        table.insert(service.name.clone(), methods(public));
    }
    format!("{}\n\nconst ENDPOINTS = {};\n{ENTRY}", code.join("\n"), Value::Object(table))
}

/// Returns how the client calls each endpoint of a service. `generate.js` writes the same table for the npm package.
fn methods<'a>(endpoints: impl Iterator<Item = (&'a str, Kind)>) -> Value {
    let method = |kind| match kind {
        Kind::Stream => "stream",
        Kind::Query | Kind::Gather | Kind::Local => "read",
        _ => "write",
    };
    endpoints.map(|(name, kind)| (name, json!(method(kind)))).collect()
}
