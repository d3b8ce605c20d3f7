//! How long a node's fsyncs take, and how long those of its peers take. A disk is slow only in comparison, because
//! moving a leadership to a disk that is just as slow gains nothing.

use crate::topology::Topology;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use wire::ids::NodeId;

/// The durations of the fsyncs of a node's log. A field is `None` until it has been measured. Nodes exchange this as
/// JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FsyncTimes {
    /// The last fsync, or the one in progress if that has already taken longer.
    pub latest_ms: Option<u64>,
    /// The highest average of the last few periods.
    pub average_ms: Option<u64>,
}

impl FsyncTimes {
    /// Returns the times with which `me` compares its own: each group of `me` has another replica that is at least this
    /// fast. The nodes of one busy group are thus compared with each other, and not with idle nodes.
    fn baseline(me: NodeId, topology: &Topology, nodes: &BTreeMap<NodeId, FsyncTimes>) -> FsyncTimes {
        let of = |field: fn(&FsyncTimes) -> Option<u64>| {
            let fastest_peer = |group| {
                let peers = topology.of(group).filter(|placed| placed.node != me);
                peers.filter_map(|placed| field(nodes.get(&placed.node)?)).min()
            };
            let local = topology.placed.iter().filter(|placed| placed.node == me);
            local.filter_map(|placed| fastest_peer(placed.group)).max()
        };
        FsyncTimes { latest_ms: of(|times| times.latest_ms), average_ms: of(|times| times.average_ms) }
    }
}

/// Carries this node's times out of the ready loop, and those of its peers into it. Clones share the state.
#[derive(Clone, Debug, Default)]
pub struct DiskSpeed(Arc<Mutex<Speeds>>);

#[derive(Debug, Default)]
struct Speeds {
    own: FsyncTimes,
    baseline: FsyncTimes,
}

impl DiskSpeed {
    /// Returns this node's times.
    pub fn own(&self) -> FsyncTimes {
        self.lock().own
    }

    /// Records the times of the nodes that answer at present.
    pub fn compare(&self, me: NodeId, topology: &Topology, nodes: &BTreeMap<NodeId, FsyncTimes>) {
        let baseline = FsyncTimes::baseline(me, topology, nodes);
        self.lock().baseline = baseline;
    }

    /// Publishes this node's times, and returns those with which they are compared.
    pub(super) fn exchange(&self, own: FsyncTimes) -> FsyncTimes {
        let mut speeds = self.lock();
        speeds.own = own;
        speeds.baseline
    }

    fn lock(&self) -> MutexGuard<'_, Speeds> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::ids::GroupId;

    #[test]
    fn the_baseline_is_the_fastest_peer_of_the_slowest_group() {
        // Node 1 shares one group with nodes 2 and 3, and another with nodes 4 and 5.
        let mut topology = Topology::founded(NodeId(1), 2);
        for (group, node) in [(1, 2), (1, 3), (2, 4), (2, 5)] {
            topology.place(GroupId(group), NodeId(node));
        }
        for (case, averages, expected) in [
            ("all peers are fast", [Some(2), Some(3), Some(4), Some(5)], Some(4)),
            ("one peer is slow too", [Some(300), Some(3), Some(2), Some(2)], Some(3)),
            ("one group is busy", [Some(200), Some(250), Some(1), Some(1)], Some(200)),
            ("some peers run an older release", [None, Some(7), None, None], Some(7)),
            ("no peer has measured anything", [None; 4], None),
        ] {
            let times = |average_ms| FsyncTimes { average_ms, latest_ms: None };
            let nodes = (1..).map(NodeId).zip([Some(0)].into_iter().chain(averages).map(times)).collect();
            assert_eq!(FsyncTimes::baseline(NodeId(1), &topology, &nodes), times(expected), "{case}");
        }
    }
}
