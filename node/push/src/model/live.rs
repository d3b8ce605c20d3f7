//! The current state of an entry in an account.

use super::migration::{Progress, name_of};
use super::notes::{Note, digest};
use super::spec::{Env, Spec, as_number};
use crate::document::{Field, Map, Object, to_json};
use crate::error::Result;
use jiff::Timestamp;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// The runtime of a class of actors that workers run. Such a class deploys itself.
pub const WORKER: &str = "worker";

#[derive(Clone, Debug, Default)]
pub struct Live {
    /// The keys that the service returns, including those that have their default.
    pub spec: Spec,
    pub version: Version,
    /// The keys that are known to be set, although the service does not return their values.
    pub hidden: Vec<&'static str>,
    /// Why the entry must be applied again even if it matches the file.
    pub problem: Option<String>,
    /// Why the entry is not in force as it is declared. If that remains so after the migrations, the push fails.
    pub failures: Vec<String>,
    /// The warnings about the entry's records. A push shows those that remain after the migrations.
    pub warnings: Vec<String>,
    /// Why removing the entry would lose data.
    pub in_use: Option<String>,
    /// The state of a database's records. It is empty for other kinds.
    pub database: DatabaseState,
    /// The state of deployed code. It is empty for other kinds.
    pub deployment: Deployment,
    /// Whether a schedule is paused.
    pub is_paused: bool,
    /// Whether an installation has been removed, so that only its data is left.
    pub is_removed: bool,
}

impl Live {
    pub fn of(spec: impl Into<Spec>) -> Live {
        Live { spec: spec.into(), ..Live::default() }
    }

    /// Hashes the entry without its environment variables, whose values could be guessed from a hash. A change to them
    /// still changes the version, which is hashed.
    pub fn digest(&self) -> String {
        self.digest_of(self.spec.to_object())
    }

    fn digest_of(&self, keys: Object) -> String {
        let value: BTreeMap<_, _> = keys.into_iter().filter(|(key, _)| *key != "env").collect();
        digest(to_json(&(value, &self.version)))
    }

    /// Returns whether the entry is as the push that stored `note` has left it.
    pub fn is_seen_in(&self, note: &Note) -> bool {
        note.seen == self.digest() || self.digests_before_format_8().contains(&note.seen)
    }

    /// Returns the digests that a stored note can have if only the migration to format 8 has changed the entry since. A
    /// translated schema has none, but a push compares a database with the file in any case.
    fn digests_before_format_8(&self) -> Vec<String> {
        let with = |key: &str, value: Value| {
            let mut keys = self.spec.to_object();
            keys.insert(key.into(), value);
            self.digest_of(keys)
        };
        let (code, mut digests) = (self.spec.code(), vec![with("edition", 2027.into())]);
        // Only code of edition 2026 was pushed without a release, and the migration has made its triggers private.
        if code.has_trigger() && *code.private && code.release.is_absent() {
            digests.push(with("private", false.into()));
        }
        digests
    }
}

/// What tells one deployment or installation from another. It is stored for rollbacks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Version {
    #[default]
    None,
    /// When the code was first deployed, and the number of its version.
    Code(String, u64),
    /// The installation's id.
    Installation(String),
}

/// A function, a class of actors, a workflow or an app, as its service describes it.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Deployment {
    pub name: String,
    pub status: DeploymentStatus,
    pub error: String,
    pub created: String,
    pub version: u64,
    pub runtime: String,
    pub source: String,
    pub env_vars: Env,
    pub url: String,
    /// An app's address below the cluster's public URL.
    pub backend: String,
    pub custom_domains: Vec<String>,
    /// The version of the state of a class's actors.
    pub state_version: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
pub enum DeploymentStatus {
    #[serde(alias = "Updating")]
    Deploying,
    #[serde(alias = "Running")]
    Deployed,
    DeploymentError,
    #[default]
    #[serde(other)]
    Other,
}

impl Deployment {
    pub fn is_in_progress(&self) -> bool {
        self.status == DeploymentStatus::Deploying
    }

    /// Returns the value of an app's variable.
    pub fn address(&self) -> &str {
        self.url.trim_end_matches('/')
    }

    /// Returns the cluster's public URL, which is part of an app's address, as a list of nodes.
    pub fn public_nodes(&self) -> Option<Vec<String>> {
        self.backend.rsplit_once("/apps/").map(|(url, _)| vec![url.into()])
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct DatabaseState {
    pub states: Vec<TableState>,
    /// For each table, the old names whose declaration has been removed.
    pub retired: Map<Map<String>>,
    /// The migrations that the database has recorded. Unlike a note, such a record goes back with a restore of its
    /// database, and stays if secrets are deleted.
    pub migrations: Vec<String>,
    pub restores: Vec<Restore>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Restore {
    point: String,
    time: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct TableState {
    pub name: String,
    pub count: Count,
    pub in_schema: bool,
    pub indexes: Vec<IndexState>,
    pub unchecked: Count,
    pub misfit_count: Count,
    pub unwritten_since: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct IndexState {
    /// The index's name.
    pub field: String,
    pub unique: bool,
    pub ready: bool,
    pub failure: String,
}

/// A number in a reply, where it is a string if it has 64 bits.
#[derive(Clone, Copy, Debug, Default)]
pub struct Count(pub u64);

impl<'de> Deserialize<'de> for Count {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Count, D::Error> {
        let number = as_number(&Field::deserialize(from)?);
        number
            .typed()
            .map(|number| Count(number.unsigned_abs()))
            .ok_or_else(|| serde::de::Error::custom("expected a number"))
    }
}

impl DatabaseState {
    /// Returns the tables that the schema names.
    pub fn declared(&self) -> impl Iterator<Item = &TableState> {
        self.states.iter().filter(|table| table.in_schema)
    }

    pub fn has_records(&self) -> bool {
        self.states.iter().any(|table| table.count.0 > 0)
    }

    /// Returns how many records of each table do not fit, or have not been checked yet.
    pub fn misfits(&self) -> BTreeMap<String, u64> {
        self.declared().map(|table| (table.name.clone(), table.misfit_count.0 + table.unchecked.0)).collect()
    }

    pub fn has_recorded(&self, migration: &Progress) -> bool {
        self.migrations.contains(&migration.full_name())
    }

    pub fn is_restored(&self) -> bool {
        !self.restores.is_empty()
    }

    pub fn is_restored_since(&self, time: Timestamp) -> bool {
        self.restores.iter().any(|restore| restore.time.parse::<Timestamp>().is_ok_and(|restored| restored >= time))
    }

    /// Returns the time of the restore that has undone what happened at `time`, if there is one.
    pub fn undone_at(&self, time: Timestamp) -> Option<Timestamp> {
        let undone = |restore: &Restore| Some(restore.point.parse::<Timestamp>().ok()?..restore.time.parse().ok()?);
        self.restores.iter().filter_map(undone).find(|range| range.contains(&time)).map(|range| range.end)
    }

    /// Returns the time of the earliest restore since which only conversions have written to a table.
    pub fn unwritten_since(&self, table: &str) -> Option<Timestamp> {
        self.states.iter().find(|state| state.name == name_of(table))?.unwritten_since.as_ref()?.parse().ok()
    }
}

impl IndexState {
    pub fn is_building(&self) -> bool {
        !self.ready && self.failure.is_empty()
    }
}
