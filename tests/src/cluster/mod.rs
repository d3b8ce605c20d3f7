//! A cluster of several real nodes.

mod gaps;
mod leaders;
mod operator;

pub use gaps::{Gaps, Probe};
pub use leaders::Leaders;
pub use operator::OperatorReply;

use crate::faults::Network;
use crate::http::Http;
use crate::load::Listeners;
use crate::{Node, Setup, Verb, binary, wait};
use anyhow::{Context, Result, bail, ensure};
use client::Client;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// The time within which a healthy node answers a status request.
const STATUS_WITHIN: Duration = Duration::from_secs(2);
/// The interval between polls of the cluster.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The number of groups that stands for `--groups auto`.
pub const AUTO: u16 = 0;
/// Names the file that says after which step of a regrouping a node ends.
pub const KILL_FILE_VARIABLE: &str = "COMMONS_TEST_REGROUPING_KILL";
const KILL_FILE: &str = "kill";

/// The initial number of nodes, and the number of groups.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub nodes: usize,
    pub groups: u16,
}

/// The nodes of one cluster. Dropping it kills all of them.
pub struct Cluster {
    /// Every node that was ever started. Removed nodes stay in the list, so that node numbers do not change.
    pub nodes: Vec<Node>,
    /// The numbers of the nodes that were permanently removed.
    left: BTreeSet<usize>,
    pub size: Size,
    /// If the test needs partitions, the network that gives each node its own network namespace.
    pub network: Option<Network>,
    token: String,
    /// The CA certificate that clients trust. It is `None` if the clients reach the nodes over loopback.
    ca: Option<String>,
}

impl Cluster {
    /// Starts the first node, then the others, which join it. Returns once all of them answer.
    pub async fn start(size: Size, network: Option<Network>) -> Result<Cluster> {
        Cluster::start_with(size, network, |_, setup| Ok(setup)).await
    }

    /// Like [`Cluster::start`], but `change` may modify the setup of each node. Node numbers start at 0.
    pub async fn start_with(
        size: Size,
        network: Option<Network>,
        mut change: impl FnMut(usize, Setup) -> Result<Setup>,
    ) -> Result<Cluster> {
        let token = format!("cmn_{:032x}", rand::random::<u128>());
        let mut cluster = Cluster { nodes: vec![], left: BTreeSet::new(), size, network, token, ca: None };
        for number in 0..size.nodes {
            let setup = change(number, cluster.next_setup()?)?;
            cluster.nodes.push(setup.start().await.with_context(|| format!("node {}", number + 1))?);
            if number == 0 {
                // Copy the secret out of the first node's data directory, because that node may be removed before
                // others join.
                std::fs::copy(cluster.nodes[0].path("secret"), cluster.secret())?;
                cluster.ca = cluster.network.is_some().then(|| ca(&cluster.nodes[0])).transpose()?;
            }
        }
        Ok(cluster)
    }

    /// Returns the setup of the next node, with an empty data directory. The first node creates the cluster, and the
    /// others join it.
    fn next_setup(&mut self) -> Result<Setup> {
        let number = self.nodes.len();
        let groups = if self.size.groups == AUTO { "auto".into() } else { self.size.groups.to_string() };
        let mut setup = Setup::new(Verb::Start)?.token(&self.token)?.arg("--groups").arg(groups);
        setup = setup.env("COMMONS_USAGE_SECS", "10");
        // Raise the rate limit for replica moves, because the chaos test moves all of its data again in every round.
        setup = setup.env("COMMONS_MOVE_RATE", "64MiB");
        if let Some(network) = &mut self.network {
            network.add_namespaces_up_to(number)?;
            setup = setup.on(network.ip(number)).under(network.enter(number));
        }
        for member in self.members() {
            setup = setup.arg("--join").arg(self.nodes[member].listen().to_string());
        }
        if number > 0 {
            setup = setup.arg("--secret-file").arg(self.secret());
        }
        let kill_file = if number == 0 { setup.folder().join(KILL_FILE) } else { self.kill_file() };
        Ok(setup.env(KILL_FILE_VARIABLE, kill_file))
    }

    /// Returns the file of [`KILL_FILE_VARIABLE`], which all nodes share.
    pub fn kill_file(&self) -> PathBuf {
        self.nodes[0].setup.folder().join(KILL_FILE)
    }

    fn secret(&self) -> PathBuf {
        self.nodes[0].setup.folder().join("secret")
    }

    /// Starts one more node, which joins the cluster. It does not wait for the node to be ready.
    pub fn join(&mut self) -> Result<usize> {
        let node = self.next_setup()?.spawn()?;
        self.nodes.push(node);
        Ok(self.nodes.len() - 1)
    }

    /// Kills a node that has left the cluster and deletes its data directory. Only its log output is kept.
    pub fn leave(&mut self, number: usize) -> Result<()> {
        self.nodes[number].kill()?;
        std::fs::remove_dir_all(self.nodes[number].data())?;
        self.left.insert(number);
        Ok(())
    }

    /// Returns the numbers of the current members.
    pub fn members(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|number| !self.left.contains(number)).collect()
    }

    /// Returns the number of replicas that each group has in a healthy cluster.
    fn replicas(&self) -> usize {
        self.members().len().min(3)
    }

    /// The HTTP listener of a node.
    pub fn http(&self, number: usize) -> Http {
        Http::new(self.nodes[number].http(), Some(self.token.clone()))
    }

    /// Returns the HTTP clients of all members, starting with the one at position `first`.
    pub fn http_clients(&self, first: usize) -> Vec<Http> {
        self.members_from(first).map(|number| self.http(number)).collect()
    }

    fn members_from(&self, first: usize) -> impl Iterator<Item = usize> + use<> {
        let members = self.members();
        (0..members.len()).map(move |n| members[(first + n) % members.len()])
    }

    /// Returns a Rust client that knows all members and tries the one at position `first` first.
    pub async fn client(&self, first: usize) -> Result<Client> {
        let mut builder = Client::builder().token(&self.token).deadline(Duration::from_secs(30));
        for number in self.members_from(first) {
            builder = builder.node(self.nodes[number].listen().to_string());
        }
        if let Some(ca) = &self.ca {
            builder = builder.ca(ca);
        }
        Ok(builder.connect().await?)
    }

    /// Returns the node connections for one load client, starting with those to member number `first`.
    pub async fn listeners(&self, first: usize) -> Result<Listeners> {
        let mut http_clients = self.http_clients(first);
        let http = http_clients.remove(0);
        Ok(Listeners { client: self.client(first).await?, http, others: http_clients, era: 0 })
    }

    /// Returns the cluster's status as one node reports it.
    pub async fn status(&self, number: usize) -> Result<Value> {
        let http = self.http(number);
        let reply = timeout(STATUS_WITHIN, http.get("/status")).await.context("/status timed out")??;
        reply.done()
    }

    /// Waits until the cluster has settled: every node is ready and sees a leader for each group, and each group has
    /// all its voters and no other replicas.
    pub async fn settled(&self, within: Duration) -> Result<()> {
        let deadline = Instant::now() + within;
        loop {
            match self.check_settled().await {
                Ok(()) => return Ok(()),
                Err(why) if Instant::now() > deadline => bail!("the cluster did not settle within {within:?}: {why:#}"),
                Err(_) => wait::pass(POLL_INTERVAL).await,
            }
        }
    }

    async fn check_settled(&self) -> Result<()> {
        for number in self.members() {
            let node = format!("node {}", number + 1);
            let ready =
                timeout(STATUS_WITHIN, self.http(number).get("/readyz")).await.context("/readyz timed out")??;
            ensure!(ready.code == 200, "{node} is not ready: {}", ready.text());
            let status = self.status(number).await.with_context(|| node.clone())?;
            // A node need not know about groups that are not placed on it, and it may still have a stale replica of a
            // group that was moved away.
            let holds = |group: &&Value| group["nodes"].as_array().is_none_or(|on| on.contains(&status["node"]));
            for group in status["groups"].as_array().context("the status lists no groups")?.iter().filter(holds) {
                let of = || format!("{node} (topology {}), group {}", status["topology_version"], group["id"]);
                self.check_group(group).with_context(of)?;
            }
        }
        Ok(())
    }

    fn check_group(&self, group: &Value) -> Result<()> {
        let count = |name: &str| group[name].as_array().map(Vec::len);
        ensure!(!group["leader"].is_null(), "no leader");
        ensure!(count("nodes") == Some(self.replicas()), "wrong number of nodes: {}", group["nodes"]);
        ensure!(count("voters") == Some(self.replicas()), "wrong number of voters: {}", group["voters"]);
        ensure!(count("learners") == Some(0), "unexpected learners: {}", group["learners"]);
        Ok(())
    }

    /// Returns the groups that a node leads, according to its own status.
    pub async fn led_by(&self, number: usize) -> Result<Vec<u64>> {
        let status = self.status(number).await?;
        let groups = status["groups"].as_array().context("the status lists no groups")?;
        let led = groups.iter().filter(|group| !group["leads_in_term"].is_null());
        Ok(led.filter_map(|group| group["id"].as_u64()).collect())
    }

    pub fn check_no_panic(&self) -> Result<()> {
        self.nodes.iter().try_for_each(Node::check_no_panic)
    }

    /// Copies the directories of all nodes, with their log output and last status, to a place where the next run does
    /// not remove them.
    pub async fn save_files(&mut self, name: &str) -> Result<PathBuf> {
        let path = std::env::temp_dir().join(name);
        for number in self.members() {
            let status = self.status(number).await.map_or_else(|why| format!("{why:#}"), |status| status.to_string());
            std::fs::write(self.nodes[number].setup.folder().join("status.json"), status)?;
        }
        for (number, node) in self.nodes.iter_mut().enumerate() {
            node.kill()?;
            crate::place::copy(node.setup.folder(), &path.join(format!("node-{}", number + 1)))?;
        }
        Ok(path)
    }
}

/// The certificate that clients of this node's cluster trust.
fn ca(node: &Node) -> Result<String> {
    let output = Command::new(binary::commons()?).args(["secret", "ca", "--data"]).arg(node.data()).output()?;
    ensure!(output.status.success(), "secret ca: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}
