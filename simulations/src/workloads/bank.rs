//! Clients transfer money between wallets. Whatever fails, no money is created or lost, and each transfer has the
//! outcome that its sender received (P10).

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::{try_join, try_join_all};
use services::wallet::{
    BalanceRequest, CreateRequest, CreditRequest, INSUFFICIENT_CREDIT, INVALID_ACCOUNT, Sums, TOO_MANY_TRANSFERS,
    Transaction, TransactionsRequest, TransferRequest,
};
use std::collections::BTreeMap;

const WALLETS: u64 = 4;
const INITIAL_BALANCE: i64 = 100;
const TELLERS: usize = 3;

/// The id of a wallet that does not exist. Some transfers go to it, and must be refunded.
pub(super) const MISSING_WALLET: &str = "nobody";

/// A transfer and the outcome that its sender received.
struct SentTransfer {
    reference: String,
    from: u64,
    to: u64,
    amount: i64,
    outcome: TransferOutcome,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum TransferOutcome {
    Done,
    /// The sender was debited and then refunded.
    Refunded,
    Refused,
}

impl SentTransfer {
    /// Returns the amounts that this transfer adds to a wallet's statement, oldest first.
    fn entries_in(&self, wallet: u64) -> Vec<i64> {
        match self.outcome {
            TransferOutcome::Done if self.from == wallet => vec![-self.amount],
            TransferOutcome::Done if self.to == wallet => vec![self.amount],
            TransferOutcome::Refunded if self.from == wallet => vec![-self.amount, self.amount],
            _ => vec![],
        }
    }
}

pub async fn run(run: Run) -> Result<(), String> {
    audited_by(run, Sums::total).await
}

/// Runs the workload with an auditor that uses `total` to compute the sum of all money.
pub async fn audited_by(run: Run, total: fn(&Sums) -> i128) -> Result<(), String> {
    let client = run.client(run.account());
    for wallet in 0..WALLETS {
        must_succeed("a wallet", client.call(CreateRequest { id: name(wallet), ..Default::default() }).await)?;
        let credit =
            CreditRequest { id: name(wallet), amount: INITIAL_BALANCE, reference: "seed".into(), ..Default::default() };
        must_succeed("a credit", client.call(credit).await)?;
    }
    let tellers = try_join_all((0..TELLERS).map(|teller| work(&run, teller)));
    let (sent, ()) = try_join(tellers, audit(&run, &client, total)).await?;
    reconcile(&client, &sent.into_iter().flatten().collect::<Vec<_>>()).await
}

pub(super) fn name(wallet: u64) -> String {
    format!("w{wallet}")
}

async fn work(run: &Run, teller: usize) -> Result<Vec<SentTransfer>, String> {
    let client = run.client(run.account());
    let mut all = Vec::new();
    while run.goes_on() {
        let from = run.between(0, WALLETS - 1);
        let to = (from + run.between(1, WALLETS - 1)) % WALLETS;
        let amount = run.between(1, 40) as i64;
        let reference = format!("{teller}/{}", all.len());
        let to_id = if run.between(0, 7) == 0 { MISSING_WALLET.to_string() } else { name(to) };
        let (from_id, is_to_missing) = (name(from), to_id == MISSING_WALLET);
        let transfer = TransferRequest { from_id, to_id, amount, reference: reference.clone(), ..Default::default() };
        let outcome = match client.call(transfer).await {
            Ok(_) if is_to_missing => return violation("money went to a wallet that does not exist".into()),
            Ok(_) => TransferOutcome::Done,
            Err(error) if error.is(&INVALID_ACCOUNT) && is_to_missing => TransferOutcome::Refunded,
            Err(error) if error.is(&INSUFFICIENT_CREDIT) || error.is(&TOO_MANY_TRANSFERS) => TransferOutcome::Refused,
            Err(error) => return violation(format!("a transfer was refused unexpectedly: {error}")),
        };
        all.push(SentTransfer { reference, from, to, amount, outcome });
        run.pause(150).await;
    }
    Ok(all)
}

/// Audits the wallets during the transfers. They are read at different times, so their entries are reconciled by
/// transfer id.
async fn audit(run: &Run, client: &Client, total: fn(&Sums) -> i128) -> Result<(), String> {
    while run.goes_on() {
        let read = |wallet| async move {
            run.pause(600).await;
            entries(client, &name(wallet)).await.map(|entries| (name(wallet), entries))
        };
        let wallets = try_join_all((0..WALLETS).map(read)).await?;
        let sums = services::wallet::reconcile(wallets.iter().map(|(id, entries)| (id.as_str(), entries.as_slice())));
        let sums = sums.map_err(|fault| fault.to_string())?;
        if total(&sums) != i128::from(WALLETS as i64 * INITIAL_BALANCE) {
            return violation(format!("an audit found a wrong total: {sums:?}"));
        }
    }
    Ok(())
}

/// Checks that every wallet has exactly the entries of the transfers that took effect.
async fn reconcile(client: &Client, sent: &[SentTransfer]) -> Result<(), String> {
    let mut total = 0;
    for wallet in 0..WALLETS {
        let left = sent.iter().map(|transfer| (transfer.reference.as_str(), transfer.entries_in(wallet)));
        let mut unmatched: BTreeMap<&str, Vec<i64>> = left.filter(|(_, left)| !left.is_empty()).collect();
        let balance = must_succeed("a balance", client.call(BalanceRequest { id: name(wallet) }).await)?.balance;
        let entries = entries(client, &name(wallet)).await?;
        let mut found: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
        for Transaction { reference, amount, .. } in entries.iter().filter(|entry| entry.reference != "seed") {
            found.entry(reference).or_default().push(*amount);
        }
        for (reference, amounts) in found {
            let expected = unmatched.remove(reference).unwrap_or_default();
            if expected != amounts {
                return violation(format!(
                    "w{wallet} has entries of {amounts:?} for {reference}, but the replies imply {expected:?}"
                ));
            }
        }
        if let Some((reference, amounts)) = unmatched.first_key_value() {
            return violation(format!("w{wallet} lacks the entries {amounts:?} that the reply to {reference} implies"));
        }
        let sum: i64 = entries.iter().map(|entry| entry.amount).sum();
        if sum != balance || balance < 0 {
            return violation(format!("w{wallet} has a balance of {balance}, but its entries add up to {sum}"));
        }
        total += balance;
    }
    if total == WALLETS as i64 * INITIAL_BALANCE {
        Ok(())
    } else {
        violation(format!("the wallets' total changed to {total}"))
    }
}

pub(super) async fn entries(client: &Client, wallet: &str) -> Result<Vec<Transaction>, String> {
    let mut all = Vec::new();
    let mut cursor = String::new();
    loop {
        let request =
            TransactionsRequest { id: wallet.into(), limit: 100, cursor, include_hidden: true, ..Default::default() };
        let page = must_succeed("a statement", client.call(request).await)?;
        all.extend(page.transactions);
        if page.cursor.is_empty() {
            return Ok(all);
        }
        cursor = page.cursor;
    }
}
