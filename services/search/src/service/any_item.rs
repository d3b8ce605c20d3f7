//! Evaluates `any(path, condition)` in a rule.
//!
//! Postings do not say which item of an array a value came from. They only select the candidates, whose stored records
//! are then tested one item at a time.

use super::query::{Query, Test};
use super::terms::{FieldId, flatten, is_object, moment};
use sdk::{JsonObject, Result};
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::Expr;

/// The fields and values of a record or of an array item, as [`flatten`] returns them.
type Values<'a> = [(FieldId, &'a Value)];

/// Returns a query that matches at least the records in which one item satisfies `condition`.
pub fn candidates(path: &str, condition: &Query) -> Query {
    necessary(condition).unwrap_or_else(|| Expr::Is((FieldId::of(path), Test::Exists)))
}

/// Returns a query that matches every record in which an array item meets `condition`, and possibly others. Returns
/// `None` if no such query would narrow the search.
fn necessary(condition: &Query) -> Option<Query> {
    match condition {
        Expr::All(parts) => {
            let parts: Vec<_> = parts.iter().filter_map(necessary).collect();
            (!parts.is_empty()).then_some(Expr::All(parts))
        }
        Expr::Any(parts) => parts.iter().map(necessary).collect::<Option<_>>().map(Expr::Any),
        // A negation cannot narrow the candidates. A record matches if one item lacks the value, even if another item
        // has it.
        Expr::Not(_) => None,
        Expr::Is(_) => Some(condition.clone()),
        Expr::AnyItem(path, inner) => Some(candidates(path, inner)),
    }
}

/// Returns whether one of the objects at `path` satisfies `condition`.
pub fn holds(path: &str, condition: &Query, values: &Values) -> Result<bool> {
    let array = FieldId::of(path);
    for (_, item) in values.iter().filter(|(field, value)| *field == array && is_object(value)) {
        // A key that contains dots names the same field as the equivalent nested keys, so storing the item under `path`
        // preserves its field ids.
        let alone = JsonObject([(path.to_string(), (*item).clone())].into_iter().collect());
        if matches(condition, &flatten(&alone)?)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn matches(condition: &Query, values: &Values) -> Result<bool> {
    let each = |parts: &[Query]| parts.iter().map(|part| matches(part, values)).collect::<Result<Vec<_>>>();
    Ok(match condition {
        Expr::All(parts) => !each(parts)?.contains(&false),
        Expr::Any(parts) => each(parts)?.contains(&true),
        Expr::Not(inner) => !matches(inner, values)?,
        Expr::AnyItem(path, inner) => holds(path, inner, values)?,
        Expr::Is((wanted, test)) => values.iter().any(|(field, value)| field == wanted && passes(test, value)),
    })
}

fn passes(test: &Test, value: &Value) -> bool {
    match test {
        Test::Exists => true,
        Test::Within(spans) if !is_object(value) => {
            let mut keys = [Some(SortKey::of(Some(value))), value.as_str().and_then(moment)].into_iter().flatten();
            keys.any(|key| spans.iter().any(|span| (&span.from..&span.to).contains(&&key)))
        }
        // Rules cannot contain full-text conditions.
        _ => false,
    }
}
