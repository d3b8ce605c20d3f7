//! Limits how many guests run at once, for each account and for the node.

use crate::lock;
use service_support_guest::engine::Failure;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

const ACCOUNT_MAX: usize = 32;
/// How many of an account's guests may wait for the body of a request, so that slow senders cannot take all its slots.
const UPLOADS_MAX: usize = ACCOUNT_MAX / 2;
const NODE_MAX: usize = 256;
/// The longest wait for a slot. It is short, because guests that call each other may hold all slots while they wait.
const WAIT: Duration = Duration::from_secs(2);

pub struct Slots {
    node: Arc<Semaphore>,
    accounts: PerAccount,
    uploads: PerAccount,
}

/// A permit to run one guest.
pub struct Slot {
    _permits: [OwnedSemaphorePermit; 2],
    _upload: Option<OwnedSemaphorePermit>,
}

/// A semaphore for each account, which exists while it is in use.
pub struct PerAccount {
    permits: usize,
    semaphores: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

impl PerAccount {
    pub fn new(permits: usize) -> PerAccount {
        PerAccount { permits, semaphores: Mutex::default() }
    }

    pub fn of(&self, account: &str) -> Arc<Semaphore> {
        let mut semaphores = lock(&self.semaphores);
        semaphores.get(account).and_then(Weak::upgrade).unwrap_or_else(|| {
            let semaphore = Arc::new(Semaphore::new(self.permits));
            semaphores.retain(|_, semaphore| semaphore.strong_count() > 0);
            semaphores.insert(account.into(), Arc::downgrade(&semaphore));
            semaphore
        })
    }
}

impl Slots {
    pub fn new() -> Slots {
        let (accounts, uploads) = (PerAccount::new(ACCOUNT_MAX), PerAccount::new(UPLOADS_MAX));
        Slots { node: Arc::new(Semaphore::new(NODE_MAX)), accounts, uploads }
    }

    /// Waits in the account's queue first, so that one account's backlog delays no other account.
    pub async fn take(&self, account: &str, until: Instant) -> Result<Slot, Failure> {
        let until = until.min(Instant::now() + WAIT);
        let take = async |semaphore: Arc<Semaphore>, who: &str, max: usize| {
            let permit = acquire(semaphore, until).await;
            permit.ok_or_else(|| Failure::Busy(format!("{who} may run at most {max} calls of functions at once")))
        };
        let own = take(self.accounts.of(account), "on one node, an account", ACCOUNT_MAX).await?;
        Ok(Slot { _permits: [own, take(self.node.clone(), "a node", NODE_MAX).await?], _upload: None })
    }

    /// Takes a slot for a guest whose request is still arriving.
    pub async fn take_for_upload(&self, account: &str, until: Instant) -> Result<Slot, Failure> {
        let until = until.min(Instant::now() + WAIT);
        let why = || format!("on one node, an account's functions may receive at most {UPLOADS_MAX} streams at once");
        let upload = acquire(self.uploads.of(account), until).await.ok_or_else(|| Failure::Busy(why()))?;
        Ok(Slot { _upload: Some(upload), ..self.take(account, until).await? })
    }
}

async fn acquire(semaphore: Arc<Semaphore>, until: Instant) -> Option<OwnedSemaphorePermit> {
    timeout_at(until, semaphore.acquire_owned()).await.ok().and_then(Result::ok)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn uploads_leave_slots_for_other_calls() {
        let (slots, mut held) = (Slots::new(), Vec::new());
        for _ in 0..UPLOADS_MAX {
            held.push(slots.take_for_upload("a", Instant::now() + WAIT).await.unwrap());
        }
        assert!(matches!(slots.take_for_upload("a", Instant::now()).await, Err(Failure::Busy(_))));
        assert!(slots.take("a", Instant::now() + WAIT).await.is_ok());
    }

    #[tokio::test]
    async fn one_account_cannot_take_the_slots_of_another() {
        let (slots, mut held) = (Slots::new(), Vec::new());
        for _ in 0..ACCOUNT_MAX {
            held.push(slots.take("a", Instant::now() + WAIT).await.unwrap());
        }
        assert!(matches!(slots.take("a", Instant::now()).await, Err(Failure::Busy(_))));
        assert!(slots.take("b", Instant::now() + WAIT).await.is_ok());
        held.pop();
        assert!(slots.take("a", Instant::now() + WAIT).await.is_ok());
    }
}
