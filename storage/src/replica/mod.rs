//! The state of all of a node's replicas, stored in one state engine.
//!
//! | key | value |
//! |---|---|
//! | `00` | the node that owns the state ([`claim`]) |
//! | `01` ‖ replica | the *state row*: the replica's [`ReplicaState`], or a record that it was destroyed |
//! | `02` ‖ replica ‖ generation ‖ row key | a row, whose key and value are opaque to this module |
//!
//! A *generation* is one complete set of a replica's rows, and each installed snapshot starts a new one. Replica ids
//! are `u64` and generations are `u32`, both big-endian. The value of a state row begins with a version byte (see
//! `layout`).
//!
//! - **A state row is written in the same batch as the rows that it covers** ([`Round`]). The rows, the applied index,
//!   its term and the membership at that index therefore survive a crash together (P18, Raft §2).
//! - **A replica is read through its state row.** [`ReplicaStore::view`] takes the generation and the rows from one
//!   consistent view, so a reader never sees a generation that a snapshot has just replaced (P4).
//! - **A snapshot is staged in a new generation, which one batch makes current** while it drops all older ones (P16). A
//!   generation newer than the current one is an unfinished staging, and is deleted when the replica is opened.
//! - **A destroyed replica stays destroyed.** Its state row is kept forever, because its id must never be reused
//!   (Raft §4).
//!
//! This module deliberately knows nothing about Raft itself or about the meaning of rows.

mod error;
mod hash;
pub mod keys;
mod layout;
mod owner;
mod round;
mod rows;
mod snapshot;
mod store;
#[cfg(test)]
mod tests;
mod unused;

pub use error::Error;
pub use hash::{RowHasher, StateHash};
pub use owner::{OwnerError, claim};
pub use round::{Applied, Round};
pub use rows::Rows;
pub use snapshot::{CHUNK_BYTES, SnapshotHeader, Staged, Staging};
pub use store::{ReplicaStore, flush, replicas};
pub use unused::reclaim_unused;

use bytes::Bytes;
use std::fmt;
use wire::ids::{Index, Term};

/// Identifies one version of a replica's whole set of rows. It increases with every installed snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Generation(pub u32);

impl fmt::Display for Generation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "generation {}", self.0)
    }
}

/// A replica's applied position and the generation that holds its rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaState {
    pub generation: Generation,
    /// The last log entry whose effect is in the rows.
    pub applied: Index,
    /// That entry's term.
    pub applied_term: Term,
    /// The membership after that entry, as `cluster::consensus` encodes it.
    pub conf_state: Bytes,
}
