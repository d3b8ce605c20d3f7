//! `commons groups`, which lists the Raft groups, and `commons groups spread`, which begins a regrouping.

use super::{ask, named};
use actors::system::regroup::SpreadGroupsRequest;
use clap::{Args, Subcommand};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{Format, show};
use node_command::table::table;
use node_server::admin::api::{GroupInfo, GroupsRequest, GroupsResponse};

#[derive(Args)]
pub struct GroupsArgs {
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Subcommand)]
enum Verb {
    /// Spread the data over more groups now, while the cluster serves. This cannot be undone
    Spread,
}

pub async fn run(target: &ConnectArgs, asked: &GroupsArgs, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?;
    let listed = ask(&client, &GroupsRequest {}).await?;
    let Some(Verb::Spread) = asked.verb else { return show(format, &listed, text) };
    let groups = listed.next;
    ask(&client, &SpreadGroupsRequest::default().groups(groups)).await?;
    show(format, &serde_json::json!({ "groups": groups }), |_| {
        format!("the data is being spread over {groups} groups; `commons moves` shows the progress")
    })
}

/// An idle group is left out unless it lacks a leader.
fn text(GroupsResponse { groups, .. }: &GroupsResponse) -> String {
    let shown = groups.iter().filter(|group| !group.idle || group.leader == 0);
    table(&["group", "leader", "term", "last", "replicas"], shown.map(row))
}

fn row(group: &GroupInfo) -> Vec<String> {
    let replicas = group.replicas.iter().map(|replica| {
        let role = if replica.role == "voter" { String::new() } else { format!(" {}", replica.role) };
        let lag = if replica.lag > 0 { format!(" -{}", replica.lag) } else { String::new() };
        format!("n{}{role}{lag}", replica.node)
    });
    let leader = if group.leader == 0 { "none".into() } else { format!("n{}", group.leader) };
    let replicas = replicas.collect::<Vec<_>>().join(", ");
    vec![named(group.group), leader, group.term.to_string(), group.last.to_string(), replicas]
}
