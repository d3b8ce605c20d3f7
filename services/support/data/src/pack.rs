//! [`Pack`], the records of a data set before they are uploaded, and the format of their blocks.
//!
//! A block is a zstd frame around the binary encoding of a list of keys and values, in the order of the keys.

use crate::store::Block;
use serde::Serialize;
use std::collections::BTreeMap;
use wire::Bytes;

/// A block ends once its records have this many bytes. A lookup decompresses one block.
const BLOCK_BYTES: usize = 32 << 10;
/// The most bytes of one value, so that its block fits into a row and a request.
const VALUE_BYTES_MAX: usize = 400 << 10;

pub(crate) type Records = Vec<(String, Bytes)>;

/// The records of a data set, ordered by key.
#[derive(Debug, Default)]
pub struct Pack {
    records: BTreeMap<String, Vec<u8>>,
    /// What the data set holds, such as `1790000 postcodes`.
    pub summary: String,
}

impl Pack {
    /// Adds a record whose value is JSON, replacing any with the same key.
    pub fn insert(&mut self, key: impl Into<String>, value: &impl Serialize) {
        self.insert_bytes(key, serde_json::to_vec(value).expect("a record is plain data"));
    }

    /// Adds a record, replacing any with the same key.
    pub fn insert_bytes(&mut self, key: impl Into<String>, mut value: Vec<u8>) {
        value.shrink_to_fit();
        self.records.insert(key.into(), value);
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
