//! The text formats for networks, contacts, events and payments that phones recognise. No value can inject another
//! field: each is escaped, or refused if its format has no escapes.

use crate::api::*;
use sdk::{Result, Time};

/// Returns the text to encode.
pub fn of(req: &GenerateRequest) -> Result<String> {
    let text = (!req.text.is_empty()).then(|| Ok(req.text.clone()));
    let all = [
        text,
        req.wifi.as_ref().map(wifi).map(Ok),
        req.contact.as_ref().map(contact).map(Ok),
        req.event.as_ref().map(event),
        req.payment.as_ref().map(payment),
    ];
    let mut given = all.into_iter().flatten();
    match (given.next(), given.next()) {
        (None, _) => Err(MISSING_TEXT.because("Missing parameter text")),
        (Some(text), None) => text,
        _ => Err(BAD_CONTENT.because("text, wifi, contact, event, payment: give only one of them")),
    }
}

fn wifi(Wifi { ssid, password, hidden }: &Wifi) -> String {
    let [ssid, password] = [ssid, password].map(|text| escape(text, "\\;,:\""));
    let security = if password.is_empty() { "nopass".into() } else { format!("WPA;P:{password}") };
    format!("WIFI:S:{ssid};T:{security};{};", if *hidden { "H:true;" } else { "" })
}

fn contact(Contact { name, phone, email, organization }: &Contact) -> String {
    card(
        "VCARD",
        &[("VERSION", "3.0"), ("N", name), ("FN", name), ("TEL", phone), ("EMAIL", email), ("ORG", organization)],
    )
}

fn event(Event { summary, location, start, end }: &Event) -> Result<String> {
    if *start == Time::default() || end < start {
        return Err(BAD_CONTENT.because("event: needs a start, and an end that is not before it"));
    }
    let [start, end] = [start, end].map(|at| Time(at.0 - at.0 % 1_000_000_000).to_string().replace(['-', ':'], ""));
    Ok(card("VEVENT", &[("SUMMARY", summary), ("LOCATION", location), ("DTSTART", &start), ("DTEND", &end)]))
}

fn card(kind: &str, fields: &[(&str, &str)]) -> String {
    let line = |(name, value): &(&str, &str)| {
        format!("{name}:{}\r\n", escape(value, "\\;,").replace('\r', "").replace('\n', "\\n"))
    };
    let lines: String = fields.iter().filter(|(_, value)| !value.is_empty()).map(line).collect();
    format!("BEGIN:{kind}\r\n{lines}END:{kind}")
}

fn payment(Payment { name, iban, cents, reference }: &Payment) -> Result<String> {
    let iban = iban.replace(' ', "").to_ascii_uppercase();
    if !(15..=34).contains(&iban.len()) || remainder(&iban) != Some(1) {
        return Err(BAD_CONTENT.because("payment.iban: its length or check digits are wrong"));
    }
    if name.contains(char::is_control) || reference.contains(char::is_control) {
        return Err(BAD_CONTENT.because("payment: name and reference must each be a single line"));
    }
    let amount = if *cents > 0 { format!("EUR{}.{:02}", cents / 100, cents % 100) } else { String::new() };
    Ok(format!("BCD\n002\n1\nSCT\n\n{name}\n{iban}\n{amount}\n\n\n{reference}").trim_end().into())
}

/// Returns the IBAN's checksum by ISO 7064, MOD 97-10.
fn remainder(iban: &str) -> Option<u32> {
    iban.chars().skip(4).chain(iban.chars().take(4)).try_fold(0, |rest, letter| {
        letter.to_digit(36).map(|value| (rest * if value < 10 { 10 } else { 100 } + value) % 97)
    })
}

fn escape(text: &str, special: &str) -> String {
    text.chars().flat_map(|letter| special.contains(letter).then_some('\\').into_iter().chain([letter])).collect()
}
