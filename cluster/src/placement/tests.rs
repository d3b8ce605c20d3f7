//! Tests the guarantees of a placement plan on randomly generated clusters.

use super::*;
use proptest::prelude::*;

fn spec(node: u64, zone: u64, weight: u32) -> NodeSpec {
    NodeSpec { node: NodeId(node), zone: format!("z{zone}"), weight, takes: true }
}

fn groups(n: usize) -> Vec<GroupId> {
    (0..n as u64).map(GroupId).collect()
}

/// Generates clusters with node ids from 1 to 24 in up to 6 zones, with equal or unequal weights.
fn cluster() -> impl Strategy<Value = Vec<NodeSpec>> {
    let zones = proptest::collection::vec(0..6_u64, 1..24);
    (zones, 1..7_u64, proptest::collection::vec(1..5_u32, 24), any::<bool>()).prop_map(
        |(zones, most, weights, even)| {
            let spec = |(n, zone): (usize, &u64)| spec(n as u64 + 1, zone % most, if even { 1 } else { weights[n] });
            zones.iter().enumerate().map(spec).collect()
        },
    )
}

/// Generates a cluster, groups, a replication factor and a current plan. That plan is empty, made for another cluster,
/// or random.
fn planned() -> impl Strategy<Value = (Vec<NodeSpec>, Vec<GroupId>, usize, Plan)> {
    let wild = proptest::collection::vec(proptest::collection::vec(1..28_u64, 0..6), 40);
    (cluster(), 1..40_usize, 1..8_usize, cluster(), wild, 0..3).prop_map(
        |(specs, count, replication, others, wild, how)| {
            let current = match how {
                0 => Plan::new(),
                1 => place(&others, &groups(count), replication, &Plan::new()),
                _ => {
                    let on = |n: &GroupId| wild[n.0 as usize].iter().copied().map(NodeId).collect();
                    groups(count).iter().map(|group| (*group, on(group))).collect()
                }
            };
            (specs, groups(count), replication, current)
        },
    )
}

fn count(plan: &Plan, node: NodeId) -> usize {
    plan.values().flatten().filter(|on| **on == node).count()
}

fn zones<'a>(specs: &'a [NodeSpec], on: &[NodeId]) -> BTreeSet<&'a str> {
    specs.iter().filter(|spec| on.contains(&spec.node)).map(|spec| spec.zone.as_str()).collect()
}

/// Returns the number of replicas in `new` that were on another node, or did not exist, in `old`.
fn moved(old: &Plan, new: &Plan) -> usize {
    let before = |group, node| old.get(group).is_some_and(|on| on.contains(node));
    new.iter().map(|(group, on)| on.iter().filter(|node| !before(group, node)).count()).sum()
}

/// Returns how many of `n` replicas are in the fullest zone, if they are dealt to the zones in turn.
fn zone_limit(specs: &[NodeSpec], n: usize) -> usize {
    let turn = |at: usize| specs[..=at].iter().filter(|spec| spec.zone == specs[at].zone).count();
    let mut turns: Vec<usize> = (0..specs.len()).map(turn).collect();
    turns.sort_unstable();
    turns[n.min(specs.len()) - 1]
}

fn fewest_and_most(counts: impl Iterator<Item = usize> + Clone) -> (usize, usize) {
    (counts.clone().min().unwrap_or(0), counts.max().unwrap_or(0))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_groups_replicas_are_on_different_nodes_in_as_many_zones_as_possible((specs, groups, n, current) in planned()) {
        let plan = place(&specs, &groups, n, &current);
        prop_assert_eq!(plan.keys().copied().collect::<Vec<_>>(), groups);
        let (nodes, all) = (n.min(specs.len()), zones(&specs, &specs.iter().map(|s| s.node).collect::<Vec<_>>()).len());
        for (group, on) in &plan {
            prop_assert!(on.is_sorted_by(|a, b| a < b), "{group}: {on:?}");
            prop_assert_eq!(on.len(), nodes, "{}: {:?}", group, on);
            prop_assert_eq!(zones(&specs, on).len(), all.min(nodes), "{}: {:?}", group, on);
        }
    }

    /// Five replicas in three zones survive the loss of a zone only if none has three of them.
    #[test]
    fn no_zone_holds_more_replicas_of_a_group_than_necessary((specs, groups, n, current) in planned()) {
        for on in place(&specs, &groups, n, &current).values() {
            for zone in zones(&specs, on) {
                let held = specs.iter().filter(|spec| spec.zone == zone && on.contains(&spec.node)).count();
                prop_assert!(held <= zone_limit(&specs, n), "{zone} holds {held} of {on:?}");
            }
        }
    }

    #[test]
    fn each_node_holds_its_share_rounded_down_or_up((specs, groups, n, current) in planned()) {
        let plan = place(&specs, &groups, n, &current);
        let n = n.min(specs.len());
        let mut zones: BTreeMap<&str, (f64, f64)> = BTreeMap::new();
        specs.iter().for_each(|s| { let zone = zones.entry(&s.zone).or_default(); zone.0 += 1.0; zone.1 += f64::from(s.weight) });
        // Compute the shares independently, in floating point, by water-filling over the zones and then over their
        // nodes.
        let level = |whole: f64, parts: &[(f64, f64, f64)]| {
            let (mut low, mut high) = (0.0, 1e9);
            for _ in 0..200 {
                let mid = (low + high) / 2.0;
                let sum: f64 = parts.iter().map(|(w, least, most)| (w * mid).clamp(*least, *most)).sum();
                if sum < whole { low = mid } else { high = mid }
            }
            low
        };
        let all = groups.len() as f64;
        let limit = zone_limit(&specs, n) as f64;
        let bounds = |members: f64| if zones.len() >= n { (0.0, all) } else { (all, all * members.min(limit)) };
        let parts: Vec<_> = zones.values().map(|(members, w)| (*w, bounds(*members).0, bounds(*members).1)).collect();
        let among_zones = level(all * n as f64, &parts);
        for (zone, (members, weight)) in &zones {
            let share = (weight * among_zones).clamp(bounds(*members).0, bounds(*members).1);
            let own: Vec<&NodeSpec> = specs.iter().filter(|spec| spec.zone == *zone).collect();
            let parts: Vec<_> = own.iter().map(|spec| (f64::from(spec.weight), 0.0, all)).collect();
            let among_nodes = level(share, &parts);
            for spec in own {
                let (share, held) = ((f64::from(spec.weight) * among_nodes).min(all), count(&plan, spec.node) as f64);
                prop_assert!((held - share).abs() < 1.0 + 1e-6, "{} holds {held}, its share is {share}", spec.node);
            }
        }
    }

    #[test]
    fn replanning_an_existing_plan_changes_nothing((specs, groups, n, current) in planned()) {
        let plan = place(&specs, &groups, n, &current);
        prop_assert_eq!(place(&specs, &groups, n, &plan), plan);
    }

    #[test]
    fn the_order_of_the_inputs_does_not_affect_the_plan((specs, groups, n, current) in planned(), turn in 0..24_usize) {
        let plan = place(&specs, &groups, n, &current);
        let (mut specs, mut groups, mut current) = (specs, groups, current);
        let (s, g) = (turn % specs.len(), turn % groups.len());
        specs.rotate_left(s);
        groups.rotate_left(g);
        groups.reverse();
        current.values_mut().for_each(|on| on.reverse());
        prop_assert_eq!(place(&specs, &groups, n, &current), plan);
    }

    #[test]
    fn a_node_that_accepts_no_replicas_keeps_none((specs, groups, n, current) in planned(), shut in 0..24_usize) {
        let mut specs = specs;
        let shut = shut % specs.len();
        specs[shut].takes = false;
        let plan = place(&specs, &groups, n, &current);
        if specs.len() > 1 {
            prop_assert_eq!(count(&plan, specs[shut].node), 0);
            let others: Vec<NodeSpec> = specs.iter().filter(|spec| spec.takes).cloned().collect();
            prop_assert_eq!(place(&others, &groups, n, &current), plan);
        }
    }

    /// Up to 20 nodes of equal weight join one by one, with or without zones, for any number of groups.
    #[test]
    fn a_node_that_joins_takes_about_its_share_and_no_more(count in 16..257_usize, most in 1..7_u64, n in 1..4_usize) {
        let (groups, mut specs) = (groups(count), vec![]);
        let mut plan = Plan::new();
        for node in 1..=20 {
            specs.push(spec(node, node % most, 1));
            let next = place(&specs, &groups, n, &plan);
            if specs.len() > n {
                let (moves, share) = (moved(&plan, &next), self::count(&next, NodeId(node)));
                // If rounding or zones gave the node fewer replicas than an even share, use the even share, rounded up.
                let share = share.max((count * n).div_ceil(node as usize));
                prop_assert!(moves <= (share * 13).div_ceil(10), "node {node}: {moves} moves for a share of {share}");
            }
            plan = next;
        }
    }

    #[test]
    fn removing_a_node_moves_only_its_own_replicas(count in 16..257_usize, most in prop_oneof![Just(1_u64), Just(99)], n in 1..4_usize, gone in 0..20_usize, of in 2..20_usize) {
        let groups = groups(count);
        let mut specs: Vec<NodeSpec> = (1..=of as u64).map(|node| spec(node, node % most, 1)).collect();
        let plan = place(&specs, &groups, n, &Plan::new());
        let gone = specs.remove(gone % of).node;
        let next = place(&specs, &groups, n, &plan);
        let (its_own, moves) = (self::count(&plan, gone), moved(&plan, &next));
        prop_assert!(moves <= its_own, "{moves} replicas moved, but {gone} held only {its_own}");
    }

    #[test]
    fn leaders_are_balanced_for_any_placement((specs, groups, n, current) in planned(), excluded in proptest::collection::btree_set(1..24_u64, 0..4)) {
        let plan = place(&specs, &groups, n, &current);
        let excluded: BTreeSet<NodeId> = excluded.into_iter().map(NodeId).collect();
        let chosen = leaders(&plan, &BTreeMap::new(), &excluded);
        prop_assert_eq!(chosen.keys().collect::<Vec<_>>(), plan.keys().collect::<Vec<_>>());
        for (group, leader) in &chosen {
            prop_assert!(plan[group].contains(leader));
            prop_assert!(!excluded.contains(leader) || plan[group].iter().all(|node| excluded.contains(node)));
        }
        // Check the balance (compare Hall's theorem): no node leads at least two more groups than another node that
        // could take over one of its groups.
        let load = |node: &NodeId| chosen.values().filter(|leader| *leader == node).count();
        for (group, leader) in &chosen {
            let able = |node: &&NodeId| !excluded.contains(node) || excluded.contains(leader);
            for other in plan[group].iter().filter(able) {
                prop_assert!(load(leader) <= load(other) + 1, "{group}: {leader} leads 2+ more groups than {other}");
            }
        }
        prop_assert_eq!(leaders(&plan, &chosen, &excluded), chosen);
    }

    #[test]
    fn equal_nodes_each_lead_an_even_share_of_groups_rounded_up_or_down(count in 1..100_usize, nodes in 1..20_u64, n in 1..5_usize, current in proptest::collection::vec(1..24_u64, 100)) {
        let specs: Vec<NodeSpec> = (1..=nodes).map(|node| spec(node, 0, 1)).collect();
        let plan = place(&specs, &groups(count), n, &Plan::new());
        let current: BTreeMap<GroupId, NodeId> = groups(count).into_iter().map(|g| (g, NodeId(current[g.0 as usize]))).collect();
        let chosen = leaders(&plan, &current, &BTreeSet::new());
        let loads = specs.iter().map(|spec| chosen.values().filter(|leader| **leader == spec.node).count());
        let (fewest, most) = fewest_and_most(loads);
        prop_assert!(most - fewest <= 1, "{fewest} to {most}");
    }
}

#[test]
fn a_node_that_comes_back_gets_its_share_of_leaders_and_no_other_leader_changes() {
    let specs: Vec<NodeSpec> = (1..=3).map(|node| spec(node, node, 1)).collect();
    let plan = place(&specs, &groups(17), 3, &Plan::new());
    let even = leaders(&plan, &BTreeMap::new(), &BTreeSet::new());
    let down = leaders(&plan, &even, &BTreeSet::from([NodeId(2)]));
    assert!(
        even.iter().all(|(group, leader)| *leader == NodeId(2) || down[group] == *leader),
        "the other nodes must keep their leaderships"
    );
    assert!(down.values().all(|leader| *leader != NodeId(2)));
    let back = leaders(&plan, &down, &BTreeSet::new());
    let changed: Vec<_> = back.iter().filter(|(group, leader)| down[group] != **leader).collect();
    assert!(changed.iter().all(|(_, leader)| **leader == NodeId(2)) && (5..=6).contains(&changed.len()), "{changed:?}");
}

#[test]
fn a_group_held_only_by_excluded_nodes_still_gets_a_leader() {
    let plan =
        Plan::from([(GroupId(0), vec![NodeId(1)]), (GroupId(1), vec![NodeId(1), NodeId(2)]), (GroupId(2), vec![])]);
    let chosen = leaders(&plan, &BTreeMap::from([(GroupId(1), NodeId(1))]), &BTreeSet::from([NodeId(1)]));
    assert_eq!(chosen, BTreeMap::from([(GroupId(0), NodeId(1)), (GroupId(1), NodeId(2))]));
}

#[test]
fn replicas_stay_if_no_node_accepts_them() {
    let drained = [NodeSpec { takes: false, ..spec(1, 1, 1) }];
    let current = Plan::from([(GroupId(0), vec![NodeId(1)])]);
    assert_eq!(place(&drained, &groups(2), 3, &current), current);
    assert_eq!(place(&[], &groups(2), 3, &Plan::new()), Plan::new());
}

#[test]
fn lowering_the_replication_removes_replicas_and_moves_none() {
    let specs: Vec<NodeSpec> = (1..=5).map(|node| spec(node, node, 1)).collect();
    let plan = place(&specs, &groups(16), 3, &Plan::new());
    let next = place(&specs, &groups(16), 1, &plan);
    assert_eq!(moved(&plan, &next), 0);
    assert!(next.values().all(|on| on.len() == 1));
}

/// This runs at a tenth of the size that placement must handle (1,000 nodes and 16,384 groups), and only requires it to
/// finish.
#[test]
fn planning_a_large_cluster_finishes() {
    let size = |name: &str, usual: u64| std::env::var(name).ok().and_then(|n| n.parse().ok()).unwrap_or(usual);
    let (nodes, count) = (size("PLACEMENT_NODES", 100), size("PLACEMENT_GROUPS", 1_638));
    let mut specs: Vec<NodeSpec> = (1..=nodes).map(|node| spec(node, node % 7, 1)).collect();
    let groups = groups(count as usize);
    let timed = |what: &str, specs: &[NodeSpec], current: &Plan| {
        let began = std::time::Instant::now();
        let plan = place(specs, &groups, 3, current);
        println!("{what}: {:?}", began.elapsed());
        plan
    };
    let plan = timed("from nothing", &specs, &Plan::new());
    timed("as it is", &specs, &plan);
    specs.push(spec(nodes + 1, 1, 1));
    let joined = timed("one more", &specs, &plan);
    specs.remove(3);
    let gone = timed("one less", &specs, &joined);
    specs.iter_mut().for_each(|spec| spec.weight = 1 + (spec.node.0 % 3) as u32);
    timed("all weights new", &specs, &gone);
    let began = std::time::Instant::now();
    let chosen = leaders(&gone, &BTreeMap::new(), &BTreeSet::new());
    println!("leaders: {:?}", began.elapsed());
    let (fewest, most) = fewest_and_most(specs.iter().map(|s| chosen.values().filter(|node| **node == s.node).count()));
    assert!(most - fewest <= 1, "{fewest} to {most}");
}
