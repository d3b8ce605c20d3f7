//! Limits how many guests run at once, for each account and for the node.
//!
//! Each [`Lane`] has slots of its own. A guest starts in a *running* slot, of which there are few, because it uses the
//! processor. Once it waits for something slow, it moves to a *waiting* slot, of which there are many. Slots
//! do not limit memory: the node's [pool](super::memory) does.

use super::{Failure, Lane, StreamCall};
use futures::future::{Either, select};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The longest wait for a slot. It is short, because guests that call each other may hold all slots while they wait.
pub const WAIT: Duration = Duration::from_secs(2);
/// A guest that has been idle for this long moves to a waiting slot.
pub const IDLE_AFTER: Duration = Duration::from_secs(1);
/// A guest that has no call in flight moves there at once if its next timer is at least this far away.
pub const SLEEP_MIN: Duration = Duration::from_millis(10);

const RUNNING_MAX: usize = 32;
const NODE_RUNNING_MAX: usize = 256;
/// The most guests that an account has in one lane, whether they run or wait.
const ACCOUNT_MAX: usize = 256;
/// How many of an account's guests may wait for the body of a request, so that slow senders cannot take all its slots.
const UPLOADS_MAX: usize = RUNNING_MAX / 2;
/// The memory of a small script, including its copy of the JavaScript engine.
const GUEST_BYTES: u64 = 5 << 20;

/// The slots of a node.
pub struct Slots {
    /// The running and the waiting slots of each lane.
    lanes: [(Pool, Arc<Pool>); 3],
    uploads: PerAccount,
}

/// A permit to run one guest.
pub struct Slot {
    account: String,
    /// The guest's place, and the waiting slots until it has moved there.
    held: Mutex<(Place, Option<Arc<Pool>>)>,
    _upload: Option<OwnedSemaphorePermit>,
}

/// Places that are limited for each account and for the node.
pub struct Pool {
    accounts: PerAccount,
    node: Arc<Semaphore>,
}

/// A place in a [`Pool`], which is free again when this is dropped.
pub struct Place {
    _permits: [OwnedSemaphorePermit; 2],
}

/// A semaphore for each account, which exists while it is in use. Installations share that of their host.
pub struct PerAccount {
    permits: usize,
    semaphores: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

impl PerAccount {
    pub fn new(permits: usize) -> PerAccount {
        PerAccount { permits, semaphores: Mutex::default() }
    }

    pub fn of(&self, account: &str) -> Arc<Semaphore> {
        let account = wire::installation::host(account);
        let mut semaphores = self.semaphores.lock().unwrap_or_else(PoisonError::into_inner);
        semaphores.get(account).and_then(Weak::upgrade).unwrap_or_else(|| {
            let semaphore = Arc::new(Semaphore::new(self.permits));
            semaphores.retain(|_, semaphore| semaphore.strong_count() > 0);
            semaphores.insert(account.into(), Arc::downgrade(&semaphore));
            semaphore
        })
    }
}

impl Pool {
    pub fn new(account_max: usize, node_max: usize) -> Pool {
        Pool { accounts: PerAccount::new(account_max), node: Arc::new(Semaphore::new(node_max)) }
    }

    /// Returns a pool with a place for each step that a node may have in progress.
    pub fn for_steps(shared_memory_bytes: u64) -> Pool {
        let steps = (shared_memory_bytes / 4 / GUEST_BYTES).clamp(RUNNING_MAX as u64 / 2, ACCOUNT_MAX as u64) as usize;
        Pool::new(steps, 4 * steps)
    }

    /// Waits in the account's queue first, so that one account's backlog delays no other account.
    pub async fn take(&self, account: &str) -> Place {
        let own = acquire(self.accounts.of(account)).await;
        Place { _permits: [own, acquire(self.node.clone()).await] }
    }

    pub fn try_take(&self, account: &str) -> Option<Place> {
        let own = self.accounts.of(account).try_acquire_owned().ok()?;
        Some(Place { _permits: [own, self.node.clone().try_acquire_owned().ok()?] })
    }
}

impl Default for Slots {
    fn default() -> Slots {
        let calls = || Pool::new(ACCOUNT_MAX - RUNNING_MAX, 3 * ACCOUNT_MAX);
        let waiting = [calls(), calls(), Pool::for_steps(u64::MAX)];
        let lanes = waiting.map(|waiting| (Pool::new(RUNNING_MAX, NODE_RUNNING_MAX), Arc::new(waiting)));
        Slots { lanes, uploads: PerAccount::new(UPLOADS_MAX) }
    }
}

impl Slots {
    /// Waits for a running slot until `late` completes. `is_upload` says that the guest's request is still arriving.
    pub async fn take(
        &self,
        account: &str,
        lane: Lane,
        is_upload: bool,
        late: impl Future<Output = ()>,
    ) -> Result<Slot, Failure> {
        let ((running, waiting), mut late, mut upload) = (&self.lanes[lane as usize], pin!(late), None);
        if is_upload {
            let Either::Left((permit, _)) = select(pin!(acquire(self.uploads.of(account))), late.as_mut()).await else {
                let why =
                    format!("on one node, an account's functions may receive at most {UPLOADS_MAX} streams at once");
                return Err(Failure::Busy(why));
            };
            upload = Some(permit);
        }
        let Either::Left((place, _)) = select(pin!(running.take(account)), late).await else {
            let (who, max) = match running.node.available_permits() {
                0 => ("a node", NODE_RUNNING_MAX),
                _ => ("on one node, an account", RUNNING_MAX),
            };
            return Err(Failure::Busy(format!("{who} may run at most {max} calls of functions at once")));
        };
        Ok(Slot { account: account.into(), held: Mutex::new((place, Some(waiting.clone()))), _upload: upload })
    }
}

impl Slot {
    /// Moves the guest to a waiting slot if the operation lets another server or its visitor set the pace.
    pub fn observe(&self, call: &StreamCall) {
        if matches!(call, StreamCall::Fetch { .. } | StreamCall::Respond { has_more: true, .. }) {
            self.begin_waiting();
        }
    }

    /// Moves the guest to a waiting slot, if one is free.
    pub fn begin_waiting(&self) {
        let mut held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(place) = held.1.as_ref().and_then(|waiting| waiting.try_take(&self.account)) {
            *held = (place, None);
        }
    }
}

async fn acquire(semaphore: Arc<Semaphore>) -> OwnedSemaphorePermit {
    semaphore.acquire_owned().await.expect("the semaphore is never closed")
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    fn take(slots: &Slots, account: &str, lane: Lane, is_upload: bool) -> Option<Slot> {
        slots.take(account, lane, is_upload, async {}).now_or_never().unwrap().ok()
    }

    fn fill(slots: &Slots, lane: Lane, is_upload: bool) -> Vec<Slot> {
        std::iter::from_fn(|| take(slots, "a", lane, is_upload)).inspect(Slot::begin_waiting).collect()
    }

    #[test]
    fn uploads_leave_slots_for_other_calls() {
        let slots = Slots::default();
        let held = fill(&slots, Lane::Caller, true);
        assert_eq!(held.len(), UPLOADS_MAX);
        assert!(take(&slots, "a", Lane::Caller, false).is_some());
    }

    #[test]
    fn one_account_cannot_take_the_slots_of_another() {
        let slots = Slots::default();
        let mut held: Vec<_> = std::iter::from_fn(|| take(&slots, "a", Lane::Caller, false)).collect();
        assert_eq!(held.len(), RUNNING_MAX);
        assert!(take(&slots, "b", Lane::Caller, false).is_some());
        held.pop();
        assert!(take(&slots, "a", Lane::Caller, false).is_some());
    }

    #[test]
    fn background_work_leaves_callers_all_their_slots() {
        let slots = Slots::default();
        let _held = [Lane::Background, Lane::Step].map(|lane| fill(&slots, lane, false));
        assert_eq!(fill(&slots, Lane::Caller, false).len(), ACCOUNT_MAX);
    }
}
