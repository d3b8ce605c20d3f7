//! Keeps a replica that was opened from a copy of a data directory from losing acknowledged writes (P44).
//!
//! The copy may be old, so the replica may have forgotten terms, votes, entries and changes of the members. Whatever it
//! has promised since, the member to which it made the promise still knows. The replica therefore asks every member for
//! its term and the end of its log, and goes through the stages of [`Stage`].

use super::convert::{conf_from_raft, conf_to_raft};
use super::copy_state::{LogEnd, Stage};
use super::memory::Memory;
use super::mutants::Mutant;
use super::replica::Replica;
use super::settings::Settings;
use raft::RawNode;
use raft::eraftpb as pb;
use raft::eraftpb::MessageType::{self, MsgRequestPreVote, MsgRequestVote};
use wire::ids::{Index, ReplicaId, Term};

/// The types of the question and the answer. raft-rs uses both only inside a node, and ignores them from a peer.
const QUESTION: MessageType = MessageType::MsgBeat;
const ANSWER: MessageType = MessageType::MsgSnapStatus;

impl Replica {
    /// Handles questions and answers, and returns whether raft-rs may see the message.
    pub(super) fn screen_for_copies(&mut self, message: &pb::Message, settings: &Settings) -> bool {
        let (kind, sender) = (message.get_msg_type(), ReplicaId(message.from));
        match kind {
            QUESTION => self.answer_copy(message),
            ANSWER => self.record_answer(message, settings),
            _ => {}
        }
        let is_for_raft = !matches!(kind, QUESTION | ANSWER);
        let Some(copied) = &mut self.copied else { return is_for_raft };
        match copied.stage {
            Stage::Asking => {
                copied.senders.insert(sender);
                false
            }
            Stage::CatchingUp if matches!(kind, MsgRequestVote | MsgRequestPreVote) => {
                (Term(message.log_term), Index(message.index)) >= copied.needed_end(self.id, settings)
                    || settings.mutants.has(Mutant::CopyVotesForOldLog)
            }
            _ => is_for_raft,
        }
    }

    fn answer_copy(&mut self, question: &pb::Message) {
        let (last_term, last) = log_end(&self.node);
        let mut answer = pb::Message::default();
        answer.set_msg_type(ANSWER);
        (answer.from, answer.to, answer.term) = (self.id.0, question.from, self.node.raft.term);
        (answer.log_term, answer.index) = (last_term.0, last.0);
        answer.commit = self.emitted;
        answer.mut_snapshot().mut_metadata().set_conf_state(conf_to_raft(&self.conf));
        answer.reject = self.copied.as_ref().is_some_and(|copied| !copied.has_met_original);
        answer.context = question.context.clone();
        self.node.raft.msgs.push(answer);
    }

    fn record_answer(&mut self, answer: &pb::Message, settings: &Settings) {
        let Some(copied) = self.copied.as_mut().filter(|copied| copied.is_behind()) else { return };
        // An answer to an earlier process of this node may be older than what that process went on to promise.
        if answer.context != question_context(settings) && !settings.mutants.has(Mutant::CopyTakesOldAnswers) {
            return;
        }
        let end = (Term(answer.log_term), Index(answer.index));
        let known = copied.ends.entry(ReplicaId(answer.from)).or_insert(end);
        *known = end.min(*known);
        copied.term = copied.term.max(answer.term);
        copied.has_met_original |= !answer.reject;
        if !settings.mutants.has(Mutant::CopyKeepsMembers) {
            copied.learn_members(conf_from_raft(answer.get_snapshot().get_metadata().get_conf_state()), answer.commit);
        }
    }

    /// Asks the members at every heartbeat interval, and begins to catch up once all have answered.
    pub(super) fn tick_copy(&mut self, settings: &Settings) {
        let Some(copied) = self.copied.as_mut().filter(|copied| copied.is_behind()) else { return };
        let raft = &mut self.node.raft;
        // raft-rs gets no ticks meanwhile, and would refuse votes for ever on behalf of a leader that has gone.
        raft.election_elapsed += 1;
        copied.learn_members(self.conf.clone(), self.emitted);
        let members = copied.members(self.id, settings);
        let silent = copied.silent_members(self.id, settings).len();
        let is_enough = silent == 0 || (settings.mutants.has(Mutant::CopyAsksMajority) && silent * 2 <= members.len());
        if copied.is_asking() && copied.conf.contains(self.id) && is_enough {
            copied.stage = Stage::CatchingUp;
            if copied.term > raft.term && !settings.mutants.has(Mutant::CopyKeepsTerm) {
                raft.become_follower(copied.term, raft::INVALID_ID);
            }
            // The replica may have voted in this term. A vote for itself elects nobody, and rules out a second one.
            if raft.vote == raft::INVALID_ID && !settings.mutants.has(Mutant::CopyVotesAgain) {
                raft.vote = self.id.0;
            }
        }
        if copied.ticks.is_multiple_of(settings.heartbeat_ticks) {
            for peer in members.union(&copied.senders) {
                let mut question = pb::Message::default();
                question.set_msg_type(QUESTION);
                (question.from, question.to, question.context) = (self.id.0, peer.0, question_context(settings));
                raft.msgs.push(question);
            }
        }
        copied.ticks += 1;
    }

    /// Moves on when the log has caught up, and when it is on disk. All readies must have been processed.
    pub(super) fn advance_copy(&mut self, settings: &Settings) {
        let Some(copied) = &mut self.copied else { return };
        if copied.stage == Stage::CatchingUp && log_end(&self.node) >= copied.needed_end(self.id, settings) {
            copied.stage = Stage::Syncing(self.unsynced.last().map_or(0, |pending| pending.number));
        }
        if let Stage::Syncing(number) = copied.stage
            && (!self.unsynced.has_any_up_to(number) || settings.mutants.has(Mutant::CopySavedBeforeSync))
        {
            copied.stage = Stage::Saved;
        }
    }
}

fn log_end(node: &RawNode<Memory>) -> LogEnd {
    let log = &node.raft.raft_log;
    (Term(log.last_term()), Index(log.last_index()))
}

/// Identifies this process. The incarnation alone would not, because a copy repeats those of its original.
fn question_context(settings: &Settings) -> bytes::Bytes {
    [settings.boot.to_be_bytes(), settings.seed.to_be_bytes()].concat().into()
}
