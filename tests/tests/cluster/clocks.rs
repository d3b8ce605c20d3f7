//! A node with a wrong clock reports it, leads no group, and recovers when the clock is corrected (P13).

use anyhow::{Context, Result, ensure};
use futures::{SinkExt, StreamExt};
use serde_json::{Value, json};
use std::time::{Duration, UNIX_EPOCH};
use tests::cluster::{Cluster, Size};
use tests::faults::Clock;
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
/// The documented time within which a wrong clock is reported.
const REPORTED_WITHIN: Duration = Duration::from_secs(5);

async fn cluster_with_adjustable_clock() -> Result<(Cluster, Clock)> {
    let mut cluster = Cluster::start(Size { nodes: 2, groups: 4 }, None).await?;
    let setup = Setup::new(Verb::Start)?
        .token(&cluster.nodes[0].token().context("the first node has no token")?)?
        .arg("--join")
        .arg(cluster.nodes[0].listen().to_string());
    let setup = setup.arg("--secret-file").arg(cluster.nodes[0].path("secret"));
    let (setup, clock) = Clock::on(setup, 0)?;
    cluster.nodes.push(setup.start().await?);
    cluster.settled(TIMEOUT).await?;
    Ok((cluster, clock))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_wrong_clock_is_reported_and_leads_no_group_until_it_is_corrected() -> Result<()> {
    let (mut cluster, clock) = cluster_with_adjustable_clock().await?;
    clock.set(10_000)?;
    let third = cluster.http(2);
    let reported = wait::until("/readyz to report the wrong clock", REPORTED_WITHIN, || async {
        let reply = third.get("/readyz").await?;
        // While leaderships move, the node may briefly report a leaderless group instead of its clock.
        Ok((reply.code == 503 && reply.text().contains("clock")).then(|| reply.text().to_string()))
    });
    let reported = reported.await?;
    ensure!(
        reported.contains("clock is 10.0 s ahead of its peers' median") || reported.contains("clock is 9.9 s"),
        "{reported}"
    );
    wait::until("the node to lead no group", TIMEOUT, || async {
        Ok(cluster.led_by(2).await?.is_empty().then_some(()))
    })
    .await?;
    // Calls through this node still work, because the leaders on the other nodes use their own clocks.
    for key in 0..10 {
        let body = json!({"key": format!("k{key}"), "value": 1});
        third.call("/v1/cache/Increment", &body).await?.done()?;
    }
    // The other nodes measure the skew independently, once a second.
    let seen = wait::until("the other nodes to report the skew", REPORTED_WITHIN, || async {
        let status = cluster.status(0).await?;
        let nodes = status["nodes"].as_array().context("no list of nodes")?.iter();
        let off = nodes.filter(|node| node["clock_offset_ms"].as_i64().is_some_and(|ms| (9_000..11_000).contains(&ms)));
        Ok((off.count() == 1).then_some(()))
    });
    seen.await?;
    ensure!(cluster.nodes[2].stderr().contains("peers' median: set it"), "the node did not log its wrong clock");
    clock.set(0)?;
    wait::until("readiness", TIMEOUT, || async { Ok((third.get("/readyz").await?.code == 200).then_some(())) }).await?;
    // A node that starts with a wrong clock does not become ready either.
    cluster.nodes[2].kill()?;
    clock.set(-10_000)?;
    cluster.nodes[2].spawn()?;
    let reported = wait::until("/readyz to report the wrong clock after a restart", TIMEOUT, || async {
        let reply = third.get("/readyz").await;
        Ok(reply.ok().filter(|reply| reply.text().contains("behind its peers' median")))
    });
    reported.await?;
    cluster.check_no_panic()
}

/// The simulation found this bug (`storm`, seeds 80 and 132): the time of the node's groups jumped a day ahead, and
/// calls ran twice.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn starting_a_node_two_days_ahead_does_not_expire_keys_with_a_one_hour_ttl() -> Result<()> {
    let (mut cluster, clock) = cluster_with_adjustable_clock().await?;
    for key in 0..20 {
        cluster
            .http(0)
            .call("/v1/cache/Set", &json!({"key": format!("k{key}"), "value": "v", "ttl": 3600}))
            .await?
            .done()?;
    }
    cluster.nodes[2].kill()?;
    clock.set(2 * 86_400_000)?;
    cluster.nodes[2].spawn()?;
    let third = cluster.http(2);
    let reported =
        || async { Ok(third.get("/readyz").await.ok().filter(|reply| reply.text().contains("ahead of its peers"))) };
    wait::until("/readyz to report the wrong clock", TIMEOUT, reported).await?;
    clock.set(0)?;
    wait::until("readiness", TIMEOUT, || async { Ok((third.get("/readyz").await?.code == 200).then_some(())) }).await?;
    for key in 0..20 {
        let reply = third.call("/v1/cache/Get", &json!({"key": format!("k{key}")})).await?.done()?;
        ensure!(reply["value"] == "v", "{reply}");
    }
    cluster.check_no_panic()
}

fn seconds_until(time: &Value) -> Result<i64> {
    let time: wire::Rfc3339 = serde_json::from_value(time.clone())?;
    Ok(time.0 / 1_000_000_000 - UNIX_EPOCH.elapsed()?.as_secs().cast_signed())
}

/// Opens a stream on a shared WebSocket, and returns the node's answer.
async fn first_frame(node: &Node) -> Result<Value> {
    let connection = tokio::net::TcpStream::connect(node.http()).await?;
    let (mut socket, _) =
        tokio_tungstenite::client_async(format!("ws://{}/v1/_/streams", node.http()), connection).await?;
    let opening = json!({"id": 1, "open": "event/Consume", "request": {"topic": "t"}, "token": node.token()});
    socket.send(opening.to_string().into()).await?;
    loop {
        let frame: Value = serde_json::from_str(socket.next().await.context("the socket was closed")??.to_text()?)?;
        if frame["id"] == 1 {
            return Ok(frame);
        }
    }
}

/// Such a node leads no group, but it still runs handlers and checks links.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_runs_and_streams_use_the_clusters_time_on_a_node_that_starts_a_day_off() -> Result<()> {
    let (mut cluster, clock) = cluster_with_adjustable_clock().await?;
    let (first, third) = (cluster.http(0), cluster.http(2));
    let source = r#"export const nap = workflow(async (flow) => { await flow.sleep("nap", "1h") })"#;
    first.call_compiled("/v1/workflow/Deploy", json!({ "source": source })).await?.done()?;
    first.call("/v1/space/Create", &json!({"name": "a", "visibility": "private"})).await?.done()?;
    for (side, offset_ms) in [("ahead of", 86_400_000), ("behind", -86_400_000)] {
        cluster.nodes[2].kill()?;
        clock.set(offset_ms)?;
        cluster.nodes[2].spawn()?;
        let report = format!("{side} its peers");
        let reported = || async { Ok(third.get("/readyz").await.ok().filter(|reply| reply.text().contains(&report))) };
        wait::until("/readyz to report the wrong clock", TIMEOUT, reported).await?;
        for (signer, reader) in [(&first, &third), (&third, &first)] {
            for (expires_in, code) in [(3600, 200), (1, 403)] {
                let request = json!({"name": "a", "expires_in": expires_in});
                let signed = || async { Ok(signer.link("space/Download", request.clone()).await.ok()) };
                let link = wait::until("a link", TIMEOUT, signed).await?;
                let has_code = || async { Ok((reader.visit(&link, &[]).await?.code == code).then_some(())) };
                wait::until(&format!("{link} to have the status {code}"), TIMEOUT, has_code).await?;
            }
        }
        let run = json!({"name": "nap", "id": offset_ms.to_string()});
        let started = || async { Ok(third.call("/v1/workflow/Start", &run).await?.done().ok()) };
        wait::until("the run to start", TIMEOUT, started).await?;
        let status = first.call("/v1/workflow/Status", &run).await?.done()?;
        ensure!((3400..3610).contains(&seconds_until(&status["steps"][0]["due"])?), "{status}");
        let is_live = || async { Ok(first_frame(&cluster.nodes[2]).await.ok().filter(|frame| frame["live"] == true)) };
        let frame = wait::until("a stream to open", TIMEOUT, is_live).await?;
        ensure!((-200..10).contains(&seconds_until(&frame["time"])?), "{frame}");
        let stream = third.call("/v1/helloworld/Stream", &json!({"messages": 1})).await?;
        let date = httpdate::parse_http_date(stream.header("date").context("no Date header")?)?;
        ensure!((date - Duration::from_secs(10)).elapsed()?.as_secs() < 200, "{date:?}");
    }
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_starting_node_judges_no_link_by_the_clock_of_a_single_peer() -> Result<()> {
    let (mut cluster, clock) = cluster_with_adjustable_clock().await?;
    let first = cluster.http(0);
    let link = first.link("space/Upload", json!({"name": "a"})).await?;
    cluster.nodes[0].kill()?;
    cluster.nodes[1].kill()?;
    clock.set(86_400_000)?;
    cluster.nodes[0].spawn()?;
    let reported = || async { Ok(first.get("/readyz").await.ok().filter(|reply| reply.text().contains("behind"))) };
    wait::until("/readyz to report the difference", TIMEOUT, reported).await?;
    let stream = first.call("/v1/helloworld/Stream", &json!({"messages": 1})).await?;
    ensure!(!stream.text().contains("clock_off"), "{}", stream.text());
    let reply = first.visitor().send("PUT", &link, &[], b"text").await?;
    ensure!(reply.code == 503 && reply.text().contains("confirmed this node's clock"), "{}", reply.text());
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_follow_a_sleep_and_a_confirmed_jump_and_a_failover_repeats_no_call() -> Result<()> {
    const WEEKEND_MS: i64 = 60 * 3_600_000;
    let mut clocks = vec![];
    let with_clock = |_, setup| {
        let (setup, clock) = Clock::on(setup, 0)?;
        clocks.push(clock);
        Ok(setup)
    };
    let mut cluster = Cluster::start_with(Size { nodes: 3, groups: 3 }, None, with_clock).await?;
    cluster.settled(TIMEOUT).await?;
    let nodes = cluster.http_clients(0);
    let all_show = async |ahead_ms: i64| {
        for http in &nodes {
            wait::until("the node to have the right time", Duration::from_secs(10), || async {
                let now = http.call("/v1/time/Now", &json!({})).await?.done()?;
                Ok(((seconds_until(&now["timestamp"])? - ahead_ms / 1000).abs() < 10).then_some(()))
            })
            .await?;
        }
        anyhow::Ok(())
    };
    let count_once = async || {
        for key in ["a", "b", "c", "d", "e", "f"] {
            let request = json!({"key": key, "value": 1});
            let counted =
                || async { Ok(nodes[1].call_with_id("/v1/cache/Increment", &request, key).await?.done().ok()) };
            let reply = wait::until("a reply", TIMEOUT, counted).await?;
            ensure!(reply["value"] == "1", "{reply}");
        }
        Ok(())
    };
    count_once().await?;
    clocks.iter().try_for_each(|clock| clock.set_by_sleep(WEEKEND_MS))?;
    all_show(WEEKEND_MS).await?;
    count_once().await?;

    // Not even an operator can make the cluster follow one clock of three.
    clocks[0].set(2 * WEEKEND_MS)?;
    let confirm = || async { nodes[0].call("/v1/_/ConfirmClock", &json!({})).await };
    let refused = || async { Ok(confirm().await?.text().contains("clock_off").then_some(())) };
    wait::until("the confirmation to be refused", TIMEOUT, refused).await?;
    cluster.nodes[2].kill()?;
    clocks.iter().try_for_each(|clock| clock.set(2 * WEEKEND_MS))?;
    wait::until("the doctor to ask for a confirmation", TIMEOUT, || async {
        let is_asked = nodes[0].call("/v1/_/Doctor", &json!({})).await?.text().contains("commons clock confirm");
        Ok((is_asked && cluster.nodes[1].stderr().contains("commons clock confirm")).then_some(()))
    })
    .await?;
    // A node that was down during the jump learns of the refusal from its peers.
    cluster.nodes[2].restart().await?;
    all_show(WEEKEND_MS).await?;
    let (token, address) = (cluster.nodes[0].token().unwrap_or_default(), cluster.nodes[0].listen().to_string());
    let confirmed = tests::cli::commons(["--node", &address, "--token", &token, "clock", "confirm"])?;
    ensure!(confirmed.code == Some(0), "{confirmed:?}");
    all_show(2 * WEEKEND_MS).await?;
    cluster.nodes[0].kill()?;
    count_once().await?;
    cluster.check_no_panic()
}
