//! `commons restore` and `commons resume`.

use super::{Source, inspect, progress_bar, summary};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::{self, Format};
use crate::table::plain;
use actors::env::{Env, SystemEnv};
use backup::api::ResumeRequest;
use backup::read::{self, Unlocked};
use node_server::recovery::restore::{self, RestoreError, Restored};
use serde_json::json;
use std::path::PathBuf;

#[derive(clap::Args)]
pub struct Restore {
    #[command(flatten)]
    source: Source,
    /// The backup to restore [default: the newest complete one]
    name: Option<String>,
    /// The cluster whose newest backup to restore, if the place has several; the start of its id is enough
    #[arg(long, value_name = "ID", conflicts_with = "name")]
    cluster: Option<String>,
    /// The data directory to create; it must not exist, or be empty
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// The file with the secret that the cluster had when the backup was made
    #[arg(long, value_name = "FILE")]
    secret_file: PathBuf,
}

pub async fn restore(asked: &Restore, format: Format) -> Result<(), Failure> {
    let (store, secrets) = (asked.source.open()?, inspect::secrets(&asked.secret_file)?);
    let restored = async {
        let manifest = match &asked.name {
            Some(name) => read::manifest(&*store, name).await?,
            None => read::newest(&*store, asked.cluster.as_deref().unwrap_or_default(), SystemEnv.wall_ns()).await?,
        };
        let backup = Unlocked::new(manifest, &secrets)?;
        restore::check_empty(&asked.data)?;
        read::verify(&*store, &backup.manifest, &mut Default::default(), &progress_bar("verifying")).await?;
        let restored = restore::restore(&*store, &backup, &asked.data, &progress_bar("restoring")).await?;
        Ok((restored, backup.manifest))
    };
    let (Restored { cluster, node }, manifest) = restored.await.map_err(|error| match error {
        RestoreError::Backup(backup::Error::Damaged { .. }) => {
            Failure::Run(format!("{error}. Name another backup; `commons backup verify` shows which are intact"))
        }
        error => Failure::Run(error.to_string()),
    })?;
    let (backup, data) = (summary(&manifest), asked.data.display());
    output::show(format, &json!({ "backup": backup, "cluster": cluster.to_string(), "node": node }), |_| {
        format!(
            "restored backup {}, taken at {}, as {node} of the new cluster {cluster}\n\
             Start it with: commons start --data {data}\n\
             Timers, jobs and outbound calls stay paused until you run: commons resume --token-file {data}/token",
            manifest.name,
            plain(&backup["taken"])
        )
    })
}

pub async fn resume(target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?.with_deadline(super::DEADLINE);
    output::show(format, &client.call(ResumeRequest::default()).await?, |resumed| match resumed.was_paused {
        true => "resumed: timers, jobs and outbound calls are running".into(),
        false => "the cluster was not paused".into(),
    })
}
