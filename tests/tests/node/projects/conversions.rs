//! Migrations that are functions of one record, and what a dry run finds in the real records.

use super::*;
use std::process::Stdio;
use std::time::Duration;
use tests::wait;

const FILE: &str = "name = 'shop'\n[databases.shop.tables.parts]\n[databases.shop.tables.items]\n";
const WAIT: Duration = Duration::from_secs(120);

/// Returns a project whose records have the prices from 1 to `count`, and their price as their id.
async fn shop(node: &Node, name: &str, count: u64) -> Result<Project> {
    let project = Project::new(node, name).await?;
    project.write("commons.toml", FILE)?;
    project.done("push")?;
    for writes in Vec::from_iter((1..=count).map(|n| json!({"id": n.to_string(), "record": {"price": n}}))).chunks(100)
    {
        project.call("db.Batch", json!({"table": "shop/items", "writes": writes})).await?;
    }
    Ok(project)
}

fn conversion(fills: &str, body: &str) -> String {
    format!(
        "export const table = 'shop/items', fills = [{fills}]; export function convert(record, {{ put }}) {{ {body} }}"
    )
}

async fn records(project: &Project, table: &str) -> Result<Value> {
    Ok(project.call("db.Read", json!({"table": table})).await?["records"].take())
}

async fn sum(project: &Project) -> Result<Option<f64>> {
    Ok(project.call("db.Aggregate", json!({"table": "shop/items", "field": "price"})).await?["sum"].as_f64())
}

/// Returns the reply or the error of a write.
async fn set_price(project: &Project, id: &str, price: u64) -> Result<Value> {
    let request = json!({"table": "shop/items", "id": id, "record": {"price": price}, "upsert": true});
    project.http.call("/v1/db/Update", &request).await?.json()
}

/// Starts a push, and waits until a record matches `query`.
async fn push_until(project: &Project, query: &str) -> Result<tokio::process::Child> {
    let mut command = tokio::process::Command::new(binary::commons()?);
    command.args(project.arguments("push")).env("COMMONS_WASM_CACHE", binary::wasm_cache()?);
    let push = command.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true).spawn()?;
    until_match(project, query).await.map(|()| push)
}

async fn until_match(project: &Project, query: &str) -> Result<()> {
    let request = json!({"table": "shop/items", "query": query});
    let matches = || async { Ok((project.call("db.Count", request.clone()).await?["count"] != 0).then_some(())) };
    wait::until(query, WAIT, matches).await
}

async fn kill(project: &Project, mut push: tokio::process::Child) -> Result<()> {
    push.kill().await?;
    project.http.call("/v1/secret/DeleteNote", &json!({"key": "commons-project/lock"})).await?;
    Ok(())
}

#[tokio::test]
async fn a_change_in_place_holds_its_table_and_continues_after_a_correction() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "corrected", 1100).await?;
    let failing_at = |id: u64| conversion("", &format!("record.price *= record.id == {id} ? NaN : 100"));
    project.write("migrations/1-cents.js", failing_at(1))?;
    assert_has(&project.refused("push")?, &["record 1: price: NaN cannot be stored"]);
    assert!(set_price(&project, "1", 1).await?["version"].is_string());

    project.write("migrations/1-cents.js", failing_at(1050))?;
    assert_has(&project.refused("push")?, &["record 1050: ", "shop/items takes no writes", "--step cancel"]);
    let error = set_price(&project, "1", 5).await?;
    assert_eq!(json!([error["code"], error["outcome"], error["source"]]), json!([503, "not_run", "service"]));

    std::fs::remove_file(project.folder.join("migrations/1-cents.js"))?;
    project.write("migrations/2-cents.js", failing_at(0))?;
    assert_has(&project.refused("push")?, &["1-cents has begun to convert shop/items"]);
    std::fs::rename(project.folder.join("migrations/2-cents.js"), project.folder.join("migrations/1-cents.js"))?;
    assert_has(
        &project.done("push --dry-run")?,
        &["get 503", " 100 records would change", "{price: 1001} -> {price: 100100}"],
    );
    project.done("push")?;
    assert_eq!(sum(&project).await?, Some(60_555_000.0));
    assert!(set_price(&project, "1", 5).await?["version"].is_string());
    node.check_no_panic()
}

#[tokio::test]
async fn migrations_of_one_table_apply_in_order_and_include_the_writes_after_a_failed_push() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "chained", 2).await?;
    let script = |body: &str| format!("export async function migrate() {{ {body} }}");
    project.write(
        "migrations/1-label.ts",
        conversion("'label'", "return { ...record, label: `$${record.price as number}` }"),
    )?;
    project.write("migrations/2-stop.js", script("throw new Error('not yet')"))?;
    project.refused("push")?;
    set_price(&project, "1", 7).await?;
    set_price(&project, "3", 9_007_199_254_740_993).await?;

    project.write("migrations/2-stop.js", script(""))?;
    project.write("migrations/3-cents.js", conversion("", "return { price: BigInt(record.price) * 100n }"))?;
    let calls = "await commons.call('db', 'Delete', { table: 'shop/items', id: '2' });
        await commons.call('db', 'Create', { table: 'shop/items', record: { id: '4', price: 1 } });
        await commons.call('db', 'Update', { table: 'shop/items', id: '4', record: { label: 'free' }, where: 'price == 1' })";
    project.write("migrations/4-script.js", script(calls))?;
    project.write(
        "migrations/5-split.js",
        conversion("", "put('parts', { id: record.id, label: record.label }); delete record.label"),
    )?;
    project.write("commons.toml", format!("{FILE}renamed = {{ price = 'cents' }}"))?;
    project.done("push --rerun")?;
    let items = project.call("db.ExportDatabase", json!({"database": "shop"})).await?;
    assert_eq!(
        items["records"],
        json!([{"cents": 700}, {"cents": 900_719_925_474_099_300_u64}, {"id": "4", "cents": 1}])
    );
    let parts =
        json!([{"id": "1", "label": "$7"}, {"id": "3", "label": "$9007199254740993"}, {"id": "4", "label": "free"}]);
    assert_eq!(records(&project, "shop/parts").await?, parts);
    node.check_no_panic()
}

#[tokio::test]
async fn a_migration_does_not_convert_what_a_later_one_wrote_before_the_push_failed() -> Result<()> {
    let node = node().await?;
    let seed = "await commons.call('db', 'Create', { table: 'shop/items', record: { price: 250 } })";
    for (name, is_cancelled) in [("seeded", false), ("cancelled", true)] {
        let project = shop(&node, name, 0).await?;
        project.write("migrations/1-cents.js", conversion("", "record.price *= 100"))?;
        project.write("migrations/2-seed.js", format!("export async function migrate() {{ {seed} }}"))?;
        project.write("migrations/3-stop.js", "export function migrate() { throw new Error('not yet') }")?;
        assert_has(&project.refused("push")?, &["not yet", "shop/items takes no writes"]);
        project.write("migrations/3-stop.js", "export function migrate() {}")?;
        if is_cancelled {
            project.call("db.Convert", json!({"table": "shop/items", "step": "cancel"})).await?;
            assert_has(&project.refused("push")?, &["1-cents was given up after 2-seed had begun"]);
        } else {
            project.done("push --rerun")?;
        }
        assert_eq!(sum(&project).await?, Some(250.0));
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_migration_cannot_delete_a_renamed_field_by_removing_its_earlier_name() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "renamed", 2).await?;
    project.write("commons.toml", format!("{FILE}renamed = {{ price = 'cents' }}"))?;
    project.write("migrations/1-rename.js", conversion("", "return { cents: record.price, price: undefined }"))?;
    assert_has(&project.refused("push")?, &["price: was renamed to cents", "do not remove price"]);
    assert_eq!(sum(&project).await?, Some(3.0));
    node.check_no_panic()
}

#[tokio::test]
async fn a_fill_converts_a_record_again_when_a_deletion_unsets_its_reference() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "unset").await?;
    project.write("commons.toml", format!("{FILE}references.part = 'parts unset'"))?;
    project.done("push")?;
    project.call("db.Create", json!({"table": "shop/parts", "record": {"id": "p"}})).await?;
    project.call("db.Create", json!({"table": "shop/items", "record": {"part": "p"}})).await?;
    project.write("migrations/1-whole.js", conversion("'whole'", "return { whole: !!record.part }"))?;
    project.write("migrations/2-stop.js", "export function migrate() { throw new Error('not yet') }")?;
    project.refused("push")?;
    assert_eq!(records(&project, "shop/items").await?[0]["whole"], true);
    project.call("db.Delete", json!({"table": "shop/parts", "id": "p"})).await?;
    project.write("migrations/2-stop.js", "export function migrate() {}")?;
    project.done("push --rerun")?;
    assert_eq!(records(&project, "shop/items").await?[0]["whole"], false);
    node.check_no_panic()
}

#[tokio::test]
async fn a_fill_follows_the_old_code_again_after_a_rollback_and_keeps_what_the_new_code_wrote() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "reopened", 2).await?;
    project.write("migrations/1-cents.js", conversion("'cents'", "return { cents: record.price * 100 }"))?;
    project.done("push")?;
    project.call("db.Update", json!({"table": "shop/items", "id": "2", "record": {"cents": 777}})).await?;
    project.done("rollback")?;
    for (id, price) in [("1", 5), ("2", 2), ("3", 3)] {
        set_price(&project, id, price).await?;
    }
    project.done("push")?;
    let items = records(&project, "shop/items").await?;
    assert_eq!(json!([0, 1, 2].map(|at| &items[at]["cents"])), json!([500, 777, 300]));
    node.check_no_panic()
}

#[tokio::test]
async fn a_field_that_the_new_code_fills_during_a_rollback_follows_the_old_code_too() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "overlapping", 3).await?;
    project.write("migrations/1-cents.js", conversion("'cents'", "return { cents: record.price * 100 }"))?;
    project.done("push")?;
    project.done("rollback")?;
    for id in ["1", "2", "3"] {
        let record = json!({"price": 7, "cents": 777});
        project.call("db.Update", json!({"table": "shop/items", "id": id, "record": record})).await?;
    }
    for (id, price) in [("1", 5), ("2", 7)] {
        set_price(&project, id, price).await?;
    }
    project.done("push")?;
    let items = records(&project, "shop/items").await?;
    assert_eq!(json!([0, 1, 2].map(|at| &items[at]["cents"])), json!([500, 777, 777]));
    node.check_no_panic()
}

#[tokio::test]
async fn a_dry_run_finds_misfits_duplicates_and_wrong_declarations_and_writes_nothing() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "surveyed", 5).await?;
    let before = records(&project, "shop/items").await?;
    let wanted = "backfill.status = 'open'\nindexes = [{ fields = ['size'], unique = true }]\n\
        schema = { required = ['size', 'status'], properties.price.maximum = 3 }";
    project.write("commons.toml", format!("{FILE}{wanted}"))?;
    let found = [
        "get 503 during the switch",
        "1: {} -> {size: 1}",
        "2 records would not fit",
        "index size, such as 5 (the same as 1)",
    ];
    for (body, parts) in [
        ("return { size: record.price % 4 }", &found[..]),
        ("try { record.size } catch {}", &["declares fills, but reads size"][..]),
        ("record.price += 1", &["declares fills, but changes price"][..]),
    ] {
        project.write("migrations/1-size.js", conversion("'size'", body))?;
        let output = project.run("push --dry-run")?;
        assert_has(&format!("{}{}", output.out, output.err), parts);
    }
    assert_eq!(records(&project, "shop/items").await?, before);
    node.check_no_panic()
}

#[tokio::test]
async fn a_migration_cannot_store_what_the_schema_forbids() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "checked", 2).await?;
    let schema = "schema.properties = { price.minimum = 1, size.enum = ['s'], look.properties.colour = {} }";
    project.write("commons.toml", format!("{FILE}{schema}"))?;
    let before = records(&project, "shop/items").await?;
    for (fills, body, field) in [
        ("", "return { look: { color: 'red' } }", "look.color"),
        ("'look'", "return { look: { color: 'red' } }", "look.color"),
        ("'weight'", "return { weight: 1 }", "weight"),
        ("'size'", "return { size: 'xl' }", "size"),
        ("", "record.price -= 1", "price"),
    ] {
        project.write("migrations/1-look.js", conversion(fills, body))?;
        assert_has(&project.refused("push")?, &["that the schema forbids", &format!("1 ({field}: "), "Nothing was"]);
    }
    assert_eq!(records(&project, "shop/items").await?, before);
    // Only the result of the last conversion must fit.
    project.write("migrations/2-back.js", conversion("", "record.price += 2"))?;
    project.done("push")?;
    assert_eq!(sum(&project).await?, Some(5.0));
    node.check_no_panic()
}

#[tokio::test]
async fn code_that_was_running_before_the_switch_cannot_write_an_old_value_after_it() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "overtaken", 1).await?;
    project
        .write("commons.toml", format!("{FILE}[functions.slow]\nprivate = false\nfile = 'slow.js'\nscopes = ['db']"))?;
    let slow = "export default async () => {
        const write = (record) => commons.call('db', 'Update', { table: 'shop/items', id: '1', record });
        await write({ begun: true });
        while (!(await commons.call('db', 'Count', { table: 'shop/parts' })).count) await new Promise((go) => setTimeout(go, 200));
        return write({ price: 2 }).catch(({ reason }) => ({ reason }));
    }";
    project.write("slow.js", slow)?;
    project.done("push")?;
    project.write("migrations/1-cents.js", conversion("", "record.price *= 100"))?;
    let pushing = async {
        until_match(&project, "begun == true").await?;
        ensure!(push_until(&project, "price == 100").await?.wait().await?.success());
        project.call("db.Create", json!({"table": "shop/parts", "record": {"id": "go"}})).await
    };
    let visitor = node.caller();
    let (reply, pushed) = tokio::join!(visitor.get("/fn/slow"), pushing);
    pushed?;
    assert_eq!((reply?.json()?, sum(&project).await?), (json!({"reason": "migrating"}), Some(100.0)));
    assert!(visitor.get("/fn/slow").await?.json()?["version"].is_string());
    node.check_no_panic()
}

#[tokio::test]
async fn a_script_that_reads_and_writes_resumes_exactly_after_an_exception_and_a_kill() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "resumed", 20).await?;
    let script = "export async function migrate(cursor) {
        const page = await commons.call('db', 'Read', { table: 'shop/items', limit: 10, cursor });
        for (const { id, price } of page.records) {
            if (id == 5 && !(await commons.call('db', 'Count', { table: 'shop/parts' })).count) throw new Error('halfway');
            if (id == 15) await new Promise((go) => setTimeout(go, 1500));
            await commons.call('db', 'Update', { table: 'shop/items', id, record: { price: price * 100 }, where: `price == ${price}` }, { key: id });
        }
        return { resume: page.cursor };
    }";
    project.write("migrations/1-cents.js", script)?;
    assert_has(&project.refused("push")?, &["halfway"]);
    project.call("db.Create", json!({"table": "shop/parts", "record": {"id": "go"}})).await?;
    kill(&project, push_until(&project, "price == 1400").await?).await?;
    project.done("push")?;
    assert_eq!(sum(&project).await?, Some(21_000.0));
    node.check_no_panic()
}

#[tokio::test]
async fn retries_read_the_converted_records_and_steps_wait_for_a_held_table() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "retried", 3).await?;
    let code = "[functions.double]\nprivate = true\nfile = 'f.js'\nscopes = ['db']\n[workflows.order]\nfile = 'w.js'\nscopes = ['db']";
    project.write("commons.toml", format!("{FILE}{code}"))?;
    let double =
        "const db = (endpoint, table, rest) => commons.call('db', endpoint, { table: `shop/${table}`, ...rest });
    async function double(id) {
        const { records: [{ price }] } = await db('Read', 'items', { id });
        await db('Create', 'parts', { record: { of: id } });
        if (id != 3 && !(await db('Count', 'parts', { query: 'of == \"3\"' })).count) throw new Error('too early');
        return db('Update', 'items', { id, record: { price: price * 2 } });
    }";
    project.write("f.js", format!("{double}\nexport default ({{ body }}) => double(body.id)"))?;
    let order = "export const order = workflow((flow) => flow.step('double', () => double('3'), { retries: 0 }))";
    project.write("w.js", format!("{double}\n{order}"))?;
    project.done("push")?;
    let token = project.http.token.clone().unwrap_or_default();
    let client = client::Client::builder().node(&project.node).token(token).connect().await?;
    let call = async |id: &str| {
        let request = json!({"name": "double", "request": {"id": id}});
        client.with_request_id(format!("double-{id}")).call_json("function", "Call", &request).await
    };
    assert!(call("1").await.is_err_and(|error| error.to_string().contains("too early")));

    // This is what a push leaves that is killed before its first batch.
    project.call("db.Convert", json!({"table": "shop/items", "name": "shop/1-cents", "step": "begin"})).await?;
    project.call("workflow.Start", json!({"name": "order", "id": "a"})).await?;
    let parts = || async { anyhow::Ok(records(&project, "shop/parts").await?.as_array().map_or(0, Vec::len)) };
    wait::until("the step", WAIT, || async { Ok((parts().await? == 2).then_some(())) }).await?;
    assert!(call("2").await.is_err_and(|error| error.is(&wire::Reason::unavailable("migrating"))));

    project.write("migrations/1-cents.js", conversion("", "record.price *= 100"))?;
    project.done("push")?;
    call("1").await?;
    call("2").await?;
    // The run has kept the code of the earlier release, which the converted table refuses.
    let run = json!({"name": "order", "id": "a"});
    let has_failed = |status: &Value| status["status"] == "failed";
    let failed = || async { Ok(Some(project.call("workflow.Status", run.clone()).await?).filter(has_failed)) };
    assert_has(&wait::until("the run", WAIT, failed).await?.to_string(), &["upgrade the code"]);
    assert_eq!(sum(&project).await?, Some(900.0));
    project.call("workflow.Retry", json!({"name": "order", "id": "a", "upgrade": true})).await?;
    until_match(&project, "price == 600").await?;
    assert_eq!((sum(&project).await?, parts().await?), (Some(1200.0), 3));
    node.check_no_panic()
}

#[tokio::test]
async fn a_field_is_not_dropped_if_its_conversion_leaves_records_that_do_not_fit() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "misspelt", 1).await?;
    project.write("commons.toml", format!("{FILE}schema.required = ['cost']\ndropped = ['price']"))?;
    project.write("migrations/1-cost.js", conversion("'cost'", "return { cost: record.prise }"))?;
    assert_has(&project.refused("push")?, &["delete the values of price", "1 record would not fit"]);
    project.write("migrations/1-cost.js", conversion("'cost'", "return { cost: record.price }"))?;
    project.done("push")?;
    assert_eq!(records(&project, "shop/items").await?, json!([{"id": "1", "cost": 1}]));
    node.check_no_panic()
}

#[tokio::test]
async fn the_doctor_reports_an_interrupted_conversion_and_a_push_refuses_it_once_it_was_cancelled() -> Result<()> {
    let mut clock = tests::faults::FastForward::new()?;
    let node = clock.install(Setup::new(Verb::Start)?.arg("--groups").arg("2")).start().await?;
    let project = shop(&node, "interrupted", 2).await?;
    project.write("migrations/1-cents.js", conversion("", "record.price *= 100"))?;
    project.write("migrations/2-fails.js", conversion("", "record.price = NaN"))?;
    project.refused("push")?;
    clock.advance(Duration::from_secs(60))?;
    let finding = || async {
        let report = node.caller().call("/v1/_/Doctor", &json!({})).await?.done()?;
        Ok(report["findings"]
            .as_array()
            .into_iter()
            .flatten()
            .map(Value::to_string)
            .find(|it| it.contains("shop/items")))
    };
    let found = wait::until("the doctor reports the table", WAIT, finding).await?;
    assert_has(&found, &["\"error\"", "shop/1-cents", "account interrupted", "commons push"]);
    let refusal = set_price(&project, "1", 1).await?.to_string();
    assert_has(&refusal, &["shop/items", "shop/1-cents was interrupted. Run `commons push` again"]);

    project.call("db.Convert", json!({"table": "shop/items", "step": "cancel"})).await?;
    std::fs::remove_file(project.folder.join("migrations/2-fails.js"))?;
    assert_has(&project.refused("push")?, &["1-cents", "it was cancelled", "--rerun"]);
    node.check_no_panic()
}

#[tokio::test]
async fn a_table_that_waits_for_a_long_script_of_its_push_is_not_reported_as_interrupted() -> Result<()> {
    let node = node().await?;
    let project = shop(&node, "patient", 1).await?;
    project.write("migrations/1-cents.js", conversion("", "record.price *= 100"))?;
    let endless = "export async function migrate(step = 0) {
        await commons.call('db', 'Update', { table: 'shop/items', id: '1', record: { step }, where: 'price == 100' });
        await new Promise((wake) => setTimeout(wake, 8000));
        return { resume: step + 1 };
    }";
    project.write("migrations/2-endless.js", endless)?;
    let _push = push_until(&project, "step >= 4").await?;
    assert_has(&set_price(&project, "1", 1).await?.to_string(), &["shop/1-cents is changing it"]);
    node.check_no_panic()
}

#[tokio::test]
async fn a_retry_cannot_save_a_record_that_was_returned_before_a_migration() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "returned").await?;
    project
        .write("commons.toml", format!("{FILE}[functions.double]\nprivate = true\nfile = 'f.js'\nscopes = ['db']"))?;
    let code = "export default async ({ body: { table } }) => {
        const { id, record } = await commons.call('db', 'Create', { table, record: { price: 1 }, returning: true });
        const { count } = await commons.call('db', 'Count', { table: 'shop/items', query: 'price == 100' });
        if (!count) throw new Error('too early');
        return commons.call('db', 'Update', { table, id, record: { price: record.price * 2 } });
    }";
    project.write("f.js", code)?;
    project.done("push")?;
    let token = project.http.token.clone().unwrap_or_default();
    let client = client::Client::builder().node(&project.node).token(token).connect().await?;
    let call = async |table: &str| {
        let request = json!({"name": "double", "request": {"table": format!("shop/{table}")}});
        client.with_request_id(format!("double-{table}")).call_json("function", "Call", &request).await
    };
    for table in ["items", "parts"] {
        assert!(call(table).await.is_err_and(|error| error.to_string().contains("too early")));
    }
    project.write("migrations/1-cents.js", conversion("", "record.price *= 100"))?;
    project.done("push")?;
    call("parts").await?;
    for _ in 0..2 {
        assert!(call("items").await.is_err_and(|error| error.to_string().contains("no retry can write")));
    }
    assert_eq!(sum(&project).await?, Some(100.0));
    node.check_no_panic()
}
