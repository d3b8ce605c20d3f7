//! The rules and queries that a thread has parsed recently. A parse depends only on its inputs, so accounts can share
//! the entries, and no entry is ever out of date.

use super::Query;
use sdk::Result;
use std::cell::RefCell;
use std::collections::BTreeMap;

const KEY_BYTES_MAX: usize = 2048;
/// The cache is emptied when its keys reach this size, which is that of a short rule for about 1,500 users.
const KEYS_BYTES_MAX: usize = 128 << 10;

#[derive(Default)]
struct Cache {
    parsed: BTreeMap<Vec<u8>, Query>,
    keys_bytes: usize,
}

thread_local! {
    static CACHE: RefCell<Cache> = RefCell::default();
}

/// Returns the result of `parse`. `inputs` must be the name of the grammar and everything else that it depends on.
pub fn parsed<'a>(inputs: impl IntoIterator<Item = &'a str>, parse: impl FnOnce() -> Result<Query>) -> Result<Query> {
    let mut key = Vec::with_capacity(128);
    for input in inputs {
        key.extend_from_slice(input.as_bytes());
        // UTF-8 does not have this byte, so no input can run into the next.
        key.push(0xff);
    }
    if key.len() > KEY_BYTES_MAX {
        return parse();
    }
    if let Some(known) = CACHE.with_borrow(|cache| cache.parsed.get(&key).cloned()) {
        return Ok(known);
    }
    let query = parse()?;
    // Each use of a parameter can copy its value into the query.
    let bytes = key.len() * key.iter().filter(|byte| **byte == b'$').count().max(1);
    CACHE.with_borrow_mut(|cache| {
        if cache.keys_bytes + bytes > KEYS_BYTES_MAX {
            *cache = Cache::default();
        }
        cache.keys_bytes += bytes;
        cache.parsed.insert(key, query.clone());
    });
    Ok(query)
}
