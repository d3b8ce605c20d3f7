//! Migrations, which turn the stored data of earlier formats into what the services of this release read.
//!
//! The crate `migrations` declares them, and the runtime runs them while no call, timer, job or message runs. They are
//! no part of the API for services.

use crate::{Endpoint, Format, Result, Service, Tx};
use serde::{Deserialize, Serialize};

/// Everything that must happen to data that is older than [`Migration::format`].
#[derive(Clone, Copy)]
pub struct Migration {
    /// The format of the data afterwards.
    pub format: Format,
    /// The steps, by subject. One has ended everywhere before the next begins.
    pub steps: &'static [&'static [Step]],
    /// The commands that have another name or another request in the new format.
    pub merged: &'static [MergedCommand],
    /// Returns the internal handlers that predict what the services will find once they run. Each takes a
    /// [`ReviewRequest`], returns a [`ReviewResponse`] and changes nothing. Only `commons upgrade --check` calls them.
    pub reviews: fn() -> Vec<Endpoint>,
}

impl Migration {
    /// Returns all steps in their order.
    pub fn all_steps(&self) -> impl Iterator<Item = &'static Step> + use<> {
        self.steps.iter().copied().flatten()
    }
}

/// A command that runs exactly once on each entity that has rows in one table, in every account.
///
/// Its changes, its findings and the runtime's mark that it has run are committed together. The timers that it sets and
/// the messages that it sends wait for the end of the migration. **An error stops the whole upgrade** until a repetition
/// succeeds, so a step reports data that it cannot use, and fails only if it cannot read or write.
#[derive(Clone, Copy)]
pub struct Step {
    /// What the step changes, such as `schemas of databases`. It is unique, and is shown as progress.
    pub name: &'static str,
    pub service: &'static str,
    /// The name of a row or a table. The service need not declare it any more.
    pub table: &'static str,
    pub run: fn(&mut Tx, &mut Visit) -> Result<()>,
}

impl Step {
    /// Makes the step's next commit on the entity of `tx`.
    pub fn apply(&self, tx: &mut Tx, visit: &mut Visit) -> Result<()> {
        tx.admit_table(self.table);
        (self.run)(tx, visit)
    }
}

/// One commit of a step on one entity. Its changes must fit into one command's 4 MiB.
#[derive(Debug, Default)]
pub struct Visit {
    /// The format in which the data was stored.
    pub from: Format,
    /// The value of `next` in the previous commit on this entity. It is empty in the first.
    pub cursor: Vec<u8>,
    /// Set this to have the step run on the entity again, in another commit.
    pub next: Option<Vec<u8>>,
    pub findings: Vec<Finding>,
}

impl Visit {
    /// Starts a visit of data that was stored in the format `from`.
    pub fn of(from: Format) -> Visit {
        Visit { from, ..Visit::default() }
    }

    /// Reports that a rule or a URL admits nobody until its owner opens it again.
    pub fn closed(&mut self, text: impl Into<String>) {
        self.findings.push(Finding::new(Finding::CLOSED, text));
    }

    /// Reports that waiting work has stopped until its owner acts.
    pub fn stopped(&mut self, text: impl Into<String>) {
        self.findings.push(Finding::new(Finding::STOPPED, text));
    }

    /// Reports something that goes on working under other rules.
    pub fn changed(&mut self, text: impl Into<String>) {
        self.findings.push(Finding::new(Finding::CHANGED, text));
    }
}

/// A line of a migration's report.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub struct Finding {
    /// `closed`, `stopped` or `changed`.
    pub kind: String,
    /// Sentences that name the thing and its remedy. The runtime adds the account.
    pub text: String,
}

impl Finding {
    pub const CLOSED: &str = "closed";
    pub const STOPPED: &str = "stopped";
    pub const CHANGED: &str = "changed";

    pub fn new(kind: &str, text: impl Into<String>) -> Finding {
        Finding { kind: kind.into(), text: text.into() }
    }
}

/// The JSON form of a review's request. A service declares its own request type with this field.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReviewRequest {
    /// The cursor of the previous page, or empty text.
    pub cursor: String,
}

/// A page of a review's findings for the caller's account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub struct ReviewResponse {
    /// The findings of this page.
    pub findings: Vec<Finding>,
    /// Where the next page begins. It is empty after the last page.
    pub cursor: String,
}

/// A command whose versions have become one endpoint. Their idempotency records, messages and timers get its name.
/// It must be able to read the replies of all of them.
#[derive(Clone, Copy)]
pub struct MergedCommand {
    pub service: &'static str,
    /// The name under which a version was stored. It may equal `name`.
    pub stored_as: &'static str,
    pub name: &'static str,
}

impl Service {
    /// Tells the service which names the stored data of earlier formats can have.
    #[doc(hidden)]
    pub fn migrated_by(mut self, migration: &'static Migration) -> Service {
        self.migration = Some(migration);
        self
    }

    /// Returns the migration of this service's stored data.
    #[doc(hidden)]
    pub fn migration(&self) -> Option<&'static Migration> {
        self.migration
    }

    /// Returns the merged command whose version was stored under `name`.
    #[doc(hidden)]
    pub fn merged_command(&self, name: &str) -> Option<&'static MergedCommand> {
        self.migration?.merged.iter().find(|merged| merged.service == self.name() && merged.stored_as == name)
    }

    /// Returns the name of the endpoint that a stored message, timer or reply names.
    #[doc(hidden)]
    pub fn current_name<'a>(&self, stored: &'a str) -> &'a str {
        self.merged_command(stored).map_or(stored, |merged| merged.name)
    }

    /// Returns whether a step reads `table`.
    pub(crate) fn migrates(&self, table: &str) -> bool {
        let mut steps = self.migration.iter().flat_map(|migration| migration.all_steps());
        steps.any(|step| step.service == self.name() && step.table == table)
    }
}
