//! Tests what `commons push` must not change or remove.

use super::*;

const MISTAKES: &str = r#"[databases.fine]
[databases.app.tables.tasks]
rules.read = "true"
rules.create = "owner == "
[schedules.job]
callback = "http://127.0.0.1:9/"
interval = "sometimes"
[functions.broken]
file = "broken.js"
[functions.greedy]
file = "fine.js"
scopes = ["walet"]
private = true
[functions.keyless]
file = "fine.js"
env.KEY = "secret:missing"
private = true
[providers.github]
client_id = "a"
client_secret = "hunter2"
[files."a/"]
read = "anybody"
[files."b/"]
read = "everyone"
[apps.empty]
folder = "notes"
"#;

#[tokio::test]
async fn a_push_reports_every_mistake_with_its_line_number_before_changing_anything() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "mistaken").await?;
    project.write("commons.toml", MISTAKES)?;
    project.write("broken.js", "let a;\nlet b = = 2;")?;
    project.write("fine.js", "export default () => ({})")?;
    project.write("notes/todo.txt", "no page")?;
    project.write("migrations/1-typo.js", "export function migrat() {}")?;
    let errors = project.refused("push")?;
    let lines =
        ["4: databases", "7: schedules", "8: functions.broken", "12: functions", "16: functions", "20: providers"];
    assert_has(&errors, &lines.map(|line| format!("commons.toml:{line}")).each_ref().map(String::as_str));
    assert_has(
        &errors,
        &["toml:24: files", "toml:25: apps.empty", "1-typo.js: ", "9 mistakes, so nothing was changed"],
    );
    assert!(!errors.contains("hunter2"), "{errors}");

    let whole = project.with_folder("whole");
    whole.write("commons.toml", "[apps.whole]\nfolder = \".\"")?;
    whole.write("index.html", "<h1>Shop</h1>")?;
    for manifest in ["spa = true", "static = \"./\""] {
        whole.write("app.toml", manifest)?;
        assert_has(&whole.refused("push")?, &["would publish the whole project"]);
    }

    // The build has not run, so its missing folder is no further mistake.
    whole.write("commons.toml", "[apps.site]\nfolder = 'dist'\nbuild = 'true'\n[functions.f]\nfil = 'f.js'")?;
    assert!(!whole.refused("push")?.contains("not a folder"));

    // If the token's scopes allow only the first of two changes, the push makes neither.
    let weak = node.caller().new_token("mistaken", &["db", "secret", "space:read"]).await?;
    let weak = Project { http: weak, ..project.with_folder("weak") };
    weak.write("commons.toml", "[databases.fine]\n[files.\"a/\"]\nread = \"anybody\"")?;
    assert_has(&weak.refused("push")?, &["commons.toml:2: files", "space:write"]);
    assert_eq!(project.call("db.ListDatabases", json!({})).await?["databases"], json!([]));
    assert_eq!(project.call("secret.ListNotes", json!({})).await?["keys"], json!([]));
    node.check_no_panic()
}

const BEFORE: &str = r#"name = "mine"
[databases.app.tables.tasks]
rules = { read = "true", delete = "true" }
indexes = [{ fields = ["title"], unique = true }]
[databases.app.tables.old]
[databases.gone.tables.old]
[search.products]
read = "true"
[files."mine/"]
read = "anybody"
[files."other/"]
read = "users"
write = ""
[topics.jobs.groups.busy]
[topics.idle.groups.idle]
[mail.verification]
subject = "Mine"
[functions.mine]
file = "code.js"
[schedules.mine]
interval = "@yearly"
callback = "http://127.0.0.1:9/"
"#;

#[tokio::test]
async fn deletion_needs_prune_and_spares_data_and_entries_that_the_project_did_not_push() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "pruned").await?;
    let other = project.with_folder("other");
    other.write(
        "commons.toml",
        "name = \"other\"\n[files.\"other/\"]\nread = \"users\"\n[functions.other]\nfile = \"code.js\"",
    )?;
    project.write("commons.toml", BEFORE)?;
    for one in [&other, &project] {
        one.write("code.js", "export default () => ({})")?;
        one.done("push")?;
    }
    let reminder = json!({ "id": "reminder", "name": "a", "interval": "@yearly", "callback": "http://127.0.0.1:9/" });
    project.call("cron.Schedule", reminder).await?;
    let tables = ["app/tasks", "app/old", "gone/old"];
    for table in tables {
        project.call("db.Create", json!({ "table": table, "record": { "title": "a" } })).await?;
    }
    project.call("search.Index", json!({ "index": "products", "data": { "name": "tea" } })).await?;
    project.call("event.Publish", json!({ "topic": "jobs", "message": { "n": 1 } })).await?;
    let names = async |endpoint: &str, list: &str, field: &str| -> Result<Vec<Value>> {
        let reply = project.call(endpoint, json!({})).await?;
        Ok(reply[list].as_array().context("expected a list")?.iter().map(|item| item[field].clone()).collect())
    };

    project.write("commons.toml", "name = \"mine\"\n[databases.app.tables.tasks]\nrules.read = \"true\"")?;
    let pushed = project.done("push")?;
    assert_has(
        &pushed,
        &["tables.tasks.rules.delete: removed", "the index title of tables.tasks is not", "stop functions.mine"],
    );
    // Rules for files and mails hold no data, so they end without `--prune`.
    assert_has(&pushed, &["remove files", "remove mail.verification"]);
    assert_eq!(pushed.matches("remove ").count(), 2, "{pushed}");
    let tasks = json!({ "rules": { "read": "true" }, "indexes": [{ "fields": ["title"], "unique": true }] });
    let described = project.call("db.DescribeDatabase", json!({ "database": "app" })).await?;
    assert_eq!(described["tables"], json!({ "tasks": tasks, "old": {} }));
    assert_has(&project.done("push --prune --dry-run")?, &["remove functions.mine"]);
    assert_eq!(names("function.List", "functions", "name").await?, ["mine", "other"]);

    assert_has(&project.done("push --prune")?, &["keep topics.jobs.groups.busy", "remove topics.idle.groups.idle"]);
    assert_eq!(names("function.List", "functions", "name").await?, ["other"]);
    assert_eq!(names("cron.Jobs", "jobs", "id").await?, ["reminder"]);
    assert_eq!(names("space.ReadRules", "rules", "prefix").await?, ["other/"]);
    assert_eq!(names("search.ListIndexes", "indexes", "count").await?, [1]);
    assert!(!names("user.ListMailTemplates", "templates", "subject").await?.contains(&json!("Mine")));
    assert_eq!(project.call("search.ReadRules", json!({ "index": "products" })).await?["read"], "");
    for table in tables {
        assert_eq!(project.call("db.Count", json!({ "table": table })).await?["count"], 1, "{table}");
    }
    let again = project.done("push --prune")?;
    assert!(again.starts_with("keep topics.jobs.groups.busy") && !again.contains("remove "), "{again}");
    assert_eq!(other.done("push --prune")?, "");

    // A pulled `commons.toml` also lists databases that a program created. Pushing such an entry unchanged does not
    // make the project its owner.
    project.call("db.SetSchema", json!({ "database": "tenant", "tables": { "t": {} } })).await?;
    project.write("commons.toml", "name = \"third\"\n[databases.tenant.tables.t]")?;
    assert_eq!(project.done("push")?, "");
    project.write("commons.toml", "name = \"third\"")?;
    assert_has(&project.run("push --prune")?.err, &["databases.tenant: it is not in the file, but stays"]);
    project.call("db.Create", json!({ "table": "tenant/t", "record": { "a": 1 } })).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_undoes_manual_changes_and_reports_an_index_that_cannot_be_built() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "drifted").await?;
    project.write("code.js", "export default () => ({})")?;
    let text = "[functions.check]\nfile = \"code.js\"\nprivate = true\n[databases.app.tables.people]\n";
    project.write("commons.toml", text)?;
    project.done("push")?;
    let opened =
        json!({ "name": "check", "private": false, "scopes": ["*"], "timeout": 2, "env_vars": { "KEY": "hidden" } });
    project.call("function.Update", opened).await?;
    for id in ["a", "b"] {
        project.call("db.Create", json!({ "table": "app/people", "record": { "id": id, "mail": "same" } })).await?;
    }
    project.write("commons.toml", format!("{text}indexes = [{{ fields = [\"mail\"], unique = true }}]"))?;
    assert_has(&project.refused("push")?, &["the index mail could not be built"]);
    project.call("db.Delete", json!({ "table": "app/people", "id": "b" })).await?;
    assert_has(
        &project.done("push")?,
        &["update databases.app", "private: false -> true", "env.KEY: removed", "timeout: 2 -> 30"],
    );
    let function = project.call("function.Describe", json!({ "name": "check" })).await?["function"].take();
    assert_eq!([&function["scopes"], &function["env_vars"], &function["url"]], [&json!([]), &json!({}), &json!("")]);
    assert_eq!(project.done("push")?, "");
    node.check_no_panic()
}
