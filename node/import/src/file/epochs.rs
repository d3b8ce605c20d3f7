//! Turns numbers into times. The same number can count in many ways, so the file or `--times` must say which.

use super::dates;
use clap::ValueEnum;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

const JULIAN_DAY_OF_1970: f64 = 2_440_587.5;
const DAY_MS: f64 = 86_400_000.0;
const SECONDS_UNTIL_2001: f64 = 978_307_200.0;
/// The first microsecond of the year 1.
const EARLIEST: f64 = -62_135_596_800e6;

/// How the numbers of a column count time.
#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
pub enum Count {
    Seconds,
    Milliseconds,
    Microseconds,
    JulianDays,
    /// Seconds since 2001.
    CoreData,
    /// The digits of a date, and perhaps of a time of day, such as 202401310915.
    Digits,
}

/// One `--times` option.
#[derive(Clone)]
pub struct Stated {
    /// `TABLE.COLUMN`, or `None` for all columns that are declared as dates or times.
    pub column: Option<String>,
    pub count: Count,
}

impl std::str::FromStr for Stated {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Stated, &'static str> {
        let (column, count) =
            text.rsplit_once('=').map_or((None, text), |(column, count)| (Some(column.into()), count));
        let expected = "expected seconds, milliseconds, microseconds, julian-days, core-data or digits";
        Ok(Stated { column, count: Count::from_str(count, true).map_err(|_| expected)? })
    }
}

impl Count {
    /// Recognises the defaults with which SQLite itself writes the present time as a number.
    pub fn of_default(sql: &str) -> Option<Count> {
        match sql.to_ascii_lowercase().replace(char::is_whitespace, "").as_str() {
            "unixepoch()" | "unixepoch('now')" | "unixepoch('subsec')" | "strftime('%s','now')" => Some(Count::Seconds),
            "julianday()" | "julianday('now')" => Some(Count::JulianDays),
            _ => None,
        }
    }

    /// `zone` applies only to digits.
    pub fn time(self, number: f64, zone: Option<&TimeZone>) -> Result<String, String> {
        let microseconds = match self {
            Count::Seconds => number * 1e6,
            Count::Milliseconds => number * 1e3,
            Count::Microseconds => number,
            Count::JulianDays => ((number - JULIAN_DAY_OF_1970) * DAY_MS).round() * 1e3,
            Count::CoreData => (number + SECONDS_UNTIL_2001) * 1e6,
            Count::Digits => return dates::instant(&of_digits(number)?.to_string(), None, zone),
        };
        let time = Timestamp::from_microsecond(microseconds.round() as i64).ok().filter(|_| microseconds >= EARLIEST);
        time.map(dates::print).ok_or_else(|| "would lie outside the years 1 to 9999".into())
    }
}

fn of_digits(number: f64) -> Result<DateTime, &'static str> {
    let digits = number.to_string();
    let time = DateTime::strptime("%Y%m%d%H%M%S", format!("{digits:0<14}")).ok();
    time.filter(|_| [8, 12, 14].contains(&digits.len())).ok_or("is not a time such as 20240131 or 202401310915")
}
