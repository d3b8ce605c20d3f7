//! Tests `asUser` and endpoints with `stream` in the project `helpdesk`. Most cases are in the clients' languages.

use crate::projects::{Project, node};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::process::Command;
use tests::python::{Environment, output};
use tests::{Node, cli};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

async fn helpdesk(node: &Node) -> Result<Project> {
    let (project, source) = (super::host(node, "helpdesk").await?, format!("{ROOT}/tests/node/packages/helpdesk"));
    for file in ["commons.toml", "api.js", "tests/desk.test.js"] {
        project.write(file, std::fs::read(format!("{source}/{file}"))?)?;
    }
    project.done(&format!("add {source}/inbox --as the-inbox --force"))?;
    project.done("push")?;
    Ok(project)
}

fn run_script(node: &Node, project: &Project, name: &str) -> Result<()> {
    let mut script = Command::new("node");
    script.arg("--experimental-websocket").arg(format!("{ROOT}/clients/npm/{name}"));
    println!("{}", output(script.arg(format!("http://{}", node.http())).args(&project.http.token))?);
    node.check_no_panic()
}

#[tokio::test]
async fn for_generated_rules_and_calls_as_user_gives_what_the_users_own_call_gives() -> Result<()> {
    let node = node().await?;
    run_script(&node, &helpdesk(&node).await?, "as-user-generated.mjs")
}

#[tokio::test]
async fn as_user_has_the_current_rights_of_one_user_on_a_node_and_in_commons_test() -> Result<()> {
    let node = node().await?;
    let project = helpdesk(&node).await?;
    run_script(&node, &project, "as-user.mjs")?;
    let tested = cli::commons(["test", "--project", &project.folder.to_string_lossy(), "--strict", "--seeds", "4"])?;
    ensure!(tested.code == Some(0) && tested.out.matches("(4 seeds").count() == 2, "{tested:?}");
    Ok(())
}

#[tokio::test]
async fn a_stream_reaches_every_client_and_runs_its_handler_once() -> Result<()> {
    let node = node().await?;
    let project = helpdesk(&node).await?;
    run_script(&node, &project, "endpoint-streams.mjs")?;

    let (python, token) = (Environment::new()?, project.http.token.clone().unwrap_or_default());
    let url = format!("http://{}", node.http());
    output(python.program("endpoint_streams.py").env("COMMONS_URLS", url).env("COMMONS_TOKEN", &token))?;

    // The command line calls over RPC. There are more items than any buffer holds.
    let called =
        cli::commons(["call", "--node", &project.node, "--token", &token, "desk-api", "Count", "--to", "300"])?;
    let items: Vec<Value> = serde_json::Deserializer::from_str(&called.out).into_iter().collect::<Result<_, _>>()?;
    ensure!(
        called.code == Some(0) && items.into_iter().eq((1..=300).map(|n| json!({"n": n, "padding": ""}))),
        "{called:?}"
    );
    node.check_no_panic()
}
