//! The stored rows of a function.

use crate::api::*;
use sdk::blob::{Blob, Blobs};
use sdk::prelude::*;
use service_support_guest::directory::Entry;
use service_support_guest::logs::Log;
use service_support_guest::settings::Settings;

pub static FUNCTION: Row<Record> = Row::new("function");
pub static VERSIONS: Table<u32, StoredVersion> = Table::new("versions");
/// The code of all versions, under [`CODE_KEY`]. Versions that differ only in their settings share a blob.
pub static CODE: Blobs<u32> = Blobs::new("pieces", "uploads");
pub const CODE_KEY: &u32 = &0;
pub static LOG: Log = Table::new("log");
pub static BUILD_LOG: Log = Table::new("build_log");
/// The row of a public id, which is a shared entity.
pub static ID: Row<Entry> = Row::new("id").expiring();

/// The label under which a version's settings are sealed.
pub const SETTINGS_LABEL: &str = "settings";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// What `List` shows.
    pub shown: Func,
    pub revision: String,
    pub request_id: String,
    /// The number of the last version that was stored.
    pub newest: i32,
    /// The triggers of the newest version, while that is being compiled.
    pub pending: Option<Triggers>,
    /// The position in the topic after the last event that was handled.
    pub position: u64,
    /// How often the function has failed on the next event.
    pub failures: u32,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredVersion {
    pub code: Blob,
    /// The sealed [`Settings`], whose environment may hold secrets.
    pub settings: Bytes,
    pub origin: Origin,
    pub created: Time,
    /// Whether the code compiled.
    pub is_usable: bool,
}

impl Record {
    pub fn read(rows: &impl Read) -> Result<Record> {
        rows.need(&FUNCTION, NOT_FOUND, "function does not exist")
    }

    /// Returns the version in use or, if there is none, the newest.
    pub fn base_version(&self) -> i32 {
        if self.shown.version > 0 { self.shown.version } else { self.newest }
    }

    /// Writes the record as a new revision.
    pub fn write_changed(mut self, tx: &mut Tx) -> Result<()> {
        (self.revision, self.shown.updated) = (tx.new_id(), tx.now());
        tx.put(&FUNCTION, &self)
    }
}

impl StoredVersion {
    pub fn read(rows: &impl Read, number: i32) -> Result<StoredVersion> {
        let found = rows.get_at(&VERSIONS, &number.unsigned_abs())?;
        found.ok_or_else(|| NOT_FOUND.because(format!("version {number} does not exist")))
    }

    /// Returns all versions with their numbers, newest first.
    pub fn all(rows: &impl Read) -> Result<Vec<(i32, StoredVersion)>> {
        let found = rows.scan(&VERSIONS).backwards().take(usize::MAX)?;
        Ok(found.into_iter().map(|(number, version)| (number as i32, version)).collect())
    }

    pub fn open_settings(&self, rows: &impl Read) -> Result<Settings> {
        wire::endpoint::decode(&rows.open(SETTINGS_LABEL, &self.settings)?)
    }
}
