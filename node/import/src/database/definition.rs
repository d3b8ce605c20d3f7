//! Writes a table's definition, as `db.SetSchema` takes it. It has no rules, so end users cannot reach the table.

use super::cells::{Converter, shown};
use super::model::{Column, Files, Index, IndexKey, OnDelete, Reading, Table, Test};
use super::reader::quoted;
use super::references::INDEXES_MAX;
use super::syntax;
use node_push::model::render;
use serde_json::{Map, Value, json};
use service_support_sql::file::Cell;
use std::collections::BTreeSet;

const INDEX_KEYS_MAX: usize = 4;

pub fn of(table: &mut Table, converter: &Converter) -> Value {
    let mut definition = json!({ "schema": {} });
    let (mut properties, mut required) = (Map::new(), vec![]);
    if table.has_integer_ids {
        properties.insert("id".into(), json!({ "type": "integer" }));
    }
    if let Some(collation) = table.columns.iter().find(|column| column.name == "id").and_then(|id| id.collation) {
        properties.entry("id").or_insert(json!({ "type": "string" }))["x-collation"] = collation.into();
    }
    if table.holds_users {
        definition["ids"] = "users".into();
    }
    for column in table.columns.iter().filter(|column| column.name != "id") {
        let mut property = property(column);
        if let Some(cell) = column.default.as_ref().filter(|cell| !converter.is_null(column, cell)) {
            match literal(column, cell, converter).filter(render::fits) {
                Some(value) => property["default"] = value,
                None => table.omissions.push(format!("the default {} of {}", shown(cell), column.source)),
            }
        }
        properties.insert(column.name.clone(), property);
        required.extend(column.is_required.then_some(column.name.as_str()));
        if let Some(files) = &column.files {
            definition["files"][&column.name] = file_field(files);
        }
        if let Some(stamp) = column.stamp {
            definition["fields"][&column.name] = stamp.into();
        }
        if let Some((target, on_delete)) = &column.reference {
            let action = match on_delete {
                OnDelete::Restrict => "restrict",
                OnDelete::Cascade => "cascade",
                OnDelete::Unset => "unset",
            };
            definition["references"][&column.name] = format!("{target} {action}").into();
        }
    }
    if !required.is_empty() {
        definition["schema"]["required"] = required.into();
    }
    definition["schema"]["properties"] = properties.into();
    let indexes = indexes(table, converter);
    if !indexes.is_empty() {
        definition["indexes"] = indexes.into();
    }
    definition
}

fn file_field(files: &Files) -> Value {
    let mut field = Map::from_iter(files.max.map(|max| ("max".into(), max.into())));
    field.insert("max_bytes".into(), files.max_bytes.into());
    field.extend((!files.types.is_empty()).then(|| ("types".into(), files.types.clone().into())));
    field.into()
}

fn property(column: &Column) -> Value {
    match &column.files {
        Some(Files { max: Some(_), .. }) => return json!({ "type": "array" }),
        Some(_) if column.allows_null => return json!({ "type": ["object", "null"] }),
        Some(_) => return json!({ "type": "object" }),
        None => {}
    }
    let mut types = match column.reading() {
        Reading::Plain => column.types.iter().copied().collect(),
        Reading::Id | Reading::Date | Reading::Time => vec!["string"],
        Reading::Boolean => vec!["boolean"],
        Reading::List => vec!["array"],
        Reading::Json => vec![],
    };
    types.extend((column.allows_null && !types.is_empty()).then_some("null"));
    let mut property = match types[..] {
        [] => json!({}),
        [only] => json!({ "type": only }),
        _ => json!({ "type": types }),
    };
    let choice = json!({ "type": "string", "enum": column.choices });
    match column.reading() {
        Reading::Date => property["format"] = "date".into(),
        Reading::Time => property["format"] = "date-time".into(),
        Reading::List if column.choices.is_empty() => property["items"] = json!({ "type": "string" }),
        Reading::List => property["items"] = choice,
        _ if column.choices.is_empty() => {}
        // TOML cannot write null in an enum.
        _ if column.allows_null => property = json!({ "anyOf": [choice, { "type": "null" }] }),
        _ => property = choice,
    }
    if let Some(collation) = column.collation {
        property["x-collation"] = collation.into();
    }
    property
}

/// Converts a literal of the schema to the column's type, as SQLite does before it stores or compares it.
fn literal(column: &Column, cell: &Cell, converter: &Converter) -> Option<Value> {
    let value = converter.value(column, cell).ok()?;
    if value.is_null() || column.reading() != Reading::Plain || column.types.len() != 1 {
        return Some(value);
    }
    let text = converter.id(cell).ok()?;
    if column.types.contains("string") {
        return Some(text.into()).filter(|text| column.choices.is_empty() || column.choices.contains(text));
    }
    let number = converter.value(column, &syntax::number(&text)?).ok()?;
    (number.is_i64() || column.types.contains("number")).then_some(number)
}

/// Lists the indexes that `db` does not make by itself. Unique ones come first, in case there is no room for all.
fn indexes(table: &mut Table, converter: &Converter) -> Vec<Value> {
    let mut indexes = std::mem::take(&mut table.indexes);
    indexes.sort_by_key(|index| (!index.is_unique, !index.tests.is_empty()));
    let references: Vec<Value> =
        table.columns.iter().filter(|column| column.reference.is_some()).map(|it| json!([path(it)])).collect();
    let mut listed: Vec<Value> = vec![];
    for index in indexes {
        let is_needless = |new: &Value| {
            let covers = |old: &Value| old["fields"] == new["fields"] && (old["where"].is_null() || old == new);
            let is_of_reference = !index.is_unique && references.contains(&new["fields"]);
            new["fields"][0] == "id" || is_of_reference || listed.iter().any(covers)
        };
        let holds_files = |key: &IndexKey| table.column(&key.column).is_some_and(|column| column.files.is_some());
        if index.keys.iter().any(holds_files) {
            table.omissions.push("an index of the names of files".into());
            continue;
        }
        match written(table, &index, converter) {
            Some(new) if is_needless(&new) => {}
            Some(new) if listed.iter().chain([&new]).map(cost).sum::<usize>() + references.len() <= INDEXES_MAX => {
                listed.push(new)
            }
            _ => {
                let columns: Vec<&str> = index.keys.iter().map(|key| key.column.as_str()).collect();
                let kind = if index.is_unique { "unique index" } else { "index" };
                table.omissions.push(format!("the {kind} of {}, which exceeds a limit of db", columns.join(", ")));
            }
        }
    }
    listed
}

/// `db` adds an ordinary index to each partial one.
fn cost(index: &Value) -> usize {
    if index["where"].is_null() { 1 } else { 2 }
}

fn written(table: &Table, index: &Index, converter: &Converter) -> Option<Value> {
    let columns: BTreeSet<&String> = index.keys.iter().map(|key| &key.column).collect();
    if columns.len() > INDEX_KEYS_MAX || columns.len() < index.keys.len() {
        return None;
    }
    let field = |key: &IndexKey| {
        let column = table.column(&key.column)?;
        let is_lowered = key.ignores_case && column.promised == Some("string") && column.reference.is_none();
        let field = if is_lowered { format!("lower({})", path(column)) } else { path(column) };
        // An index is read in both directions, so only a change of direction matters.
        Some(if key.is_descending == index.keys[0].is_descending { field } else { format!("{field} desc") })
    };
    let mut written = json!({ "fields": index.keys.iter().map(field).collect::<Option<Vec<_>>>()? });
    if index.is_unique {
        written["unique"] = true.into();
    }
    let mut tests = vec![];
    for Test { column, operator, value } in &index.tests {
        let column = table.column(column)?;
        let value = literal(column, value, converter)?;
        // A unique index leaves out the nulls of its own fields anyway.
        if value.is_null() && *operator == "!=" && columns.contains(&column.source) {
            continue;
        }
        // `db` refuses a condition that a deletion could make true.
        if matches!(column.reference, Some((_, OnDelete::Unset))) || column.stamp == Some("updated_at") {
            return None;
        }
        let value = match value {
            Value::String(text) if !text.contains(['\'', '\\']) => format!("'{text}'"),
            Value::String(_) | Value::Array(_) | Value::Object(_) => return None,
            scalar => scalar.to_string(),
        };
        tests.push(format!("{} {operator} {value}", path(column)));
    }
    if !tests.is_empty() {
        written["where"] = tests.join(" and ").into();
    }
    Some(written)
}

fn path(column: &Column) -> String {
    let name = &column.name;
    let is_word = name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    let is_keyword = ["asc", "desc", "not", "true", "false", "null"].contains(&name.to_lowercase().as_str());
    if is_word && !is_keyword && !name.starts_with(char::is_numeric) { name.clone() } else { quoted(name) }
}
