//! The stored purchases of an account.

use crate::api::*;
use sdk::{Read, Result, Retry, Row, Table, Tx, View};
use service_support_markets::DAY;
use std::time::Duration;
use wire::error::reasons;

/// The number of the latest purchase.
pub static LAST: Row<i64> = Row::new("last");
pub static PURCHASES: Table<i64, ReadResponse> = Table::new("purchases").expiring();

/// The values of [`Purchase::status`].
pub const PENDING: &str = "pending";
pub const FAILED: &str = "failed";
const DONE: &str = "done";
const UNKNOWN: &str = "unknown";

/// The delays between retries of the purchase job. A retry only records the result, and never sends the order again.
const RETRY_WAITS: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(10), Duration::from_secs(60)];

fn stored(rows: &impl Read, id: i64) -> Result<ReadResponse> {
    rows.get_at(&PURCHASES, &id)?.ok_or_else(|| reasons::STORAGE.refuse(format!("purchase {id} is missing")))
}

pub fn begin(tx: &mut Tx, BeginRequest { number }: BeginRequest) -> Result<BeginResponse> {
    let id = tx.get_or_default(&LAST)? + 1;
    tx.put(&LAST, &id)?;
    let purchase = Purchase::default().purchase_id(id).created(tx.now()).number(number).status(PENDING.into());
    tx.put_at(&PURCHASES, &id, &ReadResponse::default().purchase(purchase))?;
    tx.start(&id.to_string(), BuyRequest { id, number }, Retry::after(&RETRY_WAITS))?
        .if_failed(AbandonRequest { id, why: String::new() })?;
    Ok(BeginResponse { id })
}

pub fn finish(tx: &mut Tx, FinishRequest { id, answer }: FinishRequest) -> Result<FinishResponse> {
    let mut row = stored(tx, id)?;
    let answer: Result<OffsetResponse> =
        serde_json::from_str(&answer).map_err(|error| reasons::BAD_BODY.refuse(error.to_string()))?;
    match answer {
        Ok(receipt) => {
            row.purchase = row.purchase.status(DONE.into()).receipt(Some(receipt.purchase_id(id)));
            tx.put_at(&PURCHASES, &id, &row)?;
        }
        Err(error) => {
            row.purchase = row.purchase.status(FAILED.into()).error(error.detail);
            let row = row.code(error.code.into()).reason(error.reason.into()).retry_after_ms(error.retry_after_ms);
            tx.put_at_until(&PURCHASES, &id, &row, tx.now().plus(30 * DAY))?;
        }
    }
    Ok(FinishResponse {})
}

pub fn abandon(tx: &mut Tx, AbandonRequest { id, why }: AbandonRequest) -> Result<AbandonResponse> {
    let mut row = stored(tx, id)?;
    if row.purchase.status == PENDING {
        row.purchase = row.purchase.status(UNKNOWN.into()).error(why);
        tx.put_at(&PURCHASES, &id, &row)?;
    }
    Ok(AbandonResponse {})
}

pub fn read(view: &View, request: ReadRequest) -> Result<ReadResponse> {
    stored(view, request.id)
}

pub fn purchases(view: &View, request: PurchasesRequest) -> Result<PurchasesResponse> {
    let before = if request.before > 0 { request.before } else { i64::MAX };
    let limit = if request.limit > 0 { request.limit as usize } else { 100 };
    let rows = view.scan(&PURCHASES).before(&before).backwards().take(limit)?;
    Ok(PurchasesResponse { purchases: rows.into_iter().map(|(_, row)| row.purchase).collect() })
}
