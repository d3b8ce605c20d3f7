//! All that a plan knows about an account. It has only what the project or the rollback at hand depends on.

use super::kind::{Kind, Name};
use super::live::{Live, Version};
use super::migration::{Address, ConversionState, ConversionStatus, MigrationCode, MigrationFile, Progress};
use super::notes::{Note, Versioned};
use super::project::Project;
use super::secrets::Secret;
use crate::error::{Error, Result};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

#[derive(Default)]
pub struct Snapshot {
    /// The notes about the entries of all projects.
    pub notes: Vec<Note>,
    pub entries: Facts<(Kind, Name), Option<Live>>,
    /// The addresses of apps, by name.
    pub addresses: Facts<String, Option<String>>,
    pub secrets: Facts<String, Option<Secret>>,
    /// The ids of the active tokens. Reading them fails unless the caller may manage tokens.
    pub tokens: Facts<(), Vec<String>>,
    /// The versions that the cluster still has of an app or a function.
    pub versions: Facts<(Kind, Name), Vec<u64>>,
    pub migrations: MigrationState,
    /// The names of the installations that the token can see.
    pub installed: BTreeSet<String>,
    /// What the cluster says about the new interface and grants of each installation.
    pub compatibility: Facts<String, Compatibility>,
    pub installations: Facts<String, Inside>,
    /// A digest of everything that has been pushed into each installation.
    pub contents: Facts<String, String>,
}

#[derive(Default)]
pub struct MigrationState {
    /// The notes of all projects, with those of the pushed one first.
    pub notes: Vec<Versioned<Progress>>,
    /// The status of each conversion, or `None` if its table does not exist.
    pub conversions: Facts<Address, Option<ConversionStatus>>,
    /// The code of the files that the notes leave to run. Finished migrations are not bundled or compiled again.
    pub code: Facts<PathBuf, MigrationCode>,
    /// The name under which commands reach this account's `db`.
    pub service: String,
    /// The time in seconds.
    pub now: i64,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Compatibility {
    pub breaking_changes: Vec<String>,
}

/// The state inside an installation. One that does not exist yet is an empty account.
#[derive(Default)]
pub struct Inside {
    /// The installation's version, even if it has been removed.
    pub version: Option<Version>,
    /// Its secrets include those that the push is going to give it.
    pub account: Snapshot,
    /// The values that its copies have now.
    pub copies: BTreeMap<String, String>,
    /// The keys of the copies that it should no longer have.
    pub unused_copies: Vec<String>,
    pub host_secrets: HostSecrets,
}

/// How an installation gets the secrets of its host.
#[derive(Default)]
pub struct HostSecrets {
    /// The keys that it may read at present.
    pub given: BTreeSet<String>,
    /// The keys that it should be able to read.
    pub wanted: BTreeSet<String>,
    /// The secrets that must be copied instead, which happens only in a test: the key inside, and the key in the host.
    pub copied: BTreeMap<String, String>,
}

/// The results of reads. A failed read is kept, so that the planner reports it at the entry that depends on it.
pub struct Facts<K, V>(BTreeMap<K, Result<V>>);

impl<K, V> Default for Facts<K, V> {
    fn default() -> Self {
        Facts(BTreeMap::new())
    }
}

impl<K: Ord + fmt::Debug, V> Facts<K, V> {
    /// Fails for what has not been read, which must never be taken for something that does not exist.
    pub fn get(&self, key: &K) -> Result<&V> {
        let found = self.0.get(key).ok_or_else(|| Error::Run(format!("the state of {key:?} has not been read")))?;
        found.as_ref().map_err(Error::clone)
    }

    /// Keeps the result of `read`, unless there is one for this key.
    pub fn keep(&mut self, key: K, read: impl FnOnce() -> Result<V>) -> &Result<V> {
        self.0.entry(key).or_insert_with(read)
    }

    /// Works like [`Facts::keep`], but passes on a failure of the cluster or the connection.
    pub fn learn(&mut self, key: K, read: impl FnOnce() -> Result<V>) -> Result<Option<&V>> {
        match self.keep(key, read) {
            Err(error) if !error.is_mistake() => Err(error.clone()),
            result => Ok(result.as_ref().ok()),
        }
    }
}

impl Snapshot {
    pub fn live(&self, kind: Kind, name: &Name) -> Result<Option<&Live>> {
        self.entries.get(&(kind, name.clone())).map(Option::as_ref)
    }
}

impl MigrationState {
    /// Returns the names that a project has had. Renaming it must not run its migrations again. So if all migrations
    /// that ran under another name are in its folder, unchanged, that name counts as an earlier one.
    pub fn names_of<'a>(&'a self, project: &'a Project) -> BTreeSet<&'a str> {
        let is_here = |old: &Progress| project.migrations.iter().any(|file| file.is_copy_of(old));
        let mut names: BTreeSet<&str> = self.all().map(|old| old.project.as_str()).collect();
        names.retain(|name| self.all().all(|old| old.project != *name || is_here(old)));
        names.insert(&project.name);
        names
    }

    pub fn all(&self) -> impl Iterator<Item = &Progress> {
        self.notes.iter().map(|stored| &stored.note)
    }

    /// Returns the note of a file under one of the project's `names`.
    pub fn note_of(&self, file: &MigrationFile, names: &BTreeSet<&str>) -> Option<&Progress> {
        self.all().find(|old| names.contains(old.project.as_str()) && file.is_same(old))
    }

    /// Returns the notes of one migration under all names. A database knows it under the name that its project had at
    /// the time.
    pub fn copies_of(&self, migration: &Progress) -> impl Iterator<Item = &Versioned<Progress>> {
        self.notes.iter().filter(move |it| it.note.name == migration.name && it.note.table == migration.table)
    }

    /// Returns the state of a conversion in its table, or `None` for a script or if there is no such table.
    pub fn state(&self, note: &Progress) -> Result<Option<ConversionState>> {
        if note.table.is_empty() {
            return Ok(None);
        }
        Ok(self.conversions.get(&note.address())?.map(|status| status.state))
    }
}
