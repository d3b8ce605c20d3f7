//! The job that hands a message to its provider at most once.

use crate::requests::{Deliver, Load, Of, Report};
use crate::{Attempts, Channel, Receipt, State, bulk};
use sdk::fetch::{FORBIDDEN_ADDRESS, TLS_FAILED};
use sdk::prelude::*;
use sdk::provider::PROVIDER_UNAUTHORIZED;
use sdk::settings::{NOT_CONFIGURED, SETTINGS_PENDING};
use sdk::{JOB_UNKNOWN, Retry};
use std::time::Duration;
use wire::Outcome;
use wire::endpoint::decode;
use wire::error::reasons;

/// The waits between the attempts of [`Attempts::Several`].
const PROVIDER_WAITS_SECS: [u64; 5] = [60, 300, 1800, 7200, 43_200];
/// The delays before additional retries, which cover attempts in which the cluster could not read the message or record
/// the result.
const CLUSTER_WAITS_SECS: [u64; 4] = [1, 5, 30, 300];

fn provider_waits(attempts: Attempts) -> &'static [u64] {
    match attempts {
        Attempts::One => &[],
        Attempts::Several => &PROVIDER_WAITS_SECS,
    }
}

pub fn retry(attempts: Attempts) -> Retry {
    let waits = provider_waits(attempts).iter().chain(&CLUSTER_WAITS_SECS);
    Retry::after(&waits.copied().map(Duration::from_secs).collect::<Vec<_>>())
}

pub async fn deliver<C, F, Fut>(job: Job, request: Of<C, Deliver>, transmit: F) -> Result<()>
where
    C: Channel,
    F: Fn(Cx, String, C::Message, Attempts) -> Fut,
    Fut: Future<Output = Result<Receipt>>,
{
    let Deliver { id, attempts } = request.request;
    // Different attempts make different calls, so each attempt has its own request ids.
    let cx = job.under(&format!(" deliver {id} {}", job.attempt()));
    let Some(content) = cx.call(Of::<C, _>::new(Load { id: id.clone() })).await? else { return Ok(()) };
    let message = decode(&content.0)?;
    let _turn = if C::is_bulk(&message) { Some(bulk::take_turn(&job).await?) } else { None };
    let may_retry = (job.failures() as usize) < provider_waits(attempts).len();
    // A final result, even a failure, is returned as `Ok`, so that the job's journal keeps it if the `Report` call
    // below fails.
    let step =
        async { transmit(cx.clone(), id.clone(), message, attempts).await.or_else(|error| conclude(error, may_retry)) };
    let (receipt, result) = match job.run_once("transmit", step).await {
        Ok(receipt) => (receipt, Ok(())),
        Err(error) if error.is(&JOB_UNKNOWN) => {
            let detail = "the node was interrupted while it handed the message to the provider";
            (Receipt::default().state(State::Unknown).detail(detail.into()), Ok(()))
        }
        Err(error) if may_retry => (Receipt::default().detail(error.detail.clone()), Err(error)),
        Err(error) => return Err(error),
    };
    if !matches!(receipt.state, State::Sent | State::Stored) {
        let state = receipt.state.name();
        tracing::warn!(service = C::SERVICE, id, state, reason = receipt.detail, "a message was not confirmed");
    }
    let reported = cx.call(Of::<C, _>::new(Report { id, receipt })).await;
    // A job is retried only if its error has a status of 500 or more, so every error is converted to `NOT_RUN`.
    result.and(reported).map_err(|error| reasons::NOT_RUN.refuse(error.detail))
}

/// Converts the provider's error to a final result, or returns the error unchanged if the delivery should be retried.
fn conclude(error: Error, may_retry: bool) -> Result<Receipt> {
    let needs_operator = [PROVIDER_UNAUTHORIZED, TLS_FAILED, NOT_CONFIGURED, FORBIDDEN_ADDRESS];
    let is_temporary = (error.code >= 500 || error.code == 429) && !needs_operator.iter().any(|it| error.is(it));
    let state = match error.outcome {
        Outcome::NotRun if (may_retry && is_temporary) || error.is(&SETTINGS_PENDING) => return Err(error),
        Outcome::NotRun => State::Failed,
        Outcome::Ran | Outcome::Unknown => State::Unknown,
    };
    Ok(Receipt::default().state(state).detail(error.detail))
}
