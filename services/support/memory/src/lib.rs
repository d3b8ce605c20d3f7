//! The share of a node's memory that services may use for large computations, such as decoding a picture.
//!
//! A node registers one [`WorkMemory`] as a resource. A handler calls [`WorkMemory::hold_input`] for the data that it
//! queues in the CPU pool, and the computation calls [`WorkMemory::reserve`] before it allocates. Only running
//! computations reserve memory, so the pool's fairness between accounts also applies to it.

use sdk::{Cx, Result};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use wire::error::reasons;

/// A node's memory for computations and for their inputs. Clones share it.
#[derive(Clone)]
pub struct WorkMemory {
    work: Arc<Pool>,
    inputs: Arc<Pool>,
}

struct Pool {
    bytes_max: u64,
    used: Mutex<u64>,
    released: Condvar,
    /// The computation that is next in line holds this lock, so that small computations cannot starve a large one.
    next: Mutex<()>,
}

/// Memory that counts as used until this is dropped.
#[must_use]
pub struct Reservation {
    pool: Arc<Pool>,
    bytes: u64,
}

impl WorkMemory {
    /// Creates a budget of `work_bytes` for running computations, and of `input_bytes` for the inputs of both queued
    /// and running computations.
    pub fn new(work_bytes: u64, input_bytes: u64) -> WorkMemory {
        let pool = |bytes_max| {
            Arc::new(Pool { bytes_max, used: Mutex::new(0), released: Condvar::new(), next: Mutex::new(()) })
        };
        WorkMemory { work: pool(work_bytes), inputs: pool(input_bytes) }
    }

    /// Returns the node's memory budget. Sandboxes and simulations register none, so they get an unlimited budget.
    pub fn of(cx: &Cx) -> WorkMemory {
        let registered = cx.node_context().resource::<WorkMemory>();
        registered.map_or_else(|| WorkMemory::new(u64::MAX, u64::MAX), |memory| WorkMemory::clone(&memory))
    }

    /// Returns the most that one computation can reserve.
    pub fn work_bytes(&self) -> u64 {
        self.work.bytes_max
    }

    /// Counts a computation's input against the input budget. Fails immediately with 429 `overloaded` if it does not
    /// fit.
    pub fn hold_input(&self, bytes: u64) -> Result<Reservation> {
        let mut used = lock(&self.inputs.used);
        if bytes > self.inputs.bytes_max - *used {
            let detail =
                format!("{} MiB of files are waiting to be processed on this node: try again shortly", *used >> 20);
            return Err(reasons::OVERLOADED.refuse(detail).retry_after_ms(500));
        }
        *used += bytes;
        Ok(Reservation { pool: self.inputs.clone(), bytes })
    }

    /// Reserves memory, or returns `None` if `bytes` is more than the whole budget.
    ///
    /// It blocks until other computations have released enough. Call it inside `cx.compute`, and never while the
    /// computation holds another reservation from this method.
    pub fn reserve(&self, bytes: u64) -> Option<Reservation> {
        let pool = &self.work;
        let others_max = pool.bytes_max.checked_sub(bytes)?;
        let _next = lock(&pool.next);
        let used = pool.released.wait_while(lock(&pool.used), |used| *used > others_max);
        *used.unwrap_or_else(PoisonError::into_inner) += bytes;
        Some(Reservation { pool: pool.clone(), bytes })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        *lock(&self.pool.used) -= self.bytes;
        self.pool.released.notify_one();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    #[test]
    fn computations_wait_for_each_other_and_never_exceed_the_budget() {
        let (memory, allocated) = (WorkMemory::new(100, 0), AtomicU64::new(0));
        assert!(memory.reserve(101).is_none());
        let compute = |bytes| {
            let _reserved = memory.reserve(bytes).unwrap();
            assert!(allocated.fetch_add(bytes, Ordering::SeqCst) + bytes <= 100);
            std::thread::yield_now();
            allocated.fetch_sub(bytes, Ordering::SeqCst);
        };
        std::thread::scope(|scope| {
            for bytes in [100, 60, 50, 30, 1] {
                scope.spawn(move || (0..50).for_each(|_| compute(bytes)));
            }
        });
        assert_eq!(*lock(&memory.work.used), 0);
    }

    #[test]
    fn an_input_that_does_not_fit_is_refused_at_once() {
        let memory = WorkMemory::new(0, 10);
        let held = memory.hold_input(6).unwrap();
        assert!(memory.hold_input(5).err().unwrap().is(&reasons::OVERLOADED));
        drop(held);
        assert!(memory.hold_input(10).is_ok());
    }
}
