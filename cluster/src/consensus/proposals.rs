//! Tracks which ticket waits for which log entry (Raft §5). A proposal is identified by its index and term, so the
//! entry carries no extra bytes.

use super::effect::{Effect, Outcome};
use super::input::Ticket;
use std::collections::{BTreeMap, VecDeque};
use wire::ids::Index;

/// A replica's tickets, from proposal to answer.
#[derive(Default)]
pub(super) struct Proposals {
    /// Proposals that are in the log but not decided, by (index, term).
    open: BTreeMap<(u64, u64), Ticket>,
    /// Proposals that are committed and emitted, in index order. They are answered when applied.
    applying: VecDeque<(u64, Ticket)>,
    /// The newest term of a committed entry. Only a commit in a newer term can prove that proposals at later indexes
    /// have failed.
    seen_term: u64,
}

fn answer(ticket: Ticket, outcome: Outcome) -> Effect {
    Effect::Answer { ticket, outcome }
}

impl Proposals {
    pub(super) fn remember(&mut self, index: u64, term: u64, ticket: Ticket) {
        self.open.insert((index, term), ticket);
    }

    /// Records that entry (`index`, `term`) is committed, and returns its ticket if this replica proposed it. By Raft's
    /// log matching property, any other proposal at this index, and any proposal of an older term at a later index, can
    /// never commit. Those are answered `NotRun`.
    pub(super) fn committed(&mut self, index: u64, term: u64, out: &mut Vec<Effect>) -> Option<Ticket> {
        let mine = self.open.remove(&(index, term));
        if let Some(ticket) = mine {
            self.applying.push_back((index, ticket));
        }
        if term > self.seen_term {
            self.seen_term = term;
            self.open.retain(|(_, other), ticket| {
                let keep = *other >= term;
                if !keep {
                    out.push(answer(*ticket, Outcome::NotRun));
                }
                keep
            });
        }
        mine
    }

    /// Answers the proposals up to `index`, which are now applied.
    pub(super) fn applied(&mut self, index: u64, out: &mut Vec<Effect>) {
        while self.applying.front().is_some_and(|(at, _)| *at <= index) {
            if let Some((at, ticket)) = self.applying.pop_front() {
                out.push(answer(ticket, Outcome::Committed(Index(at))));
            }
        }
    }

    /// Answers `Unknown` to the undecided proposals up to `index`, which a snapshot has skipped (Raft §5).
    pub(super) fn skipped(&mut self, index: u64, out: &mut Vec<Effect>) {
        self.open.retain(|(at, _), ticket| {
            let keep = *at > index;
            if !keep {
                out.push(answer(*ticket, Outcome::Unknown));
            }
            keep
        });
    }

    /// Answers `Unknown` to all proposals, because the replica is gone.
    pub(super) fn abandon(&mut self, out: &mut Vec<Effect>) {
        for ticket in std::mem::take(&mut self.open).into_values() {
            out.push(answer(ticket, Outcome::Unknown));
        }
        for (_, ticket) in std::mem::take(&mut self.applying) {
            out.push(answer(ticket, Outcome::Unknown));
        }
    }
}
