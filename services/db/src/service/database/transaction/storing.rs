//! Stores and removes the records of a transaction, with all that follows from a change: the table's log and indexes,
//! its events, its history and the holders of its files.

use super::constraints::Fault;
use super::{Stored, Transaction};
use crate::api::*;
use crate::service::database::conversion::guard::{self, Written};
use crate::service::database::files;
use crate::service::database::history::former_owners::Owners;
use crate::service::database::history::{self, Cause, Change, removal};
use crate::service::database::integrity::fields::{self, Data};
use crate::service::database::integrity::history_rows::{self, Action};
use crate::service::database::integrity::references::Plan;
use crate::service::database::integrity::{marks, tombstones};
use crate::service::database::limits::{BYTES_MAX, RECORDS_MAX, too_large};
use crate::service::database::schema::TableSchema;
use crate::service::database::vectors::vector_records;
use crate::service::record::stored::{self, Record};
use crate::service::table::head::TableState;
use crate::service::table::history::{COMMAND_BYTES, Recorder};
use crate::service::vector;
use sdk::prelude::*;

impl<'a> Transaction<'a> {
    /// Fails, without writing anything, if the records that a plan updates do not fit into the transaction.
    pub fn check_room(&self, plan: &Plan) -> Result<()> {
        // The extra 512 bytes leave room for an `updated_at` field, which the record may not have yet.
        let bytes: usize = plan.updated.iter().map(|(_, record, _)| record.json.len() + 512).sum();
        if self.written_bytes + bytes > BYTES_MAX { Err(too_large("bytes")) } else { Ok(()) }
    }

    /// Carries out a deletion, and returns the version at which its first record was deleted.
    pub fn carry_out(&mut self, tx: &mut Tx, plan: Plan<'a>) -> Result<i64> {
        let (mut causes, mut first) = (self.causes(tx, &plan)?.into_iter(), None);
        let mut owners = if self.events.erases { vec![] } else { Owners::of_plan(tx, self.schema, &plan)? }.into_iter();
        for (table, record) in plan.deleted {
            let version = self.remove(tx, table, &record, causes.next().unwrap_or_default())?;
            if let Some(owners) = owners.next().flatten() {
                owners.store(&mut tx.section(&table.name), &(record.id, record.created), version)?;
            }
            first.get_or_insert(version);
        }
        for (table, record, data) in plan.updated {
            let (id, position, old) = (record.id.clone(), record.created, stored::object(&record.json)?);
            let cause = causes.next().unwrap_or_default();
            let stored = Stored { id: &id, old: Some((record, &old)), new: &data, added_files: &[], cause };
            let (version, is_of_migration) = (self.store(tx, table, stored)?, self.is_of_migration);
            let (old, new, given) = (Some(&old), &fields::completed(table, &data), &Data::new());
            vector_records::follow(&mut tx.section(&table.name), table, position, old, &data)?;
            guard::follow(tx, table, &Written { position, version, old, new, given, is_of_migration })?;
        }
        Ok(first.unwrap_or(0))
    }

    /// Returns what the histories need to know about each record of a plan, or nothing if they record none of them.
    fn causes(&self, tx: &mut Tx, plan: &Plan) -> Result<Vec<Cause>> {
        if self.events.erases || self.schema.source.with_history.is_empty() {
            return Ok(vec![]);
        }
        let (deletion, mut causes) = (self.step_of.clone().unwrap_or_else(|| tx.new_id()), vec![]);
        let deleted = plan.deleted.iter().map(|(table, record)| (table, record, None));
        for (table, record, new) in deleted.chain(plan.updated.iter().map(|(table, old, new)| (table, old, Some(new))))
        {
            let parents = match table.history {
                Some(_) => history::parents(tx, self.schema, table, (&stored::object(&record.json)?, new))?,
                None => vec![],
            };
            causes.push(Cause { deletion: deletion.clone(), parents });
        }
        Ok(causes)
    }

    fn remove(&mut self, tx: &mut Tx, table: &'a TableSchema, record: &Record, cause: Cause) -> Result<i64> {
        tombstones::leave(tx, self.schema, table, record, self.user.as_ref())?;
        let mut section = tx.section(&table.name);
        let mut state = TableState::load(&section)?;
        let version = self.log(&mut section, table, &mut state, "delete", &record.id, Some(record))?;
        let mut old = self.is_followed(table).then(|| stored::object(&record.json)).transpose()?;
        if let Some((old, field)) = old.as_mut().zip(table.vector_field()) {
            vector_records::add(&section, field, record.created, old)?;
        }
        state.own.remove(&mut section, record)?;
        guard::forget(&mut section, record.created)?;
        vector::forget(&mut section, record.created)?;
        state.head.count -= 1;
        state.save(&mut section)?;
        self.events.add(&section, table, "delete", version, Some(record), None)?;
        drop(section);
        if let Some(old) = &old {
            let incarnation = &(record.id.clone(), record.created);
            let change = Change { incarnation, version, action: Action::Delete, old: Some(old), new: None, cause };
            self.follow(tx, table, change, &[])?;
        }
        if self.events.erases {
            self.events.erase(tx, self.schema, (&table.name, &record.id), record.created..=version)?;
            removal::begin_purge(tx, self.schema, &history_rows::key_of(&table.name, record), record.created)?;
        }
        Ok(version)
    }

    pub(super) fn store(&mut self, tx: &mut Tx, table: &'a TableSchema, stored: Stored) -> Result<i64> {
        let Stored { id, old, new: data, added_files, cause } = stored;
        let ((old, old_data), json) = (old.unzip(), self.printed(data)?);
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
        if self.is_followed(table) {
            let action =
                if old.is_some() { Action::Update } else { self.revives.map_or(Action::Create, Action::Undelete) };
            let change =
                Change { incarnation: &(new.id, new.created), version, action, old: old_data, new: Some(data), cause };
            self.follow(tx, table, change, added_files)?;
        }
        duplicates.into_iter().try_for_each(|it| self.constraints.add(tx, &table.name, id, Fault::Duplicate(it)))?;
        Ok(version)
    }

    /// Returns the text of a record, and counts it against the limits.
    fn printed(&mut self, data: &Data) -> Result<String> {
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
        if self.written_bytes > BYTES_MAX { Err(too_large("bytes")) } else { Ok(json) }
    }

    /// Whether the changes of a table concern a history or files.
    fn is_followed(&self, table: &TableSchema) -> bool {
        table.history.is_some() || self.schema.source.with_files.contains(&table.name)
    }

    /// Adds a change to the table's history, and passes the files that it gives up to that entry or to the collector.
    fn follow(&self, tx: &mut Tx, table: &TableSchema, change: Change, added_files: &[String]) -> Result<()> {
        let Change { incarnation, version, old, new, .. } = change;
        let is_recorded = table.history.is_some()
            && !(self.events.erases && new.is_none())
            && history::add(&mut tx.section(&table.name), table, &self.author(), change)?;
        if !self.schema.source.with_files.contains(&table.name) {
            return Ok(());
        }
        let record = (table.name.clone(), incarnation.clone());
        files::follow(tx, &record, (old, new), added_files, is_recorded.then_some(version))
    }

    /// Adds a change to the table's log, and keeps the record that it replaces for watchers. Returns the change's
    /// version.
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
        if let Some(Some(recorder)) = self.recorders.get_mut(&*table.name).filter(|_| bytes <= COMMAND_BYTES) {
            self.recorded_bytes = bytes;
            recorder.add(section, version, old)?;
        }
        Ok(version)
    }
}
