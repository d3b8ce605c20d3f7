//! Transfers between wallets while nodes are killed. Each transfer happens once or is rejected, and the reconciled
//! total is correct at all times (P9, P10).

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use serde_json::{Value, json};
use services::wallet::{Sums, Transaction, TransactionsRequest, reconcile};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::faults::{Cut, Network};
use tests::http::Http;
use tests::wait;

const TIMEOUT: Duration = Duration::from_secs(60);
const THREE: Size = Size { nodes: 3, groups: 8 };
const START: i64 = 1_000;

/// The size of the test. For a larger manual run, set TRANSFER_WALLETS=1000 TRANSFER_CLIENTS=64 TRANSFER_FAULTS=30
/// TRANSFER_CUTS=1.
#[derive(Clone, Copy)]
struct Plan {
    wallets: usize,
    clients: usize,
    /// The number of times that a node is killed or partitioned, one at a time.
    faults: usize,
    /// Whether some nodes are partitioned instead of killed. This needs root, iproute2 and nftables.
    cuts: bool,
}

impl Plan {
    fn from_env() -> Plan {
        let setting = |name: &str, default| {
            std::env::var(format!("TRANSFER_{name}")).ok().and_then(|value| value.parse().ok()).unwrap_or(default)
        };
        let (wallets, clients) = (setting("WALLETS", 24), setting("CLIENTS", 6));
        Plan { wallets, clients, faults: setting("FAULTS", 4), cuts: setting("CUTS", 0) > 0 }
    }
}

fn wallet(number: usize) -> String {
    format!("w{number}")
}

/// Retries a call under one request id until its outcome is known. Returns its JSON reply, or the reason why it was
/// rejected.
async fn call_until_known(
    listeners: &[Http],
    first: usize,
    path: &str,
    body: &Value,
    id: &str,
) -> Result<Result<Value, String>> {
    let turn = AtomicUsize::new(first);
    let answer = wait::until(path, TIMEOUT, || async {
        let listener = &listeners[turn.fetch_add(1, Ordering::Relaxed) % listeners.len()];
        // If the node is down, try the next one.
        let Ok(reply) = listener.call_with_id(path, body, id).await else { return Ok(None) };
        let json = reply.json()?;
        Ok(match reply.code {
            200 => Some(Ok(json)),
            400..=499 if json["source"] == "service" => Some(Err(json["reason"].to_string())),
            _ => None,
        })
    });
    answer.await.with_context(|| format!("sending {body} with the request id {id}"))
}

/// Makes random transfers until it is told to stop. Returns the acknowledged ones as (from, to, amount).
async fn transfer(
    listeners: Vec<Http>,
    seed: u64,
    wallets: usize,
    stop: tokio::sync::watch::Receiver<bool>,
) -> Result<Vec<(usize, usize, i64)>> {
    let (mut random, mut done) = (StdRng::seed_from_u64(seed), vec![]);
    for n in 0_usize.. {
        if *stop.borrow() {
            break;
        }
        let (from, to) = (random.random_range(0..wallets), random.random_range(0..wallets + 1));
        let amount = random.random_range(1..400);
        // `to` may be one past the last wallet, and then names a wallet that does not exist.
        let body = json!({"from_id": wallet(from), "to_id": wallet(to), "amount": amount, "reference": format!("{seed}/{n}"), "visible": true});
        match call_until_known(&listeners, n, "/v1/wallet/Transfer", &body, &format!("t{seed}-{n}")).await? {
            Ok(_) => done.push((from, to, amount)),
            Err(reason) => {
                let known = ["insufficient_credit", "invalid_account", "missing_ids"];
                ensure!(known.iter().any(|known| reason.contains(known)), "{body}: unexpected refusal: {reason}");
                ensure!(to == wallets || !reason.contains("invalid_account"), "{body}: {reason}");
            }
        }
    }
    Ok(done)
}

/// Reads all transactions of every wallet. The result is not a snapshot of one instant. The reads are concurrent,
/// because sequential reads would delay the next fault by minutes.
async fn read(cluster: &Cluster, first: usize, wallets: usize) -> Result<BTreeMap<String, Vec<Transaction>>> {
    let client = cluster.client(first).await?;
    let one = async |number| {
        let mut request =
            TransactionsRequest { id: wallet(number), limit: 1000, include_hidden: true, ..Default::default() };
        let mut transactions = vec![];
        loop {
            let page = client.call(request.clone()).await?;
            transactions.extend(page.transactions);
            if page.cursor.is_empty() {
                break;
            }
            request.cursor = page.cursor;
        }
        Ok((wallet(number), transactions))
    };
    futures::stream::iter(0..wallets).map(one).buffer_unordered(wallets.div_ceil(16)).try_collect().await
}

fn sums(of: &BTreeMap<String, Vec<Transaction>>) -> Result<Sums> {
    Ok(reconcile(of.iter().map(|(id, transactions)| (id.as_str(), transactions.as_slice())))?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transfers_take_effect_once_and_preserve_the_total_while_nodes_are_killed() -> Result<()> {
    let Plan { wallets, clients, faults, cuts } = Plan::from_env();
    let network = cuts.then(|| Network::make(THREE.nodes)).transpose()?;
    let mut cluster = Cluster::start(THREE, network).await?;
    cluster.settled(TIMEOUT).await?;
    let seed = tests::seed();
    println!("seed {seed}");
    let (listeners, mut random) = (cluster.http_clients(0), StdRng::seed_from_u64(seed));
    for number in 0..wallets {
        let id = wallet(number);
        call_until_known(&listeners, number, "/v1/wallet/Create", &json!({"id": id}), &format!("c{number}"))
            .await?
            .ok()
            .context("wallet.Create was refused")?;
        let body = json!({"id": id, "amount": START, "reference": "start", "visible": true});
        call_until_known(&listeners, number, "/v1/wallet/Credit", &body, &format!("f{number}"))
            .await?
            .ok()
            .context("wallet.Credit was refused")?;
    }
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let start = |n| tokio::spawn(transfer(listeners.clone(), seed + n as u64, wallets, stopped.clone()));
    let clients: Vec<_> = (0..clients).map(start).collect();
    let total = i128::from(START) * wallets as i128;
    for fault in 0..faults {
        let victim = random.random_range(0..THREE.nodes);
        let other = (victim + 1) % THREE.nodes;
        let cut = cluster.network.as_ref().filter(|_| fault % 2 == 0);
        match cut {
            Some(network) => network.cut(victim, [Cut::Full, Cut::In, Cut::Out][random.random_range(0..3)])?,
            None => cluster.nodes[victim].kill()?,
        }
        let seen = read(&cluster, other, wallets).await?;
        ensure!(sums(&seen)?.total() == total, "seed {seed}: node {} down, wrong sum: {:?}", victim + 1, sums(&seen)?);
        match cut {
            Some(network) => network.heal()?,
            None => cluster.nodes[victim].restart().await?,
        }
        cluster.settled(TIMEOUT).await?;
        let seen = read(&cluster, victim, wallets).await?;
        ensure!(sums(&seen)?.total() == total, "seed {seed}: wrong total after the fault: {:?}", sums(&seen)?);
    }
    stop.send_replace(true);
    let mut want = vec![START; wallets];
    let mut count = 0;
    for client in clients {
        for (from, to, amount) in client.await?? {
            want[from] -= amount;
            want[to] += amount;
            count += 1;
        }
    }
    println!("{count} transfers");
    ensure!(count > 0, "nothing was transferred");
    let seen = read(&cluster, 0, wallets).await?;
    let final_sums = sums(&seen)?;
    ensure!(final_sums.at_rest() && final_sums.balances == total, "seed {seed}: wrong final sums: {final_sums:?}");
    for (number, want) in want.into_iter().enumerate() {
        let have: i64 = seen[&wallet(number)].iter().map(|transaction| transaction.amount).sum();
        ensure!(have == want, "seed {seed}: wallet {number} has {have}, but acknowledged transfers give {want}");
    }
    cluster.check_no_panic()
}
