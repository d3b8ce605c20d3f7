//! Limits how many calls, and how many bytes of requests, a node holds at once across its listeners. A call beyond a
//! limit is refused immediately.
//!
//! Long-lived work has separate limits, so a thousand idle streams take no capacity from calls and are still bounded.

use crate::send_budget::SendBudget;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use wire::Error;
use wire::error::reasons;

/// Counts the work that is in flight on a node, and enforces the limits on it.
pub struct AdmissionLimiter {
    inside: [AtomicUsize; 4],
    bytes: AtomicUsize,
    bounds: Bounds,
    /// The budget for what the listeners send.
    pub unsent: Arc<SendBudget>,
}

/// The limits on the work that may be in flight at once.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    pub calls: usize,
    /// The limit on the total bytes of requests, both those that are still arriving and those of calls in flight.
    pub bytes: usize,
    pub streams: usize,
    pub sockets: usize,
    /// The limit on concurrent uploads. Each upload holds two pieces of its file in memory, and counts further ones
    /// in `bytes`.
    pub uploads: usize,
    /// The limit on the bytes that wait for clients to read them.
    pub unsent_bytes: usize,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds { calls: 16_384, bytes: 256 << 20, streams: 16_384, sockets: 4_096, uploads: 256, unsent_bytes: 1 << 30 }
    }
}

/// The kinds of work that are counted and limited separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counted {
    /// A call that ends with one reply.
    Call,
    /// A stream, from the call that opens it until it ends.
    Stream,
    /// A WebSocket connection, regardless of the calls that are made over it.
    Socket,
    /// A file upload in progress.
    Upload,
}

/// A guard that admitted work holds. Dropping it releases the capacity.
pub struct Permit {
    limiter: Arc<AdmissionLimiter>,
    counted: Option<Counted>,
    bytes: usize,
}

impl AdmissionLimiter {
    pub fn new(bounds: Bounds) -> Arc<AdmissionLimiter> {
        let unsent = SendBudget::new(bounds.unsent_bytes);
        Arc::new(AdmissionLimiter { inside: Default::default(), bytes: AtomicUsize::new(0), bounds, unsent })
    }

    /// Creates a limiter with the default limits.
    pub fn usual() -> Arc<AdmissionLimiter> {
        AdmissionLimiter::new(Bounds::default())
    }

    /// Returns how much work of this kind is in flight.
    pub fn inside(&self, counted: Counted) -> usize {
        self.inside[counted as usize].load(Ordering::Relaxed)
    }

    /// Admits one unit of work whose request has `bytes` bytes, or fails if a limit is reached.
    pub fn enter(self: &Arc<AdmissionLimiter>, counted: Counted, bytes: usize) -> Result<Permit, Error> {
        // The permit is created first, so that dropping it undoes the counting if the work is rejected.
        let mut permit = Permit { limiter: self.clone(), counted: Some(counted), bytes: 0 };
        let before = self.inside[counted as usize].fetch_add(1, Ordering::Relaxed);
        let (max, what) = match counted {
            Counted::Call => (self.bounds.calls, "calls are in flight"),
            Counted::Stream => (self.bounds.streams, "streams are live"),
            Counted::Socket => (self.bounds.sockets, "WebSockets are open"),
            Counted::Upload => (self.bounds.uploads, "uploads are in progress"),
        };
        if before >= max {
            return Err(full(format!("{max} {what} on this node")));
        }
        permit.grow(bytes)?;
        Ok(permit)
    }

    /// Returns a permit that counts only bytes, for a request that is still arriving and is not a call yet.
    pub fn arriving(self: &Arc<AdmissionLimiter>) -> Permit {
        Permit { limiter: self.clone(), counted: None, bytes: 0 }
    }

    /// Returns a permit for `bytes` that work could do without, if less than half of the byte limit is in use.
    pub(crate) fn spare(self: &Arc<AdmissionLimiter>, bytes: usize) -> Option<Permit> {
        let mut permit = self.arriving();
        let has_room = self.bytes.load(Ordering::Relaxed) + bytes <= self.bounds.bytes / 2;
        (has_room && permit.grow(bytes).is_ok()).then_some(permit)
    }
}

impl Permit {
    /// Adds `bytes` to this permit, and fails if the node's byte limit is then exceeded.
    pub fn grow(&mut self, bytes: usize) -> Result<(), Error> {
        self.bytes += bytes;
        let held = self.limiter.bytes.fetch_add(bytes, Ordering::Relaxed);
        match held + bytes > self.limiter.bounds.bytes {
            true => {
                Err(full(format!("{} MiB of requests are in flight on this node", self.limiter.bounds.bytes >> 20)))
            }
            false => Ok(()),
        }
    }

    /// Subtracts this permit's bytes from the node's total. Call it once the request is no longer in memory.
    pub fn shrink(&mut self) {
        self.limiter.bytes.fetch_sub(std::mem::take(&mut self.bytes), Ordering::Relaxed);
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.shrink();
        if let Some(counted) = self.counted {
            self.limiter.inside[counted as usize].fetch_sub(1, Ordering::Relaxed);
        }
    }
}

/// Returns the error for a limit that is reached. The call has not started, so a retry is safe.
pub fn full(what: String) -> Error {
    reasons::OVERLOADED.refuse(format!("{what}: try again shortly")).retry_after_ms(100)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_over_the_count_or_byte_limit_are_rejected_and_leak_no_capacity() {
        let limiter = AdmissionLimiter::new(Bounds { calls: 2, bytes: 100, ..Bounds::default() });
        let call = |bytes| limiter.enter(Counted::Call, bytes);
        let (one, two) = (call(10).unwrap(), call(10).unwrap());
        let error = call(1).err().unwrap();
        assert!(error.is(&reasons::OVERLOADED) && error.outcome == wire::Outcome::NotRun, "{error:?}");
        drop(one);
        assert!(call(91).err().unwrap().is(&reasons::OVERLOADED));
        let big = call(90).unwrap();
        drop((two, big));
        assert_eq!((limiter.inside(Counted::Call), limiter.bytes.load(Ordering::Relaxed)), (0, 0));
    }

    #[test]
    fn streams_and_sockets_have_their_own_limits_and_do_not_count_as_calls() {
        let limiter =
            AdmissionLimiter::new(Bounds { calls: 1, bytes: 100, streams: 1, sockets: 1, ..Bounds::default() });
        let mut live = limiter.enter(Counted::Stream, 90).unwrap();
        let _socket = limiter.enter(Counted::Socket, 0).unwrap();
        assert!(limiter.enter(Counted::Call, 90).err().unwrap().is(&reasons::OVERLOADED));
        live.shrink();
        let _call = limiter.enter(Counted::Call, 90).unwrap();
        for (counted, word) in [(Counted::Stream, "1 streams"), (Counted::Socket, "1 WebSockets")] {
            let error = limiter.enter(counted, 0).err().unwrap();
            assert!(error.is(&reasons::OVERLOADED) && error.detail.contains(word), "{error:?}");
        }
        drop(live);
        assert!(limiter.enter(Counted::Stream, 0).is_ok());
    }

    #[test]
    fn the_bytes_of_a_request_count_while_it_is_still_arriving() {
        let limiter = AdmissionLimiter::new(Bounds { bytes: 100, ..Bounds::default() });
        let mut arriving = limiter.arriving();
        arriving.grow(60).unwrap();
        assert!(arriving.grow(60).is_err() && limiter.enter(Counted::Call, 1).is_err());
        drop(arriving);
        assert!(limiter.enter(Counted::Call, 100).is_ok());
    }
}
