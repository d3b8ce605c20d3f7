//! Wakes one thread. A channel could do the same, but it spins and yields before it sleeps, which cost up to a tenth of
//! the write throughput on two busy cores.

use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

/// Wakes one thread. Wake-ups that arrive while the thread is busy count as one.
#[derive(Clone, Default)]
pub(super) struct Notify(Arc<(Mutex<State>, Condvar)>);

#[derive(Default, PartialEq)]
enum State {
    #[default]
    Busy,
    Asleep,
    Notified,
}

impl Notify {
    pub(super) fn wake(&self) {
        let (state, sleeper) = &*self.0;
        let was = std::mem::replace(&mut *state.lock().unwrap_or_else(PoisonError::into_inner), State::Notified);
        if was == State::Asleep {
            sleeper.notify_one();
        }
    }

    /// Waits for a wake-up, and returns whether one arrived during or before the wait.
    pub(super) fn wait(&self, at_most: Duration) -> bool {
        let (state, sleeper) = &*self.0;
        let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
        if *state == State::Busy {
            *state = State::Asleep;
            let woken = sleeper.wait_timeout_while(state, at_most, |state| *state == State::Asleep);
            state = woken.unwrap_or_else(PoisonError::into_inner).0;
        }
        std::mem::take(&mut *state) == State::Notified
    }
}
