//! A node's report on itself and its cluster, for `GET /status` and `GET /readyz`.

use crate::VERSION;
use crate::backup_clock::BackupClock;
use crate::health::{Health, NetworkHealth, Report};
use actors::system::hot::HotEntities;
use cluster::gossip::{Gossip, Liveness};
use cluster::group::Group;
use cluster::member::{Member, RegistrationBlocker};
use cluster::meta::{Meta, Services, planning, replication};
use cluster::runtime::{DiskLevel, GroupHandle, ReplicaCell};
use cluster::skew::SkewStatus;
use cluster::topology::ReplicaStage;
use cluster::transport::Network;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};
use storage::log::Counters;
use storage::state::Engine;
use wire::Format;
use wire::format::Formats;
use wire::ids::{ClusterId, GroupId, NodeId, ReplicaId};

/// A node's report on itself.
pub trait Status: Send + Sync + 'static {
    /// The JSON of `GET /status`: cluster id, version, topology version, nodes, groups.
    fn status(&self) -> serde_json::Value;
    /// Returns `Ok` if the node can answer calls, and otherwise what it is waiting for.
    fn ready(&self) -> Result<(), String>;
    /// Returns `Ok` once the node's voters have caught up with what they missed before it started.
    fn caught_up(&self) -> Result<(), String> {
        Ok(())
    }
    /// Returns the format version that the cluster writes. It decides whether new endpoints can be called.
    fn active_format(&self) -> Format {
        Formats::KNOWN.newest
    }
    /// Returns whether this node's disk is low on space.
    fn is_disk_low(&self) -> bool {
        false
    }
}

/// A node that has been silent for this long counts as dead.
const DEAD_AFTER: Duration = Duration::from_secs(2);
/// After this long without a quorum, the node rejects calls immediately.
const CUT_OFF: Duration = Duration::from_secs(1);
/// A restarted node waits this long for the meta group. After that it reports ready even without the meta group.
const META_WAIT: Duration = Duration::from_secs(10);

pub struct NodeStatus {
    pub cluster: ClusterId,
    pub node: NodeId,
    pub engine: Arc<dyn Engine>,
    pub handles: BTreeMap<GroupId, GroupHandle>,
    pub slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    pub log: Arc<Mutex<Counters>>,
    pub member: Member,
    pub network: Network,
    pub gossip: Arc<OnceLock<Gossip>>,
    pub hot: Arc<HotEntities>,
    pub(crate) backup_clock: BackupClock,
    /// The latest health reports of this node and the others.
    pub(crate) reports: tokio::sync::watch::Sender<Vec<Report>>,
    /// The groups whose voters on this node have not caught up since it started, or `None` until those are known.
    pub(crate) catching_up: tokio::sync::watch::Sender<Option<Vec<GroupId>>>,
}

impl Status for NodeStatus {
    fn is_disk_low(&self) -> bool {
        self.member.room().level() >= DiskLevel::Low
    }

    fn status(&self) -> Value {
        let meta = self.member.meta().borrow().clone();
        let alive = self.alive(&meta);
        let health = self.health();
        let leaders = self.leaders(&meta);
        let (room, full) = (self.member.room(), self.member.room().full_nodes());
        let nodes = meta.nodes.iter().map(|row| {
            let replicas = meta.topology.placed.iter().filter(|placed| placed.node == row.node);
            let replicas = replicas.filter(|placed| meta.may_have_rows(placed.group)).count();
            let led = leaders.iter().filter(|(group, node)| **node == row.node && meta.may_have_rows(**group)).count();
            let ready = if row.node == self.node { Some(self.ready().is_ok()) } else { health.is_ready(row.node) };
            let links: Vec<u64> = health.network.broken_links.keys().filter(|link| link.0 == row.node).map(|link| link.1.0).collect();
            json!({
                "id": row.node.0, "listen": row.listen, "http": row.http,
                "state": state(row.node, &alive, &health.network),
                "ready": ready, "stalled_replicas": health.stalled_groups(row.node).len(), "broken_links": links,
                "disk": if full.contains(&row.node) { "full" } else { "ok" },
                "incarnation": row.incarnation.0, "version": row.version, "zone": row.zone,
                "formats": { "oldest": row.formats.oldest, "newest": row.formats.newest },
                "clock_offset_ms": self.member.clock_offset_ms(row.node), "weight": row.weight, "services": services(&row.services),
                "groups_led": led, "replicas": replicas,
            })
        });
        let nodes: Vec<_> = nodes.collect();
        let engine = self.engine.stats();
        let log = *self.log.lock().unwrap_or_else(PoisonError::into_inner);
        let seen = self.gossip.get().map(Gossip::seen).unwrap_or_default();
        // Gossip may list nodes that this node's metadata lacks, because they are joining or have just joined.
        let heard = seen.into_iter().filter(|seen| seen.health == Liveness::Alive).map(|seen| seen.member.listen);
        let departing = planning::departing(&meta);
        json!({
            "cluster_id": self.cluster.to_string(),
            "version": VERSION,
            "format": meta.active,
            "migration": meta.migration,
            "regrouping": regrouping_progress(&meta),
            "node": self.node.0,
            "topology_version": meta.topology.version,
            "nodes": nodes,
            "heard": heard.collect::<Vec<_>>(),
            "groups": meta.topology.all().map(|group| self.group(&meta, group, &leaders, &departing)).collect::<Vec<_>>(),
            "replication": meta.topology.replication,
            "tolerates_failures": self.tolerates(&meta, &alive, &health),
            "oldest_message": health.oldest_message(),
            "advice": self.advice(&meta, &alive, &health),
            "cut_off": self.member.is_isolated(CUT_OFF),
            "clock": self.member.clock().describe(),
            "time": wire::Rfc3339(self.backup_clock.now_ns()),
            "stopping": self.member.is_stopping(),
            "paused": meta.backups.paused,
            "last_backup": meta.backups.last.as_ref().and_then(|last| Some(json!({ "name": last.name, "age_seconds": self.backup_clock.age(last.taken_ns)?.as_secs() }))),
            "backup_problem": backup::health::problems(&meta.backup_health).first().map(|problem| problem.title),
            "rows": engine.rows,
            "hottest": self.hot.busiest(Instant::now()),
            "disk": json!({ "level": format!("{:?}", room.level()).to_lowercase(), "free_bytes": room.free_bytes() }),
            "log": json!({ "syncs": log.syncs, "entries": log.entries, "bytes": log.bytes }),
        })
    }

    fn caught_up(&self) -> Result<(), String> {
        let groups = self
            .catching_up
            .borrow()
            .clone()
            .ok_or("this node has not compared its replicas with their leaders yet")?;
        // A group that has lost its quorum has no leader to catch up with, and must not keep the node out of service.
        let groups = groups.into_iter().filter(|group| self.member.reaches(*group, META_WAIT));
        let groups: Vec<_> = groups.map(|group| group.0.to_string()).collect();
        if groups.is_empty() {
            Ok(())
        } else {
            Err(format!("this node is catching up in groups {}", groups.join(", ")))
        }
    }

    fn active_format(&self) -> Format {
        self.member.meta().borrow().active
    }

    fn ready(&self) -> Result<(), String> {
        if self.member.is_stopping() {
            return Err("this node is stopping: try another node".into());
        }
        if let SkewStatus::Off(_) = self.member.clock() {
            return Err(self.member.clock().describe().unwrap_or_default());
        }
        let meta = self.member.meta().borrow().clone();
        let is_isolated = meta.nodes.len() > 1 && self.alive(&meta) == [self.node];
        match &*self.member.registered().borrow() {
            Ok(()) => {}
            Err(RegistrationBlocker::For(why)) if is_isolated => {
                return Err(format!(
                    "this node is not registered yet: {why}. No other node answers; if their addresses have changed, \
                     start this one with --join and a new address"
                ));
            }
            Err(RegistrationBlocker::For(_))
                if meta.node(self.node).is_some() && !self.member.reaches(GroupId::META, META_WAIT) => {}
            Err(RegistrationBlocker::For(why)) => return Err(format!("this node is not registered yet: {why}")),
            Err(RegistrationBlocker::Refused(why)) => return Err(format!("this node was refused: {why}")),
            Err(RegistrationBlocker::Removed) => return Err("this node was removed from its cluster".into()),
        }
        if self.member.is_isolated(CUT_OFF) {
            let alive = self.alive(&meta);
            let missing = meta.nodes.iter().filter(|row| !alive.contains(&row.node));
            let missing: Vec<_> = missing.map(|row| format!("{} at {}", row.node, row.listen)).collect();
            if missing.is_empty() {
                let advice = "see this node's log, and restart the node if its data directory is a copy";
                return Err(format!(
                    "no quorum: the other nodes run, but this one has no connection to them; {advice}"
                ));
            }
            return Err(format!(
                "no quorum: no contact with {}; start them, or repair the network",
                missing.join(", ")
            ));
        }
        // An operator who replaces disks one at a time waits for readiness after each. The node must therefore report
        // ready only when it is safe to replace the next disk.
        if let Some(former) = meta.predecessor(self.node) {
            return Err(format!("this node is still taking over the replicas of {former}; see commons moves"));
        }
        let here = |group: &&GroupId| self.slots.get(group).is_some_and(|slot| slot.get().is_some());
        // A group that has lost its quorum, or has removed this replica, must not take the node out of service.
        let expects_leader = |group: GroupId| {
            meta.topology.of(group).any(|placed| placed.node == self.node && placed.stage == ReplicaStage::Active)
                && self.member.reaches(group, CUT_OFF)
        };
        let mut leaderless = self.handles.keys().filter(here).filter(|group| self.handles[group].leader().is_none());
        match leaderless.find(|group| expects_leader(**group)) {
            Some(group) => Err(format!("{group} has no leader yet")),
            None if !self.member.clock().serves() => {
                Err("this node's clock has not been compared with another node's yet".into())
            }
            None => meta.upgrade_pending().map_or(Ok(()), |pending| Err(pending.detail)),
        }
    }
}

/// A node that this node does not hear is dead only if no other node hears it either.
fn state(node: NodeId, alive: &[NodeId], network: &NetworkHealth) -> &'static str {
    if alive.contains(&node) && !network.unreachable.contains(&node) {
        "alive"
    } else if network.running.contains(&node) {
        "unreachable"
    } else {
        "dead"
    }
}

/// Formats the services as `--services` takes them: `all`, or a possibly empty list of names.
fn services(services: &Services) -> Value {
    match services {
        Services::All => json!("all"),
        Services::Only(those) => json!(those),
    }
}

impl NodeStatus {
    pub(crate) fn health(&self) -> Health {
        let meta = self.member.meta().borrow().clone();
        let network = NetworkHealth::of(self.node, &meta, &self.network, self.gossip.get());
        let full = self.member.room().full_nodes().into_iter().collect();
        Health { network, full, reports: self.reports.borrow().clone() }
    }

    /// Returns the nodes that gossip or a connection has recently shown to be alive.
    fn alive(&self, meta: &Meta) -> Vec<NodeId> {
        let seen = self.gossip.get().map(Gossip::seen).unwrap_or_default();
        let gossips = |node| seen.iter().any(|s| s.member.node == node && s.health == Liveness::Alive);
        let linked = |node| self.network.heard(node).is_some_and(|silent| silent < DEAD_AFTER);
        // Direct connections are the best evidence. Gossip is used only for nodes that no connection has reached yet.
        let unlinked = |node| self.network.heard(node).is_none();
        let alive = |node: &NodeId| *node == self.node || linked(*node) || (unlinked(*node) && gossips(*node));
        meta.nodes.iter().map(|row| row.node).filter(alive).collect()
    }

    /// Returns the known group leaders. They come from Raft for groups with a replica on this node, and from gossip for
    /// the other groups.
    fn leaders(&self, meta: &Meta) -> BTreeMap<GroupId, NodeId> {
        let gossiped = self.gossip.get().map(Gossip::leaders).unwrap_or_default();
        let leader = |group: GroupId, handle: &GroupHandle| match handle.leading() {
            Some(_) => Some(self.node),
            None if meta.topology.of(group).any(|placed| placed.node == self.node) => {
                meta.topology.node_of(group, handle.leader()?)
            }
            None => gossiped.get(&group).copied(),
        };
        self.handles.iter().filter_map(|(group, handle)| Some((*group, leader(*group, handle)?))).collect()
    }

    /// Publishes this node's topology version and leaderships through gossip, once that has started.
    pub(crate) fn announce(&self) {
        let Some(gossip) = self.gossip.get() else { return };
        let meta = self.member.meta().borrow().clone();
        gossip.set_topology_version(meta.version());
        let led = self.handles.iter().filter(|(_, handle)| handle.leading().is_some());
        gossip.set_led_groups(led.map(|(group, _)| *group));
    }

    fn group(
        &self,
        meta: &Meta,
        group: GroupId,
        leaders: &BTreeMap<GroupId, NodeId>,
        departing: &BTreeSet<ReplicaId>,
    ) -> Value {
        let state = self.slots.get(&group).and_then(|slot| slot.get()).map(|store| store.state());
        let conf = state.as_ref().and_then(|state| cluster::runtime::members(state).ok()).map(|(_, conf)| conf);
        let ids = |replicas: &[ReplicaId]| replicas.iter().map(|replica| replica.0).collect::<Vec<_>>();
        let placed = meta.topology.of(group).filter(|placed| !departing.contains(&placed.replica));
        json!({
            "id": group.0,
            "serves": meta.layout().contains(group),
            "leader": leaders.get(&group).map(|node| node.0),
            // This is set only for groups that this node leads. No other node may report the same term.
            "leads_in_term": self.handles.get(&group).and_then(|handle| handle.leading()).map(|term| term.0),
            "nodes": placed.map(|placed| placed.node.0).collect::<Vec<_>>(),
            "voters": conf.as_ref().map(|conf| ids(&conf.voters)),
            "learners": conf.as_ref().map(|conf| ids(&conf.learners)),
            "applied": state.map(|state| state.applied.0),
        })
    }

    /// Returns how many more nodes may fail, which is determined by the group with the fewest spare voters.
    pub(crate) fn tolerated_failures(&self, health: &Health) -> usize {
        let meta = self.member.meta().borrow().clone();
        self.tolerates(&meta, &self.alive(&meta), health)
    }

    fn tolerates(&self, meta: &Meta, alive: &[NodeId], health: &Health) -> usize {
        let conf_of = |group| Some(cluster::runtime::members(&self.slots.get(&group)?.get()?.state()).ok()?.1);
        replication::tolerated_failures(meta, conf_of, |group, node| {
            alive.contains(&node) && health.replicates(group, node)
        })
    }

    /// Describes the problems of the network and of the nodes, one on each line.
    fn advice(&self, meta: &Meta, alive: &[NodeId], health: &Health) -> Option<String> {
        let mut lines: Vec<String> =
            health.network_faults().into_iter().chain(health.symptoms()).map(|(what, _)| what).collect();
        lines.extend(
            (health.lost_writes() > 0)
                .then(|| "the cluster has lost writes that are in its backups, or shares them with a clone".into()),
        );
        lines.extend(meta.upgrade_pending().map(|pending| pending.detail));
        lines.extend(health.has_archive_gap().then(|| "the log archive has a gap".into()));
        if !lines.is_empty() {
            lines.push("commons doctor says what to do".into());
        }
        lines.extend(self.advice_on_nodes(meta, alive, health));
        (!lines.is_empty()).then(|| lines.join("\n"))
    }

    fn advice_on_nodes(&self, meta: &Meta, alive: &[NodeId], health: &Health) -> Option<String> {
        let dead = meta.nodes.iter().filter(|row| state(row.node, alive, &health.network) == "dead");
        let dead: Vec<_> = dead.map(|row| row.node.to_string()).collect();
        let (are, them) = if dead.len() == 1 { ("is", "it") } else { ("are", "them") };
        let full = self.member.room().full_nodes();
        if !full.is_empty() {
            let full: Vec<_> = full.iter().map(|node| node.to_string()).collect();
            return Some(format!(
                "the disk of {} is full: delete data, enlarge the disk, or add a node",
                full.join(" and ")
            ));
        }
        match (meta.nodes.len(), dead.is_empty(), self.tolerates(meta, alive, health)) {
            (1 | 2, true, _) => Some("tolerates 0 failures; add one node with --join".into()),
            (_, false, 0) => Some(format!("tolerates 0 failures: {} {are} down; start {them}", dead.join(", "))),
            (_, false, _) => Some(format!("{} {are} down", dead.join(", "))),
            _ => None,
        }
    }
}

/// A regrouping, as `GET /status` shows it.
#[derive(Serialize)]
pub struct RegroupingProgress {
    /// The number of groups before and after it.
    pub from: u16,
    pub to: u16,
    pub percent: u8,
    pub waits_for: String,
    /// What an operator can do about that. It is empty if the wait ends by itself.
    pub remedy: String,
}

pub fn regrouping_progress(meta: &Meta) -> Option<RegroupingProgress> {
    let ((old, new), regrouping) = (meta.layouts.as_ref()?.moving()?, meta.regrouping()?);
    let (waits_for, remedy) = regrouping.waits_for.clone().map(|wait| (wait.what, wait.remedy)).unwrap_or_default();
    Some(RegroupingProgress { from: old.count(), to: new.count(), percent: regrouping.percent, waits_for, remedy })
}
