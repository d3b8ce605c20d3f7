//! Decides what to do about a transfer, from what its two wallets know. These functions are pure.
//!
//! | Payer | Payee | Remedy |
//! |---|---|---|
//! | In flight | Credited | Finish the transfer. |
//! | In flight | Not credited | Refund it. |
//! | Debited and finished | Not credited | Send the amount again. The payer's idempotency key says that it was paid. |
//! | Not debited, or refunded | Credited | Reverse the credit. The payer has lost its idempotency key as well, so a retry would otherwise pay twice. |
//!
//! A half is also missing if its wallet was deleted, and moving money would then create or destroy some. Money is
//! therefore moved only if the rows prove that there was no deletion. Otherwise the transfer is reported.

use crate::api::audit::*;
use crate::service::rows::DELETION_KEPT;
use sdk::prelude::*;
use std::sync::Arc;
use std::time::Duration;

/// The clocks of two groups differ by much less than this.
const CLOCK_MARGIN: Duration = Duration::from_secs(10);
/// If one half of a transfer is missing and a wallet's deletion could explain that, the transfer is reported only if it
/// is at most this much older than the account's newest transfer. Otherwise every transfer of every wallet that was
/// ever deleted would be reported.
const UNCERTAIN_WITHIN: Duration = Duration::from_secs(3 * 86_400);

/// Returns whether the transfer has the mark that `transfer::new_transfer_id` gives to ids since format 5.
fn is_of_format_5(half: &Half) -> bool {
    half.transfer_id.len() == 36 && half.transfer_id.get(28..) == half.transfer_id.get(..8)
}

/// The information that an audit needs besides the transfer being examined.
pub struct Context {
    pub account: Arc<str>,
    pub request: AuditLostWritesRequest,
    /// The time of the account's newest transfer half (a debit or a credit) that is not dated in the future.
    pub newest: Time,
    /// Whether a half is dated in the future. The clock that dated it has also made records of deletions expire early.
    pub was_clock_ahead: bool,
}

impl Context {
    /// Takes the date of a half into account, which was read at `now`.
    pub fn add_date(&mut self, created: Time, now: Time) {
        match created > now.plus(CLOCK_MARGIN) {
            true => self.was_clock_ahead = true,
            false => self.newest = self.newest.max(created),
        }
    }

    fn group_of(&self, wallet: &str) -> u16 {
        wire::slot::owner(self.request.groups, &self.account, "wallet", wallet).0 as u16
    }

    /// Returns whether the lost writes could include only one half of this transfer. That is impossible if both wallets
    /// are in the same Raft group.
    pub fn is_affected(&self, half: &Half) -> bool {
        let (from, to, lost) = (self.group_of(&half.from_id), self.group_of(&half.to_id), &self.request.lost);
        from != to && (lost.is_empty() || lost.contains(&from) || lost.contains(&to))
    }

    fn was_emptied(&self, wallet: &str) -> bool {
        self.request.emptied.contains(&self.group_of(wallet))
    }
}

/// A transfer as recorded by its two wallets.
#[derive(Default)]
pub struct Transfer {
    pub payer: Side,
    pub payee: Side,
}

/// What one wallet knows about a transfer.
#[derive(Default)]
pub struct Side {
    /// The first transaction that this wallet recorded for the transfer.
    pub half: Option<Half>,
    /// The sum of the wallet's transactions for the transfer. It is 0 after a refund or a reversal.
    pub sum: i128,
    pub history: History,
}

/// The timestamps that determine how far back a wallet's list of transactions is complete.
#[derive(Clone, Copy, Default)]
pub struct History {
    pub first_entry: Option<Time>,
    pub deleted: Option<Time>,
    pub now: Time,
    pub last_adjustment: Option<Time>,
    pub was_misdated: bool,
}

/// Whether a wallet was deleted after a transfer.
#[derive(PartialEq)]
enum Deleted {
    Yes,
    No,
    Unknown,
}

impl Side {
    /// Whether this wallet, whose id is `wallet`, was deleted after the other wallet recorded `half`.
    fn deleted_after(&self, half: &Half, wallet: &str, context: &Context) -> Deleted {
        let History { first_entry, deleted, now, was_misdated, .. } = self.history;
        let is_earlier = |time: Time| time.plus(CLOCK_MARGIN) < half.created;
        let would_be_recorded = is_of_format_5(half)
            && now.plus(CLOCK_MARGIN) < half.created.plus(DELETION_KEPT)
            && !context.was_clock_ahead
            && !context.was_emptied(wallet);
        if self.half.is_some() {
            Deleted::No
        } else if deleted.is_some_and(|deleted| deleted >= half.created) {
            Deleted::Yes
        } else if was_misdated || half.created > now.plus(CLOCK_MARGIN) {
            Deleted::Unknown
        } else if first_entry.is_some_and(is_earlier) || (would_be_recorded && deleted.is_none_or(is_earlier)) {
            Deleted::No
        } else {
            Deleted::Unknown
        }
    }
}

impl Transfer {
    /// Returns the remedy for the transfer, assuming that none of its messages is on its way.
    pub fn decide(&self, context: &Context) -> Option<RepairRequest> {
        let (is_debited, is_credited) = (self.payer.sum < 0, self.payee.sum > 0);
        let (own, other) = if is_debited { (&self.payer, &self.payee) } else { (&self.payee, &self.payer) };
        let half = own.half.as_ref()?;
        let (id, other_id) = ends(half);
        let deleted = other.deleted_after(half, other_id, context);
        // Do not move money if the operator may have corrected the balances by hand. That is possible after an audit
        // has reported the transfer, or after a loss under an older release, whose manual told operators to do so.
        // Such a correction is a later `Credit` or `Debit` in one of the wallets.
        let is_reported = half.remedy.is_some_and(is_report);
        let is_unadjusted =
            |side: &Side| side.history.last_adjustment.is_none_or(|last| last.plus(CLOCK_MARGIN) < half.created);
        let is_uncorrected = is_of_format_5(half) || (is_unadjusted(own) && is_unadjusted(other));
        let may_move_money = is_uncorrected && !context.request.lost.is_empty();
        let is_recent = half.created.plus(UNCERTAIN_WITHIN) >= context.newest;
        let remedy = match deleted {
            _ if half.in_flight && is_credited => Remedy::Finish,
            Deleted::No if half.in_flight && may_move_money => Remedy::Refund,
            Deleted::No if half.in_flight => Remedy::Report,
            _ if half.in_flight => Remedy::ReportUncertain,
            _ if is_debited == is_credited || is_reported || !context.is_affected(half) => return None,
            Deleted::No if !may_move_money => Remedy::Report,
            Deleted::No if is_debited => Remedy::Resend,
            Deleted::No => Remedy::Reverse,
            Deleted::Unknown if is_recent || context.was_emptied(other_id) => Remedy::ReportUncertain,
            Deleted::Unknown | Deleted::Yes => return None,
        };
        Some(RepairRequest { id: id.into(), half: half.clone(), remedy })
    }

    /// Describes the transfer for a dry run, if its debit or its credit is missing.
    pub fn preview(&self, context: &Context) -> Option<Finding> {
        let RepairRequest { half, remedy, .. } = self.decide(context)?;
        let state = match remedy {
            Remedy::Finish => return None,
            _ if half.in_flight => "is in flight, and has not arrived".into(),
            _ => loss(&half, remedy),
        };
        Some(finding(&half, &state, false))
    }

    /// Describes the remedies that were applied to the transfer.
    pub fn findings(&self) -> impl Iterator<Item = Finding> {
        [&self.payer, &self.payee].into_iter().filter_map(|side| {
            let half = side.half.as_ref()?;
            let remedy = half.remedy?;
            let state = match remedy {
                Remedy::Finish => "had arrived but was still in flight, and is finished now".into(),
                Remedy::Resend if side.sum != 0 => "lost its credit, and was credited again".into(),
                Remedy::Refund | Remedy::Resend => "could not arrive, and was refunded".into(),
                Remedy::Reverse => "lost its debit, so its credit was reversed".into(),
                Remedy::Report | Remedy::ReportUncertain => loss(half, remedy),
            };
            Some(finding(half, &state, !is_report(remedy)))
        })
    }
}

pub fn is_report(remedy: Remedy) -> bool {
    matches!(remedy, Remedy::Report | Remedy::ReportUncertain)
}

/// Returns the id of the wallet that recorded `half`, and the id of the other wallet.
pub fn ends(half: &Half) -> (&str, &str) {
    if half.amount < 0 { (&half.from_id, &half.to_id) } else { (&half.to_id, &half.from_id) }
}

fn loss(half: &Half, remedy: Remedy) -> String {
    let amount = half.amount.unsigned_abs();
    let loss = match half.amount < 0 {
        true => format!("lost its credit, so the wallets hold {amount} too little"),
        false => format!("lost its debit, so the wallets hold {amount} too much"),
    };
    match remedy {
        Remedy::ReportUncertain => format!("{loss}, unless that half was deleted with wallet {:?}", ends(half).1),
        _ => loss,
    }
}

fn finding(half: &Half, state: &str, repaired: bool) -> Finding {
    let Half { transfer_id, from_id, to_id, amount, repairs, .. } = half;
    let amount = amount.unsigned_abs();
    Finding {
        id: format!("{transfer_id} {repairs} {}", ends(half).0),
        what: format!("the transfer {transfer_id} of {amount} from wallet {from_id:?} to wallet {to_id:?} {state}"),
        repaired,
    }
}
