//! Tells the scheduler of [extensions](super::protection) which request ids a failed run or call has.

use super::protection::{RUN, RunsAndCalls};
use super::rows::FAILED_CALLS;
use super::workflow_engine;
use sdk::prelude::*;
use sdk::retain::scheduler::{Extension, FailedWork, Ids};
use std::time::Duration;

const INTERVAL: Duration = Duration::from_hours(7 * 24);
/// A call can be replayed for this long after an extension, which leaves time for the replay's own retries.
const REPLAYABLE_FOR: Duration = Duration::from_hours(35 * 24);

impl FailedWork for RunsAndCalls {
    const SERVICE: &'static str = "actor";
    /// It outlasts the next interval and a pause of a month.
    const EXTENDED_FOR: Duration = Duration::from_hours(37 * 24);

    fn ids(tx: &Tx, work: &str) -> Result<Option<Ids>> {
        let Some(letter) = dead_letter_of(work) else { return workflow_engine::protection::ids(tx) };
        // The runtime stores the request ids of guests in this form.
        let prefix = tx.get_at(&FAILED_CALLS, &letter)?.map(|call| format!(" guest {}", call.id));
        Ok(prefix.map(|prefix| Ids { prefixes: vec![prefix], ..Ids::default() }))
    }

    /// An extension that comes too late does not count, because the ids may have expired before it.
    fn record(tx: &mut Tx, work: &str, Extension { began, .. }: Extension) -> Result<Option<Duration>> {
        let Some(letter) = dead_letter_of(work) else {
            return workflow_engine::protection::record(tx, began).map(|()| Some(INTERVAL));
        };
        if let Some(call) = tx.get_at(&FAILED_CALLS, &letter)?.filter(|call| !call.is_too_old(began)) {
            tx.put_at(&FAILED_CALLS, &letter, &call.repeatable_until(Some(began.plus(REPLAYABLE_FOR))))?;
        }
        Ok(Some(INTERVAL))
    }
}

fn dead_letter_of(work: &str) -> Option<u64> {
    work.parse().ok().filter(|number| *number != RUN)
}
