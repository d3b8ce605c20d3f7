//! Recurring schedules: a cron expression in a time zone, or a fixed period.
//!
//! The parser is our own because the cron crates differ from the rules that stored schedules rely on. `croner` fires a
//! daily schedule twice if a clock change repeats its time, and `cronexpr` treats `*/2` as "any day". `cron` and
//! `jiff-cron` require seconds, and require both day fields to match. Time zones come from the database in the binary,
//! so all nodes agree.

mod days;
mod parse;
#[cfg(test)]
mod tests;

use crate::Time;
use days::Days;
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, TimeZone};
use jiff::{SignedDuration, Timestamp};

/// How far ahead to search for a firing. February can go 40 years without a fifth Monday.
const YEARS_AHEAD: i16 = 41;
const SECOND: SignedDuration = SignedDuration::from_secs(1);

/// The most firings that [`Missed`] counts.
pub const MISSED_MAX: u32 = 1_000;

/// A parsed schedule. It cannot be serialized, so store its text.
///
/// | Text | Meaning |
/// |---|---|
/// | `30 9 * * MON-FRI` | Minute, hour, day of month, month and day of week. Each is `*`, `?`, `5`, `1,2`, `1-5`, `*/15`, `5-30/5` or `3/10` |
/// | `15 30 9 * * *` | With six fields, the first gives the seconds. At most six seconds of a minute may match |
/// | `L`, `L-2`, `15W`, `LW` as day of month | The last day, two days before it, the working day nearest the 15th, the last working day |
/// | `FRIL`, `FRI#2` as day of week | The last Friday and the second Friday of the month |
/// | `@yearly` `@monthly` `@weekly` `@daily` `@hourly` | The start of each period. `@annually` and `@midnight` work too |
/// | `@every 1h30m` | A fixed period of at least 10 seconds, counted from the time of scheduling |
/// | `CRON_TZ=Europe/London 0 9 * * *` | Local time in that zone instead of UTC. `TZ=` works too |
///
/// If both day fields are restricted, a day needs to match only one of them. `*/2` counts as a restriction.
///
/// When the clocks go forward, skipped times fire once, at the end of the gap. When they go back, a schedule that
/// matches every hour or several minutes of an hour fires again at the repeated times. Other schedules do not.
#[derive(Clone, Debug, PartialEq)]
pub struct Schedule(When);

#[derive(Clone, Debug, PartialEq)]
enum When {
    /// A fixed period, in nanoseconds.
    Every(i64),
    Cron(Box<Cron>),
}

/// The local times that a cron expression matches.
#[derive(Clone, Debug, PartialEq)]
struct Cron {
    zone: TimeZone,
    /// `None` in an expression of five fields, which fires at second 0.
    seconds: Option<Set>,
    minutes: Set,
    hours: Set,
    days: Days,
    months: Set,
}

/// The numbers that one field matches.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Set {
    bits: u64,
    /// Whether the field is `*` or `?` without a step. If one day field is like this, the other day field alone selects
    /// the days.
    any: bool,
}

/// The error for a text that is not a schedule. It names the field and the rule that the text breaks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoSchedule(String);

/// The firings of a schedule within a past period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Missed {
    /// The number of firings. [`MISSED_MAX`] stands for that many or more.
    pub count: u32,
    /// The last firing in the period.
    pub latest: Option<Time>,
    /// The first firing after the period.
    pub next: Option<Time>,
}

impl Schedule {
    /// Parses a schedule. It refuses a day that no year has, such as 30 February.
    pub fn parse(text: &str) -> Result<Schedule, NoSchedule> {
        parse::schedule(text)
    }

    /// Returns the first firing strictly later than `after`, or `None` if [`Time`] cannot represent it.
    ///
    /// A fixed period counts from `after`, so pass the time of scheduling first and then each time that was due. A caller
    /// that is late keeps the same phase by using [`Schedule::missed`].
    pub fn next(&self, after: Time) -> Option<Time> {
        match &self.0 {
            When::Every(period) => after.0.checked_add(*period).map(Time),
            When::Cron(cron) => cron.next(after),
        }
    }

    /// Returns the firings in `(due, now]` and the one after them. `due` is the last firing or the time of scheduling.
    pub fn missed(&self, due: Time, now: Time) -> Missed {
        match &self.0 {
            When::Every(period) => {
                let gone = i128::from(now.0) - i128::from(due.0);
                let beats = gone.max(0) / i128::from(*period);
                let beat = |n: i128| i64::try_from(i128::from(due.0) + n * i128::from(*period)).ok().map(Time);
                Missed {
                    count: u32::try_from(beats).unwrap_or(u32::MAX).min(MISSED_MAX),
                    latest: beat(beats).filter(|_| beats > 0),
                    next: beat(beats + 1),
                }
            }
            When::Cron(cron) => cron.missed(due, now),
        }
    }
}

impl Cron {
    /// Returns the first firing later than `after`. It searches each period between two clock changes separately,
    /// because within such a period local time only moves forward.
    fn next(&self, after: Time) -> Option<Time> {
        let mut start = Timestamp::from_second(after.0.div_euclid(1_000_000_000)).ok()?;
        let mut from = self.zone.to_datetime(start).checked_add(SECOND).ok()?;
        let firing = loop {
            let local = self.first_match(from)?;
            let instant = self.zone.to_offset(start).to_timestamp(local).ok()?;
            if let Some(change) = self.zone.following(start).next().filter(|change| change.timestamp() <= instant) {
                start = change.timestamp();
                from = change.offset().to_datetime(start);
                if local < from {
                    // The matching local time does not exist, because a clock change skips it.
                    break start;
                }
            } else if self.is_second_pass(local, instant) && !self.is_frequent() {
                from = local.checked_add(SECOND).ok()?;
            } else {
                break instant;
            }
        };
        i64::try_from(firing.as_nanosecond()).ok().map(Time)
    }

    /// Returns whether `instant` is the second occurrence of the local time `local`, after the clocks were set back.
    fn is_second_pass(&self, local: DateTime, instant: Timestamp) -> bool {
        let offsets = self.zone.to_ambiguous_timestamp(local).offset();
        matches!(offsets, AmbiguousOffset::Fold { after, .. } if after == self.zone.to_offset(instant))
    }

    /// Whether the expression describes a frequency rather than a time of day.
    fn is_frequent(&self) -> bool {
        self.hours.len() == 24 || self.minutes.len() > 1
    }

    /// The first matching local time at or after `from`, without regard to the time zone.
    fn first_match(&self, from: DateTime) -> Option<DateTime> {
        let (mut day, mut earliest) = (from.date(), (from.hour(), from.minute(), from.second()));
        while day.year() <= from.year() + YEARS_AHEAD {
            if !self.months.has(day.month()) {
                day = day.last_of_month();
            } else if self.days.has(day)
                && let Some((hour, minute, second)) = self.first_time_of_day(earliest)
            {
                return Some(day.at(hour, minute, second, 0));
            }
            (day, earliest) = (day.tomorrow().ok()?, (0, 0, 0));
        }
        None
    }

    fn first_time_of_day(&self, earliest: (i8, i8, i8)) -> Option<(i8, i8, i8)> {
        let seconds = self.seconds.unwrap_or(Set { bits: 1, any: false });
        let minutes = |hour| self.minutes.from(if hour == earliest.0 { earliest.1 } else { 0 });
        self.hours
            .from(earliest.0)
            .flat_map(|hour| minutes(hour).map(move |minute| (hour, minute)))
            .flat_map(|(hour, minute)| seconds.from(0).map(move |second| (hour, minute, second)))
            .find(|time| *time >= earliest)
    }

    fn missed(&self, due: Time, now: Time) -> Missed {
        let mut missed = Missed { count: 0, latest: None, next: self.next(due) };
        while let Some(next) = missed.next
            && next <= now
        {
            if missed.count == MISSED_MAX {
                // Stop counting and skip to the last firing.
                let latest = self.latest(next, now);
                return Missed { latest: Some(latest), next: self.next(latest), ..missed };
            }
            missed = Missed { count: missed.count + 1, latest: Some(next), next: self.next(next) };
        }
        missed
    }

    /// Finds the last firing up to `now` by binary search. `early` is a firing that is not after `now`.
    fn latest(&self, early: Time, now: Time) -> Time {
        let (mut latest, mut end) = (early, now);
        while latest < end {
            let middle = Time(((i128::from(latest.0) + i128::from(end.0)).div_euclid(2)) as i64);
            match self.next(middle).filter(|next| *next <= now) {
                Some(later) => latest = later,
                // Nothing fires in (middle, now].
                None if middle == latest => break,
                None => end = middle,
            }
        }
        latest
    }
}

impl Set {
    fn has(self, number: i8) -> bool {
        self.bits >> number & 1 == 1
    }

    fn len(self) -> u32 {
        self.bits.count_ones()
    }

    fn from(self, first: i8) -> impl Iterator<Item = i8> {
        (first..64).filter(move |number| self.has(*number))
    }
}

impl std::fmt::Display for NoSchedule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for NoSchedule {}
