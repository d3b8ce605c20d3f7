//! The state of the migration that runs when the active format rises to 8. `actors::system::migration` runs it.

use super::Meta;
use serde::{Deserialize, Serialize};
use wire::error::reasons;
use wire::{Error, Format};

/// How far a migration has come. It is only shown: the groups themselves record which rows are done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MigrationProgress {
    /// The format in which the data was stored.
    pub from: Format,
    /// What the current step changes. It is empty before the first step.
    pub step: String,
    /// How many items the current step has visited.
    pub done: u64,
    /// Why the current step fails. The step is repeated until it succeeds.
    pub error: Option<String>,
}

impl Meta {
    /// Whether the services can read the stored data. Until then no call, timer, job or message runs.
    pub fn is_migrated(&self) -> bool {
        // Gate: services.
        self.active >= Format::V8 && self.migration.is_none()
    }

    /// Returns the error that calls get until [`Meta::is_migrated`] holds. It says what the cluster waits for.
    pub fn upgrade_pending(&self) -> Option<Error> {
        let detail = match &self.migration {
            _ if self.is_migrated() => return None,
            Some(MigrationProgress { error: Some(error), .. }) => {
                format!("the migration of the cluster's data fails, and is being repeated: {error}")
            }
            Some(MigrationProgress { from, step, .. }) if step.is_empty() => {
                format!("the cluster is migrating its data from {from}")
            }
            Some(MigrationProgress { from, step, done, .. }) => {
                format!("the cluster is migrating its data from {from}: {step}, {done} done")
            }
            None => self.awaited_nodes(),
        };
        Some(reasons::UPGRADE_PENDING.refuse(detail).retry_after_ms(1000))
    }

    fn awaited_nodes(&self) -> String {
        // Gate: the nodes that the migration waits for.
        let old = self.nodes.iter().filter(|row| row.formats.newest < Format::V8);
        let nodes: Vec<String> = old.map(|row| row.node.to_string()).collect();
        if nodes.is_empty() {
            return format!("the cluster is about to migrate its data from {}", self.active);
        }
        format!(
            "the upgrade waits for {} to join it, which needs every node to run the new release. If a node is lost or \
             damaged, see `commons docs upgrade`",
            nodes.join(", ")
        )
    }
}
