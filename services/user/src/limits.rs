//! How often, and how many: exact, since they are rows of the entity they limit.

use sdk::Stored;
use sdk::prelude::*;
use std::time::Duration;

/// So many times within a sliding window.
pub struct Rate {
    /// When each time that counts stops counting, soonest first.
    pub row: Row<Vec<Time>>,
    pub most: usize,
    pub window: Duration,
    pub refusal: (Reason, &'static str),
}

impl Rate {
    /// Refuses if there is no room for one more, and says when there will be.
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

    /// Takes back the most recent count.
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

/// Drops the oldest row of a table that has its `most`; the serial number for the next.
pub fn make_room<V: Stored>(tx: &mut Tx, table: &Table<String, V>, most: usize, serial: fn(&V) -> u64) -> Result<u64> {
    let mut rows = tx.scan(table).take(most)?;
    rows.sort_by_key(|(_, row)| serial(row));
    if rows.len() == most {
        tx.delete_at(table, &rows[0].0)?;
    }
    Ok(rows.last().map_or(0, |(_, row)| serial(row) + 1))
}
