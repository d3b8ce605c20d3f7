//! What a retry knows of the records that it has got from its journal, which may have been edited since.

use super::target::{Target, text, version};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// A record as the invocation has last seen or written it. The default is a record that does not exist.
#[derive(Clone, Default)]
pub struct Known {
    pub version: i64,
    pub fields: Map<String, Value>,
}

impl Known {
    pub fn new(number: &Value, record: &Value) -> Known {
        let mut fields = record.as_object().cloned().unwrap_or_default();
        fields.remove("_expand");
        Known { version: version(number), fields }
    }

    /// Returns whether `write` would overwrite no edit in `current`. A backfill or a restore gives a record a new
    /// version, but changes nothing that the code has seen.
    pub fn is_current(&self, current: &Known, write: &Value) -> bool {
        let mut names = self.fields.keys().map(String::as_str).chain(set_by(write)).chain(unset_by(write));
        let both_exist = self.version != 0 && current.version != 0;
        let is_deletion = ["record", "unset", "increment", "add", "remove"].iter().all(|it| write[it].is_null());
        self.version == current.version
            || both_exist
                && names.all(|name| self.fields.get(name) == current.fields.get(name))
                && (!is_deletion || self.fields.len() == current.fields.len())
    }

    /// Returns the record after a write that has given it this version.
    pub fn after(&self, write: &Value, version: i64) -> Known {
        let mut fields = self.fields.clone();
        fields.retain(|name, _| unset_by(write).all(|unset| unset != name));
        fields.extend(write["record"].as_object().cloned().unwrap_or_default());
        Known { version, fields }
    }
}

fn set_by(write: &Value) -> impl Iterator<Item = &str> {
    write["record"].as_object().into_iter().flat_map(Map::keys).map(String::as_str).filter(|name| *name != "id")
}

fn unset_by(write: &Value) -> impl Iterator<Item = &str> {
    write["unset"].as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Returns whether a write gives fields new values, whatever their stored ones are.
pub fn replaces_fields(write: &Value) -> bool {
    set_by(write).chain(unset_by(write)).next().is_some()
}

/// Returns the records of a reply from `table`.
pub fn records_of(table: &Target, reply: &Value) -> Vec<(Target, Known)> {
    let listed = reply["records"].as_array().into_iter().flatten().enumerate();
    let all =
        listed.map(|(at, record)| (record, &reply["versions"][at])).chain([(&reply["record"], &reply["version"])]);
    let identify = |(record, number): (&Value, &Value)| {
        let id = text(&record["_id"]).or_else(|| text(&record["id"])).filter(|_| version(number) != 0)?;
        Some((Target { id, ..table.clone() }, Known::new(number, record)))
    };
    all.filter_map(identify).collect()
}

/// Returns the records that `expand` has added to a record of `table`. Their versions are not known, so they get the
/// lowest, and any later version is compared by its fields.
pub fn expanded_in(table: &Target, record: &Value, schema: &Value) -> Vec<(Target, Known)> {
    let Some((database, name)) = table.place.split_once('/') else { return vec![] };
    let mut found = vec![];
    for (link, linked) in record["_expand"].as_object().into_iter().flatten() {
        let referred = || schema["tables"][name]["references"][link].as_str()?.split_whitespace().next();
        let Some(other) = link.split_once('.').map(|(referrer, _)| referrer).or_else(referred) else { continue };
        let place = format!("{database}/{other}").replace('-', "_").to_ascii_lowercase();
        let other = Target { place, ..table.clone() };
        for record in linked.as_array().map_or(std::slice::from_ref(linked), Vec::as_slice) {
            found.extend(records_of(&other, &json!({"record": record, "version": 1})));
            found.extend(expanded_in(&other, record, schema));
        }
    }
    found
}

/// The newest state of each record in any pass, because a later pass may not repeat the writes of an earlier one.
#[derive(Default)]
pub struct Records(BTreeMap<Target, Known>);

impl Records {
    pub fn get(&self, record: &Target) -> Known {
        self.0.get(record).cloned().unwrap_or_default()
    }

    pub fn learn(&mut self, record: &Target, state: Known) {
        let known = self.0.entry(record.clone()).or_default();
        if state.version > known.version {
            *known = state;
        }
    }

    pub fn delete(&mut self, record: &Target) {
        self.0.remove(record);
    }
}
