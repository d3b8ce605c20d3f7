//! The vectors of a database's table. These rows lie in the table's section.
//!
//! A vector is stored beside its record, under the record's *position*, which is its `created` version. It is either
//! *given*, by the write of a field, or *embedded*, by a model from the text of a field. A given vector is the only
//! copy of that field. A long text has a vector for each of its [`parts`], and its best one counts. A search chooses its
//! [`candidates`] by their [`codes`], which are stored in [`blocks`] and [`cached`] in memory.

pub mod blocks;
pub mod cached;
pub mod candidates;
pub mod codes;
pub mod estimates;
pub mod models;
pub mod parts;
pub mod values;

use super::record::stored;
use crate::api::inner::UpdateVectorsRequest;
use sdk::prelude::*;
use std::time::Duration;

/// This row exists if the table declares a vector, or still has given ones.
pub static STATE: Row<State> = Row::new("vector_state");
pub static VECTORS: Table<i64, Stored> = Table::new("vectors").large();
/// The records that should have a vector and do not.
pub static WAITING: Table<i64, Waiting> = Table::new("vectors_waiting").index(&BY_DUE).index(&REFUSED);
pub static BY_DUE: Index<Waiting, i64> = Index::new("vectors_due", |waiting| waiting.due.map(|due| due.0));
pub static REFUSED: Index<Waiting, u32> =
    Index::new("vectors_refused", |waiting| waiting.is_refused().then_some(waiting.refusals));
/// The point from which codes are measured. It does not change while the table has codes.
pub static CENTRE: Row<Bytes> = Row::new("vector_centre");
/// The blocks of codes, in the order of positions. No code in a block has a lower position than the block's key.
pub static CODES: Table<i64, Bytes> = Table::new("vector_codes");
/// The latest changes of [`CODES`]. Codes that have not changed since format 7 have no such row.
pub static PACKINGS: Row<blocks::Packings> = Row::new("vector_packings");
/// The positions whose code is missing or outdated.
pub static UNPACKED: Table<i64, ()> = Table::new("vectors_unpacked");

const TIMER: &str = "vectors";
/// The timer waits this long after a write, so that all writes in that period are handled together.
pub const DELAY: Duration = Duration::from_millis(100);

/// The `vector` of a table's definition.
#[derive(Clone, PartialEq)]
pub struct Declaration {
    /// The current name of the field that has the vector or its text.
    pub field: String,
    /// The dimensions of given vectors. Those of embedded vectors depend on the model.
    pub dimensions: Option<usize>,
}

#[derive(Default, Serialize, Deserialize)]
pub struct State {
    pub field: String,
    pub is_embedded: bool,
    /// Whether the definition still declares the vector.
    pub is_declared: bool,
    /// The model of all embedded vectors. It is empty until there has been one.
    pub model: String,
    pub dimensions: usize,
    pub count: i64,
    /// The number of rows in [`WAITING`] that have not been refused.
    pub waiting: i64,
    /// The number of the other rows in [`WAITING`].
    pub refused: i64,
    pub has_centre: bool,
    pub pass: Option<Pass>,
    pub pause: Option<Pause>,
}

#[derive(Serialize, Deserialize)]
pub struct Stored {
    /// The digest of the text that was embedded. It is empty for a given vector.
    pub digest: Bytes,
    /// One vector, or one for each part of the text.
    pub values: Bytes,
}

#[derive(Default, Serialize, Deserialize)]
pub struct Waiting {
    /// When the text may be sent to the model, if it is ever sent again.
    pub due: Option<Time>,
    pub refusals: u32,
    pub problem: String,
}

/// A pass over the records that existed before a change of the declaration, of the model or of the fields.
#[derive(Serialize, Deserialize)]
pub struct Pass {
    /// The position of the last record that it has handled.
    pub after: i64,
    /// About how many records are left.
    pub left: i64,
}

/// A failure of the model that does not depend on the text.
#[derive(Serialize, Deserialize)]
pub struct Pause {
    pub why: String,
    pub since: Time,
    pub until: Time,
}

impl Waiting {
    /// The `refusals` of a text that is too long to be sent at all.
    pub const NEVER_SENT: u32 = u32::MAX;

    pub fn is_refused(&self) -> bool {
        self.refusals > 0
    }
}

impl State {
    /// Returns how many records are expected to get a vector.
    pub fn expected(&self) -> i64 {
        self.waiting + self.pass.as_ref().map_or(0, |pass| pass.left)
    }

    /// Replaces the vector of a record.
    pub fn set_vector(&mut self, tx: &mut Tx, position: i64, vector: Option<&Stored>) -> Result<()> {
        let had_vector = tx.get_at(&VECTORS, &position)?.is_some();
        match vector {
            Some(vector) => tx.put_at(&VECTORS, &position, vector)?,
            None if had_vector => tx.delete_at(&VECTORS, &position)?,
            None => return Ok(()),
        }
        self.count += i64::from(vector.is_some()) - i64::from(had_vector);
        if vector.is_none() && !self.has_centre {
            return tx.delete_at(&UNPACKED, &position);
        }
        tx.put_at(&UNPACKED, &position, &())?;
        if self.has_centre || self.count as usize > blocks::EXACT_MAX.get() { wake(tx) } else { Ok(()) }
    }

    /// Replaces a record's row in [`WAITING`].
    pub fn set_waiting(&mut self, tx: &mut Tx, position: i64, waiting: Option<&Waiting>) -> Result<()> {
        if let Some(old) = tx.get_at(&WAITING, &position)? {
            *self.counter(&old) -= 1;
            tx.delete_at(&WAITING, &position)?;
        }
        let Some(waiting) = waiting else { return Ok(()) };
        *self.counter(waiting) += 1;
        tx.put_at(&WAITING, &position, waiting)?;
        wake(tx)
    }

    fn counter(&mut self, waiting: &Waiting) -> &mut i64 {
        if waiting.is_refused() { &mut self.refused } else { &mut self.waiting }
    }

    /// Deletes all vectors, and forgets the records that wait.
    pub fn clear(&mut self, tx: &mut Tx) -> Result<()> {
        self.clear_waiting(tx);
        models::end_rebuild(tx)?;
        self.clear_searched(tx)
    }

    fn clear_waiting(&mut self, tx: &mut Tx) {
        tx.delete_table(&WAITING);
        (self.waiting, self.refused, self.pass, self.pause) = (0, 0, None, None);
    }

    /// Deletes the vectors that searches compare.
    fn clear_searched(&mut self, tx: &mut Tx) -> Result<()> {
        tx.delete_table(&VECTORS);
        tx.delete_table(&CODES);
        tx.delete_table(&UNPACKED);
        (self.count, self.has_centre) = (0, false);
        tx.delete(&PACKINGS)?;
        tx.delete(&CENTRE)
    }

    /// Begins a pass over the table, which has this many records.
    pub fn begin_pass(&mut self, tx: &mut Tx, records: i64) -> Result<()> {
        if records == 0 {
            return Ok(());
        }
        self.pass = Some(Pass { after: 0, left: records });
        wake(tx)
    }
}

/// Changes the vectors of the table in this section, if it has any.
pub fn change(tx: &mut Tx, apply: impl FnOnce(&mut Tx, &mut State) -> Result<()>) -> Result<()> {
    let Some(mut state) = tx.get(&STATE)? else { return Ok(()) };
    apply(tx, &mut state)?;
    tx.put(&STATE, &state)
}

/// Deletes what belongs to a deleted record.
pub fn forget(tx: &mut Tx, position: i64) -> Result<()> {
    change(tx, |tx, state| {
        state.set_vector(tx, position, None)?;
        if state.is_embedded && tx.get(&models::REBUILD)?.is_some() {
            tx.delete_at(&models::NEXT, &position)?;
        }
        state.set_waiting(tx, position, None)
    })
}

/// Makes the table's timer fire within [`DELAY`].
pub fn wake(tx: &mut Tx) -> Result<()> {
    let soon = tx.now().plus(DELAY);
    if tx.timer(TIMER)?.is_some_and(|due| due <= soon) { Ok(()) } else { wake_at(tx, soon) }
}

pub fn wake_at(tx: &mut Tx, due: Time) -> Result<()> {
    tx.set_timer(TIMER, due, UpdateVectorsRequest { table: stored::part_id(tx) })
}
