//! A background task that audits the cluster after a loss of writes. It runs on the leader of the first serving group
//! (P31).
//!
//! The task starts audits by itself, so an audit follows every forced removal and recovery, even if that operation was
//! interrupted.

use super::Router;
use crate::clock::monotonic_now;
use crate::rows::{Committed, engine_error};
use crate::system::losses::store::{AuditState, first_open};
use crate::system::losses::{self, Loss, audit};
use cluster::meta::Meta;
use futures::future::{Either, select};
use sdk::Error;
use std::pin::pin;
use std::time::Duration;
use tokio::time::{Interval, MissedTickBehavior};

/// How often the task looks for work.
const INTERVAL: Duration = Duration::from_millis(500);
/// The longest wait before an audit that keeps failing is tried again.
const BACKOFF_MAX: Duration = Duration::from_secs(60);
/// How often the warning about unacknowledged losses is logged again.
const REMIND_EVERY: Duration = Duration::from_secs(3600);

/// Spawns the task, which runs until the router is dropped.
pub(super) fn start(router: &Router) {
    let router = router.downgrade();
    tokio::spawn(async move {
        let mut ticks = tokio::time::interval(INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let (mut backoff, mut retry_at, mut remind_at) = (INTERVAL, monotonic_now(), monotonic_now());
        loop {
            ticks.tick().await;
            let Some(router) = router.upgrade() else { return };
            let (meta, now) = (router.meta(), monotonic_now());
            if !losses::is_possible(&meta) || !meta.is_migrated() || now < retry_at {
                continue;
            }
            let result = match read_home(&router) {
                Ok(Some((state, _))) if state.is_due(&meta) => run(&router, &meta, &mut ticks).await,
                Ok(Some((_, Some(first)))) if now >= remind_at => {
                    tracing::warn!(%first, "losses are not acknowledged; `commons losses` lists them");
                    remind_at = now + REMIND_EVERY;
                    Ok(())
                }
                other => other.map(drop),
            };
            match result {
                Ok(()) => backoff = INTERVAL,
                Err(error) => {
                    tracing::warn!(%error, "the audit after a loss of writes has failed, and will be repeated");
                    (retry_at, backoff) = (monotonic_now() + backoff, BACKOFF_MAX.min(2 * backoff));
                }
            }
        }
    });
}

/// Reads the audit's state and the first unacknowledged loss, if this node leads the group that stores them.
fn read_home(router: &Router) -> Result<Option<(AuditState, Option<Loss>)>, Error> {
    let (cluster, home) = (&router.parts.cluster, router.parts.cluster.layout().first());
    let led = cluster.groups().get(&home).filter(|_| cluster.leads(home));
    let Some(store) = led.and_then(|entry| entry.rows.get()) else { return Ok(None) };
    let read = |rows: &Committed<'_>| Ok(Some((AuditState::read(rows)?, first_open(rows)?)));
    store.view(|rows| Ok(read(&Committed(rows)))).map_err(engine_error)?
}

/// Runs an audit, and abandons it if another node becomes the leader or another group is rebuilt.
async fn run(router: &Router, meta: &Meta, ticks: &mut Interval) -> Result<(), Error> {
    let call = |call| router.dispatch_later(call);
    let obsolete = async {
        while router.parts.cluster.leads(meta.layout().first()) && router.meta().rebuilds == meta.rebuilds {
            ticks.tick().await;
        }
    };
    match select(pin!(obsolete), pin!(audit::run(&router.parts.system, meta, &call))).await {
        Either::Left(_) => Ok(()),
        Either::Right((result, _)) => result,
    }
}
