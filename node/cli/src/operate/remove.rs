//! `commons remove`. With `--force` it first checks whether any group lost its quorum with these nodes, and rebuilds
//! such groups.

use super::{ask, follow, going_on, losses, named};
use client::{Client, Error};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, show};
use node_command::spinner::Spinner;
use node_command::table::table;
use node_server::admin::api::{DutyResponse, GroupsRequest, RemoveRequest};
use node_server::admin::force_remove::{ForceRemoveRequest, ForceRemoveResponse, RebuiltGroup};
use std::time::{Duration, Instant};
use tokio::time::MissedTickBehavior;

const POLL_EVERY: Duration = Duration::from_millis(500);
/// How long a forced removal is repeated while the cluster cannot finish it.
const RETRY_FOR: Duration = Duration::from_secs(60);

#[derive(clap::Args)]
pub struct RemoveArgs {
    /// The nodes, such as n3 or 3
    #[arg(id = "of", value_name = "NODE", required = true, value_parser = crate::args::node)]
    pub nodes: Vec<u64>,
    /// Proceed even if fewer nodes remain than each group has replicas. If some groups lost their quorum because these
    /// nodes are down, rebuild those groups from their surviving replicas; they may lose their last writes
    #[arg(long)]
    pub force: bool,
    /// Only show which groups --force would rebuild
    #[arg(long, requires = "force")]
    pub dry_run: bool,
    /// Let groups without any surviving replica start again empty
    #[arg(long, requires = "force")]
    pub allow_empty: bool,
    /// Return at once; the cluster continues in the background
    #[arg(long)]
    pub no_wait: bool,
}

/// `commons remove`.
pub async fn remove(target: &ConnectArgs, asked: &RemoveArgs, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?;
    let plan = if asked.force { plan(&client, asked).await? } else { ForceRemoveResponse::default() };
    if asked.dry_run {
        return show(format, &plan, |plan: &ForceRemoveResponse| format!("{}\nNothing was changed.", warning(plan)));
    }
    let (mut states, was_needed) = (Vec::new(), plan.needed);
    if plan.needed {
        states.extend(plan.nodes.iter().map(|&node| DutyResponse { node, state: "removed".into(), replicas: 0 }));
        force(&client, asked, plan).await?;
        output::remark("the missing replicas are being restored; `commons moves` shows the progress");
    } else {
        for &node in &asked.nodes {
            states.push(ask(&client, &RemoveRequest { node, force: asked.force }).await?);
        }
    }
    for state in states {
        let state = if asked.no_wait { state } else { follow::until_done(&client, state).await? };
        show(format, &state, |state: &DutyResponse| match state.state.as_str() {
            "removed" => format!("n{} was removed from the cluster; you can delete its data directory", state.node),
            _ => going_on(state),
        })?;
    }
    // If the command is repeated, nothing is left to rebuild, but the losses must still be shown.
    match (asked.force, asked.no_wait) {
        (true, false) => losses::after_removal(&client, format).await?,
        (true, true) if was_needed => {
            output::remark("`commons losses` shows which transfers and messages were damaged")
        }
        _ => {}
    }
    Ok(())
}

async fn plan(client: &Client, asked: &RemoveArgs) -> Result<ForceRemoveResponse, Failure> {
    ask(client, &ForceRemoveRequest::default().nodes(asked.nodes.clone()).dry_run(true)).await
}

/// Repeats the forced removal until every group has a leader. A second removal is needed if a surviving group turns out
/// to have been in the middle of a membership change.
async fn force(client: &Client, asked: &RemoveArgs, mut next: ForceRemoveResponse) -> Result<(), Failure> {
    let request = ForceRemoveRequest::default().nodes(asked.nodes.clone()).allow_empty(asked.allow_empty);
    let (mut shown, give_up) = (None, Instant::now() + RETRY_FOR);
    let mut ticker = tokio::time::interval(POLL_EVERY);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        if next.needed && shown.replace(next.groups.clone()).as_ref() != Some(&next.groups) {
            output::remark(&warning(&next));
        }
        let _spinner = Spinner::start(match next.wait_ms {
            0 => "rebuilding the groups",
            _ => "waiting until the leases of the lost nodes have expired",
        });
        if !next.needed {
            let groups = client.call(GroupsRequest {}).await?.groups;
            if asked.no_wait || groups.iter().all(|group| group.leader != 0) {
                return Ok(());
            }
        } else if next.wait_ms == 0 {
            match client.call(request.clone()).await {
                Err(Error::Answered(error)) if error.code == 503 && Instant::now() < give_up => {}
                done => drop(done?),
            }
        }
        ticker.tick().await;
        next = client.call(request.clone().dry_run(true)).await?;
    }
}

/// Returns a warning that lists the groups that would be rebuilt, and the data that each may lose.
fn warning(plan: &ForceRemoveResponse) -> String {
    if !plan.needed {
        return "No group would be rebuilt. The replicas of these nodes would move in the ordinary way.".into();
    }
    let nodes = plan.nodes.iter().map(|node| format!("n{node}")).collect::<Vec<_>>().join(", ");
    if plan.groups.is_empty() {
        return format!("Removing {nodes} by force. Every group with data still has a quorum, so none loses a write.");
    }
    let row = |group: &RebuiltGroup| {
        let loses = match (group.last, group.group) {
            (0, 0) => "changes that no surviving node has seen".into(),
            (0, _) => "ALL ROWS: no replica survived".into(),
            (last, _) => format!("any writes after entry {last}"),
        };
        vec![named(group.group), format!("n{}", group.node), loses]
    };
    format!(
        "These groups lost their quorum, and may lose their last writes:\n{}\nThe other groups lose nothing. \
         Removed for ever: {}.",
        table(&["group", "continues on", "loses"], plan.groups.iter().map(row)),
        if nodes.is_empty() { "no further node" } else { &nodes },
    )
}
