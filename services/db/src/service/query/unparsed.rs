//! Finds out how much of a record a query needs to be parsed.

use super::{Comparison, Query, Test};
use crate::service::record::field;
use service_support_query::syntax::Expr;
use std::collections::BTreeSet;

/// Returns the top-level names that a query reads, or `None` if they are not known.
pub fn names(query: &Query) -> Option<BTreeSet<String>> {
    match query {
        Expr::All(parts) | Expr::Any(parts) => {
            Some(parts.iter().map(names).collect::<Option<Vec<_>>>()?.into_iter().flatten().collect())
        }
        Expr::Not(inner) => names(inner),
        Expr::Is(Comparison { test: Test::Terms(..) | Test::Related(_), .. }) => None,
        Expr::Is(Comparison { field, .. }) | Expr::AnyItem(field, _) => Some([field::first_name(field)].into()),
    }
}
