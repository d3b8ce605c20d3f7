//! Passes peers' messages, proposals and ticks to raft-rs. The messages listed in Raft §1.2 are dropped before the
//! library sees them.

use super::copy_state::Copied;
use super::effect::{Effect, Outcome};
use super::input::Ticket;
use super::mutants::Mutant;
use super::replica::Replica;
use super::seed::Damage;
use super::settings::Settings;
use crate::invariants::one_leader;
use bytes::Bytes;
use protobuf::Message as _;
use raft::StateRole;
use raft::eraftpb as pb;
use raft::eraftpb::MessageType::{
    MsgAppend, MsgHeartbeat, MsgPropose, MsgReadIndex, MsgRequestPreVote, MsgRequestVote, MsgSnapshot, MsgTimeoutNow,
    MsgTransferLeader,
};
use std::time::Duration;
use wire::ids::{ReplicaId, Term};

/// Whether a peer's message would make the log longer.
pub fn brings_entries(bytes: &Bytes) -> bool {
    let message = pb::Message::parse_from_carllerche_bytes(bytes);
    message.is_ok_and(|message| message.get_msg_type() == MsgAppend && !message.entries.is_empty())
}

impl Replica {
    /// Handles a peer's message. Errors from raft-rs are ignored: they mean a late response from a removed replica, or
    /// a message type that is only valid locally.
    pub(super) fn step(
        &mut self,
        to: ReplicaId,
        bytes: &Bytes,
        now: Duration,
        settings: &Settings,
    ) -> Result<(), Damage> {
        // This copies the entries. Otherwise a small one would keep the connection's whole buffer in memory until it is
        // purged, with the large entries of other groups.
        let Ok(message) = pb::Message::parse_from_bytes(bytes) else {
            tracing::warn!(group = %self.group, "dropped a Raft message that could not be decoded");
            return Ok(());
        };
        // Raft §4: replica ids are never reused, so a message addressed to another id is not meant for this replica.
        if to != self.id || message.to != self.id.0 || message.from == raft::INVALID_ID {
            return Ok(());
        }
        if matches!(message.get_msg_type(), MsgAppend | MsgHeartbeat) && self.is_of_second_leader(&message) {
            return Ok(());
        }
        self.check_rollback(&message)?;
        if !self.screen_for_copies(&message, settings) {
            return Ok(());
        }
        let mutants = settings.mutants;
        let dropped = match message.get_msg_type() {
            // A follower would silently forward the proposal and return `Ok(())` without an index (Raft §1.2).
            MsgPropose => !mutants.has(Mutant::PeersPropose),
            // Only this node may request a transfer of its leadership.
            MsgTransferLeader => true,
            // A snapshot is accepted only as `Input::Staged`, together with its rows (Raft §3).
            MsgSnapshot => true,
            // P25: a replica that has just started refuses votes, because it may have granted a lease before its
            // restart. A vote for a leadership transfer is exempt, because the old leader has given up its lease
            // (Raft §6) and such votes bypass leases anyway.
            MsgRequestVote | MsgRequestPreVote => {
                let handed_over = message.context == *raft::CAMPAIGN_TRANSFER;
                now < self.refuse_votes_until && !handed_over && !mutants.has(Mutant::NoRefusal)
            }
            // Raft §3, §4: this message starts a campaign.
            MsgTimeoutNow => self.must_not_campaign(settings),
            _ => false,
        };
        if dropped {
            return Ok(());
        }
        if self.can_answer_at_once(&message, settings) {
            self.answer_at_once(message, now, settings);
            return Ok(());
        }
        if message.get_msg_type() == MsgReadIndex && self.is_repeated_request(&message, settings) {
            return Ok(());
        }
        if message.get_msg_type() == MsgTimeoutNow {
            self.forfeit_lease();
        }
        self.note_denied_vote(&message, settings);
        self.note_announced_hold(&message);
        self.note_first_answer(&message);
        let _ = self.node.step(message);
        Ok(())
    }

    /// Whether the message comes from a second leader of this term, which means that some replica has forgotten its
    /// vote. The fault may be in another replica, so this replica keeps following the leader that it already knows.
    fn is_of_second_leader(&self, message: &pb::Message) -> bool {
        let Some(known) = self.leader().filter(|_| message.term == self.node.raft.term) else { return false };
        let checked = one_leader(self.group, Term(message.term), known, ReplicaId(message.from));
        checked
            .inspect_err(|violation| {
                tracing::error!(violation, "dropped a Raft message from a second leader of the same term")
            })
            .is_err()
    }

    /// Whether a campaign would panic in raft-rs. It would during a snapshot installation (Raft §3), and in a follower
    /// that became the sole voter before its log was synced (Raft §4). A leader with an unsynced log keeps ticking,
    /// because its learners need heartbeats. A replica from a copy must catch up first (P44).
    pub(super) fn must_not_campaign(&self, settings: &Settings) -> bool {
        let may_campaign = |copied: &Copied| !copied.is_asking() && settings.mutants.has(Mutant::CopyCampaigns);
        if self.copied.as_ref().is_some_and(|copied| copied.is_behind() && !may_campaign(copied)) {
            return true;
        }
        if self.installing() && !settings.mutants.has(Mutant::TickInstalling) {
            return true;
        }
        let raft = &self.node.raft;
        let sole = raft.prs().is_singleton() && raft.promotable() && raft.state != StateRole::Leader;
        sole && raft.raft_log.persisted < raft.raft_log.last_index() && !settings.mutants.has(Mutant::SoleVoterTicks)
    }

    /// Ends the reads and snapshot transfers that are overdue.
    pub(super) fn expire(&mut self, now: Duration, settings: &Settings, out: &mut Vec<Effect>) {
        self.reads.expire(now, settings, out);
        self.expire_snapshots(now, settings);
    }

    /// Advances the replica's Raft timers. This runs at most once per batch of inputs (Raft §1.3).
    pub(super) fn tick(&mut self, settings: &Settings) {
        self.tick_copy(settings);
        if self.must_not_campaign(settings) {
            return;
        }
        // A sole voter need not wait for an election timeout.
        let raft = &self.node.raft;
        if std::mem::take(&mut self.fresh) && raft.prs().is_singleton() && raft.promotable() {
            let _ = self.node.campaign();
            return;
        }
        self.tick_failover(settings);
        if !settings.mutants.has(Mutant::RandomTimeouts) {
            let timeout = self.election_timeout(settings);
            self.node.raft.set_randomized_election_timeout(timeout);
        }
        self.note_activity();
        // Repeat the transfer until it succeeds or is abandoned, because the target may have had entries to apply
        // first.
        if let Some(to) = self.node.raft.lead_transferee {
            self.transfer(ReplicaId(to));
        }
        if self.node.tick() && self.node.raft.state != StateRole::Leader {
            self.campaigns += 1;
        }
    }

    /// Derives the election timeout from the seed. It replaces the only random number in raft-rs, and is set before
    /// every tick (Raft §7).
    fn election_timeout(&self, settings: &Settings) -> usize {
        let ticks = settings.election_ticks as u64;
        let parts = [settings.seed, self.id.0, self.node.raft.term, self.campaigns];
        (ticks + parts.into_iter().fold(0, mix) % ticks) as usize
    }

    /// Queues the delayed proposals that have waited long enough.
    pub(super) fn release_delayed(&mut self, now: Duration, settings: &Settings) {
        if self.node.raft.state != StateRole::Leader {
            return self.queued_proposals.extend(self.delayed.take_all());
        }
        self.queued_proposals.extend(std::iter::from_fn(|| self.delayed.next_due(now, settings)));
    }

    /// Appends all queued proposals together, so that each peer gets them in one message. A proposal is rejected unless
    /// this replica leads in exactly the proposal's term (Raft §5).
    pub(super) fn propose_all(&mut self, out: &mut Vec<Effect>) {
        let (leads, term) = (self.node.raft.state == StateRole::Leader, Term(self.node.raft.term));
        let mut entries = Vec::with_capacity(self.queued_proposals.len());
        let mut tickets = Vec::with_capacity(self.queued_proposals.len());
        for (ticket, proposed_in, data) in std::mem::take(&mut self.queued_proposals) {
            if !leads || proposed_in != term {
                out.push(Effect::Answer { ticket, outcome: Outcome::NotLeader(self.leader()) });
                continue;
            }
            tickets.push(ticket);
            entries.push(pb::Entry { data, ..pb::Entry::default() });
        }
        if entries.is_empty() {
            return;
        }
        let mut message = pb::Message::default();
        message.set_msg_type(MsgPropose);
        message.from = self.id.0;
        message.set_entries(entries.into());
        let first = self.node.raft.raft_log.last_index() + 1;
        // Raft §4, §5: raft-rs drops the whole message during a transfer or above the limit of uncommitted bytes.
        let taken = self.node.raft.step(message).is_ok();
        if taken {
            self.announced_commit = self.node.raft.raft_log.committed;
        }
        for (offset, ticket) in tickets.into_iter().enumerate() {
            if taken {
                self.proposals.remember(first + offset as u64, term.0, ticket);
            } else {
                out.push(Effect::Answer { ticket, outcome: Outcome::NotRun });
            }
        }
    }

    /// Records the ticket of the entry that was just proposed, which is the last in the log (Raft §5).
    pub(super) fn remember_last(&mut self, ticket: Ticket) {
        let raft = &self.node.raft;
        self.proposals.remember(raft.raft_log.last_index(), raft.term, ticket);
    }
}

/// One round of splitmix64 over an accumulator.
fn mix(state: u64, part: u64) -> u64 {
    let mut z = state.wrapping_add(part).wrapping_add(0x9E37_79B9_7F4A_7C15);
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}
