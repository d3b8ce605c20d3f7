//! The interface between ingress and the router: a call, and its answer.

use crate::fairness::Turns;
use bytes::Bytes;
use sdk::runtime::RawItems;
use std::any::Any;
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Key};

/// A call that has passed ingress. Its caller is authenticated, and its body is a binary value of the endpoint's type.
#[derive(Clone)]
pub struct Call {
    /// The account that owns every row of this call.
    pub account: Arc<str>,
    pub endpoint: Endpoint,
    pub request_id: RequestId,
    /// The caller stops waiting at this time, and work that has not begun by then is dropped (P14).
    pub deadline: Instant,
    pub trace: Trace,
    /// The request, encoded with [`wire::codec`].
    pub body: Bytes,
    /// Allows a query or gather to be answered from local rows that may be out of date (P22). Other calls ignore it.
    pub stale_ok: bool,
}

/// What limits a handler's use of shared resources. The handlers that it calls on the same node inherit this.
#[derive(Clone, Default)]
pub struct Shares {
    /// Each command, query and gather that the handler calls takes one of these permits (see [`crate::fairness`]).
    pub turns: Option<Arc<Turns>>,
    /// See [`sdk::Cx::visitor`].
    pub visitor: Option<Arc<str>>,
}

/// The successful result of a call, in the binary encoding.
pub enum Answer {
    Reply(Bytes),
    /// A reply from rows that may be out of date. Only a call with `stale_ok` gets one.
    Stale(Bytes),
    /// The items of a live stream. Dropping this value stops the code that produces the stream.
    Items(RawItems),
}

pub type Pending = Pin<Box<dyn Future<Output = Result<Answer, Error>> + Send>>;

/// The only way to reach a service, from any ingress and from other services.
pub trait Dispatch: Send + Sync + 'static {
    /// Runs a call. Every error says whether the call ran.
    fn call(&self, call: Call) -> Pending;

    /// Runs a call whose `key` is already known, so that its body need not be decoded for routing. `key` must match the
    /// key in the body.
    fn call_with_key(&self, call: Call, _key: Key) -> Pending {
        self.call(call)
    }

    /// Runs a handler or a stream within its caller's shares.
    fn call_within(&self, call: Call, _shares: Shares) -> Pending {
        self.call(call)
    }

    /// The time that calls see, which can differ from the wall clock in either direction (P13). It fails while
    /// the node cannot tell whether its clock is right.
    #[doc(hidden)]
    fn cluster_time(&self) -> Result<sdk::Time, Error> {
        use crate::env::{Env, SystemEnv};
        Ok(sdk::Time(SystemEnv.wall_ns()).plus(self.clock_lead().map(|lead| lead.0).unwrap_or_default()))
    }

    /// How far the time that calls see is ahead of the wall clock, if it is (P13).
    fn clock_lead(&self) -> Option<crate::clock::ClockLead> {
        None
    }

    /// Begins to watch the rows of an entity, if this node has a replica of them.
    #[doc(hidden)]
    fn watch_entity(&self, _account: &str, _service: &str, _entity: &str) -> Option<Box<dyn EntityWatch>> {
        None
    }
}

/// Shows that the result of a query still holds, at much less than the cost of running it again.
#[doc(hidden)]
pub trait EntityWatch: Send + Sync {
    /// Returns a recent time up to which no write to the entity was acknowledged since the watch began, or `None` if
    /// that is not certain. This method is cancel-safe.
    fn unchanged_until(&mut self) -> futures::future::BoxFuture<'_, Option<Instant>>;
}

/// Runs service code that changes nothing, and turns a panic into an error for the caller.
pub(crate) fn catch_panic<T>(call: &Call, code: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(code)).unwrap_or_else(|panic| {
        let id = call.endpoint.id();
        log_panic("an endpoint", &id, &call.account, panic.as_ref());
        Err(reasons::PANICKED.refuse(format!("{id} failed; nothing was changed")))
    })
}

/// Logs a panic in service code. `kind` is the subject of the message, such as "a command".
pub(crate) fn log_panic(kind: &str, endpoint: &str, account: &str, payload: &(dyn Any + Send)) {
    let text = payload.downcast_ref::<&str>().copied().or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    tracing::error!(endpoint, account, panic = text.unwrap_or("(no message)"), "{kind} panicked");
}

/// Puts the future of a rare branch on the heap. A future is as large as its largest branch, and is copied when it
/// moves.
#[inline(never)]
pub(crate) fn boxed<F: Future>(create: impl FnOnce() -> F) -> Pin<Box<F>> {
    Box::pin(create())
}

/// Returns the account whose limits a call in `account` uses. An installation shares those of its host.
pub(crate) fn limited_as(account: &Arc<str>) -> Arc<str> {
    wire::installation::split(account).map_or_else(|| account.clone(), |(host, _)| host.into())
}

/// Returns the account in which a handler's call of `endpoint` runs. An installation has no providers and no allowances
/// of its own, so its host pays. The grant is checked when the installation declares such work.
#[doc(hidden)]
pub fn account_for(account: &Arc<str>, endpoint: &Endpoint) -> Arc<str> {
    let is_paid = endpoint.has(Property::SpendsMoney) && !endpoint.has(Property::InPackages);
    if is_paid { limited_as(account) } else { account.clone() }
}
