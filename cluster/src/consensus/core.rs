//! [`Core`] holds all replicas of a node. Each call of [`Core::turn`] takes a batch of inputs and produces a list of
//! effects.

use super::archive;
use super::commits::Commits;
use super::effect::{Effect, Outcome, Sync};
use super::input::{BatchId, Input, Ticket};
use super::mutants::Mutant;
use super::replica::Replica;
use super::retention;
use super::role::Role;
use super::seed::{Damage, LogHealth, ReplicaSeed};
use super::settings::Settings;
use super::short_rounds;
use super::view::GroupView;
use super::windows;
use crate::group::LogSlice;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use storage::log::{Entry, LogBatch};
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// The replica that this node has of a group.
enum ReplicaEntry {
    Live(Box<Replica>),
    /// The replica takes no part in its group until it is destroyed (P17).
    Damaged(ReplicaId),
}

/// One replica's part of a log batch that is in flight.
struct BatchMember {
    group: GroupId,
    replica: ReplicaId,
    /// The term of the hard state in the batch, if it has one.
    term: Option<Term>,
}

/// The consensus state of one node. The caller passes in the time, as a [`Duration`] since any fixed instant, and it
/// must never decrease.
pub struct Core {
    settings: Arc<Settings>,
    groups: BTreeMap<GroupId, ReplicaEntry>,
    touched: BTreeSet<GroupId>,
    commits: Commits,
    /// When each leader that waits for one follower in a short round will ask the other.
    second_requests: BTreeMap<GroupId, Duration>,
    /// The log batches in flight, in order.
    batches: BTreeMap<BatchId, Vec<BatchMember>>,
    next_batch: BatchId,
    /// Destroyed replicas whose logs the next log batch will delete.
    destroyed: Vec<ReplicaId>,
    next_tick: Duration,
    /// The limit on the total size of the in-memory logs applies only from this time. After a restart, this gives the
    /// log archive time to ask again for its entries to be retained.
    limit_windows_from: Duration,
    rolled_back: Option<Damage>,
    /// When the node's lease ends, if it needs one. A node takes part in consensus only while it has a lease (P29).
    active_until: Option<Duration>,
    /// The lease has ended. No replica leads, campaigns or handles messages.
    suspended: bool,
    /// Held entries are on disk too, so none are held for voters while space is low.
    is_disk_low: bool,
    /// How much of the budget for holds was used for the archive at the last tick.
    unarchived_percent: u8,
}

impl ReplicaEntry {
    fn live_mut(&mut self) -> Option<&mut Replica> {
        match self {
            ReplicaEntry::Live(replica) => Some(replica),
            ReplicaEntry::Damaged(_) => None,
        }
    }
}

impl Core {
    /// Opens all replicas of the node from their stored data (`seeds`). If a replica's data is inconsistent, the error
    /// names the replica. The caller must then open that replica as [`LogHealth::Damaged`] or refuse to start (P17).
    pub fn open(settings: Settings, seeds: Vec<ReplicaSeed>, now: Duration) -> Result<Core, Damage> {
        let mut core = Core {
            next_tick: now + settings.tick,
            limit_windows_from: now + settings.archive_start_hold,
            settings: Arc::new(settings),
            groups: BTreeMap::new(),
            touched: BTreeSet::new(),
            commits: Commits::default(),
            second_requests: BTreeMap::new(),
            batches: BTreeMap::new(),
            next_batch: BatchId(1),
            destroyed: Vec::new(),
            rolled_back: None,
            active_until: None,
            suspended: false,
            is_disk_low: false,
            unarchived_percent: 0,
        };
        for seed in seeds {
            core.insert_replica(&seed, now)?;
        }
        Ok(core)
    }

    /// Deletes the log of a replica whose rows have already been destroyed.
    pub fn forget(&mut self, replica: ReplicaId) {
        self.destroyed.push(replica);
    }

    /// Tells the core whether the node's disk is short of space.
    pub fn set_disk_low(&mut self, is_low: bool) {
        self.is_disk_low = is_low;
    }

    /// Handles a batch of inputs, and adds the resulting effects to `out`. The caller must read `now` after it has
    /// collected `inputs` (Raft §1.1).
    pub fn turn(&mut self, inputs: Vec<Input>, now: Duration, out: &mut Vec<Effect>) {
        self.check_lease(now);
        for input in inputs {
            self.handle_input(input, now, out);
        }
        let mut touched = std::mem::take(&mut self.touched);
        touched.extend(self.second_requests.iter().filter(|(_, due)| now >= **due).map(|(group, _)| *group));
        for group in &touched {
            self.second_requests.remove(group);
            if let Some(ReplicaEntry::Live(replica)) = self.groups.get_mut(group) {
                replica.process_ready(now, self.next_batch, &self.settings, out);
                replica.assert_indexes();
                self.commits.note(replica, now);
                self.second_requests.extend(replica.second_request_due().map(|due| (*group, due)));
            }
        }
        for group in self.commits.take_due(now) {
            if let Some(ReplicaEntry::Live(replica)) = self.groups.get_mut(&group) {
                replica.announce_commit();
                replica.process_ready(now, self.next_batch, &self.settings, out);
                touched.insert(group);
            }
        }
        self.append(&touched, out);
    }

    /// Returns the damage if a replica has lost entries that it acknowledged. The other replicas share its disk, so the
    /// node must stop and all of them must be replaced (P17).
    pub fn rolled_back(&self) -> Option<&Damage> {
        self.rolled_back.as_ref()
    }

    /// Returns the earliest time at which an [`Input::Tick`] takes effect.
    pub fn next_tick(&self) -> Duration {
        self.next_tick
    }

    /// Returns when [`Core::turn`] must be called even without input, which is at the next tick or earlier.
    pub fn next_turn(&self) -> Duration {
        self.second_requests.values().copied().chain(self.commits.due()).fold(self.next_tick, Duration::min)
    }

    /// Returns the index at which a read may be served without a ReadIndex round, once that index is applied. A sole
    /// voter needs no lease for this. Other leaders do, and leases are off by default (Raft §6). The caller must read
    /// `now` after the read arrived, and use [`Input::Read`] if the result is `None`.
    pub fn lease(&self, group: GroupId, now: Duration) -> Option<Index> {
        self.live(group)?.lease(now, &self.settings)
    }

    /// Returns the state of this node's replica of the group.
    pub fn view(&self, group: GroupId) -> Option<GroupView> {
        match self.groups.get(&group)? {
            ReplicaEntry::Live(replica) => Some(replica.view(&self.settings)),
            ReplicaEntry::Damaged(replica) => Some(GroupView {
                group,
                replica: *replica,
                role: Role::Damaged,
                term: Term(0),
                leader: None,
                serving: false,
                last: Index(0),
                last_term: Term(0),
                commit: Index(0),
                applied: Index(0),
                flushed: Index(0),
                conf: Default::default(),
                installing: false,
                log_bytes: 0,
                held_bytes: 0,
                pressure: 0,
                peers: Vec::new(),
                has_pending_change: false,
                copy: None,
            }),
        }
    }

    /// Returns the replica's unapplied entries, committed or not. It returns `None` while a snapshot is being installed.
    pub fn tail(&self, group: GroupId, replica: ReplicaId) -> Option<Vec<Entry>> {
        let live = self.live(group).filter(|live| live.id == replica && !live.installing())?;
        Some(live.node.store().after(live.applied))
    }

    /// Reads entries for the log archive. It returns `None` while a snapshot is being installed.
    pub fn read_log(&self, group: GroupId, indexes: RangeInclusive<u64>) -> Option<LogSlice> {
        let live = self.live(group).filter(|live| !live.installing())?;
        Some(live.read_log(indexes, self.unarchived_percent, &self.settings))
    }

    /// Suspends all replicas if the node's lease has ended, and resumes them if it was renewed.
    fn check_lease(&mut self, now: Duration) {
        let was_suspended = self.suspended;
        self.suspended = self.active_until.is_some_and(|until| now >= until);
        if !self.suspended || was_suspended {
            return;
        }
        for (group, slot) in &mut self.groups {
            if let ReplicaEntry::Live(replica) = slot {
                let raft = &mut replica.node.raft;
                raft.become_follower(raft.term, raft::INVALID_ID);
                self.touched.insert(*group);
            }
        }
    }

    /// All groups that have a replica here.
    pub fn groups(&self) -> impl Iterator<Item = GroupId> + '_ {
        self.groups.keys().copied()
    }

    fn live(&self, group: GroupId) -> Option<&Replica> {
        match self.groups.get(&group)? {
            ReplicaEntry::Live(replica) => Some(replica),
            ReplicaEntry::Damaged(_) => None,
        }
    }

    /// Returns the group's replica, and marks it so that the current call of [`Core::turn`] runs its ready loop.
    fn touch(&mut self, group: GroupId) -> Option<&mut Replica> {
        match self.groups.get_mut(&group)? {
            ReplicaEntry::Live(replica) => {
                self.touched.insert(group);
                Some(replica)
            }
            ReplicaEntry::Damaged(_) => None,
        }
    }

    fn insert_replica(&mut self, seed: &ReplicaSeed, now: Duration) -> Result<(), Damage> {
        let slot = match seed.health {
            LogHealth::Damaged => ReplicaEntry::Damaged(seed.replica),
            LogHealth::Whole | LogHealth::Copied => {
                ReplicaEntry::Live(Box::new(Replica::open(seed, now, &self.settings)?))
            }
        };
        self.groups.insert(seed.group, slot);
        self.touched.insert(seed.group);
        Ok(())
    }

    fn handle_input(&mut self, input: Input, now: Duration, out: &mut Vec<Effect>) {
        let next_batch = self.next_batch;
        let settings = Arc::clone(&self.settings);
        match input {
            Input::Tick => self.tick(now, out),
            Input::ActiveUntil(until) => {
                self.active_until = until;
                self.check_lease(now);
            }
            Input::ActiveFormat(active) => {
                drop(settings);
                Arc::make_mut(&mut self.settings).short_rounds = short_rounds::are_allowed(active);
            }
            Input::Message { .. } if self.suspended => {}
            Input::Message { group, to, bytes } => {
                if let Some(replica) = self.touch(group)
                    && let Err(damage) = replica.step(to, &bytes, now, &settings)
                {
                    replica.abandon(out);
                    self.groups.insert(group, ReplicaEntry::Damaged(damage.replica));
                    self.rolled_back = Some(damage);
                }
            }
            Input::Down { group, replica: peer } => {
                if let Some(replica) = self.touch(group) {
                    replica.peer_down(peer, &settings);
                }
            }
            Input::Propose { group, ticket, entry, term } => match self.touch(group) {
                Some(replica) => {
                    replica.queued_proposals.extend(replica.delayed.admit((ticket, term, entry), now, &settings))
                }
                None => answer_not_leader(ticket, out),
            },
            Input::Read { group, ticket } => match self.touch(group) {
                Some(replica) => replica.reads.add(ticket, now),
                None => answer_not_leader(ticket, out),
            },
            Input::Change { group, ticket, change } => match self.touch(group) {
                Some(replica) => {
                    let refused = replica.change(ticket, change, now, &settings).err();
                    out.extend(refused.map(|outcome| Effect::Answer { ticket, outcome }));
                }
                None => answer_not_leader(ticket, out),
            },
            Input::Synced(id) => self.synced(id, now, out),
            Input::Applied { group, index } => {
                if let Some(replica) = self.touch(group) {
                    replica.applied(index, out);
                }
            }
            Input::Flushed { group, index } => {
                if let Some(replica) = self.touch(group) {
                    replica.flushed(index);
                }
            }
            Input::Staged(staged) => match self.touch(staged.group) {
                Some(replica) => replica.staged(staged, &settings, out),
                None => out.push(Effect::Discard { group: staged.group, generation: staged.generation }),
            },
            Input::Flipped { group, generation } => {
                if let Some(replica) = self.touch(group) {
                    replica.flipped(generation, next_batch);
                }
            }
            Input::SnapshotSent { group, to, ok } => {
                if let Some(replica) = self.touch(group) {
                    replica.snapshot_sent(to, ok, now, &settings);
                }
            }
            Input::SnapshotMoved { group, to } => {
                if let Some(replica) = self.touch(group) {
                    replica.outgoing.moved(to, now + settings.snapshot_max);
                }
            }
            Input::SnapshotBuilt(handle) => match self.touch(handle.group) {
                Some(replica) => replica.snapshot_built(handle, now, &settings),
                None => out.push(Effect::Release { group: handle.group, snapshot: handle.id }),
            },
            Input::Transfer { group, to } => {
                if let Some(replica) = self.touch(group) {
                    replica.transfer(to);
                }
            }
            Input::StepDown { group } => {
                if let Some(replica) = self.touch(group) {
                    replica.step_down();
                }
            }
            Input::HoldLog { group, after } => {
                if let Some(replica) = self.touch(group) {
                    replica.archive_hold.renew(after, now);
                }
            }
            Input::Open(seed) => self.open_replica(&seed, now),
            Input::Destroy { group, replica } => self.destroy(group, replica, out),
        }
    }

    /// Raft §1.3: missed ticks are dropped (`next = now + tick`, never `next += tick`), so one call of [`Core::turn`]
    /// never runs two ticks.
    fn tick(&mut self, now: Duration, out: &mut Vec<Effect>) {
        if now < self.next_tick {
            return;
        }
        let from = if self.settings.mutants.has(Mutant::TickDebt) { self.next_tick } else { now };
        self.next_tick = from + self.settings.tick;
        for (group, slot) in &mut self.groups {
            if let ReplicaEntry::Live(replica) = slot {
                replica.expire(now, &self.settings, out);
                replica.update_holds(now, self.settings.keeps_log_for_voters && !self.is_disk_low);
                replica.recent_commit.record(replica.node.raft.raft_log.committed, now);
                if !self.suspended {
                    replica.tick(&self.settings);
                }
                self.touched.insert(*group);
            }
        }
        let mut replicas: Vec<_> = self.groups.values_mut().filter_map(ReplicaEntry::live_mut).collect();
        retention::limit(&mut replicas, now, &self.settings);
        self.unarchived_percent = archive::unarchived_percent(&replicas, &self.settings);
        replicas.into_iter().for_each(|replica| replica.release_delayed(now, &self.settings));
        windows::limit_slack(self.groups.values_mut().filter_map(ReplicaEntry::live_mut), &self.settings, out);
        if now >= self.limit_windows_from {
            windows::limit(self.groups.values_mut().filter_map(ReplicaEntry::live_mut), &self.settings, out);
        }
    }

    /// Handles synced log batches in queue order. For each, it records the hard state as durable, reports each `Ready`
    /// as persisted, and then sends its messages (Raft §1.6).
    fn synced(&mut self, id: BatchId, now: Duration, out: &mut Vec<Effect>) {
        let later = self.batches.split_off(&BatchId(id.0 + 1));
        for (batch, members) in std::mem::replace(&mut self.batches, later) {
            for BatchMember { group, replica, term } in members {
                let Some(ReplicaEntry::Live(live)) = self.groups.get_mut(&group) else { continue };
                if live.id == replica {
                    live.term_synced(term);
                    live.synced(batch, now, &self.settings, out);
                    self.touched.insert(group);
                }
            }
        }
    }

    /// Combines the pending log writes of all replicas into one batch.
    fn append(&mut self, touched: &BTreeSet<GroupId>, out: &mut Vec<Effect>) {
        let mut batch = LogBatch::default();
        let mut members = Vec::new();
        let mut must_sync = !self.destroyed.is_empty();
        batch.appends.extend(self.destroyed.drain(..).map(Replica::last_append));
        for group in touched {
            let Some(ReplicaEntry::Live(replica)) = self.groups.get_mut(group) else { continue };
            if let Some((append, sync)) = replica.take_append() {
                let term = append.hard_state.map(|hard_state| hard_state.term);
                members.push(BatchMember { group: *group, replica: replica.id, term });
                batch.appends.push(append);
                must_sync |= sync;
            }
        }
        if batch.appends.is_empty() {
            return;
        }
        let id = self.next_batch;
        self.batches.insert(id, members);
        self.next_batch = BatchId(id.0 + 1);
        out.push(Effect::Append { id, batch, sync: if must_sync { Sync::Disk } else { Sync::Order } });
    }

    /// Adds a replica to this node, unless its group already has one. A damaged replica is recorded but not run.
    fn open_replica(&mut self, seed: &ReplicaSeed, now: Duration) {
        if self.groups.contains_key(&seed.group) {
            tracing::debug!(
                group = %seed.group, replica = %seed.replica,
                "ignored a request to open a replica: the group already has one on this node"
            );
            return;
        }
        if let Err(damage) = self.insert_replica(seed, now) {
            tracing::error!(%damage, "the replica is damaged and will not take part in its group");
            self.groups.insert(seed.group, ReplicaEntry::Damaged(seed.replica));
        }
    }

    fn destroy(&mut self, group: GroupId, replica: ReplicaId, out: &mut Vec<Effect>) {
        let is_local = match self.groups.get_mut(&group) {
            Some(ReplicaEntry::Live(live)) if live.id == replica => {
                live.abandon(out);
                true
            }
            Some(ReplicaEntry::Damaged(id)) => *id == replica,
            _ => false,
        };
        if is_local {
            self.groups.remove(&group);
            self.commits.forget(group);
            self.destroyed.push(replica);
        }
    }
}

fn answer_not_leader(ticket: Ticket, out: &mut Vec<Effect>) {
    out.push(Effect::Answer { ticket, outcome: Outcome::NotLeader(None) });
}
