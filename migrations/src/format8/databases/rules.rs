//! Closes the rules and lookups that could admit more in format 8 than they did under edition 2026.

use super::keywords;
use super::meaning::Meanings;
use super::undeclared::{self, Undeclared};
use sdk::migration::Finding;
use serde_json::{Map, Value};
use service_db::internals::database::schema::shape;
use service_db::internals::query::lookup::Lookup;
use service_db::internals::record::field;
use std::collections::BTreeSet;

/// A closed rule, and the end of a closed lookup. `commons push` replaces this spelling only with `--force`.
pub(super) const CLOSED: &str = "(false)";
/// The entries of `fields` that are no rules.
const SETTERS: [&str; 5] = ["fixed", "server", "creator", "created_at", "updated_at"];
const LOOKUP_BYTES_MAX: usize = 4096;

const TYPES_DECIDE: &str = "the types of its fields would change what it matches";
const REOPEN: &str = "Check it, and set it again with `commons push --force` or db.SetSchema.";

/// Writes the `rules` of a table as an object. `db` also takes a list, in which the other functions would miss them.
pub(super) fn name_rules(definition: &mut Value) {
    if let Some(listed) = definition["rules"].as_array().cloned() {
        definition["rules"] = ["read", "create", "update", "delete"].into_iter().zip(listed).collect();
    }
}

/// Closes the rules and lookups whose comparisons change. The JSON Schemas must have been translated.
pub(super) fn close_changed(lookups: &mut Map<String, Value>, tables: &mut Map<String, Value>) -> Vec<Finding> {
    let meanings = Meanings::of(lookups, tables);
    let mut findings = vec![];
    let mut closed_lookups = BTreeSet::new();
    for (name, written) in lookups {
        if meanings.as_ref().is_some_and(|meanings| meanings.keeps_lookup(name)) {
            continue;
        }
        let text = written.as_str().unwrap_or_default().to_string();
        *written = closed_lookup(&text).into();
        closed_lookups.insert(name.clone());
        let sentences = format!(
            "the lookup {name} finds nothing, because {TYPES_DECIDE}. The rules for files that use it admit nobody \
             either. It was `{text}`. {REOPEN}"
        );
        findings.push(Finding::new(Finding::CLOSED, sentences));
    }
    for (table, definition) in tables {
        for (part, key, text) in open_rules(definition) {
            let used = meanings.as_ref().map(|meanings| meanings.lookups_of(&text)).unwrap_or_default();
            let why = match used.intersection(&closed_lookups).next() {
                Some(lookup) => format!("it uses the closed lookup {lookup}, which you must set again first"),
                None if meanings.as_ref().is_some_and(|meanings| meanings.keeps_rule(table, &text)) => continue,
                None => TYPES_DECIDE.into(),
            };
            findings.push(close(table, definition, part, &key, &why));
        }
    }
    findings
}

/// Closes the writes that a rule admitted, and that only the JSON Schema of edition 2026 refused.
pub(super) fn close_impossible_writes(tables: &mut Map<String, Value>) -> Vec<Finding> {
    let mut findings = vec![];
    for (table, definition) in tables {
        for (part, key, why) in impossible_writes(definition) {
            let text = definition[part][&key].as_str().unwrap_or_default().trim();
            if text != CLOSED && (part == "fields" || !text.is_empty()) {
                findings.push(close(table, definition, part, &key, &why));
            }
        }
    }
    findings
}

/// Returns the place of each rule that must close, and the reason.
fn impossible_writes(definition: &Value) -> Vec<(&'static str, String, String)> {
    let mut found = vec![];
    if keywords::has_integer_ids(definition) {
        let why = "the integer type of `id` has made every write fail so far";
        found.extend(["create", "update"].map(|rule| ("rules", rule.to_string(), why.to_string())));
    }
    for Undeclared { field, key, types } in undeclared::find(definition) {
        let key = key.as_str();
        let rules: &[(&'static str, &str)] = match definition["fields"][key].as_str().unwrap_or_default().trim() {
            "server" => &[],
            "creator" | "created_at" | "updated_at" if types & shape::TEXT != 0 => &[],
            "creator" | "created_at" => &[("rules", "create")],
            "updated_at" => &[("rules", "create"), ("rules", "update")],
            _ if types == shape::ANY => &[],
            _ => &[("fields", key)],
        };
        for (part, rule) in rules {
            let why = format!("the JSON Schema has refused values of the undeclared field {field} so far");
            found.push((*part, rule.to_string(), why));
        }
    }
    found
}

/// Returns the part of the definition, the key and the text of each rule that is not closed.
fn open_rules(definition: &Value) -> Vec<(&'static str, String, String)> {
    let mut found = vec![];
    for part in ["rules", "fields"] {
        for (key, written) in definition[part].as_object().into_iter().flatten() {
            let text = written.as_str().unwrap_or_default().trim();
            if !text.is_empty() && text != CLOSED && !(part == "fields" && SETTERS.contains(&text)) {
                found.push((part, key.clone(), text.to_string()));
            }
        }
    }
    found
}

fn close(table: &str, definition: &mut Value, part: &str, key: &str, why: &str) -> Finding {
    let earlier = std::mem::replace(&mut definition[part][key], CLOSED.into());
    let was = earlier.as_str().map(|text| format!(" It was `{text}`.")).unwrap_or_default();
    Finding::new(Finding::CLOSED, format!("tables.{table}.{part}.{key} admits nobody, because {why}.{was} {REOPEN}"))
}

/// Keeps the condition if it can, because the lookup's index and the owners of deleted ids are derived from it.
fn closed_lookup(text: &str) -> String {
    let text = text.trim();
    let mut rest = text.split_once('.').map_or("", |(_, rest)| rest);
    if field::parse(&mut rest).is_err() {
        return text.into();
    }
    let values = &text[..text.len() - rest.len()];
    let condition = rest.trim_start().get("where".len()..);
    let with_condition = condition.map(|condition| format!("{values} where ({}) and {CLOSED}", condition.trim()));
    let is_valid = |text: &String| text.len() <= LOOKUP_BYTES_MAX && Lookup::parse(text).is_ok();
    with_condition.filter(is_valid).unwrap_or_else(|| format!("{values} where {CLOSED}"))
}
