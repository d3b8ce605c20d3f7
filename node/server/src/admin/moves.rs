//! `_.Moves`, which lists the replicas that are being added or removed, and what each move waits for.

use super::api::{MoveInfo, MovesResponse};
use super::groups::{lag, leader};
use super::nodes::{heard, is_dead, is_unreachable};
use crate::health::NetworkHealth;
use cluster::meta::request::{GroupReport, Overview};
use cluster::topology::{Placement, ReplicaStage};
use wire::ids::{GroupId, NodeId};

/// A replica that lags by at most this many entries counts as caught up.
const NEAR: u64 = 64;

/// Lists every replica that is being added or removed.
pub fn moves(seen: &Overview, network: &NetworkHealth) -> MovesResponse {
    MovesResponse {
        moves: seen.meta.topology.placed.iter().filter_map(|placed| shown(seen, network, placed)).collect(),
    }
}

fn shown(seen: &Overview, network: &NetworkHealth, placed: &Placement) -> Option<MoveInfo> {
    let leader = leader(seen, placed.group).map(|(_, report)| report);
    let (step, percent) = step(seen, leader, placed)?;
    let waits_for = waits_for(seen, network, leader, placed);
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
fn step(seen: &Overview, leader: Option<&GroupReport>, placed: &Placement) -> Option<(&'static str, i64)> {
    let Some((leader, conf)) = leader.and_then(|leader| Some((leader, leader.leads.as_ref()?))) else {
        // Only a leader knows whether a new replica has finished joining.
        return (placed.stage == ReplicaStage::Leaving).then_some(("leaving", -1));
    };
    let (votes, known) = (conf.voters.contains(&placed.replica), conf.contains(placed.replica));
    match placed.stage {
        ReplicaStage::Leaving if known => Some(("leaving", -1)),
        // The replica has left the membership, and is deleted once a quorum has that change on disk.
        ReplicaStage::Leaving => Some(("going", -1)),
        ReplicaStage::Active if votes => None,
        ReplicaStage::Active if !known => Some(("placed", -1)),
        ReplicaStage::Active => {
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

fn waits_for(seen: &Overview, network: &NetworkHealth, leader: Option<&GroupReport>, placed: &Placement) -> String {
    let Some(leader) = leader else { return "a leader of its group: see commons doctor".into() };
    if placed.stage == ReplicaStage::Active
        && let Some(absence) = absence(seen, network, placed.node)
    {
        return absence;
    }
    let full =
        heard(seen, placed.node).is_some_and(|h| h.report.yields.contains(&cluster::exclusions::Exclusion::Full));
    if placed.stage == ReplicaStage::Active && full {
        return format!("free space on the disk of {}", placed.node);
    }
    if placed.stage == ReplicaStage::Leaving {
        return waits_to_leave(seen, network, leader, placed);
    }
    String::new()
}

/// Describes what a leaving replica waits for. It is removed once the remaining replicas no longer need it.
fn waits_to_leave(seen: &Overview, network: &NetworkHealth, leader: &GroupReport, placed: &Placement) -> String {
    let group: GroupId = placed.group;
    let Some(conf) = leader.leads.as_ref() else { return String::new() };
    let staying = seen.meta.topology.of(group).filter(|other| other.stage == ReplicaStage::Active);
    let down: Vec<String> = staying.filter_map(|other| absence(seen, network, other.node)).collect();
    let coming = seen
        .meta
        .topology
        .of(group)
        .find(|other| other.stage == ReplicaStage::Active && !conf.voters.contains(&other.replica));
    match (down.is_empty(), coming) {
        (false, _) => down.join("; "),
        (true, Some(coming)) => format!("the new replica on {}", coming.node),
        (true, None) => String::new(),
    }
}

/// Describes a node that is down or unreachable, with the remedy.
fn absence(seen: &Overview, network: &NetworkHealth, node: NodeId) -> Option<String> {
    match is_unreachable(seen, network, node) {
        true => Some(format!("{node}, which is running but unreachable: see commons doctor")),
        false => is_dead(seen, node).then(|| format!("{node}, which is down: start it, or remove it")),
    }
}
