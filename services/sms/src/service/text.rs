//! The rules for the number and the text of a message.

use crate::api::*;
use sdk::prelude::*;
use sdk::settings::{Setting, Settings};

pub static BLOCKED_SENDERS: Setting = Setting::text(
    "sms.blocked_senders",
    "Names that a sender's name may not contain, separated by commas, or `none`. Case is ignored.",
)
.default("amazon, google, paypal, facebook, microsoft, twilio, stripe, apple, uber, deliveroo");
pub static BLOCKED_WORDS: Setting = Setting::text(
    "sms.blocked_words",
    "Whole words and phrases that a message may not contain, separated by commas, or `none`. Case is ignored.",
)
.default("cannabis, marijuana, cocaine, heroin, casino, gambling, porn, viagra, firearms, ammunition, payday loan");

/// The default alphabet of GSM 03.38, apart from ASCII letters and digits.
const GSM_BASIC: &str = "@£$¥èéùìòÇ\nØø\rÅåΔ_ΦΓΛΩΠΨΣΘΞÆæßÉ !\"#¤%&'()*+,-./:;<=>?¡ÄÖÑÜ§¿äöñüà";
/// The characters that take two septets.
const GSM_EXTENSION: &str = "\u{c}^{}\\[~]|€";
const SEPTETS_MAX: usize = 160;
const UCS2_UNITS_MAX: usize = 70;

/// Validates a request, and returns the message as the recipient will see it.
pub fn compose(req: &SendRequest) -> Result<Message> {
    if req.from.trim().is_empty() {
        return Err(MISSING_FIELD.because("require from field"));
    }
    if req.message.trim().is_empty() {
        return Err(MISSING_FIELD.because("message is blank"));
    }
    let digits = req.to.strip_prefix('+').unwrap_or_default();
    if !(7..=15).contains(&digits.len()) || digits.starts_with('0') || !digits.bytes().all(|c| c.is_ascii_digit()) {
        return Err(BAD_NUMBER.because("invalid to field format: must be + and 7 to 15 digits, like +447700900123"));
    }
    if req.from.contains(char::is_control) {
        return Err(BAD_SENDER.because("from: must be one line without control characters"));
    }
    let text = format!("{}  Sent from {}", req.message, req.from);
    let (length, most, note) = match septets(&text) {
        Some(septets) => (septets, SEPTETS_MAX, ""),
        None => (text.encode_utf16().count(), UCS2_UNITS_MAX, " if any of them is outside the GSM alphabet"),
    };
    if length > most {
        let detail = format!("message is too long: with the sender it has {length} characters, and {most} fit{note}");
        return Err(TOO_LONG.because(detail));
    }
    Ok(Message { to: req.to.clone(), text })
}

/// Returns the length of a text in the GSM alphabet, or `None` if it needs UCS-2.
pub fn septets(text: &str) -> Option<usize> {
    let width = |c: char| match c.is_ascii_alphanumeric() || GSM_BASIC.contains(c) {
        true => Some(1),
        false => GSM_EXTENSION.contains(c).then_some(2),
    };
    text.chars().map(width).sum()
}

pub fn refuse_blocked(settings: &Settings, req: &SendRequest) -> Result<()> {
    let from = req.from.to_lowercase();
    if let Some(name) = entries(settings, &BLOCKED_SENDERS)?.iter().find(|name| from.contains(*name)) {
        return Err(BLOCKED.because(format!("sender blocked: {} lists {name:?}", BLOCKED_SENDERS.key)));
    }
    let message = words(&req.message);
    if let Some(word) = entries(settings, &BLOCKED_WORDS)?.iter().find(|word| message.contains(&words(word))) {
        return Err(BLOCKED.because(format!("message blocked: {} lists {word:?}", BLOCKED_WORDS.key)));
    }
    Ok(())
}

fn entries(settings: &Settings, list: &Setting) -> Result<Vec<String>> {
    let list = settings.require(list)?.to_lowercase();
    let entries = list.split([',', '\n']).map(str::trim).filter(|entry| !entry.is_empty() && list != "none");
    Ok(entries.map(String::from).collect())
}

/// Returns the words in lower case, with one space before and after each.
fn words(text: &str) -> String {
    let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    format!(" {} ", words.join(" ").to_lowercase())
}
