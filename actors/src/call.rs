//! What a door hands over, and what it gets back.

use bytes::Bytes;
use sdk::runtime::RawItems;
use std::any::Any;
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Endpoint, Error};

/// A call behind the door: who calls is proved, the body is binary and of the endpoint's type.
#[derive(Clone)]
pub struct Call {
    /// The account every row of this call belongs to.
    pub account: Arc<str>,
    pub endpoint: Endpoint,
    pub request_id: RequestId,
    /// After it nobody waits for the answer: work not begun by then is dropped (P14).
    pub deadline: Instant,
    pub trace: Trace,
    /// [`wire::codec`], of the endpoint's request type.
    pub body: Bytes,
    /// A query or gather may be answered from this node's own rows as they are, without asking whether they are the
    /// latest (P22). Of no account to other calls.
    pub stale_ok: bool,
}

/// What comes back, binary as well.
pub enum Answer {
    Reply(Bytes),
    /// Of rows that may be behind: only for who said `stale_ok`.
    Stale(Bytes),
    /// Of a stream that is live. Dropping them ends its code.
    Items(RawItems),
}

pub type Pending = Pin<Box<dyn Future<Output = Result<Answer, Error>> + Send>>;

/// The one way to reach a service, from every door, and from service to service.
pub trait Dispatch: Send + Sync + 'static {
    /// Every error says whether the call ran.
    fn call(&self, call: Call) -> Pending;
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
