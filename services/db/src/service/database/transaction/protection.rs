//! What a write may do to single fields: their schema, their setters, their numbers and their files.

use super::Transaction;
use crate::api::*;
use crate::service::database::files::{self, File, HOLDERS, Holder, State};
use crate::service::database::integrity::fields::{self, Data, protected};
use crate::service::database::integrity::history_rows::RecordKey;
use crate::service::database::rules::{history_access, permissions};
use crate::service::database::schema::{Setter, TableSchema};
use crate::service::query::rule::User;
use crate::service::table::part;
use sdk::prelude::*;
use serde_json::Value;
use wire::BadField;

/// An end user can copy a file if they may read one of its first so many holders.
const HOLDERS_TRIED_MAX: usize = 100;

impl<'a> Transaction<'a> {
    /// Refuses a record that does not fit its schema, unless only the formats of its earlier values are wrong.
    pub(super) fn refuse_unfit(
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
    pub(super) fn stamp(
        &self,
        tx: &Tx,
        table: &TableSchema,
        old: Option<&Data>,
        write: &Write,
        new: &mut Data,
    ) -> Result<()> {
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
    pub(super) fn check_fields(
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

    /// Checks the changed file fields of a record, and returns the ids of the files that it gains.
    pub(super) fn admit_files(
        &mut self,
        tx: &mut Tx,
        (table, id): (&TableSchema, &str),
        old: Option<&Data>,
        new: &mut Data,
    ) -> Result<Vec<String>> {
        match self.revives {
            // It gets back the files that it had, however its fields are declared by now.
            Some(created) => files::held_by(tx, &(table.name.clone(), (id.into(), created)), new),
            None => files::values::admit(tx, table, old, new, &mut |tx, id, file| self.may_use(tx, id, file)),
        }
    }

    /// A new file belongs to its uploader. A user can use any other only by copying it from a record or a history that
    /// they may read. This also holds in an endpoint, which may pass on the id that its caller has sent.
    fn may_use(&mut self, tx: &Tx, id: &String, file: &File) -> Result<bool> {
        self.budget.spend(1, 0)?;
        let (on_behalf_of, is_of_server) = (&self.events.on_behalf_of, self.user.is_none());
        if (is_of_server && on_behalf_of.is_empty()) || self.own_files.contains(id) {
            return Ok(true);
        }
        let user = self.user.clone().unwrap_or_else(|| User { id: on_behalf_of.clone(), ..Default::default() });
        if file.state != State::Used {
            let is_own = file.uploader.as_ref().map_or(is_of_server, |uploader| *uploader == user.id);
            self.own_files.extend(is_own.then(|| id.clone()));
            return Ok(is_own);
        }
        for ((_, record), holder) in tx.scan(&HOLDERS).only(id).take(HOLDERS_TRIED_MAX)? {
            self.budget.spend(1, 0)?;
            if self.may_read(tx, &user, &record, &holder)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn may_read(&mut self, tx: &Tx, user: &User, (table, incarnation): &RecordKey, holder: &Holder) -> Result<bool> {
        let Some(table) = self.schema.tables.get(table) else { return Ok(false) };
        if let Holder::History(_) = holder {
            return history_access::allows(tx, self.schema, user, (table, incarnation), &mut self.budget);
        }
        match part::record(&tx.read_section(&table.name), &incarnation.0)? {
            Some(record) if record.created == incarnation.1 => {
                permissions::may_read(tx, self.schema, user, (table, &record), &mut self.budget)
            }
            _ => Ok(false),
        }
    }
}
