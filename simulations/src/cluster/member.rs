//! The steps of `cluster::member`, driven by events. A node follows the meta group, maintains the groups that it leads,
//! reports their status and registers itself.

use super::events::{Arrival, Event, Step};
use super::mutants::{Mutant, RecoveryMutant};
use super::world::{MS, World};
use cluster::consensus::{GroupView, Input, Role};
use cluster::group::Group;
use cluster::meta::reconciler::{self, MembershipAction};
use cluster::meta::request::{GroupReport, MetaRequest, MetaResponse, Report};
use cluster::meta::{self, Meta, NodeRow, Services};
use cluster::runtime;
use cluster::topology::Placement;
use std::sync::Arc;
use storage::replica::ReplicaStore;
use wire::ids::{GroupId, Incarnation, NodeId};

/// The interval of the membership loop, as in production.
const RECONCILE_MS: u64 = 100;
const SWEEP_EVERY_TICKS: u64 = 10;
const REPORT_MS: u64 = 500;
const REGISTER_MS: u64 = 300;
/// A node that has been silent for longer than this is not asked for newer cluster metadata.
const SILENCE_MS_MAX: u64 = 1000;

impl World {
    /// Returns the registry row of this incarnation.
    pub(super) fn row(&self, machine: usize) -> NodeRow {
        let host = &self.machines[machine];
        let (node, incarnation) = (host.node.unwrap_or_default(), Incarnation(host.lives));
        let text = String::new;
        NodeRow {
            node,
            incarnation,
            listen: format!("machine {machine}"),
            http: text(),
            version: text(),
            zone: text(),
            weight: host.weight,
            services: Services::All,
            formats: wire::Formats::KNOWN,
        }
    }

    /// Returns the machine's replica of the meta group, if it has one.
    pub(super) fn meta_replica(&self, machine: usize) -> Option<ReplicaStore> {
        self.machines[machine].life.as_ref()?.slots.get(&GroupId::META)?.get()
    }

    pub(super) fn leads_meta(&self, machine: usize) -> bool {
        let life = self.machines[machine].life.as_ref();
        life.is_some_and(|life| life.handles[&GroupId::META].leading().is_some())
    }

    pub(super) fn reconcile_tick(&mut self, machine: usize) -> Result<(), String> {
        self.later(machine, RECONCILE_MS * MS, Step::Beat);
        self.process_mut(machine).member.ticks += 1;
        if self.process_mut(machine).member.ticks.is_multiple_of(SWEEP_EVERY_TICKS) {
            self.process_mut(machine).receiver.sweep();
        }
        self.refresh_meta(machine)?;
        let Some(meta) = self.machines[machine].meta.clone() else {
            self.bootstrap_meta(machine);
            return Ok(());
        };
        if meta.removed.contains(&self.row(machine).node) {
            self.exit_after_removal(machine);
            return Ok(());
        }
        if self.dies_while_joining(machine) {
            return Ok(());
        }
        self.update_cluster_view(machine);
        self.begin_router(machine);
        self.update_exclusions(machine);
        self.reconcile_replicas(machine, &meta)?;
        let life = self.process_mut(machine);
        if life.handles.values().any(|handle| handle.leading().is_some()) {
            self.request_group_views(machine, false);
        }
        Ok(())
    }

    /// Keeps a node's copy of meta up to date, from its own meta replica or else from other nodes.
    fn refresh_meta(&mut self, machine: usize) -> Result<(), String> {
        let Some(store) = self.meta_replica(machine) else {
            if self.process_mut(machine).member.ticks.is_multiple_of(5) {
                self.fetch_meta(machine);
            }
            return Ok(());
        };
        let state = store.state();
        let now = Some((store.replica(), state.generation, state.applied));
        let seen = &mut self.process_mut(machine).member.seen;
        if *seen != now {
            *seen = now;
            if let Ok(meta) = meta::read(&store) {
                self.adopt_meta(machine, &meta)?;
            }
        }
        Ok(())
    }

    /// Adopts newer cluster metadata. It is stored on disk first, because replicas are created according to it.
    pub(super) fn adopt_meta(&mut self, machine: usize, meta: &Meta) -> Result<(), String> {
        let host = &mut self.machines[machine];
        if host.meta.as_ref().is_none_or(|known| meta.version() > known.version()) {
            let meta = Arc::new(meta.clone());
            host.meta = Some(meta.clone());
            host.life.iter().filter_map(|life| life.tasks.as_ref()).for_each(|tasks| tasks.learn(&meta));
            self.checkers.ids.placed(&meta)?;
            self.count_operator_changes(&meta);
            self.trace.line(self.now, format_args!("machine {machine} knows meta {}", meta.version()));
        }
        Ok(())
    }

    fn fetch_meta(&mut self, machine: usize) {
        let Some(meta) = self.machines[machine].meta.clone() else { return };
        let me = self.machines[machine].node;
        let holders = meta.topology.of(GroupId::META).map(|placed| placed.node);
        let others: Vec<NodeId> =
            holders.chain(meta.nodes.iter().map(|row| row.node)).filter(|n| Some(*n) != me).collect();
        let any = self.rng.pick(&others).copied();
        if let Some(node) = self.unknown_member(machine, &meta).or(self.join_address(machine)).or(any) {
            self.send_meta_request(machine, node, MetaRequest::Get { newer_than: meta.version() });
        }
    }

    /// Returns a node that has newer cluster metadata and recently contacted this machine, but only if no such node is
    /// listed in `meta`. A production node would find it by trying all live nodes; the failed requests of that search
    /// are not simulated. The contact happens because every node sends clock requests to all nodes in its registry.
    fn unknown_member(&self, machine: usize, meta: &Meta) -> Option<NodeId> {
        let heard = self.machines[machine].life.as_ref()?.member.heard.iter();
        let heard =
            heard.filter(|(_, at)| self.now < **at + SILENCE_MS_MAX * MS).map(|(peer, _)| &self.machines[*peer]);
        let ahead = heard.filter(|peer| peer.meta.as_ref().is_some_and(|theirs| theirs.version() > meta.version()));
        let ahead: Vec<NodeId> = ahead.filter_map(|peer| peer.node).collect();
        ahead.first().copied().filter(|_| ahead.iter().all(|node| meta.node(*node).is_none()))
    }

    /// Returns the node at this machine's `--join` address, which is assumed to always resolve to a member. The
    /// simulation uses the address only if the machine knows no other node to ask. The founder has no such address.
    fn join_address(&self, machine: usize) -> Option<NodeId> {
        let host = &self.machines[machine];
        let member = self.newest_meta()?.nodes.first()?.node;
        (host.node != Some(NodeId(1)) && self.knows_only_removed_nodes(host)).then_some(member)
    }

    fn send_meta_request(&mut self, machine: usize, node: NodeId, ask: MetaRequest) {
        if let Some(to) = self.book.get(&node).copied() {
            let life = self.machines[machine].lives;
            self.send(machine, to, Arrival::Ask { from: machine, life, call: 0, ask });
        }
    }

    /// Sends one request to the presumed meta leader.
    pub(super) fn send_to_meta_leader(&mut self, machine: usize, ask: MetaRequest) {
        let Some(meta) = self.machines[machine].meta.clone() else { return };
        let life = self.process_mut(machine);
        let leader =
            life.handles[&GroupId::META].leader().and_then(|replica| meta.topology.node_of(GroupId::META, replica));
        let hint = life.member.hint.take();
        let holders: Vec<NodeId> = meta.topology.of(GroupId::META).map(|placed| placed.node).collect();
        let any = self.rng.pick(&holders).copied();
        if let Some(node) = hint.or(leader).or(any) {
            let others = holders.into_iter().filter(|other| *other != node).collect();
            let is_repeated = matches!(ask, MetaRequest::Report(_)) && !self.faulty;
            self.process_mut(machine).member.untried = is_repeated.then(|| (ask.clone(), others));
            self.send_meta_request(machine, node, ask);
        }
    }

    /// Sends a report on to the next candidate, as a production node does. While faults are active, it is lost instead.
    fn try_elsewhere(&mut self, machine: usize, hint: Option<NodeId>) {
        let member = &mut self.process_mut(machine).member;
        member.hint = hint;
        let Some((report, others)) = member.untried.as_mut().filter(|(_, others)| !others.is_empty()) else { return };
        let node = others.remove(others.iter().position(|node| Some(*node) == hint).unwrap_or(0));
        let report = report.clone();
        self.send_meta_request(machine, node, report);
    }

    fn request_group_views(&mut self, machine: usize, report: bool) {
        // Read meta's version before the groups' status, so that the status reflects this version or a newer one.
        let report = report.then(|| self.machines[machine].meta.as_ref().map_or(0, |meta| meta.version()));
        let life = self.process_mut(machine);
        let looks = life.looks.clone();
        life.asks.put(runtime::LoopRequest::Look { done: Box::new(move |views| looks.put((report, views))) });
    }

    pub(super) fn handle_group_views(&mut self, machine: usize) {
        while let Some((report, views)) = self.machines[machine].life.as_ref().and_then(|life| life.looks.take()) {
            let Some(meta) = self.machines[machine].meta.clone() else { continue };
            if let Some(version) = report {
                let node = self.row(machine).node;
                let yields = self.process_mut(machine).ready_loop.yields().list();
                let incoming = self.process_mut(machine).receiver.incoming();
                let groups = views.into_iter().map(GroupReport::of).collect();
                let report = Report { node, version, yields, groups, incoming };
                self.send_to_meta_leader(machine, MetaRequest::Report(report));
            } else {
                views
                    .iter()
                    .filter(|view| view.role == Role::Leader)
                    .for_each(|view| self.reconcile_group(machine, &meta, view));
            }
        }
    }

    /// Takes the next step that brings a group led by this node closer to its placement in meta.
    fn reconcile_group(&mut self, machine: usize, meta: &Meta, view: &GroupView) {
        let mut placed: Vec<Placement> = meta.topology.of(view.group).copied().collect();
        if self.has_mutant(RecoveryMutant::AddLearnerEarly) {
            placed.iter_mut().for_each(|placed| placed.node = NodeId(placed.replica.0));
        }
        let group = view.group;
        let leaving_voter = self.leaving_voter(meta, view).filter(|_| self.plan.has(Mutant::LeadDrained));
        let life = self.process_mut(machine);
        let next = reconciler::next(view, &placed, meta.topology.replication, life.member.orders.get(&group).copied());
        let request = match leaving_voter.map(MembershipAction::HandOver).or(next) {
            None => return,
            Some(MembershipAction::HandOver(to)) => {
                life.member.orders.remove(&group);
                self.counts.transfers += 1;
                runtime::LoopRequest::Input(Input::Transfer { group, to })
            }
            Some(MembershipAction::Change(change)) => {
                self.counts.changes += 1;
                self.trace.line(self.now, format_args!("{group} in {}: {change:?}", view.term));
                runtime::LoopRequest::Change { group, change, done: Box::new(drop) }
            }
        };
        self.process_mut(machine).asks.put(request);
    }

    pub(super) fn report_tick(&mut self, machine: usize) -> Result<(), String> {
        self.later(machine, REPORT_MS * MS, Step::Report);
        if std::mem::replace(&mut self.process_mut(machine).member.unanswered, true) {
            self.fetch_meta(machine);
        }
        if self.process_mut(machine).member.registered {
            self.request_group_views(machine, true);
        }
        Ok(())
    }

    /// Reports this node's restart or lost disk to meta, until meta has recorded it.
    pub(super) fn register_tick(&mut self, machine: usize) -> Result<(), String> {
        if self.process_mut(machine).member.registered {
            return Ok(());
        }
        self.later(machine, REGISTER_MS * MS, Step::Register);
        let row = self.row(machine);
        let node = row.node;
        let lost = self.machines[machine].floor.is_none();
        self.send_to_meta_leader(machine, if lost { MetaRequest::Lost(node) } else { MetaRequest::Register(row) });
        Ok(())
    }

    /// Sends a join request to a random member, and repeats that until the machine has joined.
    pub(super) fn request_join(&mut self, machine: usize) {
        if self.machines[machine].node.is_some() {
            return;
        }
        self.at(REGISTER_MS * MS, Event::Join(machine));
        let members: Vec<usize> = self.book.values().copied().collect();
        if let Some(to) = self.rng.pick(&members).copied() {
            self.send(
                machine,
                to,
                Arrival::Ask { from: machine, life: 0, call: 0, ask: MetaRequest::Join(wire::Formats::KNOWN) },
            );
        }
    }

    pub(super) fn handle_meta_response(
        &mut self,
        machine: usize,
        life: u64,
        call: u64,
        answer: MetaResponse,
    ) -> Result<(), String> {
        if let MetaResponse::Joined { node, meta, .. } = answer {
            if self.machines[machine].node.is_none() {
                self.machines[machine].node = Some(node);
                self.book.insert(node, machine);
                self.counts.joins += 1;
                self.adopt_meta(machine, &meta)?;
                self.at(1, Event::Start(machine));
            }
            return Ok(());
        }
        if self.machines[machine].life.is_none() || self.machines[machine].lives != life {
            return Ok(());
        }
        match answer.upgraded(self.row(machine).node) {
            MetaResponse::Clock { received, answered } => self.handle_clock_response(machine, call, received, answered),
            MetaResponse::Registered(meta) => {
                let member = &mut self.process_mut(machine).member;
                member.registered = true;
                member.first_new_replica.get_or_insert(meta.topology.next_replica);
                self.adopt_meta(machine, &meta)?;
            }
            MetaResponse::Reported(directives) => {
                let version = directives.version;
                let member = &mut self.process_mut(machine).member;
                member.full = directives.full.into_iter().collect();
                member.orders = directives.hand_over.into_iter().collect();
                member.unanswered = false;
                if self.machines[machine].meta.as_ref().is_some_and(|meta| version > meta.version()) {
                    self.fetch_meta(machine);
                }
            }
            MetaResponse::Meta(Some(meta)) => self.adopt_meta(machine, &meta)?,
            MetaResponse::Lost { floor, meta } => {
                // The floor (the lowest replica id that this disk may open) is stored before any replica is created.
                self.machines[machine].floor.get_or_insert(floor);
                self.adopt_meta(machine, &meta)?;
            }
            MetaResponse::Elsewhere(hint) => self.try_elsewhere(machine, hint.map(|(node, _)| node)),
            MetaResponse::Removed => self.exit_after_removal(machine),
            MetaResponse::Refused(why) => return Err(format!("a request of machine {machine} was refused: {why}")),
            _ => {}
        }
        Ok(())
    }
}
