//! Simulated wall clocks. Each machine's clock has an offset and drifts, and some are set wrong for a while. Nodes
//! compare their clocks as `cluster::member` does, and a node whose clock is off leads no group (P13).

use super::events::{Arrival, Step};
use super::mutants::Mutant;
use super::wall::{MS_NS, true_ns};
use super::world::{MS, World};
use cluster::exclusions::Exclusion;
use cluster::group::Group;
use cluster::meta::request::MetaRequest;
use cluster::skew::{Exchange, OFF_MS, SkewStatus};
use std::time::Duration;
use wire::ids::NodeId;

/// The interval between clock comparisons, as in production.
const COMPARE_INTERVAL_MS: u64 = 1_000;
const REQUEST_TIMEOUT_MS: u64 = 900;
const JUMP_MS: i64 = 100;
const LARGE_SKEW_MS: i64 = 300_000;
const DAY_MS: u64 = 86_400_000;

impl World {
    pub(super) fn wall_ns(&self, machine: usize) -> i64 {
        self.machines[machine].wall.ns(self.now)
    }

    /// Returns the time of a machine's slewed clock, which gives calls their timestamps.
    pub(super) fn slewed_ns(&mut self, machine: usize) -> Result<i64, String> {
        let (wall, at, now) = (self.wall_ns(machine), self.clock(), self.now as i64);
        let slewed = self.process_mut(machine).hand.move_to(wall, at).0;
        // A starting node trusts its wall clock. In all other cases the slewed clock must not exceed this limit.
        let limit = true_ns(0) + now * 1_050 + (500 + self.plan.clock_ms_max as i64) * MS_NS + now;
        if slewed > limit + self.machines[machine].wall.slept_ns && !self.started_ahead {
            return Err(format!("the clock of machine {machine} jumped {} ms", (slewed - true_ns(self.now)) / MS_NS));
        }
        Ok(slewed)
    }

    /// Records whether a node starts with its clock ahead. The node uses that clock for leases of worker numbers,
    /// whether or not the other nodes agree with it.
    pub(super) fn record_start_clock(&mut self, machine: usize) {
        self.started_ahead |= self.machines[machine].wall.ahead_ns > OFF_MS * MS_NS;
    }

    /// Sets a clock wrong, or corrects it if it is wrong. Only one clock is wrong at a time, because with two wrong
    /// clocks the nodes could not determine the right time.
    pub(super) fn set_clock(&mut self, machine: usize) {
        if let Some(off) = (0..self.machines.len()).find(|at| self.machines[*at].wall.is_off()) {
            self.machines[off].wall.ahead_ns = 0;
            return self.trace.line(self.now, format_args!("the clock of machine {off} is set right"));
        }
        let far = [(700, 3_000), (10_000, 60_000), (DAY_MS, DAY_MS)];
        let (low, high) = *self.rng.pick(&far).unwrap_or(&far[0]);
        let ms = self.rng.between(low, high) as i64;
        let ms = if self.rng.chance(500) { ms } else { -ms };
        self.machines[machine].wall.ahead_ns = ms * MS_NS;
        self.counts.clocks += 1;
        self.trace.line(self.now, format_args!("the clock of machine {machine} is set wrong by {ms:+} ms"));
    }

    /// Sends a clock request to every other node.
    pub(super) fn compare_clocks(&mut self, machine: usize) {
        self.later(machine, COMPARE_INTERVAL_MS * MS, Step::Clocks);
        self.renew_lease(machine);
        let (wall, now, me) = (self.wall_ns(machine), self.now, self.row(machine).node);
        let offset_ms = (wall - now as i64 * 1_000) / MS_NS;
        let others = self.others(machine);
        self.process_mut(machine).compared.wall = self.machines[machine].wall;
        let compared = &mut self.process_mut(machine).compared;
        if compared.offset_ms.replace(offset_ms).is_some_and(|before| (offset_ms - before).abs() > JUMP_MS) {
            compared.skew.jumped();
        }
        for node in others.into_iter().filter(|node| *node != me) {
            let Some(to) = self.book.get(&node).copied() else { continue };
            self.clock_requests += 1;
            let (call, life) = (self.clock_requests, self.machines[machine].lives);
            self.process_mut(machine).compared.requests.insert(call, (node, wall, now));
            self.send(machine, to, Arrival::Ask { from: machine, life, call, ask: MetaRequest::Clock });
        }
        match self.process_mut(machine).compared.requests.is_empty() {
            true => self.finish_clock_comparison(machine),
            false => self.later(machine, REQUEST_TIMEOUT_MS * MS, Step::Judge),
        }
    }

    pub(super) fn handle_clock_response(&mut self, machine: usize, call: u64, received: i64, answered: i64) {
        let (now, at) = (self.now, self.clock());
        let compared = &mut self.process_mut(machine).compared;
        let Some((node, asked, since)) = compared.requests.remove(&call) else { return };
        let away = Duration::from_micros(now - since);
        compared.skew.heard(node, Exchange { asked, received, answered, away }, at);
        if compared.requests.is_empty() {
            self.finish_clock_comparison(machine);
        } else if compared.agreed.is_none() && compared.skew.has_match(at) {
            self.update_skew_status(machine, false);
        }
        let lease = &mut self.process_mut(machine).lease;
        lease.answered(node, Duration::from_micros(since));
        if !lease.is_held(at) {
            self.renew_lease(machine);
        }
    }

    /// Evaluates the node's clock skew, once all other nodes have answered or the requests have timed out.
    pub(super) fn finish_clock_comparison(&mut self, machine: usize) {
        let life = self.process_mut(machine);
        life.compared.requests.clear();
        let core = life.ready_loop.core();
        let alone = core.groups().filter_map(|group| core.view(group)).any(|view| view.conf.voters == [view.replica]);
        self.update_skew_status(machine, alone);
    }

    fn update_skew_status(&mut self, machine: usize, alone: bool) {
        if self.machines[machine].meta.is_none() {
            return;
        }
        let (others, at) = (self.others(machine), self.clock());
        // A sole voter has no other clock to compare with, so a large offset would make request ids expire early.
        // Clients have no guarantees across a jump of a day, so the offset is limited to one minute.
        let has_no_reference = self.runner.is_some() && (alone || others.is_empty());
        let compared = &mut self.process_mut(machine).compared;
        if has_no_reference && compared.agreed.is_none() {
            compared.wall.ahead_ns = compared.wall.ahead_ns.clamp(-60_000 * MS_NS, 60_000 * MS_NS);
        }
        let ignores_skew = self.plan.has(Mutant::ClockUnheeded);
        let life = self.process_mut(machine);
        life.compared.standing = life.compared.skew.status(&others, alone, at);
        life.compared.agreed = life.compared.agreed.or(life.compared.standing.serves().then_some(life.compared.wall));
        let is_ahead = life.compared.agreed.is_some_and(|wall| wall.ahead_ns > OFF_MS * MS_NS);
        let off = matches!(life.compared.standing, SkewStatus::Off(_));
        if life.ready_loop.yields().set(Exclusion::Clock, off && !ignores_skew) && off {
            self.counts.clock_offs += 1;
            self.trace.line(self.now, format_args!("machine {machine} yields: its clock is off"));
        }
        self.runner.iter().filter(|_| is_ahead).for_each(|runner| runner.record_clock_jump());
        self.update_cluster_view(machine);
    }

    fn others(&self, machine: usize) -> Vec<NodeId> {
        let host = &self.machines[machine];
        let rows = host.meta.iter().flat_map(|meta| &meta.nodes);
        rows.map(|row| row.node).filter(|node| Some(*node) != host.node).collect()
    }

    /// Returns whether a node considers its clock off. Its router then serves nothing from the local rows.
    pub(super) fn is_clock_off(&self, machine: usize) -> bool {
        let life = self.machines[machine].life.as_ref();
        life.is_some_and(|life| matches!(life.compared.standing, SkewStatus::Off(_)))
    }

    /// Checks how nodes react to wrong clocks, and describes the first violation. A node whose clock differs from all
    /// others must detect that, and must lead no group that another node could lead. No other node may consider its own
    /// clock off.
    pub fn unheeded(&self) -> Option<String> {
        let alive = |at: &&usize| self.machines[**at].life.is_some() && !self.machines[**at].removed;
        let all: Vec<usize> = (0..self.machines.len()).collect();
        let alive: Vec<usize> = all.iter().filter(alive).copied().collect();
        for machine in alive.iter().copied() {
            let (off, others) = (self.machines[machine].wall.is_off(), self.others(machine));
            // No node sends clock requests to a node that has not registered yet.
            let is_asked = |at: &usize| *at == machine || self.machines[*at].node.is_some_and(|n| others.contains(&n));
            let alive: Vec<usize> = alive.iter().copied().filter(is_asked).collect();
            if off && alive.len() > 2 && !self.is_clock_off(machine) {
                return Some(format!("machine {machine} does not know that its clock is off"));
            }
            if !off && self.is_clock_off(machine) && !self.starts_far_off(machine, &alive) {
                return Some(format!("machine {machine} wrongly considers its clock off, compared with {others:?}"));
            }
            let Some(life) = self.machines[machine].life.as_ref().filter(|_| off && alive.len() > 2) else { continue };
            for (group, _) in life.handles.iter().filter(|(_, handle)| handle.leading().is_some()) {
                let view = life.ready_loop.core().view(*group)?;
                let others = view.peers.iter().any(|peer| peer.active && view.conf.votes(peer.replica));
                if others {
                    return Some(format!("machine {machine} leads {group} although its clock is off"));
                }
            }
        }
        None
    }

    /// Returns whether a node that has not served yet must wait, because it hears one other node and cannot know which
    /// clock is right. It must if the two are far apart, or if its own is ahead and a third node has not answered.
    fn starts_far_off(&self, machine: usize, alive: &[usize]) -> bool {
        let is_new = self.machines[machine].life.as_ref().is_some_and(|life| life.compared.agreed.is_none());
        let is_far = |other: &usize| (self.wall_ns(machine) - self.wall_ns(*other)).abs() > LARGE_SKEW_MS * MS_NS;
        let is_behind = |other: &usize| self.wall_ns(machine) - self.wall_ns(*other) > OFF_MS * MS_NS;
        let awaits_third = self.others(machine).len() > 1 && alive.iter().any(is_behind);
        is_new && alive.len() == 2 && (alive.iter().any(is_far) || awaits_third)
    }

    pub fn set_clocks_right(&mut self) {
        self.machines.iter_mut().for_each(|host| host.wall.ahead_ns = 0);
    }

    pub fn has_clock_off(&self) -> bool {
        self.machines.iter().any(|host| host.wall.is_off())
    }
}
