//! `commons config check backup`, which tests the `backup.to` location from the node that receives the call.

use super::{Backups, schedule};
use backup::api::BackupHistory;
use backup::{Error, health};
use bytes::Bytes;
use std::time::Instant;

/// The name that selects this check in `commons config check`. It is not the name of a service.
pub(crate) const NAME: &str = "backup";
/// The folder of the file that a check writes.
const FOLDER: &str = "checks";

impl Backups {
    /// Returns the status of the check, and what worked or what is wrong.
    pub(crate) async fn check(&self, deadline: Instant) -> (&'static str, String) {
        match self.settings.require(&schedule::TO) {
            Err(error) => ("not_configured", error.detail),
            Ok(location) => match tokio::time::timeout_at(deadline.into(), self.try_place(&location, deadline)).await {
                Ok(Ok(history)) => {
                    let id = history.fork().map(|fork| format!("; the cluster's backups have the id {}", fork.history));
                    let id = id.unwrap_or_default();
                    ("ok", format!("this node wrote, read, listed and deleted a file in {location}{id}"))
                }
                Ok(Err(error)) => ("failed", error.to_string()),
                Err(_) => ("failed", format!("{location} did not answer in time")),
            },
        }
    }

    async fn try_place(&self, location: &str, deadline: Instant) -> Result<BackupHistory, Error> {
        let meta = self.meta.borrow().clone();
        if meta.backups.paused {
            return Err(Error::Store(format!("a restored cluster does not write to {location} until it is resumed")));
        }
        let store = schedule::open(&self.settings, location).await?;
        let history = self.agent.history(deadline.into()).await?.unwrap_or_else(|| self.agent.first_history());
        if let Some(last) = meta.backup_health.scheduled.as_ref().filter(|last| last.location == location)
            && health::has_lost(&*store, &history, last, self.clock.now_ns()).await?
        {
            let (name, node) = (&last.name, last.node);
            return Err(Error::Store(format!("this node cannot find {name} in {location}, where {node} wrote it")));
        }
        let path = format!("{FOLDER}/{:016x}", rand::random::<u64>());
        let content = Bytes::from_static(b"This file of `commons config check backup` can be deleted.\n");
        store.put(&path, content.clone()).await?;
        let (read, listed) = (store.get(&path).await, store.sizes(FOLDER).await);
        store.delete(&path).await?;
        match read? == Some(content) && listed?.contains_key(&path) {
            true => Ok(history),
            false => Err(Error::Store(format!("{location} accepted a file, but did not return it"))),
        }
    }
}
