//! Calendar days, held as numbers and written as `YYYY-MM-DD`.

use jiff::SignedDuration;
use jiff::civil::{Date, date};
use sdk::{Reason, Result, Time};
use std::fmt;
use wire::limits::Bound;

/// A date is not `YYYY-MM-DD`, or there is no such day.
pub const INVALID_DATE: Reason = Reason::bad_request("invalid_date");
/// The length limit of a request field that holds a date.
pub const DATE: Bound = Bound::bytes(0, 32);
/// The length of every day. Unix time has no leap seconds.
pub const NANOSECONDS: i64 = 86_400_000_000_000;

const EPOCH: Date = date(1970, 1, 1);

/// Days since 1970-01-01.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Deserialize)]
pub struct Day(pub i64);

impl Day {
    /// Returns the day of `time` in UTC.
    pub fn at(time: Time) -> Day {
        Day(time.0.div_euclid(NANOSECONDS))
    }

    pub fn of(date: Date) -> Day {
        Day(date.duration_since(EPOCH).as_hours() / 24)
    }

    /// Parses `YYYY-MM-DD`. The error names `field`.
    pub fn parse(field: &str, text: &str) -> Result<Day> {
        let date = text.parse::<Date>().ok().filter(|date| date.year() >= 0 && date.to_string() == text);
        date.map(Day::of)
            .ok_or_else(|| INVALID_DATE.because(format!("{field} must be a date as YYYY-MM-DD, not {text:?}")))
    }

    /// As [`Day::parse`], for a field that may be empty.
    pub fn parse_or(field: &str, text: &str, default: Day) -> Result<Day> {
        if text.is_empty() { Ok(default) } else { Day::parse(field, text) }
    }

    pub fn plus(self, days: i64) -> Day {
        Day(self.0 + days)
    }

    /// Returns the day of the week, where Monday is 0.
    pub fn weekday(self) -> u8 {
        (self.0 + 3).rem_euclid(7) as u8
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        EPOCH.saturating_add(SignedDuration::from_hours(self.0 * 24)).fmt(f)
    }
}
