//! Analyzers, which turn a string into the terms under which it is indexed.
//!
//! Format 3 has one analyzer, which only splits and lower-cases. Format 4 adds the standard analyzer, which
//! [folds words](words) and can stem them. Their terms are of different kinds, so an index can hold both while
//! it is [re-indexed](super::reindex). Indexes store the output, so an analyzer never changes; a new one is added.

use crate::api::BAD_LANGUAGE;
use sdk::Result;
use service_support_text::stems::Language;
use service_support_text::words::{self, Token};
use std::ops::Range;

/// Returns the stored name of a language that is given by name or by a tag such as `pt-BR`. The empty string means no
/// language.
pub fn language_name(given: &str) -> Result<&'static str> {
    let language = Language::parse(given).map_err(|why| BAD_LANGUAGE.because(format!("language: {why}")))?;
    Ok(language.map_or("", |language| language.name))
}

/// The kinds of terms that are produced from text. Each kind's byte value is part of the stored key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    LegacyWord = b'w',
    Word = b't',
    /// A stem is stored only if it differs from its word.
    Stem = b's',
}

#[derive(Clone, Copy)]
pub enum Analyzer {
    Legacy,
    Standard(Option<Language>),
}

/// One token position in a text, with the terms that match it.
pub struct Analyzed {
    pub range: Range<usize>,
    pub position: u32,
    pub is_unspaced: bool,
    pub word: (Kind, String),
    pub stem: Option<String>,
    /// Additional words at this position, such as the whole word `o'neil` alongside its token `o`. Each has its own
    /// range.
    pub variants: Vec<(Range<usize>, String)>,
}

impl Analyzer {
    /// The standard analyzer for a stored language name.
    pub fn standard(language: &str) -> Analyzer {
        Analyzer::Standard(Language::named(language))
    }

    pub fn analyze(self, text: &str) -> Vec<Analyzed> {
        if let Analyzer::Legacy = self {
            let analyzed = |((at, word), position): ((usize, &str), u32)| Analyzed {
                range: at..at + word.len(),
                position,
                is_unspaced: false,
                word: (Kind::LegacyWord, words::fold_legacy(word)),
                stem: None,
                variants: vec![],
            };
            return words::split_legacy(text).zip(0..).map(analyzed).collect();
        }
        let mut all = vec![];
        for word in words::split(text) {
            let is_compound = word.tokens.len() > 1 && !word.is_unspaced();
            // A word of several tokens is also indexed whole, so that patterns such as `budget_20*` can match it.
            let wholes = is_compound.then(|| word.whole.clone()).into_iter().chain(word.without_apostrophes());
            let mut variants: Vec<_> = wholes.map(|whole| (word.range(), whole)).collect();
            for token in word.tokens {
                // In a name such as `report_2024.05.pdf`, a dot between digits need not be a decimal point.
                if is_compound && token.folded.contains('.') {
                    variants.extend(token.folded.split('.').map(|piece| (token.range.clone(), piece.to_string())));
                }
                let stem = self.stem(text, &token).filter(|stem| *stem != token.folded);
                let Token { range, folded, is_unspaced, position } = token;
                let variants = std::mem::take(&mut variants);
                all.push(Analyzed { range, position, is_unspaced, word: (Kind::Word, folded), stem, variants });
            }
        }
        all
    }

    /// Returns the stem of a token of `text`, if the analyzer has a language.
    pub fn stem(self, text: &str, token: &Token) -> Option<String> {
        let Analyzer::Standard(Some(language)) = self else { return None };
        language.stem(token, &text[token.range.clone()])
    }
}
