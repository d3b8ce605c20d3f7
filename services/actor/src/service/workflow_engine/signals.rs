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
    /// Returns when the row is due. A wait does not time out while a signal is stored that came in time for it, because
    /// one that has lost a race takes that signal if it is awaited again.
    fn due_unless_signalled(&self, signals: &[Signal]) -> Option<Time> {
        self.due.filter(|_| self.timely_signal(signals).is_none())
    }

    fn timely_signal(&self, signals: &[Signal]) -> Option<usize> {
        let is_in_time =
            |Signal(name, _, arrived): &Signal| *name == self.signal && (self.due.is_none() || *arrived < self.due);
        if self.kind == Kind::Signal { signals.iter().position(is_in_time) } else { None }
    }

    /// Returns when the run must wake for this row.
    pub fn alarm(&self, state: &State) -> Option<Time> {
        let deadline_of_handler = self.due.filter(|due| self.has_handler && *due > state.updated);
        self.due_unless_signalled(&state.signals).or(deadline_of_handler)
    }

    fn is_due(&self, signals: &[Signal], time: Time) -> bool {
        self.due_unless_signalled(signals).is_some_and(|due| due <= time)
    }
}

impl Journal {
    pub fn add_signal(&mut self, name: String, value: Json, now: Time, is_format_6: bool) -> Result<()> {
        if self.state.status != Status::Failed {
            self.check_running()?;
        }
        // The inbox usually orders a signal and a timeout. But no alarm is sent for the rows of a failed run, or for a
        // wait whose timeout is put off, so there the signal needs its time of arrival.
        let lacks_alarm =
            |step: &&StoredStep| !self.is_running() || step.signal == name && !step.is_due(&self.state.signals, now);
        let is_late =
            is_format_6 && self.steps.values().filter(lacks_alarm).any(|step| step.due.is_some_and(|due| due <= now));
        // A wait returns null when it times out, so a signal without a value is delivered as `true`.
        let signal = Signal(name, if value.0.is_null() { Json(json!(true)) } else { value }, is_late.then_some(now));
        let signals = &self.state.signals;
        let is_full = signals.len() >= SIGNALS_MAX || bytes(&Json(json!([signals, signal]))) > SIGNALS_BYTES_MAX;
        // A signal that the run is waiting for is accepted even if unused signals have reached the limit.
        let is_awaited =
            self.next_wait(&signal.0).is_some() && signals.iter().all(|Signal(name, ..)| *name != signal.0);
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

    /// Returns the key of the `waitFor` step that receives a signal. Later waits take precedence, because an earlier
    /// wait that is still open is usually in a branch that has lost a race.
    fn next_wait(&self, signal: &str) -> Option<String> {
        let is_open = |step: &StoredStep| step.takes_signal() && step.signal == signal;
        let waits = self.steps.iter().filter(|(_, step)| is_open(step));
        waits.min_by_key(|(_, step)| (Reverse(step.after), step.position)).map(|(key, _)| key.clone())
    }

    fn end_wait(&mut self, signal: Signal) {
        if let Some(key) = self.next_wait(&signal.0) {
            self.deliver(&key, signal);
        }
    }

    fn deliver(&mut self, key: &str, Signal(_, value, _): Signal) {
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

    /// Returns a copy in which the overdue waits with handlers have got their signals, if there are such waits.
    ///
    /// They have lost a race, so their signals are kept for later waits. But other code may rely on a handler to run by
    /// its timeout. The copy therefore replaces the journal as soon as the function acts differently in it.
    pub fn with_overdue_signals(&self, replayed: &Replayed) -> Option<Journal> {
        // A wait without a timeout is overdue once nothing else can make the function go on.
        let is_idle = |row: &StoredStep| row.order > 0 || row.is_lost && row.alarm(&self.state).is_none();
        let is_stuck = replayed.has_only_lost_waits() && self.steps.values().all(is_idle);
        let mut overdue = self.next_overdue(is_stuck)?;
        let mut copy = self.clone();
        copy.state.checkpoint.clear();
        // The signals come before the results that the function has yet to act on, which may read what a handler sets.
        let mut order = self.last_used_result();
        loop {
            let (key, at) = overdue;
            let (signal, due) = (copy.state.signals.remove(at), copy.steps[&key].due.or(Some(self.state.updated)));
            order += 1;
            copy.steps.values_mut().filter(|row| row.order >= order).for_each(|row| row.order += 1);
            copy.deliver(&key, signal);
            copy.steps.entry(key).and_modify(|wait| (wait.order, wait.finished) = (order, due));
            let Some(next) = copy.next_overdue(is_stuck) else { return Some(copy) };
            overdue = next;
        }
    }

    /// Warns of a step that has begun while the signal of an overdue handler was kept for a later wait.
    pub fn withheld_signal(&self) -> Option<String> {
        let wait = &self.steps[&self.next_overdue(false)?.0];
        let step = self.steps.values().find(|row| row.kind == Kind::Step && row.started >= wait.due)?;
        Some(format!(
            "the step {:?} has run before the handler of the signal {:?}, which is kept for a later wait. If the step \
             needs that handler, await it first",
            step.name, wait.signal
        ))
    }

    /// Returns the order of the last result that must stay ahead of the overdue waits.
    fn last_used_result(&self) -> u32 {
        let deadlines = self.steps.values().filter(|row| row.has_handler).filter_map(|row| row.due);
        let deadline = deadlines.filter(|due| *due <= self.state.updated).max();
        // A broken version counts a result as replayed without using it. One from before the deadline keeps its place
        // even so, because it may have won the race.
        let is_used = |row: &StoredStep| {
            row.draws.is_some() || Some(row.order) <= self.state.replayed && row.finished <= deadline
        };
        let used = self.steps.values().filter(|row| is_used(row)).map(|row| row.order);
        used.chain(self.steps.values().map(|row| row.after)).max().unwrap_or_default()
    }

    /// Returns the key of the first overdue wait with a handler for which a signal is stored, and that signal's index.
    fn next_overdue(&self, is_stuck: bool) -> Option<(String, usize)> {
        let State { signals, updated, .. } = &self.state;
        let is_overdue = |row: &StoredStep| row.order == 0 && row.due.map_or(is_stuck, |due| due <= *updated);
        let overdue = self.steps.iter().filter(|(_, row)| row.has_handler && is_overdue(row));
        let signalled = overdue.filter_map(|(key, row)| Some((row.position, key, row.timely_signal(signals)?)));
        signalled.min().map(|(_, key, at)| (key.clone(), at))
    }

    /// Delivers the oldest stored signal that the run is now waiting for, or first ends what was due before it came.
    /// Returns whether there was such a signal.
    pub fn use_signal(&mut self) -> bool {
        let open = self.steps.values().filter(|step| step.takes_signal());
        let awaited: Vec<&String> = open.map(|step| &step.signal).collect();
        let Some(at) = self.state.signals.iter().position(|Signal(name, ..)| awaited.contains(&name)) else {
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
        let due = self.steps.values().filter_map(|step| step.alarm(&self.state));
        if self.is_running() { due.min() } else { self.state.expires }
    }
}
