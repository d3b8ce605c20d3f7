//! The clock and the randomness of a script that runs in [lockstep](guest::engine::lockstep).

use crate::lock;
use guest::engine::lockstep::Start;
use rand::rngs::StdRng;
use rand::{RngCore, SeedableRng};
use std::sync::Mutex;
use std::time::Duration;

/// Each read of the clock advances it by this much, so that a loop that polls the clock eventually ends.
const READING: Duration = Duration::from_micros(1);

pub struct Simulated {
    /// `started` and `now` are measured from the Unix epoch.
    started: Duration,
    now: Mutex<Duration>,
    random: StdRng,
}

impl Simulated {
    pub fn new(Start { now, seed }: Start) -> Simulated {
        Simulated { started: now, now: Mutex::new(now), random: StdRng::from_seed(seed) }
    }

    pub fn now(&self) -> Duration {
        let mut now = lock(&self.now);
        *now += READING;
        *now - READING
    }

    pub fn elapsed(&self) -> Duration {
        self.now() - self.started
    }

    /// Moves the clock to `now`, unless it is already later.
    pub fn advance_to(&self, now: Duration) {
        let mut own = lock(&self.now);
        *own = now.max(*own);
    }

    pub fn fill(&mut self, bytes: &mut [u8]) {
        self.random.fill_bytes(bytes);
    }
}
