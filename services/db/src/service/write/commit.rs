//! Commits writes at the head of a table. A large table is split into parts, and the first part is its head.
//!
//! The head accepts or rejects every write, including those to records in other parts. The other parts therefore never
//! refuse a write, and a batch is atomic.

use super::positions::Positions;
use crate::api::{inner::*, *};
use crate::service::index::unique::Duplicate;
use crate::service::record::stored::Record;
use crate::service::table::head::{STUBS, Stub, TableState};
use crate::service::table::history::Recorder;
use crate::service::table::part;
use crate::service::unparsed::bodies::ObjectText;
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::versions;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeMap;

/// The number of parts over which a large table spreads its records, in addition to its first part (the head).
const PARTS: u64 = 16;
/// Once a table's first part (the head) has this many bytes, new records go to other parts, whatever its record count.
const SPLIT_BYTES: u64 = 1 << 30;
/// The size limit of a batch. It keeps the writes and all their index entries within the limit on how much one command
/// may write.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// Where a record is.
enum Location {
    Local(Record),
    Remote(Stub),
}

/// The state of a commit while the head checks and applies its writes.
struct Commit {
    state: TableState,
    /// The recorder of replaced records, if the table keeps a history.
    recorder: Option<Recorder>,
    /// The changes to records in the table's other parts, by part. Each part must add the old records to its history.
    replaced: BTreeMap<u8, Vec<Logged>>,
    bytes: usize,
    /// The duplicates that the current write has made in unique indexes.
    duplicates: Vec<Duplicate>,
    patches: BTreeMap<u8, Vec<Patch>>,
    removals: BTreeMap<u8, Vec<String>>,
    /// The part that receives the new records that do not fit in the head. They all go to one part, so that they need
    /// only one message.
    spill_to: u8,
}

/// Applies all writes atomically, or fails.
pub fn commit(tx: &mut Tx, CommitRequest { writes, .. }: CommitRequest) -> Result<Committed> {
    let state = TableState::load(tx)?;
    let spill_to = (1 + tx.random() % PARTS) as u8;
    let recorder = if writes.iter().all(|write| write.op == Op::Create) { None } else { Recorder::if_wanted(tx)? };
    let (replaced, patches, removals) = Default::default();
    let mut commit = Commit { state, recorder, replaced, bytes: 0, duplicates: vec![], patches, removals, spill_to };
    let mut duplicates = vec![];
    let (mut reply, positions) = (Committed::default(), Positions::among(writes.len()));
    for (at, CommitEntry { op, id, record, unset, if_version }) in writes.into_iter().enumerate() {
        let mut write = Write { op, id, record: ObjectText(record).parsed()?, unset, if_version, ..Default::default() };
        // No record has an id that has just been generated.
        let held = if write.id.is_empty() { Ok(None) } else { commit.locate(tx, &write.id) };
        if write.id.is_empty() {
            write.id = tx.new_id();
            write.record.0.insert("id".into(), write.id.as_str().into());
        }
        reply.ids.push(write.id.clone());
        let version = held.and_then(|held| commit.write(tx, write, held));
        reply.versions.push(version.map_err(|error| positions.write(error, at))?);
        duplicates.extend(commit.duplicates.drain(..).map(|duplicate| (at, duplicate)));
    }
    for (index, (at, duplicate)) in duplicates.iter().enumerate() {
        let later = duplicates[index + 1..].iter().map(|(_, later)| later);
        duplicate.check(tx, later).map_err(|error| positions.write(error, *at))?;
    }
    commit.recorder.map_or(Ok(()), |recorder| recorder.finish(tx))?;
    // Messages to a part arrive in order, so the part copies the old records to its history before it applies the
    // writes.
    for (part, changes) in commit.replaced {
        tx.send(KeepRequest { part: commit.state.other(part).part, changes })?.or_parked();
    }
    for (part, patches) in commit.patches {
        commit.state.send_store(tx, part, patches)?;
    }
    for (part, ids) in commit.removals {
        commit.state.send_remove(tx, part, RemoveRequest { ids, ..Default::default() })?;
    }
    commit.state.save(tx).map(|_| reply)
}

/// Deletes one record. This is a separate endpoint, so that it can be allowed when the disk is full.
pub fn erase(tx: &mut Tx, DeleteRecordRequest { table, id, if_version }: DeleteRecordRequest) -> Result<Done> {
    let writes = vec![CommitEntry { op: Op::Delete, id, record: ObjectText::default().0, unset: vec![], if_version }];
    commit(tx, CommitRequest { table, writes }).map(|_| Done {})
}

pub fn not_found() -> Error {
    NOT_FOUND.because("update failed: not found")
}

impl Commit {
    fn locate(&self, tx: &Tx, id: &str) -> Result<Option<Location>> {
        Ok(match part::record(tx, id)? {
            Some(record) => Some(Location::Local(record)),
            None if self.state.is_spread() => tx.get_at(&STUBS, &SortKey::text(id))?.map(Location::Remote),
            None => None,
        })
    }

    /// Returns the write's version. `held` is the record that has its id.
    fn write(&mut self, tx: &mut Tx, write: Write, held: Option<Location>) -> Result<i64> {
        let version = held
            .as_ref()
            .map(|(Location::Local(Record { version, .. }) | Location::Remote(Stub { version, .. }))| *version);
        match (write.op, version) {
            (Op::Create, Some(_)) => return Err(ALREADY_EXISTS.because("record already exists")),
            (Op::Update, None) => return Err(not_found()),
            _ => versions::check(version, false, write.if_version)?,
        }
        match (write.op, held) {
            (Op::Delete, None) => Ok(0),
            (Op::Delete, Some(held)) => self.delete(tx, held, &write.id),
            (_, held) => self.store(tx, held, write),
        }
    }

    /// Adds a change to the log, and the record that it replaces to the history. Returns the change's version.
    fn log(&mut self, tx: &mut Tx, op: &str, id: &str, held: Option<&Location>) -> Result<i64> {
        let version = self.state.log_change(tx, op, id)?;
        match (&mut self.recorder, held) {
            (Some(recorder), Some(Location::Local(old))) => recorder.add(tx, version, old)?,
            (Some(_), Some(Location::Remote(stub))) => {
                self.replaced.entry(stub.part).or_default().push(Logged { version, op: op.into(), id: id.into() });
            }
            _ => {}
        }
        Ok(version)
    }

    fn delete(&mut self, tx: &mut Tx, held: Location, id: &str) -> Result<i64> {
        let version = self.log(tx, "delete", id, Some(&held))?;
        match held {
            Location::Local(record) => self.state.own.remove(tx, &record)?,
            Location::Remote(stub) => {
                tx.delete_at(&STUBS, &SortKey::text(id))?;
                self.removals.entry(stub.part).or_default().push(id.into());
            }
        }
        self.state.head.count -= 1;
        Ok(version)
    }

    fn store(&mut self, tx: &mut Tx, held: Option<Location>, write: Write) -> Result<i64> {
        let head = &mut self.state.head;
        if held.is_none() {
            if head.count >= head.max_rows {
                return Err(FULL.because(format!("the table holds at most {} records", head.max_rows)));
            }
            head.count += 1;
        }
        let version = self.log(tx, if held.is_some() { "update" } else { "create" }, &write.id, held.as_ref())?;
        let patch = Patch { id: write.id, version, set: write.record, unset: write.unset };
        let bytes = match held {
            Some(Location::Local(old)) => self.store_local(tx, Some(old), patch)?,
            Some(Location::Remote(stub)) => self.store_remote(tx, Stub { version, ..stub }, patch)?,
            None if self.has_room() => self.store_local(tx, None, patch)?,
            None => self.store_remote(tx, Stub { part: self.spill_to, version, sizes: BTreeMap::new() }, patch)?,
        };
        if bytes > RECORD_BYTES_MAX {
            return Err(
                BAD_RECORD.because(format!("record: would have {bytes} bytes, and the limit is {RECORD_BYTES_MAX}"))
            );
        }
        self.bytes += bytes;
        if self.bytes > BATCH_BYTES_MAX {
            return Err(
                BATCH_TOO_LARGE.because(format!("the records would have over {BATCH_BYTES_MAX} bytes together"))
            );
        }
        Ok(version)
    }

    /// Returns whether the table's first part (the head) accepts new records. It always does if the table has a unique
    /// index, because that index must see all records.
    fn has_room(&self) -> bool {
        let TableState { head, own, .. } = &self.state;
        (own.count < head.split_rows && own.bytes < SPLIT_BYTES)
            || own.indexes.iter().any(|index| index.unique && !index.has_failed())
    }

    fn store_local(&mut self, tx: &mut Tx, old: Option<Record>, patch: Patch) -> Result<usize> {
        let (bytes, duplicates) = self.state.own.store(tx, old, patch)?;
        self.duplicates.extend(duplicates);
        Ok(bytes)
    }

    /// Queues a write to a record in another part of the table, and returns the size that the record will have.
    fn store_remote(&mut self, tx: &mut Tx, mut stub: Stub, patch: Patch) -> Result<usize> {
        stub.sizes.retain(|name, _| !patch.unset.contains(name));
        for (name, value) in &patch.set.0 {
            stub.sizes.insert(name.clone(), format!("{}:{value},", Value::from(name.as_str())).len());
        }
        tx.put_at(&STUBS, &SortKey::text(&patch.id), &stub)?;
        self.patches.entry(stub.part).or_default().push(patch);
        // Each field's size includes a comma. The JSON object adds two braces and has no comma after its last field.
        Ok(stub.sizes.values().sum::<usize>() + 1)
    }
}
