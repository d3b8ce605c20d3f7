//! `commons replicas`, which compares the replicas of groups, replaces those that differ, and raises their number.

use super::ask;
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, show};
use node_command::spinner::Spinner;
use node_server::admin::api::{GroupsRequest, MovesRequest};
use node_server::replicas::api::{
    CompareReplicasRequest, RaiseReplicationRequest, ReplaceReplicasRequest, ReplicaComparison,
};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The time limit of a call. It is long enough for the node to find out which replica does not answer.
const DEADLINE: Duration = Duration::from_secs(30);
/// How often the comparison after a replacement is tried. The nodes learn of the new replica a moment apart.
const ATTEMPTS: usize = 20;

#[derive(clap::Subcommand)]
pub enum ReplicasVerb {
    /// Check that the replicas of each group have the same rows; exit with 1 unless they do
    Compare {
        /// Compare only this group, such as 5 or meta
        #[arg(long, value_parser = group)]
        group: Option<u64>,
    },
    /// Delete a replica that differs, copy a new one from the others, and compare them again
    Replace {
        /// The replica's group, such as 5 or meta
        #[arg(long, value_parser = group)]
        group: u64,
        /// The replica's node, such as n3 or 3
        #[arg(required = true, value_name = "NODE", value_parser = crate::args::node)]
        nodes: Vec<u64>,
    },
    /// Raise the number of replicas of every group; five tolerate two failures
    ///
    /// The cluster needs at least that many running nodes. The number cannot be lowered again.
    Raise {
        /// The new number of replicas
        #[arg(value_name = "N", value_parser = clap::value_parser!(u32).range(1..=7))]
        factor: u32,
    },
}

fn group(text: &str) -> Result<u64, &'static str> {
    if text == "meta" { Ok(0) } else { text.parse().map_err(|_| "expected the number of a group, or meta") }
}

/// `commons replicas`.
pub async fn replicas(target: &ConnectArgs, verb: ReplicasVerb, format: Format) -> Result<(), Failure> {
    let (client, mut results) = (target.connect().await?.with_deadline(DEADLINE), Vec::new());
    match verb {
        ReplicasVerb::Raise { factor } => return raise(&client, factor, format).await,
        ReplicasVerb::Compare { group: Some(group) } => results.push(compare(&client, group).await?),
        ReplicasVerb::Compare { group: None } => {
            for listed in ask(&client, &GroupsRequest {}).await?.groups {
                results.push(compare(&client, listed.group).await?);
            }
        }
        ReplicasVerb::Replace { group, nodes } => results.push(replace(&client, group, nodes).await?),
    }
    show(format, &serde_json::json!({ "groups": results }), |_| {
        results.iter().map(describe).collect::<Vec<_>>().join("\n")
    })?;
    let any = |state: &str| results.iter().any(|result| result.state == state);
    match (any("different"), any("failed")) {
        (true, _) => Err(Failure::Run("some replicas differ".into())),
        (_, true) => Err(Failure::Run("some replicas could not be compared".into())),
        _ => Ok(()),
    }
}

async fn raise(client: &Client, factor: u32, format: Format) -> Result<(), Failure> {
    let reply = ask(client, &RaiseReplicationRequest::default().factor(factor)).await?;
    show(format, &reply, |_| {
        format!(
            "the replication factor is {factor}. `commons moves` shows the replicas that are being copied, and \
             `commons status` how many nodes may fail"
        )
    })
}

fn describe(result: &ReplicaComparison) -> String {
    let ReplicaComparison { group, index, detail, .. } = result;
    match result.state.as_str() {
        "equal" => format!("group {group}: all replicas are equal at index {index}"),
        "failed" => format!("group {group}: not compared: {detail}"),
        _ => format!("group {group}: {detail}"),
    }
}

async fn compare(client: &Client, group: u64) -> Result<ReplicaComparison, Failure> {
    let _spinner = Spinner::start("comparing replicas");
    let mut request = CompareReplicasRequest::default().group(group);
    loop {
        let result = client.call(request.clone()).await?;
        if result.state != "running" {
            return Ok(result);
        }
        request.id = result.id;
    }
}

async fn replace(client: &Client, group: u64, nodes: Vec<u64>) -> Result<ReplicaComparison, Failure> {
    ask(client, &ReplaceReplicasRequest::default().group(group).nodes(nodes)).await?;
    output::remark("The replacement has begun, and goes on without this command. `commons moves` shows the progress");
    let mut attempts = 0;
    loop {
        // tidy: sleep because the cluster sends no event when a move ends
        tokio::time::sleep(POLL_INTERVAL).await;
        let moves = ask(client, &MovesRequest {}).await?.moves;
        if moves.iter().all(|moving| moving.group != group || moving.step == "regrouping") {
            let result = compare(client, group).await?;
            attempts += 1;
            if result.state != "failed" || attempts == ATTEMPTS {
                return Ok(result);
            }
        }
    }
}
