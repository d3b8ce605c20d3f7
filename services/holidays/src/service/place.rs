//! The days off in a place, which is a country or one of its regions.

use super::calendar::{Calendar, CountryTable, NATIONWIDE, RecurringHoliday, Week};
use crate::api::*;
use jiff::civil::date;
use sdk::Result;
use service_support_common::day::Day;
use std::ops::RangeInclusive;

pub struct Place {
    country: &'static Country,
    pub calendar: &'static Calendar,
    pub region: &'static str,
    /// The range of days for which the country's holidays are known.
    pub known: RangeInclusive<Day>,
    week: &'static Week,
}

impl Place {
    pub fn of(country_code: &str, region: &str) -> Result<Place> {
        let table = CountryTable::find(country_code)?;
        let (country, calendar) = (&table.country, table.calendar());
        let Some((region, week)) = calendar.weeks.get_key_value(&region.to_ascii_uppercase()) else {
            return Err(
                UNKNOWN_REGION.because(format!("holidays.Countries lists no region {region:?} for {}", country.code))
            );
        };
        let known = ends(country.first_year.into()).0..=ends(country.last_year.into()).1;
        Ok(Place { country, calendar, region, known, week })
    }

    /// Rejects a day for which there is no holiday data, because answering "no holiday" for it would be a guess.
    pub fn covered(&self, day: Day) -> Result<Day> {
        if self.known.contains(&day) {
            return Ok(day);
        }
        let Country { code, first_year, last_year, .. } = self.country;
        Err(NOT_COVERED.because(format!("holidays of {code} are known for {first_year}-{last_year}, not for {day}")))
    }

    /// Returns the first and last days of a year.
    pub fn year(&self, year: i64) -> Result<(Day, Day)> {
        let (first, last) = ends(year);
        Ok((self.covered(first)?, last))
    }

    /// Returns the public holidays of this place.
    pub fn public(&self, from: Day, to: Day) -> impl Iterator<Item = (Day, &RecurringHoliday)> {
        let is_kept = |holiday: &RecurringHoliday| {
            holiday.kept_in.contains(self.region) && holiday.types.iter().any(|of| of == "Public")
        };
        self.calendar.between(from, to).filter(move |(_, holiday)| is_kept(holiday))
    }

    pub fn works_on(&self, day: Day) -> bool {
        !self.week.is_off(day) && self.public(day, day).next().is_none()
    }

    pub fn to_api(&self, (day, holiday): (Day, &RecurringHoliday)) -> Holiday {
        let (keep, keep_not) =
            self.country.regions.iter().cloned().partition(|region| holiday.kept_in.contains(region));
        let (regions, except_regions) =
            if holiday.kept_in.contains(NATIONWIDE) { (vec![], keep_not) } else { (keep, vec![]) };
        Holiday {
            date: day.to_string(),
            name: holiday.name.clone(),
            local_name: holiday.local_name.clone(),
            country_code: self.country.code.clone(),
            regions,
            except_regions,
            types: holiday.types.clone(),
            estimated: holiday.name.contains("estimated"),
        }
    }
}

fn ends(year: i64) -> (Day, Day) {
    let year = year.clamp(0, 9999) as i16;
    (Day::of(date(year, 1, 1)), Day::of(date(year, 12, 31)))
}
