//! The built-in reference rates of the European Central Bank.

use super::{Rate, Table};
use crate::start_of;
use service_support_common::day::Day;
use service_support_common::embedded;
use std::sync::LazyLock;

/// The lines of the data file: a header with the currency codes, and then one line per working day, oldest first.
static LINES: LazyLock<Vec<&str>> =
    LazyLock::new(|| embedded::text(include_bytes!("../../data/ecb.zst")).lines().collect());

fn day_of(line: &str) -> Day {
    Day::parse("date", &line[..10]).expect("a line starts with its date")
}

pub fn last_day() -> Day {
    day_of(LINES[LINES.len() - 1])
}

/// Returns whether the ECB has ever published a rate for this currency.
pub fn has_listed(code: &str) -> bool {
    LINES[0].split('\t').any(|listed| listed == code)
}

/// Returns the rates of `day` or of the last working day before it, or `None` if the series starts later.
pub fn on(day: Day) -> Option<Table> {
    let days = &LINES[1..];
    let line = days[days.partition_point(|line| day_of(line) <= day).checked_sub(1)?];
    let day = day_of(line);
    let cells = LINES[0].split('\t').zip(line.split('\t')).skip(1).filter(|(_, cell)| !cell.is_empty());
    let rates = cells.map(|(code, cell)| (code.into(), Rate { value: cell.parse().expect("a rate is a number"), day }));
    Some(Table::new(rates.collect(), day, "ecb", start_of(day)))
}
