//! Builds HTTP responses from replies and errors.

use crate::hint::{self, Credential};
use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use serde_json::Value;
use wire::{Error, Outcome, Source, error::reasons};

const OUTCOME: HeaderName = HeaderName::from_static("commons-outcome");
const SOURCE: HeaderName = HeaderName::from_static("commons-source");
pub const JSON: HeaderValue = HeaderValue::from_static("application/json");
/// Room for all headers of a usual response, including those of CORS.
const HEADERS_USUAL: usize = 12;

pub fn json(status: StatusCode, value: &Value) -> Response {
    printed(status, crate::ingress::json::print(value))
}

pub(super) fn printed(status: StatusCode, json: String) -> Response {
    let mut response = Response::new(Body::from(json));
    *response.status_mut() = status;
    response.headers_mut().reserve(HEADERS_USUAL);
    response.headers_mut().insert(header::CONTENT_TYPE, JSON);
    response
}

/// Marks a reply that may hold a secret. It is not cached, and not compressed, because its length would leak (BREACH).
pub fn sensitive(mut response: Response) -> Response {
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store, no-transform"));
    response
}

/// Builds an error response. Its headers repeat the outcome and source for clients that do not read the body.
pub fn error(error: &Error) -> Response {
    let body = object(error);
    // A code that is not an HTTP error status is the service's mistake and not the caller's.
    let status = StatusCode::from_u16(error.code).ok().filter(|code| code.as_u16() >= 400);
    let mut response = json(status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR), &body);
    describe(error, response.headers_mut());
    if error.is(&reasons::UNAUTHORIZED) {
        response.extensions_mut().insert(error.clone());
    }
    response
}

/// If `response` refuses the caller's token, gives it the hint for the kind of token that was sent.
pub fn explain_unauthorized(response: &mut Response, credential: impl Fn() -> Credential) {
    if let Some(error) = response.extensions_mut().remove::<Error>() {
        *response.body_mut() = Body::from(object_for(&error, credential()).to_string());
        response.headers_mut().remove(header::CONTENT_LENGTH);
    }
}

/// Returns the JSON of an error, with its hint, for a caller that has already been authenticated.
pub fn object(error: &Error) -> Value {
    object_for(error, Credential::WellFormed)
}

/// Returns the JSON of an error, with its hint.
pub fn object_for(error: &Error, credential: Credential) -> Value {
    let mut object = serde_json::to_value(error).unwrap_or_else(|_| Value::Object(Default::default()));
    if let Some(hint) = hint::for_credential(error, credential) {
        object["hint"] = hint.into();
    }
    object
}

fn describe(error: &Error, headers: &mut HeaderMap) {
    let outcome = match error.outcome {
        Outcome::NotRun => "not_run",
        Outcome::Ran => "ran",
        Outcome::Unknown => "unknown",
    };
    let source = match error.source {
        Source::Cluster => "cluster",
        Source::Service => "service",
    };
    headers.insert(OUTCOME, HeaderValue::from_static(outcome));
    headers.insert(SOURCE, HeaderValue::from_static(source));
    if error.retry_after_ms > 0 || (error.source == Source::Cluster && matches!(error.code, 429 | 503)) {
        // Round up to whole seconds, because a client that retries too early is rejected again.
        headers.insert(header::RETRY_AFTER, HeaderValue::from(u64::from(error.retry_after_ms).div_ceil(1000).max(1)));
    }
    if error.code == 401 {
        headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
}

#[cfg(test)]
mod tests {
    use wire::error::reasons::{BAD_BODY, NO_QUORUM};

    #[test]
    fn a_temporary_error_has_retry_after() {
        assert_eq!(super::error(&NO_QUORUM.refuse("cut off")).headers()["retry-after"], "1");
        assert!(!super::error(&BAD_BODY.refuse("never")).headers().contains_key("retry-after"));
    }
}
