//! Finds the records in the JSON of replies.

use super::{normal, version};
use sdk::records::{Record, Target, Written, text};
use serde_json::Value;

pub fn all_records(reply: &Value) -> impl Iterator<Item = &Value> {
    reply["records"].as_array().into_iter().flatten().chain([&reply["record"]])
}

fn identify(table: &Target, record: &Value, version: i64) -> Option<(Target, Record)> {
    let id = text(&record["_id"]).or_else(|| text(&record["id"])).filter(|_| version != 0)?;
    let mut fields = record.as_object().cloned().unwrap_or_default();
    fields.remove("_expand");
    Some((Target { id, ..table.clone() }, Record { version, fields }))
}

pub fn records_of(table: &Target, reply: &Value) -> Vec<(Target, Record)> {
    let listed = reply["records"].as_array().into_iter().flatten().enumerate();
    let listed = listed.map(|(at, record)| (record, &reply["versions"][at]));
    let all = listed.chain([(&reply["record"], &reply["version"])]);
    all.filter_map(|(record, number)| identify(table, record, version(number))).collect()
}

/// Returns the records that `expand` has added to a record of `table`. Their versions are not known, so they get the
/// lowest, and any later version is compared by its fields.
pub fn linked_in(table: &Target, record: &Value, schema: &Value) -> Vec<(Target, Record)> {
    let Some((database, name)) = table.place.split_once('/') else { return vec![] };
    let mut found = vec![];
    for (link, linked) in record["_expand"].as_object().into_iter().flatten() {
        let referred = || schema["tables"][name]["references"][link].as_str()?.split_whitespace().next();
        let Some(other) = link.split_once('.').map(|(referrer, _)| referrer).or_else(referred) else { continue };
        let other = Target { place: normal(&format!("{database}/{other}")), ..table.clone() };
        for record in linked.as_array().map_or(std::slice::from_ref(linked), Vec::as_slice) {
            found.extend(identify(&other, record, 1));
            found.extend(linked_in(&other, record, schema));
        }
    }
    found
}

pub fn has_old_names(table: &Target, reply: &Value, schema: &Value) -> bool {
    let Some((_, name)) = table.place.split_once('/') else { return false };
    let lists = [&schema["tables"][name]["renamed"], &schema["retired"][name]];
    let renames = lists.into_iter().filter_map(Value::as_object).flatten();
    renames
        .filter_map(|(old, new)| Some((old, new.as_str()?)))
        .any(|(old, new)| all_records(reply).any(|record| record.get(old).is_some() && record.get(new).is_none()))
}

pub fn lacks_backfill(table: &Target, reply: &Value, schema: &Value) -> bool {
    let Some((_, name)) = table.place.split_once('/') else { return false };
    let mut filled = schema["tables"][name]["backfill"].as_object().into_iter().flatten();
    filled.any(|(field, _)| all_records(reply).any(|record| record.get(field).is_none()))
}

/// Returns the result of the write at the position `at` of a batch or a transaction, or else of the request itself.
pub fn result(target: &Target, at: usize, reply: &Value) -> Written {
    let field = |one: &str, many: &str| reply.get(many).map_or(&reply[one], |all| &all[at]);
    let version = version(field("version", "versions"));
    Written { version, returned: identify(target, field("record", "records"), version) }
}
