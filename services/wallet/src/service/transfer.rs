//! Transfers between two wallets. Each step is one commit on one wallet, and runs exactly once.
//!
//! | Wallet | Request | Effect |
//! |---|---|---|
//! | payer | `Transfer` | Debits the amount, records it in `SENT` and sends `Accept` |
//! | payee | `Accept` | Credits it and sends `Finish`, or refuses if the wallet does not exist or would overflow |
//! | payer | `Finish` | Removes the record, and stores the result under the caller's idempotency key |
//! | payer | `Refund` | After a refusal, credits the amount again and removes the record and the key |
//!
//! The caller's reply waits for the last step. A refund must never fail, so until then the payer cannot be deleted, and
//! its balance must leave room for a refund without overflowing. A payee may be deleted at any time, and transfers to
//! it are then refunded.
//!
//! A repeat under the same idempotency key is refused with 409 while the first transfer is in flight, and writes
//! nothing. After a refund the key is free again, as after any other refusal.

use super::commands::{Change, answered, insufficient, invalid_amount, record, remember};
use super::rows::*;
use crate::api::*;
use sdk::prelude::*;
use std::collections::BTreeMap;

pub fn transfer(tx: &mut Tx, req: TransferRequest) -> Result<TransferResponse> {
    let transfer_id = new_transfer_id(tx);
    start(tx, req, transfer_id)
}

/// Debits the payer, and sends the amount to the payee under `transfer_id`.
pub fn start(tx: &mut Tx, req: TransferRequest, transfer_id: String) -> Result<TransferResponse> {
    let TransferRequest { from_id, to_id, amount, reference, visible, idempotency_key: key } = req;
    if from_id == to_id {
        return Err(MISSING_IDS.because("missing ids: from_id and to_id are the same"));
    }
    let asked = Fingerprint { amount, reference: reference.clone(), to_id: to_id.clone(), ..Fingerprint::default() };
    if answered(tx, &key_of(&key), &asked)?.is_some() {
        return Ok(TransferResponse {});
    }
    let mut wallet = find(tx)?.ok_or_else(unknown)?;
    if amount > wallet.available(held(tx, &wallet)?) {
        return Err(insufficient());
    }
    if wallet.transfers >= TRANSFERS_MAX {
        let detail = format!("{TRANSFERS_MAX} transfers are in flight: try again");
        return Err(TOO_MANY_TRANSFERS.because(detail).retry_after_ms(1000));
    }
    wallet.in_flight += amount;
    wallet.transfers += 1;
    let metadata = metadata(&transfer_id, "to_id", &to_id);
    record(tx, &mut wallet, Change { amount: -amount, reference: reference.clone(), visible, metadata })?;
    if !key.is_empty() {
        // The key does not expire while the transfer is in flight.
        tx.put_at(&KEYS, &key_of(&key), &KeyRecord { asked, answer: None })?;
    }
    let sent = Sent { to_id, amount, reference, visible, created: tx.now(), key };
    send(tx, transfer_id, sent)?;
    Ok(TransferResponse {})
}

/// Records a transfer as in flight and sends its amount to the payee. The caller must already have counted the transfer
/// in the wallet's row.
pub fn send(tx: &mut Tx, transfer_id: String, sent: Sent) -> Result<()> {
    tx.put_at(&SENT, &transfer_id, &sent)?;
    let (from_id, Sent { to_id, amount, reference, visible, .. }) = (tx.key().to_string(), sent);
    let refund = RefundRequest { from_id: from_id.clone(), transfer_id: transfer_id.clone() };
    tx.send(AcceptRequest { to_id, from_id, transfer_id, amount, reference, visible })?.if_refused(refund)
}

pub fn accept(tx: &mut Tx, req: AcceptRequest) -> Result<AcceptResponse> {
    let AcceptRequest { from_id, transfer_id, amount, reference, visible, .. } = req;
    let mut wallet = find(tx)?.ok_or_else(unknown)?;
    if !wallet.has_room_for(amount) {
        return Err(invalid_amount());
    }
    let metadata = metadata(&transfer_id, "from_id", &from_id);
    record(tx, &mut wallet, Change { amount, reference, visible, metadata })?;
    tx.send(FinishRequest { from_id, transfer_id })?.or_parked();
    Ok(AcceptResponse {})
}

pub fn finish(tx: &mut Tx, req: FinishRequest) -> Result<FinishResponse> {
    let Some((wallet, sent)) = take_out(tx, &req.transfer_id)? else { return Ok(FinishResponse {}) };
    tx.put(&WALLET, &wallet)?;
    if let Some(replied) = tx.get_at(&KEYS, &key_of(&sent.key))? {
        remember(tx, &key_of(&sent.key), replied.asked, Answer { amount: wallet.balance, hold: None })?;
    }
    Ok(FinishResponse {})
}

pub fn refund(tx: &mut Tx, req: RefundRequest) -> Result<RefundResponse> {
    let Some((mut wallet, sent)) = take_out(tx, &req.transfer_id)? else { return Ok(RefundResponse {}) };
    let metadata = metadata(&req.transfer_id, "to_id", &sent.to_id);
    let Sent { amount, reference, visible, key, .. } = sent;
    record(tx, &mut wallet, Change { amount, reference, visible, metadata })?;
    tx.delete_at(&KEYS, &key_of(&key))?;
    Ok(RefundResponse {})
}

/// Returns the transfers from a wallet that are not known to have arrived, oldest first.
pub fn in_flight(view: &View, wallet: &Wallet) -> Result<Vec<InFlight>> {
    if wallet.transfers == 0 {
        return Ok(vec![]);
    }
    let sent = view.scan(&SENT).take(TRANSFERS_MAX as usize)?;
    let mut all: Vec<InFlight> = sent.into_iter().map(|(id, sent)| sent.in_flight(id)).collect();
    all.sort_by(|a, b| (a.created, &a.transfer_id).cmp(&(b.created, &b.transfer_id)));
    Ok(all)
}

/// Removes a transfer from those in flight. Returns `None` if it is not in flight.
fn take_out(tx: &mut Tx, transfer_id: &String) -> Result<Option<(Wallet, Sent)>> {
    let Some(sent) = tx.get_at(&SENT, transfer_id)? else { return Ok(None) };
    // The wallet exists, because a wallet with a transfer in flight cannot be deleted.
    let mut wallet = find(tx)?.ok_or_else(unknown)?;
    tx.delete_at(&SENT, transfer_id)?;
    wallet.in_flight -= sent.amount;
    wallet.transfers -= 1;
    Ok(Some((wallet, sent)))
}

fn key_of(key: &str) -> (String, String) {
    ("transfer".into(), key.into())
}

/// Returns the metadata for either transaction of a transfer: the transfer's id and the other wallet's id.
fn metadata(transfer_id: &str, other: &str, id: &str) -> BTreeMap<String, String> {
    [("transfer_id", transfer_id), (other, id)].map(|(name, value)| (name.into(), value.into())).into()
}

/// Returns the id of a new transfer, which is a UUID. Its last eight digits repeat its first eight.
/// Without needing an extra row, this marks the transfers that were made after wallet deletions began to be recorded.
fn new_transfer_id(tx: &mut Tx) -> String {
    let id = tx.new_id();
    [&id[..28], &id[..8]].concat()
}
