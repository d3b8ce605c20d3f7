//! Stores the [codes](super::codes) of a table in blocks, so that a search reads few rows.
//!
//! A transaction could not rewrite a block for each of its records. A write therefore only lists its record as
//! *unpacked*, and a timer packs it. A search compares the unpacked vectors exactly, and so sees every write at once.

use super::codes::{self, Bound, Estimator};
use super::{CENTRE, CODES, State, UNPACKED, VECTORS, values};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;

/// A table gets its centre and its codes once it has more than this many vectors.
pub const EXACT_MAX: Limit<usize> = Limit { normal: 256, in_tests: 8 };
const BLOCK_BYTES: Limit<usize> = Limit { normal: 8 << 10, in_tests: 100 };
const PACKED_AT_ONCE: Limit<usize> = Limit { normal: 200, in_tests: 5 };
const BLOCKS_AT_ONCE: usize = 128;

/// Packs the next unpacked vectors, and returns whether more of them wait.
pub fn pack(tx: &mut Tx, state: &mut State) -> Result<bool> {
    if !state.has_centre {
        if state.count as usize <= EXACT_MAX.get() {
            return Ok(false);
        }
        let centre = mean(tx, state.dimensions)?;
        tx.put(&CENTRE, &values::to_bytes(&centre))?;
        state.has_centre = true;
    }
    let centre = values::from_bytes(&tx.get_or_default(&CENTRE)?);
    let mut packed = 0;
    for (position, ()) in tx.scan(&UNPACKED).take(PACKED_AT_ONCE.get())? {
        let numbers = tx.get_at(&VECTORS, &position)?.map_or(vec![], |stored| values::from_bytes(&stored.values));
        let own: Vec<_> = numbers.chunks(state.dimensions).map(|one| codes::encode(position, one, &centre)).collect();
        replace(tx, position, &own.concat(), codes::length(&centre))?;
        tx.delete_at(&UNPACKED, &position)?;
        packed += own.len().max(1);
        if packed >= PACKED_AT_ONCE.get() {
            return Ok(true);
        }
    }
    Ok(false)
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

/// Replaces the codes of a record. They stay together in one block.
fn replace(tx: &mut Tx, position: i64, own: &[u8], code_bytes: usize) -> Result<()> {
    let (first_key, block) = tx.scan(&CODES).before(&(position + 1)).backwards().first()?.unwrap_or_default();
    let mut all: Vec<&[u8]> = block.0.chunks(code_bytes).filter(|old| codes::position(old) != position).collect();
    let at = all.partition_point(|other| codes::position(other) < position);
    all.splice(at..at, own.chunks(code_bytes));
    if all.is_empty() {
        return tx.delete_at(&CODES, &first_key);
    }
    let (mut key, mut block) = (first_key, vec![]);
    for record in all.chunk_by(|one, other| codes::position(one) == codes::position(other)) {
        if !block.is_empty() && block.len() + record.len() * code_bytes > BLOCK_BYTES.get() {
            tx.put_at(&CODES, &key, &Bytes(std::mem::take(&mut block)))?;
            key = codes::position(record[0]);
        }
        block.extend(record.concat());
    }
    tx.put_at(&CODES, &key, &Bytes(block))
}

/// Returns a bound and a position for every record with a vector, or only for the `listed` positions, which must ascend.
/// Some of the positions may have lost their vector.
pub fn bounds(rows: &impl Read, state: &State, vector: &[f32], listed: Option<&[i64]>) -> Result<Vec<(Bound, i64)>> {
    let is_listed = |position: &i64| listed.is_none_or(|listed| listed.binary_search(position).is_ok());
    if state.count as usize <= EXACT_MAX.get() {
        let all = rows.scan(&VECTORS).take(EXACT_MAX.get())?.into_iter().map(|(position, _)| position);
        return Ok(all.filter(is_listed).map(|position| (Bound::UNKNOWN, position)).collect());
    }
    let mut bounds = Vec::with_capacity(listed.map_or(state.count as usize, <[i64]>::len));
    if let Some(centre) = rows.get(&CENTRE)? {
        let centre = values::from_bytes(&centre);
        let estimator = Estimator::new(vector, &centre);
        let mut after = -1;
        loop {
            let blocks = rows.scan(&CODES).after(&after).take(BLOCKS_AT_ONCE)?;
            let Some((last, _)) = blocks.last() else { break };
            after = *last;
            for (_, Bytes(block)) in &blocks {
                match listed {
                    Some(listed) => estimator.add_bounds(&only(listed, block, codes::length(&centre)), &mut bounds),
                    None => estimator.add_bounds(block, &mut bounds),
                }
            }
        }
    }
    bounds.dedup_by(|(bound, position), (best, earlier)| {
        let is_same_record = position == earlier;
        *best = if is_same_record { *bound.max(best) } else { *best };
        is_same_record
    });
    let packed = bounds.len();
    let unpacked = rows.scan(&UNPACKED).take(usize::MAX)?.into_iter().map(|(position, ())| position);
    for position in unpacked.filter(is_listed) {
        match bounds[..packed].binary_search_by_key(&position, |(_, position)| *position) {
            Ok(outdated) => bounds[outdated].0 = Bound::UNKNOWN,
            Err(_) => bounds.push((Bound::UNKNOWN, position)),
        }
    }
    Ok(bounds)
}

/// Returns the codes of a block whose positions are listed. Both are in ascending order, and no block is empty.
fn only(listed: &[i64], block: &[u8], code_bytes: usize) -> Vec<u8> {
    let first = codes::position(block);
    let mut rest = listed[listed.partition_point(|position| *position < first)..].iter().peekable();
    let mut kept = vec![];
    for code in block.chunks(code_bytes) {
        let position = codes::position(code);
        while rest.next_if(|listed| **listed < position).is_some() {}
        if rest.peek() == Some(&&position) {
            kept.extend_from_slice(code);
        }
    }
    kept
}
