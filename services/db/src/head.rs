//! The head of a table: it numbers every change, and tells the table's other parts what to do.

use super::api::{inner::*, *};
use super::index::{FieldIndex, State};
use super::part::{DROPPED, PART, Part};
use sdk::prelude::*;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeMap;
use std::time::Duration;

pub static HEAD: Row<Head> = Row::new("head");
/// Of the records in other parts, by id.
pub static STUBS: Table<SortKey, Stub> = Table::new("stubs").large();
/// What happened to which id. A ring, so that nothing has to be deleted.
pub static CHANGES: Table<i64, (String, String)> = Table::new("changes");

/// Few in tests, so that one goes round.
pub const CHANGES_KEPT: i64 = if cfg!(test) { 300 } else { 10_000 };
const CHANGES_AT_ONCE: usize = 256;
const SPLIT_ROWS: i64 = 1_000_000;
/// Longer than any handler can be retried with the id that it was told: a job's calls are kept for seven days.
pub const DROPPED_FOR: Duration = Duration::from_secs(8 * 86_400);

#[derive(Serialize, Deserialize)]
pub struct Head {
    /// In all parts.
    pub count: i64,
    pub version: i64,
    pub split_rows: i64,
    pub max_rows: i64,
    pub scan_rows: i64,
    indexes_made: i64,
    /// By part: how many messages it was sent.
    marks: BTreeMap<u8, i64>,
}

/// Enough of a record in another part to decide on every write to it here.
#[derive(Serialize, Deserialize)]
pub struct Stub {
    pub part: u8,
    pub version: i64,
    /// What each top-level field adds to the record's size.
    pub sizes: BTreeMap<String, usize>,
}

impl Default for Head {
    fn default() -> Head {
        let (split_rows, max_rows, scan_rows) = (SPLIT_ROWS, ROWS_MAX, SCAN_ROWS_MAX);
        Head { count: 0, version: 0, split_rows, max_rows, scan_rows, indexes_made: 0, marks: BTreeMap::new() }
    }
}

/// A head and its own part.
pub struct Ledger {
    pub head: Head,
    pub own: Part,
    table: String,
}

impl Ledger {
    pub fn load(rows: &impl Read) -> Result<Ledger> {
        Ok(Ledger { own: Part::load(rows)?, head: rows.get_or_default(&HEAD)?, table: rows.key().into() })
    }

    pub fn save(self, tx: &mut Tx) -> Result<Done> {
        tx.put(&HEAD, &self.head)?;
        tx.put(&PART, &self.own).map(|()| Done {})
    }

    pub fn is_spread(&self) -> bool {
        self.head.count > self.own.count
    }

    /// All that were ever written to.
    pub fn parts(&self) -> Vec<u8> {
        self.head.marks.keys().copied().collect()
    }

    pub fn other(&self, part: u8) -> Other {
        Other { part: format!("{}#{part}", self.table), mark: self.head.marks.get(&part).copied().unwrap_or(0) }
    }

    /// The parts beside the head that may hold records.
    pub fn others(&self) -> Vec<Other> {
        self.parts().into_iter().filter(|_| self.is_spread()).map(|part| self.other(part)).collect()
    }

    /// Returns the change's version.
    pub fn note(&mut self, tx: &mut Tx, op: &str, id: &str) -> Result<i64> {
        self.head.version += 1;
        tx.put_at(&CHANGES, &(self.head.version % CHANGES_KEPT), &(op.into(), id.into()))?;
        Ok(self.head.version)
    }

    fn next_message(&mut self, to: u8) -> Other {
        *self.head.marks.entry(to).or_default() += 1;
        self.other(to)
    }

    pub fn send_store(&mut self, tx: &mut Tx, to: u8, patches: Vec<Patch>) -> Result<()> {
        let Other { part, mark } = self.next_message(to);
        let indexes = self.own.indexes.iter().filter(|index| !index.unique);
        let indexes = indexes.map(|index| Indexed { number: index.number, field: index.field.clone() }).collect();
        tx.send(StoreRequest { part, mark, indexes, patches }).map(|sent| sent.or_parked())
    }

    pub fn send_remove(&mut self, tx: &mut Tx, to: u8, what: RemoveRequest) -> Result<()> {
        let Other { part, mark } = self.next_message(to);
        tx.send(RemoveRequest { part, mark, ..what }).map(|sent| sent.or_parked())
    }
}

pub fn clear(tx: &mut Tx, _: ClearRequest) -> Result<Done> {
    let mut ledger = Ledger::load(tx)?;
    for part in ledger.parts() {
        ledger.send_remove(tx, part, RemoveRequest { all: true, ..Default::default() })?;
    }
    tx.delete_table(&STUBS);
    ledger.own.clear(tx);
    ledger.head.count = 0;
    ledger.note(tx, "truncate", "")?;
    ledger.save(tx)
}

pub fn add_index(tx: &mut Tx, req: AddIndexRequest) -> Result<CreateIndexResponse> {
    let mut ledger = Ledger::load(tx)?;
    ledger.own.indexes.retain(|index| !(index.field == req.field && index.has_failed()));
    if ledger.own.indexes.iter().any(|index| index.field == req.field) {
        return Err(ALREADY_EXISTS.because(format!("field {} has an index already", req.field)));
    }
    if ledger.own.indexes.len() == INDEXES_MAX {
        return Err(FULL.because(format!("a table has at most {INDEXES_MAX} indexes")));
    }
    if req.unique && ledger.is_spread() {
        return Err(
            SPREAD.because("unique: the table has spread over several parts; such an index must come before that")
        );
    }
    ledger.head.indexes_made += 1;
    let mut index = FieldIndex { unique: req.unique, ..FieldIndex::new(ledger.head.indexes_made, req.field) };
    index.build(tx)?;
    let ready = index.state == State::Ready && !ledger.is_spread();
    ledger.own.indexes.push(index);
    for part in ledger.parts() {
        ledger.send_store(tx, part, vec![])?;
    }
    ledger.save(tx).map(|_| CreateIndexResponse { ready })
}

pub fn end_index(tx: &mut Tx, req: EndIndexRequest) -> Result<Done> {
    let mut ledger = Ledger::load(tx)?;
    let found = ledger.own.indexes.iter().find(|index| index.field == req.field);
    let index = found.ok_or_else(|| NOT_FOUND.because(format!("field {} has no index", req.field)))?.number;
    ledger.own.drop_index(tx, index);
    for part in ledger.parts() {
        ledger.send_remove(tx, part, RemoveRequest { index, ..Default::default() })?;
    }
    ledger.save(tx)
}

pub fn limit(tx: &mut Tx, req: LimitRequest) -> Result<Done> {
    let mut ledger = Ledger::load(tx)?;
    let Head { split_rows, max_rows, scan_rows, .. } = &mut ledger.head;
    for (limit, given) in [(split_rows, req.split_rows), (max_rows, req.max_rows), (scan_rows, req.scan_rows)] {
        if given > 0 {
            *limit = given;
        }
    }
    ledger.save(tx)
}

/// Of a head, and then of each of its parts.
pub fn end(tx: &mut Tx, _: EndRequest) -> Result<Done> {
    let ledger = Ledger::load(tx)?;
    for part in ledger.parts() {
        tx.send(EndRequest { part: ledger.other(part).part })?.or_parked();
    }
    tx.delete_all()?;
    tx.put_until(&DROPPED, &(), tx.now().plus(DROPPED_FOR)).map(|()| Done {})
}

pub fn look(view: &View, _: LookRequest) -> Result<Looked> {
    let ledger = Ledger::load(view)?;
    let Head { count, version, split_rows, max_rows, scan_rows, .. } = ledger.head;
    let (others, indexes) = (ledger.others(), ledger.own.indexes.iter().map(FieldIndex::shown).collect());
    let (count, parts) = (count as i32, 1 + others.len() as i32);
    let table = DescribeTableResponse { count, version, parts, indexes, split_rows, max_rows, scan_rows };
    Ok(Looked { table, others })
}

pub fn changes(view: &View, req: ChangesRequest) -> Result<Changes> {
    let last = Ledger::load(view)?.head.version;
    let gone =
        || CHANGES_GONE.because(format!("after: the table is at version {last} and keeps {CHANGES_KEPT} changes"));
    if !(last - CHANGES_KEPT..=last).contains(&req.after) {
        return Err(gone());
    }
    let change = |version: i64| {
        let (op, id) = view.get_at(&CHANGES, &(version % CHANGES_KEPT))?.ok_or_else(gone)?;
        Ok(Change { version, op, id })
    };
    Ok(Changes { changes: (req.after + 1..=last).take(CHANGES_AT_ONCE).map(change).collect::<Result<_>>()? })
}
