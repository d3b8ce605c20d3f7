//! The endpoints, errors, requests and responses of the `holidays` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::day::DATE;
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_common::day::INVALID_DATE;

endpoints! { holidays [BuiltIn]:
    [Grantable] Local Countries(CountriesRequest)           -> CountriesResponse;
    [Grantable] Local List(ListRequest)                     -> ListResponse;
    [Grantable] Local Next(NextRequest)                     -> ListResponse;
    [Grantable] Local IsHoliday(IsHolidayRequest)           -> IsHolidayResponse;
    [Grantable] Local WorkingDays(WorkingDaysRequest)       -> WorkingDaysResponse;
    [Grantable] Local AddWorkingDays(AddWorkingDaysRequest) -> AddWorkingDaysResponse;
    [Grantable] Local LongWeekends(LongWeekendsRequest)     -> LongWeekendsResponse;
    [Grantable] Local Export(ExportRequest)                 -> ExportResponse;
}

/// No year was given.
pub const MISSING_YEAR: Reason = Reason::bad_request("missing_year");
/// The year is not between 1975 and 2100.
pub const INVALID_YEAR: Reason = Reason::bad_request("invalid_year");
/// No country was given.
pub const MISSING_COUNTRY: Reason = Reason::bad_request("missing_country");
/// The country's code is not two letters.
pub const INVALID_COUNTRY: Reason = Reason::bad_request("invalid_country");
/// A type is not one of the six holiday types.
pub const INVALID_TYPE: Reason = Reason::bad_request("invalid_type");
/// `Countries` does not list the country.
pub const UNKNOWN_COUNTRY: Reason = Reason::not_found("unknown_country");
/// `Countries` does not list the region.
pub const UNKNOWN_REGION: Reason = Reason::not_found("unknown_region");
/// The answer lies outside the years that `Countries` lists for the country.
pub const NOT_COVERED: Reason = Reason::not_found("not_covered");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[(UNKNOWN_COUNTRY, "holidays.Countries lists the supported country codes.")];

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
    /// If this is given, only this country is returned.
    #[schemars(transform = WORD.on())]
    pub country_code: String,
}

/// The countries.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CountriesResponse {
    /// The countries, sorted by code.
    pub countries: Vec<Country>,
}

/// A country or territory.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Country {
    /// The country's ISO 3166-1 alpha-2 code.
    pub code: String,
    /// The name in English.
    pub name: String,
    /// The first year with data.
    pub first_year: i32,
    /// The last year with data.
    pub last_year: i32,
    /// The ISO 3166-2 codes of the regions with data.
    pub regions: Vec<String>,
}

/// List a country's holidays in a year.
///
/// The dates follow the rules of the Python package `holidays` 0.109, so holidays proclaimed since then are missing. A
/// holiday with a substitute day has two entries: its own date, and the day off, whose name includes "(observed)" or
/// similar. School holidays are not included.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The year.
    #[schemars(transform = YEAR.on())]
    pub year: i64,
    /// The country's ISO 3166-1 alpha-2 code. Case is ignored.
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// Only holidays observed in one of these regions, such as GB-SCT, are returned.
    #[schemars(transform = WORDS.on())]
    pub regions: Vec<String>,
    /// Only holidays of one of these types are returned.
    #[schemars(transform = WORDS.on())]
    pub types: Vec<String>,
    /// The first day to include, as YYYY-MM-DD.
    #[schemars(transform = DATE.on())]
    pub from: String,
    /// The last day to include, as YYYY-MM-DD.
    #[schemars(transform = DATE.on())]
    pub to: String,
}

/// A list of holidays.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The holidays, sorted by date and then by name.
    pub holidays: Vec<Holiday>,
}

/// A holiday on one date.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Holiday {
    /// The date, as YYYY-MM-DD.
    pub date: String,
    /// The name in English.
    pub name: String,
    /// The name in the country's main language.
    pub local_name: String,
    /// The country's code, in upper case.
    pub country_code: String,
    /// The regions that observe the holiday. An empty list means the whole country.
    pub regions: Vec<String>,
    /// For a nationwide holiday, the regions that do not observe it or have their own entry for it.
    pub except_regions: Vec<String>,
    /// The types: Public, Bank, Authorities, Optional (for some people, or half a day) or Observance (no day off).
    pub types: Vec<String>,
    /// True if the date is a forecast, for example because it depends on a sighting of the moon.
    pub estimated: bool,
}

/// List the next public holidays.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NextRequest {
    /// The country's ISO 3166-1 alpha-2 code.
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// A region such as GB-SCT. If it is empty, only nationwide holidays count.
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// The first day to include, as YYYY-MM-DD. The default is today in UTC.
    #[schemars(transform = DATE.on())]
    pub from: String,
    /// The number of holidays to return. 0 means one.
    #[schemars(transform = COUNT.on())]
    pub count: i32,
}

/// Check whether a day is a public holiday.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct IsHolidayRequest {
    /// The country's ISO 3166-1 alpha-2 code.
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// A region such as GB-SCT. If it is empty, only nationwide holidays count.
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// The date, as YYYY-MM-DD. The default is today in UTC.
    #[schemars(transform = DATE.on())]
    pub date: String,
}

/// The status of the day.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IsHolidayResponse {
    /// True if the day is a public holiday in that place.
    pub is_holiday: bool,
    /// True if `WorkingDays` counts the day.
    pub is_working_day: bool,
    /// The public holidays on that day.
    pub holidays: Vec<Holiday>,
}

/// Count the working days from one date to another, including both.
///
/// Public holidays and the country's weekends are left out, except for weekend days that are working days by decree.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WorkingDaysRequest {
    /// The country's ISO 3166-1 alpha-2 code.
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// A region such as GB-SCT. If it is empty, only nationwide holidays count.
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// The first day to include, as YYYY-MM-DD.
    #[schemars(transform = DATE.on())]
    pub from: String,
    /// The last day to include, as YYYY-MM-DD.
    #[schemars(transform = DATE.on())]
    pub to: String,
}

/// The count.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WorkingDaysResponse {
    /// The number of working days.
    pub days: i32,
}

/// Find the date that is a given number of working days later or earlier.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AddWorkingDaysRequest {
    /// The country's ISO 3166-1 alpha-2 code.
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// A region such as GB-SCT. If it is empty, only nationwide holidays count.
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// The start date, as YYYY-MM-DD. It is not counted. The default is today in UTC.
    #[schemars(transform = DATE.on())]
    pub date: String,
    /// The number of working days. A negative number counts backwards, and 0 returns the start date.
    #[schemars(transform = DAYS.on())]
    pub days: i32,
}

/// The date.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AddWorkingDaysResponse {
    /// The date, as YYYY-MM-DD.
    pub date: String,
}

/// List the runs of three or more days off that begin in a year.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LongWeekendsRequest {
    /// The year.
    #[schemars(transform = YEAR.on())]
    pub year: i64,
    /// The country's ISO 3166-1 alpha-2 code.
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// A region such as GB-SCT. If it is empty, only nationwide holidays count.
    #[schemars(transform = WORD.on())]
    pub region: String,
}

/// The long weekends.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LongWeekendsResponse {
    /// The long weekends, sorted by date.
    pub weekends: Vec<LongWeekend>,
}

/// A run of consecutive days off.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LongWeekend {
    /// The first day off.
    pub from: String,
    /// The last day off.
    pub to: String,
    /// The number of days.
    pub days: i32,
}

/// Get a year's public holidays as an iCalendar file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExportRequest {
    /// The year.
    #[schemars(transform = YEAR.on())]
    pub year: i64,
    /// The country's ISO 3166-1 alpha-2 code.
    #[schemars(transform = COUNTRY.on())]
    pub country_code: String,
    /// A region such as GB-SCT. If it is empty, only nationwide holidays count.
    #[schemars(transform = WORD.on())]
    pub region: String,
    /// The first day to include, as YYYY-MM-DD.
    #[schemars(transform = DATE.on())]
    pub from: String,
}

/// The file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExportResponse {
    /// The calendar in RFC 5545 format. Save it as `holidays.ics`.
    pub icalendar: String,
}
