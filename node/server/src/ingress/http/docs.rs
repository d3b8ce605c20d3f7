//! Serves the manual as Markdown below `/docs/`, and its index at `/llms.txt` in the format of <https://llmstxt.org>.
//!
//! Like all of the node's own paths, these are not served on an app's host or custom domain, so they hide no path of
//! an app.

use super::{public, reply};
use crate::VERSION;
use crate::ingress::{IngressState, NO_SUCH_PATH};
use crate::manual::{self, Page};
use axum::extract::State;
use axum::http::{header, request::Parts};
use axum::response::{IntoResponse, Redirect, Response};
use std::sync::Arc;
use wire::Error;

/// The folder and heading of each section of the index. In this format, `Optional` marks what a reader may skip.
const SECTIONS: [(&str, &str); 7] = [
    ("", "Basics"),
    ("guides", "Guides"),
    ("reference", "Reference"),
    ("client", "Clients"),
    ("operations", "Operations"),
    ("services", "Services"),
    ("internals", "Optional"),
];

/// Serves `GET /docs` and `GET /docs/`.
pub async fn contents() -> Redirect {
    Redirect::temporary(&format!("/docs/{}", manual::CONTENTS))
}

/// Serves `GET /docs/PATH`, where `.md` may be left out.
pub async fn page(State(ingress): State<Arc<IngressState>>, parts: Parts) -> Response {
    let path = parts.uri.path().strip_prefix("/docs/").unwrap_or_default();
    respond(admit(&ingress, &parts).and_then(|pages| {
        let page = pages.iter().find(|page| page.path == path || page.path.strip_suffix(".md") == Some(path));
        let missing = || NO_SUCH_PATH.refuse(format!("the manual has no page {path:?}; /llms.txt lists its pages"));
        page.map(Page::text).ok_or_else(missing)
    }))
}

/// Serves `GET /llms.txt`.
pub async fn index(State(ingress): State<Arc<IngressState>>, parts: Parts) -> Response {
    respond(admit(&ingress, &parts).map(|pages| index_text(pages, &public::server(&parts))))
}

fn admit(ingress: &IngressState, parts: &Parts) -> Result<&'static [Page], Error> {
    public::admit(ingress, parts)?;
    manual::pages().ok_or_else(|| NO_SUCH_PATH.refuse(manual::ABSENT))
}

/// The type is `text/plain`, because some browsers download `text/markdown` instead of showing it.
fn respond(text: Result<String, Error>) -> Response {
    let headers = [(header::CACHE_CONTROL, "no-cache"), (header::X_CONTENT_TYPE_OPTIONS, "nosniff")];
    match text {
        Ok(text) => (headers, text).into_response(),
        Err(error) => reply::error(&error.at("v1")),
    }
}

fn index_text(pages: &[Page], server: &str) -> String {
    let contents = pages.iter().find(|page| page.path == manual::CONTENTS).map_or("", |page| page.source);
    let mut text = format!(
        "# Commons\n\n\
         > Commons is a backend in one binary, with databases, users, files, functions, workflows and other services. \
         This is the manual of release {VERSION}.\n\n\
         Begin with Getting started. `commons docs` prints and searches the same pages, and {server}/openapi.json \
         describes every endpoint.\n"
    );
    for (folder, heading) in SECTIONS {
        text.push_str(&format!("\n## {heading}\n\n"));
        for page in pages.iter().filter(|page| page.path.split_once('/').unwrap_or_default().0 == folder) {
            let topic = topic(contents, page.path).map(|topic| format!(": {topic}")).unwrap_or_default();
            text.push_str(&format!("- [{}]({server}/docs/{}){topic}\n", page.title(), page.path));
        }
    }
    text
}

/// Returns the cell that follows a page's link in a table of the contents.
fn topic<'a>(contents: &'a str, path: &str) -> Option<&'a str> {
    let link = format!("]({path}) | ");
    contents.lines().find_map(|line| line.split_once(link.as_str())?.1.strip_suffix(" |"))
}
