//! Reads the rows of one plan, and keeps the best matches or their totals.

use super::{STEP_BYTES, Task};
use crate::api::inner::*;
use crate::service::index::postings::Verdict;
use crate::service::query::groups::{Groups, Texts, add};
use crate::service::query::plan::{self, Plan};
use crate::service::query::walk::{self, Found};
use crate::service::query::{self, ALWAYS, order, unparsed};
use crate::service::record::document::Object;
use crate::service::record::field;
use crate::service::record::keys::Key;
use crate::service::record::selection::Selection;
use crate::service::record::stored::{Borrowed, Record, place, row_at};
use crate::service::record::text::Text;
use sdk::prelude::*;
use serde_json::Value;
use service_support_query::sort_key::{Direction, SortKey};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use wire::exact;

/// Splitting and scoring a word is about as much work as reading this many bytes.
const TOKEN_BYTES: usize = 32;

pub struct Step<'a> {
    task: &'a Task<'a>,
    plan: &'a Plan,
    /// The first matches so far, if they must be sorted. Those of an ordered plan go straight to `out`.
    first: BTreeMap<SortKey, Match>,
    groups: Groups,
    /// The work so far, as a number of bytes read.
    pub bytes: usize,
    out: Stepped,
}

enum Match {
    Read(Record),
    /// The `created` version of a record that the postings have scored. It is read only if it stays on the page.
    Unread(i64),
}

impl<'a> Step<'a> {
    pub(super) fn new(task: &'a Task<'a>, plan: &'a Plan) -> Step<'a> {
        let way = plan::join_id(plan.id, plan.extra);
        let hits = Vec::with_capacity(if plan.is_ordered() { task.req.want.min(128) as usize } else { 0 });
        let out = Stepped { way, hits, resume: task.req.resume.clone(), ..Default::default() };
        Step { task, plan, first: BTreeMap::new(), groups: Groups::default(), bytes: 0, out }
    }

    /// Continues reading where earlier pages and steps ended, until the step has examined `limit` rows.
    pub fn read(&mut self, rows: &impl Read, limit: usize) -> Result<()> {
        let (Task { req, direction, relations, .. }, plan) = (self.task, self.plan);
        let given = |key: Bytes| (!key.0.is_empty()).then_some(SortKey(key.0));
        let paged = || walk::key_at(plan, given(req.after.clone())?.directed(*direction));
        let last = given(std::mem::take(&mut self.out.resume)).or_else(paged);
        let expected = if plan.is_ordered() { req.want as usize } else { usize::MAX };
        let mut selection = self.names().and_then(Selection::of);
        // Rows are cheaper to read forwards. Backwards pays only if the first rows are likely to fill the page.
        let is_sorted_afterwards = !plan.is_ordered() && !req.order_by.is_empty();
        let reading = if is_sorted_afterwards { Direction::Ascending } else { *direction };
        let compared = walk::walk(rows, plan, reading, last.as_ref(), expected, &mut |mut found| {
            let before = relations.left();
            self.visit(rows, &mut found, selection.as_mut())?;
            self.out.plan.examined += 1 + (before.rows - relations.left().rows) as i32;
            self.bytes += before.bytes - relations.left().bytes;
            if self.is_full() && plan.is_ordered() {
                return Ok(ControlFlow::Break(()));
            }
            if (self.out.plan.examined as usize) < limit && self.bytes < STEP_BYTES {
                return Ok(ControlFlow::Continue(()));
            }
            self.out.resume = Bytes(found.key.into());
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
    pub fn finishes_within(&mut self, rows: &impl Read, limit: usize) -> Result<bool> {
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

    /// Returns the top-level names that the step reads in a record, if they are known.
    fn names(&self) -> Option<impl Iterator<Item = String>> {
        let Task { req, query, search, order, derived, .. } = self.task;
        let tested = unparsed::names(query).filter(|_| derived.is_empty() && self.plan.repeats.is_empty())?;
        let sorted = order.iter().map(order::source).filter(|_| !self.plan.is_ordered());
        let totalled = req.fields.iter().chain([&req.total_of]).filter(|field| req.want == 0 && !field.is_empty());
        let searched = search.iter().flat_map(|(_, fields)| fields);
        Some(
            tested.into_iter().chain(sorted.chain(totalled.chain(searched).map(String::as_str)).map(field::first_name)),
        )
    }

    fn visit(&mut self, rows: &impl Read, found: &mut Found, selection: Option<&mut Selection>) -> Result<()> {
        let Task { req, query, scorer, direction, .. } = self.task;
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
        let known = self.plan.term.as_ref().zip(found.score);
        let score = match scorer.as_ref().map(|scorer| scorer.judge(rows, found.created, known)).transpose()? {
            Some(Verdict::NoMatch) => return Ok(()),
            Some(Verdict::Score(score)) if self.plan.is_exact || **query == ALWAYS => {
                let key = self.count_scored(score, found.created);
                return self.offer(rows, key, || Match::Unread(found.created));
            }
            Some(Verdict::Score(score)) => Some(score),
            Some(Verdict::Unknown) | None => None,
        };
        let Some(record) = found.borrowed(rows, self.plan)? else { return Ok(()) };
        let key = match selection.and_then(|selection| selection.read(&record.id, &record.json)) {
            Some(selected) => self.test(found, &record, Object::of_selection(selected), score, || Ok(false))?,
            None => {
                let (document, plan) = (record.document()?, self.plan);
                let is_repeat = || found.is_repeat(rows, plan, &document, &record.id);
                self.test(found, &record, document.object(), score, is_repeat)?
            }
        };
        key.map_or(Ok(()), |key| self.offer(rows, key, || Match::Read(record.into_record())))
    }

    /// Adds a record that matches to the totals, or returns its position. Its `score` may be known already.
    fn test(
        &mut self,
        found: &Found,
        record: &Borrowed,
        values: Object,
        score: Option<f64>,
        is_repeat: impl FnOnce() -> Result<bool>,
    ) -> Result<Option<SortKey>> {
        let Task { req, query, search, order, relations, .. } = self.task;
        // Count the cost of evaluating the query too, because a long query takes as much work as a long record.
        self.bytes += query::cost_in(query, values, record.json.len()).max(record.json.len()).max(req.query.len());
        if !relations.matches_object(query, values)? || is_repeat()? {
            return Ok(None);
        }
        if req.want == 0 {
            return self.total(values).map(|()| None);
        }
        if let Some((wanted, fields)) = search {
            let score = score.or_else(|| {
                let text = Text::of(values, fields, wanted.language);
                self.bytes += text.word_count() * (TOKEN_BYTES + wanted.terms().count());
                wanted.score(&text)
            });
            return Ok(score.map(|score| self.count_scored(score, record.created)));
        }
        Ok(Some(match found.position(self.plan) {
            Some(position) => position,
            None if order.is_empty() => place(record.created),
            None if self.is_past_page(&order[0], values)? => return Ok(None),
            None => order::position(order, &record.id, |field| self.task.value(values, field))?,
        }))
    }

    /// Whether the first key of the order alone shows that a record sorts after a full page, as most records do.
    fn is_past_page(&self, key: &Key, values: Object) -> Result<bool> {
        let Some((last, _)) = self.first.last_key_value().filter(|_| self.is_full()) else { return Ok(false) };
        Ok(order::part(key, |field| self.task.value(values, field))?.directed(self.task.direction) > *last)
    }

    /// Counts a match of a search, and returns its position.
    fn count_scored(&mut self, score: f64, created: i64) -> SortKey {
        self.out.totals.count += 1;
        SortKey::of(Some(&score.into())).then(&place(created))
    }

    /// Keeps a match if its position is among the first so far.
    fn offer(&mut self, rows: &impl Read, position: SortKey, matched: impl FnOnce() -> Match) -> Result<()> {
        let key = position.directed(self.task.direction);
        if !self.has_room_for(&key) {
            return Ok(());
        }
        let matched = matched();
        self.bytes += key.0.len() + if let Match::Read(record) = &matched { record.id.len() } else { 0 };
        if self.plan.is_ordered() {
            return self.add_hit(rows, key, matched);
        }
        if self.is_full() {
            self.first.pop_last();
        }
        self.first.insert(key, matched);
        Ok(())
    }

    fn add_hit(&mut self, rows: &impl Read, key: SortKey, matched: Match) -> Result<()> {
        let req = self.task.req;
        let mut record = match matched {
            Match::Read(record) => record,
            Match::Unread(created) => row_at(rows, created)?.upgraded(self.plan.upgrades(rows)?)?,
        };
        let json = if req.keys_only { String::new() } else { record.take_shown(&req.fields)? };
        self.out.hits.push(Hit { key: Bytes(key.0), id: record.id, version: record.version, json });
        Ok(())
    }

    fn total(&mut self, record: Object) -> Result<()> {
        let StepRequest { total_of, fields: group_by, .. } = self.task.req;
        let mut own = Numbers { count: i32::from(total_of.is_empty()), ..Default::default() };
        let values = match self.task.derived.get(total_of) {
            Some(of) => self.task.relations.values(of, record)?.into_iter().map(Cow::Owned).collect(),
            None if total_of.is_empty() => vec![],
            None => record.values(total_of),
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
        let key = |field: &String| Ok(self.task.value(record, field)?.map_or(Value::Null, Cow::into_owned));
        let key = group_by.iter().map(key).collect::<Result<_>>()?;
        self.groups.add_record(key, own, texts)
    }

    pub fn finish(mut self, rows: &impl Read) -> Result<(Stepped, usize)> {
        self.out.hits.extend(std::mem::take(&mut self.groups).into_hits()?);
        self.out.hits.reserve(self.first.len());
        for (key, matched) in std::mem::take(&mut self.first) {
            self.add_hit(rows, key, matched)?;
        }
        self.out.plan.index = self.plan.index.clone().unwrap_or_default();
        self.out.plan.sorts = !self.plan.is_ordered();
        Ok((self.out, self.bytes))
    }
}
