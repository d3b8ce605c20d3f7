//! Highlights: HTML excerpts of a record in which the words that a query found are marked with `<em>`.

use super::analyzer::{Analyzed, Analyzer, Kind};
use super::terms::{FieldId, flatten};
use sdk::{JsonObject, Result};
use service_support_query::sort_key::SortKey;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// An excerpt begins at most this far before the first word that was found.
const LEAD_BYTES: usize = 60;
/// An excerpt has this length, or more if it would cut a word.
const EXCERPT_BYTES: usize = 240;

/// Returns an excerpt for each of the fields `names` that has one of the `sought` terms.
pub fn highlights(
    data: &JsonObject,
    names: &[String],
    analyzers: &[Analyzer],
    sought: &BTreeSet<SortKey>,
) -> Result<BTreeMap<String, String>> {
    let values = if names.is_empty() { vec![] } else { flatten(data)? };
    let highlight = |name: &String| {
        let field = FieldId::of(name);
        let is_sought = |kind: Kind, word: &str| sought.contains(&field.word(kind, word));
        let mut texts = values.iter().filter(|(of, _)| *of == field).filter_map(|(_, value)| value.as_str());
        let of_text = |text| analyzers.iter().find_map(|analyzer| excerpt(text, &analyzer.analyze(text), is_sought));
        Some((name.clone(), texts.find_map(of_text)?))
    };
    Ok(names.iter().filter_map(highlight).collect())
}

/// The ranges to mark, sorted, and merged where they touch.
fn marks(tokens: &[Analyzed], is_sought: impl Fn(Kind, &str) -> bool) -> Vec<Range<usize>> {
    let mut marks = vec![];
    for (at, token) in tokens.iter().enumerate() {
        if is_sought(token.word.0, &token.word.1) || token.stem.as_ref().is_some_and(|stem| is_sought(Kind::Stem, stem))
        {
            marks.push(token.range.clone());
        } else {
            let variants = token.variants.iter().filter(|(_, word)| is_sought(Kind::Word, word));
            marks.extend(variants.map(|(range, _)| range.clone()));
        }
        if let Some(next) = tokens.get(at + 1)
            && token.is_unspaced
            && next.position == token.position + 1
            && is_sought(Kind::Word, &format!("{}{}", token.word.1, next.word.1))
        {
            marks.push(token.range.start..next.range.end);
        }
    }
    marks.sort_by_key(|mark| mark.start);
    marks.dedup_by(|next, kept| {
        let touches = next.start <= kept.end;
        if touches {
            kept.end = kept.end.max(next.end);
        }
        touches
    });
    marks
}

fn excerpt(text: &str, tokens: &[Analyzed], is_sought: impl Fn(Kind, &str) -> bool) -> Option<String> {
    let marks = marks(tokens, is_sought);
    let first = marks.first()?.start;
    let mut ranges = tokens.iter().map(|token| &token.range);
    let start =
        if first <= LEAD_BYTES { 0 } else { ranges.clone().find(|range| range.start + LEAD_BYTES >= first)?.start };
    let end = text.floor_char_boundary(start + EXCERPT_BYTES);
    let end = ranges.find(|range| range.start < end && end < range.end).map_or(end, |cut| cut.end);
    let (mut html, mut done) = (String::new(), start);
    for mark in marks.iter().take_while(|mark| mark.start < end) {
        let mark_end = mark.end.min(end);
        html.extend([&escaped(&text[done..mark.start]), "<em>", &escaped(&text[mark.start..mark_end]), "</em>"]);
        done = mark_end;
    }
    Some(html + &escaped(&text[done..end]))
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;").replace('\'', "&#39;")
}
