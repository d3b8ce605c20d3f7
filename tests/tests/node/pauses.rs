//! Tests that the timers, triggers and jobs of an account's code wait while it is suspended or over its storage quota.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tests::backups::run_cli;
use tests::faults::FastForward;
use tests::http::Http;
use tests::place::TempDir;
use tests::wait::{pass, until};
use tests::{Node, Setup, Verb};

const TIMEOUT: Duration = Duration::from_secs(60);
/// The time within which every change to an account takes effect.
const TAKES_EFFECT_WITHIN: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_hours(1);
const CREDIT: &str = r#"export default async () => commons.call("wallet", "Credit", { amount: 1, reference: "r" })"#;
const ALARMS: &str = r#"export class Alarm {
  state = {};
  set() { this.after(1800, "ring"); }
  ring() { this.send("Alarm", "total", "count"); }
  count() { this.state.count = (this.state.count ?? 0) + 1; }
  read() { return this.state.count ?? 0; }
}"#;
/// The first step goes on until the cache has the key `go`.
const ORDER: &str = r#"export const order = workflow(async (flow) => {
  const credit = (amount) => commons.call("wallet", "Credit", { amount, reference: "r" });
  await flow.step("first", async () => {
    await credit(1);
    while (!(await commons.call("cache", "Get", { key: "go" })).value) await new Promise((go) => setTimeout(go, 100));
    await credit(10);
  }, { once: true });
  await flow.step("second", () => credit(100));
})"#;

async fn call(http: &Http, path: &str, body: Value) -> Result<Value> {
    http.call_compiled(&format!("/v1/{path}"), body).await?.done()
}

/// Repeats a call until the field at `pointer` of its reply or error has this value.
async fn wait_for(http: &Http, path: &str, body: Value, pointer: &str, value: Value) -> Result<()> {
    until(&format!("{pointer} of {path} to be {value}"), TIMEOUT, || async {
        Ok((http.call(&format!("/v1/{path}"), &body).await?.json()?.pointer(pointer) == Some(&value)).then_some(()))
    })
    .await
}

async fn wait_for_balance(http: &Http, balance: &str) -> Result<()> {
    wait_for(http, "wallet/Balance", json!({}), "/balance", json!(balance)).await
}

/// Changes the account `local`. The cluster token can still use it while it is paused.
async fn update(root: &Http, field: &str, value: Value) -> Result<()> {
    wait_for(root, "account/Update", json!({"account": "local", field: value}), "/account", json!("local")).await
}

async fn fill(root: &Http) -> Result<()> {
    let owner = root.new_token("local", &["*"]).await?;
    update(root, "quotas", json!([{"bytes": 1}])).await?;
    wait_for(&owner, "cache/Set", json!({"key": "k", "value": "v"}), "/reason", json!("storage_quota")).await?;
    pass(TAKES_EFFECT_WITHIN).await;
    Ok(())
}

/// Returns the timers of `local` in a service.
async fn timers(root: &Http, service: &str) -> Result<Value> {
    let request = json!({"account": "local", "service": service, "limit": 1000});
    let read = || async { Ok(call(root, "_/Timers", request.clone()).await.ok()) };
    Ok(until("the list of timers", TIMEOUT, read).await?["timers"].take())
}

async fn start(clock: &FastForward) -> Result<Node> {
    clock.install(Setup::new(Verb::Start)?).arg("--groups=1").arg("--outbound=off").start().await
}

#[tokio::test]
async fn a_suspension_holds_code_cron_and_links_and_everything_continues_afterwards() -> Result<()> {
    let (mut clock, temp_dir) = (FastForward::new()?, TempDir::new()?);
    let mut node = start(&clock).await?;
    let (root, other) = (node.caller(), node.caller().new_account("other").await?);
    for http in [&root, &other] {
        http.deploy("hourly", CREDIT, json!({"schedule": "@every 1h"})).await?;
    }
    let job = json!({"id": "j", "name": "j", "interval": "@every 1h", "callback": "http://127.0.0.1:9/"});
    call(&root, "cron/Schedule", job).await?;
    call(&root, "actor/Deploy", json!({"source": ALARMS})).await?;
    for keys in Vec::from_iter(0..400).chunks(8) {
        let set = |key| call(&root, "actor/Call", json!({"class": "Alarm", "key": format!("{key}"), "method": "set"}));
        futures::future::try_join_all(keys.iter().map(set)).await?;
    }
    // Other timers may fire, such as the one that frees the space of unfinished uploads.
    let of_code = || async {
        let mut all: Vec<Value> = serde_json::from_value(timers(&root, "").await?)?;
        all.retain(|timer| timer["service"] != "cron" && (timer["endpoint"] == "Ring" || timer["endpoint"] == "Tick"));
        ensure!(all.len() == 401, "the code has {} timers", all.len());
        Ok(all)
    };
    for (owner, id) in [(&root, "ours"), (&other, "theirs")] {
        call(owner, "url/Create", json!({"id": id, "destinationURL": "https://example.com/"})).await?;
    }
    let links = async || anyhow::Ok([root.get("/u/ours").await?.code, root.get("/u/theirs").await?.code]);
    let (code, cron) = (of_code().await?, timers(&root, "cron").await?);

    update(&root, "suspended", json!(true)).await?;
    pass(TAKES_EFFECT_WITHIN).await;
    clock.advance(HOUR)?;
    wait_for_balance(&other, "1").await?;
    assert_eq!(timers(&root, "cron").await?, cron);
    let metrics = root.get("/metrics").await?.text();
    let delay = metrics.lines().find(|line| line.starts_with(r#"commons_timer_delay_seconds{service="actor""#));
    assert!(delay.is_some_and(|line| line.ends_with(" 0.0")), "held timers must not count as late: {delay:?}");

    assert_eq!(links().await?, [404, 302]);

    let dir = temp_dir.path().join("export").display().to_string();
    let exported = run_cli(&node, &["export", "--account", "local", "--suspend", &dir])?;
    ensure!(exported.code == Some(0), "{exported:?}");
    node.kill()?;
    clock.advance(30 * 24 * HOUR)?;
    node.restart().await?;
    wait_for_balance(&other, "2").await?;
    assert!(of_code().await? == code, "a timer has fired");
    assert_eq!(timers(&root, "cron").await?, cron);

    update(&root, "suspended", json!(false)).await?;
    until("the links to work", TIMEOUT, || async { Ok((links().await? == [302, 302]).then_some(())) }).await?;
    wait_for(&root, "actor/Call", json!({"class": "Alarm", "key": "total", "method": "read"}), "/result", json!(400))
        .await?;
    wait_for_balance(&root, "1").await?;
    until("cron to fire", TIMEOUT, || async { Ok((timers(&root, "cron").await? != cron).then_some(())) }).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_node_does_not_make_up_for_the_ticks_that_it_missed_while_it_was_paused() -> Result<()> {
    let mut clock = FastForward::new()?;
    let node = start(&clock).await?;
    // Each thread reports how many nanoseconds it has run, and how many it has waited for a processor.
    let busy_ns = || -> Result<u64> {
        let threads = std::fs::read_dir(format!("/proc/{}/task", node.pid()))?.flatten();
        let reports = threads.flat_map(|thread| std::fs::read_to_string(thread.path().join("schedstat")));
        let busy = |report: String| report.split(' ').take(2).flat_map(str::parse::<u64>).sum::<u64>();
        Ok(reports.map(busy).max().unwrap_or_default())
    };
    clock.advance(3650 * 24 * HOUR)?;
    until("the busiest thread to rest", TIMEOUT, || async {
        let before = busy_ns()?;
        pass(Duration::from_secs(3)).await;
        Ok((busy_ns()?.saturating_sub(before) < 1_500_000_000).then_some(()))
    })
    .await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_full_account_serves_its_site_and_its_triggers_wait_until_it_has_room() -> Result<()> {
    let mut clock = FastForward::new()?;
    let node = start(&clock).await?;
    let (root, visitor) = (node.caller(), Http::new(node.http(), None));
    let page = r#"export default { fetch: () => new Response("page") }"#;
    root.deploy("page", page, json!({})).await?;
    call(&root, "app/Run", json!({"name": "site", "source": page})).await?;
    wait_for(&root, "app/Status", json!({"name": "site"}), "/service/status", json!("Running")).await?;
    root.deploy("credit", CREDIT, json!({"topic": "orders"})).await?;
    call(&root, "cache/Set", json!({"key": "go", "value": "yes"})).await?;
    call(&root, "workflow/Deploy", json!({"source": ORDER, "schedule": "@every 24h"})).await?;
    fill(&root).await?;
    for path in ["/fn/page", "/apps/site/"] {
        assert_eq!(visitor.get(path).await?.text(), "page", "{path}");
    }

    call(&root, "event/Publish", json!({"topic": "orders", "message": {}})).await?;
    let run = json!({"name": "order", "id": "unwanted"});
    call(&root, "workflow/Start", run.clone()).await?;
    call(&root, "workflow/Cancel", run.clone()).await?;
    clock.advance(5 * 24 * HOUR)?;
    until("the run to be deleted", TIMEOUT, || async { Ok(call(&root, "workflow/Delete", run.clone()).await.ok()) })
        .await?;
    assert_eq!(call(&root, "workflow/List", json!({})).await?["runs"], json!([]));
    // The topic's job is held after its first refusal, which costs the event no attempt.
    let jobs = call(&root, "_/Jobs", json!({"service": "event"})).await?;
    assert!(jobs["jobs"][0]["attempts"].as_u64().is_some_and(|attempts| attempts <= 1), "{jobs}");
    assert_eq!(call(&root, "event/DeadLetters", json!({"topic": "orders"})).await?["dead_letters"], json!([]));

    update(&root, "quotas", json!([{"bytes": 0}])).await?;
    wait_for_balance(&root, "112").await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_running_step_with_once_finishes_and_the_next_step_waits() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=1").start().await?;
    let (root, run) = (node.caller(), json!({"name": "order", "id": "1"}));
    call(&root, "workflow/Deploy", json!({"source": ORDER})).await?;
    root.deploy("credit", CREDIT, json!({})).await?;
    call(&root, "workflow/Start", run.clone()).await?;
    wait_for_balance(&root, "1").await?;
    fill(&root).await?;
    let visit = Http::new(node.http(), None).send("POST", "/fn/credit", &[("commons-depth", "1")], b"{}").await?;
    assert_eq!(visit.code, 500, "a visitor must not share the step's exemption");
    update(&root, "suspended", json!(true)).await?;
    pass(TAKES_EFFECT_WITHIN).await;
    call(&root, "cache/Set", json!({"key": "go", "value": "yes"})).await?;
    wait_for(&root, "_/Jobs", json!({"service": "actor"}), "/jobs/0/state", json!("waiting")).await?;
    wait_for_balance(&root, "11").await?;

    update(&root, "quotas", json!([{"bytes": 0}])).await?;
    update(&root, "suspended", json!(false)).await?;
    wait_for(&root, "workflow/Status", run, "/status", json!("completed")).await?;
    wait_for_balance(&root, "111").await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_call_that_the_quota_of_one_service_refuses_waits_without_further_attempts() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=1").start().await?;
    let (root, owner) = (node.caller(), node.caller().new_token("local", &["*"]).await?);
    let source = r#"export class Writer { write() { this.call("cache", "Set", { key: "late", value: "yes" }); } }"#;
    call(&root, "actor/Deploy", json!({"source": source})).await?;
    root.deploy("credit", CREDIT, json!({"topic": "orders"})).await?;
    update(&root, "quotas", json!([{"service": "cache", "bytes": 1}])).await?;
    wait_for(&owner, "cache/Set", json!({"key": "k", "value": "v"}), "/reason", json!("storage_quota")).await?;
    call(&owner, "actor/Call", json!({"class": "Writer", "key": "a", "method": "write"})).await?;
    until("the call to be refused", TIMEOUT, || async {
        let jobs = call(&root, "_/Jobs", json!({"service": "actor"})).await?;
        Ok(jobs["jobs"][0]["error"].as_str().filter(|error| error.contains("quota")).map(drop))
    })
    .await?;
    let waiting = timers(&root, "actor").await?;
    call(&owner, "event/Publish", json!({"topic": "orders", "message": {}})).await?;
    wait_for_balance(&owner, "1").await?;
    pass(2 * TAKES_EFFECT_WITHIN).await;
    assert_eq!(timers(&root, "actor").await?, waiting);
    call(&owner, "cache/Delete", json!({"key": "k"})).await?;
    wait_for(&owner, "cache/Get", json!({"key": "late"}), "/value", json!("yes")).await?;
    node.check_no_panic()
}

/// Gives `wallet` a quota that it has reached, and returns the balance.
async fn fill_wallet(root: &Http) -> Result<i64> {
    let (owner, credit) = (root.new_token("local", &["*"]).await?, json!({"amount": 1, "reference": "r"}));
    update(root, "quotas", json!([{"service": "wallet", "bytes": 1}])).await?;
    wait_for(&owner, "wallet/Credit", credit, "/reason", json!("storage_quota")).await?;
    Ok(call(root, "wallet/Balance", json!({})).await?["balance"].as_str().unwrap_or_default().parse()?)
}

async fn wait_for_refused_job(root: &Http) -> Result<()> {
    until("a quota to refuse a job", TIMEOUT, || async {
        Ok(call(root, "_/Jobs", json!({"service": "actor"})).await?.to_string().contains("quota").then_some(()))
    })
    .await
}

#[tokio::test]
async fn a_step_waits_if_a_function_that_it_calls_is_refused() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=1").start().await?;
    let root = node.caller();
    let source = r#"export const order = workflow((flow) =>
      flow.step("pay", () => commons.call("function", "Call", { name: "credit", request: {} }), { retries: 0 }))"#;
    root.deploy("credit", CREDIT, json!({})).await?;
    call(&root, "workflow/Deploy", json!({"source": source})).await?;
    let before = fill_wallet(&root).await?;
    call(&root, "workflow/Start", json!({"name": "order"})).await?;
    wait_for_refused_job(&root).await?;
    update(&root, "quotas", json!([{"service": "wallet", "bytes": 0}])).await?;
    wait_for_balance(&root, &(before + 1).to_string()).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_step_with_once_does_not_begin_while_one_service_is_full() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=1").start().await?;
    let root = node.caller();
    call(&root, "cache/Set", json!({"key": "go", "value": "yes"})).await?;
    call(&root, "workflow/Deploy", json!({"source": ORDER})).await?;
    let before = fill_wallet(&root).await?;
    call(&root, "workflow/Start", json!({"name": "order"})).await?;
    wait_for_refused_job(&root).await?;
    wait_for_balance(&root, &before.to_string()).await?;
    update(&root, "quotas", json!([{"service": "wallet", "bytes": 0}])).await?;
    wait_for_balance(&root, &(before + 111).to_string()).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn logs_and_nested_responses_of_visits_do_not_count_towards_the_quota() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=1").start().await?;
    let (root, visitor) = (node.caller(), Http::new(node.http(), None));
    let outer = r#"export default () => {
      for (let line = 0; line < 10; line++) console.log("x".repeat(4000));
      return commons.call("function", "Call", { name: "inner", request: {} });
    }"#;
    root.deploy("inner", r#"export default () => "x".repeat(40000)"#, json!({})).await?;
    root.deploy("outer", outer, json!({})).await?;
    assert_eq!(visitor.send("POST", "/fn/outer", &[("idempotency-key", "one")], b"{}").await?.code, 200);
    let stored = call(&root, "_/Stored", json!({"account": "local"})).await?;
    assert!(stored["bytes"].to_string().trim_matches('"').parse::<u64>()? < 20_000, "{stored}");
    node.check_no_panic()
}
