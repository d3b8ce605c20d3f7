//! Runs Commons nodes with a plain `commons start`, without any tuning option.

use super::delay::DelayingProxy;
use super::http::Http;
use super::rpc::Rpc;
use crate::Bench;
use crate::load::{self, VALUE_BYTES};
use crate::machine::CpuTime;
use crate::processes::{Process, free_address, until};
use anyhow::{Context, Result, ensure};
use client::Client;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The benchmark account's quota of calls in flight on a node. The node derives the account's admission window from
/// this quota, and so admits 256 of its calls at a time.
const IN_FLIGHT: u32 = 4096;

pub struct Commons {
    pub nodes: Vec<Node>,
    /// The cluster's operator token.
    pub token: String,
    /// The token of an ordinary account. Its calls go through admission control, which calls with the operator token
    /// skip.
    pub account_token: String,
    pub binary: PathBuf,
    /// Extra arguments for the nodes that are started next.
    pub flags: &'static str,
    groups: Option<u16>,
    /// The directory of backups and the log archive, if there is one.
    pub archive: Option<PathBuf>,
    /// The round-trip time that is added between the nodes that are started next.
    pub round_trip: Option<Duration>,
    /// The index of the node that [`Commons::http`] calls.
    pub called: usize,
    /// The leaders that a case relies on, if any.
    pub leaders: Option<Vec<Leadership>>,
}

/// The leader of a group in one term.
#[derive(Debug, PartialEq, Eq)]
pub struct Leadership {
    pub group: u64,
    pub term: u64,
    /// The index of the node in [`Commons::nodes`].
    pub node: usize,
}

pub struct Node {
    pub process: Process,
    pub data: PathBuf,
    pub http: SocketAddr,
    pub listen: SocketAddr,
    /// The proxy through which the other nodes reach this one, if there is a delay between them.
    proxy: Option<DelayingProxy>,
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
        let mut ours = Commons { flags, ..Commons::without_nodes(binary, groups)? };
        ours.form(bench, nodes).await?;
        Ok(ours)
    }

    pub fn without_nodes(binary: &Path, groups: Option<u16>) -> Result<Commons> {
        Ok(Commons {
            nodes: Vec::new(),
            token: String::new(),
            account_token: String::new(),
            binary: binary.canonicalize()?,
            flags: "",
            groups,
            archive: None,
            round_trip: None,
            called: 0,
            leaders: None,
        })
    }

    /// Starts the first nodes, and creates the benchmark's account.
    pub async fn form(&mut self, bench: &Bench, nodes: usize) -> Result<()> {
        self.grow(bench, 1).await?;
        self.account_token = self.create_account("bench", json!([{"in_flight": IN_FLIGHT}])).await?;
        self.grow(bench, nodes - 1).await
    }

    /// Starts `more` additional nodes, and waits until they have their share of the groups.
    pub async fn grow(&mut self, bench: &Bench, more: usize) -> Result<()> {
        for _ in 0..more {
            self.add_node(bench).await?;
        }
        self.token =
            until(async || Ok(std::fs::read_to_string(self.nodes[0].data.join("token"))?)).await?.trim().into();
        self.settled().await
    }

    /// Starts one more node, and returns once it listens.
    pub async fn add_node(&mut self, bench: &Bench) -> Result<()> {
        let (folder, http, listen) = (bench.scratch.folder("commons")?, free_address()?, free_address()?);
        let mut words = format!("start --data data --http {http} --listen {listen} {}", self.flags);
        let groups = self.groups.map(|groups| if groups == 0 { "auto".into() } else { groups.to_string() });
        words.extend(groups.map(|groups| format!(" --groups {groups}")));
        let proxy = match self.round_trip {
            Some(round_trip) => Some(DelayingProxy::start(listen, round_trip).await?),
            None => None,
        };
        words.extend(proxy.as_ref().map(|proxy| format!(" --advertise {}", proxy.address)));
        if let Some(first) = self.nodes.first() {
            std::fs::copy(first.data.join("secret"), folder.join("secret"))?;
            let address = first.proxy.as_ref().map_or(first.listen, |proxy| proxy.address);
            words += &format!(" --join {address} --secret-file secret");
        }
        let mut process = Process::start(&folder, &self.binary, words.split_whitespace())?;
        process.listens(http).await.context("the node")?;
        self.nodes.push(Node { process, data: folder.join("data"), http, listen, proxy });
        Ok(())
    }

    /// Waits until every node leads its share of the groups and no replica is being moved.
    pub async fn settled(&self) -> Result<()> {
        until(async || {
            let client = self.client(&self.token).await?;
            let leads = self.leads().await?;
            let share = leads.iter().sum::<u64>() / self.nodes.len() as u64;
            ensure!(
                leads.len() == self.nodes.len() && leads.iter().all(|&n| (n > 0 || share == 0) && n + 1 >= share),
                "leaders: {leads:?}"
            );
            let moves = client.call_json("_", "Moves", &json!({})).await?;
            ensure!(moves["moves"] == json!([]), "replicas are still being moved: {moves}");
            // This call reads from every group, so it checks that all of them are available.
            Ok(client.call_json("wallet", "List", &json!({})).await.map(drop)?)
        })
        .await
    }

    /// Returns the number of groups that each node leads, without those that have no data.
    pub async fn leads(&self) -> Result<Vec<u64>> {
        let client = self.client(&self.token).await?;
        let nodes = client.call_json("_", "Nodes", &json!({})).await?;
        let groups = client.call_json("_", "Groups", &json!({})).await?;
        let in_use = || groups["groups"].as_array().into_iter().flatten().filter(|group| group["idle"] != true);
        let led_by = |node: &Value| in_use().filter(|group| group["leader"] == node["node"]).count() as u64;
        Ok(nodes["nodes"].as_array().into_iter().flatten().map(led_by).collect())
    }

    /// Creates an account, and returns a token for all services.
    pub async fn create_account(&self, name: &str, quotas: Value) -> Result<String> {
        let root = self.client(&self.token).await?;
        root.call_json("account", "Create", &json!({"account": name, "quotas": quotas})).await?;
        let made = root.call_json("account", "CreateToken", &json!({"account": name, "scopes": ["*"]})).await?;
        Ok(made["secret"].as_str().context("the reply has no token")?.into())
    }

    /// Returns the values of these metrics of a node. They must have no labels.
    pub async fn metrics<const N: usize>(&self, node: &Node, names: [&str; N]) -> Result<[f64; N]> {
        let mut http = Http::connect(node.http, &self.token).await?;
        let (text, mut values) = (std::str::from_utf8(http.fetch("/metrics").await?)?, [0.0; N]);
        for (name, value) in names.into_iter().zip(&mut values) {
            let mut series = text.lines().filter_map(|line| line.split_once(' '));
            let found = series.find(|(series, _)| series.trim_end_matches("_total") == name);
            *value = found.with_context(|| format!("the node has no metric {name}"))?.1.parse()?;
        }
        Ok(values)
    }

    /// Archives the log with a restore point every second, and waits for the first backup.
    pub async fn start_archive(&mut self, bench: &Bench) -> Result<()> {
        let (root, folder) = (self.client(&self.token).await?, bench.scratch.folder("archive")?.canonicalize()?);
        for (key, value) in [("backup.archive_every", json!("1s")), ("backup.to", json!(folder))] {
            root.call_json("_", "SetSetting", &json!({"key": key, "value": value})).await?;
        }
        self.archive = Some(folder);
        until(async || self.metrics(&self.nodes[0], ["commons_backup_age_seconds"]).await).await?;
        self.archived().await
    }

    /// Waits until all writes so far can be restored, if the log is archived.
    pub async fn archived(&self) -> Result<()> {
        let began = Instant::now();
        if self.archive.is_none() {
            return Ok(());
        }
        until(async || {
            let waited = began.elapsed().as_secs_f64();
            let [age] = self.metrics(&self.nodes[0], ["commons_restore_point_age_seconds"]).await?;
            // The age is rounded down.
            ensure!(age + 1.0 <= waited, "the log archive is {age} seconds behind");
            Ok(())
        })
        .await
    }

    /// Fails if a compaction is due, or if the nodes use enough CPU that one may still be running.
    pub async fn ensure_compacted(&self) -> Result<()> {
        let (before, length) = (CpuTime::together(&self.pids()), Duration::from_millis(500));
        load::wait(length).await;
        let used = CpuTime::together(&self.pids()).since(before).all();
        ensure!(used < length / 10, "the nodes are still busy");
        for node in &self.nodes {
            let [backlog] = self.metrics(node, ["commons_state_compaction_backlog_bytes"]).await?;
            ensure!(backlog == 0.0, "{backlog} bytes still have to be compacted");
        }
        Ok(())
    }

    pub fn pids(&self) -> Vec<u32> {
        self.nodes.iter().map(|node| node.process.pid()).collect()
    }

    /// Returns the pids of the nodes and of their children.
    pub fn families(&self) -> Vec<u32> {
        self.nodes.iter().flat_map(|node| node.process.family()).collect()
    }

    pub fn called(&self) -> &Node {
        &self.nodes[self.called]
    }

    pub async fn client(&self, token: &str) -> Result<Client> {
        let builder = self.nodes.iter().fold(Client::builder(), |builder, node| builder.node(node.listen.to_string()));
        Ok(builder.token(token).agent("bench").connect().await?)
    }

    /// Returns writers that share one Rust client, as the tasks of one application would.
    pub async fn rpc(&self, writers: usize, token: &str) -> Result<Vec<Rpc>> {
        let client = self.client(token).await?;
        Ok((0..writers).map(|_| Rpc { client: client.clone(), events: None }).collect())
    }

    /// Writes each of these keys once.
    pub async fn fill(&self, keys: std::ops::Range<u64>) -> Result<()> {
        load::fill(self.rpc(256, &self.account_token).await?, keys, VALUE_BYTES).await
    }

    /// Returns a writer that uses a persistent HTTP/1.1 connection.
    pub async fn http(&self) -> Result<Http> {
        Http::connect(self.called().http, &self.account_token).await
    }
}

/// Returns the path of the node binary: `COMMONS_BIN`, which `cargo xtask bench` sets, or else the binary next to this
/// program.
pub fn binary() -> Result<PathBuf> {
    match std::env::var_os("COMMONS_BIN").filter(|path| !path.is_empty()) {
        Some(path) => Ok(path.into()),
        None => Ok(std::env::current_exe()?.with_file_name("commons")),
    }
}
