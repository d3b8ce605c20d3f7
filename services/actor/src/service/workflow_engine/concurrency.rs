//! Limits how many steps of a workflow run at once in the cluster.
//!
//! The workflow's class holds the admitted attempts and a queue of the others. A queued attempt's job is postponed, and
//! a message wakes it. An attempt keeps its place for as long as its job exists, so the loss of a node admits nobody
//! else. Both sides also check on a timer, in case the other has lost its rows.

use super::journal::{STEPS_MAX, StepStatus, StoredStep, decode, job_name};
use crate::api::runs::RunStepRequest;
use crate::api::steps::*;
use crate::api::{Done, class_id};
use crate::service::classes::CLASS;
use crate::service::rows::{ROWS, Span, fresh, keep_reply_briefly, split};
use sdk::prelude::*;
use std::time::Duration;

pub static QUEUE: Row<Queue> = Row::new("step_queue");
/// The run of each admitted attempt, by the attempt's id.
pub static ADMITTED: Table<String, String> = Table::new("admitted_steps");
/// The ids of the queued attempts, by position.
pub static ORDER: Table<u64, String> = Table::new("step_order");
/// The run of each queued attempt, by the attempt's id.
pub static QUEUED: Table<String, String> = Table::new("queued_steps");
/// Marks the attempts of a run that have a place, which they must give back when they end.
pub static PLACES: Table<String, bool> = Table::new("step_places");

const REVIEW: &str = "review";
const REVIEW_AFTER: Duration = Duration::from_secs(60);
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(600);
/// The greatest concurrency. It also applies to what is still queued when a deploy has removed the option.
const ADMITTED_MAX: u32 = 1000;

api_types! {
    /// The counters of a workflow's attempts.
    pub struct Queue {
        pub admitted: u32,
        pub queued: Span,
    }
}

/// Returns once the attempt has a place. Otherwise it returns the error that postpones the job.
pub async fn enter(job: &Job, attempt: &RunStepRequest) -> Result<()> {
    let (entity, run, id) = (class_id(split(&attempt.entity).0), attempt.entity.clone(), attempt.id.clone());
    let admission = fresh(job).call(AdmitStepRequest { entity, run, id }).await?;
    if admission.is_admitted { Ok(()) } else { Err(job.postpone(ASK_AGAIN_AFTER)) }
}

pub fn admit(tx: &mut Tx, req: AdmitStepRequest) -> Result<Admission> {
    keep_reply_briefly(tx);
    if tx.get_at(&ADMITTED, &req.id)?.is_none() && tx.get_at(&QUEUED, &req.id)?.is_none() {
        let mut queue = tx.get_or_default(&QUEUE)?;
        tx.put_at(&ORDER, &queue.queued.push(), &req.id)?;
        tx.put_at(&QUEUED, &req.id, &req.run)?;
        fill(tx, queue)?;
    }
    Ok(Admission { is_admitted: tx.get_at(&ADMITTED, &req.id)?.is_some() })
}

pub fn release(tx: &mut Tx, req: ReleaseStepRequest) -> Result<Done> {
    if tx.get_at(&ADMITTED, &req.id)?.is_some() {
        let queue = tx.get_or_default(&QUEUE)?;
        tx.delete_at(&ADMITTED, &req.id)?;
        fill(tx, Queue { admitted: queue.admitted.saturating_sub(1), ..queue })?;
    }
    Ok(Done {})
}

pub fn review(tx: &mut Tx, _: ReviewStepsRequest) -> Result<Done> {
    let admitted = tx.scan(&ADMITTED).take(ADMITTED_MAX as usize)?;
    let queue = tx.get_or_default(&QUEUE)?.admitted(admitted.len() as u32);
    for (id, entity) in admitted {
        tx.send(WakeStepRequest { entity, id })?.or_parked();
    }
    tx.cancel_timer(REVIEW)?;
    fill(tx, queue).map(|()| Done {})
}

/// Admits queued attempts while there is room, and stores the counters.
fn fill(tx: &mut Tx, mut queue: Queue) -> Result<()> {
    let limit = tx.get(&CLASS)?.map(|class| class.concurrency).filter(|limit| *limit > 0).unwrap_or(ADMITTED_MAX);
    while queue.admitted < limit && !queue.queued.is_empty() {
        let id = tx.get_at(&ORDER, &queue.queued.first)?.unwrap_or_default();
        tx.delete_at(&ORDER, &queue.queued.first)?;
        queue.queued.first += 1;
        let Some(entity) = tx.get_at(&QUEUED, &id)? else { continue };
        tx.delete_at(&QUEUED, &id)?;
        tx.put_at(&ADMITTED, &id, &entity)?;
        queue.admitted += 1;
        tx.send(WakeStepRequest { entity, id })?.or_parked();
    }
    if queue.admitted == 0 {
        tx.cancel_timer(REVIEW)?;
        return tx.delete(&QUEUE);
    }
    if tx.timer(REVIEW)?.is_none() {
        tx.set_timer(REVIEW, tx.now().plus(REVIEW_AFTER), ReviewStepsRequest { entity: tx.key().into() })?;
    }
    tx.put(&QUEUE, &queue)
}

pub fn wake(tx: &mut Tx, req: WakeStepRequest) -> Result<Done> {
    if tx.job(&job_name(&req.id))?.is_none() {
        return give_back(tx, &req.id).map(|()| Done {});
    }
    tx.put_at(&PLACES, &req.id, &true)?;
    tx.wake_job(&job_name(&req.id)).map(|()| Done {})
}

/// Gives back the place of an attempt that has ended, if the run knows of one.
pub fn leave(tx: &mut Tx, attempt: &String) -> Result<()> {
    if tx.get_at(&PLACES, attempt)?.is_some() { give_back(tx, attempt) } else { Ok(()) }
}

fn give_back(tx: &mut Tx, attempt: &String) -> Result<()> {
    tx.delete_at(&PLACES, attempt)?;
    let release = ReleaseStepRequest { entity: class_id(split(tx.key()).0), id: attempt.clone() };
    tx.send(release)?.or_parked();
    Ok(())
}

/// Wakes the queued attempts of a run that has been cancelled, so that they end without waiting for their turn.
pub fn wake_all(tx: &mut Tx) -> Result<()> {
    for (_, row) in tx.scan(&ROWS).take(STEPS_MAX)? {
        let step: StoredStep = decode(row)?;
        if step.status == StepStatus::Running {
            tx.wake_job(&job_name(&step.attempt))?;
        }
    }
    Ok(())
}
