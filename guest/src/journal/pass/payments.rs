//! Makes a retry replay everything up to the journal's last payment.
//!
//! A payment may be the code's answer to what it has seen, such as a refund after a failed delivery. The requests before
//! it are therefore never made again, and no new effect may precede it.

use super::{Fact, Pass, Rejection};
use crate::journal::entry::{Digest, Entry, Observed, RequestKey, Source, Write, digest};
use crate::journal::mutants::Mutant;
use crate::journal::target;
use std::collections::{BTreeMap, BTreeSet};
use wire::Endpoint;
use wire::endpoint::property::Property;

/// The payments of a journal, and what has led to them.
#[derive(Default)]
pub struct Paid {
    pub(super) payments: Vec<Write>,
    /// The failures before the last payment, and the responses to fetches such as a `POST`.
    pub(super) replies: BTreeMap<RequestKey, Observed>,
    /// The fetches that were still in progress at a charge, as in a parallel branch, and that no refund has followed.
    in_progress: BTreeSet<RequestKey>,
    /// The fetches for which the code had stopped waiting.
    given_up: BTreeSet<RequestKey>,
    pub(super) follows_failure: bool,
    /// The last payment that [may be a refund](Pass::may_be_refund).
    pub(super) refund: Option<Write>,
}

/// The state of a fetch whose response is not complete.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    Waiting,
    Receiving,
    GivenUp,
}

impl Pass {
    fn endpoint_of(&self, write: &Write) -> Option<Endpoint> {
        let (service, endpoint) = write.endpoint.rsplit_once('.')?;
        self.setup.gateway.as_ref()?.endpoint(service, endpoint)
    }

    pub(super) fn may_pay(&self, write: &Write) -> bool {
        self.endpoint_of(write).is_some_and(|endpoint| target::may_pay(&endpoint))
    }

    /// Returns whether a payment may give money back. What precedes it says nothing, because code can give up for reasons
    /// that no journal shows, such as an exception, the body of a reply or the number of the attempt.
    fn may_be_refund(&self, write: &Write) -> bool {
        let only_charges = self.endpoint_of(write).is_some_and(|endpoint| endpoint.has(Property::OnlyCharges));
        !only_charges && !Mutant::IgnoreRefunds.is_on()
    }

    /// Returns what the next pass over these entries is bound to.
    pub(super) fn binding_payments(&self) -> Paid {
        if Mutant::IgnorePayments.is_on() { Paid::default() } else { self.find_payments() }
    }

    pub(super) fn find_payments(&self) -> Paid {
        let replies = latest_replies(&self.entries);
        let mut occurrences = BTreeMap::<Digest, u32>::new();
        let mut paid = Paid::default();
        let (mut last, mut last_refund) = (0, 0);
        for (at, entry) in self.entries.iter().enumerate() {
            let Some(write) = entry.write().filter(|write| self.may_pay(write)) else { continue };
            let request = digest(&(write.body, &write.key));
            let occurrence = occurrences.entry(request).or_default();
            *occurrence += 1;
            let is_refused = self.refused.iter().any(|refused| refused.write == *write);
            if !is_refused && !replies.get(&(request, *occurrence)).is_some_and(|reply| shows_no_effect(reply)) {
                paid.payments.push(write.clone());
                last = at;
                if self.may_be_refund(write) {
                    paid.refund = Some(write.clone());
                    last_refund = at;
                }
            }
        }
        for (request, reply) in latest_replies(&self.entries[..last]) {
            paid.follows_failure |= reply.has_failed();
            if reply.has_failed() || reply.source == Source::UnsafeFetch {
                paid.replies.insert(request, replies[&request].clone());
            }
        }
        for (at, entry) in self.entries[..last].iter().enumerate() {
            let Entry::Unanswered { request, is_given_up } = entry else { continue };
            if *is_given_up {
                paid.given_up.insert(*request);
                paid.follows_failure = true;
            } else if at > last_refund {
                paid.in_progress.insert(*request);
            }
        }
        paid
    }

    /// Returns the reply to a request that a payment has followed, if every pass must get it.
    pub(super) fn binding_reply(&mut self, request: RequestKey) -> Option<Observed> {
        let reply = self.paid.replies.get(&request)?.clone();
        self.facts.extend(reply.has_failed().then_some(Fact::FinalFailure));
        if self.mode.replaces_journal() {
            self.add(Entry::Reply(reply.clone()));
        }
        Some(reply)
    }

    /// Returns whether a fetch must stay without a response, so that it times out as it did before a payment.
    pub fn replays_timeout(&mut self, request: RequestKey) -> bool {
        let is_given_up = self.paid.given_up.contains(&request) && !Mutant::RepeatTimeout.is_on();
        if is_given_up {
            self.note(Fact::FinalFailure);
            self.open_fetches.insert(request, Progress::GivenUp);
        }
        is_given_up
    }

    /// Returns whether a fetch such as a `POST` may be sent. One with a streamed body has no `request`.
    pub fn admits_unsafe_fetch(&mut self, request: Option<RequestKey>) -> bool {
        let was_in_progress = request.is_some_and(|request| self.paid.in_progress.contains(&request));
        was_in_progress || self.admits_new_effect()
    }

    /// Returns whether the pass has repeated every payment. If not, the caller must stop it.
    pub fn admits_new_effect(&mut self) -> bool {
        let owed = self.unrepeated().find(|write| self.paid.payments.contains(write)).cloned();
        let Some(owed) = owed.filter(|_| !Mutant::BypassPayment.is_on()) else { return true };
        self.bypassed = Some(owed);
        false
    }

    /// Returns the payment before which the code has left its earlier path, unless a new failure explains that.
    pub fn bypassed_payment(&self) -> Option<&Write> {
        self.bypassed.as_ref().filter(|_| !self.knows(Fact::NewFailure) && !self.mode.replaces_journal())
    }

    /// Returns whether only a failure that a payment has followed explains why the pass has failed.
    pub fn has_final_failure(&self) -> bool {
        // A new read may explain it too, but waiting for another reply is not worth a `POST` at every attempt.
        let may_wait = self.knows(Fact::NewRead) && !self.has_sent_unsafe_fetch();
        self.knows(Fact::FinalFailure) && !self.knows(Fact::StoredFailure) && !self.has_new_failure() && !may_wait
    }

    /// Adds a write to the entries. A payment is preceded by the fetches whose replies the journal does not have.
    pub(super) fn push_write(&mut self, write: &Write) {
        if !self.open_fetches.is_empty() && self.may_pay(write) {
            for (request, progress) in &self.open_fetches {
                let is_given_up = *progress == Progress::GivenUp;
                let entry = Entry::Unanswered { request: *request, is_given_up };
                if !self.entries.contains(&entry) {
                    self.entries.push(entry);
                }
            }
        }
        self.entries.push(Entry::Write(write.clone()));
    }

    /// Notes that the code has thrown. If no request has failed, a fetch that has had no response since before a payment
    /// has lost a race against a timer.
    pub fn give_up_fetches(&mut self) {
        if self.knows(Fact::NewFailure) {
            return;
        }
        for entry in &mut self.entries {
            if let Entry::Unanswered { request, is_given_up: is_given_up @ false } = entry
                && self.open_fetches.get(request).is_some_and(|progress| *progress != Progress::Receiving)
            {
                *is_given_up = true;
                self.stored = 0;
            }
        }
    }
}

fn latest_replies(entries: &[Entry]) -> BTreeMap<RequestKey, &Observed> {
    entries.iter().filter_map(Entry::reply).map(|reply| (reply.request, reply)).collect()
}

fn shows_no_effect(reply: &Observed) -> bool {
    reply.source == Source::Read || matches!(reply.pieces.last(), Some(Err(error)) if Rejection::of(error).is_some())
}
