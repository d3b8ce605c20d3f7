//! The jump in a table's versions after a restore, a rebuild or an import.
//!
//! Callers may hold versions of changes that were lost. The table's next version therefore lies above the
//! [history number](Read::history), which is the time of the restore. The versions in between are never used. A watcher
//! cannot resume from a skipped version. It can resume from a version that the restore kept, and then continues across
//! the jump.

use sdk::prelude::*;

pub static JUMP: Row<Jump> = Row::new("jump");

/// A table's latest jump. The default is no jump.
#[derive(Default, Serialize, Deserialize)]
pub struct Jump {
    /// The first version after the previous jump. A watcher cannot resume from an earlier version.
    since: i64,
    /// The last version before the jump.
    from: i64,
    /// The last version that was skipped.
    to: i64,
}

/// Skips the versions that a restore may have lost, and returns the table's new version, which is `last` if there is
/// nothing to skip. The length of a jump is a multiple of `ring`, so that the change log's ring buffer stays in order.
pub fn past_lost_versions(tx: &mut Tx, last: i64, ring: i64) -> Result<i64> {
    let history = tx.history()?;
    if last >= history {
        return Ok(last);
    }
    let to = history + (last - history).rem_euclid(ring);
    let since = tx.get(&JUMP)?.map_or(0, |before| before.to + 1);
    tx.put(&JUMP, &Jump { since, from: last, to })?;
    Ok(to)
}

impl Jump {
    /// Returns the versions that follow `after` up to `last`, or `None` if `after` is not a position among the last
    /// `kept` changes.
    pub fn versions_after(&self, after: i64, last: i64, kept: i64) -> Option<impl Iterator<Item = i64> + use<>> {
        let Jump { since, from, to } = *self;
        let was_skipped = from < after && after <= to;
        if after < since || after > last || was_skipped {
            return None;
        }
        let skipped = if after <= from { to - from } else { 0 };
        (last - after - skipped <= kept).then(|| (after + 1..=from).chain(after.max(to) + 1..=last))
    }
}
