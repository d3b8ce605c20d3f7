//! This module serves the files of `node/console/`, which are embedded in the binary unchanged. The crate's build
//! script makes cargo rebuild when one is added, changed or removed.

use crate::ingress::NO_SUCH_PATH;
use crate::ingress::http::reply;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use include_dir::{Dir, include_dir};
use sha2::{Digest, Sha256};
use std::sync::LazyLock;

static FILES: Dir = include_dir!("$CARGO_MANIFEST_DIR/../console");

/// All files share one tag, because they change together with the binary.
static ETAG: LazyLock<String> = LazyLock::new(|| {
    let digest = hash(Sha256::new(), &FILES).finalize();
    format!("W/\"{}\"", URL_SAFE_NO_PAD.encode(&digest[..12]))
});

fn hash(digest: Sha256, dir: &Dir) -> Sha256 {
    let digest = dir.files().fold(digest, |digest, file| digest.chain_update(file.contents()));
    dir.dirs().fold(digest, hash)
}

pub async fn file(uri: Uri, headers: HeaderMap) -> Response {
    named(uri.path().strip_prefix("/console/").unwrap_or_default(), &headers)
}

pub fn named(name: &str, headers: &HeaderMap) -> Response {
    let Some((file, media_type)) = FILES.get_file(name).zip(media_type(name)) else {
        return reply::error(&NO_SUCH_PATH.refuse(format!("the console has no file {name:?}")).at("v1"));
    };
    let tag = (header::ETAG, ETAG.as_str());
    if headers.get(header::IF_NONE_MATCH).is_some_and(|cached| cached == ETAG.as_str()) {
        return (StatusCode::NOT_MODIFIED, [tag]).into_response();
    }
    ([tag, (header::CONTENT_TYPE, media_type)], file.contents()).into_response()
}

/// Returns `None` for a file that the console does not use, such as the README's screenshot.
fn media_type(name: &str) -> Option<&'static str> {
    match name.rsplit('.').next()? {
        "html" => Some("text/html; charset=utf-8"),
        "js" => Some("text/javascript; charset=utf-8"),
        "css" => Some("text/css; charset=utf-8"),
        "svg" => Some("image/svg+xml"),
        _ => None,
    }
}
