//! A database that is restored to a moment during a migration.

use super::*;
use std::fs;

#[tokio::test]
async fn a_push_reports_a_migration_that_a_restore_has_reopened_and_its_advice_finishes_it() -> Result<()> {
    let (site, project) = (Site::start().await?, TempDir::new()?);
    let (shop, folder) = (&site.shop, project.path());
    let (node, token) = (site.node.listen().to_string(), shop.token.as_deref().context("no token")?);
    let push = |flags: &[&str]| {
        cli::commons([&["push", &*folder.to_string_lossy(), "--node", &node, "--token", token], flags].concat())
    };
    let create = async || shop.call("/v1/db/Create", &json!({"table": "app/items", "record": {"price": 1}})).await;
    fs::write(folder.join("commons.toml"), "name = 'shop'\n[databases.app.tables.items]")?;
    succeeded(push(&[])?)?;
    create().await?.done()?;
    fs::create_dir(folder.join("migrations"))?;
    let cents = "export const table = 'app/items'; export function convert(record) { record.price *= 100 }";
    fs::write(folder.join("migrations/1-cents.js"), cents)?;
    let waits = "export async function migrate() { await commons.secret.get({ key: 'open' }) }";
    fs::write(folder.join("migrations/2-waits.js"), waits)?;
    ensure!(push(&[])?.err.contains("app/items takes no writes"));
    site.back_up()?;
    call(shop, "secret/Set", json!({"key": "open", "value": "yes"})).await?;
    succeeded(push(&[])?)?;

    site.restore("--account shop --database app --replace")?;
    let warning = succeeded(push(&[])?)?;
    ensure!(warning.contains("during the migration 1-cents") && create().await?.code == 503, "{warning}");
    let key = warning.split([' ', ',']).find(|word| word.starts_with("commons-project/")).context("no secret")?;
    call(shop, "secret/Delete", json!({ "key": key })).await?;
    ensure!(push(&[])?.err.contains("pass --rerun"));
    succeeded(push(&["--rerun"])?)?;
    ensure!(!succeeded(push(&[])?)?.contains("1-cents"));
    create().await?.done()?;
    let totals = call(shop, "db/Aggregate", json!({"table": "app/items", "field": "price"})).await?;
    ensure!(totals["sum"] == 101.0, "{totals}");
    site.node.check_no_panic()
}
