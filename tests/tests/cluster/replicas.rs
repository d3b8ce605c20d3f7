//! Replicas compare their rows. A changed row with valid checksums is found, and its replica is replaced. The
//! number of replicas can be raised.

use anyhow::{Context, Result, ensure};
use rand::distr::{Alphanumeric, SampleString};
use rand::{SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use std::time::Duration;
use tests::cli::{CommandOutput, commons};
use tests::cluster::{Cluster, Size};
use tests::{Node, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const THREE: Size = Size { nodes: 3, groups: 1 };
const CRC_32: u128 = 0x1_04c1_1db7;
const CRC_32C: u128 = 0x1_1edc_6f41;

fn run(node: &Node, command: &str) -> Result<CommandOutput> {
    let (address, token) = (node.listen().to_string(), node.token().context("the node has no token")?);
    commons(["--node", &address, "--token", &token].into_iter().chain(command.split(' ')))
}

/// Stores a value that goes to a blob file and does not compress. It follows more than one slice of other rows.
async fn store_value(cluster: &Cluster) -> Result<String> {
    let value = Alphanumeric.sample_string(&mut StdRng::seed_from_u64(1), 8 << 10);
    for row in [json!({"key": "a", "value": "-".repeat(300 << 10)}), json!({"key": "k", "value": value})] {
        cluster.http(0).call("/v1/cache/Set", &row).await?.done()?;
    }
    // A comparison ends only when every replica has applied the write.
    let compared = run(&cluster.nodes[0], "replicas compare")?;
    ensure!(compared.code == Some(0), "{}{}", compared.out, compared.err);
    Ok(value)
}

/// Changes the value in a node's files. The flipped bits form a multiple of the polynomials of both the row's checksum
/// and RocksDB's, so both stay valid.
async fn change_value(node: &mut Node, value: &str) -> Result<()> {
    node.stop().await?;
    let product = (0..=32).filter(|bit| (CRC_32 >> bit) & 1 == 1).fold(0, |sum, bit| sum ^ (CRC_32C << bit));
    let mut is_changed = false;
    for file in std::fs::read_dir(node.path("state"))? {
        let path = file?.path();
        let mut bytes = std::fs::read(&path)?;
        if let Some(at) = memchr::memmem::find(&bytes, &value.as_bytes()[4000..4065]) {
            (0..=64).for_each(|byte| bytes[at + byte] ^= ((product >> (64 - byte)) & 1) as u8);
            std::fs::write(&path, bytes)?;
            is_changed = true;
        }
    }
    ensure!(is_changed, "the value is in no file");
    node.restart().await
}

async fn finding(node: &Node) -> Result<Option<Value>> {
    let reply = node.caller().call("/v1/_/Doctor", &json!({})).await?.done()?;
    let mut findings = reply["findings"].as_array().context("the doctor lists no findings")?.iter();
    Ok(findings.find(|one| one["what"].as_str().is_some_and(|what| what.starts_with("the rows of group"))).cloned())
}

async fn wait_for_differing(cluster: &Cluster, count: f64) -> Result<()> {
    for node in &cluster.nodes {
        let is_counted = || async { Ok((node.metric("replicas_differing").await? == count).then_some(())) };
        wait::until(&format!("{count} differing replicas"), TIMEOUT, is_counted).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expiring_rows_are_no_difference_but_a_changed_row_is_found_and_its_replica_is_replaced() -> Result<()> {
    let mut cluster = Cluster::start_with(THREE, None, |_, setup| Ok(setup.arg("--scrub-interval").arg("1s"))).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let value = store_value(&cluster).await?;
    let enough = cluster.nodes[0].metric("replica_hashes").await? + 6.0;
    wait::until("comparisons while rows are written and expire", TIMEOUT, || async {
        let row = json!({"key": rand::random::<u64>().to_string(), "value": "brief", "ttl": 1});
        cluster.http(1).call("/v1/cache/Set", &row).await?.done()?;
        Ok((cluster.nodes[0].metric("replica_hashes").await? >= enough).then_some(()))
    })
    .await?;
    let is_logged = |cluster: &Cluster| cluster.nodes.iter().any(|node| node.stderr().contains("the rows of group"));
    ensure!(!is_logged(&cluster));

    change_value(&mut cluster.nodes[2], &value).await?;
    wait_for_differing(&cluster, 1.0).await?;
    let (asked, command) = (&cluster.nodes[0], "replicas replace --group 1 n3");
    let found = finding(asked).await?.context("the doctor reports no difference")?;
    ensure!(found["severity"] == "error" && found["mend"] == format!("commons {command}"), "{found}");
    let compared = run(asked, "replicas compare --group 1")?;
    ensure!(compared.code == Some(1) && compared.out.contains(command), "{}{}", compared.out, compared.err);
    ensure!(is_logged(&cluster));
    for (wrong, why) in [("--group 1 n2", "n2 has no replica of group 1 that"), ("--group 2 n3", "groups 0 to 1")] {
        let refused = run(asked, &format!("replicas replace {wrong}"))?;
        ensure!(refused.code != Some(0) && refused.err.contains(why), "{}", refused.err);
    }

    let replaced = run(asked, command)?;
    ensure!(replaced.code == Some(0) && replaced.out.contains("are equal"), "{}{}", replaced.out, replaced.err);
    wait_for_differing(&cluster, 0.0).await?;
    cluster.settled(TIMEOUT).await?;
    for node in &cluster.nodes {
        ensure!(finding(node).await?.is_none());
        ensure!(node.caller().call("/v1/cache/Get", &json!({"key": "k"})).await?.done()?["value"] == value);
    }
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_replication_factor_is_raised_and_never_lowered() -> Result<()> {
    let mut cluster = Cluster::start_with(THREE, None, |_, setup| Ok(setup.arg("--replication=1"))).await?;
    cluster.http(0).call("/v1/cache/Set", &json!({"key": "k", "value": "kept"})).await?.done()?;
    let is_refused = |node: &Node, factor: &str, code: i32, why: &str| -> Result<()> {
        let refused = run(node, &format!("replicas raise {factor}"))?;
        ensure!(refused.code == Some(code) && refused.err.contains(why), "{factor}: {refused:?}");
        Ok(())
    };
    let asked = &cluster.nodes[1];
    // The raise is refused until every node has reported.
    let raises = || async { Ok((run(asked, "replicas raise 3")?.code == Some(0)).then_some(())) };
    wait::until("the raise to be accepted", TIMEOUT, raises).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    is_refused(asked, "2", 1, "is 3, and cannot be lowered")?;
    is_refused(asked, "5", 1, "need 5 nodes")?;
    is_refused(asked, "8", 2, "1..=7")?;
    let missing = cluster.http(1).call("/v1/_/RaiseReplication", &json!({})).await?;
    ensure!(missing.code == 400 && missing.text().contains("between 1 and 7"), "{}", missing.text());

    let tolerates = || async { Ok((cluster.status(1).await?["tolerates_failures"] == 1).then_some(())) };
    wait::until("a cluster that tolerates a failure", TIMEOUT, tolerates).await?;
    cluster.nodes[0].kill()?;
    let read = || async {
        let reply = cluster.http(1).call("/v1/cache/Get", &json!({"key": "k"})).await?;
        Ok((reply.code != 503).then_some(reply))
    };
    ensure!(wait::until("a read without n1", TIMEOUT, read).await?.done()?["value"] == "kept");
    cluster.check_no_panic()
}
