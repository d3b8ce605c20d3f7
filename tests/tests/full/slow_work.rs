//! Steps and responses that take longer than the default time limit.

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::slow_server::SlowServer;
use tests::{Setup, Verb, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const RUNS: usize = 200;
const TOTAL: usize = 300;
const TIMEOUT: Duration = Duration::from_secs(600);

/// The model first calls both tools, and then answers with the last tool's result.
fn reply(request: Value) -> Value {
    let calls = ["read_order", "refund"].map(|name| json!({"id": name, "function": {"name": name, "arguments": "{}"}}));
    let message = match request["messages"].get(3) {
        None => json!({"role": "assistant", "tool_calls": calls}),
        Some(result) => json!({"role": "assistant", "content": result["content"]}),
    };
    json!({"choices": [{"message": message}]})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_hundred_agents_finish_while_a_node_is_killed_and_the_code_is_redeployed() -> Result<()> {
    let configure = |_, setup: Setup| Ok(setup.arg("--outbound=private").arg("--memory=16GiB"));
    let mut cluster = Cluster::start_with(Size { nodes: 3, groups: 6 }, None, configure).await?;
    cluster.settled(TIMEOUT).await?;
    let model = SlowServer::start(Duration::from_secs(60), reply).await?;
    let source = std::fs::read_to_string(std::env::var("CARGO_MANIFEST_DIR")? + "/../examples/agent/agent.js")?;
    let (scopes, env_vars) = (["db:Read", "wallet:Transfer"], json!({"MODEL_URL": model.url}));
    let deploy = |source: &str| json!({"source": source, "scopes": scopes, "env_vars": env_vars});
    for node in cluster.http_clients(0) {
        node.call_compiled("/v1/workflow/Deploy", deploy(&source)).await?.done()?;
    }
    let (client, survivors) = (&cluster.client(0).await?, [cluster.http(0), cluster.http(1)]);
    survivors[0].deploy("ping", "export const ping = () => ({})", json!({})).await?;
    client.call_json("db", "SetSchema", &json!({"database": "support", "tables": {"orders": {}}})).await?;
    for id in ["shop", "ada"] {
        client.call_json("wallet", "Create", &json!({"id": id})).await?;
    }
    client.call_json("wallet", "Credit", &json!({"id": "shop", "amount": RUNS * TOTAL, "reference": "sales"})).await?;

    let (run, is_approved) = (|n: usize| client.workflow("agent", format!("order-{n}")), |n: usize| n % 4 < 3);
    let start = |n: usize| async move {
        let record = json!({"id": format!("order-{n}"), "customer": "ada", "total": TOTAL});
        client.call_json("db", "Create", &json!({"table": "support/orders", "record": record})).await?;
        run(n).start(json!({"question": "My vase arrived broken."})).await?;
        anyhow::Ok(())
    };
    let scenario = async {
        futures::stream::iter(0..RUNS).map(Ok).try_for_each_concurrent(8, start).await?;
        model.until_open(RUNS).await?;
        ensure!(model.counts().cut.is_empty());
        cluster.nodes[2].kill()?;
        // The killed node's connections close at once, and no other node gives up a lease this soon.
        wait::pass(Duration::from_secs(3)).await;
        let lost = model.counts().cut;
        let edited = source.replace("return { answer:", "return { redeployed: true, answer:");
        client.call_json("workflow", "Deploy", &deploy(&edited)).await?;
        model.release();
        for n in 0..RUNS {
            run(n).signal("approval", is_approved(n)).await?;
        }
        for n in 0..RUNS {
            let (result, refunded) = (run(n).result::<Value>().await?, if is_approved(n) { TOTAL } else { 0 });
            let answer = json!({"refunded": refunded}).to_string();
            ensure!(result == json!({"redeployed": true, "answer": answer, "refunded": refunded}), "{n}: {result}");
        }
        anyhow::Ok(lost)
    };
    let mut calls = 0;
    let calling = async {
        loop {
            let reply = survivors[calls % 2].call("/v1/function/Call", &json!({"name": "ping"})).await;
            if !reply.as_ref().is_ok_and(|reply| reply.code == 200) {
                break reply.map(|reply| reply.text());
            }
            calls += 1;
            wait::pass(Duration::from_millis(100)).await;
        }
    };
    let lost = tokio::select! {
        biased;
        refusal = calling => anyhow::bail!("a call of a function failed: {refusal:?}"),
        lost = tokio::time::timeout(TIMEOUT, scenario) => lost.context("the runs did not finish")??,
    };

    let counts = model.counts();
    println!("{} requests were lost with the node, and {calls} calls of a function succeeded", lost.len());
    assert!(!lost.is_empty() && lost.len() < RUNS);
    assert_eq!((counts.seen.len(), &counts.cut), (2 * RUNS, &lost));
    for (key, seen) in &counts.seen {
        assert_eq!(*seen, 1 + usize::from(lost.contains(key)), "{key}");
    }
    let balance = client.call(services::wallet::BalanceRequest { id: "ada".into() }).await?.balance;
    assert_eq!(balance as usize, RUNS / 4 * 3 * TOTAL);
    cluster.check_no_panic()
}

#[tokio::test]
async fn a_response_may_begin_late_and_stream_for_as_long_as_its_timeout_allows() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=2").start().await?;
    let source = r#"
        const pause = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));
        async function start(body) {
          await pause(95);
          body.enqueue(new TextEncoder().encode("the end"));
          body.close();
        }
        export default { fetch: () => pause(33).then(() => new Response(new ReadableStream({ start }))) };"#;
    let function = node.caller().deploy("slow", source, json!({"timeout": 900})).await?;
    let target = tests::visitor::target(&function["url"])?;
    let (mut visitor, mut response) = (tokio::net::TcpStream::connect(node.http()).await?, String::new());
    visitor
        .write_all(format!("GET {target} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n").as_bytes())
        .await?;
    tokio::time::timeout(TIMEOUT, visitor.read_to_string(&mut response)).await??;
    assert!(response.starts_with("HTTP/1.1 200") && response.ends_with("the end\r\n0\r\n\r\n"), "{response}");
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_step_outlasts_a_pause_of_its_node_and_the_change_of_leader() -> Result<()> {
    let configure = |_, setup: Setup| Ok(setup.arg("--outbound=private"));
    let mut cluster = Cluster::start_with(Size { nodes: 3, groups: 1 }, None, configure).await?;
    cluster.settled(TIMEOUT).await?;
    let server = SlowServer::start(Duration::ZERO, |_| json!(1)).await?;
    let source = std::fs::read_to_string(std::env::var("CARGO_MANIFEST_DIR")? + "/tests/node/functions/slow_steps.js")?;
    let deploy = json!({"source": source, "env_vars": {"SERVER": server.url}});
    cluster.http(0).call_compiled("/v1/workflow/Deploy", deploy).await?.done()?;
    let run = cluster.client(0).await?.workflow("wide", "a");
    run.start(json!(1)).await?;
    server.until_open(1).await?;
    // The long lease begins with the first renewal, after three seconds.
    wait::pass(Duration::from_secs(7)).await;
    let mut leader = None;
    for node in 0..3 {
        leader = leader.or(cluster.led_by(node).await?.contains(&1).then_some(node));
    }
    let leader = &mut cluster.nodes[leader.context("the group has no leader")?];
    leader.signal("STOP")?;
    wait::pass(Duration::from_secs(13)).await;
    leader.signal("CONT")?;
    server.release();
    assert_eq!(tokio::time::timeout(TIMEOUT, run.result::<Value>()).await??, 1);
    assert_eq!(server.counts().seen.into_values().collect::<Vec<_>>(), [1]);
    cluster.check_no_panic()
}
