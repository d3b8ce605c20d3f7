//! The users of the groups: writers, readers, and a stand-in for the meta group that changes memberships.

use super::checkers::Violation;
use super::client_state::{ClientAction, Clients};
use super::disk::State;
use super::node::Item;
use super::plan::{Kind, Sabotage};
use super::world::{Event, MS, World};
use bytes::Bytes;
use cluster::consensus::{Change, GroupView, Input, Outcome, ReplicaSeed, Role, Ticket};
use wire::ids::{GroupId, Index, ReplicaId};

impl World {
    /// Schedules the first action of every client.
    pub fn start_clients(&mut self) {
        for act in [
            ClientAction::Write,
            ClientAction::Read,
            ClientAction::LeaseRead,
            ClientAction::Change,
            ClientAction::Transfer,
        ] {
            self.schedule_action(act);
        }
    }

    fn schedule_action(&mut self, act: ClientAction) {
        let plan = &self.plan;
        let every_us = match act {
            ClientAction::Write => plan.write_every_us,
            ClientAction::Read => plan.read_every_us,
            ClientAction::LeaseRead => plan.lease_read_every_us,
            ClientAction::Change => plan.change_every_ms * 1000,
            ClientAction::Transfer => plan.transfer_every_ms * 1000,
        };
        if every_us > 0 && !self.clients.quiet {
            let when = self.now + self.rng.between(every_us / 2, every_us * 3 / 2) * 1000;
            self.at(when, Event::Client(act));
        }
    }

    pub fn act(&mut self, act: ClientAction) -> Result<(), Violation> {
        let group = GroupId(self.rng.below(self.plan.groups));
        match act {
            ClientAction::Write => {
                if let Some(node) = self.pick_node(group) {
                    self.write(node, group);
                }
            }
            ClientAction::Read => {
                let nodes = self.holders(group);
                if let Some(node) = self.rng.pick(&nodes).copied() {
                    self.read(node, group);
                }
            }
            ClientAction::LeaseRead => {
                if let Some(node) = self.pick_node(group) {
                    self.lease_read_at(node, group);
                }
            }
            ClientAction::Change => {
                self.destroy_removed();
                self.change_membership(group);
            }
            ClientAction::Transfer => {
                if let Some((node, view)) = self.leader(group)
                    && let Some(to) = self.rng.pick(&view.conf.voters).copied()
                {
                    self.input(node, Input::Transfer { group, to });
                }
            }
        }
        self.schedule_action(act);
        Ok(())
    }

    pub fn view(&self, node: usize, group: GroupId) -> Option<GroupView> {
        self.nodes[node].core.as_ref()?.view(group)
    }

    fn holders(&self, group: GroupId) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node| self.view(*node, group).is_some()).collect()
    }

    /// Returns all nodes that believe that they lead the group. There may be several, in different terms.
    pub fn leaders(&self, group: GroupId) -> Vec<usize> {
        let leads = |node: &usize| self.view(*node, group).is_some_and(|view| view.role == Role::Leader);
        (0..self.nodes.len()).filter(leads).collect()
    }

    /// Returns the leader with the highest term.
    pub fn leader(&self, group: GroupId) -> Option<(usize, GroupView)> {
        let views = self.leaders(group).into_iter().filter_map(|node| Some((node, self.view(node, group)?)));
        views.max_by_key(|(_, view)| view.term)
    }

    /// Picks a leader if there is one, and otherwise any node with a replica of the group.
    fn pick_node(&mut self, group: GroupId) -> Option<usize> {
        let leaders = self.leaders(group);
        let nodes = if leaders.is_empty() { self.holders(group) } else { leaders };
        self.rng.pick(&nodes).copied()
    }

    /// Proposes a new value at a node, in that node's current term.
    pub fn write(&mut self, node: usize, group: GroupId) -> Option<Ticket> {
        let term = self.view(node, group)?.term;
        let ticket = self.clients.ticket();
        let mut entry = ticket.0.to_be_bytes().to_vec();
        entry.resize(8 + self.rng.below(self.plan.entry_bytes_max) as usize, 7);
        self.checkers.outcomes.proposed(group, ticket);
        self.clients.writes.insert(ticket, (node, group));
        self.input(node, Input::Propose { group, ticket, entry: Bytes::from(entry), term });
        Some(ticket)
    }

    /// Begins a linearizable read at a node.
    pub fn read(&mut self, node: usize, group: GroupId) -> Ticket {
        let ticket = self.clients.ticket();
        let floor = self.checkers.reads.floor(group);
        self.clients.reads.insert(ticket, (node, group, floor));
        self.input(node, Input::Read { group, ticket });
        ticket
    }

    /// Starts a read that a node serves only if it holds a lease.
    pub fn lease_read_at(&mut self, node: usize, group: GroupId) {
        let floor = self.checkers.reads.floor(group);
        self.arrive(node, Item::LeaseRead { group, floor });
    }

    pub fn is_waiting(&self, ticket: Ticket) -> bool {
        self.clients.writes.contains_key(&ticket)
            || self.clients.reads.contains_key(&ticket)
            || self.clients.changes.contains_key(&ticket)
    }

    pub fn client_answered(&mut self, node: usize, ticket: Ticket, outcome: &Outcome) -> Result<(), Violation> {
        if let Some((_, group)) = self.clients.writes.remove(&ticket) {
            self.checkers.outcomes.answered(ticket, outcome)?;
            if let Outcome::Committed(index) = outcome {
                self.checkers.reads.shown(group, *index);
            }
            return Ok(());
        }
        if let Some((_, group, floor)) = self.clients.reads.remove(&ticket) {
            // The replica may be destroyed in the same iteration of the ready loop that answers the read. Like the
            // router, this client then reads nothing.
            if let Outcome::ReadAt(index) = outcome
                && let Some(applied) = self.place(node, group).map(|place| place.live.applied)
            {
                if applied < *index {
                    return Err(format!("{group}: a read may be served at {index}, but only {applied} is applied"));
                }
                self.checkers.reads.read(group, floor, applied, "read index")?;
            }
            return Ok(());
        }
        if self.clients.changes.remove(&ticket).is_some() {
            if matches!(outcome, Outcome::Refused(_)) {
                self.clients.refused += 1;
            }
            return Ok(());
        }
        Err(format!("{ticket:?} got {outcome:?}, but no client is waiting for it"))
    }

    /// Forgets the tickets of a crashed node, because they will never be answered.
    pub fn client_node_lost(&mut self, node: usize) {
        let Clients { writes, reads, changes, .. } = &mut self.clients;
        for (ticket, _) in writes.extract_if(.., |_, (at, _)| *at == node) {
            self.checkers.outcomes.lost(ticket);
        }
        reads.retain(|_, (at, _, _)| *at != node);
        changes.retain(|_, at| *at != node);
    }

    pub fn change(&mut self, node: usize, group: GroupId, change: Change) -> Ticket {
        let ticket = self.clients.ticket();
        self.clients.changes.insert(ticket, node);
        self.input(node, Input::Change { group, ticket, change });
        ticket
    }

    /// Creates a replica on a node that has none of this group, ready to be added as a member.
    pub fn join(&mut self, node: usize, group: GroupId) -> ReplicaId {
        let replica = self.new_replica(node);
        self.nodes[node].place(group, replica, State::default());
        self.input(node, Input::Open(ReplicaSeed::joiner(group, replica)));
        self.clients.waiting.insert((group, replica));
        self.schedule_flush(node, group);
        replica
    }

    fn change_membership(&mut self, group: GroupId) {
        let Some((node, view)) = self.leader(group) else { return };
        let conf = &view.conf;
        let (most, least) = if self.plan.kind == Kind::Growth { (3, 1) } else { (4, 1) };
        let members = conf.voters.len() + conf.learners.len();
        let learner = self.rng.pick(&conf.learners).copied();
        let leavers = conf.voters.iter().copied().filter(|voter| *voter != view.replica || self.plan.leader_may_leave);
        let leavers: Vec<_> = leavers.collect();
        let voter = self.rng.pick(&leavers).copied();
        let change = match self.rng.below(10) {
            0..=3 if members < most => {
                let waiting = self.clients.waiting.range((group, ReplicaId(0))..=(group, ReplicaId(u64::MAX))).next();
                let waiting = waiting.map(|(_, replica)| *replica);
                let Some(replica) = waiting.or_else(|| self.join_anywhere(group)) else { return };
                Change::AddLearner(replica)
            }
            4..=6 => match learner {
                Some(learner) => Change::Promote(learner),
                None => return,
            },
            7 => match (learner, voter) {
                (Some(into), Some(out)) => Change::Swap { into, out },
                _ => return,
            },
            8 if conf.voters.len() > least => match voter {
                Some(voter) => Change::Demote(voter),
                None => return,
            },
            9 if conf.voters.len() > least => match voter.or(learner) {
                Some(leaver) => Change::Remove(leaver),
                None => return,
            },
            _ => return,
        };
        self.change(node, group, change);
    }

    fn join_anywhere(&mut self, group: GroupId) -> Option<ReplicaId> {
        let free = |node: &usize| self.nodes[*node].core.is_some() && !self.nodes[*node].places.contains_key(&group);
        let free: Vec<usize> = (0..self.nodes.len()).filter(free).collect();
        let node = self.rng.pick(&free).copied()?;
        Some(self.join(node, group))
    }

    /// Destroys removed replicas, each once a quorum of the members has flushed its removal (Raft §4).
    pub fn destroy_removed(&mut self) {
        let removed: Vec<_> =
            self.clients.removed.iter().map(|((group, replica), at)| (*group, *replica, *at)).collect();
        for (group, replica, at) in removed {
            let Some(home) = self.homes.get(&replica).copied() else { continue };
            let is_present = self.nodes[home].core.is_some();
            let is_present = is_present && self.place(home, group).is_some_and(|place| place.replica == replica);
            if !is_present || !(self.flushed_by_quorum(group, at) || self.plan.sabotaged(Sabotage::StopRemoved)) {
                continue;
            }
            self.input(home, Input::Destroy { group, replica });
        }
    }

    fn flushed_by_quorum(&self, group: GroupId, at: Index) -> bool {
        let Some((node, _)) = self.leader(group) else { return false };
        let Some(conf) = self.place(node, group).map(|place| &place.live.conf) else { return false };
        let flushed = |voter: &&ReplicaId| {
            let home = self.homes.get(voter).copied().unwrap_or_default();
            self.place(home, group).is_some_and(|place| place.replica == **voter && place.flushed.applied >= at)
        };
        conf.voters_outgoing.is_empty() && 2 * conf.voters.iter().filter(flushed).count() > conf.voters.len()
    }

    /// Returns the virtual time `ms` milliseconds from now.
    pub fn in_ms(&self, ms: u64) -> u64 {
        self.now + ms * MS
    }
}
