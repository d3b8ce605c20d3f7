//! Ends a run's waits, by a signal or by their timeout, whichever came first.

use super::journal::*;
use super::replay::Replayed;
use crate::api::LIMIT_EXCEEDED;
use crate::api::runs::TOO_MANY_SIGNALS;
use sdk::prelude::*;
use serde_json::json;
use std::cmp::Reverse;

/// The limits on stored signals that no `waitFor` has consumed yet.
const SIGNALS_MAX: usize = 1000;
const SIGNALS_BYTES_MAX: usize = 128 << 10;

impl StoredStep {
    pub fn takes_signal(&self) -> bool {
        self.kind == Kind::Signal && self.order == 0 && !self.is_lost
    }

    fn names(&self, signal: &str) -> bool {
        if self.any_of.is_empty() { self.signal == signal } else { self.any_of.iter().any(|name| name == signal) }
    }

    /// Returns when the row is due. A wait does not time out while a signal is stored that came in time for it, because
    /// it takes that signal when the run is retried.
    fn due_unless_signalled(&self, signals: &[Signal]) -> Option<Time> {
        self.due.filter(|_| self.timely_signal(signals).is_none())
    }

    fn timely_signal(&self, signals: &[Signal]) -> Option<usize> {
        let is_in_time =
            |Signal(name, _, arrived): &Signal| self.names(name) && (self.due.is_none() || *arrived < self.due);
        if self.kind == Kind::Signal { signals.iter().position(is_in_time) } else { None }
    }

    fn is_due(&self, signals: &[Signal], time: Time) -> bool {
        self.due_unless_signalled(signals).is_some_and(|due| due <= time)
    }
}

impl Journal {
    pub fn add_signal(&mut self, name: String, value: Json, now: Time) -> Result<()> {
        if self.state.status != Status::Failed {
            self.check_running()?;
        }
        // The inbox usually orders a signal and a timeout. But no alarm is sent for the rows of a failed run, or for a
        // wait whose timeout is put off, so there the signal needs its time of arrival.
        let lacks_alarm =
            |step: &&StoredStep| !self.is_running() || step.names(&name) && !step.is_due(&self.state.signals, now);
        let is_late = self.steps.values().filter(lacks_alarm).any(|step| step.due.is_some_and(|due| due <= now));
        // A wait returns null when it times out, so a signal without a value is delivered as `true`.
        let signal = Signal(name, if value.0.is_null() { Json(json!(true)) } else { value }, is_late.then_some(now));
        let signals = &self.state.signals;
        let is_full = signals.len() >= SIGNALS_MAX || bytes(&Json(json!([signals, signal]))) > SIGNALS_BYTES_MAX;
        // A signal that the run is waiting for is accepted even if unused signals have reached the limit.
        let is_awaited = self
            .next_wait(&signal.0)
            .is_some_and(|key| !signals.iter().any(|Signal(name, ..)| self.steps[&key].names(name)));
        // A failed run only stores it, because the code of its retry may wait elsewhere.
        let is_awaited = is_awaited && self.is_running();
        if is_full && !is_awaited {
            let kib = SIGNALS_BYTES_MAX >> 10;
            return Err(TOO_MANY_SIGNALS.because(format!("too many unused signals (max {SIGNALS_MAX} or {kib} KiB)")));
        }
        self.state.updated = now;
        if is_awaited {
            self.end_wait(signal);
        } else {
            self.state.signals.push(signal);
        }
        Ok(())
    }

    /// Returns the key of the `waitFor` step that receives a signal. Of the waits that were requested
    /// together, that is the first. Later waits take precedence over one that replaced code has left open.
    fn next_wait(&self, signal: &str) -> Option<String> {
        let is_open = |step: &StoredStep| step.takes_signal() && step.names(signal);
        let waits = self.steps.iter().filter(|(_, step)| is_open(step));
        waits.min_by_key(|(_, step)| (Reverse(step.after), step.position)).map(|(key, _)| key.clone())
    }

    fn end_wait(&mut self, signal: Signal) {
        if let Some(key) = self.next_wait(&signal.0) {
            self.deliver(&key, signal);
        }
    }

    fn deliver(&mut self, key: &str, Signal(name, value, _): Signal) {
        let is_list = self.steps.get(key).is_some_and(|wait| !wait.any_of.is_empty());
        let value = if is_list { Json(json!({"signal": name, "value": value})) } else { value };
        let room = self.check_room(&value);
        let Some(wait) = self.steps.get_mut(key) else { return };
        match room {
            Ok(()) => {
                wait.result = value;
                wait.finish(&mut self.state, StepStatus::Completed);
            }
            Err(why) => wait.fail(&mut self.state, StepError::of(LIMIT_EXCEEDED, why)),
        }
    }

    /// Keeps signals from the waits that the code no longer asks for, such as those that a list has replaced.
    pub fn close_replaced_waits(&mut self, replayed: &Replayed) {
        let lists = replayed.open.iter().map(|wanted| &wanted.any_of);
        let has_list = lists.chain(self.steps.values().map(|row| &row.any_of)).any(|list| !list.is_empty());
        if !has_list || replayed.end.is_some() {
            return;
        }
        for row in self.steps.values_mut().filter(|row| row.takes_signal()) {
            row.is_lost = !replayed.open.iter().any(|wanted| wanted.kind == row.kind && wanted.name == row.name);
        }
    }

    /// Delivers the oldest stored signal that the run is now waiting for, or first ends what was due before it came.
    /// Returns whether there was such a signal.
    pub fn use_signal(&mut self) -> bool {
        let open: Vec<_> = self.steps.values().filter(|step| step.takes_signal()).collect();
        let is_awaited = |Signal(name, ..): &Signal| open.iter().any(|wait| wait.names(name));
        let Some(at) = self.state.signals.iter().position(is_awaited) else {
            return false;
        };
        let signals = &self.state.signals;
        let Signal(_, _, arrived) = signals[at];
        if let Some(time) = arrived.filter(|time| self.steps.values().any(|step| step.is_due(signals, *time))) {
            self.pass_time(time);
        } else {
            let signal = self.state.signals.remove(at);
            self.end_wait(signal);
        }
        true
    }

    /// Ends the sleeps, waits and retry delays that are due at `time`, which is the time for which the timer was set.
    /// If the current time were used, a wait could time out although its signal is already in the inbox.
    pub(super) fn pass_time(&mut self, time: Time) {
        if !self.is_running() {
            return;
        }
        let mut due: Vec<_> = self.steps.values_mut().filter(|step| step.is_due(&self.state.signals, time)).collect();
        due.sort_by_key(|step| (step.due, step.position));
        for step in due {
            match step.kind {
                Kind::Step | Kind::Child => (step.status, step.due) = (StepStatus::Pending, None),
                Kind::Sleep => step.finish(&mut self.state, StepStatus::Completed),
                Kind::Signal => step.finish(&mut self.state, StepStatus::TimedOut),
            }
        }
    }

    /// Returns the next time at which the run expires, or a sleep, timeout or retry is due.
    pub fn next_due(&self) -> Option<Time> {
        let due = self.steps.values().filter_map(|step| step.due_unless_signalled(&self.state.signals));
        if self.is_running() { due.min() } else { self.state.expires }
    }
}
