//! The definitions that are in force between two releases.
//!
//! Each has the lookups of one release, its *base*, and rules that admit no more than those of the base. Only the
//! validation is relaxed, field by field, so that it admits the records of both releases and those that a migration
//! has brought part of the way.

use crate::project::Object;
use crate::project::api::{items, strings};
use crate::project::kinds::Entry;
use crate::project::kinds::databases::keep_indexes;
use crate::project::kinds::declared::{self, current};
use serde_json::{Value, json};

/// The keywords of an object's schema that are merged one by one, or that admit everything.
const MERGED: [&str; 7] = ["properties", "required", "additionalProperties", "type", "default", "title", "description"];
/// The longest rule that `db` accepts.
const RULE_BYTES_MAX: usize = 4096;

fn part<'a>(database: &'a Object, key: &str) -> &'a Value {
    database.get(key).unwrap_or(&Value::Null)
}

fn pairs(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn tables(database: &mut Object) -> impl Iterator<Item = (&String, &mut Value)> {
    database.get_mut("tables").and_then(Value::as_object_mut).into_iter().flatten()
}

/// Returns the database before the switch: the old one with the new tables, defaults and indexes.
pub fn prepared(old: &Object, new: &Object, migrates: bool) -> Object {
    let mut stage = with_closed_tables(old, new);
    declared::before_switch(&mut stage, old, new);
    let conditions = pairs(part(old, "tables")).flat_map(|(_, table)| [&table["rules"], &table["fields"]]);
    let conditions = json!([conditions.collect::<Vec<_>>(), part(old, "lookups")]).to_string().replace('`', "");
    for (name, table) in tables(&mut stage) {
        let Some(wanted) = part(new, "tables").get(name) else { continue };
        if part(old, "tables").get(name).is_none() {
            // No end user reaches a new table yet, and early migrations may write a form that later ones convert.
            if migrates && table["schema"].is_object() {
                table["schema"] = defaults(&inlined(&wanted["schema"], &wanted["schema"]));
            }
            continue;
        }
        widen(table, wanted, Additions::Apply);
        if items(&table["search"]).next().is_none() && wanted["search"].is_array() {
            table["search"] = wanted["search"].clone();
        }
        if migrates {
            admit_migrations(table, wanted, &conditions);
        }
        if let (Some(table), Some(indexes)) = (table.as_object_mut(), wanted.get("indexes")) {
            let earlier = table.insert("indexes".into(), indexes.clone()).unwrap_or_default();
            keep_indexes(table, &earlier);
        }
    }
    if migrates || *part(new, "strict") != true {
        stage.shift_remove("strict");
    }
    stage
}

/// Adds the new timestamps to a table, and removes the references that a migration may have to point elsewhere. A
/// reference stays if one of the `conditions` may follow it, or if its field is dropped later.
fn admit_migrations(table: &mut Value, wanted: &Value, conditions: &str) {
    let named = table.clone();
    let protected = with_current_keys(&table["fields"], &named);
    for (field, setter) in pairs(&with_current_keys(&wanted["fields"], &named)) {
        if (setter == "created_at" || setter == "updated_at") && protected.get(field).is_none() {
            table["fields"][field] = setter.clone();
        }
    }
    let references = with_current_keys(&wanted["references"], &named);
    let target = |to: &Value| to.as_str().and_then(|to| to.split_whitespace().next()).map(String::from);
    let is_followed = |name: &str| conditions.contains(&format!("{name}.")) || conditions.contains(&format!(".{name}"));
    if let Some(Value::Object(all)) = table.get_mut("references") {
        all.retain(|field, to| {
            target(to) == target(&references[current(&named, field)])
                || declared::is_dropped(wanted, field)
                || declared::names(&named, field).into_iter().any(is_followed)
        });
    }
}

/// Returns the database during the switch: the new one, which still admits what the old code writes.
pub fn switched(old: &Object, new: &Object) -> Object {
    let mut stage = with_closed_tables(new, old);
    declared::before_switch(&mut stage, old, new);
    widen_all(&mut stage, old);
    hide_dropped_fields(&mut stage, old, new);
    if stage != *new && *part(old, "strict") != true {
        stage.shift_remove("strict");
    }
    stage
}

/// Lets only those read a table whom both releases admit, while it has fields that the new one drops. The new rule was
/// written for records without them.
fn hide_dropped_fields(stage: &mut Object, old: &Object, new: &Object) {
    for (name, table) in tables(stage) {
        let [before, after] = [old, new].map(|database| &part(database, "tables")[name]);
        let [was, is] = [before, after].map(|table| table["rules"]["read"].as_str().unwrap_or_default());
        if is.trim().is_empty() || strings(&after["dropped"]).iter().all(|field| declared::is_dropped(table, field)) {
            continue;
        }
        let both = if was == is { is.into() } else { format!("({was}) and ({is})") };
        let is_unusable = was.trim().is_empty() || both.len() > RULE_BYTES_MAX || uses_changed_lookup(was, old, new);
        table["rules"]["read"] = if is_unusable { "" } else { &both }.into();
    }
}

/// Returns whether a rule uses a lookup that differs between two definitions of a database.
pub fn uses_changed_lookup(rule: &str, old: &Object, new: &Object) -> bool {
    let words = rule.split(|c: char| !c.is_alphanumeric() && !"_$".contains(c));
    words.filter_map(|word| word.strip_prefix('$')).any(|name| part(old, "lookups")[name] != part(new, "lookups")[name])
}

/// Returns the tables whose read rule in a stage of the switch is not yet that of the new release.
pub fn hidden_tables<'a>(stage: &'a Object, new: &'a Object) -> impl Iterator<Item = &'a String> {
    let is_hidden =
        |name: &String, table: &Value| table["rules"]["read"] != part(stage, "tables")[name]["rules"]["read"];
    pairs(part(new, "tables")).filter_map(move |(name, table)| is_hidden(name, table).then_some(name))
}

/// Returns the database after a failure: the old one, which also admits what has been written under `live`.
pub fn abandoned(old: &Object, live: &Object) -> Object {
    let mut stage = with_closed_tables(old, live);
    widen_all(&mut stage, live);
    stage
}

/// Gives a stage the validation and indexes of the new release alone. This is for a database that would exceed a limit
/// with those of both.
pub fn narrow(stage: &mut Object, new: &Object) {
    stage.shift_remove("strict");
    for (name, table) in tables(stage) {
        if let Some(wanted) = part(new, "tables").get(name) {
            table["schema"] = wanted["schema"].clone();
            table["indexes"] = items(&wanted["indexes"]).cloned().collect();
        }
    }
}

/// Returns a standalone table before the switch: it has its old rules, and the indexes of both releases.
pub fn prepared_table(entry: &Entry) -> Object {
    let mut stage = entry.canonical.clone();
    stage.insert("rules".into(), entry.old("rules").clone());
    if items(entry.old("search")).next().is_some() {
        stage.insert("search".into(), entry.old("search").clone());
    }
    keep_indexes(&mut stage, entry.old("indexes"));
    stage
}

/// Returns the old rules for files without those that change together with a lookup that they use. Two services cannot
/// switch at once, and an old rule with a new lookup could admit callers whom neither release admits.
pub fn unaffected_rules(rules: &Entry, databases: &[&Entry]) -> Option<Object> {
    let mut changed = vec![];
    for database in databases {
        let lookups = pairs(part(&database.canonical, "lookups"));
        let lookups = lookups.filter(|(name, text)| database.old("lookups")[*name] != **text);
        changed.extend(lookups.map(|(name, _)| format!(".{name}")));
    }
    let old = &rules.live.as_ref()?.value;
    let mut kept = old.clone();
    kept.retain(|prefix, rule| {
        let text = format!("{prefix}{rule}");
        rules.canonical.get(prefix) == Some(&*rule) || !changed.iter().any(|lookup| text.contains(lookup))
    });
    (kept.len() < old.len()).then_some(kept)
}

/// Returns `base` with the tables that only `other` has. They are closed to end users, because their rules belong with
/// the other lookups.
fn with_closed_tables(base: &Object, other: &Object) -> Object {
    let mut stage = base.clone();
    for (name, table) in pairs(part(other, "tables")).filter(|(name, _)| part(base, "tables").get(name).is_none()) {
        let mut table = table.as_object().cloned().unwrap_or_default();
        table.shift_remove("rules");
        if let Some(Value::Object(fields)) = table.get_mut("fields") {
            fields.values_mut().for_each(|setter| *setter = without_rule(setter));
        }
        stage.entry("tables").or_insert(Value::Null)[name] = table.into();
    }
    stage
}

fn without_rule(setter: &Value) -> Value {
    let is_word = ["fixed", "creator", "created_at", "updated_at"].iter().any(|word| setter == word);
    if is_word { setter.clone() } else { "server".into() }
}

/// What becomes of the defaults and timestamps that only the other release has.
#[derive(Clone, Copy, PartialEq)]
enum Additions {
    Apply,
    Ignore,
}

fn widen_all(stage: &mut Object, other: &Object) {
    for (name, table) in tables(stage) {
        if let Some(other) = part(other, "tables").get(name) {
            widen(table, other, Additions::Ignore);
        }
    }
}

/// Makes a table admit the records of `other` too.
fn widen(table: &mut Value, other: &Value, additions: Additions) {
    if table["schema"] == other["schema"] {
        return;
    }
    let named = table.clone();
    let [base, added] = [&*table, other].map(|table| normal(&table["schema"], &named));
    let protected = with_current_keys(&table["fields"], &named);
    // Where only the validation kept end users from setting a value, the other release's protection takes over.
    let mut protections = with_current_keys(&other["fields"], &named);
    for (field, _) in pairs(&added["properties"]) {
        let own = property(&base, field);
        let is_limited = *own == false || own.get("enum").or(own.get("const")).is_some();
        if is_limited && protections.get(field).is_none() && has_own_rule_about(other, &named, field) {
            protections[field] = "server".into();
        }
    }
    for (field, setter) in pairs(&protections) {
        let is_widened = !covers(property(&base, field), property(&added, field)) || !others(&base).is_empty();
        if is_widened && protected.get(field).is_none() {
            let is_kept = additions == Additions::Apply || setter == "fixed";
            table["fields"][field] = if is_kept { without_rule(setter) } else { "server".into() };
        }
    }
    table["schema"] = union(&base, &added, additions);
}

/// Returns whether `table` has a rule for writes that names a field, and that `base` does not have.
fn has_own_rule_about(table: &Value, base: &Value, field: &str) -> bool {
    let differing = ["create", "update"].into_iter().filter(|verb| table["rules"][verb] != base["rules"][verb]);
    let rules = differing.filter_map(|verb| table["rules"][verb].as_str());
    rules.flat_map(|rule| rule.split(|c: char| !c.is_alphanumeric() && c != '_')).any(|word| word == field)
}

/// Returns whether a field's schema evidently admits every value that `other` does.
fn covers(schema: &Value, other: &Value) -> bool {
    let covers_all = |choices: &Vec<Value>| choices.iter().all(|choice| covers(schema, choice));
    schema.is_null() || schema == other || *other == false || other["anyOf"].as_array().is_some_and(covers_all)
}

/// Gives the keys of `fields` the names that they have after the renames of `table`.
pub fn with_current_keys(fields: &Value, table: &Value) -> Value {
    pairs(fields).map(|(name, value)| (current(table, name), value.clone())).collect()
}

/// Returns a table's JSON Schema without references, and with the current names of its fields.
fn normal(schema: &Value, table: &Value) -> Value {
    let Value::Object(mut schema) = inlined(schema, schema) else { return json!({}) };
    schema.retain(|keyword, _| !keyword.starts_with('$') && keyword != "definitions");
    schema.entry("properties").and_modify(|all| *all = with_current_keys(all, table));
    schema.entry("required").and_modify(|all| *all = strings(all).iter().map(|it| current(table, it)).collect());
    schema.into()
}

/// Replaces each `$ref` by its target. The service has accepted the schema, so this is bounded.
fn inlined(root: &Value, value: &Value) -> Value {
    let mut copy: Object = match value {
        Value::Object(all) => all.iter().map(|(key, inner)| (key.clone(), inlined(root, inner))).collect(),
        Value::Array(all) => return all.iter().map(|inner| inlined(root, inner)).collect(),
        other => return other.clone(),
    };
    let Some(target) = value["$ref"].as_str().and_then(|to| root.pointer(to.strip_prefix('#')?)) else {
        return copy.into();
    };
    copy.retain(|keyword, _| !keyword.starts_with('$'));
    if copy.is_empty() {
        return inlined(root, target);
    }
    let parts = [inlined(root, target)].into_iter().chain(items(part(&copy, "allOf")).cloned()).collect();
    copy.insert("allOf".into(), parts);
    copy.into()
}

/// Returns the schema of a field, which is null if the field may have any value.
fn property<'a>(schema: &'a Value, name: &str) -> &'a Value {
    let undeclared = match schema.get("patternProperties") {
        Some(_) => &Value::Null,
        None => &schema["additionalProperties"],
    };
    schema["properties"].get(name).unwrap_or(undeclared)
}

/// Returns the keywords that are not [`MERGED`].
fn others(schema: &Value) -> Object {
    let others = pairs(schema).filter(|(keyword, _)| !MERGED.contains(&keyword.as_str()));
    others.map(|(keyword, value)| (keyword.clone(), value.clone())).collect()
}

/// Returns a schema that admits everything, and has the defaults of `schema`.
fn defaults(schema: &Value) -> Value {
    let kept = pairs(schema).filter_map(|(keyword, value)| match keyword.as_str() {
        "default" => Some((keyword, value.clone())),
        "properties" => Some((keyword, pairs(value).map(|(name, inner)| (name, defaults(inner))).collect())),
        "allOf" => Some((keyword, items(value).map(defaults).collect())),
        _ => None,
    });
    kept.collect()
}

/// Returns a schema that admits the values of both. The defaults of `base` take precedence.
fn union(base: &Value, other: &Value, additions: Additions) -> Value {
    if base == other && !base.is_null() {
        return base.clone();
    }
    let has_fields = |schema: &Value| MERGED[..3].iter().any(|keyword| schema.get(keyword).is_some());
    let is_object = |it: &Value| has_fields(it) || it.is_null() || *it == json!({}) || it["type"] == "object";
    let mut merged = match (has_fields(base) || has_fields(other)) && is_object(base) && is_object(other) {
        true => union_of_objects(base, other, additions),
        false => union_of_values(base, other),
    };
    if let Some(default) = base.get("default").or(other.get("default").filter(|_| additions == Additions::Apply)) {
        merged["default"] = default.clone();
    }
    merged
}

fn union_of_values(base: &Value, other: &Value) -> Value {
    let (mut merged, mut choices) = (defaults(base), vec![]);
    for schema in [base, other] {
        // The result of an earlier union is taken apart, so that repeated pushes do not nest it.
        let mut rest = schema.as_object().cloned().unwrap_or_default();
        let listed = rest.shift_remove("anyOf").filter(|_| defaults(schema).as_object() == Some(&rest));
        for choice in items(&listed.unwrap_or_else(|| json!([schema]))) {
            if choice.is_null() {
                return merged;
            } else if !choices.contains(choice) {
                choices.push(choice.clone());
            }
        }
    }
    merged["anyOf"] = choices.into();
    merged
}

fn union_of_objects(base: &Value, other: &Value, additions: Additions) -> Value {
    let is_rest_same = others(base) == others(other);
    let mut merged = if is_rest_same { others(base).into() } else { defaults(base) };
    if base["type"] == other["type"] && !base["type"].is_null() {
        merged["type"] = base["type"].clone();
    }
    let added = pairs(&other["properties"]).filter(|(name, _)| base["properties"].get(name).is_none());
    for (name, _) in pairs(&base["properties"]).chain(added) {
        merged["properties"][name] = union(property(base, name), property(other, name), additions);
    }
    let required = items(&base["required"]).filter(|name| items(&other["required"]).any(|it| it == *name));
    merged["required"] = required.cloned().collect();
    let has_patterns = [base, other].iter().any(|schema| schema.get("patternProperties").is_some());
    if let [Some(base), Some(other)] = [base, other].map(|schema| schema.get("additionalProperties"))
        && (is_rest_same || !has_patterns)
    {
        merged["additionalProperties"] = union(base, other, additions);
    }
    merged
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_read_rule_does_not_expose_a_field_that_is_about_to_be_dropped() {
        let database = |lookup: &str, read: &str, dropped: &[&str]| {
            let table = json!({"rules": {"read": read}, "dropped": dropped});
            json!({"lookups": {"mine": lookup}, "tables": {"t": table}}).as_object().unwrap().clone()
        };
        for (old, expected) in [
            (database("same", "team in $mine", &[]), "(team in $mine) and (true)"),
            (database("other", "team in $mine", &[]), ""),
            (database("same", "", &[]), ""),
            (database("other", "true", &[]), "true"),
            (database("same", "team in $mine", &["email"]), "true"),
        ] {
            let stage = switched(&old, &database("same", "true", &["email"]));
            assert_eq!(stage["tables"]["t"]["rules"]["read"], expected, "{old:?}");
        }
    }
}
