//! An authenticated request. The ingress builds it, and telemetry sets its trace context before it is dispatched.

use crate::accounts::Caller;
use bytes::Bytes;
use std::time::Instant;
use wire::frame::Trace;
use wire::rpc::RequestId;

/// A call that has been admitted and is about to be dispatched to a service.
pub struct IngressRequest {
    pub caller: Caller,
    pub request_id: RequestId,
    pub deadline: Instant,
    pub trace: Trace,
    pub body: Bytes,
    /// Whether a read may be answered from stale rows (P22).
    pub stale_ok: bool,
}
