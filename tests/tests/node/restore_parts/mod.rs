//! `commons restore --account` and `commons backup drill`, against a running node.

mod formats;
mod imports;
mod indexes;
mod installations;
mod migrations;
mod record_files;
mod room;
mod teams;
mod whole;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use services::space;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tests::backups::run_cli;
use tests::cli::{self, CommandOutput};
use tests::http::Http;
use tests::place::TempDir;
use tests::{Node, Setup, Verb, binary, signal, wait};
use tokio::net::TcpListener;
use tokio::time::Instant;
use wire::Bytes;

const TIMEOUT: Duration = Duration::from_secs(60);

/// A node with the account `shop`, and the directories for its backups and for scratch nodes.
struct Site {
    node: Node,
    shop: Http,
    store: TempDir,
    scratch: TempDir,
}

impl Site {
    async fn start() -> Result<Site> {
        let node = Setup::new(Verb::Start)?.arg("--groups").arg("2").arg("--outbound").arg("private").start().await?;
        let shop = node.caller().new_account("shop").await?;
        Ok(Site { node, shop, store: TempDir::new()?, scratch: TempDir::new()? })
    }

    fn run(&self, args: &[&str]) -> Result<String> {
        succeeded(run_cli(&self.node, args)?)
    }

    fn back_up(&self) -> Result<()> {
        self.run(&["backup", "create", "--to", &self.store.path().to_string_lossy()]).map(drop)
    }

    /// Returns `command` with the flags that name the node, the backups and the scratch directory.
    fn args(&self, command: &str) -> Vec<String> {
        let paths = [self.store.path().into(), self.node.path("secret"), self.scratch.path().into()];
        let values = paths.map(|path| path.display().to_string());
        let values = values.into_iter().chain([self.node.listen().to_string(), self.node.token().unwrap_or_default()]);
        let flags = ["--from", "--secret-file", "--scratch", "--node", "--token"].into_iter().zip(values);
        command.split(' ').map(String::from).chain(flags.flat_map(|(flag, value)| [flag.into(), value])).collect()
    }

    /// Runs a command that reads the backups, and checks that it cleans up.
    fn command(&self, command: &str) -> Result<CommandOutput> {
        let output = cli::commons(self.args(command).iter().map(String::as_str))?;
        ensure!(self.scratch_directories()? == 0, "a scratch directory was left behind: {output:?}");
        Ok(output)
    }

    fn restore(&self, flags: &str) -> Result<String> {
        succeeded(self.command(&format!("restore {flags}"))?)
    }

    fn refuses(&self, flags: &str, why: &str) -> Result<()> {
        let output = self.command(&format!("restore {flags}"))?;
        ensure!(output.code == Some(1) && output.err.contains(why), "{flags}: {output:?}");
        Ok(())
    }

    /// Starts a restore of `shop`, and returns once the account is suspended. At that point the restore is waiting for
    /// running calls to finish.
    async fn begin_restore(&self) -> Result<Child> {
        self.begin(self.args("restore --account shop --replace")).await
    }

    /// Starts a command, and returns once it has suspended `shop`.
    async fn begin(&self, args: Vec<String>) -> Result<Child> {
        let mut command = Command::new(binary::commons()?);
        command.args(args).env("COMMONS_CONFIG", "/dev/null");
        command.env("COMMONS_TEST_LOOPBACK_ONLY", "1").stdout(Stdio::piped()).stderr(Stdio::piped());
        let (child, operator) = (command.spawn()?, self.node.caller());
        wait::until("the account to be suspended", TIMEOUT, || async {
            Ok((operator.call_account("Read", json!({"account": "shop"})).await?["suspended"] == true).then_some(()))
        })
        .await?;
        Ok(child)
    }

    fn scratch_directories(&self) -> Result<usize> {
        Ok(std::fs::read_dir(self.scratch.path())?.count())
    }
}

fn succeeded(output: CommandOutput) -> Result<String> {
    ensure!(output.code == Some(0), "{output:?}");
    Ok(output.out + &output.err)
}

async fn call(http: &Http, endpoint: &str, body: Value) -> Result<Value> {
    http.call(&format!("/v1/{endpoint}"), &body).await?.done()
}

async fn credit(http: &Http, amount: i64) -> Result<()> {
    call(http, "wallet/Credit", json!({"amount": amount, "reference": "gift"})).await.map(drop)
}

async fn balance(http: &Http) -> Result<Value> {
    Ok(call(http, "wallet/Balance", json!({})).await?["balance"].take())
}

fn number(value: &Value) -> Result<i64> {
    Ok(value.as_str().context("expected a 64-bit number as a string")?.parse()?)
}

#[tokio::test]
async fn a_restored_account_has_its_data_and_its_timers_wait_until_it_is_resumed() -> Result<()> {
    let (site, receiver) = (Site::start().await?, TcpListener::bind("127.0.0.1:0").await?);
    let (shop, operator) = (&site.shop, site.node.caller());
    credit(shop, 70).await?;
    call(shop, "secret/Set", json!({"key": "api", "value": "hunter2"})).await?;
    let callback = format!("http://{}/", receiver.local_addr()?);
    call(shop, "cron/Schedule", json!({"id": "j", "name": "j", "interval": "@every 10s", "callback": callback}))
        .await?;
    let overdue = Instant::now() + Duration::from_secs(10);
    site.run(&["account", "quota", "shop", "--in-flight", "99"])?;
    site.back_up()?;
    site.run(&["account", "delete", "shop", "--yes"])?;
    site.refuses("--account shop --table orders", "has no account")?;
    site.refuses("--account shop", "was deleted")?;
    operator.new_account("empty").await?;
    site.refuses("--account shop --as empty", "account empty exists")?;
    // Replace the listener, so that the original account's last callbacks fail and are not mistaken for callbacks of
    // the restored account.
    let address = receiver.local_addr()?;
    drop(receiver);
    let receiver = TcpListener::bind(address).await?;

    let report = site.restore("--account shop --as again")?;
    ensure!(report.contains("commons resume --account again"), "{report}");
    let again = operator.new_token("again", &["*"]).await?;
    ensure!(balance(&again).await? == "70");
    ensure!(call(&again, "secret/Get", json!({"key": "api"})).await?["value"] == "hunter2");
    ensure!(site.run(&["account", "show", "again"])?.contains("99 in flight"));
    ensure!(site.run(&["doctor"])?.contains("commons resume --account again"));
    let early = tokio::time::timeout_at(overdue.max(Instant::now()) + Duration::from_secs(2), receiver.accept()).await;
    ensure!(early.is_err(), "the scratch node or the paused account has made a call");

    site.run(&["resume", "--account", "again"])?;
    tokio::time::timeout(TIMEOUT, receiver.accept()).await.context("the scheduled job did not run")??;
    ensure!(site.run(&["resume", "--account", "again"])?.contains("no paused timers"));
    ensure!(!site.run(&["doctor"])?.contains("again"));
    site.node.check_no_panic()
}

#[tokio::test]
async fn an_interrupted_restore_says_so_and_can_be_repeated_and_other_accounts_stay_as_they_are() -> Result<()> {
    let site = Site::start().await?;
    let (shop, other) = (&site.shop, &site.node.caller().new_account("other").await?);
    for http in [shop, other] {
        credit(http, 70).await?;
    }
    site.back_up()?;
    for http in [shop, other] {
        credit(http, 5).await?;
        call(http, "cache/Set", json!({"key": "later", "value": "x"})).await?;
    }
    site.refuses("--account shop", "--replace")?;
    site.refuses("--account shop --as other", "--replace")?;

    let child = site.begin_restore().await?;
    signal(child.id(), "INT")?;
    let output = CommandOutput::from(child.wait_with_output()?);
    ensure!(output.code == Some(1) && output.err.contains("account shop may be incomplete"), "{output:?}");
    ensure!(site.scratch_directories()? == 0);
    ensure!(site.run(&["doctor"])?.contains("the restore of account shop has not finished"));
    ensure!(run_cli(&site.node, &["resume", "--account", "shop"])?.err.contains("has not finished"));

    // The first attempt ended before it erased anything.
    site.refuses("--account shop", "--replace")?;

    site.run(&["account", "resume", "shop"])?;
    let mut child = site.begin_restore().await?;
    child.kill()?;
    child.wait()?;
    let is_clean = || async { Ok((site.scratch_directories()? == 0).then_some(())) };
    wait::until("the removal of the killed command's directory", TIMEOUT, is_clean).await?;
    let restores = call(&site.node.caller(), "_/Restores", json!({})).await?;
    let point = restores["unfinished"][0]["point"].as_str().context("no unfinished restore was recorded")?;
    let (report, at) = (site.run(&["doctor"])?, format!("--at {point}"));
    ensure!(report.contains("the restore of account shop has not finished") && report.contains(point), "{report}");
    ensure!(output.err.contains(&format!("{at} --replace")), "{output:?}");
    site.refuses("--account shop", "--replace")?;
    // After this backup, the newest restore point is from a time when the account's restore was unfinished.
    site.back_up()?;
    site.refuses("--account shop --replace --at now", &at)?;
    site.restore("--account shop --replace")?;
    ensure!(balance(shop).await? == "70");
    let later =
        async |http| call(http, "cache/Get", json!({"key": "later"})).await.is_ok_and(|got| got["value"] == "x");
    ensure!(!later(shop).await && later(other).await && balance(other).await? == "75");
    ensure!(!site.run(&["doctor"])?.contains("shop"));
    site.refuses("--account shop", "--replace")?;
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_table_spread_over_groups_is_restored_with_indexes_and_limits_and_reuses_no_version() -> Result<()> {
    let site = Site::start().await?;
    let shop = &site.shop;
    let db = async |endpoint: &str, table: &str, mut body: Value| {
        body["table"] = table.into();
        call(shop, &format!("db/{endpoint}"), body).await
    };
    db("ConfigureTable", "orders", json!({"split_rows": 3, "max_rows": 500})).await?;
    db("CreateIndex", "orders", json!({"field": "total"})).await?;
    for n in 0..12 {
        db("Create", "orders", json!({"record": {"id": format!("o{n}"), "total": n % 4}})).await?;
    }
    let other = &site.node.caller().new_account("other").await?;
    call(other, "db/Create", json!({"table": "orders", "record": {"id": "theirs"}})).await?;
    let state = async |table| {
        let mut described = db("DescribeTable", table, json!({})).await?;
        described["version"].take();
        let all = db("Read", table, json!({})).await?;
        anyhow::Ok([described, all, db("Read", table, json!({"query": "total == 2"})).await?])
    };
    let before = state("orders").await?;
    ensure!(before[0]["parts"].as_i64() > Some(1), "{before:?}");
    site.back_up()?;
    db("Truncate", "orders", json!({})).await?;
    let lost = number(&db("Create", "orders", json!({"record": {"id": "lost"}})).await?["version"])?;
    // The second name is that of the temporary table that an interrupted restore of `orders` leaves behind.
    for table in ["notes", "restoring_1c168adb00d208e4_0"] {
        db("Create", table, json!({"record": {"id": "n"}})).await?;
    }

    site.refuses("--account shop --table Orders", "--replace")?;
    site.refuses("--account shop --table notes --replace", "had no table notes")?;
    site.restore("--account shop --table orders --replace")?;
    ensure!(state("orders").await? == before, "{:?}", state("orders").await?);
    ensure!(call(shop, "db/ListTables", json!({})).await?["tables"] == json!(["notes", "orders"]));
    ensure!(call(other, "db/Count", json!({"table": "orders"})).await?["count"] == 1);
    let update = db("Update", "orders", json!({"record": {"id": "o10", "total": 9}})).await?;
    ensure!(number(&update["version"])? > lost, "{update}");
    ensure!(db("Count", "orders", json!({"query": "total == 9"})).await?["count"] == 1);
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_database_is_restored_with_its_schema_and_an_interrupted_restore_can_be_repeated() -> Result<()> {
    let site = Site::start().await?;
    let db = async |endpoint: &str, body: Value| call(&site.shop, &format!("db/{endpoint}"), body).await;
    let create = async |table: &str, record: Value| db("Create", json!({"table": table, "record": record})).await;
    let count = async |table: &str| anyhow::Ok(db("Count", json!({"table": table})).await?["count"].take());
    let tables = json!({"stock": {}, "orders": {"references": {"item": "stock restrict"}}});
    for database in ["main", "main2"] {
        db("SetSchema", json!({"database": database, "tables": tables})).await?;
    }
    create("main/stock", json!({"id": "jam"})).await?;
    create("main/orders", json!({"id": "1", "item": "jam"})).await?;
    site.back_up()?;
    let lost = number(&create("main/orders", json!({"id": "2", "item": "jam"})).await?["version"])?;
    create("main2/stock", json!({"id": "later"})).await?;

    site.refuses("--account shop --database Main", "--replace")?;
    // Put the database `copy` into the state in which an interrupted restore would leave it.
    let begin = json!({"account": "shop", "endpoint": "db.BeginDatabaseRestore", "request": {"database": "copy"}});
    call(&site.node.caller(), "_/RestoreStep", begin).await?;
    ensure!(count("copy/orders").await.is_err_and(|why| why.to_string().contains("restoring")));
    site.restore("--account shop --database main --as copy")?;
    ensure!(count("copy/orders").await? == 1 && count("main/orders").await? == 2);

    site.restore("--account shop --database main --replace")?;
    ensure!(count("main/orders").await? == 1 && count("main2/stock").await? == 1);
    ensure!(db("ListDatabases", json!({})).await?["databases"] == json!(["copy", "main", "main2"]));
    let referred = db("Delete", json!({"table": "copy/stock", "id": "jam"})).await;
    ensure!(referred.is_err_and(|why| why.to_string().contains("still_referenced")));
    ensure!(number(&create("main/orders", json!({"id": "3", "item": "jam"})).await?["version"])? > lost);
    site.node.check_no_panic()
}

#[tokio::test]
async fn files_are_restored_with_their_metadata_and_existing_ones_only_with_replace() -> Result<()> {
    let site = Site::start().await?;
    let client = site.node.client().await?;
    let put = async |name: &str, content: &[u8], ttl| {
        let (name, object, metadata) = (name.into(), Bytes(content.into()), [("by".into(), "ann".into())].into());
        let request = space::UpdateRequest { name, object, metadata, ttl, ..Default::default() };
        client.call(space::UpdateRequest { visibility: "public".into(), ..request }).await
    };
    let read = async |name: &str| client.call(space::ReadRequest { name: name.into() }).await.map(|read| read.object);
    let large: Vec<u8> = (0..600_000_u32).map(|n| (n % 251) as u8).collect();
    for (name, content) in [("docs/large", &large[..]), ("docs/empty", b""), ("docs/kept", b"old"), ("other", b"x")] {
        put(name, content, 0).await?;
    }
    put("docs/brief", b"x", 5).await?;
    site.back_up()?;
    // On a very slow machine the file expires before the backup.
    let was_backed_up = read("docs/brief").await.is_ok();
    let names = ["docs/large", "docs/empty", "other"].map(String::from).into();
    client.call(space::DeleteManyRequest { names }).await?;
    put("docs/kept", b"new", 0).await?;
    wait::until("the file's expiry", TIMEOUT, || async { Ok(read("docs/brief").await.err()) }).await?;

    let report = site.command("restore --account local --files docs/ -o json")?.json()?;
    ensure!(report["copied"] == 2 && report["skipped"] == 1, "{report}");
    ensure!(!was_backed_up || report["expired"] == json!({"space": 1}), "{report}");
    let file = read("docs/large").await?;
    ensure!(file.data.0 == large && file.visibility == "public" && file.metadata["by"] == "ann");
    ensure!(read("docs/empty").await?.size == 0 && read("docs/kept").await?.data.0 == b"new");
    ensure!(read("other").await.is_err() && read("docs/brief").await.is_err());

    put("old/kept", b"in the way", 0).await?;
    site.restore("--account local --files docs/ --as old --replace")?;
    ensure!(read("old/kept").await?.data.0 == b"old" && read("docs/kept").await?.data.0 == b"new");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_drill_is_recorded_for_the_doctor_and_also_runs_without_a_cluster() -> Result<()> {
    let mut site = Site::start().await?;
    credit(&site.shop, 70).await?;
    site.back_up()?;
    ensure!(site.run(&["doctor"])?.contains("no restore drill has passed"));
    let report = site.command("backup drill -o json")?.json()?;
    ensure!(report["recorded"] == true && report["rows"].as_u64() > Some(0), "{report}");
    ensure!(site.run(&["doctor"])?.contains("the last restore drill passed at"));

    site.node.kill()?;
    let report = succeeded(site.command("backup drill")?)?;
    ensure!(report.contains("the drill passed") && report.contains("could not record the result"), "{report}");
    let files = tests::place::contents(site.store.path())?;
    let (largest, content) = files.iter().max_by_key(|(_, content)| content.len()).context("no backup file")?;
    std::fs::write(site.store.path().join(largest), &content[..content.len() / 2])?;
    let output = site.command("backup drill")?;
    ensure!(output.code == Some(1) && output.err.contains("the drill failed"), "{output:?}");
    Ok(())
}
