//! Checks from the nodes' surveys that no partition gives a group two quorums, even after a forced removal (P29).

use cluster::consensus::Conf;
use cluster::meta::eviction::{self, Holding, NodeLease, SILENCE, Survey};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// Returns the groups that one side would rebuild if an operator removed all other nodes by force.
pub fn rebuilt_by(side: &[Survey]) -> BTreeSet<GroupId> {
    let newest = side.iter().map(|survey| &survey.meta).max_by_key(|meta| meta.version()).expect("a node is up");
    let is_other = |node: &NodeId| side.iter().all(|survey| survey.report.node != *node);
    let others = newest.nodes.iter().map(|row| row.node).filter(is_other).collect();
    let planned = eviction::plan(newest, &others, side).ok().flatten();
    planned.into_iter().flat_map(|eviction| eviction.rebuilt.into_keys()).collect()
}

/// Whether a node keeps its lease if only the nodes of its side answer it.
fn keeps_lease(survey: &Survey, side: &[Survey]) -> bool {
    let (me, mut lease) = (survey.report.node, NodeLease::new(BTreeSet::new(), Duration::ZERO));
    side.iter().for_each(|other| lease.answered(other.report.node, SILENCE));
    lease.renew(&survey.meta, me, SILENCE);
    lease.is_held(SILENCE)
}

/// The membership in the last entry of each replica that has not applied it, as far as the caller knows.
pub type Pending = BTreeMap<ReplicaId, Conf>;

/// Whether one side could elect a leader of the group by itself. Each node acts on its own meta and membership. A new
/// leader applies its pending change before it serves, so the side needs a quorum of those members too.
fn can_run(side: &[Survey], group: GroupId, pending: &Pending) -> bool {
    let active = side.iter().filter(|survey| keeps_lease(survey, side));
    let held: Vec<&Holding> = active.flat_map(|survey| &survey.holdings).filter(|held| held.group == group).collect();
    held.iter().any(|candidate| {
        let supports = |voter: &&ReplicaId| held.iter().any(|it| it.replica == **voter && it.last <= candidate.last);
        let wins = |voters: &[ReplicaId]| voters.iter().filter(supports).count() * 2 > voters.len();
        let is_quorum =
            |conf: &Conf| wins(&conf.voters) && (conf.voters_outgoing.is_empty() || wins(&conf.voters_outgoing));
        candidate.conf.votes(candidate.replica)
            && is_quorum(&candidate.conf)
            && pending.get(&candidate.replica).is_none_or(is_quorum)
    })
}

/// Checks every partition that could begin now, and returns in how many a forced removal would rebuild a group.
pub fn check_every_partition(all: &[Survey], pending: &Pending) -> Result<usize, String> {
    let mut rebuilds = 0;
    for bits in 1..(1u32 << all.len()) - 1 {
        let side = |bit| -> Vec<Survey> {
            all.iter().enumerate().filter(|(at, _)| bits >> at & 1 == bit).map(|(_, it)| it.clone()).collect()
        };
        let (survivors, others) = (side(1), side(0));
        if let Some(group) =
            all[0].meta.topology.all().find(|it| can_run(&survivors, *it, pending) && can_run(&others, *it, pending))
        {
            return Err(format!("{group} has a quorum on both sides of a partition"));
        }
        let rebuilt = rebuilt_by(&survivors);
        if let Some(group) = rebuilt.iter().find(|group| can_run(&others, **group, pending)) {
            let describe = |survey: &Survey| {
                let (node, meta) = (survey.report.node, &survey.meta);
                let held: Vec<_> = survey.holdings.iter().filter(|held| held.group == *group).collect();
                let placed: Vec<_> = meta.topology.of(*group).collect();
                format!("{node} has {held:?}, and version {} with {placed:?} and {:?}\n", meta.version(), meta.voters)
            };
            let [survivors, others] = [survivors, others].map(|side| side.iter().map(describe).collect::<String>());
            return Err(format!("these nodes would rebuild {group}:\n{survivors}although these can run it:\n{others}"));
        }
        rebuilds += usize::from(!rebuilt.is_empty());
    }
    Ok(rebuilds)
}
