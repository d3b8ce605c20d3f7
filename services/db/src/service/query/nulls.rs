//! Since format 7, indexes also serve `field == null` and orders with `nulls last`.
//!
//! A query's steps may run on different nodes, and must all plan alike. The first step therefore records in the id of
//! its plan whether format 7 was active.

use super::{Comparison, Query, Test};
use sdk::{Format, Read};
use service_support_query::syntax::Expr;
use std::borrow::Cow;

/// This bit is set in the ids of the plans that are made under format 7.
pub const PLAN_MARK: i64 = 1 << 50;

/// Whether a step may use indexes for nulls. `resumed` is the id of the query's plan, or 0 in its first step.
pub fn use_indexes(rows: &impl Read, resumed: i64) -> bool {
    if resumed != 0 {
        return resumed & PLAN_MARK != 0;
    }
    // Gate: plans that find and sort nulls with an index.
    rows.is_active(Format::V7)
}

/// If a condition is `field == null`, returns the field.
pub fn tested_field(condition: &Query) -> Option<&str> {
    let Expr::Not(inner) = condition else { return None };
    match &**inner {
        Expr::Is(Comparison { field, test: Test::Exists, .. }) => Some(field),
        _ => None,
    }
}

/// Returns the query to plan. Unless `use_indexes` is set, its tests for null get a form that the planner ignores.
pub fn planned(query: &Query, use_indexes: bool) -> Cow<'_, Query> {
    fn opaque(query: &Query) -> Query {
        match query {
            Expr::All(parts) => Expr::All(parts.iter().map(opaque).collect()),
            Expr::Any(parts) => Expr::Any(parts.iter().map(opaque).collect()),
            Expr::Not(inner) => Expr::Not(Box::new(Expr::All(vec![(**inner).clone()]))),
            other => other.clone(),
        }
    }
    if use_indexes { Cow::Borrowed(query) } else { Cow::Owned(opaque(query)) }
}
