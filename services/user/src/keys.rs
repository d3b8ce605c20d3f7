//! The entity keys for ids, usernames and tokens, and the rules for usernames.

use super::api::{BAD_USERNAME, MISSING_FIELD};
use sdk::Result;
#[cfg(feature = "implementation")]
use sdk::{Read, Tx};
use sha2::{Digest, Sha256};

pub const ALPHANUMERIC: &[u8] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// 128 bits in base 62.
const KEY_CHARS: usize = 22;

/// Returns the key of a user's entity. Tokens begin with this key, so they lead to their user without revealing the id.
pub fn of_id(id: &str) -> String {
    let hash = Sha256::digest(id.trim());
    let number = u128::from_be_bytes(std::array::from_fn(|at| hash[at]));
    let digit = |place: usize| char::from(ALPHANUMERIC[(number / 62_u128.pow(place as u32) % 62) as usize]);
    (0..KEY_CHARS).rev().map(digit).collect()
}

pub fn of_token(token: &str) -> String {
    token.chars().take(KEY_CHARS).collect()
}

pub fn of_username(username: &str) -> String {
    format!("username:{}", normalize(username))
}

/// Returns the key of the username if one is given, and otherwise that of the email address.
#[cfg(feature = "implementation")]
pub fn of_either(username: &str, email: &str) -> Option<String> {
    match (username.trim(), email.trim()) {
        ("", "") => None,
        ("", email) => Some(super::email::key(email)),
        (username, _) => Some(of_username(username)),
    }
}

/// Generates a token for the current user.
#[cfg(feature = "implementation")]
pub fn token(tx: &mut Tx, chars: usize) -> String {
    let secret = service_otp::draw::code(tx, ALPHANUMERIC, chars - KEY_CHARS);
    format!("{}{secret}", tx.key())
}

/// Returns the key under which a token is stored. The time of a lookup by digest reveals nothing about any token.
pub fn digest(token: &str) -> String {
    sdk::hex(&Sha256::digest(token))
}

/// Trims a name and lower-cases its ASCII letters. Unicode's lower case would turn the Kelvin sign into `k`, so that
/// one address could stand for another.
pub fn normalize(name: &str) -> String {
    name.trim().to_ascii_lowercase()
}

/// Validates a username and returns its stored form.
pub fn username(given: &str) -> Result<String> {
    let username = not_blank(given, "missing username")?;
    if username.len() > 64 || !is_word(&username, "._-") {
        return Err(BAD_USERNAME.because("username must be 1 to 64 of a-z, 0-9, '.', '_' and '-'"));
    }
    Ok(username)
}

/// Returns the username of a user who chose none. It is taken from the random id, so it reveals nothing about the
/// user's address and nobody can reserve it in advance.
pub fn generated_username(id: &str) -> String {
    format!("user-{}", id.rsplit('-').next().unwrap_or_default())
}

fn not_blank(given: &str, detail: &str) -> Result<String> {
    Some(normalize(given)).filter(|name| !name.is_empty()).ok_or_else(|| MISSING_FIELD.because(detail))
}

/// Whether `text` is not empty and consists of ASCII letters, digits and the characters of `others`.
pub fn is_word(text: &str, others: &str) -> bool {
    !text.is_empty() && text.chars().all(|sign| sign.is_ascii_alphanumeric() || others.contains(sign))
}
