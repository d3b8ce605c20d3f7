//! What the project's databases have recorded about migrations. Unlike a note, such a record goes back with a restore
//! of its database, and stays if secrets are deleted.

use super::Progress;
use crate::failure::Failure;
use crate::project::api::{Api, items};
use crate::project::kinds::databases::normal;
use crate::project::kinds::declared;
use crate::project::plan::{Action, Plan};
use crate::project::{Object, Result};
use jiff::Timestamp;
use serde_json::{Value, json};

pub struct Database {
    pub name: String,
    /// The reply of `db.DescribeDatabase`, or null if the database does not exist yet.
    described: Value,
    /// The definitions of its tables in the project.
    wanted: Object,
}

impl Database {
    pub fn all(plan: &Plan) -> Vec<Database> {
        let kept = plan.steps.iter().filter(|step| !matches!(step.action, Action::Remove | Action::Forget));
        let entries = kept.map(|step| &step.entry).filter(|entry| entry.kind.id == "database");
        entries
            .map(|entry| Database {
                name: entry.name[0].clone(),
                described: entry.live.as_ref().map(|live| live.reply.clone()).unwrap_or_default(),
                wanted: entry.canonical.get("tables").and_then(Value::as_object).cloned().unwrap_or_default(),
            })
            .collect()
    }

    pub fn read(api: &Api, name: &str) -> Result<Database> {
        let described = api.find("db.DescribeDatabase", json!({ "database": name }))?.unwrap_or_default();
        Ok(Database { name: name.into(), described, wanted: Object::new() })
    }

    pub fn has_recorded(&self, note: &Progress) -> bool {
        items(&self.described["migrations"]).any(|name| *name == note.full_name())
    }

    pub fn is_restored(&self) -> bool {
        items(&self.described["restores"]).next().is_some()
    }

    /// Returns the time of the restore that has undone what happened at `time`, if there is one.
    pub fn undone_at(&self, time: Timestamp) -> Option<Timestamp> {
        let undone = |restore: &Value| Some(timestamp(&restore["point"])?..timestamp(&restore["time"])?);
        let mut ranges = items(&self.described["restores"]).filter_map(undone);
        ranges.find(|range| range.contains(&time)).map(|range| range.end)
    }

    /// Returns the time of the earliest restore since which only conversions have written to a table.
    pub fn unwritten_since(&self, table: &str) -> Option<Timestamp> {
        let state = items(&self.described["states"]).find(|state| state["name"] == name_of(table))?;
        timestamp(&state["unwritten_since"])
    }

    fn wanted(&self, table: &str) -> &Value {
        self.wanted.iter().find(|(name, _)| normal(name) == name_of(table)).map_or(&Value::Null, |(_, wanted)| wanted)
    }

    /// Returns the fields of a table that the project backfills.
    pub fn backfills(&self, table: &str) -> Vec<String> {
        self.wanted(table)["backfill"].as_object().into_iter().flat_map(|all| all.keys().cloned()).collect()
    }

    /// Returns the backfilled fields that a conversion is not known to have seen when it first ran.
    pub fn later_backfills(&self, note: &Progress) -> Vec<String> {
        let was_filled = |name: &str| note.backfills.iter().flatten().any(|field| field == name);
        let mut fields = self.backfills(&note.table);
        fields.retain(|field| !declared::names(self.wanted(&note.table), field).into_iter().any(was_filled));
        fields
    }

    /// Returns whether a conversion can run in its original order with the backfills of its table.
    pub fn can_order_backfills(&self, note: &Progress) -> bool {
        let applied = &self.described["tables"][name_of(&note.table)]["backfill"];
        let is_applied = |field: &str| {
            declared::names(self.wanted(&note.table), field).into_iter().any(|name| applied.get(name).is_some())
        };
        self.later_backfills(note).iter().all(|field| note.backfills.is_some() && !is_applied(field))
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

/// Returns the name of a table within its database.
fn name_of(table: &str) -> &str {
    table.split_once('/').unwrap_or_default().1
}

fn timestamp(value: &Value) -> Option<Timestamp> {
    value.as_str()?.parse().ok()
}
