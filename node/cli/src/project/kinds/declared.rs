//! Carries a table's `renamed`, `backfill` and `dropped` through the stages of a release, and back.
//!
//! `db` accepts a field's old name anywhere in a definition. Names are translated here only where the parts of two
//! definitions are compared or merged.

use crate::failure::Failure;
use crate::project::api::{items, strings};
use crate::project::{Object, Result};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Makes a stage between two releases serve the code of both.
pub fn before_switch(stage: &mut Object, live: &Object, wanted: &Object) {
    for (name, table) in tables(stage) {
        let Some(new) = find(wanted, name) else { continue };
        let old = find(live, name).unwrap_or(&Value::Null);
        declare_both(table, old, new);
        for (field, to) in entries(&old["references"]).filter(|(field, _)| is_dropped(new, field)) {
            table["references"][field] = to.clone();
        }
        // A protected field stays protected until it is dropped. Its rule may need a lookup that is gone.
        for (field, setter) in entries(&old["fields"]).filter(|(field, _)| is_dropped(new, field)) {
            if table["fields"].get(field).is_none() {
                let is_word = ["fixed", "creator", "created_at", "updated_at"].iter().any(|word| setter == word);
                table["fields"][field] = if is_word { setter.clone() } else { "server".into() };
            }
        }
    }
}

/// Adds the declarations that bring an `earlier` database back. The names of the `live` one keep working.
pub fn revert(earlier: &mut Object, live: &Object) -> Result<(), String> {
    for (name, table) in tables(earlier) {
        let Some(live) = find(live, name) else { continue };
        let was_dropped = |field: &str| names(live, field).iter().any(|name| is_dropped(table, name));
        if let Some(field) = strings(&live["dropped"]).iter().find(|field| !was_dropped(field)) {
            return Err(format!("tables.{name}: the field {field} has been dropped, and its data is gone"));
        }
        // A name that is no longer dropped may have new values.
        let dropped = strings(&table["dropped"]).into_iter().filter(|field| is_dropped(live, field)).collect();
        set(table, "dropped", dropped);
        let mut renamed: Object = entries(&table["renamed"]).map(|(old, new)| (old.clone(), new.clone())).collect();
        for (old, _) in entries(&live["renamed"]) {
            let all = names(live, old);
            let is_known = |name: &&&str| names(table, name).len() > 1 || is_defined(table, name);
            let is_first = |name: &&&str| entries(&live["renamed"]).all(|(_, new)| new != **name);
            let own = current(table, all.iter().find(is_known).or(all.iter().find(is_first)).unwrap_or(&all[0]));
            all.iter().filter(|name| **name != own).for_each(|name| _ = renamed.entry(*name).or_insert(own.into()));
        }
        set(table, "renamed", renamed.into());
        let backfill = backfills(table, [live, &*table]);
        // `db` admits any value of a backfilled field, even where the schema has kept end users from setting it.
        for (field, _) in entries(&backfill) {
            if names(table, field).iter().all(|name| !is_defined(table, name) && forbids(&table["schema"], name)) {
                table["fields"][field] = "server".into();
            }
        }
        set(table, "backfill", backfill);
    }
    Ok(())
}

/// Returns the tables and fields, by their live names, that `wanted` backfills and the `live` database does not.
pub fn new_backfills<'a>(wanted: &'a Object, live: &'a Object) -> Vec<(&'a str, &'a str)> {
    let mut found = vec![];
    for (name, table) in wanted.get("tables").into_iter().flat_map(entries) {
        let Some(live) = find(live, name) else { continue };
        let is_new = |field: &&str| names(live, field).iter().all(|name| live["backfill"].get(name).is_none());
        let fields = entries(&table["backfill"]).map(|(field, _)| current(live, field));
        found.extend(fields.filter(is_new).map(|field| (name.as_str(), field)));
    }
    found
}

/// Removes the backfills of some fields from a table, under any of their names.
pub fn remove_backfills(table: &mut Value, fields: &[String]) {
    let is_removed = |name: &str| fields.iter().any(|field| current(table, field) == current(table, name));
    let kept = entries(&table["backfill"]).filter(|(name, _)| !is_removed(name));
    let kept: Object = kept.map(|(name, value)| (name.clone(), value.clone())).collect();
    set(table, "backfill", kept.into());
}

/// Returns the names that a table's new renames and backfills give to its records. If an old name is
/// `retired`, its rename has happened before, and brings that name back.
pub fn added_names<'a>(old: &'a Value, new: &'a Value, retired: &Value) -> Vec<&'a str> {
    let renamed = entries(&new["renamed"]).filter(|(name, _)| !names(old, name).contains(&current(new, name)));
    let was_filled = |name: &str| names(old, name).iter().any(|name| old["backfill"].get(name).is_some());
    let filled = entries(&new["backfill"]).filter(|(name, _)| !was_filled(name));
    renamed.chain(filled).map(|(name, _)| if retired[name].is_null() { current(new, name) } else { name }).collect()
}

/// Returns the fields that the `live` table defines, and that an `earlier` one does not know under any name.
pub fn newer_fields<'a>(earlier: &Value, live: &'a Value) -> BTreeSet<&'a str> {
    let is_known = |name: &str| is_defined(earlier, name) || is_read(earlier, name);
    defined(live).filter(|field| !names(live, field).into_iter().any(is_known)).collect()
}

/// Refuses a table that removes the declaration of a rename while it still uses the old name.
pub fn check_removal(name: &str, old: &Value, new: &Value) -> Result<()> {
    let is_left = |field: &String| names(new, field).len() == 1 && (is_defined(new, field) || is_read(new, field));
    let Some((field, _)) = entries(&old["renamed"]).find(|(field, _)| is_left(field)) else { return Ok(()) };
    let now = current(old, field);
    Err(Failure::Usage(format!(
        "tables.{name}: {field} is the old name of {now}. To go back, run `commons rollback` or declare \
         renamed.{now} = {field:?}. To use the name for another field, first push without it"
    )))
}

/// Returns an index with the current names of its fields, unless one of them is dropped.
pub fn current_index(table: &Value, index: &Value) -> Option<Value> {
    let (mut index, mut is_gone) = (index.clone(), false);
    rename_in_index(&mut index, &mut |name| {
        is_gone |= is_dropped(table, name);
        current(table, name).into()
    });
    (!is_gone).then_some(index)
}

/// Replaces the old names in a table's top-level properties, protections, references, backfills and indexes.
pub fn use_current_names(table: &mut Value) {
    let declared = table.clone();
    let mut rename = |name: &str| current(&declared, name).to_string();
    for pointer in ["/schema/properties", "/schema/required", "/fields", "/references", "/backfill"] {
        match table.pointer_mut(pointer) {
            Some(Value::Object(all)) => *all = all.iter().map(|(name, entry)| (rename(name), entry.clone())).collect(),
            Some(all @ Value::Array(_)) => *all = strings(all).iter().map(|name| rename(name)).collect(),
            _ => {}
        }
    }
    for index in table.get_mut("indexes").and_then(Value::as_array_mut).into_iter().flatten() {
        rename_in_index(index, &mut rename);
    }
}

/// Replaces the first name of each key of an index, such as `title` in `lower(title.en) desc`.
fn rename_in_index(index: &mut Value, rename: &mut dyn FnMut(&str) -> String) {
    let mut in_key = |key: &str| {
        let quote = key.find(['`', '"']).unwrap_or(key.len());
        let path = key[key[..quote].rfind('(').map_or(0, |at| at + 1)..].trim_start();
        let lower = path.trim_end().to_ascii_lowercase();
        let undirected = lower.strip_suffix(" desc").or(lower.strip_suffix(" asc")).unwrap_or(&lower);
        let end = match path.strip_prefix(['`', '"']) {
            Some(rest) => rest.find(['`', '"']).map_or(path.len(), |at| at + 2),
            None => path[..path.find(['.', ')']).unwrap_or(undirected.len())].trim_end().len(),
        };
        let old = path[..end].trim_matches(['`', '"']);
        let new = rename(old);
        let is_word = new.chars().all(|c| c.is_alphanumeric() || c == '_') && !new.starts_with(char::is_numeric);
        let (before, quote) = (&key[..key.len() - path.len()], if is_word { "" } else { "`" });
        if new == old { key.into() } else { format!("{before}{quote}{new}{quote}{}", &path[end..]) }
    };
    for field in index.get_mut("fields").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Value::String(keys) = field {
            *keys = keys.split(',').map(&mut in_key).collect::<Vec<String>>().join(",");
        }
    }
}

/// Gives `table` the renames and backfills of both definitions, and only the drops that they share.
fn declare_both(table: &mut Value, old: &Value, new: &Value) {
    let remaining = entries(&old["renamed"]).filter(|(name, _)| names(new, name).len() == 1);
    let renamed = remaining.chain(entries(&new["renamed"])).map(|(old, new)| (old.clone(), new.clone()));
    set(table, "renamed", renamed.collect());
    let backfill = backfills(table, [old, new]);
    set(table, "backfill", backfill);
    let was_dropped = |field: &String| names(table, field).iter().any(|name| is_dropped(old, name));
    let dropped = strings(&new["dropped"]).into_iter().filter(was_dropped).collect();
    set(table, "dropped", dropped);
}

/// Merges backfills under the names of `table`. The second definition takes precedence.
fn backfills(table: &Value, definitions: [&Value; 2]) -> Value {
    let all = definitions.into_iter().flat_map(|definition| entries(&definition["backfill"]));
    all.map(|(name, value)| (current(table, name), value.clone())).collect()
}

/// An empty declaration is left out, because a cluster of an earlier release refuses its key.
fn set(table: &mut Value, key: &str, value: Value) {
    match table.as_object_mut() {
        Some(table) if value == json!({}) || value == json!([]) => _ = table.shift_remove(key),
        Some(table) => _ = table.insert(key.into(), value),
        None => {}
    }
}

/// Returns the name that a chain of renames ends in. `db` refuses a chain without an end.
pub fn current<'a>(table: &'a Value, name: &'a str) -> &'a str {
    entries(&table["renamed"]).fold(name, |name, _| table["renamed"][name].as_str().unwrap_or(name))
}

/// Returns all names of a field, with the current one last.
pub fn names<'a>(table: &'a Value, name: &'a str) -> Vec<&'a str> {
    let (own, all) = (current(table, name), entries(&table["renamed"]).map(|(old, _)| old.as_str()));
    all.filter(|old| current(table, old) == own).chain([own]).collect()
}

pub fn is_dropped(table: &Value, name: &str) -> bool {
    strings(&table["dropped"]).iter().any(|dropped| current(table, dropped) == current(table, name))
}

fn defined(table: &Value) -> impl Iterator<Item = &str> {
    let parts = [&table["schema"]["properties"], &table["fields"], &table["references"], &table["backfill"]];
    let required = items(&table["schema"]["required"]).filter_map(Value::as_str);
    parts.into_iter().flat_map(entries).map(|(name, _)| name.as_str()).chain(required)
}

fn is_defined(table: &Value, name: &str) -> bool {
    defined(table).any(|field| field == name)
}

/// Returns whether a JSON Schema admits only the fields that it lists, and no part of it lists this one.
fn forbids(schema: &Value, name: &str) -> bool {
    let (mut parts, mut waiting) = (vec![], vec![schema]);
    while let Some(part) = waiting.pop() {
        if !parts.contains(&part) {
            parts.push(part);
            waiting.extend(part["$ref"].as_str().and_then(|to| schema.pointer(to.strip_prefix('#')?)));
            waiting.extend(["allOf", "anyOf", "oneOf"].iter().flat_map(|keyword| items(&part[keyword])));
            waiting.extend(["if", "then", "else"].iter().filter_map(|keyword| part.get(keyword)));
        }
    }
    parts.iter().any(|part| part["additionalProperties"] == false || part["unevaluatedProperties"] == false)
        && parts.iter().all(|part| part["properties"].get(name).or(part.get("patternProperties")).is_none())
}

/// Returns whether a table's rules, indexes or search name one of its own fields.
fn is_read(table: &Value, name: &str) -> bool {
    let rules = entries(&table["rules"]).filter_map(|(_, rule)| rule.as_str());
    let unquoted = rules.flat_map(|rule| rule.split(['\'', '"']).step_by(2));
    let words = unquoted.flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && !"_.$".contains(c)));
    let mut paths = words.chain(items(&table["search"]).filter_map(Value::as_str));
    paths.any(|path| path.split('.').next() == Some(name))
        || items(&table["indexes"]).any(|index| current_index(&json!({ "dropped": [name] }), index).is_none())
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn tables(database: &mut Object) -> impl Iterator<Item = (&String, &mut Value)> {
    database.get_mut("tables").and_then(Value::as_object_mut).into_iter().flatten()
}

fn find<'a>(database: &'a Object, table: &str) -> Option<&'a Value> {
    let is_same = |name: &str| name.replace('-', "_").eq_ignore_ascii_case(&table.replace('-', "_"));
    entries(database.get("tables")?).find(|(name, _)| is_same(name)).map(|(_, definition)| definition)
}
