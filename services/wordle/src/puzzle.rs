//! Which word is sought. Nothing is stored: it follows from the cluster's key and the date, or the challenge.

use super::api::*;
use sdk::prelude::*;
use service_support_common::day::Day;
use service_support_common::embedded;
use std::sync::LazyLock;

/// Far less than there are answers: the words come round, so the distant past would tell tomorrow's.
const PAST_DAYS_MAX: i64 = 365;
const ROUNDS: u64 = 8;

/// Common words, sorted.
pub static ANSWERS: LazyLock<Vec<&str>> =
    LazyLock::new(|| embedded::text(include_bytes!("../data/wordle-answers.zst")).lines().collect());
/// All words, sorted.
static GUESSES: LazyLock<Vec<&str>> =
    LazyLock::new(|| embedded::text(include_bytes!("../data/wordle-guesses.zst")).lines().collect());

pub struct Puzzle {
    /// What a player's board is kept under.
    pub name: String,
    pub answer: &'static str,
    pub is_todays: bool,
}

impl Puzzle {
    /// The one that a request's fields name.
    pub fn of(view: &dyn Read, date: &str, challenge: &str) -> Result<Puzzle> {
        if !challenge.is_empty() {
            let invalid = || INVALID_CHALLENGE.because("challenge must be one that Challenge made, without a date");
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

/// The word as the list has it: five letters a-z.
pub fn accepted(word: &str) -> Option<&'static str> {
    GUESSES.binary_search(&word.trim().to_ascii_lowercase().as_str()).ok().map(|at| GUESSES[at])
}

/// A keyed permutation of the answers, so that none comes again before all have come: a Feistel network on the next larger
/// square, walked until it lands in the list.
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

/// A challenge: the nonce, and the word under a mask that follows from it.
pub fn conceal(view: &dyn Read, word: &str, nonce: u64) -> String {
    let letters = word.bytes().fold(0, |all, letter| all << 8 | u64::from(letter));
    format!("{nonce:016x}{:016x}", letters ^ keyed(view, "challenge", nonce))
}

fn reveal(view: &dyn Read, challenge: &str) -> Option<&'static str> {
    let both = u128::from_str_radix(challenge, 16).ok()?;
    let nonce = (both >> 64) as u64;
    let letters = (both as u64 ^ keyed(view, "challenge", nonce)).to_be_bytes();
    // In one spelling only, or each spelling would be six more tries.
    accepted(str::from_utf8(&letters[3..]).ok()?).filter(|word| conceal(view, word, nonce) == challenge)
}

fn keyed(view: &dyn Read, purpose: &str, number: u64) -> u64 {
    let digest = view.cluster_digest(&[purpose.as_bytes(), &number.to_le_bytes()].concat());
    u64::from_le_bytes(*digest.first_chunk().expect("32 bytes"))
}
