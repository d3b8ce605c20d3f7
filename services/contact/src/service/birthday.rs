//! Birthdays as dates.
//!
//! A contact's birthday is free text. [`BirthDate::parse`] reads the ISO 8601 forms, which `Birthdays` and `Export`
//! understand. An import also reads the forms that people and spreadsheets write, and stores them as ISO 8601.

use crate::api::DateOrder;
use jiff::civil::Date;
use std::fmt;

/// Apple writes 1604 for an unknown year, and some other programs write 0.
const UNKNOWN_YEARS: [i16; 2] = [0, 1604];
const MONTHS: &str = "january february march april may june july august september october november december";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BirthDate {
    year: Option<i16>,
    pub month: i8,
    pub day: i8,
}

impl BirthDate {
    fn new(year: i16, month: i8, day: i8) -> Option<BirthDate> {
        // Both placeholders for an unknown year are leap years, so 29 February is valid in them.
        Date::new(year, month, day).ok()?;
        Some(BirthDate { year: Some(year).filter(|year| *year > 0 && !UNKNOWN_YEARS.contains(year)), month, day })
    }

    /// Reads `1995-01-31`, `19950131`, `--01-31` or `--0131`. A time after the date is ignored.
    pub fn parse(text: &str) -> Option<BirthDate> {
        let text = text.trim();
        let date: Date = match text.strip_prefix("--") {
            Some(without_year) => format!("0000{}", without_year.replace('-', "")).parse().ok()?,
            // Strip the UTC suffix `Z`, because the parser for civil dates rejects it.
            None => text.trim_end_matches(['Z', 'z']).parse().ok()?,
        };
        BirthDate::new(date.year(), date.month(), date.day())
    }

    /// Also reads `1995/1/31`, `31.1.1995`, `31 Jan 1995`, `January 31, 1995` and `1/31/1995`. Returns `None` for
    /// `1/2/1995` unless `order` is known.
    pub fn parse_typed(text: &str, order: DateOrder) -> Option<BirthDate> {
        if let Some(date) = BirthDate::parse(text) {
            return Some(date);
        }
        let [first, second, third] = parts(text)?;
        let date = |year: &str, month: &str, day: &str| {
            let day = day.trim_end_matches(['s', 't', 'n', 'd', 'r', 'h']).parse().ok()?;
            let month = month.parse().ok().or_else(|| month_by_name(month))?;
            BirthDate::new(Some(year).filter(|year| year.len() == 4)?.parse().ok()?, month, day)
        };
        if let Some(date) = date(first, second, third) {
            return Some(date);
        }
        match (date(third, second, first), date(third, first, second), order) {
            (Some(date), None, _) | (None, Some(date), _) => Some(date),
            (day_first, month_first, _) if day_first == month_first => day_first,
            (_, month_first, DateOrder::MonthFirst) => month_first,
            (day_first, _, DateOrder::DayFirst) => day_first,
            // Dates with dots start with the day.
            (day_first, _, DateOrder::Detect) => day_first.filter(|_| text.contains('.')),
        }
    }

    /// Returns `19950131` or `--0131`, the only forms of a whole date that vCard 4.0 allows.
    pub fn basic_format(self) -> String {
        let year = self.year.map_or("--".into(), |year| format!("{year:04}"));
        format!("{year}{:02}{:02}", self.month, self.day)
    }
}

impl fmt::Display for BirthDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let year = self.year.map_or("-".into(), |year| format!("{year:04}"));
        write!(f, "{year}-{:02}-{:02}", self.month, self.day)
    }
}

/// Splits a date into its three parts. A time after them is ignored.
fn parts(text: &str) -> Option<[&str; 3]> {
    let mut parts = text.split([' ', '/', '-', '.', ',', '年', '月', '日']).filter(|part| !part.is_empty());
    let date = [parts.next()?, parts.next()?, parts.next()?];
    parts.next().is_none_or(|time| time.contains(':')).then_some(date)
}

fn month_by_name(name: &str) -> Option<i8> {
    let name = name.to_ascii_lowercase();
    (1..).zip(MONTHS.split(' ')).find(|(_, month)| name.len() >= 3 && month.starts_with(&name)).map(|(n, _)| n)
}

/// Infers the order of day and month from a file's dates. For example, `31/1/1995` can only start with the day. If the
/// dates imply no order, or both orders, the result is `Detect`.
pub fn detect_order<'a>(dates: impl Iterator<Item = &'a str>) -> DateOrder {
    let (mut day_first, mut month_first) = (false, false);
    for [first, second, _] in dates.filter_map(parts) {
        match (first.parse::<u8>(), second.parse::<u8>()) {
            (Ok(13..=31), Ok(1..=12)) => day_first = true,
            (Ok(1..=12), Ok(13..=31)) => month_first = true,
            _ => {}
        }
    }
    match (day_first, month_first) {
        (true, false) => DateOrder::DayFirst,
        (false, true) => DateOrder::MonthFirst,
        _ => DateOrder::Detect,
    }
}
