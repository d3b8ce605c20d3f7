//! The query language of `search`, and plain text queries. Both are compiled to a tree of tests on terms.
//!
//! While an index is re-indexed, each record has the terms of one of two analyzers. A string is then analysed by both,
//! and a record matches if either result does.

use super::analyzer::{Analyzer, Kind};
use super::terms::{FieldId, moment};
use serde_json::Value;
use service_support_query::sort_key::{SortKey, Span};
use service_support_query::syntax::{self, Expr, Mixing, Operator, Params, Parsed, Side, spelled, stop};
use service_support_text::words::{self, Token, Word};
use winnow::combinator::opt;
use winnow::prelude::*;
use winnow::token::{one_of, take_till};

/// A parsed query, which does not depend on the index yet.
pub type Written = Expr<Comparison>;
pub type Query = Expr<(FieldId, Test)>;

pub struct Comparison {
    /// The dotted path of the field. Inside `any(…)` it starts at the item.
    pub path: String,
    /// The ordering operator, or `None` for `==`.
    side: Option<Side>,
    value: Value,
    /// Whether the value came from a parameter. If so, `*`, `~` and quotes in it have no special meaning.
    is_bound: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Test {
    Exists,
    /// Matches if a field's whole value lies in one of these key ranges.
    Within(Vec<Span>),
    /// Matches if the words occur at the same relative positions as in the query. A single word counts as a phrase.
    Phrase(Vec<Slot>),
    /// Matches if each character of the query occurs next to at least one of its neighbours in the query. This finds
    /// the words of a Chinese or Japanese query, which has no spaces, even if they are not adjacent in the record.
    Bigrams(Vec<Slot>),
    Like(Kind, Likeness),
}

/// One word of a phrase, with its position.
#[derive(Clone, Debug, PartialEq)]
pub struct Slot {
    pub position: u32,
    pub kind: Kind,
    pub word: String,
    /// If this is set, other words with this stem match too.
    pub stem: Option<String>,
    pub is_unspaced: bool,
}

impl Slot {
    /// Returns the terms that match other words with the same stem as this word.
    pub fn stem_terms(&self, field: FieldId) -> Vec<SortKey> {
        let Some(stem) = &self.stem else { return vec![] };
        let as_word = (*stem != self.word).then(|| field.word(Kind::Word, stem));
        [field.word(Kind::Stem, stem)].into_iter().chain(as_word).collect()
    }
}

/// A wildcard pattern or a fuzzy word, which expands to the matching words of a field.
#[derive(Clone, Debug, PartialEq)]
pub enum Likeness {
    /// A pattern that contains at least one `*`.
    Pattern(String),
    Near(String),
}

impl Likeness {
    /// The prefix that all matching words share.
    pub fn start(&self) -> &str {
        match self {
            Likeness::Pattern(pattern) => pattern.split('*').next().unwrap_or_default(),
            Likeness::Near(word) => &word[..word.ceil_char_boundary(1)],
        }
    }

    /// How well `word` matches, where 1 is best. Returns `None` if it does not match.
    pub fn fit(&self, word: &str) -> Option<f64> {
        match self {
            Likeness::Pattern(pattern) => {
                let mut pieces = pattern.split('*');
                let middle = word.strip_prefix(pieces.next()?)?.strip_suffix(pieces.next_back()?)?;
                pieces.try_fold(middle, |rest, piece| Some(rest.split_once(piece)?.1)).map(|_| 1.0)
            }
            Likeness::Near(wanted) => {
                let letters = wanted.chars().count();
                // The allowed number of edits depends on the length, as in Lucene. Very long words must match exactly,
                // because a comparison takes quadratic time and nobody misspells such words.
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

pub fn parse(query: &str, params: &Params) -> sdk::Result<Written> {
    syntax::parse(query, params, Mixing::Refused, comparison)
}

/// Parses a read rule. `user` is the caller's user id, which is empty if the caller is not signed in.
pub fn parse_rule(rule: &str, user: &str) -> sdk::Result<Written> {
    let params = Params::from_iter([("user".into(), user.into())]);
    syntax::parse_with_any(rule, &params, Mixing::Refused, rule_comparison, Some(|input| path(input, "=<>!(),")))
}

/// In a rule, `$user` can also stand in the place of a field, as in `$user != ""`.
fn rule_comparison(input: &mut &str, params: &Params) -> Parsed<Written> {
    let Some(user) = syntax::parameter(input, params, Value::is_string, "a string")? else {
        return comparison(input, params);
    };
    let (operator, value, _) = syntax::compared(input, params, string)?;
    if matches!(operator, Operator::Beside(_)) || !value.is_string() {
        return stop("$user can only be compared with a string, by == or !=");
    }
    Ok(match (user == "", (*user == value) == (operator == Operator::Equal)) {
        // The caller is not signed in. `compile_rule` treats this placeholder like any other comparison with `$user`,
        // which is then neither true nor false.
        (true, _) => Expr::Is(Comparison { path: String::new(), side: None, value, is_bound: true }),
        (false, true) => Expr::All(vec![]),
        (false, false) => Expr::Any(vec![]),
    })
}

/// Parses a field's path. Unless it is in backticks, it ends at white space or at one of the characters `ends`.
fn path(input: &mut &str, ends: &str) -> Parsed<String> {
    let quoted = if input.starts_with('`') { syntax::quoted_name(input)? } else { None };
    let path = match quoted {
        Some(name) => Some(name),
        None => {
            opt(take_till(1.., |c: char| c.is_whitespace() || ends.contains(c))).parse_next(input)?.map(String::from)
        }
    };
    path.map_or_else(|| stop("expected a field"), Ok)
}

fn comparison(input: &mut &str, params: &Params) -> Parsed<Written> {
    let path = path(input, "=<>!()")?;
    let (operator, value, is_bound) = syntax::compared(input, params, string)?;
    let is = |side| Expr::Is(Comparison { path, side, value, is_bound });
    Ok(match operator {
        Operator::Equal => is(None),
        Operator::Unequal => Expr::Not(Box::new(is(None))),
        Operator::Beside(side) => is(Some(side)),
    })
}

fn string(input: &mut &str) -> Parsed<Option<String>> {
    let quote = opt(one_of(['\'', '"'])).parse_next(input)?;
    quote.map(|quote| syntax::quoted(input, quote, &[])).transpose()
}

/// Compiles a query for an index whose records have the terms of `analyzers`.
pub fn compile(written: &Written, analyzers: &[Analyzer]) -> Query {
    let each = |parts: &[Written]| parts.iter().map(|part| compile(part, analyzers)).collect();
    match written {
        Expr::All(parts) => Expr::All(each(parts)),
        Expr::Any(parts) => Expr::Any(each(parts)),
        Expr::Not(inner) => Expr::Not(Box::new(compile(inner, analyzers))),
        Expr::Is(comparison) => compile_comparison(comparison, FieldId::of(&comparison.path), analyzers),
        // This case cannot occur in a query, because the parser accepts `any(…)` only in rules.
        Expr::AnyItem(..) => Expr::Any(vec![]),
    }
}

fn compile_comparison(comparison: &Comparison, field: FieldId, analyzers: &[Analyzer]) -> Query {
    match comparison {
        Comparison { value: Value::Null, .. } => Expr::Not(Box::new(Expr::Is((field, Test::Exists)))),
        Comparison { side: Some(side), value, .. } => {
            let key = value.as_str().and_then(moment).unwrap_or_else(|| SortKey::of(Some(value)));
            let mut spans = vec![Span::beside(key, *side)];
            if matches!(side, Side::AtMost | Side::AtLeast) {
                spans.extend(Span::also_equal_to(value));
            }
            Expr::Is((field, Test::Within(spans)))
        }
        Comparison { side: None, value, is_bound, .. } => any_of(&[field], &equal_to(value, *is_bound, analyzers)),
    }
}

/// Compiles a rule, whose only parameter is `$user`. Here `==` compares whole values, because a match by words would
/// let the user `ann` read the records of `ann-marie`.
///
/// For a caller who is not signed in, a comparison with `$user` is neither true nor false, like SQL's `NULL`, so
/// negating it does not grant access to any record.
///
/// In the result, the paths and fields inside `any(…)` are relative to the record's root, like all other paths.
pub fn compile_rule(written: &Written, is_signed_in: bool) -> Query {
    fn compile_part(written: &Written, prefix: &str, is_signed_in: bool, is_negated: bool) -> Query {
        let each =
            |parts: &[Written]| parts.iter().map(|part| compile_part(part, prefix, is_signed_in, is_negated)).collect();
        match written {
            Expr::All(parts) => Expr::All(each(parts)),
            Expr::Any(parts) => Expr::Any(each(parts)),
            Expr::Not(inner) => Expr::Not(Box::new(compile_part(inner, prefix, is_signed_in, !is_negated))),
            Expr::Is(Comparison { is_bound: true, .. }) if !is_signed_in => match is_negated {
                true => Expr::All(vec![]),
                false => Expr::Any(vec![]),
            },
            Expr::Is(comparison) => {
                let field = FieldId::of(&format!("{prefix}{}", comparison.path));
                match comparison {
                    Comparison { side: None, value, .. } if !value.is_null() => Expr::Is((field, whole(value))),
                    _ => compile_comparison(comparison, field, &[]),
                }
            }
            Expr::AnyItem(_, inner) if is_negated && !is_signed_in && inner.contains(&names_user) => Expr::All(vec![]),
            Expr::AnyItem(path, inner) => {
                let inner = compile_part(inner, &format!("{prefix}{path}."), is_signed_in, is_negated);
                Expr::AnyItem(format!("{prefix}{path}"), Box::new(inner))
            }
        }
    }
    compile_part(written, "", is_signed_in, false)
}

fn names_user(part: &Written) -> bool {
    matches!(part, Expr::Is(Comparison { is_bound: true, .. }))
}

/// Compiles what a person typed into a search box: every word and quoted phrase must occur in one of `fields`.
pub fn compile_text(text: &str, fields: &[FieldId], analyzers: &[Analyzer]) -> Query {
    let text = text.replace(['“', '”', '„'], "\"");
    let by_analyzer = |analyzer: &Analyzer| {
        let wanted = alternatives(&text, *analyzer, Syntax::SearchBox);
        // An empty `All` would match every record.
        (!wanted.is_empty()).then(|| Expr::All(wanted.iter().map(|tests| any_of(fields, tests)).collect()))
    };
    Expr::Any(analyzers.iter().filter_map(by_analyzer).collect())
}

fn any_of(fields: &[FieldId], tests: &[Test]) -> Query {
    Expr::Any(fields.iter().flat_map(|field| tests.iter().map(|test| Expr::Is((*field, test.clone())))).collect())
}

fn whole(value: &Value) -> Test {
    Test::Within([vec![Span::under(SortKey::of(Some(value)))], Span::also_equal_to(value)].concat())
}

/// Returns alternative tests: a field equals `value` if any of them matches.
fn equal_to(value: &Value, is_bound: bool, analyzers: &[Analyzer]) -> Vec<Test> {
    let Some(text) = value.as_str() else { return vec![whole(value)] };
    if text == "*" && !is_bound {
        return vec![Test::Exists];
    }
    let syntax = if is_bound { Syntax::Literal } else { Syntax::Query };
    let mut tests: Vec<Test> = spelled(text).iter().map(whole).collect();
    tests.extend(analyzers.iter().flat_map(|analyzer| alternatives(text, *analyzer, syntax)).flatten());
    // A text that has no words is compared as a whole value, so that it still equals itself.
    if tests.is_empty() { vec![whole(value)] } else { tests }
}

/// Which characters of a string have a special meaning.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    /// Quotes, `*` and `~`.
    Query,
    /// Only quotes.
    SearchBox,
    /// No character has a special meaning.
    Literal,
}

/// Returns a list of alternative tests for each word and quoted phrase of `text`. One match in a list is enough.
fn alternatives(text: &str, analyzer: Analyzer, syntax: Syntax) -> Vec<Vec<Test>> {
    let loose = |text| match analyzer {
        Analyzer::Legacy => legacy_words(text, syntax),
        Analyzer::Standard(_) => standard_words(text, analyzer, syntax),
    };
    let (mut all, mut rest) = (vec![], text);
    while syntax != Syntax::Literal
        && let Some((before, open)) = rest.split_once('"')
        && let Some((phrase, after)) = open.split_once('"')
    {
        all.extend(loose(before));
        let slots = analyzer.analyze(phrase).into_iter().map(|analyzed| {
            let (kind, word) = analyzed.word;
            Slot { position: analyzed.position, kind, word, stem: None, is_unspaced: analyzed.is_unspaced }
        });
        let slots: Vec<_> = slots.collect();
        if !slots.is_empty() {
            all.push(vec![Test::Phrase(slots)]);
        }
        rest = after;
    }
    all.extend(loose(rest));
    all
}

fn single(kind: Kind, word: String) -> Test {
    Test::Phrase(vec![Slot { position: 0, kind, word, stem: None, is_unspaced: false }])
}

fn standard_words(text: &str, analyzer: Analyzer, syntax: Syntax) -> Vec<Vec<Test>> {
    let slot = |token: &Token| Slot {
        position: token.position,
        kind: Kind::Word,
        word: token.folded.replace('*', ""),
        stem: analyzer.stem(text, token),
        is_unspaced: token.is_unspaced,
    };
    let tests = |word: Word| {
        let slots: Vec<_> = word.tokens.iter().map(slot).filter(|slot| !slot.word.is_empty()).collect();
        if word.is_unspaced() {
            // In a script without spaces between words, a word already matches anywhere within a longer text, so a `*`
            // is ignored.
            let bigrams = (syntax == Syntax::SearchBox && slots.len() > 3).then(|| Test::Bigrams(slots.clone()));
            [Test::Phrase(slots)].into_iter().chain(bigrams).collect()
        } else if word.whole.contains('*') {
            vec![Test::Like(Kind::Word, Likeness::Pattern(word.whole))]
        } else if syntax == Syntax::Query && text[word.range().end..].starts_with('~') {
            vec![Test::Like(Kind::Word, Likeness::Near(word.whole))]
        } else {
            let joined = word.without_apostrophes().map(|joined| single(Kind::Word, joined));
            // If the index has a language, `dog's` also finds `dog`.
            let is_possessive = matches!(&slots[..], [owner, _] if owner.stem.is_some() && word.whole.ends_with("'s"));
            let owner = is_possessive.then(|| Test::Phrase(slots[..1].to_vec()));
            [Test::Phrase(slots)].into_iter().chain(joined).chain(owner).collect()
        }
    };
    let words = if syntax == Syntax::Query { words::split_patterns(text) } else { words::split(text) };
    words.into_iter().map(tests).collect()
}

fn legacy_words(text: &str, syntax: Syntax) -> Vec<Vec<Test>> {
    // Replace `*` with `_` before splitting, because `_` keeps the letters and digits around it in one word, as a
    // wildcard must.
    let masked = text.replace('*', if syntax == Syntax::Query { "_" } else { " " });
    let test = |(at, found): (usize, &str)| match words::fold_legacy(&text[at..at + found.len()]) {
        word if word.contains('*') => Test::Like(Kind::LegacyWord, Likeness::Pattern(word)),
        word if syntax == Syntax::Query && text[at + found.len()..].starts_with('~') => {
            Test::Like(Kind::LegacyWord, Likeness::Near(word))
        }
        word => single(Kind::LegacyWord, word),
    };
    words::split_legacy(&masked).map(|word| vec![test(word)]).collect()
}
