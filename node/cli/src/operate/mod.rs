//! This module implements the operator commands `nodes`, `plan`, `moves`, `drain`, `undrain` and
//! `doctor`. Its submodules implement `remove`, `replicas`, `clock`, `losses`, `account`, `token`, `parked` and `tree`.

mod account;
mod clock;
mod follow;
pub mod groups;
mod losses;
mod parked;
mod remove;
mod replicas;
#[cfg(test)]
mod tests;
mod token;
mod tree;

pub use account::{AccountVerb, account};
pub use clock::{ClockVerb, clock};
pub use losses::{LossesArgs, losses};
pub use parked::parked;
pub use remove::{RemoveArgs, remove};
pub use replicas::{ReplicasVerb, replicas};
pub use token::{Tokens, token};
pub use tree::tree;

use super::args::{DutyArgs, PlanArgs};
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, by_severity, show};
use node_command::spinner::Spinner;
use node_command::table::table;
use node_server::admin::api::{
    DoctorRequest, DoctorResponse, DrainRequest, DutyResponse, MoveInfo, MovesRequest, MovesResponse, NodeInfo,
    NodesRequest, NodesResponse, PlanRequest, PlanResponse, UndrainRequest,
};
use wire::Request;

/// `commons nodes`.
pub async fn nodes(target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let told = ask(&target.connect().await?, &NodesRequest {}).await?;
    show(format, &told, |NodesResponse { nodes }| {
        let head = ["node", "state", "leads", "replicas", "zone", "weight", "services", "version", "listen", "http"];
        let row = |node: &NodeInfo| {
            let state = [std::slice::from_ref(&node.state), node.yields.as_slice()].concat().join(", ");
            let replicas = match node.leaving {
                0 => node.replicas.to_string(),
                leaving => format!("{} + {leaving} leaving", node.replicas),
            };
            let (zone, name) = (or_dash(&node.zone), format!("n{}", node.node));
            let (leads, weight) = (node.leads.to_string(), node.weight.to_string());
            let services = if node.services.is_empty() { "none".into() } else { node.services.join(", ") };
            vec![
                name,
                state,
                leads,
                replicas,
                zone,
                weight,
                services,
                node.version.clone(),
                node.listen.clone(),
                node.http.clone(),
            ]
        };
        table(&head, nodes.iter().map(row))
    })
}

/// `commons plan`.
pub async fn plan(target: &ConnectArgs, asked: &PlanArgs, format: Format) -> Result<(), Failure> {
    let request = PlanRequest { without: asked.without.clone(), add: asked.add };
    let told = ask(&target.connect().await?, &request).await?;
    let names = |nodes: &[u64]| nodes.iter().map(|node| format!("n{node}")).collect::<Vec<_>>().join(", ");
    show(format, &told, |PlanResponse { moves, regroups_to }| {
        let rows = moves.iter().map(|one| vec![named(one.group), or_dash(&names(&one.from)), or_dash(&names(&one.to))]);
        let moves =
            if moves.is_empty() { "no replicas would move".into() } else { table(&["group", "from", "to"], rows) };
        match regroups_to {
            0 => moves,
            groups => format!(
                "{moves}\n\nThe cluster would then copy its data into {groups} groups, which needs disk space for a second \
                 copy and cannot be undone."
            ),
        }
    })
}

/// `commons moves`.
pub async fn moves(target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let told = ask(&target.connect().await?, &MovesRequest {}).await?;
    show(format, &told, |MovesResponse { moves }| match moves.is_empty() {
        true => "no replicas are moving".into(),
        false => table(&["group", "node", "step", "", "waits for"], moves.iter().map(moving)),
    })
}

fn moving(one: &MoveInfo) -> Vec<String> {
    let percent = if one.percent < 0 { String::new() } else { follow::bar(one.percent) };
    vec![named(one.group), format!("n{}", one.node), one.step.clone(), percent, or_dash(&one.waits_for)]
}

/// `commons drain`.
pub async fn drain(target: &ConnectArgs, asked: &DutyArgs, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?;
    let told = ask(&client, &DrainRequest { node: asked.node, force: asked.force }).await?;
    let told = if asked.no_wait { told } else { follow::until_done(&client, told).await? };
    show(format, &told, |told: &DutyResponse| match told.state.as_str() {
        "drained" => format!(
            "n{} is drained and can be stopped. To use it again, run `commons undrain n{}`",
            told.node, told.node
        ),
        _ => going_on(told),
    })
}

/// `commons undrain`.
pub async fn undrain(target: &ConnectArgs, node: u64, format: Format) -> Result<(), Failure> {
    let told = ask(&target.connect().await?, &UndrainRequest { node }).await?;
    show(format, &told, |told: &DutyResponse| format!("n{} can hold replicas again", told.node))
}

fn going_on(told: &DutyResponse) -> String {
    let (node, state, replicas) = (told.node, &told.state, told.replicas);
    format!("n{node} is {state} and still has {replicas} replicas. `commons moves` shows the progress")
}

/// `commons doctor`.
pub async fn doctor(target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?;
    let (told, drill, lacks_backup) =
        futures::join!(ask(&client, &DoctorRequest {}), crate::backups::last_drill(&client), lacks_backup(&client));
    let (DoctorResponse { findings }, (about_drill, drill)) = (told?, drill.unzip());
    let errors = findings.iter().filter(|one| one.severity == "error").count();
    show(format, &serde_json::json!({ "findings": findings, "drill": drill }), |_| {
        let lines = findings
            .iter()
            .map(|one| format!("{}: {}\n  fix: {}", by_severity(&one.severity, &one.severity), one.what, one.mend));
        let healthy = findings.is_empty().then(|| "no problems found".to_string());
        // This is not a finding, because scripts wait for a new cluster to have none. It becomes one after an hour.
        let is_advised = findings.iter().any(|one| one.mend.contains("commons backup create"));
        let about_backup = (lacks_backup && !is_advised).then(|| NO_BACKUP.to_string());
        lines.chain(healthy).chain(about_backup).chain(about_drill).collect::<Vec<_>>().join("\n")
    })?;
    match errors {
        0 => Ok(()),
        errors => Err(Failure::Run(format!("found {errors} {}", if errors == 1 { "error" } else { "errors" }))),
    }
}

const NO_BACKUP: &str = "the cluster has no backup yet; make one with `commons backup create --to DIR`, or set a \
                         schedule with `commons config set backup.to`";

/// Returns whether the node's status shows no backup. It is false if the node does not answer.
async fn lacks_backup(client: &Client) -> bool {
    let status = client.call_json("_", "Status", &serde_json::json!({})).await;
    status.is_ok_and(|status| status.get("last_backup").is_some_and(serde_json::Value::is_null))
}

/// Makes a call, and shows a spinner if it takes a while.
pub async fn ask<R: Request + Clone>(client: &Client, request: &R) -> Result<R::Response, Failure> {
    let _spinner = Spinner::start("waiting for the cluster");
    Ok(client.call(request.clone()).await?)
}

fn named(group: u64) -> String {
    if group == 0 { "meta".into() } else { group.to_string() }
}

fn or_dash(text: &str) -> String {
    if text.is_empty() { "-".into() } else { output::one_line(text) }
}
