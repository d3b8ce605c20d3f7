//! Finds out how much of a record a query needs to be parsed. The usual rules and filters, which compare top-level fields
//! with strings, need none of it. They are still tested against every record, and no index is taken on trust.

use super::{Comparison, Query, Test};
use crate::service::record::field;
use crate::service::record::outline::{self, Field};
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::Expr;
use std::collections::BTreeSet;

/// A query that consists only of equalities of top-level fields, all of which must hold.
#[derive(Default)]
pub struct Equalities<'a> {
    tests: Vec<&'a Comparison>,
    /// The query's share of [`cost`](super::cost).
    pub cost: usize,
}

impl<'a> Equalities<'a> {
    pub fn of(query: &'a Query) -> Option<Equalities<'a>> {
        let mut all = Equalities::default();
        all.add(query).map(|()| all)
    }

    fn add(&mut self, query: &'a Query) -> Option<()> {
        match query {
            Expr::All(parts) => parts.iter().try_for_each(|part| self.add(part)),
            Expr::Is(comparison) if !comparison.field.contains(['.', '`', '(']) => {
                self.cost += match &comparison.test {
                    Test::In(values) => values.len(),
                    Test::Among(_) => 1,
                    _ => return None,
                };
                self.tests.push(comparison);
                Some(())
            }
            _ => None,
        }
    }

    /// Returns whether a record matches, or `None` if that depends on a value other than a string without escapes.
    pub fn matches(&self, id: &str, fields: &[Field]) -> Option<bool> {
        for Comparison { field, test, .. } in &self.tests {
            let held = if field == "id" { id } else { outline::plain_string(outline::get(fields, field)?)? };
            let is_equal = match test {
                Test::In(values) => values.iter().any(|value| value == held),
                Test::Among(keys) => keys.contains(&SortKey::text(held)),
                _ => return None,
            };
            if !is_equal {
                return Some(false);
            }
        }
        Some(true)
    }
}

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
