//! Every kind of entry stops acting with the push that renames or removes it, and starts again when it comes back.

use super::*;

/// For each kind: an entry, and a call whose reply has a certain text only while that entry acts. `NAME` is replaced.
const KINDS: &[(&str, &str, &str, &str)] = &[
    (
        "databases.NAME.tables.t.rules.read = 'true'",
        "db.DescribeDatabase",
        r#"{"database": "NAME"}"#,
        r#""read":"true""#,
    ),
    ("databases.NAME.tables.u.topic = 'changes'", "db.DescribeDatabase", r#"{"database": "NAME"}"#, "changes"),
    ("databases.kept.tables.NAME.topic = 'of-NAME'", "db.DescribeDatabase", r#"{"database": "kept"}"#, "of-NAME"),
    ("search.NAME.read = 'true'", "search.ReadRules", r#"{"index": "NAME"}"#, r#""read":"true""#),
    ("files.'NAME/'.read = 'anybody'", "space.ReadRules", "{}", "NAME/"),
    ("images.'NAME/'.read = 'anybody'", "image.ReadRules", "{}", "NAME/"),
    ("topics.NAME.groups.g.webhook_url = 'http://127.0.0.1:9/hook'", "event.Groups", r#"{"topic": "NAME"}"#, "/hook"),
    ("mail.verification.subject = 'From NAME'", "user.ListMailTemplates", "{}", "From NAME"),
    ("sign_in.magic_link_urls = ['https://NAME.example/']", "user.GetSignInOptions", "{}", "NAME.example"),
    (
        "providers.NAME = { preset = 'github', client_id = 'id', client_secret = 'secret:github', redirect_urls = ['https://NAME.example/'] }",
        "user.ListOidcProviders",
        "{}",
        "NAME.example",
    ),
    ("spam.block = ['NAME.example']", "spam.Read", "{}", "NAME.example"),
    ("services.my-NAME = {}", "my-NAME.Hello", "{}", "greeting"),
    ("api = { name = 'NAME-api', main = 'api.js' }\nendpoints.Hello = {}", "NAME-api.Hello", "{}", "greeting"),
    ("functions.url-NAME.file = 'f.js'", "GET", "/fn/url-NAME", "greeting"),
    (
        "functions.users-NAME = { file = 'f.js', private = true, end_users = true }",
        "function.Describe",
        r#"{"name": "users-NAME"}"#,
        r#""end_users":true"#,
    ),
    (
        "functions.topic-NAME = { file = 'f.js', topic = 'a', group = 'g' }",
        "function.Describe",
        r#"{"name": "topic-NAME"}"#,
        r#""topic":"a""#,
    ),
    (
        "functions.timer-NAME = { file = 'f.js', schedule = '@yearly' }",
        "function.Describe",
        r#"{"name": "timer-NAME"}"#,
        "@yearly",
    ),
    (
        "actors.NAME = { file = 'class.js' }",
        "actor.Call",
        r#"{"class": "NAME", "key": "k", "method": "hello"}"#,
        "greeting",
    ),
    (
        "workflows.NAME = { file = 'flow.js', topic = 'b', group = 'g' }",
        "workflow.Describe",
        r#"{"name": "NAME"}"#,
        r#""topic":"b""#,
    ),
    (
        "workflows.NAMEtimer = { file = 'flow.js', schedule = '@yearly' }",
        "workflow.Describe",
        r#"{"name": "NAMEtimer"}"#,
        "@yearly",
    ),
    ("apps.NAME.folder = 'site'", "GET", "/apps/NAME/", "greeting"),
    (
        "schedules.NAME = { interval = '@yearly', callback = 'http://127.0.0.1:9/' }",
        "cron.Jobs",
        "{}",
        "NAME is running",
    ),
];

const NAMES: [&str; 2] = ["first", "second"];
const API: &str = "export const Hello = () => ({ greeting: 'hello' })";

fn write_entries(project: &Project, name: Option<&str>) -> Result<()> {
    let entries = name.into_iter().flat_map(|name| KINDS.iter().map(move |kind| kind.0.replace("NAME", name)));
    project.write("commons.toml", format!("databases.kept.tables.other = {{}}\n{}", Vec::from_iter(entries).join("\n")))
}

async fn reply(node: &Node, project: &Project, endpoint: &str, request: &str) -> Result<String> {
    if endpoint == "GET" {
        return Ok(node.caller().get(request).await?.text());
    }
    let reply = project.call(endpoint, serde_json::from_str(request)?).await.unwrap_or_default();
    let Some(jobs) = reply["jobs"].as_array() else { return Ok(reply.to_string()) };
    let running = jobs.iter().filter(|job| job["paused"] == false).filter_map(|job| job["id"].as_str());
    Ok(running.map(|id| format!("{id} is running")).collect())
}

async fn assert_only_acting(node: &Node, project: &Project, acting: Option<&str>, after: &str) -> Result<()> {
    for name in NAMES {
        for (entry, endpoint, request, sign) in KINDS {
            let [endpoint, request, sign] = [endpoint, request, sign].map(|text| text.replace("NAME", name));
            let reply = reply(node, project, &endpoint, &request).await?;
            assert_eq!(reply.contains(&sign), acting == Some(name), "{entry} with {name} after {after}: {reply}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn every_kind_of_entry_acts_only_while_the_file_lists_it() -> Result<()> {
    let node = node().await?;
    let mut project = Project::new(&node, "kinds").await?;
    project.http = node.caller().new_token("kinds", &["*", "account", "package"]).await?;
    project.call("secret.Set", json!({"key": "github", "value": "hidden"})).await?;
    project.write("f.js", "export default () => ({ greeting: 'hello' })")?;
    project.write("api.js", API)?;
    let class = |name| format!("export class {name} {{ hello() {{ return 'greeting' }} }}\n");
    project.write("class.js", NAMES.map(class).concat())?;
    let flows = |name| format!("export const {name} = workflow(() => 1), {name}timer = workflow(() => 1)\n");
    project.write("flow.js", NAMES.map(flows).concat())?;
    project.write("site/index.html", "greeting")?;
    for name in NAMES {
        project.write(&format!("services/my-{name}/commons.toml"), "service.main = 'api.js'\n[endpoints.Hello]")?;
        project.write(&format!("services/my-{name}/api.js"), API)?;
    }
    let [first, second] = NAMES.map(Some);
    for (command, listed) in [
        ("push", first),
        ("push", second),
        ("push --force", first),
        ("rollback", second),
        ("push", None),
        ("rollback --waiting-events deliver", second),
        ("push", None),
    ] {
        write_entries(&project, listed)?;
        project.done(command)?;
        assert_only_acting(&node, &project, listed, command).await?;
    }
    let again = project.done("push")?;
    assert!(!again.contains("stop ") && !again.contains("remove "), "{again}");
    project.call("function.Logs", json!({"name": "url-first"})).await?;

    assert_has(&project.done("push --prune")?, &["remove functions.url-first", "remove apps.second"]);
    assert_only_acting(&node, &project, None, "the last push").await?;
    node.check_no_panic()
}
