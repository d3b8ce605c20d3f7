//! The liveness phase at the end of a run. Faults stop, and then every group must answer, every replica must catch up,
//! and whatever was removed must be gone.

use super::clients::ROW;
use super::events::Event;
use super::faults::resize;
use super::machine::Machine;
use super::operator::DOWN_MS_MAX;
use super::world::{MS, World};
use cluster::group::Group;
use cluster::meta::eviction::Voters;
use cluster::meta::request::GroupReport;
use cluster::meta::retirement::{Obstacle, obstacle};
use cluster::meta::{DesiredState, Meta, controller, planning};
use cluster::runtime::PROBATION_MAX;
use cluster::topology::ReplicaStage;
use std::collections::BTreeSet;
use storage::state::{Order, View};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// The virtual time within which every group must answer. The cluster then has twice as long to converge.
pub const HEALING_MS: u64 = 10_000;

/// The virtual time within which a node whose clock is off must detect that and give up its leaderships.
pub const SKEW_DETECTION_MS: u64 = 6_000;

/// The further virtual time within which a regrouping must end. It may pause for a minute after its failures.
const REGROUPING_MS: u64 = 70_000;

impl World {
    /// Stops the faults, waits for the cluster to recover, and runs the final checks.
    pub fn heal(&mut self) -> Result<(), String> {
        self.faulty = false;
        self.wires.heal();
        self.trace.line(self.now, format_args!("faults stop"));
        (0..self.machines.len()).for_each(|machine| self.wake(machine));
        for host in &mut self.machines {
            (host.full, host.slow_until) = (None, 0);
        }
        // Every machine that is down restarts within the longest downtime of the plan.
        let down_ms = if self.plan.remove_every_ms > 0 { DOWN_MS_MAX } else { self.plan.down_ms_max };
        let up = |world: &World| {
            world.machines.iter().all(|host| host.life.is_some() || host.node.is_none() || host.removed)
        };
        self.run_until(self.now + down_ms * MS + 100 * MS, up)?;
        if self.has_clock_off() {
            self.run_until(self.now + SKEW_DETECTION_MS * MS, |world| world.unheeded().is_none())?;
            if let Some(why) = self.unheeded() {
                return Err(format!("{SKEW_DETECTION_MS} ms after the last fault: {why}"));
            }
            self.trace.line(self.now, format_args!("clocks are set right"));
            self.set_clocks_right();
        }
        self.clients.iter_mut().for_each(|client| client.healed = (0, 0));
        let answered = |world: &World| {
            let groups = world.plan.client_groups();
            let mut of = groups.map(|group| world.clients.iter().filter(move |client| client.group == group));
            of.all(|mut clients| clients.any(|client| client.healed.0 > 0 && client.healed.1 > 0))
        };
        let deadline = self.now + HEALING_MS * MS;
        self.run_until(self.now + HEALING_MS / 2 * MS, answered)?;
        if !answered(self) {
            self.call_leaders()?;
            self.run_until(deadline, answered)?;
        }
        if !answered(self) {
            return Err(format!(
                "a group does not answer {HEALING_MS} ms after the last fault: {}",
                self.unrest().unwrap_or_default()
            ));
        }
        self.finish_workloads()?;
        self.settle()
    }

    /// Runs until every workload has finished its checks. Fails if one exceeds its time limit.
    fn finish_workloads(&mut self) -> Result<(), String> {
        let Some(runner) = &self.runner else { return Ok(()) };
        runner.end_faults();
        let healed = self.now;
        let overdue = |world: &World| world.runner.as_ref()?.overdue_workload((world.now - healed) / MS);
        let ended = |world: &World| world.runner.as_ref().is_none_or(|runner| runner.is_finished());
        self.run_until(u64::MAX, |world| ended(world) || overdue(world).is_some())?;
        match overdue(self) {
            Some(name) => Err(format!("{name} is unfinished {} ms after the last fault", (self.now - healed) / MS)),
            None => Ok(()),
        }
    }

    /// Stops the clients, and checks that the cluster converges in time and that all replicas are equal.
    pub fn settle(&mut self) -> Result<(), String> {
        self.request_three_replicas()?;
        self.stop_clients();
        self.run_until(self.now + 2 * HEALING_MS * MS, |world| world.unrest().is_none())?;
        if self.unrest().is_some() && self.newest_meta().is_some_and(|meta| meta.topology.replication < 3) {
            // The operator's last resize was still in progress.
            self.request_three_replicas()?;
            self.run_until(self.now + 2 * HEALING_MS * MS, |world| world.unrest().is_none())?;
        }
        if self.counts.moves > 0 && self.asks_for_another_node() {
            // Unlike the controller, a scripted move retires a voter before its successor exists. If the successor's
            // node then leaves, `commons moves` asks the operator for another one.
            self.add_machine();
            self.run_until(self.now + 2 * HEALING_MS * MS, |world| world.unrest().is_none())?;
        }
        if self.has_slow_disk() {
            // A disk that was slow for long stays excluded until its probation has ended.
            self.run_until(self.now + PROBATION_MAX.as_micros() as u64, |world| world.unrest().is_none())?;
        }
        if self.newest_meta().is_some_and(|meta| meta.regrouping().is_some()) {
            self.run_until(self.now + REGROUPING_MS * MS, |world| world.unrest().is_none())?;
        }
        match self.unrest() {
            None => self.check_rows_match_model(),
            Some(why) => Err(format!("not converged {} ms after the last fault: {why}", 2 * HEALING_MS)),
        }
    }

    /// Returns whether `commons moves` would say that a group needs another node.
    fn asks_for_another_node(&self) -> bool {
        let Some(meta) = self.newest_meta() else { return false };
        let (departing, is_down) = (planning::departing(meta), |node| meta.absent.contains_key(&node));
        let mut leaders = meta.topology.all().filter_map(|group| Some(GroupReport::of(self.leader(group)?.1)));
        leaders.any(|leader| obstacle(meta, &departing, &leader, is_down) == Some(Obstacle::NoFreeNode))
    }

    fn add_machine(&mut self) {
        let machine = self.machines.len();
        self.trace.line(self.now, format_args!("machine {machine} is added"));
        self.machines.push(Machine::new(machine, self.plan.seed));
        self.at(1, Event::Join(machine));
    }

    /// Undoes the faults that have lowered the replication factor. A raised factor stays.
    fn request_three_replicas(&mut self) -> Result<(), String> {
        // A change to meta that was in flight during a leader change may be lost, so it is repeated until it has taken
        // effect.
        let deadline = self.now + HEALING_MS * MS;
        while self.now < deadline && self.newest_meta().is_none_or(|meta| meta.topology.replication < 3) {
            self.script(|meta| resize(meta, 3));
            let before = self.now;
            self.run_until(before + 300 * MS, |_| false)?;
        }
        Ok(())
    }

    /// Returns the newest version of meta that any node has.
    pub(super) fn newest_meta(&self) -> Option<&Meta> {
        self.machines.iter().filter_map(|host| host.meta.as_deref()).max_by_key(|meta| meta.version())
    }

    /// Returns the machines that should be members of the cluster.
    fn members(&self) -> impl Iterator<Item = (usize, &Machine)> {
        self.machines.iter().enumerate().filter(|(_, machine)| !machine.removed && !self.is_stranded(machine))
    }

    /// Returns whether this machine is a founder that was removed without learning of it, and that knows only removed
    /// nodes. No node connects to it and it has no `--join` address, so it stays unregistered until an operator stops
    /// it.
    pub(super) fn is_stranded(&self, machine: &Machine) -> bool {
        let is_unaware = machine.meta.as_ref().is_some_and(|known| !known.removed.contains(&NodeId(1)));
        let is_removed = self.newest_meta().is_some_and(|newest| newest.removed.contains(&NodeId(1)));
        machine.node == Some(NodeId(1)) && is_removed && is_unaware && self.knows_only_removed_nodes(machine)
    }

    pub(super) fn knows_only_removed_nodes(&self, machine: &Machine) -> bool {
        let (Some(newest), Some(known)) = (self.newest_meta(), &machine.meta) else { return false };
        known.nodes.iter().all(|row| newest.removed.contains(&row.node))
    }

    /// Returns a reason why the cluster has not converged yet, or `None` if it has.
    pub fn unrest(&self) -> Option<String> {
        let newest = self.newest_meta()?;
        for (number, machine) in self.machines.iter().enumerate() {
            let life = machine.life.as_ref();
            if self.is_stranded(machine) {
                if life.is_some_and(|life| life.handles.values().any(|handle| handle.leading().is_some())) {
                    return Some(format!("machine {number} is not registered, but leads a group"));
                }
            } else if machine.removed
                && (life.is_some() || machine.node.is_none_or(|node| !newest.removed.contains(&node)))
            {
                let (node, placed) = (machine.node, &newest.topology.placed);
                return Some(format!(
                    "machine {number} exited, but {node:?} was not removed or runs again: {placed:?}"
                ));
            }
        }
        if let Some(node) = newest.duties.iter().find(|(_, duty)| **duty == DesiredState::Leave).map(|(node, _)| node) {
            return Some(format!("{node} has not left the cluster yet"));
        }
        if let Some(node) = newest.absent.keys().next() {
            return Some(format!("{node} is still recorded as absent"));
        }
        let mut after = newest.clone();
        if controller::plan(&mut after).is_err() || after != *newest || !planning::departing(newest).is_empty() {
            let (placed, departing) = (&newest.topology.placed, planning::departing(newest));
            return Some(format!(
                "the placement controller still has changes to make: {departing:?} should leave {placed:?}, with the \
                 duties {:?} and {:?}",
                newest.duties, newest.voters
            ));
        }
        let current = newest.topology.placed.iter().map(|placed| placed.replica).collect();
        let holders: BTreeSet<NodeId> = newest.topology.placed.iter().map(|placed| placed.node).collect();
        let uses_leases = holders.len() > factor(newest);
        if newest.voters != Some(Voters { current, uses_leases, next: None }) {
            return Some(format!("voters {:?} do not match the placement {:?}", newest.voters, newest.topology.placed));
        }
        for (number, machine) in self.members() {
            let Some(life) = &machine.life else { return Some(format!("machine {number} is not running")) };
            if life.ready_loop.yields().any() {
                return Some(format!("machine {number} may not lead: {:?}", life.ready_loop.yields().list()));
            }
            if machine.is_copy {
                return Some(format!("machine {number} still counts as a copy"));
            }
            if !life.member.registered {
                return Some(format!("machine {number} is not registered"));
            }
            if machine.meta.as_ref().is_none_or(|meta| meta.version() < newest.version()) {
                return Some(format!("machine {number} has outdated cluster metadata"));
            }
        }
        if let Some(regrouping) = newest.regrouping() {
            return Some(format!("a regrouping has not ended: {regrouping:?}"));
        }
        newest.topology.all().find_map(|group| self.why_group_not_converged(group).or_else(|| self.wrong_phase(group)))
    }

    fn why_group_not_converged(&self, group: GroupId) -> Option<String> {
        let meta = self.newest_meta()?;
        let Some((_, view)) = self.leader(group) else { return Some(format!("{group} has no leader")) };
        if let Some(leaving) = meta.topology.of(group).find(|placed| placed.stage == ReplicaStage::Leaving) {
            return Some(format!("{} of {group} is still leaving; {:?}", leaving.replica, view.conf));
        }
        let mut replicas: Vec<ReplicaId> = meta.topology.of(group).map(|placed| placed.replica).collect();
        replicas.sort_unstable();
        let available = meta.nodes.iter().filter(|row| !meta.duties.contains_key(&row.node)).count();
        if replicas.len() != available.min(factor(meta)) {
            return Some(format!("{group} has {} replicas on {available} nodes", replicas.len()));
        }
        if let Some(placed) = meta.topology.of(group).find(|placed| meta.duties.contains_key(&placed.node)) {
            return Some(format!("{} is being drained or removed, but still holds {}", placed.node, placed.replica));
        }
        if view.conf.voters != replicas || !view.conf.learners.is_empty() || !view.conf.voters_outgoing.is_empty() {
            return Some(format!(
                "{group} has members {:?}, expected {replicas:?}; peers: {:?}",
                view.conf, view.peers
            ));
        }
        let model = self.checkers.history.model(group)?;
        for (number, machine) in self.members() {
            let store = machine.life.as_ref()?.slots.get(&group)?.get();
            let mine = meta.topology.of(group).find(|placed| Some(placed.node) == machine.node);
            match (mine, store) {
                (None, None) => {}
                (Some(placed), Some(store)) if store.replica() == placed.replica => {
                    if store.state().applied != model.applied {
                        return Some(format!("{} of {group} has not caught up", placed.replica));
                    }
                }
                (mine, store) => return Some(format!("machine {number} has {store:?}, expected {mine:?}")),
            }
        }
        None
    }

    /// Checks that every replica's rows match the model that was computed from the log entries.
    fn check_rows_match_model(&mut self) -> Result<(), String> {
        let members: Vec<usize> = self.members().map(|(number, _)| number).collect();
        for machine in members {
            for (group, slot) in self.process_mut(machine).slots.clone().iter() {
                let Some(store) = slot.get() else { continue };
                let hash = store.hash().map_err(|error| error.to_string())?;
                self.checkers.hashes.has(*group, store.replica(), hash.index, hash)?;
                let (from, to) = ([ROW], [ROW + 1]);
                let rows = store.view(|rows| Ok(rows.scan(&from[..]..&to[..], Order::Ascending, usize::MAX)?));
                let rows = rows.map_err(|error| error.to_string())?;
                let model = self.checkers.history.model(*group).ok_or(format!("{group} has no applied entries"))?;
                let expected = model
                    .rows
                    .range(bytes::Bytes::from_static(&[ROW])..bytes::Bytes::from_static(&[ROW + 1]))
                    .map(|(k, v)| (k.clone(), v.clone()));
                if rows != expected.collect::<Vec<_>>() {
                    return Err(format!("the rows of {} of {group} do not match its log entries", store.replica()));
                }
            }
        }
        Ok(())
    }
}

/// Returns the replication factor that a healed cluster has.
fn factor(meta: &Meta) -> usize {
    meta.topology.replication.max(3).into()
}
