//! Tests that the JavaScript client and deployed code lose no value, and that the client keeps its user's session.

use crate::projects::{Project, node};
use anyhow::{Result, ensure};
use std::process::Command;
use tests::python::output;
use tests::{Node, Setup, Verb, cli};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const FILES: [&str; 6] = ["commons.toml", "code.js", "handler.js", "box.js", "flow.js", "tests/values.test.js"];

fn run_script(node: &Node, project: &Project, name: &str) -> Result<()> {
    let mut script = Command::new("node");
    script.args(["--experimental-websocket", "--expose-gc"]).arg(format!("{ROOT}/clients/npm/{name}"));
    output(script.arg(format!("http://{}", node.http())).args(&project.http.token))?;
    node.check_no_panic()
}

#[tokio::test]
async fn every_kind_of_value_arrives_or_is_refused_by_name_wherever_it_leaves_the_code() -> Result<()> {
    let node =
        Setup::new(Verb::Start)?.arg("--groups=2").arg("--outbound=private").arg("--mail=outbox").start().await?;
    let (project, source) = (super::host(&node, "values").await?, format!("{ROOT}/tests/node/packages/values"));
    // The table takes the place of its import, so that the push needs no bundler.
    let kinds = include_str!("values/kinds.mjs").replace("\nexport ", "\n");
    for file in FILES {
        let text = std::fs::read_to_string(format!("{source}/{file}"))?;
        let lines = text.lines().map(|line| if line.starts_with("import ") { kinds.as_str() } else { line });
        project.write(file, Vec::from_iter(lines).join("\n"))?;
    }
    project.done(&format!("add {source}/echo --as the-echo"))?;
    project.done("push")?;
    run_script(&node, &project, "values.mjs")?;
    run_script(&node, &project, "files.mjs")?;
    let tested = cli::commons(["test", "--project", &project.folder.to_string_lossy(), "--seeds", "1"])?;
    ensure!(tested.code == Some(0), "{tested:?}");
    Ok(())
}

#[tokio::test]
async fn users_stay_signed_in_and_streams_obey_their_signals() -> Result<()> {
    let node = node().await?;
    run_script(&node, &super::host(&node, "sessions").await?, "sessions.mjs")
}
