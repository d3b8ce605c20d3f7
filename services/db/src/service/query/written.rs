//! What the text of a query or rule shows and its parsed form does not: its parameters, and its newest syntax.

use super::{pending, string};
use crate::service::record::field::{self, Function};
use crate::service::record::keys;
use sdk::{Format, Result};
use service_support_query::syntax::{Parsed, USER_EMAIL, operator, sign, word};
use std::collections::BTreeSet;

#[derive(Default)]
pub struct Uses<'a> {
    pub parameters: BTreeSet<&'a str>,
    /// The parameters that occur anywhere but after `is` or `is not`.
    pub need_values: BTreeSet<&'a str>,
    /// An operator or function that format 7 added.
    newest: Option<String>,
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
        } else if next == Next::Subject || string(input)?.is_none() {
            match field::parse(input) {
                Ok(field) => self.newest = self.newest.take().or_else(|| new_function(&field)),
                // This is a closing parenthesis, or a part of a number or a duration.
                Err(_) => *input = &text[length(text).max(first.len_utf8())..],
            }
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
            self.newest = Some("the operator `is`".into());
            return word(input, "not").map(|_| Some(Next::ValueOrNull));
        }
        if word(input, "not")? {
            self.newest = Some("the operator `not in`".into());
        }
        Ok((word(input, "in")? || word(input, "contains")? || word(input, "startswith")?).then_some(Next::Value))
    }
}

fn new_function(field: &str) -> Option<String> {
    let is_new = |function: &Function| !matches!(function, Function::Instant | Function::Lower);
    field::function(field).filter(is_new).map(|function| function.of(""))
}

/// Refuses a valid query or rule if some node of the cluster could not parse it.
pub fn check_query(text: &str, is_active: impl Fn(Format) -> bool) -> Result<()> {
    check(is_active, || Uses::of(text).newest)
}

/// Like [`check_query`], for the name of an index.
pub fn check_index(name: &str, is_active: impl Fn(Format) -> bool) -> Result<()> {
    check(is_active, || keys::of(name).iter().find_map(|key| new_function(&key.field)))
}

/// Like [`check_query`], for a canonical order. Orders have had `unaccent()` since format 6.
pub fn check_order(order_by: &str, is_active: impl Fn(Format) -> bool) -> Result<()> {
    check(is_active, || {
        let keys = keys::of(order_by);
        let fields = keys.iter().map(super::order::source);
        fields.filter(|field| field::function(field) != Some(Function::Unaccent)).find_map(new_function)
    })
}

fn check(is_active: impl Fn(Format) -> bool, newest: impl FnOnce() -> Option<String>) -> Result<()> {
    // Gate: the operators and functions that queries have gained.
    if is_active(Format::V7) {
        return Ok(());
    }
    newest().map_or(Ok(()), |what| Err(pending(&what, 7)))
}
