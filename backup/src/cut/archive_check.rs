//! Checks that the newest restore point can still be restored, at intervals and whenever `commons doctor` asks. The
//! check runs beside the archiver's other loops, so a backlog of entries does not delay it.

use super::archiver::{Archiver, Report};
use super::holder::lock;
use super::released_text::MISSING_FILE;
use super::{Agent, PeerRequest};
use crate::Error;
use crate::archive::bases::Bases;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};
use wire::Format;
use wire::error::reasons;
use wire::ids::GroupId;

const DIRECTORY_EVERY: Duration = Duration::from_secs(20);
/// A bucket is checked less often, because requests cost money.
const BUCKET_EVERY: Duration = Duration::from_secs(300);
/// The wait after a check that failed, or that had no chain to examine.
const RETRY_WAIT: Duration = Duration::from_secs(5);
/// The wait before the leader is asked for a check again.
const ASK_WAIT: Duration = Duration::from_millis(100);
/// The most requests that one check answers.
const REQUESTS_MAX: usize = 16;

/// Receives the outcome of a check.
pub(super) type CheckRequest = oneshot::Sender<Result<(), String>>;

impl Agent {
    /// Has the node that archives check the archive now, and returns its report. Before format 6 another node cannot be
    /// asked, so this returns the latest report that it sent.
    pub async fn check_archive(&self, until: Instant) -> Result<Report, wire::Error> {
        loop {
            match self.ask_for_check(until).await {
                Err(error) if error.is(&reasons::NO_LEADER) && Instant::now() + 2 * ASK_WAIT < until => {
                    // tidy: sleep because no event reports that a new leader has begun to archive
                    tokio::time::sleep(ASK_WAIT).await;
                }
                checked => return checked,
            }
        }
    }

    async fn ask_for_check(&self, until: Instant) -> Result<Report, wire::Error> {
        let leader = self.leaders(&[GroupId::META]).await?.into_keys().next().unwrap_or(self.parts.me);
        if leader != self.parts.me && self.meta().active < Format::V6 {
            return Ok(self.archive_report());
        }
        self.ask(leader, PeerRequest::CheckArchive, until).await
    }

    /// Waits for a check by this node's archiver. It fails if that has not begun, as after a change of leader.
    pub(super) async fn check_own_archive(&self) -> Result<Report, wire::Error> {
        let (request, outcome) = oneshot::channel();
        let checks = lock(&self.checks).clone();
        if let Some(checks) = checks
            && checks.send(request).await.is_ok()
            && let Ok(checked) = outcome.await
        {
            return checked.map(|()| self.archive_report()).map_err(|why| reasons::STORAGE.refuse(why));
        }
        Err(reasons::NO_LEADER.refuse(format!("{} has not begun to archive the log", self.parts.me)))
    }
}

impl Archiver {
    pub(super) async fn check_chains(&self) {
        // An earlier check would find nothing, and so report a damaged archive as sound.
        self.has_chain.notified().await;
        let (checks, mut requests) = mpsc::channel::<CheckRequest>(REQUESTS_MAX);
        *lock(&self.agent.checks) = Some(checks.clone());
        let (mut bases, mut wait) = (Bases::default(), RETRY_WAIT);
        loop {
            let mut waiting = Vec::new();
            let _ = timeout(wait, requests.recv_many(&mut waiting, REQUESTS_MAX)).await;
            let checked = self.check_chain(&mut bases).await.map_err(|error| error.to_string());
            wait = *checked.as_ref().unwrap_or(&RETRY_WAIT);
            for request in waiting {
                // A former leader may have overwritten this node's copy of the report.
                self.publish(|_| ());
                // The caller may have stopped waiting.
                let _ = request.send(checked.clone().map(drop));
            }
        }
    }

    /// Marks the current chain as damaged if its end cannot be restored. Returns the wait until the next check.
    async fn check_chain(&self, bases: &mut Bases) -> Result<Duration, Error> {
        let end = lock(&self.state).restorable.clone();
        let Some((chain, entries)) = end else { return Ok(RETRY_WAIT) };
        let store = (self.open)().await?;
        if let Some(from_ns) = bases.find_hole(&*store, &chain, entries, self.latest_ns()).await? {
            // The chain may have ended for another reason during the check.
            let is_current = lock(&self.state).restorable.take_if(|(current, _)| *current == chain).is_some();
            if is_current {
                lock(&self.state).is_damaged = true;
                self.publish(|report| report.restorable_ns = Some(from_ns));
                self.report_gap(from_ns, MISSING_FILE);
            }
        }
        Ok(if store.is_local() { DIRECTORY_EVERY } else { BUCKET_EVERY })
    }
}
