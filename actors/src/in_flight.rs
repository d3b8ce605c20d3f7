//! Tracks which request ids have a call in flight on this node, from its arrival until its outcome is certain.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use wire::rpc::RequestId;

/// The account and the id of each call. They are not indexed, because every call registers and few ask.
#[derive(Default)]
struct Ids {
    slots: Vec<Option<(Arc<str>, String)>>,
    free: Vec<usize>,
}

#[derive(Default)]
pub(crate) struct InFlight(Mutex<Ids>);

/// Keeps a call registered as in flight. The task that waits for the reply holds the guard, and so does the command
/// until it has an outcome.
#[derive(Clone)]
pub(crate) struct InFlightGuard {
    _held: Arc<Registration>,
}

struct Registration {
    of: Arc<InFlight>,
    slot: usize,
}

impl InFlight {
    /// Registers a call. Returns `None` unless it has a request id that its caller chose.
    pub(crate) fn begin(self: &Arc<InFlight>, account: &Arc<str>, id: &RequestId) -> Option<InFlightGuard> {
        let RequestId::Caller(id) = id else { return None };
        let (call, mut ids) = ((account.clone(), id.clone()), self.lock());
        let slot = ids.free.pop().unwrap_or_else(|| {
            ids.slots.push(None);
            ids.slots.len() - 1
        });
        ids.slots[slot] = Some(call);
        Some(InFlightGuard { _held: Arc::new(Registration { of: self.clone(), slot }) })
    }

    /// Whether a call with this id is in flight.
    pub(crate) fn has(&self, account: &Arc<str>, id: &str) -> bool {
        // Calls that a handler made under the id count too. Their ids are the id, a space and a number.
        let is_under_id = |own: &str| own.strip_prefix(id).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
        self.lock().slots.iter().flatten().any(|(owner, own)| owner == account && is_under_id(own))
    }

    fn lock(&self) -> MutexGuard<'_, Ids> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut ids = self.of.lock();
        ids.slots[self.slot] = None;
        ids.free.push(self.slot);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_in_flight_until_the_last_of_its_calls_is_answered() {
        let (ids, alice): (Arc<InFlight>, Arc<str>) = (Arc::default(), "alice".into());
        let id = RequestId::Caller("k".into());
        let (first, second) = (ids.begin(&alice, &id), ids.begin(&alice, &id));
        let held_by_the_command = first.clone();
        drop(first);
        drop(second);
        assert!(ids.has(&alice, "k") && !ids.has(&"bob".into(), "k") && !ids.has(&alice, "l"));
        drop(held_by_the_command);
        assert!(!ids.has(&alice, "k") && ids.lock().slots == [None, None]);
        assert!(ids.begin(&alice, &RequestId::None).is_none());
        let _inner = ids.begin(&alice, &RequestId::Caller("k 0".into()));
        assert!(ids.has(&alice, "k") && !ids.has(&alice, "j") && !ids.has(&alice, ""));
        assert_eq!(ids.lock().slots.len(), 2);
    }
}
