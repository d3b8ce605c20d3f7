//! What comes with the data of a partial restore: its lock, public addresses, request ids and steps with `once`.

use super::*;

const CREDIT: &str = "await commons.call('wallet', 'Credit', {amount: 1, reference: 'r'})";

/// Returns the path of a URL.
fn path(url: &Value) -> Result<String> {
    Ok(format!("/{}", url.as_str().and_then(|url| url.splitn(4, '/').nth(3)).context("expected a URL")?))
}

#[tokio::test]
async fn a_lock_keeps_out_other_restores_and_a_holder_that_has_lost_it_cannot_write() -> Result<()> {
    let site = Site::start().await?;
    let operator = site.node.caller();
    credit(&site.shop, 70).await?;
    let lock = |holder: &str, part: &str| json!({"holder": holder, "account": "shop", "part": part});
    for (holder, part, is_free) in [("a", "table x", true), ("b", "table y", true), ("c", "table y", false)] {
        ensure!(call(&operator, "_/LockRestore", lock(holder, part)).await?["busy_until"].is_null() == is_free);
    }
    let args = site.args("restore --account shop --replace");
    let other = tokio::task::spawn_blocking(move || cli::commons(args.iter().map(String::as_str)));
    wait::until("the other restore to give up", TIMEOUT, || async {
        call(&operator, "_/LockRestore", json!({"holder": "a"})).await.map(|_| other.is_finished().then_some(()))
    })
    .await?;
    let output = other.await??;
    ensure!(output.code == Some(1) && output.err.contains("another restore or import is writing"), "{output:?}");

    call(&operator, "_/LockRestore", json!({"holder": "a", "release": true})).await?;
    wait::until("the end of the abandoned lease", TIMEOUT, || async {
        Ok(call(&operator, "_/LockRestore", lock("c", "")).await?["busy_until"].is_null().then_some(()))
    })
    .await?;
    call(&operator, "_/RecordRestore", json!({"account": "shop"})).await?;
    let resumed = operator.call("/v1/account/Update", &json!({"account": "shop", "suspended": false})).await?;
    ensure!(resumed.text().contains("is being restored"), "{}", resumed.text());
    let late = operator.call_with_id("/v1/_/Erase", &json!({"account": "shop"}), "restore-lock-b-1").await?;
    ensure!(late.text().contains("has lost its lock") && balance(&site.shop).await? == "70", "{}", late.text());
    site.node.check_no_panic()
}

#[tokio::test]
async fn repeating_a_restore_as_the_doctor_advises_keeps_the_writes_since_it_went_into_service() -> Result<()> {
    let site = Site::start().await?;
    let operator = site.node.caller();
    site.back_up()?;
    let child = site.begin_restore().await?;
    signal(child.id(), "INT")?;
    child.wait_with_output()?;
    // This is the state of a restore that is interrupted just before its last call.
    let mut record = call(&operator, "_/Restores", json!({})).await?["unfinished"][0].take();
    let point = record["point"].as_str().context("no unfinished restore was recorded")?.to_string();
    record["copied"] = true.into();
    site.run(&["account", "resume", "shop"])?;
    call(&operator, "_/RecordRestore", record).await?;
    wait::until("the account to serve", TIMEOUT, || async { Ok(credit(&site.shop, 5).await.ok()) }).await?;

    let flags = format!("--at {point} --replace");
    ensure!(site.run(&["doctor"])?.contains(&flags));
    let report = site.restore(&format!("--account shop {flags}"))?;
    ensure!(report.contains("finished the interrupted restore") && balance(&site.shop).await? == "5", "{report}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_copy_gets_addresses_of_its_own_and_a_deleted_account_gets_its_own_back() -> Result<()> {
    let site = Site::start().await?;
    let (shop, operator, visitor) = (&site.shop, site.node.caller(), Http::new(site.node.http(), None));
    let source = format!("export default async () => {{ {CREDIT}; return {{}} }}");
    shop.deploy("pay", &source, json!({})).await?;
    call(shop, "app/Run", json!({"name": "site", "source": "export default () => new Response('welcome')"})).await?;
    wait::until("the app", TIMEOUT, || async { Ok((visitor.get("/apps/site/").await?.code == 200).then_some(())) })
        .await?;
    // The domain is attached without the check of its TXT record.
    let request =
        json!({"attachment": {"domain": "shop.example", "account": "shop", "name": "site", "id": "site"}, "limit": 1});
    call(&operator, "_/RestoreStep", json!({"account": "shop", "endpoint": "app.Attach", "request": request})).await?;
    call(shop, "url/Create", json!({"id": "sale", "destinationURL": "https://example.com/"})).await?;
    let file = call(shop, "space/Create", json!({"name": "a.txt", "object": "aGk=", "visibility": "public"})).await?;
    credit(shop, 70).await?;
    site.back_up()?;
    call(shop, "function/Delete", json!({"name": "pay"})).await?;

    let report = site.command("restore --account shop --as copy -o json")?.json()?;
    let addresses = report["addresses"].as_array().context("no addresses")?;
    let paths = addresses.iter().map(|one| path(&one["address"])).collect::<Result<Vec<_>>>()?;
    ensure!(paths.len() == 3 && paths[0] == "/fn/pay-copy" && paths[2].starts_with("/u/sale-"), "{report}");
    for (path, code) in [(&*paths[0], 200), ("/apps/site-copy/", 200), (&paths[2], 302), ("/fn/pay", 404)] {
        ensure!(visitor.get(path).await?.code == code, "{path}");
    }
    let copy = operator.new_token("copy", &["*"]).await?;
    ensure!(balance(&copy).await? == "71" && balance(shop).await? == "70");
    ensure!(call(&copy, "url/List", json!({})).await?["urlPairs"][0]["shortURL"] == addresses[2]["address"]);

    let export = site.node.path("export").display().to_string();
    site.run(&["export", "--account", "copy", &export])?;
    call(&operator, "_/Erase", json!({"account": "copy"})).await?;
    ensure!(site.run(&["import", "--account", "local", &export])?.contains("/fn/pay-copy"));
    ensure!(visitor.get("/fn/pay-copy").await?.code == 200 && balance(&operator).await? == "72");

    site.run(&["account", "delete", "shop", "--yes"])?;
    let file = path(&file["url"])?;
    ensure!(visitor.get(&file).await?.code == 404);
    let report = site.restore("--account shop --as again")?;
    ensure!(report.contains("/fn/pay\n") && report.contains("domain site: shop.example"), "{report}");
    for (path, code) in [("/fn/pay", 200), ("/apps/site/", 200), ("/u/sale", 302), (&file, 200)] {
        ensure!(visitor.get(path).await?.code == code, "{path}");
    }
    let page = visitor.raw(b"GET / HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\n\r\n").await?;
    ensure!(page.text().contains("welcome"), "{page:?}");
    let again = operator.new_token("again", &["*"]).await?;
    ensure!(balance(&again).await? == "71");
    ensure!(call(&again, "app/Domains", json!({})).await?["domains"][0]["domain"] == "shop.example");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_step_with_once_that_may_have_run_since_the_point_becomes_unknown() -> Result<()> {
    let site = Site::start().await?;
    let step = format!("await flow.step('ship', async () => {{ {CREDIT} }}, {{once: true}})");
    let source = format!("export const order = workflow(async flow => {{ await flow.waitFor('go'); {step} }})");
    site.shop.call_compiled("/v1/workflow/Deploy", json!({"source": source})).await?.done()?;
    let run = async |endpoint: &str, id: &str, mut body: Value| {
        (body["name"], body["id"]) = ("order".into(), id.into());
        call(&site.shop, &format!("workflow/{endpoint}"), body).await
    };
    let outcome = async |id: &str| {
        wait::until("the end of the run", TIMEOUT, || async {
            let mut shown = run("Status", id, json!({})).await?;
            Ok((shown["status"] != "running").then(|| shown["steps"][1]["status"].take()))
        })
        .await
    };
    let ship = async |id: &str| {
        run("Start", id, json!({})).await?;
        run("Signal", id, json!({"signal": "go"})).await?;
        outcome(id).await
    };
    for id in ["shipped", "deleted", "waiting"] {
        run("Start", id, json!({})).await?;
    }
    site.back_up()?;
    for id in ["shipped", "deleted", "later"] {
        ensure!(ship(id).await? == "completed");
    }
    run("Delete", "deleted", json!({})).await?;

    // The second restore replaces only what the first has left.
    for _ in 0..2 {
        site.restore("--account shop --replace")?;
    }
    site.run(&["resume", "--account", "shop"])?;
    for (id, expected) in
        [("shipped", "unknown"), ("deleted", "unknown"), ("later", "unknown"), ("waiting", "completed")]
    {
        ensure!(ship(id).await? == expected, "{id}");
    }
    ensure!(balance(&site.shop).await? == "1");
    run("Retry", "shipped", json!({"force": true})).await?;
    ensure!(outcome("shipped").await? == "completed" && balance(&site.shop).await? == "2");
    site.node.check_no_panic()
}

#[tokio::test]
async fn the_calls_since_the_point_of_a_restored_database_can_be_sent_again() -> Result<()> {
    let site = Site::start().await?;
    let shop = &site.shop;
    for database in ["main", "other"] {
        call(shop, "db/SetSchema", json!({"database": database, "tables": {"t": {"topic": database}}})).await?;
    }
    let create = "await commons.call('db', 'Create', {table: body.table, record: {id: crypto.randomUUID()}})";
    let source = format!("export default async ({{body}}) => {{ if (body.pays) {CREDIT}; return {create} }}");
    shop.deploy("order", &source, json!({})).await?;
    let order = async |id: &str, table: &str, pays: bool| {
        let request = json!({"name": "order", "request": {"table": table, "pays": pays}});
        shop.call_with_id("/v1/function/Call", &request, id).await
    };
    let record = json!({"table": "main/t", "record": {"n": 1}});
    let direct = async |id: &str| shop.call_with_id("/v1/db/Create", &record, id).await;
    let count = async || anyhow::Ok(call(shop, "db/Count", json!({"table": "main/t"})).await?["count"].take());
    let before = (order("a", "main/t", false).await?.done()?, direct("b").await?.done()?);
    let note = |number: u8, value: &str| json!({"key": format!("commons-project/migrations/{number}"), "value": value});
    call(shop, "secret/SetNote", note(5, "done")).await?;
    call(shop, "secret/SetNote", note(6, "begun")).await?;
    site.back_up()?;
    order("c", "Main/t", false).await?.done()?;
    direct("d").await?.done()?;
    order("paid", "main/t", true).await?.done()?;
    let elsewhere = order("e", "other/t", false).await?.done()?;
    call(shop, "secret/SetNote", note(6, "done")).await?;
    call(shop, "secret/SetNote", note(7, "done")).await?;
    let request = json!({"database": "main", "replace": true});
    let begin = json!({"account": "shop", "endpoint": "db.BeginDatabaseRestore", "request": request});
    call(&site.node.caller(), "_/RestoreStep", begin).await?;
    let refused = direct("f").await?.json()?;
    ensure!(refused["reason"] == "restoring" && refused["outcome"] == "not_run", "{refused}");

    let report = site.restore("--account shop --database main --replace")?;
    let is_listed = [5, 6, 7].map(|number| report.contains(&format!("commons-project/migrations/{number}")));
    ensure!(report.contains("migrations/6 (it was unfinished") && !report.contains("migrations/7 ("), "{report}");
    ensure!(is_listed == [false, true, true] && report.contains("event for each: main\n"), "{report}");
    ensure!((order("a", "main/t", false).await?.done()?, direct("b").await?.done()?) == before);
    ensure!(order("e", "other/t", false).await?.done()? == elsewhere);
    let paid = order("paid", "main/t", true).await?;
    ensure!(paid.code == 422 && paid.text().contains("a restore has undone"), "{}", paid.text());
    ensure!(count().await? == 2 && balance(shop).await? == "1");
    for _ in 0..2 {
        order("c", "Main/t", false).await?.done()?;
        direct("d").await?.done()?;
        direct("f").await?.done()?;
        ensure!(count().await? == 5);
    }
    site.node.check_no_panic()
}

#[tokio::test]
async fn parked_messages_are_restored_with_their_account() -> Result<()> {
    let site = Site::start().await?;
    let operator = site.node.caller();
    // No service of the catalogue parks a message by itself, so this is the stored form of one.
    let credit = ("Credit", "default", Bytes(br#"{"amount":7,"reference":"refund"}"#.into()));
    let message = ("shop", 1_u32, credit, None::<()>, 17_i64);
    let parked = (("wallet", 1_u64), message, wire::error::reasons::BAD_FIELD.because("refused"), 17_i64);
    let (key, content) = (Bytes(wire::endpoint::encode(&1_u64)?), Bytes(wire::endpoint::encode(&parked)?));
    let rows = [json!({"table": "~parked", "entity": "default", "key": key, "content": content})];
    call(&operator, "_/Import", json!({"account": "shop", "service": "wallet", "rows": rows})).await?;
    site.back_up()?;
    site.restore("--account shop --as copy")?;
    let listed = call(&operator, "_/Parked", json!({"account": "copy"})).await?;
    call(&operator, "_/RetryParked", json!({"ids": [listed["messages"][0]["id"]]})).await?;
    let copy = operator.new_token("copy", &["*"]).await?;
    wait::until("the refund", TIMEOUT, || async { Ok(balance(&copy).await.ok().filter(|sum| sum == "7")) }).await?;
    site.node.check_no_panic()
}

#[tokio::test]
async fn pushed_pages_call_the_account_that_they_are_restored_or_imported_into() -> Result<()> {
    let (site, project) = (Site::start().await?, TempDir::new()?);
    let operator = site.node.caller();
    let (folder, node) = (project.path().join("project"), site.node.listen().to_string());
    std::fs::create_dir_all(folder.join("site"))?;
    std::fs::write(folder.join("commons.toml"), "[apps.site]\nfolder = 'site'\npublishable = ['user']\n")?;
    std::fs::write(folder.join("site/index.html"), "welcome")?;
    // This file puts the module across the border between two pieces of the stored content.
    std::fs::write(folder.join("site/a.woff"), vec![0_u8; (256 << 10) - 100])?;
    let owner = operator.new_token("shop", &["*", "account"]).await?.token.context("no token")?;
    let folder = folder.display().to_string();
    succeeded(cli::commons(["push", folder.as_str(), "--node", node.as_str(), "--token", owner.as_str()])?)?;
    site.back_up()?;
    let check_at = async |node: &Node, app: &str, account: &str| {
        let visitor = Http::new(node.http(), None);
        let config = visitor.get(&format!("/apps/{app}/commons.json")).await?.json()?;
        let token = config["token"].as_str().context("no token")?;
        ensure!(token.starts_with(&format!("cmn_{account}_pub_")), "{config}");
        ensure!(
            config["nodes"][0].as_str().is_some_and(|url| url.ends_with(&format!(":{}", node.http().port()))),
            "{config}"
        );
        let module = visitor.get(&format!("/apps/{app}/commons.js")).await?;
        ensure!(module.text().contains(token) && module.text().trim_end().ends_with("token });"), "{module:?}");
        ensure!(visitor.get(&format!("/apps/{app}/")).await?.text() == "welcome");
        // The address is free only once in each account.
        let credentials = json!({"email": "ann@example.com", "password": "correct horse battery"});
        call(&Http::new(node.http(), Some(token.to_string())), "user/SignUp", credentials).await
    };
    let check = async |app: &str, account: &str| check_at(&site.node, app, account).await;
    let export = project.path().join("export").display().to_string();
    site.run(&["export", "--account", "shop", &export])?;
    let copy = operator.new_account("copy").await?;
    site.run(&["import", "--account", "copy", "--skip-taken", &export])?;
    let listed = call(&copy, "app/List", json!({})).await?;
    check(listed["services"][0]["id"].as_str().context("the copy has no app")?, "copy").await?;
    let elsewhere = Site::start().await?;
    // Releases before 0.1.4 did not record the tokens. Such pages must neither call the original nor regain a token.
    let path = project.path().join("export/manifest.json");
    let complete = std::fs::read(&path)?;
    let mut manifest: serde_json::Map<_, _> = serde_json::from_slice(&complete)?;
    manifest.remove("page_tokens").context("the export has no tokens")?;
    std::fs::write(&path, serde_json::to_vec(&manifest)?)?;
    elsewhere.run(&["import", &export])?;
    let config = Http::new(elsewhere.node.http(), None).get("/apps/site/commons.json").await?.json()?;
    ensure!(config["token"] == "cmn_revoked", "{config}");
    std::fs::write(&path, complete)?;
    elsewhere.run(&["import", "--account", "shop", "--replace", "--export-is", "newer", &export])?;
    check_at(&elsewhere.node, "site", "shop").await?;

    site.restore("--account shop --as longer-name")?;
    check("site-longer-name", "longer-name").await?;
    check("site", "shop").await?;
    site.run(&["account", "delete", "shop", "--yes"])?;
    site.restore("--account shop --as again")?;
    check("site", "again").await?;
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_function_with_writes_on_both_sides_of_the_point_does_not_run_again() -> Result<()> {
    let site = Site::start().await?;
    let shop = &site.shop;
    call(shop, "db/CreateIndex", json!({"table": "orders", "field": "n"})).await?;
    let create = "await commons.call('db', 'Create', {table: 'orders', record: {id: crypto.randomUUID()}})";
    let read = "await commons.call('secret', 'Get', {key: 'open'})";
    let source = format!("export default async () => {{ {create}; {read}; return {create} }}");
    shop.deploy("order", &source, json!({"scopes": ["db", "secret"]})).await?;
    let request = json!({"name": "order", "request": {}});
    let order = async || shop.call_with_id("/v1/function/Call", &request, "a").await;
    ensure!(order().await?.code != 200);
    site.back_up()?;
    call(shop, "secret/Set", json!({"key": "open", "value": "yes"})).await?;
    order().await?.done()?;

    site.restore("--account shop --table orders --replace")?;
    let again = order().await?;
    ensure!(again.code == 422 && again.text().contains("a restore has undone"), "{}", again.text());
    ensure!(call(shop, "db/Count", json!({"table": "orders"})).await?["count"] == 1);
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_function_that_outlasts_the_restore_of_its_table_does_not_succeed() -> Result<()> {
    const SCRIPT: &str = "export default async ({ body }) => {
        await commons.db.create({ table: body.table, record: { n: 1 } });
        const isOpen = () => commons.secret.get({ key: 'open' }).catch((error) => { if (!body.waits) throw error });
        while (!(await isOpen())) await new Promise((resolve) => setTimeout(resolve, 300));
        return {} }";
    let site = Site::start().await?;
    let shop = &site.shop;
    shop.deploy("order", SCRIPT, json!({"scopes": ["db", "secret"], "timeout": 300})).await?;
    call(shop, "db/Create", json!({"table": "orders", "record": {"n": 1}})).await?;
    call(shop, "db/CreateIndex", json!({"table": "other", "field": "n"})).await?;
    site.back_up()?;
    let order = async |table: &str, waits: bool| {
        anyhow::Ok(shop.call_with_id("/fn/order", &json!({"table": table, "waits": waits}), "a").await?)
    };
    let count = async |table: &str| anyhow::Ok(call(shop, "db/Count", json!({"table": table})).await?["count"].take());
    ensure!(order("orders", false).await?.code == 500);
    let restoring = async {
        let have_written = || async { Ok((count("orders").await? == 3 && count("other").await? == 1).then_some(())) };
        wait::until("the writes", TIMEOUT, have_written).await?;
        site.restore("--account shop --table orders --replace")?;
        call(shop, "secret/Set", json!({"key": "open", "value": "yes"})).await
    };
    let (undone, elsewhere, _) = tokio::try_join!(order("orders", true), order("other", true), restoring)?;
    elsewhere.done()?;
    ensure!(undone.code == 422 && order("orders", true).await?.code == 422, "{}", undone.text());
    // An attempt that had failed before the restore makes its write again.
    order("orders", false).await?.done()?;
    ensure!(count("orders").await? == 2 && count("other").await? == 1);
    site.node.check_no_panic()
}

#[tokio::test]
async fn the_restore_of_a_table_is_finished_only_if_its_copy_has_taken_the_name() -> Result<()> {
    let site = Site::start().await?;
    let operator = site.node.caller();
    let create = async || call(&site.shop, "db/Create", json!({"table": "orders", "record": {"n": 1}})).await;
    create().await?;
    site.back_up()?;
    let report = site.command("restore --account shop --table orders --as copy -o json")?.json()?;
    let point = report["point"].as_str().context("no point")?;
    // This is the SHA-256 of `["shop","orders",null]`, by which the command recognises its own record.
    let digest = "fe797d180502b2708ee1d249a883c31937810d19515d23d3a0f3679e44127bbd";
    for (copy, count) in [("copy", 1), ("orders", 2)] {
        create().await?;
        let find = json!({"account": "shop", "endpoint": "db.Find", "request": {"table": copy}});
        let found = call(&operator, "_/RestoreStep", find).await?;
        let command = format!("{digest}#{}", found["response"]["table"].as_str().context("no id")?);
        let record =
            json!({"account": "shop", "part": "table orders", "point": point, "command": command, "copied": true});
        call(&operator, "_/RecordRestore", record).await?;
        let report = site.restore(&format!("--account shop --table orders --replace --at {point}"))?;
        ensure!(call(&site.shop, "db/Count", json!({"table": "orders"})).await?["count"] == count, "{report}");
    }
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_restore_that_is_interrupted_after_the_account_serves_does_not_call_it_suspended() -> Result<()> {
    let site = Site::start().await?;
    site.back_up()?;
    let (child, operator) = (site.begin_restore().await?, site.node.caller());
    wait::until("the end of the suspension", TIMEOUT, || async {
        Ok((operator.call_account("Read", json!({"account": "shop"})).await?["suspended"] == false).then_some(()))
    })
    .await?;
    signal(child.id(), "INT")?;
    let output = CommandOutput::from(child.wait_with_output()?);
    ensure!(!output.err.contains("stays suspended"), "{output:?}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn users_who_were_deleted_or_suspended_since_the_point_stay_out_unless_they_are_revived() -> Result<()> {
    let site = Site::start().await?;
    let (shop, password) = (&site.shop, "a long password");
    for id in ["barred", "deleted", "kept"] {
        let user = json!({"id": id, "username": id, "email": format!("{id}@example.com"), "password": password});
        call(shop, "user/Create", user).await?;
    }
    site.back_up()?;
    call(shop, "user/Suspend", json!({"user_id": "barred"})).await?;
    call(shop, "user/Delete", json!({"id": "deleted"})).await?;
    let login = async |id: &str| shop.call("/v1/user/Login", &json!({"username": id, "password": password})).await;

    for _ in 0..2 {
        let report = site.restore("--account shop --replace --revive-users")?;
        ensure!(report.contains("barred, deleted (2 in all). They can sign in"), "{report}");
        login("deleted").await?.done()?;
        let report = site.restore("--account shop --replace")?;
        ensure!(report.contains("barred, deleted (2 in all)"), "{report}");
        for id in ["barred", "deleted"] {
            let refused = login(id).await?;
            ensure!(refused.code != 200 && refused.text().contains("suspended"), "{refused:?}");
        }
        login("kept").await?.done()?;
    }
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_restore_that_undoes_an_import_keeps_the_users_and_sessions_that_the_import_removed() -> Result<()> {
    let site = Site::start().await?;
    let (shop, export) = (&site.shop, site.node.path("export").display().to_string());
    credit(shop, 1).await?;
    site.run(&["export", "--account", "shop", &export])?;
    let user = json!({"username": "ann", "email": "ann@example.com", "password": "a long password"});
    call(shop, "user/Create", user).await?;
    let login = call(shop, "user/Login", json!({"username": "ann", "password": "a long password"})).await?;
    site.back_up()?;
    site.run(&["import", &export, "--account", "shop", "--replace"])?;
    // This is what a command leaves that is killed while it stores its notes.
    let request = json!({"account": "shop", "page": 0, "content": Bytes(b"{".to_vec())});
    let step = json!({"account": "shop", "endpoint": "account.WriteNotes", "request": request});
    call(&site.node.caller(), "_/RestoreStep", step).await?;

    let report = site.restore("--account shop --replace")?;
    ensure!(!report.contains("suspended the users"), "{report}");
    call(shop, "user/ReadSession", json!({"session_id": login["session"]["id"]})).await?;

    let record = json!({"account": "shop", "point": "2026-01-01T00:00:00Z", "command": "import", "erased": true});
    call(&site.node.caller(), "_/RecordRestore", record).await?;
    let refused = run_cli(&site.node, &["export", "--account", "shop", &format!("{export}-2")])?;
    ensure!(refused.code == Some(1) && refused.err.contains("shop is incomplete"), "{refused:?}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn an_interrupted_import_leaves_its_account_suspended_until_it_is_repeated() -> Result<()> {
    let site = Site::start().await?;
    let (export, node) = (site.node.path("export").display().to_string(), site.node.listen().to_string());
    credit(&site.shop, 70).await?;
    site.run(&["export", "--account", "shop", &export])?;
    credit(&site.shop, 5).await?;
    let import = |token: &str| {
        ["import", export.as_str(), "--account", "shop", "--replace", "--node", node.as_str(), "--token", token]
            .map(String::from)
    };
    let as_operator = import(&site.node.token().unwrap_or_default());
    let mut child = site.begin(as_operator.to_vec()).await?;
    child.kill()?;
    child.wait()?;
    wait::until("the account to refuse calls", TIMEOUT, || async { Ok(balance(&site.shop).await.err()) }).await?;
    let report = site.run(&["doctor"])?;
    ensure!(report.contains("the import of account shop has not finished"), "{report}");
    succeeded(cli::commons(as_operator.iter().map(String::as_str))?)?;
    ensure!(balance(&site.shop).await? == "70" && !site.run(&["doctor"])?.contains("shop"));

    // A token of the account itself must not lock itself out.
    let own = site.node.caller().new_token("shop", &["admin"]).await?.token.context("no token")?;
    let refused = cli::commons(import(&own).iter().map(String::as_str))?;
    ensure!(refused.code == Some(2) && refused.err.contains("would lock itself out"), "{refused:?}");
    ensure!(balance(&site.shop).await? == "70");
    site.node.check_no_panic()
}
