//! Decides when a wait that has lost a race gets its signal after all. Only runs of edition 2026 have such waits.

use super::journal::*;
use super::replay::Replayed;

impl Journal {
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
        let (key, at) = self.next_overdue(false)?;
        let wait = &self.steps[&key];
        let step = self.steps.values().find(|row| row.kind == Kind::Step && row.started >= wait.due)?;
        Some(format!(
            "the step {:?} has run before the handler of the signal {:?}, which is kept for a later wait. If the step \
             needs that handler, await it first",
            step.name, self.state.signals[at].0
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
}
