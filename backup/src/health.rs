//! Whether a cluster's backups could be restored. The answer is kept in the cluster's metadata, so every node knows it.

use crate::api::BackupHistory;
use crate::manifest::MANIFESTS;
use crate::store::Store;
use crate::{Error, read};
use cluster::meta::{BackupHealth, ScheduledBackup};
use serde::{Deserialize, Serialize};

/// The longest error message that is recorded. Every node holds a copy of it.
const WHY_CHARS_MAX: usize = 500;

/// A change to a cluster's [`BackupHealth`]. Applying it twice is safe. Variants are encoded by position.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Report {
    /// Why the last scheduled backup failed, or `None` if it did not fail.
    ScheduleFailed(Option<String>),
    /// `commons backup create` failed for this reason.
    CreateFailed(String),
    Scheduled(ScheduledBackup),
    Missing(Option<ScheduledBackup>),
    /// The operator has saved a copy of the secret with this id.
    SecretSaved(String),
}

impl Report {
    pub(crate) fn apply(self, health: &mut BackupHealth) {
        let shorten = |why: String| why.chars().filter(|c| !c.is_control()).take(WHY_CHARS_MAX).collect();
        match self {
            Report::ScheduleFailed(why) => health.scheduled_failure = why.map(shorten),
            Report::CreateFailed(why) => health.manual_failure = Some(shorten(why)),
            Report::Scheduled(backup) => (health.scheduled, health.scheduled_failure) = (Some(backup), None),
            Report::Missing(backup) => health.missing = backup,
            Report::SecretSaved(id) => (health.saved_secret, health.unsaved_secret) = (id, None),
        }
    }
}

/// Records that a backup was completed under the secret with the id `secret`. Until the operator confirms a saved
/// secret, the cluster assumes that they have the secret of the first backup. If the secret was rotated before that
/// backup, it assumes that they have only the `replaced` one.
pub(crate) fn completed(health: &mut BackupHealth, secret: String, replaced: Option<String>) {
    // The secret of a rotation from before format 5 stays in doubt until it is confirmed or replaced.
    if health.saved_secret.is_empty() && health.unsaved_secret.as_ref() != Some(&secret) {
        health.saved_secret = replaced.unwrap_or_else(|| secret.clone());
    }
    health.unsaved_secret = (secret != health.saved_secret).then_some(secret);
    health.manual_failure = None;
}

/// A reason why the backups may be useless.
#[derive(Debug)]
pub struct Problem {
    /// A short title for the console.
    pub title: &'static str,
    /// Whether the problem persists until the operator acts.
    pub is_error: bool,
    pub what: String,
    pub remedy: &'static str,
}

/// Returns all problems, the worst first.
pub fn problems(health: &BackupHealth) -> Vec<Problem> {
    let BackupHealth { saved_secret, unsaved_secret, scheduled_failure, manual_failure, missing, .. } = health;
    let failing = scheduled_failure.as_ref().map(|why| Problem {
        title: "Scheduled backups fail",
        is_error: true,
        what: format!("scheduled backups fail: {why}"),
        remedy: "correct the cause, and test it with commons config check backup; the schedule tries again by itself",
    });
    let missing = missing.as_ref().map(|ScheduledBackup { name, location, node, .. }| Problem {
        title: "Earlier backups are missing",
        is_error: true,
        what: format!("backups now go somewhere else: {location} no longer holds {name}, which {node} wrote there"),
        remedy: "mount the same disk there on every node. If you replaced or emptied the location yourself, run \
                 commons backup confirm --place",
    });
    let unsaved = unsaved_secret.as_ref().map(|needed| Problem {
        title: "Needs a new secret",
        is_error: !saved_secret.is_empty(),
        what: match saved_secret.as_str() {
            "" => format!("backups need the cluster secret {needed}, which replaced another before the upgrade"),
            saved => format!("new backups need the cluster secret {needed}, and cannot be restored with {saved}"),
        },
        remedy: "save the output of commons secret show --data DIR away from the nodes, then run commons backup confirm \
                 --secret-file FILE",
    });
    let failed = manual_failure.as_ref().map(|why| Problem {
        title: "The last attempt failed",
        is_error: false,
        what: format!("the last commons backup create failed: {why}"),
        remedy: "correct the cause, and run commons backup create again",
    });
    [failing, missing, unsaved, failed].into_iter().flatten().collect()
}

/// Returns whether the store has the manifest of this backup.
pub async fn holds(store: &dyn Store, backup: &ScheduledBackup) -> Result<bool, Error> {
    Ok(store.get(&format!("{MANIFESTS}/{}", backup.name)).await?.is_some())
}

/// Returns whether the store has neither the cluster's last scheduled backup nor a later one. If a later backup exists,
/// the scheduled one may simply have been pruned. So may one from before a fork, by the other copy of the cluster.
pub async fn has_lost(
    store: &dyn Store,
    history: &BackupHistory,
    last: &ScheduledBackup,
    now_ns: i64,
) -> Result<bool, Error> {
    if last.taken_ns < history.forked_ns || holds(store, last).await? {
        return Ok(false);
    }
    match read::newest(store, &history.id, now_ns).await {
        Err(error @ Error::Store(_)) => Err(error),
        newest => Ok(!newest.is_ok_and(|newest| newest.taken_ns >= last.taken_ns)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn titles(health: &BackupHealth) -> Vec<&'static str> {
        problems(health).iter().map(|problem| problem.title).collect()
    }

    #[test]
    fn a_backup_under_another_secret_is_a_problem_until_that_secret_is_saved() {
        let mut health = BackupHealth::default();
        completed(&mut health, "old".into(), None);
        assert!(titles(&health).is_empty());
        completed(&mut health, "new".into(), Some("old".into()));
        assert_eq!(titles(&health), ["Needs a new secret"]);
        Report::SecretSaved("new".into()).apply(&mut health);
        assert!(titles(&health).is_empty());
        completed(&mut health, "new".into(), Some("old".into()));
        assert!(titles(&health).is_empty());

        let mut rotated_before_any_backup = BackupHealth::default();
        completed(&mut rotated_before_any_backup, "new".into(), Some("old".into()));
        assert_eq!(titles(&rotated_before_any_backup), ["Needs a new secret"]);
    }

    #[test]
    fn a_manual_backup_does_not_hide_that_the_schedule_fails() {
        let mut health = BackupHealth::default();
        Report::ScheduleFailed(Some("full\n".repeat(1000))).apply(&mut health);
        Report::CreateFailed("full".into()).apply(&mut health);
        assert_eq!(titles(&health), ["Scheduled backups fail", "The last attempt failed"]);
        assert_eq!(health.scheduled_failure.as_ref().unwrap().len(), WHY_CHARS_MAX);
        completed(&mut health, "old".into(), None);
        assert_eq!(titles(&health), ["Scheduled backups fail"]);
    }
}
