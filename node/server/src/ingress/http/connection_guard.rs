//! What a stream or a WebSocket keeps of its connection, which it may outlive.

use crate::shutdown::Stop;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;

/// Who takes nothing for so long is cut off: somebody else waits for the place.
pub const TAKES_WITHIN: Duration = Duration::from_secs(60);

/// Its place among the connections, and the word that the node stops. Put into each request by the connection.
#[derive(Clone)]
pub struct ConnectionGuard {
    stop: Stop,
    _permit: Arc<OwnedSemaphorePermit>,
}

impl ConnectionGuard {
    pub fn new(stop: Stop, permit: Arc<OwnedSemaphorePermit>) -> ConnectionGuard {
        ConnectionGuard { stop, _permit: permit }
    }

    /// Whether callers are to go to another node.
    pub fn is_leaving(&self) -> bool {
        self.stop.is_leaving()
    }
}

/// Returns once the node stops; never where nobody says so (a door without its socket).
pub async fn stopped(guard: &mut Option<ConnectionGuard>) {
    match guard {
        Some(guard) => guard.stop.wait().await,
        None => std::future::pending().await,
    }
}
