//! Computes the fields of a written record: the caller's changes, the defaults, and the fields that the server sets.

use crate::api::*;
use crate::service::database::schema::validator::Defaults;
use crate::service::database::schema::{Setter, TableSchema, typed_values};
use crate::service::query::rule::User;
use crate::service::record::{decimal, field};
use sdk::prelude::*;
use serde_json::{Map, Number, Value};
use service_support_query::sort_key::compare_numbers;
use std::borrow::Cow;
use std::collections::BTreeSet;
use time::OffsetDateTime;
use wire::exact;

pub type Data = Map<String, Value>;

/// The most values in one list of `add` or `remove`.
const VALUES_MAX: usize = 100;

/// Returns whether a write computes a field from its stored value.
pub fn has_operators(write: &Write) -> bool {
    [&write.increment, &write.add, &write.remove].iter().any(|fields| !fields.0.is_empty())
}

/// Makes the checks of `increment`, `add` and `remove` that need no stored rows.
pub fn check_operators(write: &Write) -> Result<()> {
    let bad = |name: &str, why: &str| Err(BAD_RECORD.because(format!("{name}: {why}")));
    if write.op == Op::Delete && has_operators(write) {
        return bad("op", "a deletion cannot have increment, add or remove");
    }
    if let Some((name, _)) = write.increment.0.iter().find(|(_, by)| !by.is_number()) {
        return bad(name, "increment takes a number of at most 64 bits");
    }
    let lists = || write.add.0.iter().chain(&write.remove.0);
    if let Some((name, _)) = lists().find(|(_, list)| list.as_array().is_none_or(|list| list.len() > VALUES_MAX)) {
        return bad(name, &format!("add and remove take a list of at most {VALUES_MAX} values"));
    }
    let lists: BTreeSet<&String> = lists().map(|(name, _)| name).collect();
    for name in write.increment.0.keys().chain(lists.iter().copied()) {
        if name.contains('.') || ["id", "_id", "_expand"].contains(&name.as_str()) {
            return bad(name, "increment, add and remove take the name of a top-level field other than the id");
        }
        let is_twice = write.increment.0.contains_key(name) && lists.contains(name);
        if is_twice || write.record.0.contains_key(name) || write.unset.contains(name) {
            return bad(name, "one write changes this field in two ways");
        }
    }
    Ok(())
}

/// Returns the record that has only the table's defaults.
pub fn defaults(table: &TableSchema) -> Data {
    let mut data = Data::new();
    table.fill_defaults(&mut data, Defaults::All);
    table.declared.fill(&mut data);
    data
}

/// Returns a stored record with the defaults of the fields that have become required since it was written.
pub fn completed(table: &TableSchema, old: &Data) -> Data {
    let mut data = old.clone();
    table.fill_defaults(&mut data, Defaults::Required);
    data
}

/// Returns whether a write sets or unsets a top-level field.
pub fn is_named(write: &Write, name: &str) -> bool {
    write.record.0.contains_key(name) || write.unset.iter().any(|other| other == name)
}

/// Returns the objects with which an update replaces top-level fields, with their defaults.
fn new_objects_with_defaults(table: &TableSchema, old: &Data, written: &Data) -> Data {
    let is_new_object = |name: &str| written.get(name).is_some_and(|it| it.is_object() && old.get(name) != Some(it));
    let objects = written.iter().filter(|(name, _)| is_new_object(name));
    let mut objects: Data = objects.map(|(name, value)| (name.clone(), value.clone())).collect();
    if !objects.is_empty() {
        table.fill_defaults(&mut objects, Defaults::All);
        objects.retain(|name, _| is_new_object(name));
    }
    objects
}

/// Returns the record that the caller asks for. A new record also gets its defaults, and so may a new object.
pub fn requested(table: &TableSchema, old: Option<&Data>, write: &Write) -> Result<Data> {
    let mut data = old.map(|old| completed(table, old)).unwrap_or_default();
    data.retain(|name, _| !write.unset.contains(name));
    if data.is_empty() {
        data.clone_from(&write.record.0);
    } else {
        data.extend(write.record.0.clone());
    }
    if old.is_none() {
        table.fill_defaults(&mut data, Defaults::All);
        table.declared.fill(&mut data);
    }
    if let Some(old) = old {
        data.extend(new_objects_with_defaults(table, old, &write.record.0));
    }
    for (name, by) in &write.increment.0 {
        let sum = sum(data.get(name).unwrap_or(&Value::Null), by);
        let why = || INVALID_RECORD.because(format!("{name}: increment needs a number, and a sum that fits 64 bits"));
        data.insert(name.clone(), sum.ok_or_else(why)?);
    }
    for (name, values) in &write.remove.0 {
        if data.get(name).is_some_and(|held| !held.is_null()) {
            let values = values.as_array().map_or(&[][..], Vec::as_slice);
            list(&mut data, name)?.retain(|item| !values.iter().any(|value| is_same(item, value)));
        }
    }
    for (name, values) in &write.add.0 {
        let list = list(&mut data, name)?;
        for value in values.as_array().into_iter().flatten() {
            if !list.iter().any(|item| is_same(item, value)) {
                list.push(value.clone());
            }
        }
    }
    Ok(data)
}

/// Integers are added exactly, so their sum is never rounded.
fn sum(held: &Value, by: &Value) -> Option<Value> {
    let (zero, by) = (Number::from(0), by.as_number()?);
    let held = if held.is_null() { &zero } else { held.as_number()? };
    match (held.as_i128(), by.as_i128()) {
        (Some(held), Some(by)) => Number::from_i128(held + by),
        _ => Number::from_f64(decimal::add(held.as_f64()?, by.as_f64()?)),
    }
    .map(Value::Number)
}

fn list<'a>(data: &'a mut Data, name: &str) -> Result<&'a mut Vec<Value>> {
    let held = data.entry(name).or_insert(Value::Null);
    if held.is_null() {
        *held = Value::Array(vec![]);
    }
    held.as_array_mut().ok_or_else(|| INVALID_RECORD.because(format!("{name}: add and remove need a list")))
}

/// Returns whether two values are equal. Numbers are compared by value, so 1 equals 1.0.
fn is_same(a: &Value, b: &Value) -> bool {
    a == b || (exact::as_f64(a).is_some() && compare_numbers(a, b).is_some_and(|order| order.is_eq()))
}

/// Returns the first stamped time to which a write gives a value of its own. The `updated_at` of a stored record does
/// not count, because every older copy of the record has another.
pub fn supplied_stamp<'a>(table: &'a TableSchema, old: Option<&Data>, write: &Write) -> Option<&'a String> {
    let time = |data: &Data, name: &str| {
        data.get(name)
            .filter(|value| !value.is_null())
            .map(|value| field::instant(value).unwrap_or_else(|| value.clone()))
    };
    let is_supplied = |(name, setter): &(&String, &Setter)| match (setter, old) {
        (Setter::CreatedAt | Setter::UpdatedAt, None) => time(&write.record.0, name).is_some(),
        (Setter::CreatedAt, Some(old)) => is_named(write, name) && time(&write.record.0, name) != time(old, name),
        _ => false,
    };
    table.fields.iter().find(is_supplied).map(|(name, _)| name)
}

/// Sets the fields that the server maintains. A value in `given` is kept, unless the caller is an end user.
pub fn stamp(table: &TableSchema, old: Option<&Data>, given: &Data, new: &mut Data, user: Option<&User>, now: Time) {
    for (name, setter) in &table.fields {
        let value = match (setter, old, user) {
            (Setter::Creator, None, Some(user)) if !user.id.is_empty() => user.id.clone(),
            (Setter::CreatedAt, None, _) | (Setter::UpdatedAt, ..) => timestamp(now),
            _ => continue,
        };
        let is_given = given.get(name).is_some_and(|given| Some(given) != old.and_then(|old| old.get(name)));
        if user.is_some() || !is_given {
            new.insert(name.clone(), value.into());
        }
    }
}

/// Returns a written record in the form in which it is validated. A stamp of a stored record may not be a time. No
/// ordinary write can correct it, so it counts as valid while it is left alone.
pub fn to_validate<'a>(table: &TableSchema, old: Option<&Data>, new: &'a Data, now: Time) -> Cow<'a, Data> {
    let mut validated = Cow::Borrowed(new);
    for (name, declared) in table.types.fields().filter(|(_, declared)| declared.is_stamped) {
        let kept = old.and_then(|old| old.get(name)).filter(|held| !held.is_null() && new.get(name) == Some(held));
        if kept.is_some_and(|held| typed_values::problem(declared, held).is_some()) {
            validated.to_mut().insert(name.into(), timestamp(now).into());
        }
    }
    validated
}

/// Formats a time as RFC 3339 with a fixed width, so that such strings sort chronologically.
fn timestamp(now: Time) -> String {
    let at = OffsetDateTime::UNIX_EPOCH + time::Duration::nanoseconds(now.0);
    let ((year, month, day), (hour, minute, second, ms)) = (at.to_calendar_date(), at.to_hms_milli());
    format!("{year:04}-{:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{ms:03}Z", u8::from(month))
}

/// Returns the refusal of a change to a field that the caller may not set.
pub fn protected(name: &str, why: &str) -> Error {
    let (error, rule) = (PROTECTED_FIELD.because(format!("{name}: {why}")), Some(format!("fields.{name}")));
    error.with_failed_at(|failed_at| failed_at.rule = rule)
}

/// Returns the refusal of a field's value, in the form that the JSON Schema's refusals have.
pub fn invalid(field: &str, keyword: &str, problem: String) -> Error {
    let error = INVALID_RECORD.because(format!("{field}: {problem}"));
    let bad = wire::BadField { field: field.into(), keyword: keyword.into(), problem };
    error.with_failed_at(|failed_at| failed_at.fields = vec![bad])
}
