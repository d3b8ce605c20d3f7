//! The part of the health reports that concerns the nodes' disks, and what a node does about it.

use super::{Problem, Report};
use cluster::member::Member;
use cluster::meta::controller::Shortage;
use cluster::runtime::FsyncTimes;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use wire::ids::NodeId;

const SHORTAGE_REMEDY: &str = "enlarge that disk, free space on it, or add a node. An outdated copy is deleted to make \
                               room only while at least two others exist and all of them are healthy";

/// What a node has measured about its disk.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DiskReport {
    pub fsyncs: FsyncTimes,
    pub shortages: Vec<Shortage>,
}

impl DiskReport {
    pub fn of(member: &Member) -> DiskReport {
        DiskReport { fsyncs: member.disk_speed().own(), shortages: member.shortages() }
    }

    /// Describes the groups that cannot be copied to `node`, which made this report.
    pub(super) fn problem(&self, node: NodeId) -> Option<Problem> {
        let room_mib = self.shortages.iter().map(|shortage| shortage.room_bytes >> 20).max()?;
        let groups: Vec<String> = self.shortages.iter().map(|shortage| shortage.group.0.to_string()).collect();
        let groups = groups.join(" or ");
        let what = format!("the disk of {node} has no room for a copy of group {groups}: it can spare {room_mib} MiB");
        Some((what, SHORTAGE_REMEDY))
    }
}

/// After each round of reports, compares this node's disk with the others, and makes room for snapshots that do not fit.
pub async fn follow(me: NodeId, member: &Member, mut rounds: watch::Receiver<Vec<Report>>) {
    while rounds.changed().await.is_ok() {
        let (reports, meta) = (rounds.borrow_and_update().clone(), member.meta().borrow().clone());
        let times = reports.iter().map(|report| (report.node, report.disk.fsyncs)).collect();
        member.disk_speed().compare(me, &meta.topology, &times);
        let shortages: Vec<Shortage> = reports.into_iter().flat_map(|report| report.disk.shortages).collect();
        member.relieve(&shortages).await;
    }
}
