//! Finds the triggers that keep waking themselves, directly or through other code. It reports them and stops nothing.
//!
//! An event has the *lineage* of the span that published it, and each trigger gives its own span the next one:
//!
//! | The event has | The trigger's span gets |
//! |---|---|
//! | a number of rounds below [`ROUNDS_MAX`] | one round more |
//! | [`ROUNDS_MAX`], or follows a round that has [grown](GROWN_EVENTS) | the trigger's *mark*, which is a higher number |
//! | another trigger's mark | that mark |
//! | its own mark, which shows a loop | 0 |
//!
//! The mark spares a trigger that only receives the events of another's loop. A delayed event has no lineage, so code
//! that repeats itself on purpose after a delay is not reported.

use crate::service::{causes, names};
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use sdk::trace::{LINEAGE_AT, Trace};
use sha2::{Digest, Sha256};
use std::time::Duration;

const ROUNDS_MAX: u8 = 32;
/// A loop that multiplies its events would never reach [`ROUNDS_MAX`]. It shows as a round in which one trigger has
/// handled at least this many events of a trace, and more than in its previous round.
const GROWN_EVENTS: u32 = 16;
const KEPT_FOR: Duration = Duration::from_secs(3600);
const REPORTED_EVERY: Duration = Duration::from_secs(60);
const SURVEYED_MAX: usize = 1000;

/// When the loop of each group was last reported.
pub static LOOPS: Table<String, Time> = Table::new("loops").expiring();
/// How many events a group has handled in each round but the first, by a digest of the group and the trace.
pub static REPEATS: Table<u128, Vec<u32>> = Table::new("repeats").expiring();

/// One group's handling of one event.
pub struct Round<'a> {
    group: &'a String,
    cause: Trace,
}

impl<'a> Round<'a> {
    pub fn of(rows: &impl Read, group: &'a String, id: &str) -> Result<Round<'a>> {
        Ok(Round { group, cause: causes::of(rows, id)? })
    }

    pub fn next_lineage(&self, rows: &impl Read) -> Result<u8> {
        let mut earlier = self.repeats(rows)?.map(|(_, counts)| counts).unwrap_or_default();
        earlier.truncate(self.lineage().into());
        earlier.retain(|count| *count > 0);
        if matches!(earlier[..], [.., before, last] if last >= GROWN_EVENTS && last > before) {
            return Ok(self.mark());
        }
        Ok(match self.lineage() {
            rounds @ ..ROUNDS_MAX => rounds + 1,
            ROUNDS_MAX => self.mark(),
            mark if mark == self.mark() => 0,
            mark => mark,
        })
    }

    /// Counts the round, and returns whether the trigger's log should report a loop now.
    pub fn record(&self, tx: &mut Tx) -> Result<bool> {
        let now = tx.now();
        if let Some((place, mut counts)) = self.repeats(tx)? {
            let round = usize::from(self.lineage());
            counts.resize(counts.len().max(round + 1), 0);
            counts[round] = counts[round].saturating_add(1);
            tx.put_at_until(&REPEATS, &place, &counts, now.plus(KEPT_FOR))?;
        }
        let is_loop = self.lineage() > ROUNDS_MAX && self.lineage() == self.mark();
        if !is_loop || tx.get_at(&LOOPS, self.group)?.is_some_and(|last| now < last.plus(REPORTED_EVERY)) {
            return Ok(false);
        }
        tx.put_at_until(&LOOPS, self.group, &now, now.plus(KEPT_FOR)).map(|()| true)
    }

    fn lineage(&self) -> u8 {
        self.cause.span[LINEAGE_AT]
    }

    fn mark(&self) -> u8 {
        ROUNDS_MAX + 1 + Sha256::digest(self.group)[0] % (u8::MAX - ROUNDS_MAX)
    }

    /// Returns the event's place in [`REPEATS`] and the counts there, if such an event is counted.
    fn repeats(&self, rows: &impl Read) -> Result<Option<(u128, Vec<u32>)>> {
        if !(1..ROUNDS_MAX).contains(&self.lineage()) {
            return Ok(None);
        }
        let digest = Sha256::new().chain_update(self.group).chain_update(self.cause.trace);
        let place = digest.finalize().into_iter().take(16).fold(0, |place, byte| place << 8 | u128::from(byte));
        Ok(Some((place, rows.get_at(&REPEATS, &place)?.unwrap_or_default())))
    }
}

pub fn survey(view: &View) -> Result<Option<Observation>> {
    let groups = view.scan(&LOOPS).take(SURVEYED_MAX)?;
    Ok(groups.iter().max_by_key(|(_, time)| *time).map(|(group, time)| {
        let subject = format!("the trigger {:?} of the topic {:?}", names::shown(group), view.key());
        Measure::LoopingTriggers.counted(subject, groups.len() as u64, *time)
    }))
}
