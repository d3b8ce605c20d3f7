//! Stores the files of imported records.
//!
//! A repeated import stores nothing twice. It leaves out the files of records that exist or have been deleted. The other
//! uploads have request ids, under which a second run gets the files that the first has stored.

use super::{items, link, path_in};
use crate::file::Record;
use crate::stored;
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::text;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// How many records upload their files at once.
pub const RECORDS_AT_ONCE: usize = 4;
/// The largest file that `db.StoreFile` takes.
const STORED_BYTES_MAX: u64 = 10 << 20;

pub struct Uploads<'a> {
    pub client: &'a Client,
    pub target: &'a ConnectArgs,
    pub folder: PathBuf,
    /// Whether records that exist are updated.
    pub updates: bool,
    pub restores_deleted: bool,
}

/// A file on its way into a record.
struct Upload<'a> {
    table: &'a str,
    record: &'a str,
    field: &'a str,
    /// The value that the row has for it.
    given: &'a Value,
    path: &'a Path,
}

impl Uploads<'_> {
    /// Replaces each file in these `fields` of a record by a stored one, if the folder has it. Any other value is left for
    /// `db` to accept or refuse. The inner error says why the record cannot be imported.
    pub async fn attach(
        &self,
        (table, id): (&str, &str),
        record: &mut Record,
        fields: &[String],
    ) -> Result<Result<(), String>, Failure> {
        let mut files = fields.iter().filter_map(|field| record.get(field)).flat_map(items);
        if !files.any(|file| self.path_of(file).is_some()) {
            return Ok(Ok(()));
        }
        let held = match self.status(table, id).await?.as_str() {
            "deleted" => return Ok(Ok(())),
            "exists" => stored::find(self.client, table, [id].into(), &[]).await?.remove(id).map(|it| it.record),
            _ => None,
        };
        for (field, value) in record.iter_mut().filter(|(name, _)| fields.contains(name)) {
            let mut unclaimed = held.as_ref().map_or(vec![], |held| items(&held[field]).to_vec());
            let files = match value {
                Value::Array(list) => list.as_mut_slice(),
                single => std::slice::from_mut(single),
            };
            for file in files {
                let Some(path) = self.path_of(file) else { continue };
                if let Some(same) = claim(&mut unclaimed, file) {
                    *file = same;
                } else if held.is_none() || self.updates {
                    match self.store(&Upload { table, record: id, field, given: file, path: &path }).await {
                        Ok(stored) => *file = stored,
                        Err(failure) => return problem_of_row(failure).map(Err),
                    }
                }
            }
        }
        Ok(Ok(()))
    }

    /// Adds to a refusal of a record which of its files the folder lacks, if the refusal is about that file.
    pub fn explain(&self, why: &str, record: &Record) -> String {
        // tidy: text because this only replaces an id in the message by the name of its file.
        let is_named = |id: &str| why.contains(&format!("the file {id} "));
        for (field, value) in record {
            let file = items(value).iter().find(|file| file["id"].as_str().is_some_and(is_named));
            if let Some((file, path)) = file.and_then(|file| Some((file, path_in(&self.folder, file)?))) {
                let (name, path) = (text(file, "name"), path.display());
                return format!("{field}: the database does not have the file {name}, and {path} is missing");
            }
        }
        why.into()
    }

    fn path_of(&self, file: &Value) -> Option<PathBuf> {
        path_in(&self.folder, file).filter(|path| path.is_file())
    }

    /// Returns `exists` or `deleted` if `db.Import` would not create the record. An empty update changes nothing.
    async fn status(&self, table: &str, id: &str) -> Result<String, Failure> {
        let (database, name) = table.split_once('/').unwrap_or_default();
        let write = json!({ "op": "update", "table": name, "id": id, "record": {} });
        let request = json!({ "database": database, "writes": [write], "restore_deleted": self.restores_deleted });
        match self.client.call_json("db", "Import", &request).await {
            Err(client::Error::Answered(error)) if matches!(error.code, 400 | 404) => Ok(String::new()),
            reply => Ok(reply?["statuses"][0].as_str().unwrap_or_default().into()),
        }
    }

    async fn store(&self, upload: &Upload<'_>) -> Result<Value, Failure> {
        let Upload { table, record, field, given, path } = *upload;
        let found = path.metadata().map_err(|why| unreadable(upload, why))?;
        if let Some(size) = given["size"].as_u64().filter(|size| *size != found.len()) {
            return Err(Failure::Usage(format!(
                "{field}: {} has {} bytes instead of {size}",
                path.display(),
                found.len()
            )));
        }
        let identity = json!([table, record, field, given, found.len(), found.mtime(), found.mtime_nsec()]);
        let request_id = format!("import-{}", sdk::hex(&Sha256::digest(identity.to_string())[..16]));
        match self.send(&self.client.with_request_id(request_id), upload, found.len()).await {
            // The file of the earlier run is gone, perhaps with its database, or its link has expired.
            Err(Failure::Call(client::Error::Answered(error))) if matches!(error.code, 404 | 409) => {
                self.send(self.client, upload, found.len()).await
            }
            sent => sent,
        }
    }

    /// `first` makes the call that decides the file's id.
    async fn send(&self, first: &Client, upload: &Upload<'_>, size: u64) -> Result<Value, Failure> {
        let mut request = json!({ "table": upload.table, "field": upload.field, "name": upload.given["name"] });
        let id = if size <= STORED_BYTES_MAX {
            request["content"] = json!(wire::Bytes(fs::read(upload.path).map_err(|why| unreadable(upload, why))?));
            first.call_json("db", "StoreFile", &request).await?["file"]["id"].take()
        } else {
            let file = File::open(upload.path).map_err(|why| unreadable(upload, why))?;
            request["size"] = size.into();
            let mut begun = first.call_json("db", "BeginUpload", &request).await?;
            link::send(self.target, &text(&begun, "url"), &file, size).await?;
            begun["id"].take()
        };
        // A repeated `StoreFile` gets its first reply even if the file is gone, which only this call finds out.
        let request = json!({ "table": upload.table, "id": id });
        Ok(self.client.call_json("db", "FinishUpload", &request).await?["file"].take())
    }
}

/// Takes the stored file that a given one stands for: that with its id, or else one with its name and size.
fn claim(stored: &mut Vec<Value>, given: &Value) -> Option<Value> {
    let position = |keys: &[&str]| stored.iter().position(|file| keys.iter().all(|key| file[key] == given[key]));
    let at = position(&["id"]).or_else(|| position(&["name", "size"]))?;
    Some(stored.remove(at))
}

fn unreadable(upload: &Upload, why: io::Error) -> Failure {
    Failure::Usage(format!("{}: cannot read {}: {why}", upload.field, upload.path.display()))
}

/// Returns the text of a failure that concerns only one file. Any other ends the import.
fn problem_of_row(failure: Failure) -> Result<String, Failure> {
    match failure {
        Failure::Usage(why) => Ok(why),
        Failure::Call(client::Error::Answered(error)) if matches!(error.code, 400 | 413) => Ok(error.detail),
        other => Err(other),
    }
}
