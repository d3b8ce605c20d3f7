//! Serves static files, with validators, byte ranges and compression, and the redirects of `app.toml`.

use super::{caching, earlier, queries, rules};
use crate::api::*;
use percent_encoding::percent_decode_str;
use sdk::blob::PIECE_BYTES;
use sdk::prelude::*;
use service_support_common::inner;
use service_support_guest::http::{Header, HttpRequest, HttpResponse, Span};
use service_support_guest::site::PATH_BYTES_MAX;
use std::ops::Range;

const INDEX: &str = "index.html";
const NOT_FOUND_PAGE: &str = "404.html";

/// Returns the response to a request, or `None` if the module must answer it.
pub async fn respond(cx: &Cx, loaded: &Loaded, request: &HttpRequest) -> Result<Option<HttpResponse>> {
    let (layout, has_module) = (&loaded.layout, !loaded.layout.runtime.is_empty());
    let target = request.url.splitn(4, '/').nth(3).unwrap_or_default();
    let (encoded, query) = target.split_at(target.find('?').unwrap_or(target.len()));
    let path = percent_decode_str(encoded).decode_utf8_lossy();
    // The node sets `x-forwarded-prefix` if the request came to the origin that apps share with the console. It removes
    // the header from all other requests.
    let (prefix, absolute) = (header(request, "x-forwarded-prefix"), format!("/{path}"));
    if let Some((status, location)) = rules::redirect(layout, &absolute, query, prefix.unwrap_or_default()) {
        let headers = vec![Header::new("location", location), Header::new("cache-control", caching::NONE)];
        return Ok(Some(plain(status, "Redirecting", headers)));
    }
    if !layout.has_files || !matches!(request.method.as_str(), "GET" | "HEAD") {
        return Ok((!has_module).then(|| plain(405, "Method not allowed", vec![Header::new("allow", "GET, HEAD")])));
    }
    let in_folder = format!("{path}/{INDEX}");
    let own = match &*path {
        path if path.is_empty() || path.ends_with('/') => vec![format!("{path}{INDEX}")],
        path => vec![path.into(), format!("{path}.html"), in_folder.clone()],
    };
    let mut paths: Vec<String> = own.iter().filter(|path| path.len() <= PATH_BYTES_MAX).cloned().collect();
    // Only browser navigations get the single-page app fallback. A missing script therefore stays an error, and API
    // calls still reach the module.
    let is_navigation = header(request, "accept").is_some_and(|accept| accept.contains("text/html"));
    if layout.is_spa && is_navigation && !rules::is_route(layout, &absolute) {
        paths.push(INDEX.into());
    }
    if !has_module {
        paths.push(NOT_FOUND_PAGE.into());
    }
    let find = FindRequest { name: loaded.app.name.clone(), version: loaded.app.version, paths };
    let found = inner::call(cx, find).await?.file;
    let (kept, version) = match &found {
        Some(file) if own.contains(&file.path) => (None, None),
        _ => Box::pin(earlier::find(cx, loaded, &path)).await?.unzip(),
    };
    let Some(file) = kept.or(found) else {
        return Ok((!has_module).then(|| plain(404, "Not found", vec![])));
    };
    if file.path == in_folder {
        // A relative location works both on the app's host and below `/apps/ID/`.
        let location = format!("./{}/{query}", encoded.rsplit('/').next().unwrap_or_default());
        return Ok(Some(plain(302, "Found", vec![Header::new("location", location)])));
    }
    let is_own = own.contains(&file.path);
    let mut headers = rules::headers(layout, &absolute, &file.path, prefix.is_some());
    if !is_own {
        // A fallback page must not get the caching and content headers that were declared for the missing file.
        headers.retain(|header| !["cache-control", "content-type", "content-disposition"].contains(&&*header.name));
    }
    let cached = if is_own { caching::default_for(&file.path) } else { caching::NONE };
    for (name, value) in [("content-type", file.media_type.as_str()), ("cache-control", cached)] {
        if headers.iter().all(|header| header.name != name) {
            headers.push(Header::new(name, value));
        }
    }
    let is_found = is_own || file.path != NOT_FOUND_PAGE;
    send(cx, version.as_ref().unwrap_or(loaded), file, headers, request, is_found).await.map(Some)
}

/// Sends a file. If `is_found` is false, the file is the 404 page, and conditional headers do not apply.
async fn send(
    cx: &Cx,
    loaded: &Loaded,
    mut file: File,
    mut headers: Vec<Header>,
    request: &HttpRequest,
    is_found: bool,
) -> Result<HttpResponse> {
    let asked = |name: &str| header(request, name).filter(|_| is_found);
    if file.gzip_bytes > 0 {
        headers.push(Header::new("vary", "Accept-Encoding"));
        // A range request is never compressed, because its offsets refer to the uncompressed file.
        if header(request, "accept-encoding").is_some_and(accepts_gzip) && asked("range").is_none() {
            headers.push(Header::new("content-encoding", "gzip"));
            (file.at, file.bytes) = (file.at + file.bytes, file.gzip_bytes);
            file.digest += "-gzip";
        }
    }
    let etag = format!("\"{}\"", file.digest);
    headers.extend([Header::new("etag", &etag), Header::new("accept-ranges", "bytes")]);
    if asked("if-none-match").is_some_and(|tags| tags.contains(&etag) || tags == "*") {
        return Ok(HttpResponse::default().status(304).headers(headers));
    }
    let range = asked("range").filter(|_| asked("if-range").is_none_or(|tag| tag == etag));
    let (status, range) = match range.and_then(|range| parse_range(range, file.bytes)) {
        None => (if is_found { 200 } else { 404 }, 0..file.bytes),
        Some(range) if range.is_empty() => {
            let size = Header::new("content-range", format!("bytes */{}", file.bytes));
            return Ok(plain(416, "Range not satisfiable", vec![size]));
        }
        Some(range) => {
            headers
                .push(Header::new("content-range", format!("bytes {}-{}/{}", range.start, range.end - 1, file.bytes)));
            (206, range)
        }
    };
    let (at, bytes) = (file.at + range.start, range.end - range.start);
    let response = HttpResponse::default().status(status).headers(headers);
    if bytes <= PIECE_BYTES as u64 {
        return Ok(response.body(Bytes(queries::read(cx, loaded, at, bytes).await?)));
    }
    let span = Span::default().name(loaded.app.name.clone()).digest(loaded.content.digest.clone());
    Ok(response.stored(Some(span.at(at).bytes(bytes))))
}

fn accepts_gzip(accepted: &str) -> bool {
    let weight = |wanted: &str| {
        let mut entries = accepted.split(',').map(|entry| entry.split_once(';').unwrap_or((entry, "q=1")));
        let (_, weight) = entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted))?;
        Some(weight.split_once('=').and_then(|(_, q)| q.trim().parse::<f32>().ok()).unwrap_or(0.0))
    };
    weight("gzip").or_else(|| weight("*")).is_some_and(|weight| weight > 0.0)
}

/// Parses one byte range. The result is empty if it is not satisfiable, and `None` if the header must be ignored.
fn parse_range(text: &str, size: u64) -> Option<Range<u64>> {
    match text.trim().strip_prefix("bytes=")?.split_once('-')? {
        ("", last) => Some(size.saturating_sub(last.parse().ok()?)..size),
        (first, "") => Some(first.parse().ok()?..size),
        (first, last) => {
            let (first, last): (u64, u64) = (first.parse().ok()?, last.parse().ok()?);
            (first <= last).then(|| first..last.saturating_add(1).min(size))
        }
    }
}

fn header<'a>(request: &'a HttpRequest, name: &str) -> Option<&'a str> {
    request.headers.iter().find(|header| header.name == name).map(|header| header.value.as_str())
}

fn plain(status: u16, text: &str, mut headers: Vec<Header>) -> HttpResponse {
    headers.push(Header::new("content-type", "text/plain; charset=utf-8"));
    HttpResponse::default().status(status).headers(headers).body(Bytes(format!("{text}\n").into()))
}
