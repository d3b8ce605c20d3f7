//! Describes how new code differs from a run's history.

use super::code_changes::Differences;
use super::ending::End;
use super::journal::{Journal, Kind, StepStatus, StoredStep};
use super::replay::Replayed;

const ABANDONED_SHOWN: usize = 5;
pub const UNREPEATABLE: &str = "the script's top level uses the time, random values or a call, or the workflow \
    measures real time outside a step. Each replay gets other values, so move that code into a step";

impl StoredStep {
    fn has_begun(&self) -> bool {
        self.started.is_some() || self.attempts > 0 || self.order > 0
    }

    pub(super) fn title(&self) -> String {
        let noun = match self.kind {
            Kind::Step => "step",
            Kind::Sleep => "sleep",
            Kind::Signal => "wait",
            Kind::Child => "child",
        };
        format!("the {noun} {:?}", self.name)
    }
}

impl Journal {
    /// Returns the rows that have begun, in the order in which the code first asked for them.
    fn begun_rows(&self) -> Vec<&StoredStep> {
        let mut rows: Vec<_> = self.steps.values().filter(|row| row.has_begun()).collect();
        rows.sort_by_key(|row| row.position);
        rows
    }

    /// Returns the differences of a replay, without the positions that no row has.
    pub fn differences_of(&self, replayed: &Replayed) -> Option<Differences> {
        let mut differences = replayed.differences.clone()?;
        for positions in [&mut differences.unasked, &mut differences.misplaced] {
            positions.retain(|position| (*position as usize) < self.steps.len());
        }
        Some(differences)
    }

    /// Describes the first new difference in a row that has begun, as something that the code does.
    pub fn first_difference(&self, found: &Differences) -> Option<String> {
        let known = &self.state.changes.differences;
        self.begun_rows().into_iter().find_map(|row| {
            let has_moved = found.misplaced.contains(&row.position) && !known.misplaced.contains(&row.position);
            let moved = has_moved.then(|| format!("asks for {} after another result than before", row.title()));
            self.omission(row, found).or(moved)
        })
    }

    fn omission(&self, row: &StoredStep, found: &Differences) -> Option<String> {
        let known = &self.state.changes.differences;
        let is_new = found.unasked.contains(&row.position) && !known.unasked.contains(&row.position);
        let progress = if row.status == StepStatus::Completed { "completed" } else { "begun" };
        is_new.then(|| format!("does not reach {}, which the run has {progress}", row.title()))
    }

    /// Returns how the run must end if unrepeatable values have led its code away from a row that has begun. The code
    /// could otherwise do that work again under another name.
    pub fn unrepeatable_omission(&self, replayed: &Replayed) -> Option<End> {
        let found = self.differences_of(replayed).filter(|_| replayed.is_unrepeatable && replayed.error().is_none())?;
        let what = self.begun_rows().into_iter().find_map(|row| self.omission(row, &found))?;
        let error = format!("a replay {what}, because {UNREPEATABLE}");
        Some(End { error: Some(error), breaks_rule: true, ..End::default() })
    }

    /// Records the differences with which the run goes on, and returns a warning if it has abandoned further rows.
    pub fn record_differences(&mut self, replayed: &Replayed) -> Option<String> {
        // Code that has thrown may still reach the rows.
        let found = self.differences_of(replayed).filter(|_| replayed.error().is_none())?;
        let is_known = found.unasked.is_subset(&self.state.changes.differences.unasked);
        self.state.changes.differences = found;
        if is_known { None } else { self.abandoned_rows() }
    }

    /// Returns a warning about the rows that have begun, and that the code does not ask for.
    pub fn abandoned_rows(&self) -> Option<String> {
        let mut rows = self.begun_rows();
        rows.retain(|row| self.state.changes.differences.unasked.contains(&row.position));
        let titles: Vec<_> = rows.iter().take(ABANDONED_SHOWN).map(|row| row.title()).collect();
        let listed = titles.join(", ") + if rows.len() > ABANDONED_SHOWN { " and more" } else { "" };
        (!rows.is_empty())
            .then(|| format!("the code no longer asks for {listed}, which the run had begun. Check the run's effects"))
    }
}
