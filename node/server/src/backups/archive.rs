//! Runs the log archive on the node that leads the meta group, and reports on it from every node (P32).

use super::forks::Records;
use super::schedule;
use crate::admin::api::Finding;
use crate::backup_clock::BackupClock;
use backup::cut::{Agent, Archiver, Gap, OpenStore, Report};
use cluster::group::Group;
use cluster::meta::Meta;
use cluster::runtime::GroupHandle;
use sdk::settings::{Setting, Settings, parse_duration};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior};
use wire::{Format, Rfc3339};

/// The setting that controls how often the log archive writes a restore point.
pub static ARCHIVE_EVERY: Setting = Setting::duration(
    "backup.archive_every",
    "The time between the log archive's restore points, at most 1m. They are stored with the scheduled backups. \
     0 turns the log archive off.",
)
.default("10s")
.validated(|every| match parse_duration(every) {
    Some(every) if every > Duration::from_secs(60) => {
        Err("expected at most 1m, or 0 to turn the log archive off".into())
    }
    _ => Ok(()),
});

const TICK: Duration = Duration::from_secs(1);
/// How long a scheduled backup waits for the log archive to write its first restore point.
const BEGIN_WAIT: Duration = Duration::from_secs(5);
/// The shortest wait between the extra backups that are made to end a gap in the log archive. The wait doubles while
/// gaps recur.
const GAP_WAIT_MIN: Duration = Duration::from_secs(15);
const GAP_WAIT_MAX: Duration = Duration::from_secs(3600);
/// The archive counts as late when it is more than three intervals behind, and also more than this.
const LATE_MIN: Duration = Duration::from_secs(30);
/// How long `commons doctor` reports a gap after it has ended.
const GAP_REPORTED: Duration = Duration::from_secs(24 * 3600);
/// How often the records of lost writes are counted while there are any.
const RECOUNT_WAIT: Duration = Duration::from_secs(20);

pub(super) struct Archive {
    agent: Agent,
    clock: BackupClock,
    meta: watch::Receiver<Arc<Meta>>,
    meta_group: GroupHandle,
    settings: Arc<Settings>,
    /// The backup location that this node is archiving to, once it has written its first restore point there.
    begun: watch::Sender<Option<String>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// When this node saw that archiving is on.
    on_since_ns: Option<i64>,
    /// When this node last completed a backup or began to archive. An earlier report that the archive has no base may be
    /// outdated, because this node or the former leader may have completed a backup since.
    reports_from_ns: i64,
    /// The number of records of lost writes in the store.
    losses: u64,
    /// When this node last completed a backup to end a gap, and how long the next such backup must wait.
    gap_backup: Option<(Instant, Duration)>,
}

fn age(ns: i64, now_ns: i64) -> Duration {
    Rfc3339(ns).until(Rfc3339(now_ns))
}

impl Archive {
    pub(super) fn new(
        agent: Agent,
        clock: BackupClock,
        meta: watch::Receiver<Arc<Meta>>,
        meta_group: GroupHandle,
        settings: Arc<Settings>,
    ) -> Arc<Archive> {
        Arc::new(Archive {
            agent,
            clock,
            meta,
            meta_group,
            settings,
            begun: watch::channel(None).0,
            state: Mutex::default(),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the backup location, if the schedule is on. A restored cluster that is still paused must not write to the
    /// original cluster's location.
    pub(super) fn location(&self) -> Option<String> {
        let is_on = !self.meta.borrow().backups.paused && schedule::interval(&self.settings).is_some();
        self.settings.require(&schedule::TO).ok().filter(|_| is_on)
    }

    /// Returns the backup location and the time between restore points, if the cluster should archive.
    pub(super) fn target(&self) -> Option<(String, Duration)> {
        let every = self.settings.duration(&ARCHIVE_EVERY).ok().filter(|every| !every.is_zero())?;
        let location = self.location()?;
        // tidy: format because backups go on while an upgrade is pending, and earlier formats have no archive
        (self.meta.borrow().active >= Format::V5).then_some((location, every))
    }

    /// Returns [`Self::target`] if this node leads the meta group, and records whether archiving is on.
    fn duty(&self) -> Option<(String, Duration)> {
        let (target, mut state) = (self.target().filter(|_| self.clock.is_known()), self.state());
        state.on_since_ns = target.as_ref().map(|_| state.on_since_ns.unwrap_or_else(|| self.clock.now_ns()));
        if target.is_none() {
            self.agent.forget_archive();
        }
        target.filter(|_| self.meta_group.leading().is_some())
    }

    pub(super) async fn run(self: Arc<Archive>) {
        loop {
            let duty = self.duty();
            let changed = async {
                while self.duty() == duty {
                    // tidy: sleep because settings and leadership report no changes
                    tokio::time::sleep(TICK).await;
                }
            };
            let Some((location, every)) = duty.clone() else {
                changed.await;
                continue;
            };
            let (settings, place) = (self.settings.clone(), location.clone());
            let open: OpenStore = Box::new(move || {
                let (settings, place) = (settings.clone(), place.clone());
                Box::pin(async move { schedule::open(&settings, &place).await.map(Arc::from) })
            });
            self.state().reports_from_ns = self.clock.now_ns();
            let archiver = Archiver::new(self.agent.clone(), every, open);
            tokio::select! {
                biased;
                () = archiver.run(|| drop(self.begun.send_replace(Some(location)))) => {}
                () = changed => {}
            }
            self.begun.send_replace(None);
        }
    }

    /// Counts the records of lost writes while this node archives. A new record comes with a new gap or a chain without a
    /// base, so the store of a healthy cluster is rarely listed.
    pub(super) async fn count_losses(self: Arc<Archive>) {
        let (mut ticker, mut counted, mut again) = (tokio::time::interval(TICK), None, None);
        ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticker.tick().await;
            let Some(location) = self.begun.borrow().clone() else {
                self.state().losses = 0;
                counted = None;
                continue;
            };
            let report = self.agent.archive_report();
            let current =
                Some((location.clone(), report.gap, report.no_base_ns.is_some(), report.restorable_ns.is_some()));
            if counted == current && again.is_none_or(|again| Instant::now() < again) {
                continue;
            }
            let records = Records::list(&self.agent, &self.settings, &location, Instant::now() + RECOUNT_WAIT).await;
            let listed = records.map(|records| records.losses()).ok();
            (counted, again) = (current, (listed != Some(0)).then(|| Instant::now() + RECOUNT_WAIT));
            if let Some(losses) = listed {
                self.state().losses = losses;
            }
        }
    }

    pub(super) fn losses(&self) -> u64 {
        self.state().losses
    }

    /// Waits briefly for the archive's first restore point, so that the next backup can serve as the base from which
    /// the archived log is replayed.
    pub(super) async fn begun(&self, location: &str) {
        if self.target().is_some() {
            let mut begun = self.begun.subscribe();
            let _ = tokio::time::timeout(BEGIN_WAIT, begun.wait_for(|place| place.as_deref() == Some(location))).await;
        }
    }

    /// Whether the archive needs a backup to continue from.
    pub(super) fn wants_backup(&self) -> bool {
        let mut state = self.state();
        // The clock may have been set back.
        state.reports_from_ns = state.reports_from_ns.min(self.clock.now_ns());
        let is_rested = state.gap_backup.is_none_or(|(at, wait)| at.elapsed() >= wait);
        let has_no_base = self.agent.archive_report().no_base_ns.is_some_and(|seen_ns| seen_ns > state.reports_from_ns);
        is_rested && has_no_base && self.begun.borrow().is_some()
    }

    /// Notes that the schedule has completed a backup.
    pub(super) fn backed_up(&self, for_gap: bool) {
        let mut state = self.state();
        state.reports_from_ns = self.clock.now_ns();
        if for_gap {
            let recent = state.gap_backup.filter(|(at, wait)| at.elapsed() < *wait + GAP_WAIT_MAX);
            let wait = recent.map_or(GAP_WAIT_MIN, |(_, wait)| GAP_WAIT_MAX.min(2 * wait));
            state.gap_backup = Some((Instant::now(), wait));
        }
    }

    /// Returns the age of the newest restore point, if archiving is on. The writes since that point would be lost if
    /// all nodes were lost. Without any restore point, it returns how long archiving has been on.
    pub(super) fn point_age(&self) -> Option<Duration> {
        let on_since_ns = self.state().on_since_ns?;
        Some(age(self.agent.archive_report().restorable_ns.unwrap_or(on_since_ns), self.clock.now_ns()))
    }

    pub(super) fn finding(&self, report: Report) -> Option<Finding> {
        let (_, every) = self.target()?;
        let is_damaged = report.gap.as_ref().is_some_and(|gap| gap.is_damage() && gap.to_ns.is_none());
        let (what, remedy) = finding(report, self.point_age()?, every, self.clock.now_ns())?;
        Some(Finding { severity: if is_damaged { "error" } else { "warning" }.into(), what, mend: remedy.into() })
    }
}

/// Returns the problem and its remedy.
fn finding(report: Report, behind: Duration, every: Duration, now_ns: i64) -> Option<(String, &'static str)> {
    let is_late = behind > LATE_MIN.max(3 * every);
    let late = format!("the log archive is {} seconds behind", behind.as_secs());
    match (report.problem, report.gap) {
        (Some(problem), _) if is_late => {
            Some((format!("{late}: {problem}"), "fix this error; the archive then continues by itself"))
        }
        (_, Some(Gap { from_ns, to_ns: None, why })) => Some((
            format!("the log archive has a gap since {}, because {why}", Rfc3339(from_ns)),
            "wait for the backup that ends the gap; `commons logs` shows if it fails",
        )),
        _ if is_late && report.no_base_ns.is_some() => Some((
            format!("{late}, because it has no backup to continue from"),
            "wait for the scheduled backup; `commons logs` shows if it fails",
        )),
        _ if is_late => Some((late, "check that the backup.to location is reachable and keeps up with the writes")),
        (_, Some(Gap { from_ns, to_ns: Some(to_ns), why })) if age(to_ns, now_ns) < GAP_REPORTED => Some((
            format!("the log archive has a gap from {} to {}, because {why}", Rfc3339(from_ns), Rfc3339(to_ns)),
            "no action is needed unless it recurs; `commons backup list` shows the times that can be restored",
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_doctor_reports_a_late_log_archive_and_any_gap_that_ended_within_the_last_day() {
        const SECOND: i64 = 1_000_000_000;
        let what = |report: &Report, behind, now| {
            let found = finding(report.clone(), Duration::from_secs(behind), Duration::from_secs(10), now * SECOND);
            found.map(|found| found.0).unwrap_or_default()
        };
        let down = Report { problem: Some("the bucket is down".into()), ..Report::default() };
        assert_eq!(what(&down, 20, 0), "");
        assert_eq!(what(&down, 40, 0), "the log archive is 40 seconds behind: the bucket is down");
        let gap = |to_ns| Report { gap: Some(Gap { from_ns: 0, to_ns, why: "x".into() }), ..Report::default() };
        assert!(what(&gap(None), 5, 100_000).contains("a gap since 1970-01-01T00:00:00Z, because x"));
        assert!(what(&gap(Some(SECOND)), 5, 80_000).contains("to 1970-01-01T00:00:01Z"));
        assert_eq!(what(&gap(Some(SECOND)), 5, 90_000), "");
    }
}
