//! One step of a query in one part of a table. A step reads a bounded number of rows from one snapshot, so that no scan
//! holds a thread for long.

mod reading;

use super::budget::Budget;
use super::narrow;
use super::plan::{self, Goal, PROBE_ROWS, Plan};
use super::related::Derived;
use super::relations::{Relations, STEP_BUDGET};
use super::values::{self, Values};
use crate::api::inner::*;
use crate::service::index::postings::{self, Scorer};
use crate::service::query::{ALWAYS, NEVER, Query, order};
use crate::service::record::document::Object;
use crate::service::record::keys::{self, Key};
use crate::service::record::text::Wanted;
use crate::service::table::head::{STUBS, TableState};
use crate::service::table::part::Part;
use reading::Step;
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::Direction;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// The most rows that one step reads. Tests use few, so that small tables take many steps.
const STEP_ROWS: Limit<usize> = Limit { normal: 10_000, in_tests: 7 };
const STEP_BYTES: usize = 4 << 20;
/// The most rows that a query's first step tries reading in the requested order before it switches to the filter's
/// index.
const TRIAL_ROWS: usize = 10_000;

/// The inputs of a step that do not depend on its plan.
struct Task<'a> {
    req: &'a StepRequest,
    query: Cow<'a, Query>,
    /// The references whose tests narrowing may replace by lists of ids.
    references: Vec<&'a str>,
    derived: &'a Derived,
    relations: Relations<'a>,
    /// The words and the fields of a search.
    search: Option<&'a (Wanted, Vec<String>)>,
    /// It is set in a search whose index is ready.
    scorer: Option<Scorer<'a>>,
    order: Vec<Key>,
    /// If every key of the order has its nulls last, the keys of an index that can be read in that order.
    nulls_last: Option<Vec<Key>>,
    direction: Direction,
}

/// Returns the other parts of the table that must be queried. A query that names ids goes only to the parts that hold
/// them.
pub fn others(view: &View, state: &TableState, query: &Query) -> Result<Vec<Other>> {
    let Some(Values::Points(ids)) = values::of_field(query, "id") else { return Ok(state.others()) };
    let mut parts = BTreeSet::new();
    for id in &ids {
        parts.extend(view.get_at(&STUBS, id)?.map(|stub| stub.part));
    }
    Ok(parts.into_iter().map(|part| state.other(part)).collect())
}

/// Runs one step of a query: a bounded scan for records that match `query` and, in a search, have the words of `text`.
pub fn execute(
    rows: &impl Read,
    part: &Part,
    req: &StepRequest,
    wanted: (&Query, &Derived),
    text: &str,
) -> Result<Stepped> {
    measured(rows, part, req, wanted, text, STEP_BUDGET).map(|(stepped, _)| stepped)
}

/// Like [`execute`], and also returns the work as a number of bytes read. `budget` limits the related records.
pub fn measured(
    rows: &impl Read,
    part: &Part,
    req: &StepRequest,
    (query, derived): (&Query, &Derived),
    text: &str,
    budget: Budget,
) -> Result<(Stepped, usize)> {
    if *query == NEVER {
        return Ok(Default::default());
    }
    if !req.resume.0.is_empty() {
        rows.expect_rows(STEP_ROWS.get())?;
    }
    // In a search, `order_by` holds the name of the search index whose fields are scored.
    let words = || Wanted::parse(text, postings::language(&req.order_by));
    let search = (!text.is_empty()).then(|| (words(), postings::fields(&req.order_by)));
    let search = search.as_ref();
    let index = part.search_index().filter(|index| index.field == req.order_by && index.is_usable());
    let scorer = index.zip(search).map(|(index, (wanted, _))| Scorer::new(rows, index, wanted)).transpose()?;
    let order = if search.is_some() { vec![] } else { keys::of(&req.order_by) };
    let (relations, direction) = (Relations::new(rows, budget), Direction::named(&req.order)?);
    let references = narrow::references(query);
    let nulls_last = order::without_nulls_last(&order, direction);
    let query = Cow::Borrowed(query);
    let mut task = Task { req, query, references, derived, relations, search, scorer, order, nulls_last, direction };
    let mut left = budget;
    let (mut stepped, bytes) = match task.narrow(rows, part, &mut left)? {
        Some(finished) => finished,
        None => task.run(rows, part)?,
    };
    // Every step narrows the query in the same way, and only the first reports what that took.
    if req.way != 0 {
        return Ok((stepped, bytes));
    }
    stepped.plan.examined += (budget.rows - left.rows) as i32;
    Ok((stepped, bytes + (budget.bytes - left.bytes)))
}

impl Task<'_> {
    fn goal(&self) -> Goal<'_> {
        let search = self.search.map(|(wanted, _)| (&*self.req.order_by, wanted));
        let has_order = self.req.want > 0 && search.is_none() && self.derived.is_empty();
        let order = self.nulls_last.as_deref().unwrap_or(&self.order);
        Goal { query: &self.query, order: has_order.then_some(order), search }
    }

    fn candidates(&self, rows: &impl Read, part: &Part) -> Result<Vec<Plan>> {
        Ok(plan::candidates(rows, part, &self.goal())?.into_iter().map(|plan| self.in_order(plan)).collect())
    }

    fn in_order(&self, plan: Plan) -> Plan {
        if self.nulls_last.is_some() { plan.with_nulls_last() } else { plan }
    }

    /// [Narrows](narrow) the query. If many related records match, reading in the requested order soon fills the page.
    /// That is tried before each longer list is made, and the step's result is returned if it succeeds.
    fn narrow(&mut self, rows: &impl Read, part: &Part, budget: &mut Budget) -> Result<Option<(Stepped, usize)>> {
        for (pass, most) in narrow::PASSES.get().into_iter().enumerate() {
            if !narrow::may_help(rows, part, &self.query, most)? {
                break;
            }
            let limit = most.min(self.relations.left().rows) / 4;
            if pass > 0
                && self.req.way == 0
                && (1..limit).contains(&(self.req.want as usize))
                && let Some(plan) = self.candidates(rows, part)?.into_iter().find(Plan::is_ordered)
            {
                let mut trial = Step::new(self, &plan);
                if trial.finishes_within(rows, limit)? {
                    return trial.finish(rows).map(Some);
                }
            }
            self.query = Cow::Owned(narrow::pass(rows, &self.query, most, budget)?);
        }
        Ok(None)
    }

    fn run(&self, rows: &impl Read, part: &Part) -> Result<(Stepped, usize)> {
        let plan = match self.req.way {
            0 => match self.choose(rows, self.candidates(rows, part)?, part.count)? {
                ControlFlow::Break(finished) => return Ok(finished),
                ControlFlow::Continue(plan) => plan,
            },
            way => self.in_order(plan::resumed(rows, part, &self.goal(), way)?),
        };
        if plan.index.is_none() {
            let is_one_page = plan.is_ordered() && *self.query == ALWAYS;
            rows.expect_rows(if is_one_page { part.count.min(self.req.want.into()) } else { part.count } as usize)?;
        }
        let mut step = Step::new(self, &plan);
        step.read(rows, STEP_ROWS.get())?;
        step.finish(rows)
    }

    /// Returns the value of a field by which a record is sorted or grouped.
    fn value<'d>(&self, record: Object<'d>, field: &str) -> Result<Option<Cow<'d, Value>>> {
        match self.derived.get(field) {
            Some(operand) => Ok(self.relations.value(operand, record)?.map(Cow::Owned)),
            None => Ok(record.value(field)),
        }
    }

    /// Returns the plan to follow, or the step's result if a trial run of a plan has already finished the query.
    ///
    /// If many records match, reading in the requested order soon fills the page. If few match, or if they all sort
    /// near the end, the filter's index is better. Both are therefore tried in turn, with a growing number of rows.
    fn choose(
        &self,
        rows: &impl Read,
        mut plans: Vec<Plan>,
        records: i64,
    ) -> Result<ControlFlow<(Stepped, usize), Plan>> {
        let Some(ordered) = plans.iter().position(Plan::is_ordered).filter(|_| plans.len() > 1) else {
            return plan::cheapest(rows, plans).map(ControlFlow::Continue);
        };
        let want = self.req.want as usize;
        // If the matches are spread evenly, both plans cost the same when about sqrt(want * records) records match.
        let most = (2 * (want * records as usize).isqrt()).clamp(PROBE_ROWS, TRIAL_ROWS);
        let mut limit = (2 * want).clamp(2, most);
        // Narrowing has just counted the other plans and found none small, so its list gets one short trial first.
        if let Some(plan) = plans.iter().find(|plan| plan.spans.len() <= limit && self.reads_list_in_order(plan)) {
            let mut trial = Step::new(self, plan);
            if trial.finishes_within(rows, limit)? {
                return trial.finish(rows).map(ControlFlow::Break);
            }
        }
        let mut trial = Step::new(self, &plans[ordered]);
        let best = loop {
            if let Some(best) = plan::smallest(rows, &plans, limit)? {
                break best;
            }
            if trial.bytes < STEP_BYTES && trial.finishes_within(rows, limit)? {
                return trial.finish(rows).map(ControlFlow::Break);
            }
            if limit == most {
                break 0;
            }
            limit = (4 * limit).min(most);
        };
        Ok(ControlFlow::Continue(plans.swap_remove(best)))
    }

    /// Whether the plan is in the requested order, and reads a list that narrowing has made.
    fn reads_list_in_order(&self, plan: &Plan) -> bool {
        let is_narrowed = matches!(self.query, Cow::Owned(_));
        is_narrowed && plan.is_ordered() && self.references.iter().any(|field| plan.is_limited_by(field))
    }
}
