//! Answers `GET` on a public route with a redirect, the content, a range of it, or 304 Not Modified.

use super::{RouteCall, content, sandboxing, value};
use crate::ingress::http::files::empty;
use crate::ingress::http::files::get::NO_SUCH_RANGE;
use crate::ingress::http::files::range::{self, RequestedRange};
use crate::ingress::http::reply;
use axum::http::{HeaderName, HeaderValue, StatusCode, header, request::Parts};
use axum::response::Response;
use sdk::public::Served;
use std::time::Duration;
use wire::{Error, Reason};

const CHANGED: Reason = Reason { code: 412, word: "content_changed" };
/// A browser does not retry a picture, and a small node needs about a second for each thumbnail of a gallery. Proxies such
/// as nginx give up after a minute.
const TIMEOUT: Duration = Duration::from_secs(55);

pub async fn get(mut route_call: RouteCall, parts: &Parts, memory: &content::Memory) -> Result<Response, Error> {
    // Do not retry, because the request may have side effects, such as counting a visit or using up a limited link.
    let served = route_call.call_once(TIMEOUT).await?;
    if !served.location.is_empty() {
        return redirect(&served.location);
    }
    let etag = format!("\"{}\"", served.etag);
    if header_text(parts, header::IF_MATCH).is_some_and(|tags| !has_matching_tag(tags, &etag)) {
        return Err(CHANGED.refuse("If-Match: the content's ETag has changed"));
    }
    let mut response = response_head(&route_call, &served, &etag)?;
    if header_text(parts, header::IF_NONE_MATCH).is_some_and(|tags| has_matching_tag(&tags.replace("W/", ""), &etag)) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        response.headers_mut().insert(header::CONTENT_LENGTH, served.size.into());
        return Ok(response);
    }
    let uses_range = !route_call.visit.is_head && header_text(parts, header::IF_RANGE).is_none_or(|tag| tag == etag);
    let span = match range::parse(header_text(parts, header::RANGE).filter(|_| uses_range), served.size) {
        RequestedRange::All => 0..served.size,
        RequestedRange::Nothing => return no_such_range(served.size),
        RequestedRange::Part(from, length) => {
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            let range = format!("bytes {from}-{}/{}", from + length - 1, served.size);
            response.headers_mut().insert(header::CONTENT_RANGE, value(&range)?);
            from..from + length
        }
    };
    response.headers_mut().insert(header::CONTENT_LENGTH, (span.end - span.start).into());
    if !route_call.visit.is_head {
        route_call.visit.etag.clone_from(&served.etag);
        *response.body_mut() = content::body(route_call, served, span, memory).await?;
    }
    Ok(response)
}

fn header_text(parts: &Parts, name: HeaderName) -> Option<&str> {
    parts.headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

fn has_matching_tag(tags: &str, etag: &str) -> bool {
    tags.split(',').map(str::trim).any(|tag| tag == etag || tag == "*")
}

fn redirect(location: &str) -> Result<Response, Error> {
    let mut response = empty(StatusCode::FOUND);
    response.headers_mut().insert(header::LOCATION, value(location)?);
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("private, max-age=0"));
    Ok(response)
}

fn no_such_range(size: u64) -> Result<Response, Error> {
    let mut response = reply::error(&NO_SUCH_RANGE.refuse(format!("Range: the content has {size} bytes")).at("v1"));
    response.headers_mut().insert(header::CONTENT_RANGE, value(&format!("bytes */{size}"))?);
    Ok(response)
}

fn response_head(route_call: &RouteCall, served: &Served, etag: &str) -> Result<Response, Error> {
    let cached = match served.max_age {
        // A cache would keep serving the content after the link has expired.
        _ if route_call.found.routed.route.is_signed() => "private, no-cache".into(),
        0 => "private, no-cache".into(),
        secs => format!("public, max-age={secs}{}", if served.immutable { ", immutable" } else { "" }),
    };
    let (content_type, disposition) = sandboxing::describe(&served.content_type, route_call.found.origin);
    let query = route_call.found.rest.split_once('?').unwrap_or_default().1;
    let is_saved = query.split('&').any(|param| param.split('=').next() == Some("download"));
    let disposition = if is_saved { "attachment" } else { disposition };
    let mut response = empty(StatusCode::OK);
    response.headers_mut().extend([
        (header::ETAG, value(etag)?),
        (header::CACHE_CONTROL, value(&cached)?),
        (header::CONTENT_TYPE, value(&content_type)?),
        (header::CONTENT_DISPOSITION, HeaderValue::from_static(disposition)),
        (header::ACCEPT_RANGES, HeaderValue::from_static("bytes")),
    ]);
    Ok(response)
}
