//! Adds a table's own vectors to exported records. `Read` returns them only to a caller who names their field.

use client::Client;
use node_command::failure::Failure;
use serde_json::{Value, json};

/// The ids of one request stay within the limit on its parameters.
const IDS_AT_ONCE: usize = 200;

pub async fn add(client: &Client, table: &str, field: &str, records: &mut [Value]) -> Result<(), Failure> {
    for some in records.chunks_mut(IDS_AT_ONCE) {
        let ids: Value = some.iter().map(|record| record["id"].clone()).collect();
        let mut request = json!({
            "table": table,
            "query": "id in $ids",
            "params": { "ids": ids },
            "fields": [format!("`{field}`")],
            "limit": IDS_AT_ONCE,
            "cursor": "",
        });
        loop {
            let page = client.call_json("db", "Read", &request).await?;
            for found in page["records"].as_array().into_iter().flatten().filter(|found| !found[field].is_null()) {
                if let Some(record) = some.iter_mut().find(|record| record["id"] == found["id"]) {
                    record[field] = found[field].clone();
                }
            }
            if page["cursor"].as_str().is_none_or(str::is_empty) {
                break;
            }
            request["cursor"] = page["cursor"].clone();
        }
    }
    Ok(())
}
