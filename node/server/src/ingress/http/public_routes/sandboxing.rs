//! Keeps users' content from acting as the node's origin, where the console stores its token. This holds whatever
//! content type a service declares.
//!
//! Content that is opened directly is sandboxed: it runs no script, submits no form and has an origin of its own. On
//! the node's origin, nothing is served with a script type, which `script-src 'self'` would let into a page, and no
//! document is displayed that could pass for one of the node's pages. Only a function's page may submit a form.

use super::Origin;
use axum::http::{HeaderMap, HeaderValue, header};

const POLICY: &str =
    "sandbox; default-src 'none'; img-src 'self' data:; media-src 'self'; style-src 'self' 'unsafe-inline'";
/// A form's request has no authority on the node: it carries no token, and its `Origin` is `null`.
const POLICY_WITH_FORMS: &str = "sandbox allow-forms; default-src 'none'; img-src 'self' data:; media-src 'self'; \
    style-src 'self' 'unsafe-inline'; form-action 'self'";
const UNKNOWN: &str = "application/octet-stream";

pub fn add_security_headers(headers: &mut HeaderMap) {
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    // The URL may contain a signature or a token.
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
}

/// Works like [`add_security_headers`], but lets an HTML page submit forms to the host that has served it.
pub fn add_headers_of_function(headers: &mut HeaderMap) {
    add_security_headers(headers);
    if headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/html;")) {
        headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY_WITH_FORMS));
    }
}

/// Returns a safe `Content-Type` and `Content-Disposition` for the content type that a service declared.
pub fn describe(declared: &str, origin: Origin) -> (String, &'static str) {
    let declared = declared.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    // Reject a list of types, because browsers would use its last entry.
    let is_word =
        |part: &str| !part.is_empty() && part.bytes().all(|c| c.is_ascii_alphanumeric() || b".+-".contains(&c));
    let Some((kind, subtype)) = declared.split_once('/').filter(|(kind, subtype)| is_word(kind) && is_word(subtype))
    else {
        return (UNKNOWN.into(), "attachment");
    };
    if origin == Origin::Node && subtype.contains("script") {
        return describe("text/plain", origin);
    }
    let is_passive = match kind {
        "image" | "audio" | "video" => !subtype.contains("xml"),
        "text" => matches!(subtype, "plain" | "css" | "csv" | "markdown" | "vtt"),
        _ => declared == "application/json",
    };
    let charset = if kind == "text" { "; charset=utf-8" } else { "" };
    (format!("{declared}{charset}"), if is_passive || origin == Origin::Route { "inline" } else { "attachment" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_passive_content_is_shown_inline_on_the_nodes_origin() {
        let rows = [
            ("image/png", "image/png", "inline"),
            ("image/png;,text/html", "image/png", "inline"),
            ("image/png,text/html", UNKNOWN, "attachment"),
            ("", UNKNOWN, "attachment"),
            ("image/svg+xml", "image/svg+xml", "attachment"),
            (" TEXT/HTML", "text/html; charset=utf-8", "attachment"),
            ("application/x-ecmascript", "text/plain; charset=utf-8", "inline"),
        ];
        for (declared, expected, disposition) in rows {
            assert_eq!(describe(declared, Origin::Node), (expected.into(), disposition), "{declared}");
        }
    }
}
