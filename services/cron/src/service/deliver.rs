//! The durable jobs that call a callback URL, and the rules for interpreting its reply.
//!
//! A call is made at least once. Its headers identify the run, so that the receiver can detect duplicates.

use super::content;
use crate::api::internal::{AttemptRequest, AttemptedRequest, Content, ReadContentRequest};
use crate::api::{DeliverRequest, DeliveredRequest};
use sdk::Job;
use sdk::fetch::{Fetch, FetchOptions, Fetched};
use sdk::prelude::*;
use std::time::{Duration, UNIX_EPOCH};

/// The call failed in a way that a retry may fix.
const NOT_NOW: Reason = Reason::unavailable("not_now");
/// The call failed in a way that a retry would not change.
const REFUSED: Reason = Reason::conflict("refused");
const ERROR_BYTES_MAX: usize = 1024;
/// Up to this many bytes of a reply's body are read and discarded, because some servers cancel their work when the
/// client disconnects.
const DRAINED_BYTES_MAX: usize = 64 << 10;

/// Makes one attempt and reports its result, whether it succeeded or not.
pub async fn attempt(job: Job, req: AttemptRequest) -> Result<()> {
    let content = job.call(ReadContentRequest { id: req.id.clone() }).await?;
    // The result is stored in the durable job's journal. A node that takes over then reports that result instead of
    // calling the callback again.
    let result = job.run("answer", async { Ok(call(&job, &req, content).await) }).await?;
    job.call(result).await.map(drop)
}

/// Calls the callback for a run that began before format 4. The job runtime retries a failed call, and only a success
/// is reported.
pub async fn deliver(job: Job, req: DeliverRequest) -> Result<()> {
    let DeliverRequest { id, run, fire, callback, signature } = req;
    let req = AttemptRequest { id, run, fire, callback, signature, ..AttemptRequest::default() };
    let answer = async {
        match call(&job, &req, Content::default()).await {
            AttemptedRequest { is_done: true, code, latency_ms, attempts, .. } => Ok((code, latency_ms, attempts)),
            AttemptedRequest { retry_from: Some(_), error, .. } => Err(NOT_NOW.because(error)),
            AttemptedRequest { error, .. } => Err(REFUSED.because(error)),
        }
    };
    let (code, latency_ms, attempts) = job.run("answer", answer).await?;
    job.call(DeliveredRequest { id: req.id, run, code, latency_ms, attempts }).await.map(drop)
}

async fn call(job: &Job, req: &AttemptRequest, content: Content) -> AttemptedRequest {
    let (attempts, began) = (req.attempts_before + i64::from(job.attempt()), job.node_context().now());
    let answer = head(job, content::request(req, attempts, content)).await;
    let now = job.node_context().now();
    let latency_ms = began.until(now).as_millis() as i64;
    let result = AttemptedRequest {
        id: req.id.clone(),
        run: req.run,
        fire: req.fire,
        attempts,
        latency_ms,
        ..Default::default()
    };
    match answer {
        Ok(answer) if answer.is_success() => AttemptedRequest { is_done: true, code: answer.status.into(), ..result },
        Ok(answer) => AttemptedRequest {
            code: answer.status.into(),
            error: format!("the callback answered {}", answer.status),
            retry_from: is_temporary(answer.status).then(|| retry_after(&answer, now).unwrap_or(now)),
            ..result
        },
        Err(Error { code, mut detail, .. }) => {
            detail.truncate(detail.floor_char_boundary(ERROR_BYTES_MAX));
            AttemptedRequest { error: detail, retry_from: is_temporary(code).then_some(now), ..result }
        }
    }
}

/// Sends the request and returns the status and headers of the reply, even if reading the body fails.
async fn head(job: &Job, fetch: Fetch) -> Result<Fetched> {
    let mut reply = job.open(Fetch { max_body: DRAINED_BYTES_MAX, ..fetch }, FetchOptions::default()).await?;
    while let Ok(Some(_)) = reply.next_piece().await {}
    Ok(reply.head)
}

fn is_temporary(status: u16) -> bool {
    matches!(status, 408 | 429 | 500..)
}

/// Reads `Retry-After`, which holds a number of seconds or a date (RFC 9110, section 10.2.3).
fn retry_after(answer: &Fetched, now: Time) -> Option<Time> {
    let value = answer.header("retry-after")?.trim();
    match value.parse::<u64>() {
        Ok(seconds) => Some(now.plus(Duration::from_secs(seconds))),
        Err(_) => Some(Time(0).plus(httpdate::parse_http_date(value).ok()?.duration_since(UNIX_EPOCH).ok()?)),
    }
}
