//! The simulated network for Raft messages and meta requests. It delays, reorders, duplicates and drops frames, and can
//! be partitioned.

use super::events::{Arrival, Event};
use super::machine::Machine;
use super::world::World;
use actors::peers::PeerError;
use cluster::runtime::{LoopRequest, node_down};

impl World {
    /// Sends a frame through the simulated network. As in production, each iteration of the ready loop sends one frame
    /// of Raft messages to each node.
    pub(super) fn send(&mut self, from: usize, to: usize, arrival: Arrival) {
        if from == to {
            return self.at(1, Event::Arrive(to, arrival));
        }
        let usual = self.delay(self.plan.delay_us);
        if !self.faulty {
            if !self.wires.is_cut(from, to, self.now) {
                self.at(usual, Event::Arrive(to, arrival));
            }
            return;
        }
        if self.wires.is_cut(from, to, self.now) || self.rng.chance(self.plan.drop_pm) {
            self.counts.drops += 1;
            return;
        }
        if self.rng.chance(self.plan.duplicate_pm) {
            self.counts.duplicates += 1;
            let late = self.rng.below(self.plan.late_us_max);
            self.at(usual + late, Event::Arrive(to, arrival.clone()));
        }
        let late = if self.rng.chance(self.plan.late_pm) { self.rng.below(self.plan.late_us_max) } else { 0 };
        self.at(usual + late, Event::Arrive(to, arrival));
    }

    /// Lets the machines that can reach `machine` notice that its process has ended, once its last frames have arrived.
    pub(super) fn report_down(&mut self, machine: usize) {
        let Some(node) = self.machines[machine].node else { return };
        for other in (0..self.machines.len()).filter(|other| *other != machine) {
            if !self.wires.is_cut(machine, other, self.now) && !self.wires.is_cut(other, machine, self.now) {
                let delay = self.plan.delay_us.1 + self.delay(self.plan.delay_us);
                self.at(delay, Event::Arrive(other, Arrival::Down(node)));
            }
        }
    }

    pub(super) fn arrive(&mut self, machine: usize, arrival: Arrival) -> Result<(), String> {
        if let Arrival::Frame { from, .. } | Arrival::Ask { from, .. } | Arrival::Answer { from, .. } = arrival
            && let Some(life) = &mut self.machines[machine].life
        {
            life.member.heard.insert(from, self.now);
        }
        match arrival {
            Arrival::Frame { from, .. } | Arrival::Answer { from, .. } if self.has_evicted(machine, from) => {}
            Arrival::Frame { messages, .. } => {
                if let Some(life) = &self.machines[machine].life {
                    messages.into_iter().for_each(|message| life.asks.put(LoopRequest::Input(message)));
                }
            }
            Arrival::Down(node) => {
                if let Machine { life: Some(life), meta: Some(meta), .. } = &self.machines[machine] {
                    let reports = node_down(&meta.topology, node);
                    reports.into_iter().for_each(|report| life.asks.put(LoopRequest::Input(report)));
                }
            }
            Arrival::Ask { from, life, call, ask } => self.serve_meta_request(machine, (from, life, call), ask)?,
            Arrival::Answer { life, call, answer, .. } => self.handle_meta_response(machine, life, call, *answer)?,
            Arrival::Lease { from, life, asked } => self.serve_lease(machine, (from, life), asked)?,
            Arrival::Leased { life, asked, number } => self.handle_lease_grant(machine, life, asked, number)?,
            Arrival::Call { from, life, call, body, left } => {
                let caller = self.machines[from].node;
                let tasks = self.machines[machine].life.as_ref().and_then(|life| life.tasks.as_ref());
                // If the process has ended, its callers get an error.
                if let (Some(node), Some(tasks)) = (caller, tasks) {
                    tasks.remote(node, (from, life, call), body, left);
                }
            }
            Arrival::Answered { life, call, answer } => {
                self.handle_peer_response(machine, life, call, answer.map_err(PeerError::Refused));
            }
            Arrival::Visit { visit, asked } => {
                let life = self.machines[machine].life.as_mut();
                life.and_then(|life| life.tasks.as_mut())
                    .into_iter()
                    .for_each(|tasks| tasks.visit(visit, asked.clone()));
            }
            Arrival::Left { visit } => {
                let life = self.machines[machine].life.as_mut();
                life.and_then(|life| life.tasks.as_mut()).into_iter().for_each(|tasks| tasks.leave(visit));
            }
        }
        Ok(())
    }
}
