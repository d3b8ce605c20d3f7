//! What a developer reads after a push is about their application: the request log, stack traces and warnings.

use super::{Project, assert_has, node};
use anyhow::{Context, Result};
use serde_json::json;
use tests::cli::commons_in;
use tests::http::Http;

#[tokio::test]
async fn the_request_log_hides_the_push_and_names_users_and_files() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "desk").await?;
    project.write("commons.toml", "[functions.close]\nfile = 'code/server.ts'\nend_users = true")?;
    project.write("code/server.ts", "export default () => {\n  throw new Error('jammed');\n};")?;
    project.done("push")?;
    let token = project.http.token.as_deref().context("no token")?;
    let cli = |command: &str| {
        let words = ["--node", &project.node, "--token", token].into_iter().chain(command.split(' '));
        commons_in(vec![], words)
    };
    assert_eq!(cli("requests")?.out, "");
    assert_has(&cli("requests --all --limit 500")?.out, &["function.Deploy"]);
    cli("call cache Get --key a")?;
    assert_has(&cli("requests")?.out, &["cache.Get"]);

    let ann = project.call("user.SignUp", json!({"email": "ann@example.com", "password": "correct horse"})).await?;
    let ann = Http::new(project.http.at, ann["access_token"].as_str().map(String::from));
    ann.send("POST", "/v1/db/Count", &[("Commons-Tool", "console")], b"{}").await?;
    assert_has(&cli("requests --user Ann@example.com")?.out, &["db.Count"]);
    assert_has(&cli("requests --user bob@example.com")?.err, &["no user has the address"]);

    let (sender, ids) = std::sync::mpsc::channel();
    let client = client::Client::builder().node(&project.node).token(token).connect().await?;
    let client = client.on_failure(move |_, id| sender.send(id.to_string()).unwrap());
    let error = client.call_json("function", "Call", &json!({"name": "close"})).await.unwrap_err();
    assert!(error.answer().is_some_and(|error| error.detail.contains("code/server.ts:2:")), "{error:?}");
    assert_has(&cli(&format!("requests {}", ids.try_recv()?))?.out, &["jammed", "code/server.ts:2:"]);
    Ok(())
}

#[tokio::test]
async fn a_push_warns_only_of_what_it_changes() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "desk").await?;
    let table = |name| format!("[databases.desk.tables.{name}]\nrules.delete = 'a.b == 1 and a.c == 1'\n");
    let file = format!("functions.mail.file = 'mail.js'\nfunctions.show.file = 'show.js'\n{}", table("tickets"));
    project.write("mail.js", "export default (t) => commons.email.send({ to: `${t.to}`, subject: t.title });")?;
    project.write("show.js", "export default () => commons.db.create({ record: { subject: 'a' } });")?;
    project.write("commons.toml", format!("{file}renamed.subject = 'title'"))?;
    assert_has(&project.run("push")?.err, &["tickets.rules.delete: several"]);

    project.write("commons.toml", file + &table("notes"))?;
    let warnings = project.run("push")?.err;
    assert_has(&warnings, &["notes.rules.delete: several", "functions.show may still use `subject`"]);
    assert!(!warnings.contains("tickets.rules.delete: several") && !warnings.contains("functions.mail"), "{warnings}");
    assert_has(&project.run("push --dry-run")?.err, &["tickets.rules.delete: several"]);
    Ok(())
}
