//! What guests need from the server: the caller's identity, and a way to call service endpoints that is limited by
//! scopes.

pub use crate::built_in::SERVICES;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use sdk::EndUser;
use sdk::fetch::{BAD_FETCH, Fetch, FetchOptions, Streamed};
use sdk::records::{Call, Inspector};
use sdk::screen::Release;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use wire::Error;
use wire::error::reasons::BAD_BODY;

/// The scope with which the node asks `db` about a migration before it sends a guest's write. It is not a valid scope, so
/// no code can be deployed with it.
#[doc(hidden)]
pub const MIGRATION_CHECK: &str = "(migration check)";

/// This precedes the request id of a write that a guest makes for a visitor or an end user. It is no
/// part of the id.
#[doc(hidden)]
pub const FOR_VISITOR: &str = "visitor:";

/// An installation has tried something that its grants do not allow.
pub const NOT_GRANTED: wire::Reason = wire::Reason::forbidden("not_granted");

/// What the server knows about a call.
///
/// The server overwrites the JSON field `context` in the request of every public handler of the services that host
/// code, so a client cannot choose it. Declare the field so that it stays out of the API description:
///
/// ```text
/// #[serde(skip_serializing_if = "Context::is_empty")]
/// #[schemars(skip)]
/// pub context: Context,
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Context {
    /// The scopes of the caller's token.
    pub scopes: Vec<String>,
    /// The call's request id. It is empty if the call has none. See [`Context::invoker`].
    pub request_id: String,
    /// The nesting depth: how many guests are in the chain of calls that led to this call.
    pub depth: u32,
    /// How long the caller waits, in milliseconds. 0 means that only the guest's own limit applies.
    pub time_ms: u64,
}

impl Context {
    pub fn is_empty(&self) -> bool {
        *self == Context::default()
    }

    /// Splits `request_id` into the kind of invoker, which [`Invoker::request_id`] encodes as a prefix, and the id
    /// itself.
    pub fn invoker(&self) -> (Invoker, &str) {
        Invoker::split(&self.request_id)
    }
}

/// What started an invocation, which decides how long it may be retried.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Invoker {
    /// A caller who chose the request id.
    #[default]
    Caller,
    /// A client library that generated the request id.
    Session,
    /// An event or a schedule. It may be retried for seven days, which is how long events and the request ids of jobs
    /// are kept.
    Trigger,
}

impl Invoker {
    /// Returns the `request_id` of a [`Context`] or a [`GuestCall`]. It begins with the kind of invoker.
    pub fn request_id(self, id: &str) -> String {
        format!("{}{id}", self.prefix())
    }

    /// The inverse of [`Invoker::request_id`].
    pub fn split(request_id: &str) -> (Invoker, &str) {
        let request_id = request_id.strip_prefix(FOR_VISITOR).unwrap_or(request_id);
        let strip = |invoker: Invoker| Some((invoker, request_id.strip_prefix(invoker.prefix())?));
        strip(Invoker::Session).or_else(|| strip(Invoker::Trigger)).unwrap_or((Invoker::Caller, request_id))
    }

    pub fn retention(self) -> Duration {
        Duration::from_secs(match self {
            Invoker::Caller => 24 * 3600,
            Invoker::Session => 600,
            Invoker::Trigger => 7 * 24 * 3600,
        })
    }

    fn prefix(self) -> &'static str {
        match self {
            Invoker::Caller => "",
            Invoker::Session => "session:",
            Invoker::Trigger => "trigger:",
        }
    }
}

impl GuestCall {
    pub(crate) fn spelling(&self) -> Call<'_> {
        Call { service: &self.service, endpoint: &self.endpoint, json: &self.json }
    }

    /// Returns whether the call addresses the guest's own account, and not its host or an installation.
    pub(crate) fn is_own(&self) -> bool {
        !self.service.contains('.')
    }
}

/// The node's [`Gateway`], in the form in which it is registered in the node's `Resources`.
#[derive(Clone)]
pub struct SharedGateway(pub Arc<dyn Gateway>);

/// The pieces of a body, or the items of a stream as JSON.
pub type Pieces = BoxStream<'static, Result<Vec<u8>, Error>>;

/// The server's side of a guest's calls.
pub trait Gateway: Send + Sync {
    /// Calls an endpoint with the same checks of scopes, quotas and fields as a call made with a token. Returns the
    /// reply's JSON.
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String, Error>>;
    /// Calls a streaming endpoint, with the same checks as [`Gateway::call`]. An item counts as consumed when the next
    /// one is asked for.
    fn stream(&self, _call: GuestCall) -> BoxFuture<'static, Result<Pieces, Error>> {
        Box::pin(async { Err(BAD_BODY.refuse("deployed code cannot open streams on this node")) })
    }
    /// Works like [`Gateway::call`], but under the rules for an end user, whose session must still be open. The
    /// scopes and the request id stay those of the code.
    #[doc(hidden)]
    fn call_for(&self, _user: Arc<EndUser>, _call: GuestCall) -> BoxFuture<'static, Result<String, Error>> {
        Box::pin(async { Err(BAD_BODY.refuse("deployed code cannot act for users on this node")) })
    }
    /// Works like [`Gateway::call_for`], for a stream.
    #[doc(hidden)]
    fn stream_for(&self, _user: Arc<EndUser>, _call: GuestCall) -> BoxFuture<'static, Result<Pieces, Error>> {
        Box::pin(async { Err(BAD_BODY.refuse("deployed code cannot act for users on this node")) })
    }
    /// Sends a request like [`Cx::open`](sdk::Cx::open), but with a streamed body, of `length` bytes if that is known.
    fn upload(
        &self,
        _fetch: Fetch,
        _options: FetchOptions,
        _body: Pieces,
        _length: Option<u64>,
    ) -> BoxFuture<'static, Result<Streamed, Error>> {
        Box::pin(async { Err(BAD_FETCH.refuse("body: this node cannot send a streamed request body")) })
    }
    /// Returns whether the endpoint exists and can change data. The default, `true`, is always safe.
    fn writes(&self, _service: &str, _endpoint: &str) -> bool {
        true
    }
    /// Returns whether a call addresses an endpoint that an installation declares with `reads`. That takes a lookup, so
    /// [`Gateway::writes`] cannot tell. The default, `false`, is always safe.
    fn is_declared_read(&self, _call: &GuestCall) -> BoxFuture<'static, bool> {
        Box::pin(async { false })
    }
    /// Returns the description of an endpoint, if the gateway has one.
    fn endpoint(&self, _service: &str, _endpoint: &str) -> Option<wire::Endpoint> {
        None
    }
    /// Returns the inspector of a built-in service that stores records.
    fn inspector(&self, _service: &str) -> Option<&'static dyn Inspector> {
        None
    }
    /// Returns whether the request id of a command has been used for an entity other than the one that it addresses.
    /// This asks every group, and is needed only to retry an attempt that had no journal.
    fn ran_on_another_entity(&self, _call: GuestCall) -> BoxFuture<'static, Result<bool, Error>> {
        Box::pin(async { Ok(false) })
    }
    /// Charges the account's quotas for work that no client requested, as if `call` were made. The call itself is not
    /// made.
    fn admit(&self, _call: GuestCall) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(async { Ok(()) })
    }
    /// Fails if the account has reached any of its storage quotas.
    fn check_room(&self, _account: Arc<str>) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(async { Ok(()) })
    }
    /// Fails with 403 unless `account` is that of an installation which has `grant` and is not removed. Returns the
    /// installation's name.
    fn check_grant(&self, _account: Arc<str>, grant: String) -> BoxFuture<'static, Result<String, Error>> {
        Box::pin(async move { Err(NOT_GRANTED.refuse(format!("this package lacks the grant {grant}"))) })
    }
    /// Returns the `tracestate` header with which a request of this trace has reached this node.
    #[doc(hidden)]
    fn trace_state(&self, _account: &str, _trace: [u8; 16]) -> Option<String> {
        None
    }
    /// Fails unless every scope in `wanted` is valid and is covered by the scopes in `held`.
    fn check_scopes(&self, held: &[String], wanted: &[String]) -> Result<(), Error>;
}

/// A call that a guest makes to a service endpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GuestCall {
    pub account: String,
    /// The guest as the audit log names it, such as `function:hello`.
    pub guest: String,
    pub scopes: Vec<String>,
    /// The nesting depth: how many guests are in the chain of calls, including the guest that makes this call.
    pub depth: u32,
    pub service: String,
    pub endpoint: String,
    pub json: String,
    /// The request id, which makes the call idempotent. It is empty if the call has none. See [`Invoker::split`].
    pub request_id: String,
    pub time: Duration,
    /// The release that the code was written for, if it has one.
    pub release: Option<Release>,
    /// The [visitor](sdk::Cx::visitor) for whom the code runs.
    pub visitor: Option<Arc<str>>,
}
