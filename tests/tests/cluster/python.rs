//! Tests the Python client, installed from its wheel, against real nodes. The steps and their assertions are in
//! `tests/clients/python/`.

use anyhow::{Context, Result};
use std::process::Command;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::python::{Environment, output};
use tests::{Node, Setup, Verb, wait};

/// Runs a program with the token and the nodes' URLs in its environment.
async fn run(mut program: Command, nodes: &[&Node]) -> Result<()> {
    let urls: Vec<String> = nodes.iter().map(|node| format!("http://{}", node.http())).collect();
    program.env("COMMONS_URLS", urls.join(" ")).env("COMMONS_TOKEN", nodes[0].token().context("no token")?);
    print!("{}", tokio::task::spawn_blocking(move || output(&mut program)).await??);
    Ok(())
}

#[tokio::test]
async fn the_python_client_installs_from_its_wheel_and_works() -> Result<()> {
    let python = Environment::new()?;
    let node = Setup::new(Verb::Start)?.arg("--outbound").arg("private").start().await?;
    run(python.program("test_client.py"), &[&node]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn workers_in_python_and_javascript_serve_endpoints() -> Result<()> {
    let python = Environment::new()?;
    let node = Setup::new(Verb::Start)?.start().await?;
    let mut program = python.program("serving.py");
    program.env("COMMONS_BIN", tests::binary::commons()?);
    run(program, &[&node]).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_python_worker_finishes_a_thousand_jobs_while_a_node_is_killed() -> Result<()> {
    let python = Environment::new()?;
    let cluster = Cluster::start(Size { nodes: 3, groups: 1 }, None).await?;
    cluster.settled(Duration::from_secs(120)).await?;
    // The node that is killed leads the only data group, and is the one to which the worker connects first.
    let leader = wait::until("a leader", Duration::from_secs(60), || async {
        for number in cluster.members() {
            if cluster.led_by(number).await?.contains(&1) {
                return Ok(Some(number));
            }
        }
        Ok(None)
    });
    let leader = leader.await?;
    let nodes = [0, 1, 2].map(|n| &cluster.nodes[(leader + n) % 3]);
    let mut worker = python.program("worker.py");
    worker.arg(nodes[0].pid().to_string());
    run(worker, &nodes).await?;
    cluster.check_no_panic()
}
