//! `commons restore` and `commons resume`.

use super::summary;
use actors::env::{Env, SystemEnv};
use actors::system::account_data::ResumeTimersRequest;
use backup::api::ResumeRequest;
use indicatif::HumanDuration;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_command::table::plain;
use node_restore::origin::Origin;
use node_restore::part::Part;
use node_restore::{part, time};
use node_server::recovery::restore::Restored;
use serde_json::json;
use std::path::{Path, PathBuf};
use wire::Rfc3339;

#[derive(clap::Args)]
pub struct Restore {
    #[command(flatten)]
    origin: Origin,
    /// The data directory to create; it must not exist, or be empty
    #[arg(long, value_name = "DIR", required_unless_present = "account")]
    data: Option<PathBuf>,
    /// Spread the data over this number of Raft groups, or with `auto` let it start in one and grow [default: as many as the cluster had]
    #[arg(long, value_name = "N|auto", requires = "data", conflicts_with = "account", value_parser = crate::args::groups)]
    groups: Option<u16>,
    #[command(flatten)]
    in_place: Part,
}

pub async fn restore(target: &ConnectArgs, asked: &Restore, format: Format) -> Result<(), Failure> {
    match (&asked.data, &asked.in_place.account) {
        (Some(data), _) => restore_cluster(target, asked, data, format).await,
        (None, Some(account)) => part::restore(target, &asked.origin, &asked.in_place, account, format).await,
        (None, None) => unreachable!("clap requires --data or --account"),
    }
}

async fn restore_cluster(target: &ConnectArgs, asked: &Restore, data: &Path, format: Format) -> Result<(), Failure> {
    let origin = asked.origin.relative_to_cluster(target).await?;
    let Restored { cluster, node, manifest, point_ns, .. } = origin.restore_regrouped(data, asked.groups).await?;
    let (backup, data, point) = (summary(&manifest), data.display(), time::point(point_ns));
    let age = HumanDuration(Rfc3339(point_ns).until(Rfc3339(SystemEnv.wall_ns())));
    let restored = json!({ "backup": backup, "point": point, "cluster": cluster.to_string(), "node": node });
    output::show(format, &restored, |_| {
        format!(
            "restored backup {}, taken at {}, as {node} of the new cluster {cluster}\n\
             Its state is that of {point}, {age} ago\n\
             Start it with: commons start --data {data}\n\
             Timers, jobs and outbound calls stay paused until you run: commons resume --token-file {data}/token",
            manifest.name,
            plain(&backup["taken"])
        )
    })
}

pub async fn resume(target: &ConnectArgs, account: Option<String>, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?.with_deadline(super::DEADLINE);
    if let Some(account) = account {
        let resumed = client.call(ResumeTimersRequest::default().account(account.clone())).await?;
        return output::show(format, &resumed, |resumed| match resumed.timers {
            0 => format!("account {account} had no paused timers"),
            _ => format!("resumed: the timers and queued deliveries of account {account} are running"),
        });
    }
    output::show(format, &client.call(ResumeRequest::default()).await?, |resumed| match resumed.was_paused {
        true => "resumed: timers, jobs and outbound calls are running".into(),
        false => "the cluster was not paused".into(),
    })
}
