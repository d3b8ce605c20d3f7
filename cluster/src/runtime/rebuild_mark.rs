//! The fencing mark that records a group's rebuilds (P29).

use super::applier::members;
use super::fence::{self, mark};
use bytes::Bytes;
use storage::replica::{Error, ReplicaStore};

/// A group's latest rebuild is recorded in the fencing mark of this writer. The mark's epoch is the rebuild's number,
/// and its `n` is the rebuild's first log index.
pub const WRITER: &str = "~rebuild";

/// Whether the replica is a complete rebuild that has applied nothing since. Such a replica may have no log yet.
pub(super) fn is_unused(store: &ReplicaStore) -> Result<bool, Error> {
    let state = store.state();
    let is_sole = members(&state).is_ok_and(|(_, conf)| conf.voters == [store.replica()]);
    Ok(is_sole && mark(store, WRITER)?.is_some_and(|mark| mark.n == state.applied.0))
}

/// Returns how often a group has been rebuilt. `get` reads one of its rows.
pub fn rebuild_count<E>(get: impl FnOnce(&[u8]) -> Result<Option<Bytes>, E>) -> Result<u64, E> {
    let row = get(&fence::key(WRITER))?;
    Ok(row.and_then(|row| row.first_chunk().copied()).map_or(0, u64::from_be_bytes))
}
