//! The write-ahead log of a node. It holds the entries and hard state of every Raft group, with one fsync for all of
//! them.
//!
//! ```text
//! MANIFEST             two identical pages: the log's owner, its segments, and the record of cuts
//! 0000000000000007.seg checkpoint | batch | batch | … | end marker    oldest: holds the oldest live entry
//! 0000000000000008.seg checkpoint | batch | batch | zeros …           newest: appended to
//! spare-…              dead segments, zeroed before they are written again
//! ```
//!
//! Everything is written in *write groups*. A write group is one or more 4 KiB pages that are written together and
//! synced before the next write group begins. Write groups are numbered through all segments without a gap. So only the
//! last one can be incomplete after a crash, and whatever follows the last complete one is either:
//!
//! - *torn*: only parts of that one write group, and pages that were never written. The log cuts it off and records the
//!   cut.
//! - *damage*: anything else. The log does not open.
//!
//! The rules for each page are in `scan`. This distinction (P17) is why the log is not a library: neither RocksDB nor
//! raft-engine 0.4.2 can distinguish a torn write that was never acknowledged from a damaged one that was, in any
//! recovery mode.
//!
//! The log deliberately has no threads, no clock, no way to append without syncing, and no way to read entries after it
//! has been opened (the consensus core keeps its window in memory).

mod batch;
mod content;
mod counters;
mod create;
mod cut;
mod damage;
mod error;
mod ledger;
mod manifest;
mod open;
mod options;
mod page;
mod payload;
mod pin;
mod preallocate;
mod record;
mod repair;
mod replay;
mod rotate;
mod scan;
mod segment;
#[cfg(test)]
mod tests;
mod usage;
mod varint;
mod writer;

pub use batch::{Entry, EntryKind, HardState, LogBatch, ReplicaAppend, Start};
pub use counters::Counters;
pub use damage::{Damage, DamageKind};
pub use error::{LogError, OpenError};
pub use ledger::RuleViolation;
pub use manifest::{CutReason, CutRecord, FORMAT};
pub use open::{Recovered, RecoveredReplica};
pub use options::Options;
pub use page::PagePosition;
pub use repair::Repaired;
pub use writer::Log;
