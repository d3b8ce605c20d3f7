//! What keeps older code, waiting work and unintended callers away from the data of a new release.

use super::*;
use std::time::Duration;
use tests::wait;

const SHOP: &str = "name = 'shop'
functions.price = { file = 'price.js', scopes = ['db'], private = true }
apps.site = { folder = 'site', publishable = ['db'] }
[databases.shop.tables.items]
schema.properties = { price = {}, sold.format = 'date-time' }
";
const CENTS: &str = "export const table = 'shop/items', convert = ({ price }) => ({ price: price * 100 })";

impl Project {
    async fn shop(node: &Node) -> Result<Project> {
        let project = Project::new(node, "shop").await?;
        let code = "export default () => commons.db.create({ table: 'shop/items', record: { price: 1 } })";
        project.write("price.js", code)?;
        project.write("site/index.html", "hello")?;
        project.write_shop("")?;
        project.done("push")?;
        project.call("db.Create", json!({"table": "shop/items", "id": "tea", "record": {"price": 3}})).await?;
        Ok(project)
    }

    fn write_shop(&self, more: &str) -> Result<()> {
        self.write("commons.toml", format!("{SHOP}{more}"))
    }

    async fn tea(&self) -> Result<Value> {
        Ok(self.call("db.Read", json!({"table": "shop/items", "id": "tea"})).await?["records"][0].take())
    }
}

#[tokio::test]
async fn a_rollback_admits_the_code_that_a_conversion_has_replaced_under_another_name() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "shop").await?;
    let file = "functions.euros = { file = 'a.js', scopes = ['db'], private = true }\n[databases.shop.tables.items]";
    project.write("a.js", "export default () => commons.db.create({ table: 'shop/items', record: { price: 1 } })")?;
    project.write("commons.toml", file)?;
    project.done("push")?;
    project.write("commons.toml", file.replace("euros", "cents"))?;
    project.write("migrations/1-cents.js", CENTS)?;
    project.done("push --prune")?;
    project.done("rollback --force")?;
    project.call("function.Call", json!({"name": "euros"})).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_conversion_lists_pinned_runs_and_admits_only_code_that_knows_it() -> Result<()> {
    let node = node().await?;
    let project = Project::shop(&node).await?;
    let workflow = "[workflows.wait]\nfile = 'wait.js'\nscopes = ['db', 'wallet']";
    project.write("wait.js", "export const wait = workflow((flow) => flow.waitFor('go'))")?;
    project.write_shop(&format!("renamed.cost = 'price'\n{workflow}"))?;
    project.done("push")?;
    project.call("workflow.Start", json!({"name": "wait", "id": "first"})).await?;
    wait::until("the pin", Duration::from_secs(60), || async {
        Ok(project.call("workflow.Describe", json!({"name": "wait"})).await?["pinned"].get(0).map(drop))
    })
    .await?;
    project.write("migrations/1-cents.js", CENTS)?;
    project.write_shop(&format!("dropped = ['fax']\n{}", workflow.replace(", 'wallet'", "")))?;
    let reasons = ["version 1 (first)", "converts shop/items", "drops fax", "retires the name cost", "scope wallet"];
    assert_has(&project.refused("push")?, &[&reasons[..], &["`commons workflow upgrade wait`"]].concat());

    project.write_shop(workflow)?;
    for (command, release, oldest) in [
        ("push --force", "shop/2", json!(["shop/2"])),
        ("rollback --force", "shop/0", json!([])),
        ("push --force", "shop/2", json!(["shop/2"])),
    ] {
        project.done(command)?;
        assert_eq!(project.call("db.ReadConversion", json!({"table": "shop/items"})).await?["releases"], oldest);
        assert_has(&node.caller().get("/apps/site/commons.js").await?.text(), &[release]);
        project.call("function.Call", json!({"name": "price"})).await?;
    }
    assert_eq!(project.tea().await?["price"], 300);
    node.check_no_panic()
}

#[tokio::test]
async fn a_script_needs_versions_and_runs_once_even_if_the_secrets_are_deleted() -> Result<()> {
    let node = node().await?;
    let project = Project::shop(&node).await?;
    let script = "export async function migrate() {
      const tea = { table: 'shop/items', id: 'tea' }, { records, versions } = await commons.db.read(tea);
      await commons.db.update({ ...tea, record: { price: records[0].price + 1 }, if_version: versions[0] });
    }";
    project.write("migrations/2-raise.js", script.replace(", if_version: versions[0]", ""))?;
    assert_has(&project.refused("push")?, &["needs `if_version`"]);
    project.write("migrations/2-raise.js", script)?;
    project.done("push --rerun")?;
    let keys = project.call("secret.ListNotes", json!({"prefix": "commons-project/migrations/"})).await?;
    project.call("secret.DeleteNote", json!({"key": keys["keys"][0]})).await?;

    project.write("migrations/1-cents.js", CENTS)?;
    assert_has(&project.refused("push --rerun")?, &["2-raise has already run"]);
    std::fs::remove_file(project.folder.join("migrations/1-cents.js"))?;
    assert_has(&project.run("push")?.err, &["2-raise has lost its note", "up to date"]);
    assert_eq!(project.done("push --rerun")?, "");
    assert_eq!(project.tea().await?["price"], 4);
    node.check_no_panic()
}

#[tokio::test]
async fn a_filled_table_refuses_the_writes_of_the_earlier_release() -> Result<()> {
    let node = node().await?;
    let project = Project::shop(&node).await?;
    let write_as = async |release: &str| {
        let request = json!({"table": "shop/items", "id": "tea", "record": {"price": 9}});
        let headers = [("Commons-Release", release)];
        let reply = project.http.send("POST", "/v1/db/Update", &headers, request.to_string().as_bytes()).await?;
        anyhow::Ok(reply.json()?["reason"].take())
    };
    let fill =
        "export const table = 'shop/items', fills = ['cents'], convert = ({ price }) => ({ cents: price * 100 })";
    project.write("migrations/1-cents.js", fill)?;
    project.write_shop("schema.required = ['cents']")?;
    assert_has(&project.done("push")?, &["renew functions.price"]);
    assert_has(&node.caller().get("/apps/site/commons.js").await?.text(), &["shop/2"]);
    assert_eq!(write_as("shop/0").await?, "outdated_release");
    assert_eq!(project.tea().await?["cents"], 300);

    project.done("rollback")?;
    assert_eq!(write_as("shop/0").await?, Value::Null);
    project.done("push")?;
    assert_eq!(project.tea().await?["cents"], 900);
    assert_eq!([write_as("shop/0").await?, write_as("shop/2").await?], [json!("outdated_release"), Value::Null]);
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_that_brings_back_access_needs_force_outside_git() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "shop").await?;
    let write =
        |rule: &str| project.write("commons.toml", format!("[databases.app.tables.notes]\nrules.read = '{rule}'"));
    for rule in ["true", "owner == $user"] {
        write(rule)?;
        project.done("push")?;
    }
    write("true")?;
    assert_has(&project.refused("push")?, &["would bring back earlier access", "pass --force"]);
    project.done("push --force")?;
    // Closing the table again brings back less access.
    write("owner == $user")?;
    project.done("push")?;

    project.write("f.js", "export default () => ({})")?;
    for (file, command) in [("functions.open.file = 'f.js'", "push"), ("", "push"), ("", "push --prune")] {
        project.write("commons.toml", format!("databases.other.tables.t = {{}}\n{file}"))?;
        project.done(command)?;
        if file.is_empty() {
            project.write("commons.toml", "functions.open.file = 'f.js'")?;
            assert_has(&project.refused("push")?, &["would bring back earlier access"]);
        }
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_that_would_open_files_repeat_events_or_strand_values_needs_force() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "shop").await?;
    let file = "files.'scans/$user/'.read = 'owner'
        files.'unused/'.read = 'users'
        topics.orders.groups.hook.webhook_url = 'http://127.0.0.1:9/hook'
        search.products.fields = [{ name = 'price', type = 'number' }]
        databases.app.tables.notes.schema.properties.title = {}";
    project.write("commons.toml", file)?;
    project.done("push")?;
    project.call("space.Create", json!({"name": "scans/ann/a.txt", "object": "aGk="})).await?;
    project.call("db.Create", json!({"table": "app/notes", "record": {"title": "a"}})).await?;
    for (old, new, objection) in [
        ("scans/$user/", "photos/$user/", "without the rule for \"scans/$user/\""),
        ("scans/$user/", "scans/$user/new/", "without the rule for \"scans/$user/\""),
        ("files.", "images.", "without the rule for \"scans/$user/\""),
        ("groups.hook", "groups.other", "reach the URL twice"),
        ("title", "name", "may hold title"),
        ("'number'", "'string'", "search.products.fields: the index exists"),
    ] {
        project.write("commons.toml", file.replace(old, new))?;
        assert_has(&project.refused("push")?, &[objection, "--force"]);
    }
    // One rule gives way to a wider one, and the other has no files.
    project
        .write("commons.toml", file.replace("unused", "other").replace("$user/'.read = 'owner'", "'.read = 'users'"))?;
    project.done("push")?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_rollback_that_would_open_files_needs_force() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "shop").await?;
    for file in ["files.'other/'.read = 'users'", "files.'other/'.read = 'users'\nfiles.'scans/'.read = 'users'"] {
        project.write("commons.toml", file)?;
        project.done("push")?;
    }
    project.call("space.Create", json!({"name": "scans/a.txt", "object": "aGk="})).await?;
    assert_has(&project.refused("rollback")?, &["without the rule for \"scans/\"", "--force"]);
    project.done("rollback --force")?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_cancelled_conversion_does_not_resume_by_itself() -> Result<()> {
    let node = node().await?;
    let project = Project::shop(&node).await?;
    let fill = "export const table = 'shop/items', fills = ['cents'], convert = ({ price }) => ({ cents: price })";
    project.write("migrations/9-fails.js", "export function migrate() { throw new Error('stop') }")?;
    for conversion in [fill, CENTS] {
        project.write("migrations/1-cents.js", conversion)?;
        assert_has(&project.refused("push --rerun")?, &["stopped at the stage migrate"]);
        project.call("db.Convert", json!({"table": "shop/items", "step": "cancel"})).await?;
        assert_has(&project.refused("push")?, &["it was cancelled", "nothing was changed"]);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_rollback_closes_a_new_table_whose_records_refer_to_others() -> Result<()> {
    let node = node().await?;
    let project = Project::shop(&node).await?;
    let notes = "[databases.shop.tables.notes]\nreferences.item = 'items cascade'\nrules.read = 'true'";
    project.write_shop(&format!("fields.stock = 'server'\n{notes}"))?;
    project.done("push")?;
    project.call("db.Create", json!({"table": "shop/notes", "record": {"item": "tea"}})).await?;
    project.call("db.Update", json!({"table": "shop/items", "id": "tea", "record": {"stock": 1}})).await?;
    project.done("rollback")?;
    let database = project.call("db.DescribeDatabase", json!({"database": "shop"})).await?;
    assert_eq!(database["tables"]["notes"], json!({"references": {"item": "items cascade"}}));
    project.call("db.Update", json!({"table": "shop/items", "id": "tea", "record": {"price": 4}})).await?;
    project.write_shop("")?;
    assert_eq!(project.done("push --prune")?, "");
    node.check_no_panic()
}

#[tokio::test]
async fn a_function_with_a_trigger_has_a_public_url_only_if_it_asks() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "shop").await?;
    project.write("job.js", "export default () => ({})")?;
    let write = |keys: &str| project.write("commons.toml", format!("[functions.job]\nfile = 'job.js'\n{keys}"));
    let status = async |name: &str| anyhow::Ok(node.caller().get(&format!("/fn/{name}")).await?.code);
    write("topic = 'orders'\nprivate = false")?;
    project.done("push")?;
    write("topic = 'orders'")?;
    let preview = project.run("push --dry-run")?;
    assert_has(&preview.out, &["private: false -> true"]);
    assert_has(&preview.err, &["loses its public URL"]);
    project.done("push")?;
    assert_eq!(status("job").await?, 404);
    assert_eq!(project.done("push")?, "");
    write("")?;
    assert_has(&project.refused("push")?, &["would get a public URL"]);
    project.done("rollback")?;
    assert_eq!(status("job").await?, 200);

    for keys in ["topic = 'orders'\nprivate = false", ""] {
        write(keys)?;
        project.done("push")?;
        assert_eq!(status("job").await?, 200);
    }
    project.done("rollback --waiting-events deliver")?;
    let copy = project.with_folder("copy");
    copy.done("pull")?;
    assert_eq!(copy.done("push")?, "");
    assert_eq!(status("job").await?, 200);

    for keys in ["scopes = ['wallet:Credit']", "env.KEY = 'secret:key'"] {
        write(keys)?;
        assert_has(&project.refused("push --force")?, &["say who may call it"]);
    }

    let script = Project { folder: project.folder.join("job.js"), ..project.clone() };
    for (name, flag, expected) in [("closed", "", 404), ("open", " --public", 200)] {
        script.done(&format!("function deploy --name {name} --topic orders{flag}"))?;
        assert_eq!(status(name).await?, expected);
    }
    script.done("function deploy --name triggered")?;
    assert_has(&script.run("function deploy --name triggered --topic orders")?.err, &["lost its public URL"]);
    node.check_no_panic()
}
