//! Chooses the leader of each group so that leaders are spread evenly over the nodes.

use super::{Plan, rank};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId};

/// Chooses a leader for each group among the nodes that hold it. The result is as even as the placement allows, and
/// changes `current` as little as possible.
///
/// A node in `excluded` (dead, slow or leaving) leads only groups that no other node can. The result is an optimal
/// semi-matching of groups and nodes: no chain of changes makes two nodes more even.
pub fn leaders(
    placed: &Plan,
    current: &BTreeMap<GroupId, NodeId>,
    excluded: &BTreeSet<NodeId>,
) -> BTreeMap<GroupId, NodeId> {
    let nodes: BTreeSet<NodeId> = placed.values().flatten().copied().collect();
    let nodes: Vec<NodeId> = nodes.into_iter().collect();
    // A group without a replica has no leader.
    let groups: Vec<GroupId> = placed.iter().filter(|(_, on)| !on.is_empty()).map(|(group, _)| *group).collect();
    let able = |group: &GroupId| {
        let (preferred, fallback): (Vec<_>, _) =
            placed[group].iter().copied().partition(|node| !excluded.contains(node));
        let able = if preferred.is_empty() { fallback } else { preferred };
        able.iter().filter_map(|node| nodes.binary_search(node).ok()).collect()
    };
    let able: Vec<Vec<usize>> = groups.iter().map(able).collect();
    let mut assignment = Assignment { able, leads: vec![BTreeSet::new(); nodes.len()] };
    let mut free = vec![];
    for (group, id) in groups.iter().enumerate() {
        let leader = current.get(id).and_then(|leader| nodes.binary_search(leader).ok());
        match leader.filter(|leader| assignment.able[group].contains(leader)) {
            Some(leader) => _ = assignment.leads[leader].insert(group),
            None => free.push(group),
        }
    }
    for group in free {
        let order = |node: &usize| (assignment.leads[*node].len(), Reverse(rank(groups[group], nodes[*node])));
        if let Some(node) = assignment.able[group].iter().copied().min_by_key(order) {
            assignment.leads[node].insert(group);
        }
    }
    while assignment.even() {}
    let leads = assignment.leads.iter().zip(&nodes);
    leads.flat_map(|(led, node)| led.iter().map(|group| (groups[*group], *node))).collect()
}

/// An assignment of leaders. Groups and nodes are identified by their indexes.
struct Assignment {
    /// The nodes that may lead each group.
    able: Vec<Vec<usize>>,
    leads: Vec<BTreeSet<usize>>,
}

/// One step in a chain of leadership transfers: the group that a node takes over, and the node that led it before.
type Step = Option<(usize, usize)>;

impl Assignment {
    /// Moves one leadership off each node that has a chain of transfers to a node leading at least two fewer groups,
    /// starting with the busiest node. Returns whether any leadership moved.
    fn even(&mut self) -> bool {
        let mut nodes: Vec<usize> = (0..self.leads.len()).collect();
        nodes.sort_by_key(|node| Reverse(self.leads[*node].len()));
        // Later searches start from nodes that are no busier, so they can skip the nodes that a failed search visited.
        let mut closed = vec![false; self.leads.len()];
        nodes.retain(|node| self.lighten(*node, &mut closed));
        !nodes.is_empty()
    }

    /// Moves one leadership off `node`, along the shortest chain to a node that leads at least two fewer groups. Among
    /// equally near nodes it chooses the least busy.
    fn lighten(&mut self, node: usize, closed: &mut [bool]) -> bool {
        let Some(enough) = self.leads[node].len().checked_sub(2).filter(|_| !closed[node]) else { return false };
        let mut steps: Vec<Step> = vec![None; self.leads.len()];
        let (mut seen, mut edge) = (vec![node], vec![node]);
        while !edge.is_empty() {
            let mut next = vec![];
            for from in edge {
                for &group in &self.leads[from] {
                    for &to in &self.able[group] {
                        if to != node && steps[to].is_none() && !closed[to] {
                            steps[to] = Some((group, from));
                            next.push(to);
                        }
                    }
                }
            }
            let least = next.iter().copied().min_by_key(|to| self.leads[*to].len());
            if let Some(end) = least.filter(|to| self.leads[*to].len() <= enough) {
                self.hand_over(&steps, end);
                return true;
            }
            seen.extend(&next);
            edge = next;
        }
        seen.into_iter().for_each(|node| closed[node] = true);
        false
    }

    fn hand_over(&mut self, steps: &[Step], end: usize) {
        let mut to = end;
        while let Some((group, from)) = steps[to] {
            self.leads[from].remove(&group);
            self.leads[to].insert(group);
            to = from;
        }
    }
}
