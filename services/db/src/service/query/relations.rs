//! Evaluates the [tests and values](super::related) that need other records, within a budget.
//!
//! Testing a record can search another table, whose records are tested in turn, so the search is in this module too.

use super::budget::Budget;
use super::distance::Point;
use super::plan::{Goal, Plan};
use super::related::{Link, Operand, Related, Resolved};
use super::rule::keys;
use super::walk::Found;
use super::{Comparison, NEVER, Query, Test, plan, walk};
use crate::api::ID_BYTES_MAX;
use crate::service::index::arrays::Extra;
use crate::service::query;
use crate::service::record::document::{Document, Object};
use crate::service::record::mark::MARKS;
use crate::service::record::stored::Record;
use crate::service::table::part::{self, Part};
use sdk::{Read, Result, View};
use serde_json::{Map, Value};
use service_support_query::sort_key::{Direction, SortKey};
use service_support_query::syntax::{Expr, is_scalar};
use std::borrow::Cow;
use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::rc::Rc;

/// The most that one step of a query reads of related records. A step ends long before that, unless a single record
/// has so many children.
pub const STEP_BUDGET: Budget = Budget { rows: 200_000, bytes: 64 << 20 };
/// The most that [`matches`] reads for one record.
const RECORD_BUDGET: Budget = Budget { rows: 2000, bytes: 4 << 20 };
/// Parsed parents are kept until their JSON reaches this size.
const CACHE_BYTES: usize = 512 << 10;

/// Returns what stands in for a parent that is missing or hidden.
pub fn missing() -> Document {
    Document { id: Value::Null, data: Map::new() }
}

/// Tests one record against a query that may need related records.
pub fn matches(rows: &impl Read, query: &Query, document: &Document) -> Result<bool> {
    Relations::new(rows, RECORD_BUDGET).matches(query, document)
}

/// Reads related records within a budget. It remembers results by the address of their test, so the queries that it
/// evaluates must outlive it.
pub struct Relations<'a> {
    pub rows: View<'a>,
    left: Cell<Budget>,
    parts: RefCell<BTreeMap<String, Rc<Part>>>,
    /// The parents, by table and id, with the size of their JSON.
    parents: RefCell<BTreeMap<(String, String), Parent>>,
    parents_bytes: Cell<usize>,
    counts: RefCell<BTreeMap<(usize, SortKey), usize>>,
}

pub(super) type Parent = (Rc<Document>, usize);

impl<'a> Relations<'a> {
    pub fn new(rows: &'a impl Read, budget: Budget) -> Relations<'a> {
        let (parts, parents, parents_bytes, counts) = Default::default();
        Relations { rows: rows.read_section(""), left: Cell::new(budget), parts, parents, parents_bytes, counts }
    }

    /// Runs `read`, and takes what it reads from `budget`.
    pub fn within<T>(rows: &impl Read, budget: &mut Budget, read: impl FnOnce(&Relations) -> Result<T>) -> Result<T> {
        let relations = Relations::new(rows, *budget);
        let result = read(&relations);
        *budget = relations.left();
        result
    }

    pub fn left(&self) -> Budget {
        self.left.get()
    }

    pub fn spend(&self, rows: usize, bytes: usize) -> Result<()> {
        let mut left = self.left.get();
        left.spend(rows, bytes).map(|()| self.left.set(left))
    }

    /// Returns the rows and the state of a table.
    pub fn table(&self, name: &str) -> Result<(View<'_>, Rc<Part>)> {
        let (section, mut parts) = (self.rows.read_section(name), self.parts.borrow_mut());
        if !parts.contains_key(name) {
            parts.insert(name.into(), Rc::new(Part::load(&section)?));
        }
        Ok((section, parts[name].clone()))
    }

    /// A read rule comes first among the conditions, so a caller's query is never evaluated on a hidden record.
    pub fn matches(&self, query: &Query, document: &Document) -> Result<bool> {
        self.matches_object(query, document.object())
    }

    pub fn matches_object(&self, query: &Query, record: Object) -> Result<bool> {
        let Expr::All(parts) = query else { return Ok(self.holds(query, record)? == Some(true)) };
        for part in parts {
            if !self.matches_object(part, record)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn holds(&self, query: &Query, object: Object) -> Result<Option<bool>> {
        let failure = OnceCell::new();
        let answer = query::holds_in(query, object, &|field, related, object| match failure.get() {
            Some(_) => None,
            None => self.test(field, related, object).unwrap_or_else(|error| {
                failure.get_or_init(|| error);
                None
            }),
        });
        failure.into_inner().map_or(Ok(answer), Err)
    }

    fn test(&self, field: &str, related: &Related, object: Object) -> Result<Option<bool>> {
        match related {
            Related::Parent(link, condition) => {
                let (parent, bytes) = self.parent(link, object)?;
                self.spend(0, query::cost_in(condition, parent.object(), bytes))?;
                self.holds(condition, parent.object())
            }
            Related::Children(link, condition) => {
                let is_found = self.children(link, condition, object, 1)? > 0;
                Ok((is_found || !has_unknown_lookup(condition)).then_some(is_found))
            }
            Related::Compared(left, operator, right) => {
                // A count that is compared with a constant can stop just above it.
                let most = match right {
                    Operand::Value(value) => value.as_f64().map_or(usize::MAX, |n| (n as usize).saturating_add(1)),
                    _ => usize::MAX,
                };
                let values = self.value_up_to(left, object, most)?.zip(self.value(right, object)?);
                Ok(values.and_then(|(left, right)| query::compare(&left, *operator, right)))
            }
            Related::Unmarked { cascade, table } => {
                let named = object.value(field);
                let Some(id) = named.as_deref().and_then(Value::as_str).filter(|id| id.len() <= ID_BYTES_MAX) else {
                    return Ok(Some(true));
                };
                let mark = self.rows.read_section(table).get_at(&MARKS, &(cascade.clone(), id.to_string()))?;
                Ok(Some(mark.is_none()))
            }
            Related::Member(lookup) => object.value(field).map_or(Ok(None), |value| {
                let key = (std::ptr::from_ref(lookup).addr(), SortKey::of(Some(&value)));
                let count = self.remembered(key, || lookup.has(self, &value).map(usize::from))?;
                Ok(lookup.answer(&value, count > 0))
            }),
        }
    }

    /// Returns the value of an operand, unless it is missing or its path passes through an array.
    pub fn value(&self, operand: &Operand, object: Object) -> Result<Option<Value>> {
        self.value_up_to(operand, object, usize::MAX)
    }

    /// Returns all values of an operand, whose path may pass through an array.
    pub fn values(&self, operand: &Operand, object: Object) -> Result<Vec<Value>> {
        match operand {
            Operand::Parent(link, inner) => self.values(inner, self.parent(link, object)?.0.object()),
            Operand::Field(field) => {
                let values: Vec<_> = object.values(field).into_iter().map(Cow::into_owned).collect();
                self.spend(0, values.iter().map(size).sum()).map(|()| values)
            }
            _ => self.value(operand, object).map(Vec::from_iter),
        }
    }

    fn value_up_to(&self, operand: &Operand, object: Object, most: usize) -> Result<Option<Value>> {
        match operand {
            Operand::Value(value) => Ok(Some(value.clone())),
            Operand::Field(field) => {
                let value = object.value(field).map(Cow::into_owned);
                self.spend(0, value.as_ref().map_or(0, size)).map(|()| value)
            }
            Operand::Parent(link, inner) => match self.parent(link, object)? {
                (parent, _) if parent.id.is_null() && matches!(**inner, Operand::Field(_)) => Ok(None),
                (parent, _) => self.value_up_to(inner, parent.object(), most),
            },
            Operand::Distance(place, point) => {
                Ok(self.value(place, object)?.as_ref().and_then(Point::of).map(|place| point.metres(place).into()))
            }
            Operand::Count(_, condition) if has_unknown_lookup(condition) => Ok(None),
            Operand::Count(link, condition) => Ok(Some(self.children(link, condition, object, most)?.into())),
        }
    }

    /// Returns the parent that `object` names, which is [`missing`] if there is none or it is hidden.
    fn parent(&self, link: &Link, object: Object) -> Result<Parent> {
        let (named, none) = (object.value(&link.path), || Ok((Rc::new(missing()), 0)));
        let Some(id) = named.as_deref().and_then(Value::as_str).filter(|_| *link.rule != NEVER) else { return none() };
        let key = (link.table.clone(), id.to_string());
        let known = self.parents.borrow().get(&key).cloned();
        let parent = match known {
            Some(parent) => parent,
            None => {
                self.spend(1, 0)?;
                let Some(record) = part::record(&self.rows.read_section(&link.table), id)? else { return none() };
                let bytes = record.json.len();
                self.spend(0, bytes)?;
                let (parent, mut parents) = ((Rc::new(record.document()?), bytes), self.parents.borrow_mut());
                if self.parents_bytes.replace(self.parents_bytes.get() + bytes) > CACHE_BYTES {
                    parents.clear();
                    self.parents_bytes.set(bytes);
                }
                parents.insert(key, parent.clone());
                parent
            }
        };
        if self.matches(&link.rule, &parent.0)? { Ok(parent) } else { none() }
    }

    /// Counts the visible children that match `condition`, up to `most`.
    fn children(&self, link: &Link, condition: &Query, object: Object, most: usize) -> Result<usize> {
        let Some(id) = object.value("id").filter(|id| id.is_string()) else { return Ok(0) };
        self.remembered((std::ptr::from_ref(link).addr(), SortKey::of(Some(&id))), || {
            self.spend(1, 0)?;
            let query = link.visible(Expr::All(vec![query::is_exactly(&link.path, (*id).clone()), condition.clone()]));
            count(self, &link.table, &query, most)
        })
    }

    fn remembered(&self, key: (usize, SortKey), count: impl FnOnce() -> Result<usize>) -> Result<usize> {
        if let Some(known) = self.counts.borrow().get(&key) {
            return Ok(*known);
        }
        let count = count()?;
        self.counts.borrow_mut().insert(key, count);
        Ok(count)
    }
}

/// Estimates the work of copying a value, as a number of bytes read.
fn size(value: &Value) -> usize {
    match value {
        Value::String(text) => 1 + text.len(),
        Value::Array(items) => 1 + items.iter().map(size).sum::<usize>(),
        Value::Object(fields) => 1 + fields.iter().map(|(name, value)| name.len() + size(value)).sum::<usize>(),
        _ => 1,
    }
}

/// Whether a condition tests a lookup that depends on something unknown about the caller. That no child matches such a
/// condition proves nothing, and must not admit the caller.
fn has_unknown_lookup(condition: &Query) -> bool {
    fn in_operand(operand: &Operand) -> bool {
        match operand {
            Operand::Parent(_, inner) | Operand::Distance(inner, _) => in_operand(inner),
            Operand::Count(_, condition) => has_unknown_lookup(condition),
            Operand::Value(_) | Operand::Field(_) => false,
        }
    }
    condition.contains(&|part| match (part, Related::of(part)) {
        (Expr::Is(Comparison { test: Test::Among(keys), .. }), _) => keys.first().is_some_and(SortKey::is_nothing),
        (_, Some(Related::Member(lookup))) => !lookup.is_known,
        (_, Some(Related::Parent(_, inner) | Related::Children(_, inner))) => has_unknown_lookup(inner),
        (_, Some(Related::Compared(left, _, right))) => in_operand(left) || in_operand(right),
        (_, Some(Related::Unmarked { .. }) | None) => false,
    })
}

/// Like [`each`](super::find::each), within the budget of `relations` and without [narrowing](super::narrow) the query.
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

pub(super) type OnRow<'a> = &'a mut dyn FnMut(&Plan, Found) -> Result<ControlFlow<()>>;

/// Calls `on_row` for each row of the cheapest plan until it returns a break.
pub(super) fn candidates(rows: &impl Read, part: &Part, query: &Query, expected: usize, on_row: OnRow) -> Result<()> {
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

impl Resolved {
    /// Returns whether a record gives the lookup this value, however many values it has.
    pub fn has(&self, relations: &Relations, value: &Value) -> Result<bool> {
        if value.is_null() || !is_scalar(value) || self.condition == query::NEVER {
            return Ok(false);
        }
        let query = Expr::All(vec![self.condition.clone(), has_value(&self.field, value)]);
        Ok(count(relations, &self.table, &query, 1)? > 0)
    }
}

fn has_value(field: &Operand, value: &Value) -> Query {
    match field {
        Operand::Field(field) => {
            let test = Test::Among(keys(std::slice::from_ref(value)));
            Expr::Is(Comparison { field: field.clone(), test, is_strict: true })
        }
        Operand::Parent(link, inner) => Related::Parent(link.clone(), has_value(inner, value)).into_query(),
        Operand::Value(_) | Operand::Count(..) | Operand::Distance(..) => query::NEVER,
    }
}
