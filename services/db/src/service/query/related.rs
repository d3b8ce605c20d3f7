//! Tests and values that need other records than the one at hand. [`relations`](super::relations) evaluates them.
//!
//! A record's *parent* is the record that one of its references names, and its *children* are the records that refer
//! to it. A parent that is missing or hidden counts as a record without fields, as in SQL's `LEFT JOIN`. Children that
//! are hidden are left out.

use super::distance::Point;
use super::{Comparison, NEVER, Query, Test};
use crate::service::query;
use serde_json::Value;
use service_support_query::syntax::{Expr, Operator, is_scalar};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A reference, followed in either direction.
#[derive(Clone, Debug, PartialEq)]
pub struct Link {
    /// The table that the link leads to.
    pub table: String,
    /// The referring field in canonical form.
    pub path: String,
    /// The condition for the records of `table` that the caller may see.
    pub rule: Arc<Query>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Related {
    /// The condition, evaluated on the parent.
    Parent(Link, Query),
    /// A child matches the condition.
    Children(Link, Query),
    Compared(Operand, Operator, Operand),
    /// The comparison's field is among the values of a lookup, which is probed instead of listed.
    Member(Resolved),
    /// The comparison's field names no record of `table` that this cascade has marked.
    Unmarked {
        cascade: String,
        table: String,
    },
}

/// A value that is computed from a record.
#[derive(Clone, Debug, PartialEq)]
pub enum Operand {
    Value(Value),
    Field(String),
    Parent(Link, Box<Operand>),
    /// The number of children that match the condition.
    Count(Link, Query),
    /// The metres between a point and the one that the inner operand has as its value.
    Distance(Box<Operand>, Point),
}

/// The fields of a request's order, groups and totals that are computed or come from related records, by their canonical text.
pub type Derived = BTreeMap<String, Operand>;

impl Link {
    /// Returns the condition for the visible records that match `condition`.
    pub fn visible(&self, condition: Query) -> Query {
        if *self.rule == NEVER { NEVER } else { Expr::All(vec![(*self.rule).clone(), condition]) }
    }
}

impl Related {
    pub fn into_query(self) -> Query {
        query::is("id", Test::Related(Arc::new(self)))
    }

    pub fn of(query: &Query) -> Option<&Related> {
        match query {
            Expr::Is(Comparison { test: Test::Related(related), .. }) => Some(related),
            _ => None,
        }
    }
}

/// A lookup for one user, with its paths resolved.
#[derive(Clone, Debug, PartialEq)]
pub struct Resolved {
    /// The table and the field, for messages.
    pub name: String,
    pub table: String,
    pub field: Operand,
    pub condition: Query,
    /// Whether the user has every attribute that the condition uses.
    pub is_known: bool,
}

impl Resolved {
    /// Returns the result of `value in $lookup`, given that of [`has`](Self::has).
    pub fn answer(&self, value: &Value, is_found: bool) -> Option<bool> {
        (is_found || (self.is_known && is_scalar(value) && !value.is_null())).then_some(is_found)
    }
}
