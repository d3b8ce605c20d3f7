//! Interrupts running guests at regular ticks, and shares the cores and the memory between their accounts.
//!
//! The operating system shares the cores between threads, so an account with many busy guests would get most of them.
//! A guest therefore pauses at a tick for as long as its account has used more than its share.

use crate::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, Weak};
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
    memory_bytes: u64,
    /// The part of `memory_bytes` that steps use.
    step_bytes: u64,
    /// Refers to the one step that may exceed the share of the account's steps.
    exempt: Weak<()>,
    /// The time until which the account has used up its fair share of CPU time. Its guests pause until then.
    covered_at: Instant,
}

/// Counts a guest as running until it is dropped.
pub struct Running {
    scheduler: Arc<Scheduler>,
    account: String,
    memory_bytes: u64,
    /// The identity of the guest, if it is a step.
    step: Option<Arc<()>>,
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
        accounts
            .entry(account.clone())
            .or_insert(Usage {
                guests: 0,
                memory_bytes: 0,
                step_bytes: 0,
                exempt: Weak::new(),
                covered_at: Instant::now(),
            })
            .guests += 1;
        Running { scheduler: self.clone(), account, memory_bytes: 0, step: None }
    }
}

impl Running {
    /// Reserves more memory, unless all guests together would then exceed `max`, or this account's guests would exceed
    /// half of it without its steps.
    pub fn reserve(&mut self, bytes: u64, max: u64) -> bool {
        let mut accounts = lock(&self.scheduler.accounts);
        let total: u64 = accounts.values().map(|usage| usage.memory_bytes).sum();
        let fits =
            |usage: &&mut Usage| total + bytes <= max && usage.memory_bytes - usage.step_bytes + bytes <= max / 2;
        let Some(usage) = accounts.get_mut(&self.account).filter(fits) else { return false };
        usage.memory_bytes += bytes;
        self.memory_bytes += bytes;
        true
    }

    /// Reserves more memory for a step. All steps share half of `max`, and those of one account three eighths. A step
    /// begins only while that leaves the others room to grow. One step of each account may exceed these shares, so
    /// that steps never wait for each other in a circle.
    pub fn reserve_for_step(&mut self, bytes: u64, max: u64) -> bool {
        let mut accounts = lock(&self.scheduler.accounts);
        let total: u64 = accounts.values().map(|usage| usage.memory_bytes).sum();
        let steps: u64 = accounts.values().map(|usage| usage.step_bytes).sum();
        let Some(usage) = accounts.get_mut(&self.account).filter(|_| total + bytes <= max) else { return false };
        let fits = |bytes: u64| usage.step_bytes + bytes <= max / 8 * 3 && steps + bytes <= max / 2;
        if self.memory_bytes == 0 && usage.step_bytes > 0 && !fits(bytes + max / 8) {
            return false;
        }
        let own = Arc::downgrade(self.step.get_or_insert_default());
        if !fits(bytes) {
            if !fits(0) && usage.exempt.strong_count() > 0 && !usage.exempt.ptr_eq(&own) {
                return false;
            }
            usage.exempt = own;
        }
        usage.step_bytes += bytes;
        usage.memory_bytes += bytes;
        self.memory_bytes += bytes;
        true
    }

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
            usage.memory_bytes -= self.memory_bytes;
            usage.step_bytes -= if self.step.is_some() { self.memory_bytes } else { 0 };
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
    fn steps_leave_callers_their_memory_and_one_of_them_can_always_grow() {
        let scheduler = Scheduler::new(1);
        let [mut first, mut second, mut late, mut caller] = [(); 4].map(|()| scheduler.enter("a".into()));
        assert!(first.reserve_for_step(10, 80) && second.reserve_for_step(10, 80) && !late.reserve_for_step(1, 80));
        assert!(first.reserve_for_step(15, 80) && !second.reserve_for_step(1, 80) && first.reserve_for_step(5, 80));
        assert!(caller.reserve(40, 80));
        drop(first);
        assert!(second.reserve_for_step(30, 80));
    }

    #[test]
    fn an_account_can_use_at_most_half_of_the_memory() {
        let scheduler = Scheduler::new(1);
        let [mut a, mut again, mut b, mut c] = ["a", "a.1", "b", "c"].map(|account| scheduler.enter(account.into()));
        assert!(a.reserve(50, 100) && !again.reserve(1, 100));
        assert!(b.reserve(50, 100) && !c.reserve(1, 100));
        drop(a);
        assert!(again.reserve(50, 100));
    }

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
