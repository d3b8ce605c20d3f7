//! The endpoints, errors, requests and responses of the `tunnel` service.

use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, api_types, endpoints};

endpoints! { tunnel [BuiltIn, SpendsMoney]:
    [ContactsAnyServer] sensitive body(REQUEST_BYTES_MAX) Handler Send(SendRequest) -> SendResponse;
}

/// Neither `url` nor `host` was given.
pub const MISSING_TARGET: Reason = Reason::bad_request("missing_target");
/// The URL, the method or a header is invalid. The detail says which.
pub const BAD_REQUEST: Reason = Reason::bad_request("bad_request");
/// The operator does not allow this host, port or account.
pub const NOT_ALLOWED: Reason = Reason::forbidden("not_allowed");
/// The request's body is larger than 1 MiB.
pub const TOO_LARGE: Reason = Reason::too_large("too_large");

/// The largest request. It leaves room for a body of 1 MiB after JSON escaping.
const REQUEST_BYTES_MAX: usize = 4 << 20;

const METHOD: Bound = Bound::bytes(0, 16);
const URL: Bound = Bound::bytes(0, 2048);
const NAME: Bound = Bound::chars(1, 256);
const VALUE: Bound = Bound::bytes(0, 8192);
const PAIRS: Bound = Bound::entries(0, 64).names(&NAME).each(&VALUE);
const BODY: Bound = Bound::bytes(0, 1 << 20).refused(TOO_LARGE, "body: at most 1 MiB");

api_types! {
    /// Send an HTTP request. A call that is retried sends it again.
    pub struct SendRequest {
        /// The HTTP method. The default is GET.
        #[schemars(transform = METHOD.on())]
        pub method: String,
        /// The host, with an optional port. It is used if `url` is empty.
        #[schemars(transform = URL.on())]
        pub host: String,
        /// The path that follows `host`.
        #[schemars(transform = URL.on())]
        pub path: String,
        /// The headers. `Host`, `Content-Length` and those that control the connection are dropped.
        #[schemars(transform = PAIRS.on())]
        pub headers: BTreeMap<String, String>,
        /// Query parameters. Each replaces those of the same name in the URL.
        #[schemars(transform = PAIRS.on())]
        pub params: BTreeMap<String, String>,
        /// The body.
        #[schemars(transform = BODY.on())]
        pub body: String,
        /// The whole URL. The default scheme is https.
        #[schemars(transform = URL.on())]
        pub url: String,
        /// If true, a redirect is returned. Otherwise up to five are followed.
        pub no_redirects: bool,
    }

    /// The server's response.
    pub struct SendResponse {
        /// The status, such as `200 OK`.
        pub status: String,
        /// The status code.
        pub status_code: i32,
        /// The headers. Several values of one name are joined with commas.
        pub headers: BTreeMap<String, String>,
        /// The body, as text or in base64.
        pub body: String,
        /// `base64` if the body is not UTF-8, and otherwise empty.
        pub encoding: String,
        /// True if the body was cut at 5 MiB.
        pub truncated: bool,
        /// The value of each `Set-Cookie` header, since these cannot be separated once they are joined.
        pub cookies: Vec<String>,
        /// The URL that answered, after redirects.
        pub url: String,
    }
}
