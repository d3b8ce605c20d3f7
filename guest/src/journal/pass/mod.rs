//! The rules of one *pass*, which is one run of the code against a journal.
//!
//! An attempt begins with a pass in [`Mode::Replay`]. If that fails, the journal's own observations may be the cause,
//! as for code that reads a status, writes a marker and throws until the status is ready. The attempt then makes
//! further passes, which rely on less of the journal.

mod afresh;
mod branches;
mod ending;
mod payments;
mod writes;

pub use payments::Progress;

use super::entry::{Digest, Entry, Observed, RequestKey, Source, Write};
use super::mutants::Mutant;
use crate::engine::Replay;
use crate::gateway::Gateway;
use crate::outdated::is_held;
use branches::Addressed;
use payments::Paid;
use sdk::Error;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use wire::Outcome;

/// The most bytes of observations in a journal.
pub const OBSERVED_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// The code gets every stored observation, including failures, because it may have written a fallback for them.
    #[default]
    Replay,
    /// Requests that failed are made again.
    RepeatFailures,
    /// In addition, timers take their real time, so that a fetch which timed out can succeed.
    RepeatTimeouts,
    /// The code gets new replies, but the same time and random values.
    Reread,
    /// The code gets only new observations.
    Fresh,
}

impl Mode {
    /// Returns whether the pass collects a journal of its own, which its first new write stores in place of the old.
    pub fn replaces_journal(self) -> bool {
        matches!(self, Mode::Reread | Mode::Fresh)
    }
}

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
    /// The journal, followed by what this pass has added.
    pub entries: Vec<Entry>,
    /// How many entries are stored.
    pub stored: usize,
    /// How many entries must be stored before another write is sent.
    pub due: usize,
    /// Whether the pass may make a new write, or succeed, only after it has repeated every journalled write.
    pub is_strict: bool,
    /// The writes of the journal, each with whether this pass has repeated it.
    journalled: Vec<(Write, bool)>,
    /// Journalled writes that need no repeating, because they were refused or are markers.
    optional: Vec<Write>,
    /// Whether a `cache.Set` whose key the code does not read is only a *marker*, which a retry may skip.
    allows_markers: bool,
    /// The keys of the cache that the code has read. `None` stands for all of them.
    pub cache_reads: Vec<Option<Digest>>,
    /// The replies of the journal.
    replies: BTreeMap<RequestKey, Observed>,
    /// The fetches that this attempt has made. A later pass does not send them again.
    pub fetched: BTreeMap<RequestKey, Observed>,
    /// Whether only safe fetches may be sent until the journalled writes have been repeated.
    avoids_unsafe_fetches: bool,
    observed_bytes: usize,
    /// Whether the journal had a recording of the engine when the pass began.
    had_tape: bool,
    has_replayed_failure: bool,
    /// Whether the earlier attempt made a write while a fetch had no reply.
    may_have_timed_out: bool,
    /// Whether a request that was really sent has failed, which is a likelier cause of failure than the journal.
    has_new_failure: bool,
    /// Whether a server has accepted a fetch such as a `POST` that was really sent.
    pub has_accepted_fetch: bool,
    /// Whether a server has refused a fetch, perhaps because a replayed token has expired.
    has_refused_fetch: bool,
    /// Whether the status of such a refusal was 401 or 403.
    has_denied_fetch: bool,
    /// Whether a read or a safe fetch was really sent, whose reply may be the cause of a failure.
    has_new_read: bool,
    /// The fetches after the last journalled write that have no reply yet.
    unanswered: Vec<RequestKey>,
    refused: Vec<Refused>,
    /// For each write that may have taken effect, how many refusals the code had received when it began.
    refusals_seen: Vec<usize>,
    /// Whether an earlier attempt has left any write in the journal.
    pub has_history: bool,
    pub addressed: Addressed,
    /// The writes that this pass of a retry has begun.
    begun: BTreeSet<Write>,
    paid: Paid,
    /// The payment before which the pass has tried to do something new.
    bypassed: Option<Write>,
    /// Whether the code has got a failure that a payment has followed.
    has_replayed_final_failure: bool,
    /// Whether an earlier pass has got the status 401 or 403.
    follows_denial: bool,
    pub open_fetches: BTreeMap<RequestKey, Progress>,
    /// Whether the journal that this pass replaces has a fetch such as a `POST` that its server accepted.
    had_accepted_fetch: bool,
}

impl Pass {
    /// Begins a pass in [`Mode::Replay`] over entries of which the first `stored` are stored.
    pub fn new(entries: Vec<Entry>, stored: usize) -> Pass {
        let reply = |entry: &Entry| match entry {
            Entry::Reply(observed) if !Mutant::ForgetReplies.is_on() => Some((observed.request, observed.clone())),
            _ => None,
        };
        let superseded: Vec<&Write> =
            entries.iter().filter(|entry| matches!(entry, Entry::Superseded(_))).filter_map(Entry::used_id).collect();
        let writes = entries.iter().filter_map(Entry::write).filter(|write| !superseded.contains(write));
        Pass {
            has_history: entries.iter().any(|entry| entry.used_id().is_some()),
            is_strict: entries.contains(&Entry::Incomplete),
            journalled: writes.map(|write| (write.clone(), false)).collect(),
            replies: entries.iter().filter_map(reply).collect(),
            observed_bytes: entries.iter().map(Entry::observed_bytes).sum(),
            allows_markers: !entries.contains(&Entry::Incomplete),
            had_tape: entries.iter().any(Entry::is_tape),
            entries,
            stored,
            ..Pass::default()
        }
    }

    /// Returns the passes that follow this failed replay, whose entries must all be stored.
    pub fn following(&self) -> Vec<Pass> {
        if self.setup.is_afresh || self.release_after_failure().is_some() {
            return vec![];
        }
        let had_failure = self.has_replayed_failure || self.may_have_timed_out;
        let is_explained = self.has_new_failure() || had_failure && self.may_fail_on_read();
        let mut passes = vec![];
        if !self.has_new_failure && !self.may_fail_on_read() {
            // A fetch without a reply has timed out, or else belongs to a parallel branch that the failure cut short.
            let is_strict = self.is_strict || is_explained;
            let repeat = |mode| Pass { is_strict, ..self.again(mode, false) };
            passes.extend(self.has_replayed_failure.then(|| repeat(Mode::RepeatFailures)));
            passes.extend(
                (self.may_have_timed_out && self.had_tape && !is_explained).then(|| repeat(Mode::RepeatTimeouts)),
            );
        }
        if !self.replies.is_empty() {
            // A server that is down, or a refused debit, is no reason to charge a card again.
            passes.push(self.again(Mode::Reread, is_explained && !self.has_refused_fetch));
        }
        // With new random values, a fetch would also have a new idempotency key.
        passes.extend(self.had_tape.then(|| self.again(Mode::Fresh, !self.has_denied_fetch)));
        passes.retain(|_| !Mutant::NeverFresh.is_on());
        passes
    }

    /// Returns another pass over the same entries.
    pub fn again(&self, mode: Mode, avoids_unsafe_fetches: bool) -> Pass {
        let optional = self.last_refusals().map(|refused| refused.write.clone()).collect();
        let mut next = Pass { mode, optional, avoids_unsafe_fetches, ..Pass::new(self.entries.clone(), self.stored) };
        next.setup = self.setup.clone();
        next.paid = self.binding_payments();
        if mode.replaces_journal() {
            next.had_accepted_fetch = next.replies.values().any(Observed::is_accepted);
            next.fetched = std::mem::take(&mut next.replies);
            next.fetched.retain(|_, reply| avoids_unsafe_fetches && reply.source == Source::UnsafeFetch);
            next.entries.retain(|entry| match entry {
                Entry::Tape(_) => mode == Mode::Reread,
                Entry::Returning(..) | Entry::Guard(..) | Entry::Emptied(_) | Entry::Kept(_) => true,
                Entry::Branch | Entry::Superseded(_) => true,
                _ => matches!(entry, Entry::Caller(_) | Entry::Renewed(..) | Entry::Inherited | Entry::Secrets { .. }),
            });
            next.observed_bytes = next.entries.iter().map(Entry::observed_bytes).sum();
            next.allows_markers &= mode == Mode::Reread;
            (next.is_strict, next.stored) = (true, 0);
        }
        next
    }

    /// Takes over what an earlier pass of the same attempt has learnt from other servers.
    pub fn follow(&mut self, earlier: &mut Pass) {
        if earlier.mode != Mode::Replay
            && self.mode == Mode::Reread
            && earlier.has_new_failure()
            && !earlier.has_refused_fetch
        {
            earlier.replies.retain(|_, reply| reply.source == Source::UnsafeFetch);
            self.fetched.append(&mut earlier.replies);
            self.avoids_unsafe_fetches = true;
        }
        self.fetched.append(&mut earlier.fetched);
        self.avoids_unsafe_fetches &= !earlier.has_denied_fetch;
        self.follows_denial = earlier.follows_denial || earlier.has_denied_fetch;
        self.addressed = std::mem::take(&mut earlier.addressed);
    }

    pub fn tape(&self) -> Replay {
        let piece = |entry: &Entry| match entry {
            Entry::Tape(piece) if !Mutant::ForgetTape.is_on() => Some(piece.clone()),
            _ => None,
        };
        let tape = self.entries.iter().filter_map(piece).collect();
        Replay::default().tape(tape).replays_timers(matches!(self.mode, Mode::Replay | Mode::RepeatFailures))
    }

    pub fn is_retry(&self) -> bool {
        !self.journalled.is_empty()
    }

    /// Returns whether something other than the journal's replies explains why the pass has failed.
    pub fn has_own_failure(&self) -> bool {
        self.has_new_failure() || self.mode.replaces_journal()
    }

    /// Returns whether a server has accepted a request that had failed before, and no other request has failed.
    pub fn has_recovered(&self) -> bool {
        self.has_accepted_fetch && !self.has_new_failure && !self.mode.replaces_journal()
    }

    pub fn has_new_failure(&self) -> bool {
        self.has_new_failure || !self.unanswered.is_empty()
    }

    /// Returns the first journalled write that a strict pass has yet to repeat.
    pub fn missing(&self) -> Option<&Write> {
        self.skipped().next().filter(|_| self.is_strict && !Mutant::SkipWrites.is_on())
    }

    /// Returns the journalled writes that matter, and that this pass has not repeated.
    pub fn skipped(&self) -> impl Iterator<Item = &Write> {
        self.unrepeated().filter(|write| !self.optional.contains(write) && !self.is_marker(write))
    }

    /// Code that reads the key may take its own write as proof that the work is done, so that write is no marker.
    pub fn is_marker(&self, write: &Write) -> bool {
        let is_read = self.cache_reads.iter().any(|read| read.is_none() || *read == write.cache_key);
        self.allows_markers && write.cache_key.is_some() && (!is_read || Mutant::SkipReadMarker.is_on())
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
        self.has_accepted_fetch || self.fetched.values().any(|reply| reply.source == Source::UnsafeFetch)
    }

    /// Returns the reply that the code must get instead of sending a request.
    pub fn recorded(&mut self, request: RequestKey) -> Option<Observed> {
        if let Some(reply) = self.binding_reply(request) {
            return Some(reply);
        }
        if let Some(reply) = self.replies.get(&request).filter(|reply| self.mode == Mode::Replay || !reply.has_failed())
        {
            self.has_replayed_failure |= reply.has_failed();
            return Some(reply.clone());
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

    /// Returns whether a fetch that is about to be sent takes the place of one that its server has accepted.
    pub fn repeats_accepted_fetch(&self, source: Source) -> bool {
        source == Source::UnsafeFetch && self.had_accepted_fetch && self.unrepeated().next().is_some()
    }

    /// Notes that a fetch is about to be sent, and returns whether it may be.
    pub fn begin_fetch(&mut self, request: RequestKey, source: Source) -> bool {
        if self.unrepeated().next().is_none() {
            self.unanswered.push(request);
            return true;
        }
        self.may_have_timed_out = true;
        source == Source::SafeFetch || !self.avoids_unsafe_fetches && self.admits_unsafe_fetch(Some(request))
    }

    /// Adds the reply to a request that this attempt has sent.
    pub fn observe(&mut self, reply: Observed) {
        self.unanswered.retain(|request| *request != reply.request);
        self.open_fetches.remove(&reply.request);
        for piece in &reply.pieces {
            let status = piece.as_ref().map_or(500, |piece| piece.response.status);
            self.has_new_failure |= status >= 400;
            self.has_refused_fetch |= (400..429).contains(&status) && status != 408;
            self.has_denied_fetch |= [401, 403].contains(&status);
        }
        let is_read = matches!(reply.source, Source::Read | Source::SafeFetch);
        self.has_new_read |= is_read && self.unrepeated().next().is_none();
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
        (self.is_strict, self.allows_markers) = (true, false);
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
