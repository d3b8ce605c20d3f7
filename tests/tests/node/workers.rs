//! Tests the job workers of the Rust, JavaScript and Python clients. They must share the waiting jobs, extend the
//! deadline of a job that outlasts `ack_wait`, and report a job that fails.

use anyhow::{Context, Result, bail};
use client::Job;
use serde_json::json;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::time::Duration;
use tests::python::{Environment, output};
use tests::{Setup, Verb, wait};
use tokio::sync::Barrier;

#[tokio::test]
async fn rust_workers_share_jobs_and_extend_their_deadlines() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let client = node.client().await?;
    client.call_json("event", "ConfigureGroup", &json!({"topic": "jobs", "group": "workers", "backoff_ms": 1})).await?;
    let events: Vec<_> = (0..6).map(|n| json!({"message": {"n": n}})).collect();
    client.call_json("event", "PublishBatch", &json!({"topic": "jobs", "events": events})).await?;

    // The first three jobs wait for each other, so they finish only if each has a worker of its own.
    let (together, seen) = (&Barrier::new(3), &Mutex::new(vec![]));
    let handle = |job: Job| async move {
        assert!(job.request_id.starts_with("event-"));
        let run = (job.message["n"].as_u64().unwrap(), job.attempt);
        seen.lock().unwrap().push(run);
        match run {
            (0..3, _) => _ = together.wait().await,
            // tidy: sleep because this job must outlast its first deadline
            (3, _) => tokio::time::sleep(Duration::from_secs(4)).await,
            (4, 1) => return Err("é".repeat(2000)),
            _ => {}
        }
        Ok(())
    };
    let worker = client.worker("jobs", "workers").ack_wait(Duration::from_secs(3));
    let finished = wait::until("an empty queue", Duration::from_secs(60), || async {
        let reply = client.call_json("event", "Groups", &json!({"topic": "jobs"})).await?;
        Ok((reply["groups"][0]["lag"] == "0").then_some(()))
    });
    tokio::select! {
        biased;
        ended = futures::future::try_join_all([(); 3].map(|()| worker.run(handle))) => bail!("a worker ended: {ended:?}"),
        finished = finished => finished?,
    }
    seen.lock().unwrap().sort();
    assert_eq!(*seen.lock().unwrap(), [(0, 1), (1, 1), (2, 1), (3, 1), (4, 1), (4, 2), (5, 1)]);

    let Err(refused) = client.worker("jobs", "").run(handle).await;
    assert!(refused.is(&services::event::NO_GROUP), "{refused}");
    node.check_no_panic()
}

#[tokio::test]
async fn javascript_and_python_workers_share_jobs_and_extend_their_deadlines() -> Result<()> {
    let environment = Environment::new()?;
    let node = Setup::new(Verb::Start)?.start().await?;
    let (url, token) = (format!("http://{}", node.http()), node.token().context("no token")?);
    let (mut javascript, mut python) = (Command::new("node"), environment.program("workers.py"));
    let script =
        Path::new(&std::env::var_os("CARGO_MANIFEST_DIR").context("not run by cargo")?).join("clients/npm/workers.mjs");
    javascript.arg(script).args([&url, &token]);
    python.env("COMMONS_URLS", url).env("COMMONS_TOKEN", token);
    for run in [javascript, python].map(|mut program| tokio::task::spawn_blocking(move || output(&mut program))) {
        run.await??;
    }
    node.check_no_panic()
}
