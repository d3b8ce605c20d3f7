//! Carries calls between routers and from clients. They travel over simulated connections, which either deliver once or
//! break.

use super::network::Arrival;
use super::tasks::{Caller, PeerResponse, TaskOutput};
use super::world::{Event, MS, Step, World};
use crate::traffic::ClientEvent;
use actors::peers::PeerError;
use cluster::contact::{Contact, CutOff};
use cluster::group::Group;
use std::collections::BTreeMap;
use std::sync::PoisonError;
use std::sync::atomic::Ordering;
use std::time::Duration;
use wire::Error;
use wire::ids::{GroupId, Incarnation, NodeId};

/// The longest time until a caller notices a broken connection.
const NOTICED_MS: u64 = 1_500;
/// How long a peer may be silent before it counts as unreachable, as in production (P22).
const CUT_OFF_MS: u64 = 1_000;

impl World {
    /// Runs a machine's tasks up to the current time, and dispatches their output.
    pub(super) fn run_tasks(&mut self, machine: usize) -> Result<(), String> {
        let (now, wall_ns) = (self.now, self.wall_ns(machine));
        let at = &mut self.machines[machine];
        let Some(tasks) = at.life.as_mut().filter(|_| !at.paused).and_then(|life| life.tasks.as_mut()) else {
            return Ok(());
        };
        tasks.run(now, wall_ns);
        while let Some(out) = self.machines[machine].life.as_ref().and_then(|life| life.tasks.as_ref()?.out.take()) {
            match out {
                TaskOutput::Call { to, body, left, reply } => self.call_peer(machine, to, body, left, reply),
                TaskOutput::Answer { to, answer } => self.answer_peer(machine, to, answer),
                TaskOutput::Back { visit, what } => self.answer_client(machine, visit, what),
                TaskOutput::Failed(why) => {
                    return Err(format!("the router of machine {machine} failed to start: {why}"));
                }
            }
        }
        Ok(())
    }

    /// Runs the due tasks of all running machines and of the workloads.
    pub(super) fn run_all_tasks(&mut self) -> Result<(), String> {
        for machine in 0..self.machines.len() {
            if self.machines[machine].life.is_some() && !self.machines[machine].paused {
                self.pick_up(machine)?;
            }
        }
        self.run_crowd()
    }

    /// Updates the router's view of the cluster, as the node's membership logic would.
    pub(super) fn stand(&mut self, machine: usize) {
        let at = &self.machines[machine];
        let Some(life) = &at.life else { return };
        let Some(tasks) = &life.tasks else { return };
        *tasks.standing.cut_off.lock().unwrap_or_else(PoisonError::into_inner) = self.cut_off_groups(machine);
        tasks.standing.clock_off.store(!life.compared.standing.serves(), Ordering::Relaxed);
        tasks.standing.agreed_ns.store(life.compared.agreed.map_or(0, |wall| wall.ns(self.now)), Ordering::Relaxed);
    }

    /// Returns the groups that a machine cannot use because it is in contact with too few nodes (P22).
    pub(super) fn cut_off_groups(&self, machine: usize) -> BTreeMap<GroupId, CutOff> {
        let at = &self.machines[machine];
        let (Some(me), Some(life), Some(meta)) = (at.node, &at.life, &at.meta) else { return BTreeMap::new() };
        let hears = |node: NodeId| {
            let there = self.book.get(&node).and_then(|there| life.member.heard.get(there));
            node == me || there.is_some_and(|heard| self.now <= heard + CUT_OFF_MS * MS)
        };
        let contact = Contact {
            me,
            meta,
            hears: &hears,
            leader: &|group| life.handles.get(&group)?.leader(),
            has_lease: &|| life.lease.is_held(self.clock()),
        };
        meta.topology.all().filter_map(|group| Some((group, contact.cut_off(group)?))).collect()
    }

    /// Starts a node's router, if the node has the cluster metadata and no router yet.
    pub(super) fn begin_router(&mut self, machine: usize) {
        let (Some(node), Some(meta)) = (self.machines[machine].node, self.machines[machine].meta.clone()) else {
            return;
        };
        let (incarnation, services) = (Incarnation(self.machines[machine].lives), self.services.clone());
        let Some(way) = self.crowd.as_ref().map(|crowd| crowd.way_out()) else { return };
        let (backups, archiver) = (self.backups, self.archiver.clone());
        let life = self.living(machine);
        if let Some(tasks) = life.tasks.as_mut().filter(|tasks| !tasks.has_router()) {
            (tasks.backups, tasks.archiver) = (backups, archiver);
            life.begin_router(node, incarnation, &meta, (services(), way));
        }
    }

    fn call_peer(
        &mut self,
        machine: usize,
        to: NodeId,
        body: bytes::Bytes,
        left: Duration,
        reply: tokio::sync::oneshot::Sender<PeerResponse>,
    ) {
        let there = self.book.get(&to).copied().filter(|there| self.machines[*there].life.is_some());
        let Some(there) = there else {
            // The send fails if the router has stopped waiting.
            let _ = reply.send(Err(PeerError::NotSent("connection refused".into())));
            return;
        };
        let life = self.machines[machine].lives;
        let Some(tasks) = &mut self.living(machine).tasks else { return };
        tasks.calls += 1;
        let call = tasks.calls;
        tasks.waiting.insert(call, (there, reply));
        self.deliver_once(
            machine,
            there,
            Arrival::Call { from: machine, life, call, body, left },
            (machine, life, call),
        );
    }

    fn answer_peer(&mut self, machine: usize, to: Caller, answer: Result<bytes::Bytes, Error>) {
        self.deliver_once(machine, to.0, Arrival::Answered { life: to.1, call: to.2, answer }, to);
    }

    /// Delivers a call once or not at all. If it is lost, the caller gets a connection error.
    fn deliver_once(&mut self, from: usize, to: usize, arrival: Arrival, (caller, life, call): Caller) {
        let cut = self.wires.is_cut(from, to, self.now) || self.faulty && self.rng.chance(self.plan.drop_pm);
        if cut || self.plan.calls_cut_ms.contains(&(self.now / MS)) {
            let noticed = self.rng.below(NOTICED_MS * MS);
            return self.at(noticed, Event::Of(caller, life, Step::Broken(call)));
        }
        let delay = self.delay(self.plan.delay_us);
        self.at(delay, Event::Arrive(to, arrival));
    }

    /// Delivers the response to a router's call to another node.
    pub(super) fn hear_peer(&mut self, machine: usize, life: u64, call: u64, said: PeerResponse) {
        if self.machines[machine].lives != life {
            return;
        }
        let tasks = self.machines[machine].life.as_mut().and_then(|life| life.tasks.as_mut());
        if let Some((_, reply)) = tasks.and_then(|tasks| tasks.waiting.remove(&call)) {
            // The send fails if the router has stopped waiting.
            let _ = reply.send(said);
        }
    }

    /// Fails the calls that wait for a process that has ended.
    pub(super) fn hang_up(&mut self, machine: usize) {
        let mut broken = Vec::new();
        for (other, at) in self.machines.iter().enumerate() {
            let Some(tasks) = at.life.as_ref().and_then(|life| life.tasks.as_ref()) else { continue };
            let calls = tasks.waiting.iter().filter(|(_, (there, _))| *there == machine);
            broken.extend(calls.map(|(call, _)| (other, at.lives, *call)));
        }
        for (other, life, call) in broken {
            let noticed = self.rng.between(100, 50 * MS);
            self.at(noticed, Event::Of(other, life, Step::Broken(call)));
        }
        self.crowd.iter_mut().for_each(|crowd| crowd.hang_up(machine));
    }

    fn answer_client(&mut self, machine: usize, visit: u64, what: ClientEvent) {
        if self.faulty && self.rng.chance(self.plan.drop_pm) {
            // Both the client and the node notice that the connection broke.
            self.crowd.iter_mut().for_each(|crowd| crowd.lose(visit));
            return self.at(0, Event::Arrive(machine, Arrival::Left { visit }));
        }
        // The events of one call must reach the client in order.
        let at = self.crowd.as_mut().map_or(0, |crowd| crowd.arrives(visit, self.now));
        let delay = self.delay(self.plan.delay_us);
        let at = at.max(self.now + delay);
        self.crowd.iter_mut().for_each(|crowd| crowd.expects(visit, at));
        self.at(at - self.now, Event::Back(visit, what));
    }
}
