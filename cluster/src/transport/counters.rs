//! Counters of the frames, calls and snapshots that were sent, received or dropped.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {
        /// The totals since the start.
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        pub struct Counters {
            $($(#[$doc])* pub $name: u64,)*
            /// Rejections by [`Rejection::label`](super::Rejection::label).
            pub refused: BTreeMap<&'static str, u64>,
        }

        #[derive(Default)]
        pub(super) struct AtomicCounters {
            $(pub $name: AtomicU64,)*
        }

        impl AtomicCounters {
            pub fn now(&self, refused: BTreeMap<&'static str, u64>) -> Counters {
                Counters { $($name: self.$name.load(Relaxed),)* refused }
            }
        }
    };
}

counters! {
    /// Consensus frames that were sent.
    raft_sent,
    raft_received,
    raft_received_bytes,
    /// Frames dropped because 8 MiB were already queued for the peer.
    raft_dropped_full,
    /// Frames dropped because there was no connection.
    raft_dropped_unreachable,
    /// Frames dropped because they exceeded the maximum size.
    raft_dropped_too_long,
    /// Raft connections that were opened.
    opened,
    /// Raft connections that ended because nothing arrived for too long.
    silent,
    /// Connection attempts that failed.
    failed,
    /// Outgoing calls that were rejected as overloaded.
    calls_overloaded,
    /// Incoming calls that were rejected as overloaded.
    calls_refused,
    snapshots_sent,
    snapshots_received,
}

pub(super) fn count(counter: &AtomicU64) {
    counter.fetch_add(1, Relaxed);
}

pub(super) fn count_bytes(counter: &AtomicU64, bytes: usize) {
    counter.fetch_add(bytes as u64, Relaxed);
}
