//! The grammar that the query languages of `db` and `search` share: `and`, `or`, `not`, `any(…)`, parentheses,
//! operators, values and parameters. Errors give the position.
//!
//! A parameter is written `$name` and stands for one value of the request's `params`. Its value is never parsed, so it
//! cannot change the structure of the query.

use crate::BAD_QUERY;
use serde_json::{Map, Number, Value};
use winnow::ascii::{Caseless, digit0, digit1, hex_digit1, multispace0};
use winnow::combinator::{alt, not, opt, preceded, repeat, terminated};
use winnow::error::{ContextError, ErrMode};
use winnow::prelude::*;
use winnow::token::{none_of, one_of, take_while};
use wire::exact;

const COMPARISONS_MAX: usize = 64;
const DEPTH_MAX: usize = 32;

/// The name of the parameter `$user.email`. No other parameter name may contain a dot.
pub const USER_EMAIL: &str = "user.email";

/// A parse error with its message.
pub type Stop = ErrMode<ContextError<String>>;
pub type Parsed<T> = Result<T, Stop>;

/// The values of a query's parameters, by name without the `$`.
pub type Params = Map<String, Value>;
/// Parses one comparison of a language.
pub type ParseComparison<T> = fn(&mut &str, &Params) -> Parsed<Expr<T>>;
/// Parses the first argument of `any(…)`, which is the path of an array.
pub type ParsePath = fn(&mut &str) -> Parsed<String>;

/// A query, as a tree over one language's comparisons.
#[derive(Clone, Debug, PartialEq)]
pub enum Expr<T> {
    All(Vec<Expr<T>>),
    Any(Vec<Expr<T>>),
    Not(Box<Expr<T>>),
    Is(T),
    /// `any(path, condition)`: one item of the array at the path satisfies the whole condition.
    AnyItem(String, Box<Expr<T>>),
}

impl<T> Expr<T> {
    /// Returns whether `test` holds for this expression or for any part of it.
    pub fn contains(&self, test: &impl Fn(&Expr<T>) -> bool) -> bool {
        test(self)
            || match self {
                Expr::All(parts) | Expr::Any(parts) => parts.iter().any(|part| part.contains(test)),
                Expr::Not(inner) | Expr::AnyItem(_, inner) => inner.contains(test),
                Expr::Is(_) => false,
            }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operator {
    Equal,
    Unequal,
    Beside(Side),
}

/// An ordering operator: `<`, `<=`, `>` or `>=`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Below,
    AtMost,
    AtLeast,
    Above,
}

/// How a language treats `a and b or c`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mixing {
    AndFirst,
    Refused,
}

/// Reads a whole query. Positions in errors count characters from 1.
pub fn parse<T>(query: &str, params: &Params, mixing: Mixing, comparison: ParseComparison<T>) -> sdk::Result<Expr<T>> {
    parse_with_any(query, params, mixing, comparison, None)
}

/// Like [`parse`], for a language that has `any(…)`. `array` reads the path of the array.
pub fn parse_with_any<T>(
    query: &str,
    params: &Params,
    mixing: Mixing,
    comparison: ParseComparison<T>,
    array: Option<ParsePath>,
) -> sdk::Result<Expr<T>> {
    wire::parses::count();
    let mut grammar = Grammar { params, mixing, comparison, array, comparisons: 0 };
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

/// Reads a condition that is an argument of one of a language's own functions.
pub fn parse_argument<T>(
    input: &mut &str,
    params: &Params,
    comparison: ParseComparison<T>,
    array: ParsePath,
) -> Parsed<Expr<T>> {
    // The depth of the enclosing query is not known, so only a few more levels are allowed.
    let mut grammar = Grammar { params, mixing: Mixing::AndFirst, comparison, array: Some(array), comparisons: 0 };
    grammar.expr(input, DEPTH_MAX / 2)
}

struct Grammar<'a, T> {
    params: &'a Params,
    mixing: Mixing,
    comparison: ParseComparison<T>,
    array: Option<ParsePath>,
    comparisons: usize,
}

impl<T> Grammar<'_, T> {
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
        // Before an operator, `not` is a field name and not the keyword.
        if word(input, "not")? && operator(input)?.is_none() {
            return Ok(Expr::Not(Box::new(self.term(input, depth + 1)?)));
        }
        *input = at;
        self.comparisons += 1;
        if self.comparisons > COMPARISONS_MAX {
            return stop(format!("more than {COMPARISONS_MAX} comparisons"));
        }
        // Without a following parenthesis, `any` is a field name and not the keyword.
        if word(input, "any")? && sign(input, '(')? {
            return self.any_item(input, depth);
        }
        *input = at;
        (self.comparison)(input, self.params)
    }

    /// Parses what follows `any(`.
    fn any_item(&mut self, input: &mut &str, depth: usize) -> Parsed<Expr<T>> {
        let Some(array) = self.array else { return stop("any() can only be used in a rule") };
        multispace0.parse_next(input)?;
        let path = array(input)?;
        if !sign(input, ',')? {
            return stop("expected ',' and a condition, as in any(members, role == 'owner')");
        }
        let condition = Box::new(self.expr(input, depth + 1)?);
        if sign(input, ')')? { Ok(Expr::AnyItem(path, condition)) } else { stop("expected ')'") }
    }
}

fn joined<T>(mut parts: Vec<Expr<T>>, join: fn(Vec<Expr<T>>) -> Expr<T>) -> Expr<T> {
    if parts.len() == 1 { parts.remove(0) } else { join(parts) }
}

/// Fails the parse at the current position.
pub fn stop<T>(why: impl Into<String>) -> Parsed<T> {
    let mut error = ContextError::new();
    error.push(why.into());
    Err(ErrMode::Cut(error))
}

/// Skips white space, and consumes `sign` if it comes next.
pub fn sign(input: &mut &str, sign: char) -> Parsed<bool> {
    preceded(multispace0, opt(sign)).map(|found| found.is_some()).parse_next(input)
}

/// Skips white space, and consumes the whole `word`, in any case, if it comes next.
pub fn word(input: &mut &str, word: &'static str) -> Parsed<bool> {
    preceded(multispace0, opt((Caseless(word), edge))).map(|found| found.is_some()).parse_next(input)
}

fn edge(input: &mut &str) -> Parsed<()> {
    not(one_of(|c: char| c.is_alphanumeric() || "_.-".contains(c))).parse_next(input)
}

/// Skips white space, and consumes an operator if one comes next.
pub fn operator(input: &mut &str) -> Parsed<Option<Operator>> {
    let side =
        alt(("<=".value(Side::AtMost), ">=".value(Side::AtLeast), "<".value(Side::Below), ">".value(Side::Above)));
    let any = alt(("==".value(Operator::Equal), "!=".value(Operator::Unequal), side.map(Operator::Beside)));
    preceded(multispace0, opt(any)).parse_next(input)
}

/// A language's parser for a string literal. It returns `None` if no string comes next.
pub type Strings = fn(&mut &str) -> Parsed<Option<String>>;

/// Parses an operator and the value after it. The flag says whether the value came from a parameter.
pub fn compared(input: &mut &str, params: &Params, string: Strings) -> Parsed<(Operator, Value, bool)> {
    multispace0.parse_next(input)?;
    let at = *input;
    let (Some(operator), written) = operator.with_taken().parse_next(input)? else {
        return stop("expected an operator: ==, !=, <, <=, > or >=");
    };
    let is_bound = input.trim_start().starts_with('$');
    let value = value(input, params, string)?;
    if matches!(operator, Operator::Beside(_)) && (value.is_boolean() || value.is_null()) {
        *input = at;
        let kind = if value.is_null() { "null" } else { "booleans" };
        return stop(format!("operator '{written}' can't be used with {kind}"));
    }
    Ok((operator, value, is_bound))
}

/// Parses a string, a number, `true`, `false`, `null`, or a parameter that holds one of these.
pub fn value(input: &mut &str, params: &Params, string: Strings) -> Parsed<Value> {
    for (name, value) in [("true", true.into()), ("false", false.into()), ("null", Value::Null)] {
        if word(input, name)? {
            return Ok(value);
        }
    }
    if let Some(value) = parameter(input, params, is_scalar, "a string, a number, true, false or null")? {
        return Ok(value.clone());
    }
    if let Some(text) = string(input)? {
        return Ok(text.into());
    }
    match opt(terminated(number, edge)).parse_next(input)? {
        Some(number) => Ok(number),
        None => stop("expected a value: a string in quotes, a number, true or false"),
    }
}

/// Whether `value` is neither an array nor an object. A big integer counts as a number.
pub fn is_scalar(value: &Value) -> bool {
    !(value.is_array() || value.is_object()) || exact::digits(value).is_some()
}

/// Parses `$name` if it comes next, and returns its value. The value must pass `fits`, which `wanted` describes.
pub fn parameter<'p>(
    input: &mut &str,
    params: &'p Params,
    fits: fn(&Value) -> bool,
    wanted: &str,
) -> Parsed<Option<&'p Value>> {
    multispace0.parse_next(input)?;
    let at = *input;
    let name = preceded('$', alt((USER_EMAIL, take_while(1.., |c: char| c.is_alphanumeric() || c == '_'))));
    let Some(name) = opt(name).parse_next(input)? else { return Ok(None) };
    let why = match params.get(name) {
        Some(value) if fits(value) => return Ok(Some(value)),
        Some(_) => format!("expected params.{name} to be {wanted}"),
        None => format!("expected a value for ${name} in params"),
    };
    *input = at;
    stop(why)
}

/// Parses a field name in backticks or double quotes, if one comes next. A doubled quote stands for the quote itself.
pub fn quoted_name(input: &mut &str) -> Parsed<Option<String>> {
    let Some(quote) = opt(one_of(['`', '"'])).parse_next(input)? else { return Ok(None) };
    let name: String = repeat(0.., alt(((quote, quote).value(quote), none_of(quote)))).parse_next(input)?;
    if sign(input, quote)? { Ok(Some(name)) } else { stop(format!("expected the closing {quote}")) }
}

/// Parses the rest of a string after its opening `quote`. A backslash escapes the quote or another backslash. A
/// character in `doubled` can also be escaped by writing it twice.
pub fn quoted(input: &mut &str, quote: char, doubled: &[char]) -> Parsed<String> {
    let escaped = preceded('\\', one_of([quote, '\\']));
    let twice = (one_of(doubled), one_of(doubled)).verify_map(|(first, second)| (first == second).then_some(first));
    let text: String = repeat(0.., alt((escaped, twice, none_of(quote)))).parse_next(input)?;
    if sign(input, quote)? { Ok(text) } else { stop(format!("expected the closing {quote}")) }
}

fn number(input: &mut &str) -> Parsed<Value> {
    let signed = || opt(one_of(['+', '-']));
    let hex = (signed(), Caseless("0x"), hex_digit1).verify_map(|(sign, _, digits)| {
        let whole = i128::from_str_radix(digits, 16).ok()?;
        Number::from_i128(if sign == Some('-') { -whole } else { whole }).map(Value::Number)
    });
    let digits = alt(((digit1, opt(('.', digit0))).void(), ('.', digit1).void()));
    let written = (signed(), digits, opt((one_of(['e', 'E']), signed(), digit1))).take();
    alt((hex, written.verify_map(decimal))).parse_next(input)
}

fn decimal(text: &str) -> Option<Value> {
    let small = || text.parse().ok().and_then(Number::from_i128).or_else(|| Number::from_f64(text.parse().ok()?));
    exact::integer(text.strip_prefix('+').unwrap_or(text)).or_else(|| small().map(Value::Number))
}

/// Returns the number or boolean that a string represents, so that `'42'` also finds 42.
pub fn spelled(text: &str) -> Option<Value> {
    text.parse().ok().map(Value::Bool).or_else(|| decimal(text))
}
