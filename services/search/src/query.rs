//! The query language, as it is written.

use super::terms::{FieldId, folded, moment, words};
use serde_json::Value;
use service_support_query::sort_key::{SortKey, Span};
use service_support_query::syntax::{self, Expr, Mixing, Operator, Parsed, spelled, stop};
use winnow::combinator::opt;
use winnow::prelude::*;
use winnow::token::{one_of, take_till};

pub type Query = Expr<(FieldId, Test)>;

#[derive(Clone, Debug, PartialEq)]
pub enum Test {
    Exists,
    /// A whole value is among these.
    Within(Span),
    Word(String),
    Phrase(Vec<String>),
    Like(Likeness),
}

/// Stands for some of the words that a field has.
#[derive(Clone, Debug, PartialEq)]
pub enum Likeness {
    /// With at least one `*`.
    Pattern(String),
    Near(String),
}

impl Likeness {
    /// What all its words begin with.
    pub fn start(&self) -> &str {
        match self {
            Likeness::Pattern(pattern) => pattern.split('*').next().unwrap_or_default(),
            Likeness::Near(word) => &word[..word.ceil_char_boundary(1)],
        }
    }

    /// How well `word` fits, from 1 down; `None`: not at all.
    pub fn fit(&self, word: &str) -> Option<f64> {
        match self {
            Likeness::Pattern(pattern) => {
                let mut pieces = pattern.split('*');
                let middle = word.strip_prefix(pieces.next()?)?.strip_suffix(pieces.next_back()?)?;
                pieces.try_fold(middle, |rest, piece| Some(rest.split_once(piece)?.1)).map(|_| 1.0)
            }
            Likeness::Near(wanted) => {
                let letters = wanted.chars().count();
                // Edits by length as in Lucene; but comparing costs the square of it, and nobody misspells longer words.
                let allowed = match letters {
                    3..=5 => 1,
                    6..=32 => 2,
                    _ => return (word == wanted).then_some(1.0),
                };
                let edits =
                    (word.chars().count().abs_diff(letters) <= allowed).then(|| strsim::osa_distance(wanted, word))?;
                (edits <= allowed).then(|| 1.0 / (1 + edits) as f64)
            }
        }
    }
}

pub fn parse(query: &str) -> sdk::Result<Query> {
    syntax::parse(query, Mixing::Refused, comparison)
}

fn comparison(input: &mut &str) -> Parsed<Query> {
    let name = opt(take_till(1.., |c: char| c.is_whitespace() || "=<>!()".contains(c))).parse_next(input)?;
    let Some(field) = name.map(FieldId::of) else { return stop("expected a field") };
    let (operator, value) = syntax::compared(input, string)?;
    let equal = || Expr::Any(equal_to(&value).into_iter().map(|test| Expr::Is((field, test))).collect());
    Ok(match operator {
        Operator::Equal => equal(),
        Operator::Unequal => Expr::Not(Box::new(equal())),
        Operator::Beside(side) => {
            let key = value.as_str().and_then(moment).unwrap_or_else(|| SortKey::of(Some(&value)));
            Expr::Is((field, Test::Within(Span::beside(key, side))))
        }
    })
}

fn string(input: &mut &str) -> Parsed<Option<String>> {
    let quote = opt(one_of(['\'', '"'])).parse_next(input)?;
    quote.map(|quote| syntax::quoted(input, quote, &[])).transpose()
}

/// Any of these makes a field equal to `value`.
fn equal_to(value: &Value) -> Vec<Test> {
    let whole = |value: &Value| Test::Within(Span::under(SortKey::of(Some(value))));
    let Some(text) = value.as_str() else { return vec![whole(value)] };
    if text == "*" {
        return vec![Test::Exists];
    }
    let mut tests: Vec<Test> = spelled(text).iter().map(whole).collect();
    let mut rest = text;
    while let Some((before, open)) = rest.split_once('"')
        && let Some((phrase, behind)) = open.split_once('"')
    {
        tests.extend(loose_words(before));
        tests.push(Test::Phrase(words(phrase).map(|(_, word)| folded(word)).collect()));
        rest = behind;
    }
    tests.extend(loose_words(rest));
    // A text without words is still equal to itself.
    if tests.is_empty() { vec![whole(value)] } else { tests }
}

fn loose_words(text: &str) -> Vec<Test> {
    // `_` joins the letters and digits around it to one word, as `*` is to.
    let masked = text.replace('*', "_");
    let test = |(at, found): (usize, &str)| match folded(&text[at..at + found.len()]) {
        word if word.contains('*') => Test::Like(Likeness::Pattern(word)),
        word if text[at + found.len()..].starts_with('~') => Test::Like(Likeness::Near(word)),
        word => Test::Word(word),
    };
    words(&masked).map(test).collect()
}
