//! The basic load of the cluster world. Like a shard, each client proposes entries to its group's leader and reads
//! through that leader. Each entry carries a fence (writer, epoch and sequence number), so that outdated ones are
//! rejected.

use super::client_state::{Client, GroupView, writer};
use super::events::Event;
use super::world::World;
use crate::invariants::EntryId;
use bytes::Bytes;
use cluster::entry::{Entry, Fence};
use cluster::group::{Group, Settled};
use cluster::runtime::mark;
use storage::state::Op;
use wire::ids::{GroupId, Index, Term};

/// The first key byte of the clients' rows. High-water marks and meta rows begin with other bytes.
pub const ROW: u8 = 99;
const KEYS: u64 = 12;

impl World {
    pub(super) fn start_clients(&mut self) {
        for group in self.plan.client_groups() {
            for _ in 0..if group == GroupId::META { 1 } else { self.plan.clients } {
                self.clients.push(Client { group, view: None, sent: 0, healed: (0, 0) });
                let delay = self.rng.below(1_000_000);
                self.at(delay, Event::Client(self.clients.len() - 1));
            }
        }
    }

    pub(super) fn client_step(&mut self, number: usize) -> Result<(), String> {
        let think = self.delay(self.plan.think_us);
        let slower = if self.clients[number].group == GroupId::META { 5 } else { 1 };
        self.at(think * slower, Event::Client(number));
        let group = self.clients[number].group;
        // Choose among all nodes that believe that they lead, including a deposed leader.
        let leading = |at: &usize| {
            let life = self.machines[*at].life.as_ref().filter(|_| self.can_serve(*at))?;
            Some((*at, life.handles[&group].leading()?))
        };
        let leaders: Vec<(usize, Term)> = (0..self.machines.len()).filter_map(|at| leading(&at)).collect();
        if self.rng.chance(400) {
            let followers = self.rng.chance(300);
            let all: Vec<usize> = (0..self.machines.len()).filter(|at| self.machines[*at].life.is_some()).collect();
            let any = if followers { self.rng.pick(&all).copied() } else { self.rng.pick(&leaders).map(|(at, _)| *at) };
            any.filter(|at| self.can_serve(*at)).into_iter().for_each(|at| self.read(number, at, group));
        } else if let Some((machine, term)) = self.rng.pick(&leaders).copied() {
            self.propose(number, machine, term)?;
        }
        Ok(())
    }

    /// Makes every client read and write once. A slow client can go many seconds without choosing both by itself.
    pub(super) fn call_leaders(&mut self) -> Result<(), String> {
        for number in 0..self.clients.len() {
            let group = self.clients[number].group;
            if let Some((leader, _)) = self.leader(group).filter(|(leader, _)| self.can_serve(*leader)) {
                self.read(number, leader, group);
                if let Some(term) = self.process_mut(leader).handles[&group].leading() {
                    self.propose(number, leader, term)?;
                }
            }
        }
        Ok(())
    }

    /// Returns whether a machine can serve requests from its own rows.
    fn can_serve(&self, machine: usize) -> bool {
        !self.machines[machine].paused && !self.is_clock_off(machine)
    }

    fn propose(&mut self, number: usize, machine: usize, term: Term) -> Result<(), String> {
        let (life, group) = (self.machines[machine].lives, self.clients[number].group);
        let is_current = |view: &GroupView| (view.machine, view.life, view.term) == (machine, life, term);
        if !self.clients[number].view.is_some_and(|view| is_current(&view)) {
            let Some(store) = self.process_mut(machine).slots[&group].get() else { return Ok(()) };
            let mark = mark(&store, &writer(number)).map_err(|error| error.to_string())?;
            let floor_ns = mark.map_or(0, |mark| mark.now_ns);
            let view = GroupView { machine, life, term, epoch: self.epoch(), n: 0, floor_ns };
            self.clients[number].view = Some(view);
            self.propose_one(number, view)?;
        }
        for _ in 0..self.rng.between(1, 3) {
            let Some(view) = &mut self.clients[number].view else { return Ok(()) };
            view.n += 1;
            let view = *view;
            self.propose_one(number, view)?;
        }
        self.schedule_components(machine);
        Ok(())
    }

    fn propose_one(&mut self, number: usize, view: GroupView) -> Result<(), String> {
        let GroupView { machine, term, epoch, n, floor_ns, .. } = view;
        self.clients[number].sent += 1;
        let (sent, group) = (self.clients[number].sent, self.clients[number].group);
        let key = Bytes::from(vec![ROW, number as u8, self.rng.below(KEYS) as u8]);
        let mut value = sent.to_be_bytes().to_vec();
        value.resize(8 + self.rng.below(self.plan.value_bytes_max) as usize, sent as u8);
        // As at a node's ingress, a full disk admits only writes that free space.
        let disk_full = self.process_mut(machine).ready_loop.room().refuses(group);
        self.counts.no_rooms += u64::from(disk_full);
        let ops = match n {
            0 => vec![],
            _ if disk_full || self.rng.chance(100) => vec![Op::Delete { key }],
            _ => vec![Op::Put { key, value: value.into() }],
        };
        let fence = Fence { writer: writer(number), epoch, n };
        let id: EntryId = (group, fence.writer.clone(), epoch, n);
        let now_ns = self.slewed_ns(machine)?.max(floor_ns);
        let life = self.process_mut(machine);
        let settled = life.settled.clone();
        let done = Box::new(move |how| settled.put((id, how)));
        life.handles[&group].propose(term, Entry { fence, now_ns, ops }, done);
        Ok(())
    }

    fn read(&mut self, number: usize, machine: usize, group: GroupId) {
        // A new group starts with index 1 already applied.
        let floor = self.checkers.reads.floor(group).max(Index(1));
        let life = self.process_mut(machine);
        let reads = life.reads.clone();
        let done = Box::new(move |answer: Result<(), _>| reads.put((number, floor, answer.is_ok())));
        life.handles[&group].read(done);
        self.schedule_components(machine);
    }

    /// Handles the outcomes of the clients' proposals and reads, right after the step that produced them.
    pub(super) fn handle_client_outcomes(&mut self, machine: usize) -> Result<(), String> {
        while let Some((id, how)) = self.machines[machine].life.as_ref().and_then(|life| life.settled.take()) {
            self.checkers.settled(&id, how)?;
            self.trace.line(self.now, format_args!("{id:?} {how:?}"));
            let client: usize = id.1.trim_start_matches("client-").parse().map_err(|_| "the writer is not a client")?;
            let client = &mut self.clients[client];
            match how {
                Settled::Applied => {
                    self.counts.acknowledged += 1;
                    client.healed.0 += u64::from(!self.faulty);
                }
                Settled::NotRun => self.counts.not_run += 1,
                Settled::Unknown => self.counts.unknown += 1,
            }
            if how != Settled::Applied && client.view.is_some_and(|view| view.epoch == id.2) {
                client.view = None;
            }
        }
        while let Some((number, floor, succeeded)) =
            self.machines[machine].life.as_ref().and_then(|life| life.reads.take())
        {
            let group = self.clients[number].group;
            let slot = &self.process_mut(machine).slots[&group];
            let Some(store) = slot.get().filter(|_| succeeded) else { continue };
            let state = store.view(|rows| Ok(rows.state().clone())).map_err(|error| error.to_string())?;
            // The lowest index that a read may see decreases only when a forced removal rolls the group back, which may
            // happen while the read waits.
            let floor = floor.min(self.checkers.reads.floor(group).max(Index(1)));
            self.checkers.reads.read(group, floor, state.applied, store.replica())?;
            self.counts.reads += 1;
            self.clients[number].healed.1 += u64::from(!self.faulty);
        }
        Ok(())
    }
}
