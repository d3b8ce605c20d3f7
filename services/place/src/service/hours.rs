//! Reads the weekly part of OpenStreetMap's `opening_hours` notation, such as `Mo-Fr 09:00-12:00,14:00-18:00; Su off`.
//!
//! Rules for public holidays alone are ignored. Anything else, such as months or comments, makes the hours unknown.

use jiff::civil::DateTime;
use std::ops::Range;

const DAYS: [&str; 7] = ["mo", "tu", "we", "th", "fr", "sa", "su"];
const DAY_MINUTES: u32 = 24 * 60;

/// Returns whether the place is open at a local time, or `None` if the hours cannot be read.
pub fn is_open(hours: &str, at: DateTime) -> Option<bool> {
    let mut week: [Vec<Range<u32>>; 7] = Default::default();
    let hours = hours.to_lowercase().replace("24/7", "00:00-24:00").replace(' ', "");
    for rule in hours.split(';').filter(|rule| !rule.is_empty()) {
        let rule = rule.replace("closed", "off");
        let start = rule.find(|c: char| c.is_ascii_digit()).or(rule.find("off"))?;
        let spans = match &rule[start..] {
            "off" => vec![],
            spans => spans.split(',').map(span).collect::<Option<_>>()?,
        };
        // A later rule replaces the earlier ones for its days.
        days(&rule[..start])?.into_iter().for_each(|day| week[day] = spans.clone());
    }
    let (today, minute) = (at.weekday().to_monday_zero_offset() as usize, at.hour() as u32 * 60 + at.minute() as u32);
    let covers = |day: usize, minute: u32| week[day].iter().any(|span| span.contains(&minute));
    Some(covers(today, minute) || covers((today + 6) % 7, minute + DAY_MINUTES))
}

fn days(text: &str) -> Option<Vec<usize>> {
    let index = |name: &str| DAYS.iter().position(|day| *day == name);
    let mut days = vec![];
    for part in (if text.is_empty() { "mo-su" } else { text }).split(',').filter(|part| *part != "ph") {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last) = (index(first)?, index(last)?);
        days.extend((first..=first + (last + 7 - first) % 7).map(|day| day % 7));
    }
    Some(days)
}

/// Parses `22:00-02:00` into minutes since midnight. An end that is not after the start is on the next day.
fn span(text: &str) -> Option<Range<u32>> {
    let minutes = |clock: &str| {
        let (hour, minute) = clock.split_once(':')?;
        Some(u32::from(hour.parse::<u8>().ok()?) * 60 + u32::from(minute.parse::<u8>().ok()?))
    };
    let (start, end) = text.split_once('-')?;
    let (start, end) = (minutes(start)?, minutes(end)?);
    Some(start..if end > start { end } else { end + DAY_MINUTES })
}
