//! Tests what an operator sees when a forced removal or a recovery loses one side (the debit or the credit) of some
//! transfers, and what the audit restores by itself.

use crate::recover::is_spread;
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::collections::BTreeSet;
use std::time::Duration;
use tests::cli::{CommandOutput, commons};
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::{Node, wait};

const TIMEOUT: Duration = Duration::from_secs(90);
const WALLETS: usize = 12;

fn run_cli(node: &Node, line: &str) -> Result<CommandOutput> {
    let (at, token) = (node.listen().to_string(), node.token().context("the node has no token")?);
    commons(["--node", &at, "--token", &token].into_iter().chain(line.split(' ')))
}

/// Returns `Some` if all nodes keep the same version of the cluster metadata for 3 s. In that time each node reports to
/// the meta group six times. After groups move, the meta group needs two more metadata versions to record their voters.
/// Until then it refuses to evict a node, because that node could belong to an earlier, smaller membership.
async fn meta_is_stable(cluster: &Cluster) -> Result<Option<()>> {
    let mut versions = BTreeSet::new();
    for pause in [Duration::ZERO, Duration::from_secs(3)] {
        wait::pass(pause).await;
        for number in cluster.members() {
            versions.insert(cluster.status(number).await?["topology_version"].as_u64().context("no topology version")?);
        }
    }
    Ok((versions.len() == 1).then_some(()))
}

/// The hash of the password `U*U`, from Openwall's test vectors.
const BCRYPT: &str = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";

/// Creates those of the users and secrets that do not exist. Every user must then be found by address, and every group
/// must have the same key. `round` makes the request ids unique.
async fn complete_users_and_secrets(http: &Http, round: u32) -> Result<()> {
    for n in 0..12 {
        let (id, email) = (format!("u{n}"), format!("u{n}@example.com"));
        if http.call("/v1/user/Read", &json!({"id": id})).await?.done().is_err() {
            let user = json!({"id": id, "username": id, "email": email, "password_hash": BCRYPT});
            http.call_with_id("/v1/user/Create", &user, &format!("user-{round}-{n}")).await?.done()?;
        }
        http.call("/v1/user/Read", &json!({"email": email})).await?.done()?;
        let secret = http.call("/v1/secret/Get", &json!({"key": id})).await?;
        if secret.code == 404 {
            let secret = json!({"key": id, "value": "hidden"});
            http.call_with_id("/v1/secret/Set", &secret, &format!("secret-{round}-{n}")).await?.done()?;
        } else {
            secret.done()?;
        }
    }
    let (mut request, mut keys) = (json!({"account": "local", "service": "secret"}), BTreeSet::new());
    while request["cursor"] != "" {
        let page = http.call("/v1/_/Export", &request).await?.done()?;
        keys.insert(page["key"].to_string());
        request["cursor"] = page["cursor"].as_str().unwrap_or_default().into();
    }
    ensure!(keys.len() == 1, "the groups have {} different keys", keys.len());
    Ok(())
}

/// Each group has one replica, so whatever the timing, the removed node and the remaining cluster hold disjoint sets of
/// wallets.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transfers_that_lost_their_debit_or_credit_are_reported_until_acknowledged() -> Result<()> {
    // Smaller clusters use no leases, so a node that has the only replica of a group could not be removed safely.
    let size = Size { nodes: 4, groups: 7 };
    let mut cluster = Cluster::start_with(size, None, |_, setup| Ok(setup.arg("--replication").arg("1"))).await?;
    wait::until("each node to have its groups", TIMEOUT, || is_spread(&cluster)).await?;
    let (http, name) = (cluster.http(0), |n: usize| format!("w{}", n % WALLETS));
    for n in 0..WALLETS {
        let wallet = json!({"id": name(n), "overdraft_limit": 100});
        http.call_with_id("/v1/wallet/Create", &wallet, &format!("create-{n}")).await?.done()?;
    }
    for n in 0..WALLETS {
        let transfer = json!({"from_id": name(n), "to_id": name(n + 1), "amount": n + 1});
        http.call_with_id("/v1/wallet/Transfer", &transfer, &format!("transfer-{n}")).await?.done()?;
    }
    let exported = http.call("/v1/_/Export", &json!({"account": "elsewhere", "service": "secret"})).await?.done()?;
    let key = json!({"account": "local", "service": "secret", "key": exported["key"]});
    http.call_with_id("/v1/_/Import", &key, "key").await?.done()?;
    complete_users_and_secrets(&http, 1).await?;
    wait::until("stable cluster metadata", TIMEOUT, || meta_is_stable(&cluster)).await?;
    // A forced removal needs the meta group, so lose a node that does not hold it.
    let lost = if cluster.led_by(1).await?.contains(&0) { 2 } else { 1 };
    cluster.nodes[lost].kill()?;

    let node = &cluster.nodes[0];
    let remove = format!("remove n{} --force --allow-empty", lost + 1);
    let removed = run_cli(node, &remove)?;
    ensure!(removed.code == Some(0), "{removed:?}");
    let left = http.call("/v1/wallet/List", &json!({})).await?.done()?.to_string();
    let is_left = |n: usize| left.contains(&format!("\"{}\"", name(n)));
    let half_lost = (0..WALLETS).filter(|n| is_left(*n) != is_left(n + 1));
    let half_lost: Vec<_> =
        half_lost.map(|n| format!("of {} from wallet {:?} to wallet {:?}", n + 1, name(n), name(n + 1))).collect();
    let names_all = |text: &str| half_lost.iter().all(|transfer| text.contains(transfer));
    ensure!(!half_lost.is_empty() && names_all(&removed.out), "{half_lost:?}: {removed:?}");
    ensure!(removed.out.matches("unrepaired: ").count() == half_lost.len(), "{removed:?}");
    ensure!(removed.out.contains("from wallet in group"), "no gap is listed: {removed:?}");
    // The node that leads the first data group logs the findings, and any survivor can be that node.
    let logs = || cluster.nodes.iter().map(Node::stderr).collect::<String>();
    wait::until("the transfers to be logged", TIMEOUT, || async { Ok(names_all(&logs()).then_some(())) }).await?;
    complete_users_and_secrets(&http, 2).await?;
    let repeated = run_cli(node, &remove)?;
    ensure!(repeated.code == Some(0) && names_all(&repeated.out), "{repeated:?}");

    let doctor = || async { Ok(Some(run_cli(node, "doctor")?).filter(|output| names_all(&output.out))) };
    ensure!(wait::until("the doctor's findings", TIMEOUT, doctor).await?.code == Some(1));
    ensure!(names_all(&run_cli(node, "losses --acknowledge")?.out));
    ensure!(run_cli(node, "losses --again")?.out.contains("no losses found"));
    let doctor = run_cli(node, "doctor")?;
    ensure!(!doctor.out.contains("wallet"), "{doctor:?}");

    // The removed node holds the other side (debit or credit) of the same transfers.
    [0, 3 - lost, 3].into_iter().try_for_each(|survivor| cluster.nodes[survivor].kill())?;
    let data = cluster.nodes[lost].data().display().to_string();
    let recovered = commons(["recover", "--lost-quorum", "--data", &data, "--yes"])?;
    ensure!(recovered.code == Some(0) && names_all(&recovered.out), "{recovered:?}");
    cluster.nodes[lost].restart().await?;
    let listed = run_cli(&cluster.nodes[lost], "losses")?;
    ensure!(names_all(&listed.out) && listed.out.contains("from wallet in group"), "{listed:?}");
    cluster.check_no_panic()
}
