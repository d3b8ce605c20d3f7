//! The measured health of the cluster. The doctor, the status, the metrics and the console all show this one assessment.
//!
//! It has two sources, and neither needs a quorum: the transport's reports on links, and the [`Report`] in which each
//! node describes itself and the groups that it leads. `telemetry::health` makes and exchanges the latter.

pub mod catching_up;
pub mod disks;
pub mod name_servers;
mod network;
pub mod progress;
mod work;

pub use network::NetworkHealth;
pub use work::Work;

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use wire::ids::{GroupId, NodeId};

/// What an operator should do about a broken link.
pub const LINK_REMEDY: &str =
    "check the firewalls, routes and MTU between the nodes, for TCP and UDP on the port of --listen";
/// A node may be unready for this long while it starts or leaders are elected.
const UNREADY_SECONDS_MAX: u64 = 10;

/// What one node has measured. It is sent as JSON.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    pub node: NodeId,
    /// Why the node is not ready.
    pub unready: Option<String>,
    pub unready_seconds: u64,
    pub stalled: Vec<Stalled>,
    /// The voters that are not caught up, by group and node. Those on nodes that are down are included, so that they do
    /// not pass for healthy when they return.
    pub behind: Vec<(GroupId, NodeId)>,
    pub oldest_message: Option<OldestMessage>,
    pub silent_name_servers: Vec<String>,
    /// The losses of archived writes that the operator has not accepted. Only the node that archives counts them.
    pub lost_writes: u64,
    pub has_archive_gap: bool,
    pub work: Work,
    pub disk: disks::DiskReport,
}

/// A voter that has stopped storing or applying its group's log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Stalled {
    pub group: GroupId,
    pub node: NodeId,
    pub seconds: u64,
}

/// The message that has waited longest in the groups that a node leads.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OldestMessage {
    /// The service and group that should receive it.
    pub service: String,
    pub group: GroupId,
    pub seconds: u64,
    /// Whether it has stayed the oldest for some time. Age alone proves nothing after a restart or a restore.
    pub is_stuck: bool,
}

/// What is wrong, and how to fix it.
pub type Problem = (String, &'static str);

/// Everything that one node knows about the cluster's health.
#[derive(Default)]
pub struct Health {
    pub network: NetworkHealth,
    /// The latest reports of the nodes that answer.
    pub reports: Vec<Report>,
    /// The nodes whose disks are full.
    pub full: BTreeSet<NodeId>,
}

impl Health {
    /// Whether a voter on a running node counts as redundancy. One behind a broken link does not, because it replicates
    /// nothing or depends on its relay.
    pub fn replicates(&self, group: GroupId, node: NodeId) -> bool {
        !self.full.contains(&node)
            && self.network.broken_links.keys().all(|link| link.1 != node)
            && !self.stalled_on(node).any(|stalled| stalled.group == group)
            && !self.groups_behind(node).any(|behind| behind == group)
    }

    /// Returns the groups in which the node's voter is not caught up. A group may be listed twice.
    fn groups_behind(&self, node: NodeId) -> impl Iterator<Item = GroupId> {
        let all = self.reports.iter().flat_map(|report| &report.behind);
        all.filter(move |(_, on)| *on == node).map(|(group, _)| *group)
    }

    /// Whether any running node has a voter that is not caught up.
    pub fn is_catching_up(&self) -> bool {
        self.network.running.iter().any(|node| self.groups_behind(*node).next().is_some())
    }

    /// Returns the groups in which the node's replica makes no progress.
    pub fn stalled_groups(&self, node: NodeId) -> BTreeSet<GroupId> {
        self.stalled_on(node).map(|stalled| stalled.group).collect()
    }

    fn stalled_on(&self, node: NodeId) -> impl Iterator<Item = &Stalled> {
        self.reports.iter().flat_map(|report| &report.stalled).filter(move |stalled| stalled.node == node)
    }

    /// Returns `None` for a node that has not answered.
    pub fn is_ready(&self, node: NodeId) -> Option<bool> {
        self.reports.iter().find(|report| report.node == node).map(|report| report.unready.is_none())
    }

    /// Returns the oldest message, and prefers one that is stuck.
    pub fn oldest_message(&self) -> Option<&OldestMessage> {
        let messages = self.reports.iter().filter_map(|report| report.oldest_message.as_ref());
        messages.max_by_key(|message| (message.is_stuck, message.seconds))
    }

    pub fn lost_writes(&self) -> u64 {
        self.reports.iter().map(|report| report.lost_writes).max().unwrap_or(0)
    }

    pub fn has_archive_gap(&self) -> bool {
        self.reports.iter().any(|report| report.has_archive_gap)
    }

    /// Returns the failed and waiting work of users' code, in all groups.
    pub(crate) fn work(&self) -> Work {
        self.reports.iter().map(|report| &report.work).fold(Work::default(), Work::merge)
    }

    /// Returns the faults of the network, which are the likely causes of any [`Health::symptoms`].
    pub fn network_faults(&self) -> Vec<Problem> {
        let links = self.network.broken_links.values().map(|what| (what.clone(), LINK_REMEDY));
        let names = self.network.dns_faults.iter().map(|(node, faults)| {
            let reports = self.reports.iter().filter(|report| report.node == *node);
            let servers = reports.flat_map(|report| &report.silent_name_servers);
            let servers = servers.map(|server| format!("the name server {server} is slow or does not answer"));
            let what = servers.chain(faults.iter().cloned()).collect::<Vec<_>>().join("; ");
            (format!("on {node}, {what}"), "check the names, and the name servers in /etc/resolv.conf on that node")
        });
        links.chain(names).collect()
    }

    /// Returns the nodes that stay unready, the snapshots that do not fit, the replicas that are stalled or behind,
    /// and the oldest stuck message.
    pub fn symptoms(&self) -> Vec<Problem> {
        let unready = self.reports.iter().filter(|report| report.unready_seconds >= UNREADY_SECONDS_MAX);
        let unready = unready.filter_map(|Report { node, unready, unready_seconds, .. }| {
            let what = format!("{node} has not been ready for {unready_seconds} s, and says: {}", unready.as_ref()?);
            Some((what, "send calls to the other nodes until that is resolved"))
        });
        let longest = |node: &NodeId| Some((*node, self.stalled_on(*node).map(|stalled| stalled.seconds).max()?));
        let stalled = self.network.running.iter().filter_map(longest).map(|(node, seconds)| {
            let groups: Vec<String> = self.stalled_groups(node).iter().map(|group| group.0.to_string()).collect();
            let what = format!("replicas on {node} have not advanced for {seconds} s, in groups {}", groups.join(", "));
            (what, "check that node's disk, links and log; a replica that is receiving a snapshot only needs time")
        });
        let behind = self.network.running.difference(&self.network.unreachable).filter_map(|node| {
            let (groups, stalled): (BTreeSet<_>, _) = (self.groups_behind(*node).collect(), self.stalled_groups(*node));
            let groups: Vec<String> = groups.difference(&stalled).map(|group| group.0.to_string()).collect();
            let what = format!("{node} has not caught up in groups {}", groups.join(", "));
            let remedy = "wait before you stop another node; if this persists, check that node's disk and links";
            (!groups.is_empty()).then_some((what, remedy))
        });
        let message = self.oldest_message().filter(|message| message.is_stuck).map(|message| {
            let OldestMessage { service, group, seconds, .. } = message;
            let what = format!("a message to {service} in group {} has waited for {seconds} s", group.0);
            (what, "that group needs a leader with free disk space and a current binary; commons outbox lists the messages")
        });
        let shortages = self.reports.iter().filter_map(|report| report.disk.problem(report.node));
        unready.chain(shortages).chain(stalled).chain(behind).chain(message).collect()
    }
}
