//! The condition of a *partial* index, which has only the records that match it.
//!
//! A condition compares a record's own fields with constants, as a rule does. It is part of the index's
//! [name](super::definition), and stored entries depend on it, so its meaning never changes. Queries never read a
//! partial index: the table also has an ordinary index of the same keys.

use crate::service::record::comparison::{any, is_on, string};
use crate::service::record::document::Object;
use crate::service::record::field::{self, Function};
use sdk::Result;
use serde_json::Value;
use service_support_query::sort_key::compare_numbers;
use service_support_query::syntax::{self, Expr, Mixing, Operator, Params, Parsed, sign, stop, word};

pub struct Condition<'a> {
    text: &'a str,
    tree: Expr<Comparison>,
}

struct Comparison {
    field: String,
    /// How many bytes of the text are left where the field begins and where it ends.
    left: (usize, usize),
    operator: Operator,
    /// The comparison holds if it holds for one of these values. `!=` is the negation of that for `==`.
    values: Vec<Value>,
}

impl<'a> Condition<'a> {
    pub fn parse(text: &'a str) -> Result<Condition<'a>> {
        Ok(Condition { text, tree: syntax::parse(text, &Params::new(), Mixing::AndFirst, comparison)? })
    }

    pub fn matches(&self, document: Object) -> bool {
        holds(&self.tree, document) == Some(true)
    }

    /// Returns the paths of the compared fields.
    pub fn paths(&self) -> Vec<String> {
        comparisons(&self.tree).iter().map(|it| field::path_of(&it.field).into()).collect()
    }

    /// Returns the condition's text with each canonical field replaced. `replace` also gets the compared values.
    pub fn with_fields(&self, mut replace: impl FnMut(&str, &[Value]) -> String) -> String {
        let (mut text, length) = (self.text.to_string(), self.text.len());
        for Comparison { field, left, values, .. } in comparisons(&self.tree).into_iter().rev() {
            text.replace_range(length - left.0..length - left.1, &replace(field, values));
        }
        text
    }
}

/// Returns the comparisons in the order of the text.
fn comparisons(tree: &Expr<Comparison>) -> Vec<&Comparison> {
    match tree {
        Expr::All(parts) | Expr::Any(parts) => parts.iter().flat_map(comparisons).collect(),
        Expr::Not(inner) | Expr::AnyItem(_, inner) => comparisons(inner),
        Expr::Is(comparison) => vec![comparison],
    }
}

fn comparison(input: &mut &str, params: &Params) -> Parsed<Expr<Comparison>> {
    *input = input.trim_start();
    let before = input.len();
    let field = field::parse(input)?;
    let left = (before, input.len());
    let is_negated = word(input, "not")?;
    let (operator, mut values) = if word(input, "in")? {
        (if is_negated { Operator::Unequal } else { Operator::Equal }, list(input, params)?)
    } else if is_negated {
        return stop("expected 'in'");
    } else {
        let (operator, value, _) = syntax::compared(input, params, string)?;
        (operator, vec![value])
    };
    // Both sides go through the field's function, but a length is compared with a number.
    let is_length = field::function(&field) == Some(Function::Length);
    for value in values.iter_mut().filter(|value| !value.is_null() && !is_length) {
        let Some(converted) = field::convert(&field, value).map(|it| it.into_owned()) else {
            return stop(format!("{field} cannot be compared with {value}"));
        };
        *value = converted;
    }
    Ok(Expr::Is(Comparison { field, left, operator, values }))
}

fn list(input: &mut &str, params: &Params) -> Parsed<Vec<Value>> {
    let mut values = vec![];
    while sign(input, if values.is_empty() { '[' } else { ',' })? {
        values.push(syntax::value(input, params, string)?);
    }
    if !values.is_empty() && sign(input, ']')? { Ok(values) } else { stop("expected a list such as [1, 2]") }
}

/// `None` is "unknown", as in a query.
fn holds(tree: &Expr<Comparison>, document: Object) -> Option<bool> {
    let not = |answer: Option<bool>| answer.map(|yes| !yes);
    match tree {
        Expr::All(parts) => not(any(parts.iter().map(|part| not(holds(part, document))))),
        Expr::Any(parts) => any(parts.iter().map(|part| holds(part, document))),
        Expr::Not(inner) => not(holds(inner, document)),
        Expr::Is(Comparison { field, operator, values, .. }) if !document.passes_through_array(field) => {
            let held = document.value(field).unwrap_or_default();
            let answer = any(values.iter().map(|value| compare(&held, *operator, value)));
            if *operator == Operator::Unequal { not(answer) } else { answer }
        }
        Expr::Is(_) | Expr::AnyItem(..) => None,
    }
}

fn compare(held: &Value, operator: Operator, value: &Value) -> Option<bool> {
    let order = match (held, value) {
        (_, Value::Null) => return Some(held.is_null()),
        (Value::String(held), Value::String(value)) => held.cmp(value),
        (Value::Bool(held), Value::Bool(value)) => held.cmp(value),
        _ => compare_numbers(held, value)?,
    };
    Some(if let Operator::Beside(side) = operator { is_on(side, order) } else { order.is_eq() })
}
