//! An account is exported, imported into another cluster under another name, and erased, while a second account keeps
//! working.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;
use tests::cli::{CommandOutput, commons};
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::load::steady::{self, LiveNodes, SteadyLoad};
use tests::place::TempDir;
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(90);
const FILM: &str = "/v1/file/site/film";
const SECRET: &str = "correct horse battery";

async fn call(http: &Http, endpoint: &str, body: Value) -> Result<Value> {
    http.call(&format!("/v1/{endpoint}"), &body).await?.done().with_context(|| endpoint.to_string())
}

/// Runs `commons LINE DIR`. If the command fails, the error contains its output.
fn cli(node: &Node, line: &str, dir: &Path) -> Result<CommandOutput> {
    let whole = format!("--node {} --token {} {line}", node.listen(), node.token().unwrap_or_default());
    let output = commons(whole.split(' ').chain(dir.to_str()))?;
    ensure!(output.code == Some(0), "{line}: {:?}: {}", output.code, output.err);
    Ok(output)
}

fn assert_refused(output: Result<CommandOutput>, why: &str) {
    let error = output.expect_err(why).to_string();
    assert!(error.contains(why), "{error}");
}

async fn stored(node: &Node, account: &str) -> Result<u64> {
    let reply = call(&node.caller(), "_/Stored", json!({"account": account})).await?;
    Ok(reply["bytes"].as_str().context("the reply has no byte count")?.parse()?)
}

async fn start_background_load(cluster: &Cluster) -> Result<SteadyLoad> {
    let live_nodes = LiveNodes::default();
    live_nodes.add(cluster.http(0));
    Ok(SteadyLoad::start(vec![cluster.client(0).await?], &live_nodes, true))
}

/// Returns file content that is too large for one page of an export.
fn film() -> Vec<u8> {
    (0..2_500_000_u32).map(|n| (n % 251) as u8).collect()
}

async fn fill(http: &Http) -> Result<()> {
    for n in 0..6 {
        let (id, key) = (format!("w{n}"), format!("key-{n}"));
        call(http, "wallet/Create", json!({"id": id})).await?;
        call(http, "wallet/Credit", json!({"id": id, "amount": 100, "reference": "tip", "visible": true})).await?;
        call(http, "cache/Set", json!({"key": key, "value": id, "ttl": n * 3600})).await?;
        call(http, "secret/Set", json!({"key": key, "value": SECRET})).await?;
        call(http, "chat/Create", json!({"name": id})).await?;
        call(http, "event/Publish", json!({"topic": "orders", "message": {"n": n}})).await?;
        call(http, "url/Create", json!({"id": key, "destinationURL": "https://example.com/"})).await?;
    }
    http.send("PUT", FILM, &[], &film()).await?.done()?;
    let beat = json!({"id": "beat", "name": "n", "description": "d", "interval": "@every 10s", "callback": "http://127.0.0.1:9/"});
    call(http, "cron/Schedule", beat).await?;
    let transfer = json!({"from_id": "w0", "to_id": "w1", "amount": 7, "reference": "rent", "visible": true});
    http.call_with_id("/v1/wallet/Transfer", &transfer, "rent").await?.done().map(drop)
}

/// Returns an account's data as its owner sees it.
async fn visible_data(http: &Http) -> Result<Vec<Value>> {
    let mut seen = vec![];
    for list in ["wallet/List", "cache/ListKeys", "chat/List", "url/List"] {
        seen.push(call(http, list, json!({})).await?);
    }
    seen.push(call(http, "event/Read", json!({"topic": "orders"})).await?);
    for n in 0..6 {
        let key = json!({"key": format!("key-{n}")});
        seen.push(call(http, "wallet/Transactions", json!({"id": format!("w{n}")})).await?);
        seen.push(call(http, "secret/Get", key.clone()).await?);
        let cached = call(http, "cache/Get", key).await?;
        seen.push(json!([cached["value"], cached["version"], cached["ttl"] == "0"]));
    }
    ensure!(http.get(FILM).await?.body == film(), "the large file's content has changed");
    Ok(seen)
}

async fn cluster(nodes: usize, groups: u16) -> Result<Cluster> {
    // Each group has only one replica, so the steps of an export or import must be forwarded to other nodes.
    let flags = ["--public-url", "https://short.example", "--replication", "1"];
    let size = Size { nodes, groups };
    Cluster::start_with(size, None, |_, setup| Ok(flags.into_iter().fold(setup, |setup, flag| setup.arg(flag)))).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_account_is_moved_completely_and_erased_from_the_old_cluster() -> Result<()> {
    let (old, new, temp_dir) = (cluster(2, 4).await?, cluster(2, 3).await?, TempDir::new()?);
    for cluster in [&old, &new] {
        wait::until("a group on the second node", TIMEOUT, || async {
            Ok(cluster.led_by(1).await?.into_iter().find(|group| *group > 0))
        })
        .await?;
    }
    let (from, to, dir) = (&old.nodes[0], &new.nodes[0], &temp_dir.path().join("export"));
    let (acme, moved) = (from.caller().new_account("acme").await?, to.caller().new_account("moved").await?);
    call(&from.caller(), "url/Create", json!({"id": "neighbour", "destinationURL": "https://example.org/"})).await?;
    let code = call(&acme, "otp/Generate", json!({"id": "ada", "expiry": 600})).await?["code"].clone();
    fill(&acme).await?;
    let before = visible_data(&acme).await?;
    let loads = [(start_background_load(&old).await?, from), (start_background_load(&new).await?, to)];

    cli(from, "export --account acme", dir)?;
    let mut files = tests::place::contents(dir)?;
    for (path, content) in files.iter_mut().filter(|(path, _)| path.ends_with("rows.jsonl.gz")) {
        *content = read_rows(path)?.into_bytes();
    }
    let has = |text: &str| files.values().any(|file| String::from_utf8_lossy(file).contains(text));
    assert!(has(r#""reference":"rent""#) && !has(SECRET) && !has("neighbour"));
    assert!(std::fs::read(dir.join("file/blobs/1"))? == film());
    cli(to, "import --account moved", dir)?;
    call(&to.caller(), "_/ResumeTimers", json!({"account": "moved"})).await?;
    assert_eq!(visible_data(&moved).await?, before);
    assert_eq!(call(&moved, "otp/Validate", json!({"id": "ada", "code": code})).await?["success"], true);
    let next = async || anyhow::Ok(call(&moved, "cron/Jobs", json!({})).await?["jobs"][0]["next"].clone());
    let first = next().await?;

    assert!((2_500_000..2_600_000).contains(&stored(from, "acme").await?));
    let erase = async || call(&from.caller(), "_/Erase", json!({"account": "acme"})).await;
    assert_ne!(erase().await?["rows"], "0");
    assert_eq!(stored(from, "acme").await?, 0);
    assert_eq!(acme.get("/v1/_/outcome/rent").await?.done()?["state"], "not_seen");
    assert_eq!(acme.call("/v1/url/Resolve", &json!({"id": "key-0"})).await?.code, 404);
    call(&acme, "url/Resolve", json!({"id": "neighbour"})).await?;
    erase().await?;
    for (load, node) in loads {
        steady::check(&load.end().await?, &node.caller()).await?;
    }

    // Move the account back, with the same keys that it had when it was imported.
    let back = &temp_dir.path().join("back");
    cli(to, "export --account moved", back)?;
    cli(from, "import --account acme", back)?;
    assert_eq!(visible_data(&acme).await?, before);
    wait::until("the imported job to run", TIMEOUT, || async { Ok((next().await? != first).then_some(())) }).await?;
    old.check_no_panic().and(new.check_no_panic())
}

#[tokio::test]
async fn an_export_can_be_imported_only_into_a_cluster_that_has_its_format_active() -> Result<()> {
    let (node, temp_dir) = (Setup::new(Verb::Start)?.start().await?, TempDir::new()?);
    let (dir, active) = (&temp_dir.path().join("export"), wire::Formats::KNOWN.newest.0);
    call(&node.caller(), "cache/Set", json!({"key": "a", "value": "1"})).await?;
    cli(&node, "export --account local", dir)?;
    node.caller().new_account("copy").await?;
    let path = dir.join("manifest.json");
    let mut manifest: Value = serde_json::from_slice(&std::fs::read(&path)?)?;
    assert_eq!(manifest["format"], active);
    manifest["format"] = (active + 1).into();
    std::fs::write(path, manifest.to_string())?;
    assert_refused(cli(&node, "import --account copy", dir), &format!("the cluster uses format {active}"));
    assert_eq!(stored(&node, "copy").await?, 0);
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exports_and_imports_that_would_lose_or_mix_data_are_rejected_before_any_write() -> Result<()> {
    let (cluster, temp_dir) = (cluster(1, 2).await?, TempDir::new()?);
    let (node, dir) = (&cluster.nodes[0], &temp_dir.path().join("export"));
    let acme = node.caller().new_account("acme").await?;
    acme.send("PUT", FILM, &[], b"short").await?.done()?;
    call(&acme, "url/Create", json!({"id": "mine", "destinationURL": "https://example.com/"})).await?;
    assert_refused(cli(node, "export --account amce", dir), "has no data");
    cli(node, "export --account acme", dir)?;
    assert_refused(cli(node, "export --account acme", dir), "exists");
    assert_refused(cli(node, "import", dir), "already");
    assert_refused(cli(node, "import --account copy", dir), "no account");
    node.caller().new_account("copy").await?;
    assert_refused(cli(node, "import --account copy", dir), "url \"mine\" belongs to another account");
    assert_eq!(stored(node, "copy").await?, 0);

    call(&acme, "cache/Set", json!({"key": "later", "value": "1"})).await?;
    let keys = async || anyhow::Ok(call(&acme, "cache/ListKeys", json!({})).await?["keys"].clone());
    for file in ["file/blobs/1", "url/rows.jsonl.gz"].map(|file| dir.join(file)) {
        let whole = std::fs::read(&file)?;
        std::fs::write(&file, [b" ", &whole[..]].concat())?;
        assert_refused(cli(node, "import --account acme --replace", dir), "checksum");
        std::fs::write(&file, whole)?;
    }
    assert_eq!(keys().await?, json!(["later"]));
    cli(node, "import --account acme --replace", dir)?;
    assert_eq!(keys().await?, json!([]));
    assert!(cli(node, "import --account copy --skip-taken", dir)?.err.contains("skipped"));
    call(&node.caller(), "_/Erase", json!({"account": "copy"})).await?;
    assert_eq!(call(&acme, "url/List", json!({})).await?["urlPairs"][0]["id"], "mine");

    let audit = call(&node.caller(), "account/Audit", json!({"limit": 500})).await?.to_string();
    assert!(audit.contains("Export") && audit.contains("Import"), "{audit}");

    let key = call(&node.caller(), "_/Export", json!({"account": "copy", "service": "file"})).await?["key"].clone();
    for (http, endpoint, body, code) in [
        (&node.caller(), "Erase", json!({}), 400),
        (&node.caller(), "Erase", json!({"account": "_"}), 400),
        (&node.caller(), "Import", json!({"account": "acme", "service": "account"}), 400),
        (&node.caller(), "Import", json!({"account": "acme", "service": "file", "key": key}), 409),
        (&node.caller(), "Export", json!({"account": "acme", "service": "file", "cursor": "1016300"}), 400),
        (&acme, "Export", json!({"account": "local", "service": "file"}), 403),
        (&acme, "ExportReplies", json!({"account": "local", "service": "file"}), 403),
        (&node.caller(), "ExportReplies", json!({"account": "acme", "service": "account"}), 400),
        (&acme, "Erase", json!({"account": "local"}), 403),
    ] {
        assert_eq!(http.call(&format!("/v1/_/{endpoint}"), &body).await?.code, code, "{endpoint} {body}");
    }
    cluster.check_no_panic()
}

/// An export of a busy account may fail, depending on whether its data stops changing for long enough. An export that
/// succeeds must always be consistent.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_started_during_transfers_has_the_correct_total_balance() -> Result<()> {
    let (cluster, temp_dir) = (cluster(1, 8).await?, TempDir::new()?);
    let (node, dir) = (&cluster.nodes[0], &temp_dir.path().join("export"));
    let http = node.caller();
    for id in (0..8).map(|n| n.to_string()) {
        call(&http, "wallet/Create", json!({"id": id})).await?;
        call(&http, "wallet/Credit", json!({"id": id, "amount": 1000, "reference": "start"})).await?;
    }
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let paying = tokio::spawn(async move {
        for n in (0..).take_while(|_| !*stopped.borrow()) {
            let (from, to) = ((n % 8).to_string(), ((n + 3) % 8).to_string());
            call(&http, "wallet/Transfer", json!({"from_id": from, "to_id": to, "amount": 7})).await?;
        }
        anyhow::Ok(())
    });
    let immediate_export = cli(node, "export --account local --wait 0", dir);
    stop.send_replace(true);
    if immediate_export.is_err() {
        assert_refused(immediate_export, "wallet keep changing");
        cli(node, "export --account local", dir)?;
    }
    paying.await??;
    cli(node, "import --account local --replace", dir)?;
    let wallets = call(&node.caller(), "wallet/List", json!({})).await?;
    let balances = wallets["accounts"].as_array().context("no list of wallets")?.iter();
    assert_eq!(balances.filter_map(|wallet| wallet["balance"].as_str()?.parse::<i64>().ok()).sum::<i64>(), 8000);
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_with_suspend_contains_every_acknowledged_write() -> Result<()> {
    let (cluster, temp_dir) = (cluster(1, 2).await?, TempDir::new()?);
    let (node, dir) = (&cluster.nodes[0], &temp_dir.path().join("export"));
    let (acme, copy) = (node.caller().new_account("acme").await?, node.caller().new_account("copy").await?);
    let one = json!({"key": "n", "value": 1});
    let mut last = call(&acme, "cache/Increment", one.clone()).await?;
    let writing = tokio::spawn(async move {
        while let Ok(counted) = call(&acme, "cache/Increment", one.clone()).await {
            last = counted;
        }
        last
    });
    assert!(cli(node, "export --account acme --suspend", dir)?.err.contains("account resume acme"));
    let last = tokio::time::timeout(TIMEOUT, writing).await??;
    cli(node, "import --account copy", dir)?;
    assert_eq!(call(&copy, "cache/Get", json!({"key": "n"})).await?["value"], last["value"]);
    cluster.check_no_panic()
}

/// A function that pays and then fails, so that only the record of its call keeps a retry from paying again.
const PAY: &str = "exports.pay = async () => {
    await commons.call('wallet', 'Debit', { amount: 7, reference: 'by code' });
    throw new Error('interrupted') }";

/// Makes one write of each kind, always under the same request ids, and returns the replies.
async fn write_under_ids(http: &Http) -> Result<Vec<Value>> {
    let mut replies = vec![];
    for (endpoint, body) in [
        ("wallet/Credit", json!({"amount": 100, "reference": "tip"})),
        ("wallet/Debit", json!({"amount": 30, "reference": "rent"})),
        ("notes/Create", json!({"text": "generated id"})),
        ("db/Create", json!({"table": "orders", "record": {"n": 1}})),
        ("otp/Generate", json!({"id": "ada", "size": 10, "expiry": 600})),
        ("user/Create", json!({"username": "ada", "email": "ada@example.com", "password": SECRET})),
        ("url/Shorten", json!({"destinationURL": "https://example.com/"})),
        ("cache/Set", json!({"key": "deleted", "value": "1"})),
    ] {
        replies.push(http.call_with_id(&format!("/v1/{endpoint}"), &body, endpoint).await?.done().context(endpoint)?);
    }
    assert_eq!(http.call_with_id("/v1/function/Call", &json!({"name": "pay"}), "pay").await?.code, 500);
    replies.push(call(http, "wallet/Balance", json!({})).await?);
    replies.push(http.get("/v1/_/outcome/notes%2FCreate").await?.done()?);
    Ok(replies)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retry_gets_its_first_reply_after_the_account_has_moved_twice() -> Result<()> {
    let (old, new, temp_dir) = (cluster(1, 4).await?, cluster(2, 3).await?, TempDir::new()?);
    let (old_node, new_node) = (&old.nodes[0], &new.nodes[0]);
    let acme = old_node.caller().new_account("acme").await?;
    acme.deploy("pay", PAY, json!({})).await?;
    let first = write_under_ids(&acme).await?;
    assert_eq!((&first[8]["balance"], &first[9]["calls"][0]["entity"]), (&json!("63"), &first[2]["note"]["id"]));
    call(&acme, "cache/Delete", json!({"key": "deleted"})).await?;
    acme.get("/v1/_/outcome/late?fence=1&service=lists").await?.done()?;
    for (from, source, to, name) in [(old_node, "acme", new_node, "moved"), (new_node, "moved", old_node, "back")] {
        let (dir, moved) = (&temp_dir.path().join(name), to.caller().new_account(name).await?);
        cli(from, &format!("export --account {source}"), dir)?;
        call(&from.caller(), "_/Erase", json!({"account": source})).await?;
        cli(to, &format!("import --account {name}"), dir)?;
        assert_eq!(write_under_ids(&moved).await?, first, "{name}");
        assert_eq!(call(&moved, "cache/ListKeys", json!({})).await?["keys"], json!([]));
        let late = moved.call_with_id("/v1/lists/Create", &json!({"name": "n"}), "late").await?.json()?;
        assert_eq!(late["reason"], "request_id_given_up", "{late}");
        assert_eq!(moved.call_with_id("/v1/otp/Generate", &json!({"id": "ada"}), "otp/Generate").await?.code, 422);
    }
    old.check_no_panic().and(new.check_no_panic())
}

/// The reasons for which an example may fail: it needs a provider, or names a version that the `Sandbox` assigned.
const EXCUSED: [&str; 5] = ["not_configured", "outbound_off", "no_data_set", "other_version", "stale_version"];
/// The examples that need a token from a mail, a sign-in provider, the result of background work or of a deletion, or
/// the scope `admin`.
const NEEDS_MORE: &str = "app/Update app/Rollback user/VerifyEmail user/ResetPassword user/SetOidcProvider \
    user/StartOidc user/FinishOidc user/SignInWithLink user/LinkProvider user/ExportPasswords db/Undelete";
/// The services whose examples must leave rows.
const STORE_ROWS: &str = "actor analytics app cache chat comments contact cron db email event file function id image \
    lists location memegen notes otp package price qr rss search secret sms space spam stream url user wallet wordle";

/// Records the values that a node generated in place of those in an example's response.
fn learn_ids(example: &Value, real: &Value, ids: &mut BTreeMap<String, String>) {
    match example {
        Value::Object(fields) => fields.iter().for_each(|(name, field)| learn_ids(field, &real[name], ids)),
        Value::Array(items) => items.iter().enumerate().for_each(|(at, item)| learn_ids(item, &real[at], ids)),
        Value::String(text) if text.len() >= 8 && real.is_string() => {
            ids.entry(example.to_string()).or_insert_with(|| real.to_string());
        }
        _ => {}
    }
}

/// Runs the examples that delete nothing, and returns the unexpected failures of those that write.
async fn run_examples(http: &Http) -> Result<Vec<String>> {
    let mut failures = vec![];
    for service in services::all() {
        let mut ids = BTreeMap::<String, String>::new();
        for example in service.examples() {
            let (endpoint, _) = service.run(example.endpoint).context("an example has no endpoint")?;
            if endpoint.destructive || matches!(endpoint.kind, wire::Kind::Stream | wire::Kind::Local) {
                continue;
            }
            let name = format!("{}/{}", service.name(), endpoint.name);
            let request = tests::examples::sent(endpoint, &example.request)?;
            let body = ids.iter().fold(request.to_string(), |body, (shown, real)| body.replace(shown, real));
            let reply = http.call_compiled(&format!("/v1/{name}"), serde_json::from_str(&body)?).await?;
            let json = reply.json()?;
            let is_excused = EXCUSED.iter().any(|reason| json["reason"] == *reason)
                || NEEDS_MORE.split(' ').any(|excused| excused == name);
            if reply.code == 200 {
                learn_ids(&example.response, &json, &mut ids);
            } else if !endpoint.reads && !is_excused {
                failures.push(format!("{name}: {}", json["detail"]));
            }
        }
    }
    Ok(failures)
}

fn read_rows(path: &Path) -> Result<String> {
    Ok(std::io::read_to_string(flate2::read::GzDecoder::new(std::fs::File::open(path)?))?)
}

/// Returns a service's exported rows and timers, except for the rows that expire before `until_ns`.
fn exported_rows(dir: &Path, service: &str, until_ns: u64) -> Result<BTreeSet<String>> {
    let mut rows = BTreeSet::new();
    for line in read_rows(&dir.join(service).join("rows.jsonl.gz")).unwrap_or_default().lines() {
        let row: Value = serde_json::from_str(line)?;
        if row["table"] == "~timers" || row["due_ns"].as_u64().is_none_or(|due_ns| due_ns > until_ns) {
            rows.insert(line.to_string());
        }
    }
    Ok(rows)
}

/// This test iterates over the catalogue, so a new service is covered automatically.
#[tokio::test]
async fn the_example_data_of_every_service_survives_export_and_import() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=2").arg("--outbound=off").arg("--mail=outbox").start().await?;
    let mut failures = run_examples(&node.caller().new_owner("acme").await?).await?;
    let [first, second] = ["first", "second"].map(|name| node.setup.folder().join(name));
    // The suspension keeps timers from changing rows between the two exports.
    cli(&node, "export --account acme --suspend", &first)?;
    cli(&node, "import --account acme --replace", &first)?;
    cli(&node, "export --account acme", &second)?;
    let until_ns = (std::time::UNIX_EPOCH.elapsed()? + Duration::from_secs(1)).as_nanos() as u64;
    for service in services::all() {
        let name = service.name();
        let (before, after) = (exported_rows(&first, name, until_ns)?, exported_rows(&second, name, until_ns)?);
        failures.extend(before.difference(&after).map(|row| format!("{name} lost {row:.300}")));
        failures.extend(after.difference(&before).map(|row| format!("{name} gained {row:.300}")));
        let has_rows = exported_rows(&first, name, 0)?.iter().any(|row| !row.starts_with(r#"{"table":"~"#));
        if !has_rows && STORE_ROWS.split(' ').any(|expected| expected == name) {
            failures.push(format!("{name} exported no rows"));
        }
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    node.check_no_panic()
}
