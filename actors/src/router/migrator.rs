//! A background task that migrates the cluster's data once its format has risen. It works on the leader of the meta
//! group, where it also records its progress and the end.

use super::{Parts, Router};
use crate::clock::monotonic_now;
use crate::system::migration::MIGRATION_FAILED;
use crate::system::migration::run::{Position, Run};
use cluster::meta::{Meta, MigrationProgress};
use sdk::Error;
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};
use wire::Format;
use wire::ids::GroupId;

/// How often the task looks whether it can begin.
const INTERVAL: Duration = Duration::from_millis(50);
/// How long it waits after a failure, and between two records of its progress.
const PAUSE: Duration = Duration::from_secs(1);

/// Spawns the task, which runs until the data is migrated.
pub(super) fn start(router: &Router) {
    let router = router.downgrade();
    tokio::spawn(async move {
        let mut ticks = interval(INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        while let Some(router) = router.upgrade().filter(|router| !router.meta().is_migrated()) {
            let meta = router.meta();
            if let Some(progress) = meta.migration.as_ref().filter(|_| router.parts.cluster.leads(GroupId::META))
                && migrate(&router.parts, &meta, progress.from).await
            {
                // This node's copy of the metadata shows the end only a moment later.
                return;
            }
            drop(router);
            ticks.tick().await;
        }
    });
}

/// Runs the migration, and returns whether it has ended. It gives up if another node becomes the leader, or if a group is
/// rebuilt and may have lost steps.
async fn migrate(parts: &Parts, began_in: &Meta, from: Format) -> bool {
    tracing::info!(%from, "migrating the cluster's data; no service runs until that has ended");
    let (run, mut position, began) = (Run::of_cluster(from), Position::default(), monotonic_now());
    let (mut progress, mut record_at) = (MigrationProgress { from, ..Default::default() }, began + PAUSE);
    let mut pauses = interval(PAUSE);
    pauses.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while parts.cluster.leads(GroupId::META) && parts.cluster.meta().rebuilds == began_in.rebuilds {
        let round = async {
            let Some(step) = run.stage_name(&parts.system, &position)? else {
                return record(parts, began_in, None).await.map(|()| true);
            };
            (progress.step, progress.done) = (step.into(), position.done);
            run.advance(&parts.system, &mut position).await.map(|_| false)
        };
        match round.await {
            Ok(true) => {
                let seconds = (monotonic_now() - began).as_secs_f32();
                tracing::info!(seconds, "the migration has ended; `commons upgrade --report` shows its report");
                return true;
            }
            Ok(false) => progress.error = None,
            Err(error) => {
                tracing::warn!(%error, step = progress.step, "a step of the migration has failed, and is repeated");
                if error.is(&MIGRATION_FAILED) {
                    progress.error = Some(error.detail);
                }
                pauses.tick().await;
            }
        }
        if monotonic_now() >= record_at {
            tracing::info!(step = progress.step, done = progress.done, "the migration is in progress");
            // The progress is only shown, and the next record makes up for a failure.
            drop(record(parts, began_in, Some(progress.clone())).await);
            record_at = monotonic_now() + PAUSE;
        }
    }
    false
}

/// Records the progress, or with `None` the end.
async fn record(parts: &Parts, began_in: &Meta, progress: Option<MigrationProgress>) -> Result<(), Error> {
    let change = |meta: &mut Meta| {
        if meta.rebuilds != began_in.rebuilds {
            return Err("a group was rebuilt".into());
        }
        // Another node may have finished the migration.
        meta.migration = meta.migration.take().and(progress);
        Ok(())
    };
    parts.cluster.update_meta(change).await
}
