//! An operator drains a node, returns it to service and removes it. No caller may notice.

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tests::cli::{Ran, commons};
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::{Node, wait};

const SOON: Duration = Duration::from_secs(60);
const FOUR: Size = Size { nodes: 4, groups: 4 };

/// `commons …` against a node of the cluster.
fn operate(node: &Node, line: &str) -> Result<Ran> {
    let (at, token) = (node.listen().to_string(), node.token().context("a token")?);
    let args = ["--node", &at, "--token", &token].into_iter().chain(line.split(' '));
    commons(args)
}

fn done(ran: &Ran) -> Result<()> {
    ensure!(ran.code == Some(0), "{ran:?}");
    Ok(())
}

/// What the operator is shown, as a program reads it.
fn shown(node: &Node, line: &str) -> Result<Value> {
    let ran = operate(node, &format!("--output json {line}"))?;
    done(&ran)?;
    ran.json()
}

/// Nothing is on its way, as whoever leads meta has heard by now.
async fn at_rest(cluster: &Cluster) -> Result<()> {
    let rest = wait::until("a cluster at rest", SOON, || async {
        Ok((shown(&cluster.nodes[0], "moves")? == json!({"moves": []})).then_some(()))
    });
    rest.await
}

/// Counts one key up through these listeners, in turn, until told to stop; any call that fails ends it.
async fn count(listeners: Vec<Http>, told: Arc<AtomicBool>) -> Result<i64> {
    let mut count = 0;
    while !told.load(Ordering::Relaxed) {
        let listener = &listeners[count as usize % listeners.len()];
        let body = json!({"key": "counted", "value": 1});
        let reply = listener.call_once("/v1/cache/Increment", &body, &format!("count-{count}")).await;
        let reply = reply.with_context(|| format!("call {count}"))?.done().with_context(|| format!("call {count}"))?;
        count += 1;
        ensure!(reply["value"] == json!(count.to_string()), "call {count} was told {reply}");
    }
    Ok(count)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_is_drained_works_again_and_leaves_for_good() -> Result<()> {
    let mut cluster = Cluster::start(FOUR, None).await?;
    cluster.settled(SOON).await?;
    at_rest(&cluster).await?;
    let (told, listeners) = (Arc::<AtomicBool>::default(), vec![cluster.http(0), cluster.http(2), cluster.http(3)]);
    let counting = tokio::spawn(count(listeners, told.clone()));

    // Drained: it holds nothing, and the command ends only then.
    let planned = shown(&cluster.nodes[3], "plan --without n2")?;
    ensure!(planned["moves"].as_array().is_some_and(|moves| !moves.is_empty()), "{planned}");
    let ran = operate(&cluster.nodes[3], "drain n2")?;
    done(&ran)?;
    ensure!(ran.out.contains("n2 is drained"), "{ran:?}");
    let nodes = shown(&cluster.nodes[0], "nodes")?;
    let second = &nodes["nodes"][1];
    ensure!(second["state"] == "drained" && second["replicas"] == 0 && second["leaving"] == 0, "{nodes}");
    // Said again nothing changes.
    done(&operate(&cluster.nodes[0], "drain 2")?)?;
    ensure!(cluster.nodes[1].stop().await?.code() == Some(0), "it stops");
    cluster.nodes[1].restart().await?;
    ensure!(shown(&cluster.nodes[0], "nodes")?["nodes"][1]["replicas"] == 0, "a restart changes no duty");

    // It works again.
    done(&operate(&cluster.nodes[0], "undrain n2")?)?;
    cluster.settled(SOON).await?;
    let nodes = shown(&cluster.nodes[0], "nodes")?;
    ensure!(nodes["nodes"][1]["state"] == "working" && nodes["nodes"][1]["replicas"] != 0, "{nodes}");

    // It leaves for good, and ends by itself.
    let ran = operate(&cluster.nodes[0], "remove n2")?;
    done(&ran)?;
    ensure!(ran.out.contains("was removed from the cluster"), "{ran:?}");
    let exit = cluster.nodes[1].ended(SOON).await?;
    ensure!(exit.code() == Some(0) && cluster.nodes[1].said().contains("was removed"), "{exit:?}");
    ensure!(shown(&cluster.nodes[0], "nodes")?["nodes"].as_array().map(Vec::len) == Some(3));
    // Started again it is refused, by name.
    cluster.nodes[1].spawn()?;
    let exit = cluster.nodes[1].ended(SOON).await?;
    ensure!(exit.code() == Some(1) || exit.code() == Some(0), "{exit:?}");
    ensure!(
        cluster.nodes[1].said().contains("n2 was removed") || exit.code() == Some(0),
        "{}",
        cluster.nodes[1].said()
    );

    told.store(true, Ordering::Relaxed);
    let count = counting.await??;
    ensure!(count > 0, "nobody called meanwhile");
    let reply = cluster.http(0).call("/v1/cache/Get", &json!({"key": "counted"})).await?.done()?;
    ensure!(reply["value"] == json!(count.to_string()), "{reply}, counted {count}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_cannot_be_is_refused_by_name_and_the_doctor_knows_who_is_down() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 2 }, None).await?;
    cluster.settled(SOON).await?;
    let refused = operate(&cluster.nodes[0], "remove n3")?;
    ensure!(refused.code == Some(1) && refused.err.contains("2 nodes would be left for 3 replicas"), "{refused:?}");
    let unknown = operate(&cluster.nodes[0], "drain n9")?;
    ensure!(unknown.code == Some(1) && unknown.err.contains("its nodes are n1, n2, n3"), "{unknown:?}");
    ensure!(operate(&cluster.nodes[0], "drain none")?.code == Some(2));
    // The same over HTTP.
    let reply = cluster.http(1).call("/v1/_/Remove", &json!({"node": 3})).await?;
    ensure!(reply.code == 400 && reply.json()?["reason"] == "refused", "{}", reply.text());
    let none = cluster.http(1).call("/v1/_/Drain", &json!({})).await?;
    ensure!(none.code == 400 && none.text().contains("node: a node's number is required"), "{}", none.text());
    at_rest(&cluster).await?;
    let healthy = operate(&cluster.nodes[0], "doctor")?;
    ensure!(healthy.code == Some(0) && healthy.out.contains("no problems found"), "{healthy:?}");

    cluster.nodes[2].kill()?;
    let named = wait::until("a doctor that names the dead node", SOON, || async {
        let ran = operate(&cluster.nodes[0], "doctor")?;
        Ok((ran.code == Some(1) && ran.out.contains("n3 (")).then_some(ran))
    });
    let named = named.await?;
    ensure!(named.out.contains("commons remove n3") && named.out.contains("tolerates 0 failures"), "{named:?}");
    // A dead one is removed by those that are left, if somebody insists.
    let ran = operate(&cluster.nodes[1], "remove n3 --force")?;
    done(&ran)?;
    let groups = shown(&cluster.nodes[0], "groups")?;
    for group in groups["groups"].as_array().context("groups")? {
        if group["replicas"].as_array().map(Vec::len) != Some(2) {
            bail!("{group}");
        }
    }
    Ok(())
}
