//! The search index of a table. It is one of the table's [indexes](super), and its name lists its fields, as in
//! `search["title","tags"]`. If it stems words, its language follows, as in `search["title"] in english`. A *word* is then
//! any of a word's [forms](crate::service::record::text).
//!
//! | key | used for |
//! |---|---|
//! | index, `0`, place | the *pending* records, which have changed since their words were indexed |
//! | index, `1`, word, `0`, place | the *postings*: the records that have a word |
//!
//! A posting's value is the word's [score](Text::word_scores) in the record, so that most searches read no record
//! outside their page. It is stored with its bits inverted, which makes it negative. A posting without a score holds the
//! record's `created` version, like other entries. Those of long words have none, nor have those from before format 8
//! until their records have been [indexed again](rescore).
//!
//! A batch can change more words than one command may write, so a write only marks its records as pending, and a timer
//! indexes them. A search reads the pending records as well as the postings, and therefore sees every write at once.

use super::{BUILD_PAUSE, ENTRIES, FieldIndex, indexed_names};
use crate::api::{inner::*, *};
use crate::service::record::document::Object;
use crate::service::record::stored::{self, FieldReader, RECORDS, Record, place};
use crate::service::record::text::{Term, Text, Wanted};
use crate::service::record::upgrades;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::{SortKey, Span};
use service_support_text::stems::Language;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The words under which each record has postings, keyed by the record's `created` version. A table has at most one
/// search index.
pub static INDEXED: Table<i64, BTreeSet<String>> = Table::new("indexed_words").large();

/// No pending record has a lower `created` version than this. Scans begin here, because the storage engine would
/// otherwise step over every mark that has been deleted since its last compaction.
pub static FIRST_PENDING: Row<i64> = Row::new("first_pending");
/// The `created` version of the last record that [`rescore`] has reached. The row exists only while that runs.
pub static RESCORED: Row<i64> = Row::new("words_rescored");

/// The timer waits this long after a write, so that all writes in that period are indexed together.
pub const INDEX_DELAY: Duration = Duration::from_millis(100);
const TIMER: &str = "words";
const BEFORE_LANGUAGE: &str = " in ";
/// The longest name of a search index. It equals the limit on a field name in the messages between the parts of a
/// table.
const NAME_BYTES_MAX: usize = 256;
/// Postings store only a prefix of a long word. That is enough, because a record that is found by it is then tested
/// against the search.
const WORD_BYTES_MAX: usize = 32;
/// A shorter word cannot be the prefix that stands for a long one, which ends before a character of up to four bytes.
const SCORED_BYTES_MAX: usize = WORD_BYTES_MAX - 4;
/// A search keeps the pending records in memory if there are fewer than this.
const PENDING_LISTED_MAX: Limit<usize> = Limit { normal: 256, in_tests: 3 };
/// One command stops at this many records, changed postings or bytes of records.
const BATCH_ROWS: Limit<usize> = Limit { normal: 500, in_tests: 5 };
const BATCH_POSTINGS: usize = 4000;
const BATCH_BYTES: usize = 256 << 10;

/// Returns the name of the search index of these canonical fields.
pub fn name(fields: &[String], language: Option<Language>) -> Result<String> {
    let name = unchecked_name(fields, language);
    if name.len() > NAME_BYTES_MAX {
        return Err(BAD_PATH.because(format!("fields: the index's name, {name}, is over {NAME_BYTES_MAX} bytes")));
    }
    Ok(name)
}

fn unchecked_name(fields: &[String], language: Option<Language>) -> String {
    let end = language.map_or_else(String::new, |language| format!("{BEFORE_LANGUAGE}{}", language.name));
    format!("search{}{end}", serde_json::Value::from(fields))
}

/// Returns the name that an index has after its fields have been renamed.
pub fn renamed(name: &str, rename: impl Fn(&str) -> String) -> String {
    unchecked_name(&Vec::from_iter(fields(name).iter().map(|field| rename(field))), language(name))
}

/// Splits a name after its list of fields.
fn split(name: &str) -> (&str, &str) {
    name.split_at(name.rfind(']').map_or(0, |at| at + 1))
}

/// Returns the fields in a [`name`].
pub fn fields(name: &str) -> Vec<String> {
    split(name).0.strip_prefix("search").and_then(|list| serde_json::from_str(list).ok()).unwrap_or_default()
}

/// Returns the language in a [`name`].
pub fn language(name: &str) -> Option<Language> {
    split(name).1.strip_prefix(BEFORE_LANGUAGE).and_then(Language::named)
}

fn pending(index: &FieldIndex) -> SortKey {
    index.by_value()
}

/// Returns the range that has the marks of all pending records.
fn pending_span(rows: &impl Read, index: &FieldIndex) -> Result<Span> {
    let first = rows.get_or_default(&FIRST_PENDING)?;
    Ok(Span { from: pending(index).then(&place(first)), to: pending(index).end() })
}

fn shortened(word: &str) -> &str {
    &word[..word.floor_char_boundary(WORD_BYTES_MAX)]
}

/// The common prefix of the postings of the words that start with `start`.
fn starting(index: &FieldIndex, start: &str) -> SortKey {
    index.by_creation().then(&SortKey(shortened(start).into()))
}

/// Returns the common prefix of a word's postings. The prefix ends with a zero byte, which no word contains.
fn of_word(index: &FieldIndex, word: &str) -> SortKey {
    starting(index, word).then(&SortKey(vec![0]))
}

fn posting(index: &FieldIndex, word: &str, created: i64) -> SortKey {
    SortKey([&index.number.to_be_bytes()[..], &[1], shortened(word).as_bytes(), &[0], &created.to_be_bytes()].concat())
}

/// Returns the ranges of index entries that cover every record containing `term`.
pub fn spans(rows: &impl Read, index: &FieldIndex, term: &Term) -> Result<Vec<Span>> {
    let postings: BTreeSet<SortKey> = match term {
        Term::Word(stems) => stems.iter().map(|stem| of_word(index, stem)).collect(),
        Term::Prefix(start) => [starting(index, start)].into(),
    };
    Ok(std::iter::once(pending_span(rows, index)?).chain(postings.into_iter().map(Span::under)).collect())
}

/// Returns the `created` version of the record that an entry in [`spans`] refers to, and its score if it has one.
pub fn decode(key: &[u8], value: i64) -> (i64, Option<f64>) {
    (i64::from_be_bytes(*key.last_chunk().expect("the key ends with a place")), score_of(value))
}

/// Returns the key that an entry in [`spans`] would have for another record.
pub fn with_created(key: &[u8], created: i64) -> SortKey {
    SortKey([&key[..key.len() - size_of::<i64>()], &created.to_be_bytes()].concat())
}

fn score_of(value: i64) -> Option<f64> {
    (value < 0).then(|| f64::from_bits(!value as u64))
}

/// What the postings say about a record in a search.
pub enum Verdict {
    Score(f64),
    NoMatch,
    /// The record's own text must decide.
    Unknown,
}

/// Scores records from a search index that is ready.
pub struct Scorer<'a> {
    index: &'a FieldIndex,
    wanted: &'a Wanted,
    /// The pending records in ascending order, unless there are many.
    pending: Option<Vec<i64>>,
}

impl<'a> Scorer<'a> {
    pub fn new(rows: &impl Read, index: &'a FieldIndex, wanted: &'a Wanted) -> Result<Scorer<'a>> {
        let Span { from, to } = pending_span(rows, index)?;
        let marks = rows.scan(&ENTRIES).from(&from).before(&to).take(PENDING_LISTED_MAX.get())?;
        let is_short = marks.len() < PENDING_LISTED_MAX.get();
        Ok(Scorer { index, wanted, pending: is_short.then(|| marks.into_iter().map(|(_, created)| created).collect()) })
    }

    /// `known` is the score of one term, if its posting has been read already.
    pub fn judge(&self, rows: &impl Read, created: i64, known: Option<(&Term, f64)>) -> Result<Verdict> {
        let is_pending = match &self.pending {
            Some(listed) => listed.binary_search(&created).is_ok(),
            None => rows.get_at(&ENTRIES, &pending(self.index).then(&place(created)))?.is_some(),
        };
        if is_pending {
            return Ok(Verdict::Unknown);
        }
        let mut sum = self.wanted.has_only_words().then_some(0.0);
        for term in self.wanted.terms() {
            let Some(form) = term.only_form() else { continue };
            let score = match known.filter(|(read, _)| *read == term) {
                Some((_, score)) => Some(score),
                None => match rows.get_at(&ENTRIES, &posting(self.index, form, created))? {
                    Some(value) => score_of(value),
                    None => return Ok(Verdict::NoMatch),
                },
            };
            sum = sum.zip(score).map(|(sum, score)| sum + score);
        }
        Ok(sum.map_or(Verdict::Unknown, Verdict::Score))
    }
}

/// Marks a record as pending, unless a write has left its searched fields as they were.
pub fn update(tx: &mut Tx, index: &FieldIndex, created: i64, old_and_new: [Option<Object>; 2]) -> Result<()> {
    match old_and_new {
        [Some(old), Some(new)] if fields(&index.field).iter().all(|field| old.values(field) == new.values(field)) => {
            Ok(())
        }
        _ => mark(tx, index, created),
    }
}

/// Marks a record as pending.
pub fn mark(tx: &mut Tx, index: &FieldIndex, created: i64) -> Result<()> {
    tx.put_at(&ENTRIES, &pending(index).then(&place(created)), &created)?;
    if created < tx.get_or_default(&FIRST_PENDING)? {
        tx.put(&FIRST_PENDING, &created)?;
    }
    if tx.timer(TIMER)?.is_some() { Ok(()) } else { index_after(tx, INDEX_DELAY) }
}

fn index_after(tx: &mut Tx, delay: Duration) -> Result<()> {
    tx.set_timer(TIMER, tx.now().plus(delay), IndexWordsRequest { part: stored::part_id(tx) })
}

/// Has all records indexed again in the background, so that their postings get scores. Searches go on meanwhile.
pub fn rescore(tx: &mut Tx) -> Result<()> {
    tx.put(&RESCORED, &0)?;
    index_after(tx, INDEX_DELAY)
}

/// Deletes what a search index stores beside its entries.
pub fn erase_words(tx: &mut Tx) -> Result<()> {
    tx.delete_table(&INDEXED);
    tx.delete(&FIRST_PENDING)?;
    tx.delete(&RESCORED)
}

/// Brings the postings of the next batch of pending records up to date. With any room that is left, it goes on with
/// [`rescore`].
pub fn index_words(tx: &mut Tx, index: &FieldIndex) -> Result<()> {
    let Span { from, to } = pending_span(tx, index)?;
    let (upgrades, mut batch) = (upgrades::of(tx)?, Batch::new(index));
    for (mark, created) in tx.scan(&ENTRIES).from(&from).before(&to).take(BATCH_ROWS.get() + 1)? {
        if batch.is_full() {
            tx.put(&FIRST_PENDING, &created)?;
            return index_after(tx, BUILD_PAUSE);
        }
        let record = tx.get_at(&RECORDS, &place(created))?.map(|row| row.upgraded(&upgrades)).transpose()?;
        batch.index(tx, created, record.as_ref())?;
        tx.delete_at(&ENTRIES, &mark)?;
    }
    tx.put(&FIRST_PENDING, &i64::MAX)?;
    let Some(after) = tx.get(&RESCORED)? else { return Ok(()) };
    match batch.index_following(tx, after)? {
        Some(last) => tx.put(&RESCORED, &last).and_then(|()| index_after(tx, INDEX_DELAY)),
        None => tx.delete(&RESCORED),
    }
}

/// The records whose words one command indexes.
pub(super) struct Batch<'a> {
    index: &'a FieldIndex,
    fields: Vec<String>,
    language: Option<Language>,
    reader: FieldReader,
    records: usize,
    postings: usize,
    bytes: usize,
}

impl<'a> Batch<'a> {
    pub(super) fn new(index: &'a FieldIndex) -> Batch<'a> {
        let (fields, language) = (fields(&index.field), language(&index.field));
        let reader = FieldReader::of(indexed_names(&index.field));
        Batch { index, fields, language, reader, records: 0, postings: 0, bytes: 0 }
    }

    pub(super) fn is_full(&self) -> bool {
        self.records >= BATCH_ROWS.get() || self.postings >= BATCH_POSTINGS || self.bytes >= BATCH_BYTES
    }

    /// Indexes the records after a `created` version until the batch is full. Returns the version from which the next
    /// batch goes on, or `None` if no record is left.
    fn index_following(&mut self, tx: &mut Tx, mut last: i64) -> Result<Option<i64>> {
        for record in stored::batch(tx, last, BATCH_ROWS.get(), BATCH_BYTES)? {
            if self.is_full() {
                break;
            }
            self.index(tx, record.created, Some(&record))?;
            last = record.created;
        }
        Ok(tx.scan(&RECORDS).after(&place(last)).first()?.map(|_| last))
    }

    /// Gives a record the postings of its words. One that has been deleted loses all.
    pub(super) fn index(&mut self, tx: &mut Tx, created: i64, record: Option<&Record>) -> Result<()> {
        let mut words = BTreeMap::new();
        if let Some(record) = record {
            self.bytes += record.json.len();
            for (word, score) in Text::of(self.reader.read(record)?, &self.fields, self.language).word_scores() {
                let value = if word.len() <= SCORED_BYTES_MAX { !(score.to_bits() as i64) } else { created };
                words.insert(shortened(word).to_string(), value);
            }
        }
        self.records += 1;
        self.postings += replace_words(tx, self.index, created, &words)?;
        Ok(())
    }
}

/// Gives a record the postings of `values`, by word. Returns how many it has written or deleted.
fn replace_words(tx: &mut Tx, index: &FieldIndex, created: i64, values: &BTreeMap<String, i64>) -> Result<usize> {
    let old = tx.get_at(&INDEXED, &created)?.unwrap_or_default();
    let words: BTreeSet<String> = values.keys().cloned().collect();
    let key = |word: &String| posting(index, word, created);
    old.difference(&words).try_for_each(|word| tx.delete_at(&ENTRIES, &key(word)))?;
    // A word's score depends on the length of its string, so nearly every edit changes all of them.
    values.iter().try_for_each(|(word, value)| tx.put_at(&ENTRIES, &key(word), value))?;
    if old != words {
        if words.is_empty() { tx.delete_at(&INDEXED, &created) } else { tx.put_at(&INDEXED, &created, &words) }?;
    }
    Ok(old.union(&words).count())
}
