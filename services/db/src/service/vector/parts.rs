//! Splits a text into parts that even a small model reads to their end. Some servers cut a longer text without a word.

use crate::api::inner::PARTS_MAX;

/// The greatest weight of a part. It is about 220 tokens, and the smallest common models take 256.
pub const WEIGHT_MAX: usize = 880;
/// The places after which a text is best split, the best first.
const BREAKS: [&[&str]; 4] =
    [&["\n\n", "\r\n\r\n"], &[". ", "! ", "? ", "。", "！", "？"], &["\n"], &[" ", "\t", "，", "、"]];

/// Estimates the tokens of a text, in quarters. Digits, punctuation and other scripts can take a token for each sign.
fn weight(text: &str) -> usize {
    text.chars().map(|sign| if sign.is_ascii_alphabetic() || sign == ' ' { 1 } else { 4 }).sum()
}

/// Halves a text until its parts are light enough, or there are [`PARTS_MAX`]. No part is blank.
pub fn split(text: &str, weight_max: usize) -> Vec<&str> {
    let mut parts = vec![text];
    for _ in 0..PARTS_MAX.ilog2() {
        let halve = |part| if weight(part) > weight_max { halves(part) } else { [part, ""] };
        parts = parts.into_iter().flat_map(halve).filter(|part| !part.trim().is_empty()).collect();
    }
    parts
}

/// Splits at the best break in the middle quarter of a text.
fn halves(text: &str) -> [&str; 2] {
    let [start, middle, end] = [3, 4, 5].map(|eighths| text.floor_char_boundary(text.len() * eighths / 8));
    let nearest = |breaks: &&[&str]| {
        let places = breaks.iter().flat_map(|sign| text[start..end].match_indices(sign));
        places.map(|(at, sign)| start + at + sign.len()).min_by_key(|at| at.abs_diff(middle))
    };
    let (first, second) = text.split_at(BREAKS.iter().find_map(nearest).unwrap_or(middle));
    [first.trim(), second.trim()]
}
