//! `commons backup`, `commons restore` and `commons resume`. The crate `backup` does the work.

mod confirm;
mod drill;
mod inspect;
pub mod origin;
mod part;
mod restore;
pub mod scratch;
mod time;

pub use drill::last_drill;
pub use restore::{Restore, restore, resume};

use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::{self, Format};
use actors::env::{Env, SystemEnv};
use backup::api::{CheckClaimsRequest, FailBackupRequest};
use backup::create::{self, Created};
use backup::manifest::{Fork, Manifest, new_name};
use backup::prune;
use backup::store::{S3Options, Store};
use clap::{Args, Subcommand};
use client::Client;
use indicatif::{HumanBytes, ProgressBar, ProgressFinish, ProgressStyle};
use serde_json::{Value, json};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;
use wire::error::reasons;

/// The time limit of one call. Until it expires, the cluster keeps trying to take a consistent snapshot of all groups.
const DEADLINE: Duration = Duration::from_secs(30);
/// The time limit for telling the cluster that a backup failed.
const REPORT_DEADLINE: Duration = Duration::from_secs(5);

const S3_HELP: &str = "\
For s3://BUCKET/PREFIX, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. AWS_REGION, AWS_ENDPOINT_URL,
AWS_SESSION_TOKEN and AWS_CA_BUNDLE are read too.";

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

/// Where backups are read from.
#[derive(Args, Clone)]
#[command(after_help = S3_HELP)]
pub struct Source {
    /// A directory on this machine, or s3://BUCKET/PREFIX
    #[arg(long, alias = "to", value_name = "LOCATION")]
    from: String,
}

impl Source {
    fn open(&self) -> Result<Box<dyn Store>, Failure> {
        // Open the store before checking the directory, because its error explains a mistyped bucket URL.
        let store = open(&self.from)?;
        if store.is_local() && !std::path::Path::new(&self.from).is_dir() {
            return Err(Failure::Usage(format!("--from {}: there is no such directory", self.from)));
        }
        Ok(store)
    }
}

fn open(location: &str) -> Result<Box<dyn Store>, Failure> {
    // These commands may run far from the cluster or without one, so its settings do not apply.
    let http = |ca_file: &str| node_egress::for_backups(Default::default(), ca_file);
    backup::store::open(location, &S3Options::from_env(), http).map_err(|why| Failure::Usage(why.to_string()))
}

fn at_least_one(text: &str) -> Result<NonZeroUsize, &'static str> {
    text.parse().map_err(|_| "expected a whole number of 1 or more")
}

fn cluster_id(text: &str) -> Result<String, &'static str> {
    (text.len() >= 8).then(|| text.into()).ok_or("expected at least 8 characters of an id from `commons backup list`")
}

impl From<backup::Error> for Failure {
    fn from(error: backup::Error) -> Failure {
        Failure::Run(error.to_string())
    }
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
    let active = crate::account_data::active_format(&client).await.unwrap_or(wire::Formats::KNOWN.oldest);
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

/// Returns the id under which a running cluster stores its backups, given its status.
async fn history_of(client: &Client, status: &Value) -> String {
    match client.call(CheckClaimsRequest::default()).await {
        Ok(history) => history.id,
        // A cluster whose data is older than format 7 refuses this call, and has never forked.
        Err(_) => status["cluster_id"].as_str().unwrap_or_default().into(),
    }
}

/// Returns a callback that draws a bar on a terminal. The bar is cleared when the callback is dropped.
fn progress_bar(activity: &'static str) -> impl Fn(u64, u64) + Sync {
    let template = "{msg:9} {wide_bar} {bytes} of {total_bytes}, {bytes_per_sec}";
    let style = ProgressStyle::with_template(template).expect("the template is valid");
    let bar = ProgressBar::new(0).with_style(style).with_message(activity).with_finish(ProgressFinish::AndClear);
    move |done, total| {
        bar.set_length(total);
        bar.set_position(done);
    }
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
