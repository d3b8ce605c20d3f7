//! Stores the [codes](super::codes) of a table in blocks, so that a search reads few rows.
//!
//! A transaction could not rewrite a block for each of its records. A write therefore only lists its record as
//! *unpacked*, and a timer packs it. A search compares the unpacked vectors exactly, and so sees every write at once.

use super::{CENTRE, CODES, PACKINGS, State, UNPACKED, VECTORS, codes, values};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use std::collections::BTreeSet;

/// A table gets its centre and its codes once it has more than this many vectors.
pub const EXACT_MAX: Limit<usize> = Limit { normal: 256, in_tests: 8 };
const BLOCK_BYTES: Limit<usize> = Limit { normal: 8 << 10, in_tests: 100 };
const PACKED_AT_ONCE: Limit<usize> = Limit { normal: 200, in_tests: 5 };
/// [`Packings`] remembers this many changed blocks. A copy that is further behind is loaded again.
const REMEMBERED_MAX: Limit<usize> = Limit { normal: 256, in_tests: 6 };

/// Names the current content of a table's blocks, and says which of them have changed lately.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Packings {
    /// A random number that changes with every packing.
    pub stamp: u64,
    /// The stamp before each of the latest packings and the keys of the blocks that it changed, the oldest first.
    changes: Vec<(u64, Vec<i64>)>,
}

impl Packings {
    /// Returns the keys of the blocks that have changed since they had this stamp, unless that is too long ago.
    pub fn changed_since(&self, stamp: u64) -> Option<BTreeSet<i64>> {
        if stamp == self.stamp {
            return Some(BTreeSet::new());
        }
        let first = self.changes.iter().position(|(before, _)| *before == stamp)?;
        Some(self.changes[first..].iter().flat_map(|(_, keys)| keys).copied().collect())
    }

    fn record(tx: &mut Tx, changed: BTreeSet<i64>) -> Result<()> {
        let Packings { stamp, mut changes } = tx.get_or_default(&PACKINGS)?;
        let mut remembered = changed.len();
        let fits = |(_, keys): &&(u64, Vec<i64>)| {
            remembered += keys.len();
            remembered <= REMEMBERED_MAX.get()
        };
        let kept = changes.iter().rev().take_while(fits).count();
        changes.drain(..changes.len() - kept);
        changes.push((stamp, changed.into_iter().collect()));
        let stamp = tx.random();
        tx.put(&PACKINGS, &Packings { stamp, changes })
    }
}

/// Packs the next unpacked vectors, and returns whether more of them wait.
pub fn pack(tx: &mut Tx, state: &mut State) -> Result<bool> {
    if !state.has_centre {
        if state.count as usize <= EXACT_MAX.get() {
            return Ok(false);
        }
        let centre = mean(tx, state.dimensions)?;
        tx.put(&CENTRE, &values::to_bytes(&centre))?;
        // No copy of earlier codes may pass for an earlier state of these.
        let stamp = tx.random();
        tx.put(&PACKINGS, &Packings { stamp, changes: vec![] })?;
        state.has_centre = true;
    }
    let centre = values::from_bytes(&tx.get_or_default(&CENTRE)?);
    let (mut packed, mut changed) = (0, BTreeSet::new());
    for (position, ()) in tx.scan(&UNPACKED).take(PACKED_AT_ONCE.get())? {
        let numbers = tx.get_at(&VECTORS, &position)?.map_or(vec![], |stored| values::from_bytes(&stored.values));
        let own: Vec<_> = numbers.chunks(state.dimensions).map(|one| codes::encode(position, one, &centre)).collect();
        changed.extend(replace(tx, position, &own.concat(), codes::length(&centre))?);
        tx.delete_at(&UNPACKED, &position)?;
        packed += own.len().max(1);
        if packed >= PACKED_AT_ONCE.get() {
            break;
        }
    }
    if !changed.is_empty() {
        Packings::record(tx, changed)?;
    }
    Ok(packed >= PACKED_AT_ONCE.get())
}

/// Returns the mean of the first vectors. If later ones lie elsewhere, their bounds are wider, but they still hold.
fn mean(rows: &impl Read, dimensions: usize) -> Result<Vec<f32>> {
    let first = rows.scan(&VECTORS).take(EXACT_MAX.get())?;
    let mut mean = vec![];
    for (_, stored) in &first {
        let rotated = codes::rotated(&values::from_bytes(&stored.values)[..dimensions]);
        mean.resize(rotated.len(), 0.0);
        mean.iter_mut().zip(rotated).for_each(|(sum, number)| *sum += number / first.len() as f32);
    }
    Ok(mean)
}

/// Replaces the codes of a record, which stay together in one block. Returns the keys of the blocks that have changed.
fn replace(tx: &mut Tx, position: i64, own: &[u8], code_bytes: usize) -> Result<Vec<i64>> {
    let (first_key, block) = tx.scan(&CODES).before(&(position + 1)).backwards().first()?.unwrap_or_default();
    let mut all: Vec<&[u8]> = block.0.chunks(code_bytes).filter(|old| codes::position(old) != position).collect();
    let at = all.partition_point(|other| codes::position(other) < position);
    all.splice(at..at, own.chunks(code_bytes));
    let mut changed = vec![first_key];
    if all.is_empty() {
        return tx.delete_at(&CODES, &first_key).map(|()| changed);
    }
    // A block that overflows in its middle is halved, or each further record there would get a block of its own.
    let (bytes, is_appended) = (all.len() * code_bytes, codes::position(all[all.len() - 1]) == position);
    let is_halved = bytes > BLOCK_BYTES.get() && !is_appended;
    let bytes_max = if is_halved { BLOCK_BYTES.get().min(bytes / 2 + code_bytes) } else { BLOCK_BYTES.get() };
    let (mut key, mut block) = (first_key, vec![]);
    for record in all.chunk_by(|one, other| codes::position(one) == codes::position(other)) {
        if !block.is_empty() && block.len() + record.len() * code_bytes > bytes_max {
            tx.put_at(&CODES, &key, &Bytes(std::mem::take(&mut block)))?;
            key = codes::position(record[0]);
            changed.push(key);
        }
        block.extend(record.concat());
    }
    tx.put_at(&CODES, &key, &Bytes(block)).map(|()| changed)
}
