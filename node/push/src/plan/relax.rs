//! The definitions that are in force between two releases.
//!
//! Each has the lookups of one release, its *base*, and rules that admit no more than those of the base. Only the
//! validation is relaxed, field by field, so that it admits the records of both releases and those that a migration
//! has brought part of the way.

use super::relax_features;
use crate::document::to_json;
use crate::model::database::{Database, Rules, Table, without_rule};
use crate::model::features::target;
use crate::model::json_schema::{self, Additions};
use crate::model::json_schema::{covers, property};
use crate::model::spec::FileRules;
use crate::model::step::Entry;
use crate::model::{declared, indexes};
use serde_json::Value;

/// The longest rule that `db` accepts.
const RULE_BYTES_MAX: usize = 4096;

/// Returns the database before the switch: the old one with the new tables, defaults and indexes.
pub fn prepared(old: &Database, new: &Database, migrates: bool) -> Database {
    merged(old, new, |old, new| prepare(old, new, migrates))
}

/// Lets `merge` work on schemas that say by themselves which fields they admit.
fn merged(old: &Database, new: &Database, merge: impl Fn(&Database, &Database) -> Database) -> Database {
    let mut stage = merge(&old.with_explicit_schemas(), &new.with_explicit_schemas());
    stage.restate(&[old, new]);
    stage
}

fn prepare(old: &Database, new: &Database, migrates: bool) -> Database {
    let mut stage = with_closed_tables(old, new);
    let types = new.field_types();
    declared::before_switch(&mut stage, old, new);
    let conditions = Vec::from_iter(old.tables.values().map(|table| (&table.rules, &table.fields, &table.history)));
    let conditions = to_json(&(conditions, &old.lookups)).replace('`', "");
    for (name, table) in stage.tables_mut() {
        let Some(wanted) = new.tables.get(name) else { continue };
        if !old.tables.contains_key(name) {
            // No end user reaches a new table yet, and early migrations may write a form that later ones convert.
            if migrates && table.schema.is_object() {
                table.schema.set(json_schema::defaults(&json_schema::inlined(&wanted.schema, &wanted.schema)));
                // No later migration can change the ids that these records get.
                if types[name].has_integer_ids() {
                    table.schema.edit()["properties"]["id"]["type"] = "integer".into();
                }
            }
            continue;
        }
        widen(table, wanted, Additions::Apply);
        if table.search.is_empty() && wanted.search.is_given() {
            table.search = wanted.search.clone();
            table.language = wanted.language.clone();
        }
        // Migrations may write the vectors. A field that the old code knows stays in its records until the switch.
        let is_unknown =
            |field: &str| !wanted.names(field).into_iter().any(|it| declared::is_defined(old.table(name), it));
        if table.vector.is_absent() && wanted.vector_field().is_some_and(is_unknown) {
            table.vector = wanted.vector.clone();
        }
        if migrates {
            admit_migrations(table, wanted, &conditions);
        }
        if wanted.indexes.is_given() {
            let earlier = std::mem::replace(&mut table.indexes, wanted.indexes.clone());
            indexes::keep(table, &earlier);
        }
        relax_features::prepare(table, old.table(name), wanted, migrates);
    }
    keep_ids(&mut stage, old, new);
    stage
}

/// Adds the new timestamps to a table, and removes the references that a migration may have to point elsewhere. A
/// reference stays if one of the `conditions` may follow it, or if its field is dropped later.
fn admit_migrations(table: &mut Table, wanted: &Table, conditions: &str) {
    let named = table.clone();
    let protected = named.with_current_keys(&table.fields);
    for (field, setter) in &named.with_current_keys(&wanted.fields) {
        if (setter == "created_at" || setter == "updated_at") && !protected.contains_key(field) {
            table.protect(field, setter);
        }
    }
    let references = named.with_current_keys(&wanted.references);
    let is_followed = |name: &str| conditions.contains(&format!("{name}.")) || conditions.contains(&format!(".{name}"));
    if let Some(all) = table.references.typed_mut() {
        all.retain(|field, to| {
            Some(target(to)) == references.get(named.current(field)).map(target)
                || wanted.is_dropped(field)
                || named.names(field).into_iter().any(is_followed)
        });
    }
}

/// Returns the database during the switch: the new one, which still admits what the old code writes.
pub fn switched(old: &Database, new: &Database) -> Database {
    merged(old, new, switch)
}

fn switch(old: &Database, new: &Database) -> Database {
    let mut stage = with_closed_tables(new, old);
    declared::before_switch(&mut stage, old, new);
    widen_all(&mut stage, old);
    keep_ids(&mut stage, new, old);
    hide_dropped_fields(&mut stage, old, new);
    keep_triggers(&mut stage, old);
    keep_vectors(&mut stage, old, new);
    stage
}

/// Keeps the old triggers as they were, because their code still runs, and stays if the release fails.
fn keep_triggers(stage: &mut Database, old: &Database) {
    for (name, table) in stage.tables_mut().filter(|(name, _)| !old.table(name).triggers.is_empty()) {
        table.triggers.edit().extend(old.table(name).triggers.cloned());
    }
}

/// Keeps the old `vector` of a table if the new release removes it or deletes its vectors. The old code still needs
/// them, and so does a release that fails. Any other change is left for `db` to accept or refuse now.
fn keep_vectors(stage: &mut Database, old: &Database, new: &Database) {
    for (name, table) in stage.tables_mut() {
        let [before, after] = [old, new].map(|database| database.table(name));
        let is_ended = match before.vector_field() {
            Some(field) => after.vector.is_absent() || after.is_dropped(field),
            None => before.embedded_field().is_some(),
        };
        if is_ended {
            table.vector = before.vector.clone();
        }
    }
}

/// Lets only those read a table or its history whom both releases admit, while it has fields that the new one drops. The
/// new rules were written for records without them.
fn hide_dropped_fields(stage: &mut Database, old: &Database, new: &Database) {
    for (name, table) in stage.tables_mut() {
        let [before, after] = [old, new].map(|database| database.table(name));
        if after.dropped.iter().all(|field| table.is_dropped(field)) {
            continue;
        }
        let of_both = |was: &str, is: &str| {
            let both = if was == is { is.into() } else { format!("({was}) and ({is})") };
            let is_unusable =
                was.trim().is_empty() || both.len() > RULE_BYTES_MAX || uses_changed_lookup(was, old, new);
            (!is.trim().is_empty()).then_some(if is_unusable { String::new() } else { both })
        };
        if let Some(rule) = of_both(&before.rules.read, &after.rules.read) {
            table.rules.edit().read.set(rule);
        }
        if let Some(rule) = of_both(&before.history.read, &after.history.read) {
            table.history.edit().read.set(rule);
        }
    }
}

/// Returns whether a rule uses a lookup that differs between two definitions of a database.
pub fn uses_changed_lookup(rule: &str, old: &Database, new: &Database) -> bool {
    let words = rule.split(|c: char| !c.is_alphanumeric() && !"_$".contains(c));
    words.filter_map(|word| word.strip_prefix('$')).any(|name| old.lookups.get(name) != new.lookups.get(name))
}

/// Returns the tables whose read rules in a stage of the switch are not yet those of the new release.
pub fn hidden_tables<'a>(stage: &'a Database, new: &'a Database) -> impl Iterator<Item = &'a String> {
    new.tables.keys().filter(|name| new.table(name).read_rules() != stage.table(name).read_rules())
}

/// Returns the database after a failure: the old one, which also admits what has been written under `live`.
pub fn abandoned(old: &Database, live: &Database) -> Database {
    merged(old, live, |old, live| {
        let mut stage = with_closed_tables(old, live);
        widen_all(&mut stage, live);
        keep_ids(&mut stage, old, live);
        stage
    })
}

/// Gives a stage the validation and indexes of the new release alone. This is for a database that would exceed a limit
/// with those of both, or in which the rules of one release do not fit the fields of both.
pub fn narrow(stage: &mut Database, new: &Database) {
    *stage = merged(stage, new, |stage, new| narrowed(stage.clone(), new));
}

fn narrowed(mut stage: Database, new: &Database) -> Database {
    for (name, table) in stage.tables_mut() {
        if let Some(wanted) = new.tables.get(name) {
            table.schema.set(wanted.schema.cloned());
            table.indexes.set(wanted.indexes.cloned());
            relax_features::narrow(table, wanted);
            // The new schema may lack the field that the old release embeds.
            if table.embedded_field().is_some_and(|field| !declared::is_defined(wanted, wanted.current(field))) {
                table.vector = wanted.vector.clone();
            }
        }
    }
    stage
}

/// Returns the old rules for files without those that change together with a lookup that they use. Two services cannot
/// switch at once, and an old rule with a new lookup could admit callers whom neither release admits.
pub fn unaffected_rules(rules: &Entry, databases: &[&Entry]) -> Option<FileRules> {
    let mut changed = vec![];
    for database in databases {
        let lookups = database.canonical.database().lookups.iter();
        let lookups = lookups.filter(|(name, text)| database.old().database().lookups.get(*name) != Some(*text));
        changed.extend(lookups.map(|(name, _)| format!(".{name}")));
    }
    let old = rules.old().file_rules();
    let mut kept = old.clone();
    kept.retain(|prefix, rule| {
        let text = format!("{prefix}{}", to_json(rule));
        rules.canonical.file_rules().get(prefix) == Some(&*rule) || !changed.iter().any(|lookup| text.contains(lookup))
    });
    (kept.len() < old.len()).then_some(kept)
}

/// Returns `base` with the tables that only `other` has. They are closed to end users, because their rules belong with
/// the other lookups.
fn with_closed_tables(base: &Database, other: &Database) -> Database {
    let mut stage = base.clone();
    for (name, table) in other.tables.iter().filter(|(name, _)| !base.tables.contains_key(*name)) {
        stage.tables.edit().insert(name.clone(), table.without_rules());
    }
    stage
}

fn widen_all(stage: &mut Database, other: &Database) {
    for (name, table) in stage.tables_mut() {
        if let Some(other) = other.tables.get(name) {
            widen(table, other, Additions::Ignore);
            relax_features::serve_both(table, other);
        }
    }
}

/// Gives a table the ids of `base` if only one release has integers. Ids cannot be relaxed, because their type decides
/// which ones are generated, and no migration can change them.
fn keep_ids(stage: &mut Database, base: &Database, other: &Database) {
    let [in_base, in_other] = [base, other].map(tables_with_integer_ids);
    let of_type = |name: &str| Value::from_iter([("type", name)]);
    let keeps_text =
        |table: &String| base.tables.contains_key(table) && !in_base.contains(table) && in_other.contains(table);
    for (name, table) in stage.tables_mut().filter(|(_, table)| table.schema.is_object()) {
        let Some(own) = base.tables.get(name) else {
            // The references of the other release's tables must admit the ids that stay text.
            for (field, to) in &table.references.cloned() {
                if keeps_text(&target(to))
                    && let Some(declared) = table.schema.edit().get_mut("properties").and_then(|all| all.get_mut(field))
                {
                    *declared = json_schema::union(declared, &of_type("string"), Additions::Ignore);
                }
            }
            continue;
        };
        if other.tables.contains_key(name) && in_base.contains(name) != in_other.contains(name) {
            let declared = json_schema::normalised(&own.schema, own)["properties"].get("id").cloned();
            let implied = of_type(if in_base.contains(name) { "integer" } else { "string" });
            table.schema.edit()["properties"]["id"] = declared.unwrap_or(implied);
        }
    }
}

fn tables_with_integer_ids(database: &Database) -> Vec<String> {
    let tables = database.field_types().into_iter();
    tables.filter(|(_, types)| types.has_integer_ids()).map(|(name, _)| name).collect()
}

/// Makes a table admit the records of `other` too.
fn widen(table: &mut Table, other: &Table, additions: Additions) {
    if *table.schema == *other.schema {
        return;
    }
    let [base, added] = [&*table, other].map(|it| json_schema::normalised(&it.schema, table));
    let protected = table.with_current_keys(&table.fields);
    // Where only the validation kept end users from setting a value, the other release's protection takes over.
    let mut protections = table.with_current_keys(&other.fields);
    for field in json_schema::properties(&added) {
        if json_schema::is_limited(property(&base, field)) && has_own_rule_about(&other.rules, &table.rules, field) {
            protections.entry(field.into()).or_insert("server".into());
        }
    }
    for (field, setter) in &protections {
        let is_widened =
            !covers(property(&base, field), property(&added, field)) || !json_schema::others(&base).is_empty();
        if is_widened && !protected.contains_key(field) {
            let is_kept = additions == Additions::Apply || setter == "fixed";
            table.protect(field, if is_kept { without_rule(setter) } else { "server" });
        }
    }
    table.schema.set(json_schema::union(&base, &added, additions));
}

/// Returns whether there is a rule for writes that names a field, and that `base` does not have.
fn has_own_rule_about(rules: &Rules, base: &Rules, field: &str) -> bool {
    let names_field = |rule: &str| rule.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == field);
    [(&rules.create, &base.create), (&rules.update, &base.update)]
        .iter()
        .any(|(own, base)| own != base && names_field(own))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::Document;
    use serde_json::json;

    #[test]
    fn a_new_read_rule_does_not_expose_a_field_that_is_about_to_be_dropped() {
        let database = |lookup: &str, read: &str, dropped: &[&str]| {
            let table = json!({"rules": {"read": read}, "dropped": dropped});
            Database::parse(json!({"lookups": {"mine": lookup}, "tables": {"t": table}}))
        };
        for (old, expected) in [
            (database("same", "team in $mine", &[]), "(team in $mine) and (true)"),
            (database("other", "team in $mine", &[]), ""),
            (database("same", "", &[]), ""),
            (database("other", "true", &[]), "true"),
            (database("same", "team in $mine", &["email"]), "true"),
        ] {
            let stage = switched(&old, &database("same", "true", &["email"]));
            assert_eq!(*stage.table("t").rules.read, expected, "{old:?}");
        }
    }

    #[test]
    fn no_stage_before_the_last_deletes_vectors() {
        let from = |field: &str| json!({"vector": {"from": field}});
        let own = |field: &str| json!({"vector": {"field": field, "dimensions": 3}});
        let with = |mut table: Value, key: &str, value: Value| {
            table[key] = value;
            table
        };
        let in_records = json!({"schema": {"properties": {"a": {}}}});
        // Each row has the old and the new table, and the tables whose `vector` applies before and during the switch.
        for (old, new, expected) in [
            (json!({}), from("a"), [json!({}), from("a")]),
            (json!({}), own("a"), [own("a"), own("a")]),
            (in_records, own("a"), [json!({}), own("a")]),
            (from("a"), json!({}), [from("a"), from("a")]),
            (from("a"), from("b"), [from("a"), from("a")]),
            (own("a"), json!({}), [own("a"), own("a")]),
            (own("a"), with(own("b"), "renamed", json!({"a": "b"})), [own("a"), own("b")]),
            (own("a"), with(from("b"), "dropped", json!(["a"])), [own("a"), own("a")]),
        ] {
            let [old, new] = [old, new].map(|table| Database::parse(json!({"tables": {"t": table}})));
            let stages = [prepared(&old, &new, false), switched(&old, &new)];
            let found = stages.map(|stage| stage.table("t").vector.clone());
            assert_eq!(found, expected.map(|table| Table::parse(table).vector), "{old:?} {new:?}");
        }
    }
}
