//! What the query languages of `db` and `search` share: `and`, `or`, `not`, parentheses, operators, numbers, and errors that
//! say where.

use crate::BAD_QUERY;
use serde_json::{Number, Value};
use winnow::ascii::{Caseless, digit0, digit1, hex_digit1, multispace0};
use winnow::combinator::{alt, not, opt, preceded, repeat, terminated};
use winnow::error::{ContextError, ErrMode};
use winnow::prelude::*;
use winnow::token::{none_of, one_of};

const COMPARISONS_MAX: usize = 64;
const DEPTH_MAX: usize = 32;

/// Why a parser stopped, in words.
pub type Stop = ErrMode<ContextError<String>>;
pub type Parsed<T> = Result<T, Stop>;

/// A query, as a tree over one language's comparisons.
#[derive(Clone, Debug, PartialEq)]
pub enum Expr<T> {
    All(Vec<Expr<T>>),
    Any(Vec<Expr<T>>),
    Not(Box<Expr<T>>),
    Is(T),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operator {
    Equal,
    Unequal,
    Beside(Side),
}

/// `<`, `<=`, `>=`, `>`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Below,
    AtMost,
    AtLeast,
    Above,
}

/// What `a and b or c` is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mixing {
    AndFirst,
    Refused,
}

/// Reads a whole query. Positions in errors count characters from 1.
pub fn parse<T>(query: &str, mixing: Mixing, comparison: fn(&mut &str) -> Parsed<Expr<T>>) -> sdk::Result<Expr<T>> {
    let mut grammar = Grammar { mixing, comparison, comparisons: 0 };
    let mut whole = |input: &mut &str| {
        let expr = grammar.expr(input, 0)?;
        if input.is_empty() { Ok(expr) } else { stop("expected 'and', 'or' or the end") }
    };
    whole.parse(query).map_err(|error| {
        let position = query[..error.offset()].chars().count() + 1;
        let why = error.inner().context().next().map_or("not understood", String::as_str);
        BAD_QUERY.because(format!("query: position {position}: {why}"))
    })
}

struct Grammar<T> {
    mixing: Mixing,
    comparison: fn(&mut &str) -> Parsed<Expr<T>>,
    comparisons: usize,
}

impl<T> Grammar<T> {
    fn expr(&mut self, input: &mut &str, depth: usize) -> Parsed<Expr<T>> {
        let (mut any, mut all) = (vec![], vec![self.term(input, depth)?]);
        loop {
            multispace0.parse_next(input)?;
            let at = *input;
            let is_mixed = if word(input, "and")? {
                !any.is_empty()
            } else if word(input, "or")? {
                let had_and = all.len() > 1;
                any.push(joined(std::mem::take(&mut all), Expr::All));
                had_and
            } else {
                any.push(joined(all, Expr::All));
                return Ok(joined(any, Expr::Any));
            };
            if is_mixed && self.mixing == Mixing::Refused {
                *input = at;
                return stop("AND and OR cannot be mixed without parentheses");
            }
            all.push(self.term(input, depth)?);
        }
    }

    fn term(&mut self, input: &mut &str, depth: usize) -> Parsed<Expr<T>> {
        if depth > DEPTH_MAX {
            return stop(format!("nested deeper than {DEPTH_MAX}"));
        }
        if sign(input, '(')? {
            let inner = self.expr(input, depth + 1)?;
            return if sign(input, ')')? { Ok(inner) } else { stop("expected ')'") };
        }
        let at = *input;
        // In front of an operator it is a field of that name.
        if word(input, "not")? && operator(input)?.is_none() {
            return Ok(Expr::Not(Box::new(self.term(input, depth + 1)?)));
        }
        *input = at;
        self.comparisons += 1;
        if self.comparisons > COMPARISONS_MAX {
            return stop(format!("more than {COMPARISONS_MAX} comparisons"));
        }
        (self.comparison)(input)
    }
}

fn joined<T>(mut parts: Vec<Expr<T>>, join: fn(Vec<Expr<T>>) -> Expr<T>) -> Expr<T> {
    if parts.len() == 1 { parts.remove(0) } else { join(parts) }
}

/// Ends the parse where the input stands.
pub fn stop<T>(why: impl Into<String>) -> Parsed<T> {
    let mut error = ContextError::new();
    error.push(why.into());
    Err(ErrMode::Cut(error))
}

/// Takes blanks, and this sign if it comes next.
pub fn sign(input: &mut &str, sign: char) -> Parsed<bool> {
    preceded(multispace0, opt(sign)).map(|found| found.is_some()).parse_next(input)
}

/// Takes blanks, and this whole word, in any case, if it comes next.
pub fn word(input: &mut &str, word: &'static str) -> Parsed<bool> {
    preceded(multispace0, opt((Caseless(word), edge))).map(|found| found.is_some()).parse_next(input)
}

fn edge(input: &mut &str) -> Parsed<()> {
    not(one_of(|c: char| c.is_alphanumeric() || "_.-".contains(c))).parse_next(input)
}

/// Takes blanks, and an operator if one comes next.
fn operator(input: &mut &str) -> Parsed<Option<Operator>> {
    let side =
        alt(("<=".value(Side::AtMost), ">=".value(Side::AtLeast), "<".value(Side::Below), ">".value(Side::Above)));
    let any = alt(("==".value(Operator::Equal), "!=".value(Operator::Unequal), side.map(Operator::Beside)));
    preceded(multispace0, opt(any)).parse_next(input)
}

/// A language's way to read a string, if one comes next.
pub type Strings = fn(&mut &str) -> Parsed<Option<String>>;

/// An operator and the value behind it.
pub fn compared(input: &mut &str, string: Strings) -> Parsed<(Operator, Value)> {
    multispace0.parse_next(input)?;
    let at = *input;
    let (Some(operator), written) = operator.with_taken().parse_next(input)? else {
        return stop("expected an operator: ==, !=, <, <=, > or >=");
    };
    let value = value(input, string)?;
    if value.is_boolean() && matches!(operator, Operator::Beside(_)) {
        *input = at;
        return stop(format!("operator '{written}' can't be used with booleans"));
    }
    Ok((operator, value))
}

/// A string, a number, `true` or `false`.
pub fn value(input: &mut &str, string: Strings) -> Parsed<Value> {
    for (name, value) in [("true", true), ("false", false)] {
        if word(input, name)? {
            return Ok(value.into());
        }
    }
    if let Some(text) = string(input)? {
        return Ok(text.into());
    }
    match opt(terminated(number, edge)).parse_next(input)? {
        Some(number) => Ok(number.into()),
        None => stop("expected a value: a string in quotes, a number, true or false"),
    }
}

/// A string behind its opening `quote`. A backslash escapes that sign and itself; two of a sign in `doubled` are one.
pub fn quoted(input: &mut &str, quote: char, doubled: &[char]) -> Parsed<String> {
    let escaped = preceded('\\', one_of([quote, '\\']));
    let twice = (one_of(doubled), one_of(doubled)).verify_map(|(first, second)| (first == second).then_some(first));
    let text: String = repeat(0.., alt((escaped, twice, none_of(quote)))).parse_next(input)?;
    if sign(input, quote)? { Ok(text) } else { stop(format!("expected the closing {quote}")) }
}

fn number(input: &mut &str) -> Parsed<Number> {
    let signed = || opt(one_of(['+', '-']));
    let hex = (signed(), Caseless("0x"), hex_digit1).verify_map(|(sign, _, digits)| {
        let whole = i128::from_str_radix(digits, 16).ok()?;
        Number::from_i128(if sign == Some('-') { -whole } else { whole })
    });
    let digits = alt(((digit1, opt(('.', digit0))).void(), ('.', digit1).void()));
    let written = (signed(), digits, opt((one_of(['e', 'E']), signed(), digit1))).take();
    alt((hex, written.verify_map(decimal))).parse_next(input)
}

fn decimal(text: &str) -> Option<Number> {
    text.parse().ok().and_then(Number::from_i128).or_else(|| Number::from_f64(text.parse().ok()?))
}

/// The number or boolean that a string spells: `'42'` finds 42.
pub fn spelled(text: &str) -> Option<Value> {
    text.parse().ok().map(Value::Bool).or_else(|| decimal(text).map(Value::Number))
}
