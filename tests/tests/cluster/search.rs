//! A search index survives the loss of its leader. The first reply from every other node contains all records, and so
//! does the first reply from the former leader after its restart.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::wait;

const TIMEOUT: Duration = Duration::from_secs(60);
/// There is only one data group, so its leader owns the index.
const THREE: Size = Size { nodes: 3, groups: 1 };

/// Makes a call, and retries it only while the cluster is unavailable. A wrong answer is never retried.
async fn answer(listener: &Http, path: &str, body: Value, id: &str) -> Result<Value> {
    let poll = || async {
        let reply = listener.call_with_id(path, &body, id).await?;
        if matches!(reply.code, 429 | 503 | 504) { Ok(None) } else { reply.done().map(Some) }
    };
    wait::until(path, TIMEOUT, poll).await
}

/// Checks that a search finds all records up to `last`, and that record `last` ranks first for its rare word.
async fn check_search(listener: &Http, last: usize) -> Result<()> {
    let body = json!({"index": "i", "query": format!("text == 'common rare{last}'")});
    let found = answer(listener, "/v1/search/Search", body, "search").await?;
    ensure!(found["total"] == last && found["records"][0]["data"]["n"] == last, "after {last} records: {found}");
    Ok(())
}

/// Writes ten more records, and immediately searches for each one through another node.
async fn write(listeners: &[Http], written: &mut usize) -> Result<()> {
    for n in *written + 1..=*written + 10 {
        let body = json!({"index": "i", "data": {"text": format!("Common and rare{n}"), "n": n}});
        answer(&listeners[n % listeners.len()], "/v1/search/Index", body, &format!("index-{n}")).await?;
        check_search(&listeners[(n + 1) % listeners.len()], n).await?;
    }
    *written += 10;
    Ok(())
}

async fn leader(cluster: &Cluster) -> Result<Option<usize>> {
    for node in cluster.members() {
        if cluster.led_by(node).await?.contains(&1) {
            return Ok(Some(node));
        }
    }
    Ok(None)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn records_are_searchable_immediately_even_after_the_leader_is_killed() -> Result<()> {
    let (mut cluster, mut written) = (Cluster::start(THREE, None).await?, 0);
    cluster.settled(TIMEOUT).await?;
    write(&cluster.http_clients(0), &mut written).await?;
    let leader = wait::until("a leader", TIMEOUT, || leader(&cluster)).await?;
    let others = [1, 2].map(|next| cluster.http((leader + next) % THREE.nodes));
    cluster.nodes[leader].kill()?;
    for listener in &others {
        check_search(listener, written).await?;
    }
    write(&others, &mut written).await?;
    cluster.nodes[leader].restart().await?;
    check_search(&cluster.http(leader), written).await?;
    cluster.check_no_panic()
}
