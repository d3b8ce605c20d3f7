//! Reads dates and times as spreadsheets and databases write them.

use clap::ValueEnum;
use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::TimeZone;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Order {
    DayFirst,
    MonthFirst,
}

const UNAMBIGUOUS: [&str; 8] =
    ["%Y-%m-%d", "%Y/%m/%d", "%d.%m.%Y", "%d %b %Y", "%d-%b-%Y", "%d %B %Y", "%b %d, %Y", "%B %d, %Y"];
const DAY_FIRST: [&str; 2] = ["%d/%m/%Y", "%d-%m-%Y"];
const MONTH_FIRST: [&str; 2] = ["%m/%d/%Y", "%m-%d-%Y"];
const TIMES: [&str; 4] = ["%H:%M:%S%.f", "%H:%M", "%I:%M:%S %p", "%I:%M %p"];

/// Returns day-first or month-first if `text` is a valid date in only one of the two orders.
pub fn evidence(text: &str) -> Option<Order> {
    let (day, _) = split(text);
    match (parse(day, &DAY_FIRST), parse(day, &MONTH_FIRST)) {
        (Some(_), None) => Some(Order::DayFirst),
        (None, Some(_)) => Some(Order::MonthFirst),
        _ => None,
    }
}

/// Rewrites a date such as `02.03.2024`, which is otherwise taken as day-first, so that an order decides it.
pub fn with_slashes(text: &str) -> Option<String> {
    parse(split(text).0, &["%m.%d.%Y"]).map(|_| text.replacen('.', "/", 2))
}

/// Reads a date, which may be followed by midnight. `order` decides a text such as `01/02/2024`.
pub fn date(text: &str, order: Option<Order>) -> Result<Date, String> {
    let (text, time) = split(text);
    if !time.trim_end_matches('Z').chars().all(|sign| "0:.+".contains(sign)) {
        return Err("has a time of day: give the field the format date-time".into());
    }
    if let Some(date) = parse(text, &UNAMBIGUOUS) {
        return Ok(date);
    }
    match (parse(text, &DAY_FIRST), parse(text, &MONTH_FIRST), order) {
        (Some(date), None, _) | (Some(date), _, Some(Order::DayFirst)) => Ok(date),
        (None, Some(date), _) | (_, Some(date), Some(Order::MonthFirst)) => Ok(date),
        (Some(one), Some(other), None) if one == other => Ok(one),
        (Some(one), Some(other), None) => {
            Err(format!("could be {one} or {other}: pass --dates day-first or --dates month-first"))
        }
        (None, None, _) if text.parse().is_ok_and(f64::is_finite) => {
            Err("is a number, not a date: format the column as dates before you save it".into())
        }
        (None, None, _) => Err("is not a date with a four-digit year, such as 2024-01-31".into()),
    }
}

/// Reads a point in time, and returns it in UTC.
pub fn instant(text: &str, order: Option<Order>, zone: Option<&TimeZone>) -> Result<String, String> {
    // Databases write the last day of 9999 for "never", which is beyond the range of `Timestamp`. The calendar repeats
    // every 400 years.
    if let Some(time) = text.strip_prefix("9999-12-31") {
        let earlier = instant(&format!("9599-12-31{time}"), order, Some(&TimeZone::UTC))?;
        return earlier.strip_prefix("9599").map(|rest| format!("9999{rest}")).ok_or("is after the year 9999".into());
    }
    let with_offset = text.strip_suffix(" UTC").map_or_else(|| text.parse(), |local| format!("{local}Z").parse());
    let instant: Timestamp = match with_offset {
        Ok(instant) => instant,
        Err(_) => {
            let (day, time) = split(text);
            let mut times = TIMES.iter().filter_map(|format| Time::strptime(format, time).ok());
            let time = if time.is_empty() { Some(Time::midnight()) } else { times.next() };
            let local = date(day, order)?.to_datetime(time.ok_or("is not a time such as 2024-01-31T09:15:00Z")?);
            let zone = zone.ok_or("has no time zone: pass --time-zone, such as UTC or Europe/Berlin")?;
            let unique = zone.to_ambiguous_timestamp(local).unambiguous();
            unique.map_err(|_| "is skipped or repeated by a clock change: add its offset, such as +01:00")?
        }
    };
    Ok(print(instant))
}

/// Writes a time in UTC with at least milliseconds, as `db` writes its own times.
pub fn print(instant: Timestamp) -> String {
    if instant.subsec_nanosecond() % 1_000_000 == 0 { format!("{instant:.3}") } else { instant.to_string() }
}

/// Splits a text into its date and its time of day.
fn split(text: &str) -> (&str, &str) {
    let start = text.find(':').and_then(|colon| text[..colon].rfind([' ', 'T']));
    start.map_or((text, ""), |at| (text[..at].trim_end_matches([' ', ',']), &text[at + 1..]))
}

fn parse(text: &str, formats: &[&str]) -> Option<Date> {
    // `%Y` also takes two digits, which would be a year of the first century.
    let has_four_digits = |date: &Date| date.year() >= 1000 || text.contains(&format!("{:04}", date.year()));
    formats.iter().filter_map(|format| Date::strptime(format, text).ok()).find(has_four_digits)
}
