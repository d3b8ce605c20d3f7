//! One node with the class `Counter`, as a script or on Rust workers. Every call goes over HTTP and has a request id.

use super::{Commons, Http};
use crate::cgroup::Cap;
use crate::load::Writer;
use crate::processes::{Process, until};
use crate::{Bench, worker};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

const CLASS: &str =
    "export class Counter { state = { count: 0 }; add(amount) { return (this.state.count += amount); } }";
const FUNCTION: &str = "export default () => ({ done: true })";
/// The share of a core that a capped worker gets.
const CORES: f64 = 0.25;

pub type Workers = Vec<(Process, Option<Cap>)>;

pub struct Actors {
    pub commons: Commons,
    workers: Workers,
}

pub struct Caller(Http);

impl Actors {
    pub async fn in_scripts(bench: &Bench, binary: &Path) -> Result<Actors> {
        let commons = Commons::start(bench, binary, 1).await?;
        let client = commons.client(&commons.account_token).await?.with_deadline(Duration::from_secs(60));
        let class = json!({"source": CLASS});
        // The first deployment waits for the engine to be compiled.
        until(async || Ok(client.call_json("actor", "Deploy", &class).await?)).await?;
        let function = json!({"name": "trivial", "runtime": "js", "source": FUNCTION});
        client.call_json("function", "Deploy", &function).await?;
        let actors = Actors { commons, workers: Vec::new() };
        until(async || actors.caller().await?.invoke().await).await?;
        Ok(actors)
    }

    /// Also installs a package whose endpoint does what the trivial function does.
    pub async fn with_package(bench: &Bench, binary: &Path) -> Result<Actors> {
        let actors = Actors::in_scripts(bench, binary).await?;
        let root = actors.commons.client(&actors.commons.token).await?;
        let installer = json!({"account": "bench", "scopes": ["*", "package"]});
        let made = root.call_json("account", "CreateToken", &installer).await?;
        let client = actors.commons.client(made["secret"].as_str().context("the reply has no token")?).await?;
        let endpoints = json!({"Ping": {"response": {"properties": {"done": {"type": "boolean"}}}}});
        let package = json!({"name": "my-package", "interface": {"summary": "Answers", "endpoints": endpoints}});
        let main = json!({
            "name": "commons-main", "entrypoint": "commons:endpoints", "runtime": "js", "private": true,
            "source": "export const Ping = () => ({ done: true })", "env_vars": {"COMMONS_ENDPOINTS": "Ping"},
        });
        client.call_json("package", "Prepare", &package).await?;
        client.call_json("my-package.function", "Deploy", &main).await?;
        client.call_json("package", "Activate", &package).await?;
        Ok(actors)
    }

    pub async fn on_workers(bench: &Bench, binary: &Path, count: usize, is_capped: bool) -> Result<Actors> {
        let commons = Commons::start(bench, binary, 1).await?;
        let workers = start_workers(bench, &commons, worker::FLAG, &commons.account_token, count, is_capped)?;
        let actors = Actors { commons, workers };
        let answered = until(async || actors.caller().await?.count("first", 0).await).await;
        answered.with_context(|| format!("the worker's output was:\n{}", actors.workers[0].0.output()))?;
        Ok(actors)
    }

    /// Returns the pids of the node, its sandbox process and the workers.
    pub fn pids(&self) -> Vec<u32> {
        let workers = self.workers.iter().map(|(process, _)| process.pid());
        self.commons.nodes[0].process.family().into_iter().chain(workers).collect()
    }

    pub async fn caller(&self) -> Result<Caller> {
        self.commons.http().await.map(Caller)
    }
}

/// Starts copies of this program as workers. `flag` says what they serve.
pub fn start_workers(
    bench: &Bench,
    commons: &Commons,
    flag: &str,
    token: &str,
    count: usize,
    is_capped: bool,
) -> Result<Workers> {
    let mut workers = Vec::new();
    // A capped worker computes on one thread, so it takes only enough work at once to keep that thread busy.
    let (node, concurrency) = (commons.nodes[0].listen.to_string(), if is_capped { "4" } else { "64" });
    for _ in 0..count {
        let folder = bench.scratch.folder("worker")?;
        std::fs::write(folder.join(worker::TOKEN_FILE), token)?;
        let process = Process::start(&folder, std::env::current_exe()?, [flag, &node, concurrency])?;
        let cap = (is_capped && bench.args.caps).then(|| Cap::new(&process, CORES));
        let cap = cap.and_then(|cap| cap.inspect_err(|error| eprintln!("measuring without caps: {error:#}")).ok());
        workers.push((process, cap));
    }
    Ok(workers)
}

impl Caller {
    async fn call(&mut self, key: &str, method: &str, args: Value) -> Result<i64> {
        let body = format!(r#"{{"class":"Counter","key":"{key}","method":"{method}","args":{args}}}"#);
        let reply: Value = serde_json::from_slice(self.0.post_once("/v1/actor/Call", rand::random(), &body).await?)?;
        reply["result"].as_i64().with_context(|| format!("actor.Call answered {reply}"))
    }
}

impl Writer for Caller {
    async fn count(&mut self, counter: &str, amount: i64) -> Result<i64> {
        self.call(counter, "add", amount.into()).await
    }

    async fn compute(&mut self, actor: u64) -> Result<()> {
        self.call(&actor.to_string(), "compute", Value::Null).await.map(drop)
    }

    async fn call_package(&mut self) -> Result<()> {
        let reply = self.0.post_once("/v1/my-package/Ping", rand::random(), "{}").await?;
        ensure!(reply.starts_with(br#"{"done":true}"#), "the package answered {}", String::from_utf8_lossy(reply));
        Ok(())
    }

    async fn invoke(&mut self) -> Result<()> {
        let reply = self.0.post_once("/v1/function/Call", rand::random(), r#"{"name":"trivial","request":{}}"#).await?;
        ensure!(
            reply.starts_with(br#"{"response":{"done":true}"#),
            "function.Call answered {}",
            String::from_utf8_lossy(reply)
        );
        Ok(())
    }
}
