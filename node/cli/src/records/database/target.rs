//! The database into which a file is imported.

use crate::failure::Failure;
use crate::records::edition_of;
use crate::records::file::Record;
use client::Client;
use serde_json::{Value, json};
use wire::Edition;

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
        // An import of nothing shows whether the cluster's format and the token allow imports.
        call("Import").await?;
        Ok(Target { name: name.into(), described: call("DescribeDatabase").await? })
    }

    pub fn edition(&self) -> Result<Option<Edition>, Failure> {
        self.described.is_object().then(|| edition_of(&self.described)).transpose()
    }

    pub fn tables(&self) -> Record {
        self.described["tables"].as_object().cloned().unwrap_or_default()
    }

    pub fn has_records(&self, table: &str) -> bool {
        let mut states = self.described["states"].as_array().into_iter().flatten();
        states.any(|state| state["name"] == table && state["count"] != 0 && state["count"] != "0")
    }

    /// Returns the request of `SetSchema` that changes only the tables. `settings` are those of a new database.
    pub fn schema(&self, settings: &Value, tables: &Record) -> Value {
        let settings = if self.described.is_null() { settings } else { &self.described };
        let mut request = json!({ "database": self.name, "tables": tables });
        for key in ["lookups", "strict", "edition"].into_iter().filter(|key| !settings[key].is_null()) {
            request[key] = settings[key].clone();
        }
        request
    }

    pub async fn set_tables(&self, client: &Client, settings: &Value, tables: &Record) -> Result<(), Failure> {
        if *tables != self.tables() {
            client.call_json("db", "SetSchema", &self.schema(settings, tables)).await?;
        }
        Ok(())
    }
}
