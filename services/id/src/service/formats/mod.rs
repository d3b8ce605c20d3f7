//! The id formats, as pure functions between an id's text and its time, worker and random bits.
//!
//! `encode` returns `None` for a time that the format cannot represent, and `decode` for a text that is not in the
//! format. Nothing here generates random numbers, reads a clock or keeps state.

pub mod flake;
pub mod ksuid;
pub mod objectid;
pub mod radix;
pub mod shortid;
pub mod sqid;
pub mod text;
pub mod ulid;
pub mod uuid;
pub mod xid;

/// Nanoseconds in a millisecond.
const MS: i128 = 1_000_000;
/// Nanoseconds in a second.
const SECOND: i128 = 1_000_000_000;

/// The parts of an id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Parts {
    /// Nanoseconds since 1970.
    pub time_ns: Option<i128>,
    pub worker: u64,
    pub sequence: u64,
}

impl Parts {
    fn at(time_ns: i128) -> Parts {
        Parts { time_ns: Some(time_ns), ..Parts::default() }
    }
}
