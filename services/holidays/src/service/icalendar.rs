//! Export of holidays as all-day iCalendar events (RFC 5545).

use crate::api::Holiday;
use service_support_common::day::Day;
use sha2::{Digest, Sha256};

const LINE_BYTES_MAX: usize = 75;

pub fn file(holidays: &[Holiday], today: Day) -> String {
    let mut out = String::from("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Commons//holidays//EN\r\n");
    let stamp = today.to_string().replace('-', "");
    for Holiday { date, name, country_code, .. } in holidays {
        let date = date.replace('-', "");
        // The id is the same in every export, so that a second import adds no duplicates.
        let uid = format!("{date}-{country_code}-{}", sdk::hex(&Sha256::digest(name)[..4]));
        out += &format!("BEGIN:VEVENT\r\nUID:{uid}\r\nDTSTAMP:{stamp}T000000Z\r\nDTSTART;VALUE=DATE:{date}\r\n");
        out += &folded(&format!("SUMMARY:{}", name.replace('\\', r"\\").replace(';', r"\;").replace(',', r"\,")));
        out += "END:VEVENT\r\n";
    }
    out + "END:VCALENDAR\r\n"
}

/// Folds a long line. Each continuation starts with a space.
fn folded(line: &str) -> String {
    match line.split_at(line.floor_char_boundary(LINE_BYTES_MAX)) {
        (whole, "") => format!("{whole}\r\n"),
        (first, rest) => format!("{first}\r\n{}", folded(&format!(" {rest}"))),
    }
}
