//! Scheduled backups. The node that leads the meta group makes them, and then prunes old ones.

use crate::status::backup_age;
use actors::env::{Env, SystemEnv};
use backup::cut::Agent;
use backup::store::{S3Options, Store};
use backup::{create, manifest, prune, read};
use cluster::group::Group;
use cluster::meta::Meta;
use cluster::runtime::GroupHandle;
use sdk::settings::{Setting, Settings};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;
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

/// What this node knows about the place that `backup.to` names.
struct Target {
    location: String,
    /// Whether the place has a recent backup of this cluster. It is looked up once, when this node first leads.
    has_backup: Option<bool>,
    /// The time of this node's last backup there. It counts too, in case the cluster could not record it.
    taken_ns: i64,
    wait: Duration,
    retry_at: Instant,
}

impl Target {
    fn new(location: String) -> Target {
        Target { location, has_backup: None, taken_ns: 0, wait: TICK, retry_at: Instant::now() }
    }
}

/// Whether a backup was taken less than `every` ago. One that is dated in the future must not hold up the schedule.
fn is_recent(taken_ns: i64, every: Duration) -> bool {
    backup_age(taken_ns).is_some_and(|age| age < every)
}

impl Schedule {
    pub(super) async fn run(self) {
        let mut target = Target::new(String::new());
        loop {
            // tidy: sleep because backups are due by the clock
            tokio::time::sleep(TICK).await;
            let (Some(every), Ok(location)) = (interval(&self.settings), self.settings.require(&TO)) else { continue };
            if location != target.location {
                target = Target::new(location);
            }
            // A restored cluster has the original cluster's settings, and a test restore must not write to the
            // original's backup store.
            let is_paused = self.meta.borrow().backups.paused;
            if is_paused || self.meta_group.leading().is_none() || Instant::now() < target.retry_at {
                continue;
            }
            match self.back_up_if_due(&mut target, every).await {
                Ok(()) => target.wait = TICK,
                Err(error) => {
                    target.wait = RETRY_MAX.min(2 * target.wait);
                    target.retry_at = Instant::now() + target.wait;
                    tracing::error!(%error, retry_s = target.wait.as_secs(), "a scheduled backup failed");
                }
            }
        }
    }

    async fn back_up_if_due(&self, target: &mut Target, every: Duration) -> Result<(), backup::Error> {
        let scheduled_ns = self.meta.borrow().backups.scheduled_ns;
        let is_on_time = is_recent(scheduled_ns, every) || is_recent(target.taken_ns, every);
        if is_on_time && target.has_backup == Some(true) {
            return Ok(());
        }
        let store = self.open(&target.location).await?;
        if is_on_time && target.has_backup.is_none() {
            let newest = read::newest(&*store, &self.cluster.to_string(), SystemEnv.wall_ns()).await;
            if *target.has_backup.insert(newest.is_ok_and(|newest| is_recent(newest.taken_ns, every))) {
                return Ok(());
            }
        }
        let keep = NonZeroUsize::new(self.settings.number(&KEEP)? as usize).unwrap_or(NonZeroUsize::MAX);
        let name = manifest::new_name(SystemEnv.wall_ns(), rand::random());
        let options = create::Options { name, full: false, scheduled: true };
        let made = create::create(&self.agent, &*store, &options, &|_, _| ()).await?.manifest;
        tracing::info!(name = made.name, to = %store, bytes = made.bytes(), new_bytes = made.new_bytes(), "made a backup");
        (target.has_backup, target.taken_ns) = (Some(true), made.taken_ns);
        let cluster = Some(self.cluster.to_string());
        let options = prune::Options { keep, cluster, incomplete: false, now_ns: SystemEnv.wall_ns() };
        if let Err(error) = prune::prune(&*store, &options).await {
            tracing::warn!(%error, "could not prune old backups");
        }
        Ok(())
    }

    /// Only the last directory of a path may be missing. Otherwise a disk that is not mounted would be replaced by a
    /// directory on the node's own disk.
    async fn open(&self, location: &str) -> Result<Box<dyn Store>, backup::Error> {
        if let Some(parent) = Path::new(location).parent().filter(|parent| parent.is_absolute()) {
            let checked = parent.to_path_buf();
            if !tokio::task::spawn_blocking(move || checked.is_dir()).await.unwrap_or(false) {
                let parent = parent.display();
                let why =
                    format!("backup.to is {location}, but this node has no directory {parent}; mount or create it");
                return Err(backup::Error::Store(why));
            }
        }
        backup::store::open(location, &self.s3()?, |ca_file| node_egress::for_backups(self.settings.clone(), ca_file))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_from_the_future_does_not_hold_up_the_schedule() {
        let taken_in = |minutes: i64| SystemEnv.wall_ns() + minutes * 60_000_000_000;
        let recent = [-61, -59, 5, 15].map(|minutes| is_recent(taken_in(minutes), Duration::from_secs(3600)));
        assert_eq!(recent, [false, true, true, false]);
    }
}
