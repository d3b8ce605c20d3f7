//! Records [reports](Report) about backups in the cluster's metadata.

use super::{Agent, Change, OWN_CALL_TIMEOUT};
use crate::api::{BackupsRecorded, ConfirmBackupsRequest, FailBackupRequest, OTHER_SECRET};
use crate::health::Report;
use tokio::time::Instant;
use wire::ids::NodeId;
use wire::{Error, Format};

impl Agent {
    /// Returns the id of this node.
    pub fn node(&self) -> NodeId {
        self.parts.me
    }

    /// Records a report from this node's backup schedule. It does nothing before format 5, because older nodes could
    /// not read the report.
    pub async fn report(&self, report: Report) -> Result<(), Error> {
        if self.meta().active >= Format::V5 {
            self.record(Change::Report(report), Instant::now() + OWN_CALL_TIMEOUT).await?;
        }
        Ok(())
    }

    pub(super) async fn fail(&self, request: FailBackupRequest, deadline: Instant) -> Result<BackupsRecorded, Error> {
        self.record(Change::Report(Report::CreateFailed(request.why)), deadline).await.map(|_| BackupsRecorded {})
    }

    pub(super) async fn confirm_backups(
        &self,
        request: ConfirmBackupsRequest,
        deadline: Instant,
    ) -> Result<BackupsRecorded, Error> {
        if !request.secrets.is_empty() {
            let needed = self.secret_id();
            if !request.secrets.contains(&needed) {
                let why = format!("new backups need the cluster secret {needed}, which is not among the saved ones");
                return Err(OTHER_SECRET.refuse(why));
            }
            self.record(Change::Report(Report::SecretSaved(needed)), deadline).await?;
        }
        if request.place {
            self.record(Change::Report(Report::Missing(None)), deadline).await?;
        }
        Ok(BackupsRecorded {})
    }

    /// Returns the id of the secret under which new backups are encrypted.
    pub(super) fn secret_id(&self) -> String {
        self.parts.host.secrets().first().map(|secret| secret.key_id().to_string()).unwrap_or_default()
    }
}
