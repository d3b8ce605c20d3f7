//! The words of a record, and how well they match the text of a search.
//!
//! A score depends on nothing but its record, so the order of results reveals nothing about records that the caller
//! may not read.
//!
//! A word of a record has *forms*: the word itself and, in a table with a language, its [`stems`]. A term of a search
//! matches a word that has one of the term's stems among its forms.

use super::document::Object;
use serde_json::Value;
use service_support_text::stems::Language;
use service_support_text::words::{self, Token};
use std::collections::{BTreeMap, BTreeSet};

/// Only this many words of a record are searched, with this many different forms, so that one command can index it.
const TOKENS_MAX: usize = 4000;
/// A field with this many words needs twice as many matches as a very short field to get the same score.
const LONG_FIELD_TOKENS: f64 = 16.0;

/// One word of a search.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Term {
    /// A whole word, by its stems.
    Word(Vec<String>),
    Prefix(String),
}

/// The parsed text of a search. A phrase is a word that splits into several terms, such as `e.g` or a Chinese word. Its
/// terms must be adjacent in the record.
pub struct Wanted {
    phrases: Vec<Vec<Term>>,
    pub language: Option<Language>,
}

/// The normalised words of a record's searched fields.
pub struct Text {
    /// The position of each string's field in the list of searched fields, and the string's words.
    strings: Vec<(usize, Vec<Word>)>,
}

struct Word {
    folded: String,
    /// The stems that differ from the word.
    stems: Vec<String>,
}

/// Returns the stems of a token of `text`, with and without its accents. The second lets a word be found however its
/// accents are typed. A word that has no stem stands for itself.
fn stems(language: Option<Language>, text: &str, token: &Token) -> Vec<String> {
    let stem =
        |spelling: &str| language.and_then(|it| it.stem(token, spelling)).unwrap_or_else(|| token.folded.clone());
    let mut stems = vec![stem(&text[token.range.clone()])];
    if !text[token.range.clone()].chars().all(|c| c.is_ascii_lowercase()) {
        stems.push(stem(&token.folded));
    }
    stems.sort();
    stems.dedup();
    stems
}

impl Word {
    fn new(language: Option<Language>, text: &str, token: Token) -> Word {
        let mut stems = if language.is_some() { stems(language, text, &token) } else { vec![] };
        stems.retain(|stem| *stem != token.folded);
        Word { folded: token.folded, stems }
    }

    fn forms(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.folded).chain(&self.stems).map(String::as_str)
    }
}

impl Term {
    /// Returns the stems of a word, or the prefix.
    pub fn texts(&self) -> &[String] {
        match self {
            Term::Word(stems) => stems,
            Term::Prefix(start) => std::slice::from_ref(start),
        }
    }

    /// Returns the form that the term matches, if there is only one.
    pub fn only_form(&self) -> Option<&str> {
        match self {
            Term::Word(stems) if stems.len() == 1 => Some(&stems[0]),
            _ => None,
        }
    }

    fn matches(&self, word: &Word) -> bool {
        word.forms().any(|form| match self {
            Term::Word(stems) => stems.iter().any(|stem| stem == form),
            Term::Prefix(start) => form.starts_with(start),
        })
    }
}

impl Wanted {
    pub fn parse(text: &str, language: Option<Language>) -> Wanted {
        let mut phrases = vec![];
        // A `*` ends a word, and turns the word directly before it into a prefix search.
        for piece in text.split_inclusive('*') {
            for word in words::split(piece) {
                let term = |token: Token| match &piece[token.range.end..] {
                    "*" => Term::Prefix(token.folded),
                    _ => Term::Word(stems(language, piece, &token)),
                };
                phrases.push(word.tokens.into_iter().map(term).collect());
            }
        }
        phrases.sort();
        phrases.dedup();
        Wanted { phrases, language }
    }

    pub fn terms(&self) -> impl Iterator<Item = &Term> {
        self.phrases.iter().flatten()
    }

    /// Whether each phrase is one term with only one form. The score is then the sum of the
    /// [forms' scores](Text::word_scores), in the order of [`Wanted::terms`].
    pub fn has_only_words(&self) -> bool {
        self.phrases.iter().all(|phrase| matches!(&phrase[..], [term] if term.only_form().is_some()))
    }

    /// Returns a positive score if the text has every phrase. Matches count more in earlier fields and shorter strings.
    pub fn score(&self, text: &Text) -> Option<f64> {
        let of_phrase = |phrase: &Vec<Term>| {
            let is_phrase = |tokens: &&[Word]| phrase.iter().zip(*tokens).all(|(term, token)| term.matches(token));
            let of_string = |(field, tokens): &(usize, Vec<Word>)| {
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
    pub fn of(record: Object, fields: &[String], language: Option<Language>) -> Text {
        let (mut strings, mut room) = (vec![], TOKENS_MAX);
        let mut forms = BTreeSet::new();
        let mut fits = |word: &Word| {
            if language.is_some() {
                forms.extend(word.forms().map(String::from));
            }
            forms.len() <= TOKENS_MAX
        };
        for (at, field) in fields.iter().enumerate() {
            for value in record.values(field) {
                let items = value.as_array().map_or(std::slice::from_ref(&*value), Vec::as_slice);
                for string in items.iter().filter_map(Value::as_str) {
                    if room == 0 {
                        return Text { strings };
                    }
                    let tokens = words::split(string).into_iter().flat_map(|word| word.tokens);
                    let tokens = tokens.take(room).map(|token| Word::new(language, string, token));
                    let tokens: Vec<_> = tokens.take_while(&mut fits).collect();
                    room -= tokens.len();
                    strings.push((at, tokens));
                }
            }
        }
        Text { strings }
    }

    /// Returns each form with the score that a search for it alone gives the text.
    pub fn word_scores(&self) -> BTreeMap<&str, f64> {
        let mut scores = BTreeMap::new();
        for (field, tokens) in &self.strings {
            let mut sorted: Vec<&str> = tokens.iter().flat_map(Word::forms).collect();
            sorted.sort_unstable();
            for same in sorted.chunk_by(PartialEq::eq) {
                *scores.entry(same[0]).or_default() += score_in_string(same.len(), tokens.len(), *field);
            }
        }
        scores
    }

    pub fn word_count(&self) -> usize {
        self.strings.iter().map(|(_, words)| words.len()).sum()
    }
}
