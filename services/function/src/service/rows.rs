//! The stored rows of a function.

use crate::api::*;
use guest::deployments::uploads::UPLOADS;
use guest::deployments::{CONTENT, Deployed, Fields, open_settings};
use sdk::blob::Blob;
use sdk::prelude::*;

pub static FUNCTION: Row<Record> = Row::new("function");
pub static VERSIONS: Table<u32, StoredVersion> = Table::new("versions");

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The description of the function that `List` returns.
    pub shown: Func,
    pub revision: String,
    pub request_id: String,
    /// The number of the last version that was stored.
    pub newest: i32,
    /// The triggers of the newest version, while that version is being compiled.
    pub pending: Option<Triggers>,
    /// The position in the topic at which it joins its group, or has joined it.
    pub position: u64,
    /// Formats before 7 counted the failures of the next event here.
    pub reserved: u32,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredVersion {
    /// The code, which remains stored in [`UPLOADS`]. Versions that differ only in their settings share it.
    pub code: Blob,
    /// The settings. They are encrypted, because the environment variables may hold secrets.
    pub settings: Bytes,
    pub origin: Origin,
    pub created: Time,
    /// Whether the code compiled.
    pub is_usable: bool,
}

impl Deployed for Record {
    type Version = StoredVersion;
    const NOUN: &'static str = "function";
    const ACTIVE: &'static str = "Deployed";
    const ROW: &'static Row<Record> = &FUNCTION;
    const VERSIONS: &'static Table<u32, StoredVersion> = &VERSIONS;

    fn read(rows: &impl Read) -> Result<Record> {
        rows.need(&FUNCTION, NOT_FOUND, "function does not exist")
    }

    fn fields(&mut self) -> Fields<'_> {
        let Record { shown: Func { version, status, error, updated, .. }, newest, revision, request_id, .. } = self;
        Fields { version, newest, status, error, updated, revision, request_id }
    }

    fn is_usable(version: &StoredVersion) -> bool {
        version.is_usable
    }

    fn in_progress(&self) -> Option<String> {
        self.pending.is_some().then(|| format!("the function's status is {}", self.shown.status))
    }

    fn show(&mut self, tx: &Tx, version: &StoredVersion) -> Result<()> {
        let (shown, settings) = (&mut self.shown, open_settings(tx, &version.settings)?);
        let (limits, Origin { repo, branch, subfolder, region }) = (settings.limits(), version.origin.clone());
        (shown.timeout, shown.memory) = (limits.wall.as_secs() as i32, (limits.memory_bytes >> 20) as i32);
        (shown.end_users, shown.respond_early) = (settings.end_users, settings.respond_early);
        (shown.runtime, shown.entrypoint, shown.scopes) = (settings.runtime, settings.entrypoint, settings.scopes);
        (shown.release, shown.limit) = (settings.release, settings.limit);
        (shown.repo, shown.branch, shown.subfolder, shown.region) = (repo, branch, subfolder, region);
        Ok(())
    }

    fn delete_content(tx: &mut Tx, version: &StoredVersion, kept: &[(i32, StoredVersion)]) {
        if kept.iter().all(|(_, other)| other.code != version.code) {
            tx.delete_blob(&CONTENT, &UPLOADS, &version.code);
        }
    }
}
