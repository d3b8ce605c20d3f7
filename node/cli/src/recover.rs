//! `commons recover --lost-quorum` turns one surviving node into a new cluster. This module prints the plan and the
//! result; [`node_server::recovery::lost_quorum`] does the work.

use super::args::Recover;
use super::on_runtime;
use actors::system::losses::Loss;
use cluster::runtime::SurvivingReplica;
use cluster::trust::file;
use node_command::failure::Failure;
use node_command::output;
use node_command::spinner::Spinner;
use node_command::table::columns;
use node_server::recovery::lost_quorum::{Assessment, Done, Other, Plan, Reachability, RecoverError, look};
use std::path::Path;
use wire::ids::GroupId;

pub fn run(asked: &Recover) -> Result<(), Failure> {
    let refused = |why: RecoverError| Failure::Run(why.to_string());
    let found = on_runtime(async {
        let _spinner = Spinner::start("reading the data directory and contacting the other nodes");
        look(&asked.data, asked.source.secret_source.as_ref()).await.map_err(refused)
    })?;
    let done = match found {
        Assessment::Finished(done) => {
            output::remark("an interrupted recovery of this data directory is finished now");
            done
        }
        Assessment::Possible(plan) => {
            output::line(&prospect(&plan));
            if !asked.yes {
                output::line("\nNothing was changed. To carry out this plan, add --yes.");
                return Ok(());
            }
            let spinner = Spinner::start("building the new data directory");
            let (done, losses) = plan.carry_out_for(node_command::linked::services()).map_err(refused)?;
            drop(spinner);
            if !losses.is_empty() {
                output::line(&damage(&losses));
            }
            done
        }
    };
    output::line(&outcome(&done, &asked.data));
    Ok(())
}

/// Describes what the recovery would do, and what may be lost.
fn prospect(plan: &Plan) -> String {
    let groups: Vec<GroupId> = [GroupId::META].into_iter().chain(plan.meta.layout().groups()).collect();
    let lost: Vec<GroupId> = groups.iter().copied().filter(|group| plan.of(*group).is_none()).collect();
    let undecided: u64 = plan.survivors.iter().map(SurvivingReplica::undecided).sum();
    let (me, cluster, next) = (plan.me.node, plan.me.cluster, plan.meta.topology.next_node);
    let old: Vec<String> = plan.others.iter().map(|other| other.node.to_string()).collect();
    let old = old.join(", ");
    let mut said = vec![
        format!("{me} of cluster {cluster} would become {next}, the only node of a new cluster, with this data:\n"),
        columns(std::iter::once(head()).chain(groups.iter().map(|group| row(*group, plan))).collect()),
        "\nThe other nodes:\n".into(),
        columns(plan.others.iter().map(reachability).collect()),
        "\nWhat is kept:\n".into(),
        format!(
            "  Every entry of the logs above, including the {undecided} in the column \"undecided\". This node \
             does not know whether those were committed. They may have been acknowledged, so they will be applied."
        ),
        "\nWhat is lost:\n".into(),
        format!(
            "  Any writes that {old} acknowledged without {me}. A write needs only a majority of its group's replicas, \
             which may not have included {me}. Entries after the column \"last\" are lost, and their number is unknown."
        ),
    ];
    said.push("  Groups resume from different points in time, so a message between two groups, or one half of a transfer, may \
         be lost. The recovery lists these, and the node repairs what it can when it starts.".into());
    if !lost.is_empty() {
        said.push(missing(&lost, groups.len() - 1));
    }
    if plan.meta.nodes.len() > 2 {
        said.push(
            "  If another node's data directory survives, run this command there too, and recover the node with the \
             newest logs: the higher term, or for equal terms the higher \"last\"."
                .into(),
        );
    }
    // tidy: format because the data directory may never have been upgraded
    let has_forced_removal = plan.meta.active >= wire::Format::V4;
    if plan.meta.nodes.len() > 1 && has_forced_removal {
        said.push(
            "  If at least half of the nodes can run, do not recover: start them and follow the advice of commons \
             doctor, to keep what all of them hold. Recover only if commons doctor or commons remove tells you to."
                .into(),
        );
    }
    said.push("\nAfter the recovery:\n".into());
    said.push(format!(
        "  The new cluster has a new secret and id. Never start {old} with their old data directories. The new cluster \
         refuses them, but together they could revive the old cluster. Delete those directories, and let the machines \
         join with empty ones."
    ));
    said.join("\n")
}

fn head() -> Vec<String> {
    ["group", "replica", "applied", "last", "term", "undecided", "last role"].map(String::from).into()
}

fn row(group: GroupId, plan: &Plan) -> Vec<String> {
    let name = if group == GroupId::META { "meta".into() } else { group.0.to_string() };
    let Some(survivor) = plan.of(group) else {
        return vec![
            name,
            "none".into(),
            "-".into(),
            "-".into(),
            "-".into(),
            "-".into(),
            "not on this node; starts empty".into(),
        ];
    };
    vec![
        name,
        survivor.replica.to_string(),
        survivor.applied.index.0.to_string(),
        survivor.last.index.0.to_string(),
        survivor.last.term.0.to_string(),
        survivor.undecided().to_string(),
        role(survivor),
    ]
}

/// Describes the replica's last role, as far as its own log shows.
fn role(survivor: &SurvivingReplica) -> String {
    let term = survivor.hard_state.term.0;
    if !survivor.memberships.iter().any(|conf| conf.contains(survivor.replica)) {
        return "removed from its group; its rows may be out of date".into();
    }
    if !survivor.memberships.iter().any(|conf| conf.votes(survivor.replica)) {
        return "learner, possibly not caught up".into();
    }
    match survivor.stood() {
        true => format!("leader or candidate in term {term}"),
        false => format!("follower in term {term}"),
    }
}

fn reachability(other: &Other) -> Vec<String> {
    let said = match &other.reachability {
        Reachability::Answers => "running, but without a quorum. Stop it: it holds rows that this node may lack".into(),
        Reachability::Stranger(why) => format!(
            "an unrecognised server answers ({why}). If the secret changed while this node was down, the cluster is \
             still running: do not recover, and use `commons secret set`"
        ),
        Reachability::Silent(why) => format!("no answer ({why})"),
    };
    vec![other.to_string(), output::one_line(&said)]
}

fn missing(lost: &[GroupId], all: usize) -> String {
    let of_rows = lost.iter().filter(|group| **group != GroupId::META).count();
    let mut said = Vec::new();
    if of_rows > 0 {
        said.push(format!(
            "  All rows of {of_rows} of {all} groups, which have no replica on this node. That is about {} % of the \
             keys of every service and account. This node cannot tell which keys they are.",
            (of_rows * 100).div_ceil(all.max(1))
        ));
    }
    if lost.contains(&GroupId::META) {
        said.push("  The meta group. The cluster's settings are rebuilt from this node's last copy.".into());
    }
    said.join("\n")
}

/// Lists the transfers and messages that the recovered groups disagree about.
fn damage(losses: &[Loss]) -> String {
    let lines: String = losses.iter().map(|loss| format!("\n  {}", output::one_line(&loss.to_string()))).collect();
    format!(
        "\nThe recovered groups disagree about the following. The node repairs what it can when it starts:\n{lines}"
    )
}

fn outcome(done: &Done, data: &Path) -> String {
    let Done { cluster, node, aside } = done;
    let (secret, data, aside) = (data.join(file::FILE), data.display(), aside.display());
    let (flag, origin) = match file::is_encrypted(&secret) {
        true => (
            "--secret-source",
            format!("holds the new secret. Put it in this node's source too: commons secret show --data {data}"),
        ),
        false => ("--secret-file", format!("is a copy of the new secret in {}", secret.display())),
    };
    format!(
        "\nDone: this is {node} of cluster {cluster} now, a cluster of one node.\n\
         \n  start it         commons start --data {data}, with the usual --http and --listen\
         \n  check transfers  commons losses, which lists what was repaired and what needs a correction\
         \n  add nodes        commons start --data EMPTY_DIR --join HOST:PORT {flag} FILE,\
         \n                   where FILE {origin}\
         \n  backups          from now on need the new secret, and the one that you saved restores only earlier ones.\
         \n                   Save it away from the nodes, then: commons backup confirm --secret-file FILE\
         \n  clients          the token is unchanged; clients on other machines need the new CA certificate:\
         \n                   commons secret ca --data {data}\
         \n  old data         is unchanged in {aside}; delete it when you need the space"
    )
}
