//! Finds the files that PocketBase's records name. It keeps each as `storage/COLLECTION/RECORD/NAME` beside `data.db`,
//! with the ids of the collection and of the record.

use crate::database::cells::Converter;
use crate::database::model::{Files, Table};
use crate::database::reader::{Reader, text};
use crate::record_files::{items, path_in};
use node_push::model::json_schema::strings;
use serde_json::{Value, json};
use service_support_common::media;
use service_support_query::field_types::{Kind, TableTypes};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

/// What PocketBase takes for a `maxSize` of 0.
const DEFAULT_BYTES_MAX: u64 = 5 << 20;
/// The limits of a file field in `db`.
const FILES_MAX: u64 = 1000;
const BYTES_MAX: u64 = 5 << 30;
const TYPES_MAX: usize = 32;
/// The type of a file is detected from this much of its start.
const HEAD_BYTES: u64 = 8 << 10;

pub fn storage(data: &Path) -> PathBuf {
    data.with_file_name("storage")
}

/// Reads the options of a file field.
pub fn declared(field: &Value, collection: &str) -> Files {
    Files {
        collection: collection.into(),
        max: field["maxSelect"].as_u64().filter(|max| *max > 1),
        max_bytes: field["maxSize"].as_u64().filter(|bytes| *bytes > 0).unwrap_or(DEFAULT_BYTES_MAX),
        types: strings(&field["mimeTypes"]),
        ..Files::default()
    }
}

/// Leaves the names of files in the columns that a table which is already defined has as ordinary fields.
pub fn follow_definition(table: &mut Table, types: &TableTypes) {
    for column in &mut table.columns {
        match (&mut column.files, types.get(&column.name).filter(|field| field.holds_files)) {
            (Some(files), Some(field)) => files.max = (field.kind() == Kind::List).then_some(files.max.unwrap_or(1)),
            (Some(_), None) => {
                (column.files, column.empty_is_null) = (None, false);
                table
                    .omissions
                    .push(format!("the files of {}, which the project does not list in `files`", column.name));
            }
            (None, _) => {}
        }
    }
}

/// Gives each file column its values, and widens its limits to the files that it has. Returns a line for each missing
/// file.
pub fn find(reader: &Reader, converter: &Converter, table: &mut Table, storage: &Path) -> Result<Vec<String>, String> {
    let mut columns = Vec::from_iter(table.columns.iter_mut().map(|column| column.files.take()));
    let Some(id_at) = table.position("id").filter(|_| columns.iter().any(Option::is_some)) else { return Ok(vec![]) };
    let (mut missing, mut row) = (vec![], 0);
    reader.rows(table, |cells| {
        let id = converter.id(&cells[id_at])?;
        for ((files, column), cell) in columns.iter_mut().zip(&table.columns).zip(cells) {
            let Some(files) = files else { continue };
            let (names, mut found) = (converter.value(column, cell)?, vec![]);
            for name in items(&names).iter().filter_map(Value::as_str).filter(|name| !name.is_empty()) {
                match describe(storage, &format!("{}/{id}", files.collection), name) {
                    Ok(file) => found.push(file),
                    Err(why) => missing.push(format!("{}, id {id}: {}: {why}", table.name, column.name)),
                }
            }
            files.rows.extend((!found.is_empty()).then_some((row, found)));
        }
        row += 1;
        Ok(())
    })?;
    for (column, mut files) in table.columns.iter_mut().zip(columns) {
        if let Some(files) = &mut files {
            table.remarks.extend(widen(files).into_iter().map(|remark| format!("{}: {remark}", column.name)));
            column.allows_null = files.max.is_none() && (!column.is_required || files.rows.len() < row);
        }
        column.files = files;
    }
    Ok(missing)
}

/// Returns the value that stands for a file until it is stored. Its id is its folder within the `storage`.
fn describe(storage: &Path, folder: &str, name: &str) -> Result<Value, String> {
    let path = path_in(storage, &json!({ "id": folder, "name": name }));
    let path = path.ok_or_else(|| format!("the file {name} is left out, because {folder} is no folder's name"))?;
    let mut head = vec![];
    let size = File::open(&path).and_then(|file| (&file).take(HEAD_BYTES).read_to_end(&mut head).and(file.metadata()));
    let size = size.map_err(|why| format!("the file {} is left out: {why}", path.display()))?.len();
    Ok(json!({ "id": folder, "name": name, "type": media::sniff(&head, name, ""), "size": size }))
}

/// A limit may be younger than a file, and `db` has other names than PocketBase for some types. Returns what has changed.
fn widen(files: &mut Files) -> Vec<String> {
    let mut remarks = vec![];
    let most = files.rows.values().map(Vec::len).max().unwrap_or(0) as u64;
    if most > files.max.unwrap_or(1) {
        files.max = Some(most);
        remarks.push(format!("the field takes {most} files, because a record has that many"));
    }
    let largest = files.rows.values().flatten().filter_map(|file| file["size"].as_u64()).max().unwrap_or(0);
    if largest > files.max_bytes {
        files.max_bytes = largest;
        remarks.push(format!("the field takes files of {largest} bytes, because a record has one"));
    }
    files.max = files.max.map(|max| max.min(FILES_MAX));
    files.max_bytes = files.max_bytes.min(BYTES_MAX);
    for found in files.rows.values().flatten().map(|file| text(file, "type")) {
        if !files.types.is_empty() && !files.types.iter().any(|known| known.eq_ignore_ascii_case(&found)) {
            remarks.push(format!("the field also takes {found}, because a record has such a file"));
            files.types.push(found);
        }
    }
    let is_word =
        |word: &str| !word.is_empty() && word.chars().all(|it| it.is_ascii_alphanumeric() || "+-.".contains(it));
    let is_type = |name: &String| name.split_once('/').is_some_and(|(kind, subtype)| is_word(kind) && is_word(subtype));
    if files.types.len() > TYPES_MAX || !files.types.iter().all(is_type) {
        remarks.push(format!("the field takes any type, because db cannot list {}", files.types.join(", ")));
        files.types.clear();
    }
    remarks
}
