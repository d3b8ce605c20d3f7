//! The database into which a file is imported.

use crate::file::Record;
use client::Client;
use node_command::failure::Failure;
use serde_json::{Value, json};

pub struct Target {
    pub name: String,
    /// The reply of `DescribeDatabase`, or null if the database does not exist.
    described: Value,
}

impl Target {
    pub async fn fetch(client: &Client, name: &str) -> Result<Target, Failure> {
        let call = async |endpoint: &str| match client.call_json("db", endpoint, &json!({ "database": name })).await {
            Err(client::Error::Answered(error)) if &*error.reason == "no_database" => Ok(Value::Null),
            reply => reply,
        };
        // An import of nothing shows whether the token allows imports.
        call("Import").await?;
        Ok(Target { name: name.into(), described: call("DescribeDatabase").await? })
    }

    pub fn tables(&self) -> Record {
        self.described["tables"].as_object().cloned().unwrap_or_default()
    }

    pub fn has_records(&self, table: &str) -> bool {
        let mut states = self.described["states"].as_array().into_iter().flatten();
        states.any(|state| state["name"] == table && state["count"] != 0 && state["count"] != "0")
    }

    /// Returns the request of `SetSchema` that changes only the tables.
    pub fn schema(&self, tables: &Record) -> Value {
        let mut request = json!({ "database": self.name, "tables": tables });
        if let Some(lookups) = self.described.get("lookups") {
            request["lookups"] = lookups.clone();
        }
        request
    }

    pub async fn set_tables(&self, client: &Client, tables: &Record) -> Result<(), Failure> {
        if *tables != self.tables() {
            client.call_json("db", "SetSchema", &self.schema(tables)).await?;
        }
        Ok(())
    }
}
