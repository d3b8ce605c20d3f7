//! Bounds how much a call reads.

use crate::api::NEEDS_INDEX;
use sdk::Result;

/// The number of rows and bytes that a call may still read.
#[derive(Clone, Copy)]
pub struct Budget {
    pub rows: usize,
    pub bytes: usize,
}

impl Budget {
    /// Takes an amount from the budget, or fails with `NEEDS_INDEX`.
    pub fn spend(&mut self, rows: usize, bytes: usize) -> Result<()> {
        let (Some(rows), Some(bytes)) = (self.rows.checked_sub(rows), self.bytes.checked_sub(bytes)) else {
            return Err(NEEDS_INDEX.because("the call reads too many records: narrow it, or add an index"));
        };
        *self = Budget { rows, bytes };
        Ok(())
    }
}
