//! Looks up the records that a table already has.

use super::batches::BATCH_ROWS_MAX;
use client::Client;
use node_command::failure::Failure;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// No record has a longer id.
pub const ID_BYTES_MAX: usize = 256;

pub struct Stored {
    pub record: Value,
    pub version: Value,
}

/// Returns the records that have these ids, with the given `fields` or else with all.
pub async fn find(
    client: &Client,
    table: &str,
    ids: BTreeSet<&str>,
    fields: &[&str],
) -> Result<BTreeMap<String, Stored>, Failure> {
    let ids: Vec<&str> = ids.into_iter().filter(|id| id.len() <= ID_BYTES_MAX).collect();
    let mut found = BTreeMap::new();
    for ids in ids.chunks(BATCH_ROWS_MAX) {
        let (params, limit) = (json!({ "ids": ids }), ids.len());
        let mut read =
            json!({ "table": table, "query": "id in $ids", "params": params, "fields": fields, "limit": limit });
        loop {
            let page = client.call_json("db", "Read", &read).await?;
            for (at, record) in page["records"].as_array().into_iter().flatten().enumerate() {
                let id = record["_id"].as_str().or(record["id"].as_str()).unwrap_or_default();
                found.insert(id.into(), Stored { record: record.clone(), version: page["versions"][at].clone() });
            }
            match page["cursor"].as_str() {
                None | Some("") => break,
                Some(cursor) => read["cursor"] = cursor.into(),
            }
        }
    }
    Ok(found)
}
