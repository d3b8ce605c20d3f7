//! One step of a query in one part of a table. A step reads a bounded number of rows from one snapshot, so that no scan
//! holds a thread for long.

use super::budget::Budget;
use super::groups::{Groups, Texts, add};
use super::narrow;
use super::plan::{self, Goal, PROBE_ROWS, Plan};
use super::related::Derived;
use super::relations::{Relations, STEP_BUDGET};
use super::unparsed::{self, Equalities};
use super::values::{self, Values};
use super::walk::{self, Found};
use crate::api::inner::*;
use crate::service::index::postings;
use crate::service::query::{self, ALWAYS, NEVER, Query, order};
use crate::service::record::document::Document;
use crate::service::record::keys::{self, Key};
use crate::service::record::stored::{OwnId, Record, place};
use crate::service::record::text::{Text, Wanted};
use crate::service::record::{field, outline};
use crate::service::table::head::{STUBS, TableState};
use crate::service::table::part::Part;
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::{Direction, SortKey};
use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use wire::exact;

/// The most rows that one step reads. Tests use few, so that small tables take many steps.
const STEP_ROWS: Limit<usize> = Limit { normal: 10_000, in_tests: 7 };
const STEP_BYTES: usize = 4 << 20;
/// The most rows that a query's first step tries reading in the requested order before it switches to the filter's
/// index.
const TRIAL_ROWS: usize = 10_000;
/// Splitting and scoring a word is about as much work as reading this many bytes.
const TOKEN_BYTES: usize = 32;

/// The inputs of a step that do not depend on its plan.
struct Task<'a> {
    req: &'a StepRequest,
    query: Cow<'a, Query>,
    /// The references whose tests narrowing may replace by lists of ids.
    references: Vec<&'a str>,
    derived: &'a Derived,
    relations: Relations<'a>,
    /// The words and the fields of a search.
    search: Option<(Wanted, Vec<String>)>,
    order: Vec<Key>,
    /// If every key of the order has its nulls last, the keys of an index that can be read in that order.
    nulls_last: Option<Vec<Key>>,
    direction: Direction,
}

struct Step<'a> {
    task: &'a Task<'a>,
    plan: &'a Plan,
    /// The query, if it can be tested on a record's text.
    equalities: Option<Equalities<'a>>,
    /// The top-level names that the step reads in a record, if they are known.
    names: OnceCell<Option<BTreeSet<String>>>,
    /// The first matches so far, if they must be sorted. Those of an ordered plan go straight to `out`.
    first: BTreeMap<SortKey, (Record, OwnId)>,
    groups: Groups,
    bytes: usize,
    out: Stepped,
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
    let search = (!text.is_empty()).then(|| (Wanted::parse(text), postings::fields(&req.order_by)));
    let order = if search.is_some() { vec![] } else { keys::of(&req.order_by) };
    let (relations, direction) = (Relations::new(rows, budget), Direction::named(&req.order)?);
    let references = narrow::references(query);
    let nulls_last = order::without_nulls_last(&order, direction);
    let query = Cow::Borrowed(query);
    let mut task = Task { req, query, references, derived, relations, search, order, nulls_last, direction };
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
        let search = self.search.as_ref().map(|(wanted, _)| (&*self.req.order_by, wanted));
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
                    return trial.finish().map(Some);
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
        step.finish()
    }

    /// Returns the value of a field by which a record is sorted or grouped.
    fn value<'d>(&self, document: &'d Document, field: &str) -> Result<Option<Cow<'d, Value>>> {
        match self.derived.get(field) {
            Some(operand) => Ok(self.relations.value(operand, document.object())?.map(Cow::Owned)),
            None => Ok(document.value(field)),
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
                return trial.finish().map(ControlFlow::Break);
            }
        }
        let mut trial = Step::new(self, &plans[ordered]);
        let best = loop {
            if let Some(best) = plan::smallest(rows, &plans, limit)? {
                break best;
            }
            if trial.bytes < STEP_BYTES && trial.finishes_within(rows, limit)? {
                return trial.finish().map(ControlFlow::Break);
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

impl<'a> Step<'a> {
    fn new(task: &'a Task<'a>, plan: &'a Plan) -> Step<'a> {
        let way = plan::join_id(plan.id, plan.extra);
        let hits = Vec::with_capacity(if plan.is_ordered() { task.req.want.min(128) as usize } else { 0 });
        let out = Stepped { way, hits, resume: task.req.resume.clone(), ..Default::default() };
        let (equalities, names) = (Equalities::of(&task.query), OnceCell::new());
        Step { task, plan, equalities, names, first: BTreeMap::new(), groups: Groups::default(), bytes: 0, out }
    }

    /// Continues reading where earlier pages and steps ended, until the step has examined `limit` rows.
    fn read(&mut self, rows: &impl Read, limit: usize) -> Result<()> {
        let (Task { req, direction, relations, .. }, plan) = (self.task, self.plan);
        let given = |key: Bytes| (!key.0.is_empty()).then_some(SortKey(key.0));
        let paged = || walk::key_at(plan, given(req.after.clone())?.directed(*direction));
        let last = given(std::mem::take(&mut self.out.resume)).or_else(paged);
        let expected = if plan.is_ordered() { req.want as usize } else { usize::MAX };
        let compared = walk::walk(rows, plan, *direction, last.as_ref(), expected, &mut |mut found| {
            let before = relations.left();
            self.visit(rows, &mut found)?;
            self.out.plan.examined += 1 + (before.rows - relations.left().rows) as i32;
            self.bytes += before.bytes - relations.left().bytes;
            if self.is_full() && plan.is_ordered() {
                return Ok(ControlFlow::Break(()));
            }
            if (self.out.plan.examined as usize) < limit && self.bytes < STEP_BYTES {
                return Ok(ControlFlow::Continue(()));
            }
            self.out.resume = Bytes(found.key.0);
            Ok(ControlFlow::Break(()))
        })?;
        // `compared` counts the entries that a merge read ahead. The next step would read them again, so only the last
        // step adds them to `examined`.
        if self.out.resume.0.is_empty() {
            self.out.plan.examined += compared as i32;
        }
        Ok(())
    }

    /// Reads on like [`Step::read`], and returns whether that has finished the plan.
    fn finishes_within(&mut self, rows: &impl Read, limit: usize) -> Result<bool> {
        self.read(rows, limit).map(|()| self.out.resume.0.is_empty())
    }

    fn is_full(&self) -> bool {
        self.task.req.want > 0 && self.first.len() + self.out.hits.len() == self.task.req.want as usize
    }

    fn has_room_for(&self, key: &SortKey) -> bool {
        let is_past_page = self.is_full() && self.first.last_key_value().is_some_and(|(last, _)| key > last);
        let after = &self.task.req.after.0;
        (after.is_empty() || key.0 > *after) && !is_past_page
    }

    /// Parses as much of a record as the step needs.
    fn document(&self, record: &Record) -> Result<Document> {
        let Task { req, query, search, order, derived, .. } = self.task;
        let names = self.names.get_or_init(|| {
            let is_known = search.is_none() && derived.is_empty() && self.plan.repeats.is_empty();
            let mut names = unparsed::names(query).filter(|_| is_known)?;
            let totalled = req.fields.iter().chain([&req.total_of]).filter(|_| req.want == 0).map(String::as_str);
            names.extend(order.iter().map(order::source).chain(totalled).map(field::first_name));
            Some(names)
        });
        names.as_ref().map_or_else(|| record.document(), |names| record.document_with(names))
    }

    fn visit(&mut self, rows: &impl Read, found: &mut Found) -> Result<()> {
        let Task { req, search, order, direction, .. } = self.task;
        if self.plan.is_exact && req.want == 0 && req.total_of.is_empty() && req.fields.is_empty() {
            self.out.totals.count += 1;
            return Ok(());
        }
        // If the results are sorted by creation, the index entry alone shows whether a record falls outside the page,
        // so the record need not be read.
        let may_be_outside = req.order_by.is_empty() && (self.is_full() || !req.after.0.is_empty());
        if may_be_outside && !self.has_room_for(&place(found.created).directed(*direction)) {
            return Ok(());
        }
        let Some(record) = found.record(rows, self.plan)? else { return Ok(()) };
        let fields = outline::fields(&record.json);
        let own_id = fields.as_ref().map_or(OwnId::Unusual, |fields| record.own_id(fields));
        let position = found.position(self.plan).or_else(|| order.is_empty().then(|| place(record.created)));
        let needs_values = position.is_none() || req.want == 0 || search.is_some() || !self.plan.repeats.is_empty();
        let test = |(all, fields): (&Equalities, Vec<_>)| Some((all.matches(&record.id, &fields)?, all.cost));
        let key = match self.equalities.as_ref().zip(fields).and_then(test) {
            Some((is_match, cost)) if !is_match || !needs_values => {
                self.bytes += cost.max(record.json.len()).max(req.query.len());
                position.filter(|_| is_match)
            }
            _ => self.visit_parsed(rows, found, &record, position)?,
        };
        if let Some(key) = key.map(|key| key.directed(*direction)).filter(|key| self.has_room_for(key)) {
            self.bytes += key.0.len() + record.id.len();
            if self.plan.is_ordered() {
                self.out.hits.push(hit(req, key, record, own_id)?);
                return Ok(());
            }
            if self.is_full() {
                self.first.pop_last();
            }
            self.first.insert(key, (record, own_id));
        }
        Ok(())
    }

    /// Adds a record that matches to the totals, or returns its position, which may be `known` already.
    fn visit_parsed(
        &mut self,
        rows: &impl Read,
        found: &Found,
        record: &Record,
        known: Option<SortKey>,
    ) -> Result<Option<SortKey>> {
        let Task { req, query, search, order, relations, .. } = self.task;
        let document = self.document(record)?;
        // Count the cost of evaluating the query too, because a long query takes as much work as a long record.
        self.bytes += query::cost(query, &document, record.json.len()).max(req.query.len());
        if !relations.matches(query, &document)? || found.is_repeat(rows, self.plan, &document, &record.id)? {
            return Ok(None);
        }
        if req.want == 0 {
            return self.total(&document).map(|()| None);
        }
        Ok(Some(match (search, known) {
            (Some((wanted, fields)), _) => {
                let text = Text::of(&document, fields);
                self.bytes += text.tokens().count() * (TOKEN_BYTES + wanted.terms().count());
                let Some(score) = wanted.score(&text) else { return Ok(None) };
                self.out.totals.count += 1;
                SortKey::of(Some(&score.into())).then(&place(record.created))
            }
            (None, Some(position)) => position,
            (None, None) => order::position(order, &record.id, |field| self.task.value(&document, field))?,
        }))
    }

    fn total(&mut self, document: &Document) -> Result<()> {
        let StepRequest { total_of, fields: group_by, .. } = self.task.req;
        let mut own = Numbers { count: i32::from(total_of.is_empty()), ..Default::default() };
        let values = match self.task.derived.get(total_of) {
            Some(of) => self.task.relations.values(of, document.object())?.into_iter().map(Cow::Owned).collect(),
            None if total_of.is_empty() => vec![],
            None => document.values(total_of),
        };
        for n in values.iter().filter_map(|value| exact::as_f64(value)) {
            add(&mut own, &Numbers { count: 1, sum: n, avg: n, min: n, max: n });
        }
        let mut texts = Texts::default();
        values.iter().filter_map(|value| value.as_str()).for_each(|text| texts.add(text));
        add(&mut self.out.totals, &own);
        if group_by.is_empty() && texts.0.is_none() {
            return Ok(());
        }
        let key = |field: &String| Ok(self.task.value(document, field)?.map_or(Value::Null, Cow::into_owned));
        let key = group_by.iter().map(key).collect::<Result<_>>()?;
        self.groups.add_record(key, own, texts)
    }

    fn finish(mut self) -> Result<(Stepped, usize)> {
        let req = self.task.req;
        self.out.hits.extend(self.groups.into_hits()?);
        self.out.hits.reserve(self.first.len());
        for (key, (record, own_id)) in self.first {
            self.out.hits.push(hit(req, key, record, own_id)?);
        }
        self.out.plan.index = self.plan.index.clone().unwrap_or_default();
        self.out.plan.sorts = !self.plan.is_ordered();
        Ok((self.out, self.bytes))
    }
}

fn hit(req: &StepRequest, key: SortKey, mut record: Record, own_id: OwnId) -> Result<Hit> {
    let json = if req.keys_only { String::new() } else { record.take_shown(own_id, &req.fields)? };
    Ok(Hit { key: Bytes(key.0), id: record.id, version: record.version, json })
}
