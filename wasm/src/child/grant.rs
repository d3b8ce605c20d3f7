//! The memory that the node's pool has granted to one guest.

use crate::lock;
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

pub struct Grant {
    state: Mutex<State>,
    answered: Condvar,
}

struct State {
    bytes: u64,
    used_bytes: u64,
    is_refused: bool,
}

impl Grant {
    pub fn new(bytes: u64) -> Grant {
        Grant { state: Mutex::new(State { bytes, used_bytes: 0, is_refused: false }), answered: Condvar::new() }
    }

    /// Records that the guest uses `bytes` in total, unless that is more than has been granted.
    pub fn try_use(&self, bytes: u64) -> bool {
        let mut state = lock(&self.state);
        let fits = bytes <= state.bytes;
        if fits {
            state.used_bytes = bytes;
        }
        fits
    }

    pub fn used_bytes(&self) -> u64 {
        lock(&self.state).used_bytes
    }

    /// Takes the node's answer to a request for more, which is the new total or a refusal.
    pub fn answer(&self, bytes: Option<u64>) {
        let mut state = lock(&self.state);
        (state.bytes, state.is_refused) = (bytes.unwrap_or(state.bytes), bytes.is_none());
        self.answered.notify_one();
    }

    /// Waits until `bytes` have been granted, for at most `time`. Returns `false` if the node has refused them.
    pub fn wait(&self, bytes: u64, time: Duration) -> bool {
        let is_open = |state: &mut State| state.bytes < bytes && !state.is_refused;
        let waited = self.answered.wait_timeout_while(lock(&self.state), time, is_open);
        !waited.unwrap_or_else(PoisonError::into_inner).0.is_refused
    }
}
