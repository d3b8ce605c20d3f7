//! The proposals that a leader delays, so that the holders of its log can catch up. The module `retention` sets the
//! delay. To the proposer it looks like a slow commit.

use super::input::Ticket;
use super::settings::Settings;
use bytes::Bytes;
use std::collections::VecDeque;
use std::time::Duration;
use wire::ids::Term;

/// A proposal's ticket, the term in which it was made, and its entry.
pub(super) type Proposal = (Ticket, Term, Bytes);

#[derive(Default)]
pub(super) struct Delayed {
    delay: Duration,
    /// The proposals in order, each with the time at which it arrived. A small one waits only for those before it.
    waiting: VecDeque<(Duration, Proposal)>,
}

impl Delayed {
    pub(super) fn set_delay(&mut self, delay: Duration) {
        self.delay = delay;
    }

    /// Keeps the proposal if it must wait, and otherwise returns it.
    pub(super) fn admit(&mut self, proposal: Proposal, now: Duration, settings: &Settings) -> Option<Proposal> {
        if self.waiting.is_empty() && self.delay_of(&proposal, settings).is_zero() {
            return Some(proposal);
        }
        self.waiting.push_back((now, proposal));
        None
    }

    /// Returns the next proposal if it has waited long enough.
    pub(super) fn next_due(&mut self, now: Duration, settings: &Settings) -> Option<Proposal> {
        let (since, proposal) = self.waiting.front()?;
        if now < *since + self.delay_of(proposal, settings) {
            return None;
        }
        self.waiting.pop_front().map(|(_, proposal)| proposal)
    }

    pub(super) fn take_all(&mut self) -> impl Iterator<Item = Proposal> + '_ {
        self.waiting.drain(..).map(|(_, proposal)| proposal)
    }

    fn delay_of(&self, (_, _, entry): &Proposal, settings: &Settings) -> Duration {
        if entry.len() >= settings.delayed_bytes_min { self.delay } else { Duration::ZERO }
    }
}
