//! What the project's databases have recorded about migrations. Unlike a note, such a record goes back with a restore
//! of its database, and stays if secrets are deleted.

use super::Progress;
use crate::failure::Failure;
use crate::project::Result;
use crate::project::api::{Api, items};
use crate::project::plan::{Action, Plan};
use jiff::Timestamp;
use serde_json::{Value, json};

pub struct Database {
    pub name: String,
    /// The reply of `db.DescribeDatabase`, or null if the database does not exist yet.
    described: Value,
}

impl Database {
    pub fn all(plan: &Plan) -> Vec<Database> {
        let kept = plan.steps.iter().filter(|step| !matches!(step.action, Action::Remove | Action::Forget));
        let entries = kept.map(|step| &step.entry).filter(|entry| entry.kind.id == "database");
        entries
            .map(|entry| Database {
                name: entry.name[0].clone(),
                described: entry.live.as_ref().map(|live| live.reply.clone()).unwrap_or_default(),
            })
            .collect()
    }

    pub fn read(api: &Api, name: &str) -> Result<Database> {
        let described = api.find("db.DescribeDatabase", json!({ "database": name }))?.unwrap_or_default();
        Ok(Database { name: name.into(), described })
    }

    pub fn has_recorded(&self, note: &Progress) -> bool {
        items(&self.described["migrations"]).any(|name| *name == note.full_name())
    }

    /// Returns the time that its last restore has undone.
    pub fn undone_time(&self) -> Option<std::ops::Range<Timestamp>> {
        let time = |key: &str| self.described["restored"][key].as_str()?.parse().ok();
        Some(time("point")?..time("time")?)
    }

    /// Returns whether only conversions have written to a table since the restore.
    pub fn is_as_restored(&self, table: &str) -> bool {
        let name = table.split_once('/').unwrap_or_default().1;
        items(&self.described["states"]).any(|state| state["name"] == name && state["as_restored"] == true)
    }

    /// Records a script, if the cluster and the token allow it. A script has never needed this call to succeed.
    pub fn record(&self, api: &Api, note: &Progress) -> Result<()> {
        if self.described["migrations"].is_null() {
            return Ok(());
        }
        match api.call("db.RecordMigration", json!({ "database": self.name, "name": note.full_name() })) {
            Err(Failure::Call(client::Error::Answered(_))) => Ok(()),
            recorded => recorded.map(drop),
        }
    }
}

pub fn database_of(table: &str) -> &str {
    table.split('/').next().unwrap_or_default()
}
