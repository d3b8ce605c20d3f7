//! Turns a guest's response into an HTTP response, without the headers that reach beyond the guest's own origin.

use super::{HOP_BY_HOP, Origin, sandboxing};
use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use guest::http::{Header, HttpResponse};
use guest::reasons::FAILED;
use wire::Error;

/// Headers with which code could affect other hosts, or instruct a proxy in front of the node.
const BEYOND_ORIGIN: &[&str] =
    &["alt-svc", "clear-site-data", "nel", "proxy-authenticate", "x-accel-redirect", "x-sendfile"];
/// Headers that affect the whole origin, which only an app on its own host may set.
const ORIGIN_WIDE: &[&str] = &[
    "accept-ch",
    "report-to",
    "reporting-endpoints",
    "service-worker-allowed",
    "set-cookie",
    "strict-transport-security",
    "www-authenticate",
];

pub(super) fn of(served: HttpResponse, origin: Origin) -> Result<Response, Error> {
    let invalid = |what: &str| FAILED.because(format!("function failed: its response has an invalid {what}"));
    let status = StatusCode::from_u16(served.status).ok().filter(|status| (200..600).contains(&status.as_u16()));
    let mut response = Response::new(Body::from(served.body.0));
    *response.status_mut() = status.ok_or_else(|| invalid("status"))?;
    let (mut content_type, headers) = (String::new(), response.headers_mut());
    for Header { name, value, .. } in served.headers {
        let name = HeaderName::try_from(name).map_err(|_| invalid("header name"))?;
        if name == header::CONTENT_TYPE && origin == Origin::Node {
            content_type = value;
        } else if is_allowed(name.as_str(), &value, origin) {
            headers.append(name, HeaderValue::try_from(value).map_err(|_| invalid("header value"))?);
        }
    }
    if origin == Origin::Node {
        headers.insert(header::CONTENT_TYPE, super::super::value(&sandboxing::describe(&content_type, origin).0)?);
    }
    Ok(response)
}

fn is_allowed(name: &str, value: &str, origin: Origin) -> bool {
    // A cookie with a domain would reach the apps of other accounts.
    let is_domain = |attribute: &str| attribute.trim().to_ascii_lowercase().starts_with("domain");
    let is_shared_cookie = name == "set-cookie" && value.split(';').skip(1).any(is_domain);
    let covers_subdomains =
        name == "strict-transport-security" && value.to_ascii_lowercase().contains("includesubdomains");
    let is_origin_wide = origin == Origin::Node && ORIGIN_WIDE.contains(&name);
    !(HOP_BY_HOP.contains(&name)
        || BEYOND_ORIGIN.contains(&name)
        || is_origin_wide
        || is_shared_cookie
        || covers_subdomains)
}
