//! A replica's waiting reads and its lease. The module `reads` runs the ReadIndex rounds that serve them.

use super::effect::{Effect, Outcome};
use super::input::Ticket;
use super::settings::Settings;
use raft::StateRole;
use raft::eraftpb as pb;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::{Index, ReplicaId};

pub(super) struct PendingRead {
    pub(super) ticket: Ticket,
    since: Duration,
}

pub(super) struct ReadRound {
    pub(super) context: Vec<u8>,
    pub(super) reads: Vec<PendingRead>,
    pub(super) started: Duration,
    /// The term and role in which the round began. If either changes, raft-rs may have dropped the round silently
    /// (Raft §5).
    pub(super) term: u64,
    pub(super) role: StateRole,
    pub(super) second: Option<SecondRequest>,
}

/// The heartbeat of a leader's short round that is sent only if the preferred follower has not answered by `due`.
pub(super) struct SecondRequest {
    pub(super) heartbeat: pb::Message,
    pub(super) due: Duration,
}

/// A replica's reads.
#[derive(Default)]
pub(super) struct Reads {
    pub(super) waiting: Vec<PendingRead>,
    pub(super) round: Option<ReadRound>,
    /// Reads whose index is known but not applied yet.
    pub(super) confirmed: BTreeMap<u64, Vec<Ticket>>,
    pub(super) rounds: u64,
    /// The latest round of each replica and incarnation that has asked this leader for a full round.
    pub(super) latest_requests: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The follower that a leader asks first in a short round.
    pub(super) preferred: Option<ReplicaId>,
    /// The leader's first round from this time on goes to both followers.
    pub(super) next_full_round: Duration,
}

/// A period in which no other replica can lead, as proven by a ReadIndex round.
#[derive(Default)]
pub(super) struct Lease {
    pub(super) term: u64,
    pub(super) until: Duration,
    /// No lease is valid in this term, because leadership was or may be transferred (Raft §6).
    pub(super) forfeited_in: Option<u64>,
}

impl Reads {
    pub(super) fn add(&mut self, ticket: Ticket, now: Duration) {
        self.waiting.push(PendingRead { ticket, since: now });
    }

    /// Answers the confirmed reads up to `index`, which is now applied.
    pub(super) fn applied(&mut self, index: u64, out: &mut Vec<Effect>) {
        while let Some(entry) = self.confirmed.first_entry() {
            let at = *entry.key();
            if at > index {
                break;
            }
            for ticket in entry.remove() {
                out.push(Effect::Answer { ticket, outcome: Outcome::ReadAt(Index(at)) });
            }
        }
    }

    /// Answers `NotRun` to all reads, because the replica is gone.
    pub(super) fn abandon(&mut self, out: &mut Vec<Effect>) {
        let round = self.round.take().map(|round| round.reads).unwrap_or_default();
        let waiting = std::mem::take(&mut self.waiting);
        let unconfirmed = round.into_iter().chain(waiting).map(|read| read.ticket);
        let confirmed = std::mem::take(&mut self.confirmed).into_values().flatten();
        out.extend(unconfirmed.chain(confirmed).map(|ticket| Effect::Answer { ticket, outcome: Outcome::NotRun }));
    }

    /// Returns the reads of the current round to the waiting queue, ahead of the newer reads.
    pub(super) fn return_round(&mut self) {
        if let Some(mut round) = self.round.take() {
            round.reads.append(&mut self.waiting);
            self.waiting = round.reads;
        }
    }

    /// Retries a round that is overdue, and answers `NotRun` to reads that have waited too long. raft-rs never reports
    /// a lost round (Raft §5).
    pub(super) fn expire(&mut self, now: Duration, settings: &Settings, out: &mut Vec<Effect>) {
        if self.round.as_ref().is_some_and(|round| now >= round.started + settings.read_round_max) {
            self.return_round();
        }
        self.waiting.retain(|read| {
            let keep = now < read.since + settings.read_max;
            if !keep {
                out.push(Effect::Answer { ticket: read.ticket, outcome: Outcome::NotRun });
            }
            keep
        });
    }
}
