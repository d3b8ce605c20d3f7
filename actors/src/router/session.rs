//! The router's own session. It gives a request id to a command that arrives without one and whose reply waits for a
//! saga (a `settles` command, P9).
//!
//! Such a command's reply is held in the leader's memory until its saga has ended. If the leadership moves meanwhile,
//! only a request id lets the router ask the next leader for that reply. A session's idempotency records are deleted by
//! its later calls, so they do not accumulate.

use crate::env::Env;
use rand::Rng;
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use wire::rpc::RequestId;

#[derive(Default)]
pub(super) struct Session(Mutex<State>);

#[derive(Default)]
struct State {
    /// The session's random id, which is generated on its first call.
    client: Option<u128>,
    last: u64,
    /// The numbers of the calls that have no reply yet.
    waiting: BTreeSet<u64>,
}

/// Keeps one call's idempotency record from being deleted until this ticket is dropped.
pub(super) struct Ticket<'a> {
    session: &'a Session,
    n: u64,
}

impl Session {
    /// Starts a call, and returns its request id.
    pub(super) fn begin(&self, env: &dyn Env) -> (RequestId, Ticket<'_>) {
        let mut state = self.lock();
        let client = *state.client.get_or_insert_with(|| env.random().random());
        state.last += 1;
        let n = state.last;
        let low = state.waiting.first().copied().unwrap_or(n);
        state.waiting.insert(n);
        (RequestId::Session { client, n, low }, Ticket { session: self, n })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        self.session.lock().waiting.remove(&self.n);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::SystemEnv;

    #[test]
    fn an_idempotency_record_may_be_deleted_once_its_call_and_all_earlier_ones_have_ended() {
        let session = Session::default();
        let begin = || match session.begin(&SystemEnv) {
            (RequestId::Session { n, low, .. }, ticket) => ((n, low), ticket),
            (other, _) => panic!("{other:?}"),
        };
        let first = begin();
        assert_eq!((first.0, begin().0, begin().0), ((1, 1), (2, 1), (3, 1)));
        drop(first);
        assert_eq!(begin().0, (4, 4));
    }
}
