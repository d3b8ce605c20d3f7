//! Temporary conditions that exclude a node from leadership: a full disk, a slow disk or a graceful shutdown.

use super::events::Step;
use super::world::{MS, World};
use cluster::exclusions::Exclusion;
use cluster::group::Group;
use cluster::meta::Meta;
use cluster::meta::request::MetaResponse;
use cluster::runtime::{DiskLevel, FreeSpace};
use cluster::topology::ReplicaStage;
use std::collections::BTreeSet;
use storage::state::Engine;
use wire::ids::{GroupId, NodeId};

/// How often a stopping node checks whether it may exit, as in production.
const EXIT_POLL_MS: u64 = 10;
const TRANSFER_TIMEOUT_MS: u64 = 5_000;
const UP_SILENCE_MS_MAX: u64 = 2_000;
const TRANSFEREE_SILENCE_MS_MAX: u64 = 1_000;
/// Nodes exchange their health reports every two seconds, as in production.
const HEALTH_EVERY_TICKS: u64 = 20;
/// The free space at which a disk is low and full. Only the distance from them matters.
const LOW_BYTES: u64 = 150_000;
const FULL_BYTES: u64 = 100_000;
/// The space that a low disk has for snapshots.
const LOW_ROOM_BYTES: u64 = 2_000;

impl World {
    /// Fills the disk for a while.
    pub(super) fn fill_disk(&mut self, machine: usize) {
        let until = self.now + self.rng.between(500, self.plan.full_ms_max) * MS;
        let level = *self
            .rng
            .pick(&[DiskLevel::Low, DiskLevel::Full, DiskLevel::Full, DiskLevel::Spent])
            .unwrap_or(&DiskLevel::Full);
        self.machines[machine].full = Some((until, level));
        self.trace.line(self.now, format_args!("machine {machine}: its disk is {level:?}"));
    }

    /// Makes every write to the disk slower than a node tolerates, for a few seconds.
    pub(super) fn slow_down_disk(&mut self, machine: usize) {
        self.machines[machine].slow_until = self.now + self.rng.between(3_000, 7_000) * MS;
        self.trace.line(self.now, format_args!("machine {machine}: its disk is slow"));
    }

    /// Updates a node's disk pressure and leadership exclusions, as its disk monitor and its membership loop do in
    /// production.
    pub(super) fn update_exclusions(&mut self, machine: usize) {
        let (now, me) = (self.now, self.row(machine).node);
        let host = &mut self.machines[machine];
        let (Some(life), Some(meta)) = (&mut host.life, host.meta.clone()) else { return };
        host.full = host.full.filter(|(until, _)| *until > now);
        let (level, free) = host.full.map_or((DiskLevel::Fine, u64::MAX), |(_, level)| (level, 4_000));
        let (disk_pressure, exclusions) = (life.ready_loop.room(), life.ready_loop.yields());
        disk_pressure.found(level, free);
        if exclusions.set(Exclusion::Full, level >= DiskLevel::Full) && level >= DiskLevel::Full {
            self.counts.fulls += 1;
        }
        let is_slow = exclusions.list().contains(&Exclusion::Slow);
        if std::mem::replace(&mut life.member.was_slow, is_slow) != is_slow && is_slow {
            self.counts.slows += 1;
        }
        let mut full: BTreeSet<NodeId> = life.member.full.clone();
        match level >= DiskLevel::Full {
            true => full.insert(me),
            false => full.remove(&me),
        };
        let up = |node: NodeId| {
            let heard = self.book.get(&node).and_then(|peer| life.member.heard.get(peer));
            node == me || heard.is_some_and(|heard| now <= heard + UP_SILENCE_MS_MAX * MS)
        };
        disk_pressure.learn(full, &meta, up);
        let is_health_due = life.member.ticks.is_multiple_of(HEALTH_EVERY_TICKS);
        self.measure_snapshot_space(machine, level);
        if is_health_due {
            self.exchange_health(machine, &meta);
        }
    }

    pub(super) fn has_slow_disk(&self) -> bool {
        let mut lives = self.machines.iter().filter_map(|host| host.life.as_ref());
        lives.any(|life| life.ready_loop.yields().list().contains(&Exclusion::Slow))
    }

    fn measure_snapshot_space(&mut self, machine: usize, level: DiskLevel) {
        let host = &self.machines[machine];
        let Some(life) = &host.life else { return };
        let stats = host.engine.stats();
        let room = host.capacity.map(|capacity| capacity.saturating_sub(stats.live_bytes) + stats.unflushed_bytes);
        let room = room.or((level == DiskLevel::Low).then_some(LOW_ROOM_BYTES));
        let space = life.receiver.space();
        space.measured(room.map(|room| FreeSpace { free: LOW_BYTES + room, low: LOW_BYTES, full: FULL_BYTES }));
        // Deleted rows take no space in the simulated engine.
        space.wanted_reclaim().into_iter().for_each(|number| space.reclaimed(number));
    }

    /// Reads the disks' part of the health reports of the nodes that answer, and acts on it.
    fn exchange_health(&mut self, machine: usize, meta: &Meta) {
        let answers = |peer: &usize| {
            let is_cut = self.wires.is_cut(machine, *peer, self.now) || self.wires.is_cut(*peer, machine, self.now);
            !is_cut && !self.machines[*peer].paused
        };
        let hosts = (0..self.machines.len()).filter(answers).map(|peer| &self.machines[peer]);
        let lives: Vec<_> = hosts.filter_map(|host| Some((host.node?, host.life.as_ref()?))).collect();
        let times = lives.iter().map(|(node, life)| (*node, life.ready_loop.disk_speed().own())).collect();
        let shortages: Vec<_> = lives.iter().flat_map(|(_, life)| life.receiver.shortages()).collect();
        let (me, now, leads_meta) = (self.row(machine).node, self.clock(), self.leads_meta(machine));
        let life = self.process_mut(machine);
        life.ready_loop.disk_speed().compare(me, &meta.topology, &times);
        let decide = |shortage| life.member.controller.replacement(meta, shortage, now);
        if let Some(replacement) = shortages.iter().filter(|_| leads_meta).find_map(decide) {
            self.trace.line(self.now, format_args!("{} is replaced for lack of space", replacement.placed.replica));
            let change = move |meta: &mut Meta| {
                replacement.apply(meta);
                Ok(())
            };
            self.update_meta(machine, None, Box::new(change), Box::new(|_| MetaResponse::Meta(None)));
        }
    }

    /// Shuts a process down gracefully, transferring its leaderships first.
    pub fn stop(&mut self, machine: usize) {
        let Some(life) = self.machines[machine].life.as_mut() else { return };
        if life.ready_loop.yields().set(Exclusion::Stopping, true) {
            life.member.stopping = Some(self.now);
            self.trace.line(self.now, format_args!("machine {machine} is to stop"));
            self.later(machine, 1, Step::Leave);
        }
    }

    /// Ends a stopping process if its leaderships are transferred, cannot be transferred or have taken too long.
    /// Otherwise it checks again later.
    pub(super) fn try_exit(&mut self, machine: usize) {
        let life = self.process_mut(machine);
        let since = life.member.stopping.unwrap_or_default();
        let led = life.handles.iter().filter(|(_, handle)| handle.leading().is_some());
        let led: Vec<GroupId> = led.map(|(group, _)| *group).collect();
        let has_other_leader = |group: &GroupId| {
            let local = life.slots[group].get().map(|store| store.replica());
            local.is_none() || life.handles[group].leader().is_some_and(|leader| Some(leader) != local)
        };
        let mut open = std::mem::take(&mut life.member.open);
        open.extend(led.iter().copied());
        open.retain(|group| !has_other_leader(group));
        life.member.open = open.clone();
        let can_transfer = open.iter().any(|group| self.has_transferee(machine, *group));
        if !open.is_empty() && can_transfer && self.now < since + TRANSFER_TIMEOUT_MS * MS {
            return self.later(machine, EXIT_POLL_MS * MS, Step::Leave);
        }
        self.counts.stops += 1;
        self.counts.handed_over += u64::from(led.is_empty());
        let down = self.rng.between(0, self.plan.down_ms_max) * MS;
        self.crash(machine, down);
    }

    fn has_transferee(&self, machine: usize, group: GroupId) -> bool {
        let host = &self.machines[machine];
        let (Some(meta), Some(life)) = (&host.meta, &host.life) else { return false };
        let others = meta.topology.of(group).filter(|p| p.stage == ReplicaStage::Active && Some(p.node) != host.node);
        let mut heard = others.filter_map(|placed| life.member.heard.get(self.book.get(&placed.node)?));
        heard.any(|heard| self.now < heard + TRANSFEREE_SILENCE_MS_MAX * MS)
    }
}
