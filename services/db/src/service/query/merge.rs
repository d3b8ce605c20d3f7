//! Runs a whole query. It queries each relevant part of the table in bounded steps, and merges the results into one
//! page.

use super::Query;
use super::budget::Budget;
use super::groups::{Groups, add};
use super::plan::split_id;
use super::related::Derived;
use super::step;
use crate::api::{inner::*, *};
use crate::service::index::arrays::Extra;
use crate::service::table::part::Part;
use crate::service::unparsed::bodies;
use sdk::prelude::*;
use service_support_common::inner::as_own;
use service_support_query::sort_key::{Direction, SortKey};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub const PAGE_BYTES: usize = 4 << 20;

/// What a query found.
#[derive(Default)]
pub struct Merged {
    /// The matches, by their sort keys.
    pub hits: BTreeMap<Bytes, Hit>,
    /// The key of the first match that does not fit on the page.
    pub beyond: Option<Bytes>,
    pub totals: Numbers,
    pub groups: Groups,
    pub plan: ExplainResponse,
    pub warnings: Vec<String>,
    pub steps: usize,
    /// The examined rows that count towards the table's `scan_rows`.
    charged: i64,
    bytes: usize,
}

/// Runs the query in `first`, starting in the table's first part, and returns the first `limit` matches. With a limit
/// of 0, it returns the totals of all matches.
pub async fn run(cx: &Cx, first: StepRequest, bindings: &Bindings, limit: i32) -> Result<Merged> {
    // Ask for one extra match, which shows whether there is another page.
    let first = StepRequest { want: if limit == 0 { 0 } else { limit + 1 }, ..first };
    let head = steps(cx, std::slice::from_ref(&first), bindings).await?.remove(0);
    run_after(cx, first, head, bindings, limit).await
}

/// Returns how many hits of a first step make up the page, if [`run_after`] would succeed without another step.
pub fn whole_page(step: &Stepped, limit: usize) -> Option<usize> {
    let mut bytes = 0;
    let fits = |hit: &&Hit| {
        bytes += hit.json.len();
        bytes <= PAGE_BYTES
    };
    let length = step.hits.iter().take(limit).take_while(fits).count();
    let is_last = step.resume.0.is_empty() || (!step.plan.sorts && length < step.hits.len());
    let is_alone = step.others.is_empty() && split_id(step.way).1 == Extra::Nothing;
    (is_last && is_alone && i64::from(step.plan.examined) <= step.scan_rows).then_some(length)
}

/// Continues [`run`] with the result of the step `first`.
pub async fn run_after(
    cx: &Cx,
    first: StepRequest,
    mut head: Stepped,
    bindings: &Bindings,
    limit: i32,
) -> Result<Merged> {
    let warnings = std::mem::take(&mut head.warnings);
    let other = |other: &Other| StepRequest { part: other.part.clone(), mark: other.mark, ..first.clone() };
    let mut waiting: Vec<StepRequest> = head.others.iter().map(other).collect();
    let plan = ExplainResponse { parts: 1 + waiting.len() as i32, examined: 0, ..head.plan.clone() };
    let (mut merged, budget) = (Merged { plan, warnings, ..Default::default() }, head.scan_rows);
    sdk::trace::note_rows(head.plan.examined.unsigned_abs());
    waiting.extend(merged.take(first, head, limit)?);
    while merged.charged <= budget {
        if waiting.is_empty() {
            return Ok(merged);
        }
        let asked = std::mem::take(&mut waiting);
        if asked.iter().any(|request| request.way != 0) {
            // tidy: sleep because a single node answers steps without yielding, which would block other calls and this call's deadline
            cx.sleep(Duration::from_micros(1)).await;
        }
        for (answer, request) in steps(cx, &asked, bindings).await?.into_iter().zip(asked) {
            sdk::trace::note_rows(answer.plan.examined.unsigned_abs());
            waiting.extend(merged.take(request, answer, limit)?);
        }
    }
    Err(NEEDS_INDEX
        .because(format!("the query reads more than {budget} rows: narrow it, or add an index with CreateIndex")))
}

/// Works like [`run`] for a table of one part, within the current command or query.
pub fn here(
    rows: &impl Read,
    part: &Part,
    first: StepRequest,
    wanted: (&Query, &Derived),
    text: &str,
    limit: i32,
    budget: &mut Budget,
) -> Result<Merged> {
    let mut waiting = vec![StepRequest { want: if limit == 0 { 0 } else { limit + 1 }, ..first }];
    // Each step gets the same budget for related records, because its plan depends on that.
    let (mut merged, related) = (Merged::default(), *budget);
    while let Some(request) = waiting.pop() {
        let (answer, bytes) = step::measured(rows, part, &request, wanted, text, related)?;
        budget.spend(answer.plan.examined as usize, bytes)?;
        waiting.extend(merged.take(request, answer, limit)?);
    }
    Ok(merged)
}

/// Runs one query step in each of several parts of a table. If a part has not yet applied all the writes that were
/// forwarded to it, this waits until it has.
async fn steps(cx: &Cx, requests: &[StepRequest], bindings: &Bindings) -> Result<Vec<Stepped>> {
    let bound = |step: &StepRequest| BoundStepRequest { step: step.clone(), bindings: bindings.clone() };
    let answers = cx.call_all(&requests.iter().map(bound).collect::<Vec<_>>()).await;
    let mut steps = vec![];
    for (answer, request) in answers.into_iter().zip(requests) {
        let mut answer = answer.map_err(as_own)?;
        while answer.behind {
            answer = cx.follow(bound(request), &answer).await.map_err(as_own)?;
        }
        if split_id(request.way).1 == Extra::Missing && request.resume.0.is_empty() {
            // This call starts the index's background scan, which may move entries out of "missing" and so must not
            // come before the step that reads them. Errors are ignored, because the next query tries again.
            let _ = cx.call(BuildRequest { part: request.part.clone() }).await;
        }
        steps.push(answer);
    }
    Ok(steps)
}

impl Merged {
    /// Converts a page to the form that callers receive. Its cursor is valid only for this sort order.
    pub fn shown(self, order_by: &str, direction: Direction) -> bodies::Page {
        let (records, versions) = (Vec::with_capacity(self.hits.len()), Vec::with_capacity(self.hits.len()));
        let mut reply = bodies::Page { records, versions, warnings: self.warnings, ..Default::default() };
        if let (Some((last, _)), Some(_)) = (self.hits.last_key_value(), &self.beyond) {
            reply.cursor = SortKey(last.0.clone()).cursor(order_by, direction);
        }
        // A record that moved in the sort order between two steps can appear twice, so duplicates are removed.
        let mut seen = BTreeSet::new();
        for hit in self.hits.into_values() {
            if self.steps == 1 || seen.insert(hit.id) {
                reply.records.push(wire::exact::print(hit.json));
                reply.versions.push(hit.version);
            }
        }
        reply
    }

    /// Merges the result of a step. Returns the part's next step, if that could still add matches, and the first step
    /// through the part's [extra records](crate::service::index::arrays), if it has any.
    fn take(&mut self, asked: StepRequest, step: Stepped, limit: i32) -> Result<Vec<StepRequest>> {
        self.steps += 1;
        add(&mut self.totals, &step.totals);
        self.plan.examined += step.plan.examined;
        if split_id(asked.way).1 == Extra::Nothing {
            self.charged += i64::from(step.plan.examined);
        }
        let last = step.hits.last().map(|hit| hit.key.clone());
        for hit in step.hits {
            match limit {
                0 => self.groups.add_hit(hit)?,
                _ => self.insert(hit, limit as usize),
            }
        }
        let is_past_page = !step.plan.sorts && last.is_some_and(|last| self.is_beyond(&last));
        let goes_on = !step.resume.0.is_empty() && !is_past_page;
        let (way, extra) = if asked.way == 0 { split_id(step.way) } else { (step.way, Extra::Nothing) };
        let through_extra = (extra != Extra::Nothing).then(|| StepRequest { way: step.way, ..asked.clone() });
        let next = goes_on.then_some(StepRequest { way, resume: step.resume, ..asked });
        Ok(next.into_iter().chain(through_extra).collect())
    }

    fn is_beyond(&self, key: &Bytes) -> bool {
        self.beyond.as_ref().is_some_and(|beyond| key >= beyond)
    }

    fn insert(&mut self, mut hit: Hit, limit: usize) {
        if self.is_beyond(&hit.key) {
            return;
        }
        self.bytes += hit.json.len();
        self.bytes -= self.hits.insert(std::mem::take(&mut hit.key), hit).map_or(0, |twice| twice.json.len());
        while (self.hits.len() > limit || self.bytes > PAGE_BYTES)
            && let Some((key, last)) = self.hits.pop_last()
        {
            self.bytes -= last.json.len();
            self.beyond = Some(key);
        }
    }
}
