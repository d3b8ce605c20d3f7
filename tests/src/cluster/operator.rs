//! Sends an operator's requests to the cluster, through any node that answers.

use super::Cluster;
use crate::wait;
use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// A member that says nothing for so long is passed over.
const PATIENCE: Duration = Duration::from_secs(1);
const LOOK: Duration = Duration::from_millis(100);

/// What came of a question.
#[derive(Clone, Debug, PartialEq)]
pub enum Asked {
    Done(Value),
    /// Nobody could do it just now; asked again it is the same.
    NotNow(String),
}

impl Cluster {
    /// Asks the members in turn until one has an answer. What is refused for good is an error.
    pub async fn ask(&self, endpoint: &str, body: &Value) -> Result<Asked> {
        let mut why = "there is no member".to_string();
        for number in self.members() {
            let listener = self.http(number);
            match timeout(PATIENCE, listener.call(&format!("/v1/_/{endpoint}"), body)).await {
                Ok(Ok(reply)) if reply.code == 200 => return Ok(Asked::Done(reply.json()?)),
                Ok(Ok(reply)) if reply.code < 500 => bail!("{endpoint} {body}: {} {}", reply.code, reply.text()),
                Ok(Ok(reply)) => why = reply.text(),
                Ok(Err(lost)) => why = lost.to_string(),
                Err(_) => why = format!("node {} said nothing for {PATIENCE:?}", number + 1),
            }
        }
        Ok(Asked::NotNow(why))
    }

    /// What the cluster knows of a node, by where it listens; null if it is none of its nodes.
    pub async fn shown(&self, number: usize) -> Result<Asked> {
        let nodes = match self.ask("Nodes", &json!({})).await? {
            Asked::Done(nodes) => nodes,
            not_now => return Ok(not_now),
        };
        let at = json!(self.nodes[number].listen().to_string());
        let node = nodes["nodes"].as_array().context("nodes")?.iter().find(|node| node["listen"] == at);
        Ok(Asked::Done(node.cloned().unwrap_or_default()))
    }

    /// Waits until nothing is left to do, neither in the nodes' eyes nor in the planner's. How long that took.
    pub async fn at_rest(&self, within: Duration) -> Result<Duration> {
        let began = Instant::now();
        loop {
            match self.rests().await {
                Ok(()) => return Ok(began.elapsed()),
                Err(why) if began.elapsed() > within => bail!("the cluster was not at rest within {within:?}: {why:#}"),
                Err(_) => wait::pass(LOOK).await,
            }
        }
    }

    /// An error says what is still to do.
    pub async fn rests(&self) -> Result<()> {
        self.look().await?;
        for (endpoint, what) in [("Moves", "on their way"), ("Plan", "planned")] {
            match self.ask(endpoint, &json!({})).await? {
                Asked::Done(moves) => ensure!(moves == json!({"moves": []}), "{what}: {moves}"),
                Asked::NotNow(why) => bail!("{why}"),
            }
        }
        Ok(())
    }
}
