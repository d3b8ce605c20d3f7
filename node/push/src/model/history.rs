//! The list of an account's releases. A push or a rollback that changes something is a numbered *release*.
//!
//! The list is one secret, which the console reads too. The state before the newest releases is compressed into
//! further secrets. Later releases of Commons must be able to read both.

use crate::document::to_json;
use serde::{Deserialize, Serialize};

pub(crate) const KEY: &str = "commons-project/releases";
pub(crate) const PIECES: &str = "commons-project/rollback/";
const RELEASES_MAX: usize = 100;
const LIST_BYTES_MAX: usize = 60 << 10;
const CHANGES_MAX: usize = 40;
const CHANGE_BYTES_MAX: usize = 120;
pub const ENDED_ACCESS_MAX: usize = 200;
/// How many releases of a project can be rolled back. Apps and functions keep this many earlier versions.
const ROLLBACKS_MAX: usize = guest::deployments::VERSIONS_KEPT - 1;
/// In base64, a piece fits a secret.
pub(crate) const PIECE_BYTES: usize = 45 << 10;
pub(crate) const PIECES_MAX: usize = 48;
/// The note that exists while a release is being made.
pub(crate) const LOCK_KEY: &str = "commons-project/lock";

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    #[default]
    Running,
    Done,
    Failed,
    Interrupted,
    RolledBack,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Release {
    pub number: u64,
    pub project: String,
    pub status: Status,
    pub time: String,
    /// The id of the token that made the release.
    pub token: String,
    pub commit: String,
    /// An action and a path for each change. Values are never listed.
    pub changes: Vec<String>,
    /// For a rollback, the number of the release that it undoes.
    pub undoes: Option<u64>,
    /// Where the state before the release is stored: the digest and the number of its pieces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier: Option<(String, usize)>,
    /// The services in which the release may have left a trial deployment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub trials: Vec<String>,
    /// The digests of the access that the release has ended.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ended_access: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reservations: Vec<Reservation>,
}

/// A group that a release prepares for new code. The release lists it until it is complete or undone.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Reservation {
    pub(crate) installation: Option<String>,
    pub(crate) topic: String,
    pub(crate) group: String,
}

impl Release {
    pub fn add_change(&mut self, mut change: String) {
        change.truncate(change.floor_char_boundary(CHANGE_BYTES_MAX));
        if self.changes.len() <= CHANGES_MAX && !self.changes.contains(&change) {
            self.changes.push(if self.changes.len() < CHANGES_MAX { change } else { "and more".into() });
        }
    }

    pub(crate) fn keys(&self) -> Vec<String> {
        let (id, count) = self.earlier.clone().unwrap_or_default();
        (0..count.min(PIECES_MAX)).map(|piece| format!("{PIECES}{id}/{piece}")).collect()
    }
}

/// The releases, newest first.
#[derive(Default)]
pub struct History(pub Vec<Release>);

impl History {
    /// Marks the releases that claim to be running. The caller knows that they do not hold the lock.
    pub fn mark_interrupted(&mut self) {
        for release in self.0.iter_mut().filter(|release| release.status == Status::Running) {
            release.status = Status::Interrupted;
        }
    }

    /// Returns the release of a project that a rollback undoes: the newest one that is in effect, wholly or in part.
    pub fn in_effect(&self, project: &str) -> Option<&Release> {
        let mut pushes = self.0.iter().filter(|release| release.project == project && release.undoes.is_none());
        pushes.find(|release| release.status == Status::Done || release.earlier.is_some())
    }

    /// Returns the releases of a project that have made only a part of their changes, oldest first.
    pub fn unfinished(&mut self, project: &str) -> Vec<&mut Release> {
        let own = self.0.iter_mut().rev().filter(|release| release.project == project);
        own.filter(|release| release.status != Status::Done && release.earlier.is_some()).collect()
    }

    /// Brings the list within its limits.
    pub fn trim(&mut self) {
        let project = self.0.first().map(|newest| newest.project.clone()).unwrap_or_default();
        let done = self.0.iter_mut().filter(|it| it.project == project && it.status == Status::Done);
        done.filter(|it| it.earlier.is_some()).skip(ROLLBACKS_MAX).for_each(|old| old.earlier = None);
        while self.0.len() > RELEASES_MAX || to_json(&self.0).len() > LIST_BYTES_MAX {
            // One busy project must not take the rollback of another away.
            let oldest = self.0.iter().rposition(|release| release.earlier.is_none()).filter(|at| *at > 0);
            self.0.remove(oldest.unwrap_or(self.0.len() - 1));
        }
    }
}
