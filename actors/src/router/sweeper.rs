//! Looks after shards nobody calls: due rows go, idle actors rest (P15).

use super::Inner;
use crate::actor::ActorMessage;
use crate::actor::supervisor::SupervisorMessage;
use crate::driver::{Committed, next_work};
use cluster::node::{Mark, mark_in};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use storage::replica::ReplicaStore;
use wire::ids::{GroupId, Index};

/// Runs until the router is gone.
pub(super) fn start(inner: &Arc<Inner>, every: Duration) {
    let mut groups: Vec<_> = inner.groups.keys().map(|group| (*group, Known::default())).collect();
    let inner = Arc::downgrade(inner);
    tokio::spawn(async move {
        let mut every = tokio::time::interval(every);
        every.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
        loop {
            every.tick().await;
            let Some(inner) = Weak::upgrade(&inner) else { return };
            for (group, known) in &mut groups {
                look_round(&inner, *group, known);
                tokio::task::yield_now().await;
            }
        }
    });
}

fn look_round(inner: &Inner, group: GroupId, known: &mut Known) {
    let (led, now) = (inner.groups.get(&group).filter(|seat| seat.handle.leading().is_some()), inner.clock.now());
    let store = led.and_then(|seat| seat.rows.get());
    for (service, seat) in &inner.services {
        let Some(mailbox) = seat.mailboxes.get(&group) else { continue };
        // Whoever does not take it is stopping.
        if let Some(actor) = mailbox.actor() {
            drop(actor.cast(ActorMessage::Tick));
        } else if store.as_ref().and_then(|store| known.work_ns(store, service)).is_some_and(|from| from <= now.0) {
            drop(seat.supervisor.cast(SupervisorMessage::Start(group)));
        }
    }
}

/// What was found of a group's services. Finding it takes four scans each, and it holds until the service's mark moves.
#[derive(Default)]
struct Known(BTreeMap<&'static str, Found>);

#[derive(Clone, Copy)]
struct Found {
    applied: Index,
    mark: Option<Mark>,
    work_ns: i64,
}

impl Known {
    /// `None`: the rows cannot be read just now.
    fn work_ns(&mut self, store: &ReplicaStore, service: &'static str) -> Option<i64> {
        let before = self.0.get(service);
        if let Some(found) = before.filter(|found| found.applied == store.state().applied) {
            return Some(found.work_ns);
        }
        let found = store.view(|rows| {
            let (applied, mark) = (rows.state().applied, mark_in(rows, service)?);
            let same = before.filter(|found| found.mark == mark).map(|found| found.work_ns);
            let work_ns = same.or_else(|| next_work(&Committed(rows), service).ok());
            Ok(work_ns.map(|work_ns| Found { applied, mark, work_ns }))
        });
        let found = found.ok()??;
        self.0.insert(service, found);
        Some(found.work_ns)
    }
}
