//! The basic wallet commands. After the limits of the request's fields, a command checks the idempotency key, the
//! wallet, the hold, the available amount and the limits on counts, in that order.

use super::history::{BATCH, entries};
use super::rows::*;
use crate::api::*;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a reply is kept under its idempotency key.
const KEY_KEPT: Duration = Duration::from_secs(7 * 86_400);

pub fn create(tx: &mut Tx, req: CreateRequest) -> Result<CreateResponse> {
    if find(tx)?.is_some() {
        return Err(ALREADY_EXISTS.because("already exists"));
    }
    let wallet = Wallet::new(req.name, req.description, req.currency, req.overdraft_limit);
    tx.put(&WALLET, &wallet)?;
    Ok(CreateResponse { account: wallet.account(tx.key()) })
}

pub fn read(view: &View, _: ReadRequest) -> Result<ReadResponse> {
    let wallet = find(view)?.ok_or_else(unknown)?;
    let held = held(view, &wallet)?;
    let available = wallet.available(held);
    Ok(ReadResponse { account: wallet.account(view.key()), held, available })
}

pub fn balance(view: &View, _: BalanceRequest) -> Result<BalanceResponse> {
    let Some(wallet) = find(view)? else { return Ok(BalanceResponse::default()) };
    let held = held(view, &wallet)?;
    Ok(BalanceResponse { balance: wallet.balance, held, available: wallet.available(held) })
}

pub fn credit(tx: &mut Tx, req: CreditRequest) -> Result<CreditResponse> {
    let CreditRequest { amount, reference, visible, idempotency_key, metadata, .. } = req;
    check_metadata(&metadata)?;
    let asked =
        Fingerprint { amount, reference: reference.clone(), metadata: metadata.clone(), ..Fingerprint::default() };
    let answer = once(tx, "credit", idempotency_key, asked, |tx| {
        let mut wallet = find(tx)?.ok_or_else(unknown)?;
        if !wallet.has_room_for(amount) {
            return Err(invalid_amount());
        }
        record(tx, &mut wallet, Change { amount, reference, visible, metadata })
    })?;
    Ok(CreditResponse { balance: answer.amount })
}

pub fn debit(tx: &mut Tx, req: DebitRequest) -> Result<DebitResponse> {
    let DebitRequest { amount, reference, visible, idempotency_key, metadata, .. } = req;
    check_metadata(&metadata)?;
    let asked =
        Fingerprint { amount, reference: reference.clone(), metadata: metadata.clone(), ..Fingerprint::default() };
    let answer = once(tx, "debit", idempotency_key, asked, |tx| {
        let mut wallet = find(tx)?.ok_or_else(unknown)?;
        if amount > wallet.available(held(tx, &wallet)?) {
            return Err(insufficient());
        }
        record(tx, &mut wallet, Change { amount: -amount, reference, visible, metadata })
    })?;
    Ok(DebitResponse { balance: answer.amount })
}

/// Refuses the key `transfer_id`. A caller who could set it could make an audit miscount the money in flight.
pub fn check_metadata(metadata: &BTreeMap<String, String>) -> Result<()> {
    match metadata.contains_key("transfer_id") {
        true => Err(RESERVED_METADATA.because("metadata: transfer_id is reserved for transfers")),
        false => Ok(()),
    }
}

/// Lists every wallet. The `default` wallet is included even if it has no row.
pub fn list() -> Listing<ListRequest, Wallet> {
    Listing::of(&WALLET, |id, wallet: Wallet, _| Some(wallet.account(id))).implicit(DEFAULT_ID)
}

/// Idempotency keys are kept, so that a late retry cannot credit a new wallet with the same id.
pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    if let Some(wallet) = tx.get(&WALLET)? {
        if !open_holds(tx, &wallet)?.is_empty() {
            return Err(HAS_HOLDS.because("there are open holds: capture or void them first"));
        }
        if wallet.transfers > 0 {
            return Err(
                HAS_TRANSFERS.because("transfers from this wallet are in flight and may be refunded: try again")
            );
        }
        if may_have_transfers(tx, &wallet)? {
            // Record the deletion. Otherwise an audit could not tell whether a transfer's debit or credit was deleted
            // with this wallet or lost.
            let now = tx.now();
            tx.put_until(&DELETED, &now, now.plus(DELETION_KEPT))?;
            tx.delete_table(&REPAIRS);
            if may_be_misdated(tx, &wallet)? {
                tx.put(&MISDATED, &())?;
            }
        }
        tx.delete(&WALLET)?;
        tx.delete_table(&SHOWN);
        tx.delete_table(&HIDDEN);
        tx.delete_table(&HOLDS);
    }
    Ok(DeleteResponse {})
}

/// Whether a transaction is dated in the future, as after an import from a cluster whose clock was ahead. A long history
/// that began before the last import or restore is assumed to have one.
fn may_be_misdated(tx: &Tx, wallet: &Wallet) -> Result<bool> {
    let imported = Time(tx.history()?.saturating_mul(1000));
    if imported == Time::default() {
        return Ok(false);
    }
    let is_long = wallet.entries > BATCH as u64;
    let first = entries(tx, 0..wallet.entries, true)?;
    Ok(first.iter().any(|(_, entry, _)| entry.created > tx.now() || (is_long && entry.created < imported)))
}

/// Whether any transaction belongs to a transfer. A long history is assumed to have one.
fn may_have_transfers(tx: &Tx, wallet: &Wallet) -> Result<bool> {
    let is_transfer = |(_, entry, _): &(u64, Entry, bool)| entry.metadata.contains_key("transfer_id");
    Ok(wallet.entries > BATCH as u64 || entries(tx, 0..wallet.entries, true)?.iter().any(is_transfer))
}

/// Runs the operation, or returns the stored result if its key was used before.
pub fn once(
    tx: &mut Tx,
    operation: &str,
    key: String,
    asked: Fingerprint,
    run: impl FnOnce(&mut Tx) -> Result<Answer>,
) -> Result<Answer> {
    let key = (operation.to_string(), key);
    if let Some(answer) = answered(tx, &key, &asked)? {
        return Ok(answer);
    }
    let answer = run(tx)?;
    if !key.1.is_empty() {
        remember(tx, &key, asked, answer.clone())?;
    }
    Ok(answer)
}

/// Returns the stored result for an idempotency key.
pub fn answered(tx: &Tx, key: &(String, String), asked: &Fingerprint) -> Result<Option<Answer>> {
    let Some(before) = tx.get_at(&KEYS, key)? else { return Ok(None) };
    if before.asked != *asked {
        return Err(KEY_REUSED.because("key reused"));
    }
    // The first call is still in flight, so neither success nor failure can be reported yet.
    let in_flight =
        || IN_FLIGHT.because("the transfer with this idempotency key is in flight: try again").retry_after_ms(1000);
    before.answer.ok_or_else(in_flight).map(Some)
}

/// Stores a result under its idempotency key.
pub fn remember(tx: &mut Tx, key: &(String, String), asked: Fingerprint, answer: Answer) -> Result<()> {
    let due = tx.now().plus(KEY_KEPT);
    tx.put_at_until(&KEYS, key, &KeyRecord { asked, answer: Some(answer) }, due)
}

/// A transaction that is about to be recorded.
pub struct Change {
    /// The signed amount. The caller has checked that the balance stays within its limits.
    pub amount: i64,
    pub reference: String,
    pub visible: bool,
    pub metadata: BTreeMap<String, String>,
}

/// Changes the balance and records the transaction in the same commit.
pub fn record(tx: &mut Tx, wallet: &mut Wallet, change: Change) -> Result<Answer> {
    let Change { amount, reference, visible, metadata } = change;
    wallet.balance += amount;
    wallet.credited += u128::try_from(amount).unwrap_or(0);
    let (balance, credited) = (wallet.balance, wallet.credited);
    let entry = Entry { id: tx.new_id(), created: tx.now(), amount, reference, metadata, balance, credited };
    tx.put_at(if visible { &SHOWN } else { &HIDDEN }, &wallet.entries, &entry)?;
    wallet.entries += 1;
    tx.put(&WALLET, wallet)?;
    Ok(Answer { amount: balance, hold: None })
}

pub fn invalid_amount() -> Error {
    INVALID_AMOUNT.because("invalid amount")
}

pub fn insufficient() -> Error {
    INSUFFICIENT_CREDIT.because("insufficient credit")
}
