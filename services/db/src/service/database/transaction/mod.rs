//! Transactions. Every write to a database is a transaction. Each transaction is one command, so they run one after
//! another.
//!
//! A write is tested in this order: the end user's rule, the record's existence, its condition and version, protected
//! fields, the JSON Schema. Its [constraints](constraints) can wait for the commit. Rules are evaluated before the
//! write changes anything, so a write sees the earlier writes of its transaction but never its own effect.

pub mod checks;
pub mod constraints;
pub mod imports;
mod protection;
pub mod selection;
mod storing;
pub mod submit;
pub mod transact;
pub mod undelete;

use super::conversion::guard::{self, Written};
use super::events::Events;
use super::files;
use super::history::Cause;
use super::integrity::failed_indexes::NewValues;
use super::integrity::fields::Data;
use super::integrity::history_rows::{Author, Via};
use super::integrity::references::Restriction;
use super::integrity::{fields, marks, numbers, references, tombstones, typed_write, user_tables};
use super::limits::{ENTRIES_BYTES_MAX, READ_BUDGET, RECORDS_MAX, charge, is_too_large};
use super::rules::permissions;
use super::schema::{Schema, TableSchema};
use super::vectors::vector_records;
use crate::api::*;
use crate::service::access::not_allowed;
use crate::service::query::budget::Budget;
use crate::service::query::relations::Relations;
use crate::service::query::rule::User;
use crate::service::query::{self, Query};
use crate::service::record::document::Object;
use crate::service::record::stored::{self, Record};
use crate::service::table::history::Recorder;
use crate::service::table::part;
use crate::service::write::commit::not_found;
use constraints::{Constraints, Fault};
use sdk::prelude::*;
use selection::Selector;
use serde_json::Value;
use service_support_common::versions;
use std::collections::{BTreeMap, BTreeSet};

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
    /// The id of the large cascade of which this is a step.
    step_of: Option<String>,
    /// The `created` version of the deleted record that the current write brings back.
    revives: Option<i64>,
    /// The uploads that the transaction has put into their first record.
    own_files: BTreeSet<String>,
}

/// A record that is about to be stored.
struct Stored<'s> {
    id: &'s str,
    /// The record that it replaces, with its fields.
    old: Option<(Record, &'s Data)>,
    new: &'s Data,
    /// The ids of the files that it gains.
    added_files: &'s [String],
    cause: Cause,
}

impl<'a> Transaction<'a> {
    pub fn new(schema: &'a Schema, user: Option<User>) -> Transaction<'a> {
        let events = Events::new(user.as_ref().map_or("", |user| &user.id));
        let (budget, recorders) = (READ_BUDGET, BTreeMap::new());
        Transaction {
            schema,
            constraints: Constraints::new(schema, user.clone()),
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
            step_of: None,
            revives: None,
            own_files: BTreeSet::new(),
        }
    }

    /// Names the user on whose behalf a server makes the changes.
    pub fn on_behalf_of(mut self, user: String) -> Transaction<'a> {
        self.events.on_behalf_of = user;
        self
    }

    /// Makes this a step of the large cascade with this id.
    pub fn step_of(mut self, cascade: String, erases: bool) -> Transaction<'a> {
        self.step_of = Some(cascade);
        self.events.erases = erases;
        self
    }

    fn author(&self) -> Author {
        let (user, on_behalf_of) = (&self.events.user, &self.events.on_behalf_of);
        // The steps of a cascade have a user without an id if a server has requested it.
        if !user.is_empty() || (self.user.is_some() && self.step_of.is_none()) {
            return Author { user: user.clone(), via: Via::User };
        }
        Author { user: on_behalf_of.clone(), via: if self.is_of_migration { Via::Migration } else { Via::Server } }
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
        let hide_if_closed = |error: Error| if is_closed { not_allowed() } else { error };
        let mut readable = |old| Ok(self.allows(tx, table, &table.rules.read, id, old)?.then_some(old));
        let write = typed_write::prepare(table, write, || old.as_ref().map_or(Ok(None), &mut readable));
        let mut write = write.map_err(hide_if_closed)?;
        files::values::match_operands(table, old.as_ref(), &mut write);
        let write = &*write;
        let mut new = match fields::requested(table, old.as_ref(), write) {
            Err(_) if old.is_none() && self.user.is_some() => return Err(not_allowed()),
            requested => requested?,
        };
        let added_files = self.admit_files(tx, (table, id), old.as_ref(), &mut new).map_err(hide_if_closed)?;
        let requested = (self.user.is_some() && !table.fields.is_empty()).then(|| new.clone());
        self.stamp(tx, table, old.as_ref(), write, &mut new)?;
        let chooses_numbers = self.user.is_none() && (self.keeps_stamps || self.is_of_migration);
        let untouched = if chooses_numbers { Ok(()) } else { numbers::check_untouched(table, old.as_ref(), &new) };
        if chooses_numbers {
            numbers::count(tx, table, &new)?;
        }
        let is_new = old.is_none() && self.revives.is_none();
        if is_new {
            numbers::assign(tx, table, &mut new).map_err(hide_if_closed)?;
        }
        self.need(tx, table, rule, id, &new)?;
        self.check_version(held.as_ref(), write)?;
        if let Some(requested) = requested {
            self.check_fields(tx, table, write, old.as_ref(), &requested, &new)?;
        }
        untouched?;
        if is_new {
            numbers::check_sequence(table, &new)?;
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
        let faults = self.constraints.of_references(tx, (table, id), (old.as_ref(), &new), &mut self.budget)?;
        let (created, is_of_migration) = (held.as_ref().map(|held| held.created), self.is_of_migration);
        let stored =
            Stored { id, old: held.zip(old.as_ref()), new: &new, added_files: &added_files, cause: Cause::default() };
        let version = self.store(tx, table, stored)?;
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
        faults.into_iter().try_for_each(|fault| self.constraints.add(tx, &table.name, id, fault))?;
        Ok(version)
    }
}
