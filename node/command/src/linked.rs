//! This module holds the services of the binary that runs the command line.
//!
//! They are process-wide, because clap calls value parsers and completers as plain functions without a context.

use guest::engine::SharedEngine;
use sdk::Service;
use service_support_common::workbook::{File, WorkbookReader};
use service_support_data::{DataSet, Visit};
use service_support_sql::{SqlEngine, file};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The mail provider that the flags of `commons start` choose. It has no `Debug`, because it may hold an API key.
pub enum Mail {
    /// Calls that would send a mail are refused.
    None,
    /// Mails are only stored, and `user.Outbox` lists them.
    Outbox,
    /// Mails are posted to SendGrid's API at `url`, with `from` as their sender.
    SendGrid { url: String, key: String, from: String },
}

/// Visits the wanted members of a zip archive.
pub type Unzip = fn(&mut dyn File, &dyn Fn(&str) -> bool, Visit) -> Result<(), String>;

/// How to build the binary's services. The fields are functions, so that the services are built only on demand: most
/// commands need none.
#[derive(Clone, Copy)]
pub struct Linked {
    /// Returns all services.
    pub services: fn() -> Vec<Service>,
    /// Returns all services, with the mail provider that `commons start` was given.
    pub services_with_mail: fn(Mail) -> Vec<Service>,
    /// Returns the engine that runs functions, given the directory for its compiled code.
    pub engine: Option<fn(PathBuf) -> SharedEngine>,
    /// Returns the engine that answers `db.Sql`.
    pub sql_engine: Option<fn() -> SqlEngine>,
    /// Opens a SQLite file for an import.
    pub open_sqlite: Option<file::Open>,
    pub workbook_reader: Option<WorkbookReader>,
    pub unzip: Option<Unzip>,
    /// Returns the data sets that the services can use.
    pub data_sets: fn() -> Vec<&'static DataSet>,
    /// Migrates the state that a push has saved for a rollback before format 8.
    pub upgrade_saved_release: Option<fn(&mut serde_json::Value)>,
    /// The commit that the binary was built from, if it is known. It ends in `-dirty` if the sources differed from it.
    pub commit: Option<&'static str>,
}

static LINKED: OnceLock<Linked> = OnceLock::new();

/// Sets the services of this process. Only the first call has an effect.
pub fn register(linked: Linked) {
    let _ = LINKED.set(linked);
}

/// Returns all services. They are built on first use, which is most of the work of a short command.
pub fn services() -> &'static [Service] {
    static SERVICES: OnceLock<Vec<Service>> = OnceLock::new();
    SERVICES.get_or_init(linked().services)
}

pub fn services_with_mail(mail: Mail) -> Vec<Service> {
    (linked().services_with_mail)(mail)
}

/// Returns the engine of a node with this data directory. `COMMONS_WASM_CACHE` names another directory for its compiled
/// code, which the nodes of one machine can share.
pub fn engine(data: &Path) -> Option<SharedEngine> {
    let cache = crate::env::env("COMMONS_WASM_CACHE").map_or_else(|| data.join("wasm-cache"), PathBuf::from);
    linked().engine.map(|engine| engine(cache))
}

pub fn sql_engine() -> Option<SqlEngine> {
    linked().sql_engine.map(|engine| engine())
}

pub fn open_sqlite() -> Option<file::Open> {
    linked().open_sqlite
}

pub fn workbook_reader() -> Option<WorkbookReader> {
    linked().workbook_reader
}

pub fn unzip() -> Option<Unzip> {
    linked().unzip
}

pub fn data_sets() -> Vec<&'static DataSet> {
    (linked().data_sets)()
}

pub fn saved_release_upgrade() -> Option<fn(&mut serde_json::Value)> {
    linked().upgrade_saved_release
}

fn linked() -> &'static Linked {
    LINKED.get().expect("`main` registers the services first")
}
