//! `_.Doctor`, which lists the problems of a cluster together with their remedies.

use super::api::{DoctorResponse, Finding};
use super::groups::leader;
use super::moves::obstacles;
use super::nodes::{heard, is_dead, is_unreachable};
use crate::health::{Health, LINK_REMEDY, NetworkHealth, Problem};
use actors::system::parked::ParkedResponse;
use cluster::exclusions::Exclusion;
use cluster::meta::eviction::{self, Survey};
use cluster::meta::request::Overview;
use cluster::meta::{DesiredState, NodeRow};
use cluster::trust::rotation::Phase;
use std::collections::BTreeSet;
use storage::data_dir::location;
use wire::ids::{GroupId, NodeId};

/// Returns all findings, the most severe first. `surveys` are from the nodes that answer, `services` are those of this
/// binary, and `parked` is the first page of dead letters.
pub fn doctor(
    seen: &Overview,
    surveys: &[Survey],
    health: &Health,
    services: &[&str],
    parked: Option<&ParkedResponse>,
) -> DoctorResponse {
    let (nodes, network) = (seen.meta.nodes.iter().map(|row| row.node), &health.network);
    let unreachable: Vec<NodeId> = nodes.filter(|node| is_unreachable(seen, network, *node)).collect();
    let error = |(what, mend): Problem| finding(ERROR, what, mend);
    let mut findings: Vec<Finding> = health.network_faults().into_iter().map(error).collect();
    findings.extend(unreachable.iter().map(|node| {
        let what = format!("{node} is running, but unreachable");
        finding(ERROR, what, format!("unless it is just starting or stopping, {LINK_REMEDY}"))
    }));
    findings.extend(surveys.iter().filter_map(waiting_copy));
    findings.extend([without_leader(seen, surveys, &unreachable), dead(seen, network), excluded(seen)].concat());
    findings.extend(health.symptoms().into_iter().map(error));
    findings.extend([no_spare_voter(seen, health), stuck(seen, network)].concat());
    findings.extend([upgrade(seen), rotating(seen), idle(seen), unserved(seen, services)].concat());
    findings.extend(super::regrouping::problem(&seen.meta).map(|(what, mend)| finding(WARNING, what, mend)));
    findings.extend(parked.and_then(dead_letters));
    findings.extend(health.work().problems().into_iter().map(|(what, mend)| finding(WARNING, what, mend)));
    findings.extend(health.work().closed_tables().map(|(what, mend)| finding(ERROR, what, mend)));
    findings.sort_by_key(|finding| finding.severity != ERROR);
    DoctorResponse { findings }
}

const ERROR: &str = "error";
const WARNING: &str = "warning";

fn finding(severity: &str, what: String, mend: impl Into<String>) -> Finding {
    Finding { severity: severity.into(), what, mend: mend.into() }
}

fn list(of: impl IntoIterator<Item = impl ToString>) -> String {
    of.into_iter().map(|one| one.to_string()).collect::<Vec<_>>().join(", ")
}

/// Reports a node that has started on a copy of its data directory, and cannot tell yet whether the copy is old (P44).
fn waiting_copy(survey: &Survey) -> Option<Finding> {
    let mut silent: BTreeSet<NodeId> = BTreeSet::new();
    for held in &survey.holdings {
        let members = held.details.copy.iter().flat_map(|copy| &copy.waits_for);
        silent.extend(members.filter_map(|member| survey.meta.topology.node_of(held.group, *member)));
    }
    let (node, silent) = (survey.report.node, list(silent));
    let what = format!(
        "{node} may run on an old copy of its data directory, and does not vote until it has heard from {silent}"
    );
    let remedy = format!(
        "start {silent}. If a node is lost or its data is damaged, it never answers. In that case, make sure that {node} \
         was only moved or upgraded, and has not run on another directory since. Then stop it, run `: > {}` in its data \
         directory, and start it again",
        location::FILE
    );
    (!silent.is_empty()).then(|| finding(ERROR, what, remedy))
}

fn without_leader(seen: &Overview, surveys: &[Survey], unreachable: &[NodeId]) -> Vec<Finding> {
    let without: Vec<GroupId> = seen.meta.topology.all().filter(|group| leader(seen, *group).is_none()).collect();
    if without.is_empty() {
        return vec![];
    }
    let down: BTreeSet<NodeId> = seen.meta.nodes.iter().map(|row| row.node).filter(|n| is_dead(seen, *n)).collect();
    let newest = surveys.iter().map(|survey| &survey.meta).max_by_key(|meta| meta.version());
    let remedy = match newest.and_then(|meta| eviction::remedy(meta, surveys)) {
        _ if !down.is_empty() && !unreachable.is_empty() => {
            format!("first restore the connections to {}", list(unreachable))
        }
        Some(last_resort) if !down.is_empty() => format!(
            "start {} or repair the network, which loses no data. If that is impossible (the last writes may be lost): \
             {last_resort}",
            list(&down),
        ),
        _ => "wait for the election, or for the data to be copied after a forced removal; if this persists, check the \
              network between the nodes"
            .into(),
    };
    vec![finding(ERROR, format!("groups without a leader: {}", list(without.iter().map(|group| group.0))), remedy)]
}

fn dead(seen: &Overview, network: &NetworkHealth) -> Vec<Finding> {
    let has_leaders = seen.meta.topology.all().all(|group| leader(seen, group).is_some());
    let dead = seen.meta.nodes.iter().filter(|row| is_dead(seen, row.node) && !network.running.contains(&row.node));
    let found = dead.map(|row| {
        let node = row.node;
        let what = match heard(seen, node) {
            Some(heard) => {
                format!("{node} ({}) is down: it has not reported for {} s", row.listen, heard.age_ms / 1000)
            }
            None => format!("{node} ({}) is down", row.listen),
        };
        if !seen.meta.topology.placed.iter().any(|placed| placed.node == node) {
            return finding(
                WARNING,
                format!("{what}, and holds no replicas"),
                format!("start it, or commons remove {node}"),
            );
        }
        let remedy = if !has_leaders {
            "start it, or follow the advice for the groups without a leader".into()
        } else if !seen.meta.takes_replicas(node) {
            "wait: its replicas are being rebuilt on other nodes (commons moves)".into()
        } else {
            format!(
                "start it; if it never comes back: commons remove {node}, with --force if too few nodes would be left"
            )
        };
        match network.dial_errors.get(&node) {
            Some(why) => {
                finding(ERROR, format!("{what} ({why})"), format!("{remedy}. If it is running, {LINK_REMEDY}"))
            }
            None => finding(ERROR, what, remedy),
        }
    });
    found.collect()
}

/// Reports a cluster in which some group would lose its quorum if one more replicating voter failed.
fn no_spare_voter(seen: &Overview, health: &Health) -> Vec<Finding> {
    let spare = |group: GroupId| {
        let (_, report) = leader(seen, group)?;
        let conf = report.leads.as_ref()?;
        let node = |replica| seen.meta.topology.node_of(group, replica);
        let counts = |node| !is_dead(seen, node) && health.replicates(group, node);
        let up = conf.voters.iter().filter(|voter| node(**voter).is_some_and(counts)).count();
        Some(up.saturating_sub(conf.voters.len() / 2 + 1))
    };
    match seen.meta.topology.all().filter_map(spare).min() {
        Some(0) if seen.meta.nodes.len() < 3 => {
            vec![finding(WARNING, "the cluster tolerates 0 failures".into(), "start one more node with --join")]
        }
        Some(0) => vec![finding(
            ERROR,
            "the cluster tolerates 0 failures: at least one group would lose its quorum".into(),
            match seen.meta.topology.replication {
                ..3 => "give each group three replicas: commons replicas raise 3",
                _ => "fix the other errors, or wait for replica moves to finish (commons moves)",
            },
        )],
        _ => vec![],
    }
}

fn excluded(seen: &Overview) -> Vec<Finding> {
    let all = seen.heard.iter().filter(|heard| !is_dead(seen, heard.report.node));
    let all = all.flat_map(|heard| heard.report.yields.iter().map(|reason| (heard.report.node, *reason)));
    let found = all.map(|(node, reason)| match reason {
        Exclusion::Full => {
            finding(ERROR, format!("the disk of {node} is full"), "delete data, enlarge the disk, or add a node")
        }
        Exclusion::Clock => finding(
            ERROR,
            format!("the clock of {node} differs too much from the other nodes' clocks"),
            "synchronise it with chrony or ntpd",
        ),
        Exclusion::Slow => finding(
            WARNING,
            format!("the disk of {node} is too slow for the node to lead groups"),
            "check that disk and what else uses it; commons top shows each node's fsyncs. The node leads again within \
             minutes of the repair",
        ),
        Exclusion::Network => finding(
            ERROR,
            format!("all links of {node} are unreliable, so it leads no groups"),
            "check that machine's network interface, cable and switch port",
        ),
        Exclusion::Stopping => {
            finding(WARNING, format!("{node} is stopping"), "no action is needed if this is intended")
        }
    });
    found.collect()
}

fn stuck(seen: &Overview, network: &NetworkHealth) -> Vec<Finding> {
    let found = obstacles(seen, network)
        .into_iter()
        .map(|waits| finding(WARNING, format!("replica moves wait for {waits}"), "`commons moves` shows the details"));
    found.collect()
}

fn upgrade(seen: &Overview) -> Vec<Finding> {
    let Some(pending) = seen.meta.upgrade_pending() else { return [mixed(seen), old_formats(seen)].concat() };
    let remedy = match seen.meta.migration {
        Some(_) => "keep the nodes running; the services start when the migration has ended",
        None => "start every node with the new binary; until all have started, all can go back to the previous one",
    };
    vec![finding(ERROR, format!("no service runs, because {}", pending.detail), remedy)]
}

fn mixed(seen: &Overview) -> Vec<Finding> {
    let versions: BTreeSet<&str> = seen.meta.nodes.iter().map(|row| row.version.as_str()).collect();
    match versions.len() {
        0 | 1 => vec![],
        _ => vec![finding(
            WARNING,
            format!("nodes run different versions: {}", list(versions)),
            "restart the older nodes with the new binary, one at a time",
        )],
    }
}

/// Reports the nodes whose old binary keeps the cluster from activating a newer format.
fn old_formats(seen: &Overview) -> Vec<Finding> {
    let active = seen.meta.active;
    let (newer, older): (Vec<&NodeRow>, Vec<_>) = seen.meta.nodes.iter().partition(|row| row.formats.newest > active);
    match newer.is_empty() || older.is_empty() {
        true => vec![],
        false => vec![finding(
            WARNING,
            format!("an old binary on {} keeps the cluster at {active}", list(older.iter().map(|row| row.node))),
            "restart those nodes with the new binary, one at a time; until then any node can be rolled back",
        )],
    }
}

fn rotating(seen: &Overview) -> Vec<Finding> {
    let nodes: BTreeSet<NodeId> = seen.meta.nodes.iter().map(|row| row.node).collect();
    let rotation = seen.meta.rotation.as_ref().filter(|rotation| rotation.phase != Phase::Closed);
    let waits = rotation.map(|rotation| rotation.waits_for(&nodes)).unwrap_or_default();
    let waits = list(waits.iter());
    match waits.is_empty() {
        true => vec![],
        false => vec![finding(
            WARNING,
            format!("the rotation of the cluster secret waits for {waits}"),
            "start these nodes; a node that missed the rotation logs what to do",
        )],
    }
}

pub(super) fn stale_secret_source(node: NodeId) -> Finding {
    finding(
        WARNING,
        format!(
            "the secret source of {node} cannot be read or lacks the cluster's secret, so the node may not start again"
        ),
        "put the cluster's secret in that file; `commons secret show` prints it on a node whose source is correct",
    )
}

fn idle(seen: &Overview) -> Vec<Finding> {
    let drained = seen.meta.duties.iter().filter(|(_, duty)| **duty == DesiredState::Drain).map(|(node, _)| *node);
    let holds = |node: NodeId| seen.meta.topology.placed.iter().any(|placed| placed.node == node);
    let found = drained.filter(|node| !holds(*node)).map(|node| {
        finding(
            WARNING,
            format!("{node} is drained and holds no replicas"),
            format!("commons undrain {node}, or commons remove {node}"),
        )
    });
    found.collect()
}

/// Reports dead letters: messages that failed and have no caller to report to.
fn dead_letters(parked: &ParkedResponse) -> Option<Finding> {
    let (count, first) = (parked.messages.len(), parked.messages.first()?);
    let more = if parked.cursor.is_empty() { "" } else { "more than " };
    let what = format!("refused messages are parked: {more}{count}, the first for {} {:?}", first.to, first.entity);
    Some(finding(
        WARNING,
        what,
        "commons parked shows why; commons parked retry sends them again, and commons parked drop deletes them",
    ))
}

/// Reports the services that no live node runs, which is possible with `--services`.
fn unserved(seen: &Overview, services: &[&str]) -> Vec<Finding> {
    let alive: Vec<_> = seen.meta.nodes.iter().filter(|row| !is_dead(seen, row.node)).collect();
    let unserved = services.iter().filter(|service| !alive.iter().any(|row| row.services.runs(service)));
    let unserved = list(unserved);
    match alive.is_empty() || unserved.is_empty() {
        true => vec![],
        false => vec![finding(
            WARNING,
            format!("no node runs {unserved}: calls to their handlers, local endpoints and streams fail"),
            "start a node that lists them in --services, or one without that flag",
        )],
    }
}
