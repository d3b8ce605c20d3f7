//! Transactions. Every write to a database is a transaction. Each transaction is one command, so they run one after
//! another.
//!
//! A write is tested in this order: the end user's rule, the record's existence, its condition and version, protected
//! fields, the JSON Schema. Its [constraints](constraints) can wait for the commit. Rules are evaluated before the
//! write changes anything, so a write sees the earlier writes of its transaction but never its own effect.

pub mod checks;
pub mod constraints;
pub mod imports;
pub mod selection;
pub mod submit;
pub mod transact;

use super::conversion::guard::{self, Written};
use super::events::Events;
use super::integrity::failed_indexes::NewValues;
use super::integrity::fields::Data;
use super::integrity::references::{Plan, Restriction};
use super::integrity::{fields, marks, references, tombstones, typed_write, user_tables};
use super::limits::{BYTES_MAX, ENTRIES_BYTES_MAX, READ_BUDGET, RECORDS_MAX, charge, is_too_large, too_large};
use super::rules::permissions;
use super::schema::{Schema, Setter, TableSchema};
use super::vectors::vector_records;
use crate::api::*;
use crate::service::access::not_allowed;
use crate::service::query::budget::Budget;
use crate::service::query::relations::Relations;
use crate::service::query::rule::User;
use crate::service::query::{self, Query};
use crate::service::record::document::Object;
use crate::service::record::stored::{self, Record};
use crate::service::table::head::TableState;
use crate::service::table::history::{self, Recorder};
use crate::service::table::part;
use crate::service::vector;
use crate::service::write::commit::not_found;
use constraints::{Constraints, Fault};
use sdk::prelude::*;
use selection::Selector;
use serde_json::Value;
use service_support_common::versions;
use std::collections::BTreeMap;
use wire::BadField;

/// The state of a command that changes records.
pub struct Transaction<'a> {
    schema: &'a Schema,
    user: Option<User>,
    pub budget: Budget,
    /// The number of records that have been changed.
    pub changed: usize,
    /// The number of new records in each table that limits them.
    pub created: BTreeMap<&'a str, u32>,
    written_bytes: usize,
    /// For each changed table that keeps a history, the recorder that adds the replaced records to it.
    recorders: BTreeMap<&'a str, Option<Recorder>>,
    recorded_bytes: u64,
    events: Events,
    /// Whether a deletion that is too large begins a [cascade](super::deletion::cascade), and the id of that cascade.
    pub may_take_steps: bool,
    pub cascade: Option<String>,
    pub is_of_migration: bool,
    /// Whether the transaction is an import, whose records bring their own times.
    pub keeps_stamps: bool,
    pub constraints: Constraints<'a>,
    unindexed: NewValues,
    /// Whether the id of the current write has just been generated, so that no record has it or has had it.
    pub has_random_id: bool,
}

impl<'a> Transaction<'a> {
    pub fn new(schema: &'a Schema, user: Option<User>) -> Transaction<'a> {
        let events = Events::new(user.as_ref().map_or("", |user| &user.id));
        let (budget, recorders) = (READ_BUDGET, BTreeMap::new());
        Transaction {
            schema,
            constraints: Constraints::new(schema, user.is_some()),
            unindexed: NewValues::default(),
            user,
            budget,
            changed: 0,
            created: BTreeMap::new(),
            written_bytes: 0,
            recorders,
            recorded_bytes: 0,
            events,
            may_take_steps: false,
            cascade: None,
            is_of_migration: false,
            keeps_stamps: false,
            has_random_id: false,
        }
    }

    /// Names the user on whose behalf a server makes the changes.
    pub fn on_behalf_of(mut self, user: String) -> Transaction<'a> {
        self.events.on_behalf_of = user;
        self
    }

    pub fn finish(self, tx: &mut Tx) -> Result<()> {
        self.unindexed.check(tx)?;
        for (table, recorder) in self.recorders {
            recorder.map_or(Ok(()), |recorder| recorder.finish(&mut tx.section(table)))?;
        }
        self.events.publish(tx)
    }

    /// Returns whether the caller passes `rule` for a record.
    fn allows(&mut self, tx: &Tx, table: &TableSchema, rule: &str, id: &str, data: &Data) -> Result<bool> {
        let Some(user) = &self.user else { return Ok(true) };
        let id = Value::from(id);
        permissions::allows(tx, self.schema, user, (&table.name, rule), Object::of_record(&id, data), &mut self.budget)
    }

    fn need(&mut self, tx: &Tx, table: &TableSchema, rule: &str, id: &str, data: &Data) -> Result<()> {
        if self.allows(tx, table, rule, id, data)? { Ok(()) } else { Err(not_allowed()) }
    }

    /// Returns the write's version.
    pub fn write(
        &mut self,
        tx: &mut Tx,
        selector: &Selector<'a>,
        write: &Write,
        condition: Option<&Query>,
    ) -> Result<i64> {
        let table = selector.table;
        let is_converting = guard::check_write(tx, &table.name, self.is_of_migration)?;
        let held = if self.has_random_id { None } else { part::record(&tx.read_section(&table.name), &write.id)? };
        if let Some((condition, held)) = condition.zip(held.as_ref()).filter(|_| write.op != Op::Create) {
            self.check_condition(tx, selector, write.op, held, condition)?;
        }
        match (write.op, held) {
            (Op::Update | Op::Delete, None) if self.user.is_some() => Err(not_allowed()),
            (Op::Update, None) => Err(not_found()),
            (Op::Delete, None) if condition.is_some() => {
                Err(CONDITION_FAILED.because("where: the record does not exist"))
            }
            (Op::Delete, None) => versions::check(None, false, write.if_version).map(|()| 0),
            (Op::Delete, Some(held)) => {
                self.need(tx, table, &table.rules.delete, &write.id, &stored::object(&held.json)?)?;
                charge(&mut self.budget, &held)?;
                self.check_version(Some(&held), write)?;
                self.delete(tx, table, held)
            }
            (_, held) => self.put(tx, table, held, write, is_converting),
        }
    }

    fn check_condition(
        &mut self,
        tx: &Tx,
        selector: &Selector,
        op: Op,
        held: &Record,
        condition: &Query,
    ) -> Result<()> {
        let (table, document) = (selector.table, held.document()?);
        let rule = if op == Op::Delete { &table.rules.delete } else { &table.rules.update };
        self.need(tx, table, rule, &held.id, &document.data)?;
        selector.need_readable(tx, held, &mut self.budget)?;
        self.budget.spend(0, query::cost(condition, &document, held.json.len()))?;
        if Relations::within(tx, &mut self.budget, |relations| relations.matches(condition, &document))? {
            return Ok(());
        }
        Err(CONDITION_FAILED.because("where: the record does not match"))
    }

    fn delete(&mut self, tx: &mut Tx, table: &'a TableSchema, record: Record) -> Result<i64> {
        let (id, room) = (record.id.clone(), RECORDS_MAX.saturating_sub(self.changed));
        let mut note = |it: Restriction<'a>| self.constraints.add(tx, it.table, &it.id.clone(), Fault::Referenced(it));
        let plan = references::plan_with(&*tx, self.schema, (table, record), room, &mut self.budget, &mut note);
        let takes_steps = self.may_take_steps
            && match &plan {
                Ok(plan) if plan.records() == 1 => false,
                Ok(plan) => self.check_room(plan).is_err() || plan.entries_bytes(tx)? > ENTRIES_BYTES_MAX,
                Err(error) => is_too_large(error),
            };
        if !takes_steps {
            let plan = plan?;
            self.constraints.check_plan(tx, &plan, &mut self.budget)?;
            return self.carry_out(tx, plan);
        }
        let user = self.user.as_ref().map_or("", |user| &user.id);
        let on_behalf_of = &self.events.on_behalf_of;
        self.cascade = Some(marks::begin_or_join(tx, self.schema, &table.name, &id, user, on_behalf_of)?);
        Ok(0)
    }

    fn check_version(&self, held: Option<&Record>, write: &Write) -> Result<()> {
        match held.map(|held| held.version) {
            Some(_) if write.op == Op::Create => Err(ALREADY_EXISTS.because("record already exists")),
            // An end user may be allowed to write a record but not to read it, so this error leaves its version out.
            Some(version) if self.user.is_some() && ![0, version].contains(&write.if_version) => {
                Err(OTHER_VERSION.because(format!("the version is not {}", write.if_version)))
            }
            version => versions::check(version, false, write.if_version),
        }
    }

    /// Creates or updates a record.
    fn put(
        &mut self,
        tx: &mut Tx,
        table: &'a TableSchema,
        held: Option<Record>,
        write: &Write,
        is_converting: bool,
    ) -> Result<i64> {
        let id = &write.id;
        // A create is checked as if its id were unused, so only a user who may create the record learns that the id is
        // taken.
        let old =
            held.as_ref().filter(|_| write.op != Op::Create).map(|held| stored::object(&held.json)).transpose()?;
        let rule = if old.is_some() { &table.rules.update } else { &table.rules.create };
        if let Some(old) = &old {
            self.need(tx, table, rule, id, old)?;
            held.iter().try_for_each(|held| charge(&mut self.budget, held))?;
            // The user must also pass the read rule, because whether an increment succeeds reveals something about the
            // stored value.
            if fields::has_operators(write) {
                self.need(tx, table, &table.rules.read, id, old)?;
            }
        } else {
            user_tables::admit(tx, table, id, self.user.as_ref())?;
        }
        let is_closed = self.user.is_some() && rule.is_empty();
        let mut readable = |old| Ok(self.allows(tx, table, &table.rules.read, id, old)?.then_some(old));
        let write = typed_write::prepare(table, write, || old.as_ref().map_or(Ok(None), &mut readable));
        let write = &*write.map_err(|error| if is_closed { not_allowed() } else { error })?;
        let mut new = match fields::requested(table, old.as_ref(), write) {
            Err(_) if old.is_none() && self.user.is_some() => return Err(not_allowed()),
            requested => requested?,
        };
        let requested = (self.user.is_some() && !table.fields.is_empty()).then(|| new.clone());
        self.stamp(tx, table, old.as_ref(), write, &mut new)?;
        self.need(tx, table, rule, id, &new)?;
        self.check_version(held.as_ref(), write)?;
        if let Some(requested) = requested {
            self.check_fields(tx, table, write, old.as_ref(), &requested, &new)?;
        }
        let vector = vector_records::take(table, old.as_ref(), &write.unset, &mut new)?;
        self.written_bytes += vector.bytes();
        let validated = fields::to_validate(table, old.as_ref(), &new, tx.now());
        if table.problem(id, &validated)?.is_some() {
            self.refuse_unfit(tx, table, write, old.as_ref(), &validated)?;
        }
        marks::check_write(tx, table, id, old.as_ref(), &new)?;
        if old.is_none() && !self.has_random_id {
            let is_awaited = self.constraints.is_awaited(&table.name, id);
            tombstones::claim(tx, self.schema, &table.name, id, self.user.as_ref(), is_awaited)?;
        }
        self.unindexed.note(tx, table, id, old.as_ref(), &new)?;
        let dangling = self.constraints.dangling(tx, table, old.as_ref(), &new)?;
        let (created, is_of_migration) = (held.as_ref().map(|held| held.created), self.is_of_migration);
        let version = self.store(tx, table, id, held, &new)?;
        let (position, given) = (created.unwrap_or(version), &write.record.0);
        if table.vector.is_some() {
            let mut section = tx.section(&table.name);
            vector_records::follow(&mut section, table, position, old.as_ref(), &new)?;
            vector_records::apply(&mut section, position, vector)?;
        } else if !write.unset.is_empty() {
            vector_records::unset_undeclared(&mut tx.section(&table.name), position, &write.unset)?;
        }
        if is_converting {
            let written = Written { position, version, old: old.as_ref(), new: &new, given, is_of_migration };
            guard::follow(tx, table, &written)?;
        }
        dangling.into_iter().try_for_each(|fault| self.constraints.add(tx, &table.name, id, fault))?;
        Ok(version)
    }

    /// Refuses a record that does not fit its schema, unless only the formats of its earlier values are wrong.
    fn refuse_unfit(
        &mut self,
        tx: &mut Tx,
        table: &'a TableSchema,
        write: &Write,
        old: Option<&Data>,
        new: &Data,
    ) -> Result<()> {
        // A user who cannot read the record learns only about the fields that they have written, and not whether these
        // had the same values before.
        let is_readable = old.map_or(Ok(true), |old| self.allows(tx, table, &table.rules.read, &write.id, old))?;
        let mut held = old.cloned();
        held.iter_mut().for_each(|held| held.retain(|name, _| is_readable || !fields::is_named(write, name)));
        let Some((problem, mut bad)) = table.problems_of_write(&write.id, held, new)? else { return Ok(()) };
        if !is_readable {
            bad.retain(|BadField { field, .. }| fields::is_named(write, field.split('.').next().unwrap_or(field)));
        }
        Err(INVALID_RECORD.because(problem).with_failed_at(|failed_at| failed_at.fields = bad))
    }

    /// Sets the fields that the server maintains. [`Transaction::check_fields`] refuses an end user's own values.
    fn stamp(&self, tx: &Tx, table: &TableSchema, old: Option<&Data>, write: &Write, new: &mut Data) -> Result<()> {
        let is_protected = !self.keeps_stamps && self.user.is_none();
        if is_protected && let Some(name) = fields::supplied_stamp(table, old, write) {
            let why = "the database sets this field. To import its values, use Batch or Transact with keep_stamps";
            return Err(protected(name, why));
        }
        let given = if is_protected { &Data::new() } else { &write.record.0 };
        fields::stamp(table, old, given, new, self.user.as_ref(), tx.now());
        Ok(())
    }

    /// Refuses an end user's change to a protected field. In a new record, a change is a value other than the default.
    /// In a record that the user cannot read, every field that the write names counts as changed, because the answer
    /// would otherwise confirm a guess of its value.
    fn check_fields(
        &mut self,
        tx: &Tx,
        table: &TableSchema,
        write: &Write,
        old: Option<&Data>,
        requested: &Data,
        new: &Data,
    ) -> Result<()> {
        let before = old.map_or_else(|| fields::defaults(table), |old| fields::completed(table, old));
        let id = &write.id;
        let is_named = |name: &String| fields::is_named(write, name);
        let is_hidden = match old {
            Some(old) if table.fields.keys().any(is_named) => !self.allows(tx, table, &table.rules.read, id, old)?,
            _ => false,
        };
        // The stored vector is not in the record, so it cannot be compared either.
        let is_changed = |name: &String| {
            requested.get(name) != before.get(name) || ((is_hidden || table.is_vector(name)) && is_named(name))
        };
        for (name, setter) in table.fields.iter().filter(|(name, _)| is_changed(name)) {
            let is_allowed = match (setter, old) {
                (Setter::Fixed, None) => true,
                (Setter::Creator, None) => self.user.as_ref().is_some_and(|user| {
                    !user.id.is_empty() && requested.get(name).and_then(Value::as_str) == Some(&user.id)
                }),
                (Setter::Rule(rule), None) => self.allows(tx, table, rule, id, new)?,
                (Setter::Rule(rule), Some(old)) => {
                    self.allows(tx, table, rule, id, old)? && self.allows(tx, table, rule, id, new)?
                }
                _ => false,
            };
            if !is_allowed {
                return Err(protected(name, "the caller may not set or change this field"));
            }
        }
        Ok(())
    }

    /// Fails, without writing anything, if the records that a plan updates do not fit into the transaction.
    pub fn check_room(&self, plan: &Plan) -> Result<()> {
        // The extra 512 bytes leave room for an `updated_at` field, which the record may not have yet.
        let bytes: usize = plan.updated.iter().map(|(_, record, _)| record.json.len() + 512).sum();
        if self.written_bytes + bytes > BYTES_MAX { Err(too_large("bytes")) } else { Ok(()) }
    }

    /// Carries out a deletion, and returns the version at which its first record was deleted.
    pub fn carry_out(&mut self, tx: &mut Tx, plan: Plan<'a>) -> Result<i64> {
        let mut first = None;
        for (table, record) in plan.deleted {
            tombstones::leave(tx, self.schema, table, &record, self.user.as_ref())?;
            let mut section = tx.section(&table.name);
            let mut state = TableState::load(&section)?;
            let version = self.log(&mut section, table, &mut state, "delete", &record.id, Some(&record))?;
            state.own.remove(&mut section, &record)?;
            guard::forget(&mut section, record.created)?;
            vector::forget(&mut section, record.created)?;
            state.head.count -= 1;
            state.save(&mut section)?;
            self.events.add(&section, table, "delete", version, Some(&record), None)?;
            first.get_or_insert(version);
        }
        for (table, record, data) in plan.updated {
            let (position, old, is_of_migration) =
                (record.created, stored::object(&record.json)?, self.is_of_migration);
            let version = self.store(tx, table, &record.id.clone(), Some(record), &data)?;
            let (old, new, given) = (Some(&old), &fields::completed(table, &data), &Data::new());
            vector_records::follow(&mut tx.section(&table.name), table, position, old, &data)?;
            guard::follow(tx, table, &Written { position, version, old, new, given, is_of_migration })?;
        }
        Ok(first.unwrap_or(0))
    }

    fn store(
        &mut self,
        tx: &mut Tx,
        table: &'a TableSchema,
        id: &str,
        old: Option<Record>,
        data: &Data,
    ) -> Result<i64> {
        let json = stored::printed(data);
        // An object whose only key is `$commons:integer` is printed as a number, which no later read could parse as a
        // record.
        if !json.starts_with('{') {
            return Err(BAD_RECORD.because("record: would have only the reserved field $commons:integer"));
        }
        if json.len() > RECORD_BYTES_MAX {
            return Err(BAD_RECORD.because(format!("record: would be larger than {RECORD_BYTES_MAX} bytes")));
        }
        self.written_bytes += json.len();
        if self.written_bytes > BYTES_MAX {
            return Err(too_large("bytes"));
        }
        if old.is_some() {
            marks::note_update(tx, table, data)?;
        }
        let mut section = tx.section(&table.name);
        let mut state = TableState::load(&section)?;
        if old.is_none() {
            if state.head.count >= state.head.max_rows {
                return Err(FULL.because(format!("the table holds at most {} records", state.head.max_rows)));
            }
            state.head.count += 1;
            if !table.create_limits.is_empty() {
                *self.created.entry(&table.name).or_default() += 1;
            }
        }
        let op = if old.is_some() { "update" } else { "create" };
        let version = self.log(&mut section, table, &mut state, op, id, old.as_ref())?;
        let new = Record { id: id.into(), created: old.as_ref().map_or(version, |old| old.created), version, json };
        let duplicates = state.own.replace(&mut section, old.as_ref(), &new)?;
        state.save(&mut section)?;
        self.events.add(&section, table, op, version, old.as_ref(), Some(&new))?;
        drop(section);
        duplicates.into_iter().try_for_each(|it| self.constraints.add(tx, &table.name, id, Fault::Duplicate(it)))?;
        Ok(version)
    }

    /// Adds a change to the table's log, and the record that it replaces to the history. Returns the change's version.
    fn log(
        &mut self,
        section: &mut Tx,
        table: &'a TableSchema,
        state: &mut TableState,
        op: &str,
        id: &str,
        old: Option<&Record>,
    ) -> Result<i64> {
        self.changed += 1;
        if self.changed > RECORDS_MAX {
            return Err(too_large("records"));
        }
        let version = state.log_change(section, op, id)?;
        let Some(old) = old else { return Ok(version) };
        if !self.recorders.contains_key(&*table.name) {
            self.recorders.insert(&table.name, Recorder::if_wanted(section)?);
        }
        // Each recorder enforces `COMMAND_BYTES` for its own table. A transaction can change many tables, so the total
        // is limited here too.
        let bytes = self.recorded_bytes + old.json.len() as u64;
        if let Some(Some(recorder)) = self.recorders.get_mut(&*table.name).filter(|_| bytes <= history::COMMAND_BYTES) {
            self.recorded_bytes = bytes;
            recorder.add(section, version, old)?;
        }
        Ok(version)
    }
}

fn protected(name: &str, why: &str) -> Error {
    let (error, rule) = (PROTECTED_FIELD.because(format!("{name}: {why}")), Some(format!("fields.{name}")));
    error.with_failed_at(|failed_at| failed_at.rule = rule)
}
