//! Removes what looks like a secret from a path or a name, such as the token of a link that resets a password.

use std::borrow::Cow;

/// The length of the codes that reset users' passwords.
const RESET_CODE_BYTES: usize = 8;

/// Replaces each part between slashes with `*` if it looks like a token, a random id or an email address.
pub fn redact(name: &str) -> Cow<'_, str> {
    replace_parts(name, may_be_secret)
}

/// Like [`redact`], and also replaces short codes, which are too similar to the names that code gives to its steps.
pub fn redact_path(path: &str) -> Cow<'_, str> {
    replace_parts(path, |part| may_be_secret(part) || may_be_code(part))
}

fn replace_parts(path: &str, is_hidden: fn(&str) -> bool) -> Cow<'_, str> {
    if !path.split('/').any(is_hidden) {
        return path.into();
    }
    let parts: Vec<_> = path.split('/').map(|part| if is_hidden(part) { "*" } else { part }).collect();
    parts.join("/").into()
}

fn may_be_code(part: &str) -> bool {
    if part.len() < 6 || !part.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return false;
    }
    let has_digit = part.bytes().any(|byte| byte.is_ascii_digit());
    let has_inner_capital = part.bytes().skip(1).any(|byte| byte.is_ascii_uppercase());
    if part.len() == RESET_CODE_BYTES { has_digit || has_inner_capital } else { has_digit && has_inner_capital }
}

pub(super) fn may_be_secret(part: &str) -> bool {
    let (mut digits, mut capitals, mut word, mut longest_word) = (0, 0, 0, 0);
    for byte in part.bytes() {
        if matches!(byte, b'@' | b'=' | b';') {
            return true;
        }
        digits += usize::from(byte.is_ascii_digit());
        capitals += usize::from(byte.is_ascii_uppercase());
        word = if byte.is_ascii_alphanumeric() { word + 1 } else { 0 };
        longest_word = usize::max(longest_word, word);
    }
    if part.len() < 6 {
        return false;
    }
    // Words and slugs have few digits and capitals. Six digits may be a one-time code.
    let is_random = part.len() >= 16 && digits + capitals >= 5 || longest_word >= 12 && digits >= 2;
    is_random || longest_word >= 24 || digits == part.len() || part.contains("%40") || part.contains("cmn_")
}
