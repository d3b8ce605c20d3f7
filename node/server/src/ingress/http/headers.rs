//! Parses the request headers of a call, and sets the response headers that correspond to them.

use crate::ingress::check_request_id;
use crate::telemetry::TraceStates;
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use sdk::screen::Sender;
use std::borrow::Cow;
use std::time::Duration;
use wire::endpoint::property::Property;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Error, error::reasons};

pub const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
pub const TIMEOUT: HeaderName = HeaderName::from_static("commons-timeout-ms");
/// Reports how long the reply for an `Idempotency-Key` is kept, counted from the key's first use (P5).
const IDEMPOTENCY_KEPT_SECONDS: HeaderName = HeaderName::from_static("commons-idempotency-kept-seconds");
/// Allows a read from this node's own rows, even if they may be out of date (P22).
const STALE_OK: HeaderName = HeaderName::from_static("commons-stale-ok");
/// Marks a reply that may be out of date.
const STALE: HeaderName = HeaderName::from_static("commons-stale");
/// The release of the page that calls, percent-encoded.
const RELEASE: HeaderName = HeaderName::from_static("commons-release");
const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");
const TRACESTATE: HeaderName = HeaderName::from_static("tracestate");
/// The response header in which an app or a function names the pattern of the path, such as `/orders/:id`.
pub const ROUTE: HeaderName = HeaderName::from_static("commons-route");
const TRACE_ID: HeaderName = HeaderName::from_static("commons-trace-id");

/// Returns the token from `Authorization: Bearer TOKEN` or `Authorization: Basic base64(anything:TOKEN)`.
pub fn key(headers: &HeaderMap) -> Option<Cow<'_, str>> {
    let (scheme, rest) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    if scheme.eq_ignore_ascii_case("bearer") {
        return Some(rest.trim().into());
    }
    let encoded = scheme.eq_ignore_ascii_case("basic").then(|| rest.trim())?;
    let pair = String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?;
    pair.split_once(':').map(|(_, key)| key.to_string().into())
}

/// Returns the request id from `Idempotency-Key`, under which the call runs only once.
pub fn request_id(headers: &HeaderMap) -> Result<RequestId, Error> {
    let mut given = headers.get_all(IDEMPOTENCY_KEY).iter();
    let Some(id) = given.next() else { return Ok(RequestId::None) };
    if given.next().is_some() {
        return Err(reasons::BAD_REQUEST_ID.refuse("Idempotency-Key: given more than once"));
    }
    let id = id.to_str().unwrap_or_default();
    check_request_id(id)?;
    Ok(RequestId::Caller(id.to_string()))
}

/// States how long the reply is stored. A reply that holds a secret is deleted early.
pub fn set_idempotency_retention(headers: &mut HeaderMap, endpoint: &wire::Endpoint) {
    let mut seconds = actors::call_id::Origin::Caller.retention().as_secs();
    for property in endpoint.properties() {
        match property {
            Property::ReplyKeptFor(declared) => seconds = declared,
            Property::ReplyExpires => return,
            _ => {}
        }
    }
    headers.insert(IDEMPOTENCY_KEPT_SECONDS, seconds.into());
}

/// Returns whether the caller accepts a stale read.
pub fn stale_ok(headers: &HeaderMap) -> Result<bool, Error> {
    match headers.get(STALE_OK).map(|value| value.to_str().unwrap_or_default().trim()) {
        Some("true") => Ok(true),
        Some("false") | None => Ok(false),
        Some(_) => Err(reasons::BAD_BODY.refuse("Commons-Stale-Ok: must be true or false")),
    }
}

/// Returns the release that the caller states.
pub fn sender(headers: &HeaderMap) -> Result<Sender, Error> {
    let release = headers.get(RELEASE).map_or(&[][..], HeaderValue::as_bytes);
    Sender::parse(&percent_encoding::percent_decode(release).decode_utf8_lossy())
}

pub fn set_stale(headers: &mut HeaderMap) {
    headers.insert(STALE, HeaderValue::from_static("true"));
}

/// Returns the time limit that the caller set.
pub fn time_limit(headers: &HeaderMap) -> Result<Option<Duration>, Error> {
    let Some(value) = headers.get(TIMEOUT) else { return Ok(None) };
    match value.to_str().ok().and_then(|text| parse_digits(text.trim())).filter(|&ms| ms > 0) {
        Some(ms) => Ok(Some(Duration::from_millis(ms))),
        None => Err(reasons::BAD_BODY.refuse("Commons-Timeout-Ms: must be a whole number of milliseconds above 0")),
    }
}

/// Parses a string of digits. A number that overflows becomes `u64::MAX`, which is beyond every limit too.
fn parse_digits(text: &str) -> Option<u64> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| text.parse().unwrap_or(u64::MAX))
}

/// Parses the W3C Trace Context header. It is ignored if it is malformed or not marked as sampled.
pub fn trace(headers: &HeaderMap) -> Trace {
    traceparent(headers).filter(|(_, is_sampled)| *is_sampled).unwrap_or_default().0
}

/// Returns the context in a valid `traceparent`, and whether it is marked as sampled.
pub fn traceparent(headers: &HeaderMap) -> Option<(Trace, bool)> {
    let mut given = headers.get_all(TRACEPARENT).iter();
    let mut parts = given.next()?.to_str().ok()?.split('-');
    let [version] = hex(parts.next()?)?;
    let trace = Trace { trace: hex(parts.next()?)?, span: hex(parts.next()?)? };
    let [flags] = hex(parts.next()?)?;
    // Only later versions may have more fields.
    let fits_version = version != 0xff && (version > 0 || parts.next().is_none());
    let has_ids = trace.trace != [0; 16] && trace.span != [0; 8];
    (fits_version && has_ids && given.next().is_none()).then_some((trace, flags & 1 == 1))
}

/// Keeps the `tracestate` of a request with a valid `traceparent`, for the fetches that the request causes.
pub fn keep_trace_state(headers: &HeaderMap, account: &str, states: &TraceStates) {
    if let Some((trace, _)) = traceparent(headers) {
        let values = headers.get_all(TRACESTATE).into_iter().filter_map(|value| value.to_str().ok());
        states.keep(account, trace.trace, values);
    }
}

/// Gives a response the id under which its request can be found.
pub fn set_trace_id(headers: &mut HeaderMap, id: [u8; 16]) {
    if let Ok(value) = HeaderValue::try_from(sdk::hex(&id)) {
        headers.insert(TRACE_ID, value);
    }
}

/// Returns the caller's `traceparent` header if the call is traced, so that the response can repeat it.
pub fn echo_trace(headers: &HeaderMap) -> Option<(HeaderName, HeaderValue)> {
    headers.get(TRACEPARENT).filter(|_| trace(headers) != Trace::default()).map(|value| (TRACEPARENT, value.clone()))
}

fn hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut out = [0; N];
    if text.len() != 2 * N || !text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f')) {
        return None;
    }
    for (n, byte) in out.iter_mut().enumerate() {
        *byte = u8::from_str_radix(&text[2 * n..2 * n + 2], 16).ok()?;
    }
    Some(out)
}
