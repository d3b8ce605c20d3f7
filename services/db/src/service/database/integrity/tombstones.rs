//! Keeps an end user from inheriting what a deleted record has left behind by creating a record with its id.
//!
//! A cascade does not reach files, tables that are left out of the schema, or records that name the id without a
//! reference. A deletion therefore leaves a *tombstone* if a lookup yields the table's ids, or a left-out table holds
//! the id. While such data may exist, only the former owner or an ordinary token can use the id again.
//!
//! A database learns that a lookup opens files when it first does so. Until then another user can take the id, but the
//! tombstone stays, and the lookup opens no files under it.

use super::{history_rows, marks, references};
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::schema::{Schema, Setter, TableSchema, catalog};
use crate::service::index::definition;
use crate::service::query::lookup::Lookup;
use crate::service::query::rule::User;
use crate::service::record::stored::{RECORDS, Record};
use crate::service::record::{field, upgrades};
use crate::service::table::part::{self, Part};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;

/// The end users who may use a deleted id again, by that id. It lies in the table's section.
pub static TOMBSTONES: Table<String, Vec<String>> = Table::new("tombstones");
/// This row exists in a table's section once a lookup of its ids has given access to files.
pub static OPENS_FILES: Row<()> = Row::new("opens_files");

/// The tombstones that a running restore leaves, unless it brings their records back. The row belongs to the database.
pub static REPLACED: Row<Replaced> = Row::new("replaced_ids").large();
/// The limits on the ids and the records that a restore reads from one table, and on the size of [`REPLACED`].
const REPLACED_IDS_MAX: Limit<usize> = Limit { normal: 10_000, in_tests: 5 };
const REPLACED_READ_BYTES: usize = 16 << 20;
const REPLACED_BYTES_MAX: usize = 1_000_000;

#[derive(Default, Serialize, Deserialize)]
pub struct Replaced {
    pub tombstones: Vec<Tombstone>,
    /// Whether an id that may have files is missing from the list.
    pub is_incomplete: bool,
}

impl Replaced {
    pub fn warning(&self) -> Option<String> {
        self.is_incomplete.then(|| {
            format!(
                "only {} ids of the replaced database are protected, those of its newest records first. If it has \
                 created or deleted others since the restore point, delete the files under them, because an end user \
                 who reuses such an id gets its files",
                self.tombstones.len()
            )
        })
    }
}

/// A table, an id, and the end users who may use that id again.
pub type Tombstone = (String, String, Vec<String>);

/// Follows the references of a lookup, and returns the table and the path in it that hold its values.
fn source_of_values<'a, 'b>(schema: &'a Schema, lookup: &'b Lookup) -> Option<(&'a TableSchema, &'b str)> {
    let (mut table, mut path) = (schema.tables.get(&normalized(&lookup.table))?, field::path_of(&lookup.field));
    while path != "id" {
        let (name, more) = field::split_first(path);
        let Some(reference) = table.reference(&name) else { break };
        (table, path) = (schema.tables.get(&reference.table)?, more.unwrap_or("id"));
    }
    Some((table, path))
}

/// Returns the table whose ids are the values of a lookup, if there is one.
fn table_of_values<'a>(schema: &'a Schema, lookup: &Lookup) -> Option<&'a str> {
    source_of_values(schema, lookup).filter(|(_, path)| *path == "id").map(|(table, _)| &*table.name)
}

/// Warns of a lookup that gives each user unique names which end users choose, such as slugs. These get no tombstones.
pub fn warn_of_reuse(schema: &Schema, name: &str) -> Option<String> {
    let (table, path) = source_of_values(schema, schema.lookups.get(name)?).filter(|(_, path)| *path != "id")?;
    let path = table.declared.field(path);
    let is_unique = table
        .indexes
        .iter()
        .any(|(index, is_unique)| *is_unique && definition::paths(definition::split(index).0) == [&*path]);
    let is_chosen = [&table.rules.create, &table.rules.update].iter().any(|rule| !rule.is_empty())
        && matches!(table.fields.get(&*path), None | Some(Setter::Fixed | Setter::Rule(_)));
    (is_unique && is_chosen && schema.source.lookups[name].as_str()?.contains("$user")).then(|| {
        format!(
            "lookups.{name}: once a record of {} is deleted or changes its {path}, another user can take that value, \
             and with it the files and records that it opens. Look up the id instead",
            table.name
        )
    })
}

fn lookups_of<'a>(schema: &'a Schema, table: &str) -> Vec<(&'a String, &'a Lookup)> {
    schema.lookups.iter().filter(|(_, lookup)| table_of_values(schema, lookup) == Some(table)).collect()
}

/// A left-out table has no definition, but it keeps the indexes that its references had.
fn is_in_left_out_table(tx: &Tx, schema: &Schema, id: &str) -> Result<bool> {
    for name in &schema.source.left_out {
        let section = tx.read_section(name);
        for index in Part::load(&section)?.indexes {
            if !index.is_built() || index.has_first_value(&section, id)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns whether records refer to an id that no record has, as after their table was left out for a time.
pub fn has_orphans(tx: &Tx, schema: &Schema, table: &str, id: &str) -> Result<bool> {
    for (child, _, to) in schema.referrers(table) {
        let section = tx.read_section(&child.name);
        for index in Part::load(&section)?.indexes {
            if definition::leads_with(&index.field, &to.path) && index.has_first_value(&section, id)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns whether a lookup of the table's ids opens records that a deletion in the table does not affect, or a
/// history.
fn opens_unrelated_records(tx: &Tx, schema: &Schema, table: &str) -> Result<bool> {
    let (lookups, reach) = (lookups_of(schema, table), references::reach(schema, table));
    let uses_lookup = |rule: &String| {
        let mut names = rule.split('$').skip(1).filter_map(|rest| rest.split(is_outside_name).next());
        names.any(|name| lookups.iter().any(|(lookup, _)| *lookup == name))
    };
    for other in schema.tables.values() {
        let is_related = reach.contains(&*other.name) || other.references.values().any(|to| to.table == table);
        let is_opened = [&other.rules.read, &other.rules.update, &other.rules.delete].into_iter().any(uses_lookup);
        if !is_related && is_opened && Part::load(&tx.read_section(&other.name))?.count > 0 {
            return Ok(true);
        }
        // A history outlives its records.
        if other.history.as_ref().is_some_and(|history| uses_lookup(&history.read))
            && tx.read_section(&other.name).scan(&history_rows::ORDER).first()?.is_some()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_outside_name(c: char) -> bool {
    !c.is_ascii_alphanumeric() && c != '_'
}

/// Returns the users that a record names for a lookup such as `teams.id where owner == $user`.
fn named_owners(schema: &Schema, table: &TableSchema, record: &Record) -> Result<Vec<String>> {
    let (document, mut owners) = (record.document()?, vec![]);
    for (name, lookup) in lookups_of(schema, &table.name).into_iter().filter(|(_, lookup)| lookup.field == "id") {
        // The index of a lookup begins with the field that it compares with the caller.
        if schema.source.lookups[name].as_str().is_some_and(|text| text.contains("$user"))
            && let Some(field) = lookup.index().and_then(|index| definition::paths(&index).into_iter().next())
        {
            owners.extend(
                document.value(&table.declared.field(&field)).and_then(|value| value.as_str().map(String::from)),
            );
        }
    }
    Ok(owners)
}

/// Leaves the tombstone of a deleted record, if it needs one. Its owners are the users that it names, or else the user
/// who deletes it.
pub fn leave(tx: &mut Tx, schema: &Schema, table: &TableSchema, record: &Record, user: Option<&User>) -> Result<()> {
    let is_needed = !lookups_of(schema, &table.name).is_empty()
        || tx.read_section(&table.name).get(&OPENS_FILES)?.is_some()
        || is_in_left_out_table(tx, schema, &record.id)?;
    if !is_needed {
        return Ok(());
    }
    let mut owners = named_owners(schema, table, record)?;
    if owners.is_empty() {
        owners.extend(user.map(|user| user.id.clone()));
    }
    let mut section = tx.section(&table.name);
    // If the record had taken another user's id, each of them may have left something behind.
    let earlier = section.get_at(&TOMBSTONES, &record.id)?;
    owners.retain(|id| (1..=ID_BYTES_MAX).contains(&id.len()) && earlier.as_ref().is_none_or(|it| it.contains(id)));
    section.put_at(&TOMBSTONES, &record.id, &owners)
}

/// Returns tombstones for the ids that may have files, before a restore empties the database. The newest records come
/// first, because the backup has the older ones.
pub fn before_restore(tx: &Tx) -> Result<Replaced> {
    if tx.get(&catalog::RESTORE)?.is_some() {
        return tx.get_or_default(&REPLACED);
    }
    let Some(schema) = catalog::stored(tx)? else { return Ok(Replaced::default()) };
    let (mut ranked, mut is_incomplete, limit) = (vec![], false, REPLACED_IDS_MAX.get());
    for table in schema.tables.values() {
        let section = tx.read_section(&table.name);
        if section.get(&OPENS_FILES)?.is_none() {
            continue;
        }
        let newest = section.scan(&RECORDS).backwards().within(REPLACED_READ_BYTES).take(limit)?;
        let (upgrades, deleted) = (upgrades::of(&section)?, section.scan(&TOMBSTONES).take(limit)?);
        is_incomplete |= Part::load(&section)?.count as usize > newest.len() || deleted.len() == limit;
        for (rank, (_, row)) in newest.into_iter().enumerate() {
            let record = row.upgraded(&upgrades)?;
            let owners = named_owners(&schema, table, &record)?;
            ranked.push((rank, (table.name.clone(), record.id, owners)));
        }
        ranked.extend(deleted.into_iter().map(|(id, owners)| (table.name.clone(), id, owners)).enumerate());
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    let mut bytes = 0;
    let fits = |(table, id, owners): &Tombstone| {
        // The encoding adds at most 8 bytes for each length.
        bytes += 8 + owners.iter().chain([table, id]).map(|text| 8 + text.len()).sum::<usize>();
        bytes <= REPLACED_BYTES_MAX
    };
    let tombstones = ranked.into_iter().map(|(_, tombstone)| tombstone).take_while(fits).collect();
    Ok(Replaced { tombstones, is_incomplete: is_incomplete || bytes > REPLACED_BYTES_MAX })
}

/// Leaves the tombstones of the records that a restore has not brought back.
pub fn after_restore(tx: &mut Tx) -> Result<()> {
    for (table, id, mut owners) in tx.get_or_default(&REPLACED)?.tombstones {
        let mut section = tx.section(&table);
        if part::record(&section, &id)?.is_none() {
            let earlier = section.get_at(&TOMBSTONES, &id)?;
            owners.retain(|owner| earlier.as_ref().is_none_or(|it| it.contains(owner)));
            section.put(&OPENS_FILES, &())?;
            section.put_at(&TOMBSTONES, &id, &owners)?;
        }
    }
    tx.delete(&REPLACED)
}

/// Decides whether the caller may create a record with this id. A user may always use their own id. `is_awaited` says
/// that only earlier writes of the same transaction refer to the id.
pub fn claim(
    tx: &mut Tx,
    schema: &Schema,
    table: &str,
    id: &String,
    user: Option<&User>,
    is_awaited: bool,
) -> Result<()> {
    let owners = tx.read_section(table).get_at(&TOMBSTONES, id)?;
    let is_owner = |user: &User| owners.iter().flatten().any(|it| *it == user.id || it.to_lowercase() == user.email);
    if user.is_none_or(|user| user.id == *id || is_owner(user)) {
        return if owners.is_some() { tx.section(table).delete_at(&TOMBSTONES, id) } else { Ok(()) };
    }
    let has_remains = owners.is_some()
        && (tx.read_section(table).get(&OPENS_FILES)?.is_some()
            || is_in_left_out_table(tx, schema, id)?
            || opens_unrelated_records(tx, schema, table)?);
    if has_remains || (!is_awaited && has_orphans(tx, schema, table, id)?) {
        return Err(ALREADY_EXISTS.because("id: files or records of a deleted record may remain under it: use another"));
    }
    Ok(())
}

/// Returns the values of a lookup that open files, which are those that have no tombstone and are not being deleted.
pub fn for_files(view: &View, schema: &Schema, lookup: &str, found: Vec<String>) -> Result<LookupResponse> {
    let Some(table) = schema.lookups.get(lookup).and_then(|lookup| table_of_values(schema, lookup)) else {
        return Ok(LookupResponse::default().values(found));
    };
    let (section, mut values) = (view.read_section(table), vec![]);
    let cascades = marks::removing(view, schema, table)?;
    let is_deleted = |id: &String| -> Result<bool> {
        for cascade in &cascades {
            if cascade.mark_of(view, table, id)?.is_some() {
                return Ok(true);
            }
        }
        Ok(section.get_at(&TOMBSTONES, id)?.is_some())
    };
    for value in found {
        if value.len() > ID_BYTES_MAX || !is_deleted(&value)? {
            values.push(value);
        }
    }
    let is_first_use = !values.is_empty() && section.get(&OPENS_FILES)?.is_none();
    Ok(LookupResponse { values, is_first_use })
}

pub fn note_files(tx: &mut Tx, req: NoteFilesRequest) -> Result<Done> {
    let schema = catalog::load(tx)?;
    if let Some(table) = schema.lookups.get(&req.lookup).and_then(|lookup| table_of_values(&schema, lookup)) {
        tx.section(table).put(&OPENS_FILES, &())?;
    }
    Ok(Done {})
}
