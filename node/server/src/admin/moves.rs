//! `_.Moves`, which lists the replicas that are being added or removed, and what each move waits for.

use super::api::{MoveInfo, MovesResponse};
use super::groups::{lag, leader};
use super::nodes::{heard, is_dead, is_unreachable};
use crate::health::NetworkHealth;
use cluster::meta::planning::departing;
use cluster::meta::request::{GroupReport, Overview};
use cluster::meta::retirement::{Obstacle, obstacle};
use cluster::topology::Placement;
use std::collections::BTreeSet;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// A replica that lags by at most this many entries counts as caught up.
const NEAR: u64 = 64;

/// Lists every replica that is being added or removed, and every group that is being regrouped.
pub fn moves(seen: &Overview, network: &NetworkHealth) -> MovesResponse {
    let departing = departing(&seen.meta);
    let moves = seen.meta.topology.placed.iter().filter_map(|placed| shown(seen, network, &departing, placed));
    MovesResponse { moves: moves.chain(super::regrouping::moves(seen)).collect() }
}

/// Describes what keeps moves from finishing without an operator.
pub fn obstacles(seen: &Overview, network: &NetworkHealth) -> BTreeSet<String> {
    let departing = departing(&seen.meta);
    let leaders = moves(seen, network).moves.into_iter().filter_map(|shown| leader(seen, GroupId(shown.group)));
    leaders.filter_map(|(_, leader)| describe_obstacle(seen, network, &departing, leader)).collect()
}

fn shown(
    seen: &Overview,
    network: &NetworkHealth,
    departing: &BTreeSet<ReplicaId>,
    placed: &Placement,
) -> Option<MoveInfo> {
    let leader = leader(seen, placed.group).map(|(_, report)| report);
    let (step, percent) = step(seen, leader, placed, departing.contains(&placed.replica))?;
    let waits_for = match leader {
        Some(leader) => describe_obstacle(seen, network, departing, leader)
            .or_else(|| waits_for(seen, departing, leader, placed))
            .unwrap_or_default(),
        None => "a leader of its group: see commons doctor".into(),
    };
    Some(MoveInfo {
        group: placed.group.0,
        replica: placed.replica.0,
        node: placed.node.0,
        step: step.into(),
        percent,
        waits_for,
    })
}

/// Returns the current step of a replica's move and its progress in percent, or `None` if the move is complete.
fn step(
    seen: &Overview,
    leader: Option<&GroupReport>,
    placed: &Placement,
    departs: bool,
) -> Option<(&'static str, i64)> {
    let Some((leader, conf)) = leader.and_then(|leader| Some((leader, leader.leads.as_ref()?))) else {
        // Only a leader knows whether a new replica has finished joining.
        return departs.then_some(("leaving", -1));
    };
    let (votes, known) = (conf.voters.contains(&placed.replica), conf.contains(placed.replica));
    match departs {
        true if known => Some(("leaving", -1)),
        // The replica has left the membership, and is deleted once a quorum has that change on disk.
        true => Some(("going", -1)),
        false if votes => None,
        false if !known => Some(("placed", -1)),
        false => {
            let incoming = heard(seen, placed.node).into_iter().flat_map(|heard| &heard.report.incoming);
            let incoming = incoming.filter(|coming| coming.replica == placed.replica).max_by_key(|coming| coming.bytes);
            let peer = leader.peers.iter().find(|peer| peer.replica == placed.replica);
            if let Some(coming) = incoming {
                return Some(("snapshot", percent(coming.bytes, coming.bytes_total)));
            }
            match (peer, lag(leader, placed)) {
                (Some(peer), _) if peer.snapshot || peer.matched.0 == 0 => Some(("snapshot", -1)),
                (_, Some(lag)) if lag <= NEAR => Some(("joining the voters", -1)),
                (Some(peer), _) => Some(("catching up", percent(peer.matched.0, leader.last.0))),
                (None, _) => Some(("catching up", -1)),
            }
        }
    }
}

fn percent(part: u64, whole: u64) -> i64 {
    match whole {
        0 => -1,
        whole => i64::try_from(u128::from(part) * 100 / u128::from(whole)).unwrap_or(100).min(100),
    }
}

fn describe_obstacle(
    seen: &Overview,
    network: &NetworkHealth,
    departing: &BTreeSet<ReplicaId>,
    leader: &GroupReport,
) -> Option<String> {
    Some(match obstacle(&seen.meta, departing, leader, |node| absence(seen, network, node).is_some())? {
        Obstacle::Down(nodes) => {
            nodes.into_iter().filter_map(|node| absence(seen, network, node)).collect::<Vec<_>>().join("; ")
        }
        Obstacle::WrongRows => {
            "a replica with correct rows that may stay: see commons replicas, or undrain a node".into()
        }
        Obstacle::NoFreeNode => "a node without a replica of the group: add one, or undrain one".into(),
    })
}

/// Describes what a replica waits for in a move that is going on.
fn waits_for(
    seen: &Overview,
    departing: &BTreeSet<ReplicaId>,
    leader: &GroupReport,
    placed: &Placement,
) -> Option<String> {
    if !departing.contains(&placed.replica) {
        let is_full = heard(seen, placed.node)?.report.yields.contains(&cluster::exclusions::Exclusion::Full);
        return is_full.then(|| format!("free space on the disk of {}", placed.node));
    }
    let conf = leader.leads.as_ref()?;
    let is_coming = |other: &&Placement| !departing.contains(&other.replica) && !conf.voters.contains(&other.replica);
    let coming = seen.meta.topology.of(placed.group).find(is_coming)?;
    Some(format!("the new replica on {}", coming.node))
}

/// Describes a node that is down or unreachable, with the remedy.
fn absence(seen: &Overview, network: &NetworkHealth, node: NodeId) -> Option<String> {
    match is_unreachable(seen, network, node) {
        true => Some(format!("{node}, which is running but unreachable: see commons doctor")),
        false => is_dead(seen, node).then(|| format!("{node}, which is down: start it, or remove it")),
    }
}
