//! The stored rows of an app.

use crate::api::*;
use sdk::blob::{Blob, Blobs};
use sdk::prelude::*;
use service_support_guest::directory::Entry;
use service_support_guest::logs::Log;
use service_support_guest::settings::Settings;

pub static APP: Row<Record> = Row::new("app");
pub static VERSIONS: Table<u32, StoredVersion> = Table::new("versions");
/// Content, under the number of the version that built it. Uploads are under [`UPLOADS`].
pub static CONTENT: Blobs<u32> = Blobs::new("pieces", "uploads");
pub const UPLOADS: u32 = 0;
/// The static files, under the same number as their content.
pub static FILES: Table<(u32, String), File> = Table::new("files");
pub static LOG: Log = Table::new("log");
pub static BUILD_LOG: Log = Table::new("build_log");
/// The row of a public id, which is a shared entity.
pub static ID: Row<Entry> = Row::new("id").expiring();

/// The label under which a version's settings are sealed.
pub const SETTINGS_LABEL: &str = "settings";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// What `List` shows, without the addresses.
    pub shown: App,
    pub revision: String,
    pub request_id: String,
    /// The number of the last version that was stored.
    pub newest: i32,
    /// The id of that version's deployment, while it is in progress.
    pub deployment: Option<String>,
    /// The last attempt of the deployment's job that has written anything.
    pub attempt: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StoredVersion {
    /// The key of `content` and the files. Versions that differ only in their settings share it.
    pub key: u32,
    /// The content or, while `key` is [`UPLOADS`], the archive or script to build it from.
    pub content: Blob,
    pub layout: Layout,
    /// The sealed [`Settings`], whose environment may hold secrets.
    pub settings: Bytes,
    pub origin: Origin,
    pub created: Time,
    /// Whether its deployment succeeded.
    pub is_usable: bool,
}

impl Record {
    pub fn read(rows: &impl Read) -> Result<Record> {
        rows.get(&APP)?.ok_or_else(|| NOT_FOUND.because(format!("{} does not exist", rows.key())))
    }

    /// Returns the version in use or, if there is none, the newest.
    pub fn base_version(&self) -> i32 {
        if self.shown.version > 0 { self.shown.version } else { self.newest }
    }

    /// Writes the record as a new revision.
    pub fn write_changed(&mut self, tx: &mut Tx) -> Result<()> {
        (self.revision, self.shown.updated) = (tx.new_id(), tx.now());
        tx.put(&APP, self)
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
        let settings: Settings = wire::endpoint::decode(&rows.open(SETTINGS_LABEL, &self.settings)?)?;
        Ok(settings.runtime(self.layout.runtime.clone()))
    }
}
