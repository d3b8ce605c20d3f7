//! The files of records. `space` stores their content, and the database decides how long each one lives.
//!
//! A record holds a file if it has a row in [`HOLDERS`]. Only a write that may use the file adds that row, so a value
//! that merely looks like a file opens nothing. A file that may have lost its last holder is queued for the
//! [collector]. `docs/internals/record-files.md` gives the reasons.

pub mod collector;
pub mod links;
pub mod values;

use super::integrity::fields::Data;
use super::integrity::history_rows::RecordKey;
use super::schema::catalog;
use crate::api::record_files::RemoveRecordFolderRequest;
use sdk::prelude::*;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The random part of the names of this database's objects. It exists from the first upload on.
pub static FOLDER: Row<u64> = Row::new("file_folder");
/// The folder into which a running restore copies the files.
pub static NEXT_FOLDER: Row<u64> = Row::new("next_file_folder");
/// The files, by id.
pub static FILES: Table<String, File> = Table::new("files");
/// What holds each file, by the file's id and the record.
pub static HOLDERS: Table<(String, RecordKey), Holder> = Table::new("file_holders");

/// The length of a file's id.
const ID_BYTES: usize = 36;

#[derive(Serialize, Deserialize)]
pub struct File {
    pub name: String,
    pub content_type: String,
    pub size: i64,
    /// The id of the end user who has uploaded it, which is empty for a visitor. It is absent for an ordinary token.
    pub uploader: Option<String>,
    pub state: State,
}

#[derive(PartialEq, Serialize, Deserialize)]
pub enum State {
    /// The content is on its way to this table and field.
    Uploading(String, String),
    /// The file waits for its first record.
    Uploaded,
    Used,
}

#[derive(PartialEq, Serialize, Deserialize)]
pub enum Holder {
    Record,
    /// The record has given the file up in the change with this version, whose entry in the history keeps it.
    History(i64),
}

impl File {
    /// Returns the file as a record has it.
    pub fn value(&self, id: &str) -> Value {
        json!({"id": id, "name": self.name, "type": self.content_type, "size": self.size})
    }
}

/// Returns the id in a value that looks like a file.
pub fn id_of(value: &Value) -> Option<&str> {
    value.get("id")?.as_str().filter(|id| id.len() == ID_BYTES)
}

/// Returns the items of a list, or else the value itself.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// Returns the ids of all that looks like a file in a record, whether or not its field is declared.
pub fn ids_in(data: &Data) -> BTreeSet<&str> {
    data.values().flat_map(items).filter_map(id_of).collect()
}

pub fn folder_name(rows: &impl Read, folder: u64) -> String {
    format!("/{}/{folder:016x}/", catalog::name(rows))
}

/// Returns the start of the names of the database's objects, which is empty before the first upload.
pub fn folder(rows: &impl Read) -> Result<String> {
    Ok(rows.read_section("").get(&FOLDER)?.map(|folder| folder_name(rows, folder)).unwrap_or_default())
}

/// Returns the name of a file's object. It ends in the name under which a browser saves the file.
pub fn object(folder: &str, id: &str, name: &str) -> String {
    let name = name.replace(|c: char| c == '/' || c == '\\' || c.is_control(), "_");
    format!("{folder}{id}/{}", if name == "." || name == ".." { "file" } else { &name })
}

/// Returns the ids of the files in `data` of which a record, or its history, is a holder.
pub fn held_by(rows: &impl Read, record: &RecordKey, data: &Data) -> Result<Vec<String>> {
    let mut found = vec![];
    for id in ids_in(data) {
        found.extend(rows.get_at(&HOLDERS, &(id.into(), record.clone()))?.map(|_| id.to_string()));
    }
    Ok(found)
}

/// Brings the holders in line with a change of a record. `added` are the files that the write may use, and `kept_by` is
/// the version of the change if the history has an entry for it.
pub fn follow(
    tx: &mut Tx,
    record: &RecordKey,
    (old, new): (Option<&Data>, Option<&Data>),
    added: &[String],
    kept_by: Option<i64>,
) -> Result<()> {
    for id in added {
        tx.put_at(&HOLDERS, &(id.clone(), record.clone()), &Holder::Record)?;
    }
    let remaining = new.map(ids_in).unwrap_or_default();
    for id in old.map(ids_in).unwrap_or_default().difference(&remaining) {
        let key = (id.to_string(), record.clone());
        match (tx.get_at(&HOLDERS, &key)?, kept_by) {
            (Some(Holder::Record), Some(version)) => tx.put_at(&HOLDERS, &key, &Holder::History(version))?,
            (Some(Holder::Record), None) => collector::release(tx, &key)?,
            _ => {}
        }
    }
    Ok(())
}

/// Releases the files that an entry of the history keeps. `old` is its earlier data.
pub fn forget_entry(tx: &mut Tx, record: &RecordKey, version: i64, old: &Data) -> Result<()> {
    for id in ids_in(old) {
        let key = (id.to_string(), record.clone());
        if tx.get_at(&HOLDERS, &key)? == Some(Holder::History(version)) {
            collector::release(tx, &key)?;
        }
    }
    Ok(())
}

/// Has `space` delete all files, before the database is emptied.
pub fn remove_all(tx: &mut Tx) -> Result<()> {
    for folder in [tx.get(&FOLDER)?, tx.get(&NEXT_FOLDER)?].into_iter().flatten() {
        let request = RemoveRecordFolderRequest::default().folder(folder_name(tx, folder));
        tx.send(request)?.or_parked();
    }
    Ok(())
}

/// Chooses the folder for the files of a restore. It is a new one, so that no earlier removal can reach them.
pub fn begin_restore(tx: &mut Tx) -> Result<String> {
    let folder = tx.random();
    tx.put(&NEXT_FOLDER, &folder).map(|()| folder_name(tx, folder))
}

pub fn after_restore(tx: &mut Tx) -> Result<()> {
    if let (Some(_), Some(next)) = (tx.get(&FOLDER)?, tx.get(&NEXT_FOLDER)?) {
        tx.put(&FOLDER, &next)?;
        collector::run_at(tx, tx.now())?;
    }
    tx.delete(&NEXT_FOLDER)
}
