//! Rate limits and size limits. They are exact, because they are stored in the entity that they limit.

use sdk::Stored;
use sdk::prelude::*;
use std::time::Duration;

/// A limit on the number of events within a sliding window.
pub struct Rate {
    /// The times at which the counted events leave the window, earliest first.
    pub row: Row<Vec<Time>>,
    pub most: usize,
    pub window: Duration,
    pub refusal: (Reason, &'static str),
}

impl Rate {
    /// Fails if the limit is reached. The error says when to try again.
    pub fn check(&self, rows: &impl Read) -> Result<()> {
        let ends = self.ends(rows)?;
        if ends.len() < self.most {
            return Ok(());
        }
        let (reason, detail) = self.refusal;
        Err(reason.because(detail).retry_after_ms(rows.now().until(ends[0]).as_nanos().div_ceil(1_000_000) as u32))
    }

    pub fn count(&self, tx: &mut Tx) -> Result<()> {
        let (mut ends, end) = (self.ends(tx)?, tx.now().plus(self.window));
        ends.push(end);
        tx.put_until(&self.row, &ends, end)
    }

    /// Removes the most recently counted event.
    pub fn refund(&self, tx: &mut Tx) -> Result<()> {
        let mut ends = self.ends(tx)?;
        ends.pop();
        match ends.last() {
            Some(last) => tx.put_until(&self.row, &ends, *last),
            None => tx.delete(&self.row),
        }
    }

    fn ends(&self, rows: &impl Read) -> Result<Vec<Time>> {
        Ok(rows.get_or_default(&self.row)?.into_iter().filter(|end| *end > rows.now()).collect())
    }
}

/// Drops the oldest row if the table has `most` rows, and returns the serial number for the next row.
pub fn make_room<V: Stored>(tx: &mut Tx, table: &Table<String, V>, most: usize, serial: fn(&V) -> u64) -> Result<u64> {
    let mut rows = tx.scan(table).take(most)?;
    rows.sort_by_key(|(_, row)| serial(row));
    if rows.len() == most {
        tx.delete_at(table, &rows[0].0)?;
    }
    Ok(rows.last().map_or(0, |(_, row)| serial(row) + 1))
}
