//! The endpoints of `holidays`. They depend only on the request and, if the request gives no date, on the node's clock.

use super::calendar::{COUNTRIES, CountryTable, NATIONWIDE, RecurringHoliday};
use super::icalendar;
use super::place::Place;
use crate::api::*;
use sdk::prelude::*;
use service_support_common::day::Day;

const TYPES: [&str; 6] = ["Public", "Bank", "School", "Authorities", "Optional", "Observance"];

pub fn countries(_: &NodeContext, req: CountriesRequest) -> Result<CountriesResponse> {
    let countries = match req.country_code.as_str() {
        "" => COUNTRIES.iter().map(|one| one.country.clone()).collect(),
        code => vec![CountryTable::find(code)?.country.clone()],
    };
    Ok(CountriesResponse { countries })
}

pub fn list(_: &NodeContext, req: ListRequest) -> Result<ListResponse> {
    let country = Place::of(&req.country_code, NATIONWIDE)?;
    let (first, last) = country.year(req.year)?;
    let (from, to) = (Day::parse_or("from", &req.from, first)?, Day::parse_or("to", &req.to, last)?);
    let places = req.regions.iter().map(|region| Place::of(&req.country_code, region)).collect::<Result<Vec<_>>>()?;
    let types = req.types.iter().map(|name| known_type(name)).collect::<Result<Vec<_>>>()?;
    let is_wanted = |(_, holiday): &(Day, &RecurringHoliday)| {
        (places.is_empty() || places.iter().any(|place| holiday.kept_in.contains(place.region)))
            && (types.is_empty() || holiday.types.iter().any(|of| types.contains(&of.as_str())))
    };
    let found = country.calendar.between(from.max(first), to.min(last)).filter(is_wanted);
    Ok(ListResponse { holidays: found.map(|one| country.to_api(one)).collect() })
}

fn known_type(name: &str) -> Result<&'static str> {
    let known = TYPES.into_iter().find(|known| known.eq_ignore_ascii_case(name));
    known.ok_or_else(|| INVALID_TYPE.because(format!("each type must be one of {}, not {name:?}", TYPES.join(", "))))
}

pub fn next(here: &NodeContext, req: NextRequest) -> Result<ListResponse> {
    let place = Place::of(&req.country_code, &req.region)?;
    let from = place.covered(Day::parse_or("from", &req.from, Day::at(here.now()))?)?;
    let found = place.public(from, *place.known.end()).take(req.count.max(1) as usize);
    Ok(ListResponse { holidays: found.map(|one| place.to_api(one)).collect() })
}

pub fn is_holiday(here: &NodeContext, req: IsHolidayRequest) -> Result<IsHolidayResponse> {
    let place = Place::of(&req.country_code, &req.region)?;
    let day = place.covered(Day::parse_or("date", &req.date, Day::at(here.now()))?)?;
    let holidays: Vec<_> = place.public(day, day).map(|one| place.to_api(one)).collect();
    Ok(IsHolidayResponse { is_holiday: !holidays.is_empty(), is_working_day: place.works_on(day), holidays })
}

pub fn working_days(_: &NodeContext, req: WorkingDaysRequest) -> Result<WorkingDaysResponse> {
    let place = Place::of(&req.country_code, &req.region)?;
    let (from, to) = (place.covered(Day::parse("from", &req.from)?)?, place.covered(Day::parse("to", &req.to)?)?);
    if to < from {
        return Err(INVALID_DATE.because("`to` must not be before `from`"));
    }
    Ok(WorkingDaysResponse { days: (from.0..=to.0).filter(|day| place.works_on(Day(*day))).count() as i32 })
}

pub fn add_working_days(here: &NodeContext, req: AddWorkingDaysRequest) -> Result<AddWorkingDaysResponse> {
    let place = Place::of(&req.country_code, &req.region)?;
    let mut day = place.covered(Day::parse_or("date", &req.date, Day::at(here.now()))?)?;
    let mut left = req.days.unsigned_abs();
    while left > 0 {
        day = place.covered(day.plus(req.days.signum().into()))?;
        left -= u32::from(place.works_on(day));
    }
    Ok(AddWorkingDaysResponse { date: day.to_string() })
}

pub fn long_weekends(_: &NodeContext, req: LongWeekendsRequest) -> Result<LongWeekendsResponse> {
    let place = Place::of(&req.country_code, &req.region)?;
    let (first, last) = place.year(req.year)?;
    let is_off = |day: Day| place.known.contains(&day) && !place.works_on(day);
    let starts = (first.0..=last.0).map(Day).filter(|day| is_off(*day) && !is_off(day.plus(-1)));
    let runs = starts.map(|from| {
        let days = (0..).take_while(|n| is_off(from.plus(*n))).count() as i32;
        LongWeekend { from: from.to_string(), to: from.plus(i64::from(days) - 1).to_string(), days }
    });
    Ok(LongWeekendsResponse { weekends: runs.filter(|run| run.days >= 3).collect() })
}

pub fn export(here: &NodeContext, req: ExportRequest) -> Result<ExportResponse> {
    let place = Place::of(&req.country_code, &req.region)?;
    let (first, last) = place.year(req.year)?;
    let from = Day::parse_or("from", &req.from, first)?.max(first);
    let holidays: Vec<_> = place.public(from, last).map(|one| place.to_api(one)).collect();
    Ok(ExportResponse { icalendar: icalendar::file(&holidays, Day::at(here.now())) })
}
