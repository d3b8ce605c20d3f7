//! Every reply may be read by any page: no cookie carries authority, the key does.

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};

const ANY: HeaderValue = HeaderValue::from_static("*");
const TRUE: HeaderValue = HeaderValue::from_static("true");
const ORIGIN: HeaderValue = HeaderValue::from_static("Origin");
const METHODS: HeaderValue = HeaderValue::from_static("POST, PATCH, GET, OPTIONS, PUT, DELETE");
/// M3O's list, then what our own callers send.
const HEADERS: HeaderValue = HeaderValue::from_static(
    "Accept, Content-Type, Content-Length, Accept-Encoding, X-CSRF-Token, Authorization, Micro-Namespace, \
     Content-Encoding, Idempotency-Key, Commons-Timeout-Ms, Commons-Stale-Ok, traceparent, Range, If-Range, If-Match, If-None-Match, \
     Upload-Offset, Upload-Complete",
);
/// What pages may read beside the body.
const EXPOSED: HeaderValue = HeaderValue::from_static(
    "Commons-Outcome, Commons-Source, Commons-Stale, Commons-Idempotency-Kept-Seconds, Retry-After, ETag, Content-Range, \
     Upload-Offset, Upload-Complete, Accept-Ranges, traceparent",
);
/// How long a browser need not ask again: two hours are the most that any of them heeds.
const MAX_AGE: HeaderValue = HeaderValue::from_static("7200");

/// What a request says that its reply's headers depend on.
pub struct Asked {
    /// Any `OPTIONS`: 200 with nothing in it, no key asked.
    pub is_question: bool,
    origin: HeaderValue,
    traceparent: Option<(HeaderName, HeaderValue)>,
}

impl Asked {
    pub fn of(request: &Request) -> Asked {
        Asked {
            is_question: request.method() == Method::OPTIONS,
            origin: request.headers().get(header::ORIGIN).cloned().unwrap_or(ANY),
            traceparent: super::headers::echo_trace(request.headers()),
        }
    }

    /// Adds the headers that browsers ask for.
    pub fn answer(self, headers: &mut HeaderMap) {
        headers.reserve(8);
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, self.origin);
        headers.insert(header::ACCESS_CONTROL_ALLOW_CREDENTIALS, TRUE);
        headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, METHODS);
        headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, HEADERS);
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED);
        headers.extend(self.traceparent);
        if self.is_question {
            headers.insert(header::ACCESS_CONTROL_MAX_AGE, MAX_AGE);
        }
        headers.append(header::VARY, ORIGIN);
    }
}
