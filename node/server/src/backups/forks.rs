//! Reports the forks and the lost writes that are recorded in the location of scheduled backups.

use super::schedule;
use crate::admin::api::Finding;
use backup::archive::LostWrites;
use backup::cut::Agent;
use backup::manifest::Fork;
use sdk::settings::Settings;
use std::sync::Arc;
use tokio::time::Instant;
use wire::Rfc3339;
use wire::ids::ClusterId;

/// The records that concern this cluster.
#[derive(Clone, Default)]
pub(super) struct Records {
    /// The losses from before format 7.
    pub lost: Vec<LostWrites>,
    /// The fork with which this cluster's history began.
    own: Option<Fork>,
    /// The forks with which other copies have left this cluster's history.
    others: Vec<Fork>,
}

impl Records {
    pub(super) async fn list(
        agent: &Agent,
        settings: &Arc<Settings>,
        location: &str,
        deadline: Instant,
    ) -> Result<Records, backup::Error> {
        let (store, first) = (schedule::open(settings, location).await?, agent.first_history());
        let (lost, mut forks) = futures::try_join!(LostWrites::list(&*store, &first.id), Fork::list(&*store))?;
        if forks.is_empty() {
            return Ok(Records { lost, ..Records::default() });
        }
        let id = agent.history(deadline).await?.unwrap_or(first).id;
        let own = forks.iter().find(|fork| fork.history == id).cloned();
        forks.retain(|fork| fork.from == id);
        Ok(Records { lost, own, others: forks })
    }

    /// Returns the number of records which mean that the cluster may have lost writes.
    pub(super) fn losses(&self) -> u64 {
        self.lost.len() as u64 + u64::from(self.own.is_some())
    }

    pub(super) fn findings(&self, location: &str, cluster: ClusterId, now_ns: i64) -> Vec<Finding> {
        let folder = location.trim_end_matches('/');
        let lost = self.lost.iter().map(|LostWrites { point_ns, path }| Finding {
            severity: "error".into(),
            what: "the cluster has lost writes that are in the log archive, as when its disks are rolled back".into(),
            mend: format!(
                "recover them with commons restore --from {location} --cluster {cluster} --at {} --data DIR \
                 --secret-file FILE. To accept the loss instead, delete {folder}/{path}",
                Rfc3339(*point_ns),
            ),
        });
        let own = self.own.iter().map(|fork @ Fork { history, from, .. }| Finding {
            severity: "error".into(),
            what: format!(
                "another copy of this cluster has written to {location}. Either one of the two is a clone, or this one \
                 was moved to other disks, or it has lost writes because its disks were rolled back or its meta group \
                 was rebuilt. Its backups now have the id {history}"
            ),
            mend: format!(
                "if there is a clone, give it another backup.to. After a rollback, recover the writes with commons \
                 restore --from {location} --cluster {from} --data DIR --secret-file FILE. After a move nothing is \
                 lost. To end this error, and let the backups from before the split be pruned, delete {folder}/{}",
                fork.path(),
            ),
        });
        let keeping = self.others.iter().filter(|fork| fork.keeps_backups(now_ns));
        let others = keeping.map(|Fork { history, from, .. }| Finding {
            severity: "warning".into(),
            what: format!(
                "another copy of this cluster has written to {location} under the id {history}, so earlier backups are \
                 not pruned, and restoring this one needs --cluster {from}"
            ),
            mend: format!(
                "give the clone another backup.to. If this is the original, then run commons backup prune --from \
                 {location} --remove {history}"
            ),
        });
        lost.chain(own).chain(others).collect()
    }
}
