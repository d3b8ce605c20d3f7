//! The failed and waiting work of users' code, as the [survey](sdk::survey) has counted it.

use sdk::Time;
use sdk::survey::{Measure, Tally};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The doctor reports a trigger that is further behind. A single event may take minutes.
const TRIGGER_DELAY_MAX: Duration = Duration::from_mins(15);
/// The doctor names so many used-up allowances, and counts the others.
const ALLOWANCES_NAMED_MAX: usize = 20;

/// For each measure, what the doctor calls it and what to do about it.
const FAILURES: [(Measure, &str, &str); 10] = [
    (
        Measure::StoppedRuns,
        "runs of workflows that an upgrade has stopped",
        "in that account, commons workflow list --status failed shows why; deploy code that fits their history and run \
         commons workflow retry, or cancel them",
    ),
    (
        Measure::FailedRuns,
        "failed runs of workflows",
        "in that account, commons workflow list --status failed shows them; retry or delete them",
    ),
    (
        Measure::RetryingRuns,
        "runs with a step that keeps failing and is retried for a day",
        "in that account, commons workflow list --status running shows why; if it is a bug, deploy the fix and run \
         commons workflow upgrade",
    ),
    (
        Measure::MissingWorkers,
        "endpoints for which no worker is ready",
        "start its workers; in that account, commons describe NAME shows those that are connected",
    ),
    (
        Measure::MissingVectors,
        "records that a search by meaning cannot find because they could not get a vector",
        "in that account, commons call db DescribeDatabase shows why under `vectors`; check the model with commons config check",
    ),
    (
        Measure::ActorDeadLetters,
        "dead letters of actors",
        "in that account, commons actor list --dead-letters finds them, and commons actor dead-letters shows why",
    ),
    (
        Measure::GroupDeadLetters,
        "dead letters of consumer groups and triggers",
        "in that account, commons call event DeadLetters shows why; replay or delete them",
    ),
    (
        Measure::LoopingTriggers,
        "triggers that kept waking themselves in the last hour",
        "make the trigger ignore its own writes and events; for a table, declare it with `on` and `changed`",
    ),
    (
        Measure::LostEvents,
        "events that were deleted unhandled, without a dead letter",
        "publish them again from their source; event.DeleteDeadLetters with `all` clears this, so replay the others first",
    ),
    (
        Measure::DeadEvents,
        "events that were given up in the last day",
        "in that account, commons call event Read shows them, and event DeadLetters those that can still be replayed",
    ),
];

/// The total of each measure, and the entity to which its time belongs. Each used-up allowance has its own total.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Work {
    totals: Vec<(Measure, Tally, String)>,
    /// How long the oldest event had waited for its trigger when it was counted.
    pub(crate) trigger_delay: Duration,
}

impl Work {
    /// Adds what was counted at the time `now`.
    pub(crate) fn record(&mut self, measure: Measure, tally: Tally, subject: &str, now: Time) {
        if measure == Measure::TriggerBacklog {
            self.trigger_delay = self.trigger_delay.max(tally.time.until(now));
        }
        self.add(measure, tally, subject);
    }

    pub(crate) fn merge(mut self, other: &Work) -> Work {
        other.totals.iter().for_each(|(measure, tally, subject)| self.add(*measure, *tally, subject));
        Work { trigger_delay: self.trigger_delay.max(other.trigger_delay), ..self }
    }

    fn add(&mut self, measure: Measure, tally: Tally, subject: &str) {
        if measure == Measure::UsedAllowances && self.allowances().count() < ALLOWANCES_NAMED_MAX {
            return self.totals.push((measure, tally, subject.into()));
        }
        let Some((_, total, example)) = self.totals.iter_mut().find(|total| total.0 == measure) else {
            return self.totals.push((measure, tally, subject.into()));
        };
        total.count += tally.count;
        let wants_oldest = measure == Measure::TriggerBacklog;
        if (tally.time < total.time) == wants_oldest {
            (total.time, *example) = (tally.time, subject.into());
        }
    }

    fn allowances(&self) -> impl Iterator<Item = &(Measure, Tally, String)> {
        self.totals.iter().filter(|total| total.0 == Measure::UsedAllowances)
    }

    fn find(&self, measure: Measure) -> Option<&(Measure, Tally, String)> {
        self.totals.iter().find(|total| total.0 == measure)
    }

    pub(crate) fn total(&self, measure: Measure) -> Tally {
        self.find(measure).map(|total| total.1).unwrap_or_default()
    }

    /// Returns the tables that refuse writes until somebody acts, and what to do.
    pub(crate) fn closed_tables(&self) -> Option<(String, &'static str)> {
        let (_, total, subject) = self.find(Measure::ClosedTables)?;
        let what =
            format!("tables that an interrupted migration has closed to writes: {}, the latest {subject}", total.count);
        let remedy = "in that account, run commons push again to finish the migration; to open a table half converted, \
                      run commons call db Convert --table TABLE --step cancel";
        Some((what, remedy))
    }

    /// Returns what is wrong, and how to fix it.
    pub(crate) fn problems(&self) -> Vec<(String, &'static str)> {
        let failures = FAILURES.into_iter().filter_map(|(measure, name, remedy)| {
            let (_, total, subject) = self.find(measure)?;
            Some((format!("{name}: {}, the latest in {subject}", total.count), remedy))
        });
        let backlog = self.find(Measure::TriggerBacklog).filter(|_| self.trigger_delay > TRIGGER_DELAY_MAX);
        let backlog = backlog.map(|(_, total, subject)| {
            let minutes = self.trigger_delay.as_secs() / 60;
            let what = format!("events that wait for triggers: {}; {subject} is {minutes} minutes behind", total.count);
            (what, "its log shows whether it fails or is too slow; a trigger handles one event at a time")
        });
        let allowances = self.allowances().map(|(_, total, subject)| {
            let others = if total.count > 1 { format!(", and {} more", total.count - 1) } else { String::new() };
            let remedy =
                "calls are refused until its period ends; if the use is legitimate, raise it with commons config set";
            (format!("an allowance was used up: {subject}{others}"), remedy)
        });
        failures.chain(backlog).chain(allowances).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the report of a node that has found two items of this age in minutes.
    fn report(measure: Measure, age: i64, subject: &str) -> Work {
        let (mut work, minute) = (Work::default(), |number: i64| Time(number * 60_000_000_000));
        work.record(measure, Tally { count: 2, time: minute(100 - age) }, subject, minute(100));
        work
    }

    #[test]
    fn the_doctor_names_the_latest_failure_and_the_oldest_backlog_of_all_nodes() {
        let merged = |measure| report(measure, 1, "new").merge(&report(measure, 20, "old")).problems().remove(0).0;
        assert_eq!(merged(Measure::FailedRuns), "failed runs of workflows: 4, the latest in new");
        assert_eq!(merged(Measure::TriggerBacklog), "events that wait for triggers: 4; old is 20 minutes behind");
        assert!(report(Measure::TriggerBacklog, 1, "new").problems().is_empty());
    }
}
