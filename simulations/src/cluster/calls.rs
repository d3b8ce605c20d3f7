//! Carries calls between routers and from clients. They travel over simulated connections, which either deliver once or
//! break.

use super::events::{Arrival, Event, Step};
use super::tasks::{Caller, PeerResponse, TaskOutput};
use super::world::{MS, World};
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
const BREAK_DETECTION_MS_MAX: u64 = 1_500;
/// How long a peer may be silent before it counts as unreachable, as in production (P22).
const CUT_OFF_MS: u64 = 1_000;

impl World {
    /// Runs a machine's tasks up to the current time, and dispatches their output.
    pub(super) fn run_tasks(&mut self, machine: usize) -> Result<(), String> {
        let (now, wall_ns) = (self.now, self.wall_ns(machine));
        let host = &mut self.machines[machine];
        let Some(tasks) = host.life.as_mut().filter(|_| !host.paused).and_then(|life| life.tasks.as_mut()) else {
            return Ok(());
        };
        tasks.run(now, wall_ns, host.wall.slept_ns);
        // A sole node follows a wrong clock that lasts (P13).
        let is_sole = host.meta.as_ref().is_some_and(|meta| meta.nodes.len() == 1);
        if is_sole && tasks.router().is_some_and(|router| router.clock().last_step().is_some()) {
            self.runner.iter().for_each(|runner| runner.record_clock_step());
        }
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
        self.run_workloads()
    }

    /// Updates the router's view of the cluster, as the node's membership logic would.
    pub(super) fn update_cluster_view(&mut self, machine: usize) {
        let host = &self.machines[machine];
        let Some(life) = &host.life else { return };
        let Some(tasks) = &life.tasks else { return };
        *tasks.standing.cut_off.lock().unwrap_or_else(PoisonError::into_inner) = self.cut_off_groups(machine);
        tasks.standing.clock_off.store(!life.compared.standing.serves(), Ordering::Relaxed);
        tasks.standing.agreed_ns.store(life.compared.agreed.map_or(0, |wall| wall.ns(self.now)), Ordering::Relaxed);
    }

    /// Returns the groups that a machine cannot use because it is in contact with too few nodes (P22).
    pub(super) fn cut_off_groups(&self, machine: usize) -> BTreeMap<GroupId, CutOff> {
        let host = &self.machines[machine];
        let (Some(me), Some(life), Some(meta)) = (host.node, &host.life, &host.meta) else { return BTreeMap::new() };
        let hears = |node: NodeId| {
            let last_seen = self.book.get(&node).and_then(|peer| life.member.heard.get(peer));
            node == me || last_seen.is_some_and(|seen| self.now <= seen + CUT_OFF_MS * MS)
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
        let Some(outbound) = self.runner.as_ref().map(|runner| runner.outbound()) else { return };
        let (backups, archiver) = (self.backups, self.archiver.clone());
        let life = self.process_mut(machine);
        if let Some(tasks) = life.tasks.as_mut().filter(|tasks| !tasks.has_router()) {
            (tasks.backups, tasks.archiver) = (backups, archiver);
            life.begin_router(node, incarnation, &meta, (services(), outbound));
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
        let peer = self.book.get(&to).copied().filter(|peer| self.machines[*peer].life.is_some());
        let Some(peer) = peer else {
            // The send fails if the router has stopped waiting.
            let _ = reply.send(Err(PeerError::NotSent("connection refused".into())));
            return;
        };
        let life = self.machines[machine].lives;
        let Some(tasks) = &mut self.process_mut(machine).tasks else { return };
        tasks.calls += 1;
        let call = tasks.calls;
        tasks.waiting.insert(call, (peer, reply));
        self.deliver_once(
            machine,
            peer,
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
            let noticed = self.rng.below(BREAK_DETECTION_MS_MAX * MS);
            return self.at(noticed, Event::Of(caller, life, Step::Broken(call)));
        }
        let delay = self.delay(self.plan.delay_us);
        self.at(delay, Event::Arrive(to, arrival));
    }

    /// Delivers the response to a router's call to another node.
    pub(super) fn handle_peer_response(&mut self, machine: usize, life: u64, call: u64, response: PeerResponse) {
        if self.machines[machine].lives != life {
            return;
        }
        let tasks = self.machines[machine].life.as_mut().and_then(|life| life.tasks.as_mut());
        if let Some((_, reply)) = tasks.and_then(|tasks| tasks.waiting.remove(&call)) {
            // The send fails if the router has stopped waiting.
            let _ = reply.send(response);
        }
    }

    /// Fails the calls that wait for a process that has ended.
    pub(super) fn close_connections(&mut self, machine: usize) {
        let mut broken = Vec::new();
        for (other, host) in self.machines.iter().enumerate() {
            let Some(tasks) = host.life.as_ref().and_then(|life| life.tasks.as_ref()) else { continue };
            let calls = tasks.waiting.iter().filter(|(_, (peer, _))| *peer == machine);
            broken.extend(calls.map(|(call, _)| (other, host.lives, *call)));
        }
        for (other, life, call) in broken {
            let noticed = self.rng.between(100, 50 * MS);
            self.at(noticed, Event::Of(other, life, Step::Broken(call)));
        }
        self.runner.iter_mut().for_each(|runner| runner.close_connections(machine));
    }

    fn answer_client(&mut self, machine: usize, visit: u64, event: ClientEvent) {
        if self.faulty && self.rng.chance(self.plan.drop_pm) {
            // Both the client and the node notice that the connection broke.
            self.runner.iter_mut().for_each(|runner| runner.forget_call(visit));
            return self.at(0, Event::Arrive(machine, Arrival::Left { visit }));
        }
        // The events of one call must reach the client in order.
        let at = self.runner.as_mut().map_or(0, |runner| runner.earliest_arrival(visit, self.now));
        let delay = self.delay(self.plan.delay_us);
        let at = at.max(self.now + delay);
        self.runner.iter_mut().for_each(|runner| runner.set_last_arrival(visit, at));
        self.at(at - self.now, Event::Back(visit, event));
    }
}
