//! Text folding: one form for all the spellings that a person who searches regards as the same.
//!
//! A service folds both the stored text and the query, and compares the results. Folded text is only for comparing;
//! it is never shown. The `search` and `db` services store folded [`words`] in their indexes, so a change to the result
//! of [`fold`] or to the splitting of words needs a new version of those indexes.

#![cfg(feature = "implementation")]

pub mod stems;
pub mod words;

use unicode_normalization::UnicodeNormalization;

/// Removes the differences of Unicode form, width, case and accents from `text`.
///
/// `Crème`, `CREME` and `ｃｒｅｍｅ` all become `creme`. Latin letters that have no decomposition are spelled as on an
/// English keyboard (`ß` as `ss`, `ø` as `o`), typographic apostrophes and hyphens become their ASCII forms, and
/// invisible characters and the optional vowel points of Hebrew and Arabic are dropped. Marks that make a different
/// letter stay: kana voicing marks, the vowel and tone marks of Indic and Thai scripts, and those of `й`, `ў` and `ї`.
/// The result is in normal form C.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let mut folded = String::with_capacity(text.len());
    for c in text.chars().map(without_spacing_accent).nfkd().flat_map(char::to_lowercase) {
        let is_cyrillic_letter =
            matches!((folded.chars().next_back(), c), (Some('и' | 'у'), BREVE) | (Some('і'), DIAERESIS));
        if let Some(spelling) = plain_spelling(c) {
            folded.push_str(spelling);
        } else if is_cyrillic_letter || !is_ignored(c) {
            folded.push(c);
        }
    }
    folded.nfc().collect()
}

const BREVE: char = '\u{306}';
const DIAERESIS: char = '\u{308}';

/// Replaces the accents that people type as characters of their own. Decomposition would put a space before them.
fn without_spacing_accent(c: char) -> char {
    match c {
        '´' => '\'',
        '゛' => '\u{3099}',
        '゜' => '\u{309a}',
        other => other,
    }
}

/// The replacement for a lower-case character that Unicode does not decompose.
fn plain_spelling(c: char) -> Option<&'static str> {
    Some(match c {
        'ß' => "ss",
        'æ' => "ae",
        'œ' => "oe",
        'þ' => "th",
        'ɓ' => "b",
        'đ' | 'ð' | 'ɗ' | 'ɖ' => "d",
        'ə' | 'ǝ' | 'ɛ' => "e",
        'ǥ' => "g",
        'ħ' => "h",
        'ı' | 'ɨ' => "i",
        'ĸ' | 'ƙ' => "k",
        'ł' => "l",
        'ŋ' | 'ɲ' => "n",
        'ø' | 'ɔ' => "o",
        'ŧ' => "t",
        'ʉ' => "u",
        'ƴ' => "y",
        'ς' => "σ",
        'ٱ' => "ا",
        '‘' | '’' | '‛' | 'ʼ' | 'ʻ' | '′' => "'",
        '‐' | '‒' | '–' | '−' => "-",
        _ => return None,
    })
}

/// Whether `c` is an accent, an optional point or an invisible character.
fn is_ignored(c: char) -> bool {
    matches!(c,
        // The blocks of combining diacritical marks, and the Cyrillic ones.
        '\u{300}'..='\u{36f}' | '\u{1ab0}'..='\u{1aff}' | '\u{1dc0}'..='\u{1dff}' | '\u{20d0}'..='\u{20ff}'
        | '\u{fe20}'..='\u{fe2f}' | '\u{483}'..='\u{489}'
        // Hebrew cantillation marks and vowel points.
        | '\u{591}'..='\u{5bd}' | '\u{5bf}' | '\u{5c1}' | '\u{5c2}' | '\u{5c4}' | '\u{5c5}' | '\u{5c7}'
        // Arabic vowel points and hamza marks, and the tatweel, which only stretches a word.
        | '\u{610}'..='\u{61a}' | '\u{64b}'..='\u{65f}' | '\u{670}' | '\u{640}'
        // The soft hyphen, joiners, direction marks, the byte order mark and variation selectors.
        | '\u{ad}' | '\u{61c}' | '\u{200c}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{2066}'..='\u{2069}'
        | '\u{feff}' | '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}'
    )
}
