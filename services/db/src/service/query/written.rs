//! What the text of a query shows and its parsed form does not: the parameters that it uses.

use super::string;
use crate::service::record::field;
use service_support_query::syntax::{Parsed, USER_EMAIL, operator, sign, word};
use std::collections::BTreeSet;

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
        let length = |text: &str| text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
        if let Some(rest) = text.strip_prefix('$') {
            let end = if rest.starts_with(USER_EMAIL) { USER_EMAIL.len() } else { length(rest) };
            let (name, rest) = rest.split_at(end);
            self.parameters.insert(name);
            self.need_values.extend((next != Next::ValueOrNull).then_some(name));
            *input = rest;
        } else if (next == Next::Subject || string(input)?.is_none()) && field::parse(input).is_err() {
            // This is a closing parenthesis, or a part of a number or a duration.
            *input = &text[length(text).max(first.len_utf8())..];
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
