//! Tests browser applications in headless Chromium: the JavaScript client that a node serves, the project of
//! `commons init`, and the examples `photos`, `teams`, `sauna` and `field`. The steps and assertions are in
//! `tests/clients/browser/`.

use super::browser::drive;
use anyhow::Result;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::{Setup, Verb, binary};

#[tokio::test]
async fn the_javascript_client_from_a_node_keeps_its_session_and_resumes_its_streams() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    drive("served", &node, &[]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_binary_alone_generates_typed_clients_and_a_working_project() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    drive("project", &node, &[binary::commons()?.display().to_string(), node.listen().to_string()]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn two_firms_keep_their_jobs_files_and_histories_apart() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=2").arg("--mail=outbox").start().await?;
    drive("field", &node, &[binary::commons()?.display().to_string(), node.listen().to_string()]).await?;
    node.check_no_panic()
}

/// `COMMONS_OFFLINE_SEEDS` lists other seeds for the random edits, with spaces between them.
#[tokio::test]
async fn an_offline_edit_is_applied_once_or_handed_back() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let seeds = std::env::var("COMMONS_OFFLINE_SEEDS").unwrap_or_else(|_| "1".into());
    let mut args = vec![binary::commons()?.display().to_string(), "cases".into()];
    args.extend(seeds.split_whitespace().map(String::from));
    drive("offline", &node, &args).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_offline_template_starts_without_a_connection() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    drive("offline-template", &node, &[binary::commons()?.display().to_string(), node.listen().to_string()]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_server_keeps_its_visitors_sessions_in_cookies() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--trusted-proxy=127.0.0.1").start().await?;
    drive("ssr", &node, &[binary::commons()?.display().to_string()]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn two_users_share_only_their_public_photos_while_a_node_is_killed() -> Result<()> {
    drive_with_a_victim("photos", &[], vec![]).await
}

#[tokio::test]
async fn a_team_keeps_working_and_outsiders_are_denied_while_a_node_is_killed() -> Result<()> {
    drive_with_a_victim("teams", &[], vec![]).await
}

#[tokio::test]
async fn fifty_users_who_race_for_five_places_get_five_bookings_while_a_node_is_killed() -> Result<()> {
    let project = tests::applications::sauna()?;
    drive_with_a_victim("sauna", &["--outbound=private"], vec![project.path().display().to_string()]).await
}

/// `flags` are for the nodes, and `args` are the script's first arguments.
async fn drive_with_a_victim(example: &'static str, flags: &[&str], mut args: Vec<String>) -> Result<()> {
    let size = Size { nodes: 3, groups: 3 };
    let cluster = Cluster::start_with(size, None, |_, setup| {
        Ok(flags.iter().fold(setup.arg("--mail=outbox"), |setup, flag| setup.arg(*flag)))
    })
    .await?;
    cluster.settled(Duration::from_secs(120)).await?;
    let (nodes, victim) = (&cluster.nodes, &cluster.nodes[1]);
    args.extend([binary::commons()?.display().to_string(), nodes[0].listen().to_string()]);
    // The pages connect to the victim node first, so it is serving their streams when it is killed.
    args.push(victim.pid().to_string());
    args.extend([victim, &nodes[2], &nodes[0]].map(|node| format!("http://{}", node.http())));
    drive(example, &nodes[0], &args).await?;
    cluster.check_no_panic()
}
