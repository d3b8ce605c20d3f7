//! The signed links to the files of a record that the caller may read.

use super::{FILES, HOLDERS, Holder, folder, id_of, object};
use crate::api::record_files::DOWNLOAD;
use crate::service::database::integrity::fields::Data;
use crate::service::database::integrity::history_rows::RecordKey;
use sdk::prelude::*;
use serde_json::Value;
use std::time::Duration;

/// All links that are made within one such period are equal, so that a browser can cache a file. Each is valid until
/// the end of the next period.
pub const PERIOD: Duration = Duration::from_mins(30);

pub fn expiry(now: Time) -> Time {
    let period_ns = PERIOD.as_nanos() as i64;
    Time((now.0 / period_ns + 2) * period_ns)
}

/// Returns the name of the object of a file, if the record holds it.
pub fn held_object(rows: &impl Read, record: &RecordKey, id: &str) -> Result<Option<String>> {
    let (own, id) = (rows.read_section(""), id.to_string());
    if own.get_at(&HOLDERS, &(id.clone(), record.clone()))? != Some(Holder::Record) {
        return Ok(None);
    }
    let folder = folder(rows)?;
    Ok(own.get_at(&FILES, &id)?.map(|file| object(&folder, &id, &file.name)))
}

/// Adds a `url` to each file in these fields of a record. The caller must have applied the read rule.
pub fn add(rows: &impl Read, record: &RecordKey, fields: &[String], data: &mut Data) -> Result<()> {
    let (links, until) = (rows.links(), expiry(rows.now()));
    for (_, value) in data.iter_mut().filter(|(name, _)| fields.contains(name)) {
        let files = match value {
            Value::Array(list) => list.as_mut_slice(),
            single => std::slice::from_mut(single),
        };
        for file in files {
            if let Some(object) = id_of(file).map(|id| held_object(rows, record, id)).transpose()?.flatten() {
                file["url"] = links.signed(&DOWNLOAD, &object[1..], until).into();
            }
        }
    }
    Ok(())
}
