//! `Undelete`, which undoes a deletion with ordinary writes that it takes from the histories.
//!
//! An end user's rules are tested for the requested record only, as they were when it was deleted.

use super::Transaction;
use super::selection::Selector;
use crate::api::inner::*;
use crate::api::*;
use crate::service::access::{self, not_allowed};
use crate::service::database::history::{self, removal};
use crate::service::database::integrity::fields::{self, Data};
use crate::service::database::integrity::history_rows::{self, Action, DETACHED, ENTRIES, Entry, Incarnation, STATE};
use crate::service::database::integrity::user_tables;
use crate::service::database::limits::{READ_BUDGET, RECORDS_MAX, explained, is_too_large, too_large};
use crate::service::database::rules::{history_access, permissions};
use crate::service::database::schema::{Schema, Setter, TableSchema, catalog, rates};
use crate::service::query::budget::Budget;
use crate::service::record::document::Object;
use crate::service::record::stored;
use crate::service::table::part;
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner::call;
use std::collections::BTreeSet;

/// One change that a deletion has made.
struct Undone<'a> {
    table: &'a TableSchema,
    incarnation: Incarnation,
    version: i64,
    entry: Entry,
    /// The deleted record, or the references that were unset.
    data: Data,
    /// Whether a conversion has changed the table's records since.
    is_outdated: bool,
}

pub async fn undelete_as_user(cx: Cx, user: EndUser, undelete: UndeleteRequest) -> Result<UndeleteResponse> {
    access::table(Some(&user), undelete.table.clone())?;
    call(&cx, ApplyUndeleteRequest { undelete, reader: access::reader(&user) }).await
}

pub fn undelete(tx: &mut Tx, req: UndeleteRequest, reader: Option<&Reader>) -> Result<UndeleteResponse> {
    run(tx, req, reader).map_err(|error| explained(error, reader.is_some()))
}

fn run(tx: &mut Tx, req: UndeleteRequest, reader: Option<&Reader>) -> Result<UndeleteResponse> {
    let schema = catalog::load_for(tx, &req.table)?;
    let mut budget = READ_BUDGET;
    let root = root(tx, &schema, &req, reader, &mut budget)?;
    if removal::is_purging(tx)? {
        return Err(CONFLICT
            .refuse("an erasure is running, and may include this record: try again")
            .retry_after_ms(100));
    }
    let all = with_cascade(tx, &schema, root, &mut budget)?;
    let mut transaction = Transaction::new(&schema, None);
    match reader {
        Some(reader) => transaction.events.user.clone_from(&reader.user),
        None => transaction.events.on_behalf_of = req.on_behalf_of,
    }
    transaction.keeps_stamps = true;
    let about = |error: Error, at: usize| explain(&all[at], error, reader.is_some() && at > 0);
    let mut versions = vec![];
    for (at, undone) in all.iter().enumerate() {
        transaction.constraints.at = Some(at);
        versions.push(transaction.undo(tx, undone).map_err(|error| about(error, at))?);
    }
    transaction.constraints.check_all_with(tx, &about, &mut transaction.budget)?;
    for (at, undone) in all.iter().enumerate() {
        if let Some(field) = history::usurped(tx, undone.table, &undone.entry, &undone.data)?.first() {
            return Err(about(CONFLICT.because(format!("{field}: another record has taken this id since")), at));
        }
    }
    let table = all[0].table;
    if let Some(reader) = reader.filter(|_| !table.create_limits.is_empty()) {
        rates::count_created(tx, &schema, reader, &[(&*table.name, 1)].into())?;
    }
    transaction.finish(tx)?;
    let records = all.iter().filter(|undone| undone.entry.action == Action::Delete).count();
    Ok(UndeleteResponse { version: versions[0], records: records as i32 })
}

/// Names the record that an error concerns. An end user may not be allowed to read any but the requested one.
fn explain(undone: &Undone, error: Error, is_hidden: bool) -> Error {
    let table = &undone.table.name;
    if is_hidden && error.is_refusal() && !is_too_large(&error) {
        let detail = format!("a record of {table} cannot come back with it: {}", error.reason);
        return Error { detail, failed_at: None, ..error };
    }
    Error { detail: format!("{table} {}: {}", undone.incarnation.0, error.detail), ..error }
}

/// Returns the latest deletion of the requested id, if the caller may undo it.
fn root<'a>(
    tx: &mut Tx,
    schema: &'a Schema,
    req: &UndeleteRequest,
    reader: Option<&Reader>,
    budget: &mut Budget,
) -> Result<Undone<'a>> {
    let table = catalog::defined(tx, schema, &req.table)?;
    let latest = history_rows::latest(&tx.read_section(&table.name), &req.id)?;
    let user = reader.map(permissions::user_of);
    if let Some(user) = &user {
        let Some(((incarnation, _), _)) = &latest else { return Err(not_allowed()) };
        if !history_access::allows(tx, schema, user, (table, incarnation), budget)? {
            return Err(not_allowed());
        }
    }
    if !schema.source.with_history.contains(&table.name) {
        return Err(NO_HISTORY.because(format!("table {} has no history", table.name)));
    }
    if part::has(&tx.read_section(&table.name), &req.id)? {
        return Err(ALREADY_EXISTS.because("id: a record with this id exists"));
    }
    let Some((key, entry)) = latest.filter(|(_, entry)| entry.action == Action::Delete) else {
        return Err(NOT_FOUND.because("the history has no deletion of this record"));
    };
    let root = Undone::of(tx, table, key, entry)?;
    if let Some(user) = &user {
        let id = req.id.as_str().into();
        let record = Object::of_record(&id, &root.data);
        let mut allows = |rule: &str| permissions::allows(tx, schema, user, (&table.name, rule), record, budget);
        if !allows(&table.rules.create)? {
            return Err(not_allowed());
        }
        if user.id.is_empty() || root.entry.author.user != user.id {
            check_fields(&root, &mut allows)?;
        }
        user_tables::admit(tx, table, &req.id, Some(user))?;
    }
    Ok(root)
}

/// Somebody else's deletion may have taken a role from the user, so it is undone only if they could set each field.
fn check_fields(Undone { table, data, .. }: &Undone, allows: &mut dyn FnMut(&str) -> Result<bool>) -> Result<()> {
    let defaults = fields::defaults(table);
    for (name, setter) in table.fields.iter().filter(|(name, _)| data.get(*name) != defaults.get(*name)) {
        let is_allowed = match setter {
            Setter::Server => false,
            Setter::Rule(rule) => allows(rule)?,
            Setter::Fixed | Setter::Creator | Setter::CreatedAt | Setter::UpdatedAt | Setter::Number => true,
        };
        if !is_allowed {
            return Err(fields::protected(
                name,
                "somebody else deleted the record, and the caller may not set this field",
            ));
        }
    }
    Ok(())
}

impl<'a> Undone<'a> {
    fn of(tx: &Tx, table: &'a TableSchema, (incarnation, version): (Incarnation, i64), entry: Entry) -> Result<Self> {
        let state = tx.read_section(&table.name).get_or_default(&STATE)?;
        let data = state.fields(&entry, version, &entry.old)?;
        let is_outdated = entry.action == Action::Delete && version <= state.converted;
        Ok(Undone { table, incarnation, version, entry, data, is_outdated })
    }
}

/// Returns a deleted record, followed by the changes that its deletion has made to others.
fn with_cascade<'a>(tx: &Tx, schema: &'a Schema, root: Undone<'a>, budget: &mut Budget) -> Result<Vec<Undone<'a>>> {
    let (deletion, mut seen, mut next) = (root.entry.deletion.clone(), BTreeSet::new(), 0);
    seen.insert((&root.table.name, root.incarnation.clone()));
    let mut all = vec![root];
    while let Some(parent) = all.get(next) {
        next += 1;
        if parent.entry.action != Action::Delete {
            continue;
        }
        let prefix = ((parent.table.name.clone(), parent.incarnation.clone()), deletion.clone());
        for table in schema.tables.values().filter(|table| schema.source.with_history.contains(&table.name)) {
            let section = tx.read_section(&table.name);
            for ((_, (_, version)), incarnation) in section.scan(&DETACHED).only(&prefix).take(RECORDS_MAX)? {
                let key = (incarnation, version);
                let Some(entry) = section.get_at(&ENTRIES, &key)? else { continue };
                // A large cascade can unset the references of one record in several steps.
                if entry.action == Action::Update || seen.insert((&table.name, key.0.clone())) {
                    budget.spend(1, entry.old.len())?;
                    all.push(Undone::of(tx, table, key, entry)?);
                }
            }
            if all.len() > RECORDS_MAX {
                return Err(too_large("undelete"));
            }
        }
    }
    // A record may have lost a reference before the same deletion reached it.
    all.sort_by_key(|undone| undone.entry.action != Action::Delete);
    Ok(all)
}

impl<'a> Transaction<'a> {
    /// Returns the version of the write, or 0 if there is nothing left to undo.
    fn undo(&mut self, tx: &mut Tx, undone: &Undone<'a>) -> Result<i64> {
        let Undone { table, incarnation: (id, created), version, entry, data, is_outdated } = undone;
        if *is_outdated {
            return Err(CONFLICT.because("a migration has converted the table since the record was deleted"));
        }
        history_rows::unlist(&mut tx.section(&table.name), *version, entry)?;
        let (mut record, section) = (data.clone(), tx.read_section(&table.name));
        self.revives = (entry.action == Action::Delete).then_some(*created);
        if self.revives.is_none() {
            let Some(held) = part::record(&section, id)? else { return Ok(0) };
            if !history_rows::continues(&section, &(id.clone(), held.created), *created)? {
                return Ok(0);
            }
            let held = stored::object(&held.json)?;
            record.retain(|name, value| held.get(name) != Some(value));
            if let Some(name) = record.keys().find(|name| held.get(*name).is_some_and(|value| !value.is_null())) {
                return Err(CONFLICT.because(format!("{name}: has been set to another record since the deletion")));
            }
            if record.is_empty() {
                return Ok(0);
            }
        }
        let op = if self.revives.is_some() { Op::Create } else { Op::Update };
        let write = Write::default().op(op).id(id.clone()).record(JsonObject(record));
        self.write(tx, &Selector { schema: self.schema, table, reader: None }, &write, None)
    }
}
