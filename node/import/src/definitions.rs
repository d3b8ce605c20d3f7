//! What a table's database says about it.

use client::Client;
use node_command::failure::Failure;
use serde_json::{Value, json};

/// A standalone table has the default.
#[derive(Default)]
pub struct Definitions {
    /// The definitions of all tables, by their normalised names.
    pub tables: Value,
    /// The table's own definition. Its `renamed` also has the names that are no longer declared.
    pub own: Value,
}

pub async fn definitions(client: &Client, table: &str) -> Result<Definitions, Failure> {
    let Some((database, name)) = table.split_once('/') else { return Ok(Definitions::default()) };
    let described = client.call_json("db", "DescribeDatabase", &json!({ "database": database })).await?;
    let tables = described["tables"].as_object().cloned().unwrap_or_default();
    let names = tables.keys().cloned().collect::<Vec<_>>().join(", ");
    let tables: Value = tables.into_iter().map(|(name, definition)| (normalized(&name), definition)).collect();
    match tables.get(normalized(name)).cloned() {
        Some(mut own) => {
            for (old, current) in described["retired"][normalized(name)].as_object().into_iter().flatten() {
                own["renamed"][old] = current.clone();
            }
            Ok(Definitions { tables, own })
        }
        None => Err(Failure::Usage(format!("database {database} has no table {name}; its tables are: {names}"))),
    }
}

/// Returns a name in the form in which `db` compares names.
pub fn normalized(name: &str) -> String {
    name.to_ascii_lowercase().replace('-', "_")
}
