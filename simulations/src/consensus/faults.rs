//! The faults of the consensus world: crashes, pauses, network partitions and wrong reports that a node is down.

use super::node::Item;
use super::plan::Sabotage;
use super::world::{Event, Fault, MS, World};
use cluster::consensus::{FailedDial, Input};
use wire::ids::GroupId;

/// How a dial to a node fails after its process has ended.
pub(super) const REFUSED: FailedDial = FailedDial { is_refused: true, has_inbound: false };

impl World {
    /// Schedules the first occurrence of every fault in the plan.
    pub fn start_faults(&mut self) {
        for fault in [Fault::Crash, Fault::Pause, Fault::Cut, Fault::Blackout] {
            self.schedule_fault(fault);
        }
    }

    fn schedule_fault(&mut self, fault: Fault) {
        let every = match fault {
            Fault::Crash => self.plan.crash_every_ms,
            Fault::Pause => self.plan.pause_every_ms,
            Fault::Cut => self.plan.cut_every_ms,
            Fault::Blackout => self.plan.crash_every_ms * 4,
        };
        if every > 0 {
            let when = self.now + self.rng.between(every / 2, every * 3 / 2) * MS;
            self.at(when, Event::Fault(fault));
        }
    }

    pub fn fault(&mut self, fault: Fault) {
        if self.network.perfect {
            return;
        }
        self.schedule_fault(fault);
        let node = self.victim();
        match fault {
            Fault::Crash => self.crash_for_a_while(node),
            Fault::Pause => {
                let ms = self.rng.between(1, self.plan.pause_ms_max);
                self.pause_for_ms(node, ms);
            }
            Fault::Cut => self.partition_randomly(node),
            Fault::Blackout => (0..self.nodes.len()).for_each(|node| self.crash_for_a_while(node)),
        }
        // Sometimes report the node as down to the others. After a pause or a partition such a report is wrong, which
        // must be safe (P37).
        if self.rng.chance(500) {
            for other in (0..self.nodes.len()).filter(|other| *other != node) {
                if self.rng.chance(800) {
                    let when = self.now + self.rng.below(100) * MS;
                    self.dial_fails(other, node, REFUSED, when);
                }
            }
        }
    }

    /// Makes a dial from `from` to `to` fail at the time `when`. As in production, the kind of failure decides whether
    /// the replicas of `to` are reported as down.
    pub(super) fn dial_fails(&mut self, from: usize, to: usize, dial: FailedDial, when: u64) {
        if !dial.means_down(self.plan.mutants) {
            return;
        }
        let replicas: Vec<_> = self.nodes[to].places.iter().map(|(group, place)| (*group, place.replica)).collect();
        for (group, replica) in replicas {
            self.at(when, Event::Arrive { node: from, item: Item::Input(Input::Down { group, replica }) });
        }
    }

    /// Picks the node for a fault: a leader half of the time, and otherwise any node.
    fn victim(&mut self) -> usize {
        let group = GroupId(self.rng.below(self.plan.groups));
        let leaders = self.leaders(group);
        if self.rng.chance(500)
            && let Some(leader) = self.rng.pick(&leaders).copied()
        {
            return leader;
        }
        self.rng.below(self.nodes.len() as u64) as usize
    }

    fn crash_for_a_while(&mut self, node: usize) {
        self.crash(node);
        if self.plan.sabotaged(Sabotage::ReuseIds) && self.rng.chance(300) {
            self.wipe(node);
        }
        let ms = self.rng.below(self.plan.down_ms_max);
        self.at(self.now + ms * MS, Event::Restart { node });
    }

    /// Erases a node's disk but keeps its replica ids.
    pub fn wipe(&mut self, node: usize) {
        for place in self.nodes[node].places.values_mut() {
            place.live = Default::default();
            place.flushed = Default::default();
        }
        let replicas: Vec<_> = self.nodes[node].places.values().map(|place| place.replica).collect();
        replicas.into_iter().for_each(|replica| self.nodes[node].log.wipe(replica));
    }

    pub fn pause_for_ms(&mut self, node: usize, ms: u64) {
        self.pauses += 1;
        self.trace.line(self.now, format_args!("n{node} pause {ms} ms"));
        self.nodes[node].paused_until = self.now + ms * MS;
    }

    fn partition_randomly(&mut self, node: usize) {
        let until = self.now + self.rng.between(50, self.plan.cut_ms_max) * MS;
        let kind = self.rng.below(5);
        self.cuts += 1;
        self.trace.line(self.now, format_args!("n{node} cut {kind}"));
        let others: Vec<usize> = (0..self.nodes.len()).filter(|other| *other != node).collect();
        match kind {
            0 => others.iter().for_each(|other| self.network.cut(node, *other, until)),
            1 => others.iter().for_each(|other| self.network.cut(*other, node, until)),
            2 => {
                if let Some(other) = self.rng.pick(&others).copied() {
                    self.network.cut(node, other, until);
                    self.network.cut(other, node, until);
                }
            }
            3 => {
                let side = self.rng.next();
                for a in 0..self.nodes.len() {
                    for b in (0..self.nodes.len()).filter(|b| (side >> a ^ side >> b) & 1 == 1) {
                        self.network.cut(a, b, until);
                    }
                }
            }
            _ => self.isolate(node, until),
        }
    }

    /// Drops all messages to and from the node until the given time.
    pub fn isolate(&mut self, node: usize, until: u64) {
        for other in (0..self.nodes.len()).filter(|other| *other != node) {
            self.network.cut(node, other, until);
            self.network.cut(other, node, until);
        }
    }

    /// Ends all faults and restarts every node that is down.
    pub fn end_faults(&mut self) -> Result<(), super::checkers::Violation> {
        self.trace.line(self.now, format_args!("faults end"));
        self.network.perfect = true;
        self.network.heal();
        for node in 0..self.nodes.len() {
            self.nodes[node].paused_until = self.nodes[node].paused_until.min(self.now);
            self.nodes[node].stalled_until = 0;
            self.restart(node)?;
        }
        Ok(())
    }
}
