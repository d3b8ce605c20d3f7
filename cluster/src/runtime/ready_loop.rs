//! The ready loop. Each iteration, or *turn*, converts requests into inputs, runs the consensus core once, and converts
//! its effects into jobs for the other threads.

use super::applier::ApplyJob;
use super::disk::{DiskLevel, DiskPressure};
use super::fsync_times::DiskSpeed;
use super::leadership::Leaderships;
use super::request::{ChangeDone, LoopRequest, ViewsDone};
use super::slow_disk::SlowDiskDetector;
use super::snapshots::SnapshotJob;
use super::writer::LogJob;
use crate::consensus::{Core, Effect, GroupView, Input, Outcome, Role, Sync, Ticket, brings_entries};
use crate::exclusions::{Exclusion, Exclusions};
use crate::group::{Done, NotLeading, ReadDone, Settled};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// A job that the ready loop hands to another thread.
pub enum LoopJob {
    Log(LogJob),
    Apply(ApplyJob),
    /// Flush the group's state, so that its log can be purged.
    Flush(GroupId),
    Snapshot(SnapshotJob),
    /// Send a message to the node that holds the replica.
    Send {
        group: GroupId,
        to: ReplicaId,
        bytes: Bytes,
    },
}

/// A caller that waits for the outcome of a request, which is identified by a ticket.
enum Waiter {
    Proposal(Done),
    Read(ReadDone),
    Change(ChangeDone),
}

pub struct ReadyLoop {
    core: Core,
    waiting: BTreeMap<Ticket, Waiter>,
    next_ticket: u64,
    leaderships: Leaderships,
    /// The groups that this node leads but does not serve yet, because it has applied no entry of its term. The value
    /// is the term, and whether this node is the sole voter.
    awaiting: BTreeMap<GroupId, (Term, bool)>,
    /// The requests to open a replica that wait for the destruction of its predecessor.
    opening: BTreeMap<GroupId, LoopRequest>,
    effects: Vec<Effect>,
    slow_disk_detector: SlowDiskDetector,
    disk_speed: DiskSpeed,
    /// Why this node should lead no group.
    exclusions: Exclusions,
    disk: DiskPressure,
    /// When leadership transfers were last attempted, and how many attempts there have been in a row.
    transfers: (Duration, u64),
    /// When the last iteration of the loop ran.
    turned: Duration,
}

/// If two iterations of the loop are further apart than this, the process was stalled.
const STALL_THRESHOLD: Duration = Duration::from_secs(1);

impl ReadyLoop {
    pub(super) fn new(core: Core, leaderships: Leaderships) -> ReadyLoop {
        ReadyLoop {
            core,
            waiting: BTreeMap::new(),
            next_ticket: 0,
            leaderships,
            awaiting: BTreeMap::new(),
            opening: BTreeMap::new(),
            effects: Vec::new(),
            slow_disk_detector: SlowDiskDetector::default(),
            disk_speed: DiskSpeed::default(),
            exclusions: Exclusions::default(),
            disk: DiskPressure::default(),
            transfers: (Duration::ZERO, 0),
            turned: Duration::ZERO,
        }
    }

    pub fn core(&self) -> &Core {
        &self.core
    }

    /// Runs one turn (iteration) of the loop. The caller must read `now` after it has collected `requests` (Raft §1.1).
    pub fn turn(&mut self, requests: Vec<LoopRequest>, now: Duration) -> Vec<LoopJob> {
        let (mut jobs, mut view_requests) = (Vec::new(), Vec::new());
        // Ticks come every 50 ms even if the disk is slow, so a long gap between turns means that the whole process was
        // stalled.
        if now.saturating_sub(std::mem::replace(&mut self.turned, now)) > STALL_THRESHOLD {
            self.slow_disk_detector.process_stalled(now);
        }
        let synced = requests.iter().filter_map(|request| match request {
            LoopRequest::Input(Input::Synced(id)) => Some(*id),
            _ => None,
        });
        if let Some(last) = synced.max() {
            self.slow_disk_detector.synced(last, now);
        }
        self.slow_disk_detector.baseline = self.disk_speed.exchange(self.slow_disk_detector.times(now));
        let requests = std::mem::take(&mut self.opening).into_values().chain(requests);
        let inputs: Vec<Input> =
            requests.filter_map(|request| self.input(request, &mut jobs, &mut view_requests)).collect();
        let inputs = inputs.into_iter().chain(self.transfer_leaderships(now)).collect();
        self.core.set_disk_low(self.disk.level() > DiskLevel::Fine);
        self.core.turn(inputs, now, &mut self.effects);
        let is_answer = |effect: &Effect| matches!(effect, Effect::Answer { .. });
        let (answers, effects): (Vec<_>, Vec<_>) = std::mem::take(&mut self.effects).into_iter().partition(is_answer);
        for effect in effects {
            if let Effect::Append { id, sync: Sync::Disk, .. } = &effect {
                self.slow_disk_detector.begun(*id, now);
            }
            self.carry_out(effect, &mut jobs);
        }
        self.begin_serving();
        // Answer the callers last, because a caller continues at once on another thread and must see the new
        // leadership.
        for answer in answers {
            self.carry_out(answer, &mut jobs);
        }
        for send_views in view_requests {
            send_views(self.core.groups().filter_map(|group| self.core.view(group)).collect());
        }
        jobs
    }

    fn input(
        &mut self,
        request: LoopRequest,
        jobs: &mut Vec<LoopJob>,
        view_requests: &mut Vec<ViewsDone>,
    ) -> Option<Input> {
        let mut ticket = |waiting| {
            self.next_ticket += 1;
            self.waiting.insert(Ticket(self.next_ticket), waiting);
            Ticket(self.next_ticket)
        };
        Some(match request {
            LoopRequest::Propose { group, term, entry, done } => {
                Input::Propose { group, ticket: ticket(Waiter::Proposal(done)), entry, term }
            }
            LoopRequest::Read { group, done } => Input::Read { group, ticket: ticket(Waiter::Read(done)) },
            LoopRequest::Change { group, change, done } => {
                Input::Change { group, ticket: ticket(Waiter::Change(done)), change }
            }
            LoopRequest::Look { done } => {
                view_requests.push(done);
                return None;
            }
            LoopRequest::Tail { group, replica, done } => {
                done(self.core.tail(group, replica));
                return None;
            }
            LoopRequest::ReadLog { group, indexes, done } => {
                done(self.core.read_log(group, indexes));
                return None;
            }
            LoopRequest::Open { seed, store } => {
                // The applier empties the group's `ReplicaCell` before the core drops the old replica, so this request
                // can arrive while the old replica still exists. It must then be kept, because its sender cannot create
                // the new replica a second time.
                if let Some(present) = self.core.view(seed.group) {
                    if present.replica != seed.replica {
                        self.opening.insert(seed.group, LoopRequest::Open { seed, store });
                    }
                    return None;
                }
                // The applier must know the replica before any of its entries arrive.
                jobs.push(LoopJob::Apply(ApplyJob::Open { group: seed.group, store }));
                Input::Open(seed)
            }
            LoopRequest::Destroy { group, replica } => {
                // A repeated request must not destroy a newer replica of the same group.
                if self.core.view(group).is_some_and(|present| present.replica != replica) {
                    return None;
                }
                self.lead(group, None);
                if let Some(leadership) = self.leaderships.get(&group) {
                    // Forget the leader, because a destroyed replica no longer learns of changes.
                    leadership.set_leader(None);
                }
                jobs.push(LoopJob::Apply(ApplyJob::Destroy { group, replica }));
                return None;
            }
            LoopRequest::Flush(group) => {
                jobs.push(LoopJob::Flush(group));
                return None;
            }
            // To Raft this is a lost message. The leader resends it, and this node catches up when it has disk space.
            LoopRequest::Input(Input::Message { group, bytes, .. })
                if !self.disk.accepts_entries(group) && brings_entries(&bytes) =>
            {
                return None;
            }
            LoopRequest::Input(input) => input,
        })
    }

    fn carry_out(&mut self, effect: Effect, jobs: &mut Vec<LoopJob>) {
        match effect {
            Effect::Append { id, batch, sync } => jobs.push(LoopJob::Log(LogJob { id, batch, sync })),
            Effect::Apply { group, entries } => {
                // The callbacks go with the entries, so that the applier can answer without another thread switch.
                let entries = entries.into_iter().map(|entry| {
                    let done = entry.ticket.and_then(|ticket| self.proposal(ticket));
                    (entry, done)
                });
                jobs.push(LoopJob::Apply(ApplyJob::Entries { group, entries: entries.collect() }));
            }
            Effect::Answer { ticket, outcome } => self.answer(ticket, outcome),
            Effect::Role { group, role, term, leader, conf } => {
                if let Some(leadership) = self.leaderships.get(&group) {
                    leadership.set_leader(leader);
                }
                let sole = conf.voters.len() == 1 && conf.voters_outgoing.is_empty();
                self.lead(group, (role == Role::Leader).then_some((term, sole)));
            }
            Effect::Send { group, to, bytes } => jobs.push(LoopJob::Send { group, to, bytes }),
            Effect::Flush { group } => jobs.push(LoopJob::Flush(group)),
            Effect::Flip { group, replica, generation, applied, conf } => {
                jobs.push(LoopJob::Apply(ApplyJob::Flip { group, replica, generation, applied, conf }));
            }
            Effect::Discard { group, generation } => jobs.push(LoopJob::Apply(ApplyJob::Discard { group, generation })),
            Effect::Build { group, to } => jobs.push(LoopJob::Snapshot(SnapshotJob::Build { group, to })),
            Effect::Stream { group, to, snapshot, message } => {
                jobs.push(LoopJob::Snapshot(SnapshotJob::Stream { group, to, snapshot, message }));
            }
            Effect::Release { snapshot, .. } => jobs.push(LoopJob::Snapshot(SnapshotJob::Release { snapshot })),
        }
    }

    /// Returns the shared set of reasons why this node should lead no group.
    pub fn yields(&self) -> Exclusions {
        self.exclusions.clone()
    }

    /// Returns the shared disk state, which the disk monitor updates.
    pub fn room(&self) -> DiskPressure {
        self.disk.clone()
    }

    /// Returns the shared durations of this node's fsyncs and those of its peers.
    pub fn disk_speed(&self) -> DiskSpeed {
        self.disk_speed.clone()
    }

    /// While there is a reason why this node should lead no group, transfers its leaderships to peers that are keeping
    /// up.
    fn transfer_leaderships(&mut self, now: Duration) -> Vec<Input> {
        // The interval is short because callers wait during a transfer. A repeat does not restart a transfer in
        // progress.
        const AGAIN: Duration = Duration::from_millis(100);
        // After this many attempts Raft has abandoned the transfer, so another target is tried.
        const TRIES: u64 = 7;
        let slow = self.slow_disk_detector.is_slow(now);
        if self.exclusions.set(Exclusion::Slow, slow) {
            let (own, peers) = (self.slow_disk_detector.times(now), self.slow_disk_detector.baseline);
            match slow {
                true => tracing::warn!(?own, ?peers, "the log's disk is too slow; this node gives up its leaderships"),
                false => tracing::info!("the log's disk is no longer considered slow"),
            }
        }
        // A disk that is only slow on average can wait for the placement controller, which knows the nodes that may lead.
        // A transfer from here could choose another slow node, which would hand the leadership back.
        if !self.exclusions.any_but(Exclusion::Slow) && !self.slow_disk_detector.is_stalled(now) {
            self.transfers.1 = 0;
            return Vec::new();
        }
        if now < self.transfers.0 + AGAIN {
            return Vec::new();
        }
        let turn = self.transfers.1 / TRIES;
        self.transfers = (now, self.transfers.1 + 1);
        let led = self.core.groups().filter_map(|group| self.core.view(group)).filter(|view| view.role == Role::Leader);
        let transferee = |view: GroupView| {
            let able = view
                .peers
                .iter()
                .filter(|peer| peer.active && view.conf.votes(peer.replica) && self.disk.may_lead(peer.replica));
            // A peer that lacks only a few entries may still lack many megabytes.
            let is_any_caught_up = able.clone().any(|peer| peer.caught_up);
            let able = able.filter(|peer| peer.caught_up || !is_any_caught_up);
            let to = transferee(view.group, turn, able.map(|peer| (peer.replica, peer.matched)).collect())?;
            Some(Input::Transfer { group: view.group, to })
        };
        led.filter_map(transferee).collect()
    }

    fn lead(&mut self, group: GroupId, leads: Option<(Term, bool)>) {
        let Some(leadership) = self.leaderships.get(&group) else { return };
        let serves = leadership.term().is_some() && leadership.term() == leads.map(|(term, _)| term);
        leadership.set(leads.filter(|_| serves));
        match leads {
            Some(leads) if !serves => self.awaiting.insert(group, leads),
            _ => self.awaiting.remove(&group),
        };
    }

    fn begin_serving(&mut self) {
        let (core, leaderships) = (&self.core, &self.leaderships);
        self.awaiting.retain(|group, leads| {
            let serving = core.view(*group).is_some_and(|view| view.serving && view.term == leads.0);
            if serving && let Some(leadership) = leaderships.get(group) {
                leadership.set(Some(*leads));
            }
            !serving
        });
    }

    /// Takes the callback of a proposal. The callback of a membership change is left in place, because the core answers
    /// it when the change is applied.
    fn proposal(&mut self, ticket: Ticket) -> Option<Done> {
        match self.waiting.remove(&ticket)? {
            Waiter::Proposal(done) => Some(done),
            other => {
                self.waiting.insert(ticket, other);
                None
            }
        }
    }

    fn answer(&mut self, ticket: Ticket, outcome: Outcome) {
        match self.waiting.remove(&ticket) {
            Some(Waiter::Proposal(done)) => done(match outcome {
                // This cannot happen, because the callback goes to the applier with its entry. If it does, the outcome
                // is unknown.
                Outcome::Committed(_) | Outcome::Unknown | Outcome::ReadAt(_) => Settled::Unknown,
                Outcome::NotRun | Outcome::NotLeader(_) | Outcome::Refused(_) => Settled::NotRun,
            }),
            Some(Waiter::Read(done)) => done(match outcome {
                Outcome::ReadAt(_) => Ok(()),
                _ => Err(NotLeading),
            }),
            Some(Waiter::Change(done)) => done(outcome),
            // The applier has already answered this ticket.
            None => {}
        }
    }
}

/// Chooses the next leader among `able`, which lists each candidate with its matched index. It picks one that is
/// keeping up. The choice varies by group and by `turn`, which the caller increases to try another candidate.
fn transferee(group: GroupId, turn: u64, able: Vec<(ReplicaId, Index)>) -> Option<ReplicaId> {
    let most = able.iter().map(|(_, matched)| matched.0).max()?;
    let mut close: Vec<ReplicaId> = able
        .into_iter()
        .filter(|(_, matched)| matched.0 + GroupView::IN_FLIGHT >= most)
        .map(|(replica, _)| replica)
        .collect();
    close.sort_unstable();
    // Replica ids follow the same pattern in all groups, so add the group id to spread the choice over the nodes.
    close.get((group.0 + turn) as usize % close.len()).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transfer_targets_are_caught_up_and_vary_by_group_and_attempt() {
        let able = |lag: u64| vec![(ReplicaId(7), Index(1_000)), (ReplicaId(5), Index(1_000 - lag))];
        assert_eq!([2, 3, 4].map(|group| transferee(GroupId(group), 0, able(10)).unwrap().0), [5, 7, 5]);
        assert_eq!([0, 1, 2].map(|turn| transferee(GroupId(2), turn, able(10)).unwrap().0), [5, 7, 5]);
        assert_eq!([2, 3, 4].map(|group| transferee(GroupId(group), 0, able(900)).unwrap().0), [7, 7, 7]);
        assert_eq!(transferee(GroupId(1), 0, vec![]), None);
    }
}
