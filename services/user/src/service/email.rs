//! Email addresses: which are valid, and which spellings are the same address.
//!
//! An address has a *stored form*, which the account shows, and an *ASCII form*, in which an international domain is
//! written as Punycode. The ASCII form identifies the address and is the one that the mail provider gets, so
//! `lena@gärtnerei.example` and `lena@xn--grtnerei-0za.example` belong to the same user.

use super::keys::{is_word, normalize};
use crate::api::{BAD_EMAIL, MISSING_FIELD};
use idna::AsciiDenyList;
use sdk::{Error, Result};

/// The prefix of the entity keys of addresses.
pub const KEY_PREFIX: &str = "email:";
/// The limit of RFC 5321, applied to the ASCII form.
const ASCII_BYTES_MAX: usize = 254;
/// The limit of the request fields that take an address.
const STORED_BYTES_MAX: usize = 320;
/// What RFC 5322 allows before the `@` without quoting, besides letters, digits and single dots.
const LOCAL_SYMBOLS: &str = "!#$%&'*+-/=?^_`{|}~";

/// Returns the key of the entity that records which user has this address.
pub fn key(address: &str) -> String {
    format!("{KEY_PREFIX}{}", ascii(address))
}

/// Returns the ASCII form. Text that has no ASCII form is only trimmed and lower-cased, and so matches no account.
pub fn ascii(address: &str) -> String {
    // Phone keyboards replace a typed apostrophe with the typographic one.
    let address = normalize(address).replace('’', "'");
    let converted = address.split_once('@').filter(|(_, domain)| !domain.is_ascii()).and_then(|(local, domain)| {
        let domain = idna::domain_to_ascii_cow(domain.as_bytes(), AsciiDenyList::URL).ok()?;
        Some(format!("{local}@{domain}"))
    });
    converted.filter(|converted| converted.len() <= ASCII_BYTES_MAX).unwrap_or(address)
}

/// Returns the address with its domain in Unicode.
pub fn unicode(address: &str) -> String {
    match address.split_once('@').map(|(local, domain)| (local, idna::domain_to_unicode(domain))) {
        Some((local, (domain, Ok(())))) => format!("{local}@{domain}"),
        _ => address.into(),
    }
}

/// Validates an address that a user is about to get, and returns its stored form.
pub fn parse_new(given: &str) -> Result<String> {
    let address = parse_existing(given)?;
    let ascii = ascii(&address);
    let (local, domain) = ascii.split_once('@').unwrap_or_default();
    let is_label = |label: &str| label.len() <= 63 && !label.starts_with('-') && !label.ends_with('-');
    let is_valid = !local.split('.').any(str::is_empty) && domain.split('.').all(is_label);
    if is_valid { Ok(address) } else { Err(wrong_format()) }
}

/// Validates an address that a user may already have, and returns its stored form. It tolerates the misplaced dots and
/// hyphens that the first release accepted.
pub fn parse_existing(given: &str) -> Result<String> {
    let ascii = ascii(given);
    if ascii.is_empty() {
        return Err(MISSING_FIELD.because("missing email"));
    }
    let (local, domain) = ascii.split_once('@').unwrap_or_default();
    let (labels, top) = domain.rsplit_once('.').unwrap_or_default();
    let is_valid = ascii.len() <= ASCII_BYTES_MAX
        && !local.is_empty()
        && local.split('.').all(|atom| atom.is_empty() || is_word(atom, LOCAL_SYMBOLS))
        && labels.split('.').all(|label| is_word(label, "_-"))
        && (2..=63).contains(&top.len())
        && (top.bytes().all(|byte| byte.is_ascii_alphabetic()) || (top.starts_with("xn--") && is_word(top, "-")));
    let stored = if given.trim().is_ascii() { ascii } else { unicode(&ascii) };
    if is_valid && stored.len() <= STORED_BYTES_MAX { Ok(stored) } else { Err(wrong_format()) }
}

fn wrong_format() -> Error {
    BAD_EMAIL.because("email has wrong format: must be like joe@example.com")
}
