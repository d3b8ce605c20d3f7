//! Reads a date as publishers write it, which is often not as their format demands.
//!
//! The time and its zone are cut out first. What remains must be a day, a month and a year in any usual order. A time
//! without a known zone is taken as UTC, as RFC 5322 advises.

use jiff::civil::Date;
use jiff::tz::Offset;
use sdk::Time;

/// Each month in English, German, French, Spanish, Italian, Portuguese, Dutch, the Scandinavian languages and Russian.
const MONTHS: [&str; 12] = [
    "january januar jänner janvier enero gennaio janeiro januari января январь",
    "february februar février fevrier febrero febbraio fevereiro februari февраля февраль",
    "march märz mrz mars marzo março maart mrt marts марта",
    "april avril abril aprile апреля апрель",
    "may mai mayo maggio maio mei maj мая май",
    "june juni juin junio giugno junho июня июнь",
    "july juli juillet julio luglio julho июля июль",
    "august août aout agosto augustus augusti августа",
    "september septembre septiembre settembre setembro сентября сентябрь",
    "october oktober octobre octubre ottobre outubro октября октябрь",
    "november novembre noviembre novembro ноября ноябрь",
    "december dezember décembre decembre diciembre dicembre dezembro desember декабря декабрь",
];
const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
/// Time zone abbreviations by their offset in minutes. An abbreviation that several zones share is read as RFC 5322
/// defines it, or else as the most populous of those zones.
const ZONES: &[(i64, &str)] = &[
    (-600, "hst"),
    (-540, "akst"),
    (-480, "pst akdt"),
    (-420, "mst pdt"),
    (-360, "cst mdt"),
    (-300, "est cdt"),
    (-240, "edt ast"),
    (-210, "nst"),
    (-180, "adt brt art"),
    (-150, "ndt"),
    (60, "cet mez met bst west wat"),
    (120, "cest mesz mest eet sast cat"),
    (180, "eest msk eat trt"),
    (300, "pkt"),
    (330, "ist"),
    (420, "wib ict"),
    (480, "hkt sgt awst pht myt"),
    (540, "jst kst"),
    (570, "acst"),
    (600, "aest"),
    (630, "acdt"),
    (660, "aedt"),
    (720, "nzst"),
    (780, "nzdt"),
];
const TEXT_BYTES_MAX: usize = 200;
const NANOS: i64 = 1_000_000_000;

/// Returns the time that `text` states, or `None` if it states none or has two readings, like `03/04/2025`.
pub fn parse(text: &str) -> Option<Time> {
    if text.len() > TEXT_BYTES_MAX {
        return None;
    }
    let text = without_comments(&text.to_lowercase().replace('\u{2212}', "-"));
    let text = text.trim();
    match (text.parse::<i64>(), text.len()) {
        (Ok(seconds), 9 | 10) => return seconds.checked_mul(NANOS).map(Time),
        (Ok(millis), 13) => return millis.checked_mul(1_000_000).map(Time),
        _ => {}
    }
    let text = with_separators(text);
    let (nanos, rest) = match clock_start(&text) {
        Some(start) => {
            let (before, mut after) = text.split_at(start);
            let nanos = clock(&mut after, before)?;
            let offset = zone(&mut after)?;
            (nanos - offset * 60 * NANOS, format!("{before} {after}"))
        }
        None => (0, text),
    };
    let midnight = Offset::UTC.to_timestamp(day(&rest)?.at(0, 0, 0, 0)).ok()?;
    midnight.as_second().checked_mul(NANOS)?.checked_add(nanos).map(Time)
}

fn without_comments(text: &str) -> String {
    text.split(['(', ')', '[', ']']).step_by(2).collect::<Vec<_>>().join(" ")
}

/// Rewrites the compact forms `20250304`, `20250304T101500Z` and `20250304101500`.
fn with_separators(text: &str) -> String {
    let mut rest = text;
    let mut digits = take_digits(&mut rest).to_string();
    if digits.len() == 8 && take(&mut rest, "t") {
        digits += take_digits(&mut rest);
    }
    if !matches!(digits.len(), 8 | 12 | 14) {
        return text.into();
    }
    let pairs = (4..digits.len()).step_by(2).zip(["-", "-", " ", ":", ":"]);
    pairs.fold(digits[..4].to_string(), |all, (at, separator)| all + separator + &digits[at..at + 2]) + rest
}

fn clock_start(text: &str) -> Option<usize> {
    let is_digit = |c: char| c.is_ascii_digit();
    let (colon, _) = text.match_indices(':').find(|(at, _)| text[..*at].ends_with(is_digit))?;
    Some(text[..colon].trim_end_matches(is_digit).len())
}

/// Consumes a time of day, and returns it in nanoseconds. `before` is the preceding text, where Chinese, Japanese and
/// Korean put their words for a.m. and p.m.
fn clock(text: &mut &str, before: &str) -> Option<i64> {
    let mut parts = [0; 3];
    for (index, part) in parts.iter_mut().enumerate() {
        if index == 0 || take(text, ":") {
            *part = Some(take_digits(text)).filter(|digits| digits.len() <= 2)?.parse::<i64>().ok()?;
        }
    }
    let has_fraction = text.starts_with(['.', ',']) && text[1..].starts_with(|c: char| c.is_ascii_digit());
    let fraction = if has_fraction && (take(text, ".") || take(text, ",")) { take_digits(text) } else { "" };
    let fraction: i64 = format!("{fraction:0<9}")[..9].parse().ok()?;
    *text = text.trim_start();
    let mut says = |after: [&str; 2], words: [&str; 3]| {
        after.iter().any(|word| take(text, word)) || words.iter().any(|word| before.contains(word))
    };
    let hour = match parts[0] {
        hour @ 0..=12 if says(["pm", "p.m."], ["下午", "午後", "오후"]) => hour % 12 + 12,
        hour @ 0..=12 if says(["am", "a.m."], ["上午", "午前", "오전"]) => hour % 12,
        hour => hour,
    };
    let [_, minute, second] = parts;
    // `24:00` ends the day. Any later minute of that hour comes from a clock that counts from 1 to 24.
    let hour = if hour == 24 && minute + second > 0 { 0 } else { hour };
    (hour <= 24 && minute < 60 && second <= 60).then(|| (hour * 3600 + minute * 60 + second) * NANOS + fraction)
}

/// Consumes a zone's name, its offset or both, as in `GMT+1`, and returns the offset in minutes.
fn zone(text: &mut &str) -> Option<i64> {
    let after_name = text.trim_start().trim_start_matches(|c: char| c.is_ascii_alphabetic()).trim_start();
    let Some(mut offset) =
        after_name.strip_prefix(['+', '-']).filter(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
    else {
        let is_named = |names: &str| words(text).any(|word| names.split(' ').any(|name| name == word));
        return Some(ZONES.iter().find(|(_, names)| is_named(names)).map_or(0, |(minutes, _)| *minutes));
    };
    let digits = take_digits(&mut offset);
    let (hours, minutes) = match digits.len() {
        1 | 2 => (digits, if take(&mut offset, ":") { take_digits(&mut offset) } else { "0" }),
        3 | 4 => digits.split_at(digits.len() - 2),
        _ => return None,
    };
    let (hours, minutes) = (hours.parse::<u8>().ok()?, minutes.parse::<u8>().ok()?);
    let sign = if after_name.starts_with('-') { -1 } else { 1 };
    *text = offset;
    (hours < 24 && minutes < 60).then(|| sign * (i64::from(hours) * 60 + i64::from(minutes)))
}

fn day(text: &str) -> Option<Date> {
    let numbers: Vec<&str> = text.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).collect();
    // Use the last word that looks like a month, because a leading `mar` means Tuesday in several languages.
    let named = words(text).filter_map(month).last();
    let date = |year: &str, month: i8, day: &str| {
        let year = match (year.len(), year.parse::<i16>().ok()?) {
            (2, year) => year + if year < 50 { 2000 } else { 1900 },
            (4, year) => year,
            _ => return None,
        };
        Date::new(year, month, day.parse().ok()?).ok()
    };
    let numeric = |year, month: &str, day| date(year, month.parse().ok()?, day);
    match (&numbers[..], named) {
        (&[year], Some(month)) if year.len() == 4 => date(year, month, "1"),
        (&[year], None) if year.len() == 4 && text == year => date(year, 1, "1"),
        (&[year, day], Some(month)) if year.len() == 4 => date(year, month, day),
        (&[day, year], Some(month)) => date(year, month, day),
        (&[year, month], None) if year.len() == 4 && words(text).next().is_none() => numeric(year, month, "1"),
        (&[year, month, day], _) if year.len() == 4 => numeric(year, month, day),
        (&[day, month, year], _) if text.contains(&format!("{day}.")) => numeric(year, month, day),
        (&[first, second, year], _) if year.len() == 4 || text.contains('/') => {
            match (numeric(year, first, second), numeric(year, second, first)) {
                (Some(one), Some(other)) if one != other => by_weekday(text, [one, other]),
                (one, other) => one.or(other),
            }
        }
        _ => None,
    }
}

/// Chooses between two possible dates by the weekday with which `text` starts.
fn by_weekday(text: &str, days: [Date; 2]) -> Option<Date> {
    let is_named = |day: Date| text.starts_with(WEEKDAYS[day.weekday().to_monday_zero_offset() as usize]);
    days.into_iter().find(|day| is_named(*day)).filter(|_| days[0].weekday() != days[1].weekday())
}

/// Returns the month of which `word` is a name or an abbreviation.
fn month(word: &str) -> Option<i8> {
    let has_word = |names: &str| word.chars().count() >= 3 && names.split(' ').any(|name| name.starts_with(word));
    let mut months = (1..).zip(MONTHS).filter(|(_, names)| has_word(names)).map(|(number, _)| number);
    months.next().filter(|_| months.next().is_none())
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty())
}

fn take(text: &mut &str, prefix: &str) -> bool {
    text.strip_prefix(prefix).map(|rest| *text = rest).is_some()
}

fn take_digits<'a>(text: &mut &'a str) -> &'a str {
    let (digits, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    *text = rest;
    digits
}
