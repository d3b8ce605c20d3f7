//! Three nodes whose roles are known, for the cases that call a follower or the leader.
//!
//! The cluster has only the meta group and one group for data, so one node leads nothing. It is a follower for every
//! record and file.

use super::commons::Leadership;
use super::{Commons, Http};
use crate::Bench;
use crate::processes::until;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::path::Path;
use std::time::Duration;

const NODES: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Leader,
    Follower,
}

/// Starts the cluster, and directs its HTTP calls to a node with this role. `round_trip` is the delay between nodes.
pub async fn start(bench: &Bench, binary: &Path, role: Role, round_trip: Option<Duration>) -> Result<Commons> {
    let mut commons = Commons::without_nodes(binary, Some(1))?;
    commons.round_trip = round_trip;
    commons.form(bench, NODES).await?;
    let balanced = until(async || {
        let leaders = leaderships(&commons).await?;
        // The cluster moves a leadership away from a node that has both.
        ensure!(leaders.is_sorted_by(|a, b| a.node < b.node), "one node leads both groups: {leaders:?}");
        Ok(leaders)
    });
    let leaders = balanced.await?;
    commons.called = match role {
        // The meta group has the lowest id.
        Role::Leader => leaders.iter().max_by_key(|leader| leader.group).map(|leader| leader.node),
        Role::Follower => (0..NODES).find(|&node| leaders.iter().all(|leader| leader.node != node)),
    }
    .with_context(|| format!("no node is a {role:?}: {leaders:?}"))?;
    commons.leaders = Some(leaders);
    Ok(commons)
}

/// Fails if the cluster came from [`start`], and any of its groups has had another leader since then.
pub async fn ensure_same_roles(commons: &Commons) -> Result<()> {
    let Some(before) = &commons.leaders else { return Ok(()) };
    let now = leaderships(commons).await?;
    ensure!(now == *before, "the leaders have changed from {before:?} to {now:?}, so run the case again");
    Ok(())
}

/// Returns the leaders in the order of their nodes. Fails unless every group has a leader and three voters.
async fn leaderships(commons: &Commons) -> Result<Vec<Leadership>> {
    let mut leaders = Vec::new();
    let mut groups = Vec::new();
    for (node, at) in commons.nodes.iter().map(|node| node.http).enumerate() {
        let status: Value = serde_json::from_slice(Http::connect(at, &commons.token).await?.fetch("/status").await?)?;
        groups = status["groups"].as_array().context("the status has no groups")?.clone();
        for group in &groups {
            ensure!(group["voters"].as_array().is_some_and(|all| all.len() == NODES), "voters are missing: {group}");
            if let (Some(group), Some(term)) = (group["id"].as_u64(), group["leads_in_term"].as_u64()) {
                leaders.push(Leadership { group, term, node });
            }
        }
    }
    ensure!(leaders.len() == groups.len(), "{} groups have the leaders {leaders:?}", groups.len());
    Ok(leaders)
}
