//! References between records. A deletion is planned in full before anything is written.

use super::fields::{self, Data};
use crate::api::*;
use crate::service::database::limits::too_large;
use crate::service::database::schema::{OnDelete, Reference, Schema, TableSchema};
use crate::service::index::arrays::Extra;
use crate::service::index::{self};
use crate::service::query::budget::Budget;
use crate::service::query::plan::{self as planner, Goal};
use crate::service::query::{self, find, walk};
use crate::service::record::stored::{self, Record};
use crate::service::table::part::{self, Part};
use sdk::prelude::*;
use service_support_query::sort_key::{Direction, SortKey};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// The most rows and bytes of one [`Position::read`].
const PAGE: Budget = Budget { rows: 200, bytes: 512 << 10 };
/// An estimate of what an entry of a history takes besides its record.
const HISTORY_ENTRY_BYTES: usize = 1 << 10;
/// The most bytes that one number of a vector takes in such an entry.
const NUMBER_BYTES: usize = 24;

/// Describes the first of a record's [`changed`] references whose target does not exist.
pub fn dangling(rows: &impl Read, table: &TableSchema, old: Option<&Data>, new: &Data) -> Result<Option<String>> {
    for (field, id) in changed(table, old, new) {
        if !exists(rows, &table.references[field], id)? {
            return Ok(Some(describe_missing(field, &table.references[field])));
        }
    }
    Ok(None)
}

/// Returns the field and the id of each reference in `new` that is not the same in `old`.
pub fn changed<'a, 'b>(table: &'a TableSchema, old: Option<&Data>, new: &'b Data) -> Vec<(&'a str, &'b str)> {
    let id = |field: &str| new.get(field).filter(|value| Some(*value) != old.and_then(|old| old.get(field)))?.as_str();
    table.references.keys().filter_map(|field| Some((field.as_str(), id(field)?))).collect()
}

pub fn exists(rows: &impl Read, reference: &Reference, id: &str) -> Result<bool> {
    Ok(created_of(rows, reference, id)?.is_some())
}

pub fn target(rows: &impl Read, reference: &Reference, id: &str) -> Result<Option<Record>> {
    if id.len() > ID_BYTES_MAX { Ok(None) } else { part::record(&rows.read_section(&reference.table), id) }
}

/// Returns the version at which the target of a reference was created, without reading that record.
pub fn created_of(rows: &impl Read, reference: &Reference, id: &str) -> Result<Option<i64>> {
    if id.len() > ID_BYTES_MAX { Ok(None) } else { part::created(&rows.read_section(&reference.table), id) }
}

fn describe_missing(field: &str, reference: &Reference) -> String {
    format!("{field}: table {} has no record with this id", reference.table)
}

pub fn missing_error(field: &str, reference: &Reference) -> Error {
    let problem = "no record has this id".into();
    let bad = wire::BadField { field: field.into(), keyword: "references".into(), problem };
    MISSING_REFERENCE.because(describe_missing(field, reference)).with_failed_at(|at| at.fields = vec![bad])
}

/// A `restrict` reference from a field of `child` to a record that is deleted.
pub struct Restriction<'a> {
    pub table: &'a str,
    pub id: String,
    pub child: &'a TableSchema,
    field: &'a str,
}

impl Restriction<'_> {
    /// Fails if a record still has the reference.
    pub fn check(&self, rows: &impl Read, budget: &mut Budget) -> Result<()> {
        let found = referring(rows, (self.child, &self.child.references[self.field]), &self.id, 1, budget)?;
        if found.is_empty() { Ok(()) } else { Err(self.error()) }
    }

    pub fn error(&self) -> Error {
        still_referenced(self.table, self.child, self.field)
    }
}

/// Returns up to `limit` records of `child` that refer to `id`.
pub fn referring(
    rows: &impl Read,
    (child, reference): (&TableSchema, &Reference),
    id: &str,
    limit: usize,
    budget: &mut Budget,
) -> Result<Vec<Record>> {
    let section = rows.read_section(&child.name);
    find::records(&section, &Part::load(&section)?, &query::is_exactly(&reference.path, id.into()), limit, budget)
}

/// A position among the records that refer to one record through one field.
#[derive(Default, Serialize, Deserialize)]
pub struct Position {
    /// The ids of the query plans that remain to be read, with the current one last. It is empty at the start.
    plans: Vec<i64>,
    /// The key of the last row that the caller has handled.
    pub after: Bytes,
    /// Whether an update of another field can move a record behind this position.
    pub can_miss_updates: bool,
    pub is_at_end: bool,
}

/// A row that was read in search of referring records. Without an index, most rows do not refer.
pub struct Candidate {
    pub key: Bytes,
    pub record: Record,
    pub refers: bool,
}

impl Position {
    /// Returns the next rows, of which up to `limit` refer to `id`. The caller advances `after`.
    pub fn read(
        &mut self,
        rows: &impl Read,
        (child, reference): (&TableSchema, &Reference),
        id: &str,
        mut limit: usize,
    ) -> Result<Vec<Candidate>> {
        let (section, query) = (rows.read_section(&child.name), query::is_exactly(&reference.path, id.into()));
        let (part, goal) = (Part::load(&section)?, Goal { query: &query, order: None, search: None });
        let resumed = self.plans.last().map(|plan| planner::resumed(&section, &part, &goal, *plan));
        let plan = match resumed.filter(|plan| !plan.as_ref().is_err_and(|error| error.is(&INDEX_DROPPED))) {
            Some(plan) => plan?,
            None => {
                let plan = planner::cheapest(&section, planner::candidates(&section, &part, &goal)?)?;
                let extra = (plan.extra != Extra::Nothing).then(|| planner::join_id(plan.id, plan.extra));
                (self.plans, self.after) = (extra.into_iter().chain([plan.id]).collect(), Bytes::default());
                self.can_miss_updates = plan.index.as_ref().is_some_and(|index| *index != reference.path);
                plan
            }
        };
        let (mut page, mut budget) = (vec![], PAGE);
        let last = Some(SortKey(self.after.0.clone())).filter(|key| !key.0.is_empty());
        walk::walk(&section, &plan, Direction::Ascending, last.as_ref(), limit, &mut |mut found| {
            let Some(record) = found.record(&section, &plan)? else { return Ok(ControlFlow::Continue(())) };
            let document = record.document()?;
            let refers =
                query::matches(&query, &document) && !found.is_repeat(&section, &plan, &document, &record.id)?;
            limit -= usize::from(refers);
            let is_full = limit == 0 || budget.spend(1, record.json.len()).is_err();
            page.push(Candidate { key: Bytes(found.key.into()), record, refers });
            Ok(if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        if page.is_empty() {
            self.plans.pop();
            (self.after, self.is_at_end) = (Bytes::default(), self.plans.is_empty());
        }
        Ok(page)
    }
}

/// Returns `table` and the tables to which its deletions can cascade.
pub fn reach<'a>(schema: &'a Schema, table: &'a str) -> BTreeSet<&'a str> {
    let (mut found, mut waiting) = (BTreeSet::from([table]), vec![table]);
    while let Some(table) = waiting.pop() {
        for (child, _, reference) in schema.referrers(table) {
            if reference.on_delete == OnDelete::Cascade && found.insert(&child.name) {
                waiting.push(&child.name);
            }
        }
    }
    found
}

/// Fails if a short search finds a `restrict` reference to the record in a table that its cascade cannot reach.
pub fn check_unprotected(rows: &impl Read, schema: &Schema, table: &str, id: &str) -> Result<()> {
    let reach = reach(schema, table);
    for (child, field, reference) in schema.referrers(table) {
        if reference.on_delete == OnDelete::Restrict
            && !reach.contains(&*child.name)
            && Position::default().read(rows, (child, reference), id, 1)?.iter().any(|row| row.refers)
        {
            return Err(still_referenced(table, child, field));
        }
    }
    Ok(())
}

pub fn still_referenced(table: &str, child: &TableSchema, field: &str) -> Error {
    STILL_REFERENCED
        .because(format!("{}.{field} still refers to a record of {table} that would be deleted", child.name))
}

/// Returns a record without the fields in `names`. It fails if removing them makes a valid record violate its schema.
pub fn without(table: &TableSchema, id: &str, old: &Data, names: &[&str], now: Time) -> Result<Data> {
    let mut new = old.clone();
    new.retain(|name, _| !names.contains(&name.as_str()));
    fields::stamp(table, Some(old), &Data::new(), &mut new, None, now);
    match table.problem(id, &new)? {
        Some(problem) if table.problem(id, old)?.is_none() => {
            Err(INVALID_RECORD.because(format!("a reference of {} cannot be unset: {problem}", table.name)))
        }
        _ => Ok(new),
    }
}

/// The changes that are needed to delete one record.
pub struct Plan<'a> {
    /// The record itself, followed by the records that are deleted by cascade.
    pub deleted: Vec<(&'a TableSchema, Record)>,
    /// The records that lose references, with their new fields.
    pub updated: Vec<(&'a TableSchema, Record, Data)>,
}

impl Plan<'_> {
    pub fn records(&self) -> usize {
        self.deleted.len() + self.updated.len()
    }

    /// Estimates the size of the index entries of the records that the plan changes, of their copies for triggers
    /// and histories, and of the rows that release their files.
    pub fn entries_bytes(&self, rows: &impl Read) -> Result<usize> {
        let (deleted, mut bytes) = (self.deleted.iter().map(|(table, record)| (table, record)), 0);
        for (table, record) in deleted.chain(self.updated.iter().map(|(table, record, _)| (table, record))) {
            bytes += index::entries_bytes(&Part::load(&rows.read_section(&table.name))?.indexes, record)?;
            if !table.triggers.is_empty() {
                bytes += 2 * record.json.len();
            }
            if table.history.is_some() {
                let dimensions = table.vector.as_ref().and_then(|vector| vector.dimensions).unwrap_or(0);
                bytes += record.json.len() + dimensions * NUMBER_BYTES + HISTORY_ENTRY_BYTES;
            }
            if !table.files.is_empty() {
                bytes += 4 * record.json.len();
            }
        }
        Ok(bytes)
    }
}

/// Plans a deletion that may change up to `room` records.
pub fn plan<'a>(
    rows: &impl Read,
    schema: &'a Schema,
    root: (&'a TableSchema, Record),
    room: usize,
    budget: &mut Budget,
) -> Result<Plan<'a>> {
    plan_with(rows, schema, root, room, budget, &mut |restriction| Err(restriction.error()))
}

/// Like [`plan`], but lets `on_restriction` decide about the `restrict` references that would remain.
pub fn plan_with<'a>(
    rows: &impl Read,
    schema: &'a Schema,
    (table, record): (&'a TableSchema, Record),
    room: usize,
    budget: &mut Budget,
    on_restriction: &mut dyn FnMut(Restriction<'a>) -> Result<()>,
) -> Result<Plan<'a>> {
    let mut gone = BTreeSet::from([(&*table.name, record.id.clone())]);
    let mut deleted = vec![(table, record)];
    let mut next = 0;
    while let Some((table, id)) = deleted.get(next).map(|(table, record)| (*table, record.id.clone())) {
        if deleted.len() > room {
            return Err(too_large("records"));
        }
        for (child, _, reference) in schema.referrers(&table.name) {
            if reference.on_delete == OnDelete::Cascade {
                let found = referring(rows, (child, reference), &id, room + 1, budget)?;
                let new = found.into_iter().filter(|record| gone.insert((&*child.name, record.id.clone())));
                deleted.extend(new.map(|record| (child, record)));
            }
        }
        next += 1;
    }
    let mut unset = BTreeMap::new();
    for (table, record) in &deleted {
        for (child, field, reference) in schema.referrers(&table.name) {
            let limit = match reference.on_delete {
                OnDelete::Cascade => continue,
                // Reading one record more than the plan deletes from this table is enough to find a referring record
                // that would remain.
                OnDelete::Restrict => 1 + deleted.iter().filter(|(table, _)| table.name == child.name).count(),
                OnDelete::Unset => room + 1,
            };
            for found in referring(rows, (child, reference), &record.id, limit, budget)? {
                let key = (&*child.name, found.id.clone());
                match reference.on_delete {
                    _ if gone.contains(&key) => {}
                    OnDelete::Restrict => {
                        on_restriction(Restriction { table: &table.name, id: record.id.clone(), child, field })?;
                        break;
                    }
                    _ => unset.entry(key).or_insert((child, found, vec![])).2.push(field),
                }
            }
            if deleted.len() + unset.len() > room {
                return Err(too_large("records"));
            }
        }
    }
    let mut updated = vec![];
    for (table, record, names) in unset.into_values() {
        let data = without(table, &record.id, &stored::object(&record.json)?, &names, rows.now())?;
        updated.push((table, record, data));
    }
    Ok(Plan { deleted, updated })
}
