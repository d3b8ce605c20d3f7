//! Finds what stored records would mean once a database adopts its new definition. A type decides how a rule compares
//! values, and a default reaches the records that lack the field, so the same rule can admit other records afterwards.

use super::{survey, tested};
use crate::api::calls::Reader;
use crate::model::database::{CLOSED_RULE, Database};
use crate::model::declared;
use crate::model::file::dotted;
use crate::model::json_schema;
use crate::model::migration::Migration;
use crate::model::spec::Spec;
use crate::model::step::Entry;
use std::collections::BTreeSet;

/// A top-level field whose type or default differs between two definitions.
struct Change {
    table: String,
    field: String,
    /// A clause that says what differs.
    how: &'static str,
    /// Whether the old definition declares the field.
    was_declared: bool,
    has_default: bool,
}

fn changes(old: &Database, new: &Database) -> Vec<Change> {
    let (old_types, mut found) = (old.field_types(), vec![]);
    let filled = declared::new_backfills(new, old);
    for (table, after) in new.field_types() {
        let Some(before) = old_types.get(&table) else { continue };
        let names = after.fields().chain(before.fields()).map(|(name, _)| new.table(&table).current(name));
        for field in BTreeSet::from_iter(names) {
            // A backfill also reaches the records that an unchanged default has never reached.
            let backfill =
                filled.contains(&(table.as_str(), field)).then_some("whose new backfill reaches stored records");
            let Some(how) = after.change_since(before, field).or(backfill) else { continue };
            let was_declared = after.field_in(before, field).is_some();
            let has_default = after.get(field).is_some_and(|it| it.default.is_some());
            found.push(Change { table: table.clone(), field: field.into(), how, was_declared, has_default });
        }
    }
    found
}

/// Describes each changed field that a rule or a lookup may test, if its table has records.
pub fn tested_fields(entry: &Entry) -> Vec<String> {
    let Some(live) = &entry.live else { return vec![] };
    let (old, new) = (live.spec.database(), entry.canonical.database());
    let mut found = vec![];
    for Change { table, field, how, was_declared, has_default } in changes(old, new) {
        let names = new.table(&table).names(&field).into_iter().flat_map(|name| old.table(&table).names(name));
        let names = BTreeSet::from_iter(names);
        let [was_tested, is_tested] =
            [old, new].map(|database| names.iter().any(|name| tested::by_any_rule(database, &table, name)));
        // A new field with a new rule changes no rule's meaning. A default reaches records while the old rules apply.
        let matters = if is_tested { was_tested || was_declared } else { was_tested && has_default };
        if matters && live.database.states.iter().any(|state| state.name == table && state.count.0 > 0) {
            found.push(format!(
                "{}: a rule may admit other records than before. It tests {table}.{field}, {how}",
                dotted(&entry.path)
            ));
        }
    }
    found
}

/// Describes the rules that an upgrade of Commons has closed because their meaning would have changed, and that the
/// entry opens again.
pub fn reopened_rules(entry: &Entry) -> Option<String> {
    let (old, new) = (entry.old().database(), entry.canonical.database());
    let is_closed = |text: &str| text.ends_with(CLOSED_RULE);
    let opens = |text: &str| !is_closed(text) && !["", "false", "server"].contains(&text.trim());
    let mut places = vec![];
    for (name, lookup) in new.lookups.iter() {
        if old.lookups.get(name).is_some_and(|text| is_closed(text)) && opens(lookup) {
            places.push(format!("lookups.{name}"));
        }
    }
    for (name, after) in new.tables.iter() {
        let before = old.table(name);
        for ((verb, was), (_, is)) in before.rules.by_verb().into_iter().zip(after.rules.by_verb()) {
            places.extend((is_closed(was) && opens(is)).then(|| format!("tables.{name}.rules.{verb}")));
        }
        let setters = after.with_current_keys(&after.fields);
        for (field, _) in before.fields.iter().filter(|(field, was)| is_closed(was) && !after.is_dropped(field)) {
            let is_opened = setters.get(after.current(field)).is_none_or(|is| opens(is));
            places.extend(is_opened.then(|| format!("tables.{name}.fields.{field}")));
        }
    }
    (!places.is_empty()).then(|| {
        format!(
            "{}: this push reopens {}, which the upgrade of Commons closed because the declared types can make it \
             admit other records. Check that it admits only what it should",
            dotted(&entry.path),
            places.join(", ")
        )
    })
}

/// Describes the records that would not fit a table whose types or defaults differ from the `old` ones, after the
/// `pending` migrations. Their values would stop matching rules and queries, so a ban with an invalid time would end.
/// What a script does cannot be predicted, so nothing is found until the scripts have run.
pub fn misfits(api: &Reader, entry: &Entry, old: &Spec, pending: &[Migration]) -> Option<String> {
    let new = entry.canonical.database();
    let changed = BTreeSet::from_iter(changes(old.database(), new).into_iter().map(|change| change.table));
    if changed.is_empty() || pending.iter().any(|migration| migration.converter().is_none()) {
        return None;
    }
    let path = dotted(&entry.path);
    let mut found = match survey::database(api, &entry.name[0], &with_only_types(new, &changed), pending) {
        Ok(survey) => survey.misfits,
        Err(why) => return Some(format!("{path} could not be checked against its new types: {}", why.detail())),
    };
    found.retain(|line| changed.iter().any(|table| line.starts_with(&survey::place(table))));
    (!found.is_empty()).then(|| {
        format!(
            "{path}: {}. With the new types, rules and queries may no longer match these values. Correct them by hand \
             or in a migration",
            found.join("; ")
        )
    })
}

/// Returns the database with `tables` that refuse only values of the wrong kind. A missing value does not count, because
/// the old code writes records that a fill has yet to reach. Nor does an undeclared field, which no rule can test.
fn with_only_types(database: &Database, tables: &BTreeSet<String>) -> Database {
    let mut database = database.clone();
    for (_, table) in database.tables_mut().filter(|(name, table)| tables.contains(*name) && table.schema.is_object()) {
        if table.schema["required"].is_array() {
            let mut required = json_schema::strings(&table.schema["required"]);
            // A name without a property stays, because nothing else declares it.
            required.retain(|name| table.schema["properties"].get(name).is_none());
            table.schema.edit()["required"] = required.into();
        }
        if !table.schema["additionalProperties"].is_object() {
            table.schema.edit()["additionalProperties"] = true.into();
        }
    }
    database
}
