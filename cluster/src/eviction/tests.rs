//! Tests of leases and of eviction plans.

use super::*;
use crate::consensus::Conf;
use crate::meta::request::Report;
use crate::meta::tests::meta;
use crate::topology::ReplicaStage;
use std::time::Duration;

fn nodes(ids: &[u64]) -> BTreeSet<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// A cluster in which meta and each further group are on the listed nodes.
fn cluster(size: u64, groups: &[&[u64]]) -> Meta {
    let mut meta = meta(size);
    meta.topology.placed.clear();
    meta.topology.groups = groups.len() as u16 - 1;
    for (group, on) in (0..).zip(groups) {
        on.iter().for_each(|node| _ = meta.topology.place(GroupId(group), NodeId(*node)));
    }
    meta
}

fn five() -> Meta {
    cluster(5, &[&[1, 2, 3], &[3, 4, 5], &[1, 2, 4]])
}

/// The surveys of these nodes. All replicas vote and have the same log, and none leads.
fn surveys(meta: &Meta, of: &[u64]) -> Vec<Survey> {
    let holding = |placed: &Placement| Holding {
        group: placed.group,
        replica: placed.replica,
        last: (Term(2), Index(9)),
        conf: Conf::of_voters(meta.topology.of(placed.group).map(|placed| placed.replica)),
        leads: false,
    };
    let survey = |node: NodeId| Survey {
        report: Report { node, version: 0, yields: vec![], groups: vec![], incoming: vec![] },
        meta: meta.clone(),
        floor: ReplicaId(0),
        holdings: meta.topology.placed.iter().filter(|placed| placed.node == node).map(holding).collect(),
        silence: BTreeMap::new(),
        evicted: BTreeSet::new(),
    };
    nodes(of).into_iter().map(survey).collect()
}

#[test]
fn two_sides_of_a_partition_never_both_keep_their_leases() {
    let zones = cluster(6, &[&[1, 5, 6], &[2, 5, 6], &[3, 5, 6], &[4, 5, 6]]);
    for meta in [meta(4), five(), meta(7), zones.clone()] {
        let electorate = Electorate::of(&meta, &BTreeSet::new());
        for side in 0..1u64 << meta.nodes.len() {
            let is_in = |node: NodeId| side >> (node.0 - 1) & 1 == 1;
            assert!(!(electorate.prevails(is_in) && electorate.prevails(|node| !is_in(node))), "{side:b}");
        }
    }
    assert!(Electorate::of(&zones, &BTreeSet::new()).prevails(|node| node.0 >= 5), "the largest zone may fail");
}

#[test]
fn a_lease_runs_from_the_request_that_completed_a_majority() {
    let (meta, at, me) = (five(), Duration::from_secs, NodeId(1));
    let mut lease = NodeLease::new(BTreeSet::new(), at(100));
    lease.answered(NodeId(2), at(103));
    assert_eq!(lease.renew(&meta, me, at(103)), Some(at(100)), "two of five are not enough");
    lease.answered(NodeId(5), at(101));
    assert_eq!(lease.renew(&meta, me, at(104)), Some(at(101) + LEASE));
    assert_eq!(lease.silence(NodeId(4), at(105)), at(5), "the previous process may have answered it");
    assert!(lease.admit(NodeId(4), &meta, at(106)));
    assert_eq!(lease.silence(NodeId(4), at(107)), at(1));
    lease.evict(&nodes(&[4, 5]));
    assert!(!lease.admit(NodeId(4), &meta, at(120)));
    assert_eq!(lease.renew(&meta, me, at(120)), None, "three nodes need no lease");
    let old = Meta { active: Format::V3, ..meta };
    assert_eq!(NodeLease::new(BTreeSet::new(), at(0)).renew(&old, me, at(0)), None);
}

#[test]
fn only_groups_without_a_quorum_are_rebuilt_and_only_once() {
    let mut meta = five();
    assert_eq!(plan(&meta, &nodes(&[5]), &surveys(&meta, &[1, 2, 3, 4])), Ok(None));
    let before = surveys(&meta, &[1, 2, 3]);
    let eviction = plan(&meta, &nodes(&[4, 5]), &before).unwrap().unwrap();
    assert_eq!(eviction.rebuilt.iter().map(|(group, source)| (group.0, source.node.0)).collect::<Vec<_>>(), [(1, 3)]);
    eviction.apply(&mut meta).unwrap();
    assert_eq!(meta.removed, nodes(&[4, 5]));
    let active = |group| meta.topology.of(group).filter(|placed| placed.stage == ReplicaStage::Active).count();
    assert!(meta.topology.all().all(|group| active(group) == 3));
    assert!(eviction.apply(&mut meta.clone()).is_err(), "a second operator's plan is obsolete");
    assert_eq!(plan(&meta, &nodes(&[4, 5]), &before), Ok(None), "n3 has not copied its rows yet");
}

#[test]
fn the_newest_log_is_chosen_even_if_it_is_a_learners() {
    let meta = cluster(5, &[&[1, 2, 3], &[1, 2, 4, 5]]);
    let mut all = surveys(&meta, &[1, 2, 3]);
    let learner = all[1].holdings[1].replica;
    for (survey, last) in all.iter_mut().zip([(Term(2), Index(30)), (Term(3), Index(20))]) {
        survey.holdings[1].conf.voters.retain(|voter| *voter != learner);
        survey.holdings[1].last = last;
    }
    let eviction = plan(&meta, &nodes(&[4, 5]), &all).unwrap().unwrap();
    assert_eq!(eviction.rebuilt[&GroupId(1)].replica, Some(learner));
}

#[test]
fn an_eviction_needs_every_lost_node_named_and_unable_to_continue() {
    let refusal = |meta: &Meta, named: &[u64], up: &[u64]| plan(meta, &nodes(named), &surveys(meta, up)).unwrap_err();
    assert!(refusal(&five(), &[4], &[1, 2, 3]).ends_with("commons remove n4 n5 --force"));
    assert!(refusal(&five(), &[3, 4, 5], &[1, 2, 3]).starts_with("n3 is running"));
    assert!(refusal(&five(), &[3, 4, 5], &[1, 2]).contains("recover --lost-quorum"));
    assert!(refusal(&cluster(3, &[&[1, 2, 3]]), &[2, 3], &[1]).contains("recover --lost-quorum"));
    let two = cluster(2, &[&[1, 2]]);
    assert!(plan(&two, &nodes(&[2]), &surveys(&two, &[1])).unwrap().is_some(), "one of two is no quorum");
}

#[test]
fn a_group_without_a_survivor_is_named_as_emptied() {
    let meta = cluster(5, &[&[4], &[5], &[1], &[2], &[3]]);
    let eviction = plan(&meta, &nodes(&[4, 5]), &surveys(&meta, &[1, 2, 3])).unwrap().unwrap();
    assert_eq!(eviction.emptied().collect::<Vec<_>>(), [GroupId(1)]);
    let next = eviction.next_meta(&meta).unwrap();
    assert!(next.version() >= meta.version() + SKIPPED && next.rebuilds[&GroupId::META].into.0 > SKIPPED);
}
