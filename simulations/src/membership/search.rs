//! Visits every state, and checks it.

use super::disturbances::Disturbance;
use super::state::{GROUP, Mutant, State};
use crate::partitions::check_every_partition;
use cluster::consensus::Conf;
use cluster::meta::request::GroupReport;
use cluster::meta::retirement::{Obstacle, obstacle};
use cluster::meta::{DesiredState, planning};
use std::collections::{HashMap, HashSet};
use wire::ids::NodeId;

/// No run needs this many replicas, unless it makes new ones for ever.
const REPLICAS_MAX: u64 = 40;

/// Searches from a settled cluster, and returns the number of states. An error has the path to the fault.
pub fn search(nodes: usize, factor: u8, depth: u8, mutant: Option<Mutant>) -> Result<usize, String> {
    let mut start = State::founded(factor, None);
    (1..nodes).try_for_each(|_| start.join()).ok_or("a node cannot join")?;
    while let Some(next) = start.steps().find_map(|step| after(&start, |next| next.step(step))) {
        start = next;
    }
    (start.mutant, start.was_small) = (mutant, nodes.min(factor.into()) < 3);
    let mut search = Search::default();
    search.visit(&start, depth)?;
    Ok(search.depths.len())
}

fn after(state: &State, change: impl FnOnce(&mut State) -> Option<()>) -> Option<State> {
    let mut next = state.clone();
    change(&mut next).map(|()| next)
}

#[derive(Default)]
struct Search {
    /// For each state, the greatest depth to which it has been searched.
    depths: HashMap<u64, u8>,
    /// The states on the present path, each with the depth that was left.
    path: HashSet<(u64, u8)>,
}

impl Search {
    fn visit(&mut self, state: &State, depth: u8) -> Result<(), String> {
        let key = state.key();
        if self.path.contains(&(key, depth)) || state.meta.topology.next_replica.0 > REPLICAS_MAX {
            return Err(describe("the steps never end", state));
        }
        match self.depths.get(&key) {
            Some(searched) if *searched >= depth => return Ok(()),
            Some(_) => {}
            None => check_safety(state).map_err(|why| describe(&why, state))?,
        }
        self.depths.insert(key, depth);
        self.path.insert((key, depth));
        let mut has_ended = true;
        for step in state.steps() {
            let Some(next) = after(state, |next| next.step(step)) else { continue };
            has_ended = false;
            self.visit(&next, depth).map_err(|why| format!("{step:?}, {why}"))?;
        }
        // The remedies that the cluster names must work too, so they use up no depth.
        let remedies = if has_ended { check_end(state).map_err(|why| describe(&why, state))? } else { Vec::new() };
        let others = state.disturbances().filter_map(|disturbance| Some((disturbance, depth.checked_sub(1)?)));
        for (disturbance, depth) in remedies.into_iter().map(|remedy| (remedy, depth)).chain(others) {
            let Some(next) = after(state, |next| next.disturb(disturbance)) else { continue };
            self.visit(&next, depth).map_err(|why| format!("**{disturbance:?}**, {why}"))?;
        }
        self.path.remove(&(key, depth));
        Ok(())
    }
}

fn check_safety(state: &State) -> Result<(), String> {
    let is_wrong = |voter| state.meta.differences.contains_key(voter);
    if state.failures == 0 && state.leading().is_some_and(|leader| leader.conf.voters.iter().all(is_wrong)) {
        return Err("a replica with wrong rows is the only copy".into());
    }
    let replicas = state.nodes.iter().filter_map(|node| node.replica.as_ref());
    let pending = replicas.filter_map(|replica| Some((replica.id, replica.pending.clone()?))).collect();
    check_every_partition(&state.surveys(), &pending).map(drop)
}

/// Checks a state in which the cluster takes no more steps. It must have converged, or name what it waits for. Returns
/// what an operator would do about that.
fn check_end(state: &State) -> Result<Vec<Disturbance>, String> {
    let Some(view) = state.leader.and_then(|at| state.view(at)) else {
        let may_stop = state.failures > 1 || (state.was_small && state.failures > 0);
        return if may_stop {
            Ok(Vec::new())
        } else {
            Err("the group has lost its quorum to one failure or none".into())
        };
    };
    let (meta, departing) = (&state.meta, planning::departing(&state.meta));
    let placed = Conf::of_voters(meta.topology.of(GROUP).map(|placed| placed.replica));
    let takers = meta.nodes.iter().filter(|row| meta.takes_replicas(row.node)).count();
    let is_complete = view.conf == placed && placed.voters.len() == takers.min(meta.topology.replication.into());
    if is_complete && departing.is_empty() && !meta.duties.values().any(|duty| *duty == DesiredState::Leave) {
        return Ok(Vec::new());
    }
    let position = |node: NodeId| node.0 as usize - 1;
    match obstacle(meta, &departing, &GroupReport::of(view), |node| !state.nodes[position(node)].is_up) {
        Some(Obstacle::Down(nodes)) => Ok(nodes
            .into_iter()
            .map(position)
            .flat_map(|at| [Disturbance::ToggleRunning(at), Disturbance::Remove(at)])
            .collect()),
        Some(Obstacle::WrongRows) if !meta.differences.is_empty() => Ok(Vec::new()),
        Some(Obstacle::NoFreeNode) if state.condemned + state.failures > 0 => Ok(vec![Disturbance::Join]),
        other => Err(format!("the group has not converged, and waits for {other:?}")),
    }
}

fn describe(fault: &str, state: &State) -> String {
    let nodes = state.nodes.iter().map(|node| format!("{}: up {}, {:?}\n", node.id, node.is_up, node.replica));
    format!("and then {fault}\n{}{:?}", nodes.collect::<String>(), state.meta)
}
