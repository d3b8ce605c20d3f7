//! The files of `node/console/`, embedded as they are written.

use crate::ingress::NO_SUCH_PATH;
use crate::ingress::http::reply;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use sha2::{Digest, Sha256};
use std::sync::LazyLock;

macro_rules! embed {
    ($($name:literal,)*) => { &[$(($name, include_str!(concat!("../../../../../console/", $name))),)*] };
}

const FILES: &[(&str, &str)] = embed![
    "explorer/explorer.js",
    "explorer/form.js",
    "explorer/reference.js",
    "explorer/response.js",
    "explorer/snippets.js",
    "index.html",
    "lib/api.js",
    "lib/chart.js",
    "lib/dom.js",
    "lib/format.js",
    "lib/icons.js",
    "lib/live.js",
    "lib/widgets.js",
    "logo.svg",
    "main.js",
    "pages/accounts.js",
    "pages/actors.js",
    "pages/jobs.js",
    "pages/logs.js",
    "pages/nodes.js",
    "pages/overview.js",
    "pages/parked.js",
    "pages/services.js",
    "pages/sign-in.js",
    "pages/tokens.js",
    "pages/traces.js",
    "pages/usage.js",
    "styles/base.css",
    "styles/pages.css",
    "styles/widgets.css",
];

/// One tag for all files: they change together, with the program.
static ETAG: LazyLock<String> = LazyLock::new(|| {
    let digest = FILES.iter().fold(Sha256::new(), |digest, (_, text)| digest.chain_update(text)).finalize();
    format!("W/\"{}\"", URL_SAFE_NO_PAD.encode(&digest[..12]))
});

pub async fn file(uri: Uri, headers: HeaderMap) -> Response {
    named(uri.path().strip_prefix("/console/").unwrap_or_default(), &headers)
}

pub fn named(name: &str, headers: &HeaderMap) -> Response {
    let Some((_, text)) = FILES.iter().find(|(resolved, _)| *resolved == name) else {
        return reply::error(&NO_SUCH_PATH.refuse(format!("the console has no file {name:?}")).at("v1"));
    };
    let tag = (header::ETAG, ETAG.as_str());
    if headers.get(header::IF_NONE_MATCH).is_some_and(|resolved| resolved == ETAG.as_str()) {
        return (StatusCode::NOT_MODIFIED, [tag]).into_response();
    }
    ([tag, (header::CONTENT_TYPE, media_type(name))], *text).into_response()
}

fn media_type(name: &str) -> &'static str {
    match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/plain; charset=utf-8",
    }
}
