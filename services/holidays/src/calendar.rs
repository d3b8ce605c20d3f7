//! The tables that `xtask/src/data/days.py` makes. Each country's is unpacked when it is first asked for.

use super::api::*;
use sdk::prelude::*;
use service_support_common::day::Day;
use service_support_common::embedded;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{LazyLock, OnceLock};

/// The whole country, where a region may stand.
pub const NATIONWIDE: &str = "";

/// By code.
pub static SHELF: LazyLock<Vec<Shelved>> = LazyLock::new(|| {
    let mut rest: &[u8] = include_bytes!("../data/holidays.zst");
    let mut frame = || {
        let bytes = zstd::zstd_safe::find_frame_compressed_size(rest).expect("a frame for each country");
        rest.split_off(..bytes).expect("a whole frame")
    };
    let countries: Vec<Country> = serde_json::from_slice(&embedded::unpack(frame())).expect("countries come first");
    countries.into_iter().map(|country| Shelved { country, packed: frame(), unpacked: OnceLock::new() }).collect()
});

pub struct Shelved {
    pub country: Country,
    packed: &'static [u8],
    unpacked: OnceLock<Calendar>,
}

#[derive(Deserialize)]
pub struct Calendar {
    /// By name.
    feasts: Vec<Feast>,
    /// By region.
    pub weeks: BTreeMap<String, Week>,
    /// Each date of each feast, with its place in `feasts`; sorted.
    #[serde(skip)]
    days: Vec<(Day, usize)>,
}

/// A holiday over the years.
#[derive(Deserialize)]
pub struct Feast {
    pub name: String,
    pub local_name: String,
    pub types: Vec<String>,
    /// Each region that keeps it, and [`NATIONWIDE`] if the country as such does.
    pub kept_in: BTreeSet<String>,
    /// Its dates, each as days since the one before: those repeat, and so compress well.
    steps: Vec<i64>,
}

#[derive(Deserialize)]
pub struct Week {
    /// From which day on which weekdays are off.
    weekends: Vec<(Day, Vec<u8>)>,
    /// Days of weekends that are worked in exchange for a bridge day; sorted.
    worked: Vec<Day>,
}

impl Shelved {
    pub fn find(code: &str) -> Result<&'static Shelved> {
        if code.len() != 2 || !code.bytes().all(|letter| letter.is_ascii_alphabetic()) {
            return Err(INVALID_COUNTRY.because(TWO_LETTERS));
        }
        let found = SHELF.iter().find(|one| one.country.code.eq_ignore_ascii_case(code));
        found.ok_or_else(|| UNKNOWN_COUNTRY.because("country not supported"))
    }

    pub fn calendar(&self) -> &Calendar {
        self.unpacked.get_or_init(|| {
            let mut calendar: Calendar = serde_json::from_slice(&embedded::unpack(self.packed)).expect("a calendar");
            for (at, feast) in calendar.feasts.iter_mut().enumerate() {
                let mut day = Day(0);
                for step in std::mem::take(&mut feast.steps) {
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
    /// Both included; by date, then name.
    pub fn between(&self, from: Day, to: Day) -> impl Iterator<Item = (Day, &Feast)> {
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
