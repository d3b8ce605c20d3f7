//! The operator's actions during a fault.

use super::stage::Stage;
use ::tests::cluster::Asked;
use anyhow::{Result, bail, ensure};
use rand::Rng;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use std::fmt;
use std::time::Duration;

/// The maximum number of nodes that the cluster may have beyond its initial size.
const EXTRA_NODES_MAX: usize = 2;
/// The minimum number of nodes. A group has three replicas, so with fewer nodes every drain would be rejected.
const NODES_MIN: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Act {
    /// A new node joins with an empty data directory.
    Join(usize),
    /// The node is drained, stopped, restarted and undrained.
    Drain(usize),
    /// The node is drained, stopped and then permanently removed.
    DrainAndRemove(usize),
    /// The node is permanently removed while it runs.
    Remove(usize),
    /// The node is restarted with another weight.
    Weigh(usize, u32),
    /// All nodes are restarted, one after another.
    Roll,
}

/// The operator action of one round.
#[derive(Clone, Copy, Debug)]
pub struct Move {
    pub act: Act,
    /// How long the load runs before the action.
    after: Duration,
}

/// The membership that the schedule predicts. The prediction holds because every action completes in its round.
#[derive(Debug)]
pub struct Membership {
    pub members: Vec<usize>,
    next: usize,
    most: usize,
}

impl Membership {
    pub fn new(nodes: usize) -> Membership {
        Membership { members: (0..nodes).collect(), next: nodes, most: nodes + EXTRA_NODES_MAX }
    }

    /// Picks the next action. Also returns the nodes that a fault may hit while it runs.
    pub fn random(&mut self, random: &mut StdRng) -> (Option<Move>, Vec<usize>) {
        let one = self.members[random.random_range(0..self.members.len())];
        let (few, many) = (self.members.len() <= NODES_MIN, self.members.len() >= self.most);
        let act = match random.random_range(0..16) {
            0..5 if !many => Act::Join(self.next),
            0..5 => Act::Remove(one),
            5..8 if !few => Act::Drain(one),
            8..10 if !few => Act::Remove(one),
            10 if !few => Act::DrainAndRemove(one),
            5..12 => Act::Weigh(one, random.random_range(1..=3)),
            12..14 => Act::Roll,
            _ => return (None, self.members.clone()),
        };
        let mut present = self.members.clone();
        match act {
            Act::Join(number) => {
                self.members.push(number);
                self.next += 1;
                present.push(number);
            }
            Act::Remove(number) | Act::DrainAndRemove(number) => self.members.retain(|member| *member != number),
            Act::Drain(_) | Act::Weigh(..) | Act::Roll => {}
        }
        let after = Duration::from_millis(random.random_range(50..1_500));
        (Some(Move { act, after }), present)
    }
}

impl Move {
    pub fn name(&self) -> &'static str {
        match self.act {
            Act::Join(_) => "join",
            Act::Drain(_) => "drain, restart, undrain",
            Act::DrainAndRemove(_) => "drain, stop, remove",
            Act::Remove(_) => "remove",
            Act::Weigh(..) => "another weight",
            Act::Roll => "rolling restart",
        }
    }

    pub async fn run(&self, stage: &mut Stage<'_>) -> Result<()> {
        stage.pass(self.after).await?;
        match self.act {
            Act::Join(number) => {
                let joined = stage.cluster.join()?;
                ensure!(joined == number, "node {} joined, the schedule says {}", joined + 1, number + 1);
                stage.leaders.add(stage.cluster.http(number));
                stage.ready(number).await
            }
            Act::Drain(number) => {
                let id = drain(stage, number).await?;
                stage.stop(number).await?;
                stage.start(number).await?;
                stage.ask("Undrain", id).await
            }
            Act::DrainAndRemove(number) => {
                let id = drain(stage, number).await?;
                stage.stop(number).await?;
                remove(stage, number, id).await
            }
            Act::Remove(number) => {
                let id = id(stage, number).await?;
                remove(stage, number, id).await
            }
            Act::Weigh(number, weight) => {
                stage.cluster.nodes[number].setup.set("--weight", weight.to_string());
                stage.stop(number).await?;
                stage.start(number).await
            }
            Act::Roll => roll(stage).await,
        }
    }
}

/// Returns the request body that identifies the node.
async fn id(stage: &mut Stage<'_>, number: usize) -> Result<Value> {
    let node = shown(stage, number, "entry in the node list", |node| !node.is_null()).await?;
    Ok(json!({"node": node["node"]}))
}

/// Waits until the cluster's description of the node satisfies `is`.
async fn shown(stage: &mut Stage<'_>, number: usize, what: &str, is: impl Fn(&Value) -> bool) -> Result<Value> {
    let what = format!("{what}: node {}", number + 1);
    stage
        .until(&what, async |cluster| match cluster.shown(number).await? {
            Asked::Done(node) if is(&node) => Ok(node),
            other => bail!("{other:?}"),
        })
        .await
}

async fn drain(stage: &mut Stage<'_>, number: usize) -> Result<Value> {
    let id = id(stage, number).await?;
    stage.ask("Drain", id.clone()).await?;
    let holds_nothing = |node: &Value| node["replicas"] == "0" && node["leaving"] == "0";
    shown(stage, number, "end of the drain", holds_nothing).await?;
    Ok(id)
}

async fn remove(stage: &mut Stage<'_>, number: usize, id: Value) -> Result<()> {
    let ran = stage.cluster.nodes[number].is_running();
    stage.ask("Remove", id).await?;
    shown(stage, number, "removal from the node list", Value::is_null).await?;
    // The node learns of its removal and exits, either at once or when it is restarted.
    stage.clear(Some(number)).await?;
    stage.ended(number).await?;
    let said = stage.cluster.nodes[number].said();
    ensure!(!ran || said.contains("removed"), "the removed node {} did not say why it ended: {said}", number + 1);
    stage.cluster.leave(number)
}

/// Performs a careful rolling restart: each node is restarted only once the cluster has settled.
async fn roll(stage: &mut Stage<'_>) -> Result<()> {
    for number in stage.cluster.members() {
        stage.clear(None).await?;
        stage.until("settled cluster", async |cluster| cluster.rests().await).await?;
        stage.stop(number).await?;
        stage.start(number).await?;
    }
    Ok(())
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self.act {
            Act::Join(number) | Act::Drain(number) | Act::DrainAndRemove(number) | Act::Remove(number) => {
                format!("{} node {}", self.name(), number + 1)
            }
            Act::Weigh(number, weight) => format!("weight {weight} for node {}", number + 1),
            Act::Roll => self.name().into(),
        };
        f.pad(&format!("{what}, at {}", self.after.as_millis()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;

    #[test]
    fn every_schedule_keeps_the_node_count_within_its_limits() {
        for seed in 0..200 {
            let (mut random, mut membership) = (StdRng::seed_from_u64(seed), Membership::new(3));
            for _ in 0..200 {
                membership.random(&mut random);
                assert!(
                    (NODES_MIN..=3 + EXTRA_NODES_MAX).contains(&membership.members.len()),
                    "seed {seed}: {membership:?}"
                );
            }
        }
    }
}
