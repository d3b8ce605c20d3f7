//! Transactions. Every write to a database is a transaction. Each transaction is one command, so they run one after
//! another.
//!
//! A write is tested in this order: the end user's rule, the record's existence and version, protected fields, the JSON
//! Schema, unique indexes, references. Rules are evaluated before the write changes anything, so a write sees the
//! earlier writes of its transaction but never its own effect.

use super::conversion::guard::{self, Written};
use super::events::Events;
use super::fields::{self, Data};
use super::limits::{
    BYTES_MAX, ENTRIES_BYTES_MAX, KEPT_BYTES_MAX, READ_BUDGET, RECORDS_MAX, charge, explained, is_too_large, too_large,
};
use super::references::{self, Plan};
use super::schema::{Schema, Setter, TableSchema};
use super::{catalog, checks, marks, permissions, tombstones};
use crate::api::{inner::*, *};
use crate::service::access::rules::not_allowed;
use crate::service::query::budget::Budget;
use crate::service::query::rule::User;
use crate::service::record::document::Object;
use crate::service::record::stored::{self, Record};
use crate::service::table::head::TableState;
use crate::service::table::history::{self, Recorder};
use crate::service::table::part;
use crate::service::unparsed::{self, bodies};
use crate::service::write::commit::not_found;
use crate::service::write::positions::{Positions, of_check};
use crate::service::write::validation;
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::versions;
use std::collections::BTreeMap;
use wire::failed_at::{BadField, FailedAt};

pub fn transact(tx: &mut Tx, req: unparsed::Transact) -> Result<TransactResponse> {
    run(tx, bodies::Apply { transaction: req.body, user: None }, false)
}

/// A deletion that is alone in its transaction may go on in steps, because its handler waits for them.
pub fn apply_erasure(tx: &mut Tx, req: ApplyErasureRequest) -> Result<TransactResponse> {
    let TransactRequest { writes, checks, .. } = &req.apply.transaction;
    let may_take_steps = writes.len() == 1 && checks.is_empty() && tx.is_active(sdk::Format::V6);
    run(tx, unparsed::recode(&req.apply)?, may_take_steps)
}

pub fn apply(tx: &mut Tx, req: unparsed::Apply) -> Result<TransactResponse> {
    run(tx, req.body, false)
}

fn run(
    tx: &mut Tx,
    bodies::Apply { transaction, user }: bodies::Apply,
    may_take_steps: bool,
) -> Result<TransactResponse> {
    let bodies::Transact { writes, checks, migration, .. } = transaction;
    let (positions, is_end_user) = (Positions::in_command(tx, writes.len()), user.is_some());
    let of_write = |error, at: usize| positions.write(explained(error, is_end_user), at);
    let mut checked = Vec::with_capacity(writes.len());
    for (at, write) in writes.into_iter().enumerate() {
        let large = (write.record.0.len() > KEPT_BYTES_MAX).then(|| write.record.clone());
        let mut write = write.parsed()?;
        check(&mut write).map_err(|error| of_write(error, at))?;
        if large.is_some() {
            write.record = JsonObject::default();
        }
        checked.push((write, large));
    }
    // To an end user, a database that does not exist must look like one whose rules refuse the first check or write.
    let schema = catalog::load(tx).map_err(|error| match (is_end_user, checks.is_empty()) {
        (true, true) => of_write(error, 0),
        (true, false) => of_check(tx, explained(error, true), 0),
        (false, _) => error,
    })?;
    let mut transaction = Transaction::new(&schema, user.as_ref().map(permissions::user_of));
    transaction.may_take_steps = may_take_steps;
    transaction.is_of_migration = migration && !is_end_user;
    checks::run(tx, &schema, user.as_ref(), &checks, &mut transaction.budget)?;
    let mut reply = TransactResponse::default();
    for (at, (mut write, large)) in checked.into_iter().enumerate() {
        if let Some(record) = large {
            write.record = record.parsed()?;
        }
        transaction.has_random_id = write.id.is_empty();
        if write.id.is_empty() {
            write.id = tx.new_id();
            write.record.0.insert("id".into(), write.id.as_str().into());
        }
        reply.versions.push(transaction.write(tx, &write).map_err(|error| of_write(error, at))?);
        reply.ids.push(write.id);
    }
    if let Some(id) = transaction.cascade.take() {
        reply.ids.push(id);
        reply.versions.clear();
    }
    transaction.finish(tx).map(|()| reply)
}

/// Makes the checks that need no stored rows, and takes the id from the record if the write has none.
fn check(write: &mut TableWrite) -> Result<()> {
    fields::check_operators(write)?;
    let record = &write.record.0;
    if write.op == Op::Update && record.is_empty() && write.unset.is_empty() && !fields::has_operators(write) {
        return Err(BAD_RECORD.because("missing record"));
    }
    validation::check_depth(record)?;
    validation::check_depth(&write.add.0)?;
    validation::complete_id(write.op, record, &mut write.id)?;
    // These fields are reserved, because readers take a record's id from `id` or `_id`, and the records that it refers
    // to from `_expand`.
    let is_other_id = record.get("id").is_some_and(|id| write.id.is_empty() || id.as_str() != Some(&write.id));
    if is_other_id || record.contains_key("_id") || record.contains_key("_expand") {
        return Err(BAD_ID.because("record: cannot have `_id`, `_expand`, or an `id` other than the record's id"));
    }
    Ok(())
}

/// The state of a command that changes records.
pub struct Transaction<'a> {
    schema: &'a Schema,
    user: Option<User>,
    pub budget: Budget,
    /// The number of records that have been changed.
    pub changed: usize,
    written_bytes: usize,
    /// For each changed table that keeps a history, the recorder that adds the replaced records to it.
    recorders: BTreeMap<&'a str, Option<Recorder>>,
    recorded_bytes: u64,
    events: Events,
    /// Whether a deletion that is too large begins a [cascade](super::cascade), and the id of that cascade.
    may_take_steps: bool,
    cascade: Option<String>,
    is_of_migration: bool,
    /// Whether the id of the current write has just been generated, so that no record has it or has had it.
    has_random_id: bool,
}

impl<'a> Transaction<'a> {
    pub fn new(schema: &'a Schema, user: Option<User>) -> Transaction<'a> {
        let events = Events::new(user.as_ref().map_or("", |user| &user.id));
        let (budget, recorders) = (READ_BUDGET, BTreeMap::new());
        Transaction {
            schema,
            user,
            budget,
            changed: 0,
            written_bytes: 0,
            recorders,
            recorded_bytes: 0,
            events,
            may_take_steps: false,
            cascade: None,
            is_of_migration: false,
            has_random_id: false,
        }
    }

    pub fn finish(self, tx: &mut Tx) -> Result<()> {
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
    fn write(&mut self, tx: &mut Tx, write: &TableWrite) -> Result<i64> {
        let table = catalog::defined(tx, self.schema, &write.table)?;
        let is_converting = guard::check_write(tx, &table.name, self.is_of_migration)?;
        let held = if self.has_random_id { None } else { part::record(&tx.read_section(&table.name), &write.id)? };
        match (write.op, held) {
            (Op::Update | Op::Delete, None) if self.user.is_some() => Err(not_allowed()),
            (Op::Update, None) => Err(not_found()),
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

    fn delete(&mut self, tx: &mut Tx, table: &'a TableSchema, record: Record) -> Result<i64> {
        let (id, room) = (record.id.clone(), RECORDS_MAX.saturating_sub(self.changed));
        let plan = references::plan(tx, self.schema, (table, record), room, &mut self.budget);
        let takes_steps = self.may_take_steps
            && match &plan {
                Ok(plan) if plan.records() == 1 => false,
                Ok(plan) => self.check_room(plan).is_err() || plan.entries_bytes(tx)? > ENTRIES_BYTES_MAX,
                Err(error) => is_too_large(error),
            };
        if !takes_steps {
            return self.carry_out(tx, plan?);
        }
        let user = self.user.as_ref().map_or("", |user| &user.id);
        self.cascade = Some(marks::begin_or_join(tx, self.schema, &table.name, &id, user)?);
        Ok(0)
    }

    fn check_version(&self, held: Option<&Record>, write: &TableWrite) -> Result<()> {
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
        write: &TableWrite,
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
        }
        let is_closed = self.user.is_some() && rule.is_empty();
        let mut readable = |old| Ok(self.allows(tx, table, &table.rules.read, id, old)?.then_some(old));
        let write = table.declared.write(write, || old.as_ref().map_or(Ok(None), &mut readable));
        let write = &*write.map_err(|error| if is_closed { not_allowed() } else { error })?;
        let mut new = match fields::requested(table, old.as_ref(), write) {
            Err(_) if old.is_none() && self.user.is_some() => return Err(not_allowed()),
            requested => requested?,
        };
        let requested = (self.user.is_some() && !table.fields.is_empty()).then(|| new.clone());
        fields::stamp(table, old.as_ref(), &write.record.0, &mut new, self.user.as_ref(), tx.now());
        self.need(tx, table, rule, id, &new)?;
        self.check_version(held.as_ref(), write)?;
        if let Some(requested) = requested {
            self.check_fields(tx, table, write, old.as_ref(), &requested, &new)?;
        }
        if let Some(problem) = table.problem(id, &new)? {
            let mut bad = table.bad_fields(id, &new)?;
            // A user who cannot read the record learns only about the fields that they have written.
            if let Some(old) = &old
                && !self.allows(tx, table, &table.rules.read, id, old)?
            {
                bad.retain(|BadField { field, .. }| fields::is_named(write, field.split('.').next().unwrap_or(field)));
            }
            let error = INVALID_RECORD.because(problem);
            return Err(FailedAt::attach(error, tx.is_active(sdk::Format::V6), |failed_at| failed_at.fields = bad));
        }
        marks::check_write(tx, table, id, old.as_ref(), &new)?;
        if old.is_none() && !self.has_random_id {
            tombstones::claim(tx, self.schema, &table.name, id, self.user.as_ref())?;
        }
        let (created, is_of_migration) = (held.as_ref().map(|held| held.created), self.is_of_migration);
        let version = self.store(tx, table, id, held, &new)?;
        let (position, given) = (created.unwrap_or(version), &write.record.0);
        if is_converting {
            let written = Written { position, version, old: old.as_ref(), new: &new, given, is_of_migration };
            guard::follow(tx, table, &written)?;
        }
        match references::dangling(tx, table, old.as_ref(), &new)? {
            Some(problem) => Err(MISSING_REFERENCE.because(problem)),
            None => Ok(version),
        }
    }

    /// Refuses an end user's change to a protected field. In a new record, a change is a value other than the default.
    /// In a record that the user cannot read, every field that the write names counts as changed, because the answer
    /// would otherwise confirm a guess of its value.
    fn check_fields(
        &mut self,
        tx: &Tx,
        table: &TableSchema,
        write: &TableWrite,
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
        let is_changed = |name: &String| requested.get(name) != before.get(name) || (is_hidden && is_named(name));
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
                let error = PROTECTED_FIELD.because(format!("{name}: the caller may not set or change this field"));
                let rule = Some(format!("fields.{name}"));
                return Err(FailedAt::attach(error, tx.is_active(sdk::Format::V6), |failed_at| failed_at.rule = rule));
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
        }
        let op = if old.is_some() { "update" } else { "create" };
        let version = self.log(&mut section, table, &mut state, op, id, old.as_ref())?;
        let new = Record { id: id.into(), created: old.as_ref().map_or(version, |old| old.created), version, json };
        state.own.replace(&mut section, old.as_ref(), &new)?;
        state.save(&mut section)?;
        self.events.add(&section, table, op, version, old.as_ref(), Some(&new)).map(|()| version)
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
