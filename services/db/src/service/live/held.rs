//! The records that a watcher's client holds, for a watch that runs its query again and sends the difference.

use crate::api::NEEDS_INDEX;
use crate::api::inner::FORM_MARK;
use sdk::Result;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};

const RECORDS_MAX: usize = 10_000;

pub struct Held {
    versions: BTreeMap<String, i64>,
    /// The hashes of the caller's access and of each record's id and version, joined by exclusive or.
    digest: u128,
    /// The end of the access digest that describes the form of the records, if it has one.
    form: String,
}

/// Splits an access digest or a `table_id` before its [`FORM_MARK`].
pub fn split_form(digest: &str) -> (&str, &str) {
    digest.split_at(digest.find(FORM_MARK).unwrap_or(digest.len()))
}

fn hash(text: &str, version: i64) -> u128 {
    let hash = Sha256::new().chain_update(version.to_be_bytes()).chain_update(text).finalize();
    hash[..16].iter().fold(0, |all, byte| (all << 8) | u128::from(*byte))
}

/// Fails if a result has too many records to remember.
pub fn check_size(records: usize) -> Result<()> {
    if records <= RECORDS_MAX {
        return Ok(());
    }
    Err(NEEDS_INDEX.because(format!(
        "a watch whose query or rule uses references or $now can match at most {RECORDS_MAX} records: narrow the query"
    )))
}

impl Held {
    pub fn new(access: &str) -> Held {
        let (access, form) = split_form(access);
        Held { versions: BTreeMap::new(), digest: hash(access, 0), form: form.into() }
    }

    /// Identifies what is held, so that a stream can be resumed if the result is still the same.
    pub fn table_id(&self) -> String {
        format!("{:032x}{}", self.digest, self.form)
    }

    /// Notes a record of the result, and returns the operation that brings the client up to date, if one is needed.
    pub fn put(&mut self, id: &str, version: i64) -> Option<&'static str> {
        let old = self.versions.insert(id.into(), version);
        if old == Some(version) {
            return None;
        }
        self.digest ^= hash(id, version) ^ old.map_or(0, |old| hash(id, old));
        Some(if old.is_some() { "update" } else { "create" })
    }

    /// Forgets a record, and returns whether it was held.
    pub fn remove(&mut self, id: &str) -> bool {
        self.versions.remove(id).inspect(|old| self.digest ^= hash(id, *old)).is_some()
    }

    /// Fails if the result has too many records with this one.
    pub fn check_room(&self, id: &str) -> Result<()> {
        check_size(self.versions.len() + usize::from(!self.versions.contains_key(id)))
    }

    /// Returns the ids that are held but are not among `found`.
    pub fn others(&self, found: &BTreeSet<String>) -> Vec<String> {
        self.versions.keys().filter(|id| !found.contains(*id)).cloned().collect()
    }
}
