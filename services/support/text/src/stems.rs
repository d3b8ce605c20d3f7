//! Stemming, which reduces the forms of a word to one, so that `running` finds `runs`.

use crate::fold;
use crate::words::{Token, WORD_BYTES_MAX};
use rust_stemmers::{Algorithm, Stemmer};
use unicode_normalization::UnicodeNormalization;

/// The name, the ISO 639-1 code and the Snowball stemmer of each language.
const LANGUAGES: &[(&str, &str, Algorithm)] = &[
    ("arabic", "ar", Algorithm::Arabic),
    ("danish", "da", Algorithm::Danish),
    ("dutch", "nl", Algorithm::Dutch),
    ("english", "en", Algorithm::English),
    ("finnish", "fi", Algorithm::Finnish),
    ("french", "fr", Algorithm::French),
    ("german", "de", Algorithm::German),
    ("hungarian", "hu", Algorithm::Hungarian),
    ("italian", "it", Algorithm::Italian),
    ("norwegian", "no", Algorithm::Norwegian),
    ("portuguese", "pt", Algorithm::Portuguese),
    ("romanian", "ro", Algorithm::Romanian),
    ("russian", "ru", Algorithm::Russian),
    ("spanish", "es", Algorithm::Spanish),
    ("swedish", "sv", Algorithm::Swedish),
    ("tamil", "ta", Algorithm::Tamil),
    ("turkish", "tr", Algorithm::Turkish),
];

/// A language that has a stemmer.
#[derive(Clone, Copy)]
pub struct Language {
    /// The English name in lower case, which indexes store.
    pub name: &'static str,
    code: &'static str,
    algorithm: Algorithm,
}

impl Language {
    pub fn all() -> impl Iterator<Item = Language> {
        LANGUAGES.iter().map(|&(name, code, algorithm)| Language { name, code, algorithm })
    }

    /// Finds a language by its [name](Language::name).
    pub fn named(name: &str) -> Option<Language> {
        Language::all().find(|language| language.name == name)
    }

    /// Reads a name, or a tag such as `pt-BR`. Empty text and `none` mean no language.
    pub fn parse(given: &str) -> Result<Option<Language>, String> {
        let lower = given.to_ascii_lowercase();
        let primary = lower.split(['-', '_']).next().unwrap_or_default();
        let found = Language::all().find(|language| language.name == lower || language.code == primary);
        if found.is_some() || lower.is_empty() || lower == "none" {
            return Ok(found);
        }
        let names = Vec::from_iter(Language::all().map(|language| language.name));
        Err(format!("{given:?} has no stemmer; use none, {}", names.join(", ")))
    }

    /// Returns the stem of a token that has this spelling. Stemmers need the accents, so case and accents are folded
    /// only after stemming.
    pub fn stem(self, token: &Token, spelling: &str) -> Option<String> {
        if token.is_unspaced || spelling.len() > WORD_BYTES_MAX {
            return None;
        }
        let mut word: String = spelling.nfkc().collect();
        if self.algorithm == Algorithm::Turkish {
            word = word.replace('I', "ı").replace('İ', "i");
        }
        Some(fold(&Stemmer::create(self.algorithm).stem(&word.to_lowercase()))).filter(|stem| !stem.is_empty())
    }
}
