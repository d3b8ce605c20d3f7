//! A client of the node world, and how it chooses its request ids.

use std::collections::BTreeSet;
use std::sync::Arc;
use wire::rpc::RequestId;

/// The kind of request id that a client sends.
#[derive(Clone, Debug)]
pub enum Style {
    /// Like the Rust client, it sends consecutive numbers, and the lowest number that it still waits for.
    Session { client: u128, next: u64, waits: BTreeSet<u64> },
    /// It chooses its own ids, like a client that sends `Idempotency-Key`.
    Caller { next: u64 },
    /// It sends no id, so its commands are not retried.
    Bare,
}

pub struct Client {
    pub account: Arc<str>,
    pub style: Style,
    pub open: u64,
    /// Whether a call that changes this client's own cache key is in flight.
    pub own_busy: bool,
    /// Whether the client has stopped making calls.
    pub resting: bool,
}

impl Style {
    pub(super) fn next_id(&mut self, client: usize) -> RequestId {
        match self {
            Style::Session { client, next, waits } => {
                let n = *next;
                *next += 1;
                waits.insert(n);
                RequestId::Session { client: *client, n, low: *waits.first().unwrap_or(&n) }
            }
            Style::Caller { next } => {
                *next += 1;
                RequestId::Caller(format!("k{client}-{next}"))
            }
            Style::Bare => RequestId::None,
        }
    }

    /// Returns the request id for a new attempt, with the session's current `low`.
    pub fn renewed(&self, id: &RequestId) -> RequestId {
        match (self, id) {
            (Style::Session { waits, .. }, RequestId::Session { client, n, low }) => {
                RequestId::Session { client: *client, n: *n, low: waits.first().copied().unwrap_or(*low).min(*n) }
            }
            _ => id.clone(),
        }
    }

    pub fn forget(&mut self, id: &RequestId) {
        if let (Style::Session { waits, .. }, RequestId::Session { n, .. }) = (self, id) {
            waits.remove(n);
        }
    }

    /// Returns whether the client still waits for the call with this id.
    pub fn waits_for(&self, id: &RequestId) -> bool {
        match (self, id) {
            (Style::Session { waits, .. }, RequestId::Session { n, .. }) => waits.contains(n),
            _ => true,
        }
    }
}
