//! The state of the model, and what the production code sees of it.

use cluster::consensus::{Conf, GroupView, PeerState, PeerView, Role};
use cluster::meta::eviction::{Holding, Survey};
use cluster::meta::reconciler::has_dropped;
use cluster::meta::request::{GroupReport, Report};
use cluster::meta::{DataKey, Meta, NodeRow, Services, controller};
use cluster::topology::Topology;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;
use wire::Formats;
use wire::ids::{GroupId, Incarnation, Index, NodeId, ReplicaId, Term};

pub const GROUP: GroupId = GroupId::META;

/// A deliberate bug in how the model calls the production code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// Every unwanted replica is retired at once, so a group can be left with none that may remove the others.
    RetireAllAtOnce,
    /// The controller does not know whose rows are wrong, so such a replica can become the only copy.
    ForgetWrongRows,
    /// A forced removal overlooks a change of the members that a survivor has accepted but not seen committed.
    OverlookPendingChange,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Replica {
    pub id: ReplicaId,
    /// The term and index of its last entry. Both are 0 until it has rows.
    pub last: (Term, Index),
    pub conf: Conf,
    /// The membership in the last entry, if that is not applied yet.
    pub pending: Option<Conf>,
}

#[derive(Clone)]
pub struct Node {
    pub id: NodeId,
    pub is_up: bool,
    /// The node accepts entries, but learns of no new meta, and of a commit only with the next entry.
    pub lags: bool,
    pub meta: Rc<Meta>,
    pub floor: ReplicaId,
    pub replica: Option<Replica>,
}

#[derive(Clone)]
pub struct State {
    pub meta: Rc<Meta>,
    pub nodes: Vec<Node>,
    /// The position of the leader in `nodes`.
    pub leader: Option<usize>,
    pub term: Term,
    /// Reports that were sent earlier, and may still reach the controller.
    pub delayed: Option<Rc<Vec<Report>>>,
    /// Whether nodes that are down have been so for long enough to be replaced.
    pub replaces_absent: bool,
    /// How many nodes have died or lost their disks, and how many replicas were retired for their rows.
    pub failures: u8,
    pub condemned: u8,
    /// Whether the target has ever had fewer than three nodes, or a voter was given up before it had a successor.
    pub was_small: bool,
    pub mutant: Option<Mutant>,
}

impl State {
    /// Returns a cluster of one node.
    pub fn founded(factor: u8, mutant: Option<Mutant>) -> State {
        let topology = Topology { replication: factor, ..Topology::founded(NodeId(1), 0) };
        let meta = Rc::new(Meta::founding(row(NodeId(1)), topology, DataKey::Plain([0; 32])));
        let (id, term) = (ReplicaId(1), Term(1));
        let replica = Some(Replica { id, last: (term, Index(1)), conf: Conf::of_voters([id]), pending: None });
        let node = Node { id: NodeId(1), is_up: true, lags: false, meta: meta.clone(), floor: id, replica };
        State {
            meta,
            nodes: vec![node],
            leader: Some(0),
            term,
            delayed: None,
            replaces_absent: false,
            failures: 0,
            condemned: 0,
            was_small: false,
            mutant,
        }
    }

    pub fn join(&mut self) -> Option<()> {
        let (id, floor) = (self.meta.topology.next_node, ReplicaId(0));
        self.nodes.push(Node { id, is_up: true, lags: false, meta: self.meta.clone(), floor, replica: None });
        self.update_meta(|meta| {
            controller::join(meta, Formats::KNOWN)?;
            controller::register(meta, row(id))?;
            controller::plan(meta)
        })
    }

    /// Changes meta, and returns `None` if the change is refused or has no effect.
    pub fn update_meta(&mut self, change: impl FnOnce(&mut Meta) -> Result<(), String>) -> Option<()> {
        let mut meta = Meta::clone(&self.meta);
        change(&mut meta).ok().filter(|()| meta != *self.meta)?;
        meta.topology.version += 1;
        self.meta = Rc::new(meta);
        self.spread_meta();
        Some(())
    }

    /// Gives meta to the nodes that can receive it, which create and delete their replicas accordingly.
    pub fn spread_meta(&mut self) {
        let meta = &self.meta;
        for node in self.nodes.iter_mut().filter(|node| node.is_up && !node.lags) {
            node.meta = meta.clone();
            node.is_up = !meta.removed.contains(&node.id);
            node.replica.take_if(|replica| has_dropped(meta, GROUP, replica.id));
            let mut placed = meta.topology.active(GROUP);
            let new = placed.find(|placed| placed.node == node.id && placed.replica >= node.floor);
            let empty = |id| Replica { id, last: Default::default(), conf: Conf::default(), pending: None };
            node.replica = node.replica.take().or(new.map(|placed| empty(placed.replica)));
        }
    }

    /// Returns the replica if its node runs.
    pub fn running(&self, id: ReplicaId) -> Option<&Replica> {
        self.nodes.iter().filter(|node| node.is_up).filter_map(|node| node.replica.as_ref()).find(|it| it.id == id)
    }

    pub fn leading(&self) -> Option<&Replica> {
        self.nodes[self.leader?].replica.as_ref()
    }

    pub fn view(&self, at: usize) -> Option<GroupView> {
        let (replica, leads) = (self.nodes[at].replica.as_ref()?, self.leader == Some(at));
        let peer = |id: &ReplicaId| {
            let last = self.running(*id).map(|peer| peer.last);
            let (matched, caught_up) = (last.unwrap_or_default().1, last == Some(replica.last));
            PeerView { replica: *id, matched, state: PeerState::Replicate, active: last.is_some(), caught_up }
        };
        let conf = &replica.conf;
        let members = conf.voters.iter().chain(&conf.voters_outgoing).chain(&conf.learners);
        let applied = Index(replica.last.1.0 - u64::from(replica.pending.is_some()));
        Some(GroupView {
            group: GROUP,
            replica: replica.id,
            role: if leads { Role::Leader } else { Role::Follower },
            term: replica.last.0,
            leader: None,
            serving: leads,
            last: replica.last.1,
            last_term: replica.last.0,
            commit: applied,
            applied,
            flushed: applied,
            conf: conf.clone(),
            installing: false,
            log_bytes: 0,
            held_bytes: 0,
            pressure: 0,
            peers: members.filter(|id| leads && **id != replica.id).map(peer).collect(),
            has_pending_change: replica.pending.is_some() && self.mutant != Some(Mutant::OverlookPendingChange),
            copy: None,
        })
    }

    fn report(&self, at: usize) -> Report {
        let (node, groups) = (&self.nodes[at], self.view(at).map(GroupReport::of).into_iter().collect());
        Report { node: node.id, version: node.meta.version(), yields: vec![], groups, incoming: vec![] }
    }

    pub fn reports(&self) -> Vec<Report> {
        (0..self.nodes.len()).filter(|at| self.nodes[*at].is_up).map(|at| self.report(at)).collect()
    }

    /// Returns the surveys of all nodes, because one that is down may only be cut off.
    pub fn surveys(&self) -> Vec<Survey> {
        let survey = |(at, node): (usize, &Node)| Survey {
            report: self.report(at),
            meta: Meta::clone(&node.meta),
            floor: node.floor,
            holdings: self.view(at).iter().filter_map(Holding::of).collect(),
            silence: Default::default(),
            evicted: Default::default(),
        };
        self.nodes.iter().enumerate().filter(|(_, node)| !node.meta.removed.contains(&node.id)).map(survey).collect()
    }

    /// Identifies the state. Versions, terms and indexes count only by their order, so that paths to it can meet.
    pub fn key(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        let since = self.meta.voters.as_ref().and_then(|voters| Some(voters.next.as_ref()?.since));
        let age = |version: u64| (version == self.meta.version(), since.is_some_and(|since| version >= since));
        let ends: Vec<_> = self.nodes.iter().filter_map(|node| Some(node.replica.as_ref()?.last)).collect();
        hash_meta(&self.meta, &mut hasher);
        for node in &self.nodes {
            (node.is_up, node.lags, node.floor, age(node.meta.version())).hash(&mut hasher);
            if !Rc::ptr_eq(&node.meta, &self.meta) {
                hash_meta(&node.meta, &mut hasher);
            }
            if let Some(Replica { id, last, conf, pending }) = &node.replica {
                let rank = ends.iter().filter(|other| *other < last).count();
                (id, rank, last.1 == Index(0), conf, pending).hash(&mut hasher);
            }
        }
        self.delayed.is_some().hash(&mut hasher);
        for report in self.delayed.iter().flat_map(|reports| reports.iter()) {
            (report.node, age(report.version)).hash(&mut hasher);
            for group in &report.groups {
                let peers = group.peers.iter().map(|peer| (peer.active, peer.matched == Index(0)));
                (group.replica, &group.leads, peers.collect::<Vec<_>>()).hash(&mut hasher);
            }
        }
        (self.leader, self.replaces_absent, self.failures, self.condemned, self.was_small).hash(&mut hasher);
        hasher.finish()
    }
}

fn hash_meta(meta: &Meta, hasher: &mut DefaultHasher) {
    let electorates: Vec<_> = meta.voters.iter().flat_map(|voters| voters.electorates()).collect();
    let facts = (meta.nodes.len(), &meta.topology.placed, &meta.duties, &meta.absent, &meta.differences, electorates);
    hasher.write(&wire::codec::encode(&facts).expect("meta can be encoded"));
}

fn row(node: NodeId) -> NodeRow {
    let (listen, http, version, zone) = Default::default();
    let (incarnation, services, formats) = (Incarnation(1), Services::All, Formats::KNOWN);
    NodeRow { node, incarnation, listen, http, version, zone, weight: 1, services, formats }
}
