//! Scans that lend their rows to a callback.

use super::Order;
use crate::Result;
use bytes::Bytes;
use std::ops::ControlFlow;

/// Many scans end early, so the first portion is small.
const FIRST_PORTION: usize = 16;

/// Whether a scan goes on.
pub type Flow = Result<ControlFlow<()>>;
/// Gets the key and the value of a row, which are valid only during the call. It may read other rows.
pub type OnRow<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> Flow;

type ReadPortion<'a> = &'a dyn Fn(&[u8], &[u8], usize) -> Result<Vec<(Bytes, Bytes)>>;

/// Lends the rows of a source that has no iterator. It reads them in portions, which double up to `portion_max`.
pub fn in_portions(read: ReadPortion, from: &[u8], to: &[u8], order: Order, portion_max: usize, row: OnRow) -> Flow {
    let (mut from, mut to) = (from.to_vec(), to.to_vec());
    let mut portion = FIRST_PORTION.min(portion_max);
    while from < to {
        let rows = read(&from, &to, portion)?;
        for (key, value) in &rows {
            if row(key, value)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        match (rows.get(portion - 1), order) {
            (Some((last, _)), Order::Ascending) => from = [&last[..], &[0]].concat(),
            (Some((last, _)), Order::Descending) => to = last.to_vec(),
            (None, _) => break,
        }
        portion = (2 * portion).min(portion_max);
    }
    Ok(ControlFlow::Continue(()))
}
