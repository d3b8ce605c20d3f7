//! Exports, imports and restores of an account that has installed packages.

use super::{Site, TIMEOUT, balance, call, succeeded};
use crate::packages::simulated::host_of_desks;
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::time::Duration;
use tests::http::Http;
use tests::place::TempDir;
use tests::{Setup, Verb, backups, cli, wait};

const ALARM: Duration = Duration::from_secs(8);

impl Site {
    /// Installs `desk-a`, which gets one booking and a run that waits for a signal.
    async fn with_desk() -> Result<Site> {
        let mut site = Site::start().await?;
        site.shop = site.owner("shop").await?;
        call(&site.shop, "secret/Set", json!({"key": "desk", "value": "sk_1"})).await?;
        site.install(&["desk-a"])?;
        book(&site.shop, "before").await?;
        call(&site.shop, "desk-a.workflow/Start", json!({"name": "ship", "id": "r"})).await?;
        Ok(site)
    }

    async fn owner(&self, account: &str) -> Result<Http> {
        self.node.caller().new_token(account, &["*", "package"]).await
    }

    fn install(&self, names: &[&str]) -> Result<()> {
        let project = TempDir::new()?;
        host_of_desks(project.path(), names)?;
        self.push(&self.shop, &project)
    }

    fn push(&self, owner: &Http, project: &TempDir) -> Result<()> {
        let (node, token) = (self.node.listen().to_string(), owner.token.as_deref().context("no token")?);
        succeeded(cli::commons(["push", &project.path().to_string_lossy(), "--node", &node, "--token", token])?)
            .map(drop)
    }

    /// Returns the number of bookings that the public function `id` reports.
    async fn public_count(&self, id: &str) -> Result<Value> {
        Ok(Http::new(self.node.http(), None).get(&format!("/fn/{id}")).await?.done()?["count"].take())
    }
}

/// Books a slot under a request id, which also shows that the installation can read its secret.
async fn book(http: &Http, slot: &str) -> Result<()> {
    let reply = http.call_with_id("/v1/desk-a/Book", &json!({"slot": slot}), slot).await?.done()?;
    assert_eq!(reply, json!({"place": "desk-a", "key": "sk_1"}));
    Ok(())
}

async fn count(http: &Http, table: &str) -> Result<Value> {
    Ok(call(http, "desk-a.db/Count", json!({"table": table})).await?["count"].take())
}

async fn alarm(http: &Http, method: &str) -> Result<Value> {
    let request = json!({"class": "Alarm", "key": "a", "method": method, "args": {"seconds": ALARM.as_secs()}});
    Ok(call(http, "desk-a.actor/Call", request).await?["result"].take())
}

async fn wait_for_alarm(http: &Http) -> Result<()> {
    wait::until("the alarm", TIMEOUT, || async { Ok((alarm(http, "rings").await? == 1).then_some(())) }).await
}

/// Lets the run take its step with `once`, and returns the status in which it ends.
async fn ship(http: &Http) -> Result<Value> {
    call(http, "desk-a.workflow/Signal", json!({"name": "ship", "id": "r", "signal": "go", "value": true})).await?;
    wait::until("the run to end", TIMEOUT, || async {
        let status = call(http, "desk-a.workflow/Status", json!({"name": "ship", "id": "r"})).await?["status"].take();
        Ok((status != "running").then_some(status))
    })
    .await
}

#[tokio::test]
async fn an_account_is_restored_with_the_installations_that_it_had() -> Result<()> {
    let site = Site::with_desk().await?;
    let (shop, operator) = (&site.shop, site.node.caller());
    alarm(shop, "set").await?;
    site.back_up()?;
    book(shop, "after").await?;
    assert_eq!(ship(shop).await?, "completed");
    site.install(&["desk-a", "desk-b"])?;
    let later = call(shop, "package/Read", json!({"name": "desk-b"})).await?;
    let later = json!({"account": format!("shop.{}", later["installation"]["id"].as_str().context("no id")?)});
    assert_ne!(call(&operator, "_/Stored", later.clone()).await?["services"], json!([]));

    assert!(site.restore("--account shop --as copy")?.contains("function desk-a.hook: "));
    let copy = &site.owner("copy").await?;
    for slot in ["before", "second", "third"] {
        book(copy, slot).await?;
    }
    assert_eq!(ship(copy).await?, "failed", "the original has taken the step");
    assert_eq!([site.public_count("desk-a-hook-copy").await?, balance(copy).await?], [json!(3), json!("3")]);
    call(copy, "package/Erase", json!({"name": "desk-a"})).await?;
    site.run(&["account", "delete", "copy", "--yes"])?;
    assert_eq!([site.public_count("desk-a-hook").await?, balance(shop).await?], [json!(2), json!("102")]);

    wait_for_alarm(shop).await?;
    call(shop, "package/Erase", json!({"name": "desk-a"})).await?;
    site.restore("--account shop --replace")?;
    assert_eq!(call(&operator, "_/Stored", later).await?["services"], json!([]));
    for path in ["/v1/desk-b/Try", "/fn/desk-b-hook"] {
        assert_eq!(shop.call(path, &json!({})).await?.code, 404);
    }
    assert_eq!([site.public_count("desk-a-hook").await?, alarm(shop, "rings").await?], [1, 0]);
    site.run(&["resume", "--account", "shop"])?;
    wait_for_alarm(shop).await?;
    assert_eq!(ship(shop).await?, "failed");
    book(shop, "before").await?;
    book(shop, "after").await?;
    assert_eq!(balance(shop).await?, "2");
    site.node.check_no_panic()
}

#[tokio::test]
async fn parts_of_an_installation_are_restored_even_after_it_was_erased() -> Result<()> {
    let site = Site::with_desk().await?;
    let (shop, flags) = (&site.shop, "--account shop --installation desk-a");
    call(shop, "desk-a.space/Create", json!({"name": "docs/a", "object": "aGk="})).await?;
    call(shop, "desk-a.db/Create", json!({"table": "marks", "record": {"n": 1}})).await?;
    call(shop, "db/CreateIndex", json!({"table": "orders", "field": "n"})).await?;
    let order = json!({"service": "host.db", "endpoint": "Create", "request": {"table": "orders", "record": {"n": 1}}});
    let order = async |id: &str| -> Result<Value> { shop.call_with_id("/v1/desk-a/Try", &order, id).await?.done() };
    order("first").await?;
    site.back_up()?;
    order("second").await?;
    site.restore("--account shop --table orders --replace")?;
    for (id, orders) in [("first", 1), ("second", 2), ("second", 2)] {
        order(id).await?;
        assert_eq!(call(shop, "db/Count", json!({"table": "orders"})).await?["count"], orders, "after a retry of {id}");
    }

    book(shop, "after").await?;
    let source = "export default () => commons.call('desk-a', 'Book', { slot: 'indirect' })";
    call(shop, "function/Deploy", json!({"name": "via", "runtime": "js", "source": source, "scopes": ["desk-a"]}))
        .await?;
    let book_indirectly = async || shop.call_with_id("/v1/function/Call", &json!({"name": "via"}), "indirect").await;
    book_indirectly().await?.done()?;
    site.restore(&format!("{flags} --database main --as copy"))?;
    book_indirectly().await?.done()?;
    site.refuses(&format!("{flags} --database main"), "installation desk-a of account shop has a database main")?;
    assert_eq!(site.command(&format!("restore {flags} --replace"))?.code, Some(2));
    site.restore(&format!("{flags} --database main --replace"))?;
    book(shop, "before").await?;
    // The call has also paid in the host, so it can neither keep its reply nor run again.
    assert_eq!(shop.call_with_id("/v1/desk-a/Book", &json!({"slot": "after"}), "after").await?.code, 422);
    assert_eq!(book_indirectly().await?.code, 422);
    assert_eq!([count(shop, "main/slots").await?, balance(shop).await?], [json!(1), json!("3")]);

    call(shop, "package/Erase", json!({"name": "desk-a"})).await?;
    site.refuses(&format!("{flags} --files docs/"), "has no installation")?;
    site.install(&["desk-a"])?;
    book(shop, "before").await?;
    assert_eq!(balance(shop).await?, "3", "a retry that reaches the new installation does not pay again");
    for part in ["--database main --replace", "--table marks --as old", "--files docs/"] {
        site.restore(&format!("{flags} {part}"))?;
    }
    assert_eq!([count(shop, "main/slots").await?, count(shop, "old").await?], [1, 1]);
    call(shop, "desk-a.space/Head", json!({"name": "docs/a"})).await?;
    assert_eq!(call(shop, "db/ListTables", json!({})).await?["tables"], json!(["orders"]));
    assert_eq!(call(&site.node.caller(), "_/Restores", json!({})).await?["unfinished"], json!([]));
    site.node.check_no_panic()
}

#[tokio::test]
async fn exports_and_cluster_backups_hold_installations() -> Result<()> {
    let (site, other, folder) = (Site::with_desk().await?, Site::start().await?, TempDir::new()?);
    let export = &folder.path().join("export").display().to_string();
    alarm(&site.shop, "set").await?;
    site.back_up()?;
    assert!(site.run(&["export", export, "--account", "shop", "--suspend"])?.contains("desk-a.secret"));
    site.node.caller().new_account("copy").await?;
    site.run(&["import", export, "--account", "copy", "--skip-taken"])?;
    other.node.caller().new_account("moved").await?;
    other.run(&["import", export, "--account", "moved"])?;
    site.run(&["resume", "--account", "copy"])?;
    other.run(&["resume", "--account", "moved"])?;
    let restored = backups::restore(site.store.path(), &site.node.path("secret"), Setup::new(Verb::Start)?).await?;
    succeeded(backups::run_cli(&restored, &["resume"])?)?;

    let in_restored = Http::new(restored.http(), site.shop.token.clone());
    for http in &[site.owner("copy").await?, other.owner("moved").await?, in_restored] {
        book(http, "before").await?;
        book(http, "after").await?;
        wait_for_alarm(http).await?;
        assert_eq!([ship(http).await?, balance(http).await?], ["completed", "102"]);
    }
    assert_eq!(other.public_count("desk-a-hook").await?, 2);
    site.run(&["account", "resume", "shop"])?;
    let served = || async { Ok(site.public_count("desk-a-hook").await.ok()) };
    assert_eq!(wait::until("the original", TIMEOUT, served).await?, 1);
    assert_eq!(balance(&site.shop).await?, "1");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_notification_that_was_delivered_since_the_point_is_not_delivered_again() -> Result<()> {
    let (site, project) = (Site::start().await?, TempDir::new()?);
    let (shop, name) = (&site.owner("shop").await?, json!({"name": "my-inbox"}));
    let grants = json!(["email:Send", "email:Status", "user:Read", "public:unsubscribe"]);
    std::fs::write(project.path().join("commons.toml"), format!("name = 'a'\n[services.my-inbox]\ngrants = {grants}"))?;
    let copy = project.path().join("services/my-inbox");
    tests::place::copy(&tests::applications::path("packages/notifications"), &copy)?;
    site.push(shop, &project)?;
    // The removal keeps the mail waiting until the backup has been taken.
    call(shop, "package/Remove", name).await?;
    let mail = json!({"user": "ann", "kind": "essential", "due": "2999-01-01T00:00:00Z", "status": "waiting"});
    for (table, record) in [("main/users", json!({"id": "ann", "token": "t"})), ("main/mails", mail)] {
        call(shop, "my-inbox.db/Create", json!({"table": table, "record": record})).await?;
    }
    let published = || async {
        Ok(call(shop, "my-inbox.event/Read", json!({"topic": "mails"})).await?["events"].get(0).map(|_| ()))
    };
    wait::until("the event", TIMEOUT, published).await?;
    site.back_up()?;

    let settled = || async {
        let mail = call(shop, "my-inbox.db/Read", json!({"table": "main/mails"})).await?["records"][0].clone();
        Ok((mail["status"] != "waiting").then_some(mail))
    };
    site.push(shop, &project)?;
    assert_eq!(wait::until("the delivery", TIMEOUT, settled).await?, Value::Null);
    site.restore("--account shop --replace")?;
    site.run(&["resume", "--account", "shop"])?;
    site.push(shop, &project)?;
    assert_eq!(wait::until("the restored delivery", TIMEOUT, settled).await?["status"], "unknown");
    site.node.check_no_panic()
}
