//! [`Pack`], the records of a data set before they are uploaded, and the format of their blocks.
//!
//! A block is a zstd frame around the binary encoding of a list of keys and values, in the order of the keys.

use crate::store::Block;
use crate::{Files, Rows};
use serde::Serialize;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt::Display;
use std::io::Read;
use wire::Bytes;

/// A block ends once its records have this many bytes. A lookup decompresses one block.
const BLOCK_BYTES: usize = 32 << 10;
/// The most bytes of one value, so that its block fits into a row and a request.
const VALUE_BYTES_MAX: usize = 400 << 10;
/// The most examples that the summary shows for each kind of skipped or merged input, and the most bytes of each
/// example. These limits keep the summary within 1,024 bytes.
const EXAMPLES_MAX: usize = 3;
const EXAMPLE_BYTES_MAX: usize = 28;

pub(crate) type Records = Vec<(String, Bytes)>;

/// The records of a data set, ordered by key.
#[derive(Debug, Default)]
pub struct Pack {
    records: BTreeMap<String, Vec<u8>>,
    /// What the data set holds, such as `1790000 postcodes`.
    pub summary: String,
    /// For each kind of input that the importer skipped or merged, its count and the first examples.
    notes: BTreeMap<&'static str, (u64, Vec<String>)>,
}

impl Pack {
    /// Visits the wanted files like [`Files::each`], and lists the other files in the summary as not read.
    pub fn read(
        files: &mut dyn Files,
        is_wanted: impl Fn(&str) -> bool,
        mut visit: impl FnMut(&mut Pack, &str, &mut dyn Read) -> Result<(), String>,
    ) -> Result<Pack, String> {
        let (mut pack, unread) = (Pack::default(), RefCell::new(vec![]));
        let noting = |path: &str| {
            let name = path.rsplit('/').next().filter(|name| !name.is_empty() && !name.starts_with('.'));
            unread.borrow_mut().extend(name.filter(|_| !is_wanted(path)).map(String::from));
            is_wanted(path)
        };
        files.each(&noting, &mut |path, file| visit(&mut pack, path, file))?;
        unread.take().into_iter().for_each(|name| pack.note("files not read", name));
        Ok(pack)
    }

    /// Refuses a row that has more cells than the header's `columns`. A row with a line break is reported in the
    /// summary, because it may come from a stray quotation mark that has joined several rows into one.
    pub fn check_row(&mut self, rows: &Rows, columns: usize) -> Result<(), String> {
        if rows.cells().any(|cell| cell.contains('\n')) {
            self.note("rows with a line break inside quotes", rows.line());
        }
        if rows.cells().skip(columns).any(|cell| !cell.trim_ascii().is_empty()) {
            return Err(
                rows.fault(format!("the row has more than {columns} cells; put quotes around text with a comma"))
            );
        }
        Ok(())
    }

    /// Counts input that the importer skipped or merged, for [`Pack::summarize`]. `what` is a plural, such as
    /// `columns ignored`.
    pub fn note(&mut self, what: &'static str, example: impl Display) {
        let (count, examples) = self.notes.entry(what).or_default();
        *count += 1;
        if examples.len() < EXAMPLES_MAX {
            let mut example = example.to_string();
            example.truncate(example.floor_char_boundary(EXAMPLE_BYTES_MAX));
            examples.push(example);
        }
    }

    /// Sets the summary to what the data set holds, followed by the notes.
    pub fn summarize(&mut self, contents: String) {
        let notes = self.notes.iter().map(|(what, (count, examples))| {
            let more = if *count > examples.len() as u64 { ", …" } else { "" };
            format!("{what}: {count} ({}{more})", examples.join(", "))
        });
        self.summary = std::iter::once(contents).chain(notes).collect::<Vec<_>>().join("; ");
    }

    /// Adds a record whose value is JSON, replacing any with the same key.
    pub fn insert(&mut self, key: impl Into<String>, value: &impl Serialize) {
        self.insert_bytes(key, serde_json::to_vec(value).expect("a record can be serialized as JSON"));
    }

    /// Adds a record, replacing any with the same key. A replacement is reported in the summary, which shows the key up
    /// to its first slash.
    pub fn insert_bytes(&mut self, key: impl Into<String>, mut value: Vec<u8>) {
        value.shrink_to_fit();
        match self.records.entry(key.into()) {
            Entry::Vacant(entry) => {
                entry.insert(value);
            }
            Entry::Occupied(mut entry) => {
                let what = if *entry.get() == value { "duplicates merged" } else { "records replaced by later ones" };
                let example = entry.key().split('/').next().unwrap_or_default().to_string();
                entry.insert(value);
                self.note(what, example);
            }
        }
    }

    /// Returns the keys in order.
    pub fn keys(&self) -> impl ExactSizeIterator<Item = &String> {
        self.records.keys()
    }

    /// Compresses the records.
    pub fn into_blocks(self) -> Result<Vec<Block>, String> {
        let (mut blocks, mut records, mut bytes) = (vec![], Records::new(), 0);
        let mut all = self.records.into_iter().peekable();
        while let Some((key, value)) = all.next() {
            if value.len() > VALUE_BYTES_MAX {
                return Err(format!("the record {key:?} has more than {VALUE_BYTES_MAX} bytes"));
            }
            bytes += key.len() + value.len();
            records.push((key, Bytes(value)));
            if bytes >= BLOCK_BYTES || all.peek().is_none() {
                let encoded = wire::codec::encode(&records).map_err(|why| why.to_string())?;
                let content = Bytes(zstd::bulk::compress(&encoded, 3).map_err(|why| why.to_string())?);
                blocks.push(Block { first_key: records.swap_remove(0).0, content });
                (records, bytes) = (vec![], 0);
            }
        }
        Ok(blocks)
    }
}

/// Returns the records of a block, or `None` if it is damaged.
pub(crate) fn unpack(block: &Bytes) -> Option<Records> {
    wire::codec::decode(&zstd::bulk::decompress(&block.0, 2 * (BLOCK_BYTES + VALUE_BYTES_MAX)).ok()?).ok()
}
