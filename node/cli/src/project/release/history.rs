//! The list of an account's releases, and `commons releases`.
//!
//! The list is one secret, which the console reads too. The [`Earlier`] state of the newest releases is compressed into
//! further secrets. Later releases of Commons must be able to read both.

use super::earlier::Earlier;
use super::lock;
use super::triggers::Reservation;
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::function::{rows, text};
use crate::output::{self, Format};
use crate::project::Result;
use crate::project::api::Api;
use crate::project::notes::digest;
use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::io::{BufReader, Write};

const KEY: &str = "commons-project/releases";
const PIECES: &str = "commons-project/rollback/";
const RELEASES_MAX: usize = 100;
const LIST_BYTES_MAX: usize = 60 << 10;
const CHANGES_MAX: usize = 40;
const CHANGE_BYTES_MAX: usize = 120;
pub const ENDED_ACCESS_MAX: usize = 200;
const CHANGES_SHOWN: usize = 3;
/// How many releases of a project can be rolled back. Apps and functions keep this many earlier versions.
const ROLLBACKS_MAX: usize = service_support_guest::deployments::VERSIONS_KEPT - 1;
/// In base64, a piece fits a secret.
const PIECE_BYTES: usize = 45 << 10;
const PIECES_MAX: usize = 48;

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
    /// The services in which the release may have left a [trial](super::trial) deployment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub trials: Vec<String>,
    /// The digests of the [access](super::access) that the release has ended.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ended_access: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reservations: Vec<Reservation>,
}

impl Release {
    pub fn add_change(&mut self, mut change: String) {
        change.truncate(change.floor_char_boundary(CHANGE_BYTES_MAX));
        if self.changes.len() <= CHANGES_MAX && !self.changes.contains(&change) {
            self.changes.push(if self.changes.len() < CHANGES_MAX { change } else { "and more".into() });
        }
    }

    fn keys(&self) -> Vec<String> {
        let (id, count) = self.earlier.clone().unwrap_or_default();
        (0..count.min(PIECES_MAX)).map(|piece| format!("{PIECES}{id}/{piece}")).collect()
    }

    /// Stores the state before the release, unless it is too large.
    pub fn store_earlier(&mut self, api: &Api, earlier: &Earlier) -> Result<()> {
        let mut encoder = GzEncoder::new(vec![], Compression::default());
        let packed = encoder.write_all(json!(earlier).to_string().as_bytes()).and_then(|()| encoder.finish());
        let packed = packed.map_err(|why| Failure::Run(why.to_string()))?;
        let pieces = packed.chunks(PIECE_BYTES);
        self.earlier = (pieces.len() <= PIECES_MAX).then(|| (digest(&packed)[..16].into(), pieces.len()));
        for (key, piece) in self.keys().into_iter().zip(pieces) {
            api.call("secret.Set", json!({ "key": key, "value": wire::Bytes(piece.into()) }))?;
        }
        Ok(())
    }

    /// Returns the state before the release, if it is still stored.
    pub fn read_earlier(&self, api: &Api) -> Result<Option<Earlier>> {
        let mut packed = vec![];
        for key in self.keys() {
            let Some(mut found) = api.find("secret.Get", json!({ "key": key }))? else { return Ok(None) };
            packed.extend(serde_json::from_value::<wire::Bytes>(found["value"].take()).unwrap_or_default().0);
        }
        Ok(serde_json::from_reader(BufReader::new(GzDecoder::new(&packed[..]))).ok())
    }
}

/// The releases, newest first.
#[derive(Default)]
pub struct History(pub Vec<Release>);

impl History {
    pub fn read(api: &Api) -> Result<History> {
        let Some(found) = api.find("secret.Get", json!({ "key": KEY }))? else { return Ok(History::default()) };
        let damaged = |_| Failure::Run(format!("the secret {KEY} is not a list of releases. Delete it to start anew"));
        serde_json::from_str(&text(&found, "value")).map(History).map_err(damaged)
    }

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

    /// Stores the list within its limits. The caller holds the lock.
    pub fn save(&mut self, api: &Api) -> Result<()> {
        let project = self.0.first().map(|newest| newest.project.clone()).unwrap_or_default();
        let done = self.0.iter_mut().filter(|it| it.project == project && it.status == Status::Done);
        done.filter(|it| it.earlier.is_some()).skip(ROLLBACKS_MAX).for_each(|old| old.earlier = None);
        while self.0.len() > RELEASES_MAX || json!(self.0).to_string().len() > LIST_BYTES_MAX {
            // One busy project must not take the rollback of another away.
            let oldest = self.0.iter().rposition(|release| release.earlier.is_none()).filter(|at| *at > 0);
            self.0.remove(oldest.unwrap_or(self.0.len() - 1));
        }
        api.call("secret.Set", json!({ "key": KEY, "value": json!(self.0).to_string() })).map(drop)
    }

    /// Deletes the pieces that no release refers to.
    pub fn sweep(&self, api: &Api) -> Result<()> {
        let used: Vec<String> = self.0.iter().flat_map(Release::keys).collect();
        for key in api.names("secret.List", json!({ "prefix": PIECES }), "keys")? {
            // A token that may not delete secrets lets the piece expire.
            if !used.contains(&key) && api.call("secret.Delete", json!({ "key": key })).is_err() {
                api.call("secret.Set", json!({ "key": key, "ttl": 1 }))?;
            }
        }
        Ok(())
    }
}

pub fn list(target: &ConnectArgs, format: Format) -> Result<()> {
    let api = Api::connect(target)?;
    let (was_locked, mut history) = (lock::is_taken(&api)?, History::read(&api)?);
    if !was_locked && !lock::is_taken(&api)? {
        history.mark_interrupted();
    }
    let shown = |it| Release { earlier: None, trials: vec![], ended_access: vec![], reservations: vec![], ..it };
    let releases: Vec<_> = history.0.into_iter().map(shown).collect();
    output::show(format, &json!({ "releases": releases }), |_| {
        if releases.is_empty() {
            return "The account has no releases. `commons push` makes one.".into();
        }
        let fields = ["number", "project", "status", "time", "token", "commit", "changes"];
        rows(&releases.iter().map(row).collect(), &fields)
    })
}

fn row(release: &Release) -> Value {
    let undone = release.undoes.map(|number| format!("roll back {number}"));
    let mut changes: Vec<_> = undone.into_iter().chain(release.changes.iter().take(CHANGES_SHOWN).cloned()).collect();
    changes.extend((release.changes.len() > CHANGES_SHOWN).then(|| "and more".into()));
    let (hash, mark) = release.commit.split_at(release.commit.find('-').unwrap_or(release.commit.len()));
    let mut row = json!(release);
    (row["commit"], row["changes"]) = (format!("{hash:.8}{mark}").into(), changes.join(", ").into());
    row
}
