//! Writes the files of exported records into the folder beside the export.

use super::{folder_of, items, path_in};
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::text;
use serde::Deserialize;
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// The length of a file's id.
const ID_BYTES: usize = 36;

pub struct Downloads<'a> {
    client: &'a Client,
    table: &'a str,
    folder: PathBuf,
    /// The folder that replaces `folder` once the export is complete.
    partial: TempDir,
    pub count: u64,
}

#[derive(Deserialize)]
struct Piece {
    content: wire::Bytes,
    more: bool,
}

impl<'a> Downloads<'a> {
    /// `records` is the file to which the records are exported.
    pub fn begin(client: &'a Client, table: &'a str, records: &Path) -> Result<Downloads<'a>, Failure> {
        let folder = folder_of(records);
        if !is_replaceable(&folder) {
            let why = "is needed for the records' files, but holds something else. Move it, or choose another name";
            return Err(Failure::Usage(format!("{} {why}", folder.display())));
        }
        let partial = private_folder_beside(&folder).map_err(|why| unwritable(&folder, why))?;
        Ok(Downloads { client, table, folder, partial, count: 0 })
    }

    /// Downloads the files in these fields of a record.
    pub async fn add(&mut self, record: &Value, fields: &[String]) -> Result<(), Failure> {
        let id = record["_id"].as_str().or(record["id"].as_str()).unwrap_or_default();
        for (field, file) in fields.iter().flat_map(|field| items(&record[field]).iter().map(move |it| (field, it))) {
            let path = path_in(self.partial.path(), file).filter(|_| text(file, "id").len() == ID_BYTES);
            // Several records can hold one file.
            let Some(path) = path.filter(|path| !path.exists()) else { continue };
            if self.download(id, file, &path).await? {
                self.count += 1;
            } else {
                let name = text(file, "name");
                let line =
                    format!("warning: id {id}: {field}: {name} is left out, because the record does not hold it");
                output::remark(&output::one_line(&line));
            }
        }
        Ok(())
    }

    /// Returns `false` if the record has lost the file since it was read, or has a value that only looks like one.
    async fn download(&self, record: &str, file: &Value, path: &Path) -> Result<bool, Failure> {
        let failed = |why| unwritable(&self.folder, why);
        let (mut content, mut offset) = (tempfile::NamedTempFile::new_in(&self.partial).map_err(failed)?, 0);
        loop {
            let request = json!({ "table": self.table, "id": record, "file": file["id"], "offset": offset });
            let reply = match self.client.call_json("db", "ReadFile", &request).await {
                Err(client::Error::Answered(error)) if error.code == 404 => return Ok(false),
                reply => reply?,
            };
            let piece = Piece::deserialize(reply).map_err(|why| Failure::Run(format!("db.ReadFile: {why}")))?;
            content.write_all(&piece.content.0).map_err(failed)?;
            offset += piece.content.0.len();
            if !piece.more {
                break;
            }
        }
        fs::create_dir_all(path.with_file_name("")).map_err(failed)?;
        let kept: File = content.persist(path).map_err(|refusal| failed(refusal.error))?;
        kept.sync_all().map(|()| true).map_err(failed)
    }

    /// Replaces the folder of an earlier export, so that no file outlives its record there.
    pub fn finish(self) -> Result<(), Failure> {
        let replace = || {
            let earlier = private_folder_beside(&self.folder)?;
            if self.folder.exists() {
                fs::rename(&self.folder, &earlier)?;
            }
            fs::rename(&self.partial, &self.folder)
        };
        replace().map_err(|why| unwritable(&self.folder, why))
    }
}

/// Returns whether a folder is absent, or holds nothing but what an export writes.
fn is_replaceable(folder: &Path) -> bool {
    let is_of_file = |entry: fs::DirEntry| entry.file_name().len() == ID_BYTES && entry.path().is_dir();
    let Ok(found) = folder.symlink_metadata() else { return true };
    found.is_dir() && folder.read_dir().is_ok_and(|mut all| all.all(|entry| entry.is_ok_and(is_of_file)))
}

fn private_folder_beside(folder: &Path) -> io::Result<TempDir> {
    let parent = std::path::absolute(folder)?.with_file_name("");
    tempfile::Builder::new().permissions(fs::Permissions::from_mode(0o700)).tempdir_in(parent)
}

fn unwritable(folder: &Path, why: io::Error) -> Failure {
    Failure::Run(format!("cannot write {}: {why}", folder.display()))
}
