//! Finds records within one command or query, for references, lookups and deletions.

use super::plan::{self, Goal, Plan};
use super::related::Relations;
use super::walk::{self, Found};
use super::{Comparison, Query, Test, narrow};
use crate::api::NEEDS_INDEX;
use crate::service::index::arrays::Extra;
use crate::service::query::{self, NEVER};
use crate::service::record::document::Document;
use crate::service::record::stored::Record;
use crate::service::table::part::Part;
use sdk::{Read, Result};
use serde_json::Value;
use service_support_query::sort_key::Direction;
use service_support_query::syntax::Expr;
use std::borrow::Cow;
use std::ops::ControlFlow;

/// The number of rows and bytes that a call may still read.
#[derive(Clone, Copy)]
pub struct Budget {
    pub rows: usize,
    pub bytes: usize,
}

impl Budget {
    /// Takes an amount from the budget, or fails with `NEEDS_INDEX`.
    pub fn spend(&mut self, rows: usize, bytes: usize) -> Result<()> {
        let (Some(rows), Some(bytes)) = (self.rows.checked_sub(rows), self.bytes.checked_sub(bytes)) else {
            return Err(NEEDS_INDEX.because("the call reads too many records: narrow it, or add an index"));
        };
        *self = Budget { rows, bytes };
        Ok(())
    }
}

/// Returns the condition that `field` equals `value` and has the same type. `value` must not be null.
pub fn equals(field: &str, value: Value) -> Query {
    Expr::Is(Comparison { field: field.into(), test: Test::In(vec![value]), is_strict: true })
}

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
    let mut query = Cow::Borrowed(query);
    for most in narrow::PASSES.get() {
        if !narrow::may_help(rows, part, &query, most)? {
            break;
        }
        query = Cow::Owned(narrow::pass(rows, &query, most, budget)?);
    }
    Relations::within(rows, budget, |relations| visit(relations, (rows, part), &query, expected, on_match))
}

/// Like [`each`], within the budget of `relations` and without [narrowing](narrow) the query.
pub fn visit(
    relations: &Relations,
    (rows, part): (&impl Read, &Part),
    query: &Query,
    expected: usize,
    on_match: &mut dyn FnMut(Record, Document) -> ControlFlow<()>,
) -> Result<()> {
    candidates(rows, part, query, expected, &mut |plan, found| {
        let matched = matching(relations, rows, plan, query, found)?;
        Ok(matched.map_or(ControlFlow::Continue(()), |(record, document)| on_match(record, document)))
    })
}

/// Counts the matches in a table up to `most`, which is at least 1. It reads no records if an index decides the query.
pub fn count(relations: &Relations, table: &str, query: &Query, most: usize) -> Result<usize> {
    let ((rows, part), mut count) = (relations.table(table)?, 0);
    candidates(&rows, &part, query, most, &mut |plan, found| {
        count += match plan.is_exact {
            true => relations.spend(1, 0).map(|()| 1)?,
            false => usize::from(matching(relations, &rows, plan, query, found)?.is_some()),
        };
        Ok(if count < most { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    })?;
    Ok(count)
}

fn matching(
    relations: &Relations,
    rows: &impl Read,
    plan: &Plan,
    query: &Query,
    mut found: Found,
) -> Result<Option<(Record, Document)>> {
    let Some(record) = found.record(rows, plan)? else { return Ok(None) };
    let document = record.document()?;
    relations.spend(1, query::cost(query, &document, record.json.len()))?;
    let is_match = relations.matches(query, &document)? && !found.is_repeat(rows, plan, &document, &record.id)?;
    Ok(is_match.then_some((record, document)))
}

type OnRow<'a> = &'a mut dyn FnMut(&Plan, Found) -> Result<ControlFlow<()>>;

/// Calls `on_row` for each row of the cheapest plan until it returns a break.
fn candidates(rows: &impl Read, part: &Part, query: &Query, expected: usize, on_row: OnRow) -> Result<()> {
    if *query == NEVER {
        return Ok(());
    }
    let goal = Goal { query, order: None, search: None };
    let mut plan = plan::cheapest(rows, plan::candidates(rows, part, &goal)?)?;
    loop {
        let mut flow = ControlFlow::Continue(());
        walk::walk(rows, &plan, Direction::Ascending, None, expected, &mut |found| {
            flow = on_row(&plan, found)?;
            Ok(flow)
        })?;
        if flow.is_break() || plan.extra == Extra::Nothing {
            return Ok(());
        }
        plan = plan::resumed(rows, part, &goal, plan::join_id(plan.id, plan.extra))?;
    }
}
