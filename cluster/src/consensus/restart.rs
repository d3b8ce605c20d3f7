//! Opens a replica. The log and the state are checked against each other. If the node crashed after it switched to a
//! snapshot's rows (the flip) but before it reset the log, the log is repaired (Raft §2).

use super::convert::{entry_from_log, hard_state_from_log, hard_state_to_log};
use super::memory::Memory;
use super::seed::{Damage, ReplicaSeed};
use raft::eraftpb as pb;
use storage::log::{ReplicaAppend, Start};
use wire::ids::{Index, ReplicaId, Term};

/// A replica's log after it has been checked and repaired.
pub(super) struct Recovered {
    pub(super) memory: Memory,
    /// The write that completes the repair. It must precede all other writes.
    pub(super) repair: Option<ReplicaAppend>,
    /// The term known to be durable.
    pub(super) durable_term: u64,
}

/// Checks a replica's stored data. It repairs the log if the node crashed between switching to a snapshot's rows and
/// resetting the log.
pub(super) fn recover(seed: &ReplicaSeed) -> Result<Recovered, Damage> {
    let damaged = |what: String| Damage { group: seed.group, replica: seed.replica, what };
    let log = &seed.log;
    let mut before = log.start;
    for entry in &log.entries {
        if entry.index.0 != before.index.0 + 1 {
            return Err(damaged(format!("entry {} follows {}", entry.index, before.index)));
        }
        // Raft §1.4: a stale tail that survived a truncation shows as a decreasing term.
        if entry.term < before.term {
            return Err(damaged(format!("at {} the term falls from {} to {}", entry.index, before.term, entry.term)));
        }
        before = Start { index: entry.index, term: entry.term };
    }
    if !log.entries.is_empty() && before.term > log.hard_state.term {
        return Err(damaged(format!("entry term {} exceeds hard state term {}", before.term, log.hard_state.term)));
    }
    // Raft §2: raft-rs would panic. A replica whose log lost committed entries must be replaced.
    if log.hard_state.commit > before.index {
        return Err(damaged(format!("commit {} is beyond the last entry {}", log.hard_state.commit, before.index)));
    }
    let applied = Start { index: seed.state.applied, term: seed.state.applied_term };
    if applied.index < log.start.index {
        return Err(damaged(format!(
            "the log starts after {}, but the state ends at {}",
            log.start.index, applied.index
        )));
    }
    let mut hard_state = hard_state_from_log(&log.hard_state);
    let log_term = term_at(seed, applied.index);
    if log_term == Some(applied.term) {
        // Raft §2: `applied` may be ahead of the stored commit index, which must never be lowered.
        hard_state.commit = hard_state.commit.max(applied.index.0);
        let entries = log.entries.iter().cloned().map(entry_from_log).collect();
        let memory = Memory::new(log.start, entries, hard_state, &seed.state.conf);
        return Ok(Recovered { memory, repair: None, durable_term: log.hard_state.term.0 });
    }
    if applied.index <= log.hard_state.commit {
        return Err(damaged(format!(
            "the state has term {} at {}, but the committed log has {log_term:?}",
            applied.term, applied.index
        )));
    }
    Ok(reset_to_state(seed, applied, hard_state))
}

/// Restarts the log at the applied state, after a crash between the switch to a snapshot's rows and the log reset. The
/// term and vote are preserved (Raft §2).
fn reset_to_state(seed: &ReplicaSeed, applied: Start, mut hard_state: pb::HardState) -> Recovered {
    // The snapshot may have brought a newer term, which was to be written together with the log reset. This replica
    // cast no vote in that term.
    if hard_state.term < applied.term.0 {
        hard_state.term = applied.term.0;
        hard_state.vote = 0;
    }
    hard_state.commit = applied.index.0;
    let repair = ReplicaAppend {
        replica: seed.replica,
        reset: Some(applied),
        entries: Vec::new(),
        hard_state: Some(hard_state_to_log(&hard_state)),
        purge: None,
        destroy: false,
    };
    let memory = Memory::new(applied, Vec::new(), hard_state, &seed.state.conf);
    Recovered { memory, repair: Some(repair), durable_term: seed.log.hard_state.term.0 }
}

fn term_at(seed: &ReplicaSeed, index: Index) -> Option<Term> {
    let start = seed.log.start;
    if index == start.index {
        return Some(start.term);
    }
    let offset = index.0.checked_sub(start.index.0 + 1)?;
    seed.log.entries.get(offset as usize).map(|entry| entry.term)
}

/// Returns an empty write for the caller to fill.
pub(super) fn empty_append(replica: ReplicaId) -> ReplicaAppend {
    ReplicaAppend { replica, reset: None, entries: Vec::new(), hard_state: None, purge: None, destroy: false }
}
