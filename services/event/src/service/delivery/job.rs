//! The job that passes the events of one slot to its target.

use crate::delivery::*;
use crate::service::webhook;
use crate::trigger::{Consumers, Delivery, Functions, RENEWED_EVERY, Receive, Workflows};
use futures::FutureExt;
use futures::future::{Either, join, select};
use sdk::prelude::*;
use std::pin::pin;
use std::time::Duration;

/// The most batches or streaks of one job.
const BATCHES_MAX: usize = 32;
/// A job begins no further batch after this time, so that a slow function finishes within the job's own time limit.
const JOB_TIME: Duration = Duration::from_secs(600);
/// The events of a streak are settled this long after the first has begun, at the latest.
const STREAK_TIME: Duration = Duration::from_millis(100);

/// An attempt, and what its target has answered. The answer is `None` if the consumer no longer reads the topic.
type Answered = (Attempt, Result<Option<Report>>);

/// If the job is interrupted, the next attempt delivers its unsettled events again.
pub async fn deliver(job: Job, DeliverRequest { topic, slot }: DeliverRequest) -> Result<()> {
    job.retry_any_error();
    let until = job.node_context().now().plus(JOB_TIME);
    // A repeated job finds other events, so the calls of each attempt have request ids of their own.
    let cx = job.under(&format!(" job {} attempt {}", job.id(), job.attempt()));
    let deliverer = Deliverer { job: &job, cx, topic, slot };
    for _ in (0..BATCHES_MAX).take_while(|_| job.node_context().now() < until) {
        let settle_at = job.node_context().now().plus(STREAK_TIME);
        let mut answers = deliverer.attempt(None).await?;
        if answers.is_empty() {
            break;
        }
        if answers.len() == 1 {
            deliverer.extend_streak(&mut answers, settle_at).await;
        }
        let is_removed = answers.iter().any(|(_, answer)| matches!(answer, Ok(None)));
        let settled = deliverer.settle(&answers).await;
        // The job's retry repeats the attempts that were interrupted.
        answers.into_iter().try_for_each(|(_, answer)| answer.map(drop)).and(settled)?;
        if is_removed {
            // The consumer's `Unsubscribe` is on its way, and wakes the job.
            return Err(job.postpone(RENEWED_EVERY));
        }
    }
    let Deliverer { cx, topic, slot, .. } = deliverer;
    cx.call(EndDeliveryRequest { topic, slot, why: String::new() }).await?;
    job.declare_ended();
    Ok(())
}

/// One attempt of the job.
struct Deliverer<'a> {
    job: &'a Job,
    cx: Cx,
    topic: String,
    slot: Slot,
}

impl Deliverer<'_> {
    /// Reads the next attempts, and makes them.
    async fn attempt(&self, handled: Option<Streak>) -> Result<Vec<Answered>> {
        let (cx, peek) = (&self.cx, PeekRequest { topic: self.topic.clone(), slot: self.slot.clone(), handled });
        let PeekResponse { deliveries, post } = cx.call(peek).await?;
        if deliveries.iter().any(|delivery| delivery.is_slow) {
            self.job.lengthen_lease();
        }
        Ok(match (post, deliveries.first()) {
            (Some(post), _) => vec![(post.attempt.clone(), webhook::request::send(cx, post).await.map(Some))],
            (None, Some(first)) if Workflows::name_of(&first.consumer).is_some() => {
                pass_to_consumer::<Workflows>(cx, deliveries).await
            }
            (None, Some(_)) => pass_to_consumer::<Functions>(cx, deliveries).await,
            (None, None) => vec![],
        })
    }

    /// Delivers the events that continue a [streak](crate::service::triggers), and adds their answers. If one is still
    /// running at `settle_at`, the earlier ones are settled meanwhile and removed.
    async fn extend_streak(&self, answers: &mut Vec<Answered>, settle_at: Time) {
        let now = || self.cx.node_context().now();
        while let Some(streak) = streak_of(answers).filter(|_| now() < settle_at) {
            // tidy: sleep because quick events save commits by postponing their `Settle`
            let is_late = pin!(async { self.cx.sleep(now().until(settle_at)).await });
            // If the read has failed, the streak ends, and the next batch reads again.
            let next = pin!(self.attempt(Some(streak)).map(Result::unwrap_or_default));
            match select(next, is_late).await {
                Either::Left((next, _)) if next.is_empty() => return,
                Either::Left((next, _)) => answers.extend(next),
                Either::Right(((), next)) => {
                    let (next, settled) = join(next, self.settle(answers)).await;
                    if settled.is_ok() {
                        answers.clear();
                    }
                    return answers.extend(next);
                }
            }
        }
    }

    async fn settle(&self, answers: &[Answered]) -> Result<()> {
        let results = Vec::from_iter(answers.iter().filter_map(result_of));
        if results.is_empty() {
            return Ok(());
        }
        self.cx.call(SettleRequest { topic: self.topic.clone(), slot: self.slot.clone(), results }).await.map(drop)
    }
}

/// Returns the streak that these attempts form, unless the last one has ended it.
fn streak_of(answers: &[Answered]) -> Option<Streak> {
    let ((first, _), (last, answer)) = (answers.first()?, answers.last()?);
    matches!(answer, Ok(Some(Report { is_stored: true, .. }))).then(|| Streak { first: first.clone(), last: last.seq })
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
