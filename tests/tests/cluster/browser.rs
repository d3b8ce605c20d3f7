//! Tests the console and the TypeScript client against real nodes, in headless Chromium. The steps and their assertions
//! are in `tests/clients/browser/`. Screenshots are saved in `tmp/console/` in the target directory.

use anyhow::{Context, Result};
use std::path::Path;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::npm::Program;
use tests::{Node, Setup, Verb};

/// Runs `NAME.js ADDRESS TOKEN FOLDER MORE…`, where `FOLDER` is an empty directory for the script's output files.
pub async fn drive(name: &'static str, node: &Node, more: &[String]) -> Result<()> {
    let scripts = Path::new(&std::env::var_os("CARGO_MANIFEST_DIR").context("run with cargo")?).join("clients/browser");
    let cache = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let folder = cache.join(name);
    if folder.exists() {
        std::fs::remove_dir_all(&folder)?;
    }
    std::fs::create_dir_all(&folder)?;
    let first = [format!("http://{}", node.http()), node.token().unwrap_or_default(), folder.display().to_string()];
    let args = [&first[..], more].concat();
    let driven = tokio::task::spawn_blocking(move || {
        let args: Vec<&str> = args.iter().map(String::as_str).collect();
        Program::new(&scripts, &format!("{name}.js"), cache)?.run_within(Duration::from_secs(600), &args)
    });
    print!("{}", driven.await??);
    Ok(())
}

#[tokio::test]
async fn a_new_user_can_navigate_the_console() -> Result<()> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 6 }, None).await?;
    cluster.settled(Duration::from_secs(120)).await?;
    drive("console", &cluster.nodes[0], &[cluster.nodes[2].pid().to_string()]).await?;
    cluster.check_no_panic()
}

#[tokio::test]
async fn the_id_of_a_response_leads_to_the_line_of_a_workflow_that_threw() -> Result<()> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 3 }, None).await?;
    cluster.settled(Duration::from_secs(120)).await?;
    let (nodes, binary) = (&cluster.nodes, tests::binary::commons()?.display().to_string());
    drive("requests", &nodes[0], &[format!("http://{}", nodes[1].http()), binary, nodes[2].listen().to_string()])
        .await?;
    cluster.check_no_panic()
}

#[tokio::test]
async fn the_console_shows_and_changes_the_data_of_an_account() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--outbound=private").start().await?;
    drive("data", &node, &[]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_console_edits_databases_and_explains_refusals() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--mail=outbox").start().await?;
    drive("databases", &node, &[]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_consoles_forms_and_lists_do_what_they_say() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    drive("operator", &node, &[]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn in_dev_mode_the_console_has_a_form_with_examples_for_every_endpoint() -> Result<()> {
    let node = Setup::new(Verb::Dev)?.start().await?;
    drive("forms", &node, &[]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_typescript_client_works_in_node_and_chromium() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    drive("typescript", &node, &[]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn an_installation_is_shown_and_called_like_any_other_service() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--mcp=meeting-rooms:read,meeting-rooms:Book,desk-api").start().await?;
    drive("installations", &node, &[tests::binary::commons()?.display().to_string(), node.listen().to_string()])
        .await?;
    node.check_no_panic()
}
