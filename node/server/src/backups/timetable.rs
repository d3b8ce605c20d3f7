//! When scheduled backups are due.

use std::time::Duration;

/// The values of `backup.every` and `backup.at`.
#[derive(Clone, Copy)]
pub(super) struct Timetable {
    pub every: Duration,
    /// The time of day in UTC from which the intervals are counted. If it is `None`, they are counted from the last
    /// backup.
    pub at: Option<Duration>,
}

impl Timetable {
    /// Returns whether the backup taken at `taken_ns` is recent enough that no new one is due. A backup that is dated
    /// in the future does not count, so that it cannot hold up the schedule.
    pub(super) fn is_current(self, taken_ns: i64, now_ns: i64) -> bool {
        let every = self.every.as_nanos() as i128;
        let since_due = self.at.map_or(every - 1, |at| (i128::from(now_ns) - at.as_nanos() as i128).rem_euclid(every));
        i128::from(now_ns) - i128::from(taken_ns) <= since_due && !backup::manifest::is_future(taken_ns, now_ns)
    }
}

/// Parses a time of day such as `03:30`.
pub(super) fn time_of_day(text: &str) -> Option<Duration> {
    let (hours, minutes) = text.strip_suffix(['Z', 'z']).unwrap_or(text).split_once(':')?;
    let number = |digits: &str, limit: u64| {
        let is_plain = digits.len() <= 2 && digits.bytes().all(|byte| byte.is_ascii_digit());
        digits.parse::<u64>().ok().filter(|number| is_plain && *number < limit)
    };
    let minutes = number(minutes, 60).filter(|_| minutes.len() == 2)?;
    Some(Duration::from_secs(60 * (60 * number(hours, 24)? + minutes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    /// Returns a time on the thousandth day after 1970.
    fn at(hours: i64, minutes: i64) -> i64 {
        ((24_000 + hours) * 60 + minutes) * 60_000_000_000
    }

    #[test]
    fn a_backup_from_the_future_does_not_hold_up_the_schedule() {
        let hourly = Timetable { every: HOUR, at: None };
        let current = [-61, -59, 5, 15].map(|minutes| hourly.is_current(at(0, minutes), at(0, 0)));
        assert_eq!(current, [false, true, true, false]);
    }

    #[test]
    fn with_a_time_of_day_backups_are_due_at_fixed_times() {
        let daily = Timetable { every: 24 * HOUR, at: time_of_day("03:30") };
        assert!(daily.is_current(at(3, 0), at(3, 29)) && !daily.is_current(at(3, 0), at(3, 30)));
        // A backup that was late does not move the next one.
        assert!(daily.is_current(at(9, 0), at(27, 29)) && !daily.is_current(at(9, 0), at(27, 30)));
        let four_a_day = Timetable { every: 6 * HOUR, ..daily };
        assert!(four_a_day.is_current(at(3, 30), at(9, 29)) && !four_a_day.is_current(at(3, 30), at(9, 30)));
    }

    #[test]
    fn a_time_of_day_has_hours_and_minutes() {
        assert_eq!(["3:00", "03:00", "03:00Z"].map(time_of_day), [Some(3 * HOUR); 3]);
        assert_eq!(["", "3", "24:00", "03:60", "3:5", "+3:00", "3am", "03:00+02:00"].map(time_of_day), [None; 8]);
    }
}
