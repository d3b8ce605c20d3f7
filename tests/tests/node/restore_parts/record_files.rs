//! The files, numbers and erasures of a database in restores, exports and imports.

use super::*;
use std::collections::BTreeSet;

/// A shell must not interpret this id in the command that erases its record again.
const ERASED: &str = "o'brien $HOME";

/// The name, type and content of each file of the first job. The large one has three pieces.
fn files() -> [(&'static str, &'static str, Vec<u8>); 3] {
    let large = (0..600_000_u32).map(|n| (n % 251) as u8).collect();
    [("large", "application/octet-stream", large), ("a b.css", "text/css", b"p {}".into()), ("e", "text/plain", vec![])]
}

async fn create(http: &Http, table: &str, record: Value) -> Result<Value> {
    let id = call(http, "db/Create", json!({"table": table, "record": record})).await?["id"].take();
    Ok(call(http, "db/Get", json!({"table": table, "id": id})).await?["record"].take())
}

async fn store(http: &Http, name: &str, content: &[u8]) -> Result<Value> {
    let request = json!({"table": "field/jobs", "field": "files", "name": name, "content": Bytes(content.into())});
    Ok(call(http, "db/StoreFile", request).await?["file"].take())
}

async fn erase(http: &Http, customer: &str) -> Result<()> {
    call(http, "db/Erase", json!({"table": "field/customers", "id": customer})).await.map(drop)
}

async fn next_number(http: &Http, database: &str) -> Result<Value> {
    Ok(create(http, &format!("{database}/jobs"), json!({"customer": "kept"})).await?["number"].take())
}

/// Checks what the links to the files of the first job serve.
async fn check_files(http: &Http, database: &str) -> Result<()> {
    let request = json!({"table": format!("{database}/jobs"), "id": "first", "links": ["files"]});
    let job = call(http, "db/Get", request).await?["record"].take();
    for (at, (name, media_type, content)) in files().into_iter().enumerate() {
        let served = http.visit(&tests::visitor::target(&job["files"][at]["url"])?, &[]).await?;
        ensure!(served.code == 200 && served.body == content, "{name}: {}", served.code);
        ensure!(served.header("content-type").is_some_and(|given| given.starts_with(media_type)), "{name}");
    }
    Ok(())
}

impl Site {
    /// Gives `shop` a job with three files, a customer who is already erased, and one whose job has a fourth file.
    async fn with_jobs() -> Result<Site> {
        let site = Site::start().await?;
        let (shop, history) = (&site.shop, json!({"keep": "1y"}));
        let jobs = json!({
            "files": {"files": {"max": 5}}, "numbers": {"number": {}}, "history": history,
            "references": {"customer": "customers cascade"},
        });
        let tables = json!({"customers": {"history": history}, "jobs": jobs});
        call(shop, "db/SetSchema", json!({"database": "field", "tables": tables})).await?;
        for id in ["kept", "early", ERASED] {
            create(shop, "field/customers", json!({"id": id})).await?;
        }
        let mut stored = vec![];
        for (name, _, content) in files() {
            stored.push(store(shop, name, &content).await?);
        }
        create(shop, "field/jobs", json!({"id": "first", "customer": "kept", "files": stored})).await?;
        create(shop, "field/jobs", json!({"customer": ERASED, "files": [store(shop, "id", b"x").await?]})).await?;
        erase(shop, "early").await?;
        Ok(site)
    }

    async fn step(&self, account: &str, endpoint: &str, request: Value) -> Result<Value> {
        let step = json!({"account": account, "endpoint": endpoint, "request": request});
        Ok(call(&self.node.caller(), "_/RestoreStep", step).await?["response"].take())
    }

    /// Waits until `space` has this many files of an account's records, and returns their names.
    async fn objects(&self, account: &str, count: usize) -> Result<BTreeSet<String>> {
        wait::until(&format!("{count} files in account {account}"), TIMEOUT, || async {
            let names = self.step(account, "space.RecordFileNames", json!({})).await?["names"].take();
            Ok(Some(serde_json::from_value::<BTreeSet<String>>(names)?).filter(|names| names.len() == count))
        })
        .await
    }

    fn kill_restore_after(&self, flags: &str, endpoint: &str) -> Result<()> {
        let args = self.args(&format!("restore {flags}"));
        let own = args.iter().map(String::as_str).take_while(|arg| *arg != "--node");
        self.kill_after(&Vec::from_iter(own), endpoint)
    }

    /// Runs a command that a report has printed, as an operator would.
    fn run_in_shell(&self, command: &str) -> Result<()> {
        let arguments = command.trim().strip_prefix("commons ").context("not a command")?;
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("\"$0\" {arguments}")]).arg(binary::commons()?).env("COMMONS_CONFIG", "/dev/null");
        shell.env("COMMONS_NODE", self.node.listen().to_string());
        succeeded(shell.env("COMMONS_TOKEN", self.shop.token.clone().context("no token")?).output()?.into()).map(drop)
    }
}

/// Checks that a report lists exactly the erasure that followed the backup, and returns its command.
fn undone<'a>(report: &'a Value, database: &str) -> Result<&'a str> {
    let listed = report["undone_erasures"].as_array().context("no list of erasures")?;
    ensure!(listed.len() == 1 && listed[0]["id"] == ERASED, "{report}");
    ensure!(listed[0]["table"] == format!("{database}/customers"), "{report}");
    listed[0]["command"].as_str().context("no command")
}

#[tokio::test]
async fn a_restored_database_has_its_files_repeats_no_number_and_lists_the_undone_erasures() -> Result<()> {
    let site = Site::with_jobs().await?;
    let shop = &site.shop;
    site.back_up()?;
    create(shop, "field/jobs", json!({"customer": "kept", "files": [store(shop, "later", b"x").await?]})).await?;
    erase(shop, ERASED).await?;
    let refused = site.command("restore --account shop --table field/jobs")?;
    ensure!(refused.code == Some(2) && refused.err.contains("--database field --as NAME"), "{refused:?}");
    let refused = site.command("restore --account shop --files docs/ --as /field/")?;
    ensure!(refused.code == Some(2) && refused.err.contains("cannot begin with a slash"), "{refused:?}");

    let report = site.command("restore --account shop --database Field --as copy -o json")?.json()?;
    ensure!(report["record_files"] == 4, "{report}");
    site.run_in_shell(undone(&report, "copy")?)?;
    check_files(shop, "copy").await?;
    ensure!(next_number(shop, "copy").await? == "4");
    call(shop, "db/DropDatabase", json!({"database": "copy"})).await?;
    let replaced = site.objects("shop", 4).await?;

    // The first attempt leaves a file in its folder, and the second ends before it has reported anything.
    let flags = "--account shop --database field --replace";
    site.kill_restore_after(flags, "space.Begin")?;
    site.kill_restore_after(flags, "db.FinishDatabaseRestore")?;
    let report = succeeded(cli::commons(site.args(&format!("restore {flags}")).iter().map(String::as_str))?)?;
    ensure!(report.contains("finished the interrupted restore"), "{report}");
    check_files(shop, "field").await?;
    ensure!(next_number(shop, "field").await? == "4");
    ensure!(site.objects("shop", 4).await?.is_disjoint(&replaced));
    let command = report.lines().find(|line| line.contains("brien")).context("the erasure is not listed")?;
    site.run_in_shell(command)?;
    site.objects("shop", 3).await?;
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_restored_or_imported_account_has_its_files_repeats_no_number_and_lists_the_undone_erasures() -> Result<()> {
    let site = Site::with_jobs().await?;
    let (shop, operator) = (&site.shop, site.node.caller());
    site.back_up()?;
    // An export finds such an object if it is uploaded after the rows of `db` have been read.
    let folder = site.step("shop", "db.LocateDatabase", json!({"database": "field"})).await?["files"].take();
    let unknown = format!("{}unknown/file", folder.as_str().context("no folder")?);
    site.step("shop", "space.Begin", json!({"name": unknown, "last": true})).await?;
    let export = site.node.path("export").display().to_string();
    ensure!(!site.run(&["export", "--account", "shop", &export])?.contains("warning"));
    ensure!(next_number(shop, "field").await? == "3");
    erase(shop, ERASED).await?;

    let report = site.command("restore --account shop --replace -o json")?.json()?;
    check_files(shop, "field").await?;
    site.objects("shop", 4).await?;
    ensure!(next_number(shop, "field").await? == "4");
    site.run_in_shell(undone(&report, "field")?)?;
    site.objects("shop", 3).await?;

    let import = ["import", &export, "--account", "shop", "--replace", "-o", "json"];
    site.kill_after(&import, "db.CarryOver")?;
    undone(&run_cli(&site.node, &import)?.json()?, "field")?;
    check_files(shop, "field").await?;
    ensure!(!site.objects("shop", 4).await?.contains(&unknown));
    ensure!(next_number(shop, "field").await? == "5");

    site.run(&["account", "delete", "shop", "--yes"])?;
    wait::until("the account's erasure", TIMEOUT, || async {
        Ok((call(&operator, "_/Stored", json!({"account": "shop"})).await?["services"] == json!([])).then_some(()))
    })
    .await?;
    let other = operator.new_account("other").await?;
    site.run(&["import", &export, "--account", "other"])?;
    check_files(&other, "field").await?;
    site.node.check_no_panic()
}
