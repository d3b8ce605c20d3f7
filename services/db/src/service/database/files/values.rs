//! The values of file fields in a write. Only the id of a given file counts, and the rest comes from the database.

use super::{FILES, File, State, id_of, items};
use crate::api::*;
use crate::service::database::integrity::fields::{Data, invalid};
use crate::service::database::schema::TableSchema;
use crate::service::database::schema::file_fields::FileField;
use sdk::prelude::*;
use serde_json::Value;
use std::borrow::Cow;

/// Says whether the caller may put the file with this id into a record.
pub type MayUse<'a> = &'a mut dyn FnMut(&Tx, &String, &File) -> Result<bool>;

const NOT_A_FILE: &str = "must be a file from db.StoreFile or db.FinishUpload";

/// Gives the files in `add` and `remove` the form in which the record has them, so that they compare as equal.
pub fn match_operands(table: &TableSchema, old: Option<&Data>, write: &mut Cow<Write>) {
    for name in table.files.keys() {
        if !write.add.0.contains_key(name) && !write.remove.0.contains_key(name) {
            continue;
        }
        let Write { add, remove, .. } = write.to_mut();
        let lists = [add, remove].into_iter().filter_map(|operands| operands.0.get_mut(name)?.as_array_mut());
        for given in lists.flatten() {
            if let Some(stored) = held(old.and_then(|old| old.get(name)), given) {
                given.clone_from(stored);
            }
        }
    }
}

/// Returns the item of a stored field that a given one stands for. That may be just its id.
fn held<'a>(stored: Option<&'a Value>, given: &Value) -> Option<&'a Value> {
    let id = given.as_str().or(id_of(given));
    items(stored?).iter().find(|item| *item == given || (id.is_some() && id_of(item) == id))
}

/// Checks the changed file fields of a record, and gives them their stored form. Returns the ids of the added files.
pub fn admit(
    tx: &mut Tx,
    table: &TableSchema,
    old: Option<&Data>,
    new: &mut Data,
    may_use: MayUse,
) -> Result<Vec<String>> {
    let mut added = vec![];
    for (name, field) in &table.files {
        let before = old.and_then(|old| old.get(name));
        let Some(value) = new.get_mut(name).filter(|value| !value.is_null() && Some(&**value) != before) else {
            continue;
        };
        if let Some(problem) = shape_problem(field, value, before.map_or(0, |before| items(before).len())) {
            return Err(refusal(name, problem));
        }
        let given = match value {
            Value::Array(list) => list.as_mut_slice(),
            single => std::slice::from_mut(single),
        };
        for item in given {
            if let Some(stored) = held(before, item) {
                item.clone_from(stored);
                continue;
            }
            let id = id_of(item).ok_or_else(|| refusal(name, NOT_A_FILE.into()))?.to_string();
            *item = take(tx, (name, field), &id, may_use)?;
            added.push(id);
        }
    }
    Ok(added)
}

/// Says what is wrong with a field as a whole. A list that had `allowed` files before a limit was lowered may shrink.
fn shape_problem(field: &FileField, value: &Value, allowed: usize) -> Option<String> {
    match (field.max, value.as_array()) {
        (None, Some(_)) => Some("holds one file, and not a list".into()),
        (Some(_), None) => Some("must be a list of files".into()),
        (Some(max), Some(list)) if list.len() > max.max(allowed) => Some(format!("holds at most {max} files")),
        _ => None,
    }
}

/// Checks a file that is new in a field, and returns its value.
fn take(tx: &mut Tx, (name, field): (&str, &FileField), id: &String, may_use: MayUse) -> Result<Value> {
    let file = match tx.get_at(&FILES, id)? {
        Some(file) if may_use(tx, id, &file)? => file,
        _ => return Err(refusal(name, format!("the file {id} is gone, or belongs to somebody else: upload it again"))),
    };
    if matches!(file.state, State::Uploading(..)) {
        return Err(refusal(name, format!("the upload of {} has not ended: call db.FinishUpload", file.name)));
    }
    if let Some(problem) = field.size_problem(file.size).or_else(|| field.type_problem(&file.content_type)) {
        return Err(refusal(name, format!("{} {problem}", file.name)));
    }
    let value = file.value(id);
    if file.state != State::Used {
        tx.put_at(&FILES, id, &File { state: State::Used, ..file })?;
    }
    Ok(value)
}

fn refusal(field: &str, problem: String) -> Error {
    invalid(field, "files", problem)
}
