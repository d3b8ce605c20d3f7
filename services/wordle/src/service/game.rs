//! The rules of the game. Every word here consists of five letters from a to z.

use crate::api::*;
use serde::{Deserialize, Serialize};

pub const TRIES: usize = 6;

/// A player's board.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Game {
    /// The answer is stored, so that a release with another word list does not change a game in progress.
    pub answer: String,
    pub guesses: Vec<String>,
    pub hard: bool,
}

impl Game {
    pub fn is_won(&self) -> bool {
        self.guesses.last() == Some(&self.answer)
    }

    pub fn is_over(&self) -> bool {
        self.is_won() || self.guesses.len() >= TRIES
    }

    /// Returns whether a guess keeps each correct letter in place, and contains each other marked letter as often as it
    /// was marked.
    pub fn uses_hints(&self, word: &str) -> bool {
        self.guesses.iter().all(|guess| {
            let hints: Vec<Char> = mark(guess, &self.answer).chars.into_iter().filter(|one| one.in_word).collect();
            hints.iter().all(|hint| {
                let times = hints.iter().filter(|other| other.letter == hint.letter).count();
                let is_placed = !hint.correct || word[hint.position as usize..].starts_with(&hint.letter);
                is_placed && word.matches(&hint.letter).count() >= times
            })
        })
    }

    pub fn to_api(&self) -> GuessResponse {
        let guesses: Vec<Guess> = self.guesses.iter().map(|word| mark(word, &self.answer)).collect();
        let squares =
            |guess: &Guess| guess.chars.iter().map(|one| by_mark(one, ['🟩', '🟨', '⬛'])).collect::<String>();
        let status = match (self.is_won(), self.is_over()) {
            (true, _) => "You won!",
            (_, true) => "Reached guess limit",
            _ => "",
        };
        GuessResponse {
            correct: self.is_won(),
            tries_left: (TRIES - guesses.len()) as i32,
            share: guesses.iter().map(squares).collect::<Vec<_>>().join("\n"),
            guesses,
            answer: if self.is_over() { self.answer.clone() } else { String::new() },
            status: status.into(),
        }
    }
}

/// Marks exact matches first. Each remaining letter of the answer then marks one letter of the guess, from the left.
pub fn mark(word: &str, answer: &str) -> Guess {
    let pairs = word.chars().zip(answer.chars());
    let mut left: Vec<char> =
        pairs.clone().filter(|(given, sought)| given != sought).map(|(_, sought)| sought).collect();
    let mut guess = Guess { word: word.into(), ..Default::default() };
    for (position, (given, sought)) in (0..).zip(pairs) {
        let correct = given == sought;
        let in_word = correct || left.iter().position(|letter| *letter == given).map(|at| left.remove(at)).is_some();
        let marked = Char { letter: given.into(), position, correct, in_word };
        let (open, close) = by_mark(&marked, [("[", "]"), ("{", "}"), ("", "")]);
        guess.highlight.extend([open, &marked.letter, close]);
        guess.chars.push(marked);
    }
    guess
}

fn by_mark<T>(letter: &Char, [correct, elsewhere, absent]: [T; 3]) -> T {
    match (letter.correct, letter.in_word) {
        (true, _) => correct,
        (_, true) => elsewhere,
        _ => absent,
    }
}
