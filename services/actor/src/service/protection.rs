//! Keeps the request ids of failed work for as long as the work itself is kept, which may be for ever.
//!
//! The ids of a failed run, and those of the dead letter of a call, are [extended](sdk::retain) every week. They therefore
//! expire within weeks once the work is finished or deleted.

use sdk::prelude::*;
use sdk::retain::scheduler;

/// The number of a run's work. Any other is the id of a dead letter.
pub const RUN: u64 = 0;

/// [`super::failed_work`] says which ids these have.
#[derive(Clone, Default)]
pub struct RunsAndCalls;

/// Has the first extension made at `due`, unless the extensions have begun.
pub fn begin(tx: &mut Tx, work: u64, due: Time) -> Result<()> {
    if scheduler::is_scheduled(tx, &work.to_string())? {
        return Ok(());
    }
    scheduler::schedule::<RunsAndCalls>(tx, &work.to_string(), due)
}

pub fn end(tx: &mut Tx, work: u64) -> Result<()> {
    scheduler::cancel::<RunsAndCalls>(tx, &work.to_string())
}
