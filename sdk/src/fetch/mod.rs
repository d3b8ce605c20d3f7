//! Outbound HTTP requests, made with [`Cx::fetch`](crate::Cx::fetch).
//!
//! The node's HTTP client is a service's only way to reach other servers. It connects only to public addresses, and
//! every request has a timeout. This module holds the request checks that the client and the
//! [`Sandbox`](crate::Sandbox) share.

mod policy;
mod streamed;
mod url;

pub use policy::Policy;
pub use streamed::{ChosenBy, FetchOptions, QueueObserver, Redirects, Streamed};
pub use url::{Host, Url};

use crate::{Reason, Result};
use futures::future::BoxFuture;
use std::time::Duration;
use wire::error::Outcome;

/// The URL, a header or another part of the request is invalid. The detail says why.
pub const BAD_FETCH: Reason = Reason::bad_request("bad_fetch");
/// Callers may not make the node connect to this address. The error is the same for every cause, so that it cannot be
/// used to map a network.
pub const FORBIDDEN_ADDRESS: Reason = Reason::forbidden("forbidden_address");
/// The node was started with `--outbound off`.
pub const OUTBOUND_OFF: Reason = Reason::unavailable("outbound_off");
/// The request timed out in the queue, because too many are in flight from this node or to this host.
pub const OUTBOUND_BUSY: Reason = Reason::unavailable("outbound_busy");
/// The host does not exist or does not accept connections.
pub const UNREACHABLE: Reason = Reason { code: 502, word: "unreachable" };
/// The certificate is invalid or the TLS handshake failed.
pub const TLS_FAILED: Reason = Reason { code: 502, word: "tls_failed" };
/// The response is not valid HTTP, ended early, or is a redirect that may not be followed.
pub const BAD_ANSWER: Reason = Reason { code: 502, word: "bad_answer" };
/// The response is longer than [`Fetch::max_body`].
pub const ANSWER_TOO_LARGE: Reason = Reason { code: 502, word: "answer_too_large" };
/// The response did not arrive completely within [`Fetch::timeout`].
pub const NO_ANSWER: Reason = Reason::timeout("no_answer");

/// The maximum length of a URL in bytes.
pub const URL_MAX: usize = 2048;
/// The most redirects that are followed.
pub const REDIRECTS_MAX: usize = 3;
const HEADERS_MAX: usize = 64;
const HEADER_BYTES_MAX: usize = 16 << 10;

/// Headers that callers may not set, because they control the connection or could smuggle a second request.
const NOT_THE_CALLERS: &[&str] = &[
    "connection",
    "content-length",
    "expect",
    "host",
    "keep-alive",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// An HTTP method.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Method {
    #[default]
    Get,
    Head,
    Post,
    Put,
    Patch,
    Delete,
    Options,
}

impl Method {
    /// Returns the method's name in upper case.
    pub fn name(self) -> &'static str {
        match self {
            Method::Get => "GET",
            Method::Head => "HEAD",
            Method::Post => "POST",
            Method::Put => "PUT",
            Method::Patch => "PATCH",
            Method::Delete => "DELETE",
            Method::Options => "OPTIONS",
        }
    }
}

/// An outbound HTTP request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetch {
    pub method: Method,
    /// An `http` or `https` URL without credentials, of at most [`URL_MAX`] bytes.
    pub url: String,
    /// The headers. A redirect to another server keeps only `accept…`, `content-…`, `x-commons-…` and `user-agent`.
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
    /// The timeout for the whole request, including redirects. It is 10 s by default and 120 s at most, and the
    /// deadline of the current call also applies.
    pub timeout: Duration,
    /// The maximum size of the response body, 8 MiB by default. A longer one is an error.
    pub max_body: usize,
}

impl Default for Fetch {
    fn default() -> Fetch {
        Fetch {
            method: Method::Get,
            url: String::new(),
            headers: vec![],
            body: vec![],
            timeout: Duration::from_secs(10),
            max_body: 8 << 20,
        }
    }
}

/// An HTTP response. Every status counts as a response, including 404 and 500.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fetched {
    pub status: u16,
    /// The headers in the order of their arrival, with names in lower case.
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
    /// The final URL, after redirects.
    pub url: String,
}

/// The runtime's HTTP client. It receives only requests that have passed [`Fetch::check_with`].
pub trait Outbound: Send + Sync {
    /// Sends the request. Dropping the future cancels it.
    fn fetch(&self, fetch: Fetch, url: Url) -> BoxFuture<'static, Result<Fetched>>;

    /// Sends the request and returns when the head of the response has arrived. See [`Cx::open`](crate::Cx::open). By
    /// default the options are ignored and the whole response is read first, which suits only a simulated network.
    fn open(&self, fetch: Fetch, url: Url, _options: FetchOptions) -> BoxFuture<'static, Result<Streamed>> {
        read_first(fetch.max_body, self.fetch(fetch, url))
    }
}

/// Waits for a complete response, and wraps it as a [`Streamed`] response.
pub(crate) fn read_first(
    max_body: usize,
    response: BoxFuture<'static, Result<Fetched>>,
) -> BoxFuture<'static, Result<Streamed>> {
    Box::pin(async move { Ok(Streamed::complete(response.await?, max_body)) })
}

/// An [`Outbound`] that refuses every request.
pub struct Offline;

impl Outbound for Offline {
    fn fetch(&self, _: Fetch, _: Url) -> BoxFuture<'static, Result<Fetched>> {
        Box::pin(async { Err(OUTBOUND_OFF.refuse("this node makes no calls to other servers: see --outbound")) })
    }
}

impl Fetch {
    /// Creates a `GET` request.
    pub fn get(url: impl Into<String>) -> Fetch {
        Fetch { url: url.into(), ..Fetch::default() }
    }

    /// Creates a `POST` request.
    pub fn post(url: impl Into<String>, body: impl Into<Vec<u8>>) -> Fetch {
        Fetch { method: Method::Post, url: url.into(), body: body.into(), ..Fetch::default() }
    }

    /// Adds a header.
    pub fn header(mut self, name: impl Into<String>, value: impl Into<String>) -> Fetch {
        self.headers.push((name.into(), value.into()));
        self
    }

    /// Validates the request and returns its parsed URL. It does not resolve the host.
    pub fn check(&self) -> Result<Url> {
        self.check_with(&FetchOptions::default())
    }

    /// Works like [`Fetch::check`] for a request that is sent with `options`.
    pub fn check_with(&self, options: &FetchOptions) -> Result<Url> {
        self.look(options).map_err(|why| BAD_FETCH.refuse(why))
    }

    fn look(&self, options: &FetchOptions) -> Result<Url, String> {
        let (policy, method) = (options.policy, options.method_name(self));
        let url = Url::parse_with(policy, &self.url).map_err(|why| format!("url: {why}"))?;
        if !is_token(method) || ["CONNECT", "TRACE", "TRACK"].iter().any(|not| method.eq_ignore_ascii_case(not)) {
            return Err(format!("method: {method} is not supported"));
        }
        let bytes: usize = self.headers.iter().map(|(name, value)| name.len() + value.len()).sum();
        if self.headers.len() > HEADERS_MAX || bytes > HEADER_BYTES_MAX {
            return Err(format!("headers: at most {HEADERS_MAX} headers and {HEADER_BYTES_MAX} bytes in all"));
        }
        for (name, value) in &self.headers {
            if !is_token(name) {
                return Err(format!("headers: {name:?} is not a valid header name"));
            }
            // A line break in the value would start another header or another request.
            let has_control = value.bytes().any(|c| c != b'\t' && c.is_ascii_control());
            if policy == Policy::Script && has_control {
                return Err(format!("headers: the value of {name} holds a control character"));
            }
            if policy == Policy::Service && (has_control || !value.is_ascii()) {
                return Err(format!("headers: the value of {name} may hold printable ASCII only"));
            }
            if NOT_THE_CALLERS.iter().any(|not| name.eq_ignore_ascii_case(not)) {
                return Err(format!("headers: {name} is reserved for the node's HTTP client"));
            }
        }
        if self.body.len() > policy.body_max() {
            return Err(format!("body: at most {} bytes", policy.body_max()));
        }
        if self.timeout > policy.timeout_max() {
            return Err(format!("timeout: at most {:?}", policy.timeout_max()));
        }
        Ok(url)
    }

    /// Returns the request that follows a redirect, or `None` if `status` is not a redirect.
    ///
    /// Headers that may hold credentials for the first server are not sent to another one.
    pub fn redirected(&self, from: &Url, status: u16, location: &str) -> Result<Option<(Fetch, Url)>> {
        self.redirected_with(Policy::Service, from, status, location)
    }

    /// Works like [`Fetch::redirected`] under `policy`.
    pub fn redirected_with(
        &self,
        policy: Policy,
        from: &Url,
        status: u16,
        location: &str,
    ) -> Result<Option<(Fetch, Url)>> {
        let as_get = match (status, self.method) {
            (303, Method::Head) => false,
            (303, _) | (301 | 302, Method::Post) => true,
            (301 | 302 | 307 | 308, _) => false,
            _ => return Ok(None),
        };
        let unknown = |why: String| BAD_ANSWER.refuse(why).with_outcome(Outcome::Unknown);
        let to =
            from.join_with(policy, location).map_err(|why| unknown(format!("invalid redirect location: {why}")))?;
        if from.https && !to.https {
            return Err(unknown("a redirect from https to http".into()));
        }
        let mut next = Fetch { url: to.to_string(), ..self.clone() };
        if as_get {
            (next.method, next.body) = (Method::Get, vec![]);
        }
        let is_other = !from.is_same_server(&to);
        next.headers.retain(|(name, value)| {
            let name = name.to_ascii_lowercase();
            (!is_other || policy.forwards(&name, value)) && !(as_get && name.starts_with("content-"))
        });
        Ok(Some((next, to)))
    }
}

fn is_token(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|c| c.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&c))
}

impl Fetched {
    /// Returns whether the status is from 200 to 299.
    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// Returns the first header with this name, ignoring case.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }
}

impl crate::Cx {
    /// Sends an HTTP request to a server outside the cluster. Errors have the reasons of [`crate::fetch`], and their
    /// outcome says whether the request may have arrived.
    pub async fn fetch(&self, fetch: Fetch) -> Result<Fetched> {
        self.open(fetch, FetchOptions::default()).await?.read().await
    }
}
