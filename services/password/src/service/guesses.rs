//! An estimate of how many guesses a password withstands, made by the `zxcvbn` crate.
//!
//! zxcvbn splits a password into common passwords, English words, names, dates and keyboard patterns, and finds the
//! split that an attacker would reach first. Its count of guesses stops at 2^64.
//!
//! zxcvbn reads the system's year, because recent years are guessed first, and it breaks ties between equally weak
//! splits in hash order. That is acceptable only because `Strength` is a `Local` endpoint, whose result is neither
//! stored nor replicated. Do not call this module from a command.

use crate::api::StrengthResponse;
use zxcvbn::matching::patterns::MatchPattern;

/// Only this many characters are examined, because the work grows with the square of the length.
const CHARS_MAX: usize = 64;
/// The characters that zxcvbn treats as substitutes for letters, such as `4` for `a`. It searches its dictionaries once
/// for each combination of substitutions, which is hundreds of times if a password has most of these characters.
const SUBSTITUTES: &str = "4@8({[<3691!|70$5+%2";
/// If a password has more distinct characters from `SUBSTITUTES` than this, only its first [`CHARS_MAX_IF_COSTLY`]
/// characters are examined.
const SUBSTITUTES_MAX: usize = 10;
const CHARS_MAX_IF_COSTLY: usize = 20;
/// If a password scores below this and zxcvbn finds no pattern in it, its weakness is reported as `short`.
const GOOD_SCORE: u8 = 3;

pub fn of(password: &str) -> StrengthResponse {
    let start = |chars| password.chars().take(chars).collect::<String>();
    let mut examined = start(CHARS_MAX);
    if SUBSTITUTES.chars().filter(|substitute| examined.contains(*substitute)).count() > SUBSTITUTES_MAX {
        examined = start(CHARS_MAX_IF_COSTLY);
    }
    let estimate = zxcvbn::zxcvbn(&examined, &[]);
    let score = u8::from(estimate.score());
    let mut reasons = Vec::new();
    for reason in estimate.sequence().iter().filter_map(|part| reason(&part.pattern)) {
        if !reasons.contains(&reason) {
            reasons.push(reason);
        }
    }
    if score < GOOD_SCORE && reasons.is_empty() {
        reasons.push("short");
    }
    StrengthResponse {
        score: score.into(),
        entropy_bits: estimate.guesses().max(1).ilog2() as i32,
        reasons: reasons.into_iter().map(str::to_string).collect(),
    }
}

fn reason(pattern: &MatchPattern) -> Option<&'static str> {
    Some(match pattern {
        // The crate does not export the type of `dictionary_name`. Its default is the list of common passwords.
        MatchPattern::Dictionary(word) if word.dictionary_name == Default::default() => "common",
        MatchPattern::Dictionary(_) => "word",
        MatchPattern::Repeat(_) => "repeat",
        MatchPattern::Sequence(_) => "sequence",
        MatchPattern::Spatial(_) => "keyboard",
        MatchPattern::Regex(_) | MatchPattern::Date(_) => "year",
        MatchPattern::BruteForce => return None,
    })
}
