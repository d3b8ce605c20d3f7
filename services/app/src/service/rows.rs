//! The stored rows of an app.

use crate::api::*;
use guest::deployments::uploads::UPLOADS;
use guest::deployments::{self, CONTENT, Deployed, Fields};
use guest::settings::Settings;
use sdk::blob::Blob;
use sdk::prelude::*;

pub static APP: Row<Record> = Row::new("app");
pub static VERSIONS: Table<u32, StoredVersion> = Table::new("versions");
/// The static files. Like their content, they are keyed by the number of the version that built them.
pub static FILES: Table<(u32, String), File> = Table::new("files");

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The app as `List` returns it, without its URLs.
    pub shown: App,
    pub revision: String,
    pub request_id: String,
    /// The number of the last version that was stored.
    pub newest: i32,
    /// The id of that version's deployment, while it is in progress.
    pub deployment: Option<String>,
    /// The number of the latest attempt of the deployment job that wrote any data.
    pub attempt: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StoredVersion {
    /// The key of `content` and the files. Versions that differ only in their settings share it.
    pub key: u32,
    /// The content or, while `key` is [`UPLOADS`], the archive or script to build it from.
    pub content: Blob,
    pub layout: Layout,
    /// The encrypted [`Settings`]. Their environment variables may hold secrets.
    pub settings: Bytes,
    pub origin: Origin,
    pub created: Time,
    /// Whether its deployment succeeded.
    pub is_usable: bool,
}

impl Deployed for Record {
    type Version = StoredVersion;
    const NOUN: &'static str = "app";
    const ACTIVE: &'static str = "Running";
    const ROW: &'static Row<Record> = &APP;
    const VERSIONS: &'static Table<u32, StoredVersion> = &VERSIONS;

    fn read(rows: &impl Read) -> Result<Record> {
        rows.get(&APP)?.ok_or_else(|| NOT_FOUND.because(format!("{} does not exist", rows.key())))
    }

    fn fields(&mut self) -> Fields<'_> {
        let Record { shown: App { version, status, error, updated, .. }, newest, revision, request_id, .. } = self;
        Fields { version, newest, status, error, updated, revision, request_id }
    }

    fn is_usable(version: &StoredVersion) -> bool {
        version.is_usable
    }

    fn in_progress(&self) -> Option<String> {
        self.deployment.is_some().then(|| format!("{} status: {}", self.shown.name, self.shown.status))
    }

    fn show(&mut self, tx: &Tx, version: &StoredVersion) -> Result<()> {
        let (shown, Origin { repo, branch, path, .. }) = (&mut self.shown, version.origin.clone());
        let settings = version.open_settings(tx)?;
        (shown.release, shown.limit) = (settings.release, settings.limit);
        (shown.repo, shown.branch, shown.path, shown.scopes) = (repo, branch, path, settings.scopes);
        Ok(())
    }

    fn delete_content(tx: &mut Tx, version: &StoredVersion, kept: &[(i32, StoredVersion)]) {
        if version.key != UPLOADS && kept.iter().all(|(_, other)| other.key != version.key) {
            delete_built(tx, version.key);
        }
    }
}

impl StoredVersion {
    pub fn open_settings(&self, rows: &impl Read) -> Result<Settings> {
        let settings = deployments::open_settings(rows, &self.settings)?;
        Ok(settings
            .runtime(self.layout.runtime.clone())
            .respond_early(self.layout.respond_early)
            .timeout(self.layout.timeout))
    }
}

/// Deletes the content and the files that the version with the number `key` built.
pub fn delete_built(tx: &mut Tx, key: u32) {
    tx.delete_blobs(&CONTENT, &key, &(key + 1));
    tx.delete_range(&FILES, &(key, String::new()), &(key + 1, String::new()));
}
