//! Serves static files, with validators, byte ranges and compression, and the redirects of `app.toml`.

use super::lookup::{self, INDEX, NOT_FOUND_PAGE, Target, header};
use super::{caching, earlier, queries, rules};
use crate::api::*;
use guest::http::{Header, HttpRequest, HttpResponse, Span};
use sdk::blob::PIECE_BYTES;
use sdk::memory::ContentCache;
use sdk::prelude::*;
use sdk::public::Served;
use std::ops::Range;
use std::sync::Arc;

/// Returns the response to a request, or `None` if the module must answer it. `found` is the file that
/// [`lookup::find`] has returned.
pub async fn respond(
    cx: &Cx,
    loaded: &Loaded,
    found: Option<File>,
    request: &HttpRequest,
) -> Result<Option<HttpResponse>> {
    let (layout, has_module) = (&loaded.layout, !loaded.layout.runtime.is_empty());
    let Target { encoded, path, query } = Target::of(request);
    // The node sets `x-forwarded-prefix` if the request came to the origin that apps share with the console. It removes
    // the header from all other requests.
    let (prefix, absolute) = (header(request, "x-forwarded-prefix"), format!("/{path}"));
    if let Some((status, location)) = rules::redirect(layout, &absolute, query, prefix.unwrap_or_default()) {
        let headers = vec![Header::new("location", location), Header::new("cache-control", caching::NONE)];
        return Ok(Some(plain(status, "Redirecting", headers)));
    }
    if !layout.has_files || !lookup::can_get_file(request) {
        return Ok((!has_module).then(|| plain(405, "Method not allowed", vec![Header::new("allow", "GET, HEAD")])));
    }
    let in_folder = format!("{path}/{INDEX}");
    let own = lookup::own_paths(&path);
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
        let body = match file.bytes <= PIECE_BYTES as u64 {
            true => read_cached(cx, loaded, &file).await?.content.0[range.start as usize..range.end as usize].to_vec(),
            false => queries::read(cx, loaded, at, bytes).await?,
        };
        return Ok(response.body(Bytes(body)));
    }
    let span = Span::default().name(loaded.app.name.clone()).digest(loaded.content.digest.clone());
    Ok(response.stored(Some(span.at(at).bytes(bytes))))
}

/// Returns a whole file from the node's cache, or reads it. The read names the content by its digest, so it cannot
/// return the bytes of another deployment.
async fn read_cached(cx: &Cx, loaded: &Loaded, file: &File) -> Result<Arc<Served>> {
    let (at, bytes) = (file.at, file.bytes);
    let read = move || async move {
        let content = queries::read(cx, loaded, at, bytes).await;
        content.map(|content| Served { content: Bytes(content), ..Served::default() })
    };
    let cache = ContentCache::of(cx);
    cache.get_or_load(cx, &loaded.content.digest, format!("span {at}+{bytes}"), read).await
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

fn plain(status: u16, text: &str, mut headers: Vec<Header>) -> HttpResponse {
    headers.push(Header::new("content-type", "text/plain; charset=utf-8"));
    HttpResponse::default().status(status).headers(headers).body(Bytes(format!("{text}\n").into()))
}
