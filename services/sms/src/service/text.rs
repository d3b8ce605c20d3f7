//! The rules for the number and the text of a message.

use super::number;
use crate::api::*;
use sdk::prelude::*;
use sdk::settings::{Setting, Settings};

pub static BLOCKED_SENDERS: Setting = Setting::text(
    "sms.blocked_senders",
    "Names that a sender's name may not contain as words, separated by commas, or `none`. Case is ignored.",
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
/// How many septets fit in a single message, and in one segment of a longer message, where a header takes some room.
const GSM_UNITS: (usize, usize) = (160, 153);
/// The same limits for a text outside the GSM alphabet, in UTF-16 code units.
const UCS2_UNITS: (usize, usize) = (70, 67);
/// The length of the app hash, which tells Android which app should receive a one-time code.
const APP_HASH_CHARS: usize = 11;

/// Validates a request, and returns the message as the recipient will see it.
pub fn compose(req: &SendRequest) -> Result<Message> {
    if req.from.trim().is_empty() {
        return Err(MISSING_FIELD.because("require from field"));
    }
    if req.message.trim().is_empty() {
        return Err(MISSING_FIELD.because("message is blank"));
    }
    let to = number::e164(&req.to)?;
    if req.from.contains(char::is_control) {
        return Err(BAD_SENDER.because("from: must be one line without control characters"));
    }
    let text = with_sender(&req.message, &req.from);
    let length = text.encode_utf16().count();
    if length > CHARS_MAX {
        let detail = format!("message is too long: {length} characters with the sender, but the limit is {CHARS_MAX}");
        return Err(TOO_LONG.because(detail));
    }
    Ok(Message { to, text })
}

/// Appends the sender's name. Phones autofill a code only from the last line, so the name goes before such a line.
fn with_sender(message: &str, from: &str) -> String {
    let lines = message.trim_end();
    let (above, last) = lines.split_at(lines.rfind('\n').map_or(0, |at| at + 1));
    match above.trim_end() {
        _ if !is_for_autofill(last.trim_start()) => format!("{message}  Sent from {from}"),
        "" => format!("Sent from {from}\n{last}"),
        text => format!("{text}  Sent from {from}{}{last}", &above[text.len()..]),
    }
}

/// Returns whether a line lets a phone autofill a one-time code. Such a line is either `@HOST #CODE`, which browsers
/// and iOS read, or the hash of an Android app.
fn is_for_autofill(line: &str) -> bool {
    let is_base64 =
        line.len() == APP_HASH_CHARS && line.bytes().all(|c| c.is_ascii_alphanumeric() || b"+/".contains(&c));
    let is_hash =
        is_base64 && line.bytes().skip(1).any(|c| c.is_ascii_uppercase()) && line.contains(char::is_lowercase);
    is_hash || (line.starts_with('@') && line.split(' ').nth(1).is_some_and(|code| code.starts_with('#')))
}

/// Splits a text into the segments in which it travels and for which providers charge. No character is split.
pub fn segments(text: &str) -> Vec<&str> {
    let is_gsm = septets(text).is_some();
    let (single, most) = if is_gsm { GSM_UNITS } else { UCS2_UNITS };
    let width = |c: char| if is_gsm { 1 + usize::from(GSM_EXTENSION.contains(c)) } else { c.len_utf16() };
    if text.chars().map(width).sum::<usize>() <= single {
        return vec![text];
    }
    let (mut segments, mut start, mut used) = (vec![], 0, 0);
    for (at, c) in text.char_indices() {
        if used + width(c) > most {
            segments.push(&text[start..at]);
            (start, used) = (at, 0);
        }
        used += width(c);
    }
    segments.push(&text[start..]);
    segments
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
    if let Some(name) = entries(settings, &BLOCKED_SENDERS)?.iter().find(|name| has_name(&req.from, name)) {
        return Err(BLOCKED.because(format!("sender blocked: {} contains {name:?}", BLOCKED_SENDERS.key)));
    }
    let message = words(&req.message);
    // tidy: text because the message is an SMS, and not an error
    if let Some(word) = entries(settings, &BLOCKED_WORDS)?.iter().find(|word| message.contains(&words(word))) {
        return Err(BLOCKED.because(format!("message blocked: {} contains {word:?}", BLOCKED_WORDS.key)));
    }
    Ok(())
}

/// Returns whether `name`, in lower case, is a word or several words of `sender`. A digit, or a capital after a small
/// letter, also starts a word, so `MyPayPal` has the name `paypal` but `Huber` does not have `uber`.
fn has_name(sender: &str, name: &str) -> bool {
    let pairs = sender.chars().zip(sender.char_indices().skip(1));
    let is_boundary =
        |a: char, b: char| !a.is_alphabetic() || !b.is_alphabetic() || (!a.is_uppercase() && !b.is_lowercase());
    let inner = pairs.filter(|(a, (_, b))| is_boundary(*a, *b)).map(|(_, (at, _))| at);
    let boundaries: Vec<usize> = [0].into_iter().chain(inner).chain([sender.len()]).collect();
    let starts_name =
        |start: &usize| boundaries.iter().any(|end| end > start && sender[*start..*end].to_lowercase() == name);
    boundaries.iter().any(starts_name)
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
