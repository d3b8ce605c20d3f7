//! Scheduled backups. The node that leads the meta group makes them, and then prunes old ones.

use crate::status::since;
use actors::env::{Env, SystemEnv};
use backup::cut::Agent;
use backup::store::S3Options;
use backup::{create, manifest, prune};
use cluster::group::Group;
use cluster::meta::Meta;
use cluster::runtime::GroupHandle;
use sdk::settings::{Setting, Settings};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use wire::ids::ClusterId;

static TO: Setting = Setting::text(
    "backup.to",
    "Where scheduled backups go: s3://BUCKET/PREFIX, or the absolute path of a directory that all nodes share. Setting it starts the schedule.",
)
.validated(|to| match to.starts_with("s3://") || to.starts_with('/') {
    true => Ok(()),
    false => Err("expected s3://BUCKET/PREFIX or an absolute path".into()),
});
static EVERY: Setting =
    Setting::duration("backup.every", "The time between scheduled backups. 0 turns the schedule off.").default("1d");
static KEEP: Setting = Setting::number("backup.keep", "How many of this cluster's backups stay after a scheduled one.")
    .default("14")
    .validated(|keep| if keep == "0" { Err("at least one backup must be kept".into()) } else { Ok(()) });
static ENDPOINT: Setting = Setting::url("backup.s3_endpoint", "The URL of the S3 server, if it is not Amazon's.");
static REGION: Setting = Setting::text("backup.s3_region", "The region of the bucket.");
static ACCESS_KEY_ID: Setting = Setting::text("backup.s3_access_key_id", "The id of the access key for the bucket.");
static SECRET_ACCESS_KEY: Setting =
    Setting::text("backup.s3_secret_access_key", "The secret of the access key for the bucket.").secret();

/// The settings of the schedule.
pub static SETTINGS: [&Setting; 7] = [&TO, &EVERY, &KEEP, &ENDPOINT, &REGION, &ACCESS_KEY_ID, &SECRET_ACCESS_KEY];

const TICK: Duration = Duration::from_secs(1);
/// The longest wait after a failure. It doubles from [`TICK`].
const RETRY_MAX: Duration = Duration::from_secs(300);

pub(super) struct Schedule {
    pub agent: Agent,
    pub cluster: ClusterId,
    pub meta: watch::Receiver<Arc<Meta>>,
    pub meta_group: GroupHandle,
    pub settings: Arc<Settings>,
}

/// Returns the time between backups, if there is a schedule.
pub(super) fn interval(settings: &Settings) -> Option<Duration> {
    settings.get(&TO).ok()?.and(settings.duration(&EVERY).ok()).filter(|every| !every.is_zero())
}

impl Schedule {
    pub(super) async fn run(self) {
        // This node's own last backup counts too, in case the cluster could not record it.
        let (mut wait, mut taken_ns) = (TICK, 0);
        loop {
            // tidy: sleep because backups are due by the clock
            tokio::time::sleep(wait).await;
            let state = self.meta.borrow().backups.clone();
            let is_due = interval(&self.settings).is_some_and(|every| since(state.scheduled_ns.max(taken_ns)) >= every);
            // A restored cluster has the original cluster's settings, and a test restore must not write to the
            // original's backup store.
            if !is_due || state.paused || self.meta_group.leading().is_none() {
                wait = TICK;
                continue;
            }
            match self.back_up().await {
                Ok(taken) => (wait, taken_ns) = (TICK, taken),
                Err(error) => {
                    wait = RETRY_MAX.min(2 * wait);
                    tracing::error!(%error, retry_s = wait.as_secs(), "a scheduled backup failed");
                }
            }
        }
    }

    /// Makes a backup and returns its timestamp.
    async fn back_up(&self) -> Result<i64, backup::Error> {
        let keep = NonZeroUsize::new(self.settings.number(&KEEP)? as usize).unwrap_or(NonZeroUsize::MAX);
        let http = |ca_file: &str| node_egress::for_backups(self.settings.clone(), ca_file);
        let store = backup::store::open(&self.settings.require(&TO)?, &self.s3()?, http)?;
        let name = manifest::new_name(SystemEnv.wall_ns(), rand::random());
        let options = create::Options { name, full: false, scheduled: true };
        let made = create::create(&self.agent, &*store, &options, &|_, _| ()).await?.manifest;
        tracing::info!(name = made.name, to = %store, bytes = made.bytes(), new_bytes = made.new_bytes(), "made a backup");
        let cluster = Some(self.cluster.to_string());
        let options = prune::Options { keep, cluster, incomplete: false, now_ns: SystemEnv.wall_ns() };
        if let Err(error) = prune::prune(&*store, &options).await {
            tracing::warn!(%error, "could not prune old backups");
        }
        Ok(made.taken_ns)
    }

    /// The settings take precedence over the node's environment.
    fn s3(&self) -> Result<S3Options, wire::Error> {
        let (mut options, get) = (S3Options::from_env(), |setting| self.settings.get(setting));
        options.endpoint = get(&ENDPOINT)?.unwrap_or(options.endpoint);
        options.region = get(&REGION)?.unwrap_or(options.region);
        if let Some(id) = get(&ACCESS_KEY_ID)? {
            (options.access_key_id, options.session_token) = (id, String::new());
            options.secret_access_key = self.settings.require(&SECRET_ACCESS_KEY)?;
        }
        Ok(options)
    }
}
