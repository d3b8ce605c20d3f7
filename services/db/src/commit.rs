//! Commits writes at the head of a table.
//!
//! The head decides every write, including those to records in other parts. Parts therefore never refuse a write, and a
//! batch is atomic.

use super::api::{inner::*, *};
use super::head::{STUBS, Stub, TableState};
use super::part::{self, Record};
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::versions;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeMap;

/// The number of parts besides the head.
const PARTS: u64 = 16;
/// A head of this size takes no more records, however few it has.
const SPLIT_BYTES: u64 = 1 << 30;
/// With the entries of all indexes of all writes, this stays within what one command of a part may change.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// Where a record is.
enum Location {
    Local(Record),
    Remote(Stub),
}

/// Writes that are being decided on.
struct Commit {
    state: TableState,
    bytes: usize,
    patches: BTreeMap<u8, Vec<Patch>>,
    removals: BTreeMap<u8, Vec<String>>,
    /// Takes the new records that the head has no room for: all to one part, so that they are one message.
    spill_to: u8,
}

pub fn commit(tx: &mut Tx, req: CommitRequest) -> Result<BatchResponse> {
    let (state, spill_to) = (TableState::load(tx)?, (1 + tx.random() % PARTS) as u8);
    let mut commit = Commit { state, bytes: 0, patches: BTreeMap::new(), removals: BTreeMap::new(), spill_to };
    let (mut reply, count) = (BatchResponse::default(), req.writes.len());
    for (at, mut write) in req.writes.into_iter().enumerate() {
        if write.id.is_empty() {
            write.id = tx.new_id();
            write.record.0.insert("id".into(), write.id.as_str().into());
        }
        reply.ids.push(write.id.clone());
        reply.versions.push(commit.write(tx, write).map_err(|error| of_write(error, at, count))?);
    }
    for (part, patches) in commit.patches {
        commit.state.send_store(tx, part, patches)?;
    }
    for (part, ids) in commit.removals {
        commit.state.send_remove(tx, part, RemoveRequest { ids, ..Default::default() })?;
    }
    commit.state.save(tx).map(|_| reply)
}

/// An endpoint of its own, so that a full disk lets it through.
pub fn erase(tx: &mut Tx, EraseRequest { table, id, if_version }: EraseRequest) -> Result<Done> {
    let writes = vec![Write { op: Op::Delete, id, if_version, ..Default::default() }];
    commit(tx, CommitRequest { table, writes }).map(|_| Done {})
}

/// Says which of several writes is refused.
pub fn of_write(error: Error, at: usize, count: usize) -> Error {
    if count == 1 { error } else { Error { detail: format!("writes[{at}]: {}", error.detail), ..error } }
}

pub fn not_found() -> Error {
    NOT_FOUND.because("update failed: not found")
}

impl Commit {
    /// Returns the write's version.
    fn write(&mut self, tx: &mut Tx, write: Write) -> Result<i64> {
        let held = match part::record(tx, &write.id)? {
            Some(record) => Some(Location::Local(record)),
            None if self.state.is_spread() => tx.get_at(&STUBS, &SortKey::text(&write.id))?.map(Location::Remote),
            None => None,
        };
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

    fn delete(&mut self, tx: &mut Tx, held: Location, id: &str) -> Result<i64> {
        match held {
            Location::Local(record) => self.state.own.remove(tx, &record)?,
            Location::Remote(stub) => {
                tx.delete_at(&STUBS, &SortKey::text(id))?;
                self.removals.entry(stub.part).or_default().push(id.into());
            }
        }
        self.state.head.count -= 1;
        self.state.log_change(tx, "delete", id)
    }

    fn store(&mut self, tx: &mut Tx, held: Option<Location>, write: Write) -> Result<i64> {
        let head = &mut self.state.head;
        if held.is_none() {
            if head.count >= head.max_rows {
                return Err(FULL.because(format!("the table holds at most {} records", head.max_rows)));
            }
            head.count += 1;
        }
        let version = self.state.log_change(tx, if held.is_some() { "update" } else { "create" }, &write.id)?;
        let patch = Patch { id: write.id, version, set: write.record, unset: write.unset };
        let bytes = match held {
            Some(Location::Local(old)) => self.state.own.store(tx, Some(old), patch)?,
            Some(Location::Remote(stub)) => self.store_remote(tx, Stub { version, ..stub }, patch)?,
            None if self.has_room() => self.state.own.store(tx, None, patch)?,
            None => self.store_remote(tx, Stub { part: self.spill_to, version, sizes: BTreeMap::new() }, patch)?,
        };
        if bytes > RECORD_BYTES_MAX {
            return Err(BAD_RECORD.because(format!("record: would have {bytes} bytes, of at most {RECORD_BYTES_MAX}")));
        }
        self.bytes += bytes;
        if self.bytes > BATCH_BYTES_MAX {
            return Err(
                BATCH_TOO_LARGE.because(format!("the records would have over {BATCH_BYTES_MAX} bytes together"))
            );
        }
        Ok(version)
    }

    /// A unique index has to see all records, so they stay with it.
    fn has_room(&self) -> bool {
        let TableState { head, own, .. } = &self.state;
        (own.count < head.split_rows && own.bytes < SPLIT_BYTES)
            || own.indexes.iter().any(|index| index.unique && !index.has_failed())
    }

    /// Returns the size that the record will have.
    fn store_remote(&mut self, tx: &mut Tx, mut stub: Stub, patch: Patch) -> Result<usize> {
        stub.sizes.retain(|name, _| !patch.unset.contains(name));
        for (name, value) in &patch.set.0 {
            stub.sizes.insert(name.clone(), format!("{}:{value},", Value::from(name.as_str())).len());
        }
        tx.put_at(&STUBS, &SortKey::text(&patch.id), &stub)?;
        self.patches.entry(stub.part).or_default().push(patch);
        // Two braces, and one comma less.
        Ok(stub.sizes.values().sum::<usize>() + 1)
    }
}
