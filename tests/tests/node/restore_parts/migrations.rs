//! A database that is restored to a moment before or during a migration.

use super::*;
use std::fs;

fn push(site: &Site, project: &TempDir, flags: &[&str]) -> Result<cli::CommandOutput> {
    let (node, token) = (site.node.listen().to_string(), site.shop.token.as_deref().context("no token")?);
    cli::commons([&["push", &*project.path().to_string_lossy(), "--node", &node, "--token", token], flags].concat())
}

async fn delete_the_secret_in(site: &Site, advice: &str) -> Result<()> {
    let key = advice.split([' ', ',']).find(|word| word.starts_with("commons-project/")).context("no secret")?;
    call(&site.shop, "secret/DeleteNote", json!({ "key": key })).await.map(drop)
}

#[tokio::test]
async fn a_push_finishes_a_conversion_that_a_restore_has_reopened_and_reports_an_undone_script() -> Result<()> {
    let (site, project) = (Site::start().await?, TempDir::new()?);
    let (shop, folder) = (&site.shop, project.path());
    let push = |flags: &[&str]| push(&site, &project, flags);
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
    fs::remove_file(folder.join("migrations/1-cents.js"))?;
    let warning = succeeded(push(&[])?)?;
    ensure!(warning.contains("during the migration 1-cents") && create().await?.code == 503, "{warning}");
    fs::write(folder.join("migrations/1-cents.js"), cents)?;
    let printed = succeeded(push(&[])?)?;
    ensure!(printed.contains("1-cents runs again") && printed.contains("2-waits, which does not run"), "{printed}");
    call(shop, "db/RecordMigration", json!({"database": "app", "name": "shop/2-waits"})).await?;
    ensure!(!succeeded(push(&[])?)?.contains("migration"));
    create().await?.done()?;
    let totals = call(shop, "db/Aggregate", json!({"table": "app/items", "field": "price"})).await?;
    ensure!(totals["sum"] == 101.0, "{totals}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_push_drops_no_field_whose_conversion_a_restore_has_undone() -> Result<()> {
    let (site, project) = (Site::start().await?, TempDir::new()?);
    let (file, folder) = ("name = 'shop'\n[databases.app.tables.items]", project.path());
    fs::write(folder.join("commons.toml"), file)?;
    succeeded(push(&site, &project, &[])?)?;
    call(&site.shop, "db/Create", json!({"table": "app/items", "record": {"id": "a", "price": 1}})).await?;
    site.back_up()?;
    fs::create_dir(folder.join("migrations"))?;
    let fill = "export const table = 'app/items', fills = ['cents'], convert = ({ price }) => ({ cents: price })";
    fs::write(folder.join("migrations/1-copy.js"), fill)?;
    let scale = "export const table = 'app/items', convert = ({ cents }) => ({ cents: 100 * cents })";
    fs::write(folder.join("migrations/2-scale.js"), scale)?;
    succeeded(push(&site, &project, &[])?)?;
    fs::write(folder.join("commons.toml"), format!("{file}\ndropped = ['price']"))?;
    succeeded(push(&site, &project, &[])?)?;

    ensure!(site.restore("--account shop --database app --replace")?.contains("Push the project"));
    let refusal = push(&site, &project, &[])?.err;
    ensure!(refusal.contains("would delete the values of price"), "{refusal}");
    succeeded(push(&site, &project, &["--rerun"])?)?;
    let read = call(&site.shop, "db/Read", json!({"table": "app/items"})).await?;
    ensure!(read["records"] == json!([{"id": "a", "cents": 100}]), "{read}");

    // After a write, nobody can tell which values have the new form.
    site.restore("--account shop --database app --replace")?;
    call(&site.shop, "db/Update", json!({"table": "app/items", "id": "a", "record": {"price": 1}})).await?;
    let refusal = push(&site, &project, &["--rerun"])?.err;
    ensure!(refusal.contains("would delete the values of price") && refusal.contains("written since"), "{refusal}");
    delete_the_secret_in(&site, &refusal).await?;
    succeeded(push(&site, &project, &["--rerun"])?)?;
    let read = call(&site.shop, "db/Read", json!({"table": "app/items"})).await?;
    ensure!(read["records"] == json!([{"id": "a", "cents": 100}]), "{read}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_plain_push_does_not_repeat_a_faulty_conversion_that_a_restore_has_undone() -> Result<()> {
    let (site, project) = (Site::start().await?, TempDir::new()?);
    let folder = project.path();
    fs::write(folder.join("commons.toml"), "name = 'shop'\n[databases.app.tables.items]")?;
    succeeded(push(&site, &project, &[])?)?;
    call(&site.shop, "db/Create", json!({"table": "app/items", "record": {"id": "a", "price": 1}})).await?;
    site.back_up()?;
    fs::create_dir(folder.join("migrations"))?;
    let faulty = "export const table = 'app/items', convert = ({ price }) => ({ price: 10 * price })";
    fs::write(folder.join("migrations/1-faulty.js"), faulty)?;
    succeeded(push(&site, &project, &[])?)?;

    site.restore("--account shop --database app --replace")?;
    fs::write(folder.join("migrations/2-corrected.js"), faulty.replace("10", "100"))?;
    let printed = succeeded(push(&site, &project, &[])?)?;
    let read = call(&site.shop, "db/Read", json!({"table": "app/items"})).await?;
    ensure!(read["records"] == json!([{"id": "a", "price": 100}]), "{read}");
    ensure!(printed.contains("1-faulty. To repeat it, push with --rerun"), "{printed}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_renamed_project_repeats_no_conversion_that_a_restore_has_kept() -> Result<()> {
    let (site, project) = (Site::start().await?, TempDir::new()?);
    let folder = project.path();
    let push_as = |name: &str| {
        fs::write(folder.join("commons.toml"), format!("name = '{name}'\n[databases.app.tables.items]"))?;
        succeeded(push(&site, &project, &["--rerun"])?)
    };
    push_as("shop")?;
    call(&site.shop, "db/Create", json!({"table": "app/items", "record": {"id": "a", "price": 1}})).await?;
    fs::create_dir(folder.join("migrations"))?;
    let cents = "export const table = 'app/items', convert = ({ price }) => ({ price: 100 * price })";
    fs::write(folder.join("migrations/1-cents.js"), cents)?;
    push_as("shop")?;
    site.back_up()?;
    push_as("store")?;
    fs::write(folder.join("migrations/1-cents.js"), format!("{cents};"))?;

    site.restore("--account shop --database app --replace")?;
    push_as("store")?;
    let read = call(&site.shop, "db/Read", json!({"table": "app/items"})).await?;
    ensure!(read["records"] == json!([{"id": "a", "price": 100}]), "{read}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_push_reports_the_undone_conversions_that_it_cannot_repeat() -> Result<()> {
    let (mut site, project) = (Site::start().await?, TempDir::new()?);
    let folder = project.path();
    fs::write(folder.join("commons.toml"), "name = 'shop'\n[databases.app.tables.items]")?;
    succeeded(push(&site, &project, &[])?)?;
    site.back_up()?;
    fs::create_dir(folder.join("migrations"))?;
    let copy = "export const table = 'app/items', convert = ({ price }) => ({ cents: price })";
    fs::write(folder.join("migrations/1-copy.js"), copy)?;
    let scale = "export const table = 'app/items', convert = ({ cents }) => ({ cents: 100 * cents })";
    fs::write(folder.join("migrations/2-scale.js"), scale)?;
    succeeded(push(&site, &project, &[])?)?;
    site.restore("--account shop --database app --replace")?;

    fs::write(folder.join("migrations/1-copy.js"), format!("{copy}, fills = ['cents']"))?;
    let printed = succeeded(push(&site, &project, &["--rerun", "--dry-run"])?)?;
    ensure!(printed.contains("2-scale, which does not run again, because it would run out of order"), "{printed}");

    site.shop = site.node.caller().new_token("shop", &["secret", "db:DescribeDatabase", "db:SetSchema"]).await?;
    let printed = succeeded(push(&site, &project, &["--rerun", "--dry-run"])?)?;
    ensure!(printed.contains("1-copy, which does not run again, because this token lacks"), "{printed}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_rename_that_is_repeated_after_a_restore_keeps_the_field_in_earlier_events() -> Result<()> {
    let site = Site::start().await?;
    let define = async |field: &str, renamed: Value| {
        let table = json!({"topic": "items", "schema": {"required": [field]}, "renamed": renamed});
        call(&site.shop, "db/SetSchema", json!({"database": "app", "tables": {"items": table}})).await
    };
    define("price", json!({})).await?;
    // The node itself answers the webhook with an error.
    let url = format!("http://{}/v1/missing/Endpoint", site.node.listen());
    call(&site.shop, "event/ConfigureGroup", json!({"topic": "items", "group": "g", "max_attempts": 1})).await?;
    call(&site.shop, "event/SetWebhook", json!({"topic": "items", "group": "g", "url": url})).await?;
    call(&site.shop, "db/Create", json!({"table": "app/items", "record": {"price": 7}})).await?;
    site.back_up()?;
    define("fee", json!({"price": "fee"})).await?;
    site.restore("--account shop --database app --replace")?;
    define("fee", json!({"price": "fee"})).await?;
    let letter = || async {
        Ok(call(&site.shop, "event/DeadLetters", json!({"topic": "items"})).await?["dead_letters"].get(0).cloned())
    };
    let letter = tests::wait::until("the webhook has failed", std::time::Duration::from_secs(60), letter).await?;
    ensure!(letter["message"]["record"]["fee"] == 7, "{letter}");
    site.node.check_no_panic()
}

const PROJECT_FILE: &str = "name = 'shop'\n[databases.app.tables.items]";
const DOUBLES: &str = "export const table = 'app/items'; export function convert(record) {
    for (const field of ['price', 'tax', 'fee']) if (field in record) record[field] *= 2 }";

/// Backs up a table with one record, and then pushes `file` with a conversion that doubles the record's amounts.
async fn doubled_after_a_backup(file: &str) -> Result<(Site, TempDir)> {
    let (site, project) = (Site::start().await?, TempDir::new()?);
    let folder = project.path();
    fs::write(folder.join("commons.toml"), PROJECT_FILE)?;
    succeeded(push(&site, &project, &[])?)?;
    call(&site.shop, "db/Create", json!({"table": "app/items", "record": {"id": "a", "price": 1}})).await?;
    site.back_up()?;
    fs::write(folder.join("commons.toml"), file)?;
    fs::create_dir(folder.join("migrations"))?;
    fs::write(folder.join("migrations/1-double.js"), DOUBLES)?;
    succeeded(push(&site, &project, &[])?)?;
    Ok((site, project))
}

async fn first_item(site: &Site) -> Result<Value> {
    Ok(call(&site.shop, "db/Read", json!({"table": "app/items", "id": "a"})).await?["records"][0].take())
}

#[tokio::test]
async fn repeated_conversions_keep_their_order_with_backfills() -> Result<()> {
    let file = format!("{PROJECT_FILE}\nbackfill.tax = 3");
    let (site, project) = doubled_after_a_backup(&file).await?;
    fs::write(project.path().join("commons.toml"), format!("{file}\nbackfill.fee = 5"))?;
    fs::write(project.path().join("migrations/2-triple.js"), DOUBLES.replace('2', "3"))?;
    succeeded(push(&site, &project, &[])?)?;
    let expected = json!({"id": "a", "price": 6, "tax": 18, "fee": 15});
    assert_eq!(first_item(&site).await?, expected);

    site.restore("--account shop --database app --replace")?;
    let preview = succeeded(push(&site, &project, &["--rerun", "--dry-run"])?)?;
    succeeded(push(&site, &project, &["--rerun"])?)?;
    assert_eq!(first_item(&site).await?, expected);
    ensure!(preview.contains("fee: 15"), "{preview}");

    site.restore("--account shop --database app --replace")?;
    succeeded(push(&site, &project, &[])?)?;
    let printed = succeeded(push(&site, &project, &["--rerun"])?)?;
    ensure!(printed.contains("backfill that was declared after") && first_item(&site).await?["fee"] == 5, "{printed}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_second_restore_hides_neither_an_undone_conversion_nor_a_write_before_its_backup() -> Result<()> {
    let (site, project) = doubled_after_a_backup(PROJECT_FILE).await?;
    let restore = || site.restore("--account shop --database app --replace");
    restore()?;
    site.back_up()?;
    restore()?;
    succeeded(push(&site, &project, &["--rerun"])?)?;
    assert_eq!(first_item(&site).await?["price"], 2);

    restore()?;
    call(&site.shop, "db/Update", json!({"table": "app/items", "id": "a", "record": {"price": 8}})).await?;
    site.back_up()?;
    restore()?;
    let printed = succeeded(push(&site, &project, &["--rerun"])?)?;
    ensure!(printed.contains("written since") && first_item(&site).await?["price"] == 8, "{printed}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_forced_rollback_opens_the_table_of_an_interrupted_repetition() -> Result<()> {
    let (site, project) = doubled_after_a_backup(PROJECT_FILE).await?;
    site.restore("--account shop --database app --replace")?;
    fs::write(project.path().join("migrations/2-fails.js"), "export function migrate() { throw new Error('no') }")?;
    ensure!(push(&site, &project, &["--rerun"])?.err.contains("app/items takes no writes"));
    let (node, token) = (site.node.listen().to_string(), site.shop.token.as_deref().context("no token")?);
    succeeded(cli::commons(["rollback", "--force", "--node", &node, "--token", token])?)?;
    call(&site.shop, "db/Create", json!({"table": "app/items", "record": {"price": 1}})).await?;
    site.node.check_no_panic()
}
