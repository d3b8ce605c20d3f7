//! Imports records that refer to each other.
//!
//! A reference is *cyclic* if its target's table is the imported one, or refers back to it. If the target of such a
//! reference does not exist yet, the record is created with a *placeholder* for it, and completed after the last row.
//! A later run recognises a record that was left incomplete: it has the placeholder, otherwise equals its row, and has
//! not been written since its creation. Only `db.Import` can check the last.

use super::batches::{Batch, Row};
use super::definitions::normalized;
use super::file::Record;
use super::file::fields::Fields;
use super::repeats::Filter;
use super::{ids, stored};
use client::Client;
use node_command::failure::Failure;
use serde_json::Value;
use service_support_query::field_types::referenced_table;
use std::collections::BTreeSet;

pub const CHANGED: &str = "the stored record has been edited since its import, so they are not set; --update sets them";

#[derive(Clone, Copy)]
enum Placeholder {
    Missing,
    Null,
    /// The record refers to itself, because the field must have an id.
    OwnId,
}

struct Reference {
    field: String,
    /// The full name of the target's table.
    target: String,
    is_to_own_table: bool,
    placeholder: Placeholder,
}

impl Reference {
    fn id_in<'a>(&self, record: &'a Record) -> Option<&'a str> {
        record.get(&self.field)?.as_str()
    }

    fn placeholder_for(&self, row: &Row) -> Option<Value> {
        match self.placeholder {
            Placeholder::Missing => None,
            Placeholder::Null => Some(Value::Null),
            Placeholder::OwnId => Some(row.id.as_str().into()),
        }
    }

    /// Returns whether `stored` has the placeholder where the row has an id.
    fn is_unset_in(&self, stored: &Value, row: &Row) -> bool {
        let held = stored.get(&self.field);
        self.id_in(&row.record).is_some()
            && held != row.record.get(&self.field)
            && held == self.placeholder_for(row).as_ref()
    }
}

/// The cyclic references of the imported table.
pub struct Cycles<'a> {
    client: &'a Client,
    table: &'a str,
    references: Vec<Reference>,
    /// The `updated_at` fields. `db` keeps a given time only if it differs from the stored one, so they are set last.
    update_times: Vec<String>,
    /// The keys of the file's rows.
    keys: Filter,
}

impl<'a> Cycles<'a> {
    /// `tables` has the definitions of all tables of the database.
    pub fn new(client: &'a Client, table: &'a str, tables: &Value, fields: &Fields, keys: Filter) -> Cycles<'a> {
        let (database, own) = table.split_once('/').unwrap_or_default();
        let (own, mut references) = (normalized(own), vec![]);
        for (name, target) in targets(&tables[&own]).filter(|(_, target)| leads_to(tables, target, &own)) {
            let is_to_own_table = target == own;
            let placeholder = match fields.find(name) {
                Some(field) if !field.is_required && !field.has_default => Placeholder::Missing,
                Some(field) if field.allows_null => Placeholder::Null,
                _ if is_to_own_table => Placeholder::OwnId,
                _ => continue,
            };
            let target = format!("{database}/{target}");
            references.push(Reference { field: name.clone(), target, is_to_own_table, placeholder });
        }
        let setters = tables[&own]["fields"].as_object().into_iter().flatten();
        let update_times =
            setters.filter(|(_, setter)| *setter == "updated_at").map(|(name, _)| name.clone()).collect();
        Cycles { client, table, references, update_times, keys }
    }

    pub fn refers_to_own_table(&self) -> bool {
        self.references.iter().any(|reference| reference.is_to_own_table)
    }

    /// Puts placeholders into the new rows that need them. Takes out and returns the rows whose stored records can be
    /// completed or updated only after the last row.
    pub async fn prepare(&self, batch: &mut Batch, is_update: bool) -> Result<Vec<Row>, Failure> {
        if self.references.is_empty() {
            return Ok(vec![]);
        }
        let ids = batch.rows.iter().map(|row| row.id.as_str()).collect();
        let mut found = stored::find(self.client, self.table, ids, &[]).await?;
        let (missing, mut waiting) = (self.missing(&batch.rows).await?, vec![]);
        for (mut row, missing) in std::mem::take(&mut batch.rows).into_iter().zip(missing) {
            let Some(stored) = found.remove(&row.id) else {
                self.set_placeholders(&mut row, &missing);
                batch.rows.push(row);
                continue;
            };
            let unset = self.references.iter().filter(|reference| reference.is_unset_in(&stored.record, &row));
            let unset: Vec<&String> = unset.map(|reference| &reference.field).collect();
            let is_unchanged = row.record.iter().all(|(name, value)| {
                stored.record.get(name) == Some(value) || unset.contains(&name) || self.update_times.contains(name)
            });
            if is_update && missing.is_empty() {
                batch.rows.push(row);
            } else if is_update || (is_unchanged && !unset.is_empty()) {
                waiting.push(Row { version: stored.version, ..row });
            } else {
                batch.tally.existing += 1;
                batch.tally.warnings.extend((!unset.is_empty()).then(|| (row.line, "references".into(), CHANGED)));
            }
        }
        Ok(waiting)
    }

    /// Leaves the row as it is, for `db` to refuse, if it is not part of a cycle: either nothing can refer to it, or
    /// it refers to a row that the file does not have.
    fn set_placeholders(&self, row: &mut Row, missing: &[&Reference]) {
        let may_come = |reference: &&Reference| {
            let is_in_file = reference.id_in(&row.record).is_some_and(|id| self.keys.may_have(ids::key_of_id(id)));
            is_in_file || !reference.is_to_own_table
        };
        if missing.is_empty() || !row.has_own_id || !missing.iter().all(may_come) {
            return;
        }
        row.whole = Some(row.record.clone());
        row.record.retain(|name, _| !self.update_times.contains(name));
        for reference in missing {
            match reference.placeholder_for(row) {
                Some(value) => row.record.insert(reference.field.clone(), value),
                None => row.record.shift_remove(&reference.field),
            };
        }
    }

    /// Returns the waiting rows whose targets exist now, and reports the others as failed.
    pub async fn resolved(&self, rows: Vec<Row>) -> Result<Batch, Failure> {
        let (missing, mut batch) = (self.missing(&rows).await?, Batch::default());
        for (row, missing) in rows.into_iter().zip(missing) {
            let Some(Reference { field, target, .. }) = missing.first() else {
                batch.rows.push(row);
                continue;
            };
            let advice = "the record is stored without this reference; import its target, and then this file again";
            batch.tally.fail(row.line, format!("{field}: table {target} has no record with this id: {advice}"));
        }
        Ok(batch)
    }

    /// Returns, for each row, the references whose targets are neither stored nor among the rows up to it.
    async fn missing(&self, rows: &[Row]) -> Result<Vec<Vec<&Reference>>, Failure> {
        let mut missing = vec![vec![]; rows.len()];
        for reference in &self.references {
            let ids = rows.iter().filter_map(|row| reference.id_in(&row.record)).collect();
            let found = stored::find(self.client, &reference.target, ids, &["id"]).await?;
            let mut known: BTreeSet<&str> = found.keys().map(String::as_str).collect();
            for (row, missing) in rows.iter().zip(&mut missing) {
                known.extend(reference.is_to_own_table.then_some(row.id.as_str()));
                if reference.id_in(&row.record).is_some_and(|id| !known.contains(id)) {
                    missing.push(reference);
                }
            }
        }
        Ok(missing)
    }
}

/// Returns the field and the target's table of each reference in a table's definition.
pub fn targets(table: &Value) -> impl Iterator<Item = (&String, String)> {
    let references = table["references"].as_object().into_iter().flatten();
    references.filter_map(|(field, to)| Some((field, normalized(referenced_table(to)?))))
}

fn leads_to(tables: &Value, from: &str, to: &str) -> bool {
    let (mut seen, mut next) = (BTreeSet::new(), vec![from.to_string()]);
    while let Some(table) = next.pop() {
        if seen.insert(table.clone()) {
            next.extend(targets(&tables[&table]).map(|(_, target)| target));
        }
    }
    seen.contains(to)
}
