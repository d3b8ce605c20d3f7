//! `commons recover --lost-quorum`: what it says before and after.

use super::args::Recover;
use super::failure::Failure;
use super::spinner::Spinner;
use super::table::columns;
use super::{on_runtime, output};
use cluster::node::Survivor;
use node_server::recovery::lost_quorum::{Assessment, Done, Other, Plan, Reachability, RecoverError, look};
use std::path::Path;
use wire::ids::GroupId;

pub fn run(asked: &Recover) -> Result<(), Failure> {
    let refused = |why: RecoverError| Failure::Run(why.to_string());
    let found = on_runtime(async {
        let _spinner = Spinner::start("reading the folder and asking the other nodes");
        look(&asked.data).await.map_err(refused)
    })?;
    let done = match found {
        Assessment::Finished(done) => {
            output::remark("a recovery of this folder was interrupted, and is finished now");
            done
        }
        Assessment::Possible(plan) => {
            output::line(&prospect(&plan));
            if !asked.yes {
                output::line("\nNothing was changed. To do it, say --yes as well.");
                return Ok(());
            }
            let _spinner = Spinner::start("building the new folder");
            plan.carry_out().map_err(refused)?
        }
    };
    output::line(&outcome(&done, &asked.data));
    Ok(())
}

/// What would be done, and what may be lost by it.
fn prospect(plan: &Plan) -> String {
    let groups: Vec<GroupId> = plan.meta.topology.all().collect();
    let lost: Vec<GroupId> = groups.iter().copied().filter(|group| plan.of(*group).is_none()).collect();
    let undecided: u64 = plan.survivors.iter().map(Survivor::undecided).sum();
    let (me, cluster, next) = (plan.me.node, plan.me.cluster, plan.meta.topology.next_node);
    let old: Vec<String> = plan.others.iter().map(|other| other.node.to_string()).collect();
    let old = old.join(", ");
    let mut said = vec![
        format!("{me} of cluster {cluster} would go on alone, as {next} of a new cluster, with what it holds now:\n"),
        columns(std::iter::once(head()).chain(groups.iter().map(|group| row(*group, plan))).collect()),
        "\nThe other nodes:\n".into(),
        columns(plan.others.iter().map(reachability).collect()),
        "\nWhat is kept:\n".into(),
        format!(
            "  Every entry of the logs above, the {undecided} in the column \"undecided\" too: this node had not heard yet whether \
             most replicas have them, so they may have been answered, and are done."
        ),
        "\nWhat is lost:\n".into(),
        format!(
            "  Whatever {old} answered without {me}. A write is answered once most replicas of its group have it, and {me}'s need \
             not have been among them: what was written after the column \"last\" is gone, and nobody can say how much that is."
        ),
    ];
    said.push("  Groups go on from different moments: what a message between two of them did may be lost.".into());
    if !lost.is_empty() {
        said.push(missing(&lost, groups.len() - 1));
    }
    if plan.meta.nodes.len() > 2 {
        said.push(
            "  Is there another node's folder left? Run this there too, and go on with the one whose logs end last: the higher \
             term, and in one term the higher \"last\"."
                .into(),
        );
    }
    said.push("\nWhat follows:\n".into());
    said.push(format!(
        "  The new cluster has a secret and an id of its own. {old} must never be started again on their old folders: this \
         cluster refuses them, but enough of them would be the old cluster again, beside it. Delete those folders; the \
         machines join again on empty ones."
    ));
    said.join("\n")
}

fn head() -> Vec<String> {
    ["group", "replica", "applied", "last", "term", "undecided", "it was"].map(String::from).into()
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
            "nowhere here: begins empty".into(),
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

/// As far as it knows: nobody is there to ask.
fn role(survivor: &Survivor) -> String {
    let term = survivor.hard_state.term.0;
    if !survivor.memberships.iter().any(|conf| conf.contains(survivor.replica)) {
        return "out of its group already: its rows may be old".into();
    }
    if !survivor.memberships.iter().any(|conf| conf.votes(survivor.replica)) {
        return "a learner, perhaps not caught up".into();
    }
    match survivor.stood() {
        true => format!("the leader of term {term}, or stood for it"),
        false => format!("a follower in term {term}"),
    }
}

fn reachability(other: &Other) -> Vec<String> {
    let said = match &other.reachability {
        Reachability::Answers => {
            "answers; too few do for a quorum. Stop it: it holds rows that this node may lack".into()
        }
        Reachability::Stranger(why) => format!(
            "somebody else is there ({why}). If the cluster changed its secret while this node was down, it lives: stop here, \
             and see commons secret set"
        ),
        Reachability::Silent(why) => format!("silent ({why})"),
    };
    vec![other.to_string(), output::one_line(&said)]
}

fn missing(lost: &[GroupId], all: usize) -> String {
    let of_rows = lost.iter().filter(|group| **group != GroupId::META).count();
    let mut said = Vec::new();
    if of_rows > 0 {
        said.push(format!(
            "  All rows of {of_rows} of {all} groups, of which there is no replica here: about {} % of the keys of every service \
             and every account. Which keys cannot be told from here.",
            (of_rows * 100).div_ceil(all.max(1))
        ));
    }
    if lost.contains(&GroupId::META) {
        said.push("  The registry's own group; the cluster is made anew as this node last knew it.".into());
    }
    said.join("\n")
}

fn outcome(done: &Done, data: &Path) -> String {
    let Done { cluster, node, aside } = done;
    let (data, aside, secret) = (data.display(), aside.display(), data.join("secret"));
    let secret = secret.display();
    format!(
        "\nDone: this is {node} of cluster {cluster} now, and a cluster of one.\n\
         \n  start it         commons start --data {data}, with --http and --listen as ever\
         \n  more nodes       on empty folders: commons start --data DIR --join HOST:PORT --secret-file FILE; FILE is a copy of {secret}, which is new\
         \n  clients          the token is the same; on other machines they need a new certificate: commons secret ca --data {data}\
         \n  what was here    is in {aside}, as it was: delete it once you need the room"
    )
}
