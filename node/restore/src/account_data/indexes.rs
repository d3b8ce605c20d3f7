//! An export leaves out the index entries and postings of `db`, which are most of its rows, and an import has `db`
//! rebuild them from the records before the account serves.

use super::Lock;
use super::calls::concurrently;
use super::folder::{self, Manifest, at};
use actors::system::account_data::Portable;
use client::Client;
use node_command::failure::Failure;
use node_command::spinner::Spinner;
use serde_json::json;
use std::path::Path;
use wire::Formats;

const SERVICE: &str = "db";
/// The tables that `db.RebuildIndexes` writes.
const DERIVED: [&str; 2] = ["entries", "indexed_words"];
/// The table that has one row for each table of a database, and for each part of a standalone table.
const PARTS: &str = "part";

/// Returns the tables of a service that an export leaves out. This program knows them only in its own format.
pub async fn derived_tables(client: &Client, service: &str) -> Result<Vec<String>, Failure> {
    let is_rebuilt = service == SERVICE && super::active_format(client).await? == Formats::KNOWN.newest;
    Ok(if is_rebuilt { DERIVED.map(String::from).into() } else { vec![] })
}

/// Rebuilds the indexes that the export in `dir` lacks. All of its rows must have been imported.
pub async fn rebuild(lock: &Lock, dir: &Path, manifest: &Manifest) -> Result<(), Failure> {
    for of in manifest.services.iter().filter(|of| of.lacks_indexes) {
        let _spinner = Spinner::start("building the indexes");
        let (lock, dir) = (lock.inside(&of.installation), folder::of_service(dir, &of.installation, &of.service)?);
        let rows = folder::read(&dir, of, |table| table == PARTS).map_err(at(&dir))?;
        let parts: Vec<String> = rows.map(|row| part_key(&row.map_err(at(&dir))?)).collect::<Result<_, _>>()?;
        concurrently(parts.iter().map(|part| rebuild_part(&lock, part))).await?;
    }
    Ok(())
}

/// Returns the name by which requests address a part. In a database, that ends with the name of the row's
/// [section](sdk::Section).
fn part_key(row: &Portable) -> Result<String, Failure> {
    let section = match &row.key.0[..] {
        [] => Some(""),
        [0, 2, name @ .., 0, 1] => str::from_utf8(name).ok(),
        _ => None,
    };
    let malformed = || Failure::Run(format!("a table in {:?} of {SERVICE} has a malformed key", row.entity));
    Ok(format!("{}{}", row.entity, section.ok_or_else(malformed)?))
}

async fn rebuild_part(lock: &Lock, part: &str) -> Result<(), Failure> {
    let mut after = json!(0);
    while !after.is_null() {
        after = lock.step("db.RebuildIndexes", json!({ "part": part, "after": after })).await?["next"].take();
    }
    Ok(())
}
