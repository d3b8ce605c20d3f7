//! The query language of `db`: its parser, and the evaluation of a query against one record.
//!
//! Evaluation uses SQL's three truth values. A comparison with a field that is missing, null or of another type is
//! unknown. `field == null` is the exception: it means `not exists(field)`. If a field names several values, because
//! its path passes through an array, a comparison holds if it holds for any of them.
//!
//! `any(path, condition)` tests the items of an array one at a time, and the fields of the condition are those of the
//! item. It is false for an empty array. A value that is not an array, and an item that is not an object, are unknown.

pub mod asked;
pub mod budget;
pub mod cache;
pub mod dependencies;
pub mod distance;
pub mod find;
pub mod fingerprint;
pub mod groups;
pub mod hybrid;
pub mod list;
pub mod lookup;
pub mod merge;
mod narrow;
pub mod nearest;
pub mod optional;
pub mod order;
pub mod page;
pub mod parameters;
pub mod plan;
mod ranges;
pub mod related;
pub mod relations;
pub(crate) mod released_text;
pub mod rule;
pub mod standalone;
pub mod step;
pub mod terms;
pub mod unparsed;
mod values;
pub mod walk;
pub mod written;

use super::record::comparison::{any, is_on, string};
use super::record::document::{Document, Object};
use super::record::field::{self, Function};
use list::List;
use related::Related;
use rule::Keys;
use sdk::Result;
use serde_json::Value;
use service_support_query::sort_key::{SortKey, compare_numbers};
use service_support_query::syntax::{self, Expr, Mixing, Operator, Params, Parsed, Side, is_scalar, sign, stop, word};
use std::sync::Arc;
use terms::Term;
use wire::exact;

/// The maximum number of values in a list that is passed as a parameter.
pub const LIST_MAX: usize = 2000;

/// The value of `$user` for a caller who is not signed in. [`simplify`] removes every comparison with it.
pub const NOBODY: &str = "\0nobody";

pub type Query = Expr<Comparison>;

/// The query that matches every record.
pub const ALWAYS: Query = Expr::All(Vec::new());
/// The query that matches no record.
pub const NEVER: Query = Expr::Any(Vec::new());

#[derive(Clone, Debug, PartialEq)]
pub struct Comparison {
    /// The field in canonical form.
    pub field: String,
    pub test: Test,
    /// Whether the comparison follows the stricter semantics of a database's [rules](rule).
    pub is_strict: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Test {
    /// The field equals one of these values. `==` is stored as a list of one value.
    In(List),
    Beside(Side, Value),
    Contains(Value),
    StartsWith(String),
    Exists,
    /// The field is among the values of the lookup with this name. If a value is given, it is tested instead of the
    /// field. The result is unknown until the lookup is [bound](rule::bind) to its values.
    Lookup(String, Option<Value>),
    /// The field is among the values of a lookup.
    Among(Keys),
    /// Two [terms] are compared. The result is unknown until they are resolved.
    Terms(Box<[Term; 2]>, Operator),
    /// A test that only [`relations::Relations`] can evaluate. Elsewhere its result is unknown.
    Related(Arc<Related>),
}

/// Parses a query of a standalone table. An empty one matches every record.
pub fn parse(query: &str, params: &Params) -> Result<Query> {
    if query.trim().is_empty() {
        return Ok(ALWAYS);
    }
    syntax::parse_with_any(query, params, Mixing::AndFirst, comparison, Some(field::parse_path))
}

fn has_id(id: &str) -> Query {
    is("id", Test::In(vec![Value::from(id)].into()))
}

fn with_user(params: &Params, user: &str) -> Params {
    let mut params = params.clone();
    params.insert("user".into(), if user.is_empty() { NOBODY } else { user }.into());
    params
}

fn user_comparison(input: &mut &str, params: &Params) -> Parsed<Query> {
    for (name, constant) in [("true", ALWAYS), ("false", NEVER)] {
        if word(input, name)? {
            return Ok(constant);
        }
    }
    if !word(input, "$user")? {
        return comparison(input, params);
    }
    Ok(about_user(&tested("id", input, params)?, &params["user"]))
}

/// Evaluates a comparison that has the user's id or email address in place of a field. It was parsed as a test of the
/// field `id`, so it is evaluated against a dummy record with that id.
fn about_user(test: &Query, value: &Value) -> Query {
    let is_known = value != NOBODY && !depends_on_nobody(test);
    match holds(test, &Document { id: value.clone(), data: Params::new() }).filter(|_| is_known) {
        Some(true) => ALWAYS,
        Some(false) => NEVER,
        None => unknown(),
    }
}

/// A condition that is unknown for every record, once it is simplified.
fn unknown() -> Query {
    is("id", Test::In(vec![Value::from(NOBODY)].into()))
}

fn depends_on_nobody(query: &Query) -> bool {
    query.contains(&|part| matches!(part, Expr::Is(is) if names_nobody(&is.test)))
}

/// Returns a query that matches the same records. The result is either [`ALWAYS`] or [`NEVER`] itself, or contains
/// these constants only inside `any(…)`.
pub fn simplify(query: Query) -> Query {
    simplified(query, false)
}

/// A comparison with [`NOBODY`] is unknown and must not cause a match. It is therefore replaced by false, or by true
/// under a negation.
fn simplified(query: Query, is_negated: bool) -> Query {
    let joined = |parts: Vec<Query>, join: fn(Vec<Query>) -> Query, decisive: Query| {
        let parts = parts.into_iter().map(|part| simplified(part, is_negated));
        let parts: Vec<_> = parts.filter(|part| *part != join(vec![])).collect();
        if parts.contains(&decisive) { decisive } else { join(parts) }
    };
    match query {
        Expr::All(parts) => joined(parts, Expr::All, NEVER),
        Expr::Any(parts) => joined(parts, Expr::Any, ALWAYS),
        Expr::Not(inner) => match simplified(*inner, !is_negated) {
            inner if inner == ALWAYS => NEVER,
            inner if inner == NEVER => ALWAYS,
            inner => Expr::Not(Box::new(inner)),
        },
        Expr::Is(comparison) if !names_nobody(&comparison.test) => Expr::Is(comparison),
        Expr::Is(_) if is_negated => ALWAYS,
        Expr::Is(_) => NEVER,
        Expr::AnyItem(path, inner) if !is_negated => match simplified(*inner, false) {
            inner if inner == NEVER => NEVER,
            inner => Expr::AnyItem(path, Box::new(inner)),
        },
        // Otherwise `not any(banned, id == $user)` would admit a caller who is not signed in while the list is empty.
        Expr::AnyItem(_, inner) if depends_on_nobody(&inner) => ALWAYS,
        any_item @ Expr::AnyItem(..) => any_item,
    }
}

fn names_nobody(test: &Test) -> bool {
    match test {
        Test::In(values) => values.iter().any(|value| value == NOBODY),
        Test::Beside(_, value) | Test::Contains(value) => value == NOBODY,
        Test::StartsWith(start) => start == NOBODY,
        Test::Terms(terms, _) => terms.iter().any(|term| matches!(term, Term::Count(_, of) if depends_on_nobody(of))),
        Test::Exists | Test::Lookup(..) | Test::Among(_) | Test::Related(_) => false,
    }
}

fn is(field: &str, test: Test) -> Query {
    Expr::Is(Comparison { field: field.into(), test, is_strict: false })
}

fn comparison(input: &mut &str, params: &Params) -> Parsed<Query> {
    let start = *input;
    optional::refuse_test(start)?;
    let name = field::parse(input)?;
    // This is what remains of an optional filter that is left out.
    if name == "true" && input.trim_start().starts_with(')') {
        return Ok(ALWAYS);
    }
    if name.eq_ignore_ascii_case("exists") && sign(input, '(')? {
        let exists = is(&field::parse(input)?, Test::Exists);
        return if sign(input, ')')? { Ok(exists) } else { stop("expected ')'") };
    }
    field::refuse_call(start, &name, input)?;
    tested(&name, input, params)
}

/// Parses what follows the field `name` in a comparison.
fn tested(name: &str, input: &mut &str, params: &Params) -> Parsed<Query> {
    if word(input, "in")? {
        return among(name, list(input, params)?);
    }
    if not_in(input)? {
        return Ok(Expr::Not(Box::new(among(name, list(input, params)?)?)));
    }
    if word(input, "is")? {
        return same_or_null(name, input, params);
    }
    // Instants and numbers have no substrings, so only an operator may follow them.
    if matches!(field::function(name), None | Some(Function::Lower | Function::Unaccent)) {
        if word(input, "contains")? {
            return Ok(is(name, Test::Contains(operand(name, syntax::value(input, params, string)?)?)));
        }
        if word(input, "startswith")? {
            let start = match syntax::parameter(input, params, Value::is_string, "a string")? {
                Some(bound) => bound.as_str().map(String::from),
                None => string(input)?,
            };
            let start = start.and_then(|start| Some(field::convert(name, &start.into())?.as_str()?.to_string()));
            return start.map_or_else(|| stop("expected a string"), |start| Ok(is(name, Test::StartsWith(start))));
        }
    }
    Ok(match syntax::compared(input, params, string)? {
        (Operator::Equal, value, _) => among(name, vec![value])?,
        (Operator::Unequal, Value::Null, _) => is(name, Test::Exists),
        (Operator::Unequal, value, _) => Expr::Not(Box::new(among(name, vec![value])?)),
        (Operator::Beside(side), value, _) => is(name, Test::Beside(side, operand(name, value)?)),
    })
}

/// Consumes `not in` if it comes next.
fn not_in(input: &mut &str) -> Parsed<bool> {
    let mut rest = *input;
    let is_next = word(&mut rest, "not")? && word(&mut rest, "in")?;
    if is_next {
        *input = rest;
    }
    Ok(is_next)
}

/// Parses what follows `field is`. Unlike `==`, it treats "no value" like any other value, on both sides.
fn same_or_null(field: &str, input: &mut &str, params: &Params) -> Parsed<Query> {
    let is_negated = word(input, "not")?;
    let exists = is(field, Test::Exists);
    let same = match syntax::value(input, params, string)? {
        Value::Null if is_negated => return Ok(exists),
        Value::Null => Expr::Not(Box::new(exists)),
        // The whole comparison must be unknown for a caller who is not signed in.
        value if rule::is_unknown(&value, params) => among(field, vec![value])?,
        value => Expr::All(vec![among(field, vec![value])?, exists]),
    };
    Ok(if is_negated { Expr::Not(Box::new(same)) } else { same })
}

/// The condition that `field` equals one of `values`.
fn among(field: &str, values: Vec<Value>) -> Parsed<Query> {
    let (nulls, others): (Vec<_>, Vec<_>) = values.into_iter().partition(Value::is_null);
    let others: Vec<_> = others.into_iter().map(|value| operand(field, value)).collect::<Parsed<_>>()?;
    let absent = || Expr::Not(Box::new(is(field, Test::Exists)));
    Ok(match (nulls.is_empty(), others.is_empty()) {
        (true, _) => is(field, Test::In(others.into())),
        (false, true) => absent(),
        (false, false) => Expr::Any(vec![is(field, Test::In(others.into())), absent()]),
    })
}

/// Converts a value of the query to the form that the values of `field` have.
fn operand(field: &str, value: Value) -> Parsed<Value> {
    let time = "expected a time such as '2026-01-31T12:00:00Z' or a date such as '2026-01-31' before this position";
    let (converted, expected) = match field::function(field) {
        Some(Function::Length | Function::Integer) => {
            (Function::Integer.apply(&value), "expected a number before this position")
        }
        Some(function) => (function.apply(&value), time),
        None => return Ok(value),
    };
    converted.map_or_else(|| stop(expected), Ok)
}

fn list(input: &mut &str, params: &Params) -> Parsed<Vec<Value>> {
    let fits = |list: &Value| list.as_array().is_some_and(|list| list.len() <= LIST_MAX && list.iter().all(is_scalar));
    let wanted = format!("a list of at most {LIST_MAX} strings, numbers, booleans or nulls");
    if let Some(Value::Array(values)) = syntax::parameter(input, params, fits, &wanted)? {
        return Ok(values.clone());
    }
    if !sign(input, '[')? {
        return stop("expected '['");
    }
    let mut values = vec![];
    while !sign(input, ']')? {
        if !values.is_empty() && !sign(input, ',')? {
            return stop("expected ',' or ']'");
        }
        values.push(syntax::value(input, params, string)?);
    }
    Ok(values)
}

/// Estimates the work of evaluating `query` against a record of `record_bytes`, as a number of bytes read.
pub fn cost(query: &Query, document: &Document, record_bytes: usize) -> usize {
    cost_in(query, document.object(), record_bytes).max(record_bytes)
}

fn cost_in(query: &Query, object: Object, bytes: usize) -> usize {
    match query {
        Expr::All(parts) | Expr::Any(parts) => parts.iter().map(|part| cost_in(part, object, bytes)).sum(),
        Expr::Not(inner) => cost_in(inner, object, bytes),
        Expr::Is(Comparison { field, test, .. }) => {
            let list_length = if let Test::In(values) = test { values.cost() } else { 1 };
            if object.passes_through_array(field) {
                bytes + list_length * object.values(field).len()
            } else if matches!(test, Test::Contains(_)) {
                bytes
            } else {
                list_length
            }
        }
        Expr::AnyItem(path, inner) => {
            let arrays = object.values(path);
            let items: Vec<_> =
                arrays.iter().filter_map(|array| array.as_array()).flatten().filter_map(Object::of_item).collect();
            // The items together are no larger than the object.
            bytes + items.iter().map(|item| cost_in(inner, *item, bytes / items.len())).sum::<usize>()
        }
    }
}

pub fn matches(query: &Query, document: &Document) -> bool {
    holds(query, document) == Some(true)
}

/// Evaluates a query. `None` is "unknown", which does not match, and stays unknown under `not`.
pub fn holds(query: &Query, document: &Document) -> Option<bool> {
    holds_in(query, document.object(), &|_, _, _| None)
}

/// Evaluates a test that needs other records, given the field of its comparison.
type TestRelated<'a> = &'a dyn Fn(&str, &Related, Object) -> Option<bool>;

fn holds_in(query: &Query, object: Object, related: TestRelated) -> Option<bool> {
    let holds_in = |query: &Query, object: Object| holds_in(query, object, related);
    match query {
        Expr::All(parts) => any(parts.iter().map(|part| holds_in(part, object).map(|yes| !yes))).map(|yes| !yes),
        Expr::Any(parts) => any(parts.iter().map(|part| holds_in(part, object))),
        Expr::Not(inner) => holds_in(inner, object).map(|yes| !yes),
        Expr::Is(Comparison { field, test: Test::Related(test), .. }) => related(field, test, object),
        Expr::Is(Comparison { field, test, is_strict }) => match object.only_value(field) {
            Some(value) => passes(test, &value, *is_strict),
            None if *is_strict => None,
            None => match &object.values(field)[..] {
                [] => passes(test, &Value::Null, false),
                values => any(values.iter().map(|value| passes(test, value, false))),
            },
        },
        Expr::AnyItem(path, inner) => {
            let in_array =
                |array: &Value| any(array.as_array()?.iter().map(|item| holds_in(inner, Object::of_item(item)?)));
            match &object.values(path)[..] {
                [] => None,
                arrays => any(arrays.iter().map(|array| in_array(array))),
            }
        }
    }
}

/// Tests whether a value is among a lookup's values. The answer is unknown if the value is not found and the lookup's
/// values include null.
fn is_among(keys: &Keys, value: &Value) -> Option<bool> {
    if value.is_null() || !is_scalar(value) {
        return None;
    }
    let is_found = keys.contains(&SortKey::of(Some(value)));
    (is_found || !keys.first().is_some_and(SortKey::is_nothing)).then_some(is_found)
}

/// Compares two values without converting their types.
fn compare(left: &Value, operator: Operator, right: Value) -> Option<bool> {
    match operator {
        Operator::Beside(side) => passes(&Test::Beside(side, right), left, true),
        _ => {
            passes(&Test::In(vec![right].into()), left, true).map(|is_equal| is_equal == (operator == Operator::Equal))
        }
    }
}

fn passes(test: &Test, held: &Value, is_strict: bool) -> Option<bool> {
    let equals = |held: &Value, value: &Value| match is_strict && held.is_string() != value.is_string() {
        true => None,
        false => equals(held, value),
    };
    match (test, held) {
        (Test::Exists, _) => Some(!held.is_null()),
        (Test::Among(keys), _) => is_among(keys, held),
        (Test::In(values), _) => values.has(held, |value| equals(held, value)),
        (Test::Beside(side, Value::String(value)), Value::String(held)) => Some(is_on(*side, held.cmp(value))),
        (Test::Beside(side, value), _) => compare_numbers(held, value).map(|order| is_on(*side, order)),
        (Test::Contains(Value::Null), Value::Array(items)) => Some(items.iter().any(Value::is_null)),
        (Test::Contains(Value::String(part)), Value::String(held)) if !is_strict => Some(held.contains(part)),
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
        (Value::Number(held), Value::String(text)) => Some(held.to_string() == *text),
        (Value::Bool(held), Value::String(text)) => Some(text.parse() == Ok(*held)),
        (_, Value::String(text)) => exact::digits(held).map(|digits| digits == text),
        _ => compare_numbers(held, value).map(std::cmp::Ordering::is_eq),
    }
}

/// Returns the condition that `field` equals `value` and has the same type. `value` must not be null.
pub fn is_exactly(field: &str, value: Value) -> Query {
    Expr::Is(Comparison { field: field.into(), test: Test::In(vec![value].into()), is_strict: true })
}
