//! Examines the log archive's files and the records of forks for `commons doctor`.

use super::Backups;
use super::forks::Records;
use crate::admin::api::Finding;
use backup::cut::Report;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The doctor must answer even if the store does not.
const TIME_LIMIT: Duration = Duration::from_secs(4);
/// How long the check of a bucket is reused. Requests cost money, and an open console asks every few seconds.
const BUCKET_REUSE: Duration = Duration::from_secs(20);

/// The result of this node's latest check.
#[derive(Clone)]
pub(super) struct Checked {
    location: String,
    at: Instant,
    records: Records,
    failure: Option<String>,
}

impl Backups {
    /// Checks the location of scheduled backups, if there is one, and returns its problems.
    pub(crate) async fn archive_findings(&self, deadline: Instant) -> Vec<Finding> {
        let Some(location) = self.archive.location() else { return Vec::new() };
        let is_reusable = |last: &Checked| {
            last.location == location && location.starts_with("s3://") && last.at.elapsed() < BUCKET_REUSE
        };
        let reused = self.checked.borrow().clone().filter(is_reusable);
        let (Checked { records, failure, .. }, mut report) = match reused {
            Some(checked) => (checked, self.agent.archive_report()),
            None => self.check_archive(&location, deadline).await,
        };
        // The finding about lost writes replaces the one about their gap.
        report.gap.take_if(|gap| records.lost.iter().any(|lost| lost.point_ns == gap.from_ns));
        let lost = records.findings(&location, self.cluster, self.clock.now_ns()).into_iter();
        let unchecked = failure.filter(|_| self.archive.target().is_some()).map(|why| Finding {
            severity: "warning".into(),
            what: format!("the files of the log archive could not be checked: {why}"),
            mend: "run commons config check backup, and then commons doctor again".into(),
        });
        lost.chain(self.archive.finding(report)).chain(unchecked).collect()
    }

    async fn check_archive(&self, location: &str, deadline: Instant) -> (Checked, Report) {
        let at = Instant::now();
        let until = at + TIME_LIMIT.min(deadline.saturating_duration_since(at) / 2);
        let list = Records::list(&self.agent, &self.settings, location, until);
        let check = async {
            match self.archive.target() {
                Some(_) => self.agent.check_archive(until).await,
                None => Ok(Report::default()),
            }
        };
        let (records, report) = futures::join!(timeout_at(until, list), check);
        let records =
            records.unwrap_or_else(|_| Err(backup::Error::Store(format!("{location} did not answer in time"))));
        let failure = records.as_ref().err().map(ToString::to_string);
        let failure = failure.or(report.as_ref().err().map(|error| error.detail.clone()));
        let checked = Checked { location: location.into(), at, records: records.unwrap_or_default(), failure };
        // A failure is not reused, so that the doctor sees a repair at once.
        self.checked.send_replace(checked.failure.is_none().then(|| checked.clone()));
        (checked, report.unwrap_or_else(|_| self.agent.archive_report()))
    }
}
