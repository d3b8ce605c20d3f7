//! Assigns replicas to nodes, and moves them until every node holds its quota.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};

/// The constraints on the nodes that hold a group's replicas.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// The number of replicas of a group. There are at least as many nodes.
    pub replication: usize,
    /// The number of distinct zones.
    pub zones: usize,
    /// The most replicas that a group may have in one zone.
    pub zone_limit: usize,
}

impl Rule {
    /// Returns the rule for nodes in these zones, which are numbered from 0. The limit for a zone is the lowest that
    /// leaves room for all replicas, so that a zone holds a group's quorum only if that cannot be avoided.
    pub fn of(replication: usize, zones: usize, zone: &[usize]) -> Rule {
        let mut sizes = vec![0_usize; zones];
        zone.iter().for_each(|zone| sizes[*zone] += 1);
        let has_room = |limit: &usize| sizes.iter().map(|size| *size.min(limit)).sum::<usize>() >= replication;
        Rule { replication, zones, zone_limit: (1..replication).find(has_room).unwrap_or(replication) }
    }

    /// Whether there are enough zones for each replica to have its own. If not, each zone gets at least one replica.
    pub fn one_a_zone(&self) -> bool {
        self.zones >= self.replication
    }
}

/// Returns a group's preference for a node. Higher is better.
pub type Rank<'a> = &'a dyn Fn(usize, usize) -> u64;

/// A placement in progress. Groups and nodes are identified by their indexes.
pub struct Layout {
    rule: Rule,
    zone: Vec<usize>,
    quota: Vec<usize>,
    /// The nodes of each group before planning.
    before: Vec<Vec<usize>>,
    /// The nodes that hold each group.
    on: Vec<Vec<usize>>,
    /// The groups that each node holds.
    holds: Vec<BTreeSet<usize>>,
}

/// The start of a chain of replica moves, in which each move makes room for the previous one.
#[derive(Clone, Copy)]
enum Start {
    /// A group that lacks a replica.
    Group(usize),
    /// A node that holds more replicas than its quota.
    Node(usize),
}

/// One step of a chain: `group` moves to a node, either from another node or as a new replica.
#[derive(Clone, Copy)]
struct Step {
    group: usize,
    from: Option<usize>,
}

impl Layout {
    pub fn of(rule: Rule, zone: Vec<usize>, quota: Vec<usize>, on: Vec<Vec<usize>>) -> Layout {
        let mut holds = vec![BTreeSet::new(); zone.len()];
        for (group, on) in on.iter().enumerate() {
            for node in on {
                holds[*node].insert(group);
            }
        }
        Layout { rule, zone, quota, before: on.clone(), on, holds }
    }

    /// Computes the plan, and returns the nodes of each group in ascending order.
    pub fn planned(mut self, rank: Rank) -> Vec<Vec<usize>> {
        (0..self.on.len()).for_each(|group| self.trim(group, rank));
        (0..self.on.len()).for_each(|group| self.fill(group, rank));
        (0..self.zone.len()).for_each(|node| self.pull(node, rank));
        (0..self.on.len()).for_each(|group| self.complete(group));
        for node in 0..self.zone.len() {
            while self.is_over(node) && self.chain(Start::Node(node)) {}
            // If no chain of moves reduces the node's load, remove one of its replicas and place that replica again.
            while self.is_over(node) {
                let Some(group) = self.holds[node].iter().copied().min_by_key(|group| rank(*group, node)) else {
                    break;
                };
                self.remove(group, node);
                self.complete(group);
            }
        }
        self.on.iter_mut().for_each(|on| on.sort_unstable());
        self.on
    }

    fn is_over(&self, node: usize) -> bool {
        self.holds[node].len() > self.quota[node]
    }

    fn has_capacity(&self, node: usize) -> bool {
        self.holds[node].len() < self.quota[node]
    }

    fn lacks(&self, group: usize) -> bool {
        self.on[group].len() < self.rule.replication
    }

    fn was_on(&self, group: usize, node: usize) -> bool {
        self.before[group].contains(&node)
    }

    fn add(&mut self, group: usize, node: usize) {
        self.on[group].push(node);
        self.holds[node].insert(group);
    }

    fn remove(&mut self, group: usize, node: usize) {
        self.on[group].retain(|other| *other != node);
        self.holds[node].remove(&group);
    }

    /// Whether the group may be placed on `to`, instead of `from`, and still satisfy the zone rule.
    fn fits(&self, group: usize, from: Option<usize>, to: usize) -> bool {
        let others = || self.on[group].iter().copied().filter(|node| Some(*node) != from);
        if self.on[group].contains(&to) {
            return false;
        }
        let neighbours = others().filter(|node| self.zone[*node] == self.zone[to]).count();
        if neighbours >= self.rule.zone_limit {
            return false;
        }
        let fresh = neighbours == 0;
        match self.rule.one_a_zone() {
            true => others().count() < self.rule.replication,
            // Reserve places for the zones that have no replica yet.
            false => others().count() + 1 + self.uncovered(others()) - usize::from(fresh) <= self.rule.replication,
        }
    }

    /// Zones without a replica on any of these nodes.
    fn uncovered(&self, nodes: impl Iterator<Item = usize>) -> usize {
        // The list has at most one entry per replica of a group, so a set is not worth building.
        let zones: Vec<usize> = nodes.map(|node| self.zone[node]).collect();
        let repeated = (1..zones.len()).filter(|n| zones[..*n].contains(&zones[*n])).count();
        self.rule.zones + repeated - zones.len()
    }

    /// Removes the replicas that violate the rule, starting with the node that is furthest above its quota.
    fn trim(&mut self, group: usize, rank: Rank) {
        loop {
            let on = self.on[group].clone();
            let in_zone = |node: usize| on.iter().filter(|other| self.zone[**other] == self.zone[node]).count();
            let above = |limit: usize| on.iter().copied().filter(|node| in_zone(*node) > limit).collect::<Vec<_>>();
            let (doubled, crowded) = (above(1), above(self.rule.zone_limit));
            let candidates = match self.rule.one_a_zone() {
                _ if !crowded.is_empty() => crowded,
                true if on.len() > self.rule.replication => on,
                false if on.len() + self.uncovered(on.iter().copied()) > self.rule.replication => doubled,
                _ => return,
            };
            let over = |node: usize| self.holds[node].len() as i64 - self.quota[node] as i64;
            match candidates.into_iter().max_by_key(|node| (over(*node), Reverse(rank(group, *node)))) {
                Some(node) => self.remove(group, node),
                None => return,
            }
        }
    }

    /// Places missing replicas on nodes with spare quota, preferring the group's former nodes and then the highest
    /// rank.
    fn fill(&mut self, group: usize, rank: Rank) {
        if !self.lacks(group) {
            return;
        }
        let with_capacity = (0..self.zone.len()).filter(|node| self.has_capacity(*node));
        let mut ranked: Vec<_> =
            with_capacity.map(|node| (self.was_on(group, node), rank(group, node), node)).collect();
        while self.lacks(group) {
            ranked.retain(|(.., node)| self.fits(group, None, *node));
            match ranked.iter().max() {
                Some(&(.., node)) => self.add(group, node),
                None => return,
            }
        }
    }

    /// Moves replicas to the node `to` from nodes that are above their quota. It picks the groups with the highest
    /// preference for `to`.
    fn pull(&mut self, to: usize, rank: Rank) {
        if !self.has_capacity(to) {
            return;
        }
        let over = |group: &usize| self.on[*group].iter().any(|node| self.is_over(*node));
        let mut groups: Vec<usize> = (0..self.on.len()).filter(over).collect();
        groups.sort_by_cached_key(|group| Reverse((self.was_on(*group, to), rank(*group, to))));
        for group in groups {
            if !self.has_capacity(to) {
                return;
            }
            let givers = self.on[group].iter().copied();
            let givers = givers.filter(|from| self.is_over(*from) && self.fits(group, Some(*from), to));
            if let Some(from) = givers.max_by_key(|from| self.holds[*from].len() - self.quota[*from]) {
                self.remove(group, from);
                self.add(group, to);
            }
        }
    }

    fn complete(&mut self, group: usize) {
        while self.lacks(group) && self.chain(Start::Group(group)) {}
    }

    /// Moves replicas along the shortest chain that ends at a node with spare quota. If possible, it moves no replica
    /// that would otherwise stay where it is.
    fn chain(&mut self, start: Start) -> bool {
        self.chain_of(start, true) || self.chain_of(start, false)
    }

    fn chain_of(&mut self, start: Start, only_new: bool) -> bool {
        let mut steps: Vec<Option<Step>> = vec![None; self.zone.len()];
        let mut unseen: Vec<usize> = (0..self.zone.len()).collect();
        let mut queue = VecDeque::new();
        match start {
            Start::Group(group) => {
                let (seen, rest): (Vec<usize>, _) = unseen.iter().partition(|node| self.fits(group, None, **node));
                seen.iter().for_each(|node| steps[*node] = Some(Step { group, from: None }));
                (queue, unseen) = (seen.into(), rest);
            }
            Start::Node(node) => {
                unseen.retain(|other| *other != node);
                queue.push_back(node);
            }
        }
        while let Some(node) = queue.pop_front() {
            if self.has_capacity(node) {
                self.walk_back(&steps, node);
                return true;
            }
            let first = matches!(start, Start::Node(start) if start == node);
            for &group in &self.holds[node] {
                if only_new && !first && self.was_on(group, node) {
                    continue;
                }
                unseen.retain(|to| {
                    let reached = self.fits(group, Some(node), *to);
                    if reached {
                        steps[*to] = Some(Step { group, from: Some(node) });
                        queue.push_back(*to);
                    }
                    !reached
                });
            }
        }
        false
    }

    /// Carries out the moves of a chain in reverse order.
    fn walk_back(&mut self, steps: &[Option<Step>], end: usize) {
        let mut to = end;
        while let Some(Step { group, from }) = steps[to] {
            if let Some(from) = from {
                self.remove(group, from);
            }
            self.add(group, to);
            match from {
                Some(from) => to = from,
                None => return,
            }
        }
    }
}
