//! Limits how many calls, and how many bytes of requests, a node holds at once across its listeners. A call beyond a
//! limit is refused immediately.
//!
//! Long-lived work has separate limits, so a thousand idle streams take no capacity from calls and are still bounded.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use wire::Error;
use wire::error::reasons;

/// What is inside a node, and how much of it may be.
pub struct AdmissionLimiter {
    inside: [AtomicUsize; 4],
    bytes: AtomicUsize,
    bounds: Bounds,
}

/// The most that may be inside.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    pub calls: usize,
    /// Of requests: arriving, or inside with their calls.
    pub bytes: usize,
    pub streams: usize,
    pub sockets: usize,
    /// Each holds two pieces of its file.
    pub uploads: usize,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds { calls: 16_384, bytes: 256 << 20, streams: 16_384, sockets: 4_096, uploads: 256 }
    }
}

/// What is counted apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counted {
    /// A call that ends with one reply.
    Call,
    /// A stream, from its call to its end.
    Stream,
    /// A WebSocket, whatever it asks for.
    Socket,
    /// A file that is coming in.
    Upload,
}

/// Held by what is inside.
pub struct Permit {
    limiter: Arc<AdmissionLimiter>,
    counted: Option<Counted>,
    bytes: usize,
}

impl AdmissionLimiter {
    pub fn new(bounds: Bounds) -> Arc<AdmissionLimiter> {
        Arc::new(AdmissionLimiter { inside: Default::default(), bytes: AtomicUsize::new(0), bounds })
    }

    /// For a node without other wishes.
    pub fn usual() -> Arc<AdmissionLimiter> {
        AdmissionLimiter::new(Bounds::default())
    }

    /// How many of these are inside now.
    pub fn inside(&self, counted: Counted) -> usize {
        self.inside[counted as usize].load(Ordering::Relaxed)
    }

    /// Lets one in, with a request of so many bytes.
    pub fn enter(self: &Arc<AdmissionLimiter>, counted: Counted, bytes: usize) -> Result<Permit, Error> {
        // The pass is made first: refused, its drop takes back what was counted.
        let mut permit = Permit { limiter: self.clone(), counted: Some(counted), bytes: 0 };
        let before = self.inside[counted as usize].fetch_add(1, Ordering::Relaxed);
        let (max, what) = match counted {
            Counted::Call => (self.bounds.calls, "calls are in flight"),
            Counted::Stream => (self.bounds.streams, "streams are live"),
            Counted::Socket => (self.bounds.sockets, "WebSockets are open"),
            Counted::Upload => (self.bounds.uploads, "files are coming in"),
        };
        if before >= max {
            return Err(full(format!("{max} {what} on this node")));
        }
        permit.grow(bytes)?;
        Ok(permit)
    }

    /// For a request that is arriving and no call yet.
    pub fn arriving(self: &Arc<AdmissionLimiter>) -> Permit {
        Permit { limiter: self.clone(), counted: None, bytes: 0 }
    }
}

impl Permit {
    /// So many bytes more are held for it.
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

    /// Its request is not held any more.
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
    fn beyond_count_or_bytes_is_refused_and_leaves_no_trace() {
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
    fn streams_and_sockets_take_no_calls_place_and_have_an_end() {
        let limiter = AdmissionLimiter::new(Bounds { calls: 1, bytes: 100, streams: 1, sockets: 1, uploads: 1 });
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
    fn a_request_counts_while_it_arrives() {
        let limiter = AdmissionLimiter::new(Bounds { bytes: 100, ..Bounds::default() });
        let mut arriving = limiter.arriving();
        arriving.grow(60).unwrap();
        assert!(arriving.grow(60).is_err() && limiter.enter(Counted::Call, 1).is_err());
        drop(arriving);
        assert!(limiter.enter(Counted::Call, 100).is_ok());
    }
}
