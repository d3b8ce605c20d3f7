//! Time zone abbreviations, such as `JST` and `CEST`.
//!
//! An abbreviation for standard or daylight saving time means its fixed offset on every date: `PST` is UTC-8 in July
//! too. `EST`, `MST`, `HST`, `CET`, `EET`, `WET` and `GMT` are missing here because they are names of IANA zones.
//!
//! An abbreviation with several meanings is listed with its most common meaning, which the reply shows as a zone or an
//! offset. `IST` is India, not Ireland or Israel, and `BST` is Britain, not Bangladesh. An abbreviation without a
//! dominant meaning is rejected.

use Meaning::{Daylight, Iana, Standard};

#[derive(Clone, Copy)]
pub enum Meaning {
    /// The rules of this IANA zone.
    Iana(&'static str),
    /// Standard time at this many minutes ahead of UTC.
    Standard(i32),
    /// Daylight saving time at this many minutes ahead of UTC.
    Daylight(i32),
}

/// Each abbreviation with its full name and its meaning.
pub const KNOWN: &[(&str, &str, Meaning)] = &[
    ("ACDT", "Australian Central Daylight Time", Daylight(630)),
    ("ACST", "Australian Central Standard Time", Standard(570)),
    ("ADT", "Atlantic Daylight Time", Daylight(-180)),
    ("AEDT", "Australian Eastern Daylight Time", Daylight(660)),
    ("AEST", "Australian Eastern Standard Time", Standard(600)),
    ("AET", "Australian Eastern Time", Iana("Australia/Sydney")),
    ("AFT", "Afghanistan Time", Iana("Asia/Kabul")),
    ("AKDT", "Alaska Daylight Time", Daylight(-480)),
    ("AKST", "Alaska Standard Time", Standard(-540)),
    ("ART", "Argentina Time", Iana("America/Argentina/Buenos_Aires")),
    ("AWST", "Australian Western Standard Time", Iana("Australia/Perth")),
    ("BRT", "Brasília Time", Iana("America/Sao_Paulo")),
    ("BST", "British Summer Time", Daylight(60)),
    ("CAT", "Central Africa Time", Iana("Africa/Maputo")),
    ("CDT", "Central Daylight Time", Daylight(-300)),
    ("CEST", "Central European Summer Time", Daylight(120)),
    ("ChST", "Chamorro Standard Time", Iana("Pacific/Guam")),
    ("COT", "Colombia Time", Iana("America/Bogota")),
    ("CT", "Central Time", Iana("America/Chicago")),
    ("EAT", "East Africa Time", Iana("Africa/Nairobi")),
    ("EDT", "Eastern Daylight Time", Daylight(-240)),
    ("EEST", "Eastern European Summer Time", Daylight(180)),
    ("ET", "Eastern Time", Iana("America/New_York")),
    ("FJT", "Fiji Time", Iana("Pacific/Fiji")),
    ("HDT", "Hawaii-Aleutian Daylight Time", Daylight(-540)),
    ("HKT", "Hong Kong Time", Iana("Asia/Hong_Kong")),
    ("ICT", "Indochina Time", Iana("Asia/Bangkok")),
    ("IDT", "Israel Daylight Time", Daylight(180)),
    ("IRST", "Iran Standard Time", Iana("Asia/Tehran")),
    ("IST", "India Standard Time", Iana("Asia/Kolkata")),
    ("JST", "Japan Standard Time", Iana("Asia/Tokyo")),
    ("KST", "Korea Standard Time", Iana("Asia/Seoul")),
    ("MDT", "Mountain Daylight Time", Daylight(-360)),
    ("MESZ", "Mitteleuropäische Sommerzeit", Daylight(120)),
    ("MEZ", "Mitteleuropäische Zeit", Standard(60)),
    ("MMT", "Myanmar Time", Iana("Asia/Yangon")),
    ("MSK", "Moscow Time", Iana("Europe/Moscow")),
    ("MT", "Mountain Time", Iana("America/Denver")),
    ("MYT", "Malaysia Time", Iana("Asia/Kuala_Lumpur")),
    ("NDT", "Newfoundland Daylight Time", Daylight(-150)),
    ("NPT", "Nepal Time", Iana("Asia/Kathmandu")),
    ("NST", "Newfoundland Standard Time", Standard(-210)),
    ("NZDT", "New Zealand Daylight Time", Daylight(780)),
    ("NZST", "New Zealand Standard Time", Standard(720)),
    ("NZT", "New Zealand Time", Iana("Pacific/Auckland")),
    ("PDT", "Pacific Daylight Time", Daylight(-420)),
    ("PET", "Peru Time", Iana("America/Lima")),
    ("PHT", "Philippine Time", Iana("Asia/Manila")),
    ("PKT", "Pakistan Time", Iana("Asia/Karachi")),
    ("PST", "Pacific Standard Time", Standard(-480)),
    ("PT", "Pacific Time", Iana("America/Los_Angeles")),
    ("SAST", "South Africa Standard Time", Iana("Africa/Johannesburg")),
    ("SGT", "Singapore Time", Iana("Asia/Singapore")),
    ("TRT", "Turkey Time", Iana("Europe/Istanbul")),
    ("UYT", "Uruguay Time", Iana("America/Montevideo")),
    ("UZT", "Uzbekistan Time", Iana("Asia/Tashkent")),
    ("VET", "Venezuela Time", Iana("America/Caracas")),
    ("WAT", "West Africa Time", Iana("Africa/Lagos")),
    ("WEST", "Western European Summer Time", Daylight(60)),
    ("WIB", "Western Indonesia Time", Iana("Asia/Jakarta")),
    ("WIT", "Eastern Indonesia Time", Iana("Asia/Jayapura")),
    ("WITA", "Central Indonesia Time", Iana("Asia/Makassar")),
    ("Z", "Coordinated Universal Time", Iana("UTC")),
];

/// The abbreviations without a dominant meaning, each with the zones that it may stand for.
pub const AMBIGUOUS: &[(&str, &[&str])] = &[
    ("AMT", &["America/Manaus", "Asia/Yerevan"]),
    ("AST", &["America/Halifax", "America/Puerto_Rico", "Asia/Riyadh"]),
    ("CST", &["America/Chicago", "Asia/Shanghai", "America/Havana"]),
    ("ECT", &["America/Guayaquil", "Europe/Paris"]),
    ("GST", &["Asia/Dubai", "Atlantic/South_Georgia"]),
    ("SST", &["Pacific/Pago_Pago", "Asia/Singapore"]),
];
