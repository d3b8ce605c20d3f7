//! Breaks links between real nodes, and demands progress and a true diagnosis while they stay broken (P40).

use crate::archive::archived;
use crate::backups::{TIMEOUT, WALLETS, open_wallets};
use crate::cluster::{Cluster, Size};
use crate::faults::Network;
use crate::place::TempDir;
use crate::wait;
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::{Instant, timeout};

const PROGRESS_WITHIN: Duration = Duration::from_secs(10);
const DIAGNOSIS_WITHIN: Duration = Duration::from_secs(30);

/// A fault at the node that leads the meta group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// All packets to and from one other node are dropped. The link later comes and goes.
    LinkDown,
    /// The packets from one other node are dropped.
    OneWay,
    /// Large packets from one other node are dropped.
    LargePacketsOnOneLink,
    /// Large packets to and from all other nodes are dropped.
    LargePackets,
    /// The node's port accepts no TCP packets from other nodes.
    Firewall,
}

impl Fault {
    fn inject(self, cluster: &Cluster, victim: usize) -> Result<()> {
        let network = cluster.network.as_ref().context("the cluster has no test network")?;
        let mut others: Vec<usize> = cluster.members().into_iter().filter(|node| *node != victim).collect();
        if self.can_be_relayed() {
            others.truncate(1);
        }
        let (large, port) = ("meta length > 1400", format!("tcp dport {}", cluster.nodes[victim].listen().port()));
        let (packets, both_ways) = match self {
            Fault::LinkDown => ("", true),
            Fault::OneWay => ("", false),
            Fault::LargePacketsOnOneLink => (large, false),
            Fault::LargePackets => (large, true),
            Fault::Firewall => (port.as_str(), false),
        };
        others.into_iter().try_for_each(|other| {
            network.drop_packets(other, victim, packets)?;
            if both_ways { network.drop_packets(victim, other, packets) } else { Ok(()) }
        })
    }

    fn can_be_relayed(self) -> bool {
        !matches!(self, Fault::LargePackets | Fault::Firewall)
    }
}

/// Injects and repairs each fault in turn, in one cluster.
pub async fn survive(nodes: usize, faults: &[Fault]) -> Result<()> {
    let cluster = Cluster::start(Size { nodes, groups: 5 }, Some(Network::make(nodes)?)).await?;
    let temp_dir = TempDir::new()?;
    let store = temp_dir.path().display().to_string();
    cluster.wait_until_idle(TIMEOUT).await?;
    open_wallets(&cluster.http_clients(0)).await?;
    for (key, value) in [("backup.archive_every", "1s"), ("backup.to", store.as_str())] {
        cluster.http(0).call("/v1/_/SetSetting", &json!({"key": key, "value": value})).await?.done()?;
    }
    let has_backup = || cluster.nodes.iter().any(|node| node.stderr().contains("made a backup"));
    wait::until("the first backup", TIMEOUT, || async { Ok(has_backup().then_some(())) }).await?;
    for fault in faults {
        survive_one(&cluster, &store, *fault).await.with_context(|| format!("{fault:?}"))?;
    }
    cluster.check_no_panic()
}

async fn survive_one(cluster: &Cluster, store: &str, fault: Fault) -> Result<()> {
    let network = cluster.network.as_ref().context("the cluster has no test network")?;
    let victim = wait::until("the leaders to be balanced", TIMEOUT, || async {
        let led = try_join_all(cluster.members().into_iter().map(|node| cluster.led_by(node))).await?;
        let is_balanced = led.iter().all(|one| led.iter().all(|other| one.len() <= other.len() + 1));
        Ok(led.iter().position(|groups| groups.contains(&0)).filter(|_| is_balanced))
    });
    let victim = victim.await?;
    let name = format!("n{}", cluster.status(victim).await?["node"]);
    let serving: Vec<usize> =
        cluster.members().into_iter().filter(|node| *node != victim || fault.can_be_relayed()).collect();
    fault.inject(cluster, victim)?;
    let began = Instant::now();
    wait::until("calls to succeed", PROGRESS_WITHIN, || async { Ok(work(cluster, &serving).await.ok()) }).await?;
    let calls = began.elapsed();
    archived(store).await?;
    println!("{fault:?}: calls succeed after {calls:.1?}, and a restore point follows at {:.1?}", began.elapsed());
    ensure!(began.elapsed() < PROGRESS_WITHIN, "progress took {:?}", began.elapsed());

    let cause =
        if fault == Fault::LargePackets { format!("{name} is running") } else { format!("to {name} is broken") };
    for &node in &serving {
        let is_named = || async {
            let (findings, status) = (findings(cluster, node).await?, cluster.status(node).await?);
            ensure!(!findings.contains("--force") && !findings.contains("is down"), "{findings}");
            let warns = status["tolerates_failures"] == 0 && status["advice"].to_string().contains(&cause);
            Ok((warns && findings.contains(&cause)).then_some(()))
        };
        wait::until(&cause, DIAGNOSIS_WITHIN, is_named).await?;
    }
    if fault == Fault::LinkDown {
        let before = terms(cluster).await?;
        for _ in 0..3 {
            network.heal()?;
            work_for(cluster, &serving, Duration::from_secs(3)).await?;
            fault.inject(cluster, victim)?;
            work_for(cluster, &serving, Duration::from_secs(3)).await?;
        }
        ensure!(terms(cluster).await? == before, "leaders changed while the link came and went");
    }
    work_for(cluster, &serving, Duration::from_secs(3)).await?;
    network.heal()?;
    let is_clean = || async {
        work(cluster, &serving).await.context("after the repair")?;
        Ok((!findings(cluster, serving[0]).await?.contains("\"error\"")).then_some(()))
    };
    wait::until("the doctor to find no error", DIAGNOSIS_WITHIN, is_clean).await?;
    cluster.settled(TIMEOUT).await
}

/// Cuts one node off again and again. After its second outage it must get no leaderships until its links are steady.
pub async fn flapping_node() -> Result<()> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 5 }, Some(Network::make(3)?)).await?;
    let network = cluster.network.as_ref().context("the cluster has no test network")?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let leads = || async { Ok(cluster.led_by(2).await?.pop()) };
    wait::until("the node to lead", TIMEOUT, leads).await?;
    let mut rounds = Vec::new();
    for _ in 0..4 {
        [0, 1]
            .into_iter()
            .try_for_each(|other| network.drop_packets(other, 2, "").and(network.drop_packets(2, other, "")))?;
        wait::pass(Duration::from_secs(4)).await;
        network.heal()?;
        wait::pass(Duration::from_secs(7)).await;
        rounds.push(terms(&cluster).await?);
    }
    ensure!(rounds[1] == rounds[3], "leaders changed while the node came and went: {rounds:?}");
    wait::until("the node to lead again", TIMEOUT, leads).await?;
    cluster.check_no_panic()
}

/// Makes a large write and a transfer for every wallet, through each of the nodes. None of them is retried.
async fn work(cluster: &Cluster, nodes: &[usize]) -> Result<()> {
    let write = async |node: usize, wallet: usize| {
        let (http, from, to) = (cluster.http(node), format!("w{wallet}"), format!("w{}", (wallet + 1) % WALLETS));
        http.call("/v1/cache/Set", &json!({"key": from, "value": "x".repeat(4000)})).await?.done()?;
        let transfer = json!({"from_id": from, "to_id": to, "amount": 1, "reference": "test"});
        http.call("/v1/wallet/Transfer", &transfer).await?.done()
    };
    for &node in nodes {
        let writes = try_join_all((0..WALLETS).map(|wallet| write(node, wallet)));
        timeout(Duration::from_secs(2), writes).await.context("calls hang")??;
    }
    Ok(())
}

async fn work_for(cluster: &Cluster, nodes: &[usize], time: Duration) -> Result<()> {
    let until = Instant::now() + time;
    while Instant::now() < until {
        work(cluster, nodes).await?;
    }
    Ok(())
}

async fn findings(cluster: &Cluster, node: usize) -> Result<String> {
    Ok(cluster.http(node).call("/v1/_/Doctor", &json!({})).await?.done()?.to_string())
}

/// Returns, for each node and group, the term in which that node leads that group.
async fn terms(cluster: &Cluster) -> Result<Vec<Value>> {
    let statuses = try_join_all(cluster.members().into_iter().map(|node| cluster.status(node))).await?;
    let groups = statuses.iter().filter_map(|status| status["groups"].as_array()).flatten();
    Ok(groups.map(|group| group["leads_in_term"].clone()).collect())
}
