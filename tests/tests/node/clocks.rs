//! Tests a single node that was once started with its clock set ahead (P13).

use anyhow::{Result, ensure};
use serde_json::json;
use std::time::Duration;
use tests::cli::{CommandOutput, commons};
use tests::faults::Clock;
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(30);

fn run(node: &Node, args: &[&str]) -> Result<CommandOutput> {
    let (token, address) = (node.token().unwrap_or_default(), node.listen().to_string());
    commons(["--node", &address, "--token", &token].into_iter().chain(args.iter().copied()))
}

#[tokio::test]
async fn time_advances_after_a_start_with_the_clock_ahead_and_the_doctors_remedies_work() -> Result<()> {
    let (setup, clock) = Clock::on(Setup::new(Verb::Start)?, 2 * 3_600_000)?;
    let mut node = setup.start().await?;
    node.caller().call("/v1/wallet/Credit", &json!({"amount": 100, "reference": "pay"})).await?.done()?;
    node.kill()?;
    clock.set(0)?;
    node.restart().await?;

    // The cache service has not stored a timestamp yet. Its clock must not start at the corrected wall clock and then
    // jump ahead, which would expire keys early.
    let http = node.caller();
    for (key, ttl) in [("long", 3600), ("short", 1)] {
        http.call("/v1/cache/Set", &json!({"key": key, "value": "v", "ttl": ttl})).await?.done()?;
    }
    http.call("/v1/wallet/Authorize", &json!({"amount": 30, "reference": "taxi", "ttl": 5})).await?.done()?;
    let job = json!({"id": "j", "name": "j", "interval": "*/10 * * * * *", "callback": "http://127.0.0.1:9/"});
    http.call("/v1/cron/Schedule", &job).await?.done()?;
    wait::until("the hold and the cache key to expire, and the job to run", TIMEOUT, || async {
        let wallet = http.call("/v1/wallet/Balance", &json!({})).await?.done()?;
        let key = http.call("/v1/cache/Get", &json!({"key": "short"})).await?.done()?;
        let runs = http.call("/v1/cron/Runs", &json!({"id": "j"})).await?.done()?;
        Ok((wallet["available"] == "100" && key["value"] != "v" && !runs["runs"][0].is_null()).then_some(()))
    })
    .await?;
    ensure!(http.call("/v1/cache/Get", &json!({"key": "long"})).await?.done()?["value"] == "v");

    let (doctor, problem) = (run(&node, &["doctor"])?, "time is 2.0 hours ahead of the system clock");
    ensure!(doctor.code == Some(1) && doctor.out.contains(problem), "{doctor:?}");
    ensure!(node.stderr().contains(problem) && node.stderr().contains("commons export"), "{}", node.stderr());

    // The first remedy that `commons doctor` suggests is to move the data to a new cluster.
    http.call("/v1/cron/Pause", &json!({"id": "j"})).await?.done()?;
    let (export, new) = (node.path("export").display().to_string(), Setup::new(Verb::Start)?.start().await?);
    for (node, verb) in [(&node, "export"), (&new, "import")] {
        let output = run(node, &[verb, "--account", "local", &export])?;
        ensure!(output.code == Some(0), "{output:?}");
    }
    ensure!(new.caller().call("/v1/wallet/Balance", &json!({})).await?.done()?["balance"] == "100");
    ensure!(!run(&new, &["doctor"])?.out.contains("system clock"));

    // The other remedy is to keep the node stopped until the wall clock has caught up.
    node.kill()?;
    clock.set(2 * 3_600_000)?;
    node.restart().await?;
    ensure!(!run(&node, &["doctor"])?.out.contains("system clock"));
    node.check_no_panic()
}
