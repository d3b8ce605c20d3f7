//! A cluster with the default groups spreads its data over more groups while it serves (P45).

use anyhow::{Context, Result, ensure};
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tests::backups::run_cli;
use tests::cluster::{AUTO, Cluster, KILL_FILE_VARIABLE, Size};
use tests::history::{self, Recorder};
use tests::http::Http;
use tests::load::steady::{self, LiveNodes, SteadyLoad};
use tests::load::{self, Keys, Until};
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(180);
/// The steps after which the node that runs a regrouping can be made to end.
const STEPS: [&str; 5] = ["copied", "frozen", "sealed", "decided", "retired"];
const WALLETS: usize = 20;
const RUNS: usize = 10;
const PROJECT: &str = r#"name = "desk"
[api]
name = "desk-api"
main = "main.js"
scopes = ["cache"]
[databases.desk.tables.docs]
[endpoints.Count]
on = { table = "desk/docs", ops = ["create"] }
"#;
const TRIGGER: &str = r#"export const Count = () => commons.cache.increment({ key: "events", value: 1 });"#;
const WORKFLOW: &str = r#"export const gate = workflow(async (flow) => {
  const count = () => commons.cache.increment({ key: "steps", value: 1 });
  await flow.step("before", count);
  await flow.waitFor("open");
  await flow.step("after", count);
})"#;

/// Returns the ids of the serving groups, once no regrouping is going on.
async fn serving(http: &Http) -> Result<Option<Vec<u64>>> {
    let status = http.get("/status").await?.done()?;
    let groups = status["groups"].as_array().context("no groups")?.iter().filter(|group| group["serves"] == true);
    Ok(status["regrouping"].is_null().then(|| groups.filter_map(|group| group["id"].as_u64()).collect()))
}

async fn wait_for_groups(http: &Http, count: usize) -> Result<Vec<u64>> {
    let look = || async { Ok(serving(http).await?.filter(|groups| groups.len() == count)) };
    wait::until(&format!("{count} serving groups"), TIMEOUT, look).await
}

fn spread(node: &Node) -> Result<()> {
    let output = run_cli(node, &["groups", "spread"])?;
    ensure!(output.code == Some(0), "{output:?}");
    Ok(())
}

async fn open_wallets(http: &Http) -> Result<()> {
    for id in (0..WALLETS).map(|number| format!("w{number}")) {
        http.call("/v1/wallet/Create", &json!({"id": id})).await?.done()?;
        credit(http, &id).await?;
    }
    Ok(())
}

async fn credit(http: &Http, id: &str) -> Result<Value> {
    http.call_with_id("/v1/wallet/Credit", &json!({"id": id, "amount": 100, "reference": "seed"}), id).await?.done()
}

/// Checks that every wallet is listed, that old request ids still count, and that no money was made or lost.
async fn check_wallets(http: &Http) -> Result<()> {
    let listed = http.call("/v1/wallet/List", &json!({"limit": 100})).await?.done()?;
    let mut total = 0;
    // Every account also has the wallet `default`.
    for wallet in listed["accounts"].as_array().context("no wallets")?.iter().filter(|it| it["id"] != "default") {
        let id = wallet["id"].as_str().context("no id")?;
        ensure!(credit(http, id).await? == json!({"balance": "100"}), "the retry on {id} got another reply");
        let balance = http.call("/v1/wallet/Balance", &json!({"id": id})).await?.done()?;
        total += balance["balance"].as_str().context("no balance")?.parse::<usize>()?;
    }
    ensure!(total == 100 * WALLETS, "the wallets hold {total}");
    Ok(())
}

/// Reads the pages of an export from `cursor` on, but at most `pages`. Returns the next cursor.
async fn export(http: &Http, mut cursor: Value, pages: usize, rows: &mut Vec<String>) -> Result<Value> {
    for _ in 0..pages {
        let request = json!({"account": "local", "service": "wallet", "cursor": cursor});
        let page = http.call("/v1/_/Export", &request).await?.done()?;
        rows.extend(page["rows"].as_array().context("no rows")?.iter().map(Value::to_string));
        cursor = page["cursor"].clone();
        if cursor == "" {
            break;
        }
    }
    Ok(cursor)
}

/// Imports the rows into another account, always under the same request id.
async fn import(http: &Http, rows: &[String]) -> Result<Value> {
    let rows = rows.iter().map(|row| serde_json::from_str(row)).collect::<Result<Vec<Value>, _>>()?;
    let request = json!({"account": "copy", "service": "wallet", "rows": rows});
    http.call_with_id("/v1/_/Import", &request, "import").await?.done()
}

#[tokio::test]
async fn one_node_regroups_twice_although_it_is_killed_after_each_step() -> Result<()> {
    let setup = Setup::new(Verb::Start)?;
    let kill_file = setup.folder().join("kill");
    let mut node = setup.env(KILL_FILE_VARIABLE, &kill_file).start().await?;
    let http = node.caller();
    open_wallets(&http).await?;
    ensure!(serving(&http).await? == Some(vec![1]));
    let listed = run_cli(&node, &["groups", "--output", "table"])?.out;
    ensure!(listed.lines().count() == 3, "the table shows idle groups: {listed}");
    let (status, nodes) = (node.status().await?, http.call("/v1/_/Nodes", &json!({})).await?.done()?);
    ensure!(status["nodes"][0]["groups_led"] == 2 && status["nodes"][0]["replicas"] == 2, "{status}");
    ensure!(nodes["nodes"][0]["replicas"] == "2", "{nodes}");
    let plan = http.call("/v1/_/Plan", &json!({"add": 1})).await?.done()?;
    ensure!(plan["moves"].as_array().map(Vec::len) == Some(2) && plan["regroups_to"] == 0, "{plan}");
    let plan = run_cli(&node, &["plan", "--add", "4", "--output", "table"])?.out;
    ensure!(plan.contains("into 8 groups"), "{plan}");

    std::fs::write(&kill_file, STEPS[0])?;
    // The node may end before its reply has left.
    run_cli(&node, &["groups", "spread"])?;
    for next in STEPS.into_iter().skip(1).chain(["none"]) {
        node.ended(TIMEOUT).await?;
        std::fs::write(&kill_file, next)?;
        node.spawn()?;
    }
    node.ready().await?;
    ensure!(wait_for_groups(&http, 8).await? == (2..=9).collect::<Vec<_>>());
    check_wallets(&http).await?;

    let (mut whole, mut resumed) = (vec![], vec![]);
    export(&http, "".into(), usize::MAX, &mut whole).await?;
    let cursor = export(&http, "".into(), 2, &mut resumed).await?;
    let imported = import(&http, &whole).await?;
    spread(&node)?;
    ensure!(serving(&http).await?.is_none_or(|groups| groups.len() == 32), "the regrouping is not shown at once");
    wait_for_groups(&http, 32).await?;
    ensure!(import(&http, &whole).await? == imported);
    ensure!(import(&http, &whole[1..]).await.is_err(), "another import has reused the request id");
    export(&http, cursor, usize::MAX, &mut resumed).await?;
    ensure!(whole.len() == resumed.len() && BTreeSet::from_iter(whole) == BTreeSet::from_iter(resumed));
    check_wallets(&http).await?;
    let last = run_cli(&node, &["groups", "spread"])?;
    ensure!(last.code != Some(0) && last.err.contains("last layout of 32 groups"), "{last:?}");
    Ok(())
}

/// Deploys a trigger, and starts runs that wait for a signal.
async fn deploy(node: &Node) -> Result<()> {
    let (http, folder) = (node.caller(), node.setup.folder().join("project"));
    std::fs::create_dir(&folder)?;
    std::fs::write(folder.join("commons.toml"), PROJECT)?;
    std::fs::write(folder.join("main.js"), TRIGGER)?;
    http.call_compiled("/v1/workflow/Deploy", json!({"source": WORKFLOW})).await?.done()?;
    let pushed = run_cli(node, &["push", &folder.to_string_lossy()])?;
    ensure!(pushed.code == Some(0), "{pushed:?}");
    for id in (0..RUNS).map(|number| number.to_string()) {
        http.call("/v1/workflow/Start", &json!({"name": "gate", "id": id})).await?.done()?;
    }
    wait_for_count(&http, "steps", RUNS).await
}

async fn count(http: &Http, key: &str) -> Result<usize> {
    let reply = http.call("/v1/cache/Get", &json!({"key": key})).await?.done()?;
    Ok(reply["value"].as_str().context("no value")?.parse().unwrap_or(0))
}

async fn wait_for_count(http: &Http, key: &str, expected: usize) -> Result<()> {
    let reached = || async { Ok(Some(count(http, key).await?).filter(|count| *count >= expected)) };
    let found = wait::until(&format!("{expected} {key}"), TIMEOUT, reached).await?;
    ensure!(found == expected, "{found} {key} were counted instead of {expected}");
    Ok(())
}

/// Causes events for the trigger until `stop` is set, and returns their number.
async fn create_records(client: client::Client, stop: &AtomicBool) -> Result<usize> {
    let mut created = 0;
    while !stop.load(Ordering::Relaxed) {
        let request = json!({"table": "desk/docs", "record": {"n": 1}});
        client.with_request_id(format!("doc-{created}")).call_json("db", "Create", &request).await?;
        created += 1;
        wait::pass(Duration::from_millis(200)).await;
    }
    Ok(created)
}

/// Moves money between the wallets through the Rust client, until `stop` is set.
async fn transfer(client: client::Client, stop: &AtomicBool) -> Result<()> {
    for number in (0..).take_while(|_| !stop.load(Ordering::Relaxed)) {
        let (from_id, to_id) = (format!("w{}", number % WALLETS), format!("w{}", (number + 7) % WALLETS));
        client.call(services::wallet::TransferRequest { from_id, to_id, amount: 1, ..Default::default() }).await?;
    }
    Ok(())
}

async fn grow(cluster: &mut Cluster, live_nodes: &LiveNodes, to: usize) -> Result<()> {
    while cluster.members().len() < to {
        let number = cluster.join()?;
        cluster.nodes[number].ready().await?;
        live_nodes.add(cluster.http(number));
    }
    Ok(())
}

/// Restarts the node that ends after each step of the coming regrouping.
async fn kill_after_each_step(cluster: &mut Cluster) -> Result<()> {
    for next in STEPS.into_iter().skip(1).chain(["none"]) {
        let ends = cluster.nodes.iter_mut().map(|node| Box::pin(node.ended(TIMEOUT)));
        let (ended, number, others) = futures::future::select_all(ends).await;
        drop(others);
        ended.with_context(|| format!("no node has ended before the step {next}"))?;
        std::fs::write(cluster.kill_file(), next)?;
        cluster.nodes[number].spawn()?;
    }
    cluster.wait_until_idle(TIMEOUT).await.map(drop)
}

async fn grow_to_nine(cluster: &mut Cluster, live_nodes: &LiveNodes, load: &mut SteadyLoad) -> Result<()> {
    for (nodes, groups) in [(3, 1), (6, 8), (9, 32)] {
        if groups == 8 {
            std::fs::write(cluster.kill_file(), STEPS[0])?;
        }
        grow(cluster, live_nodes, nodes).await?;
        if groups == 8 {
            kill_after_each_step(cluster).await?;
            // This worker starts only now, because an HTTP call to a node that ends has no reply.
            load.add_http_worker(live_nodes, 0, true);
        }
        let serving = wait_for_groups(&cluster.http(0), groups).await?;
        cluster.wait_until_idle(TIMEOUT).await?;
        for number in cluster.members().into_iter().filter(|_| groups > 1) {
            let leads = || async { Ok(cluster.led_by(number).await?.into_iter().find(|it| serving.contains(it))) };
            wait::until("a serving group for each node to lead", TIMEOUT, leads).await?;
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_grows_from_one_group_to_thirty_two_and_no_call_fails() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 1, groups: AUTO }, None).await?;
    open_wallets(&cluster.http(0)).await?;
    deploy(&cluster.nodes[0]).await?;
    let (live_nodes, stop) = (LiveNodes::default(), Arc::new(AtomicBool::new(false)));
    live_nodes.add(cluster.http(0));
    let mut load = SteadyLoad::default();
    load.add_rust_worker(cluster.client(0).await?, 0, true);
    let transfers = transfer(cluster.client(0).await?, &stop);
    let records = create_records(cluster.client(0).await?, &stop);
    let (recorder, listeners) = (Recorder::default(), [cluster.listeners(0).await?, cluster.listeners(0).await?]);
    let (mut random, until) = (StdRng::seed_from_u64(tests::seed()), Until::Stopped(stop.clone()));
    let shared_keys = Keys::new("shared", recorder.clone()).start(&listeners, &mut random, &until);
    let growth = async {
        grow_to_nine(&mut cluster, &live_nodes, &mut load).await?;
        stop.store(true, Ordering::Relaxed);
        Ok(())
    };
    let ((), created, ()) = futures::try_join!(transfers, records, growth)?;
    let http = cluster.http(8);
    steady::check(&load.end().await?, &http).await?;
    check_wallets(&http).await?;

    let mut events = load::collect(shared_keys).await?;
    events.extend(load::read_all(&[cluster.listeners(8).await?], &recorder, &events).await?);
    let checked = history::check(&events)?;
    ensure!(checked.unproven.is_empty(), "{checked}");
    println!("{checked}; {created} events");

    for id in (0..RUNS).map(|number| number.to_string()) {
        http.call("/v1/workflow/Signal", &json!({"name": "gate", "id": id, "signal": "open"})).await?.done()?;
    }
    wait_for_count(&http, "steps", 2 * RUNS).await?;
    wait_for_count(&http, "events", created).await?;
    cluster.check_no_panic()
}
