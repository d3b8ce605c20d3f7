//! The *positions* by which triggers and streams remember how far they have read a topic.
//!
//! A position is normally an event's sequence number. If a topic loses writes, as in a restore, it reuses the lost
//! sequence numbers for new events. A trigger whose position is stored in another Raft group would skip those events.
//! Their positions therefore jump at least to the [history number](Read::history), which is the time of the restore, while
//! their sequence numbers stay consecutive.

use sdk::prelude::*;

/// The jumps in the topic's positions. The row exists only after a restore, a recovery or an import.
pub static JUMPS: Row<Jumps> = Row::new("position_jumps");
/// The next position of a deleted topic, for as long as it is ahead of the time from which a new topic starts. That
/// happens after a restore with a clock that was behind.
pub static FLOOR: Row<u64> = Row::new("position_floor").expiring();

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
/// in a restore. Returns whether it is the first event since then.
pub fn skip_lost(tx: &mut Tx, next: u64) -> Result<bool> {
    let history = u64::try_from(tx.history()?).unwrap_or(0);
    if history <= next {
        return Ok(false);
    }
    let mut jumps = tx.get_or_default(&JUMPS)?;
    let is_first = jumps.position(next) < history;
    if is_first {
        jumps.0.push((next, history.max(tx.get_or_default(&FLOOR)?).max(micros(tx))));
        tx.put(&JUMPS, &jumps)?;
    }
    Ok(is_first)
}

/// Runs `delete`, and makes sure that a new topic of this name repeats no position of the events before `next`.
pub fn delete_topic(tx: &mut Tx, next: u64, delete: fn(&mut Tx) -> Result<()>) -> Result<()> {
    let floor = tx.get(&JUMPS)?.map_or(0, |jumps| jumps.position(next)).max(tx.get_or_default(&FLOOR)?);
    delete(tx)?;
    if floor > micros(tx) {
        tx.put_until(&FLOOR, &floor, Time((floor as i64).saturating_mul(1000)))?;
    }
    Ok(())
}

fn micros(tx: &Tx) -> u64 {
    u64::try_from(tx.now().0 / 1000).unwrap_or(0)
}
