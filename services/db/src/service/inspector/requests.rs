//! Finds out what the JSON of a request addresses.

use super::{normal, version};
use sdk::records::{Call, Change, Effect, Reading, Summary, Target, is_set, text};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use wire::exact;

/// How much of a name a summary keeps. No valid name is longer.
const NAME_CHARS_MAX: usize = 128;

fn is_one_of(call: Call, endpoints: &[&str]) -> bool {
    endpoints.iter().any(|name| name.eq_ignore_ascii_case(call.endpoint))
}

fn parse(call: Call) -> Value {
    exact::parse(call.json).unwrap_or_default()
}

pub fn summary(call: Call) -> Option<Summary> {
    #[derive(Deserialize)]
    struct Request {
        database: Option<String>,
        table: Option<String>,
        writes: Option<Vec<Write>>,
        returning: Option<IgnoredAny>,
    }
    #[derive(Deserialize)]
    struct Write {
        table: Option<String>,
    }
    let Request { database, table, writes, returning } = serde_json::from_str(call.json).ok()?;
    let full_name = |table: &String| match table.contains('/') {
        true => Some(table.clone()),
        false => database.as_ref().map(|database| format!("{database}/{table}")),
    };
    let named = writes.iter().flatten().map(|write| &write.table).chain([&table]).flatten();
    let path = database.as_ref().map(|name| format!("{name}/")).or(table.clone()).unwrap_or_default();
    Some(Summary {
        part: normal(path.split_inclusive('/').next().unwrap_or("default")).chars().take(NAME_CHARS_MAX).collect(),
        tables: named.filter_map(full_name).map(|table| normal(&table)).collect(),
        stores_values: is_one_of(call, &["Create", "Update", "Batch", "Transact", "Import", "DeleteWhere"]),
        only_checks: is_one_of(call, &["Transact"]) && writes.is_some_and(|writes| writes.is_empty()),
        returns_records: returning.is_some(),
    })
}

pub fn is_harmless(call: Call) -> bool {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Checks {
        #[serde(rename = "database")]
        _database: IgnoredAny,
        #[serde(rename = "checks")]
        _checks: IgnoredAny,
        writes: Vec<IgnoredAny>,
    }
    call.endpoint == "Transact"
        && serde_json::from_str::<Checks>(call.json).is_ok_and(|checks| checks.writes.is_empty())
}

pub fn reading(call: Call) -> Reading {
    let request = parse(call);
    if is_one_of(call, &["Read", "Get", "Search"]) {
        let (has_filter, has_links) = (is_set(&request["query"]), is_set(&request["expand"]));
        let is_whole = !is_set(&request["fields"]);
        Reading::Records { asked: target(call, &request, &request), has_filter, has_links, is_whole }
    } else if is_one_of(call, &["Sql"]) {
        Reading::Query { database: normal(&text(&request["database"]).unwrap_or_default()) }
    } else {
        Reading::Other
    }
}

fn target(call: Call, request: &Value, write: &Value) -> Target {
    let table = [write, request].into_iter().find_map(|it| text(&it["table"])).unwrap_or_else(|| "default".into());
    let table = match text(&request["database"]) {
        Some(database) if !table.contains('/') => format!("{database}/{table}"),
        _ => table,
    };
    let id = text(&write["id"]).or_else(|| text(&write["record"]["id"])).filter(|_| !is_set(&write["on"]));
    Target { service: call.service.to_ascii_lowercase(), place: normal(&table), id: id.unwrap_or_default() }
}

/// Returns the writes of a batch or a transaction, or else the request itself.
fn writes(request: &Value) -> &[Value] {
    request["writes"].as_array().map_or(std::slice::from_ref(request), Vec::as_slice)
}

pub fn changes(call: Call) -> Vec<Change> {
    if !is_one_of(call, &["Create", "Update", "Delete", "Batch", "Transact"]) {
        return vec![];
    }
    let request = parse(call);
    let has_version = |write: &Value| version(&write["if_version"]) != 0 || version(&write["ifVersion"]) != 0;
    let checks_versions = is_set(&request["checks"]) || writes(&request).iter().any(has_version);
    writes(&request).iter().map(|write| change(call, target(call, &request, write), write, checks_versions)).collect()
}

fn change(call: Call, target: Target, write: &Value, checks_versions: bool) -> Change {
    let operation = write["op"].as_str().unwrap_or(call.endpoint).to_ascii_lowercase();
    let (deletes, updates) = (operation == "delete", matches!(operation.as_str(), "update" | "upsert"));
    let has_operators = ["increment", "add", "remove"].iter().any(|field| is_set(&write[field]));
    let effect = match operation.as_str() {
        // Code that checks a version reads again after a conflict, and may then apply its change a second time.
        _ if has_operators || checks_versions || target.id.is_empty() => Effect::Adds,
        "update" if is_set(&write["upsert"]) => Effect::Upserts,
        "update" | "delete" => Effect::Overwrites,
        "upsert" => Effect::Upserts,
        _ => Effect::Adds,
    };
    let mut set = write["record"].as_object().cloned().unwrap_or_default();
    set.shift_remove("id");
    let unset: Vec<String> = write["unset"].as_array().into_iter().flatten().filter_map(text).collect();
    let operands = ["increment", "add", "remove"].into_iter().filter_map(|field| write[field].as_object()).flatten();
    let fields = set.keys().chain(operands.map(|(name, _)| name)).chain(&unset).filter(|_| updates).cloned().collect();
    // With `where`, the code has stated its own condition.
    let has_condition = is_set(&write["where"]);
    let is_blind = !has_condition && (deletes || updates && !(set.is_empty() && unset.is_empty()));
    let is_claim = effect == Effect::Adds || has_condition;
    Change { target, effect, deletes, fields, set, unset, is_blind, is_claim, checks_versions }
}

pub fn with_versions(call: Call, versions: &[i64]) -> String {
    let mut request = parse(call);
    for (at, version) in versions.iter().enumerate().filter(|(_, version)| **version != 0) {
        let write = if request["writes"].is_array() { &mut request["writes"][at] } else { &mut request };
        if let Some(fields) = write.as_object_mut() {
            fields.remove("ifVersion");
            fields.insert("if_version".into(), version.to_string().into());
        }
    }
    exact::print(request.to_string())
}
