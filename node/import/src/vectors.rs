//! Adds a table's own vectors to exported records. `Read` returns them only to a caller who names their field.

use super::definitions::normalized;
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use node_push::document::Document;
use node_push::model::database::Table;
use serde_json::{Value, json};

/// The ids of one request stay within the limit on its parameters.
const IDS_AT_ONCE: usize = 200;

/// Returns the field in which a table is given its vectors, if it has one.
pub async fn field(client: &Client, table: &str) -> Result<Option<String>, Failure> {
    let Some((database, name)) = table.split_once('/') else { return Ok(None) };
    match client.call_json("db", "DescribeDatabase", &json!({ "database": database })).await {
        Ok(described) => {
            Ok(Table::parse(described["tables"][normalized(name)].clone()).vector_field().map(String::from))
        }
        Err(error) if error.answer().is_some_and(|answer| answer.code == 403) => {
            output::remark("warning: if the table has vectors, exporting them needs the scope db:DescribeDatabase");
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}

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
