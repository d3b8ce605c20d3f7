//! Keeps the request ids of failed work for as long as the work itself is kept, which may be for ever.
//!
//! Each piece of *work*, a failed run or the dead letter of a call, has a timer that starts a job to [extend](sdk::retain)
//! its ids. They therefore expire within weeks once the work is finished or deleted.

use super::rows::{FAILED_CALLS, fresh};
use crate::api::Done;
use crate::api::protection::*;
use sdk::Retry;
use sdk::prelude::*;
use sdk::retain::RetainRequest;
use std::time::Duration;

/// The number of a run's work. Any other is the id of a dead letter.
pub const RUN: u64 = 0;
const INTERVAL: Duration = Duration::from_hours(7 * 24);
/// An extension outlasts the next interval and a pause of a month.
const EXTENDED_FOR: Duration = Duration::from_hours(37 * 24);
/// A call can be replayed for this long after an extension, which leaves time for the replay's own retries.
const REPLAYABLE_FOR: Duration = Duration::from_hours(35 * 24);
const RETRIES: [Duration; 24] = [Duration::from_hours(1); 24];

/// Returns the name of the timer and of the job.
fn name(work: u64) -> String {
    format!("protect/{work}")
}

/// Has the first extension made after `delay`, unless the extensions have begun.
pub fn begin(tx: &mut Tx, work: u64, delay: Duration) -> Result<()> {
    if tx.timer(&name(work))?.is_some() {
        return Ok(());
    }
    tx.set_timer(&name(work), tx.now().plus(delay), ProtectRequest { entity: tx.key().into(), work })
}

pub fn end(tx: &mut Tx, work: u64) -> Result<()> {
    if tx.timer(&name(work))?.is_none() {
        return Ok(());
    }
    tx.cancel_timer(&name(work))?;
    tx.cancel_job(&name(work))
}

pub fn protect(tx: &mut Tx, req: ProtectRequest) -> Result<Done> {
    let (name, retry) = (name(req.work), Retry::after(&RETRIES));
    tx.cancel_job(&name)?;
    if req.work == RUN {
        tx.start(&name, ExtendStepsRequest { entity: req.entity.clone() }, retry)?;
    } else if let Some(call) = tx.get_at(&FAILED_CALLS, &req.work)? {
        tx.start(&name, ExtendCallRequest { entity: req.entity.clone(), work: req.work, id: call.id }, retry)?;
    } else {
        // The actor has been deleted.
        return Ok(Done {});
    }
    tx.set_timer(&name, tx.now().plus(INTERVAL), req).map(|()| Done {})
}

pub async fn extend_call(job: Job, req: ExtendCallRequest) -> Result<()> {
    job.retry_any_error();
    let time = job.node_context().now();
    let mut request = RetainRequest::lasting(time, EXTENDED_FOR);
    // The runtime stores the request ids of guests in this form.
    request.prefixes.push(format!(" guest {}", req.id));
    job.call(request).await?;
    fresh(&job).call(CallExtendedRequest { entity: req.entity, work: req.work, time }).await.map(drop)
}

/// An extension that comes too late does not count, because the ids may have expired before it.
pub fn call_extended(tx: &mut Tx, req: CallExtendedRequest) -> Result<Done> {
    if let Some(call) = tx.get_at(&FAILED_CALLS, &req.work)?.filter(|call| !call.is_too_old(req.time)) {
        tx.put_at(&FAILED_CALLS, &req.work, &call.repeatable_until(Some(req.time.plus(REPLAYABLE_FOR))))?;
    }
    Ok(Done {})
}
