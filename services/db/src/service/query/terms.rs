//! The comparisons that only the tables of a database have: of two fields, with the time, with a distance, and with a
//! count of the records that refer back. They mean nothing until the schema's resolver has turned them into
//! [related](super::related) tests.

use super::distance::{self, Point};
use super::{ALWAYS, Comparison, Query, Test};
use crate::service::query;
use crate::service::record::field;
use sdk::Result;
use serde_json::Value;
use service_support_query::syntax::{
    self, Expr, Mixing, Operator, Params, ParseComparison, Parsed, Side, sign, stop, word,
};
use winnow::ascii::{digit1, multispace0};
use winnow::combinator::{opt, preceded};
use winnow::prelude::*;
use winnow::token::take_while;

/// The parser's parameters hold the number of enclosing `count(…)` under this key, which no query can name.
const COUNTS: &str = " counts";
const COUNTS_MAX: u64 = 3;

/// One side of a comparison, as it was written.
#[derive(Clone, Debug, PartialEq)]
pub enum Term {
    Field(String),
    /// `count(path, condition)`.
    Count(String, Query),
    /// `distance(path, $point)`.
    Distance(String, Point),
    /// `$now`, plus this many seconds.
    Now(i64),
    Value(Value),
}

impl Term {
    /// Returns what a message calls the term.
    pub fn name(&self) -> String {
        match self {
            Term::Field(field) => field.clone(),
            Term::Distance(..) => "distance()".into(),
            _ => "count()".into(),
        }
    }
}

/// If a comparison limits a distance, returns the comparisons of the latitude that follow from it.
pub fn band(left: &Term, operator: Operator, right: &Term) -> Vec<Query> {
    let (Term::Distance(path, point), Operator::Beside(Side::Below | Side::AtMost), Term::Value(limit)) =
        (left, operator, right)
    else {
        return vec![];
    };
    let limits = limit.as_f64().into_iter().flat_map(|metres| point.band(metres));
    limits.map(|(side, lat)| query::is(&format!("{path}.lat"), Test::Beside(side, lat.into()))).collect()
}

/// Parses the query of a request to a database's table. `user` is absent for an ordinary token.
pub fn parse_query(text: &str, params: &Params, user: Option<&str>) -> Result<Query> {
    fn of_token(input: &mut &str, params: &Params) -> Parsed<Query> {
        parse(input, params, of_token)?.map_or_else(|| query::comparison(input, params), Ok)
    }
    fn of_user(input: &mut &str, params: &Params) -> Parsed<Query> {
        parse(input, params, of_user)?.map_or_else(|| query::user_comparison(input, params), Ok)
    }
    let run = |params: &Params, comparison: ParseComparison<Comparison>| {
        syntax::parse_with_any(text, params, Mixing::AndFirst, comparison, Some(field::parse_path))
    };
    match user {
        Some(user) => run(&query::with_user(params, user), of_user),
        None => run(params, of_token),
    }
}

/// Parses such a comparison if one comes next. `inner` parses the comparisons within `count(…)`.
pub fn parse(input: &mut &str, params: &Params, inner: ParseComparison<Comparison>) -> Parsed<Option<Query>> {
    let start = *input;
    let left = computed(input, params, inner)?.or_else(|| field::parse(input).ok().map(Term::Field));
    let terms = match (left, syntax::operator(input)?) {
        (Some(left), Some(operator)) => {
            let right_start = *input;
            let right = computed(input, params, inner)?.or_else(|| bare_field(input));
            if let Some(Term::Field(name)) = &right {
                field::refuse_call(right_start, name, input)?;
            }
            let right = match (&left, right) {
                (Term::Field(_), right) | (_, right @ Some(_)) => right,
                (_, None) => Some(Term::Value(syntax::value(input, params, query::string)?)),
            };
            right.map(|right| Test::Terms(Box::new([left, right]), operator))
        }
        (Some(Term::Count(..) | Term::Distance(..) | Term::Now(_)), None) => {
            return stop("expected an operator: ==, !=, <, <=, > or >=");
        }
        _ => None,
    };
    if terms.is_none() {
        *input = start;
    }
    Ok(terms.map(|test| Expr::Is(Comparison { field: "id".into(), test, is_strict: true })))
}

/// Parses a field that does not start with a quote, because after an operator that would be a string.
fn bare_field(input: &mut &str) -> Option<Term> {
    let mut rest = *input;
    let name = field::parse(&mut rest).ok().filter(|_| !input.trim_start().starts_with(['`', '"']))?;
    if ["true", "false", "null"].iter().any(|value| name.eq_ignore_ascii_case(value)) {
        return None;
    }
    *input = rest;
    Some(Term::Field(name))
}

/// Parses `count(…)`, `distance(…)` or `$now` if it comes next. A request's own parameter `now` takes precedence.
fn computed(input: &mut &str, params: &Params, inner: ParseComparison<Comparison>) -> Parsed<Option<Term>> {
    let start = *input;
    if let Some(rest) = start.trim_start().strip_prefix("$now")
        && !rest.starts_with(|c: char| c.is_alphanumeric() || c == '_')
        && !params.contains_key("now")
    {
        *input = rest;
        return offset(input).map(|seconds| Some(Term::Now(seconds)));
    }
    if let Some((path, point)) = distance::parse(input, params)? {
        return Ok(Some(Term::Distance(path, point)));
    }
    if !(word(input, "count")? && sign(input, '(')?) {
        *input = start;
        return Ok(None);
    }
    *input = input.trim_start();
    let (path, mut condition) = (field::parse_path(input)?, ALWAYS);
    if sign(input, ',')? {
        let depth = params.get(COUNTS).and_then(Value::as_u64).unwrap_or(0);
        if depth >= COUNTS_MAX {
            return stop(format!("count() is nested deeper than {COUNTS_MAX}"));
        }
        let mut params = params.clone();
        params.insert(COUNTS.into(), (depth + 1).into());
        condition = syntax::parse_argument(input, &params, inner, field::parse_path)?;
    }
    if sign(input, ')')? { Ok(Some(Term::Count(path, condition))) } else { stop("expected ')'") }
}

/// Parses what may follow `$now`, such as `- 15m`, and returns it in seconds.
fn offset(input: &mut &str) -> Parsed<i64> {
    let is_earlier = sign(input, '-')?;
    if !is_earlier && !sign(input, '+')? {
        return Ok(0);
    }
    let written: Parsed<Option<(&str, &str)>> =
        preceded(multispace0, opt((digit1, take_while(1.., char::is_alphabetic)))).parse_next(input);
    let seconds = written?.and_then(|(digits, unit)| {
        let (_, seconds) = [("s", 1), ("m", 60), ("h", 3600), ("d", 86_400)].into_iter().find(|it| it.0 == unit)?;
        Some(i64::from(digits.parse::<u32>().ok()?.checked_mul(seconds)?))
    });
    match seconds {
        Some(seconds) => Ok(if is_earlier { -seconds } else { seconds }),
        None => stop("expected a duration of at most 136 years, such as 30s, 15m, 12h or 7d"),
    }
}
