//! The faults that a [`super::MemoryDisk`] can inject, either from a script or at random.

use std::time::Duration;

/// The kind of disk operation that a rule matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Op {
    Read,
    Write,
    Sync,
    SetLen,
    Create,
    Remove,
    Rename,
    SyncDir,
}

/// What happens to an operation that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The device reports an I/O error. A failed sync makes an arbitrary part of the unsynced bytes durable and
    /// *forgets the rest*: those stay readable until the next crash, and the next sync succeeds.
    Eio,
    /// No space left.
    Full,
    /// The machine stops here: every later call fails until [`super::MemoryDisk::crash`].
    Die,
    /// The read or write silently goes to an offset that is this many pages too high.
    Misdirect { pages: u64 },
    /// One bit of the data, chosen by the seed, is silently flipped.
    FlipBit,
    /// The write is silently dropped.
    LoseWrite,
    /// The call succeeds after this simulated delay. See [`super::MemoryDisk::take_delay`].
    Slow(Duration),
}

/// A fault that happens once.
#[derive(Clone, Debug)]
pub struct Rule {
    pub on: Op,
    /// The rule applies only to files whose name has this prefix. An empty prefix matches all files.
    pub file: &'static str,
    /// The number of matching calls that succeed before the fault happens.
    pub skip: u32,
    pub fault: Fault,
}

/// The rates of random faults, per 10,000 calls.
#[derive(Clone, Copy, Debug, Default)]
pub struct FaultRates {
    pub read_flips: u64,
    pub write_fails: u64,
    pub sync_fails: u64,
    pub sync_is_slow: u64,
    /// The longest time that a slow sync takes.
    pub slow_max: Duration,
}
