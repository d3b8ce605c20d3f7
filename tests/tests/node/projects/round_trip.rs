//! Tests that a pushed project can be pulled and then pushed to another account.

use super::*;
use std::process::Stdio;
use std::time::Duration;
use tests::wait;

const SECRETS: [(&str, &str); 3] = [
    ("hook-url", "http://127.0.0.1:9/hidden-path"),
    ("hook-key", "whsec_aGlkZGVuaGlkZGVuaGlkZGVuaGlkZGVu"),
    ("bearer", "Bearer hidden-token\n"),
];

/// Returns the files below a folder by their relative paths.
fn contents(folder: &std::path::Path) -> Result<Vec<(PathBuf, Vec<u8>)>> {
    let all = tests::place::contents(folder)?.into_iter();
    all.map(|(path, content)| Ok((path.strip_prefix(folder)?.into(), content))).collect()
}

/// Returns the number of tokens, and the versions of the secrets and deployments. The secrets include those in which a
/// push records what it has done.
async fn versions(project: &Project) -> Result<Vec<Value>> {
    let mut versions =
        vec![project.call("account.ListTokens", json!({})).await?["tokens"].as_array().map(Vec::len).into()];
    for key in project.call("secret.ListNotes", json!({})).await?["keys"].as_array().context("no keys")? {
        versions.push(project.call("secret.GetNote", json!({ "key": key })).await?["version"].take());
    }
    versions.push(project.call("function.Versions", json!({ "name": "greet" })).await?);
    versions.push(project.call("app.Versions", json!({ "name": "shop" })).await?);
    Ok(versions)
}

#[tokio::test]
async fn a_pulled_project_sets_up_an_empty_account_and_a_second_push_changes_nothing() -> Result<()> {
    let node = node().await?;
    let (first, second) = (Project::new(&node, "first").await?, Project::new(&node, "second").await?);
    for (key, value) in SECRETS {
        for project in [&first, &second] {
            project.call("secret.Set", json!({ "key": key, "value": value })).await?;
        }
    }
    // Use a byte order mark and CRLF line endings, as Notepad does.
    first.write("commons.toml", format!("\u{feff}{}", include_str!("everything.toml").replace('\n', "\r\n")))?;
    first.write("greet.ts", "export default (): object => ({ text: process.env.GREETING })")?;
    first.write("counter.js", "export class Counter { state = { n: 0 }; add() { return ++this.state.n } }")?;
    first.write("welcome.js", "export const welcome = workflow(async (flow) => flow.sleep(1))")?;
    first.write("site/index.html", "<h1>Shop</h1>")?;
    first
        .write("site/img/noise.bin", (0..600_000u64).map(|n| (n.wrapping_pow(5) % 65_521) as u8).collect::<Vec<_>>())?;

    assert_has(&first.done("push --dry-run")?, &["create databases.My-Shop", "update sign_in", "create apps.shop"]);
    assert_eq!(first.call("db.ListDatabases", json!({})).await?["databases"], json!([]));
    assert_eq!(first.call("secret.List", json!({})).await?["keys"].as_array().map(Vec::len), Some(SECRETS.len()));
    let pushed = first.run("push")?;
    assert!(pushed.code == Some(0) && !format!("{pushed:?}").contains("hidden"), "{pushed:#?}");
    let before = versions(&first).await?;
    assert_eq!(first.done("push --prune")?, "");
    assert_eq!(versions(&first).await?, before);

    let pulled = Project { folder: second.folder.clone(), ..first.clone() };
    pulled.done("pull")?;
    let text = std::fs::read_to_string(pulled.folder.join("commons.toml"))?;
    assert!(!text.contains("hidden") && !text.contains("whsec_") && !text.contains("cmn_"), "{text}");
    for line in include_str!("everything.toml").lines().filter(|line| line.starts_with('[')) {
        assert_has(&text, &[&line.replace("My-Shop", "my_shop").replace("Orders", "orders")]);
    }
    assert_has(
        &text,
        &["18446744073709551615", "concurrency = 2", "GREETING = \"hello\"", "secret:hook-url", "guests = true"],
    );
    assert!(contents(&pulled.folder.join("apps/shop"))? == contents(&first.folder.join("site"))?);
    assert_eq!(pulled.done("push --dry-run")?, "", "the pulled project must match the account it came from");

    second.done("push")?;
    let again = second.with_folder("again");
    again.done("pull")?;
    assert_eq!(std::fs::read_to_string(again.folder.join("commons.toml"))?, text);
    assert!(contents(&again.folder)? == contents(&second.folder)?);
    assert_eq!(second.done("push")?, "");
    assert_eq!(second.call("function.Call", json!({ "name": "greet" })).await?["response"]["text"], "hello");
    let add = json!({ "class": "Counter", "key": "a", "method": "add" });
    assert_eq!(second.call("actor.Call", add).await?["result"], 1);
    let url = second.call("app.Status", json!({ "name": "shop" })).await?["service"]["url"].take();
    let templates = second.call("user.ListMailTemplates", json!({})).await?.to_string();
    assert_has(&templates, &[&format!("{}welcome", url.as_str().context("the app has no URL")?)]);
    let config = node.caller().get("/apps/shop/commons.json").await?.json()?;
    let page = Http::new(node.http(), config["token"].as_str().map(String::from));
    assert_eq!(page.call("/v1/db/Read", &json!({ "table": "my_shop/logs" })).await?.code, 200);
    assert_eq!(page.call("/v1/secret/List", &json!({})).await?.code, 403);

    // When a secret changes, the next push must update the provider and the schedule, which hold copies of its old
    // value.
    second.call("secret.Set", json!({ "key": "bearer", "value": "Bearer other" })).await?;
    let pushed = second.done("push")?;
    assert_has(&pushed, &["update providers.github", "update schedules.yearly"]);
    assert!(!pushed.contains("functions") && !pushed.contains("other"), "{pushed}");

    // A rollback brings back every kind of entry that a push has pruned.
    let app = text.split("\n[").find(|section| section.starts_with("apps.shop]")).context("no app")?;
    second.write("commons.toml", format!("{}\n[{app}", text.split("\n[").next().unwrap_or_default()))?;
    assert_has(&second.done("push --prune")?, &["remove functions.greet", "remove providers.github"]);
    second.done("rollback --waiting-events deliver")?;
    assert_eq!(again.done("push --dry-run")?, "");
    node.check_no_panic()
}

#[tokio::test]
async fn a_pull_writes_references_instead_of_values_that_may_be_secret() -> Result<()> {
    let node = node().await?;
    let (first, second) = (Project::new(&node, "first").await?, Project::new(&node, "second").await?);
    first
        .http
        .deploy("pay", "export default () => ({ key: process.env.KEY })", json!({ "env_vars": { "KEY": "hidden" } }))
        .await?;
    let callback = "http://127.0.0.1:9/?key=hidden";
    first
        .call("cron.Create", json!({ "id": "job", "name": "job", "interval": "@yearly", "callback": callback }))
        .await?;
    let provider = json!({ "name": "github", "preset": "github", "client_id": "a", "client_secret": "hidden", "redirect_urls": ["https://example.com/"] });
    first.call("user.SetOidcProvider", provider).await?;
    first.call("db.Create", json!({ "table": "plain", "record": { "a": 1 } })).await?;

    first.done("pull")?;
    let text = std::fs::read_to_string(first.folder.join("commons.toml"))?;
    assert!(!text.contains("hidden") && !text.contains("plain"), "{text}");
    assert_eq!(first.done("push")?, r#"renew sign_in renew functions.pay release: added "/0""#);
    assert_eq!(first.done("push")?, "");
    let elsewhere = Project { folder: first.folder.clone(), ..second };
    let names = ["functions/pay/KEY", "schedules/job/callback", "providers/github/client_secret"];
    assert_has(&elsewhere.refused("push")?, &names);

    // The function keeps its secret value when it is updated. The provider and the job would lose theirs, so changes to
    // them are refused.
    first.write("commons.toml", text.replace("[functions.pay]", "[functions.pay]\ntimeout = 3"))?;
    assert_eq!(first.done("push")?.split(" http").next(), Some("update functions.pay"));
    assert_eq!(first.call("function.Call", json!({ "name": "pay" })).await?["response"]["key"], "hidden");
    first
        .write("commons.toml", text.replace("client_id = \"a\"", "client_id = \"b\"").replace("@yearly", "@monthly"))?;
    assert_has(&first.refused("push")?, &[names[2], "was not created by a push"]);
    assert_has(&first.refused("pull")?, &["commons.toml exists", "--force"]);
    first.done("pull --force")?;
    assert!(!std::fs::read_to_string(first.folder.join("commons.toml"))?.contains("hidden"));
    node.check_no_panic()
}

#[tokio::test]
async fn watch_mode_keeps_pushing_edits_after_an_error_and_runs_no_migration() -> Result<()> {
    let node = node().await?;
    let mut project = Project::new(&node, "watched").await?;
    project.http = node.caller().new_token("watched", &["*", "account", "package"]).await?;
    project.done("init")?;
    let log = node.path("watch.log");
    let mut command = tokio::process::Command::new(binary::commons()?);
    command.args(project.arguments("push --watch")).env("COMMONS_WASM_CACHE", binary::wasm_cache()?);
    let _watching = command.stdout(Stdio::null()).stderr(std::fs::File::create(&log)?).kill_on_drop(true).spawn()?;
    let logged = async |part: &str| {
        let is_there = || async { Ok(std::fs::read_to_string(&log)?.contains(part).then_some(())) };
        wait::until(part, Duration::from_secs(120), is_there).await
    };
    logged("made 2 changes").await?;
    let text = std::fs::read_to_string(project.folder.join("commons.toml"))?;
    project.write("commons.toml", format!("{text}[oops"))?;
    logged("commons.toml:").await?;
    project.write("site/index.html", "edited")?;
    project.write("migrations/1-half.js", "export function migrate() { throw new Error('unfinished') }")?;
    project.write("commons.toml", &text)?;
    logged("made 1 change").await?;
    logged("1-half.js waits").await?;

    // This rule must not apply while the records still have the field.
    project.write(
        "commons.toml",
        format!("{text}\n[databases.staff.tables.people]\nrules.read = 'true'\ndropped = ['pay']"),
    )?;
    logged("1-half.js waits for a push without --watch, and so do all other changes").await?;
    // The new page would write cents, which the conversion would multiply again.
    let convert = "export const table = 'staff/people', convert = ({ pay }) => ({ pay: 100 * pay })";
    project.write("migrations/2-cents.js", convert)?;
    project.write("site/index.html", "in cents")?;
    project.write("commons.toml", format!("{text}\n[databases.staff.tables.people]"))?;
    logged("2-cents.js waits for a push without --watch, and so do all other changes").await?;
    let package = project.with_folder("package");
    package.write("commons.toml", "[service]\nmain = 'api.js'\n[endpoints.Earn]")?;
    package.write("api.js", "export function Earn() {}")?;
    package.write("migrations/1.js", "export function migrate() {}")?;
    project.done(&format!("add {} --as a-one", package.folder.display()))?;
    logged("a migration of services.a-one waits for a push without --watch, and so do all other changes").await?;
    assert!(!project.call("db.ListDatabases", json!({})).await?.to_string().contains("staff"));
    assert_eq!(node.caller().get("/apps/watched/").await?.text(), "edited");
    node.check_no_panic()
}
