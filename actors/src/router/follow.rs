//! Live queries: a query is asked again when a row of its entity has changed, on a replica here if there is one.
//!
//! The first look is linearizable, those behind it see what is applied here: the same replica only goes forward. A replica that
//! hears nothing any more is found out by the next first look, which nobody puts off for long.

use super::entity::{Entity, READ_TRY, RunEntity};
use super::read::RunQuery;
use super::{GroupEntry, Router, no_leader};
use crate::call::Call;
use crate::clock::monotonic_now;
use bytes::Bytes;
use cluster::node::{Hear, Slot};
use sdk::Error;
use sdk::runtime::{Run, Scope, keys};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, Semaphore};
use wire::error::reasons;
use wire::ids::{GroupId, ReplicaId};

/// So long a replica is believed to hear what happens.
const TRUSTED_FOR: Duration = Duration::from_secs(10);
/// Follows that may wait at other nodes at a time, so that other calls have room on the way; others look now and then.
const FAR_MAX: usize = 1024;
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// Replicas of which a stream has seen a state that was the latest, and when: what they show now is no older.
#[derive(Clone, Default)]
pub(super) struct Trusts(Arc<Mutex<BTreeMap<GroupId, (ReplicaId, Instant)>>>);

impl Trusts {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<GroupId, (ReplicaId, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Something was done or seen that no replica here may have yet.
    pub(super) fn clear(&self) {
        self.lock().clear();
    }

    fn has(&self, group: GroupId, replica: ReplicaId) -> bool {
        self.lock().get(&group).is_some_and(|(known, at)| *known == replica && monotonic_now() - *at < TRUSTED_FOR)
    }
}

/// Room for follows at other nodes.
pub(super) fn far() -> Semaphore {
    Semaphore::new(FAR_MAX)
}

/// What is awaited.
#[derive(Clone)]
pub(super) struct Follow {
    pub(super) run: RunQuery,
    /// Any other answer will do.
    pub(super) seen: Bytes,
    /// Then this one, all the same.
    pub(super) time: Duration,
    pub(super) trusts: Trusts,
}

/// Who waits for a change of which entity, in one group.
#[derive(Default)]
pub(super) struct Watches {
    /// By [`keys::place`].
    waiting: Mutex<BTreeMap<Vec<u8>, Waiting>>,
}

#[derive(Default)]
struct Waiting {
    changed: Arc<Notify>,
    watchers: usize,
}

/// Waits for changes of one entity, until it is dropped.
struct Watch<'a> {
    watches: &'a Watches,
    slot: &'a Slot,
    place: Vec<u8>,
    changed: Arc<Notify>,
}

impl Watches {
    pub(super) fn of(groups: &BTreeMap<GroupId, GroupEntry>) -> BTreeMap<GroupId, Arc<Watches>> {
        let hears = |(group, seat): (&GroupId, &GroupEntry)| {
            let watches = Arc::new(Watches::default());
            let hear: Weak<Watches> = Arc::downgrade(&watches);
            seat.rows.tell(hear);
            (*group, watches)
        };
        groups.iter().map(hears).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, Waiting>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn watch<'a>(&'a self, slot: &'a Slot, place: Vec<u8>) -> Watch<'a> {
        let changed = {
            let mut waiting = self.lock();
            let waiting = waiting.entry(place.clone()).or_default();
            waiting.watchers += 1;
            waiting.changed.clone()
        };
        // Behind the entry: whoever sees that somebody waits finds who.
        slot.wait(true);
        Watch { watches: self, slot, place, changed }
    }
}

impl Drop for Watch<'_> {
    fn drop(&mut self) {
        self.slot.wait(false);
        let mut waiting = self.watches.lock();
        if let Some(here) = waiting.get_mut(&self.place) {
            here.watchers -= 1;
            if here.watchers == 0 {
                waiting.remove(&self.place);
            }
        }
    }
}

impl Hear for Watches {
    fn changed(&self, keys: &[Bytes]) {
        let waiting = self.lock();
        let mut before = Vec::new();
        for place in keys.iter().filter_map(|key| keys::place_of(key)) {
            // A command's rows come one behind the other.
            if place != before {
                if let Some(here) = waiting.get(&place) {
                    here.changed.notify_waiters();
                }
                before = place;
            }
        }
    }

    fn all_changed(&self) {
        self.lock().values().for_each(|here| here.changed.notify_waiters());
    }
}

impl Router {
    /// The query's answer once it is another than `seen`; that one, if it still is the same behind `time`.
    pub(super) async fn follow(&self, call: Call, seen: Bytes, time: Duration, trusts: Trusts) -> Result<Bytes, Error> {
        let seat = self.inner.services.get(call.endpoint.service);
        let seat = seat.ok_or_else(|| reasons::NO_SUCH_SERVICE.refuse(call.endpoint.service))?;
        let Run::Query(run) = &seat.endpoint(call.endpoint.name)?.1 else {
            return Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("{} is no query", call.endpoint.id())));
        };
        let entity = self.inner.entity(&call)?;
        let group = self.inner.group_of(call.endpoint.space(&call.account), call.endpoint.service, &entity);
        let is_here = self.inner.groups.get(&group).is_some_and(|seat| seat.rows.get().is_some());
        let (over, room) = (monotonic_now() + time, if is_here { None } else { self.inner.far.try_acquire().ok() });
        let waits = is_here || room.is_some();
        loop {
            let time = over.saturating_duration_since(monotonic_now());
            let run = match waits {
                true => {
                    RunEntity::Follow(Follow { run: run.clone(), seen: seen.clone(), time, trusts: trusts.clone() })
                }
                false => RunEntity::Query(run.clone()),
            };
            let asked = Entity { seat, call: call.clone(), entity: entity.clone(), group, run };
            let reply = self.find(asked).await?.reply;
            if reply != seen || monotonic_now() >= over {
                return Ok(reply);
            }
            // It came too early: its node could not wait for us.
            tokio::time::sleep_until((monotonic_now() + LOOK_EVERY).min(over).into()).await;
        }
    }

    /// The same on the replica that is here.
    pub(super) async fn follow_here(&self, asked: &Entity<'_>, follow: &Follow) -> Result<Bytes, Error> {
        let Entity { call, entity, group, .. } = asked;
        let Follow { run, seen, time, trusts } = follow;
        let (seat, watches) = (self.inner.groups.get(group), self.inner.watches.get(group));
        let (seat, watches) = (seat.ok_or_else(no_leader)?, watches.ok_or_else(no_leader)?);
        let space = Scope::space(&call.endpoint, &call.account);
        let watch = watches.watch(&seat.rows, keys::place(&space, call.endpoint.service, entity));
        let over = monotonic_now() + *time;
        loop {
            // Before the look: what changes behind it is heard.
            let mut changed = pin!(watch.changed.notified());
            changed.as_mut().enable();
            let replica = seat.rows.get().ok_or_else(no_leader)?.replica();
            let trusted = trusts.has(*group, replica);
            let look = Call { stale_ok: trusted, ..call.clone() };
            let (reply, _) = self.query(*group, entity, &look, run, monotonic_now() + READ_TRY).await?;
            if !trusted {
                trusts.lock().insert(*group, (replica, monotonic_now()));
            }
            if reply != *seen {
                return Ok(reply);
            }
            if tokio::time::timeout_at(over.into(), changed).await.is_err() {
                // The next look is the latest again.
                trusts.lock().remove(group);
                return Ok(seen.clone());
            }
        }
    }
}
