//! `commons backup`, `commons restore` and `commons resume`. The crate `backup` does the work.

mod confirm;
mod drill;
mod inspect;
mod restore;

pub use drill::last_drill;
pub use restore::{Restore, restore, resume};

use actors::env::{Env, SystemEnv};
use backup::api::FailBackupRequest;
use backup::create::{self, Created};
use backup::manifest::{Fork, Manifest, new_name};
use backup::prune;
use backup::store::Store;
use clap::Subcommand;
use client::Client;
use indicatif::HumanBytes;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_restore::location::{S3_HELP, Source, history_of, open, progress_bar};
use serde_json::{Value, json};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;
use wire::error::reasons;

/// The time limit of one call. Until it expires, the cluster keeps trying to take a consistent snapshot of all groups.
const DEADLINE: Duration = Duration::from_secs(30);
/// The time limit for telling the cluster that a backup failed.
const REPORT_DEADLINE: Duration = Duration::from_secs(5);

#[derive(Subcommand)]
pub enum Verb {
    /// Back up the running cluster; only what has changed since the last backup is copied
    #[command(after_help = S3_HELP)]
    Create {
        /// A directory on this machine, or s3://BUCKET/PREFIX
        #[arg(long, value_name = "LOCATION")]
        to: String,
        /// Copy everything, and share nothing with earlier backups
        #[arg(long)]
        full: bool,
    },
    /// List the backups, the secret that each one needs, and the times that can be restored
    List(Source),
    /// Read backups completely, and check that nothing is missing or damaged
    Verify {
        #[command(flatten)]
        source: Source,
        /// The backup to check [default: all complete ones]
        name: Option<String>,
        /// Also check that this secret decrypts the backups, and that nobody has altered them
        #[arg(long, value_name = "FILE")]
        secret_file: Option<PathBuf>,
    },
    /// Restore the latest data into a temporary directory, read every row, start a paused node, and clean up
    Drill(drill::Drill),
    /// Tell the cluster that you have saved its new secret, or that its backups go to the right place
    Confirm(confirm::Confirm),
    /// Remove old backups, and the data that no remaining backup needs
    Prune {
        #[command(flatten)]
        source: Source,
        /// How many of the newest backups of each cluster to keep
        #[arg(long, value_name = "N", value_parser = at_least_one, required_unless_present = "remove")]
        keep: Option<NonZeroUsize>,
        /// Remove all backups of this cluster, such as a clone; the first 8 characters of its id are enough
        #[arg(long, value_name = "ID", value_parser = cluster_id)]
        remove: Option<String>,
        /// Also remove incomplete backups that are less than a day old; one that is still running will fail
        #[arg(long)]
        incomplete: bool,
    },
}

fn at_least_one(text: &str) -> Result<NonZeroUsize, &'static str> {
    text.parse().map_err(|_| "expected a whole number of 1 or more")
}

fn cluster_id(text: &str) -> Result<String, &'static str> {
    (text.len() >= 8).then(|| text.into()).ok_or("expected at least 8 characters of an id from `commons backup list`")
}

pub async fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<(), Failure> {
    match verb {
        Verb::Create { to, full } => create(target, &*open(&to)?, full, format).await,
        Verb::List(source) => inspect::list(&*source.open()?, format).await,
        Verb::Verify { source, name, secret_file } => {
            inspect::verify(&*source.open()?, name, secret_file, format).await
        }
        Verb::Drill(asked) => drill::drill(target, &asked, format).await,
        Verb::Confirm(asked) => confirm::confirm(target, asked, format).await,
        Verb::Prune { source, keep, remove, incomplete } => {
            let (store, now_ns) = (source.open()?, SystemEnv.wall_ns());
            let lead_ns = prune::measure_lead_ns(&*store, now_ns).await?;
            let options =
                prune::Options { keep: keep.unwrap_or(NonZeroUsize::MAX), cluster: None, incomplete, lead_ns, now_ns };
            prune(&*store, remove, &options, format).await
        }
    }
}

async fn create(target: &ConnectArgs, store: &dyn Store, full: bool, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?.with_deadline(DEADLINE);
    // If the node does not answer, the backup's own first call fails too, and that failure is reported.
    let active = node_restore::account_data::active_format(&client).await.unwrap_or(wire::Formats::KNOWN.oldest);
    let cluster = Connection { client, active };
    let options = create::Options { name: new_name(SystemEnv.wall_ns(), rand::random()), full, scheduled: false };
    let created = create::create(&cluster, store, &options, &progress_bar("copying")).await;
    if let Err(error) = &created {
        // Report the failure to the cluster, because nobody may see the error if cron runs this command. The report can
        // fail too, since the cluster may be the cause.
        let report = FailBackupRequest::default().why(error.to_string());
        let _ = cluster.client.with_deadline(REPORT_DEADLINE).call(report).await;
    }
    let Created { manifest, unrecorded } = created.map_err(|error| match error {
        backup::Error::Cluster(error) if matches!(error.code, 401 | 403) => client::Error::Answered(error).into(),
        backup::Error::Cluster(error) => Failure::Run(format!("no backup was made: {}", error.detail)),
        error => Failure::Run(format!("no backup was made: {error}")),
    })?;
    let (name, size, new) = (&manifest.name, HumanBytes(manifest.bytes()), HumanBytes(manifest.new_bytes()));
    output::show(format, &summary(&manifest), |_| {
        format!("created backup {name} in {store}: {size}, of which {new} are new")
    })?;
    output::remark(&format!(
        "Restoring it needs the cluster secret {}, which is lost with the nodes' disks. Keep a copy elsewhere: \
         commons secret show --data DIR",
        manifest.secret
    ));
    // The backup is complete, so a listing that fails only costs the warning.
    for fork in Fork::list(store).await.unwrap_or_default() {
        let id = &manifest.cluster;
        if [&fork.history, &fork.from].contains(&id) {
            output::remark(&format!(
                "warning: another copy of this cluster has written to {store}, because it was cloned or its disks were \
                 rolled back. Restore this one with --cluster {id}. The file {} there explains more",
                fork.path()
            ));
        }
    }
    if let Some(error) = unrecorded {
        output::remark(&format!(
            "warning: the backup is complete, but the cluster could not record it: {}",
            error.detail
        ));
    }
    Ok(())
}

async fn prune(
    store: &dyn Store,
    remove: Option<String>,
    options: &prune::Options,
    format: Format,
) -> Result<(), Failure> {
    let removed = match remove {
        Some(cluster) => prune::remove_cluster(store, &cluster, options.now_ns).await?,
        None => Vec::new(),
    };
    let mut pruned = prune::prune(store, options).await.map_err(|error| match error {
        backup::Error::Damaged { ref name, .. } => {
            Failure::Run(format!("{error}. To prune, first delete the file manifests/{name} in {store}"))
        }
        error => error.into(),
    })?;
    pruned.removed.extend(removed);
    output::show(format, &pruned, |pruned| {
        let removed = pruned.removed.iter().map(|name| format!("removed {name}\n"));
        format!("{}freed {}", removed.collect::<String>(), HumanBytes(pruned.freed_bytes))
    })?;
    for name in &pruned.future {
        output::remark(&format!("warning: backup {name} is dated in the future, so it is kept but not counted"));
    }
    if !pruned.shared.is_empty() {
        output::remark(&format!(
            "warning: backup {} is kept for another copy of its cluster; the file below lost-writes/ in {store} explains more",
            pruned.shared.join(", ")
        ));
    }
    if !pruned.running.is_empty() {
        let running = pruned.running.join(", ");
        output::remark(&format!(
            "no space is freed, because backup {running} may still be running; if it was interrupted, add --incomplete"
        ));
    }
    Ok(())
}

fn summary(manifest: &Manifest) -> Value {
    let Manifest { name, cluster, taken_ns, secret, .. } = manifest;
    json!({
        "name": name, "state": "complete", "taken": wire::Rfc3339(taken_ns - taken_ns.rem_euclid(1_000_000_000)),
        "bytes": manifest.bytes(), "new_bytes": manifest.new_bytes(), "secret": secret, "cluster": cluster,
        "origin": manifest.origin, "fork": manifest.fork,
    })
}

struct Connection {
    client: Client,
    active: wire::Format,
}

impl backup::api::Cluster for Connection {
    fn active_format(&self) -> wire::Format {
        self.active
    }

    async fn call<R: wire::Request>(&self, request: R) -> Result<R::Response, wire::Error> {
        self.client.call(request).await.map_err(|error| match error {
            client::Error::Answered(error) => error,
            error => reasons::NO_LEADER.refuse(error.to_string()),
        })
    }
}
