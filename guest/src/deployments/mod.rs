//! Versioned deployments: how a service stores a guest's versions, switches between them and deletes old ones.
//!
//! A guest is an entity with one *record* and a table of numbered *versions*. A handler checks the caller against the
//! record's *revision*, and a command then makes the change unless the revision has changed. A deployment starts with
//! [`Deployed::add_version`], and ends with [`Deployed::activate`] or [`Deployed::fail`]. The old version stays in use
//! meanwhile.
//!
//! Each service has its own types for the record, the versions and the requests, because their layouts are stored. It
//! implements [`Deployed`] for its record, and declares the tables of this module.

mod changes;
mod requests;
pub mod uploads;

pub use changes::{checked_region, is_retry, or};

use crate::directory::{Entry, normal};
use crate::logs::{self, Log, LogLine};
use crate::reasons::{BAD_LOGS_TYPE, BUSY, NOT_FOUND};
use crate::settings::Settings;
use sdk::blob::Blobs;
use sdk::{Bytes, Read, Result, Row, Stored, Table, Time, Tx};
use wire::endpoint::{decode, encode};

/// The content of the guest's versions, and of uploads that are not deployed yet.
pub static CONTENT: Blobs<u32> = Blobs::new("pieces", "uploads");
/// What the guest has printed.
pub static LOG: Log = Table::new("log");
/// The log of the deployments.
pub static BUILD_LOG: Log = Table::new("build_log");
/// The row that maps a public id to its guest. Each id is an entity that all accounts share.
pub static ID: Row<Entry> = Row::new("id").expiring();

/// How many versions are kept.
pub const VERSIONS_KEPT: usize = 5;
const SETTINGS_LABEL: &str = "settings";

/// The fields that every guest's record has, whichever service defines the record.
pub struct Fields<'a> {
    /// The version in use, or 0 if there is none.
    pub version: &'a mut i32,
    /// The last version that was stored.
    pub newest: &'a mut i32,
    pub status: &'a mut String,
    /// Why the last deployment failed, if it did.
    pub error: &'a mut String,
    pub updated: &'a mut Time,
    pub revision: &'a mut String,
    /// The request id of the last change.
    pub request_id: &'a mut String,
}

impl Fields<'_> {
    /// Returns the version in use or, if there is none, the newest.
    pub fn base_version(&self) -> i32 {
        if *self.version > 0 { *self.version } else { *self.newest }
    }
}

/// The record of a guest. The provided methods change it only in memory, and the caller must then write it.
pub trait Deployed: Stored {
    /// A stored version.
    type Version: Stored;
    /// The word that error messages use for the guest, such as `app`.
    const NOUN: &'static str;
    /// The status after a deployment has succeeded.
    const ACTIVE: &'static str;
    const ROW: &'static Row<Self>;
    const VERSIONS: &'static Table<u32, Self::Version>;

    /// Reads the record, or fails with [`NOT_FOUND`].
    fn read(rows: &impl Read) -> Result<Self>;
    fn fields(&mut self) -> Fields<'_>;
    /// Returns the detail of the error [`BUSY`] while a deployment is in progress.
    fn in_progress(&self) -> Option<String>;
    /// Copies the fields of `version` that appear in listings into the record.
    fn show(&mut self, tx: &Tx, version: &Self::Version) -> Result<()>;
    /// Returns whether the version's deployment succeeded.
    fn is_usable(version: &Self::Version) -> bool;
    /// Deletes the content of a version, unless one of the `kept` versions shares it.
    fn delete_content(tx: &mut Tx, version: &Self::Version, kept: &[(i32, Self::Version)]);

    fn read_version(rows: &impl Read, number: i32) -> Result<Self::Version> {
        let found = rows.get_at(Self::VERSIONS, &number.unsigned_abs())?;
        found.ok_or_else(|| NOT_FOUND.because(format!("version {number} does not exist")))
    }

    /// Reads the record with one of its versions. The number 0 means the [base version](Fields::base_version).
    fn load(rows: &impl Read, number: i32) -> Result<(Self, Self::Version)> {
        let mut record = Self::read(rows)?;
        let version = Self::read_version(rows, if number > 0 { number } else { record.fields().base_version() })?;
        Ok((record, version))
    }

    /// Returns all versions with their numbers, newest first.
    fn versions(rows: &impl Read) -> Result<Vec<(i32, Self::Version)>> {
        let found = rows.scan(Self::VERSIONS).backwards().take(usize::MAX)?;
        Ok(found.into_iter().map(|(number, version)| (number as i32, version)).collect())
    }

    /// Returns the version that a rollback goes to by default. `usable` is in descending order.
    fn previous(mut usable: impl Iterator<Item = i32>, current: i32) -> Result<i32> {
        let previous = usable.find(|&number| number < current);
        previous.ok_or_else(|| NOT_FOUND.because(format!("the {} has no earlier version", Self::NOUN)))
    }

    /// Reads the record in order to change it. Fails if its revision is no longer the one that the caller was
    /// authorised against.
    fn unchanged(tx: &Tx, revision: &str) -> Result<Self> {
        let mut record = Self::read(tx)?;
        if let Some(detail) = record.in_progress() {
            return Err(BUSY.because(detail));
        }
        if record.fields().revision != revision {
            return Err(BUSY.because(format!("the {} was changed by a concurrent request", Self::NOUN)));
        }
        Ok(record)
    }

    /// Stores the next version, writes `note` to the build log and returns the version's number.
    fn add_version(&mut self, tx: &mut Tx, version: &Self::Version, request_id: String, note: &str) -> Result<i32> {
        let fields = self.fields();
        let (number, is_first) = (*fields.newest + 1, *fields.version == 0);
        *fields.status = if is_first { "Deploying" } else { "Updating" }.into();
        (*fields.newest, *fields.request_id) = (number, request_id);
        if is_first {
            // If this version fails, the next update starts from the fields that are copied into the record here.
            self.show(tx, version)?;
        }
        tx.put_at(Self::VERSIONS, &number.unsigned_abs(), version)?;
        log(tx, "info", number, note).map(|()| number)
    }

    /// Makes a version the one in use.
    fn activate(&mut self, tx: &mut Tx, number: i32, version: &Self::Version) -> Result<()> {
        self.show(tx, version)?;
        let fields = self.fields();
        (*fields.version, *fields.status, *fields.error) = (number, Self::ACTIVE.into(), String::new());
        log(tx, "info", number, "in use")
    }

    /// Records that the deployment of the newest version has failed.
    fn fail(&mut self, tx: &mut Tx, why: String) -> Result<()> {
        let fields = self.fields();
        log(tx, "error", *fields.newest, &why)?;
        (*fields.status, *fields.error) = ("DeploymentError".into(), why);
        Ok(())
    }

    /// Deletes failed versions and all but the newest [`VERSIONS_KEPT`] usable ones. It always keeps the
    /// [base version](Fields::base_version).
    fn prune(&mut self, tx: &mut Tx) -> Result<()> {
        let (base, mut usable) = (self.fields().base_version(), 0);
        let (kept, dropped): (Vec<_>, Vec<_>) = Self::versions(tx)?.into_iter().partition(|(number, version)| {
            usable += usize::from(Self::is_usable(version));
            *number == base || Self::is_usable(version) && usable <= VERSIONS_KEPT
        });
        for (number, version) in dropped {
            tx.delete_at(Self::VERSIONS, &number.unsigned_abs())?;
            Self::delete_content(tx, &version, &kept);
        }
        Ok(())
    }

    /// Writes the record as a new revision.
    fn write_changed(&mut self, tx: &mut Tx) -> Result<()> {
        let fields = self.fields();
        (*fields.revision, *fields.updated) = (tx.new_id(), tx.now());
        tx.put(Self::ROW, self)
    }

    /// Returns the text of the log that `logs_type` selects.
    fn read_log(rows: &impl Read, logs_type: &str) -> Result<String> {
        let log = match normal(logs_type).as_str() {
            "" | "runtime" => &LOG,
            "build" => &BUILD_LOG,
            _ => return Err(BAD_LOGS_TYPE.because("Invalid logs_type specified: use runtime or build")),
        };
        Self::read(rows)?;
        logs::text(rows, log)
    }

    /// Stores what the guest has printed, unless it was deleted while it ran.
    fn append_log(tx: &mut Tx, lines: Vec<LogLine>) -> Result<()> {
        tx.get(Self::ROW)?.map_or(Ok(()), |_| logs::append(tx, &LOG, lines))
    }
}

/// Encrypts the settings of a version, whose environment may hold secrets.
pub fn seal_settings(tx: &mut Tx, settings: &Settings) -> Result<Bytes> {
    Ok(tx.seal(SETTINGS_LABEL, &encode(settings)?))
}

/// Decrypts the result of [`seal_settings`].
pub fn open_settings(rows: &impl Read, sealed: &Bytes) -> Result<Settings> {
    decode(&rows.open(SETTINGS_LABEL, sealed)?)
}

fn log(tx: &mut Tx, level: &str, number: i32, text: &str) -> Result<()> {
    logs::append(tx, &BUILD_LOG, logs::lines(vec![(level.into(), format!("version {number}: {text}"))]))
}
