//! Search in the Arabic text. A verse must contain every word of the query, and verses are ranked by BM25.

use super::book::{ArabicVerse, VERSES};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// The prepositions and the article, which are written as part of the next word.
const PREFIXES: &[&str] = &["", "ب", "ل", "ك", "ال", "بال", "كال", "لل"];
/// The pronouns and the accusative ending, which are written as part of the word before them.
const SUFFIXES: &[&str] = &["", "ا", "ه", "ها", "هما", "هم", "هن", "ك", "كما", "كم", "كن", "ي", "نا"];
/// The usual parameters of BM25.
const K1: f64 = 1.2;
const B: f64 = 0.75;

static FOLDED: LazyLock<Vec<Vec<String>>> = LazyLock::new(|| VERSES.iter().map(|verse| words(verse.text)).collect());

/// Splits text into words without diacritics, and with one form of each letter that people type in several ways.
pub fn words(text: &str) -> Vec<String> {
    let fold = |letter| match letter {
        '\u{610}'..='\u{61a}' | '\u{640}' | '\u{64b}'..='\u{65f}' | '\u{670}' | '\u{6d6}'..='\u{6ed}' => None,
        'أ' | 'إ' | 'آ' | 'ٱ' => Some('ا'),
        'ى' | 'ی' | 'ئ' => Some('ي'),
        'ؤ' => Some('و'),
        'ة' => Some('ه'),
        'ک' => Some('ك'),
        letter => Some(letter),
    };
    let folded: String = text.chars().filter_map(fold).collect();
    folded.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).map(String::from).collect()
}

pub fn is_arabic(word: &str) -> bool {
    word.chars().all(|letter| ('\u{621}'..='\u{64a}').contains(&letter))
}

/// Returns the verses that contain all of the words, best first. Ties are in the order of the book.
pub fn find(query: &[String]) -> Vec<&'static ArabicVerse> {
    let count = FOLDED.len() as f64;
    let mean_length = FOLDED.iter().map(Vec::len).sum::<usize>() as f64 / count;
    let mut scores: Vec<(usize, f64)> = (0..FOLDED.len()).map(|index| (index, 0.0)).collect();
    for term in query.iter().collect::<BTreeSet<_>>() {
        let frequencies: Vec<f64> =
            FOLDED.iter().map(|verse| verse.iter().map(|word| weight(word, term)).sum()).collect();
        let matches = frequencies.iter().filter(|frequency| **frequency > 0.0).count() as f64;
        let rarity = ((count - matches + 0.5) / (matches + 0.5)).ln_1p();
        scores.retain_mut(|(index, score)| {
            let (frequency, length) = (frequencies[*index], FOLDED[*index].len() as f64);
            *score += rarity * frequency * (K1 + 1.0) / (frequency + K1 * (1.0 - B + B * length / mean_length));
            frequency > 0.0
        });
        if scores.is_empty() {
            break;
        }
    }
    scores.sort_by(|a, b| b.1.total_cmp(&a.1));
    scores.into_iter().map(|(index, _)| &VERSES[index]).collect()
}

/// Returns 1 if the word is the term, a half if it is the term with a prefix or suffix, and otherwise 0.
fn weight(word: &str, term: &str) -> f64 {
    let is_prefix = |text: &str| PREFIXES.contains(&text.strip_prefix(['و', 'ف']).unwrap_or(text));
    let has_affixes =
        |suffix: &&str| word.strip_suffix(*suffix).and_then(|rest| rest.strip_suffix(term)).is_some_and(is_prefix);
    if word == term {
        1.0
    } else if word.contains(term) && SUFFIXES.iter().any(has_affixes) {
        0.5
    } else {
        0.0
    }
}
