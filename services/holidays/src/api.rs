//! What the world sees of `holidays`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::day::DATE;
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_common::day::INVALID_DATE;

endpoints! { holidays:
    Local Countries(CountriesRequest)           -> CountriesResponse;
    Local List(ListRequest)                     -> ListResponse;
    Local Next(NextRequest)                     -> ListResponse;
    Local IsHoliday(IsHolidayRequest)           -> IsHolidayResponse;
    Local WorkingDays(WorkingDaysRequest)       -> WorkingDaysResponse;
    Local AddWorkingDays(AddWorkingDaysRequest) -> AddWorkingDaysResponse;
    Local LongWeekends(LongWeekendsRequest)     -> LongWeekendsResponse;
    Local Export(ExportRequest)                 -> ExportResponse;
}

/// No year was given.
pub const MISSING_YEAR: Reason = Reason::bad_request("missing_year");
/// The year is not from 1975 to 2100.
pub const INVALID_YEAR: Reason = Reason::bad_request("invalid_year");
/// No country was given.
pub const MISSING_COUNTRY: Reason = Reason::bad_request("missing_country");
/// The country's code is not two letters.
pub const INVALID_COUNTRY: Reason = Reason::bad_request("invalid_country");
/// A type is none of the six.
pub const INVALID_TYPE: Reason = Reason::bad_request("invalid_type");
/// `Countries` does not list the country.
pub const UNKNOWN_COUNTRY: Reason = Reason::not_found("unknown_country");
/// `Countries` does not list the region.
pub const UNKNOWN_REGION: Reason = Reason::not_found("unknown_region");
/// The answer lies outside the years that `Countries` lists for the country.
pub const NOT_COVERED: Reason = Reason::not_found("not_covered");

pub(super) const TWO_LETTERS: &str = "country_code must be two letters";
const COUNTRY: Bound =
    Bound::bytes(1, 2).missing(MISSING_COUNTRY, "Missing country code argument").refused(INVALID_COUNTRY, TWO_LETTERS);
const YEAR: Bound = Bound::range(1975, 2100)
    .missing(MISSING_YEAR, "Missing year argument")
    .refused(INVALID_YEAR, "year must be 1975-2100");
const WORD: Bound = Bound::bytes(0, 16);
const WORDS: Bound = Bound::items(0, 128).each(&WORD);
const COUNT: Bound = Bound::up_to(100);
const DAYS: Bound = Bound::range(-10_000, 10_000);

/// List the countries whose holidays are known.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CountriesRequest {
    /// only this one; empty = all
    #[schemars(transform = WORD.on())]
    pub country_code: String,
}

/// The countries.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CountriesResponse {
    /// by code
    pub countries: Vec<Country>,
}

/// A country or territory.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Country {
    /// ISO 3166-1 alpha-2
    pub code: String,
    /// in English
    pub name: String,
    /// the first year that is known
    pub first_year: i32,
    /// the last year that is known
    pub last_year: i32,
    /// ISO 3166-2 codes of the regions that are known
    pub regions: Vec<String>,
}

/// List a country's holidays of a year.
///
/// By the rules of the Python package `holidays` 0.109; days proclaimed since are missing. A holiday with a substitute day has two
/// rows: its own date, and the day off, with "(observed)" or the like in its name. School holidays are not known.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// which year
    #[schemars(transform = YEAR.on())]
    pub year: i64,
    /// ISO 3166-1 alpha-2, in any case
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// only days kept in one of these, such as GB-SCT
    #[schemars(transform = WORDS.on())]
    pub regions: Vec<String>,
    /// only days of one of these types
    #[schemars(transform = WORDS.on())]
    pub types: Vec<String>,
    /// only from this day on, as YYYY-MM-DD
    #[schemars(transform = DATE.on())]
    pub from: String,
    /// only up to and including this day
    #[schemars(transform = DATE.on())]
    pub to: String,
}

/// Holidays.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// by date, then name
    pub holidays: Vec<Holiday>,
}

/// A holiday on one date.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Holiday {
    /// as YYYY-MM-DD
    pub date: String,
    /// in English
    pub name: String,
    /// in the country's main language
    pub local_name: String,
    /// in upper case
    pub country_code: String,
    /// the regions that keep it; empty = the whole country
    pub regions: Vec<String>,
    /// of a day of the whole country: regions that do not keep it, or have a row of their own for it
    pub except_regions: Vec<String>,
    /// Public, Bank, Authorities, Optional (for some people, or half a day) or Observance (no day off)
    pub types: Vec<String>,
    /// the date is a forecast, as when it depends on sighting the moon
    pub estimated: bool,
}

/// List the next public holidays.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NextRequest {
    /// ISO 3166-1 alpha-2
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// such as GB-SCT; empty = only days of the whole country
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// from this day on, as YYYY-MM-DD; empty = today in UTC
    #[schemars(transform = DATE.on())]
    pub from: String,
    /// how many; 0 = one
    #[schemars(transform = COUNT.on())]
    pub count: i32,
}

/// Tell whether a day is a public holiday.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct IsHolidayRequest {
    /// ISO 3166-1 alpha-2
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// such as GB-SCT; empty = only days of the whole country
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// as YYYY-MM-DD; empty = today in UTC
    #[schemars(transform = DATE.on())]
    pub date: String,
}

/// What kind of day it is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IsHolidayResponse {
    /// it is a public holiday there
    pub is_holiday: bool,
    /// it counts for `WorkingDays`
    pub is_working_day: bool,
    /// the public holidays of that day
    pub holidays: Vec<Holiday>,
}

/// Count the working days from one date to another, both included.
///
/// Left out are public holidays and the country's weekends, but for days of weekends that are worked by decree.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WorkingDaysRequest {
    /// ISO 3166-1 alpha-2
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// such as GB-SCT; empty = only days of the whole country
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// the first day, as YYYY-MM-DD
    #[schemars(transform = DATE.on())]
    pub from: String,
    /// the last day
    #[schemars(transform = DATE.on())]
    pub to: String,
}

/// The count.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WorkingDaysResponse {
    /// working days
    pub days: i32,
}

/// Find the date that is so many working days later or earlier.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AddWorkingDaysRequest {
    /// ISO 3166-1 alpha-2
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// such as GB-SCT; empty = only days of the whole country
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// where to start, as YYYY-MM-DD; it is not counted; empty = today in UTC
    #[schemars(transform = DATE.on())]
    pub date: String,
    /// working days; below 0 = earlier, 0 = the date itself
    #[schemars(transform = DAYS.on())]
    pub days: i32,
}

/// The date.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AddWorkingDaysResponse {
    /// as YYYY-MM-DD
    pub date: String,
}

/// List the runs of three or more days off that begin in a year.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LongWeekendsRequest {
    /// which year
    #[schemars(transform = YEAR.on())]
    pub year: i64,
    /// ISO 3166-1 alpha-2
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// such as GB-SCT; empty = only days of the whole country
    #[schemars(transform = WORD.on())]
    pub region: String,
}

/// The long weekends.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LongWeekendsResponse {
    /// by date
    pub weekends: Vec<LongWeekend>,
}

/// Days off in a row.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LongWeekend {
    /// the first
    pub from: String,
    /// the last
    pub to: String,
    /// how many
    pub days: i32,
}

/// Get a year's public holidays as an iCalendar file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExportRequest {
    /// which year
    #[schemars(transform = YEAR.on())]
    pub year: i64,
    /// ISO 3166-1 alpha-2
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// such as GB-SCT; empty = only days of the whole country
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// only from this day on, as YYYY-MM-DD
    #[schemars(transform = DATE.on())]
    pub from: String,
}

/// The file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExportResponse {
    /// by RFC 5545: save it as `holidays.ics`
    pub icalendar: String,
}
