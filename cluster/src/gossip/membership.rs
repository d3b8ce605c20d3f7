//! [`Membership`] is the interface through which the rest of a node uses gossip. [`Scripted`] implements it for
//! simulations.

use super::member::{Liveness, Member, MemberStatus};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::sync::watch;
use wire::ids::NodeId;

/// Reports which nodes appear to be alive. These hints may trigger a proposal, but never change ownership themselves.
pub trait Membership: Send + Sync {
    /// Returns this node and all nodes seen alive since it started, in order of id.
    fn seen(&self) -> Vec<MemberStatus>;
    /// Watches the list of [`Membership::seen`] for changes. Each `since` is measured at the time of the change.
    fn watch(&self) -> watch::Receiver<Vec<MemberStatus>>;
    /// Announces this node's topology version to the other nodes.
    fn set_topology_version(&self, version: u64);
}

/// A [`Membership`] whose state a simulation sets. Clones share the state.
#[derive(Clone, Debug)]
pub struct Scripted(Arc<Mutex<Script>>);

#[derive(Debug)]
struct Script {
    me: NodeId,
    seen: BTreeMap<NodeId, MemberStatus>,
    published: watch::Sender<Vec<MemberStatus>>,
}

impl Scripted {
    /// Starts with only `me` alive.
    pub fn new(me: Member) -> Scripted {
        let script = Script { me: me.node, seen: BTreeMap::new(), published: watch::Sender::new(Vec::new()) };
        let scripted = Scripted(Arc::new(Mutex::new(script)));
        scripted.alive(me);
        scripted
    }

    /// Marks the member alive, unless a later incarnation of the node has been seen.
    pub fn alive(&self, member: Member) {
        self.change(|seen| {
            let before = seen.get(&member.node);
            if before.is_some_and(|before| before.member.incarnation > member.incarnation) {
                return;
            }
            let lives_on = before.filter(|before| before.health == Liveness::Alive && before.member == member);
            let (since, topology_version) =
                lives_on.map_or((Duration::ZERO, 0), |before| (before.since, before.topology_version));
            seen.insert(member.node, MemberStatus { member, health: Liveness::Alive, since, topology_version });
        });
    }

    /// Marks the node as dead, if it is known.
    pub fn dead(&self, node: NodeId) {
        self.change(|seen| {
            if let Some(seen) = seen.get_mut(&node).filter(|seen| seen.health == Liveness::Alive) {
                (seen.health, seen.since) = (Liveness::Dead, Duration::ZERO);
            }
        });
    }

    /// Removes the node from the list of known nodes.
    pub fn forget(&self, node: NodeId) {
        self.change(|seen| {
            seen.remove(&node);
        });
    }

    /// Sets the topology version that the node announces.
    pub fn topology(&self, node: NodeId, version: u64) {
        self.change(|seen| {
            if let Some(seen) = seen.get_mut(&node) {
                seen.topology_version = version;
            }
        });
    }

    /// Advances the time.
    pub fn pass(&self, time: Duration) {
        self.script().seen.values_mut().for_each(|seen| seen.since += time);
    }

    fn change(&self, change: impl FnOnce(&mut BTreeMap<NodeId, MemberStatus>)) {
        let mut script = self.script();
        change(&mut script.seen);
        let seen: Vec<MemberStatus> = script.seen.values().cloned().collect();
        script.published.send_if_modified(|published| {
            let changed = published.len() != seen.len()
                || !published.iter().zip(&seen).all(|(published, seen)| published.same(seen));
            if changed {
                *published = seen;
            }
            changed
        });
    }

    fn script(&self) -> MutexGuard<'_, Script> {
        self.0.lock().expect("no thread panics while it holds this lock")
    }
}

impl Membership for Scripted {
    fn seen(&self) -> Vec<MemberStatus> {
        self.script().seen.values().cloned().collect()
    }

    fn watch(&self) -> watch::Receiver<Vec<MemberStatus>> {
        self.script().published.subscribe()
    }

    fn set_topology_version(&self, version: u64) {
        let me = self.script().me;
        self.topology(me, version);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::ids::Incarnation;

    fn member(node: u64, incarnation: u64) -> Member {
        Member {
            node: NodeId(node),
            incarnation: Incarnation(incarnation),
            listen: format!("host{node}:7070"),
            http: String::new(),
            version: String::new(),
            zone: String::new(),
        }
    }

    #[test]
    fn scripted_changes_are_visible_to_watchers() {
        let scripted = Scripted::new(member(1, 1));
        let mut watch = scripted.watch();
        watch.mark_unchanged();
        scripted.alive(member(2, 3));
        scripted.pass(Duration::from_secs(4));
        assert!(watch.has_changed().unwrap());
        assert_eq!(watch.borrow_and_update().len(), 2);
        assert_eq!(scripted.seen()[1].since, Duration::from_secs(4));

        scripted.dead(NodeId(2));
        assert_eq!((scripted.seen()[1].health, scripted.seen()[1].since), (Liveness::Dead, Duration::ZERO));
        scripted.alive(member(2, 2));
        assert_eq!(scripted.seen()[1].health, Liveness::Dead, "an older incarnation must be ignored");
        scripted.alive(member(2, 4));
        assert_eq!(scripted.seen()[1].health, Liveness::Alive);
        scripted.forget(NodeId(2));
        assert_eq!(scripted.seen().len(), 1);
    }

    #[test]
    fn an_update_without_a_change_does_not_wake_watchers() {
        let scripted = Scripted::new(member(1, 1));
        scripted.alive(member(2, 1));
        let mut watch = scripted.watch();
        watch.mark_unchanged();
        scripted.alive(member(2, 1));
        scripted.dead(NodeId(9));
        scripted.topology(NodeId(2), 0);
        scripted.pass(Duration::from_secs(1));
        assert!(!watch.has_changed().unwrap());
        scripted.set_topology_version(5);
        assert!(watch.has_changed().unwrap());
        assert_eq!(scripted.seen()[0].topology_version, 5);
    }
}
