//! The job that hands a message to its provider at most once.

use crate::record::finished;
use crate::requests::{Deliver, Load, LoadPiece, Lookup, Of, Report};
use crate::{Attempt, Attempts, CONTENT_BYTES_MAX, Channel, Receipt, State, bulk};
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
    F: Fn(Cx, Attempt<C::Message>) -> Fut,
    Fut: Future<Output = Result<Receipt>>,
{
    let Deliver { id, attempts } = request.request;
    // Different attempts make different calls, so each attempt has its own request ids.
    let cx = job.under(&format!(" deliver {id} {}", job.attempt()));
    let Some(message) = load::<C>(&cx, &id).await? else { return Ok(()) };
    let addresses = C::recipients(&message);
    let record = if addresses.len() > 1 { cx.call(Of::<C, _>::new(Lookup { id: id.clone() })).await? } else { None };
    let earlier = record.unwrap_or_default().recipients;
    let is_open = |address: &&String| finished(&earlier).all(|recipient| recipient.address != **address);
    let recipients: Vec<String> = addresses.iter().filter(is_open).cloned().collect();
    let _turn = if C::is_bulk(&message) { Some(bulk::take_turn(&job).await?) } else { None };
    let may_retry = (job.failures() as usize) < provider_waits(attempts).len();
    // A final result, even a failure, is returned as `Ok`, so that the job's journal keeps it if the `Report` call
    // below fails.
    let step = async {
        let (open, attempt) = (recipients.len(), Attempt { id: id.clone(), message, attempts, recipients });
        match transmit(cx.clone(), attempt).await {
            Ok(receipt) => settle_delays(receipt, open, may_retry),
            Err(error) => conclude(error, may_retry),
        }
    };
    // Each set of open recipients is a step of its own, which runs at most once.
    let name = match finished(&earlier).count() {
        0 => "transmit".to_string(),
        count => format!("transmit after {count}"),
    };
    let receipt = match job.run_once(&name, step).await {
        Ok(receipt) => receipt,
        Err(error) if error.is(&JOB_UNKNOWN) => {
            let detail = "the node was interrupted while it handed the message to the provider";
            Receipt::default().state(State::Unknown).detail(detail.into())
        }
        Err(error) if may_retry => Receipt::default().detail(error.detail),
        Err(error) => return Err(error),
    };
    let receipt = receipt.completed(&addresses, &earlier);
    if !matches!(receipt.state, State::Sent | State::Stored) {
        let state = receipt.state.name();
        tracing::warn!(service = C::SERVICE, id, state, reason = receipt.detail, "a message was not confirmed");
    }
    let retry = (receipt.state == State::Queued).then(|| receipt.detail.clone());
    let reported = cx.call(Of::<C, _>::new(Report { id, receipt })).await;
    // A job is retried only if its error has a status of 500 or more, so every error is converted to `NOT_RUN`.
    retry.or(reported.err().map(|error| error.detail)).map_or(Ok(()), |why| Err(reasons::NOT_RUN.refuse(why)))
}

/// Returns a message that is still queued.
async fn load<C: Channel>(cx: &Cx, id: &str) -> Result<Option<C::Message>> {
    let Some(Bytes(mut content)) = cx.call(Of::<C, _>::new(Load { id: id.into() })).await? else { return Ok(None) };
    let mut number = 1;
    while content.len() == number as usize * CONTENT_BYTES_MAX
        && let Some(piece) = cx.call(Of::<C, _>::new(LoadPiece { id: id.into(), number })).await?
    {
        content.extend(piece.0);
        number += 1;
    }
    decode(&content).map(Some)
}

/// Gives up on delayed recipients after the last attempt. Fails if all `open` ones are delayed, so that the step can run
/// again.
fn settle_delays(mut receipt: Receipt, open: usize, may_retry: bool) -> Result<Receipt> {
    let delayed: Vec<_> = receipt.recipients.iter_mut().filter(|recipient| recipient.state == State::Queued).collect();
    match delayed.first() {
        Some(first) if may_retry && delayed.len() == open => return Err(reasons::NOT_RUN.refuse(first.detail.clone())),
        _ if may_retry => {}
        _ => delayed.into_iter().for_each(|recipient| recipient.state = State::Failed),
    }
    Ok(receipt)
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
