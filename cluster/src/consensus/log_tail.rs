//! Reads the part of a replica's log that is not applied to its rows yet. Recovery after the loss of a quorum needs it,
//! because the replica then continues without the rest of its group.

use super::convert::entry_from_log;
use super::replica::Replica;
use super::restart::recover;
use super::seed::{Conf, Damage, ReplicaSeed};
use super::settings::Settings;
use std::time::Duration;
use storage::log::{Entry, EntryKind};

/// The part of a replica's log that comes after its applied state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogTail {
    /// The unapplied entries, whether committed or not.
    pub entries: Vec<Entry>,
    /// The memberships that may be in force. There are several if it is unknown whether a change was committed.
    pub memberships: Vec<Conf>,
}

/// Returns the unapplied tail of the log, after the same checks and repair as when a replica opens.
pub fn unapplied_tail(seed: &ReplicaSeed) -> Result<LogTail, Damage> {
    let mut tail = LogTail { entries: Vec::new(), memberships: vec![seed.state.conf.clone()] };
    if recover(seed)?.repair.is_some() {
        return Ok(tail);
    }
    let entries = seed.log.entries.iter().filter(|entry| entry.index > seed.state.applied);
    tail.entries = entries.cloned().collect();
    // This replica is never run. It only computes the membership after each change.
    let mut replica = Replica::open(seed, Duration::ZERO, &Settings::default())?;
    for entry in tail.entries.iter().filter(|entry| entry.kind != EntryKind::Normal) {
        let conf = replica.changed(&entry_from_log(entry.clone())).map_err(|why| Damage {
            group: seed.group,
            replica: seed.replica,
            what: format!("the change of membership at {} cannot be applied: {why}", entry.index),
        })?;
        if entry.index <= seed.log.hard_state.commit {
            tail.memberships.clear();
        }
        tail.memberships.push(conf);
    }
    Ok(tail)
}
