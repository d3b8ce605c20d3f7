//! `[tables.NAME]` for standalone tables, and `[search.NAME]` for the indexes of `search`. Removing either resets its
//! settings and keeps its records.

use super::databases::{keep_indexes, normal, review_indexes, until_ready};
use super::{BASE, Context, Entry, Kind, Live, Name, each, mistake, number, simple, words};
use crate::failure::Failure;
use crate::function::text;
use crate::project::api::{Api, items, strings};
use crate::project::diff::without_defaults;
use crate::project::{Object, Result};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const LIMITS: [&str; 3] = ["split_rows", "max_rows", "scan_rows"];
const RULES: [&str; 4] = ["read", "create", "update", "delete"];

pub static TABLES: Kind = Kind {
    id: "table",
    path: &["tables", "*"],
    endpoints: &["db.SetRules", "db.CreateIndex", "db.DropIndex", "db.ConfigureSearch", "db.ConfigureTable"],
    keys: || [words(&["rules", "indexes", "search"]), words(&LIMITS)].concat(),
    normal,
    defaults: || json!({ "split_rows": 1_000_000, "max_rows": 10_000_000, "scan_rows": 1_000_000 }),
    list: |api| api.names("db.ListTables", json!({}), "tables").map(simple),
    read: |api, names| each(names, |name| read_table(api, &name[0])),
    prepare: prepare_table,
    apply: apply_table,
    ..BASE
};

fn read_table(api: &Api, table: &str) -> Result<Option<Live>> {
    let request = json!({ "table": table });
    let found = if table.contains('/') { None } else { api.find("db.DescribeTable", request.clone())? };
    let Some(reply) = found else { return Ok(None) };
    let rules = api.call("db.ReadRules", request)?.as_object().cloned().unwrap_or_default();
    let (mut indexes, mut search) = (vec![], json!([]));
    for index in items(&reply["indexes"]) {
        let name = text(index, "field");
        match name.strip_prefix("search").and_then(|list| serde_json::from_str::<Vec<String>>(list).ok()) {
            Some(fields) => search = fields.into(),
            None => {
                let fields = if name.contains(['`', '"']) { vec![&*name] } else { name.split(',').collect() };
                let unique = (index["unique"] == true).then(|| ("unique".to_string(), json!(true)));
                indexes.push([("fields".to_string(), json!(fields))].into_iter().chain(unique).collect::<Value>());
            }
        }
    }
    indexes.sort_by_key(Value::to_string);
    let rules = Value::from(without_defaults(rules, &Value::Null));
    let parts = [("rules", rules), ("indexes", indexes.into()), ("search", search)];
    let value = parts.into_iter().chain(LIMITS.map(|key| (key, number(&reply[key]))));
    let value = value.map(|(key, value)| (key.to_string(), value)).collect();
    let mut live = Live { value, ..Live::default() };
    review_indexes(&mut live, &reply, "");
    Ok(Some(live))
}

fn prepare_table(entry: &mut Entry, context: &Context) -> Result<()> {
    if entry.name[0].contains('/') {
        return mistake("the tables of a database belong in [databases.NAME.tables.TABLE]");
    }
    check_keys("rules", entry.get("rules"), &RULES)?;
    if !matches!(entry.get("indexes"), Value::Null | Value::Array(_)) {
        return mistake("indexes: must be a list, such as [{ fields = [\"email\"], unique = true }]");
    }
    items(entry.get("indexes")).try_for_each(|index| check_keys("indexes", index, &["fields", "unique"]))?;
    if !context.prune {
        let old = entry.old("indexes").clone();
        entry.kept = keep_indexes(&mut entry.value, &old).iter().map(|index| format!("the index {index}")).collect();
    }
    Ok(())
}

/// Refuses a value that is neither missing nor a table with only these keys.
pub fn check_keys(place: &str, value: &Value, keys: &[&str]) -> Result<()> {
    let known = keys.join(", ");
    match value.as_object().map(|object| object.keys().find(|key| !keys.contains(&key.as_str()))) {
        Some(Some(key)) => mistake(format!("{place}: unknown key `{key}`, expected one of {known}")),
        None if !value.is_null() => mistake(format!("{place}: must be a table; its possible keys are {known}")),
        _ => Ok(()),
    }
}

fn apply_table(api: &Api, entry: &mut Entry) -> Result<()> {
    let wanted = entry.complete_request("table");
    // Add the key to each error, because the reported line number is found from it, and a service's error does not
    // always name it.
    let call = |key: &str, endpoint: &str, fields: &Value| {
        let mut request = fields.as_object().cloned().unwrap_or_default();
        request.insert("table".into(), wanted["table"].clone());
        match api.call(endpoint, request) {
            Err(why) if api.is_rehearsal() => mistake(format!("{key}: {}", crate::project::api::detail(&why))),
            other => other,
        }
    };
    let reply = call("rules", "db.SetRules", &wanted["rules"])?;
    call("limits", "db.ConfigureTable", &LIMITS.map(|key| (key, wanted[key].clone())).into_iter().collect())?;
    let (new, old) = (&wanted["indexes"], entry.old("indexes"));
    let failed = entry.live.as_ref().is_some_and(|live| live.problem.is_some());
    let described = if failed { call("indexes", "db.DescribeTable", &Value::Null)? } else { Value::Null };
    let name = |index: &Value| strings(&index["fields"]).join(",");
    let has_failed =
        |index: &Value| items(&described["indexes"]).any(|is| is["field"] == name(index) && is["failure"] != "");
    let drop_index = |name: &String| call("indexes", "db.DropIndex", &json!({ "field": name })).map(drop);
    let mut replaced = vec![];
    for index in items(old).filter(|index| !items(new).any(|new| new == *index) || has_failed(index)) {
        // A unique index stays until the unique indexes that may replace it are ready.
        let is_enforced = index["unique"] == true && !has_failed(index);
        let is_redefined = items(new).any(|new| name(new) == name(index));
        match is_enforced && !is_redefined && items(new).any(|new| new["unique"] == true) {
            true => replaced.push(name(index)),
            false => drop_index(&name(index))?,
        }
    }
    let mut failures = vec![];
    for index in items(new) {
        match call("indexes", "db.CreateIndex", index) {
            Err(Failure::Call(client::Error::Answered(error))) if &*error.reason == "not_unique" => {
                failures.push(format!("the index {} could not be built: {}", name(index), error.detail));
                // Queries still need the ordinary index that was dropped for this one.
                if let Some(old) = items(old).find(|old| name(old) == name(index) && old["unique"] != true) {
                    call("indexes", "db.CreateIndex", old)?;
                }
            }
            created => created.map(drop)?,
        }
    }
    if wanted["search"] != *entry.old("search") {
        call("search", "db.ConfigureSearch", &json!({ "fields": wanted["search"] }))?;
    }
    entry.warnings.extend(strings(&reply["warnings"]));
    let described = until_ready(api, entry, "db.DescribeTable", "table")?;
    entry.failures = failures;
    if entry.failures.is_empty()
        && items(&described["indexes"]).all(|index| index["ready"] == true || index["unique"] != true)
    {
        replaced.iter().try_for_each(drop_index)?;
    }
    Ok(())
}

pub static SEARCH: Kind = Kind {
    id: "search",
    path: &["search", "*"],
    endpoints: &["search.CreateIndex", "search.ConfigureIndex", "search.SetRules"],
    keys: || words(&["language", "read", "fields"]),
    unreadable: &["fields"],
    list: |api| api.names("search.ListIndexes", json!({}), "indexes").map(simple),
    read: read_indexes,
    check_change: |entry, _| {
        if entry.live.is_some()
            && entry.value.get("fields").is_some_and(|new| Some(new) != entry.note.declared.get("fields"))
        {
            entry.warnings.push("fields: takes effect only when the index is created".into());
        }
        Ok(())
    },
    apply: apply_index,
    pull: |_, entry, _| {
        entry.warn_of_unreadable();
        Ok(())
    },
    ..BASE
};

fn read_indexes(api: &Api, names: &[Name]) -> Result<BTreeMap<Name, Live>> {
    each(names, |name| {
        let request = json!({ "index": name[0] });
        let Some(index) = api.find("search.DescribeIndex", request.clone())? else { return Ok(None) };
        let read = api.call("search.ReadRules", request)?["read"].take();
        let value = Object::from_iter([("language".into(), index["language"].clone()), ("read".into(), read)]);
        Ok(Some(Live { value, ..Live::default() }))
    })
}

fn apply_index(api: &Api, entry: &mut Entry) -> Result<()> {
    let (index, language) = (&entry.name[0], entry.value.get("language").filter(|language| *language != ""));
    let language = language.cloned().unwrap_or("none".into());
    if entry.live.is_none() {
        api.call("search.CreateIndex", json!({ "index": index, "fields": entry.get("fields") }))?;
    }
    api.call("search.ConfigureIndex", json!({ "index": index, "language": language }))?;
    let reply = api.call("search.SetRules", json!({ "index": index, "read": entry.get("read") }))?;
    entry.warnings.extend(strings(&reply["warnings"]));
    Ok(())
}
