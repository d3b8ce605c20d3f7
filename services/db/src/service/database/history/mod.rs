//! The history of a table's records, which the commit of each change writes. It serves `History` and `Undelete`.
//!
//! [`history_rows`] has its stored form, and [`removal`] deletes its entries. This is not the short
//! [history for watchers](crate::service::table::history).

pub mod former_owners;
pub mod removal;

use super::integrity::fields::Data;
use super::integrity::history_rows::{
    self, Action, Author, DELETED, DETACHED, ENTRIES, Entry, Incarnation, ORDER, Parent, Relation,
};
use super::integrity::{marks, references};
use super::schema::{OnDelete, Schema, Setter, TableSchema};
use crate::service::record::stored;
use crate::service::table::part;
use sdk::prelude::*;
use serde_json::Value;

/// The most owners whose own owners are looked up for one deleted record.
const ANCESTORS_MAX: usize = 16;

/// A deletion, as far as it concerns one record.
#[derive(Default)]
pub struct Cause {
    pub deletion: String,
    pub parents: Vec<Parent>,
}

/// One change of a record.
pub struct Change<'a> {
    pub incarnation: &'a Incarnation,
    pub version: i64,
    pub action: Action,
    pub old: Option<&'a Data>,
    pub new: Option<&'a Data>,
    pub cause: Cause,
}

/// Adds a change to the history of the table in this section. Returns false for an update that has changed nothing.
pub fn add(section: &mut Tx, table: &TableSchema, author: &Author, change: Change) -> Result<bool> {
    let Change { incarnation, version, action, old, new, cause: Cause { deletion, parents } } = change;
    let print = |data: Option<&Data>| data.map_or_else(|| "{}".into(), stored::printed);
    let (old, new) = match old.zip(new) {
        Some((old, new)) => match [differences(table, old, new), differences(table, new, old)] {
            [old, new] if old.is_empty() && new.is_empty() => return Ok(false),
            [old, new] => (stored::printed(&old), stored::printed(&new)),
        },
        None => (print(old), print(new)),
    };
    let entry = Entry { at: section.now(), author: author.clone(), action, old, new, deletion, parents };
    entry.listings(version).try_for_each(|key| section.put_at(&DETACHED, &key, incarnation))?;
    if action == Action::Delete {
        section.put_at(&DELETED, &version, incarnation)?;
    }
    section.put_at(&ENTRIES, &(incarnation.clone(), version), &entry)?;
    section.put_at(&ORDER, &version, incarnation).map(|()| true)
}

/// Returns the fields of `data` that `other` lacks or has with another value. An entry has its own id and time.
fn differences(table: &TableSchema, data: &Data, other: &Data) -> Data {
    let is_left_out = |name: &str| name == "id" || matches!(table.fields.get(name), Some(Setter::UpdatedAt));
    let differing = data.iter().filter(|(name, value)| other.get(*name) != Some(value) && !is_left_out(name));
    differing.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Returns the targets of the references that a record loses. `new` is absent if the record is deleted. Call this
/// before the deletion removes anything.
pub fn parents(
    rows: &impl Read,
    schema: &Schema,
    table: &TableSchema,
    (old, new): (&Data, Option<&Data>),
) -> Result<Vec<Parent>> {
    let mut found = vec![];
    for (field, id) in references::changed(table, new, old) {
        let to = &table.references[field];
        let Some(created) = marks::created_of(rows, to, id)? else { continue };
        let is_owner = new.is_some() || to.on_delete == OnDelete::Cascade;
        let relation = if is_owner { Relation::Owner } else { Relation::Other };
        found.push(Parent { key: (to.table.clone(), (id.into(), created)), relation });
    }
    if new.is_none() {
        add_ancestors(rows, schema, table, &mut found)?;
    }
    Ok(found)
}

/// Adds the owners of those owners whose history will not last as long as that of `table`.
fn add_ancestors(rows: &impl Read, schema: &Schema, table: &TableSchema, found: &mut Vec<Parent>) -> Result<()> {
    let keep = |table: &TableSchema| table.history.as_ref().map(|history| history.keep);
    let mut next = 0;
    while let Some(Parent { key: (name, (id, _)), relation }) =
        found.get(next).filter(|_| next < ANCESTORS_MAX).cloned()
    {
        next += 1;
        let owner = &schema.tables[&name];
        if relation == Relation::Other || !former_owners::has_owners(owner) || keep(owner) >= keep(table) {
            continue;
        }
        let Some(record) = part::record(&rows.read_section(&name), &id)? else { continue };
        for (field, id) in references::changed(owner, None, &stored::object(&record.json)?) {
            let to = &owner.references[field];
            let created = marks::created_of(rows, to, id)?.filter(|_| to.on_delete == OnDelete::Cascade);
            let key = created.map(|created| (to.table.clone(), (id.to_string(), created)));
            if let Some(key) = key.filter(|key| found.iter().all(|it| it.key != *key || it.relation == Relation::Other))
            {
                found.push(Parent { key, relation: Relation::Ancestor });
            }
        }
    }
    Ok(())
}

/// Returns the references of a deleted record whose ids now belong to other records than at its deletion.
pub fn usurped<'a>(rows: &impl Read, table: &'a TableSchema, entry: &Entry, data: &Data) -> Result<Vec<&'a str>> {
    let mut found = vec![];
    for (field, to) in &table.references {
        let Some(id) = data.get(field).and_then(Value::as_str) else { continue };
        let Some(created) = references::created_of(rows, to, id)? else { continue };
        let mut keys = entry.parents.iter().map(|parent| &parent.key);
        if let Some((_, (_, earlier))) = keys.find(|(table, (own, _))| *table == to.table && own == id)
            && !history_rows::continues(&rows.read_section(&to.table), &(id.into(), created), *earlier)?
        {
            found.push(field.as_str());
        }
    }
    Ok(found)
}
