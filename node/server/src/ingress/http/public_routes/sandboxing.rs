//! Keeps users' content from acting as the node's origin, where the console stores its token. This holds whatever
//! content type a service declares.
//!
//! Content that is opened directly is sandboxed: it runs no script, submits no form and has an origin of its own. On
//! the node's origin, nothing is served with a script type, which `script-src 'self'` would let into a page, and no
//! document is displayed that could pass for one of the node's pages. A function's page is displayed, and may submit a
//! form if nothing can be typed into it.

use super::Origin;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;

const POLICY: &str =
    "sandbox; default-src 'none'; img-src 'self' data:; media-src 'self'; style-src 'self' 'unsafe-inline'";
/// A form's request has no authority on the node: it carries no token, and its `Origin` is `null`.
const POLICY_WITH_FORMS: &str = "sandbox allow-forms; default-src 'none'; img-src 'self' data:; media-src 'self'; \
    style-src 'self' 'unsafe-inline'; form-action 'self'";
/// The elements that take input, and those that can hold another document, whose markup may be escaped.
const FIELDS_AND_FRAMES: &[&str] = &["<input", "<textarea", "<select", "<iframe", "<frame", "<object", "<embed"];
const UNKNOWN: &str = "application/octet-stream";

pub fn add_security_headers(headers: &mut HeaderMap) {
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    // The URL may contain a signature or a token.
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
}

/// Marks a response whose whole body has a form, but no field. Its buttons learn no more of a visitor than links do, so
/// it cannot collect a token by imitating the console.
#[derive(Clone)]
pub struct OnlyButtons;

impl OnlyButtons {
    pub fn find(body: &[u8]) -> Option<OnlyButtons> {
        // The byte order mark of UTF-16 would override the declared charset. It is not valid UTF-8.
        let html = std::str::from_utf8(body).ok().filter(|html| html.contains("<form"))?.to_ascii_lowercase();
        FIELDS_AND_FRAMES.iter().all(|tag| !html.contains(*tag)).then_some(OnlyButtons)
    }
}

/// Works like [`add_security_headers`], but lets a page with [`OnlyButtons`] submit forms to the host that has served it.
pub fn add_headers_of_function(response: &mut Response) {
    // A cache applies the headers of a 206 or a 304 to a body that it has stored earlier.
    let is_checked = response.status() == StatusCode::OK && response.extensions().get::<OnlyButtons>().is_some();
    let headers = response.headers_mut();
    add_security_headers(headers);
    let is_html = headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/html;"));
    if is_checked && is_html && !headers.contains_key(header::CONTENT_ENCODING) {
        headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY_WITH_FORMS));
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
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
    fn a_page_with_a_field_or_a_frame_submits_no_form() {
        assert!(OnlyButtons::find(b"<form method=post><button name=a value=b>Yes</button></form>").is_some());
        let pages: [&[u8]; 5] = [
            b"<p>No form",
            b"<form><InPut/type=password>",
            b"<textarea form=a></textarea><form id=a>",
            b"<form><iframe srcdoc='&lt;input>'>",
            b"\xff\xfe<form><\0i\0n\0p\0u\0t\0>\0",
        ];
        for page in pages {
            assert!(OnlyButtons::find(page).is_none(), "{}", page.escape_ascii());
        }
    }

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
