//! The request log: the spans that a node keeps in memory for each account's developers.
//!
//! Every span first enters its account's list of recent records. A span that failed or was slow also *marks* its trace,
//! and the node announces the mark to the others. When a record leaves the recent list, it is kept if its trace is
//! marked, and dropped otherwise. A request is therefore kept whole, although its parts ended before its outcome was
//! known, and on other nodes.
//!
//! All accounts share one budget. When it is used up, the account that uses the most loses its oldest records.
//!
//! The log tracks which kept traces have changed, so that a node can save them and restore them after a restart. It does
//! no I/O itself.

mod account;
mod minutes;
mod record;
mod redaction;
mod saved;
#[cfg(test)]
mod tests;

pub use account::Rank;
pub use minutes::Minute;
pub use record::{Field, Record};
pub use redaction::{redact, redact_path};
pub use saved::{Clocks, SavedTrace};

use account::Account;
use saved::Names;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard};
use std::time::Instant;
use tokio::sync::Notify;

/// The memory for the records of all accounts.
pub const BUDGET_BYTES: usize = 32 << 20;

/// The marked traces of some accounts.
pub type Marks = Vec<(String, Vec<([u8; 16], Rank)>)>;
type Accounts = BTreeMap<Arc<str>, Mutex<Account>>;

/// A node's request log. Each account has its own lock, so that its searches do not hold up the others.
pub struct RequestLog {
    accounts: RwLock<Accounts>,
    bytes: AtomicUsize,
    budget_bytes: usize,
    trimming: Mutex<()>,
    names: Mutex<Names>,
    /// Notified when there are marks to announce.
    pub marked: Notify,
}

impl RequestLog {
    pub fn new(budget_bytes: usize) -> RequestLog {
        let (accounts, bytes, trimming, names, marked) = Default::default();
        RequestLog { accounts, bytes, budget_bytes, trimming, names, marked }
    }

    /// Adds a record. With a `rank` its trace is marked, and with a `minute` it is counted as a request.
    pub fn push(&self, account: &str, record: Record, rank: Option<Rank>, minute: Option<i64>) {
        self.change(wire::installation::host(account), |account| {
            if let Some(minute) = minute {
                account.count(minute, &record);
            }
            // Refusals are frequent, and rarely have spans on other nodes.
            if let Some(rank) = rank
                && account.mark(record.id(), rank, record.began + record.took)
                && rank > Rank::Refused
            {
                account.announce(record.id(), rank);
                self.marked.notify_one();
            }
            account.push(record);
        });
    }

    /// Takes the marks that the other nodes have not been told about.
    pub fn take_marks(&self) -> Marks {
        let accounts = self.accounts();
        let all = accounts.iter().map(|(name, account)| (name, std::mem::take(&mut lock(account).unannounced)));
        all.filter(|(_, marks)| !marks.is_empty()).map(|(name, marks)| (name.to_string(), marks)).collect()
    }

    /// Applies the marks of another node.
    pub fn mark(&self, marks: Marks, now: Instant) {
        for (name, marks) in marks {
            self.change(&name, |account| {
                for (id, rank) in marks {
                    account.mark(u128::from_be_bytes(id), rank, now);
                }
            });
        }
    }

    /// Returns an account's newest records that are `wanted`, in no particular order, and for each whether anything in
    /// its trace has failed. `wanted` can ask for that with its second argument.
    pub fn newest(
        &self,
        account: &str,
        limit: usize,
        wanted: impl Fn(&Record, &dyn Fn() -> bool) -> bool,
    ) -> Vec<(Record, bool)> {
        self.read(account, |account| account.newest(limit, wanted))
    }

    /// Returns an account's records of a trace, and whether some were left out because there are too many.
    pub fn trace(&self, account: &str, id: [u8; 16]) -> (Vec<Record>, bool) {
        self.read(account, |account| account.trace(u128::from_be_bytes(id)))
    }

    pub fn minutes(&self, account: &str) -> Vec<Minute> {
        self.read(account, |account| account.minutes.iter().cloned().collect())
    }

    pub fn account_names(&self) -> Vec<Arc<str>> {
        self.accounts().keys().cloned().collect()
    }

    /// Returns whether [`RequestLog::take_unsaved`] would return anything.
    pub fn has_unsaved(&self, account: &str) -> bool {
        self.read(account, Account::has_unsaved)
    }

    /// Returns the ids of up to `limit` kept traces that have changed, which then count as saved. The highest rank comes
    /// first, and within it the newest trace.
    pub fn take_unsaved(&self, account: &str, limit: usize) -> Vec<u128> {
        self.accounts().get(account).map(|account| lock(account).take_unsaved(limit)).unwrap_or_default()
    }

    /// Like [`RequestLog::take_unsaved`], for all kept traces.
    pub fn take_all(&self, account: &str) -> Vec<u128> {
        self.accounts().get(account).map(|account| lock(account).take_all()).unwrap_or_default()
    }

    /// Returns those of the traces that are still kept and have records on this node, in the order of `ids`.
    pub fn export(&self, account: &str, ids: &[u128], clocks: Clocks) -> Vec<SavedTrace> {
        let copies = self.read(account, |account| account.copy(ids)).into_iter();
        copies.filter(|copy| !copy.records.is_empty()).map(|copy| SavedTrace::of(copy, clocks)).collect()
    }

    /// Adds a trace that an earlier process has exported, unless it has expired.
    pub fn restore(&self, account: &str, trace: SavedTrace, clocks: Clocks) {
        let restored = trace.restored(clocks, &mut self.names.lock().unwrap_or_else(PoisonError::into_inner));
        if let Some(trace) = restored {
            self.change(account, |account| account.restore(trace));
        }
    }

    /// Returns the ids of the installations of which an account may have records.
    pub fn installations(&self, account: &str) -> BTreeSet<String> {
        self.read(account, |account| account.installations.clone())
    }

    /// Drops the records of the installations with these ids.
    pub fn forget_installations(&self, account: &str, ids: &BTreeSet<String>) {
        self.change(account, |account| {
            account.forget(|record| ids.contains(record.get(Field::InstallationId)));
            account.installations.retain(|id| !ids.contains(id));
        });
    }

    /// Drops the records of an account that began before `end`.
    pub fn forget_before(&self, account: &str, end: Instant) {
        self.change(account, |account| account.forget(|record| record.began < end));
    }

    /// Drops everything of an account.
    pub fn forget_account(&self, account: &str) {
        if let Some(account) = self.accounts.write().unwrap_or_else(PoisonError::into_inner).remove(account) {
            self.bytes.fetch_sub(lock(&account).bytes(), Relaxed);
        }
    }

    /// Drops what is more than a day old.
    pub fn expire(&self, now: Instant, minute: i64) {
        self.accounts.write().unwrap_or_else(PoisonError::into_inner).retain(|_, account| {
            self.measure(account, |account| account.expire(now, minute));
            lock(account).bytes() > 0
        });
    }

    fn accounts(&self) -> RwLockReadGuard<'_, Accounts> {
        self.accounts.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn read<T: Default>(&self, name: &str, read: impl FnOnce(&Account) -> T) -> T {
        self.accounts().get(name).map(|account| read(&lock(account))).unwrap_or_default()
    }

    fn change(&self, name: &str, change: impl FnOnce(&mut Account)) {
        if let Some(account) = self.accounts().get(name) {
            self.measure(account, change);
        } else {
            let mut accounts = self.accounts.write().unwrap_or_else(PoisonError::into_inner);
            self.measure(accounts.entry(name.into()).or_default(), change);
        }
        if self.bytes.load(Relaxed) > self.budget_bytes {
            self.trim();
        }
    }

    /// Changes an account, and updates the total size.
    fn measure(&self, account: &Mutex<Account>, change: impl FnOnce(&mut Account)) {
        let mut account = lock(account);
        let before = account.bytes();
        change(&mut account);
        // In a full list, a record usually replaces one of the same size.
        if account.bytes() != before {
            self.bytes.fetch_add(account.bytes().wrapping_sub(before), Relaxed);
        }
    }

    /// Frees a little more than is needed, so that the accounts are not compared for every record.
    #[cold]
    fn trim(&self) {
        let Ok(_trimming) = self.trimming.try_lock() else { return };
        let accounts = self.accounts();
        let mut largest: BinaryHeap<_> = accounts.iter().map(|(name, account)| (lock(account).bytes(), name)).collect();
        while self.bytes.load(Relaxed) > self.budget_bytes - self.budget_bytes / 64
            && let Some((bytes @ 1.., name)) = largest.pop()
        {
            self.measure(&accounts[name], |account| {
                account.shrink_to(bytes - bytes.div_ceil(64));
                largest.push((account.bytes(), name));
            });
        }
    }
}

fn lock(account: &Mutex<Account>) -> MutexGuard<'_, Account> {
    account.lock().unwrap_or_else(PoisonError::into_inner)
}
