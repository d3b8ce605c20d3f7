//! Tests of leases and of eviction plans.

use super::*;
use crate::consensus::Conf;
use crate::contact::{Contact, CutOff};
use crate::meta::layouts::{Layouts, Regrouping};
use crate::meta::report::Report;
use crate::meta::tests::meta;
use crate::meta::{controller, replication};
use crate::topology::ReplicaStage;
use std::time::Duration;
use wire::Format;

fn nodes(ids: &[u64]) -> BTreeSet<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// Returns the meta of a cluster of `size` nodes. `groups` lists the nodes of each group, starting with the meta group.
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
        details: HoldingDetails::default(),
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
        let electorate = Electorates::of(&meta, &BTreeSet::new());
        for side in 0..1u64 << meta.nodes.len() {
            let is_in = |node: NodeId| side >> (node.0 - 1) & 1 == 1;
            assert!(!(electorate.prevails(is_in) && electorate.prevails(|node| !is_in(node))), "{side:b}");
        }
    }
    assert!(Electorates::of(&zones, &BTreeSet::new()).prevails(|node| node.0 >= 5), "the largest zone may fail");
}

#[test]
fn a_lease_starts_when_the_request_that_completed_a_majority_was_sent() {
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
fn eviction_is_rejected_if_the_wrong_nodes_are_named_or_they_could_continue_alone() {
    let refusal = |meta: &Meta, named: &[u64], up: &[u64]| plan(meta, &nodes(named), &surveys(meta, up)).unwrap_err();
    assert!(refusal(&five(), &[4], &[1, 2, 3]).ends_with("commons remove n4 n5 --force"));
    assert!(refusal(&five(), &[3, 4, 5], &[1, 2, 3]).starts_with("n3 is running"));
    assert!(refusal(&five(), &[3, 4, 5], &[1, 2]).contains("recover --lost-quorum"));
    assert!(refusal(&cluster(3, &[&[1, 2, 3]]), &[2, 3], &[1]).contains("recover --lost-quorum"));
    let two = cluster(2, &[&[1, 2]]);
    assert!(plan(&two, &nodes(&[2]), &surveys(&two, &[1])).unwrap().is_some(), "one of two is no quorum");
}

#[test]
fn only_groups_that_may_have_rows_are_reported_as_emptied() {
    // Groups 1, 3 and 4 are lost, which is one of each layout.
    let mut meta = cluster(5, &[&[1], &[4], &[1], &[5], &[4], &[2], &[3], &[3]]);
    let mut emptied = |serving, is_decided: Option<bool>| {
        let regrouping = is_decided.map(|is_decided| Regrouping { is_decided, ..Regrouping::default() });
        meta.layouts = Some(Layouts { serving, regrouping, ..Layouts::new(vec![1, 2, 4]) });
        let eviction = plan(&meta, &nodes(&[4, 5]), &surveys(&meta, &[1, 2, 3])).unwrap().unwrap();
        assert_eq!(eviction.rebuilt.len(), 3, "idle groups are rebuilt too");
        eviction.emptied(&meta).map(|group| group.0).collect::<Vec<_>>()
    };
    assert_eq!([0, 1, 2].map(|serving| emptied(serving, None)), [[1], [3], [4]]);
    assert_eq!([emptied(0, Some(false)), emptied(1, Some(true)), emptied(1, Some(false))], [[1, 3], [1, 3], [3, 4]]);
}

#[test]
fn a_group_without_a_surviving_replica_is_reported_as_emptied() {
    let meta = cluster(5, &[&[4], &[5], &[1], &[2], &[3]]);
    let eviction = plan(&meta, &nodes(&[4, 5]), &surveys(&meta, &[1, 2, 3])).unwrap().unwrap();
    assert_eq!(eviction.emptied(&meta).collect::<Vec<_>>(), [GroupId(1)]);
    let next = eviction.next_meta(&meta).unwrap();
    assert!(next.version() >= meta.version() + SKIPPED && next.rebuilds[&GroupId::META].into.0 > SKIPPED);
}

#[test]
fn a_rebuilt_meta_group_skips_the_node_ids_that_the_lost_nodes_gave_out() {
    let meta = five();
    let unseen = controller::join(&mut meta.clone(), wire::Formats::KNOWN).unwrap();
    let eviction = plan(&meta, &nodes(&[1, 2]), &surveys(&meta, &[3, 4, 5])).unwrap().unwrap();
    assert!(controller::join(&mut eviction.next_meta(&meta).unwrap(), wire::Formats::KNOWN).unwrap() > unseen);
}

/// Runs one round of the controller, in which each group's voters are on the listed nodes and the `running` nodes have
/// this version of meta.
fn record(meta: &mut Meta, groups: &[&[u64]], running: &[u64]) {
    record_with_gone(meta, groups, running, &BTreeSet::new());
}

fn record_with_gone(meta: &mut Meta, groups: &[&[u64]], running: &[u64], gone: &BTreeSet<ReplicaId>) {
    let conf = |(group, on): (GroupId, &&[u64])| {
        let voters = meta.topology.of(group).filter(|placed| on.contains(&placed.node.0));
        (group, Conf::of_voters(voters.map(|placed| placed.replica)))
    };
    let confs = meta.topology.all().zip(groups).map(conf).collect();
    let running = running.iter().map(|node| (NodeId(*node), meta.version())).collect();
    record_voters(meta, &confs, &running, gone);
    meta.topology.version += 1;
}

/// Returns the meta of a two-group cluster whose voters are on three nodes. A fourth node has just been given a replica
/// of each group.
fn joined() -> Meta {
    let mut meta = cluster(4, &[&[1, 2, 3], &[1, 2, 3]]);
    record(&mut meta, &[], &[1, 2, 3]);
    meta.topology.all().for_each(|group| _ = meta.topology.place(group, NodeId(4)));
    meta
}

fn prevails(meta: &Meta, side: &[u64]) -> bool {
    Electorates::of(meta, &BTreeSet::new()).prevails(|node| side.contains(&node.0))
}

#[test]
fn a_replica_counts_towards_leases_only_once_it_votes() {
    let mut meta = joined();
    assert!(prevails(&meta, &[1, 2]));
    for _ in 0..2 {
        record(&mut meta, &[&[1, 2, 4], &[1, 2, 3]], &[1, 2, 4]);
        assert!(prevails(&meta, &[1, 2]) && !prevails(&meta, &[3, 4]) && !prevails(&meta, &[1, 3]));
    }
    assert_eq!(meta.voters.map(|voters| (voters.current.len(), voters.next)), Some((6, None)));
}

#[test]
fn leases_count_every_replica_until_the_nodes_know_that_format_5_is_active() {
    let mut meta = Meta { active: Format::V4, ..cluster(4, &[&[1, 2, 3, 4], &[1, 2, 3, 4]]) };
    record(&mut meta, &[&[1, 2, 3], &[1, 2, 3]], &[1, 2, 3]);
    assert!(meta.voters.is_none() && !prevails(&meta, &[1, 2]));
    // A node that has not yet learnt that format 5 is active still counts every replica.
    meta.active = Format::V5;
    record(&mut meta, &[&[1, 2, 3], &[1, 2, 3]], &[1, 2, 3]);
    assert!(!prevails(&meta, &[1, 2]));
    record(&mut meta, &[&[1, 2, 3], &[1, 2, 3]], &[1, 2, 3]);
    assert!(prevails(&meta, &[1, 2]));
}

#[test]
fn nodes_that_miss_a_change_of_voters_cannot_be_evicted_while_they_hold_leases() {
    let all = [1, 2, 3, 4, 5, 6, 7];
    let (old, new): ([&[u64]; 2], [&[u64]; 2]) = ([&[1, 2, 3], &[3, 4, 5]], [&[1, 6, 7], &[2, 4, 5]]);
    let mut before = cluster(7, &[&[1, 2, 3, 6, 7], &[2, 3, 4, 5]]);
    (0..2).for_each(|_| record(&mut before, &old, &all));
    let mut finished = 0;
    for side in 0..1u64 << all.len() {
        let (cut_off, others): (Vec<u64>, Vec<u64>) = all.iter().partition(|node| side >> (*node - 1) & 1 == 1);
        // The change of voters begins just before the partition, and the nodes in `others` try to finish it.
        let mut after = before.clone();
        for running in [&all[..], &others, &others] {
            record(&mut after, &new, running);
            let may_prevail = Electorates::of(&after, &BTreeSet::new()).may_prevail(|node| cut_off.contains(&node.0));
            assert!(!prevails(&before, &cut_off) || (may_prevail && !prevails(&after, &others)), "{cut_off:?}");
        }
        finished +=
            usize::from(after.voters.as_ref().map(|it| &it.current) != before.voters.as_ref().map(|it| &it.current));
    }
    assert!(finished > 0);
}

#[test]
fn nodes_without_leases_are_not_evicted_if_a_move_may_have_given_them_a_quorum() {
    let meta = joined();
    let mut survivors = surveys(&meta, &[1, 2]);
    let on = |nodes: [usize; 3]| nodes.map(|at| meta.topology.of(GroupId(1)).nth(at - 1).unwrap().replica).to_vec();
    // The joint configuration may have ended, and n3 and n4 are a quorum of the new voters.
    for survey in &mut survivors {
        survey.holdings[1].conf = Conf { voters: on([2, 3, 4]), voters_outgoing: on([1, 2, 3]), ..Conf::default() };
    }
    assert!(plan(&meta, &nodes(&[3, 4]), &survivors).unwrap_err().contains("cannot be removed safely"));
}

#[test]
fn nodes_without_leases_are_not_evicted_if_they_are_a_quorum_of_the_outgoing_voters() {
    let meta = joined();
    let mut survivors = surveys(&meta, &[1, 4]);
    for holding in survivors.iter_mut().flat_map(|survey| &mut survey.holdings) {
        let all = holding.conf.voters.clone();
        holding.conf =
            Conf { voters: vec![all[0], all[1], all[3]], voters_outgoing: all[..3].to_vec(), ..Conf::default() };
    }
    assert!(plan(&meta, &nodes(&[2, 3]), &survivors).unwrap_err().contains("cannot be removed safely"));
}

#[test]
fn nodes_without_leases_are_not_evicted_if_they_missed_the_first_electorate_that_uses_them() {
    let mut meta = joined();
    // The meta group has moved from n2 to n4. Group 1 has moved from n3 to n4, which its leader could not report.
    (0..2).for_each(|_| record(&mut meta, &[&[1, 3, 4], &[1, 2, 3]], &[1, 3]));
    let mut survivors = surveys(&meta, &[1, 3]);
    for (group, left) in [(0, 2), (1, 3)] {
        let stay = meta.topology.of(GroupId(group)).filter(|placed| placed.node != NodeId(left));
        let conf = Conf::of_voters(stay.map(|placed| placed.replica));
        survivors.iter_mut().for_each(|survey| survey.holdings[group as usize].conf = conf.clone());
    }
    assert!(plan(&meta, &nodes(&[2, 4]), &survivors).unwrap_err().contains("cannot be removed safely"));

    (0..2).for_each(|_| record(&mut meta, &[&[1, 3, 4], &[1, 2, 4]], &[1, 3, 4]));
    assert!(!prevails(&meta, &[2, 4]), "leases begin once only one node has missed the change");
}

#[test]
fn a_dead_node_whose_replicas_have_left_their_groups_does_not_delay_the_first_leases() {
    let mut meta = cluster(5, &[&[1, 2], &[2, 3]]);
    record(&mut meta, &[], &[1, 2, 3]);
    meta.topology.placed[0].stage = ReplicaStage::Leaving;
    meta.topology.place(GroupId(0), NodeId(4));
    meta.topology.place(GroupId(1), NodeId(5));
    (0..2).for_each(|_| record(&mut meta, &[&[2, 4], &[3, 5]], &[2, 3, 4, 5]));
    assert!(prevails(&meta, &[2]), "a leader with older meta may still add the replica");
    let gone = BTreeSet::from([meta.topology.placed[0].replica]);
    (0..2).for_each(|_| record_with_gone(&mut meta, &[&[2, 4], &[3, 5]], &[2, 3, 4, 5], &gone));
    assert!(!prevails(&meta, &[2]));
}

#[test]
fn nodes_without_leases_are_not_evicted_if_the_removal_of_a_voter_may_have_given_them_a_quorum() {
    let mut meta = cluster(2, &[&[1, 2]]);
    meta.topology.placed[0].stage = ReplicaStage::Leaving;
    assert!(plan(&meta, &nodes(&[2]), &surveys(&meta, &[1])).unwrap_err().contains("cannot be removed safely"));
}

#[test]
fn nodes_without_leases_are_not_evicted_if_a_survivor_has_accepted_a_change_that_its_meta_lacks() {
    let meta = cluster(2, &[&[1, 2]]);
    let mut survivor = surveys(&meta, &[1]);
    assert_eq!(remedy(&meta, &survivor).unwrap(), "commons remove n2 --force");
    survivor[0].holdings[0].details.has_pending_change = true;
    assert!(plan(&meta, &nodes(&[2]), &survivor).unwrap_err().contains("replicas were being moved"));
    assert!(remedy(&meta, &survivor).unwrap().contains("recover --lost-quorum"));
}

#[test]
fn the_advice_names_every_flag_that_the_removal_needs() {
    assert_eq!(remedy(&five(), &surveys(&five(), &[1, 2, 3])).unwrap(), "commons remove n4 n5 --force");
    assert_eq!(remedy(&five(), &surveys(&five(), &[1, 2, 3, 4])), None, "every group has a quorum");
    let single = cluster(5, &[&[4], &[5], &[1], &[2], &[3]]);
    assert!(remedy(&single, &surveys(&single, &[1, 2, 3])).unwrap().ends_with("n4 n5 --force --allow-empty"));
}

#[test]
fn a_copy_that_waits_for_a_lost_node_does_not_count_towards_a_quorum() {
    let meta = cluster(3, &[&[1, 2, 3]]);
    let mut survivors = surveys(&meta, &[1, 2]);
    assert_eq!(plan(&meta, &nodes(&[3]), &survivors), Ok(None));
    let (waits_for, needs) = (vec![meta.topology.placed[2].replica], Default::default());
    let copy = crate::consensus::CopyView { waits_for, needs, is_saved: false, has_met_original: true };
    survivors[1].holdings[0].details.copy = Some(copy);
    assert_eq!(plan(&meta, &nodes(&[3]), &survivors).unwrap().unwrap().rebuilt.len(), 1);
}

#[test]
fn nodes_without_leases_are_not_evicted_if_the_survivor_has_missed_a_finished_move() {
    let mut meta = cluster(4, &[&[1, 2, 3]]);
    let mut survivors = surveys(&meta, &[1, 3]);
    meta.topology.placed.retain(|placed| placed.node != NodeId(3));
    meta.topology.place(GroupId(0), NodeId(4));
    survivors[1].holdings.clear();
    assert!(plan(&meta, &nodes(&[2, 4]), &survivors).unwrap_err().contains("cannot be removed safely"));
}

#[test]
fn an_eviction_that_leaves_three_voting_nodes_does_not_begin_leases_in_one_step() {
    let mut meta = cluster(6, &[&[3, 4, 5], &[1, 2, 4], &[3, 4, 5], &[3, 4, 5]]);
    record(&mut meta, &[], &[1, 2, 3, 4, 5, 6]);
    let eviction = plan(&meta, &nodes(&[4, 5]), &surveys(&meta, &[1, 2, 3, 6])).unwrap().unwrap();
    assert!(!Electorates::of(&meta, &eviction.lost).use_leases());
    let next = received(&eviction.next_meta(&meta).unwrap());
    assert!(next.topology.placed.iter().any(|placed| placed.node == NodeId(6)));
    assert!(prevails(&next, &[1, 2]), "n1 and n2 may have missed this version, and run a group without leases");
}

/// Returns the meta of a cluster whose factor has just been raised to 5. Its groups still have the voters `on`.
fn raised(size: u64, on: &[&[u64]]) -> Meta {
    let mut meta = cluster(size, on);
    replication::raise(&mut meta, 5).unwrap();
    meta
}

/// Returns meta as another node reads it.
fn received(meta: &Meta) -> Meta {
    wire::codec::decode(&wire::codec::encode(meta).unwrap()).unwrap()
}

#[test]
fn after_a_raise_leases_end_in_two_steps_once_every_group_has_all_its_voters() {
    let (all, old): (&[u64], [&[u64]; 3]) = (&[1, 2, 3, 4, 5], [&[1, 2, 3], &[3, 4, 5], &[1, 2, 4]]);
    let mut meta = raised(5, &old);
    let mut round = |voters: [&[u64]; 3], running: &[u64]| {
        record(&mut meta, &voters, running);
        assert_eq!(received(&meta), meta);
        let has_stopped = !Electorates::of(&meta, &BTreeSet::new()).may_prevail(|node| node.0 >= 4);
        (prevails(&meta, &[4, 5]), has_stopped, meta.rows().unwrap().contains_key(&b"leases"[..]))
    };
    for voters in [old, old, [all, old[1], all], [all, old[1], all]] {
        assert_eq!(round(voters, all), (false, true, true), "n4 and n5 are the quorum of a group");
    }
    assert_eq!(round([all; 3], all), (false, false, true), "a lease needs both, and an eviction is safe under both");
    assert_eq!(round([all; 3], all), (true, false, false));
}

#[test]
fn an_eviction_during_a_raise_does_not_end_the_use_of_leases() {
    let mut meta = raised(7, &[&[1, 6, 7], &[2, 3, 4], &[1, 5, 6]]);
    let voters = meta.voters.clone().unwrap().current;
    let mut survivors = surveys(&meta, &[1, 2, 3, 4, 5]);
    for holding in survivors.iter_mut().flat_map(|survey| &mut survey.holdings) {
        holding.conf.voters.retain(|replica| voters.contains(replica));
    }
    let eviction = plan(&meta, &nodes(&[6, 7]), &survivors).unwrap().unwrap();
    meta = eviction.next_meta(&meta).unwrap();
    assert!(!prevails(&received(&meta), &[1]), "the other four may not know of this version, and evict n1");
}

#[test]
fn the_use_of_leases_follows_the_factor_before_format_7() {
    for (active, uses_leases) in [(Format::V6, false), (Format::V7, true)] {
        let mut meta = Meta { active, ..five() };
        meta.topology.replication = 5;
        (0..2).for_each(|_| record(&mut meta, &[], &[1, 2, 3, 4, 5]));
        let is_stored = meta.rows().unwrap().contains_key(&b"leases"[..]);
        assert_eq!((!prevails(&meta, &[4, 5]), is_stored), (uses_leases, uses_leases));
    }
}

#[test]
fn a_node_is_cut_off_only_from_the_groups_that_it_cannot_use() {
    let cut_off = |meta: &Meta, heard: &[u64], has_lease: bool| -> Vec<_> {
        let hears = |node: NodeId| heard.contains(&node.0);
        let contact =
            Contact { me: NodeId(heard[0]), meta, hears: &hears, leader: &|_| None, has_lease: &|| has_lease };
        meta.topology.all().map(|group| contact.cut_off(group)).collect()
    };
    let (group, node) = (Some(CutOff::Group), Some(CutOff::Node));
    assert_eq!(cut_off(&five(), &[2, 4, 5], true), [group, None, None], "only meta has lost its quorum");
    assert_eq!(cut_off(&five(), &[2, 4, 5], false), [group, None, None], "the node is about to get its lease");
    assert_eq!(cut_off(&five(), &[4, 5], true), [node, None, node]);
    assert_eq!(cut_off(&five(), &[4, 5], false), [node; 3]);
    assert_eq!(cut_off(&joined(), &[1, 2], true), [None; 2], "the learner does not count");
    assert_eq!(cut_off(&joined(), &[1], true), [node; 2]);
}

#[test]
fn a_node_that_is_still_recorded_as_the_only_voter_is_cut_off_unless_it_leads() {
    let mut meta = cluster(3, &[&[1], &[1]]);
    record(&mut meta, &[], &[1]);
    for node in [2, 3] {
        meta.topology.all().for_each(|group| _ = meta.topology.place(group, NodeId(node)));
    }
    let cut_off = |me: u64, heard: &[u64], leader: Option<ReplicaId>| {
        let hears = |node: NodeId| heard.contains(&node.0);
        let contact = Contact { me: NodeId(me), meta: &meta, hears: &hears, leader: &|_| leader, has_lease: &|| true };
        contact.cut_off(GroupId(1))
    };
    let founder = meta.topology.of(GroupId(1)).find(|placed| placed.node == NodeId(1)).map(|placed| placed.replica);
    assert_eq!(cut_off(1, &[1], None), Some(CutOff::Node), "the others became voters before they died");
    assert_eq!(cut_off(1, &[1], founder), None, "the others died as learners");
    assert_eq!(cut_off(2, &[1, 2], None), None);
}
