//! The sign-in options' rules for a new password. No login applies them, so existing passwords keep working.
//!
//! The list comes from zxcvbn. Its estimator is not used, because that depends on the year and on hash order, so a retry
//! could get another answer.

use super::hashes;
use super::policy::Policy;
use crate::api::*;
use sdk::Result;
use std::sync::LazyLock;

/// Common passwords, names and words, in lower case and sorted. Only the most common have fewer than 8 characters.
static COMMON: LazyLock<Vec<&str>> =
    LazyLock::new(|| include_str!("../../data/common_passwords.txt").lines().collect());

const SEQUENCES: [&str; 3] = ["abcdefghijklmnopqrstuvwxyz", "012345678901234567890", "qwertyuiopasdfghjklzxcvbnm"];
/// A guessable password stays so with this many digits and symbols around it, such as a year and an exclamation mark.
const PADDING_CHARS_MAX: usize = 5;
/// Any repetition of this many characters is guessable.
const REPEATED_CHARS_MAX: usize = 4;

/// Checks the password in the request's `field`. `names` are the user's email address and username.
pub fn check(options: &SignInOptions, field: &str, password: &str, names: &[&str]) -> Result<()> {
    let policy = Policy::of(options);
    check_length(field, password, policy.password_chars_min)?;
    let password = folded(password);
    if let Some(word) = options.forbidden_password_words.iter().find(|word| password.contains(&folded(word))) {
        return Err(WEAK_PASSWORD.because(format!("{field} must not contain {word:?}")));
    }
    if !policy.refuses_common_passwords {
        return Ok(());
    }
    let forms = simpler_forms(&password);
    let mut own = names.iter().flat_map(|name| [*name, name.split('@').next().unwrap_or_default()]);
    if own.any(|name| !name.is_empty() && forms.contains(&folded(name))) {
        return Err(WEAK_PASSWORD.because(format!("{field} is too similar to the email address or username")));
    }
    if is_pattern(&password) || forms.iter().any(|form| COMMON.binary_search(&form.as_str()).is_ok()) {
        return Err(WEAK_PASSWORD.because(format!("{field} is too common: try several unrelated words")));
    }
    Ok(())
}

pub fn check_length(field: &str, password: &str, chars_min: usize) -> Result<()> {
    if password.chars().count() < chars_min {
        return Err(SHORT_PASSWORD.because(format!("{field} is too short: at least {chars_min} characters")));
    }
    Ok(())
}

fn folded(text: &str) -> String {
    hashes::normalize(text).trim().to_lowercase()
}

/// Returns the password, and what it may have been made from by repetition, padding or replacing letters.
fn simpler_forms(password: &str) -> Vec<String> {
    let mut forms = vec![password.to_owned(), repeated_part(password).to_owned()];
    let unpadded = password.trim_matches(|sign: char| !sign.is_alphabetic());
    if password.chars().count() - unpadded.chars().count() <= PADDING_CHARS_MAX {
        forms.push(unpadded.into());
        forms.push(unpadded.chars().map(imitated_letter).collect());
    }
    forms
}

fn imitated_letter(sign: char) -> char {
    match sign {
        '@' | '4' => 'a',
        '3' => 'e',
        '1' | '!' => 'i',
        '0' => 'o',
        '$' | '5' => 's',
        other => other,
    }
}

/// Returns the shortest start of the text that the rest repeats at least once, or else the whole text.
fn repeated_part(text: &str) -> &str {
    let period = (1..=text.len() / 2).find(|at| text.get(*at..).is_some_and(|rest| text.starts_with(rest)));
    &text[..period.unwrap_or(text.len())]
}

fn is_pattern(password: &str) -> bool {
    let part = repeated_part(password);
    let reversed: String = part.chars().rev().collect();
    part.chars().count() <= REPEATED_CHARS_MAX
        || SEQUENCES.iter().any(|sequence| sequence.contains(part) || sequence.contains(&reversed))
}
