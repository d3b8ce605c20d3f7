//! Runs the placement controller while this node leads meta. The task places missing replicas and drops those that have
//! left their groups.

use super::{Member, MemberState};
use crate::meta::Meta;
use crate::meta::absence::Absence;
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
        let replace_after = inner.replace_after.get().map_or(Duration::MAX, |setting| setting());
        let observed = inner.lock_controller().observe(&meta, inner.started.elapsed(), replace_after);
        let step = |meta: &mut Meta| observed.apply(meta);
        let mut after = (*meta).clone();
        let changed = step(&mut after);
        // The change was tried on a copy of meta first, because there is usually nothing to write.
        if changed.is_err() || after == *meta {
            continue;
        }
        match inner.update(step).await {
            Ok(((), after)) => log_replaced(&meta, &after),
            Err(answer) => tracing::debug!(?answer, "could not update meta; will retry"),
        }
    }
}

fn log_replaced(before: &Meta, after: &Meta) {
    for (node, absence) in &after.absent {
        if *absence == Absence::Replaced && before.absent.get(node) != Some(absence) {
            tracing::warn!(%node, "a node has been down for too long; its replicas will be rebuilt on other nodes");
        }
    }
}

impl Member {
    /// Sets the function that returns how long a node may be down before its replicas are rebuilt on other nodes. No
    /// node is replaced until this function is set.
    pub fn set_replace_after(&self, setting: impl Fn() -> Duration + Send + Sync + 'static) {
        let _ = self.inner.replace_after.set(Box::new(setting));
    }
}
