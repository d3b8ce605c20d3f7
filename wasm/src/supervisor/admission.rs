//! Lets a guest wait for its slot and its memory before it starts.

use super::process::Admitted;
use futures::FutureExt;
use guest::engine::memory::{GuestMemory, Reservation};
use guest::engine::slots::{self, Slot, Slots};
use guest::engine::{Failure, Host, Lane, MEMORY_IN_USE};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The longest wait for memory, and a step's longest wait for a slot. A job then tries again.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// About the memory of a small script, including its copy of the JavaScript engine.
const SCRIPT_BYTES: u64 = 4608 << 10;
/// A page of WebAssembly's memory.
const START_BYTES_MIN: u64 = 64 << 10;
/// A guest starts with at most the pool's capacity divided by this, because an estimate may be too high.
const START_DIVISOR: u64 = 16;

/// The memory with which the next call of a program starts. A guest that needs more asks for it while it runs.
pub struct Estimate(AtomicU64);

impl Default for Estimate {
    fn default() -> Estimate {
        Estimate(AtomicU64::new(SCRIPT_BYTES))
    }
}

impl Estimate {
    /// Takes what a call has used as the estimate, but lets a single large call only double it.
    pub fn record(&self, used_bytes: u64) {
        let highest = self.0.load(Ordering::Relaxed).saturating_mul(2);
        self.0.store(used_bytes.clamp(START_BYTES_MIN, highest), Ordering::Relaxed);
    }
}

/// A guest that wants to start.
pub struct Admission<'a> {
    pub slots: &'a Slots,
    pub memory: Option<GuestMemory>,
    pub account: &'a str,
    pub host: &'a dyn Host,
    /// When its caller stops waiting.
    pub until: Instant,
}

impl Admission<'_> {
    /// `is_upload` says that the guest's request is still arriving.
    pub async fn wait(&self, is_upload: bool, estimate: &Estimate) -> Result<Admitted, Failure> {
        // The host of a script under a virtual clock applies the limits itself.
        if self.host.lockstep().is_some() {
            return Ok(Admitted::default());
        }
        let lane = self.host.lane();
        let wait = if lane == Lane::Step { WAIT_MAX } else { slots::WAIT };
        let late = timeout_at(self.until.min(Instant::now() + wait), std::future::pending::<()>()).map(drop);
        let slot = self.slots.take(self.account, lane, is_upload, late).await?;
        let Some(memory) = &self.memory else { return Ok(Admitted { slot: Some(slot), memory: None }) };
        let reservation = memory.open(self.account, lane);
        let bytes = estimate.0.load(Ordering::Relaxed).min(memory.pool.capacity() / START_DIVISOR);
        if !self.reserve(&reservation, bytes, &slot).await {
            return Err(Failure::Busy(MEMORY_IN_USE.into()));
        }
        Ok(Admitted { slot: Some(slot), memory: Some(Arc::new(reservation)) })
    }

    /// Waits for half of the remaining time, because a guest that started later would be stopped halfway.
    async fn reserve(&self, reservation: &Reservation, bytes: u64, slot: &Slot) -> bool {
        let mut growing = pin!(reservation.grow_to(bytes));
        if let Some(is_granted) = growing.as_mut().now_or_never() {
            return is_granted;
        }
        // The guests that hold the memory may need this running slot for those that they call.
        slot.begin_waiting();
        let now = Instant::now();
        let late = now + WAIT_MAX.min(self.until.saturating_duration_since(now) / 2);
        timeout_at(late, growing).await.unwrap_or(false)
    }
}
