//! Walks over ranges of a group's rows in bounded steps.

use bytes::Bytes;
use sdk::Error;
use sdk::runtime::{Order, Rows, keys};
use std::ops::Range;

/// A step ends once its rows add up to this many bytes, so that its result fits into a frame and its deletions fit into
/// a log entry.
const STEP_BYTES: usize = 2 << 20;
/// The fixed number of bytes that each row counts towards a step's limit, however small the row is.
const ROW_BYTES: usize = 1024;
/// How many rows are read at a time. The smaller scan size is used while rows are large.
const SMALL_SCAN: usize = 8;
const LARGE_SCAN: usize = 32;

/// A callback that takes a row's key and value, and returns how many additional bytes it produced from them.
pub(crate) type Visit<'a> = &'a mut dyn FnMut(Bytes, Bytes) -> Result<usize, Error>;

/// Visits the rows below `prefixes` in key order, beginning at `from`. Returns where the next step begins, if one is
/// needed.
pub(crate) fn walk(
    rows: &dyn Rows,
    prefixes: Vec<Vec<u8>>,
    from: &[u8],
    visit: Visit<'_>,
) -> Result<Option<wire::Bytes>, Error> {
    walk_ranges(rows, prefixes.into_iter().map(range_below).collect(), from, visit)
}

/// Returns the range of the keys that have a prefix.
pub(crate) fn range_below(prefix: Vec<u8>) -> Range<Vec<u8>> {
    let end = keys::successor(&prefix);
    prefix..end
}

/// Works like [`walk`], for any ranges of keys.
pub(crate) fn walk_ranges(
    rows: &dyn Rows,
    mut ranges: Vec<Range<Vec<u8>>>,
    from: &[u8],
    visit: Visit<'_>,
) -> Result<Option<wire::Bytes>, Error> {
    ranges.sort_by(|one, other| one.start.cmp(&other.start));
    let (mut spent, mut scan_size) = (0, SMALL_SCAN);
    for Range { start, end } in ranges {
        let mut at = from.max(&start).to_vec();
        while at < end {
            let found = rows.scan(&at, &end, Order::Ascending, scan_size)?;
            let is_exhausted = found.len() < scan_size;
            scan_size = if found.iter().any(|(_, value)| value.len() > STEP_BYTES / LARGE_SCAN) {
                SMALL_SCAN
            } else {
                LARGE_SCAN
            };
            for (key, value) in found {
                at = [&key[..], &[0]].concat();
                spent += ROW_BYTES + key.len() + value.len() + visit(key, value)?;
                if spent >= STEP_BYTES {
                    return Ok(Some(wire::Bytes(at)));
                }
            }
            if is_exhausted {
                break;
            }
        }
    }
    Ok(None)
}
