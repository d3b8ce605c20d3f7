//! A part of a table: some of its records and their index entries. A table's head is its first part.

use super::history;
use crate::api::{inner::*, *};
use crate::service::index::unique::Duplicate;
use crate::service::index::{self, ENTRIES, FieldIndex, postings};
use crate::service::record::field;
use crate::service::record::stored::{RECORDS, Record, place, row_at};
use crate::service::record::upgrades;
use sdk::prelude::*;

pub static PART: Row<Part> = Row::new("part");
/// The tombstone of a dropped table. It keeps a write that was still in flight from recreating the table.
pub static DROPPED: Row<()> = Row::new("dropped").expiring();

#[derive(Default, Serialize, Deserialize)]
pub struct Part {
    pub count: i64,
    /// The size of the records. Only standalone tables use it, so it ignores [`upgrades`].
    pub bytes: u64,
    /// The sequence number of the last message from the table's first part (the head), which forwards all writes.
    pub mark: i64,
    pub indexes: Vec<FieldIndex>,
}

pub fn has(rows: &impl Read, id: &str) -> Result<bool> {
    Ok(created(rows, id)?.is_some())
}

/// Returns the version at which the record with this id was created.
pub fn created(rows: &impl Read, id: &str) -> Result<Option<i64>> {
    rows.get_at(&ENTRIES, &index::entry_of_id(id))
}

pub fn record(rows: &impl Read, id: &str) -> Result<Option<Record>> {
    created(rows, id)?.map(|created| row_at(rows, created)?.upgraded(&upgrades::of(rows)?)).transpose()
}

impl Part {
    /// Loads the part's state, which is empty if nothing was ever written. It fails if the table has been dropped.
    pub fn load(rows: &impl Read) -> Result<Part> {
        match rows.get(&PART)? {
            Some(part) => Ok(part),
            None if rows.get(&DROPPED)?.is_some() => Err(NO_TABLE.because("the table was dropped during the call")),
            None => Ok(Part::default()),
        }
    }

    /// Loads the part for the head's message number `mark`, and tells the head if that is not the next one.
    fn receiving(tx: &mut Tx, mark: i64) -> Result<Part> {
        let part = Part::load(tx)?;
        if mark != part.mark + 1
            && let Some(announcement) = part.announcement(tx.key())
        {
            tx.send(announcement.has_gap(true))?.or_parked();
        }
        Ok(Part { mark, ..part })
    }

    /// Returns the message that describes this part to its head, or `None` if `key` is that of a head.
    pub fn announcement(&self, key: &str) -> Option<RejoinRequest> {
        let (table, part) = key.split_once('#')?;
        Some(RejoinRequest { table: table.into(), part: part.parse().ok()?, count: self.count, has_gap: false })
    }

    /// Applies `patch` to a record and its index entries, and returns the record's new size and its duplicates.
    pub fn store(&mut self, tx: &mut Tx, old: Option<Record>, patch: Patch) -> Result<(usize, Vec<Duplicate>)> {
        let new = Record::patched(old.as_ref(), patch)?;
        self.replace(tx, old.as_ref(), &new).map(|duplicates| (new.json.len(), duplicates))
    }

    /// Stores a record and its index entries in place of `old`. The caller must check the duplicates before it commits.
    pub fn replace(&mut self, tx: &mut Tx, old: Option<&Record>, new: &Record) -> Result<Vec<Duplicate>> {
        let created = new.created;
        let duplicates = index::update(tx, &self.indexes, created, old, Some(new))?;
        tx.put_at(&RECORDS, &place(created), new)?;
        match old {
            Some(old) => self.bytes = self.bytes.saturating_sub(old.json.len() as u64),
            None => {
                tx.put_at(&ENTRIES, &index::entry_of_id(&new.id), &created)?;
                self.count += 1;
            }
        }
        self.bytes += new.json.len() as u64;
        Ok(duplicates)
    }

    pub fn remove(&mut self, tx: &mut Tx, old: &Record) -> Result<()> {
        index::update(tx, &self.indexes, old.created, Some(old), None)?;
        self.count -= 1;
        self.bytes = self.bytes.saturating_sub(old.json.len() as u64);
        tx.delete_at(&ENTRIES, &index::entry_of_id(&old.id))?;
        tx.delete_at(&RECORDS, &place(old.created))
    }

    pub fn clear(&mut self, tx: &mut Tx) {
        tx.delete_table(&RECORDS);
        tx.delete_table(&ENTRIES);
        tx.delete_table(&postings::INDEXED);
        history::clear(tx);
        (self.count, self.bytes) = (0, 0);
    }

    pub fn search_index(&self) -> Option<&FieldIndex> {
        self.indexes.iter().find(|index| field::is_search(&index.field))
    }

    pub fn drop_index(&mut self, tx: &mut Tx, number: i64) -> Result<()> {
        self.indexes.extract_if(.., |index| index.number == number).try_for_each(|index| index.erase(tx))
    }
}

pub fn store(tx: &mut Tx, req: StoreRequest) -> Result<Done> {
    let mut part = Part::receiving(tx, req.mark)?;
    for Indexed { number, field } in req.indexes {
        if part.indexes.iter().all(|index| index.number != number) {
            let mut index = FieldIndex::new(number, field);
            index.build(tx)?;
            part.indexes.push(index);
        }
    }
    for patch in req.patches {
        let old = record(tx, &patch.id)?;
        part.store(tx, old, patch)?;
    }
    tx.put(&PART, &part).map(|()| Done {})
}

pub fn remove(tx: &mut Tx, req: RemoveRequest) -> Result<Done> {
    let mut part = Part::receiving(tx, req.mark)?;
    for id in &req.ids {
        if let Some(old) = record(tx, id)? {
            part.remove(tx, &old)?;
        }
    }
    if req.all {
        part.clear(tx);
    }
    part.drop_index(tx, req.index)?;
    tx.put(&PART, &part).map(|()| Done {})
}

pub fn build_indexes(tx: &mut Tx, _: BuildRequest) -> Result<Done> {
    let mut part = Part::load(tx)?;
    if index::advance(tx, &mut part.indexes)? {
        tx.put(&PART, &part)?;
    }
    Ok(Done {})
}

pub fn index_words(tx: &mut Tx, _: IndexWordsRequest) -> Result<Done> {
    if let Some(index) = Part::load(tx)?.search_index() {
        postings::index_words(tx, index)?;
    }
    Ok(Done {})
}
