//! Runs Commons nodes with a plain `commons start`, without any tuning option.

use super::http::Http;
use super::rpc::Rpc;
use crate::Bench;
use crate::processes::{Process, free_address, until};
use anyhow::{Context, Result, ensure};
use client::Client;
use serde_json::json;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

pub struct Commons {
    pub nodes: Vec<Node>,
    /// The cluster's own.
    pub token: String,
    binary: PathBuf,
    flags: &'static str,
    groups: Option<u16>,
}

pub struct Node {
    pub process: Process,
    pub data: PathBuf,
    pub http: SocketAddr,
    listen: SocketAddr,
}

impl Commons {
    pub async fn start(bench: &Bench, binary: &Path, nodes: usize) -> Result<Commons> {
        Commons::start_with(bench, binary, nodes, bench.args.groups, "").await
    }

    /// `flags` holds extra arguments for each node's `commons start`.
    pub async fn start_with(
        bench: &Bench,
        binary: &Path,
        nodes: usize,
        groups: Option<u16>,
        flags: &'static str,
    ) -> Result<Commons> {
        let mut ours =
            Commons { nodes: Vec::new(), token: String::new(), binary: binary.canonicalize()?, flags, groups };
        ours.grow(bench, 1).await?;
        ours.grow(bench, nodes - 1).await?;
        Ok(ours)
    }

    /// Starts so many nodes more, and waits until they have their share.
    pub async fn grow(&mut self, bench: &Bench, more: usize) -> Result<()> {
        for _ in 0..more {
            let (folder, http, listen) = (bench.scratch.folder("commons")?, free_address()?, free_address()?);
            let mut words = format!("start --data data --http {http} --listen {listen} {}", self.flags);
            words.extend(self.groups.map(|groups| format!(" --groups {groups}")));
            if let Some(first) = self.nodes.first() {
                std::fs::copy(first.data.join("secret"), folder.join("secret"))?;
                words += &format!(" --join {} --secret-file secret", first.listen);
            }
            let mut process = Process::start(&folder, &self.binary, words.split_whitespace())?;
            process.listens(http).await.context("the node")?;
            self.nodes.push(Node { process, data: folder.join("data"), http, listen });
        }
        self.token =
            until(async || Ok(std::fs::read_to_string(self.nodes[0].data.join("token"))?)).await?.trim().into();
        self.settled().await
    }

    /// Every node leads its share, and nothing moves.
    pub async fn settled(&self) -> Result<()> {
        until(async || {
            let client = self.client(&self.token).await?;
            let told = client.call_json("_", "Nodes", &json!({})).await?;
            let leads =
                told["nodes"].as_array().into_iter().flatten().filter_map(|node| node["leads"].as_str()?.parse().ok());
            let leads: Vec<u64> = leads.collect();
            let share = leads.iter().sum::<u64>() / self.nodes.len() as u64;
            ensure!(
                leads.len() == self.nodes.len() && leads.iter().all(|&n| n > 0 && n + 1 >= share),
                "leaders: {leads:?}"
            );
            let moves = client.call_json("_", "Moves", &json!({})).await?;
            ensure!(moves["moves"] == json!([]), "still moving: {moves}");
            // It asks every group.
            Ok(client.call_json("wallet", "List", &json!({})).await.map(drop)?)
        })
        .await
    }

    pub fn pids(&self) -> Vec<u32> {
        self.nodes.iter().map(|node| node.process.pid()).collect()
    }

    pub async fn client(&self, token: &str) -> Result<Client> {
        let builder = self.nodes.iter().fold(Client::builder(), |builder, node| builder.node(node.listen.to_string()));
        Ok(builder.token(token).agent("bench").connect().await?)
    }

    /// Writers that share one Rust client, as the parts of one program do.
    pub async fn rpc(&self, writers: usize, token: &str) -> Result<Vec<Rpc>> {
        let client = self.client(token).await?;
        Ok((0..writers).map(|_| Rpc { client: client.clone(), events: None }).collect())
    }

    /// Writes each of these keys once.
    pub async fn fill(&self, keys: std::ops::Range<u64>) -> Result<()> {
        crate::load::fill(self.rpc(256, &self.token).await?, keys).await
    }

    /// A writer over HTTP/1.1, with a connection that is kept.
    pub async fn http(&self) -> Result<Http> {
        Http::connect(self.nodes[0].http, &self.token).await
    }
}

/// `COMMONS_BIN`, as `cargo xtask bench` gives it; else what lies beside this program.
pub fn binary() -> Result<PathBuf> {
    match std::env::var_os("COMMONS_BIN").filter(|path| !path.is_empty()) {
        Some(path) => Ok(path.into()),
        None => Ok(std::env::current_exe()?.with_file_name("commons")),
    }
}
