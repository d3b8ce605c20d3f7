//! Purchases an offset. The handler records the purchase under the caller's request id, a job sends the order once, and
//! the handler waits for the recorded result. A retry of the call finds the same purchase.

use super::ecologi::{self, KEY};
use super::ledger::{FAILED, PENDING};
use crate::api::*;
use sdk::{Cx, Error, Job, Result};
use service_support_common::inner;
use std::time::Duration;
use wire::error::reasons;
use wire::{Outcome, Source};

/// The waits between reads of a pending purchase. Together they are shorter than a call's default deadline.
const WAITS_MS: [u64; 12] = [25, 50, 100, 200, 400, 500, 750, 1000, 1000, 1000, 1500, 1500];

pub async fn offset(cx: Cx, request: OffsetRequest) -> Result<OffsetResponse> {
    cx.settings().require(&KEY)?;
    let id = inner::call(&cx, BeginRequest { number: request.number.max(1) }).await?.id;
    for wait in WAITS_MS {
        // Poll for the result, because the job may run on another node.
        cx.sleep(Duration::from_millis(wait)).await;
        let row = inner::call(&cx, ReadRequest { id }).await.map_err(|error| error.with_outcome(Outcome::Unknown))?;
        if row.purchase.status != PENDING {
            return answer(row);
        }
    }
    let detail =
        format!("purchase in progress: repeat the call with the same request id for the result of purchase {id}");
    Err(PURCHASE_IN_PROGRESS.refuse(detail).with_outcome(Outcome::Unknown).retry_after_ms(1000))
}

fn answer(row: ReadResponse) -> Result<OffsetResponse> {
    let Purchase { purchase_id: id, status, error, receipt, .. } = row.purchase;
    match receipt {
        Some(receipt) => Ok(receipt),
        // The failure is final for this request id, so another attempt needs a new request id.
        None if status == FAILED => Err(Error {
            code: u16::try_from(row.code).unwrap_or(502),
            detail: format!("failed to purchase offsets, and nothing was bought: {error}"),
            reason: row.reason.into(),
            outcome: Outcome::Ran,
            source: Source::Cluster,
            retry_after_ms: row.retry_after_ms,
            ..Error::default()
        }),
        None => {
            let detail = format!("purchase {id} may have been made; check the account at Ecologi: {error}");
            Err(PURCHASE_UNKNOWN.refuse(detail).with_outcome(Outcome::Unknown))
        }
    }
}

pub async fn buy(job: Job, BuyRequest { id, number }: BuyRequest) -> Result<()> {
    let order = async {
        match ecologi::buy(&job, number, job.id()).await {
            Err(error) if error.outcome != Outcome::NotRun => Err(error),
            answer => serde_json::to_string(&answer).map_err(|error| reasons::BAD_BODY.because(error.to_string())),
        }
    };
    let answer = job.run_once("order", order).await?;
    job.call(FinishRequest { id, answer }).await.map(drop)
}
