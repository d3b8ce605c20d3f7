//! Secondary indexes. Their entries are written in the same commit as the record, and a new index is built over the
//! existing records in batches.
//!
//! | key | used for |
//! |---|---|
//! | index, `0`, value, id | ranges of values, and pages in the order of the field |
//! | index, `1`, value, place | pages of one value in the order of creation; a unique index needs none |
//! | index, `2`, place | the records in which the path passes through an [array](arrays) |
//!
//! A table's [search index](postings) is managed like the others, but has other keys.

pub mod arrays;
pub mod postings;

use super::table::part::{PART, Part, RECORDS, Record, place};
use crate::api::{inner::*, *};
use sdk::prelude::*;
use service_support_query::sort_key::SortKey;
use std::time::Duration;

/// The entries of all indexes. Each value is a record's `created` version, from which [`place`] computes the record's
/// key.
pub static ENTRIES: Table<SortKey, i64> = Table::new("entries");

/// The number of records that one command of an index build handles. Tests use few, so that they can write in the
/// middle of a build.
pub const BUILD_ROWS: usize = if cfg!(test) { 5 } else { 1000 };
pub const BUILD_BYTES: usize = 2 << 20;
pub const BUILD_PAUSE: Duration = Duration::from_millis(1);

#[derive(Clone, Serialize, Deserialize)]
pub struct FieldIndex {
    /// Numbers start at 1. Number 0 is the index of ids, which every table has.
    pub number: i64,
    pub field: String,
    pub unique: bool,
    pub state: State,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    /// The index is being built. It contains the records up to this `created` version, and every value written since
    /// the build began.
    Building(i64),
    Ready,
    Failed(String),
}

pub fn entry_of_id(id: &str) -> SortKey {
    let id = SortKey::text(id);
    FieldIndex::of_ids().by_value().then(&id).then(&id)
}

impl FieldIndex {
    pub fn new(number: i64, field: String) -> FieldIndex {
        FieldIndex { number, field, unique: false, state: State::Building(0) }
    }

    pub fn of_ids() -> FieldIndex {
        FieldIndex { number: 0, field: "id".into(), unique: true, state: State::Ready }
    }

    pub fn has_failed(&self) -> bool {
        matches!(self.state, State::Failed(_))
    }

    pub fn by_value(&self) -> SortKey {
        SortKey([&self.number.to_be_bytes()[..], &[0]].concat())
    }

    pub fn by_creation(&self) -> SortKey {
        SortKey([&self.number.to_be_bytes()[..], &[1]].concat())
    }

    pub fn through_arrays(&self) -> SortKey {
        SortKey([&self.number.to_be_bytes()[..], &[2]].concat())
    }

    fn entries(&self, value: &SortKey, id: &str, created: i64) -> impl Iterator<Item = SortKey> {
        let second = (!self.unique).then(|| self.by_creation().then(value).then(&place(created)));
        [self.by_value().then(value).then(&SortKey::text(id))].into_iter().chain(second)
    }

    fn insert(&self, tx: &mut Tx, value: &SortKey, id: &str, created: i64) -> Result<()> {
        if self.unique && !value.is_nothing() {
            let holder = tx.scan(&ENTRIES).only(&self.by_value().then(value)).first()?;
            if holder.is_some_and(|(_, holder)| holder != created) {
                return Err(NOT_UNIQUE.because(format!("record {id} has the same {} as another", self.field)));
            }
        }
        self.entries(value, id, created).try_for_each(|key| tx.put_at(&ENTRIES, &key, &created))
    }

    pub fn erase(&self, tx: &mut Tx) -> Result<()> {
        tx.delete_range(&ENTRIES, &self.by_value(), &self.through_arrays().end());
        if postings::is_search(&self.field) {
            tx.delete_table(&postings::INDEXED);
        }
        if tx.get_at(&arrays::SCANNED, &self.number)?.is_some() {
            tx.delete_at(&arrays::SCANNED, &self.number)?;
        }
        Ok(())
    }

    /// Indexes the next batch of records, and sets a timer for the rest.
    pub fn build(&mut self, tx: &mut Tx) -> Result<()> {
        let State::Building(mut last) = self.state else { return Ok(()) };
        if last == 0 {
            arrays::track_new(tx, self)?;
        }
        let tracks_arrays = arrays::is_tracked(tx, self)?;
        for (_, record) in tx.scan(&RECORDS).after(&place(last)).within(BUILD_BYTES).take(BUILD_ROWS)? {
            last = record.created;
            if postings::is_search(&self.field) {
                postings::mark(tx, self, record.created)?;
                continue;
            }
            let document = record.document()?;
            self.insert(tx, &document.key(&self.field), &record.id, record.created)?;
            if tracks_arrays {
                arrays::add(tx, self, &document, record.created)?;
            }
        }
        if tx.scan(&RECORDS).after(&place(last)).first()?.is_none() {
            self.state = State::Ready;
            return Ok(());
        }
        self.state = State::Building(last);
        build_later(tx)
    }

    pub fn shown(&self) -> IndexState {
        let failure = if let State::Failed(why) = &self.state { why.clone() } else { String::new() };
        IndexState { field: self.field.clone(), unique: self.unique, ready: self.state == State::Ready, failure }
    }
}

/// Moves a record's entries. Values are always read from the stored text, so that what is removed is what was inserted.
pub fn update(
    tx: &mut Tx,
    indexes: &[FieldIndex],
    created: i64,
    old: Option<&Record>,
    new: Option<&Record>,
) -> Result<()> {
    let Some(Record { id, .. }) = old.or(new).filter(|_| !indexes.is_empty()) else { return Ok(()) };
    let documents = [old.map(Record::document).transpose()?, new.map(Record::document).transpose()?];
    for index in indexes.iter().filter(|index| !index.has_failed()) {
        if postings::is_search(&index.field) {
            postings::update(tx, index, created, &documents)?;
            continue;
        }
        if arrays::is_tracked(tx, index)? {
            documents[0].iter().try_for_each(|old| arrays::remove(tx, index, old, created))?;
            documents[1].iter().try_for_each(|new| arrays::add(tx, index, new, created))?;
        }
        let [was, is] = documents.each_ref().map(|of| of.as_ref().map(|of| of.key(&index.field)));
        if was == is {
            continue;
        }
        if let Some(value) = was {
            index.entries(&value, id, created).try_for_each(|key| tx.delete_at(&ENTRIES, &key))?;
        }
        if let Some(value) = is {
            index.insert(tx, &value, id, created)?;
        }
    }
    Ok(())
}

fn build_later(tx: &mut Tx) -> Result<()> {
    tx.set_timer("build", tx.now().plus(BUILD_PAUSE), BuildRequest { part: tx.key().into() })
}

/// Advances the build of the oldest unfinished index, and the scan for arrays.
pub fn build(tx: &mut Tx, _: BuildRequest) -> Result<Done> {
    let mut part = Part::load(tx)?;
    let mut waiting = part.indexes.iter_mut().filter(|index| matches!(index.state, State::Building(_)));
    let Some(index) = waiting.next() else {
        return arrays::scan(tx, &part.indexes).map(|()| Done {});
    };
    match index.build(tx) {
        Err(error) if error.is(&NOT_UNIQUE) => {
            index.erase(tx)?;
            index.state = State::Failed(error.detail);
        }
        built => built?,
    }
    if waiting.next().is_some() {
        build_later(tx)?;
    }
    arrays::scan(tx, &part.indexes)?;
    tx.put(&PART, &part).map(|()| Done {})
}
