//! Removes what looks like a secret from a path or a name, such as the token of a link that resets a password.

use std::borrow::Cow;

/// Replaces each part between slashes with `*` if it looks like a token, a random id or an email address.
pub fn redact(path: &str) -> Cow<'_, str> {
    if !path.split('/').any(may_be_secret) {
        return path.into();
    }
    let parts: Vec<_> = path.split('/').map(|part| if may_be_secret(part) { "*" } else { part }).collect();
    parts.join("/").into()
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
