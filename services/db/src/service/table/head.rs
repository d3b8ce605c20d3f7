//! The head of a table: its first part, which numbers every change and forwards writes to the other parts.

use super::jump::{self, JUMP};
use super::part::{DROPPED, PART, Part};
use super::rules::RULES;
use crate::api::{inner::*, *};
use crate::service::index::{self, FieldIndex, State};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeMap;
use std::time::Duration;

pub static HEAD: Row<Head> = Row::new("head");
/// Exists if the head and another part disagree because one of them has lost writes.
pub static DAMAGED: Row<()> = Row::new("damaged");
/// A summary of each record that is stored in another part of the table, by id.
pub static STUBS: Table<SortKey, Stub> = Table::new("stubs").large();
/// The operation and record id of recent changes. It is a ring buffer, so nothing has to be deleted.
pub static CHANGES: Table<i64, (String, String)> = Table::new("changes");

/// Tests keep few changes, so that the ring buffer wraps around.
pub const CHANGES_KEPT: Limit<i64> = Limit { normal: 10_000, in_tests: 300 };
const SPLIT_ROWS: i64 = 1_000_000;
/// How long a dropped table stays marked as dropped. A retried handler may still use a table id that it looked up
/// earlier, so this must exceed the seven days for which the replies to a job's calls are kept.
pub const DROPPED_FOR: Duration = Duration::from_secs(8 * 86_400);

#[derive(Serialize, Deserialize)]
pub struct Head {
    /// The number of records in all parts.
    pub count: i64,
    pub version: i64,
    pub split_rows: i64,
    pub max_rows: i64,
    pub scan_rows: i64,
    pub indexes_made: i64,
    /// The number of messages that have been sent to each part.
    marks: BTreeMap<u8, i64>,
}

/// The head's summary of a record in another part. It holds enough for the head to accept or reject any write to that
/// record.
#[derive(Serialize, Deserialize)]
pub struct Stub {
    pub part: u8,
    pub version: i64,
    /// The number of bytes that each top-level field contributes to the record's size.
    pub sizes: BTreeMap<String, usize>,
}

impl Default for Head {
    fn default() -> Head {
        let (split_rows, max_rows, scan_rows) = (SPLIT_ROWS, ROWS_MAX, SCAN_ROWS_MAX);
        Head { count: 0, version: 0, split_rows, max_rows, scan_rows, indexes_made: 0, marks: BTreeMap::new() }
    }
}

/// The state stored in a table's first part (the head): the state of the whole table, and that of the part itself.
pub struct TableState {
    pub head: Head,
    pub own: Part,
    table: String,
    /// Whether this command has logged a change. If so, the version has already skipped any versions lost in a restore.
    has_logged: bool,
}

impl TableState {
    pub fn load(rows: &impl Read) -> Result<TableState> {
        let (own, head) = (Part::load(rows)?, rows.get_or_default(&HEAD)?);
        Ok(TableState { own, head, table: rows.key().into(), has_logged: false })
    }

    pub fn save(self, tx: &mut Tx) -> Result<Done> {
        tx.put(&HEAD, &self.head)?;
        tx.put(&PART, &self.own).map(|()| Done {})
    }

    pub fn is_spread(&self) -> bool {
        self.head.count > self.own.count
    }

    /// The other parts that were ever written to.
    pub fn parts(&self) -> Vec<u8> {
        self.head.marks.keys().copied().collect()
    }

    /// Makes queries read a part with `count` records, and returns whether the head had lost it.
    pub fn adopt(&mut self, part: u8, count: i64) -> bool {
        let was_lost = !self.head.marks.contains_key(&part);
        if was_lost {
            self.head.marks.insert(part, 0);
            self.head.count += count;
        }
        was_lost
    }

    pub fn other(&self, part: u8) -> Other {
        Other { part: format!("{}#{part}", self.table), mark: self.head.marks.get(&part).copied().unwrap_or(0) }
    }

    /// Returns the parts other than the head that may hold records.
    pub fn others(&self) -> Vec<Other> {
        self.parts().into_iter().filter(|_| self.is_spread()).map(|part| self.other(part)).collect()
    }

    /// Returns the change's version.
    pub fn log_change(&mut self, tx: &mut Tx, op: &str, id: &str) -> Result<i64> {
        if !std::mem::replace(&mut self.has_logged, true) {
            self.head.version = jump::past_lost_versions(tx, self.head.version, CHANGES_KEPT.get())?;
        }
        self.head.version += 1;
        tx.put_at(&CHANGES, &(self.head.version % CHANGES_KEPT.get()), &(op.into(), id.into()))?;
        Ok(self.head.version)
    }

    fn next_message(&mut self, to: u8) -> Other {
        *self.head.marks.entry(to).or_default() += 1;
        self.other(to)
    }

    pub fn send_store(&mut self, tx: &mut Tx, to: u8, patches: Vec<Patch>) -> Result<()> {
        let indexes = self.own.indexes.iter().filter(|index| !index.unique);
        let indexes: Vec<_> =
            indexes.map(|index| Indexed { number: index.number, field: index.field.clone() }).collect();
        for patches in self.in_portions(patches) {
            let Other { part, mark } = self.next_message(to);
            tx.send(StoreRequest { part, mark, indexes: indexes.clone(), patches })?.or_parked();
        }
        Ok(())
    }

    pub fn send_remove(&mut self, tx: &mut Tx, to: u8, what: RemoveRequest) -> Result<()> {
        for ids in self.in_portions(what.ids) {
            let Other { part, mark } = self.next_message(to);
            tx.send(RemoveRequest { part, mark, ids, ..what })?.or_parked();
        }
        Ok(())
    }

    /// Splits changes into the contents of one or more messages.
    fn in_portions<T>(&self, mut changes: Vec<T>) -> Vec<Vec<T>> {
        let (size, mut portions) = (index::changes_at_once(&self.own.indexes), vec![]);
        while changes.len() > size {
            portions.push(changes.drain(..size).collect());
        }
        portions.push(changes);
        portions
    }
}

pub fn clear(tx: &mut Tx, _: ClearRequest) -> Result<Done> {
    let mut state = TableState::load(tx)?;
    for part in state.parts() {
        state.send_remove(tx, part, RemoveRequest { all: true, ..Default::default() })?;
    }
    tx.delete_table(&STUBS);
    if tx.get(&DAMAGED)?.is_some() {
        tx.delete(&DAMAGED)?;
    }
    state.own.clear(tx);
    state.head.count = 0;
    state.log_change(tx, "truncate", "")?;
    state.save(tx)
}

pub fn add_index(tx: &mut Tx, req: AddIndexRequest) -> Result<CreateIndexResponse> {
    let mut state = TableState::load(tx)?;
    state.own.indexes.retain(|index| !(index.field == req.field && index.has_failed()));
    if let Some(index) = state.own.indexes.iter().find(|index| index.field == req.field) {
        if index.unique == req.unique {
            return Ok(CreateIndexResponse { ready: index.state == State::Ready && !state.is_spread() });
        }
        let kind = if index.unique { "a unique index" } else { "an index that is not unique" };
        return Err(ALREADY_EXISTS.because(format!("field {} has {kind} already: drop it first", req.field)));
    }
    if state.own.indexes.len() == INDEXES_MAX {
        return Err(FULL.because(format!("a table has at most {INDEXES_MAX} indexes")));
    }
    if req.unique && state.is_spread() {
        return Err(SPREAD.because("unique: a unique index cannot be added once the table has grown to several parts"));
    }
    state.head.indexes_made += 1;
    let mut index = FieldIndex { unique: req.unique, ..FieldIndex::new(state.head.indexes_made, req.field) };
    index.build(tx)?;
    let ready = index.state == State::Ready && !state.is_spread();
    state.own.indexes.push(index);
    for part in state.parts() {
        state.send_store(tx, part, vec![])?;
    }
    state.save(tx).map(|_| CreateIndexResponse { ready })
}

pub fn end_index(tx: &mut Tx, req: EndIndexRequest) -> Result<Done> {
    let mut state = TableState::load(tx)?;
    let found = state.own.indexes.iter().find(|index| index.field == req.field);
    let index = found.ok_or_else(|| NOT_FOUND.because(format!("field {} has no index", req.field)))?.number;
    state.own.drop_index(tx, index)?;
    for part in state.parts() {
        state.send_remove(tx, part, RemoveRequest { index, ..Default::default() })?;
    }
    state.save(tx)
}

pub fn limit(tx: &mut Tx, req: LimitRequest) -> Result<Done> {
    let mut state = TableState::load(tx)?;
    let Head { split_rows, max_rows, scan_rows, .. } = &mut state.head;
    for (limit, given) in [(split_rows, req.split_rows), (max_rows, req.max_rows), (scan_rows, req.scan_rows)] {
        if given > 0 {
            *limit = given;
        }
    }
    state.save(tx)
}

pub fn set_search(tx: &mut Tx, SetSearchRequest { table, index }: SetSearchRequest) -> Result<Done> {
    let old = TableState::load(tx)?.own.search_index().map(|old| old.field.clone()).unwrap_or_default();
    if old != index && !old.is_empty() {
        end_index(tx, EndIndexRequest { table: table.clone(), field: old.clone() })?;
    }
    if old != index && !index.is_empty() {
        add_index(tx, AddIndexRequest { table, field: index, unique: false })?;
    }
    Ok(Done {})
}

/// Deletes one part of a dropped table. The first part (the head) forwards the request to the table's other parts.
pub fn end(tx: &mut Tx, _: EndRequest) -> Result<Done> {
    let state = TableState::load(tx)?;
    for part in state.parts() {
        tx.send(EndRequest { part: state.other(part).part })?.or_parked();
    }
    tx.delete_all()?;
    tx.put_until(&DROPPED, &(), tx.now().plus(DROPPED_FOR)).map(|()| Done {})
}

pub fn look(view: &View, _: LookRequest) -> Result<Looked> {
    let state = TableState::load(view)?;
    let Head { count, version, split_rows, max_rows, scan_rows, .. } = state.head;
    let (others, indexes) = (state.others(), state.own.indexes.iter().map(FieldIndex::shown).collect());
    let (count, parts) = (count as i32, 1 + others.len() as i32);
    let table = DescribeTableResponse { count, version, parts, indexes, split_rows, max_rows, scan_rows };
    Ok(Looked { table, others })
}

pub fn inspect(view: &View, _: InspectRequest) -> Result<Inspected> {
    let state = TableState::load(view)?;
    let search = state.own.search_index().map(|index| index.field.clone()).unwrap_or_default();
    Ok(Inspected { version: state.head.version, rules: view.get_or_default(&RULES)?.rules, search })
}

/// Returns the first entries of the change log after a version. `last` is the table's version.
pub fn logged(view: &View, last: i64, after: i64) -> Result<Vec<Logged>> {
    logged_within(view, last, after, &[])
}

/// Like [`logged`], but leaves out the entries outside some ascending ranges, if any are given.
pub fn logged_within(view: &View, last: i64, after: i64, ranges: &[VersionRange]) -> Result<Vec<Logged>> {
    let gone = || {
        CHANGES_GONE.because(format!("after: the table is at version {last} and keeps {} changes", CHANGES_KEPT.get()))
    };
    let versions = view.get_or_default(&JUMP)?.versions_after(after, last, CHANGES_KEPT.get()).ok_or_else(gone)?;
    let change = |version: i64| {
        let (op, id) = view.get_at(&CHANGES, &(version % CHANGES_KEPT.get()))?.ok_or_else(gone)?;
        Ok(Logged { version, op, id })
    };
    let range_of = |version: i64| ranges.get(ranges.partition_point(|range| range.until < version));
    let versions = versions.take_while(|version| ranges.last().is_none_or(|range| *version <= range.until));
    let versions = versions.filter(|version| range_of(*version).is_none_or(|range| range.after < *version));
    versions.take(CHANGES_AT_ONCE).map(change).collect()
}
