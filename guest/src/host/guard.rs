//! Keeps a retry from overwriting a record that somebody has edited since an earlier attempt read it.
//!
//! The write gets a *guard*, which is an `if_version` for each such record. The guard is journalled, because a request id
//! must always be sent with the same body.

use super::GuestHost;
use crate::effects::Stop;
use crate::engine::StreamReply;
use crate::gateway::GuestCall;
use crate::journal::entry::{Digest, Entry, RequestKey, digest};
use crate::journal::mutants::Mutant;
use crate::journal::pass::Begun;
use crate::journal::records::{Known, expanded_in, records_of, replaces_fields};
use crate::journal::target::{Target, changes, checks_versions, is_set, operation, parts, version};
use crate::reasons::unsafe_retry;
use sdk::{Error, Reason, Result};
use serde_json::{Value, json};
use wire::error::reasons::ID_REUSED;
use wire::{Outcome, exact};

/// The reason with which `db` refuses a write whose `if_version` is not the record's.
const OTHER_VERSION: Reason = Reason::conflict("other_version");
/// The guard of a record that has been edited. No record has this version.
const EDITED: i64 = i64::MAX;
const HIDES_WRITE: &str = "the retry has taken another path and written a record, which it would now read as an earlier \
    attempt saw it. Retry it afresh, or give it the option retry: \"afresh\"";

/// A retry's write to `db`.
pub struct RecordWrite {
    call: GuestCall,
    request: Value,
    /// The record of each part.
    records: Vec<Target>,
}

/// A retry's read of records, or of another service's entity.
pub struct RecordRead {
    /// What the pass has written that the stored reply cannot show.
    hidden: Vec<Target>,
    is_of_records: bool,
    asked: Target,
    has_query: bool,
    expands: bool,
}

/// The present state of a replayed record.
#[derive(Default)]
struct Found {
    version: i64,
    is_edited: bool,
}

impl GuestHost<'_, '_> {
    /// Returns the request and the endpoint of a call. First attempts need neither, and are spared the parsing.
    fn parse_in_retry(&self, call: &GuestCall) -> Option<(Value, Option<wire::Endpoint>)> {
        let gateway = {
            let pass = &self.effects.lock().pass;
            pass.setup.gateway.clone().filter(|_| pass.has_history)?
        };
        Some((exact::parse(&call.json).unwrap_or_default(), gateway.endpoint(&call.service, &call.endpoint)))
    }

    /// Finds out what a read addresses.
    pub(super) fn note_read(&self, call: &GuestCall, key: RequestKey) -> Option<RecordRead> {
        let (request, endpoint) = self.parse_in_retry(call)?;
        let records = Target::of_records(call, &request);
        let (has_query, expands) = (is_set(&request["query"]), is_set(&request["expand"]));
        let hidden = self.effects.lock().pass.written_since(key);
        Some(RecordRead {
            hidden,
            is_of_records: records.is_some(),
            asked: records.unwrap_or_else(|| Target::of_read(call, endpoint.as_ref(), &request)),
            has_query,
            expands,
        })
    }

    /// Tells the pass what the write with the digest `body` changes.
    pub(super) fn note_write(&self, call: &GuestCall, body: Digest) -> Option<RecordWrite> {
        let (request, endpoint) = self.parse_in_retry(call)?;
        let mut changes = changes(call, endpoint.as_ref(), &request);
        for change in changes.iter_mut().filter(|change| self.counts().replayed_records.contains(&change.target)) {
            change.before = Some(self.effects.findings().records.get(&change.target).fields.into());
        }
        let records: Vec<Target> = changes.iter().map(|change| change.target.clone()).collect();
        self.effects.lock().pass.addressed.insert(body, changes);
        (call.is_to_db() && !records.is_empty()).then(|| RecordWrite { call: call.clone(), request, records })
    }

    /// Notes a new reply, whose records are as current as in a first attempt.
    pub(super) fn note_new_reply(&self, read: Option<RecordRead>, reply: &Result<StreamReply>) {
        for (record, _) in read.iter().flat_map(|read| read.records(reply)) {
            self.counts().replayed_records.remove(&record);
        }
    }

    /// Gives the code a stored reply, unless that would hide one of its own writes from it.
    pub(super) async fn replay_read(
        &self,
        call: &GuestCall,
        read: Option<RecordRead>,
        reply: Result<StreamReply>,
    ) -> Result<StreamReply> {
        let Some(read) = read else { return reply };
        let mut records = read.records(&reply);
        if read.expands
            && let Ok(reply) = &reply
        {
            match Box::pin(self.expanded_records(call, &read.asked, reply)).await {
                Ok(expanded) => records.extend(expanded),
                Err(error) => self.interrupt(error).await,
            }
        }
        let asked = Some(&read.asked).filter(|asked| !asked.id.is_empty());
        let is_read = |target: &Target| asked == Some(target) || records.iter().any(|(record, _)| record == target);
        if read.hidden.iter().any(is_read) {
            return self.effects.stop(Stop::Blocked(unsafe_retry(HIDES_WRITE.into()))).await;
        }
        for (record, known) in records {
            self.note_replayed(record, known);
        }
        reply.inspect(|reply| self.note_replayed_query(call, reply))
    }

    async fn expanded_records(
        &self,
        call: &GuestCall,
        table: &Target,
        reply: &StreamReply,
    ) -> Result<Vec<(Target, Known)>> {
        let Some((database, _)) = table.place.split_once('/') else { return Ok(vec![]) };
        let key = format!("{} {database}", table.service);
        let is_known = self.counts().schemas.contains_key(&key);
        if !is_known {
            let schema = self.read_schema(call, database).await?;
            self.counts().schemas.insert(key.clone(), schema);
        }
        let (reply, counts) = (json_of(reply), self.counts());
        let records = reply["records"].as_array().into_iter().flatten().chain([&reply["record"]]);
        Ok(records.flat_map(|record| expanded_in(table, record, &counts.schemas[&key])).collect())
    }

    fn note_replayed(&self, record: Target, known: Known) {
        self.effects.findings().records.learn(&record, known);
        self.counts().replayed_records.insert(record);
    }

    /// Notes the versions that the invocation's own write has produced, and the records that a stored reply returns.
    pub(super) fn note_written(&self, write: &RecordWrite, begun: &Begun, reply: &StreamReply) {
        let reply = json_of(reply);
        for (at, (part, record)) in parts(&write.request).iter().zip(&write.records).enumerate() {
            let field = |one: &str, many: &str| reply.get(many).map_or(&reply[one], |all| &all[at]);
            if operation(&write.call, part) == "delete" {
                self.effects.findings().records.delete(record);
                continue;
            }
            let written = field("version", "versions");
            for (record, known) in
                records_of(record, &json!({"record": field("record", "records"), "version": written}))
            {
                // A pass that replaces the journal can store no guard until it has repeated every write.
                if begun.is_repeated && !self.effects.lock().pass.mode.replaces_journal() {
                    self.note_replayed(record, known);
                } else {
                    self.counts().replayed_records.remove(&record);
                }
            }
            let known = self.effects.findings().records.get(record);
            // The new version of a record that somebody else has edited must not hide that edit.
            let (name, unseen) = (digest(record), known.version.saturating_add(1)..version(written));
            let is_edit = |entry: &Entry| matches!(entry, Entry::Edited(of, at) if *of == name && unseen.contains(at));
            let is_edited = self.effects.lock().pass.entries.iter().any(is_edit);
            if self.counts().replayed_records.contains(record) && (!is_edited || Mutant::HideEdit.is_on()) {
                self.effects.findings().records.learn(record, known.after(part, version(written)));
            }
        }
    }

    /// Sends a retry's write to `db`, whose entry is stored.
    pub(super) async fn send_guarded(
        &self,
        call: GuestCall,
        write: &RecordWrite,
        begun: &Begun,
        frees: bool,
    ) -> Result<StreamReply> {
        let is_stale = write.records.iter().any(|record| self.is_stale(write, record));
        // Parallel writes to one record must each know the version that the one before has produced.
        let turns = self.counts().guarded_writes.clone();
        let _turn = if is_stale { Some(turns.lock().await) } else { None };
        let stored = self.effects.lock().pass.entries.iter().find_map(|entry| match entry {
            Entry::Guard(guarded, versions) if *guarded == begun.write => Some(versions.clone()),
            _ => None,
        });
        let guard = match stored {
            Some(guard) => guard,
            None if !is_stale || checks_versions(&write.request) || Mutant::NeverGuard.is_on() => vec![],
            // A journalled write may never have arrived, so it needs a guard too.
            None if begun.is_repeated && Mutant::GuardOnlyNewWrites.is_on() => vec![],
            None => self.store_guard(write, begun, frees).await,
        };
        let reply = match guard.is_empty() {
            true => self.send(call).await,
            false => match self.send(GuestCall { json: with_guard(&write.request, &guard), ..call.clone() }).await {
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
        let likeliest = write.records.iter().zip(guard).max_by_key(|(_, version)| **version);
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

    /// Ends the attempt as the loss of its node would.
    pub(super) async fn interrupt<T: 'static>(&self, error: Error) -> T {
        self.effects.stop(Stop::Blocked(error.by_cluster().with_outcome(Outcome::Unknown))).await
    }

    /// Reads the replayed records of a write again. Any other part, and a second one for a record, gets the default.
    async fn check_records(&self, write: &RecordWrite) -> Result<Vec<Found>> {
        let mut versions = vec![];
        for (at, (part, record)) in parts(&write.request).iter().zip(&write.records).enumerate() {
            let is_replayed = self.counts().replayed_records.contains(record);
            if !self.is_stale(write, record) || write.records[..at].contains(record) {
                versions.push(Found::default());
                continue;
            }
            let known = self.effects.findings().records.get(record);
            let json = json!({"table": record.place, "id": record.id}).to_string();
            let current = match self.send(self.call_of(&write.call.service, "Get", json)).await {
                Ok(reply) => records_of(record, &json_of(&reply)).pop().map(|(_, current)| current).unwrap_or_default(),
                Err(error) if error.code == 404 => Known::default(),
                // Code that may not read the record is guarded by the version alone.
                Err(error) if matches!(error.code, 400 | 403) => known.clone(),
                Err(error) => return Err(error),
            };
            let is_edited = match is_replayed {
                true => !known.is_current(&current, part),
                false => Box::pin(self.has_other_rows(record)).await?,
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
        for (found, record) in versions.iter().zip(&write.records) {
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

impl RecordRead {
    /// Returns the records of a reply, or the one that it shows to be missing.
    fn records(&self, reply: &Result<StreamReply>) -> Vec<(Target, Known)> {
        let mut records = match reply {
            Ok(reply) if self.is_of_records => records_of(&self.asked, &json_of(reply)),
            Err(error) if self.is_of_records && error.code == 404 => vec![],
            _ => return vec![],
        };
        if records.is_empty() && !self.asked.id.is_empty() && !self.has_query {
            records.push((self.asked.clone(), Known::default()));
        }
        records
    }
}

impl RecordWrite {
    /// Returns whether the write could undo an edit of `record`. With `where`, the code has stated its own condition.
    fn overwrites(&self, record: &Target) -> bool {
        let is_blind = |part: &Value| match operation(&self.call, part).as_str() {
            _ if is_set(&part["where"]) => false,
            "update" | "upsert" => replaces_fields(part),
            other => other == "delete",
        };
        parts(&self.request).iter().zip(&self.records).any(|(part, target)| target == record && is_blind(part))
    }
}

fn with_guard(request: &Value, guard: &[i64]) -> String {
    let mut request = request.clone();
    for (at, version) in guard.iter().enumerate().filter(|(_, version)| **version != 0) {
        let part = if request["writes"].is_array() { &mut request["writes"][at] } else { &mut request };
        if let Some(fields) = part.as_object_mut() {
            fields.remove("ifVersion");
            fields.insert("if_version".into(), version.to_string().into());
        }
    }
    exact::print(request.to_string())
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

pub(super) fn json_of(reply: &StreamReply) -> Value {
    exact::parse(&String::from_utf8_lossy(&reply.response.body.0)).unwrap_or_default()
}
