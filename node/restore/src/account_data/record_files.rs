//! Relates the exported rows of `db` to the objects in which `space` stores the files of its records.
//!
//! The two services are exported one after the other. An object that was uploaded in between is left out, because no
//! database of the export would ever delete it. A file that was deleted in between makes the export read both again.

use super::calls::value_of;
use actors::system::account_data::Portable;
use node_command::failure::Failure;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

pub const DB: &str = "db";
pub const SPACE: &str = "space";

/// What one pass over `db` or `space` has found.
#[derive(Default)]
pub struct RecordFiles {
    /// The databases, by name.
    databases: BTreeMap<String, Database>,
    /// The database, folder and id of each complete object.
    objects: BTreeSet<(String, u64, String)>,
}

#[derive(Default)]
struct Database {
    folder: Option<u64>,
    /// Whether each file's upload has been confirmed, by its id.
    files: BTreeMap<String, bool>,
    /// An unfinished restore begins again with a new folder, so it needs no file.
    is_being_restored: bool,
}

/// Splits the name of an object, `/DATABASE/FOLDER/ID/NAME`. The id is empty for the entity that removes a folder.
fn split(entity: &str) -> Option<(&str, u64, &str)> {
    let mut parts = entity.strip_prefix('/')?.split('/');
    Some((parts.next()?, u64::from_str_radix(parts.next()?, 16).ok()?, parts.next()?))
}

impl RecordFiles {
    pub fn add(&mut self, service: &str, row: &Portable) -> Result<(), Failure> {
        let unreadable = || Failure::Run(format!("a row of {} in {:?} cannot be read", row.table, row.entity));
        match (service, row.table.as_str()) {
            (DB, "file_folder") => {
                self.database(row).folder = Some(row.value_json.trim_matches('"').parse().map_err(|_| unreadable())?);
            }
            (DB, "files") => {
                let id = serde_json::from_str(&row.key_json).map_err(|_| unreadable())?;
                self.database(row).files.insert(id, matches!(value_of(row)["state"], Value::String(_)));
            }
            (DB, "restore") => self.database(row).is_being_restored = true,
            (SPACE, "record_file") => {
                let (database, folder, id) = split(&row.entity).ok_or_else(unreadable)?;
                self.objects.insert((database.into(), folder, id.into()));
            }
            _ => {}
        }
        Ok(())
    }

    fn database(&mut self, row: &Portable) -> &mut Database {
        self.databases.entry(row.entity.trim_end_matches('/').into()).or_default()
    }

    /// Returns whether an entity of `space` is an ordinary object, or a file that one of these databases knows.
    pub fn keeps(&self, entity: &str) -> bool {
        let Some((name, folder, id)) = split(entity) else { return true };
        let knows = |it: &Database| !it.is_being_restored && it.folder == Some(folder) && it.files.contains_key(id);
        self.databases.get(name).is_some_and(knows)
    }

    /// Returns the confirmed files of these databases that `space` lacks, each as `DATABASE/ID`.
    pub fn missing_in(&self, space: &RecordFiles) -> BTreeSet<String> {
        let mut missing = BTreeSet::new();
        for (name, database) in self.databases.iter().filter(|(_, database)| !database.is_being_restored) {
            let is_stored = |id: &str| {
                database.folder.is_some_and(|folder| space.objects.contains(&(name.clone(), folder, id.into())))
            };
            let lacking = database.files.iter().filter(|(id, is_confirmed)| **is_confirmed && !is_stored(id));
            missing.extend(lacking.map(|(id, _)| format!("{name}/{id}")));
        }
        missing
    }
}
