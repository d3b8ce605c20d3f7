//! The connection slot, backlog and shutdown signal that a stream or WebSocket holds, because it can outlive the task
//! that serves its connection.

use crate::send_budget::{Backlog, Charge};
use crate::shutdown::Stop;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;

/// A client that reads nothing for this long is disconnected, so that another one can use its slot.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// A connection's slot and backlog, and the shutdown signal. Each request can get a copy.
#[derive(Clone)]
pub struct ConnectionGuard {
    stop: Stop,
    _permit: Arc<OwnedSemaphorePermit>,
    pub backlog: Backlog,
}

impl ConnectionGuard {
    pub fn new(stop: Stop, permit: Arc<OwnedSemaphorePermit>, backlog: Backlog) -> ConnectionGuard {
        ConnectionGuard { stop, _permit: permit, backlog }
    }

    pub fn stop(&self) -> Stop {
        self.stop.clone()
    }

    /// Returns whether the node is about to stop, so that callers should switch to another node.
    pub fn is_leaving(&self) -> bool {
        self.stop.is_leaving()
    }
}

/// Returns once the node stops. Without a guard, as in tests without a socket, it never returns.
pub async fn stopped(guard: &mut Option<ConnectionGuard>) {
    match guard {
        Some(guard) => guard.stop.wait().await,
        None => std::future::pending().await,
    }
}

/// Counts `bytes` as waiting for the client. Without a guard there is no client to wait for.
pub fn charge(guard: Option<&ConnectionGuard>, bytes: usize) -> Option<Charge> {
    guard.map(|guard| guard.backlog.charge(bytes))
}
