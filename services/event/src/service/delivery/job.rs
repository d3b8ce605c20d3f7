//! The job that passes the events of one slot to its target.

use crate::delivery::*;
use crate::service::webhook;
use crate::trigger::{Consumers, Delivery, Functions, RENEWED_EVERY, Receive, Workflows};
use sdk::prelude::*;
use std::time::Duration;

/// The most batches of one job.
const BATCHES_MAX: usize = 32;
/// A job begins no further batch after this time, so that a slow function finishes within the job's own time limit.
const JOB_TIME: Duration = Duration::from_secs(600);

/// An attempt, and what its target has answered. The answer is `None` if the consumer no longer reads the topic.
type Answered = (Attempt, Result<Option<Report>>);

/// If the job is interrupted, the next attempt delivers its current events again.
pub async fn deliver(job: Job, DeliverRequest { topic, slot }: DeliverRequest) -> Result<()> {
    job.retry_any_error();
    let until = job.node_context().now().plus(JOB_TIME);
    // A repeated job finds other events, so the calls of each attempt have request ids of their own.
    let cx = job.under(&format!(" job {} attempt {}", job.id(), job.attempt()));
    for _ in (0..BATCHES_MAX).take_while(|_| job.node_context().now() < until) {
        let PeekResponse { deliveries, post } =
            cx.call(PeekRequest { topic: topic.clone(), slot: slot.clone() }).await?;
        if deliveries.iter().any(|delivery| delivery.is_slow) {
            job.lengthen_lease();
        }
        let answers = match (post, deliveries.first()) {
            (Some(post), _) => vec![(post.attempt.clone(), webhook::request::send(&cx, post).await.map(Some))],
            (None, Some(first)) if Workflows::name_of(&first.consumer).is_some() => {
                pass_to_consumer::<Workflows>(&cx, deliveries).await
            }
            (None, Some(_)) => pass_to_consumer::<Functions>(&cx, deliveries).await,
            (None, None) => break,
        };
        let results = Vec::from_iter(answers.iter().filter_map(result_of));
        let is_removed = results.len() < answers.len();
        let settled = match results.is_empty() {
            true => Ok(()),
            false => cx.call(SettleRequest { topic: topic.clone(), slot: slot.clone(), results }).await.map(drop),
        };
        // The job's retry repeats the attempts that were interrupted.
        answers.into_iter().try_for_each(|(_, answer)| answer.map(drop)).and(settled)?;
        if is_removed {
            // The consumer's `Unsubscribe` is on its way, and wakes the job.
            return Err(job.postpone(RENEWED_EVERY));
        }
    }
    cx.call(EndDeliveryRequest { topic, slot, why: String::new() }).await.map(drop)
}

/// Makes the attempts concurrently.
async fn pass_to_consumer<C: Consumers>(cx: &Cx, deliveries: Vec<Delivery>) -> Vec<Answered> {
    let receive = |delivery: Delivery| {
        let name = C::name_of(&delivery.consumer).unwrap_or_default().to_string();
        Receive::<C> { name, delivery, service: Default::default() }
    };
    let requests = Vec::from_iter(deliveries.into_iter().map(receive));
    let answers = cx.call_all(&requests).await;
    requests.into_iter().map(|request| request.delivery.attempt).zip(answers).collect()
}

/// Returns what the topic must record of an attempt. That is nothing if its consumer has been removed.
fn result_of((attempt, answer): &Answered) -> Option<AttemptResult> {
    let report = match answer {
        Ok(report) => Some(report.clone()?),
        Err(_) => None,
    };
    Some(AttemptResult { attempt: attempt.clone(), report })
}
