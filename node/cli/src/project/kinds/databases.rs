//! `[databases.NAME]`, in the shape of `db.SetSchema`. A table that is removed keeps its records.

use super::declared::{added_names, check_removal, current_index, names, use_current_names};
use super::{BASE, Context, Entry, Files, Kind, Live, each, mistake, simple, words};
use crate::function::text;
use crate::project::added_fields::AddedField;
use crate::project::api::{Api, items, strings};
use crate::project::{Object, Result, render};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// How long a push waits for indexes to be built and records to be checked. Unique indexes have no limit.
const READY_WITHIN: Duration = Duration::from_secs(10);
const READ_EVERY: Duration = Duration::from_millis(100);

pub static DATABASES: Kind = Kind {
    id: "database",
    path: &["databases", "*"],
    sections: &[&["lookups"], &["tables"], &["tables", "*"]],
    endpoints: &["db.SetSchema"],
    keys: || words(&["strict", "lookups", "tables"]),
    normal,
    list: |api| api.names("db.ListDatabases", json!({}), "databases").map(simple),
    read: |api, names| each(names, |name| read(api, &name[0])),
    prepare,
    check_change,
    apply,
    pull,
    ..BASE
};

pub fn normal(name: &str) -> String {
    name.to_ascii_lowercase().replace('-', "_")
}

fn read(api: &Api, database: &str) -> Result<Option<Live>> {
    let Some(reply) = api.find("db.DescribeDatabase", json!({ "database": database }))? else { return Ok(None) };
    let mut live = Live::of(&reply, &(DATABASES.keys)());
    // An older cluster has no `strict`, and neither have the digests that its pushes stored.
    live.value.retain(|_, value| value.as_bool() != Some(false));
    for table in tables(&mut live.value).filter_map(|(_, table)| table.as_object_mut()) {
        table.retain(|_, value| !value.is_null());
    }
    for table in declared(&reply) {
        let (place, misfits) = (format!("tables.{}: ", text(table, "name")), text(table, "misfit_count"));
        review_indexes(&mut live, table, &place);
        if misfits != "0" {
            live.warnings.push(format!("{place}{misfits} records do not fit. db.ValidateRecords lists them"));
        }
    }
    Ok(Some(live))
}

/// Returns the states of the tables that a database's schema names.
fn declared(described: &Value) -> impl Iterator<Item = &Value> {
    items(&described["states"]).filter(|table| table["in_schema"] == true)
}

/// Adds a table's failed and unfinished indexes to `live`. Each message starts with `place`.
pub fn review_indexes(live: &mut Live, table: &Value, place: &str) {
    for index in items(&table["indexes"]) {
        let (name, failure) = (text(index, "field"), text(index, "failure"));
        if !failure.is_empty() {
            let why = format!("{place}the index {name} could not be built: {failure}");
            live.problem = Some(why.clone());
            let list = if index["unique"] == true { &mut live.failures } else { &mut live.warnings };
            list.push(why);
        } else if is_building(index) && index["unique"] == true {
            live.problem.get_or_insert(format!("{place}the unique index {name} is not ready yet"));
        }
    }
}

fn is_building(index: &Value) -> bool {
    index["ready"] != true && index["failure"] == ""
}

fn tables(database: &mut Object) -> impl Iterator<Item = (&String, &mut Value)> {
    database.get_mut("tables").and_then(Value::as_object_mut).into_iter().flatten()
}

/// Replaces each `schema` that is given as JSON text by its value. TOML has no other way to write null.
pub fn parse_schemas(database: &mut Object) -> Result<()> {
    for (name, table) in tables(database) {
        if let Some(text) = table["schema"].as_str() {
            match wire::exact::parse(text) {
                Ok(schema) => table["schema"] = schema,
                Err(why) => return mistake(format!("tables.{name}.schema: the text is not JSON: {why}")),
            }
        }
    }
    Ok(())
}

fn prepare(entry: &mut Entry, context: &Context) -> Result<()> {
    parse_schemas(&mut entry.value)?;
    for part in ["lookups", "tables"] {
        let old = entry.old(part).as_object().cloned().unwrap_or_default();
        let Value::Object(new) = entry.value.entry(part).or_insert(json!({})) else {
            return mistake(format!("{part}: must be a table"));
        };
        for (name, table) in new.iter() {
            check_removal(name, old.get(&normal(name)).unwrap_or(&Value::Null), table)?;
        }
        for (name, mut old) in old.into_iter().filter(|_| !context.prune) {
            match new.iter_mut().find(|(key, _)| **key == name || (part == "tables" && normal(key) == name)) {
                Some((_, Value::Object(table))) => {
                    use_current_names(&mut old);
                    let kept = keep_indexes(table, &old["indexes"]).into_iter();
                    entry.kept.extend(kept.map(|index| format!("the index {index} of tables.{name}")));
                }
                Some(_) => {}
                None => {
                    entry.kept.push(format!("{part}.{name}"));
                    new.insert(name, old);
                }
            }
        }
    }
    Ok(())
}

/// Adds those of the `old` indexes that the table lacks, and returns their names.
pub fn keep_indexes(table: &mut Object, old: &Value) -> Vec<String> {
    let name = |index: &Value| strings(&index["fields"]).join(",");
    let is_same = |a: &Value, b: &Value| {
        let [a, b] = [a, b].map(|index| name(index).replace([' ', '`', '"'], ""));
        // An index can be scanned in both directions, so an all-ascending index equals the all-descending one.
        a == b || [(&a, &b), (&b, &a)].iter().any(|(up, down)| format!("{}desc", up.replace(',', "desc,")) == **down)
    };
    let (definition, mut kept) = (Value::from(table.clone()), vec![]);
    let current = |index: &Value| current_index(&definition, index);
    for index in items(old).filter_map(current) {
        if let Value::Array(new) = table.entry("indexes").or_insert(json!([]))
            && !new.iter().filter_map(current).any(|new| is_same(&new, &index))
        {
            kept.push(name(&index));
            new.push(index);
        }
    }
    kept
}

fn check_change(entry: &mut Entry, _: &Context) -> Result<()> {
    let old = entry.old("tables").as_object().cloned().unwrap_or_default();
    for name in old.keys().filter(|name| entry.canonical["tables"].get(name).is_none()) {
        entry.warnings.push(format!(
            "tables.{name} is read-only and closed to end users, and keeps its records until you call db.DropTable"
        ));
    }
    Ok(())
}

fn apply(api: &Api, entry: &mut Entry) -> Result<()> {
    let request = entry.request("database");
    if api.is_rehearsal() {
        entry.warnings.extend(strings(&api.call("db.SetSchema", request)?["warnings"]));
        return Ok(());
    }
    // The first call leaves the notes even if the push is killed, and the second gives them their final time.
    note_added_fields(api, entry)?;
    api.call("db.SetSchema", request)?;
    note_added_fields(api, entry)?;
    until_ready(api, entry, "db.DescribeDatabase", "database").map(drop)
}

fn note_added_fields(api: &Api, entry: &Entry) -> Result<()> {
    for (name, new) in entry.canonical.get("tables").and_then(Value::as_object).into_iter().flatten() {
        let (Some(live), Some(old)) = (&entry.live, entry.old("tables").get(name)) else { continue };
        for field in added_names(old, new, &live.reply["retired"][name]) {
            let aliases = names(new, field).into_iter().filter(|name| *name != field).map(String::from).collect();
            let is_in_events = live.reply["upgrades_events"] == true;
            AddedField {
                table: normal(&format!("{}/{name}", entry.name[0])),
                field: field.into(),
                aliases,
                is_in_events,
            }
            .save(api)?;
        }
    }
    Ok(())
}

/// Calls `endpoint`, which describes a database or a table, with the entry's name in `field` until the background work
/// has ended. Returns the last reply.
pub fn until_ready(api: &Api, entry: &mut Entry, endpoint: &str, field: &str) -> Result<Value> {
    let began = Instant::now();
    loop {
        let reply = api.call(endpoint, json!({ field: entry.name[0] }))?;
        let indexes = declared(&reply).chain([&reply]).flat_map(|table| items(&table["indexes"]));
        let building: Vec<&Value> = indexes.filter(|index| is_building(index)).collect();
        let is_checked = entry.is_temporary || declared(&reply).all(|table| text(table, "unchecked") == "0");
        let has_ended = building.is_empty() && is_checked;
        let must_wait = building.iter().any(|index| index["unique"] == true) && !api.is_simulation();
        if has_ended || api.is_rehearsal() {
            return Ok(reply);
        }
        if began.elapsed() > READY_WITHIN && !must_wait {
            entry.warnings.push(format!("indexes are still being built. {endpoint} shows the progress"));
            return Ok(reply);
        }
        // tidy: sleep because no endpoint waits for an index.
        std::thread::sleep(READ_EVERY);
    }
}

fn pull(_: &Api, entry: &mut Entry, _: &mut Files) -> Result<()> {
    for (_, table) in tables(&mut entry.value).filter(|(_, table)| !render::fits(table)) {
        table["schema"] = wire::exact::print(format!("{:#}\n", table["schema"])).into();
    }
    Ok(())
}
