//! One node with a package whose `reads` endpoints Rust workers serve. Every call goes over HTTP.

use super::actors::{Workers, start_workers};
use super::{Commons, Http};
use crate::load::Writer;
use crate::processes::until;
use crate::{Bench, worker};
use anyhow::{Context, Result, bail, ensure};
use serde_json::json;
use std::path::Path;

/// A node refuses a call that has waited two seconds for a worker. Only the attempt that succeeds is counted.
const TRIES: usize = 30;

pub struct Served {
    pub commons: Commons,
    _workers: Workers,
}

pub struct Caller(Http);

impl Served {
    pub async fn start(bench: &Bench, binary: &Path, count: usize, is_capped: bool) -> Result<Served> {
        let commons = Commons::start(bench, binary, 1).await?;
        let installer = commons.client(&commons.create_token(&["package"]).await?).await?;
        let endpoint = json!({"reads": true, "response": {"properties": {"done": {"type": "boolean"}}}});
        let interface = json!({"workers": true, "endpoints": {"Ping": endpoint, "Compute": endpoint}});
        for step in ["Prepare", "Activate"] {
            installer.call_json("package", step, &json!({"name": worker::PACKAGE, "interface": interface})).await?;
        }
        let token = commons.create_token(&[&format!("{}:serve", worker::PACKAGE)]).await?;
        let workers = start_workers(bench, &commons, worker::ENDPOINTS_FLAG, &token, count, is_capped)?;
        let connected = until(async || {
            let listed = installer.call_json("package", "Workers", &json!({"name": worker::PACKAGE})).await?;
            ensure!(
                listed["workers"].as_array().is_some_and(|all| all.len() == count),
                "workers are missing: {listed}"
            );
            Ok(())
        });
        connected.await.with_context(|| format!("the worker's output was:\n{}", workers[0].0.output()))?;
        Ok(Served { commons, _workers: workers })
    }

    pub async fn caller(&self) -> Result<Caller> {
        self.commons.http().await.map(Caller)
    }
}

impl Caller {
    async fn call(&mut self, endpoint: &str) -> Result<()> {
        for _ in 0..TRIES {
            let path = format_args!("/v1/{}/{endpoint}", worker::PACKAGE);
            let Some(reply) = self.0.post_to_worker(path, "{}").await? else { continue };
            ensure!(reply.starts_with(br#"{"done":true}"#), "the worker answered {}", String::from_utf8_lossy(reply));
            return Ok(());
        }
        bail!("no worker was free in {TRIES} tries")
    }
}

impl Writer for Caller {
    async fn call_package(&mut self) -> Result<()> {
        self.call("Ping").await
    }

    async fn compute(&mut self, _: u64) -> Result<()> {
        self.call("Compute").await
    }
}
