//! Compares a trivial function, called at its public URL, with the same handler on the `http` server of Node.js.
//!
//! The work is not equal. Commons reads the function's record twice, passes the request to another process and runs it
//! in a new sandbox. Node.js runs it in its own process, which all calls share. A cold start is the first call of a
//! program that is not loaded: for Commons a new version of the script, and for Node.js a new process.

use crate::Bench;
use crate::processes::{Process, free_address, until};
use crate::report::{Figure, figure, median};
use crate::stores::{Commons, Http};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use serde_json::json;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

const HANDLER: &str = r#"exports.hello = (req, res) => {
  res.setHeader("content-type", "application/json");
  res.end(JSON.stringify({ message: "hello" }));
};"#;
const CONNECTIONS: usize = 16;
const COLD_STARTS: usize = 9;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let mut ours = Commons::start(bench, binary, 1).await?;
    let client = ours.client(&ours.token).await?.with_deadline(Duration::from_secs(60));
    let deploy = async |name: String| {
        let request = json!({"name": name, "runtime": "js", "source": format!("{HANDLER} // {name}")});
        client.call_json("function", "Deploy", &request).await
    };
    let began = Instant::now();
    deploy("hello".into()).await?;
    let first_deploy = began.elapsed();
    for n in 0..COLD_STARTS {
        deploy(format!("cold{n}")).await?;
    }
    // Deploying a script loads it, so restart the node to unload all scripts.
    ours.nodes[0].process.kill();
    ours.nodes[0].process.restart()?;
    ours.settled().await?;
    let (at, mut cold) = (ours.nodes[0].http, vec![]);
    let engine_start = latency(&mut Http::connect(at, "").await?, "/fn/hello").await?;
    for n in 0..COLD_STARTS {
        cold.push(latency(&mut Http::connect(at, "").await?, &format!("/fn/cold{n}")).await?);
    }
    let (warm, rate) = warm_figures(bench, at).await?;
    let mut node_cold = vec![];
    for _ in 0..COLD_STARTS {
        node_cold.push(start_node(bench).await?.2);
    }
    let (_process, node_at, _) = start_node(bench).await?;
    let (node_warm, node_rate) = warm_figures(bench, node_at).await?;
    let both = |what: &str, ours: f64, node: f64| {
        [("Commons", ours), ("Node", node)].map(|(name, value)| figure("functions", format!("{what}: {name}"), value))
    };
    let mut figures = vec![
        figure("functions", "s for a node's first deploy, which compiles QuickJS", first_deploy.as_secs_f64()),
        figure("functions", "ms for the first call after a restart, which starts the engine", engine_start),
    ];
    figures.extend(both("ms for a cold start, the median", median(cold), median(node_cold)));
    figures.extend(both("ms for a warm call, the median", warm, node_warm));
    figures.extend(both(&format!("calls per second on {CONNECTIONS} connections"), rate, node_rate));
    Ok(figures)
}

/// Starts Node.js, and returns the milliseconds until its first response.
async fn start_node(bench: &Bench) -> Result<(Process, SocketAddr, f64)> {
    let (at, folder, began) = (free_address()?, bench.scratch.folder("node")?, Instant::now());
    let script = format!("{HANDLER} require('http').createServer(exports.hello).listen({}, '127.0.0.1')", at.port());
    let process = Process::start(&folder, "node", ["-e", &script])?;
    until(async || latency(&mut Http::connect(at, "").await?, "/").await).await?;
    Ok((process, at, began.elapsed().as_secs_f64() * 1e3))
}

/// Returns the median latency on one connection, and the calls per second on many.
async fn warm_figures(bench: &Bench, at: SocketAddr) -> Result<(f64, f64)> {
    let round = async || {
        let (mut http, began, mut latencies) = (Http::connect(at, "").await?, Instant::now(), vec![]);
        while began.elapsed() < bench.args.round {
            latencies.push(latency(&mut http, "/fn/hello").await?);
        }
        anyhow::Ok(latencies)
    };
    round().await?;
    let (alone, began) = (median(round().await?), Instant::now());
    let calls = try_join_all((0..CONNECTIONS).map(|_| round())).await?.concat().len();
    Ok((alone, calls as f64 / began.elapsed().as_secs_f64()))
}

/// Makes one call, checks its response and returns its latency in milliseconds.
async fn latency(http: &mut Http, path: &str) -> Result<f64> {
    let began = Instant::now();
    let body = http.post(format_args!("{path}"), format_args!("{{}}")).await?;
    ensure!(body == br#"{"message":"hello"}"#, "the handler answered {}", String::from_utf8_lossy(body));
    Ok(began.elapsed().as_secs_f64() * 1e3)
}
