//! Splits text into folded words.
//!
//! A *word* is a stretch of text without spaces or punctuation, other than `'`, `_` and `.` inside it. It consists of
//! *tokens*, each of which has a position in the index: `budget_2027.xlsx` has three. In scripts that do not put spaces
//! between words, such as Chinese, Japanese and Thai, each character is a token. A query matches these by adjacent
//! positions. That finds what an index of bigrams would find, and single characters too, with far fewer terms.

use crate::fold;
use std::ops::Range;
use unicode_segmentation::UnicodeSegmentation;

/// Only this much of each string is searched.
pub const TEXT_BYTES_MAX: usize = 8 << 10;
/// Longer words are cut to this length.
pub const WORD_BYTES_MAX: usize = 255;

#[derive(Debug, Default, PartialEq)]
pub struct Word {
    /// A word has at least one token.
    pub tokens: Vec<Token>,
    /// The folded word with the punctuation between its tokens.
    pub whole: String,
}

#[derive(Debug, PartialEq)]
pub struct Token {
    /// Where the token is in the original text.
    pub range: Range<usize>,
    pub folded: String,
    /// Whether the token is one character of a script without spaces.
    pub is_unspaced: bool,
    /// The token's position, counted from 0. One position is skipped where a space or punctuation separates two
    /// characters of a script without spaces.
    pub position: u32,
}

impl Word {
    pub fn range(&self) -> Range<usize> {
        self.tokens[0].range.start..self.tokens[self.tokens.len() - 1].range.end
    }

    pub fn is_unspaced(&self) -> bool {
        self.tokens.iter().any(|token| token.is_unspaced)
    }

    /// The word without its apostrophes, if it has any: `O'Neil` is also spelled `oneil`.
    pub fn without_apostrophes(&self) -> Option<String> {
        (!self.is_unspaced() && self.whole.contains('\'')).then(|| self.whole.replace('\'', ""))
    }
}

/// Splits stored text, or text that is taken literally.
pub fn split(text: &str) -> Vec<Word> {
    split_with(text, char::is_alphanumeric)
}

/// Splits the text of a query, in which `*` is part of a word.
pub fn split_patterns(text: &str) -> Vec<Word> {
    split_with(text, |c| c == '*' || c.is_alphanumeric())
}

fn split_with(text: &str, is_letter: fn(char) -> bool) -> Vec<Word> {
    split_pieces(pieces(&text[..text.floor_char_boundary(TEXT_BYTES_MAX)]), is_letter)
}

/// Cuts text into characters (grapheme clusters), with their offsets. ASCII letters and digits that follow each other
/// stay in one piece, because they always continue a token.
fn pieces(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let (at, rest) = (end, &text[end..]);
        let ascii = rest.bytes().take_while(u8::is_ascii_alphanumeric).count().max(rest.starts_with(' ').into());
        // Anything but ASCII may combine with the character before it.
        let may_combine = rest.as_bytes().get(ascii).is_some_and(|next| !next.is_ascii());
        let piece = match ascii.saturating_sub(may_combine.into()) {
            0 => rest.graphemes(true).next()?,
            length => &rest[..length],
        };
        end += piece.len();
        Some((at, piece))
    })
}

fn split_pieces<'a>(pieces: impl Iterator<Item = (usize, &'a str)>, is_letter: fn(char) -> bool) -> Vec<Word> {
    let mut splitter = Splitter::default();
    for (at, character) in pieces {
        let folded = fold(character);
        match folded.as_str() {
            "" => {}
            "'" | "_" | "." | "," => splitter.punctuation.push_str(&folded),
            _ if character.starts_with(is_letter) => splitter.letter(at..at + character.len(), folded),
            _ => splitter.end_word(),
        }
    }
    splitter.end_word();
    splitter.words
}

#[derive(Default)]
struct Splitter {
    words: Vec<Word>,
    word: Word,
    /// The punctuation since the last letter. The characters that follow decide whether it is part of the word.
    punctuation: String,
    next_position: u32,
    after_unspaced: bool,
}

impl Splitter {
    fn letter(&mut self, range: Range<usize>, folded: String) {
        let is_unspaced = folded.starts_with(is_unspaced);
        let punctuation = std::mem::take(&mut self.punctuation);
        let is_digit = |c: char| c.is_ascii_digit();
        let is_in_number =
            matches!(&*punctuation, "." | ",") && self.word.whole.ends_with(is_digit) && folded.starts_with(is_digit);
        let joins = matches!(&*punctuation, "'" | ".") || punctuation.bytes().all(|byte| byte == b'_');
        let is_spaced = !is_unspaced && !self.after_unspaced;
        if !(punctuation.is_empty() || is_in_number || (joins && is_spaced)) {
            self.end_word();
        }
        if !self.word.tokens.is_empty() {
            self.word.whole += &punctuation;
        }
        self.word.whole += &folded;
        match self.word.tokens.last_mut() {
            Some(token) if is_spaced && (punctuation.is_empty() || is_in_number) => {
                token.folded.extend([punctuation, folded]);
                token.range.end = range.end;
            }
            _ => {
                let is_separated = self.word.tokens.is_empty() && is_unspaced && self.after_unspaced;
                let position = self.next_position + u32::from(is_separated);
                self.word.tokens.push(Token { range, folded, is_unspaced, position });
                self.next_position = position + 1;
            }
        }
        self.after_unspaced = is_unspaced;
    }

    fn end_word(&mut self) {
        self.punctuation.clear();
        let mut word = std::mem::take(&mut self.word);
        for text in word.tokens.iter_mut().map(|token| &mut token.folded).chain([&mut word.whole]) {
            text.truncate(text.floor_char_boundary(WORD_BYTES_MAX));
        }
        if !word.tokens.is_empty() {
            self.words.push(word);
        }
    }
}

/// Whether `c` belongs to a script that runs words together. Korean is one, because it attaches particles to words.
fn is_unspaced(c: char) -> bool {
    matches!(c,
        // Thai, Lao, Myanmar and Khmer.
        '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}'
        // Iteration marks, kana and bopomofo.
        | '\u{3005}'..='\u{3007}' | '\u{3040}'..='\u{312f}' | '\u{31f0}'..='\u{31ff}'
        // Han ideographs.
        | '\u{3400}'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}'
        // Hangul.
        | '\u{1100}'..='\u{11ff}' | '\u{ac00}'..='\u{d7ff}'
    )
}

/// Works like [`split`], one character at a time. Tests compare the two.
#[doc(hidden)]
pub fn split_by_character(text: &str) -> Vec<Word> {
    split_pieces(text.grapheme_indices(true), char::is_alphanumeric)
}

/// Splits text as releases with cluster format 3 do: at Unicode word boundaries (UAX 29). Returns each word as written,
/// with its offset.
pub fn split_legacy(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text[..text.floor_char_boundary(TEXT_BYTES_MAX)].unicode_word_indices()
}

/// Folds a word as releases with cluster format 3 do. The Greek final sigma `ς` becomes `σ`, so that a prefix of a word
/// matches the word.
pub fn fold_legacy(word: &str) -> String {
    word[..word.floor_char_boundary(WORD_BYTES_MAX)].to_lowercase().replace('ς', "σ")
}
