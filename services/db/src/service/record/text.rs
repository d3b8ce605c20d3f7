//! The words of a record, and how well they match the text of a search.
//!
//! A score depends on nothing but its record, so the order of results reveals nothing about records that the caller
//! may not read.

use super::document::Object;
use serde_json::Value;
use service_support_text::words;
use std::collections::BTreeMap;

/// Only this many words of a record are searched, so that one command can index it.
const TOKENS_MAX: usize = 4000;
/// A field with this many words needs twice as many matches as a very short field to get the same score.
const LONG_FIELD_TOKENS: f64 = 16.0;

/// One word of a search.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Term {
    pub token: String,
    pub is_prefix: bool,
}

/// The parsed text of a search. A phrase is a word that splits into several terms, such as `e.g` or a Chinese word. Its
/// terms must be adjacent in the record.
pub struct Wanted {
    phrases: Vec<Vec<Term>>,
}

/// The normalised words of a record's searched fields.
pub struct Text {
    /// The position of each string's field in the list of searched fields, and the string's words.
    strings: Vec<(usize, Vec<String>)>,
}

impl Term {
    fn matches(&self, token: &str) -> bool {
        if self.is_prefix { token.starts_with(&self.token) } else { token == self.token }
    }
}

impl Wanted {
    pub fn parse(text: &str) -> Wanted {
        let mut phrases = vec![];
        // A `*` ends a word, and turns the word directly before it into a prefix search.
        for piece in text.split_inclusive('*') {
            for word in words::split(piece) {
                let term =
                    |token: words::Token| Term { is_prefix: &piece[token.range.end..] == "*", token: token.folded };
                phrases.push(word.tokens.into_iter().map(term).collect());
            }
        }
        phrases.sort();
        phrases.dedup();
        Wanted { phrases }
    }

    pub fn terms(&self) -> impl Iterator<Item = &Term> {
        self.phrases.iter().flatten()
    }

    /// Whether each phrase is one whole word. The score is then the sum of the [words' scores](Text::word_scores), in
    /// the order of [`Wanted::terms`].
    pub fn has_only_words(&self) -> bool {
        self.phrases.iter().all(|phrase| matches!(phrase[..], [Term { is_prefix: false, .. }]))
    }

    /// Returns a positive score if the text has every phrase. Matches count more in earlier fields and shorter strings.
    pub fn score(&self, text: &Text) -> Option<f64> {
        let of_phrase = |phrase: &Vec<Term>| {
            let is_phrase = |tokens: &&[String]| phrase.iter().zip(*tokens).all(|(term, token)| term.matches(token));
            let of_string = |(field, tokens): &(usize, Vec<String>)| {
                score_in_string(tokens.windows(phrase.len()).filter(is_phrase).count(), tokens.len(), *field)
            };
            Some(text.strings.iter().map(of_string).sum::<f64>()).filter(|score| *score > 0.0)
        };
        self.phrases.iter().map(of_phrase).sum::<Option<f64>>().filter(|score| *score > 0.0)
    }
}

/// Postings store sums of these scores, so a change of this formula needs a rebuild of every search index.
fn score_in_string(matches: usize, tokens: usize, field: usize) -> f64 {
    let matches = matches as f64;
    matches / (matches + 1.0 + tokens as f64 / LONG_FIELD_TOKENS) / (1 + field) as f64
}

impl Text {
    pub fn of(record: Object, fields: &[String]) -> Text {
        let (mut strings, mut room) = (vec![], TOKENS_MAX);
        for (at, field) in fields.iter().enumerate() {
            for value in record.values(field) {
                let items = value.as_array().map_or(std::slice::from_ref(&*value), Vec::as_slice);
                for string in items.iter().filter_map(Value::as_str) {
                    if room == 0 {
                        return Text { strings };
                    }
                    let tokens = words::split(string).into_iter().flat_map(|word| word.tokens);
                    let tokens: Vec<_> = tokens.map(|token| token.folded).take(room).collect();
                    room -= tokens.len();
                    strings.push((at, tokens));
                }
            }
        }
        Text { strings }
    }

    /// Returns each word with the score that a search for it alone gives the text.
    pub fn word_scores(&self) -> BTreeMap<&str, f64> {
        let mut scores = BTreeMap::new();
        for (field, tokens) in &self.strings {
            let mut sorted: Vec<&str> = tokens.iter().map(String::as_str).collect();
            sorted.sort_unstable();
            for same in sorted.chunk_by(PartialEq::eq) {
                *scores.entry(same[0]).or_default() += score_in_string(same.len(), tokens.len(), *field);
            }
        }
        scores
    }

    pub fn tokens(&self) -> impl Iterator<Item = &String> {
        self.strings.iter().flat_map(|(_, tokens)| tokens)
    }
}
