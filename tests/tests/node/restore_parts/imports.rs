//! `commons import`, which works like a restore.

use super::*;

const WORKFLOW: &str = "export const order = workflow(async flow => {
    await flow.waitFor('go');
    await flow.step('pay', () => commons.call('wallet', 'Credit', {amount: 1, reference: 'r'}), {once: true});
})";
/// The hash of the password `U*U`.
const HASH: &str = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";

/// Lets the run go on, and returns how its step has ended.
async fn pay(shop: &Http) -> Result<Value> {
    call(shop, "workflow/Signal", json!({"name": "order", "id": "1", "signal": "go"})).await?;
    wait::until("the end of the run", TIMEOUT, || async {
        let mut shown = call(shop, "workflow/Status", json!({"name": "order", "id": "1"})).await?;
        Ok((shown["status"] != "running").then(|| shown["steps"][1]["status"].take()))
    })
    .await
}

#[tokio::test]
async fn an_import_is_paused_and_revives_nothing_even_if_it_is_interrupted() -> Result<()> {
    let site = Site::start().await?;
    let (shop, operator) = (&site.shop, site.node.caller());
    let log_in = async |id: &str| shop.call("/v1/user/Login", &json!({"username": id, "password": "U*U"})).await;
    for id in ["ann", "bob"] {
        let user = json!({"id": id, "username": id, "email": format!("{id}@example.com"), "password_hash": HASH});
        call(shop, "user/Create", user).await?;
    }
    let session = async || anyhow::Ok(json!({"session_id": log_in("ann").await?.done()?["session"]["id"]}));
    let (kept, ended) = (session().await?, session().await?);
    call(shop, "event/Publish", json!({"topic": "later", "message": {"n": 1}, "delay_ms": 3_600_000})).await?;
    shop.call_compiled("/v1/workflow/Deploy", json!({"source": WORKFLOW})).await?.done()?;
    call(shop, "workflow/Start", json!({"name": "order", "id": "1"})).await?;
    let export = site.node.path("export").display().to_string();
    site.run(&["export", "--account", "shop", &export])?;
    call(shop, "user/Logout", ended.clone()).await?;
    call(shop, "user/Delete", json!({"id": "bob"})).await?;
    ensure!(pay(shop).await? == "completed");

    let import = ["import", &export, "--account", "shop", "--replace"];
    let (address, token) = (site.node.listen().to_string(), site.node.token().unwrap_or_default());
    let connection = ["--node", &address, "--token", &token];
    let mut child = site.begin(import.into_iter().chain(connection).map(String::from).collect()).await?;
    child.kill()?;
    child.wait()?;
    let advice = run_cli(&site.node, &["doctor"])?;
    ensure!(advice.out.contains("--account shop --replace"), "{advice:?}");
    let report = site.run(&import)?;
    ensure!(report.contains("bob (1 in all)") && report.contains("commons resume --account shop"), "{report}");

    ensure!(log_in("bob").await?.json()?["reason"] == "user_suspended");
    call(shop, "user/ReadSession", kept).await?;
    ensure!(shop.call("/v1/user/ReadSession", &ended).await?.code == 404);
    ensure!(call(&operator, "_/Restores", json!({})).await?["paused"] == json!(["shop"]));
    ensure!(site.run(&["resume", "--account", "shop"])?.contains("resumed"));
    ensure!(pay(shop).await? == "unknown" && balance(shop).await? == "0");
    site.node.check_no_panic()
}

#[tokio::test]
async fn an_account_that_moves_back_keeps_its_newer_users() -> Result<()> {
    let (home, away) = (Site::start().await?, Site::start().await?);
    credit(&home.shop, 7).await?;
    call(&away.shop, "user/Create", json!({"username": "ann", "email": "ann@example.com", "password_hash": HASH}))
        .await?;
    let login = call(&away.shop, "user/Login", json!({"username": "ann", "password": "U*U"})).await?;
    let export = away.node.path("export").display().to_string();
    away.run(&["export", "--account", "shop", &export])?;

    let mut import = vec!["import", &export, "--account", "shop", "--replace"];
    let refused = run_cli(&home.node, &import)?;
    ensure!(refused.code == Some(1) && refused.err.contains("--export-is newer"), "{refused:?}");
    ensure!(balance(&home.shop).await? == "7");
    import.extend(["--export-is", "newer"]);
    home.run(&import)?;
    call(&home.shop, "user/ReadSession", json!({"session_id": login["session"]["id"]})).await?;
    home.node.check_no_panic()
}
