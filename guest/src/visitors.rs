//! Tells the visitors of a public URL apart, and limits what is stored for them.
//!
//! All visitors share one account, and a stored response is returned without running the guest's own access checks.

use crate::daily_budget::DailyBudget;
use crate::http::{ADDRESS_HEADER, Header, HttpRequest, HttpResponse, USER_HEADER};
use crate::journal::entry::digest;
use crate::reasons::GUESSABLE_KEY;
use sdk::{Bytes, Cx, Error, hex};
use serde_json::{Value, json};

/// Under a key that can be guessed, a header whose name contains one of these words separates visitors. The server
/// makes headers such as `authorization` and `cookie` part of the request id.
const CREDENTIALS: [&str; 7] = ["key", "secret", "jwt", "password", "credential", "user", "email"];
/// The words in the names of headers that are part of such a request id, and that can change between two attempts.
const RENEWABLE: [&str; 5] = ["auth", "cookie", "token", "api-key", "session"];
/// The starts of the names of headers that browsers, proxies and tracing add, and that do not identify a caller.
#[rustfmt::skip]
const INCIDENTAL: &[&str] = &[
    ADDRESS_HEADER, "accept", "b3", "baggage", "cache-control", "cdn-loop", "cf-connecting-ip", "cf-ipcountry", "cf-ray",
    "content-length", "date", "fly-", "forwarded", "host", "pragma", "priority", "referer", "request-id", "sec-ch-",
    "sec-fetch-", "sentry-trace", "traceparent", "tracestate", "true-client-ip", "user-agent", "via", "x-amz-cf-id",
    "x-amzn-trace-id", "x-b3-", "x-cloud-trace-context", "x-correlation-id", "x-datadog-", "x-envoy-", "x-forwarded-for",
    "x-forwarded-host", "x-forwarded-port", "x-forwarded-proto", "x-forwarded-server", "x-real-ip", "x-request-id",
    "x-request-start",
];
/// How many bytes of responses one node stores for the visitors of one account in a day.
const BUDGET_BYTES: usize = 256 << 20;
/// A response up to this size is stored beyond the budget, if its guest has made a write or a fetch.
const SMALL_BYTES: usize = 4 << 10;

/// Returns a name for the guest `label` that differs between hosts and credentials.
pub fn separate(label: &str, request: &HttpRequest) -> String {
    let is_credential =
        |name: &str| !["user-agent", USER_HEADER].contains(&name) && CREDENTIALS.iter().any(|word| name.contains(word));
    let credentials: Vec<_> = request.headers.iter().filter(|header| is_credential(&header.name)).collect();
    json!([label, own_host(request), credentials]).to_string()
}

/// Returns the id of the signed-in user. Their other details may change between two attempts.
pub fn user_id(request: &HttpRequest) -> Option<String> {
    let header = request.headers.iter().find(|header| header.name == USER_HEADER)?;
    serde_json::from_str::<Value>(&header.value).ok()?["id"].as_str().map(String::from)
}

/// Returns whether a request id contains a UUID, or 32 hexadecimal digits in a row.
pub fn is_unguessable(id: &str) -> bool {
    id.replace('-', "").split(|letter: char| !letter.is_ascii_hexdigit()).any(|digits| digits.len() >= 32)
}

/// Returns an id that does not depend on the headers, if the request's key cannot be guessed.
pub fn stable_id(request: &HttpRequest) -> Option<String> {
    let key = &request.headers.iter().find(|header| header.name == "idempotency-key")?.value;
    is_unguessable(key).then(|| hex(&digest(&(key, &request.method, request.url.splitn(4, '/').nth(3), &request.body))))
}

/// Returns whether a retry of the request would be a new call if one of its credentials had been renewed.
pub fn depends_on_credentials(request: &HttpRequest) -> bool {
    let is_weak_key = |header: &Header| header.name == "idempotency-key" && !is_unguessable(&header.value);
    let is_renewable = |header: &Header| RENEWABLE.iter().any(|word| header.name.contains(word));
    request.headers.iter().any(is_weak_key) && request.headers.iter().any(is_renewable)
}

/// Returns the refusal of a request for which [`depends_on_credentials`] holds.
pub fn refuse_key() -> Error {
    GUESSABLE_KEY.refuse(
        "Idempotency-Key: beside a cookie or a token it must contain a UUID, or a retry with a renewed one would run \
         again. Send a key such as crypto.randomUUID()",
    )
}

/// Returns the digest of everything by which a guest may recognise its caller.
pub fn fingerprint(request: &HttpRequest) -> Bytes {
    let is_incidental = |name: &str| {
        INCIDENTAL.iter().any(|start| name.starts_with(start)) || name.contains("retry") || name.contains("attempt")
    };
    let mut headers: Vec<&Header> = request.headers.iter().filter(|header| !is_incidental(&header.name)).collect();
    headers.retain(|header| header.name != USER_HEADER);
    headers.sort_by(|a, b| a.name.cmp(&b.name));
    Bytes(digest(&(own_host(request), headers, user_id(request))).to_vec())
}

/// Returns the host of an app. Under a path prefix, the host is only that of whichever node was called.
fn own_host(request: &HttpRequest) -> Option<&str> {
    let host = request.url.split('/').nth(2).and_then(|authority| authority.split(':').next());
    host.filter(|_| request.headers.iter().all(|header| header.name != "x-forwarded-prefix"))
}

/// Returns whether a response to a visitor or an end user may be stored, and counts it if so.
pub fn has_room(cx: &Cx, response: &HttpResponse, has_acted: bool) -> bool {
    let headers: usize = response.headers.iter().map(|header| header.name.len() + header.value.len()).sum();
    let bytes = headers + response.body.0.len();
    let bytes_max = if has_acted && bytes <= SMALL_BYTES { usize::MAX } else { BUDGET_BYTES };
    cx.node_context().resources().get_or_default::<DailyBudget>().spend(cx, bytes, bytes_max)
}
