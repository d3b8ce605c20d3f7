//! Reads the times that the groups on this node have recorded. The node's clock is never behind them (P13).

use super::grace::{LAG, STEP};
use super::lead::HEARTBEAT;
use cluster::runtime::{ReplicaCell, marks_in};
use std::collections::BTreeSet;
use std::sync::Arc;
use storage::replica::{Error, ReplicaStore};
use wire::ids::Index;

/// A lead or a lag is recorded every second. One that has not been recorded for this long has ended.
const RECORD_AGE_MAX_NS: i64 = 5_000_000_000;

/// Whether a group whose rows are those of the time `at_ns` had a lead or a lag then.
pub fn differed_from_wall_clock(store: &ReplicaStore, at_ns: i64) -> Result<bool, Error> {
    let mut recent = store.view(marks_in)?.into_iter().filter(|(_, mark)| at_ns - mark.now_ns < RECORD_AGE_MAX_NS);
    Ok(recent.any(|(writer, _)| writer == HEARTBEAT || writer == LAG))
}

/// The latest times that the applied log entries of this node's replicas carry.
pub(crate) struct RecordedTimes {
    /// Each data group, with the applied index at which it was last read.
    replicas: Vec<(Arc<ReplicaCell>, Option<Index>)>,
    services: BTreeSet<&'static str>,
    /// The time of the latest log entry, whether a service, a heartbeat or a step wrote it.
    pub(super) latest_ns: i64,
    /// The time of the latest heartbeat.
    pub(super) heartbeat_ns: i64,
}

impl RecordedTimes {
    pub(crate) fn new(replicas: Vec<Arc<ReplicaCell>>, services: BTreeSet<&'static str>) -> RecordedTimes {
        let replicas = replicas.into_iter().map(|replica| (replica, None)).collect();
        RecordedTimes { replicas, services, latest_ns: 0, heartbeat_ns: 0 }
    }

    /// Reads the replicas that have changed. If one replica cannot be read, the others are still read.
    pub(super) fn update(&mut self) -> Result<(), Error> {
        let mut result = Ok(());
        for (replica, read_at) in &mut self.replicas {
            let Some(store) = replica.get().filter(|store| Some(store.state().applied) != *read_at) else { continue };
            *read_at = Some(store.state().applied);
            let marks = match store.view(marks_in) {
                Ok(marks) => marks,
                // The replica was removed from its group after this node opened it.
                Err(Error::Gone(_)) => continue,
                Err(error) => {
                    result = Err(error);
                    continue;
                }
            };
            for (writer, mark) in marks {
                if writer == HEARTBEAT {
                    self.heartbeat_ns = self.heartbeat_ns.max(mark.now_ns);
                }
                if writer == HEARTBEAT || writer == STEP || self.services.contains(writer.as_str()) {
                    self.latest_ns = self.latest_ns.max(mark.now_ns);
                }
            }
        }
        result
    }
}
