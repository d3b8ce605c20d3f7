//! One step of a query in one part. A step reads a bounded number of rows from one snapshot, so that no scan holds a
//! thread for long.

use super::plan::{self, Plan, Values};
use crate::api::{inner::*, *};
use crate::service::access::rules;
use crate::service::index::{ENTRIES, postings};
use crate::service::query::{self, NEVER, Query};
use crate::service::record::document::Document;
use crate::service::record::text::{Text, Wanted};
use crate::service::table::head::{STUBS, TableState};
use crate::service::table::part::{RECORDS, Record, place, record_at};
use sdk::prelude::*;
use service_support_query::sort_key::{Direction, SortKey, Span};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use wire::exact;

/// The most rows that one step reads. Tests use few, so that small tables take many steps.
const STEP_ROWS: i32 = if cfg!(test) { 7 } else { 10_000 };
const STEP_BYTES: usize = 4 << 20;
/// Splitting and scoring a word is about as much work as reading this many bytes.
const TOKEN_BYTES: usize = 32;
const RECORDS_AT_ONCE: usize = 32;
const ENTRIES_AT_ONCE: usize = 128;

struct Step<'a> {
    req: &'a StepRequest,
    query: &'a Query,
    /// The words and the fields of a search.
    search: Option<(Wanted, Vec<String>)>,
    plan: &'a Plan,
    direction: Direction,
    first: BTreeMap<SortKey, (Record, Document)>,
    bytes: usize,
    out: Stepped,
}

pub fn step(view: &View, req: StepRequest) -> Result<Stepped> {
    run(view, req, &Bindings::default())
}

pub fn bound_step(view: &View, req: BoundStepRequest) -> Result<Stepped> {
    run(view, req.step, &req.bindings)
}

fn run(view: &View, req: StepRequest, bindings: &Bindings) -> Result<Stepped> {
    let state = TableState::load(view)?;
    if state.own.mark < req.mark {
        return Ok(Stepped { behind: true, ..Default::default() });
    }
    let (query, direction) = (rules::condition(&req.id, &req.query, bindings)?, Direction::named(&req.order)?);
    rules::check_current(view, bindings.reader.as_ref())?;
    if query == NEVER {
        return Ok(Stepped::default());
    }
    let search = (!bindings.text.is_empty()).then(|| (Wanted::parse(&bindings.text), postings::fields(&req.order_by)));
    let wanted = search.as_ref().map(|(wanted, _)| wanted);
    let plan = plan::choose(view, &state.own, &query, wanted, &req.order_by, req.way)?;
    let others = if req.way == 0 && state.is_spread() { others(view, &state, &query)? } else { vec![] };
    let way = plan::join_id(plan.id, plan.extra);
    let out = Stepped { way, others, scan_rows: state.head.scan_rows, ..Default::default() };
    let mut step =
        Step { req: &req, query: &query, search, plan: &plan, direction, first: BTreeMap::new(), bytes: 0, out };
    for span in step.spans() {
        if step.walk(view, span)?.is_break() {
            break;
        }
    }
    Ok(step.finish())
}

/// The other parts to query. A query that names ids goes only to the parts that hold them.
fn others(view: &View, state: &TableState, query: &Query) -> Result<Vec<Other>> {
    let Some(Values::Points(ids)) = plan::values(query, "id") else { return Ok(state.others()) };
    let mut parts = BTreeSet::new();
    for id in &ids {
        parts.extend(view.get_at(&STUBS, id)?.map(|stub| stub.part));
    }
    Ok(parts.into_iter().map(|part| state.other(part)).collect())
}

impl Step<'_> {
    /// The spans of the plan that earlier pages and steps have not read.
    fn spans(&self) -> Vec<Span> {
        let given = |key: &Bytes| (!key.0.is_empty()).then(|| SortKey(key.0.clone()));
        let paged = || Some(self.plan.ordered.as_ref()?.then(&given(&self.req.after)?.directed(self.direction)));
        let mut spans = self.plan.spans.clone();
        if let Some(last) = given(&self.req.resume).or_else(paged) {
            spans.iter_mut().for_each(|span| span.pass(&last, self.direction));
        }
        if self.direction == Direction::Descending {
            spans.reverse();
        }
        spans
    }

    fn walk(&mut self, view: &View, span: Span) -> Result<ControlFlow<()>> {
        if self.plan.index.is_none() {
            return span.walk(view, &RECORDS, self.direction, RECORDS_AT_ONCE, &mut |row, record| {
                self.examine(record)?;
                Ok(self.passed(row))
            });
        }
        span.walk(view, &ENTRIES, self.direction, ENTRIES_AT_ONCE, &mut |row, created| {
            if let Some((index, term)) = &self.plan.term {
                postings::record(view, index, term, &row, created)?.map_or(Ok(()), |record| self.examine(record))?;
                return Ok(self.passed(row));
            }
            // When records are sorted by creation, the index entry alone shows whether a record is past the page, which
            // saves reading it.
            if !self.req.order_by.is_empty() || self.has_room_for(&place(created).directed(self.direction)) {
                self.examine(record_at(view, created)?)?;
            }
            Ok(self.passed(row))
        })
    }

    fn is_full(&self) -> bool {
        self.req.want > 0 && self.first.len() == self.req.want as usize
    }

    fn has_room_for(&self, key: &SortKey) -> bool {
        key.0 > self.req.after.0 && !(self.is_full() && self.first.last_key_value().is_some_and(|(last, _)| key > last))
    }

    fn examine(&mut self, record: Record) -> Result<()> {
        let document = record.document()?;
        // Count the cost of evaluating the query too, because a long query takes as much work as a long record.
        self.bytes += query::cost(self.query, &document, record.json.len()).max(self.req.query.len());
        if !query::matches(self.query, &document) {
            return Ok(());
        }
        if self.req.want == 0 {
            self.total(&document);
            return Ok(());
        }
        let key = match (&self.search, self.req.order_by.as_str()) {
            (Some((wanted, fields)), _) => {
                let text = Text::of(&document, fields);
                self.bytes += text.tokens().count() * (TOKEN_BYTES + wanted.terms().count());
                let Some(score) = wanted.score(&text) else { return Ok(()) };
                self.out.totals.count += 1;
                SortKey::of(Some(&score.into())).then(&place(record.created))
            }
            (None, "") => place(record.created),
            (None, field) => document.key(field).then(&SortKey::text(&record.id)),
        };
        let key = key.directed(self.direction);
        if self.has_room_for(&key) {
            if self.is_full() {
                self.first.pop_last();
            }
            self.bytes += key.0.len() + record.id.len();
            self.first.insert(key, (record, document));
        }
        Ok(())
    }

    fn total(&mut self, document: &Document) {
        if self.req.total_of.is_empty() {
            self.out.totals.count += 1;
            return;
        }
        for n in document.values(&self.req.total_of).iter().filter_map(|value| exact::as_f64(value)) {
            add(&mut self.out.totals, &AggregateResponse { count: 1, sum: n, avg: n, min: n, max: n });
        }
    }

    /// Counts a row as read, and decides whether the step continues after it.
    fn passed(&mut self, row: SortKey) -> ControlFlow<()> {
        self.out.plan.examined += 1;
        if self.is_full() && self.plan.ordered.is_some() {
            return ControlFlow::Break(());
        }
        if self.out.plan.examined < STEP_ROWS && self.bytes < STEP_BYTES {
            return ControlFlow::Continue(());
        }
        self.out.resume = Bytes(row.0);
        ControlFlow::Break(())
    }

    fn finish(mut self) -> Stepped {
        for (key, (Record { id, version, .. }, document)) in self.first {
            let json = if self.req.keys_only { String::new() } else { document.shown(&self.req.fields).to_string() };
            self.out.hits.push(Hit { key: Bytes(key.0), id, version, json });
        }
        self.out.plan.index = self.plan.index.clone().unwrap_or_default();
        self.out.plan.sorts = self.plan.ordered.is_none();
        self.out
    }
}

/// Adds `more` to `totals`.
pub fn add(totals: &mut AggregateResponse, more: &AggregateResponse) {
    if totals.count == 0 {
        *totals = more.clone();
    } else if more.count > 0 {
        let (count, sum) = (totals.count.saturating_add(more.count), totals.sum + more.sum);
        let (min, max) = (totals.min.min(more.min), totals.max.max(more.max));
        *totals = AggregateResponse { count, sum, avg: sum / f64::from(count), min, max };
    }
}
