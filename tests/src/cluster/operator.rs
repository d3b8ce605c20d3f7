//! Sends an operator's requests to the cluster, through any node that answers.

use super::Cluster;
use crate::wait;
use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// A member that does not reply within this time is skipped.
const REPLY_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The result of an operator request.
#[derive(Clone, Debug, PartialEq)]
pub enum OperatorReply {
    Done(Value),
    /// No member could handle the request at this time. It is safe to send it again.
    Unavailable(String),
}

impl Cluster {
    /// Sends the request to each member in turn until one succeeds. A permanent rejection is an error.
    pub async fn operator_call(&self, endpoint: &str, body: &Value) -> Result<OperatorReply> {
        let mut why = "there is no member".to_string();
        for number in self.members() {
            let listener = self.http(number);
            match timeout(REPLY_TIMEOUT, listener.call(&format!("/v1/_/{endpoint}"), body)).await {
                Ok(Ok(reply)) if reply.code == 200 => return Ok(OperatorReply::Done(reply.json()?)),
                Ok(Ok(reply)) if reply.code < 500 => bail!("{endpoint} {body}: {} {}", reply.code, reply.text()),
                Ok(Ok(reply)) => why = reply.text(),
                Ok(Err(lost)) => why = lost.to_string(),
                Err(_) => why = format!("node {} did not reply within {REPLY_TIMEOUT:?}", number + 1),
            }
        }
        Ok(OperatorReply::Unavailable(why))
    }

    /// Returns the cluster's description of a node, found by its listen address, or null if the node is not a member.
    pub async fn describe_node(&self, number: usize) -> Result<OperatorReply> {
        let nodes = match self.operator_call("Nodes", &json!({})).await? {
            OperatorReply::Done(nodes) => nodes,
            unavailable => return Ok(unavailable),
        };
        let at = json!(self.nodes[number].listen().to_string());
        let node = nodes["nodes"].as_array().context("no list of nodes")?.iter().find(|node| node["listen"] == at);
        Ok(OperatorReply::Done(node.cloned().unwrap_or_default()))
    }

    /// Waits until neither the nodes nor the placement planner have work left, and returns how long that took.
    pub async fn wait_until_idle(&self, within: Duration) -> Result<Duration> {
        let began = Instant::now();
        loop {
            match self.check_idle().await {
                Ok(()) => return Ok(began.elapsed()),
                Err(why) if began.elapsed() > within => bail!("the cluster did not settle within {within:?}: {why:#}"),
                Err(_) => wait::pass(POLL_INTERVAL).await,
            }
        }
    }

    /// Succeeds if the cluster has no work left. Otherwise the error describes the remaining work.
    pub async fn check_idle(&self) -> Result<()> {
        self.check_settled().await?;
        for (endpoint, what) in [("Moves", "moves in progress"), ("Plan", "planned moves")] {
            match self.operator_call(endpoint, &json!({})).await? {
                OperatorReply::Done(moves) => ensure!(moves["moves"] == json!([]), "{what}: {moves}"),
                OperatorReply::Unavailable(why) => bail!("{why}"),
            }
        }
        Ok(())
    }
}
