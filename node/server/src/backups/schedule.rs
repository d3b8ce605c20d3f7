//! Scheduled backups. The node that leads the meta group makes them, and then prunes old ones.

use super::archive::{ARCHIVE_EVERY, Archive};
use super::timetable::{Timetable, time_of_day};
use crate::backup_clock::BackupClock;
use backup::api::BackupHistory;
use backup::cut::Agent;
use backup::health::{self, Report};
use backup::store::{S3Options, Store};
use backup::{create, history, manifest, prune, read};
use cluster::group::Group;
use cluster::meta::{Meta, ScheduledBackup};
use cluster::runtime::GroupHandle;
use sdk::settings::{Setting, Settings};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

pub(super) static TO: Setting = Setting::text(
    "backup.to",
    "Where scheduled backups go: s3://BUCKET/PREFIX, or the absolute path of a directory that all nodes share. Setting it starts the schedule.",
)
.validated(|to| match to.starts_with("s3://") || to.starts_with('/') {
    true => Ok(()),
    false => Err("expected s3://BUCKET/PREFIX or an absolute path".into()),
});
static EVERY: Setting =
    Setting::duration("backup.every", "The time between scheduled backups. 0 turns the schedule off.").default("1d");
static AT: Setting = Setting::text(
    "backup.at",
    "The time of day in UTC, such as 03:30, from which the intervals of backup.every are counted. If unset, they \
     are counted from the last backup.",
)
.validated(|at| time_of_day(at).map(drop).ok_or_else(|| "expected a time of day in UTC, such as 03:30".into()));
static KEEP: Setting = Setting::number("backup.keep", "How many of this cluster's backups scheduled pruning keeps.")
    .default("14")
    .validated(|keep| if keep == "0" { Err("at least one backup must be kept".into()) } else { Ok(()) });
static ENDPOINT: Setting = Setting::url("backup.s3_endpoint", "The URL of the S3 server, if it is not Amazon's.");
static REGION: Setting = Setting::text("backup.s3_region", "The region of the bucket.");
static ACCESS_KEY_ID: Setting = Setting::text("backup.s3_access_key_id", "The id of the access key for the bucket.");
static SECRET_ACCESS_KEY: Setting =
    Setting::text("backup.s3_secret_access_key", "The secret of the access key for the bucket.").secret();
static USE_PROXY: Setting =
    Setting::flag("backup.use_proxy", "Whether scheduled backups to S3 follow outbound.proxy.").default("true");
static CREATE_PARENTS: Setting = Setting::flag(
    "backup.create_parents",
    "Whether the schedule creates the missing parent directories of backup.to. If so, a disk that is not mounted does \
     not make the backup fail.",
)
.default("false");

/// The settings of the schedule.
pub static SETTINGS: [&Setting; 11] = [
    &TO,
    &EVERY,
    &AT,
    &KEEP,
    &ARCHIVE_EVERY,
    &ENDPOINT,
    &REGION,
    &ACCESS_KEY_ID,
    &SECRET_ACCESS_KEY,
    &USE_PROXY,
    &CREATE_PARENTS,
];

const TICK: Duration = Duration::from_secs(1);
/// The longest wait before a failed backup is retried. The wait starts at [`TICK`] and doubles with each failure.
const RETRY_MAX: Duration = Duration::from_secs(300);
/// How often the leader checks that a directory still holds the last backup. A disk can be unmounted at any time.
const LOOK_AT_DIRECTORY: Duration = Duration::from_secs(5);
/// How often the leader checks that a bucket still holds the last backup. This is rarer, because requests cost money.
const LOOK_AT_BUCKET: Duration = Duration::from_secs(300);
/// The shortest wait before pruning is tried again without a new backup.
const PRUNE_RETRY: Duration = Duration::from_secs(60);
/// How often a cluster without a log archive makes a claim, from which its clones learn that it is running. With the
/// archive, every stored point has one.
const CLAIM_EVERY: Duration = Duration::from_secs(60);
/// How long after its start a node keeps the backups from before that start. If the node is a clone, the original makes
/// several claims in this time.
const CLONE_WAIT: Duration = Duration::from_secs(300);
/// A pruning error is truncated to this length, so that the cluster stores it unchanged. If the stored text differed,
/// the node would report the same error again and again.
const PRUNE_WHY_CHARS_MAX: usize = 400;

pub(super) struct Schedule {
    pub agent: Agent,
    pub clock: BackupClock,
    /// When this node started.
    pub started: Instant,
    pub meta: watch::Receiver<Arc<Meta>>,
    pub meta_group: GroupHandle,
    pub settings: Arc<Settings>,
    pub archive: Arc<Archive>,
}

/// Returns the time between backups, if there is a schedule.
pub(super) fn interval(settings: &Settings) -> Option<Duration> {
    settings.get(&TO).ok()?.and(settings.duration(&EVERY).ok()).filter(|every| !every.is_zero())
}

/// What this node knows about the backup location that `backup.to` names.
struct Target {
    location: String,
    /// The id under which the cluster's backups were stored when this node last looked.
    history: String,
    /// Whether the location has a recent backup of this cluster. It is looked up once, when this node first leads.
    has_backup: Option<bool>,
    /// The time of this node's last backup to the location. The schedule uses it too, in case the cluster could not
    /// record that backup.
    taken_ns: i64,
    wait: Duration,
    retry_at: Instant,
    /// When to check next that the location still holds the last backup.
    look_at: Instant,
    /// When the next claim is due, if the log is not archived.
    claim_at: Instant,
    /// Why pruning has failed. It does not delay the backups.
    prune_failure: Option<String>,
    /// When to prune again without a new backup.
    prune_at: Option<Instant>,
}

impl Target {
    fn new(location: String) -> Target {
        Target {
            location,
            history: String::new(),
            has_backup: None,
            taken_ns: 0,
            wait: TICK,
            retry_at: Instant::now(),
            look_at: Instant::now(),
            claim_at: Instant::now(),
            prune_failure: None,
            prune_at: None,
        }
    }
}

impl Schedule {
    pub(super) async fn run(self) {
        let mut target = Target::new(String::new());
        loop {
            // tidy: sleep because backups are due by the clock
            tokio::time::sleep(TICK).await;
            // A restored cluster has the original cluster's settings, and a test restore must not write to the
            // original's backup store.
            let is_paused = self.meta.borrow().backups.paused;
            if is_paused || self.meta_group.leading().is_none() || !self.clock.is_known() {
                target.has_backup = None;
                continue;
            }
            // The settings are not loaded yet if this fails.
            let Ok(location) = self.settings.get(&TO) else { continue };
            let (Some(every), Some(location)) = (interval(&self.settings), location) else {
                self.note_failure(None).await;
                if self.meta.borrow().backup_health.missing.is_some() {
                    self.report(Report::Missing(None)).await;
                }
                target = Target::new(String::new());
                continue;
            };
            if location != target.location {
                target = Target::new(location);
            }
            if Instant::now() < target.retry_at {
                continue;
            }
            let at = self.settings.get(&AT).ok().flatten().and_then(|at| time_of_day(&at));
            let result = self.back_up_if_due(&mut target, Timetable { every, at }).await;
            match &result {
                Ok(()) => target.wait = TICK,
                Err(error) => {
                    target.wait = RETRY_MAX.min(2 * target.wait);
                    target.retry_at = Instant::now() + target.wait;
                    tracing::error!(%error, retry_s = target.wait.as_secs(), "a scheduled backup failed");
                }
            }
            let why = result.err().map(|error| error.to_string()).or(target.prune_failure.clone());
            self.note_failure(why.map(|why| format!("{}: {why}", self.agent.node()))).await;
        }
    }

    async fn back_up_if_due(&self, target: &mut Target, timetable: Timetable) -> Result<(), backup::Error> {
        let is_current = |taken_ns| timetable.is_current(taken_ns, self.clock.now_ns());
        let scheduled_ns = self.meta.borrow().backups.scheduled_ns;
        let is_on_time = is_current(scheduled_ns) || is_current(target.taken_ns);
        let is_wanted = self.archive.wants_backup();
        let must_claim = self.archive.target().is_none() && Instant::now() >= target.claim_at;
        let must_look = must_claim || Instant::now() >= target.look_at;
        if is_on_time && target.has_backup == Some(true) && !is_wanted && !must_look {
            return Ok(());
        }
        let store = open(&self.settings, &target.location).await?;
        let joined = self.agent.join(&*store).await?;
        if must_claim {
            target.claim_at = Instant::now() + CLAIM_EVERY;
            // A store that is full must still be pruned, so a failure does not end the attempt.
            if let Some(joined) = &joined
                && let Err(error) = history::claim(&self.agent, &*store, &joined.id).await
            {
                tracing::warn!(%error, "could not claim the location of the backups");
            }
        }
        let history = joined.unwrap_or_else(|| self.agent.first_history());
        if history.id != target.history {
            (target.history, target.has_backup) = (history.id.clone(), None);
        }
        self.look_for_last(&*store, &history, target).await?;
        if is_on_time && target.has_backup.is_none() {
            let newest = read::newest(&*store, &history.id, self.clock.now_ns()).await;
            target.has_backup = Some(newest.is_ok_and(|newest| is_current(newest.taken_ns)));
        }
        // A backup for a gap in the log archive is an extra one, and does not move the schedule.
        let is_extra = is_on_time && target.has_backup == Some(true);
        let keep = NonZeroUsize::new(self.settings.number(&KEEP)? as usize).unwrap_or(NonZeroUsize::MAX);
        if is_extra && !is_wanted {
            if target.prune_at.is_some_and(|prune_at| Instant::now() >= prune_at) {
                self.prune(&*store, keep, target).await;
            }
            return Ok(());
        }
        self.archive.begun(&target.location).await;
        // During that wait another node may have become the leader, or the former leader may have completed its backup.
        if self.meta_group.leading().is_none() || self.meta.borrow().backups.scheduled_ns != scheduled_ns {
            return Ok(());
        }
        let name =
            manifest::new_name(self.clock.now_ns(), rand::random()) + if is_extra { manifest::AFTER_GAP } else { "" };
        let options = create::Options { name, full: false, scheduled: !is_extra };
        let created = create::create(&self.agent, &*store, &options, &|_, _| ()).await;
        if created.is_err() {
            // The backup may have failed for lack of space, so prune anyway. Only complete backups count towards
            // `keep`, so a failed backup never causes a complete one to be deleted.
            self.prune(&*store, keep, target).await;
        }
        let made = created?.manifest;
        let (name, location, node) = (made.name.clone(), target.location.clone(), self.agent.node());
        self.report(Report::Scheduled(ScheduledBackup { name, taken_ns: made.taken_ns, location, node })).await;
        tracing::info!(name = made.name, to = %store, bytes = made.bytes(), new_bytes = made.new_bytes(), "made a backup");
        self.archive.backed_up(is_extra);
        if !is_extra {
            (target.has_backup, target.taken_ns) = (Some(true), made.taken_ns);
        }
        self.prune(&*store, keep, target).await;
        Ok(())
    }

    async fn prune(&self, store: &dyn Store, keep: NonZeroUsize, target: &mut Target) {
        let (now_ns, lead_ns) = (self.clock.now_ns(), self.clock.lead_ns());
        let options = prune::Options { keep, cluster: None, incomplete: false, now_ns, lead_ns };
        let uptime = self.started.elapsed();
        let started_ns = (uptime < CLONE_WAIT).then(|| now_ns - uptime.as_nanos() as i64);
        let pruned = prune::prune_own(&self.agent, store, &options, started_ns).await;
        target.prune_at = match &pruned {
            Ok(pruned) => (started_ns.is_some() && !pruned.shared.is_empty()).then(|| self.started + CLONE_WAIT),
            Err(_) => Some(Instant::now() + PRUNE_RETRY),
        };
        target.prune_failure = pruned.err().map(|error| {
            tracing::warn!(%error, "could not prune old backups");
            let why = format!("old backups cannot be pruned: {error}");
            why.chars().filter(|c| !c.is_control()).take(PRUNE_WHY_CHARS_MAX).collect()
        });
    }

    /// Checks that the backup location still holds the last scheduled backup. If it does not, the same path now leads
    /// somewhere else, such as to the node's own disk. That is reported until the missing backup is back or the
    /// operator confirms the location.
    async fn look_for_last(
        &self,
        store: &dyn Store,
        history: &BackupHistory,
        target: &mut Target,
    ) -> Result<(), backup::Error> {
        let known = self.meta.borrow().backup_health.clone();
        let is_here = |backup: &ScheduledBackup| backup.location == target.location;
        let mut lost = None;
        if let Some(last) = known.scheduled.filter(is_here)
            && health::has_lost(store, history, &last, self.clock.now_ns()).await?
        {
            lost = Some(last);
        }
        let missing = match known.missing.clone().filter(is_here) {
            Some(missing) => (!health::holds(store, &missing).await?).then_some(missing),
            None => lost.clone(),
        };
        // Report only a change. The operator may have confirmed the location meanwhile, and repeating the old report
        // would undo that.
        if missing != known.missing {
            self.report(Report::Missing(missing)).await;
        }
        target.has_backup = if lost.is_some() { Some(false) } else { target.has_backup };
        target.look_at = Instant::now() + if store.is_local() { LOOK_AT_DIRECTORY } else { LOOK_AT_BUCKET };
        Ok(())
    }

    async fn note_failure(&self, why: Option<String>) {
        if self.meta.borrow().backup_health.scheduled_failure != why {
            self.report(Report::ScheduleFailed(why)).await;
        }
    }

    async fn report(&self, report: Report) {
        if let Err(error) = self.agent.report(report).await {
            tracing::warn!(%error, "could not record the state of the scheduled backups");
        }
    }
}

/// Opens the location of scheduled backups. By default, only the last directory of a path may be missing. Otherwise, if
/// the backup disk were not mounted, the backups would go to a new directory on the node's own disk.
pub(super) async fn open(settings: &Arc<Settings>, location: &str) -> Result<Box<dyn Store>, backup::Error> {
    if let Some(parent) = Path::new(location).parent().filter(|parent| parent.is_absolute()) {
        let checked = parent.to_path_buf();
        if !tokio::task::spawn_blocking(move || checked.is_dir()).await.unwrap_or(false) {
            let parent = parent.display();
            let why = format!("backup.to is {location}, but this node has no directory {parent}");
            if !settings.flag(&CREATE_PARENTS)? {
                return Err(backup::Error::Store(format!("{why}; mount or create it")));
            }
            tracing::warn!("{why}, so it is created; check that the backup disk is mounted");
        }
    }
    let uses_proxy = settings.flag(&USE_PROXY)?;
    backup::store::open(location, &s3(settings)?, |ca_file| match uses_proxy {
        true => node_egress::for_backups(settings.clone(), ca_file),
        false => node_egress::for_direct_backups(settings.clone(), ca_file),
    })
}

/// The settings take precedence over the node's environment.
fn s3(settings: &Settings) -> Result<S3Options, wire::Error> {
    let (mut options, get) = (S3Options::from_env(), |setting| settings.get(setting));
    options.endpoint = get(&ENDPOINT)?.unwrap_or(options.endpoint);
    options.region = get(&REGION)?.unwrap_or(options.region);
    if let Some(id) = get(&ACCESS_KEY_ID)? {
        (options.access_key_id, options.session_token) = (id, String::new());
        options.secret_access_key = settings.require(&SECRET_ACCESS_KEY)?;
    }
    Ok(options)
}
