//! Reads a streamed request to its end, for a guest that needs the whole body at once.

use super::call::{CANCEL_CHECKED_EVERY, Call};
use crate::protocol::Request;
use guest::engine::{Failure, StreamCall, VISITOR_STREAM};
use guest::http::{Header, HttpResponse};
use std::sync::mpsc;
use wasmtime::{Error, Result, bail};
use wire::error::reasons::TOO_LARGE;

/// The error that ends a call whose request is too long. It holds the limit in bytes.
#[derive(Debug)]
struct TooLarge(usize);

impl std::fmt::Display for TooLarge {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "this request may be at most {} MiB", self.0 >> 20)
    }
}

impl std::error::Error for TooLarge {}

/// Reads the rest of the request's body and appends it to `body`, which holds the first part.
pub fn read_rest(call: &Call, headers: &[Header], body: &mut Vec<u8>) -> Result<()> {
    let declared = headers.iter().find(|header| header.name == "content-length");
    let (declared, mut has_more) = (declared.and_then(|header| header.value.parse().ok()).unwrap_or(0), true);
    while body.len().max(declared) <= call.limits.body_bytes {
        if !has_more {
            return Ok(());
        }
        let (reply, replied) = mpsc::channel();
        call.link.request(Request::Stream(VISITOR_STREAM, StreamCall::Read), move |piece| drop(reply.send(piece)));
        let piece = loop {
            if let Ok(piece) = replied.recv_timeout(call.time_left()?.min(CANCEL_CHECKED_EVERY)) {
                break piece.map_err(|error| Failure::Threw(error.detail))?;
            }
        };
        body.extend(piece.response.body.0);
        has_more = piece.has_more;
    }
    bail!(TooLarge(call.limits.body_bytes))
}

/// Turns the error of a request that is too large into the response 413, because the guest is not at fault.
pub fn refuse_too_large(error: Error) -> Result<HttpResponse> {
    let Some(too_large) = error.downcast_ref::<TooLarge>() else { return Err(error) };
    let error = TOO_LARGE.refuse(too_large.to_string());
    let mut json = serde_json::to_value(&error)?;
    json["status"] = error.status().into();
    Ok(HttpResponse::json(error.code, json.to_string()))
}
