//! Moves the content of file fields between a folder and a database.
//!
//! The folder has each file as `ID/NAME`, after the `id` and the `name` of its value in a record.

pub mod download;
mod link;
pub mod upload;

use node_push::model::database::Table;
use serde_json::Value;
use std::path::{Component, Path, PathBuf};

/// Returns the folder that belongs to a file of records, such as `jobs.jsonl.files`.
pub fn folder_of(records: &Path) -> PathBuf {
    let mut folder = records.as_os_str().to_owned();
    folder.push(".files");
    folder.into()
}

/// Returns where a folder has a file. Returns `None` for a value that is no file, or whose id leads out of the folder.
pub fn path_in(folder: &Path, file: &Value) -> Option<PathBuf> {
    let (id, name) = (file["id"].as_str()?, file["name"].as_str()?);
    let is_inside = Path::new(id).components().all(|part| matches!(part, Component::Normal(_)));
    let name = name.replace(|letter: char| letter == '/' || letter == '\\' || letter.is_control(), "_");
    let name = if name == "." || name == ".." { "file" } else { &name };
    (is_inside && !id.is_empty() && !name.is_empty()).then(|| folder.join(id).join(name))
}

/// Returns the items of a list, or else the value itself.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// Returns the current and the old names of the file fields of a table.
pub fn fields(table: &Table) -> Vec<String> {
    table.files.keys().flat_map(|field| table.names(field)).map(String::from).collect()
}
