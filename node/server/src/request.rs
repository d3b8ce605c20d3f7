//! An authenticated request. The ingress builds it, and telemetry sets its trace context before it is dispatched.

use crate::accounts::Caller;
use bytes::Bytes;
use std::time::Instant;
use wire::frame::Trace;
use wire::rpc::RequestId;

/// A call let in, on its way to a service.
pub struct IngressRequest {
    pub caller: Caller,
    pub request_id: RequestId,
    pub deadline: Instant,
    pub trace: Trace,
    pub body: Bytes,
    /// A read may be of rows that are behind (P22).
    pub stale_ok: bool,
}
