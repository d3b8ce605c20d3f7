//! Clients transfer money while groups lose their last writes. A reply may be lost with those writes. Afterwards all
//! money must be present or reported as lost, no call may wait forever, and no wallet may be blocked (P31).

use super::bank::{MISSING_WALLET, entries, name};
use super::{must_succeed, violation};
use crate::run::{Client, Run};
use actors::shard::RESULT_LOST;
use actors::system::losses::{AcknowledgeLossesRequest, Loss, LossesRequest};
use futures::future::try_join_all;
use services::wallet::{
    AuthorizeRequest, CreateRequest, CreditRequest, DeleteRequest, HoldsRequest, ListRequest, TransferRequest,
    VoidRequest,
};
use std::time::Duration;

const ACCOUNTS: [&str; 2] = ["acme", "globex"];
const WALLETS: u64 = 6;
const INITIAL_BALANCE: i64 = 100;
const TELLERS: usize = 2;
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(300);
/// The largest difference between two simulated clocks, including their drift.
const CLOCKS_DIFFER_BY: Duration = Duration::from_millis(250);

/// Returns the losses that the cluster reported. No writes may be lost before the wallets are funded.
pub async fn run(run: Run) -> Result<Vec<Loss>, String> {
    for client in ACCOUNTS.map(|account| run.client(account)) {
        for id in (0..WALLETS).map(name) {
            must_succeed("a wallet", client.call(CreateRequest { id: id.clone(), ..Default::default() }).await)?;
            let credit = CreditRequest { id, amount: INITIAL_BALANCE, reference: "seed".into(), ..Default::default() };
            must_succeed("a credit", client.call(credit).await)?;
        }
    }
    let tellers = ACCOUNTS.iter().flat_map(|account| (0..TELLERS).map(move |teller| (*account, teller)));
    let unanswered = try_join_all(tellers.map(|(account, teller)| work(&run, account, teller))).await?;
    let operator = run.client("operator");
    let losses = loop {
        let list = must_succeed("the losses", operator.call(LossesRequest::default()).await)?;
        if !list.pending {
            break list.losses;
        }
        run.pause(200).await;
    };
    try_join_all(unanswered.into_iter().flatten().map(|call| repeat(&run, call))).await?;
    for account in ACCOUNTS {
        check_account(&run.client(account), losses.iter().filter(|loss| loss.account == account)).await?;
    }
    if !losses.is_empty() {
        let ids = losses.iter().map(|loss| loss.id.clone()).collect();
        must_succeed("an acknowledgement", operator.call(AcknowledgeLossesRequest::default().ids(ids)).await)?;
    }
    match must_succeed("the losses", operator.call(LossesRequest::default()).await)?.losses.first() {
        Some(loss) => violation(format!("a loss is listed after its acknowledgement: {loss}")),
        None => Ok(losses),
    }
}

/// A transfer whose caller has no result: its account, request id and request.
type Unanswered = (&'static str, String, TransferRequest);

/// Pays existing wallets, new ones and one that does not exist, and places holds.
async fn work(run: &Run, account: &'static str, teller: usize) -> Result<Vec<Unanswered>, String> {
    let (client, mut unanswered) = (run.client(account), vec![]);
    let mut newest = name(0);
    for n in (0..).take_while(|_| run.goes_on()) {
        let (id, mut from_id) = (format!("{teller}-{n}"), name(run.between(0, WALLETS - 1)));
        let mut to_id = name(run.between(0, WALLETS - 1));
        // These calls may fail or be lost.
        match run.between(0, 11) {
            0 => to_id = MISSING_WALLET.into(),
            1 => {
                (newest, to_id) = (id.clone(), id.clone());
                let create = CreateRequest { id: id.clone(), ..Default::default() };
                let _ = client.try_once(&format!("create-{id}"), ATTEMPT_TIMEOUT, create).await;
            }
            2 | 3 => from_id = newest.clone(),
            4 => {
                let (reference, wallet) = (id.clone(), to_id.clone());
                let hold = AuthorizeRequest { id: wallet, amount: 20, ttl: 2, reference, ..Default::default() };
                let _ = client.try_once(&format!("hold-{id}"), ATTEMPT_TIMEOUT, hold).await;
            }
            _ => {}
        }
        let (amount, idempotency_key) = (run.between(1, 15) as i64, id.clone());
        let transfer = TransferRequest { from_id, to_id, amount, idempotency_key, ..Default::default() };
        let reply = client.try_once(&id, ATTEMPT_TIMEOUT, transfer.clone()).await;
        // A rollback can put an answered transfer back in flight, so some answered transfers are retried too.
        if reply.is_err_and(|error| !error.is_refusal()) || run.between(0, 9) == 0 {
            unanswered.push((account, id, transfer));
        }
        run.pause(60).await;
    }
    Ok(unanswered)
}

/// Repeats a transfer until it has a result.
async fn repeat(run: &Run, (account, id, transfer): Unanswered) -> Result<(), String> {
    let client = run.client(account);
    loop {
        match client.try_once(&id, ATTEMPT_TIMEOUT, transfer.clone()).await {
            Err(error) if error.is(&services::wallet::IN_FLIGHT) => {
                return violation(format!("{id} is still in flight"));
            }
            Err(error) if !error.is_refusal() && !error.is(&RESULT_LOST) => run.pause(200).await,
            _ => return Ok(()),
        }
    }
}

/// Checks that the account's total differs from the expected one by exactly the unrepaired losses, and that every
/// wallet can be deleted.
async fn check_account(client: &Client, losses: impl Iterator<Item = &Loss>) -> Result<(), String> {
    let wallets =
        must_succeed("the wallets", client.call(ListRequest { limit: 1000, ..Default::default() }).await)?.accounts;
    let histories = try_join_all(wallets.iter().map(|wallet| entries(client, &wallet.id))).await?;
    let histories = wallets.iter().zip(&histories).map(|(wallet, entries)| (wallet.id.as_str(), entries.as_slice()));
    let sums = services::wallet::reconcile(histories).map_err(|fault| fault.to_string())?;
    let (mut too_little, mut too_much) = (0, 0);
    for loss in losses.filter(|loss| loss.kind == Loss::UNREPAIRED) {
        let mut words = loss.what.split(' ').skip_while(|word| *word != "hold").skip(1);
        let amount: i128 = words.next().and_then(|word| word.parse().ok()).ok_or(format!("no amount in: {loss}"))?;
        *(if words.nth(1) == Some("much") { &mut too_much } else { &mut too_little }) += amount;
    }
    let total: i128 = wallets.iter().map(|wallet| i128::from(wallet.balance)).sum();
    let expected = i128::from(WALLETS as i64 * INITIAL_BALANCE) + too_much - too_little;
    if (total, sums.in_flight, sums.ahead) != (expected, too_little, too_much) {
        return violation(format!("the wallets hold {total}, expected {expected}: {sums:?}"));
    }
    try_join_all(wallets.into_iter().map(|wallet| delete(client, wallet.id))).await.map(drop)
}

async fn delete(client: &Client, id: String) -> Result<(), String> {
    for hold in must_succeed("the holds", client.call(HoldsRequest { id: id.clone() }).await)?.holds {
        // The hold may have expired meanwhile.
        let _ = client.call(VoidRequest { id: id.clone(), hold_id: hold.id }).await;
    }
    let mut deleted = client.call(DeleteRequest { id: id.clone() }).await;
    if deleted.as_ref().is_err_and(|error| error.is(&services::wallet::HAS_HOLDS)) {
        // tidy: sleep because a follower whose clock is ahead may not have listed a hold that was about to expire
        tokio::time::sleep(CLOCKS_DIFFER_BY).await;
        deleted = client.call(DeleteRequest { id }).await;
    }
    must_succeed("a deletion", deleted).map(drop)
}
