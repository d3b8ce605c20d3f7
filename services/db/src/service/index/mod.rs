//! Secondary indexes. Their entries are written in the same commit as the record, and a new index is built over the
//! existing records in batches.
//!
//! | key | used for |
//! |---|---|
//! | index, `0`, value, id | ranges of values, and pages in the order of the field |
//! | index, `1`, value, place | pages of one value in the order of creation; a unique index needs none |
//! | index, `2`, place | the records in which the path passes through an [array](arrays) |
//!
//! `place` is the record's [key](place). The value of a [compound](definition) index consists of its fields' values.
//!
//! A table's [search index](postings) is managed like the others, but has other keys.

pub mod arrays;
pub mod condition;
pub mod definition;
pub mod instants;
mod outdated;
pub mod portion;
pub mod postings;
pub mod rebuild;
pub mod replacement;
pub mod unique;

use super::record::document::Object;
use super::record::field;
use super::record::keys::{self, Key};
use super::record::stored::{self, FieldReader, RECORDS, Record, place};
use crate::api::{inner::*, *};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeSet;
use std::time::Duration;
use unique::Duplicate;

/// The entries of all indexes. Each value is a record's `created` version, from which [`place`] computes the record's
/// key.
pub static ENTRIES: Table<SortKey, i64> = Table::new("entries");

/// The number of records that one command of an index build handles. Tests use few, so that they can write in the
/// middle of a build.
pub const BUILD_ROWS: Limit<usize> = Limit { normal: 1000, in_tests: 5 };
pub const BUILD_BYTES: usize = 2 << 20;
/// The most bytes of index entries that one command writes or deletes, either to build an index or to apply writes that
/// the table's first part has forwarded.
const ENTRIES_BYTES: usize = 2300 << 10;
pub const BUILD_PAUSE: Duration = Duration::from_millis(1);

#[derive(Clone, Serialize, Deserialize)]
pub struct FieldIndex {
    /// Numbers start at 1. Number 0 is the index of ids, which every table has.
    pub number: i64,
    /// The [name](definition) of the index.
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
    /// The index is [`outdated`]. Each of its keys has the values that backfills have given it.
    Outdated(Vec<Vec<SortKey>>),
}

/// Returns the top-level names in the name of an index.
pub fn indexed_names(index: &str) -> Vec<String> {
    let paths = if field::is_search(index) { postings::fields(index) } else { definition::paths(index) };
    paths.iter().map(|path| field::split_first(path).0.into_owned()).collect()
}

pub fn entry_of_id(id: &str) -> SortKey {
    entry_of_id_key(&SortKey::text(id))
}

/// Like [`entry_of_id`], for an id that is already encoded as a sort key.
pub fn entry_of_id_key(id: &SortKey) -> SortKey {
    entry(0, 0, &id.0, &id.0)
}

/// Returns a key of the table above.
fn entry(index: i64, kind: u8, value: &[u8], record: &[u8]) -> SortKey {
    SortKey([&index.to_be_bytes()[..], &[kind], value, record].concat())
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

    /// Returns whether the index has a record whose first field is `text`.
    pub fn has_first_value(&self, rows: &impl Read, text: &str) -> Result<bool> {
        let Some(first) = definition::layout(&self.field).first().cloned() else { return Ok(false) };
        let value = SortKey::of(Some(&text.into())).directed(first.direction());
        Ok(rows.scan(&ENTRIES).only(&self.by_value().then(&value)).first()?.is_some())
    }

    fn entries(&self, value: &SortKey, id: &str, created: i64) -> impl Iterator<Item = SortKey> + use<> {
        let second = (!self.unique).then(|| entry(self.number, 1, &value.0, &place(created).0));
        [entry(self.number, 0, &value.0, &SortKey::text(id).0)].into_iter().chain(second)
    }

    fn remove(&self, tx: &mut Tx, value: &SortKey, id: &str, created: i64) -> Result<()> {
        self.entries(value, id, created).try_for_each(|key| tx.delete_at(&ENTRIES, &key))
    }

    /// Updates a record's index entries from its old to its new content. Returns the size of the entries that it wrote.
    fn refile(
        &self,
        tx: &mut Tx,
        id: &str,
        created: i64,
        mut documents: [Option<Object>; 2],
        duplicates: &mut Vec<Duplicate>,
    ) -> Result<usize> {
        for document in &mut documents {
            if !document.map_or(Ok(true), |it| definition::covers(&self.field, it))? {
                *document = None;
            }
        }
        let ([old, new], layout) = (documents, definition::layout(&self.field));
        let [was, is] = documents.map(|of| of.map_or(Some(BTreeSet::new()), |of| definition::values(&layout, of, id)));
        match (&was, &is) {
            (None, Some(_)) => tx.delete_at(&ENTRIES, &self.through_arrays().then(&place(created)))?,
            // A backfill can make a record's entries too large without listing the record.
            (_, None) if was.is_some() || self.is_outdated() => {
                tx.put_at(&ENTRIES, &self.through_arrays().then(&place(created)), &created)?
            }
            _ => {}
        }
        let may_move = self.is_outdated() && (was != is || was.is_none());
        let (mut was, is) = (was.unwrap_or_default(), is.unwrap_or_default());
        if let Some(old) = old.filter(|_| may_move) {
            was = self.stored_values(tx, old, id)?;
        }
        let [was_missing, is_missing] = [old, new].map(|of| of.is_some_and(|of| instants::was_missing(self, of)));
        instants::start_scan(tx, self)?;
        if was_missing && (was != is || !is_missing) {
            // The old entries are under "missing" or under the time, depending on whether they have been migrated.
            was.insert(SortKey::of(None));
            std::mem::take(&mut was).iter().try_for_each(|value| self.remove(tx, value, id, created))?;
        }
        was.difference(&is).try_for_each(|value| self.remove(tx, value, id, created))?;
        let added = if was.is_empty() { is } else { &is - &was };
        for value in &added {
            if self.unique && new.is_some_and(|new| must_be_unique(&layout, new, value)) {
                let holders = self.holders(tx, value, 1)?;
                if holders.iter().any(|holder| *holder != created) {
                    duplicates.push(Duplicate { index: self.clone(), value: value.clone(), id: id.into(), created });
                }
            }
            self.entries(value, id, created).try_for_each(|key| tx.put_at(&ENTRIES, &key, &created))?;
        }
        Ok(definition::entries_bytes(&added, id))
    }

    pub fn erase(&self, tx: &mut Tx) -> Result<()> {
        tx.delete_range(&ENTRIES, &self.by_value(), &self.through_arrays().end());
        if field::is_search(&self.field) {
            postings::erase_words(tx)?;
        }
        for progress in [&arrays::SCANNED, &instants::REFILED] {
            if tx.get_at(progress, &self.number)?.is_some() {
                tx.delete_at(progress, &self.number)?;
            }
        }
        Ok(())
    }

    /// Indexes the next batch of records, and sets a timer for the rest.
    pub fn build(&mut self, tx: &mut Tx) -> Result<()> {
        let State::Building(mut last) = self.state else { return Ok(()) };
        if last == 0 {
            arrays::track_new(tx, self)?;
            instants::track_new(tx, self)?;
        }
        let (tracks_arrays, mut written) = (arrays::is_tracked(tx, self)?, 0);
        let mut reader = FieldReader::of(indexed_names(&self.field));
        for record in stored::batch(tx, last, BUILD_ROWS.get(), BUILD_BYTES)? {
            if written > ENTRIES_BYTES {
                break;
            }
            last = record.created;
            if field::is_search(&self.field) {
                postings::mark(tx, self, record.created)?;
                continue;
            }
            let document = reader.read(&record)?;
            let mut duplicates = vec![];
            written += self.refile(tx, &record.id, record.created, [None, Some(document)], &mut duplicates)?;
            unique::refuse(&duplicates)?;
            if tracks_arrays {
                arrays::add(tx, self, document, record.created)?;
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

/// A record is exempt from a unique index if one of its values is null or missing.
fn must_be_unique(layout: &[Key], document: Object, value: &SortKey) -> bool {
    match keys::is_compound(layout) {
        true => layout.iter().all(|key| !document.key(&key.field).is_nothing()),
        false => !value.is_nothing(),
    }
}

fn reader_for(indexes: &[FieldIndex]) -> FieldReader {
    FieldReader::of(indexes.iter().flat_map(|index| indexed_names(&index.field)))
}

/// Estimates the size of a record's entries in these indexes.
pub fn entries_bytes(indexes: &[FieldIndex], record: &Record) -> Result<usize> {
    let mut reader = reader_for(indexes);
    let document = reader.read(record)?;
    let values = |index: &FieldIndex| definition::values(&definition::layout(&index.field), document, &record.id);
    Ok(indexes.iter().filter_map(values).map(|values| definition::entries_bytes(&values, &record.id)).sum())
}

/// Returns how many records one message from a table's first part may change in another part that has these indexes.
/// That part must not refuse the message, so even the largest possible entries have to fit into one command.
pub fn changes_at_once(indexes: &[FieldIndex]) -> usize {
    let record_bytes: usize = indexes.iter().map(|index| definition::entries_bytes_max(&index.field)).sum();
    // A change deletes the old entries and writes the new ones.
    (ENTRIES_BYTES / (2 * record_bytes).max(1)).max(1)
}

/// Updates a record's entries in all indexes. Values are always read from the stored JSON text, so that the entries
/// that are removed are exactly those that were inserted. The caller must check the duplicates before it commits.
pub fn update(
    tx: &mut Tx,
    indexes: &[FieldIndex],
    created: i64,
    old: Option<&Record>,
    new: Option<&Record>,
) -> Result<Vec<Duplicate>> {
    let mut duplicates = vec![];
    let Some(Record { id, .. }) = old.or(new).filter(|_| !indexes.is_empty()) else { return Ok(duplicates) };
    let (mut old_reader, mut new_reader) = (None, None);
    let old = old.map(|record| old_reader.insert(reader_for(indexes)).read(record)).transpose()?;
    let new = new.map(|record| new_reader.insert(reader_for(indexes)).read(record)).transpose()?;
    for index in indexes.iter().filter(|index| !index.has_failed()) {
        if field::is_search(&index.field) {
            postings::update(tx, index, created, [old, new])?;
            continue;
        }
        if arrays::is_tracked(tx, index)? {
            old.into_iter().try_for_each(|old| arrays::remove(tx, index, old, created))?;
            new.into_iter().try_for_each(|new| arrays::add(tx, index, new, created))?;
        }
        index.refile(tx, id, created, [old, new], &mut duplicates)?;
    }
    Ok(duplicates)
}

fn build_later(tx: &mut Tx) -> Result<()> {
    tx.set_timer("build", tx.now().plus(BUILD_PAUSE), BuildRequest { part: stored::part_id(tx) })
}

/// Advances the build of the oldest unfinished index, and the scans for arrays and instants. Returns whether
/// there was such an index, in which case the caller must store `indexes`.
pub fn advance(tx: &mut Tx, indexes: &mut [FieldIndex]) -> Result<bool> {
    let mut waiting = indexes.iter_mut().filter(|index| matches!(index.state, State::Building(_)));
    let Some(index) = waiting.next() else {
        arrays::scan(tx, indexes)?;
        return instants::scan(tx, indexes).map(|()| false);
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
    arrays::scan(tx, indexes)?;
    // The entries of two batches would be too much for one command, so the scan of `instant()` indexes is left to a
    // later command.
    instants::resume(tx, indexes)?;
    Ok(true)
}
