//! Finds the version of an app that is in use, and the static file that answers a request.

use super::{queries, rules};
use crate::api::*;
use guest::http::HttpRequest;
use guest::site::PATH_BYTES_MAX;
use percent_encoding::percent_decode_str;
use sdk::prelude::*;
use service_support_common::inner;
use std::borrow::Cow;

pub const INDEX: &str = "index.html";
pub const NOT_FOUND_PAGE: &str = "404.html";

/// The path and query of a request. The path has no leading slash.
pub struct Target<'a> {
    /// The path as it was sent.
    pub encoded: &'a str,
    pub path: Cow<'a, str>,
    /// The query with its question mark, or an empty string.
    pub query: &'a str,
}

impl<'a> Target<'a> {
    pub fn of(request: &'a HttpRequest) -> Target<'a> {
        let target = request.url.splitn(4, '/').nth(3).unwrap_or_default();
        let (encoded, query) = target.split_at(target.find('?').unwrap_or(target.len()));
        Target { encoded, path: percent_decode_str(encoded).decode_utf8_lossy(), query }
    }
}

pub fn header<'a>(request: &'a HttpRequest, name: &str) -> Option<&'a str> {
    request.headers.iter().find(|header| header.name == name).map(|header| header.value.as_str())
}

/// Returns whether a static file can answer the request's method.
pub fn can_get_file(request: &HttpRequest) -> bool {
    matches!(request.method.as_str(), "GET" | "HEAD")
}

/// Returns the app with the file that answers `request`, if it has one.
pub async fn find(cx: &Cx, name: &str, request: &HttpRequest) -> Result<LoadedFile> {
    let path = Target::of(request).path;
    let is_navigation = header(request, "accept").is_some_and(|accept| accept.contains("text/html"));
    if can_get_file(request) && path.len() <= PATH_BYTES_MAX {
        return inner::call(cx, LoadFileRequest { name: name.into(), path: path.into_owned(), is_navigation }).await;
    }
    let loaded = inner::call(cx, LoadRequest::default().name(name.into())).await?;
    if !loaded.layout.has_files || !can_get_file(request) {
        return Ok(LoadedFile { loaded, file: None });
    }
    let file = inner::call(cx, find_request(&loaded, &path, is_navigation)).await?.file;
    Ok(LoadedFile { loaded, file })
}

/// Does the work of `Load` and `Find` in one query, which reads no content.
pub fn load_file(view: &View, req: LoadFileRequest) -> Result<LoadedFile> {
    let loaded = queries::load(view, LoadRequest::default().name(req.name))?;
    if !loaded.layout.has_files {
        return Ok(LoadedFile { loaded, file: None });
    }
    let file = queries::find(view, find_request(&loaded, &req.path, req.is_navigation))?.file;
    Ok(LoadedFile { loaded, file })
}

/// Returns the paths of the files that are served at `path` in their own right, and not as a fallback.
pub fn own_paths(path: &str) -> Vec<String> {
    if path.is_empty() || path.ends_with('/') {
        return vec![format!("{path}{INDEX}")];
    }
    vec![path.into(), format!("{path}.html"), format!("{path}/{INDEX}")]
}

/// Lists the files that can answer a request for `path`, in order of precedence.
fn find_request(Loaded { app, layout, .. }: &Loaded, path: &str, is_navigation: bool) -> FindRequest {
    let mut paths = own_paths(path);
    paths.retain(|path| path.len() <= PATH_BYTES_MAX);
    // Only browser navigations get the single-page app fallback. A missing script therefore stays an error, and API
    // calls still reach the module.
    if layout.is_spa && is_navigation && !rules::is_route(layout, &format!("/{path}")) {
        paths.push(INDEX.into());
    }
    if layout.runtime.is_empty() {
        paths.push(NOT_FOUND_PAGE.into());
    }
    FindRequest { name: app.name.clone(), version: app.version, paths }
}
