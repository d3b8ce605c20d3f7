//! The rules of one *pass*, which is one run of the code against a journal.
//!
//! An attempt begins with a pass in [`Mode::Replay`]. If that fails on a stored failure, a second pass makes the failed
//! requests again. [`modes`] has every change of mode.

mod afresh;
mod branches;
mod ending;
mod modes;
mod payments;
#[cfg(test)]
mod tests;
mod writes;

pub use modes::{Cause, Fact, Mode};
pub use payments::Progress;

use super::entry::{Digest, Entry, Observed, RequestKey, Source, Write};
use super::mutants::Mutant;
use crate::engine::Replay;
use crate::gateway::Gateway;
use crate::outdated::is_held;
use branches::Addressed;
use modes::{Order, Timers};
use payments::Paid;
use sdk::Error;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use wire::Outcome;

/// The most bytes of observations in a journal.
pub const OBSERVED_BYTES_MAX: usize = 1 << 20;

/// A write that has begun.
pub struct Begun {
    pub write: Write,
    /// Whether the journal had the write.
    pub is_repeated: bool,
    /// How many refusals the code had received by then.
    refusals_seen: usize,
}

/// Why a write is not sent.
pub enum Conflict {
    /// The journal has this write with another body.
    Changed,
    /// The pass has not yet repeated every journalled write.
    TooEarly,
}

/// A write that had no effect, and would have none if it were sent again.
struct Refused {
    write: Write,
    request: RequestKey,
    short_id: String,
    /// Whether its request id now has a stored refusal. Otherwise the request was not valid, met a migration or
    /// only read.
    is_stored: bool,
}

/// An error that shows that its write has had no effect.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rejection {
    /// The write's request id has a stored refusal.
    Stored,
    Invalid,
}

impl Rejection {
    fn of(error: &Error) -> Option<Rejection> {
        // The endpoint of a package marks a refusal that follows an effect, which a new request id would repeat.
        if error.failed_status().is_some() && !Mutant::RenewAfterEffect.is_on() {
            return None;
        }
        // An exception of an actor is stored like a refusal, but that of a function is not.
        if error.is_refusal() && (error.code < 500 || error.reason == "actor_failed") {
            return Some(Rejection::Stored);
        }
        (error.outcome == Outcome::NotRun && [400, 404, 413].contains(&error.code)).then_some(Rejection::Invalid)
    }
}

/// What the passes of an attempt share.
#[derive(Clone, Default)]
pub struct Setup {
    /// It is asked only for the properties of endpoints.
    pub gateway: Option<Arc<dyn Gateway>>,
    /// Whether the code has `retry: "afresh"`.
    pub is_afresh: bool,
}

#[derive(Default)]
pub struct Pass {
    pub setup: Setup,
    pub mode: Mode,
    order: Order,
    facts: BTreeSet<Fact>,

    /// The journal, followed by what this pass has added.
    pub entries: Vec<Entry>,
    /// How many entries are stored.
    pub stored: usize,
    /// How many entries must be stored before another write is sent.
    pub due: usize,
    observed_bytes: usize,

    /// The replies of the journal.
    replies: BTreeMap<RequestKey, Observed>,
    /// The fetches that this attempt has made. A later pass does not send them again.
    pub fetched: BTreeMap<RequestKey, Observed>,
    /// The fetches after the last journalled write that have no reply yet.
    unanswered: Vec<RequestKey>,
    pub open_fetches: BTreeMap<RequestKey, Progress>,

    /// The writes of the journal, each with whether this pass has repeated it.
    journalled: Vec<(Write, bool)>,
    /// Journalled writes that need no repeating, because they were refused.
    optional: Vec<Write>,
    /// The writes that this pass of a retry has begun.
    begun: BTreeSet<Write>,
    pub addressed: Addressed,
    refused: Vec<Refused>,
    /// For each write that may have taken effect, how many refusals the code had received when it began.
    refusals_seen: Vec<usize>,

    paid: Paid,
    /// The payment before which the pass has tried to do something new.
    bypassed: Option<Write>,
}

impl Pass {
    /// Begins a pass in [`Mode::Replay`] over entries of which the first `stored` are stored.
    pub fn new(entries: Vec<Entry>, stored: usize) -> Pass {
        assert!(stored <= entries.len(), "a pass has every stored entry");
        let reply = |entry: &Entry| match entry {
            Entry::Reply(observed) if !Mutant::ForgetReplies.is_on() => Some((observed.request, observed.clone())),
            _ => None,
        };
        let superseded: Vec<&Write> =
            entries.iter().filter(|entry| matches!(entry, Entry::Superseded(_))).filter_map(Entry::used_id).collect();
        let writes = entries.iter().filter_map(Entry::write).filter(|write| !superseded.contains(write));
        let fact = |entry: &Entry| match entry {
            Entry::Tape(_) => Some(Fact::EarlierTape),
            _ => entry.used_id().map(|_| Fact::EarlierWrites),
        };
        Pass {
            order: if entries.contains(&Entry::Incomplete) { Order::JournalFirst } else { Order::Any },
            facts: entries.iter().filter_map(fact).collect(),
            journalled: writes.map(|write| (write.clone(), false)).collect(),
            replies: entries.iter().filter_map(reply).collect(),
            observed_bytes: entries.iter().map(Entry::observed_bytes).sum(),
            entries,
            stored,
            ..Pass::default()
        }
    }

    pub fn note(&mut self, fact: Fact) {
        self.facts.insert(fact);
    }

    pub fn knows(&self, fact: Fact) -> bool {
        self.facts.contains(&fact)
    }

    pub fn tape(&self) -> Replay {
        let piece = |entry: &Entry| match entry {
            Entry::Tape(piece) if !Mutant::ForgetTape.is_on() => Some(piece.clone()),
            _ => None,
        };
        let tape = self.entries.iter().filter_map(piece).collect();
        Replay::default().tape(tape).replays_timers(matches!(self.mode, Mode::Replay | Mode::Repeat(Timers::Replayed)))
    }

    pub fn is_retry(&self) -> bool {
        !self.journalled.is_empty()
    }

    /// Returns whether a server has accepted a request that had failed before, and no other request has failed.
    pub fn has_recovered(&self) -> bool {
        self.knows(Fact::AcceptedFetch) && !self.knows(Fact::NewFailure) && !self.mode.replaces_journal()
    }

    /// Returns whether a request that was really sent has failed or has no reply, which may be why the code fails.
    pub fn has_new_failure(&self) -> bool {
        self.knows(Fact::NewFailure) || !self.unanswered.is_empty()
    }

    /// Returns the first journalled write that the pass must repeat before it does anything new.
    pub fn missing(&self) -> Option<&Write> {
        self.skipped().next().filter(|_| self.order == Order::JournalFirst && !Mutant::SkipWrites.is_on())
    }

    /// Returns the journalled writes that matter, and that this pass has not repeated.
    pub fn skipped(&self) -> impl Iterator<Item = &Write> {
        self.unrepeated().filter(|write| !self.optional.contains(write))
    }

    fn unrepeated(&self) -> impl Iterator<Item = &Write> {
        self.journalled.iter().filter(|(_, is_repeated)| !is_repeated).map(|(write, _)| write)
    }

    /// Returns the writes of all attempts, except those that are known to have been refused.
    pub fn writes(&self) -> impl Iterator<Item = &Write> {
        let all = self.journalled.iter().map(|(write, _)| write).chain(self.entries.iter().filter_map(Entry::used_id));
        all.filter(|write| self.refused.iter().all(|refused| refused.write != **write))
    }

    /// Returns whether a write or a fetch of any attempt may have taken effect.
    pub fn has_acted(&self) -> bool {
        self.writes().next().is_some()
            || self.entries.contains(&Entry::Incomplete)
            || self.replies.values().chain(self.fetched.values()).any(|reply| reply.source == Source::UnsafeFetch)
    }

    /// Returns whether this attempt has sent a fetch such as a `POST`.
    pub fn has_sent_unsafe_fetch(&self) -> bool {
        self.knows(Fact::AcceptedFetch) || self.fetched.values().any(|reply| reply.source == Source::UnsafeFetch)
    }

    /// Returns the reply that the code must get instead of sending a request.
    pub fn recorded(&mut self, request: RequestKey) -> Option<Observed> {
        if let Some(reply) = self.binding_reply(request) {
            return Some(reply);
        }
        if let Some(reply) = self.replies.get(&request).filter(|reply| self.mode == Mode::Replay || !reply.has_failed())
        {
            let reply = reply.clone();
            self.note(if reply.has_failed() { Fact::StoredFailure } else { Fact::StoredReply });
            return Some(reply);
        }
        let fetched = self.fetched.get(&request).cloned()?;
        self.observe(fetched.clone());
        Some(fetched)
    }

    /// Returns whether the journal has a reply to the request, which a new reply must replace.
    pub fn has_reply(&self, request: RequestKey) -> bool {
        self.replies.contains_key(&request)
    }

    /// Returns whether the journal shows that a request has failed.
    pub fn has_failed_before(&self, request: RequestKey) -> bool {
        self.replies.get(&request).is_some_and(Observed::has_failed)
    }

    /// Returns whether a migration kept an earlier attempt from making this write.
    pub fn was_held(&self, request: RequestKey) -> bool {
        matches!(self.replies.get(&request).and_then(|reply| reply.pieces.last()), Some(Err(error)) if is_held(error))
    }

    /// Returns the digest under which a fetch with secrets is journalled, which is that of its first attempt.
    pub fn digest_of_fetch(&mut self, by_name: Digest, by_value: Digest) -> Digest {
        let earlier = |entry: &Entry| match entry {
            Entry::Secrets { by_name: name, by_value } if *name == by_name => Some(*by_value),
            _ => None,
        };
        let known = self.has_reply((by_value, 1)).then_some(by_value).or_else(|| self.entries.iter().find_map(earlier));
        known.unwrap_or_else(|| {
            self.entries.push(Entry::Secrets { by_name, by_value });
            by_value
        })
    }

    /// Adds the guest's label unless the journal has it.
    pub fn note_label(&mut self, label: &str) {
        if self.entries.iter().all(|entry| entry.label() != Some(label)) {
            self.entries.push(Entry::Label(label.into()));
        }
    }

    /// Gives the first pass of an attempt its gateway, which tells it what the journal's payments are.
    pub fn set_gateway(&mut self, gateway: Option<Arc<dyn Gateway>>) {
        self.setup.gateway = gateway;
        self.paid = self.binding_payments();
    }

    /// Adds entries that must be stored before the next write is sent.
    pub fn add_due(&mut self, entries: Vec<Entry>) {
        self.entries.extend(entries);
        self.due = self.entries.len();
    }

    /// Notes that a fetch is about to be sent, and returns whether it may be.
    pub fn begin_fetch(&mut self, request: RequestKey, source: Source) -> bool {
        if self.unrepeated().next().is_none() {
            self.unanswered.push(request);
            return true;
        }
        self.note(Fact::MissingResponse);
        source == Source::SafeFetch || !self.mode.avoids_unsafe_fetches() && self.admits_unsafe_fetch(Some(request))
    }

    /// Adds the reply to a request that this attempt has sent.
    pub fn observe(&mut self, reply: Observed) {
        self.unanswered.retain(|request| *request != reply.request);
        self.open_fetches.remove(&reply.request);
        for piece in &reply.pieces {
            let status = piece.as_ref().map_or(500, |piece| piece.response.status);
            self.facts.extend((status >= 400).then_some(Fact::NewFailure));
            self.facts.extend((status == 401).then_some(Fact::ExpiredToken));
        }
        let is_read = matches!(reply.source, Source::Read | Source::SafeFetch);
        if is_read && self.unrepeated().next().is_none() {
            self.note(Fact::NewRead);
        }
        if reply.is_fetch() && self.observed_bytes <= OBSERVED_BYTES_MAX {
            self.fetched.insert(reply.request, reply.clone());
        }
        self.add(Entry::Reply(reply));
    }

    /// Adds an observation, or marks the journal as incomplete if it has no room.
    pub fn add(&mut self, entry: Entry) {
        self.observed_bytes += entry.observed_bytes();
        if entry != Entry::Incomplete && self.observed_bytes <= OBSERVED_BYTES_MAX {
            self.entries.push(entry);
        } else if !self.entries.contains(&Entry::Incomplete) {
            self.entries.push(Entry::Incomplete);
        }
    }

    /// Makes the journal incomplete, because the body of a stored reply is missing.
    pub fn lose_reply(&mut self) {
        self.require_journal_first();
        self.add(Entry::Incomplete);
    }

    /// Returns how often the journal has given a write a new request id.
    pub fn renewals(&self, short_id: &str) -> u32 {
        let count = |entry: &Entry| match entry {
            Entry::Renewed(renewed, count) if renewed == short_id => Some(*count),
            _ => None,
        };
        self.entries.iter().filter_map(count).max().unwrap_or(0)
    }
}
