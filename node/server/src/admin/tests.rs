//! Tests that an overview of a cluster yields the right listings and findings.

use super::api::PlanRequest;
use super::{doctor, groups, held, moves, nodes, plan};
use crate::health::{self, Health, NetworkHealth, Stalled};
use actors::system::parked::{ParkedMessage, ParkedResponse};
use cluster::consensus::Conf;
use cluster::exclusions::Exclusion;
use cluster::meta::eviction::{Holding, Survey};
use cluster::meta::request::{AgedReport, GroupReport, Overview, PeerReport, Report};
use cluster::meta::{DataKey, DesiredState, Meta, NodeRow, Services, controller};
use cluster::topology::{Placement, Topology};
use wire::Formats;
use wire::ids::{GroupId, Incarnation, Index, NodeId, ReplicaId, Term};

fn row(node: u64) -> NodeRow {
    NodeRow {
        node: NodeId(node),
        incarnation: Incarnation(1),
        listen: format!("host{node}:7070"),
        http: String::new(),
        version: "1".into(),
        zone: String::new(),
        weight: 1,
        services: Services::All,
        formats: Formats::KNOWN,
    }
}

/// Returns a healthy cluster of `count` nodes, in which every replica is placed and votes, and each group's lowest
/// replica leads.
fn whole(count: u64) -> Overview {
    let topology = Topology::founded(NodeId(1), 4);
    let mut meta = Meta::founding(row(1), topology, DataKey::Plain([0; 32]));
    for _ in 1..count {
        let node = controller::join(&mut meta, Formats::KNOWN).unwrap();
        controller::register(&mut meta, row(node.0)).unwrap();
        controller::plan(&mut meta).unwrap();
        let departing = cluster::meta::planning::departing(&meta);
        meta.topology.placed.retain(|placed| !departing.contains(&placed.replica));
    }
    let heard = meta.nodes.iter().map(|row| AgedReport { age_ms: 100, report: report(&meta, row.node) }).collect();
    Overview { meta, leader: NodeId(1), heard }
}

fn report(meta: &Meta, node: NodeId) -> Report {
    let mine = meta.topology.placed.iter().filter(|placed| placed.node == node);
    let groups = mine.map(|placed| {
        let all: Vec<ReplicaId> = meta.topology.of(placed.group).map(|placed| placed.replica).collect();
        let leads = all.first() == Some(&placed.replica);
        let peer =
            |replica: &ReplicaId| PeerReport { replica: *replica, matched: Index(90), snapshot: false, active: true };
        GroupReport {
            group: placed.group,
            replica: placed.replica,
            term: Term(2),
            last: Index(100),
            applied: Index(100),
            flushed: Index(100),
            leads: leads.then(|| Conf::of_voters(all.clone())),
            peers: all.iter().filter(|_| leads).skip(1).map(peer).collect(),
        }
    });
    Report { node, version: meta.version(), yields: vec![], groups: groups.collect(), incoming: vec![] }
}

/// Returns the surveys of the nodes that have reported. All replicas vote and have the same log.
fn surveys(seen: &Overview) -> Vec<Survey> {
    let topology = &seen.meta.topology;
    let holding = |placed: &Placement| Holding {
        group: placed.group,
        replica: placed.replica,
        last: (Term(2), Index(100)),
        conf: Conf::of_voters(topology.of(placed.group).map(|placed| placed.replica)),
        leads: false,
        details: Default::default(),
    };
    let survey = |AgedReport { report, .. }: &AgedReport| Survey {
        report: report.clone(),
        meta: seen.meta.clone(),
        floor: ReplicaId(0),
        holdings: topology.placed.iter().filter(|placed| placed.node == report.node).map(holding).collect(),
        silence: Default::default(),
        evicted: Default::default(),
    };
    seen.heard.iter().map(survey).collect()
}

fn said(found: &super::api::DoctorResponse) -> String {
    found.findings.iter().map(|one| format!("{}: {} ({})\n", one.severity, one.what, one.mend)).collect()
}

#[test]
fn a_healthy_cluster_has_no_findings_and_no_moves() {
    let seen = whole(3);
    assert_eq!(said(&doctor::doctor(&seen, &[], &Default::default(), &["cache", "wallet"], None)), "");
    assert_eq!(moves::moves(&seen, &Default::default()).moves, []);
    assert_eq!(plan::plan(&seen.meta, &PlanRequest::default()).unwrap().moves, []);
    let all = nodes::nodes(&seen, &Default::default()).nodes;
    assert_eq!(all.iter().map(|node| (node.state.as_str(), node.replicas)).collect::<Vec<_>>(), [("working", 5); 3]);
    assert_eq!(all.iter().map(|node| node.leads).sum::<u64>(), 5);
    let groups = groups::groups(&seen, &Default::default()).groups;
    assert_eq!(groups[1].replicas.iter().map(|replica| replica.lag).collect::<Vec<_>>(), [0, 10, 10]);
    assert!(groups.iter().flat_map(|group| &group.replicas).all(|replica| replica.role == "voter"));
}

#[test]
fn the_doctor_names_a_node_that_is_down_and_the_command_to_fix_it() {
    let mut seen = whole(3);
    seen.heard[2].age_ms = 65_000;
    let found = said(&doctor::doctor(&seen, &[], &Default::default(), &["cache", "wallet"], None));
    assert!(found.contains("error: n3 (host3:7070) is down: it has not reported for 65 s (start it; if it never comes back: commons remove n3, with --force if too few nodes would be left)"), "{found}");
    assert!(found.contains("tolerates 0 failures"), "{found}");
    assert_eq!(nodes::nodes(&seen, &Default::default()).nodes[2].state, "dead");
    seen.heard[1].report.yields = vec![Exclusion::Full];
    seen.meta.nodes[0].version = "2".into();
    let found = said(&doctor::doctor(&seen, &[], &Default::default(), &["cache", "wallet"], None));
    assert!(found.contains("the disk of n2 is full") && found.contains("different versions: 1, 2"), "{found}");
    seen.meta.nodes.iter_mut().for_each(|row| row.services = Services::Only(["wallet".to_string()].into()));
    let found = said(&doctor::doctor(&seen, &[], &Default::default(), &["cache", "wallet"], None));
    assert!(found.contains("no node runs cache: "), "{found}");
    let active = seen.meta.active;
    seen.meta.nodes[0].formats.newest.0 += 1;
    let found = said(&doctor::doctor(&seen, &[], &Default::default(), &["cache", "wallet"], None));
    assert!(found.contains(&format!("an old binary on n2, n3 keeps the cluster at {active}")), "{found}");
    seen.heard.clear();
    assert!(
        said(&doctor::doctor(&seen, &[], &Default::default(), &["cache", "wallet"], None))
            .contains("groups without a leader: 0, 1, 2, 3, 4")
    );
}

#[test]
fn without_a_quorum_the_doctor_names_the_command_that_is_safe() {
    let remedy = |count: u64| {
        let mut seen = whole(count);
        seen.heard.truncate(count as usize - 2);
        seen.heard.iter_mut().for_each(|heard| heard.report.groups.clear());
        doctor::doctor(&seen, &surveys(&seen), &Default::default(), &[], None).findings.remove(0).mend
    };
    assert!(remedy(5).ends_with("commons remove n4 n5 --force"), "{}", remedy(5));
    assert!(remedy(3).contains("commons recover --lost-quorum"), "{}", remedy(3));
}

#[test]
fn the_doctor_reports_parked_messages() {
    let seen = whole(3);
    let message = ParkedMessage { to: "wallet.Finish".into(), entity: "w1".into(), ..Default::default() };
    let found = |messages: &[ParkedMessage], cursor: &str| {
        let parked = ParkedResponse { messages: messages.to_vec(), cursor: cursor.into() };
        said(&doctor::doctor(&seen, &[], &Default::default(), &["cache", "wallet"], Some(&parked)))
    };
    assert_eq!(found(&[], ""), "");
    let one = found(std::slice::from_ref(&message), "");
    assert!(
        one.starts_with("warning: refused messages are parked: 1, the first for wallet.Finish \"w1\" (commons parked")
    );
    assert!(found(&[message.clone(), message], "more").contains("parked: more than 2, "));
}

#[test]
fn a_drain_lists_added_and_removed_replicas_and_what_blocks_them() {
    let mut seen = whole(4);
    let wanted = plan::plan(&seen.meta, &PlanRequest { without: vec![2], add: 0 }).unwrap();
    let leaves = seen.meta.topology.placed.iter().filter(|placed| placed.node == NodeId(2)).count();
    assert_eq!(wanted.moves.iter().filter(|planned| planned.from.contains(&2)).count(), leaves);
    assert!(
        plan::plan(&seen.meta, &PlanRequest { without: vec![9], add: 0 }).unwrap_err().contains("n9 is not a node")
    );
    cluster::meta::desired_state::set(&mut seen.meta, NodeId(2), Some(DesiredState::Drain), false).unwrap();
    controller::plan(&mut seen.meta).unwrap();
    assert_eq!(
        (held(&seen.meta, NodeId(2)).state.as_str(), nodes::nodes(&seen, &Default::default()).nodes[1].leaving),
        ("draining", leaves as u64)
    );
    let steps = |seen: &Overview, step: &str| {
        moves::moves(seen, &Default::default()).moves.iter().filter(|shown| shown.step == step).count()
    };
    assert_eq!((steps(&seen, "leaving"), steps(&seen, "placed")), (leaves, leaves));
    // A node that should receive a replica goes down. The blocked move then names that node.
    let to = seen
        .meta
        .topology
        .placed
        .iter()
        .filter(|placed| placed.replica >= ReplicaId(16))
        .map(|placed| placed.node)
        .max()
        .unwrap();
    seen.heard.iter_mut().filter(|heard| heard.report.node == to).for_each(|heard| heard.age_ms = 9000);
    let waits =
        moves::moves(&seen, &Default::default()).moves.into_iter().find(|shown| shown.node == to.0).unwrap().waits_for;
    assert!(waits.contains(&format!("{to}, which is down")) || waits.contains("a leader"), "{waits}");
    let network = NetworkHealth { running: [to].into(), ..Default::default() };
    assert!(moves::moves(&seen, &network).moves.iter().all(|shown| !shown.waits_for.contains("remove")));
}

#[test]
fn the_plan_gives_a_new_node_its_share_of_replicas() {
    let seen = whole(3);
    let moves = plan::plan(&seen.meta, &PlanRequest { without: vec![], add: 1 }).unwrap().moves;
    assert!((3..=4).contains(&moves.len()), "15 replicas on 4 nodes: {moves:?}");
    assert!(moves.iter().all(|planned| planned.to == [4] && planned.from.len() == 1));
}

#[test]
fn a_node_that_another_node_hears_is_not_called_down() {
    let (mut seen, mut health) = (whole(5), Health::default());
    seen.heard.truncate(3);
    seen.heard.iter_mut().for_each(|heard| heard.report.groups.clear());
    health.network.running.insert(NodeId(5));
    let found = said(&doctor::doctor(&seen, &[], &health, &[], None));
    assert!(found.contains("n5 is running, but unreachable") && !found.contains("--force"), "{found}");
    let nodes = nodes::nodes(&seen, &health.network).nodes;
    assert_eq!([nodes[3].state.as_str(), nodes[4].state.as_str()], ["dead", "unreachable"]);
}

#[test]
fn a_voter_that_has_not_caught_up_is_no_redundancy() {
    let mut health = Health::default();
    health.network.running.insert(NodeId(3));
    health.reports.push(health::Report { behind: vec![(GroupId(2), NodeId(3))], ..Default::default() });
    let found = said(&doctor::doctor(&whole(3), &[], &health, &[], None));
    assert!(found.contains("error: n3 has not caught up in groups 2"), "{found}");
    assert!(found.contains("error: the cluster tolerates 0 failures"), "{found}");
}

#[test]
fn a_stalled_voter_is_no_redundancy() {
    let mut health = Health::default();
    health.network.running.insert(NodeId(3));
    let stalled = vec![Stalled { group: GroupId(2), node: NodeId(3), seconds: 12 }];
    health.reports.push(health::Report { stalled, ..Default::default() });
    let found = said(&doctor::doctor(&whole(3), &[], &health, &[], None));
    assert!(found.contains("error: replicas on n3 have not advanced for 12 s, in groups 2"), "{found}");
    assert!(found.contains("error: the cluster tolerates 0 failures"), "{found}");
}
