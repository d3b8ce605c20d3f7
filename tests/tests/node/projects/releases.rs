//! The stages of a release, its lock, and what a failed or killed push leaves behind.

use super::*;
use std::process::Stdio;
use std::time::Duration;
use tests::wait;

pub const CODE: &str = "[functions.which]\nfile = \"which.js\"\n[apps.site]\nfolder = \"site\"\n";
const LOCK: &str = "commons-project/lock";
/// A migration that lasts until the table `gate` has a record.
const WAITS: &str = r#"export async function migrate() {
    await new Promise((resolve) => setTimeout(resolve, 100));
    return { resume: !(await commons.call("db", "ListTables", {})).tables.includes("gate") };
}"#;

/// Returns a table whose records have exactly this text field.
pub fn posts(field: &str, more: &str) -> String {
    let schema = format!("required = ['{field}'], properties.{field}.type = 'string', additionalProperties = false");
    format!("[databases.app.tables.posts]\nschema = {{ {schema} }}\n{more}\n")
}

impl Project {
    /// Writes a function and an app that answer with `version`. The app's health check gets `status`.
    pub(super) fn write_code(&self, version: &str, status: u16) -> Result<()> {
        self.write("which.js", format!("export default () => ({{ version: '{version}' }})"))?;
        self.write("site/app.js", format!("export default () => new Response('{version}', {{ status: {status} }})"))
    }

    /// Returns what the function and the app answer.
    pub(super) async fn serving(&self) -> Result<Value> {
        let function = self.call("function.Call", json!({ "name": "which" })).await?;
        Ok(json!([function["response"]["version"], self.http.get("/apps/site/").await?.text()]))
    }

    pub(super) async fn post(&self, record: Value) -> Result<Value> {
        self.call("db.Create", json!({ "table": "app/posts", "record": record })).await
    }

    pub(super) async fn definitions(&self) -> Result<Value> {
        Ok(self.call("db.DescribeDatabase", json!({ "database": "app" })).await?["tables"].take())
    }

    /// Returns one field of each release, newest first.
    pub(super) fn releases(&self, field: &str) -> Result<Vec<Value>> {
        let token = self.http.token.clone().unwrap_or_default();
        let listed = commons_in(vec![], ["releases", "-o", "json", "--node", &self.node, "--token", &token])?.json()?;
        Ok(listed["releases"].as_array().context("no releases")?.iter().map(|it| it[field].clone()).collect())
    }

    pub(super) async fn visitor(&self) -> Result<Project> {
        let made = self.call("account.CreatePublishableToken", json!({ "scopes": ["db"] })).await?;
        Ok(Project { http: Http::new(self.http.at, made["secret"].as_str().map(String::from)), ..self.clone() })
    }

    /// Starts a push, and returns once it has reached its migrations.
    async fn start_migrating(&self) -> Result<tokio::process::Child> {
        let (log, mut command) = (self.folder.join("push.log"), tokio::process::Command::new(binary::commons()?));
        command.args(self.arguments("push")).env("COMMONS_WASM_CACHE", binary::wasm_cache()?);
        let child = command.stdout(Stdio::null()).stderr(std::fs::File::create(&log)?).kill_on_drop(true).spawn()?;
        let is_there = || async { Ok(std::fs::read_to_string(&log)?.contains(": migrate").then_some(())) };
        wait::until("the migration", Duration::from_secs(120), is_there).await?;
        Ok(child)
    }
}

#[tokio::test]
async fn the_old_release_keeps_serving_after_a_failure_in_any_stage() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "failing").await?;
    project.write("commons.toml", posts("title", CODE))?;
    project.write_code("old", 200)?;
    project.done("push")?;
    let before = project.definitions().await?;
    project.write("bad.wat", "(module (oops))")?;
    project.write_code("new", 500)?;
    for (stage, more) in [
        ("prepare", "[functions.bad]\nfile = 'bad.wat'"),
        ("check", ""),
        // This app may call the new functions, so it is checked after they have switched.
        ("switch", "scopes = ['function']\n[functions.added]\nfile = 'which.js'\n[files.'a/']\nread = 'anybody'"),
    ] {
        project.write("commons.toml", posts("name", &format!("rules.read = 'true'\n{CODE}{more}")))?;
        let failed = project.run("push")?;
        assert_eq!(failed.code, Some(1), "{failed:?}");
        assert_has(&failed.err, &[&format!("at the stage {stage}. The previous release keeps serving")]);
        assert_eq!((project.serving().await?, &project.definitions().await?), (json!(["old", "old"]), &before));
        assert_eq!(project.call("function.List", json!({})).await?["functions"][1], Value::Null);
        assert_eq!(project.call("app.List", json!({})).await?["services"][1], Value::Null);
        assert_eq!(project.call("space.ReadRules", json!({})).await?["rules"], json!([]));
    }

    // The old code can still edit a record to which a failed migration has added a field.
    project.post(json!({ "id": "a", "title": "a" })).await?;
    let edit = |record: Value| json!({ "table": "app/posts", "id": "a", "record": record, "where": "id == 'a'" });
    let adds = format!("await commons.call('db', 'Update', {})", edit(json!({ "name": "a" })));
    project.write("migrations/1-half.js", format!("export async function migrate() {{ {adds}; throw 'half' }}"))?;
    assert_has(&project.refused("push")?, &["half", "at the stage migrate. The previous release keeps serving"]);
    project.call("db.Update", edit(json!({ "title": "b" }))).await?;
    assert_eq!(project.definitions().await?["posts"]["rules"], Value::Null);
    assert_eq!(project.releases("status")?, ["failed", "failed", "failed", "failed", "done"]);
    node.check_no_panic()
}

#[tokio::test]
async fn one_push_runs_at_a_time_under_the_old_rules_and_the_next_finishes_a_killed_one() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "locked").await?;
    project.write("commons.toml", posts("title", "rules.create = 'true'"))?;
    project.done("push")?;
    let before = project.definitions().await?;
    let visitor = project.visitor().await?;
    let reads = async |table: &str| {
        let read = visitor.call("db.Read", json!({ "table": table })).await;
        read.is_ok_and(|page| page["records"] != json!([]))
    };
    let opened = "rules.read = 'true'\nfields.role = 'server'\n[databases.app.tables.news]\nrules.read = 'true'";
    project.write("commons.toml", posts("role", opened))?;
    project.write("migrations/1-waits.js", WAITS)?;
    assert_has(
        &project.done("push --dry-run")?,
        &["who may read posts: no end user -> anybody", "who may create posts: anybody", "who may set posts.role"],
    );

    let mut first = project.start_migrating().await?;
    assert_has(&project.refused("push")?, &["another push is running"]);
    assert_eq!(project.releases("status")?, ["running", "done"]);
    visitor.post(json!({ "title": "old form" })).await?;
    project.post(json!({ "role": "new form" })).await?;
    project.call("db.Create", json!({ "table": "app/news", "record": { "a": 1 } })).await?;
    for neither in [json!({ "title": "a", "role": "admin" }), json!({ "title": 1 }), json!({ "other": "a" })] {
        assert!(visitor.post(neither.clone()).await.is_err(), "{neither}");
    }
    assert!(!reads("app/posts").await && !reads("app/news").await);

    // A push that has lost its lock stops, and leaves the new holder's lock alone.
    project.call("secret.SetNote", json!({ "key": LOCK, "value": "other" })).await?;
    assert_eq!(first.wait().await?.code(), Some(1));
    assert_has(&std::fs::read_to_string(project.folder.join("push.log"))?, &["lost its lock"]);
    assert_eq!(project.call("secret.GetNote", json!({ "key": LOCK })).await?["value"], "other");
    project.call("secret.DeleteNote", json!({ "key": LOCK })).await?;
    assert_eq!(project.releases("status")?, ["interrupted", "done"]);

    project.start_migrating().await?.kill().await?;
    let held = project.call("secret.GetNote", json!({ "key": LOCK })).await?;
    assert!((1..=60).contains(&held["ttl"].as_str().context("no ttl")?.parse::<u32>()?), "{held}");
    project.call("secret.SetNote", json!({ "key": LOCK, "value": held["value"], "ttl": 1 })).await?;
    project.call("db.Create", json!({ "table": "gate", "record": { "a": 1 } })).await?;
    assert_has(&project.run("push")?.err, &["release 4: tighten", "1 records do not fit", "made 2 changes"]);
    assert!(reads("app/posts").await && reads("app/news").await);
    assert!(project.post(json!({ "title": "old form" })).await.is_err());

    // A rollback returns to the last complete release.
    project.done("rollback --force")?;
    assert_eq!(project.definitions().await?, before);
    node.check_no_panic()
}

#[tokio::test]
async fn a_new_field_that_only_a_new_rule_guards_is_closed_until_the_switch() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "guarded").await?;
    project.write("commons.toml", posts("title", "rules.create = 'true'"))?;
    project.done("push")?;
    project.write("commons.toml", posts("role", "rules.create = 'role == \"guest\"'"))?;
    project.write("migrations/1-waits.js", WAITS)?;
    let (visitor, mut push) = (project.visitor().await?, project.start_migrating().await?);
    visitor.post(json!({ "title": "a" })).await?;
    assert!(visitor.post(json!({ "role": "admin" })).await.is_err());
    project.call("db.Create", json!({ "table": "gate", "record": { "a": 1 } })).await?;
    assert!(push.wait().await?.success());
    visitor.post(json!({ "role": "guest" })).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn two_releases_arrive_in_one_push_and_an_old_checkout_needs_force() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "behind").await?;
    let old = project.with_folder("old");
    old.write("commons.toml", posts("minutes", "rules.read = 'true'"))?;
    old.done("push")?;
    old.post(json!({ "id": "a", "minutes": "5" })).await?;
    let newest = r##"[databases.app.tables.posts.schema]
        required = ["minutes", "status"]
        properties = { minutes."$ref" = "#/$defs/count", status.enum = ["open"] }
        "$defs".count.type = "integer"
        additionalProperties = false"##;
    project.write("commons.toml", newest)?;
    for (name, record) in [("1-status", json!({ "status": "open" })), ("2-minutes", json!({ "minutes": 5 }))] {
        let request = json!({ "table": "app/posts", "id": "a", "record": record, "where": "id == 'a'" });
        let script = format!("export async function migrate() {{ await commons.call('db', 'Update', {request}) }}");
        project.write(&format!("migrations/{name}.js"), script)?;
    }
    let pushed = project.run("push")?;
    assert!(pushed.code == Some(0) && !pushed.err.contains("warning"), "{pushed:?}");

    assert_has(&old.refused("push")?, &["lacks the migration 2-minutes", "--force"]);
    let same = project.with_folder("same");
    same.write("commons.toml", newest)?;
    assert_eq!(same.done("push")?, "");
    assert_has(&old.done("push --force")?, &["update databases.app"]);
    assert_eq!(project.releases("number")?, [3, 2, 1]);
    node.check_no_panic()
}
