//! Applies the routes, headers and redirects of `app.toml` to a request.
//!
//! A *pattern* is a path with at most one `*`, which matches any text. It is compared with the percent-decoded path,
//! which is also used to find files, so that every encoding of a path gets the same headers.

use crate::api::Layout;
use guest::http::Header;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

/// On the origin that apps share with the API and the console, only these headers from `app.toml` are sent.
const ON_SHARED_ORIGIN: [&str; 3] = ["cache-control", "x-frame-options", "x-robots-tag"];
/// The characters that cannot appear in a `Location`. Browsers read a backslash as a slash.
pub const NOT_IN_URL: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'\\');
const NOT_IN_PATH: &AsciiSet = &NOT_IN_URL.add(b'%').add(b'?').add(b'#').add(b'&');

/// Returns the text that the pattern's `*` matches, if the path matches. `/docs/*` also matches `/docs`.
pub fn matched<'a>(pattern: &str, path: &'a str) -> Option<&'a str> {
    match pattern.split_once('*') {
        None => (pattern == path).then_some(""),
        Some((start, "")) if start.strip_suffix('/') == Some(path) => Some(""),
        Some((start, end)) => path.strip_prefix(start)?.strip_suffix(end),
    }
}

pub fn is_route(layout: &Layout, path: &str) -> bool {
    layout.routes.iter().any(|pattern| matched(pattern, path).is_some())
}

/// Returns the declared headers whose patterns match `path` or any path at which `file` is served. For each header
/// name, the most specific pattern decides.
pub fn headers(layout: &Layout, path: &str, file: &str, is_shared_origin: bool) -> Vec<Header> {
    let file = format!("/{file}");
    let folder = file.strip_suffix("index.html").filter(|folder| folder.ends_with('/'));
    let paths = [path, &file, folder.or(file.strip_suffix(".html")).unwrap_or(&file)];
    let mut headers: Vec<Header> = vec![];
    for rule in layout.headers.iter().filter(|rule| paths.iter().any(|path| matched(&rule.pattern, path).is_some())) {
        let is_allowed = !is_shared_origin || ON_SHARED_ORIGIN.contains(&rule.name.as_str());
        if is_allowed && headers.iter().all(|header| header.name != rule.name) {
            headers.push(Header::new(&rule.name, &rule.value));
        }
    }
    headers.retain(|header| !header.value.is_empty());
    headers
}

/// Returns the status and the location of a redirect. `query` is empty or starts with `?`, and `prefix` is the path
/// below which the app is served.
pub fn redirect(layout: &Layout, path: &str, query: &str, prefix: &str) -> Option<(u16, String)> {
    let (rule, rest) = layout.redirects.iter().find_map(|rule| Some((rule, matched(&rule.pattern, path)?)))?;
    let to = rule.to.replacen('*', &utf8_percent_encode(rest, NOT_IN_PATH).to_string(), 1);
    // A visitor's extra slashes must not turn a path into the address of another site.
    let to = if rule.to.starts_with('/') { format!("{prefix}/{}", to.trim_start_matches('/')) } else { to };
    let (address, fragment) = to.split_at(to.find('#').unwrap_or(to.len()));
    let query = utf8_percent_encode(if address.contains('?') { "" } else { query }, NOT_IN_URL);
    Some((rule.status, format!("{address}{query}{fragment}")))
}
