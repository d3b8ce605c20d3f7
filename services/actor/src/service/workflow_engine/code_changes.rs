//! What a run stores about the changes of its code. It is stored as JSON, so no serde name may change.

use sdk::prelude::*;
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CodeChanges {
    /// The digest of the script to which the run is pinned, if that was recorded.
    pub script: String,
    /// The differences with which the run has gone on. They do not keep it from a later version.
    pub differences: Differences,
}

/// How a replay has differed from the run's history. Rows are named by their positions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Differences {
    /// The rows that the function has not asked for.
    pub unasked: BTreeSet<u32>,
    /// The rows that it has asked for after another result than before.
    pub misplaced: BTreeSet<u32>,
}

impl CodeChanges {
    /// Returns whether the run can execute a script without being upgraded.
    pub fn admits(&self, digest: &str) -> bool {
        self.script.is_empty() || self.script == digest
    }
}
