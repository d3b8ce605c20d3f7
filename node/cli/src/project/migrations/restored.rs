//! Finds the conversions that a restore has undone. Their notes are outside the database, and still say that they are done.

use super::{FOLDER, Progress};
use crate::project::api::Api;
use crate::project::{Result, notes};
use std::collections::BTreeMap;

/// Warns of a finished conversion that is running again, because its database was restored to that moment.
pub fn half_converted(api: &Api, note: &Progress) -> Option<String> {
    if !note.is_done || note.table.is_empty() {
        return None;
    }
    // A push without pending conversions does not need the scope for this call.
    let page = api.call("db.ReadConversion", note.address()).ok()?;
    let (name, table, advice) = (&note.name, &note.table, advice(note));
    let effect = if note.is_in_place { " and takes no writes" } else { "" };
    (page["status"]["state"] == "running").then(|| {
        format!("{table} was restored to a moment during the migration {name}, so it may be half converted{effect}. {advice}")
    })
}

/// Describes a finished conversion that a table has not been through.
pub fn lost(api: &Api, table: &str) -> Result<Option<String>> {
    let (notes, mut lost, mut finished) = (notes::load::<Progress>(api, FOLDER)?, BTreeMap::new(), vec![]);
    for (note, _) in notes.iter().filter(|(note, _)| note.is_done && note.table == table) {
        match api.find("db.ReadConversion", note.address())? {
            Some(page) if page["status"]["state"] != "finished" => _ = lost.insert(&note.name, note),
            _ => finished.push(&note.name),
        }
    }
    // A renamed project has a note under each name, and the table knows only one of them.
    let lost = lost.into_values().find(|note| !finished.contains(&&note.name));
    Ok(lost
        .map(|note| format!("the table was restored or replaced after the migration {}. {}", note.name, advice(note))))
}

fn advice(note: &Progress) -> String {
    format!("If its records still need that migration, delete the secret {}, and push with --rerun", note.key())
}
