//! Gives each database of edition 2026 the schema that says what its old one meant. No record changes.
//!
//! Under that edition a JSON Schema only validated writes. In format 8 it also closes tables, and decides how values
//! are compared. [`keywords`] removes what would take on such a meaning. Types such as `integer` must stay, so
//! [`rules`] closes each rule whose comparisons they would change.

mod indexes;
mod keywords;
mod meaning;
mod rules;
#[cfg(test)]
mod tests;
mod undeclared;

use meaning::Meanings;
use sdk::migration::{Finding, Step, Visit};
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_db::internals::database::integrity::deletion_rows::DELETIONS;
use service_db::internals::database::rules::review;
use service_db::internals::database::schema::catalog::{self, DATABASE, SCHEMA};
use service_db::internals::database::schema::{Schema, Source};
use service_db::internals::database::schema_change;
use sha2::{Digest, Sha256};

pub(super) const STEPS: &[Step] =
    &[Step { name: "schemas of databases", service: "db", table: "database", run: migrate }];

/// This is more than a database stores.
const DELETIONS_MAX: usize = 100;

/// Translates the schema of a database of edition 2026. The findings do not name the database.
pub(super) fn translate(lookups: &mut Map<String, Value>, tables: &mut Map<String, Value>) -> Vec<Finding> {
    tables.values_mut().for_each(rules::name_rules);
    let mut findings = rules::close_impossible_writes(tables);
    tables.values_mut().for_each(undeclared::keep_refused);
    tables.values_mut().for_each(keywords::translate);
    indexes::keep_conditions(tables);
    findings.extend(rules::close_changed(lookups, tables));
    findings
}

fn migrate(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let database = catalog::name(tx).to_string();
    // A restore that was interrupted may have left a database without its schema.
    let Some(text) = tx.get(&SCHEMA)? else { return Ok(()) };
    let (mut source, is_lenient) = match read_source(&text) {
        Ok(read) => read,
        Err(why) => {
            visit.stopped(format!("The schema of the database {database} cannot be read: {why}."));
            return Ok(());
        }
    };
    if is_lenient {
        for finding in translate(&mut source.lookups, &mut source.tables) {
            visit.findings.push(Finding::new(&finding.kind, format!("In the database {database}, {}", finding.text)));
        }
    }
    let text = serde_json::to_string(&source).expect("a schema has only text as keys");
    tx.put(&DATABASE, &Sha256::digest(&text).into())?;
    tx.put(&SCHEMA, &text)?;
    if !is_lenient {
        return Ok(());
    }
    let schema = match Schema::parse(source) {
        Ok(schema) => schema,
        Err(error) => {
            visit
                .stopped(format!("The database {database} refuses all calls because of its schema: {}.", error.detail));
            return Ok(());
        }
    };
    align_tables(tx, &schema)?;
    stop_changed_deletions(tx, &schema, visit)?;
    if let Err(error) = review::check(tx, Some(&schema), &schema) {
        visit.changed(format!(
            "The database {database} keeps working, but the next change of its schema must correct this: {}.",
            error.detail
        ));
    }
    Ok(())
}

/// Returns a stored schema, and whether it has edition 2026.
fn read_source(text: &str) -> serde_json::Result<(Source, bool)> {
    #[derive(Deserialize)]
    struct Stored {
        edition: Option<i32>,
    }
    let Stored { edition } = serde_json::from_str(text)?;
    Ok((serde_json::from_str(text)?, edition.is_none_or(|year| year < 2027)))
}

/// Stores each table's copy of its rules, and begins to rebuild the indexes whose names have changed.
fn align_tables(tx: &mut Tx, schema: &Schema) -> Result<()> {
    for table in schema.tables.values() {
        // A table that seems new has its records checked. Only stamped times have a check that they have not passed.
        let has_stamps = table.types.fields().any(|(_, field)| field.is_stamped);
        schema_change::align(&mut tx.section(&table.name), (!has_stamps).then_some(table), table, false)?;
    }
    Ok(())
}

/// Ends each running `DeleteWhere` whose query could match other records than when it began.
fn stop_changed_deletions(tx: &mut Tx, schema: &Schema, visit: &mut Visit) -> Result<()> {
    let mut running = tx.scan(&DELETIONS).take(DELETIONS_MAX)?;
    running.retain(|(_, deletion)| !deletion.status.done);
    if running.is_empty() {
        return Ok(());
    }
    let meanings = Meanings::of(&schema.source.lookups, &schema.source.tables);
    for (id, mut deletion) in running {
        let table = deletion.status.table.clone();
        if meanings.as_ref().is_some_and(|it| it.keeps_query(&table, &deletion.query, &deletion.params.0)) {
            continue;
        }
        visit.stopped(format!(
            "The deletion of the records of {}/{table} that match `{}` has stopped after {} records, because the types \
             of the fields change what it matches. Check the query, and call db.DeleteWhere again.",
            catalog::name(tx),
            deletion.query,
            deletion.status.deleted
        ));
        // The deletion keeps its timer, because a cascade that it has begun must run to its end.
        deletion.status.failure = "an upgrade has changed the meaning of the query".into();
        deletion.query = "id in []".into();
        deletion.params = JsonObject::default();
        tx.put_at(&DELETIONS, &id, &deletion)?;
    }
    Ok(())
}
