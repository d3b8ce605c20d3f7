//! Runs the placement controller while this node leads meta. The task places missing replicas and drops those that have
//! left their groups.

use super::MemberState;
use crate::meta::controller;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::MissedTickBehavior;

const TICK: Duration = Duration::from_millis(500);

pub(super) async fn run(inner: Arc<MemberState>) {
    let mut ticker = tokio::time::interval(TICK);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticker.tick().await;
        if !inner.leads_meta() {
            continue;
        }
        let meta = inner.current_meta();
        let gone = inner.lock_controller().gone(&meta);
        let mut after = (*meta).clone();
        let changed = controller::reconcile(&mut after, &gone);
        // The change was tried on a copy first, because there is usually nothing to write.
        if changed.is_err() || after == *meta {
            continue;
        }
        let done = inner.update(move |meta| controller::reconcile(meta, &gone));
        if let Err(answer) = done.await {
            tracing::debug!(?answer, "could not update meta; will retry");
        }
    }
}
