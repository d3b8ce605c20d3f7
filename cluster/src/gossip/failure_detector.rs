//! The failure detector. It decides which nodes are alive from the heartbeats that chitchat carries.
//!
//! chitchat's own detector divides a silence by the mean interval between heartbeats, so its threshold changes with the
//! number of nodes. It also counts time in which this process was paused as silence of the others. Here a node is dead
//! after a fixed silence, which is counted only while this node's own polls are on time. After a late poll, every node
//! gets at least half of that time again.
//!
//! The detector is pure. [`FailureDetector::poll`] is given the time since the previous poll, so tests need no clock.

use super::Tuning;
use super::member::{Liveness, Member, MemberStatus};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;
use wire::ids::{Incarnation, NodeId};

/// Identifies one process of a node. Processes that run on copies of one data directory differ in their addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InstanceId {
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// The process's gossip address.
    pub address: SocketAddr,
}

/// What chitchat currently knows about one process.
#[derive(Clone, Debug)]
pub struct Observation {
    pub id: InstanceId,
    pub heartbeat: u64,
    pub member: Member,
    pub topology_version: u64,
}

/// Another running process that has this node's id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DuplicateNode {
    pub incarnation: Incarnation,
    pub address: SocketAddr,
    pub listen: String,
}

#[derive(Debug)]
struct Instance {
    member: Member,
    topology_version: u64,
    heartbeat: u64,
    /// When the heartbeat counter last increased.
    last_heartbeat_at: Duration,
    /// Whether the heartbeat counter increased twice in a short time. A single increase may be stale information
    /// relayed by a third node.
    rose_twice: bool,
    /// Whether the instance has ever been seen alive. Only such instances are reported.
    met: bool,
    health: Liveness,
    since: Duration,
    /// Whether the instance has announced its shutdown.
    left: bool,
    /// Whether the instance is still in chitchat's state.
    known: bool,
}

#[derive(Debug)]
pub struct FailureDetector {
    me: InstanceId,
    tuning: Tuning,
    /// How long this node has been running, not counting pauses. A late poll advances it by only one tick.
    awake: Duration,
    instances: BTreeMap<InstanceId, Instance>,
    longest_silence: Duration,
}

impl FailureDetector {
    pub fn new(me: InstanceId, tuning: Tuning) -> FailureDetector {
        FailureDetector {
            me,
            tuning,
            awake: Duration::ZERO,
            instances: BTreeMap::new(),
            longest_silence: Duration::ZERO,
        }
    }

    /// Updates the liveness of each instance from chitchat's state. `after` is the time since the previous poll.
    /// Returns whether this poll was late.
    pub fn poll(&mut self, after: Duration, observation: impl IntoIterator<Item = Observation>) -> bool {
        let late = after > self.tuning.late;
        self.awake += if late { self.tuning.tick } else { after };
        for instance in self.instances.values_mut() {
            instance.known = false;
            if late {
                instance.last_heartbeat_at =
                    instance.last_heartbeat_at.max(self.awake.saturating_sub(self.tuning.suspect / 2));
            }
        }
        for observation in observation {
            self.observe(observation);
        }
        self.update_liveness();
        self.forget();
        late
    }

    fn observe(&mut self, observation: Observation) {
        let (awake, suspect) = (self.awake, self.tuning.suspect);
        let instance = self.instances.entry(observation.id).or_insert_with(|| Instance {
            member: observation.member.clone(),
            topology_version: observation.topology_version,
            heartbeat: observation.heartbeat,
            last_heartbeat_at: awake,
            rose_twice: true,
            met: false,
            health: Liveness::Dead,
            since: awake,
            left: false,
            known: true,
        });
        instance.known = true;
        instance.member = observation.member;
        instance.topology_version = observation.topology_version;
        if observation.heartbeat <= instance.heartbeat {
            return;
        }
        instance.heartbeat = observation.heartbeat;
        let silence = awake - instance.last_heartbeat_at;
        if instance.health == Liveness::Alive {
            self.longest_silence = self.longest_silence.max(silence);
        }
        instance.rose_twice = instance.rose_twice && silence <= suspect || instance.health == Liveness::Alive;
        instance.last_heartbeat_at = awake;
        if instance.rose_twice && !instance.left && instance.health == Liveness::Dead {
            (instance.health, instance.since, instance.met) = (Liveness::Alive, awake, true);
        }
        instance.rose_twice = true;
    }

    fn update_liveness(&mut self) {
        for instance in self.instances.values_mut() {
            let silent = self.awake - instance.last_heartbeat_at > self.tuning.suspect;
            if instance.health == Liveness::Alive && (silent || instance.left) {
                (instance.health, instance.since) = (Liveness::Dead, self.awake);
            }
            if silent {
                instance.rose_twice = false;
            }
        }
    }

    /// Drops dead instances after the retention time. An instance that was replaced by a newer one, or was never seen
    /// alive, is dropped as soon as chitchat drops it.
    fn forget(&mut self) {
        let latest = self.latest();
        let (awake, forget) = (self.awake, self.tuning.forget);
        self.instances.retain(|id, instance| {
            let latest = latest.get(&id.node) == Some(id);
            match instance.health {
                Liveness::Alive => true,
                Liveness::Dead if instance.met && latest => awake - instance.since <= forget,
                Liveness::Dead => instance.known,
            }
        });
    }

    /// Picks the instance that represents each node: the highest incarnation that was seen alive. If several instances
    /// have that incarnation, a live one is preferred.
    fn latest(&self) -> BTreeMap<NodeId, InstanceId> {
        let mut latest: BTreeMap<NodeId, (InstanceId, Liveness)> = BTreeMap::new();
        for (id, instance) in self.instances.iter().filter(|(_, instance)| instance.met) {
            let better = latest.get(&id.node).is_none_or(|(best, health)| {
                id.incarnation > best.incarnation || id.incarnation == best.incarnation && instance.health < *health
            });
            if better {
                latest.insert(id.node, (*id, instance.health));
            }
        }
        latest.into_iter().map(|(node, (id, _))| (node, id)).collect()
    }

    /// Records an announced shutdown. The instance is dead from the next poll on, even if old heartbeats still arrive.
    pub fn left(&mut self, node: NodeId, incarnation: Incarnation) {
        for (id, instance) in &mut self.instances {
            instance.left |= id.node == node && id.incarnation <= incarnation;
        }
    }

    /// Returns the status of each other node, in order of id.
    pub fn others(&self) -> Vec<MemberStatus> {
        let latest = self.latest();
        let others = latest.values().filter(|id| id.node != self.me.node);
        others
            .map(|id| {
                let instance = &self.instances[id];
                MemberStatus {
                    member: instance.member.clone(),
                    health: instance.health,
                    since: self.awake - instance.since,
                    topology_version: instance.topology_version,
                }
            })
            .collect()
    }

    /// Returns another live process that has our node id and the same or a later incarnation.
    pub fn duplicate(&self) -> Option<DuplicateNode> {
        let duplicate = |id: &InstanceId, instance: &Instance| {
            id.node == self.me.node
                && *id != self.me
                && id.incarnation >= self.me.incarnation
                && instance.health == Liveness::Alive
        };
        let (id, instance) = self.instances.iter().rfind(|(id, instance)| duplicate(id, instance))?;
        Some(DuplicateNode { incarnation: id.incarnation, address: id.address, listen: instance.member.listen.clone() })
    }

    /// Returns the gossip addresses of the nodes with this liveness, except this node's own address.
    pub fn addresses(&self, health: Liveness) -> Vec<SocketAddr> {
        let wanted = self.latest().into_values().filter(|id| self.instances[id].health == health);
        wanted.map(|id| id.address).filter(|address| *address != self.me.address).collect()
    }

    #[cfg(test)]
    pub fn instances(&self) -> usize {
        self.instances.len()
    }

    pub fn awake(&self) -> Duration {
        self.awake
    }

    pub fn longest_silence(&self) -> Duration {
        self.longest_silence
    }
}
