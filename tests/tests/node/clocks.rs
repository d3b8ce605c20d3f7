//! Tests a single node whose clock was ahead, or jumps forward (P13).

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};
use tests::cli::{CommandOutput, commons, commons_in};
use tests::faults::Clock;
use tests::http::Http;
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(30);
const HOUR_MS: i64 = 3_600_000;
/// Longer than request ids, journals, keys of wallets and events are kept.
const EIGHT_DAYS_MS: i64 = 8 * 24 * HOUR_MS;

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

    restore_by_the_audit_log(&node).await?;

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

async fn call(node: &Node, endpoint: &str, request: Value) -> Result<Value> {
    node.caller().call(&format!("/v1/{endpoint}"), &request).await?.done()
}

/// Returns by how many minutes the time in `ms` is ahead of this process's clock.
fn minutes_ahead(ms: i64) -> Result<i64> {
    Ok((ms - UNIX_EPOCH.elapsed()?.as_millis() as i64 + 30_000).div_euclid(60_000))
}

async fn node_minutes_ahead(node: &Node) -> Result<i64> {
    let now = call(node, "time/Now", json!({})).await?;
    minutes_ahead(serde_json::from_value::<wire::Rfc3339>(now["timestamp"].clone())?.0 / 1_000_000)
}

/// Returns once the node's system clock, by which it dates its responses, shows a jump.
async fn wait_for_jump(node: &Node, ahead_ms: i64) -> Result<()> {
    wait::until("the system clock to jump", TIMEOUT, || async {
        let reply = node.caller().get("/healthz").await?;
        let date = httpdate::parse_http_date(reply.header("date").context("no Date header")?)?;
        Ok((minutes_ahead(date.duration_since(UNIX_EPOCH)?.as_millis() as i64)? == ahead_ms / 60_000).then_some(()))
    })
    .await
}

async fn start_shop() -> Result<(Node, Clock)> {
    let (setup, clock) = Clock::on(Setup::new(Verb::Start)?.arg("--groups").arg("2"), 0)?;
    let node = setup.start().await?;
    call(&node, "wallet/Credit", json!({"amount": 100, "reference": "pay"})).await?;
    call(&node, "cache/Set", json!({"key": "k", "value": "v", "ttl": 3600})).await?;
    Ok((node, clock))
}

/// Makes or retries two debits, one under a request id and one under a wallet's key, and checks that each ran once.
async fn debit_once(node: &Node) -> Result<()> {
    node.caller().call_with_id("/v1/wallet/Debit", &json!({"amount": 1, "reference": "a"}), "debit").await?.done()?;
    call(node, "wallet/Debit", json!({"amount": 10, "reference": "b", "idempotency_key": "key"})).await?;
    let wallet = call(node, "wallet/Balance", json!({})).await?;
    ensure!(wallet["balance"] == "89", "a debit ran twice: {wallet}");
    Ok(())
}

/// Undoes a dropped table as the manual describes, while the cluster's time differs from the system clock.
async fn restore_by_the_audit_log(node: &Node) -> Result<()> {
    let [store, secret] = ["store", "secret"].map(|name| node.path(name).display().to_string());
    call(node, "db/Create", json!({"table": "orders", "record": {"id": "o1"}})).await?;
    let created = run(node, &["backup", "create", "--to", &store])?;
    ensure!(created.code == Some(0), "{created:?}");
    call(node, "db/DropTable", json!({"table": "orders"})).await?;
    let when = wait::until("the entry in the audit log", TIMEOUT, || async {
        let audit: Value = serde_json::from_str(&run(node, &["account", "audit", "-o", "json"])?.out)?;
        let entry = audit["entries"].as_array().into_iter().flatten().find(|entry| entry["action"] == "db.DropTable");
        Ok(entry.and_then(|entry| entry["at"].as_str()).map(String::from))
    })
    .await?;
    ensure!(run(node, &["backup", "create", "--to", &store])?.code == Some(0));
    let source = ["restore", "--from", &store, "--secret-file", &secret, "--at", &when];
    let restored = run(node, &[&source[..], &["--account", "local", "--table", "orders", "--as", "back"]].concat())?;
    ensure!(restored.code == Some(0) && restored.err.contains("differed from the system clock"), "{restored:?}");
    ensure!(call(node, "db/Read", json!({"table": "back"})).await?["records"][0]["id"] == "o1");

    // A relative time counts back from the cluster's time, so it finds the last backup now and none an hour ago.
    for (at, expected) in [("now", "differed from the system clock"), ("1h ago", "the earliest is")] {
        let source = ["restore", "--from", &store, "--secret-file", &secret, "--at", at];
        let output = run(node, &[&source[..], &["--account", "local", "--table", "orders", "--as", "b"]].concat())?;
        ensure!(output.err.contains(expected) && !output.err.contains("much earlier"), "{output:?}");
    }
    Ok(())
}

#[tokio::test]
async fn after_a_sleep_the_time_is_right_at_once_and_retries_are_safe_for_ten_minutes() -> Result<()> {
    let (mut node, clock) = start_shop().await?;
    let http = node.caller();
    http.deploy("now", "export default () => Response.json({ ms: Date.now() })", json!({})).await?;
    let script_minutes_ahead = async |id| {
        let reply = http.call_with_id("/v1/function/Call", &json!({"name": "now"}), id).await?.done()?;
        minutes_ahead(reply["response"]["ms"].as_i64().with_context(|| reply.to_string())?)
    };
    ensure!(script_minutes_ahead("before").await? == 0);
    call(&node, "space/Create", json!({"name": "a", "visibility": "private"})).await?;
    let link = http.link("space/Download", json!({"name": "a"})).await?;
    call(&node, "event/Publish", json!({"topic": "t", "message": {"n": 1}})).await?;
    debit_once(&node).await?;

    clock.set_by_sleep(EIGHT_DAYS_MS)?;
    wait_for_jump(&node, EIGHT_DAYS_MS).await?;
    ensure!(node_minutes_ahead(&node).await? == EIGHT_DAYS_MS / 60_000, "the node's time is behind");
    ensure!(script_minutes_ahead("after").await? == EIGHT_DAYS_MS / 60_000);
    ensure!(script_minutes_ahead("before").await? == 0, "the function ran again");
    ensure!(http.visit(&link, &[]).await?.code == 403);
    ensure!(call(&node, "cache/Get", json!({"key": "k"})).await?["value"] != "v");
    debit_once(&node).await?;
    ensure!(!run(&node, &["doctor"])?.out.contains("system clock"));

    node.kill()?;
    clock.set(EIGHT_DAYS_MS + 8 * 60_000)?;
    node.restart().await?;
    debit_once(&node).await?;
    let events = call(&node, "event/Read", json!({"topic": "t"})).await?;
    ensure!(events["events"][0]["message"]["n"] == 1, "{events}");

    node.kill()?;
    clock.set(EIGHT_DAYS_MS + 12 * 60_000)?;
    node.restart().await?;
    ensure!(debit_once(&node).await.is_err_and(|error| error.to_string().contains("78")), "the grace has not ended");
    node.check_no_panic()
}

#[tokio::test]
async fn a_large_unexplained_jump_is_reported_and_outlasts_a_restart_until_it_is_confirmed() -> Result<()> {
    let (mut node, clock) = start_shop().await?;
    clock.set(EIGHT_DAYS_MS)?;
    wait_for_jump(&node, EIGHT_DAYS_MS).await?;
    debit_once(&node).await?;
    let doctor = run(&node, &["doctor"])?;
    ensure!(doctor.code == Some(1) && doctor.out.contains("8.0 days behind the system clock"), "{doctor:?}");
    ensure!(doctor.out.contains("commons clock confirm"), "{doctor:?}");
    ensure!(node.caller().get("/metrics").await?.text().contains("commons_clock_offset_seconds 691"));
    restore_by_the_audit_log(&node).await?;
    ensure!(node_minutes_ahead(&node).await? == 0);
    ensure!(call(&node, "cache/Get", json!({"key": "k"})).await?["value"] == "v");

    node.kill()?;
    node.restart().await?;
    ensure!(call(&node, "cache/Get", json!({"key": "k"})).await?["value"] == "v", "the restart has expired a key");
    ensure!(node_minutes_ahead(&node).await? == 0);

    ensure!(run(&node, &["clock", "confirm"])?.code == Some(0));
    node.kill()?;
    node.restart().await?;
    debit_once(&node).await?;
    ensure!(node_minutes_ahead(&node).await? == EIGHT_DAYS_MS / 60_000);
    node.check_no_panic()
}

/// Release 0.1.3 recorded no lag, so its last write may have been made a moment ago.
#[tokio::test]
async fn an_upgrade_ends_a_lag_without_paying_twice() -> Result<()> {
    let recorded_at: wire::Rfc3339 = serde_json::from_value(json!("2027-01-02T05:00:12Z"))?;
    let ahead_ms = minutes_ahead(recorded_at.0 / 1_000_000 + EIGHT_DAYS_MS)? * 60_000;
    let (setup, _clock) = Clock::on(Setup::new(Verb::Start)?.arg("--outbound").arg("off"), ahead_ms)?;
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/released/c7dd7f7/one-node.tar.xz");
    ensure!(Command::new("tar").args(["-xJf", archive, "-C"]).arg(setup.folder()).status()?.success());
    let data = setup.folder().join("n0");
    let node = setup.data(data).start().await?;
    ensure!(node_minutes_ahead(&node).await? == ahead_ms / 60_000);

    let token = call(&node, "account/CreateToken", json!({"account": "acme", "scopes": ["wallet"]})).await?;
    let owner = Http::new(node.http(), token["secret"].as_str().map(String::from));
    let balance = async || owner.call("/v1/wallet/Balance", &json!({"id": "w7"})).await?.done();
    let before = balance().await?;
    let credit =
        json!({"id": "w7", "amount": 1007, "reference": "start", "visible": true, "idempotency_key": "start-7"});
    owner.call("/v1/wallet/Credit", &credit).await?.done()?;
    ensure!(balance().await? == before, "the credit ran twice");
    node.check_no_panic()
}

#[tokio::test]
async fn a_command_with_a_wrong_clock_restores_the_right_point_and_spares_a_running_backup() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("2").start().await?;
    let [store, secret, data] = ["store", "secret", "restored"].map(|name| node.path(name).display().to_string());
    ensure!(run(&node, &["backup", "create", "--to", &store])?.code == Some(0));
    let (_folder, clock) = Clock::on(Setup::new(Verb::Start)?, EIGHT_DAYS_MS)?;
    let (token, address) = (node.token().unwrap_or_default(), node.listen().to_string());
    let run_shifted = |token: &str, args: &[&str]| {
        commons_in(clock.env(), [&["--node", &address, "--token", token], args, &["--from", &store]].concat())
    };
    for verb in [&["backup", "drill"][..], &["restore", "--data", &data]] {
        let output = run_shifted(&token, &[verb, &["--secret-file", &secret, "--at", "1h ago"]].concat())?;
        ensure!(output.code == Some(1) && output.err.contains("the earliest is"), "{output:?}");
    }

    let marker = node.path("store/running/20260301T020000Z-3fa91c");
    std::fs::write(&marker, "")?;
    let pruned = run_shifted(&token, &["backup", "prune", "--keep", "1"])?;
    ensure!(pruned.code == Some(0) && marker.exists(), "{pruned:?}");
    std::fs::File::open(&marker)?.set_modified(UNIX_EPOCH)?;
    run_shifted(&token, &["backup", "prune", "--keep", "1"])?;
    ensure!(std::fs::read_dir(node.path("store/running"))?.count() == 0);

    // If the cluster does not answer, the last point still shows that the clock is behind.
    clock.set(-EIGHT_DAYS_MS)?;
    let restored = run_shifted("wrong", &["restore", "--data", &data, "--secret-file", &secret, "--at", "now"])?;
    ensure!(restored.code == Some(0), "{restored:?}");
    node.check_no_panic()
}

#[tokio::test]
async fn calls_wait_for_a_jump_to_last_and_streams_do_not() -> Result<()> {
    let (node, clock) = start_shop().await?;
    clock.set_synchronised(60 * HOUR_MS)?;
    wait_for_jump(&node, 60 * HOUR_MS).await?;
    ensure!(node.caller().call("/v1/helloworld/Stream", &json!({"messages": 1})).await?.code == 200);
    let write = call(&node, "cache/Set", json!({"key": "new", "value": "v", "ttl": 3600}));
    let (minutes, _) = tokio::try_join!(node_minutes_ahead(&node), write)?;
    ensure!(minutes == 60 * 60, "the node's time is behind");
    ensure!(call(&node, "cache/Get", json!({"key": "new"})).await?["value"] == "v", "the write got the old time");
    node.check_no_panic()
}
