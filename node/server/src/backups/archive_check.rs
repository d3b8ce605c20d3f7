//! Examines the log archive's files for `commons doctor`.

use super::{Backups, archive};
use crate::admin::api::Finding;
use backup::archive::LostWrites;
use backup::cut::Report;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use wire::Rfc3339;

/// The doctor must answer even if the store does not.
const TIME_LIMIT: Duration = Duration::from_secs(4);
/// How long the check of a bucket is reused. Requests cost money, and an open console asks every few seconds.
const BUCKET_REUSE: Duration = Duration::from_secs(20);

/// The result of this node's latest check.
#[derive(Clone)]
pub(super) struct Checked {
    location: String,
    at: Instant,
    losses: Vec<LostWrites>,
    failure: Option<String>,
}

impl Backups {
    /// Checks the log archive, if it is on, and returns its problems.
    pub(crate) async fn archive_findings(&self, deadline: Instant) -> Vec<Finding> {
        let Some((location, _)) = self.archive.target() else { return Vec::new() };
        let is_reusable = |last: &Checked| {
            last.location == location && location.starts_with("s3://") && last.at.elapsed() < BUCKET_REUSE
        };
        let reused = self.checked.borrow().clone().filter(is_reusable);
        let (Checked { losses, failure, .. }, mut report) = match reused {
            Some(checked) => (checked, self.agent.archive_report()),
            None => self.check_archive(&location, deadline).await,
        };
        // The finding about lost writes replaces the one about their gap.
        report.gap.take_if(|gap| losses.iter().any(|lost| lost.point_ns == gap.from_ns));
        let lost = losses.into_iter().map(|LostWrites { point_ns, path }| Finding {
            severity: "error".into(),
            what: "the cluster has lost writes that are in the log archive, as when its disks are rolled back".into(),
            mend: format!(
                "recover them with commons restore --from {location} --cluster {} --at {} --data DIR --secret-file \
                 FILE. To accept the loss instead, delete {}/{path}",
                self.cluster,
                Rfc3339(point_ns),
                location.trim_end_matches('/'),
            ),
        });
        let unchecked = failure.map(|why| Finding {
            severity: "warning".into(),
            what: format!("the files of the log archive could not be checked: {why}"),
            mend: "run commons config check backup, and then commons doctor again".into(),
        });
        lost.chain(self.archive.finding(report)).chain(unchecked).collect()
    }

    async fn check_archive(&self, location: &str, deadline: Instant) -> (Checked, Report) {
        let at = Instant::now();
        let until = at + TIME_LIMIT.min(deadline.saturating_duration_since(at) / 2);
        let list = archive::list_losses(&self.settings, location, self.cluster);
        let (losses, report) = futures::join!(timeout_at(until, list), self.agent.check_archive(until));
        let losses = losses.unwrap_or_else(|_| Err(backup::Error::Store(format!("{location} did not answer in time"))));
        let failure = losses.as_ref().err().map(ToString::to_string);
        let failure = failure.or(report.as_ref().err().map(|error| error.detail.clone()));
        let checked = Checked { location: location.into(), at, losses: losses.unwrap_or_default(), failure };
        // A failure is not reused, so that the doctor sees a repair at once.
        self.checked.send_replace(checked.failure.is_none().then(|| checked.clone()));
        (checked, report.unwrap_or_else(|_| self.agent.archive_report()))
    }
}
