//! The `limits` of a table, which say how many records end users may create in a period, and how often they may
//! search near a text.
//!
//! The transaction itself counts its records. One that fails therefore counts nothing, and neither does a retry.

use super::Schema;
use super::syntax::bad;
use crate::api::inner::Reader;
use guest::rates::{self as limits, Client, Usage};
use sdk::prelude::*;
use serde_json::Value;
use std::collections::BTreeMap;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "`limits` as an object with the keys `create` and `search`")]
pub struct WrittenLimits {
    pub create: Value,
    pub search: Value,
}

/// Each search near a text costs the account money, so a table always has limits on them.
const SEARCH_DEFAULT: [&str; 2] = ["20/m per user", "300/d per user"];

pub fn parse_search(place: &str, written: Value) -> Result<Vec<String>> {
    let limits = parse(place, written)?;
    Ok(if limits.is_empty() { SEARCH_DEFAULT.map(String::from).into() } else { limits })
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
        let client = Client::default().user(user.user.clone()).ip(user.ip.clone());
        let usage = Usage::one(format!("create {table}"), &schema.tables[table].create_limits, Some(client));
        let at_table = |error: Error| Error { detail: format!("new records in {table}: {}", error.detail), ..error };
        limits::spend(tx, &usage.amount(records)).map_err(at_table)?;
    }
    Ok(())
}
