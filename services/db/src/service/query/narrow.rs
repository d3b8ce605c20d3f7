//! Lets a query start from the far side of a reference.
//!
//! If few authors are called Ann, `author.name == 'Ann'` is replaced by the test that `author` is one of their ids,
//! which the index of the reference serves. A test of children likewise becomes a list of ids. The result matches the
//! same records. Each pass allows longer lists, and is skipped if the table's own indexes already do as well.

use super::budget::Budget;
use super::plan::{self, Goal};
use super::related::{Link, Related};
use super::relations::{self, Relations};
use super::{Comparison, NEVER, Query, Test};
use crate::api::NEEDS_INDEX;
use crate::service::table::part::Part;
use sdk::{Read, Result};
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::Expr;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

/// The number of related rows that each pass may read for one test. Tests use few, so that small tables need all passes.
pub const PASSES: Limit<[usize; 3]> = Limit { normal: [64, 512, 4096], in_tests: [3, 6, 12] };

/// Whether a pass that reads up to `most` rows might help.
pub fn may_help(rows: &impl Read, part: &Part, query: &Query, most: usize) -> Result<bool> {
    Ok(has_link(query) && !reads_fewer(rows, part, query, most)?)
}

fn has_link(query: &Query) -> bool {
    match query {
        Expr::All(parts) | Expr::Any(parts) => parts.iter().any(has_link),
        _ => matches!(Related::of(query), Some(Related::Parent(..) | Related::Children(..))),
    }
}

/// Returns the references whose tests a pass may replace by lists.
pub fn references(query: &Query) -> Vec<&str> {
    match (query, Related::of(query)) {
        (Expr::All(parts) | Expr::Any(parts), _) => parts.iter().flat_map(references).collect(),
        (_, Some(Related::Parent(link, _))) => vec![&link.path],
        _ => vec![],
    }
}

fn reads_fewer(rows: &impl Read, part: &Part, query: &Query, most: usize) -> Result<bool> {
    if *query == NEVER || (part.count as usize) < most {
        return Ok(true);
    }
    let plans = plan::candidates(rows, part, &Goal { query, order: None, search: None })?;
    Ok(plan::smallest(rows, &plans, most)?.is_some())
}

/// Runs one pass. It uses at most a quarter of `budget`, and leaves the query as it is if that is not enough.
pub fn pass(rows: &impl Read, query: &Query, most: usize, budget: &mut Budget) -> Result<Query> {
    let share = Budget { rows: budget.rows / 4, bytes: budget.bytes / 4 };
    let relations = Relations::new(rows, share);
    let narrowed = replaced(&relations, query, most.min(share.rows));
    budget.spend(share.rows - relations.left().rows, share.bytes - relations.left().bytes)?;
    match narrowed {
        Err(error) if error.is(&NEEDS_INDEX) => Ok(query.clone()),
        narrowed => narrowed,
    }
}

/// Tests under `not` stay, because a list cannot tell "false" from "unknown".
fn replaced(relations: &Relations, query: &Query, most: usize) -> Result<Query> {
    let each = |parts: &[Query]| parts.iter().map(|part| replaced(relations, part, most)).collect::<Result<Vec<_>>>();
    let (field, ids) = match (query, Related::of(query)) {
        (Expr::All(parts), _) => return each(parts).map(Expr::All),
        (Expr::Any(parts), _) => return each(parts).map(Expr::Any),
        (_, Some(Related::Parent(link, condition))) if !relations.matches(condition, &relations::missing())? => {
            (link.path.as_str(), list(relations, link, condition, "id", most)?)
        }
        (_, Some(Related::Children(link, condition))) => ("id", list(relations, link, condition, &link.path, most)?),
        _ => return Ok(query.clone()),
    };
    let among = |ids| Expr::Is(Comparison { field: field.into(), test: Test::Among(Arc::new(ids)), is_strict: true });
    Ok(ids.map_or_else(|| query.clone(), among))
}

/// Returns the ids in `field` of the visible records that match `condition`, if fewer than `most` rows lead to them.
fn list(
    relations: &Relations,
    link: &Link,
    condition: &Query,
    field: &str,
    most: usize,
) -> Result<Option<BTreeSet<SortKey>>> {
    let ((section, part), mut query) = (relations.table(&link.table)?, link.visible(condition.clone()));
    if has_link(&query) {
        query = replaced(relations, &query, most)?;
    }
    if !reads_fewer(&section, &part, &query, most)? {
        return Ok(None);
    }
    let mut ids = BTreeSet::new();
    relations::visit(relations, (&section, &part), &query, most, &mut |_, document| {
        ids.extend(document.value(field).and_then(|id| id.as_str().map(SortKey::text)));
        ControlFlow::Continue(())
    })?;
    Ok(Some(ids))
}
