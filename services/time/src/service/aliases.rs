//! The names of zones that are not IANA names: offsets from UTC, Windows zone names and abbreviations.

use super::abbreviations::{AMBIGUOUS, KNOWN, Meaning};
use super::zone::Zone;
use crate::api::INVALID_LOCATION;
use sdk::Result;

/// Lines of a Windows zone name, a tab and an IANA name. See `data/NOTICE`.
pub const WINDOWS_ZONES: &str = include_str!("../../data/windows-zones.tsv");
const OFFSET_MINUTES_MAX: i32 = 14 * 60;

/// Returns the zone that `text` names, in any case, or `None` if the text is none of these kinds of name.
pub fn find(text: &str) -> Result<Option<Zone>> {
    if let Some((name, zones)) = AMBIGUOUS.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)) {
        let zones = zones.join(" or ");
        return Err(INVALID_LOCATION.because(format!("invalid location: {name} is ambiguous; use {zones}")));
    }
    Ok(offset(text)?.or_else(|| windows(text)).or_else(|| abbreviation(text)))
}

/// Finds a zone by its Windows name. The name covers the whole year, although it says "Standard Time". The word
/// "Standard" is optional.
fn windows(text: &str) -> Option<Zone> {
    if !text.to_ascii_lowercase().contains(" time") {
        return None;
    }
    let is_named =
        |name: &str| name.eq_ignore_ascii_case(text) || name.replace(" Standard", "").eq_ignore_ascii_case(text);
    let (_, zone) = WINDOWS_ZONES.lines().filter_map(|line| line.split_once('\t')).find(|(name, _)| is_named(name))?;
    Zone::named(zone)
}

fn abbreviation(text: &str) -> Option<Zone> {
    let (short, _, meaning) =
        KNOWN.iter().find(|(short, long, _)| short.eq_ignore_ascii_case(text) || long.eq_ignore_ascii_case(text))?;
    match *meaning {
        Meaning::Iana(name) => Zone::named(name),
        Meaning::Standard(minutes) => Zone::fixed(minutes, Some(short), false),
        Meaning::Daylight(minutes) => Zone::fixed(minutes, Some(short), true),
    }
}

/// Parses `UTC+2`, `GMT-03:30`, `+0545` and the like. A plus means ahead of UTC, unlike in the IANA name `Etc/GMT+5`.
fn offset(text: &str) -> Result<Option<Zone>> {
    let text = text.to_ascii_uppercase().replace(['−', '–'], "-").replace(' ', "");
    let text = text.strip_prefix('(').and_then(|text| text.strip_suffix(')')).unwrap_or(&text);
    let signed = ["UTC", "GMT", "UT"].iter().find_map(|prefix| text.strip_prefix(prefix)).unwrap_or(text);
    let Some(amount) = signed.strip_prefix(['+', '-']) else { return Ok(None) };
    if amount.is_empty() || !amount.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b':' | b'.')) {
        return Ok(None);
    }
    match minutes(amount).filter(|minutes| *minutes <= OFFSET_MINUTES_MAX) {
        Some(minutes) => Ok(Zone::fixed(if signed.starts_with('-') { -minutes } else { minutes }, None, false)),
        None => {
            Err(INVALID_LOCATION.because("invalid location: an offset must be like UTC+2 or -03:30, up to 14 hours"))
        }
    }
}

/// Parses `5`, `5:30`, `0530`, `5.5` or `5.30` into minutes. `amount` is ASCII.
fn minutes(amount: &str) -> Option<i32> {
    let (hours, minutes) = match (amount.split_once(':'), amount.split_once('.')) {
        (Some(parts), _) => parts,
        (_, Some((hours, "0" | "00"))) => (hours, "00"),
        (_, Some((hours, "5" | "50" | "30"))) => (hours, "30"),
        (_, Some((hours, "75" | "45"))) => (hours, "45"),
        _ if amount.len() > 2 => amount.split_at(amount.len() - 2),
        _ => (amount, "00"),
    };
    let minutes = minutes.parse::<u8>().ok().filter(|number| minutes.len() == 2 && *number < 60)?;
    Some(i32::from(hours.parse::<u8>().ok()?) * 60 + i32::from(minutes))
}
