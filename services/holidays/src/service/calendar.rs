//! The holiday tables, which `xtask/src/data/days.py` generates. A country's table is decompressed on first use.

use crate::api::*;
use sdk::prelude::*;
use service_support_common::day::Day;
use service_support_common::embedded;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{LazyLock, OnceLock};

/// The region code that stands for the whole country.
pub const NATIONWIDE: &str = "";

/// The countries, sorted by code.
pub static COUNTRIES: LazyLock<Vec<CountryTable>> = LazyLock::new(|| {
    let mut rest: &[u8] = include_bytes!("../../data/holidays.zst");
    let mut frame = || {
        let bytes = zstd::zstd_safe::find_frame_compressed_size(rest).expect("one zstd frame per country");
        rest.split_off(..bytes).expect("the embedded frame is complete")
    };
    let countries: Vec<Country> =
        serde_json::from_slice(&embedded::unpack(frame())).expect("the first frame lists the countries");
    countries.into_iter().map(|country| CountryTable { country, packed: frame(), unpacked: OnceLock::new() }).collect()
});

pub struct CountryTable {
    pub country: Country,
    packed: &'static [u8],
    unpacked: OnceLock<Calendar>,
}

#[derive(Deserialize)]
pub struct Calendar {
    /// The holidays, sorted by name.
    feasts: Vec<RecurringHoliday>,
    /// The working week of each region.
    pub weeks: BTreeMap<String, Week>,
    /// Every date of every holiday with the holiday's index in `feasts`, sorted.
    #[serde(skip)]
    days: Vec<(Day, usize)>,
}

/// A holiday with its dates in all years.
#[derive(Deserialize)]
pub struct RecurringHoliday {
    pub name: String,
    pub local_name: String,
    pub types: Vec<String>,
    /// The regions that observe it, and [`NATIONWIDE`] if the whole country does.
    pub kept_in: BTreeSet<String>,
    /// The dates, each as the number of days since the previous one. These numbers repeat, so they compress well.
    steps: Vec<i64>,
}

#[derive(Deserialize)]
pub struct Week {
    /// The days of the week that form the weekend, with the date from which each such rule applies.
    weekends: Vec<(Day, Vec<u8>)>,
    /// The weekend days that are working days, to make up for an extra day off next to a holiday. They are sorted.
    worked: Vec<Day>,
}

impl CountryTable {
    pub fn find(code: &str) -> Result<&'static CountryTable> {
        if code.len() != 2 || !code.bytes().all(|letter| letter.is_ascii_alphabetic()) {
            return Err(INVALID_COUNTRY.because(TWO_LETTERS));
        }
        let found = COUNTRIES.iter().find(|one| one.country.code.eq_ignore_ascii_case(code));
        found.ok_or_else(|| UNKNOWN_COUNTRY.because("country not supported"))
    }

    pub fn calendar(&self) -> &Calendar {
        self.unpacked.get_or_init(|| {
            let mut calendar: Calendar = serde_json::from_slice(&embedded::unpack(self.packed)).expect("a calendar");
            for (at, holiday) in calendar.feasts.iter_mut().enumerate() {
                let mut day = Day(0);
                for step in std::mem::take(&mut holiday.steps) {
                    day = day.plus(step);
                    calendar.days.push((day, at));
                }
            }
            calendar.days.sort_unstable();
            calendar
        })
    }
}

impl Calendar {
    /// Returns the holidays between two days, including both, sorted by date and then by name.
    pub fn between(&self, from: Day, to: Day) -> impl Iterator<Item = (Day, &RecurringHoliday)> {
        let rest = &self.days[self.days.partition_point(|(day, _)| *day < from)..];
        rest.iter().take_while(move |(day, _)| *day <= to).map(|(day, at)| (*day, &self.feasts[*at]))
    }
}

impl Week {
    pub fn is_off(&self, day: Day) -> bool {
        let weekend = self.weekends.iter().rfind(|(since, _)| *since <= day);
        weekend.is_some_and(|(_, weekdays)| weekdays.contains(&day.weekday()))
            && self.worked.binary_search(&day).is_err()
    }
}
