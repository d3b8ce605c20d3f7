//! The choice of a puzzle's answer. Nothing is stored: the answer is derived from the cluster's key and the date or
//! challenge.

use crate::api::*;
use sdk::prelude::*;
use service_support_common::day::Day;
use service_support_common::embedded;
use std::sync::LazyLock;

/// How many days back a puzzle can be played. This is far less than the number of answers, because the answers repeat
/// in a cycle and a very old puzzle would reveal tomorrow's word.
const PAST_DAYS_MAX: i64 = 365;
const ROUNDS: u64 = 8;

/// The common words, sorted.
pub static ANSWERS: LazyLock<Vec<&str>> =
    LazyLock::new(|| embedded::text(include_bytes!("../../data/wordle-answers.zst")).lines().collect());
/// All accepted words, sorted.
static GUESSES: LazyLock<Vec<&str>> =
    LazyLock::new(|| embedded::text(include_bytes!("../../data/wordle-guesses.zst")).lines().collect());

pub struct Puzzle {
    /// The key under which a player's board is stored.
    pub name: String,
    pub answer: &'static str,
    pub is_todays: bool,
}

impl Puzzle {
    /// Returns the puzzle that a request's fields select.
    pub fn of(view: &dyn Read, date: &str, challenge: &str) -> Result<Puzzle> {
        if !challenge.is_empty() {
            let invalid = || {
                INVALID_CHALLENGE
                    .because("challenge must come from wordle.Challenge, and cannot be combined with a date")
            };
            let answer = reveal(view, challenge).filter(|_| date.is_empty()).ok_or_else(invalid)?;
            return Ok(Puzzle { name: challenge.into(), answer, is_todays: false });
        }
        let today = Day::at(view.now());
        let day = Day::parse_or("date", date, today)?;
        if day > today || day < today.plus(-PAST_DAYS_MAX) {
            return Err(INVALID_DATE.because(format!("date must be {today} or up to {PAST_DAYS_MAX} days before")));
        }
        Ok(Puzzle { name: day.to_string(), answer: of_day(view, day), is_todays: day == today })
    }
}

/// Returns the word as the list spells it, in five letters from a to z.
pub fn accepted(word: &str) -> Option<&'static str> {
    GUESSES.binary_search(&word.trim().to_ascii_lowercase().as_str()).ok().map(|at| GUESSES[at])
}

/// Returns the answer of a day. A keyed permutation ensures that no answer repeats before all have been used. It is a
/// Feistel network on the next larger square number, applied until the result falls within the list.
pub fn of_day(view: &dyn Read, day: Day) -> &'static str {
    let side = ANSWERS.len().isqrt() as u64 + 1;
    let mut at = day.0.rem_euclid(ANSWERS.len() as i64) as u64;
    loop {
        for round in 0..ROUNDS {
            let (left, right) = (at / side, at % side);
            at = right * side + (left + keyed(view, "day", round * side + right) % side) % side;
        }
        if let Some(word) = ANSWERS.get(at as usize) {
            return word;
        }
    }
}

/// Encodes a word as a challenge string: the nonce, followed by the word XORed with a mask derived from the nonce.
pub fn conceal(view: &dyn Read, word: &str, nonce: u64) -> String {
    let letters = word.bytes().fold(0, |all, letter| all << 8 | u64::from(letter));
    format!("{nonce:016x}{:016x}", letters ^ keyed(view, "challenge", nonce))
}

fn reveal(view: &dyn Read, challenge: &str) -> Option<&'static str> {
    let both = u128::from_str_radix(challenge, 16).ok()?;
    let nonce = (both >> 64) as u64;
    let letters = (both as u64 ^ keyed(view, "challenge", nonce)).to_be_bytes();
    // Only the canonical encoding of a challenge is accepted, because each alternative encoding would give the player
    // six more tries.
    accepted(str::from_utf8(&letters[3..]).ok()?).filter(|word| conceal(view, word, nonce) == challenge)
}

fn keyed(view: &dyn Read, purpose: &str, number: u64) -> u64 {
    let digest = view.cluster_digest(&[purpose.as_bytes(), &number.to_le_bytes()].concat());
    u64::from_le_bytes(*digest.first_chunk().expect("the digest has 32 bytes"))
}
