//! One replica: the `RawNode` of raft-rs, and the additional state that our own rules need.

use super::copy_state::Copied;
use super::delayed::{Delayed, Proposal};
use super::effect::{Effect, Outcome};
use super::holds::{ArchiveHold, VoterHold};
use super::in_progress::{Failover, Install, Shrink};
use super::input::Generation;
use super::logger::logger;
use super::memory::Memory;
use super::mutants::Mutant;
use super::outgoing::Outgoing;
use super::proposals::Proposals;
use super::read_queue::{Lease, Reads};
use super::recent_commit::RecentCommit;
use super::restart::{empty_append, recover};
use super::role::{Role, role_of};
use super::seed::{Conf, Damage, LogHealth, ReplicaSeed};
use super::settings::Settings;
use super::unsynced::Unsynced;
use crate::invariants::indexes_in_order;
use raft::{RawNode, ReadOnlyOption};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use storage::log::ReplicaAppend;
use wire::ids::{GroupId, Index, ReplicaId, Term};

pub(super) struct Replica {
    pub(super) group: GroupId,
    pub(super) id: ReplicaId,
    pub(super) node: RawNode<Memory>,
    pub(super) unsynced: Unsynced,
    pub(super) proposals: Proposals,
    /// The proposals since the ready loop last ran. They are appended together when it runs next.
    pub(super) queued_proposals: Vec<Proposal>,
    pub(super) delayed: Delayed,
    pub(super) reads: Reads,
    pub(super) lease: Lease,
    /// The membership in force.
    pub(super) conf: Conf,
    pub(super) shrink: Option<Shrink>,
    pub(super) outgoing: Outgoing,
    pub(super) archive_hold: ArchiveHold,
    pub(super) voter_hold: VoterHold,
    pub(super) recent_commit: RecentCommit,
    /// For each peer, the term and index of the last large probe, and when it was sent.
    pub(super) large_probes: BTreeMap<u64, (u64, u64, Duration)>,
    /// The snapshot being installed. Meanwhile ticks, `MsgTimeoutNow` and other snapshots are ignored (Raft §3).
    pub(super) install: Option<Install>,
    /// Identifies the stored rows of a snapshot that raft-rs has accepted but not yet returned in a `Ready`.
    pub(super) staged_generation: Option<Generation>,
    /// The pending log write. It goes into the next log batch, unless it is held back until a snapshot's rows become
    /// live (the flip).
    pub(super) append: Option<ReplicaAppend>,
    pub(super) append_must_sync: bool,
    /// The newest term whose hard state is on disk (P27).
    pub(super) durable_term: u64,
    /// The commit index that was last sent to the followers, with entries or by `announce_commit`.
    pub(super) announced_commit: u64,
    /// The last index that was emitted to the driver for applying.
    pub(super) emitted: u64,
    /// The last index that is applied.
    pub(super) applied: u64,
    /// The last applied index that is on disk.
    pub(super) flushed: u64,
    flush_requested: bool,
    /// The index of the newest change of voters for which no flush has been requested yet.
    pub(super) unflushed_voter_change: Option<u64>,
    /// Vote requests are refused until this time (P25).
    pub(super) refuse_votes_until: Duration,
    /// The number of elections that this replica has started after a timeout. It is used to vary the next timeout
    /// (Raft §7).
    pub(super) campaigns: u64,
    pub(super) failover: Failover,
    /// Set if the replica was opened from a copy of a data directory (P44).
    pub(super) copied: Option<Copied>,
    /// True until the first tick after opening.
    pub(super) fresh: bool,
    /// The peers that were active when raft-rs last reset its activity flags.
    pub(super) active_before: BTreeSet<u64>,
    emitted_role: Option<(Role, Term, Option<ReplicaId>, Conf)>,
}

impl Replica {
    /// Checks and repairs the stored data in `seed`, then opens the replica. The repair is written with the first log
    /// batch (Raft §2).
    pub(super) fn open(seed: &ReplicaSeed, now: Duration, settings: &Settings) -> Result<Replica, Damage> {
        let recovered = recover(seed)?;
        let applied = seed.state.applied.0;
        let config = raft::Config {
            id: seed.replica.0,
            election_tick: settings.election_ticks,
            min_election_tick: settings.election_ticks,
            max_election_tick: 2 * settings.election_ticks,
            heartbeat_tick: settings.heartbeat_ticks,
            // Raft §2: this is the *flushed* applied index, which was written in the same batch as the membership.
            applied,
            max_size_per_msg: settings.message_bytes_max,
            max_inflight_msgs: settings.messages_in_flight_max,
            check_quorum: true,
            pre_vote: true,
            read_only_option: ReadOnlyOption::Safe,
            // The `commits` module decides when to announce a commit.
            skip_bcast_commit: true,
            // With batching, raft-rs 0.7.0 merges entries into an empty append that has another index (`try_batching`
            // with `is_continuous_ents`), and a follower then acknowledges entries that it lacks. So `propose_all`
            // combines the queued proposals into one message instead.
            batch_append: settings.mutants.has(Mutant::BatchAppend),
            priority: 0,
            max_uncommitted_size: settings.uncommitted_bytes_max,
            max_committed_size_per_ready: settings.apply_bytes_max,
        };
        let damaged = |error: raft::Error| Damage { group: seed.group, replica: seed.replica, what: error.to_string() };
        let archive_hold = ArchiveHold::at_start(recovered.memory.bytes(), now, settings);
        // Until a leader says otherwise, a voter may need the whole log.
        let start = Some(recovered.memory.start()).filter(|_| settings.keeps_log_for_voters);
        let voter_hold = VoterHold { after: start, announced: start, dropped_before: 0 };
        let node = RawNode::new(&config, recovered.memory, &logger()).map_err(damaged)?;
        let recent_commit = RecentCommit::new(node.raft.raft_log.committed);
        let is_copy = seed.health == LogHealth::Copied && !settings.mutants.has(Mutant::CopyTakesPart);
        Ok(Replica {
            group: seed.group,
            id: seed.replica,
            node,
            unsynced: Unsynced::default(),
            proposals: Proposals::default(),
            queued_proposals: Vec::new(),
            delayed: Delayed::default(),
            reads: Reads::default(),
            lease: Lease::default(),
            conf: seed.state.conf.clone(),
            shrink: None,
            outgoing: Outgoing::default(),
            archive_hold,
            voter_hold,
            recent_commit,
            large_probes: BTreeMap::new(),
            install: None,
            staged_generation: None,
            append_must_sync: recovered.repair.is_some(),
            append: recovered.repair,
            durable_term: recovered.durable_term,
            announced_commit: 0,
            emitted: applied,
            applied,
            flushed: applied,
            flush_requested: false,
            unflushed_voter_change: None,
            refuse_votes_until: now + settings.election_max(),
            campaigns: 0,
            failover: Failover::default(),
            copied: is_copy.then(Copied::new),
            fresh: true,
            active_before: BTreeSet::new(),
            emitted_role: None,
        })
    }

    pub(super) fn leader(&self) -> Option<ReplicaId> {
        Some(ReplicaId(self.node.raft.leader_id)).filter(|leader| leader.0 != raft::INVALID_ID)
    }

    /// Panics if the replica's own indexes are out of order, because none of its answers could be trusted then.
    pub(super) fn assert_indexes(&self) {
        let log = &self.node.raft.raft_log;
        let (commit, last) = (Index(log.committed), Index(log.last_index()));
        if let Err(violation) = indexes_in_order(Index(self.flushed), Index(self.applied), commit, last) {
            panic!("{} of {}: {violation}", self.id, self.group);
        }
    }

    /// Handles the driver's notice that all entries up to `index` are applied.
    pub(super) fn applied(&mut self, index: Index, out: &mut Vec<Effect>) {
        // A snapshot installation may already have advanced the applied index beyond this notice.
        if index.0 <= self.applied {
            return;
        }
        assert!(index.0 <= self.emitted, "applied {index}, but the last emitted entry is {}", self.emitted);
        self.applied_to(index.0, out);
    }

    pub(super) fn applied_to(&mut self, index: u64, out: &mut Vec<Effect>) {
        self.applied = index;
        self.node.advance_apply_to(index);
        self.proposals.applied(index, out);
        self.reads.applied(index, out);
        self.flush_voter_change(out);
    }

    /// Requests a flush as soon as a change of voters is applied. A follower's log records that the entry is committed
    /// only with its next write. If an idle group were killed before that, all replicas would restart with the old
    /// voters, whose quorum may be gone for good.
    fn flush_voter_change(&mut self, out: &mut Vec<Effect>) {
        if self.unflushed_voter_change.take_if(|index| *index <= self.applied).is_some() {
            out.push(Effect::Flush { group: self.group });
        }
    }

    pub(super) fn flushed(&mut self, index: Index) {
        self.flushed = self.flushed.max(index.0.min(self.applied));
        self.flush_requested = false;
    }

    /// Takes the pending log write, unless it is held back until a snapshot's rows become live (Raft §3).
    pub(super) fn take_append(&mut self) -> Option<(ReplicaAppend, bool)> {
        if self.install.as_ref().is_some_and(|install| install.holds_writes()) {
            return None;
        }
        let append = self.append.take()?;
        Some((append, std::mem::take(&mut self.append_must_sync)))
    }

    /// Purges the log when it exceeds its byte limit (Raft §3). Only flushed entries are purged, or a crash would leave
    /// a gap between the state and the log. Entries that are held are not purged either.
    pub(super) fn trim(&mut self, settings: &Settings, out: &mut Vec<Effect>) {
        if self.node.store().bytes() <= settings.window_bytes_max || self.installing() {
            return;
        }
        self.purge(settings.window_bytes_max / 2, settings);
        if self.node.store().bytes() > settings.window_bytes_max + settings.flush_slack_bytes && self.awaits_flush() {
            self.request_flush(out);
        }
    }

    /// Purges the log down to `keep` bytes. It keeps entries that are not flushed, or that are held.
    pub(super) fn purge(&mut self, keep: usize, settings: &Settings) {
        let safe = if settings.mutants.has(Mutant::PurgeToApplied) { self.applied } else { self.flushed };
        let limit = safe.min(self.held_after());
        if let Some(point) = self.node.store().purge_point(keep, limit) {
            self.node.mut_store().purge(point);
            self.append.get_or_insert_with(|| empty_append(self.id)).purge = Some(point);
        }
    }

    /// Returns the index beyond which the log must not be purged.
    fn held_after(&self) -> u64 {
        let holds = [self.voter_hold.after, self.outgoing.hold(), self.archive_hold.after()];
        holds.into_iter().flatten().min().unwrap_or(u64::MAX)
    }

    /// Returns whether a flush would allow more entries to be purged.
    pub(super) fn awaits_flush(&self) -> bool {
        self.flushed < self.applied.min(self.held_after())
    }

    pub(super) fn request_flush(&mut self, out: &mut Vec<Effect>) {
        if !std::mem::replace(&mut self.flush_requested, true) {
            out.push(Effect::Flush { group: self.group });
        }
    }

    /// Emits [`Effect::Role`] if the role, term, leader or membership has changed since the last one.
    pub(super) fn emit_role(&mut self, out: &mut Vec<Effect>) {
        let raft = &self.node.raft;
        let now = (role_of(raft.state), Term(raft.term), self.leader());
        let same = self
            .emitted_role
            .as_ref()
            .is_some_and(|emitted_role| (emitted_role.0, emitted_role.1, emitted_role.2) == now);
        if same && self.emitted_role.as_ref().is_some_and(|emitted_role| emitted_role.3 == self.conf) {
            return;
        }
        let (role, term, leader) = now;
        let conf = self.conf.clone();
        self.emitted_role = Some((role, term, leader, conf.clone()));
        out.push(Effect::Role { group: self.group, role, term, leader, conf });
    }

    /// Answers every pending request, because the replica is gone.
    pub(super) fn abandon(&mut self, out: &mut Vec<Effect>) {
        for ticket in self
            .queued_proposals
            .drain(..)
            .chain(self.delayed.take_all())
            .map(|(ticket, ..)| ticket)
            .chain(self.shrink.take().map(|shrink| shrink.ticket))
        {
            out.push(Effect::Answer { ticket, outcome: Outcome::NotRun });
        }
        self.proposals.abandon(out);
        self.reads.abandon(out);
        self.release_snapshots(out);
    }

    /// Returns the write that deletes the replica's log.
    pub(super) fn last_append(id: ReplicaId) -> ReplicaAppend {
        ReplicaAppend { destroy: true, ..empty_append(id) }
    }

    /// Notes that the hard state of `term` is on disk.
    pub(super) fn term_synced(&mut self, term: Option<Term>) {
        self.durable_term = self.durable_term.max(term.map_or(0, |term| term.0));
    }

    /// Whether a snapshot has been accepted and its log reset is not durable yet.
    pub(super) fn installing(&self) -> bool {
        self.install.is_some() || self.staged_generation.is_some()
    }

    /// Releases all snapshots, because the replica is gone.
    fn release_snapshots(&mut self, out: &mut Vec<Effect>) {
        let group = self.group;
        let mut snapshot_cache = self.node.store().snapshot_cache.borrow_mut();
        snapshot_cache.retire();
        out.extend(snapshot_cache.retired.drain(..).map(|snapshot| Effect::Release { group, snapshot }));
    }
}
