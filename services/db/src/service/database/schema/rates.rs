//! The `limits` of a table, which say how many records end users may create in a period, and how often they may
//! search near a text and upload a file.
//!
//! The transaction itself counts its records. One that fails therefore counts nothing, and neither does a retry.

use super::syntax::bad;
use super::{Schema, TableSchema};
use crate::api::inner::Reader;
use guest::rates::{self as limits, Client, Usage};
use sdk::prelude::*;
use serde_json::Value;
use std::collections::BTreeMap;

#[derive(Default, Deserialize)]
#[serde(
    default,
    deny_unknown_fields,
    expecting = "`limits` as an object with the keys `create`, `search` and `upload`"
)]
pub struct WrittenLimits {
    pub create: Value,
    pub search: Value,
    pub upload: Value,
}

/// Each search near a text costs the account money, so a table always has limits on them.
pub const SEARCH_DEFAULT: &[&str] = &["20/m per user", "300/d per user"];
/// An upload takes space before a rule has seen its record, so a table always has a limit on them.
pub const UPLOAD_DEFAULT: &[&str] = &["1000/d per user"];

pub fn parse_or(place: &str, written: Value, default: &[&str]) -> Result<Vec<String>> {
    let limits = parse(place, written)?;
    Ok(if limits.is_empty() { default.iter().map(|limit| limit.to_string()).collect() } else { limits })
}

/// Reads one limit, or a list of them.
pub fn parse(place: &str, written: Value) -> Result<Vec<String>> {
    let texts = match written {
        Value::Null => vec![],
        Value::String(text) => vec![text],
        list => serde_json::from_value(list).map_err(|_| bad(place, "must be a text or a list of texts"))?,
    };
    limits::check(&texts).map_err(|why| bad(place, why))?;
    Ok(texts)
}

/// Counts the records that an end user has created in each table.
pub fn count_created(tx: &mut Tx, schema: &Schema, user: &Reader, created: &BTreeMap<&str, u32>) -> Result<()> {
    for (&table, &records) in created {
        let usage = usage(format!("create {table}"), &schema.tables[table].create_limits, user).amount(records);
        limits::spend(tx, &usage).map_err(|error| about(format!("new records in {table}"), error))?;
    }
    Ok(())
}

pub fn count_upload(tx: &mut Tx, table: &TableSchema, user: &Reader) -> Result<()> {
    let usage = usage(format!("upload {}", table.name), &table.upload_limits, user);
    limits::spend(tx, &usage).map_err(|error| about(format!("uploads to {}", table.name), error))
}

fn usage(subject: String, limits: &[String], user: &Reader) -> Usage {
    Usage::one(subject, limits, Some(Client::default().user(user.user.clone()).ip(user.ip.clone())))
}

fn about(what: String, error: Error) -> Error {
    Error { detail: format!("{what}: {}", error.detail), ..error }
}
