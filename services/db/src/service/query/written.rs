//! What the text of a query shows and its parsed form does not: the parameters that it uses, and its
//! [optional filters](super::optional).

use super::string;
use crate::service::record::field;
use service_support_query::syntax::{Parsed, USER_EMAIL, operator, sign, word};
use std::collections::BTreeSet;

/// The parameters that have a meaning without a value in `params`, and so cannot make a filter optional.
pub(super) const RESERVED: [&str; 2] = ["user", "now"];

/// A `($parameter is null or CONDITION)`, with its positions in bytes.
pub struct OptionalFilter<'a> {
    pub parameter: &'a str,
    /// The position after the opening parenthesis.
    pub start: usize,
    /// The position after `or`.
    pub condition: usize,
    /// The position of the closing parenthesis.
    pub end: usize,
}

/// Returns the optional filters of any text, in the order in which they start.
pub fn optional_filters(query: &str) -> Vec<OptionalFilter<'_>> {
    let position = |rest: &str| query.len() - rest.len();
    let (mut text, mut next) = (query, Next::Subject);
    let (mut open, mut found) = (vec![], vec![]);
    loop {
        let mut rest = text;
        if sign(&mut rest, '(').unwrap_or(false) {
            let start = position(rest);
            let parameter = null_test(&mut rest).filter(|name| next == Next::Subject && !RESERVED.contains(name));
            let parameter = parameter.filter(|_| word(&mut rest, "or").unwrap_or(false));
            open.push(parameter.map(|parameter| (parameter, start, position(rest))));
        } else if sign(&mut rest, ')').unwrap_or(false)
            && let Some(Some((parameter, start, condition))) = open.pop()
        {
            found.push(OptionalFilter { parameter, start, condition, end: position(rest) - 1 });
        }
        let Ok(Some(after)) = Uses::default().token(&mut text, next) else { break };
        next = after;
    }
    found.sort_by_key(|filter| filter.start);
    found
}

/// Parses `$name is null` if it comes next, and returns the name.
pub(super) fn null_test<'a>(input: &mut &'a str) -> Option<&'a str> {
    let text = input.trim_start().strip_prefix('$')?;
    let (name, mut rest) = text.split_at(name_length(text));
    let is_test = !name.is_empty() && word(&mut rest, "is").ok()? && word(&mut rest, "null").ok()?;
    is_test.then(|| {
        *input = rest;
        name
    })
}

fn name_length(text: &str) -> usize {
    text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len())
}

#[derive(Default)]
pub struct Uses<'a> {
    pub parameters: BTreeSet<&'a str>,
    /// The parameters that occur anywhere but after `is` or `is not`.
    pub need_values: BTreeSet<&'a str>,
}

/// What the next token can be. Quotes enclose a name in a condition's subject, and a string elsewhere.
#[derive(Clone, Copy, PartialEq)]
enum Next {
    Subject,
    Keyword,
    Value,
    ValueOrNull,
    Item,
}

impl<'a> Uses<'a> {
    /// Scans a text that has been parsed without an error.
    pub fn of(mut text: &'a str) -> Uses<'a> {
        let (mut uses, mut next) = (Uses::default(), Next::Subject);
        while let Ok(Some(after)) = uses.token(&mut text, next) {
            next = after;
        }
        uses
    }

    /// Consumes one token and returns what can follow it, or `None` at the end.
    fn token(&mut self, input: &mut &'a str, next: Next) -> Parsed<Option<Next>> {
        if let Some(after) = self.connective(input, next)? {
            return Ok(Some(after));
        }
        let text: &'a str = input;
        let Some(first) = text.chars().next() else { return Ok(None) };
        if let Some(rest) = text.strip_prefix('$') {
            let end = if rest.starts_with(USER_EMAIL) { USER_EMAIL.len() } else { name_length(rest) };
            let (name, rest) = rest.split_at(end);
            self.parameters.insert(name);
            self.need_values.extend((next != Next::ValueOrNull).then_some(name));
            *input = rest;
        } else if (next == Next::Subject || string(input)?.is_none()) && field::parse(input).is_err() {
            // This is a closing parenthesis, or a part of a number or a duration.
            *input = &text[name_length(text).max(first.len_utf8())..];
        }
        Ok(Some(if next == Next::Item { next } else { Next::Keyword }))
    }

    /// Like [`Uses::token`], but returns `None` unless a keyword, an operator or punctuation comes next.
    fn connective(&mut self, input: &mut &str, next: Next) -> Parsed<Option<Next>> {
        if next == Next::Item {
            return Ok(sign(input, ']')?.then_some(Next::Keyword));
        }
        if sign(input, '[')? {
            return Ok(Some(Next::Item));
        }
        if operator(input)?.is_some() {
            return Ok(Some(Next::Value));
        }
        if sign(input, '(')? || sign(input, ',')? || (next == Next::Subject && word(input, "not")?) {
            return Ok(Some(Next::Subject));
        }
        if next != Next::Keyword {
            return Ok(None);
        }
        if word(input, "and")? || word(input, "or")? || word(input, "where")? {
            return Ok(Some(Next::Subject));
        }
        if word(input, "is")? {
            return word(input, "not").map(|_| Some(Next::ValueOrNull));
        }
        word(input, "not")?;
        Ok((word(input, "in")? || word(input, "contains")? || word(input, "startswith")?).then_some(Next::Value))
    }
}
