//! The query language: how it is written, and what it matches.

use super::api::BAD_PATH;
use sdk::Result;
use serde_json::{Map, Value};
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::{self, Expr, Mixing, Operator, Parsed, Side, sign, stop, word};
use winnow::ascii::multispace0;
use winnow::combinator::{opt, preceded, separated};
use winnow::prelude::*;
use winnow::token::{one_of, take_while};

pub type Query = Expr<Comparison>;

#[derive(Clone, Debug, PartialEq)]
pub struct Comparison {
    pub field: String,
    pub test: Test,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Test {
    /// `==` is a list of one.
    In(Vec<Value>),
    Beside(Side, Value),
    Contains(Value),
    StartsWith(String),
    Exists,
}

/// A record as queries see it.
pub struct Document {
    pub id: Value,
    pub data: Map<String, Value>,
}

impl Document {
    /// `id` is the record's own, whatever its data says.
    pub fn get(&self, field: &str) -> Option<&Value> {
        if field == "id" {
            return Some(&self.id);
        }
        let mut names = field.split('.');
        let first = self.data.get(names.next()?)?;
        names.try_fold(first, |value, name| value.get(name))
    }

    /// As callers see it: these fields, or all, and its id.
    pub fn shown(self, fields: &[String]) -> Value {
        let mut some = Value::Object(Map::new());
        for (field, value) in fields.iter().filter_map(|field| Some((field, self.get(field)?))) {
            // It was found, so all on the way to it are objects.
            *field.split('.').fold(&mut some, |place, name| &mut place[name]) = value.clone();
        }
        let mut shown = if fields.is_empty() { Value::Object(self.data) } else { some };
        let name = if shown.get("id").is_some_and(|own| *own != self.id) { "_id" } else { "id" };
        shown[name] = self.id;
        shown
    }
}

/// What a request asks for: `id` wins over `query`.
pub fn parse(id: &str, query: &str) -> Result<Query> {
    match (id, query.trim()) {
        ("", "") => Ok(Expr::All(vec![])),
        ("", _) => syntax::parse(query, Mixing::AndFirst, comparison),
        _ => Ok(Expr::Is(Comparison { field: "id".into(), test: Test::In(vec![id.into()]) })),
    }
}

/// Refuses what is no field.
pub fn check_field(text: &str) -> Result<()> {
    let refusal =
        |_| BAD_PATH.because(format!("field {text} is invalid: names of letters, digits and _, joined by dots"));
    path.parse(text).map_err(refusal)
}

/// Without those that others show anyway: each would be copied again, of every record.
pub fn outermost(fields: Vec<String>) -> Vec<String> {
    let mut kept: Vec<String> = vec![];
    for field in &fields {
        let holds_it = |outer: &String| field.strip_prefix(outer.as_str()).is_some_and(|rest| rest.starts_with('.'));
        if !kept.contains(field) && !fields.iter().any(holds_it) {
            kept.push(field.clone());
        }
    }
    kept
}

fn path(input: &mut &str) -> Parsed<()> {
    let name = (one_of(('a'..='z', 'A'..='Z', '_')), take_while(0.., ('a'..='z', 'A'..='Z', '0'..='9', '_')));
    separated(1.., name, '.').parse_next(input)
}

fn field(input: &mut &str) -> Parsed<String> {
    let found = preceded(multispace0, opt(path.take())).parse_next(input)?;
    found.map_or_else(|| stop("expected a field"), |found| Ok(found.into()))
}

fn comparison(input: &mut &str) -> Parsed<Query> {
    let name = field(input)?;
    if name.eq_ignore_ascii_case("exists") && sign(input, '(')? {
        let exists = Comparison { field: field(input)?, test: Test::Exists };
        return if sign(input, ')')? { Ok(Expr::Is(exists)) } else { stop("expected ')'") };
    }
    let is = |test| Expr::Is(Comparison { field: name, test });
    if word(input, "in")? {
        return Ok(is(Test::In(list(input)?)));
    }
    if word(input, "contains")? {
        return Ok(is(Test::Contains(syntax::value(input, string)?)));
    }
    if word(input, "startswith")? {
        return string(input)?.map_or_else(|| stop("expected a string"), |text| Ok(is(Test::StartsWith(text))));
    }
    Ok(match syntax::compared(input, string)? {
        (Operator::Equal, value) => is(Test::In(vec![value])),
        (Operator::Unequal, value) => Expr::Not(Box::new(is(Test::In(vec![value])))),
        (Operator::Beside(side), value) => is(Test::Beside(side, value)),
    })
}

fn list(input: &mut &str) -> Parsed<Vec<Value>> {
    if !sign(input, '[')? {
        return stop("expected '['");
    }
    let mut values = vec![];
    while !sign(input, ']')? {
        if !values.is_empty() && !sign(input, ',')? {
            return stop("expected ',' or ']'");
        }
        values.push(syntax::value(input, string)?);
    }
    Ok(values)
}

fn string(input: &mut &str) -> Parsed<Option<String>> {
    match preceded(multispace0, opt(one_of(['\'', '"', '`']))).parse_next(input)? {
        // The original's own tests have `""` for `"` in single quotes too.
        Some('\'') => syntax::quoted(input, '\'', &['\'', '"']).map(Some),
        Some(quote) => syntax::quoted(input, quote, &[quote]).map(Some),
        None => Ok(None),
    }
}

/// How many of its comparisons may go through all of a record.
pub fn searches(query: &Query) -> usize {
    match query {
        Expr::All(parts) | Expr::Any(parts) => parts.iter().map(searches).sum(),
        Expr::Not(inner) => searches(inner),
        Expr::Is(comparison) => usize::from(matches!(comparison.test, Test::Contains(_))),
    }
}

/// SQL's three values: `None` is "unknown", which does not match, and stays unknown under `not`.
pub fn holds(query: &Query, document: &Document) -> Option<bool> {
    match query {
        Expr::All(parts) => any(parts.iter().map(|part| holds(part, document).map(|yes| !yes))).map(|yes| !yes),
        Expr::Any(parts) => any(parts.iter().map(|part| holds(part, document))),
        Expr::Not(inner) => holds(inner, document).map(|yes| !yes),
        Expr::Is(Comparison { field, test }) => passes(test, document.get(field).unwrap_or(&Value::Null)),
    }
}

fn any(answers: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let mut otherwise = Some(false);
    for answer in answers {
        match answer {
            Some(true) => return answer,
            Some(false) => {}
            None => otherwise = None,
        }
    }
    otherwise
}

fn passes(test: &Test, held: &Value) -> Option<bool> {
    match (test, held) {
        (Test::Exists, _) => Some(!held.is_null()),
        (Test::In(values), _) => any(values.iter().map(|value| equals(held, value))),
        (Test::Beside(side, Value::String(value)), Value::String(held)) => Some(is_on(*side, held.cmp(value))),
        (Test::Beside(side, Value::Number(value)), Value::Number(held)) => {
            Some(is_on(*side, SortKey::number(held).cmp(&SortKey::number(value))))
        }
        (Test::Contains(Value::String(part)), Value::String(held)) => Some(held.contains(part)),
        (Test::Contains(value), Value::Array(items)) => {
            Some(items.iter().any(|item| equals(item, value) == Some(true)))
        }
        (Test::StartsWith(start), Value::String(held)) => Some(held.starts_with(start)),
        _ => None,
    }
}

fn equals(held: &Value, value: &Value) -> Option<bool> {
    match (held, value) {
        (Value::String(_), Value::String(_)) | (Value::Bool(_), Value::Bool(_)) => Some(held == value),
        (Value::Number(held), Value::Number(value)) => {
            Some(held.as_f64() == value.as_f64() && SortKey::number(held) == SortKey::number(value))
        }
        (Value::Number(held), Value::String(text)) => Some(held.to_string() == *text),
        (Value::Bool(held), Value::String(text)) => Some(text.parse() == Ok(*held)),
        _ => None,
    }
}

fn is_on(side: Side, order: std::cmp::Ordering) -> bool {
    match side {
        Side::Below => order.is_lt(),
        Side::AtMost => order.is_le(),
        Side::AtLeast => order.is_ge(),
        Side::Above => order.is_gt(),
    }
}
