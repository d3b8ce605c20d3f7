//! What a retry knows of the records that it has got from its journal, which may have been edited since.

use sdk::records::{Change, Record, Target};
use std::collections::BTreeMap;

/// Returns whether `change` would overwrite an edit that has made `known` into `current`. A backfill or a restore gives a
/// record a new version, but changes nothing that the code has seen.
pub fn is_edited(known: &Record, current: &Record, change: &Change) -> bool {
    let mut names = known.fields.keys().chain(change.set.keys()).chain(&change.unset);
    let is_same = known.version != 0
        && current.version != 0
        && names.all(|name| known.fields.get(name) == current.fields.get(name))
        && (!change.deletes || known.fields.len() == current.fields.len());
    known.version != current.version && !is_same
}

/// Returns the record after a change that has given it this version.
pub fn after(mut record: Record, change: &Change, version: i64) -> Record {
    record.fields.retain(|name, _| !change.unset.contains(name));
    record.fields.extend(change.set.clone());
    Record { version, ..record }
}

/// The newest state of each record in any pass, because a later pass may not repeat the writes of an earlier one.
#[derive(Default)]
pub struct Records(BTreeMap<Target, Record>);

impl Records {
    pub fn get(&self, record: &Target) -> Record {
        self.0.get(record).cloned().unwrap_or_default()
    }

    pub fn learn(&mut self, record: &Target, state: Record) {
        let known = self.0.entry(record.clone()).or_default();
        if state.version > known.version {
            *known = state;
        }
    }

    pub fn delete(&mut self, record: &Target) {
        self.0.remove(record);
    }
}
