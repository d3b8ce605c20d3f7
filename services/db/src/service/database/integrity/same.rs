//! The `same` of a reference, which keeps both of its records within one tenant. A record without the
//! field belongs to no tenant, so it equals none.

use super::fields::{Data, invalid};
use super::references;
use crate::api::*;
use crate::service::database::limits::RECORDS_MAX;
use crate::service::database::schema::{Reference, Schema, TableSchema};
use crate::service::query::budget::Budget;
use crate::service::record::stored;
use sdk::prelude::*;
use serde_json::Value;
use service_support_query::sort_key::SortKey;

/// A reference that a write may have broken, from either of its ends.
pub enum Suspect<'a> {
    /// The written record refers through this field to this id.
    Own(&'a str, String),
    /// Records of this table may refer through this field to the written one.
    Referrers(&'a TableSchema, &'a str),
}

fn differs(one: Option<&Value>, other: Option<&Value>) -> bool {
    let (one, other) = (one.unwrap_or(&Value::Null), other.unwrap_or(&Value::Null));
    one != other && !(one.is_number() && SortKey::of(Some(one)) == SortKey::of(Some(other)))
}

/// Returns the references that a write may break.
pub fn suspects<'a>(schema: &'a Schema, table: &'a TableSchema, old: Option<&Data>, new: &Data) -> Vec<Suspect<'a>> {
    let is_changed = |name: &str| old.is_none_or(|old| differs(old.get(name), new.get(name)));
    let mut found = own_suspects(table, new, is_changed);
    // Within a transaction, records can refer to one that has yet to be created. They are suspects of their own writes.
    for child in schema.tables.values().filter(|_| old.is_some()) {
        for (field, to) in child.references.iter().filter(|(_, to)| !to.same.is_empty() && to.table == table.name) {
            if to.same.iter().any(|(_, name)| is_changed(name)) {
                found.push(Suspect::Referrers(child, field));
            }
        }
    }
    found
}

fn own_suspects<'a>(table: &'a TableSchema, new: &Data, is_changed: impl Fn(&str) -> bool) -> Vec<Suspect<'a>> {
    let is_suspect = |field: &str, to: &Reference| {
        !to.same.is_empty() && (is_changed(field) || to.same.iter().any(|(name, _)| is_changed(name)))
    };
    let references = table.references.iter().filter(|(field, to)| is_suspect(field, to));
    references.filter_map(|(field, _)| Some(Suspect::Own(field, new.get(field)?.as_str()?.into()))).collect()
}

/// Describes the first reference of a stored record that leaves its tenant.
pub fn problem(rows: &impl Read, table: &TableSchema, data: &Data) -> Result<Option<String>> {
    for suspect in own_suspects(table, data, |_| true) {
        match suspect.check(rows, table, "", data, &mut Budget { rows: usize::MAX, bytes: usize::MAX }) {
            Err(error) if error.is(&INVALID_RECORD) => return Ok(Some(error.detail)),
            checked => checked?,
        }
    }
    Ok(None)
}

impl Suspect<'_> {
    /// Fails if the reference is broken, now that the record `id` of `table` has this data.
    pub fn check(
        &self,
        rows: &impl Read,
        table: &TableSchema,
        id: &str,
        data: &Data,
        budget: &mut Budget,
    ) -> Result<()> {
        match self {
            Suspect::Own(field, target) if data.get(*field).is_some_and(|held| held == target) => {
                let to = &table.references[*field];
                let Some(parent) = references::target(rows, to, target)? else { return Ok(()) };
                budget.spend(0, parent.json.len())?;
                let Some((_, name)) = difference(to, data, &stored::object(&parent.json)?) else { return Ok(()) };
                Err(invalid(field, "same", format!("refers to a record of {}, so both need the same {name}", to.table)))
            }
            Suspect::Own(..) => Ok(()),
            Suspect::Referrers(child, field) => {
                let to = &child.references[*field];
                // A transaction can have repaired only so many, so one more is certain to show a broken one.
                for record in references::referring(rows, (child, to), id, RECORDS_MAX + 1, budget)? {
                    if let Some((_, name)) = difference(to, &stored::object(&record.json)?, data) {
                        let why = format!("must equal that of the records in {} whose {field} is this one", child.name);
                        return Err(invalid(name, "same", why));
                    }
                }
                Ok(())
            }
        }
    }
}

fn difference<'a>(to: &'a Reference, child: &Data, parent: &Data) -> Option<&'a (String, String)> {
    to.same
        .iter()
        .find(|(own, theirs)| child.get(own).is_none_or(Value::is_null) || differs(child.get(own), parent.get(theirs)))
}
