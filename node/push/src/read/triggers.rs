//! Checks declared triggers against the tables and the other entries of their file.

use super::keys::unknown;
use crate::document::{Document, Map};
use crate::model::file::File;
use crate::model::kind::normal;
use crate::model::trigger::{OPS, Trigger, function_name};
use node_server::ingress::catalogue::did_you_mean;
use sdk::schedule::Schedule;
use service_support_query::field_types::Openness;

const ON_KEYS: [&str; 3] = ["table", "ops", "changed"];
const FUNCTION_BYTES_MAX: usize = 63;
/// `db` admits twice as many, for the switch between two releases.
const OF_TABLE_MAX: usize = 16;

/// Returns the first mistake in the trigger `name`.
pub fn check(file: &File, name: &str, all: &Map<Trigger>) -> Result<(), String> {
    if *file.service().1.workers {
        return Err("a package that workers serve cannot have triggers".into());
    }
    check_name(file, name)?;
    let trigger = &all[name];
    if trigger.schedule.is_given() {
        return Schedule::parse(&trigger.schedule).map(drop).map_err(|why| format!("schedule: {why}"));
    }
    check_on(trigger)?;
    check_fields(file, trigger)?;
    check_others_of_table(file, name, all)
}

fn check_on(Trigger { on, .. }: &Trigger) -> Result<(), String> {
    if let Some(key) = on.to_object().keys().find(|key| !ON_KEYS.contains(&key.as_str())) {
        return Err(format!("on.{key}: {}", unknown(key, ON_KEYS.into())));
    }
    if !on.table.contains('/') {
        return Err("on.table: must name a table of a database, such as \"shop/orders\"".into());
    }
    if on.ops.is_given() && (on.ops.is_empty() || on.ops.iter().any(|op| !OPS.contains(&op.as_str()))) {
        return Err(format!("on.ops: must be a list with one or more of {}", OPS.join(", ")));
    }
    if on.changed.is_given() && on.changed.is_empty() {
        return Err("on.changed: must be a list with one or more fields, such as [\"text\"]".into());
    }
    Ok(())
}

fn check_fields(file: &File, trigger: &Trigger) -> Result<(), String> {
    let (on, (database, table)) = (&trigger.on, trigger.table());
    if on.changed.is_given() && !trigger.ops().contains(&"update") {
        return Err("on.changed: applies only to updates, which `ops` leaves out".into());
    }
    let missing = || format!("on.table: this file declares no table {}", *on.table);
    let mut database =
        file.root.databases.iter().find(|(name, _)| normal(name) == database).ok_or_else(missing)?.1.clone();
    database.parse_schemas().map_err(|why| why.detail())?;
    let (name, table) = database.tables.iter().find(|(name, _)| normal(name) == table).ok_or_else(missing)?;
    let types = &database.field_types()[name];
    for field in on.changed.iter() {
        if field == "id" || field.contains('.') {
            return Err(format!("on.changed: {field} is not a top-level field that an update can change"));
        }
        if table.is_dropped(field) || (types.openness != Openness::Open && types.get(table.current(field)).is_none()) {
            let suggestion = did_you_mean(field, types.fields().map(|(name, _)| name));
            return Err(format!("on.changed: {} declares no field {field}{suggestion}", *on.table));
        }
    }
    Ok(())
}

fn check_name(file: &File, name: &str) -> Result<(), String> {
    let function = function_name(&file.root.api.name, name);
    if !name.starts_with(|c: char| c.is_ascii_uppercase()) || !name.chars().all(|c| c.is_ascii_alphanumeric()) {
        return Err("a name has only letters and digits, and starts with a capital letter".into());
    }
    if function.len() > FUNCTION_BYTES_MAX {
        return Err(format!("it is deployed as {function}, which is longer than {FUNCTION_BYTES_MAX} characters"));
    }
    if file.root.functions.keys().any(|other| other.eq_ignore_ascii_case(&function)) {
        return Err(format!("it is deployed as {function}, so rename [functions.{function}]"));
    }
    if file.root.endpoints.keys().any(|other| other != name && other.eq_ignore_ascii_case(name)) {
        return Err("another endpoint's name differs only in case".into());
    }
    Ok(())
}

fn check_others_of_table(file: &File, name: &str, all: &Map<Trigger>) -> Result<(), String> {
    let function_of = |name: &str| function_name(&file.root.api.name, name);
    let (trigger, function) = (&all[name], function_of(name));
    let others = Vec::from_iter(all.iter().filter(|(other, it)| *other != name && it.table() == trigger.table()));
    if others.len() >= OF_TABLE_MAX {
        return Err(format!("on.table: a table has at most {OF_TABLE_MAX} triggers"));
    }
    match others.iter().find(|(other, it)| it.group_of(&function_of(other)) == trigger.group_of(&function)) {
        Some((other, _)) => Err(format!("group: {other} has the same group, so only one of them would get changes")),
        None => Ok(()),
    }
}
