//! Money between two wallets, each in a commit of its own. Every step runs once, as messages do:
//!
//! | who | when | does |
//! |---|---|---|
//! | payer | `Transfer` | debits, keeps what left in `SENT`, sends it |
//! | payee | `Accept` | credits and says so, or refuses: no such wallet, no room for so much |
//! | payer | `Finish` | forgets what it kept, remembers the answer under the caller's key |
//! | payer | `Refund` | after a refusal: credits it again, forgets what it kept, and the key as well |
//!
//! The caller's reply waits for the last of them. In between the amount is in `SENT` and in no balance, and the payer keeps room
//! for it and cannot be deleted, so that what comes back always finds its place: an undo has nobody to refuse to. A payee may be
//! deleted at any time; what is on its way to it comes back.
//!
//! A transfer again under its idempotency key while the first is in flight is refused (409, ask again) and writes nothing: it
//! cannot be told to be done, nor may it run beside the first. After a refund the key is free, as after any other refusal.

use super::api::*;
use super::commands::{Change, answered, enter, insufficient, invalid_amount, remember, unknown};
use super::rows::*;
use sdk::prelude::*;
use std::collections::BTreeMap;

pub fn transfer(tx: &mut Tx, req: TransferRequest) -> Result<TransferResponse> {
    let TransferRequest { from_id, to_id, amount, reference, visible, idempotency_key: key } = req;
    if from_id == to_id {
        return Err(MISSING_IDS.because("missing ids: from_id and to_id are the same"));
    }
    let asked = Asked { amount, reference: reference.clone(), to_id: to_id.clone(), ..Asked::default() };
    if answered(tx, &key_of(&key), &asked)?.is_some() {
        return Ok(TransferResponse {});
    }
    let mut wallet = find(tx)?.ok_or_else(unknown)?;
    if amount > wallet.available(held(tx, &wallet)?) {
        return Err(insufficient());
    }
    if wallet.transfers >= TRANSFERS_MAX {
        let detail = format!("{TRANSFERS_MAX} transfers are under way: ask again");
        return Err(TOO_MANY_TRANSFERS.because(detail).retry_after_ms(1000));
    }
    let transfer_id = tx.new_id();
    wallet.in_flight += amount;
    wallet.transfers += 1;
    let metadata = metadata(&transfer_id, "to_id", &to_id);
    enter(tx, &mut wallet, Change { amount: -amount, reference: reference.clone(), visible, metadata })?;
    if !key.is_empty() {
        // Without an end, for what is in flight has none either.
        tx.put_at(&KEYS, &key_of(&key), &Replied { asked, answer: None })?;
    }
    let (to, created) = (to_id.clone(), tx.now());
    let sent = Sent { to_id: to, amount, reference: reference.clone(), visible, created, key };
    tx.put_at(&SENT, &transfer_id, &sent)?;
    let refund = RefundRequest { from_id: from_id.clone(), transfer_id: transfer_id.clone() };
    tx.send(AcceptRequest { to_id, from_id, transfer_id, amount, reference, visible })?.if_refused(refund)?;
    Ok(TransferResponse {})
}

pub fn accept(tx: &mut Tx, req: AcceptRequest) -> Result<AcceptResponse> {
    let AcceptRequest { from_id, transfer_id, amount, reference, visible, .. } = req;
    let mut wallet = find(tx)?.ok_or_else(unknown)?;
    if !wallet.bears(amount) {
        return Err(invalid_amount());
    }
    let metadata = metadata(&transfer_id, "from_id", &from_id);
    enter(tx, &mut wallet, Change { amount, reference, visible, metadata })?;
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
    enter(tx, &mut wallet, Change { amount, reference, visible, metadata })?;
    tx.delete_at(&KEYS, &key_of(&key))?;
    Ok(RefundResponse {})
}

/// What a wallet sent that is not known to have arrived, oldest first.
pub fn in_flight(view: &View, wallet: &Wallet) -> Result<Vec<InFlight>> {
    if wallet.transfers == 0 {
        return Ok(vec![]);
    }
    let sent = view.scan(&SENT).take(TRANSFERS_MAX as usize)?;
    let mut all: Vec<InFlight> = sent.into_iter().map(|(id, sent)| sent.in_flight(id)).collect();
    all.sort_by(|a, b| (a.created, &a.transfer_id).cmp(&(b.created, &b.transfer_id)));
    Ok(all)
}

/// Takes a transfer out of those in flight; `None` if it is not there.
fn take_out(tx: &mut Tx, transfer_id: &String) -> Result<Option<(Wallet, Sent)>> {
    let Some(sent) = tx.get_at(&SENT, transfer_id)? else { return Ok(None) };
    // It is there: a wallet with something in flight cannot be deleted.
    let mut wallet = find(tx)?.ok_or_else(unknown)?;
    tx.delete_at(&SENT, transfer_id)?;
    wallet.in_flight -= sent.amount;
    wallet.transfers -= 1;
    Ok(Some((wallet, sent)))
}

fn key_of(key: &str) -> (String, String) {
    ("transfer".into(), key.into())
}

/// Both rows say which transfer they are of, and who is at its other end.
fn metadata(transfer_id: &str, other: &str, id: &str) -> BTreeMap<String, String> {
    [("transfer_id", transfer_id), (other, id)].map(|(name, value)| (name.into(), value.into())).into()
}
