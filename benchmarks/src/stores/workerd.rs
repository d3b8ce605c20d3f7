//! Cloudflare's workerd, with the same functions and a counter that is a Durable Object on SQLite.
//!
//! It syncs a counter before it replies, but it stores no request ids, and all calls share one JavaScript heap.

use super::Http;
use crate::load::{Function, Writer};
use crate::processes::{Process, ScratchDir, free_address};
use anyhow::Result;
use std::net::SocketAddr;

pub struct Workerd {
    pub process: Process,
    at: SocketAddr,
}

pub struct Caller(Http);

impl Workerd {
    pub async fn start(scratch: &ScratchDir) -> Result<Workerd> {
        let (folder, at) = (scratch.folder("workerd")?, free_address()?);
        std::fs::write(folder.join("config.capnp"), include_str!("../../workerd/config.capnp"))?;
        std::fs::write(folder.join("worker.mjs"), include_str!("../../workerd/worker.mjs"))?;
        let words = ["serve", "config.capnp", "--socket-addr", &format!("http={at}")];
        let mut process = Process::start(&folder, "workerd", words)?;
        process.listens(at).await?;
        Ok(Workerd { process, at })
    }

    pub async fn caller(&self) -> Result<Caller> {
        Http::connect(self.at, "").await.map(Caller)
    }
}

impl Writer for Caller {
    async fn count(&mut self, counter: &str, amount: i64) -> Result<i64> {
        Ok(serde_json::from_slice(self.0.post(format_args!("/counter/{counter}"), format_args!("{amount}")).await?)?)
    }

    async fn visit(&mut self, function: Function) -> Result<()> {
        self.0.visit(function).await
    }
}
