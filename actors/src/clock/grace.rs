//! The grace after a step, during which the [retention time](sdk::runtime::grace) leaves that step out (P13).
//!
//! A node remembers its own steps. So that a grace survives restarts and failovers, each group's leader also records
//! them, with empty entries that leave the fencing marks of two writers:
//!
//! | writer | time | epoch |
//! |---|---|---|
//! | `~step` | when the grace began | the seconds that the retention time leaves out, followed by random bits |
//! | `~lag` | the latest time at which the leader had a lag | random |
//!
//! A lag is *open* if it is later than the step. The retention time then stays at the lag's time, so a node that
//! restarts with a much later clock expires nothing before it has recorded that step.

use super::Clock;
use crate::rows::engine_error;
use bytes::Bytes;
use cluster::entry::{Entry, Fence};
use cluster::runtime::mark_in;
use sdk::runtime::{Flow, OnRow, Order, Rows, grace::SKIPPED_ROW};
use sdk::{Error, Time};
use std::time::Duration;
use storage::replica;

pub(crate) const STEP: &str = "~step";
pub(super) const LAG: &str = "~lag";
/// The number of random bits in the epoch of a step, which keep an epoch from being used twice (P1).
const RANDOM_BITS: u32 = 29;
const GRACE: Duration = Duration::from_secs(600);
/// The shortest time between two records of a lag.
const LAG_INTERVAL: Duration = Duration::from_millis(900);
/// An open lag of this age may have ended in a step, even if there is a lag again.
const LAG_AGE_MAX: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Default)]
struct Grace {
    began: Time,
    skipped: Duration,
}

impl Grace {
    fn skipped_at(self, now: Time) -> Duration {
        if now < self.began.plus(GRACE) { self.skipped } else { Duration::ZERO }
    }

    /// Returns the grace of a later step. It includes this one, unless this one had ended.
    fn then(self, from: Time, to: Time) -> Grace {
        Grace { began: to, skipped: self.skipped_at(from) + from.until(to) }
    }
}

/// A step of this node's clock.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    from: Time,
    grace: Grace,
}

impl Step {
    pub(super) fn after(earlier: Option<Step>, from: Time, to: Time) -> Step {
        Step { from, grace: earlier.map(|step| step.grace).unwrap_or_default().then(from, to) }
    }
}

/// What one group has recorded.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StoredGrace {
    grace: Grace,
    lagged_at: Time,
}

impl StoredGrace {
    pub(crate) fn read(rows: &replica::Rows<'_>) -> Result<StoredGrace, replica::Error> {
        let mut stored = StoredGrace::default();
        for writer in [STEP, LAG] {
            if let Some(mark) = mark_in(rows, writer)? {
                stored.apply(writer, mark.epoch, Time(mark.now_ns));
            }
        }
        Ok(stored)
    }

    pub(super) fn apply(&mut self, writer: &str, epoch: u64, time: Time) {
        match writer {
            STEP => self.grace = Grace { began: time, skipped: Duration::from_secs(epoch >> RANDOM_BITS) },
            _ => self.lagged_at = time,
        }
    }

    fn has_open_lag(self) -> bool {
        self.lagged_at > self.grace.began
    }

    /// How far the retention time is behind `now`, on a node whose latest step is `own`.
    pub(super) fn skipped_at(self, own: Option<Step>, now: Time) -> Duration {
        let stored = if self.has_open_lag() { self.grace.then(self.lagged_at, now) } else { self.grace };
        let later = own.filter(|own| own.from >= self.grace.began);
        let combined = later.map(|own| self.grace.then(own.from, own.grace.began));
        let graces = [Some(stored), own.map(|own| own.grace), combined];
        graces.into_iter().flatten().map(|grace| grace.skipped_at(now)).max().unwrap_or_default()
    }

    /// Returns the entry that the group's leader must propose, if there is something to record.
    pub(crate) fn next_entry(
        self,
        own: Option<Step>,
        has_lag: bool,
        now: Time,
        random: impl FnOnce() -> u64,
    ) -> Option<Entry> {
        // The time of a writer's entries must not go back.
        if now <= self.lagged_at.max(self.grace.began) {
            return None;
        }
        let unrecorded = own.map(|own| own.grace.began).filter(|at| *at > self.grace.began && now < at.plus(GRACE));
        let lag_age = self.lagged_at.until(now);
        let ends_lag = self.has_open_lag() && (!has_lag || unrecorded.is_some() || lag_age > LAG_AGE_MAX);
        let (writer, epoch, time) = match ends_lag.then_some(now).or(unrecorded) {
            Some(began) => {
                let seconds = self.skipped_at(own, now).as_secs_f64().ceil() as u64;
                (STEP, (seconds << RANDOM_BITS) | (random() % (1 << RANDOM_BITS)), began)
            }
            None if has_lag && lag_age >= LAG_INTERVAL => (LAG, random(), now),
            None => return None,
        };
        let fence = Fence { writer: writer.into(), epoch, n: 0 };
        Some(Entry { fence, now_ns: time.0, ops: vec![] })
    }
}

/// Adds [`SKIPPED_ROW`] to `rows`, which are read from `snapshot`.
pub(crate) struct RowsWithGrace<'a, R> {
    pub rows: R,
    pub snapshot: &'a replica::Rows<'a>,
    pub clock: Option<&'a Clock>,
    pub now: Time,
}

impl<R: Rows> Rows for RowsWithGrace<'_, R> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        if key != SKIPPED_ROW {
            return self.rows.get(key);
        }
        let stored = StoredGrace::read(self.snapshot).map_err(engine_error)?;
        let skipped_ns = stored.skipped_at(self.clock.and_then(Clock::last_step), self.now).as_nanos() as i64;
        Ok((skipped_ns > 0).then(|| Bytes::copy_from_slice(&skipped_ns.to_be_bytes())))
    }

    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
        self.rows.scan(from, to, order, limit)
    }

    fn visit(&self, from: &[u8], to: &[u8], order: Order, portion: usize, row: OnRow) -> Flow {
        self.rows.visit(from, to, order, portion, row)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: i64) -> Time {
        Time(seconds * 1_000_000_000)
    }

    fn record(stored: &mut StoredGrace, own: Option<Step>, has_lag: bool, now: i64) -> Option<String> {
        let Entry { fence, now_ns, .. } = stored.next_entry(own, has_lag, at(now), || u64::MAX)?;
        stored.apply(&fence.writer, fence.epoch, Time(now_ns));
        Some(fence.writer)
    }

    #[test]
    fn p13_a_step_is_recorded_once_and_left_out_for_ten_minutes_on_every_node() {
        let (mut stored, own) = (StoredGrace::default(), Some(Step::after(None, at(1000), at(9000))));
        assert_eq!(stored.skipped_at(own, at(9000)).as_secs(), 8000);
        assert_eq!([9001, 9002].map(|now| record(&mut stored, own, false, now)), [Some(STEP.into()), None]);
        for own in [own, None] {
            assert_eq!([9599, 9600].map(|now| stored.skipped_at(own, at(now)).as_secs()), [8000, 0]);
        }
    }

    #[test]
    fn p13_a_restart_that_ends_a_recorded_lag_has_a_grace_before_its_first_write() {
        for lags_again in [false, true] {
            let mut stored = StoredGrace::default();
            assert_eq!([999, 1000].map(|now| record(&mut stored, None, true, now).unwrap()), [LAG, LAG]);
            assert_eq!([1001, 9000].map(|now| stored.skipped_at(None, at(now)).as_secs()), [1, 8000]);
            assert_eq!(record(&mut stored, None, lags_again, 9000).unwrap(), STEP);
            assert_eq!([9599, 9600].map(|now| stored.skipped_at(None, at(now)).as_secs()), [8000, 0]);
        }
    }

    #[test]
    fn p13_a_second_step_continues_a_grace_but_revives_none() {
        let (mut stored, first) = (StoredGrace::default(), Some(Step::after(None, at(1000), at(9000))));
        record(&mut stored, first, false, 9000);
        for (stored, remembered) in [(stored, first), (stored, None), (StoredGrace::default(), first)] {
            let skipped = |from| stored.skipped_at(Some(Step::after(remembered, at(from), at(20_000))), at(20_000));
            assert_eq!([9100, 9600].map(|from| skipped(from).as_secs()), [8000 + 10_900, 10_400]);
        }
    }
}
