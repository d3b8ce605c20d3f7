//! Interrupts running guests at regular ticks, and shares the cores between their accounts.
//!
//! The operating system shares the cores between threads, so an account with many busy guests would get most of them.
//! A guest therefore pauses at a tick for as long as its account has used more than its share.

use crate::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};
use wasmtime::Engine;

const TICK: Duration = Duration::from_millis(10);

pub struct Scheduler {
    cores: u32,
    /// The accounts that have guests running.
    accounts: Mutex<BTreeMap<String, Usage>>,
    started: Condvar,
}

struct Usage {
    guests: usize,
    /// The time until which the account has used up its fair share of CPU time. Its guests pause until then.
    covered_at: Instant,
}

/// Counts a guest as running until it is dropped.
pub struct Running {
    scheduler: Arc<Scheduler>,
    account: String,
}

impl Scheduler {
    pub fn new(cores: u32) -> Arc<Scheduler> {
        Arc::new(Scheduler { cores, accounts: Mutex::default(), started: Condvar::new() })
    }

    /// Advances wasmtime's epoch at every tick while guests are running, which interrupts them. It never returns.
    pub fn tick(&self, engine: &Engine) {
        loop {
            drop(self.started.wait_while(lock(&self.accounts), |accounts| accounts.is_empty()));
            // tidy: sleep because this thread is the clock
            std::thread::sleep(TICK);
            engine.increment_epoch();
        }
    }

    pub fn enter(self: &Arc<Scheduler>, mut account: String) -> Running {
        // An installation uses the share of its host.
        account.truncate(wire::installation::host(&account).len());
        let mut accounts = lock(&self.accounts);
        if accounts.is_empty() {
            self.started.notify_one();
        }
        accounts.entry(account.clone()).or_insert(Usage { guests: 0, covered_at: Instant::now() }).guests += 1;
        Running { scheduler: self.clone(), account }
    }
}

impl Running {
    /// Records CPU time that the guest has used until `now`, and returns how long it must pause.
    pub fn charge(&self, used: Duration, now: Instant) -> Duration {
        let mut accounts = lock(&self.scheduler.accounts);
        let cost = used * accounts.len() as u32 / self.scheduler.cores;
        let Some(usage) = accounts.get_mut(&self.account) else { return Duration::ZERO };
        usage.covered_at = usage.covered_at.max(now.checked_sub(used).unwrap_or(now)) + cost;
        usage.covered_at.saturating_duration_since(now)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let mut accounts = lock(&self.scheduler.accounts);
        let left = accounts.get_mut(&self.account).map(|usage| {
            usage.guests -= 1;
            usage.guests
        });
        if left == Some(0) {
            accounts.remove(&self.account);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_pauses_only_when_it_uses_more_than_its_share() {
        let scheduler = Scheduler::new(2);
        let busy = [(); 2].map(|()| scheduler.enter("busy".into()));
        let pauses = |now| busy.each_ref().map(|guest| guest.charge(TICK, now));
        let start = Instant::now();
        assert_eq!(pauses(start + TICK), [Duration::ZERO; 2]);
        let other = scheduler.enter("other".into());
        let later = Instant::now() + 10 * TICK;
        assert_eq!(pauses(later), [Duration::ZERO, TICK]);
        assert_eq!(other.charge(TICK, later), Duration::ZERO);
    }
}
