//! The operator's actions during a fault.

use super::stage::Stage;
use ::tests::cluster::OperatorReply;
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
pub enum Action {
    /// A new node joins with an empty data directory.
    Join(usize),
    /// The node is drained, stopped, restarted and undrained.
    Drain(usize),
    /// The node is drained, stopped and then permanently removed.
    DrainAndRemove(usize),
    /// The node is permanently removed while it runs.
    Remove(usize),
    /// The node is restarted with another weight.
    SetWeight(usize, u32),
    /// All nodes are restarted, one after another.
    RollingRestart,
}

/// The operator action of one round.
#[derive(Clone, Copy, Debug)]
pub struct Move {
    pub action: Action,
    /// How long the load runs before the action.
    after: Duration,
}

/// The membership that the schedule predicts. The prediction holds because every action completes in its round.
#[derive(Debug)]
pub struct Membership {
    pub members: Vec<usize>,
    next: usize,
    nodes_max: usize,
}

impl Membership {
    pub fn new(nodes: usize) -> Membership {
        Membership { members: (0..nodes).collect(), next: nodes, nodes_max: nodes + EXTRA_NODES_MAX }
    }

    /// Picks the next action. Also returns the nodes that a fault may hit while it runs.
    pub fn random(&mut self, random: &mut StdRng) -> (Option<Move>, Vec<usize>) {
        let member = self.members[random.random_range(0..self.members.len())];
        let (at_min, at_max) = (self.members.len() <= NODES_MIN, self.members.len() >= self.nodes_max);
        let action = match random.random_range(0..16) {
            0..5 if !at_max => Action::Join(self.next),
            0..5 => Action::Remove(member),
            5..8 if !at_min => Action::Drain(member),
            8..10 if !at_min => Action::Remove(member),
            10 if !at_min => Action::DrainAndRemove(member),
            5..12 => Action::SetWeight(member, random.random_range(1..=3)),
            12..14 => Action::RollingRestart,
            _ => return (None, self.members.clone()),
        };
        let mut present = self.members.clone();
        match action {
            Action::Join(number) => {
                self.members.push(number);
                self.next += 1;
                present.push(number);
            }
            Action::Remove(number) | Action::DrainAndRemove(number) => self.members.retain(|member| *member != number),
            Action::Drain(_) | Action::SetWeight(..) | Action::RollingRestart => {}
        }
        let after = Duration::from_millis(random.random_range(50..1_500));
        (Some(Move { action, after }), present)
    }
}

impl Move {
    pub fn name(&self) -> &'static str {
        match self.action {
            Action::Join(_) => "join",
            Action::Drain(_) => "drain, restart, undrain",
            Action::DrainAndRemove(_) => "drain, stop, remove",
            Action::Remove(_) => "remove",
            Action::SetWeight(..) => "another weight",
            Action::RollingRestart => "rolling restart",
        }
    }

    pub async fn run(&self, stage: &mut Stage<'_>) -> Result<()> {
        stage.pass(self.after).await?;
        match self.action {
            Action::Join(number) => {
                let joined = stage.cluster.join()?;
                ensure!(joined == number, "node {} joined, the schedule says {}", joined + 1, number + 1);
                stage.leaders.add(stage.cluster.http(number));
                stage.ready(number).await
            }
            Action::Drain(number) => {
                let id = drain(stage, number).await?;
                stage.stop(number).await?;
                stage.start(number).await?;
                stage.operator_call("Undrain", id).await
            }
            Action::DrainAndRemove(number) => {
                let id = drain(stage, number).await?;
                stage.stop(number).await?;
                remove(stage, number, id).await
            }
            Action::Remove(number) => {
                let id = id(stage, number).await?;
                remove(stage, number, id).await
            }
            Action::SetWeight(number, weight) => {
                stage.cluster.nodes[number].setup.set("--weight", weight.to_string());
                stage.stop(number).await?;
                stage.start(number).await
            }
            Action::RollingRestart => rolling_restart(stage).await,
        }
    }
}

/// Returns the request body that identifies the node.
async fn id(stage: &mut Stage<'_>, number: usize) -> Result<Value> {
    let node = wait_for_node(stage, number, "entry in the node list", |node| !node.is_null()).await?;
    Ok(json!({"node": node["node"]}))
}

/// Waits until the cluster's description of the node satisfies `condition`.
async fn wait_for_node(
    stage: &mut Stage<'_>,
    number: usize,
    what: &str,
    condition: impl Fn(&Value) -> bool,
) -> Result<Value> {
    let what = format!("{what}: node {}", number + 1);
    stage
        .until(&what, async |cluster| match cluster.describe_node(number).await? {
            OperatorReply::Done(node) if condition(&node) => Ok(node),
            other => bail!("{other:?}"),
        })
        .await
}

async fn drain(stage: &mut Stage<'_>, number: usize) -> Result<Value> {
    let id = id(stage, number).await?;
    stage.operator_call("Drain", id.clone()).await?;
    let holds_nothing = |node: &Value| node["replicas"] == "0" && node["leaving"] == "0";
    wait_for_node(stage, number, "end of the drain", holds_nothing).await?;
    Ok(id)
}

async fn remove(stage: &mut Stage<'_>, number: usize, id: Value) -> Result<()> {
    let was_running = stage.cluster.nodes[number].is_running();
    stage.operator_call("Remove", id).await?;
    wait_for_node(stage, number, "removal from the node list", Value::is_null).await?;
    // The node learns of its removal and exits, either at once or when it is restarted.
    stage.wait_for_fault_end(Some(number)).await?;
    stage.ended(number).await?;
    let stderr = stage.cluster.nodes[number].stderr();
    ensure!(
        !was_running || stderr.contains("removed"),
        "the removed node {} did not say why it ended: {stderr}",
        number + 1
    );
    stage.cluster.leave(number)
}

/// Performs a careful rolling restart: each node is restarted only once the cluster has settled.
async fn rolling_restart(stage: &mut Stage<'_>) -> Result<()> {
    for number in stage.cluster.members() {
        stage.wait_for_fault_end(None).await?;
        stage.until("settled cluster", async |cluster| cluster.check_idle().await).await?;
        stage.stop(number).await?;
        stage.start(number).await?;
    }
    Ok(())
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self.action {
            Action::Join(number) | Action::Drain(number) | Action::DrainAndRemove(number) | Action::Remove(number) => {
                format!("{} node {}", self.name(), number + 1)
            }
            Action::SetWeight(number, weight) => format!("weight {weight} for node {}", number + 1),
            Action::RollingRestart => self.name().into(),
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
