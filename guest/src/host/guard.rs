//! Keeps a retry from overwriting a record that somebody has edited since an earlier attempt read it.
//!
//! The write gets a *guard*, which is an `if_version` for each such record. The guard is journalled, because a request id
//! must always be sent with the same body.

use super::{GuestHost, json_of};
use crate::effects::Stop;
use crate::engine::StreamReply;
use crate::gateway::GuestCall;
use crate::journal::entry::{Digest, Entry, digest};
use crate::journal::mutants::Mutant;
use crate::journal::pass::Begun;
use crate::journal::records;
use crate::journal::target::{Made, change_of_entity};
use crate::reasons::unsafe_retry;
use sdk::records::{Change, Inspector, Record, Target};
use sdk::{Error, Reason, Result};
use wire::error::reasons::ID_REUSED;
use wire::{Endpoint, Outcome};

/// The reason with which `db` refuses a write whose `if_version` is not the record's.
const OTHER_VERSION: Reason = Reason::conflict("other_version");
/// The guard of a record that has been edited. No record has this version.
const EDITED: i64 = i64::MAX;

/// A retry's write of records.
pub struct RecordWrite {
    service: String,
    inspector: &'static dyn Inspector,
    changes: Vec<Change>,
}

impl RecordWrite {
    fn records(&self) -> impl Iterator<Item = &Target> {
        self.changes.iter().map(|change| &change.target)
    }

    /// Returns whether the write could undo an edit of `record`.
    fn overwrites(&self, record: &Target) -> bool {
        self.changes.iter().any(|change| change.target == *record && change.is_blind)
    }
}

/// The present state of a replayed record.
#[derive(Default)]
struct Found {
    version: i64,
    is_edited: bool,
}

impl GuestHost<'_, '_> {
    /// Tells the pass of a retry what the write with the digest `body` changes.
    pub(super) fn note_write(
        &self,
        call: &GuestCall,
        endpoint: Option<&Endpoint>,
        body: Digest,
    ) -> Option<RecordWrite> {
        let inspector = self.inspector(&call.service);
        let changes = match inspector {
            Some(inspector) => inspector.changes(call.spelling()),
            None => endpoint.and_then(|endpoint| change_of_entity(call.spelling(), endpoint)).into_iter().collect(),
        };
        let made = |change: &Change| {
            let is_replayed = self.counts().replayed_records.contains(&change.target);
            let before = is_replayed.then(|| self.effects.findings().records.get(&change.target).fields);
            Made { change: change.clone(), before }
        };
        let made = changes.iter().map(made).collect();
        self.effects.lock().pass.addressed.insert(body, made);
        let inspector = inspector.filter(|_| !changes.is_empty())?;
        Some(RecordWrite { service: call.service.clone(), inspector, changes })
    }

    /// Notes the versions that the invocation's own write has produced, and the records that a stored reply returns.
    pub(super) fn note_written(&self, write: &RecordWrite, begun: &Begun, reply: &StreamReply) {
        for (change, written) in write.changes.iter().zip(write.inspector.results(&write.changes, &json_of(reply))) {
            let record = &change.target;
            if change.deletes {
                self.effects.findings().records.delete(record);
                continue;
            }
            if let Some((record, known)) = written.returned {
                // A pass that replaces the journal can store no guard until it has repeated every write.
                if begun.is_repeated && !self.effects.lock().pass.mode.replaces_journal() {
                    self.note_replayed(record, known);
                } else {
                    self.counts().replayed_records.remove(&record);
                }
            }
            let known = self.effects.findings().records.get(record);
            // The new version of a record that somebody else has edited must not hide that edit.
            let (name, unseen) = (digest(record), known.version.saturating_add(1)..written.version);
            let is_edit = |entry: &Entry| matches!(entry, Entry::Edited(of, at) if *of == name && unseen.contains(at));
            let is_edited = self.effects.lock().pass.entries.iter().any(is_edit);
            if self.counts().replayed_records.contains(record) && (!is_edited || Mutant::HideEdit.is_on()) {
                self.effects.findings().records.learn(record, records::after(known, change, written.version));
            }
        }
    }

    /// Sends a retry's write of records, whose entry is stored.
    pub(super) async fn send_guarded(
        &self,
        call: GuestCall,
        write: &RecordWrite,
        begun: &Begun,
        frees: bool,
    ) -> Result<StreamReply> {
        let is_stale = write.records().any(|record| self.is_stale(write, record));
        // Parallel writes to one record must each know the version that the one before has produced.
        let turns = self.counts().guarded_writes.clone();
        let _turn = if is_stale { Some(turns.lock().await) } else { None };
        let stored = self.effects.lock().pass.entries.iter().find_map(|entry| match entry {
            Entry::Guard(guarded, versions) if *guarded == begun.write => Some(versions.clone()),
            _ => None,
        });
        let checks_versions = write.changes.iter().any(|change| change.checks_versions);
        let guard = match stored {
            Some(guard) => guard,
            None if !is_stale || checks_versions || Mutant::NeverGuard.is_on() => vec![],
            // A journalled write may never have arrived, so it needs a guard too.
            None if begun.is_repeated && Mutant::GuardOnlyNewWrites.is_on() => vec![],
            None => self.store_guard(write, begun, frees).await,
        };
        let guarded = || GuestCall { json: write.inspector.with_versions(call.spelling(), &guard), ..call.clone() };
        let reply = match guard.is_empty() {
            true => self.send(call).await,
            false => match self.send(guarded()).await {
                // An earlier attempt has made the write without a guard.
                Err(error) if error.is(&ID_REUSED) => self.send(call).await,
                // The code does not get this error, because its `catch` may undo work that has succeeded.
                Err(error) if error.is(&OTHER_VERSION) => {
                    self.effects.stop(Stop::Blocked(self.conflict(write, &guard))).await
                }
                reply => reply,
            },
        };
        match &reply {
            Ok(reply) => self.note_written(write, begun, reply),
            // Without the reply, the next guard would take this write for somebody else's.
            Err(error) if is_stale && error.outcome == Outcome::Unknown && !error.is(&ID_REUSED) => {
                return self.interrupt(error.clone()).await;
            }
            Err(_) => {}
        }
        reply
    }

    /// Returns whether a write may rest on what an earlier attempt has read of a record.
    fn is_stale(&self, write: &RecordWrite, record: &Target) -> bool {
        let is_replayed = self.counts().replayed_records.contains(record);
        is_replayed || write.overwrites(record) && !self.queries_of(record).is_empty()
    }

    fn conflict(&self, write: &RecordWrite, guard: &[i64]) -> Error {
        let likeliest = write.records().zip(guard).max_by_key(|(_, version)| **version);
        let cause = likeliest.map(|(record, _)| {
            let is_replayed = self.counts().replayed_records.contains(record);
            if is_replayed || self.queries_of(record).is_empty() { has_changed(record) } else { has_new_rows(record) }
        });
        unsafe_retry(format!(
            "{}, so the retry does not overwrite it. What the code has done before that write stays done. Retry it afresh, \
             or give the write its own if_version or where",
            cause.unwrap_or_default()
        ))
    }

    /// Reads the replayed records of a write again. Any other change, and a second one of a record, gets the default.
    async fn check_records(&self, write: &RecordWrite) -> Result<Vec<Found>> {
        let mut versions = vec![];
        for (at, change) in write.changes.iter().enumerate() {
            let record = &change.target;
            let is_replayed = self.counts().replayed_records.contains(record);
            if !self.is_stale(write, record) || write.records().take(at).any(|earlier| earlier == record) {
                versions.push(Found::default());
                continue;
            }
            let (known, question) = (self.effects.findings().records.get(record), write.inspector.ask_record(record));
            let current = match self.send(self.call_of(&write.service, question.endpoint, question.json)).await {
                Ok(reply) => write.inspector.records(record, &json_of(&reply)).pop().unwrap_or_default().1,
                Err(error) if error.code == 404 => Record::default(),
                // Code that may not read the record is guarded by the version alone.
                Err(error) if matches!(error.code, 400 | 403) => known.clone(),
                Err(error) => return Err(error),
            };
            let is_edited = match is_replayed {
                true => records::is_edited(&known, &current, change),
                false => Box::pin(self.has_other_rows(write.inspector, record)).await?,
            };
            versions.push(Found { version: current.version, is_edited });
        }
        Ok(versions)
    }

    /// Journals the guard of a write and returns it. It is empty if the write needs none.
    async fn store_guard(&self, write: &RecordWrite, begun: &Begun, frees: bool) -> Vec<i64> {
        let versions = match self.check_records(write).await {
            Ok(versions) => versions,
            Err(error) => self.interrupt(error).await,
        };
        let (mut guard, mut entries) = (vec![], vec![]);
        for (found, record) in versions.iter().zip(write.records()) {
            if write.overwrites(record) {
                guard.push(if found.is_edited { EDITED } else { found.version });
            } else {
                guard.push(0);
                entries.extend(found.is_edited.then(|| Entry::Edited(digest(record), found.version)));
            }
        }
        entries.retain(|entry| !self.effects.lock().pass.entries.contains(entry));
        if guard.iter().all(|version| *version == 0) {
            guard.clear();
        } else if !Mutant::ForgetGuard.is_on() {
            entries.push(Entry::Guard(begun.write.clone(), guard.clone()));
        }
        if !entries.is_empty() {
            self.effects.lock().pass.add_due(entries);
        }
        match self.effects.store_before_write(frees).await {
            Ok(true) => guard,
            Ok(false) => self.effects.stop(Stop::Overtaken).await,
            Err(error) => self.interrupt(error).await,
        }
    }
}

fn has_changed(record: &Target) -> String {
    format!("the record {:?} of {} has changed since an earlier attempt read it", record.id, record.place)
}

fn has_new_rows(record: &Target) -> String {
    format!(
        "an SQL query has other rows than in an earlier attempt, possibly through this code's own writes. They may \
         include the record {:?} of {}",
        record.id, record.place
    )
}
