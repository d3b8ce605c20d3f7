//! The *positions* by which triggers and streams remember how far they have read a topic.
//!
//! A position is normally an event's sequence number. If a topic loses writes, as in a restore, it reuses the lost
//! sequence numbers for new events. A trigger whose position is stored in another Raft group would skip those events.
//! Their positions therefore jump ahead to the [history number](Read::history), which is the time of the restore, while
//! their sequence numbers stay consecutive.

use sdk::Format;
use sdk::prelude::*;

/// The jumps in the topic's positions. The row exists only after a restore, a recovery or an import.
pub static JUMPS: Row<Jumps> = Row::new("position_jumps");

/// The sequence number and the position of the first event after each jump, oldest first.
#[derive(Default, Serialize, Deserialize)]
pub struct Jumps(Vec<(u64, u64)>);

impl Jumps {
    pub fn position(&self, seq: u64) -> u64 {
        self.0.iter().rfind(|(first, _)| *first <= seq).map_or(seq, |(first, position)| position + (seq - first))
    }

    /// Returns the sequence number of the last event at or before `position`. The position may belong to an event that
    /// was lost in a restore.
    pub fn seq(&self, position: u64) -> u64 {
        let (earlier, later) = self.0.split_at(self.0.partition_point(|(_, jumped_to)| *jumped_to <= position));
        let seq = earlier.last().map_or(position, |(first, jumped_to)| first + (position - jumped_to));
        later.first().map_or(seq, |(first, _)| seq.min(first - 1))
    }

    /// Returns the sequence number of the first event after `seq` whose position skips ahead because of a restore.
    pub fn next_after(&self, seq: u64) -> u64 {
        self.0.iter().map(|(first, _)| *first).find(|first| *first > seq).unwrap_or(u64::MAX)
    }
}

/// Makes sure that the event `next`, which is about to be appended, does not get the position of an event that was lost
/// in a restore.
pub fn skip_lost(tx: &mut Tx, next: u64) -> Result<()> {
    let history = u64::try_from(tx.history()?).unwrap_or(0);
    if history <= next || !tx.is_active(Format::V5) {
        return Ok(());
    }
    let mut jumps = tx.get_or_default(&JUMPS)?;
    if jumps.position(next) < history {
        jumps.0.push((next, history));
        tx.put(&JUMPS, &jumps)?;
    }
    Ok(())
}
