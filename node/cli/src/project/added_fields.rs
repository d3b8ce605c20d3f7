//! Remembers when a rename, a backfill or a migration gave a field to the records of a table. Each field has a
//! [note](notes), whose time of change comes from the same clock as the times of events and workflow runs.

use super::api::Api;
use super::{Result, notes};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;

const FOLDER: &str = "fields";

/// The note of one field. Later releases must be able to read it.
#[derive(Serialize, Deserialize)]
pub struct AddedField {
    /// The table, as `DATABASE/TABLE`.
    pub table: String,
    pub field: String,
    /// The other names of a renamed field.
    pub aliases: Vec<String>,
    /// Whether the table's earlier events have got the field too.
    #[serde(default)]
    pub is_in_events: bool,
}

impl AddedField {
    pub fn all(api: &Api) -> Result<Vec<AddedField>> {
        Ok(notes::load(api, FOLDER)?.into_iter().map(|(note, _)| note).collect())
    }

    fn key(&self) -> String {
        notes::key(FOLDER, &json!([self.table, self.field]))
    }

    /// Records that copies of records may lack the field if they were made until now.
    pub fn save(&self, api: &Api) -> Result<()> {
        api.call("secret.Set", json!({ "key": self.key(), "value": json!(self).to_string() })).map(drop)
    }

    /// Returns when the note was last saved.
    pub fn time(&self, api: &Api) -> Result<Timestamp> {
        notes::time(api, &self.key())
    }
}
