//! The job that passes the events of one slot to its target.

use crate::delivery::*;
use crate::service::webhook;
use crate::trigger::{Consumers, Delivery, Functions, RENEWED_EVERY, Receive, Workflows};
use sdk::prelude::*;
use std::time::Duration;

/// The most events of one job.
const BATCH_MAX: usize = 32;
/// A job begins no further event after this time, so that a slow function finishes within the job's own time limit.
const BATCH_TIME: Duration = Duration::from_secs(600);

/// If the job is interrupted, the next attempt delivers its current event again.
pub async fn deliver(job: Job, DeliverRequest { topic, slot }: DeliverRequest) -> Result<()> {
    job.retry_any_error();
    let until = job.node_context().now().plus(BATCH_TIME);
    // A repeated job finds other events, so the calls of each attempt have request ids of their own.
    let cx = job.under(&format!(" job {} attempt {}", job.id(), job.attempt()));
    for _ in (0..BATCH_MAX).take_while(|_| job.node_context().now() < until) {
        let (attempt, result) = match cx.call(PeekRequest { topic: topic.clone(), slot: slot.clone() }).await? {
            PeekResponse { post: Some(post), .. } => (post.attempt.clone(), webhook::request::send(&cx, post).await),
            PeekResponse { delivery: Some(delivery), .. } => {
                let attempt = delivery.attempt.clone();
                if delivery.is_slow {
                    job.lengthen_lease();
                }
                match pass_to_consumer(&cx, delivery).await {
                    Ok(Some(report)) => (attempt, Ok(report)),
                    // The consumer has been removed. Its `Unsubscribe` is on its way, and wakes the job.
                    Ok(None) => return Err(job.postpone(RENEWED_EVERY)),
                    Err(error) => (attempt, Err(error)),
                }
            }
            _ => break,
        };
        // An attempt without a report was interrupted, and the job's retry makes it again.
        let report = result.as_ref().ok().cloned();
        let settled = cx.call(SettleRequest { topic: topic.clone(), slot: slot.clone(), attempt, report }).await;
        result.and(settled)?;
    }
    cx.call(EndDeliveryRequest { topic, slot, why: String::new() }).await.map(drop)
}

async fn pass_to_consumer(cx: &Cx, delivery: Delivery) -> Result<Option<Report>> {
    match Workflows::name_of(&delivery.consumer) {
        Some(_) => cx.call(receive::<Workflows>(delivery)).await,
        None => cx.call(receive::<Functions>(delivery)).await,
    }
}

fn receive<C: Consumers>(delivery: Delivery) -> Receive<C> {
    let name = C::name_of(&delivery.consumer).unwrap_or_default().to_string();
    Receive { name, delivery, service: Default::default() }
}
