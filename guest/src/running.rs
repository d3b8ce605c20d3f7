//! Lets the retry of a call wait for the attempt that is still running, on any node.
//!
//! A slow attempt marks its invocation as running. A retry that finds the mark keeps asking over a bus, and the attempt
//! answers, at last with its result. If the answers stop, the retry runs the code itself. The mark is no lock: only the
//! journal keeps two attempts from repeating a write.

use crate::attempts::{GuestService, RECORD_RETRY_TIME, RUNNING, requests};
use crate::engine::slots::{Place, Pool};
use crate::http::HttpResponse;
use crate::journal::rows::{Loaded, Store};
use crate::reasons::TOO_BUSY;
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{Either, join, select};
use sdk::{Bus, Bytes, Cx, Error, Read, Result, Service, Tx};
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;
use std::ops::ControlFlow;
use std::pin::pin;
use std::time::Duration;
use wire::{Outcome, Source};

/// An attempt that ends sooner saves the commit of the mark.
const MARKED_AFTER: Duration = Duration::from_millis(100);
const ASKED_EVERY: Duration = Duration::from_millis(500);
/// Every waiting retry hears every answer, so the questions within this time share one.
const ANSWERED_EVERY: Duration = Duration::from_millis(100);
/// How many retries may wait on one node, for one account and in total.
const WAITING_MAX: usize = 256;
const NODE_WAITING_MAX: usize = 4 * WAITING_MAX;
/// After this many questions in a row without an answer, the attempt counts as lost.
const UNANSWERED_MAX: u32 = 6;
/// A failure this close to the caller's deadline may be due to that deadline.
const NEAR_DEADLINE: Duration = Duration::from_secs(1);

/// The topic on both buses is the invocation's entity.
static QUESTIONS: Bus<()> = Bus::new("attempt-questions");
static ANSWERS: Bus<Answer> = Bus::new("attempt-answers");

#[derive(Serialize, Deserialize)]
enum Answer {
    Running,
    Ended { fingerprint: Bytes, result: Result<HttpResponse> },
}

/// Limits a node's waiting retries, which hold no guest's slot and stay when their callers leave.
struct WaitingRetries(Pool);

impl Default for WaitingRetries {
    fn default() -> WaitingRetries {
        WaitingRetries(Pool::new(WAITING_MAX, NODE_WAITING_MAX))
    }
}

fn take_place(cx: &Cx) -> Result<Place> {
    let waiting = cx.node_context().resources().get_or_default::<WaitingRetries>();
    let why = "an earlier attempt may still be running, and too many retries are waiting";
    waiting.0.try_take(&cx.account()).ok_or_else(|| TOO_BUSY.refuse(why).retry_after_ms(1000))
}

requests! {
    /// Marks the invocation as running for at most `seconds`, or removes the mark if that is 0.
    Command MarkRunning { seconds: u64 } -> (), frees true;
}

pub fn declare<S: GuestService>(service: Service) -> Service {
    service.row(&RUNNING).command(|tx: &mut Tx, req: MarkRunning<S>| {
        tx.keep_reply_until(tx.now().plus(RECORD_RETRY_TIME));
        match req.seconds {
            0 => tx.delete(&RUNNING).map(drop),
            seconds => tx.put_until(&RUNNING, &true, tx.now().plus(Duration::from_secs(seconds))),
        }
    })
}

/// Waits until no other attempt is running. Breaks with that attempt's result, or continues with the current journal.
pub async fn wait(store: &Store, own_fingerprint: &Bytes) -> Result<ControlFlow<HttpResponse, Loaded>> {
    let Store { cx, invocation, .. } = store;
    let may_have_run = |error: Error| error.with_outcome(Outcome::Unknown);
    let _place = take_place(cx).map_err(may_have_run)?;
    let mut answers = cx.listen(&ANSWERS, invocation).await.map_err(may_have_run)?;
    let mut unanswered = 0;
    loop {
        cx.publish(&QUESTIONS, invocation, &()).await.map_err(may_have_run)?;
        unanswered += 1;
        // tidy: sleep because only silence shows that the other attempt is lost
        let mut next_question = pin!(cx.sleep(ASKED_EVERY));
        while let Either::Left((answer, _)) = select(pin!(answers.next()), &mut next_question).await {
            match answer.map_err(may_have_run)? {
                Answer::Running => unanswered = 0,
                Answer::Ended { fingerprint, result } if fingerprint == *own_fingerprint => {
                    return result.map(ControlFlow::Break);
                }
                Answer::Ended { .. } => {}
            }
        }
        if unanswered > 0 {
            let loaded = store.load().await.map_err(may_have_run)?;
            if !loaded.attempts.is_running || unanswered >= UNANSWERED_MAX {
                return Ok(ControlFlow::Continue(loaded));
            }
        }
    }
}

/// Runs an attempt, and passes its result to the retries that wait for it.
pub async fn share<S: GuestService>(
    store: &Store,
    fingerprint: &Bytes,
    attempt: impl Future<Output = Result<HttpResponse>> + Unpin,
) -> Result<HttpResponse> {
    let Store { cx, invocation, .. } = store;
    // Only a sandbox has no deadline, and sleeping would advance its clock.
    let Some(time) = cx.time_left() else { return attempt.await };
    // tidy: sleep because a short attempt needs no mark
    let attempt = match select(attempt, pin!(cx.sleep(MARKED_AFTER))).await {
        Either::Left((result, _)) => return result,
        Either::Right(((), attempt)) => attempt,
    };
    // Errors are ignored from here on, because a retry that hears nothing runs the code itself.
    let mark = |seconds| cx.call(MarkRunning::<S> { invocation: invocation.clone(), seconds, service: PhantomData });
    let (running, ended) = oneshot::channel();
    let answering = join(answer_until(cx, invocation, ended), mark(time.as_secs() + 1));
    let (result, (was_asked, _)) = join(attempt.inspect(|_| drop(running)), answering).await;
    let has_succeeded = result.as_ref().is_ok_and(|response| response.status < 400);
    if was_asked && (has_succeeded || is_failure_of_code(cx, &result)) {
        let answer = Answer::Ended { fingerprint: fingerprint.clone(), result: result.clone() };
        let _ = cx.publish(&ANSWERS, invocation, &answer).await;
    }
    // Storing a response removes the mark, unless it overtook the mark.
    if !has_succeeded || store.load().await.is_ok_and(|loaded| loaded.attempts.is_running) {
        let _ = mark(0).await;
    }
    result
}

/// Answers questions until the attempt has ended, and returns whether there were any.
async fn answer_until(cx: &Cx, invocation: &str, mut ended: oneshot::Receiver<()>) -> bool {
    let Ok(mut questions) = cx.listen(&QUESTIONS, invocation).await else { return false };
    let mut next_answer = None;
    while let Either::Right((Ok(()), _)) = select(&mut ended, pin!(questions.next())).await {
        if next_answer.is_none_or(|due| due <= cx.node_context().now()) {
            let _ = cx.publish(&ANSWERS, invocation, &Answer::Running).await;
            next_answer = Some(cx.node_context().now().plus(ANSWERED_EVERY));
        }
    }
    next_answer.is_some()
}

/// Returns false for a failure that a retry with its own node and deadline may not have.
fn is_failure_of_code(cx: &Cx, result: &Result<HttpResponse>) -> bool {
    let is_of_cluster = result.as_ref().is_err_and(|error| error.source == Source::Cluster);
    !is_of_cluster && cx.time_left().is_some_and(|left| left > NEAR_DEADLINE)
}
