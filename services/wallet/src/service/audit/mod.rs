//! The audit of transfers after groups have lost their last writes (P31). The runtime calls it for each account.
//!
//! A transfer has two *halves*: the payer's debit and the payee's credit. Each group rolls back to a different time,
//! so either half, or a message between them, can be lost while the rest survives. Transfers go on during the audit,
//! which therefore has these steps:
//!
//! 1. Read all wallets, and keep the transfers that are in flight or do not add up to 0.
//! 2. Read both wallets of each of those again, and keep the transfers that `decide.rs` has a remedy for.
//! 3. Send a message from the payer to the payee and back. Messages keep their order, so any step of the transfer that
//!    was still on its way has happened when this message returns.
//! 4. Read both wallets once more. If the transfer has not changed since step 2, it is stuck and needs a repair.
//!
//! The remedy is a command of the wallet whose half survived. That command records it in the same commit, and does
//! nothing if the transfer has changed there. An audit can therefore be interrupted, repeated or run twice at once.

mod decide;
mod endpoints;

pub use endpoints::{flush, halves, note_report, repair, was_reported};

use crate::api::audit::*;
use crate::api::{INVALID_ACCOUNT, INVALID_AMOUNT, ListRequest};
use decide::{Context, History, Side, Transfer, ends};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The most transfers that are held in memory. If there are more, the wallets are read again for the next range of ids.
const TRANSFERS_HELD_MAX: Limit<usize> = Limit { normal: 200_000, in_tests: 8 };
/// How many calls are made at the same time.
const CONCURRENCY: usize = 16;

/// The payer and the payee of transfers, by transfer id.
type Candidates = BTreeMap<String, [String; 2]>;

pub async fn audit_lost_writes(cx: Cx, req: AuditLostWritesRequest) -> Result<AuditLostWritesResponse> {
    let mut context = Context { account: cx.account(), request: req, newest: Time::default(), was_clock_ahead: false };
    let (mut findings, mut next) = (vec![], Some(String::new()));
    while let Some(first_id) = next {
        let candidates;
        (candidates, next) = find_candidates(&cx, &mut context, &first_id).await?;
        let mut transfers = observe(&cx, &candidates).await?;
        if context.request.dry_run {
            findings.extend(transfers.values().filter_map(|transfer| transfer.preview(&context)));
            continue;
        }
        let needs_remedy = |id: &String| transfers[id].decide(&context).is_some();
        let suspects: Candidates = candidates.into_iter().filter(|(id, _)| needs_remedy(id)).collect();
        apply_remedies(&cx, &context, &suspects, &transfers).await?;
        transfers.extend(observe(&cx, &suspects).await?);
        findings.extend(transfers.values().flat_map(Transfer::findings));
    }
    Ok(AuditLostWritesResponse::default().findings(findings))
}

/// Step 1 of the audit: finds the candidate transfers with ids from `first_id` on. It also returns the first id that
/// did not fit into memory, if any.
async fn find_candidates(cx: &Cx, context: &mut Context, first_id: &str) -> Result<(Candidates, Option<String>)> {
    struct Sum {
        wallets: [String; 2],
        amount: i128,
        /// Whether the transfer stays a candidate even if its debit and credit add up to 0, because it is in flight or
        /// an earlier audit has a finding about it.
        is_pinned: bool,
    }
    let (mut sums, mut end) = (BTreeMap::<String, Sum>::new(), None::<String>);
    let mut add = |half: Half, now: Time| {
        context.add_date(half.created, now);
        let is_pinned = half.in_flight || half.remedy.is_some();
        let is_in_range = *half.transfer_id >= *first_id && end.as_ref().is_none_or(|end| half.transfer_id < *end);
        if !is_in_range || !(is_pinned || context.is_affected(&half)) {
            return;
        }
        let new = Sum { wallets: [half.from_id, half.to_id], amount: 0, is_pinned };
        let sum = sums.entry(half.transfer_id.clone()).or_insert(new);
        sum.amount += i128::from(half.amount);
        sum.is_pinned |= is_pinned;
        if sum.amount == 0 && !sum.is_pinned {
            sums.remove(&half.transfer_id);
        } else if sums.len() > TRANSFERS_HELD_MAX.get() {
            end = sums.pop_last().map(|(id, _)| id);
        }
    };
    let mut cursor = String::new();
    loop {
        let page = cx.call(ListRequest { limit: 1000, cursor }).await?;
        let ids: Vec<String> = page.accounts.into_iter().map(|wallet| wallet.id).collect();
        read_wallets(cx, ids, |_, half, now| add(half, now)).await?;
        cursor = page.cursor;
        if cursor.is_empty() {
            break;
        }
    }
    Ok((sums.into_iter().map(|(id, sum)| (id, sum.wallets)).collect(), end))
}

/// Reads what both wallets know about each candidate.
async fn observe(cx: &Cx, candidates: &Candidates) -> Result<BTreeMap<String, Transfer>> {
    let mut transfers: BTreeMap<String, Transfer> =
        candidates.keys().map(|id| (id.clone(), Transfer::default())).collect();
    let ids: BTreeSet<String> = candidates.values().flatten().cloned().collect();
    let add = |wallet: &str, half: Half, _: Time| {
        if let Some(transfer) = transfers.get_mut(&half.transfer_id) {
            let side = if half.from_id == wallet { &mut transfer.payer } else { &mut transfer.payee };
            side.sum += i128::from(half.amount);
            side.half.get_or_insert(half);
        }
    };
    let histories = read_wallets(cx, ids.into_iter().collect(), add).await?;
    for (transfer, [from_id, to_id]) in transfers.values_mut().zip(candidates.values()) {
        (transfer.payer.history, transfer.payee.history) = (histories[from_id], histories[to_id]);
    }
    Ok(transfers)
}

/// Runs steps 3 and 4 of the audit (see the module documentation) and applies the remedies. `before` is the state that
/// step 2 read.
async fn apply_remedies(
    cx: &Cx,
    context: &Context,
    suspects: &Candidates,
    before: &BTreeMap<String, Transfer>,
) -> Result<()> {
    let pairs: BTreeSet<&[String; 2]> = suspects.values().collect();
    let round_trip = |[from, to]: &[String; 2]| FlushRequest { id: from.clone(), then: vec![to.clone(), from.clone()] };
    let flushes: Vec<FlushRequest> = pairs.into_iter().map(round_trip).collect();
    for some in flushes.chunks(CONCURRENCY) {
        cx.call_all(some).await.into_iter().try_for_each(|flushed| flushed.map(drop))?;
    }
    let mut repairs = vec![];
    for (id, transfer) in observe(cx, suspects).await? {
        let has_not_moved = |repair: &RepairRequest| {
            [&before[&id].payer, &before[&id].payee].iter().any(|Side { half, .. }| half.as_ref() == Some(&repair.half))
        };
        repairs.extend(transfer.decide(context).filter(has_not_moved));
    }
    for repair in &mut repairs {
        if matches!(repair.remedy, Remedy::Refund | Remedy::Resend | Remedy::Reverse) {
            // A second loss may have erased the report in this wallet, but not the correction in the other one.
            let (id, transfer_id) = (ends(&repair.half).1.into(), repair.half.transfer_id.clone());
            if cx.call(WasReportedRequest { id, transfer_id }).await?.reported {
                repair.remedy = Remedy::Report;
            }
        }
    }
    // Repairs that pay money to a wallet run before those that take money from it.
    repairs.sort_by_key(|repair| repair.remedy);
    let (credits, debits) = repairs.split_at(repairs.partition_point(|repair| repair.remedy < Remedy::Reverse));
    for some in credits.chunks(CONCURRENCY).chain(debits.chunks(CONCURRENCY)) {
        for repaired in cx.call_all(some).await {
            match repaired {
                // The payee refused an amount that was sent again, and the payer has been refunded.
                Err(error) if error.is(&INVALID_ACCOUNT) || error.is(&INVALID_AMOUNT) => {}
                Err(error) => return Err(error),
                Ok(_) => {}
            }
        }
    }
    Ok(())
}

/// Calls `visit` for every transfer half in these wallets, with the time of the read. A wallet's `History` is read
/// together with its last page, so that it shows any deletion that happened between pages.
async fn read_wallets(
    cx: &Cx,
    ids: Vec<String>,
    mut visit: impl FnMut(&str, Half, Time),
) -> Result<BTreeMap<String, History>> {
    let mut waiting: VecDeque<HalvesRequest> = ids.into_iter().map(|id| HalvesRequest { id, from: 0 }).collect();
    let mut histories = BTreeMap::<String, History>::new();
    while !waiting.is_empty() {
        let requests: Vec<HalvesRequest> = waiting.drain(..waiting.len().min(CONCURRENCY)).collect();
        let pages = cx.call_all(&requests).await;
        for (request, page) in requests.into_iter().zip(pages) {
            let HalvesResponse { halves, next, first_entry, deleted, now, last_adjustment, was_misdated } = page?;
            halves.into_iter().for_each(|half| visit(&request.id, half, now));
            let history = histories.entry(request.id.clone()).or_default();
            let last_adjustment = last_adjustment.max(history.last_adjustment);
            *history = History { first_entry, deleted, now, last_adjustment, was_misdated };
            if next != 0 {
                waiting.push_front(request.from(next));
            }
        }
    }
    Ok(histories)
}
