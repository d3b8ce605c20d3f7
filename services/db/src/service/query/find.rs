//! Finds records within one command or query, for references, lookups and deletions.

use super::budget::Budget;
use super::relations::{Relations, candidates, visit};
use super::{ALWAYS, Query, narrow};
use crate::service::record::document::Document;
use crate::service::record::stored::Record;
use crate::service::table::part::Part;
use sdk::{Read, Result};
use std::borrow::Cow;
use std::ops::ControlFlow;

/// Returns up to `limit` matches, in no particular order.
pub fn records(rows: &impl Read, part: &Part, query: &Query, limit: usize, budget: &mut Budget) -> Result<Vec<Record>> {
    let mut found = vec![];
    if limit > 0 {
        each(rows, part, query, limit, budget, &mut |record, _| {
            found.push(record);
            if found.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
    }
    Ok(found)
}

/// Calls `on_match` for each match until it returns a break. `expected` is the likely number of matches.
pub fn each(
    rows: &impl Read,
    part: &Part,
    query: &Query,
    expected: usize,
    budget: &mut Budget,
    on_match: &mut dyn FnMut(Record, Document) -> ControlFlow<()>,
) -> Result<()> {
    let query = narrowed(rows, part, query, budget)?;
    Relations::within(rows, budget, |relations| visit(relations, (rows, part), &query, expected, on_match))
}

/// Returns the `created` versions of all possible matches in ascending order, if an index lists at most `most`.
pub fn positions(rows: &impl Read, part: &Part, query: &Query, most: usize) -> Result<Option<Vec<i64>>> {
    if *query == ALWAYS {
        return Ok(None);
    }
    let mut positions = vec![];
    let mut is_complete = true;
    candidates(rows, part, query, most, &mut |plan, found| {
        is_complete = plan.is_narrow() && positions.len() < most;
        positions.push(found.created);
        Ok(if is_complete { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    })?;
    positions.sort_unstable();
    positions.dedup();
    Ok(is_complete.then_some(positions))
}

/// Runs the passes of [`narrow`] that may help.
pub fn narrowed<'a>(rows: &impl Read, part: &Part, query: &'a Query, budget: &mut Budget) -> Result<Cow<'a, Query>> {
    let mut query = Cow::Borrowed(query);
    for most in narrow::PASSES.get() {
        if !narrow::may_help(rows, part, &query, most)? {
            break;
        }
        query = Cow::Owned(narrow::pass(rows, &query, most, budget)?);
    }
    Ok(query)
}
