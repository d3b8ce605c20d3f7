//! The life of installations under `commons push`, `rollback` and `pull`.

use super::{Project, add, assert_has, host, install, node};
use anyhow::Result;
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;
use std::time::Duration;
use tests::{binary, wait};

const FIRST: &str = "[service]\nmain = 'api.js'\nenv = { PLACE = 'office', KEY = '' }\n\
    schemas.about.properties.text.type = 'string'\n[databases.main.tables.runs]\n\
    [endpoints.About]\nresponse.'$ref' = 'about'\n";
const ADDED: &str = "[endpoints.Added]\n";
const MIGRATION: &str =
    "export const migrate = () => commons.db.create({ table: 'main/runs', record: { at: process.env.PLACE } })";

/// Returns code whose endpoint `About` answers with its version, the number of migrations that ran, and its variables.
fn api(version: &str) -> String {
    format!(
        "export const Added = () => {{}};
        export async function About() {{
            const {{ count }} = await commons.db.count({{ table: 'main/runs' }});
            return {{ text: `{version} ${{count}} ${{process.env.PLACE}} ${{process.env.KEY}}` }};
        }}"
    )
}

async fn about(host: &Project, name: &str) -> Result<Value> {
    Ok(host.call(&format!("{name}.About"), json!({})).await?["text"].take())
}

async fn status(host: &Project, path: &str) -> Result<u16> {
    Ok(host.http.call(&format!("/v1/{path}"), &json!({})).await?.code)
}

fn append(host: &Project, more: &str) -> Result<()> {
    host.write("commons.toml", std::fs::read_to_string(host.folder.join("commons.toml"))? + more)
}

#[tokio::test]
async fn an_installation_is_upgraded_rolled_back_removed_and_erased() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "life").await?;
    let with_function = format!("{FIRST}[functions.old]\nfile = 'api.js'\nentrypoint = 'Added'");
    for name in ["a-one", "a-two"] {
        add(
            &host,
            name,
            &[("commons.toml", &with_function), ("api.js", &api("v1")), ("migrations/1.js", MIGRATION)],
            &[],
        )?;
    }
    host.write("migrations/1.js", "export const migrate = () => commons.call('a-one', 'About', {})")?;
    assert_has(&host.done("push --dry-run")?, &["create services.a-one.databases.main", "a-two/migrations/1.js"]);
    assert_eq!(host.call("package.List", json!({})).await?["installations"], json!([]));
    host.done("push")?;
    assert_eq!(host.done("push")?, "");
    assert_eq!(about(&host, "a-two").await?, "v1 1 office undefined");

    let (second, migration) = (format!("{FIRST}{ADDED}"), format!("{MIGRATION} // The second."));
    add(
        &host,
        "a-one",
        &[("commons.toml", &second), ("api.js", &api("v2")), ("migrations/2.js", &migration)],
        &["db:Read"],
    )?;
    let first = host.call("package.Read", json!({ "name": "a-one" })).await?;
    let assert_first = async || {
        assert_eq!(about(&host, "a-one").await?, "v1 2 office undefined");
        assert_eq!(host.call("package.Read", json!({ "name": "a-one" })).await?, first);
        host.call("a-one.function.Call", json!({ "name": "old", "request": {} })).await
    };
    host.write("migrations/2.js", "export function migrate() { throw new Error('the host fails') }")?;
    assert_has(&host.refused("push")?, &["the host fails", "The previous release keeps serving"]);
    assert_first().await?;
    host.write("migrations/2.js", "export function migrate() {}")?;
    assert_has(&host.done("push --rerun")?, &["remove services.a-one.functions.old", "endpoints.Added: added"]);
    assert_eq!(
        (about(&host, "a-one").await?, status(&host, "a-one/Added").await?),
        (json!("v2 2 office undefined"), 200)
    );

    add(&host, "a-one", &[("commons.toml", FIRST), ("api.js", &api("v3"))], &[])?;
    assert_has(&host.refused("push --breaking=a-two")?, &["Added", "--breaking=a-one", "nothing was changed"]);
    host.done("push --breaking=a-one --dry-run")?;
    host.done("push --breaking")?;
    assert_eq!(status(&host, "a-one/Added").await?, 404);
    host.done("rollback")?;
    assert_eq!(about(&host, "a-one").await?, "v2 2 office undefined");
    host.done("rollback")?;
    assert_first().await?;

    host.write("commons.toml", "name = 'host'\n[services.a-two]")?;
    assert_has(&host.done("push")?, &["remove services.a-one"]);
    assert_eq!(status(&host, "a-one/About").await?, 404);
    host.done("rollback")?;
    assert_first().await?;
    host.done("push --prune")?;
    host.call("package.Erase", json!({ "name": "a-one" })).await?;
    assert_has(&host.refused("rollback")?, &["erased"]);
    host.call("package.Remove", json!({ "name": "a-two" })).await?;
    host.done("push")?;
    assert_eq!(about(&host, "a-two").await?, "v1 1 office undefined");
    node.check_no_panic()
}

#[tokio::test]
async fn a_package_gets_only_the_secrets_that_its_installer_names_and_runs_no_bundler() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "settings").await?;
    let set = async |value: &str| host.call("secret.Set", json!({ "key": "key", "value": value })).await;
    set("first-value").await?;
    let file = FIRST.replace("KEY = ''", "KEY = 'secret:key'")
        + "[functions.job]\nfile = 'job.js'\n[workflows.flow]\nfile = 'flow.js'\n[actors.Room]\nfile = 'room.js'";
    let job = "export default () => ({ key: process.env.KEY ?? require('../../private.js') })";
    let room = "export default class Room extends Actor { key() { return process.env.KEY } }";
    let code = api("v1");
    add(
        &host,
        "a-one",
        &[
            ("commons.toml", &file),
            ("api.js", &code),
            ("job.js", job),
            ("flow.js", "export const flow = workflow(async () => 1)"),
            ("room.js", room),
            ("migrations/1.js", MIGRATION),
        ],
        &[],
    )?;
    let (bundler, mark) = ("services/a-one/node_modules/.bin/esbuild", host.folder.join("bundler-ran"));
    host.write(bundler, format!("#!/bin/sh\ntouch {}", mark.display()))?;
    std::fs::set_permissions(host.folder.join(bundler), std::fs::Permissions::from_mode(0o755))?;
    assert_has(&host.refused("push")?, &["the installation has no secret key"]);
    assert_has(&host.with_folder("package-a-one").refused("push")?, &["commons add"]);

    append(&host, "env.KEY = 'secret:key'\n[environments.live.services.a-one]\nenv.PLACE = 'roof'\n")?;
    host.done("push --env live")?;
    assert!(!mark.exists());
    assert_eq!(about(&host, "a-one").await?, "v1 1 roof first-value");
    assert_eq!(host.call("a-one.db.Read", json!({ "table": "main/runs" })).await?["records"][0]["at"], "roof");
    for (endpoint, request) in [
        ("a-one.function.Call", json!({ "name": "job", "request": {} })),
        ("a-one.actor.Call", json!({ "class": "Room", "key": "a", "method": "key" })),
    ] {
        assert_has(&host.call(endpoint, request).await?.to_string(), &["first-value"]);
    }
    let flow = host.call("a-one.workflow.Describe", json!({ "name": "flow" })).await?;
    assert_eq!(flow["env_vars"], json!({ "KEY": "secret:commons-host/key", "PLACE": "roof" }));
    set("second-value").await?;
    assert_eq!(about(&host, "a-one").await?, "v1 1 roof second-value");
    let turn = host.call("a-one.actor.Call", json!({ "class": "Room", "key": "b", "method": "key" })).await?;
    assert_has(&turn.to_string(), &["second-value"]);
    assert_eq!(host.done("push --env live")?, "");

    let pulled = host.with_folder("pulled");
    pulled.done("pull")?;
    assert_has(&std::fs::read_to_string(pulled.folder.join("commons.toml"))?, &["KEY = \"secret:key\""]);
    assert_eq!(pulled.done("push")?, "");

    append(&host, "env.KEY = ''\n")?;
    host.done("push --env live")?;
    assert_eq!(host.call("a-one.secret.List", json!({ "prefix": "commons-host/" })).await?["keys"], json!([]));
    host.done("rollback")?;
    assert_eq!(about(&host, "a-one").await?, "v1 1 roof second-value");
    node.check_no_panic()
}

#[tokio::test]
async fn a_version_that_changed_values_in_place_stays_with_its_own_grants_if_the_push_fails() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "converted").await?;
    install(&host, "a-one", &[("commons.toml", FIRST), ("api.js", &api("v1"))], &["db:Read"])?;
    host.call("a-one.db.Create", json!({ "table": "main/runs", "record": { "price": 1 } })).await?;
    host.write("commons.toml", "name = 'host'\n")?;
    let cents =
        "export const table = 'main/runs'; export const convert = (run) => ({ ...run, price: run.price * 100 })";
    add(&host, "a-one", &[("api.js", &api("v2")), ("migrations/1.js", cents)], &[])?;
    host.write("migrations/1.js", "export function migrate() { throw new Error('the host fails') }")?;
    for command in ["push", "rollback"] {
        assert_has(&host.refused(command)?, &["services.a-one: the migration 1 has changed values in place"]);
    }
    assert_eq!(about(&host, "a-one").await?, "v2 1 office undefined");
    assert_eq!(host.call("a-one.db.Read", json!({ "table": "main/runs" })).await?["records"][0]["price"], 100);
    assert_eq!(host.call("package.Read", json!({ "name": "a-one" })).await?["installation"]["grants"], json!([]));
    node.check_no_panic()
}

#[tokio::test]
async fn a_caller_is_pushed_after_the_installation_that_it_calls_and_rolled_back_before_it() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "ordered").await?;
    for name in ["a-called", "b-caller"] {
        add(&host, name, &[("commons.toml", FIRST), ("api.js", &api("v1"))], &[])?;
    }
    host.done("push")?;
    add(&host, "a-called", &[("commons.toml", &format!("{FIRST}{ADDED}"))], &[])?;
    add(&host, "b-caller", &[("api.js", &api("v2"))], &["a-called:Added"])?;
    for (command, is_caller_first) in [("push", false), ("rollback", true)] {
        let shown = host.done(command)?;
        let [called, caller] = ["services.a-called", "services.b-caller"].map(|path| shown.find(path).unwrap());
        assert_eq!(caller < called, is_caller_first, "{shown}");
    }
    node.check_no_panic()
}

/// Kills a push during a migration that has made `count` records, and lets that migration end.
async fn kill_push(host: &Project, count: u64) -> Result<()> {
    let mut command = tokio::process::Command::new(binary::commons()?);
    command.args(host.arguments("push")).env("COMMONS_WASM_CACHE", binary::wasm_cache()?);
    let mut push = command.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true).spawn()?;
    let has_begun = || async {
        let counted = host.call("a-one.db.Count", json!({ "table": "main/runs" })).await;
        Ok(counted.ok().filter(|counted| counted["count"] == count))
    };
    wait::until("the migration", Duration::from_secs(120), has_begun).await?;
    push.kill().await?;
    host.call("secret.DeleteNote", json!({ "key": "commons-project/lock" })).await?;
    host.call("a-one.db.Create", json!({ "table": format!("gate{count}"), "record": { "a": 1 } })).await.map(drop)
}

#[tokio::test]
async fn a_killed_push_keeps_the_old_interface_and_the_next_one_finishes_it() -> Result<()> {
    let waiting = |number: u32| {
        format!(
            "export async function migrate(resume) {{
                if (!resume) await commons.db.create({{ table: 'main/runs', record: {{ a: 1 }} }});
                await new Promise((resolve) => setTimeout(resolve, 100));
                return {{ resume: !(await commons.db.listTables({{}})).tables.includes('gate{number}') }};
            }}"
        )
    };
    let node = node().await?;
    let host = host(&node, "killed").await?;
    host.write("own.js", "export default () => ({})")?;
    append(&host, "[functions.own]\nfile = 'own.js'\n")?;
    add(&host, "a-one", &[("commons.toml", FIRST), ("api.js", &api("v1")), ("migrations/1.js", &waiting(1))], &[])?;
    kill_push(&host, 1).await?;
    assert_eq!(status(&host, "a-one/About").await?, 404);
    assert_eq!(host.call("function.List", json!({})).await?["functions"], json!([]));
    host.done("push")?;
    assert_eq!(about(&host, "a-one").await?, "v1 1 office undefined");

    let second = format!("{FIRST}{ADDED}");
    add(&host, "a-one", &[("commons.toml", &second), ("api.js", &api("v2")), ("migrations/2.js", &waiting(2))], &[])?;
    kill_push(&host, 2).await?;
    let state = async || anyhow::Ok((about(&host, "a-one").await?, status(&host, "a-one/Added").await?));
    assert_eq!(state().await?, (json!("v1 2 office undefined"), 404));
    install(&host, "a-one", &[], &[])?;
    assert_eq!(state().await?, (json!("v2 2 office undefined"), 200));
    assert_eq!(host.done("push")?, "");
    host.done("rollback")?;
    assert_eq!(state().await?, (json!("v1 2 office undefined"), 404));
    node.check_no_panic()
}

#[tokio::test]
async fn a_new_name_needs_force_and_gets_a_warning_about_the_callers_of_the_old_one() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "renamed").await?;
    add(&host, "a-one", &[("commons.toml", FIRST), ("api.js", &api("v1"))], &[])?;
    install(&host, "a-two", &[("commons.toml", FIRST), ("api.js", &api("v1"))], &["a-one:About"])?;
    let file = std::fs::read_to_string(host.folder.join("commons.toml"))?;
    host.write("commons.toml", file.replace("services.a-one", "services.a-new"))?;
    std::fs::rename(host.folder.join("services/a-one"), host.folder.join("services/a-new"))?;
    assert_has(&host.refused("push")?, &["its data does not move to a-new", "--force"]);
    for command in ["push --dry-run", "push --prune --force"] {
        assert_has(&host.run(command)?.err, &["its data does not move to a-new", "a-two has a grant to call it"]);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_mistyped_installation_gets_a_warning_and_the_topic_of_a_table_gets_none() -> Result<()> {
    let node = node().await?;
    let (host, table) = (host(&node, "warned").await?, "[databases.main.tables.t]\ntopic = 't'\n");
    let function = "[functions.caller]\nprivate = true\nfile = 'f.js'\nscopes = ['a-one', 'a-onee:read']\n";
    host.write("commons.toml", format!("name = 'host'\n{table}{function}"))?;
    host.write("f.js", "export default () => ({})")?;
    let file = format!("[service]\nmain = 'api.js'\n[endpoints.Go]\n{table}");
    super::add(&host, "a-one", &[("commons.toml", &file), ("api.js", "export const Go = () => ({})")], &[])?;
    let pushed = host.run("push")?;
    assert_eq!(pushed.err.matches("tables.t.topic").count(), 0, "{pushed:?}");
    let (address, token) = (node.listen(), host.http.token.clone().unwrap_or_default());
    let create = format!("token create --scope a-one --scope a-onee --node {address} --token {token}");
    for output in [pushed, tests::cli::commons(create.split(' '))?] {
        assert_eq!((output.code, output.err.matches("no package is installed").count()), (Some(0), 1), "{output:?}");
        assert!(output.err.contains("as a-onee"), "{output:?}");
    }
    node.check_no_panic()
}
