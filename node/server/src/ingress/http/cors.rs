//! Cross-origin resource sharing (CORS).
//!
//! By default a page of any origin may read responses. That is safe because only the token carries authority, and no
//! cookie does. With `--cors-origin`, only the listed origins get the CORS headers, so browsers block all others.

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header, uri::Authority};

const ANY: HeaderValue = HeaderValue::from_static("*");
const TRUE: HeaderValue = HeaderValue::from_static("true");
const ORIGIN: HeaderValue = HeaderValue::from_static("Origin");
const METHODS: HeaderValue = HeaderValue::from_static("POST, PATCH, GET, OPTIONS, PUT, DELETE");
/// The response headers that pages may read.
const EXPOSED: HeaderValue = HeaderValue::from_static(
    "Commons-Outcome, Commons-Source, Commons-Stale, Commons-Idempotency-Kept-Seconds, Commons-Warning, \
     Retry-After, ETag, Content-Range, Upload-Offset, Upload-Complete, Accept-Ranges, traceparent, Commons-Trace-Id",
);
/// How long a browser may cache a preflight. Chromium allows two hours at most.
const MAX_AGE: HeaderValue = HeaderValue::from_static("7200");

/// Parses a value of `--cors-origin` into the form in which browsers send it.
pub fn parse_origin(text: &str) -> Result<String, String> {
    let origin = text.trim().trim_end_matches('/').to_ascii_lowercase();
    if origin == "*" {
        return Ok(origin);
    }
    let is_host = |host: &str| !host.contains(['@', '*']) && host.parse::<Authority>().is_ok();
    let default_port = match origin.split_once("://") {
        Some(("https", host)) if is_host(host) => ":443",
        Some(("http", host)) if is_host(host) => ":80",
        // Packaged apps have schemes of their own, such as `capacitor://localhost`.
        Some((scheme, host)) if !scheme.is_empty() && is_host(host) => "",
        _ => {
            return Err(
                "an origin is a scheme and a host without a path or wildcard, such as https://example.com".into()
            );
        }
    };
    Ok(origin.strip_suffix(default_port).unwrap_or(&origin).into())
}

/// The parts of a request on which the headers of its response depend.
pub struct RequestInfo {
    /// Every `OPTIONS` request is answered with an empty 200, and needs no token.
    pub is_preflight: bool,
    /// The value for `Access-Control-Allow-Origin`, or `None` if the origin is not allowed.
    origin: Option<HeaderValue>,
    /// The headers for which a preflight asks. A page may send any.
    requested: Vec<HeaderValue>,
    traceparent: Option<(HeaderName, HeaderValue)>,
}

impl RequestInfo {
    /// An empty `allowed` list allows every origin.
    pub fn of(request: &Request, allowed: &[String]) -> RequestInfo {
        let origin = request.headers().get(header::ORIGIN).cloned().unwrap_or(ANY);
        let is_allowed = allowed.is_empty() || allowed.iter().any(|one| one == "*" || origin == one.as_str());
        RequestInfo {
            is_preflight: request.method() == Method::OPTIONS,
            origin: is_allowed.then_some(origin),
            requested: request.headers().get_all(header::ACCESS_CONTROL_REQUEST_HEADERS).iter().cloned().collect(),
            traceparent: super::headers::echo_trace(request.headers()),
        }
    }

    /// Adds the CORS headers and the caller's `traceparent` to a response.
    pub fn add_headers(self, headers: &mut HeaderMap) {
        headers.reserve(8);
        headers.extend(self.traceparent);
        headers.append(header::VARY, ORIGIN);
        let Some(origin) = self.origin else { return };
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        headers.insert(header::ACCESS_CONTROL_ALLOW_CREDENTIALS, TRUE);
        headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, METHODS);
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED);
        if self.is_preflight {
            headers.insert(header::ACCESS_CONTROL_MAX_AGE, MAX_AGE);
            headers.append(header::VARY, header::ACCESS_CONTROL_REQUEST_HEADERS.into());
            for names in self.requested {
                headers.append(header::ACCESS_CONTROL_ALLOW_HEADERS, names);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origins_are_normalised_and_urls_are_refused() {
        for (given, origin) in [
            ("https://App.Example.com/", "https://app.example.com"),
            ("https://example.com:443", "https://example.com"),
            ("http://localhost:8080", "http://localhost:8080"),
            ("capacitor://localhost", "capacitor://localhost"),
        ] {
            assert_eq!(parse_origin(given).unwrap(), origin);
        }
        for given in ["", "example.com", "https://example.com/app", "https://*.example.com", "https://a@b", "null"] {
            assert!(parse_origin(given).is_err(), "{given}");
        }
    }
}
