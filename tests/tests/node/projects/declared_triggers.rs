//! `[endpoints.NAME]` with `on`: its mistakes, and its way through pushes, rollbacks, pulls and packages.

use super::*;
use std::time::Duration;
use tests::{applications, wait};

const TABLE: &str = "[databases.shop.tables.orders]\nschema.properties = { amount = {}, note = {} }\n";
const API: &str = "[api]\nname = 'shop-api'\nmain = 'api.js'\nscopes = ['wallet']\n";
const ON: &str = "on = { table = 'shop/orders', ops = ['create', 'update'], changed = ['amount'] }\n";
const CODE: &str = "export async function Pay({ record }) {
  await commons.wallet.credit({ amount: record.FIELD, reference: 'order' });
  if (process.env.DOWN) throw new Error('the server is down');
}
export const Charge = Pay;
export function Other() {}";

async fn project(node: &Node, name: &str) -> Result<Project> {
    let mut project = Project::new(node, name).await?;
    project.http = node.caller().new_token(name, &["*", "account", "package"]).await?;
    project.write("api.js", CODE.replace("FIELD", "amount"))?;
    Ok(project)
}

fn push(project: &Project, file: String) -> Result<String> {
    project.write("commons.toml", file)?;
    project.done("push --prune")
}

async fn write(project: &Project, endpoint: &str, record: Value) -> Result<Value> {
    project.call(endpoint, json!({"table": "shop/orders", "record": record})).await
}

async fn reaches(project: &Project, endpoint: &str, balance: &str) -> Result<()> {
    wait::until(&format!("the balance {balance}"), Duration::from_secs(60), || async {
        Ok((project.call(endpoint, json!({})).await?["balance"] == balance).then_some(()))
    })
    .await
}

#[test]
fn triggers_get_their_changes_in_commons_test() -> Result<()> {
    let folder = applications::path("tests/tests/node/applications/declared_triggers");
    let ran = applications::run(&folder, &["--seeds", "1"])?;
    ensure!(ran.code == Some(0), "{}{}", ran.out, ran.err);
    Ok(())
}

#[tokio::test]
async fn waiting_changes_survive_a_removal_a_rollback_and_renames() -> Result<()> {
    let node = node().await?;
    let project = project(&node, "renames").await?;
    let other = "[endpoints.Other]\non.table = 'shop/orders'\n";
    push(&project, format!("{TABLE}{API}env.DOWN = 'yes'\n{other}[endpoints.Pay]\n{ON}"))?;
    write(&project, "db.Create", json!({"id": "a", "amount": 1})).await?;
    write(&project, "db.Update", json!({"id": "a", "note": "only for Other"})).await?;
    write(&project, "db.Update", json!({"id": "a", "amount": 10})).await?;
    write(&project, "db.Create", json!({"id": "b", "amount": 100})).await?;
    reaches(&project, "wallet.Balance", "101").await?;

    push(&project, format!("{TABLE}{API}env.DOWN = 'yes'\n{other}"))?;
    wait::until("three dead letters", Duration::from_secs(60), || async {
        let dead = project.call("event.DeadLetters", json!({"topic": "commons:changes/shop/orders"})).await?;
        Ok((dead["dead_letters"].as_array().map(Vec::len) == Some(3)).then_some(()))
    })
    .await?;
    project.done("rollback")?;

    project.write("api.js", CODE.replace("FIELD", "total"))?;
    let [table, on] = [TABLE, ON].map(|text| text.replace("amount", "total"));
    push(&project, format!("{table}renamed.amount = 'total'\n{API}[endpoints.Charge]\n{on}group = 'shop-api-on-pay'"))?;
    write(&project, "db.Update", json!({"id": "a", "amount": 1000})).await?;
    reaches(&project, "wallet.Balance", "1111").await?;
    assert_eq!(project.done("push --prune")?, "");

    let pulled = project.with_folder("pulled");
    pulled.done("pull")?;
    let file = std::fs::read_to_string(pulled.folder.join("commons.toml"))?;
    assert_has(&file, &["[endpoints.Charge]", "shop-api-on-pay", "changed = [\"total\"]"]);
    assert_eq!(pulled.done("push --prune --dry-run")?, "", "{file}");
    node.check_no_panic()
}

#[tokio::test]
async fn a_scheduled_endpoint_runs_and_is_pulled_and_removed() -> Result<()> {
    let node = node().await?;
    let project = project(&node, "scheduled").await?;
    let code = "export const Pay = ({ time }) => commons.wallet.credit({ amount: 1, reference: time });
        export function Other() {}";
    project.write("api.js", code)?;
    let test = "export async function paysEachNight(t) {
        await t.advance('2d');
        t.ok(Number((await t.owner.wallet.balance()).balance) > 0);
        await t.rejects(t.owner.function.call({ name: 'shop-api-on-pay' }), 'not_found');
    }";
    project.write("nightly.test.js", test)?;
    push(&project, format!("{API}[endpoints.Pay]\nschedule = '0 3 * * *'\n"))?;
    let ran = applications::run(&project.folder, &["--seeds", "1"])?;
    ensure!(ran.code == Some(0), "{}{}", ran.out, ran.err);
    assert_eq!(project.http.call("/v1/shop-api/Pay", &json!({})).await?.code, 404);

    let pulled = project.with_folder("pulled");
    pulled.done("pull")?;
    let file = std::fs::read_to_string(pulled.folder.join("commons.toml"))?;
    assert_has(&file, &["[endpoints.Pay]\nschedule = \"0 3 * * *\""]);
    assert_eq!(pulled.done("push --prune --dry-run")?, "", "{file}");

    let function = json!({"name": "shop-api-on-pay"});
    push(&project, format!("{TABLE}{API}[endpoints.Pay]\n{ON}"))?;
    assert_eq!(project.call("function.Describe", function.clone()).await?["function"]["schedule"], "");
    project.done("rollback")?;
    let described = project.call("function.Describe", function.clone()).await?["function"].take();
    assert_eq!([&described["schedule"], &described["topic"], &described["url"]], ["0 3 * * *", "", ""]);
    push(&project, format!("{TABLE}{API}[endpoints.Other]"))?;
    assert!(project.call("function.Describe", function).await.is_err());
    node.check_no_panic()
}

#[tokio::test]
async fn a_package_has_triggers_on_its_own_tables() -> Result<()> {
    let node = node().await?;
    let project = project(&node, "host").await?;
    project.write("services/a-shop/api.js", CODE.replace("FIELD", "amount"))?;
    project
        .write("services/a-shop/commons.toml", format!("{TABLE}[service]\nmain = 'api.js'\n[endpoints.Pay]\n{ON}"))?;
    push(&project, format!("{TABLE}[services.a-shop]"))?;
    write(&project, "db.Create", json!({"amount": 1})).await?;
    write(&project, "a-shop.db.Create", json!({"amount": 10})).await?;
    reaches(&project, "a-shop.wallet.Balance", "10").await?;

    let pulled = project.with_folder("pulled");
    pulled.done("pull")?;
    assert_eq!(pulled.done("push --prune --dry-run")?, "");
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_explains_mistakes_and_keeps_triggers_private() -> Result<()> {
    let node = node().await?;
    let project = project(&node, "mistakes").await?;
    for (keys, why) in [
        ("on = 'shop/orders'", "must be a table such as"),
        ("on.table = 'orders'", "must name a table of a database"),
        ("on.table = 'shop/order'", "declares no table shop/order"),
        ("on = { table = 'shop/orders', op = ['create'] }", "on.op: unknown key"),
        ("on = { table = 'shop/orders', ops = ['insert'] }", "one or more of create, update, delete"),
        ("on = { table = 'shop/orders', changed = 'note' }", "on.changed: must be a list"),
        ("on = { table = 'shop/orders', changed = ['amuont'] }", "declares no field amuont"),
        ("on = { table = 'shop/orders', changed = ['note.a'] }", "not a top-level field"),
        ("on = { table = 'shop/orders', ops = ['delete'], changed = ['note'] }", "applies only to updates"),
        ("on.table = 'shop/orders'\nvisitors = true", "nobody can call"),
        (
            "on.table = 'shop/orders'\n[endpoints.Other]\non.table = 'shop/orders'\ngroup = 'shop-api-on-pay'",
            "same group",
        ),
        ("schedule = 3", "must be a text such as"),
        ("schedule = 'nightly'", "schedule: "),
        ("schedule = ''", "schedule: "),
        ("schedule = '0 3 * * *'\nvisitors = true", "`schedule` is a trigger, which nobody can call"),
        ("schedule = '0 3 * * *'\non.table = 'shop/orders'", "not both"),
        ("[endpoints.Missing]\non.table = 'shop/orders'", "lacks Missing"),
    ] {
        project.write("commons.toml", format!("{TABLE}{API}[endpoints.Pay]\n{keys}"))?;
        assert_has(&project.refused("push")?, &[why]);
    }
    project.write("f.js", "export default () => ({})")?;
    for (key, is_private) in [("", true), ("private = false", false), ("private = true", true)] {
        project.write("commons.toml", format!("[functions.pay]\nfile = 'f.js'\ntopic = 'orders'\n{key}"))?;
        project.done("push")?;
        let described = project.call("function.Describe", json!({"name": "pay"})).await?;
        assert_eq!(described["function"]["private"], is_private, "{key}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_declared_trigger_handles_records_together_and_the_changes_of_each_in_order() -> Result<()> {
    let node = node().await?;
    let project = project(&node, "together").await?;
    // The first change of each record waits until those of all eight have begun.
    let code = "export async function Count({ id, record }) {
  if (record.n === 0) {
    await commons.cache.increment({ key: 'begun', value: 1 });
    for (let tries = 0; (await commons.cache.get({ key: 'begun' })).value !== '8'; tries++) {
      if (tries === 100) throw new Refusal('alone', 'the other changes have not begun');
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
  const { value } = await commons.cache.increment({ key: id, value: 1 });
  if (Number(value) === record.n + 1) await commons.wallet.credit({ amount: 1, reference: 'in order' });
}";
    project.write("main.js", code)?;
    let file = "name = 'together'
[api]
name = 'shop-api'
main = 'main.js'
scopes = ['cache', 'wallet']
[databases.shop.tables.orders]
[endpoints.Count]
on = { table = 'shop/orders' }
concurrency = 8";
    project.write("commons.toml", file)?;
    project.done("push")?;
    assert_eq!(project.done("push")?, "");
    for (n, op) in ["create", "update", "update"].into_iter().enumerate() {
        let write = |id| json!({"op": op, "table": "orders", "id": format!("order{id}"), "record": {"n": n}});
        project.call("db.Transact", json!({"database": "shop", "writes": Vec::from_iter((0..8).map(write))})).await?;
    }
    reaches(&project, "wallet.Balance", "24").await?;
    project.write("commons.toml", file.replace("concurrency = 8", "concurrency = 33"))?;
    assert_has(&project.refused("push")?, &["concurrency", "32"]);
    project.write("commons.toml", file.replace("concurrency = 8", ""))?;
    project.done("push")?;
    let described = project.call("function.Describe", json!({"name": "shop-api-on-count"})).await?;
    assert_eq!(described["function"]["concurrency"], 0);
    node.check_no_panic()
}
