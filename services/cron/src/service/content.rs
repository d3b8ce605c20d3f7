//! The method, headers and body that a job sends, and the HTTP request made from them.

use super::rows::CONTENT;
use crate::api::BAD_CONTENT;
use crate::api::internal::{AttemptRequest, Content, ReadContentRequest};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use sdk::fetch::{Fetch, Method};
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::endpoint::{decode, encode};

const METHODS: [Method; 5] = [Method::Get, Method::Post, Method::Put, Method::Patch, Method::Delete];
const RESERVED_PREFIX: &str = "x-commons-";
/// The size limit for the caller's headers. It leaves space for the service's own headers within the HTTP client's 16
/// KiB limit.
const HEADER_BYTES_MAX: usize = 15 << 10;
const SEAL_LABEL: &str = "content";
const TIMEOUT: Duration = Duration::from_secs(30);
/// A header value holds only printable ASCII, so a job's id is percent-encoded.
const ESCAPED_IN_ID: &AsciiSet = &CONTROLS.add(b' ').add(b'%');

/// Checks what a caller wants sent to `callback`, and fills in the default method and content type.
pub fn validate(callback: &str, given: Content) -> Result<Content> {
    let Content { method, body, .. } = given;
    let method = match method.trim() {
        "" if body.is_empty() => Method::Get,
        "" => Method::Post,
        name => {
            parse_method(name).ok_or_else(|| BAD_CONTENT.because("method: must be GET, POST, PUT, PATCH or DELETE"))?
        }
    };
    if method == Method::Get && !body.is_empty() {
        return Err(BAD_CONTENT.because("body: a GET request cannot have one"));
    }
    if given.headers.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>() > HEADER_BYTES_MAX {
        return Err(BAD_CONTENT.because(format!("headers: at most {HEADER_BYTES_MAX} bytes in all")));
    }
    let mut headers = BTreeMap::new();
    for (name, value) in given.headers {
        let name = name.to_ascii_lowercase();
        if name.starts_with(RESERVED_PREFIX) {
            return Err(BAD_CONTENT.because(format!("headers: {name:?} is reserved, like all X-Commons- headers")));
        }
        if headers.insert(name.clone(), value).is_some() {
            return Err(BAD_CONTENT.because(format!("headers: {name:?} is given twice")));
        }
    }
    // The HTTP client's check refuses line breaks, malformed names and the headers that control the connection.
    let probe = Fetch { headers: headers.clone().into_iter().collect(), ..Fetch::get(callback) };
    probe.check().map_err(|error| BAD_CONTENT.because(error.detail))?;
    if !body.is_empty() {
        let is_json = body.trim_start().starts_with(['{', '[']);
        let content_type = if is_json { "application/json" } else { "text/plain; charset=utf-8" };
        headers.entry("content-type".into()).or_insert_with(|| content_type.into());
    }
    Ok(Content { method: method.name().into(), headers, body })
}

pub fn store(tx: &mut Tx, content: &Content) -> Result<()> {
    let sealed = tx.seal(SEAL_LABEL, &encode(content)?);
    tx.put(&CONTENT, &sealed)
}

pub fn read(view: &View, _: ReadContentRequest) -> Result<Content> {
    view.get(&CONTENT)?.map_or_else(|| Ok(Content::default()), |sealed| decode(&view.open(SEAL_LABEL, &sealed)?))
}

/// Builds the HTTP request for the call with the number `attempt`.
pub fn request(req: &AttemptRequest, attempt: i64, content: Content) -> Fetch {
    let fetch = Fetch {
        method: parse_method(&content.method).unwrap_or_default(),
        headers: content.headers.into_iter().collect(),
        body: content.body.into_bytes(),
        timeout: TIMEOUT,
        ..Fetch::get(&req.callback)
    };
    let fetch = fetch
        .header("x-commons-job", utf8_percent_encode(&req.id, ESCAPED_IN_ID).to_string())
        .header("x-commons-fire", req.fire.to_string())
        .header("x-commons-attempt", attempt.to_string())
        .header("x-commons-signature", &req.signature);
    match req.previous_signature.as_str() {
        "" => fetch,
        previous => fetch.header("x-commons-previous-signature", previous),
    }
}

fn parse_method(name: &str) -> Option<Method> {
    METHODS.into_iter().find(|method| method.name().eq_ignore_ascii_case(name))
}
