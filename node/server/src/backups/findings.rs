//! The findings of `commons doctor` about backups.

use super::{Backups, schedule};
use crate::admin::api::Finding;
use backup::health::Problem;
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);
/// Without a schedule, a daily backup is expected.
const AGE_MAX: Duration = Duration::from_secs(26 * 3600);

impl Backups {
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let problems = backup::health::problems(&self.meta.borrow().backup_health);
        let finding = |Problem { is_error, what, remedy, .. }| Finding {
            severity: if is_error { "error" } else { "warning" }.into(),
            what,
            mend: remedy.into(),
        };
        problems.into_iter().map(finding).chain(self.age_finding()).collect()
    }

    fn age_finding(&self) -> Option<Finding> {
        let state = self.meta.borrow().backups.clone();
        let age = state.last.as_ref().and_then(|last| self.clock.age(last.taken_ns));
        let (what, remedy) = match state.last {
            Some(last) if age.is_none() && !state.paused => (
                format!("the last backup, {}, is dated in the future, so its age is unknown", last.name),
                "check the nodes' clocks, then run commons backup create",
            ),
            _ => finding(state.paused, age, schedule::interval(&self.settings), self.started.elapsed())?,
        };
        Some(Finding { severity: "warning".into(), what, mend: remedy.into() })
    }
}

/// Returns the problem and its remedy. A new cluster gets an hour for its first backup.
fn finding(
    paused: bool,
    age: Option<Duration>,
    every: Option<Duration>,
    uptime: Duration,
) -> Option<(String, &'static str)> {
    if paused {
        let what = "the cluster was restored from a backup, and its timers, jobs and outbound calls are paused";
        return Some((what.into(), "run commons resume, unless this cluster is only a test restore"));
    }
    let (limit, remedy) = match every {
        Some(every) => (every.saturating_mul(2).max(HOUR / 12), "run commons config check backup; see commons logs"),
        None => (AGE_MAX, "commons backup create --to DIR, or set a schedule with commons config set backup.to"),
    };
    let what = match age {
        Some(age) if age > limit && age < 2 * HOUR => format!("the last backup is {} minutes old", age.as_secs() / 60),
        Some(age) if age > limit => format!("the last backup is {} hours old", age.as_secs() / 3600),
        None if uptime > limit.min(HOUR) => "the cluster has never been backed up".into(),
        _ => return None,
    };
    Some((what, remedy))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_overdue_after_two_scheduled_intervals_or_after_a_day_without_a_schedule() {
        let hours = |count: Option<u32>| count.map(|count| count * HOUR);
        let what =
            |age, every, uptime: u32| finding(false, hours(age), hours(every), uptime * HOUR).map(|found| found.0);
        assert_eq!([what(None, None, 0), what(Some(25), None, 99), what(Some(100), Some(168), 99)], [None, None, None]);
        assert_eq!(what(None, None, 2).unwrap(), "the cluster has never been backed up");
        assert_eq!(what(Some(27), None, 0).unwrap(), "the last backup is 27 hours old");
        assert_eq!(what(Some(3), Some(1), 0).unwrap(), "the last backup is 3 hours old");
        assert!(finding(true, hours(Some(0)), None, HOUR).unwrap().1.contains("commons resume"));
    }
}
