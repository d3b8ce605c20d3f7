//! What conversions mean for other calls: their writes are held back or followed, and some of their rules are suspended.

use super::hold::Hold;
use super::state::{self, Conversion, EARLIER, KEPT, QUEUE, has_value};
use crate::api::*;
use crate::service::database::integrity::fields;
use crate::service::database::integrity::fields::Data;
use crate::service::database::schema::declared::mentions;
use crate::service::database::schema::{Schema, TableSchema};
use sdk::prelude::*;
use std::collections::BTreeSet;
use wire::Outcome;

/// The table and the name of each field in [`Conversion::fields_of_rules`]. The row belongs to the database. It is
/// apart from the conversions because every watch reads it, and they change with each batch.
pub static CHANGING: Row<BTreeSet<(String, String)>> = Row::new("conversion_fields").large();

/// Refuses a write to a table that is held, unless a later migration makes it. Returns whether any conversion runs.
///
/// The error is not stored, so the new code can run under the same request id. Its source is the service, because
/// clients repeat the errors of the cluster by themselves, which would deliver values of the old form after the switch.
pub fn check_write(rows: &impl Read, table: &str, is_of_migration: bool) -> Result<bool> {
    let running = state::running(&rows.read_section(table))?;
    if !is_of_migration
        && !running.is_empty()
        && let Some(hold) = Hold::of(rows, table)?
    {
        return Err(MIGRATING.because(hold.explain(rows)).with_outcome(Outcome::NotRun));
    }
    Ok(!running.is_empty())
}

/// A write that has been made.
pub struct Written<'a> {
    pub position: i64,
    pub version: i64,
    pub old: Option<&'a Data>,
    pub new: &'a Data,
    /// The fields that the caller gave.
    pub given: &'a Data,
    /// A later migration's write is not queued, because the earlier ones would have ended in a push of their own.
    pub is_of_migration: bool,
}

/// Queues a written record for the first conversion that has a field left to fill in it.
pub fn follow(tx: &mut Tx, table: &TableSchema, written: &Written) -> Result<()> {
    let mut section = tx.section(&table.name);
    let running = state::running(&section)?;
    if running.is_empty() {
        return Ok(());
    }
    let old = written.old.map(|old| fields::completed(table, old));
    let is_set = |name: &str| match &old {
        Some(old) => old.get(name) != written.new.get(name),
        None => written.given.get(name).is_some_and(|value| !value.is_null()),
    };
    let mut is_queued = written.is_of_migration;
    for conversion in &running {
        let (key, filled) = ((conversion.number, written.position), conversion.filled(table));
        // Old code that saves whole records sends back the filled value that it once read.
        let replaced = section.get_at(&state::REPLACED, &key)?.unwrap_or_default();
        let has_others = written.given.keys().any(|name| name != "id" && !filled.contains(name));
        let is_sent_back = |name: &str| {
            has_others && written.given.get(name).is_some_and(|value| replaced.contains(&state::digest(name, value)))
        };
        let is_chosen = |name: &str| is_set(name) && !is_sent_back(name);
        let mut kept = conversion.keep(&mut section, table, written.position, is_chosen)?;
        // The new code still serves while a rollback runs. What it has set since then counts like what it set before:
        // it stays until a later write changes the function's result.
        let follows_old_code = conversion.is_reopened && conversion.follows_writes && !written.is_of_migration;
        let is_untouched = |name: &String| !is_chosen(name) && has_value(written.new, &fields::defaults(table), name);
        if follows_old_code && kept == filled && filled.iter().all(is_untouched) {
            section.delete_at(&KEPT, &key)?;
            section.delete_at(&EARLIER, &key)?;
            kept.clear();
        }
        if conversion.is_reopened && section.get_at(&EARLIER, &key)?.is_none() {
            let earlier = serde_json::Value::Object(written.old.cloned().unwrap_or_default());
            section.put_at(&EARLIER, &key, &wire::exact::print(earlier.to_string()))?;
        }
        if !is_queued && conversion.follows_writes && kept != filled {
            section.put_at(&QUEUE, &key, &written.version)?;
            is_queued = true;
        }
    }
    Ok(())
}

/// Takes a deleted record out of the queues.
pub fn forget(section: &mut Tx, position: i64) -> Result<()> {
    for conversion in state::running(section)? {
        section.delete_at(&EARLIER, &(conversion.number, position))?;
        section.delete_at(&QUEUE, &(conversion.number, position))?;
    }
    Ok(())
}

/// Empties the queues of a table that is truncated.
pub fn forget_all(section: &mut Tx) -> Result<()> {
    if !state::running(section)?.is_empty() {
        section.delete_table(&QUEUE);
        section.delete_table(&KEPT);
        section.delete_table(&EARLIER);
    }
    Ok(())
}

/// Brings [`CHANGING`] up to date with the running conversions of a table.
pub fn note_changed_fields(tx: &mut Tx, table: &str, running: &[Conversion]) -> Result<()> {
    let old = tx.get_or_default(&CHANGING)?;
    let own = running.iter().flat_map(|it| &it.fields_of_rules).map(|field| (table.to_string(), field.clone()));
    let new: BTreeSet<_> = old.iter().filter(|(other, _)| other != table).cloned().chain(own).collect();
    match new {
        new if new == old => Ok(()),
        new if new.is_empty() => tx.delete(&CHANGING),
        new => tx.put(&CHANGING, &new),
    }
}

fn reads(condition: &str, field: &str) -> bool {
    mentions(&condition.replace("$user.email", "").replace("$user", ""), field)
}

/// Returns whether any rule or lookup of the database may read a field of this name.
pub fn is_mentioned(schema: &Schema, field: &str) -> bool {
    let parts = schema.source.tables.values().flat_map(|table| [&table["rules"], &table["fields"], &table["history"]]);
    let rules = parts.filter_map(|part| part.as_object()).flat_map(|part| part.values());
    rules.chain(schema.source.lookups.values()).filter_map(|text| text.as_str()).any(|text| reads(text, field))
}

/// Refuses to apply a rule of `table` that may read a field whose values are being changed in place. The rule was
/// written for one form of them: `private != true` admits everybody once `true` has become `"yes"`.
pub fn check_rule(rows: &impl Read, schema: &Schema, table: &str, rule: &str) -> Result<()> {
    for (changing, field) in rows.read_section("").get_or_default(&CHANGING)? {
        let can_reach = changing == table || rule.replace("$user.", "").contains('.');
        let mut lookups = schema.source.lookups.iter().filter(|(name, _)| rule.contains(&format!("${name}")));
        let is_looked_up = lookups.any(|(_, text)| reads(text.as_str().unwrap_or_default(), &field));
        if is_looked_up || (can_reach && reads(rule, &field)) {
            let hold = Hold::of(rows, &changing)?.map(|hold| hold.explain(rows)).unwrap_or_default();
            let detail = format!("a migration is changing values that the rule reads: {hold}");
            return Err(MIGRATING.refuse(detail).retry_after_ms(1000));
        }
    }
    Ok(())
}
