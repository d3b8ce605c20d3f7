//! The threads on which long reads run, so that they do not delay other calls.
//!
//! A read starts on its caller's async thread with a budget of rows and bytes. If it exceeds that, its result is
//! discarded and it runs again, on a new snapshot, as a *scan* in the pool. Reads have no effects, so that is safe.
//! A reader that [announces](Rows::expect_rows) its rows gets a larger budget, or moves before it has read them.

use super::{SLOW, SlowRuns, preemption};
use crate::clock::monotonic_now;
use bytes::Bytes;
use sdk::Error;
use sdk::runtime::{Flow, OnRow, Order, Rows};
use std::cell::Cell;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::Semaphore;
use wire::error::reasons;

/// The most rows that a read may look at outside the pool.
pub(crate) const BUDGET_ROWS: usize = 64;
/// The budget of a read that announces its rows. It is enough for a page of 100 records from an index.
const ANNOUNCED_ROWS: usize = 320;
/// A large row counts against the budget as several rows of this size.
const BYTES_AS_A_ROW: usize = 4096;
/// No row counts as more bytes than this, so that a read of two large rows and a few small ones stays within the
/// budget. Such a read would otherwise be discarded and repeated in the pool.
const ROW_BYTES_MAX: usize = 26 * BYTES_AS_A_ROW;
/// How many short reads may wait for the disk at the same time.
const DISK_THREADS: usize = 32;
/// Accounts are hashed to this many queues.
const ACCOUNT_QUEUES: usize = 64;

/// How a read is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// The read must stay within the row budget.
    Short,
    /// The read has no row budget.
    Scan,
}

pub(crate) struct ReadPool {
    disk_threads: Arc<Semaphore>,
    scan_threads: Arc<Semaphore>,
    /// One account may use half of the scan threads, so that its backlog does not delay other accounts.
    account_threads: Vec<Arc<Semaphore>>,
}

impl ReadPool {
    pub(crate) fn new(cores: usize) -> ReadPool {
        let threads = |count| Arc::new(Semaphore::new(count));
        ReadPool {
            disk_threads: threads(DISK_THREADS),
            scan_threads: threads(2 * cores),
            account_threads: (0..ACCOUNT_QUEUES).map(|_| threads(cores)).collect(),
        }
    }

    /// Runs a short read of a kind that has recently been slow, probably because its rows were on the disk. It does
    /// not wait for scans.
    pub(crate) async fn slow_read<T: Send + 'static>(
        &self,
        deadline: Instant,
        read: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        run(&[&self.disk_threads], deadline, read).await
    }

    /// Runs a scan. If the future is dropped while it waits, the scan never runs.
    pub(crate) async fn scan<T: Send + 'static>(
        &self,
        account: &str,
        deadline: Instant,
        scan: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let mut hasher = DefaultHasher::new();
        wire::installation::host(account).hash(&mut hasher);
        let own = &self.account_threads[hasher.finish() as usize % ACCOUNT_QUEUES];
        run(&[own, &self.scan_threads], deadline, scan).await
    }
}

/// Runs `work` on a thread of its own, after acquiring a permit from each semaphore in `limits`.
async fn run<T: Send + 'static>(
    limits: &[&Arc<Semaphore>],
    deadline: Instant,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    let running = async {
        let mut permits = Vec::new();
        for limit in limits {
            permits.push(Arc::clone(limit).acquire_owned().await.expect("the semaphore is never closed"));
        }
        super::spawn(permits, work).await
    };
    let late = |_| reasons::DEADLINE.refuse("the read did not end in time");
    tokio::time::timeout_at(deadline.into(), running).await.map_err(late)?
}

/// A wrapper around [`Rows`] that fails every read once the budget is spent.
pub(crate) struct Budgeted<'a> {
    rows: &'a dyn Rows,
    budget: Cell<usize>,
    spent: Cell<usize>,
}

impl Budgeted<'_> {
    /// Runs `reader` within the budget. Returns `None` if the reader exceeded the budget, even if it ignored the
    /// resulting error. The time that it took for each [`BUDGET_ROWS`] goes to `runs`.
    pub(crate) fn run<T>(rows: &dyn Rows, runs: &SlowRuns, reader: impl FnOnce(&dyn Rows) -> T) -> Option<T> {
        let (budgeted, start) =
            (Budgeted { rows, budget: Cell::new(BUDGET_ROWS), spent: Cell::new(0) }, monotonic_now());
        let result = reader(&budgeted);
        let time = (monotonic_now() - start) / budgeted.spent.get().div_ceil(BUDGET_ROWS).max(1) as u32;
        if preemption::is_lastingly_slow(time >= SLOW) || time >= preemption::LONGEST {
            runs.record(time);
        }
        budgeted.remaining().ok().map(|_| result)
    }

    fn remaining(&self) -> Result<usize, Error> {
        self.budget
            .get()
            .checked_sub(self.spent.get())
            .ok_or_else(|| reasons::OVERLOADED.refuse("the read is too long"))
    }

    fn spend(&self, sizes: impl ExactSizeIterator<Item = usize>) -> Result<(), Error> {
        let count = sizes.len().max(1);
        let bytes: usize = sizes.map(|size| size.min(ROW_BYTES_MAX)).sum();
        // A larger budget allows more rows, but no more bytes.
        let weight = self.budget.get() / BUDGET_ROWS;
        self.spent.set(self.spent.get() + count + weight * (bytes / BYTES_AS_A_ROW));
        self.remaining().map(drop)
    }
}

impl Rows for Budgeted<'_> {
    fn expect_rows(&self, count: usize) -> Result<(), Error> {
        // A reader that has ignored an error must not get within its budget again.
        self.remaining()?;
        self.budget.set(ANNOUNCED_ROWS);
        if count > self.remaining()? {
            self.spent.set(ANNOUNCED_ROWS + 1);
        }
        self.remaining().map(drop)
    }

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.remaining()?;
        let row = self.rows.get(key)?;
        self.spend(row.iter().map(Bytes::len))?;
        Ok(row)
    }

    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
        // Read at most one row more than the budget allows. A scan that this limit truncates therefore exceeds the
        // budget and fails, so a truncated result is never returned.
        let rows = self.rows.scan(from, to, order, limit.min(self.remaining()? + 1))?;
        self.spend(rows.iter().map(|(_, row)| row.len()))?;
        Ok(rows)
    }

    fn visit(&self, from: &[u8], to: &[u8], order: Order, portion: usize, row: OnRow) -> Flow {
        self.remaining()?;
        let (mut is_empty, mut bytes) = (true, 0);
        let flow = self.rows.visit(from, to, order, portion, &mut |key, value| {
            // The bytes that have not yet added up to a row are carried over.
            bytes += value.len();
            self.spend([bytes].into_iter())?;
            (is_empty, bytes) = (false, bytes % BYTES_AS_A_ROW);
            row(key, value)
        })?;
        if is_empty {
            self.spend([].into_iter())?;
        }
        Ok(flow)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::ops::ControlFlow;
    use std::sync::mpsc;
    use std::time::Duration;

    /// A fake table, given by its number of rows and the size of each row.
    struct Table(usize, usize);

    impl Rows for Table {
        fn get(&self, _: &[u8]) -> Result<Option<Bytes>, Error> {
            Ok(Some(vec![0; self.1].into()))
        }

        fn scan(&self, _: &[u8], _: &[u8], _: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
            Ok(vec![(Bytes::new(), vec![0; self.1].into()); self.0.min(limit)])
        }
    }

    fn run<T>(table: &Table, reader: impl FnOnce(&dyn Rows) -> T) -> Option<T> {
        Budgeted::run(table, &SlowRuns::default(), reader)
    }

    #[test]
    fn an_announced_read_either_finishes_in_place_or_reads_nothing_there() {
        for (count, expected) in [(ANNOUNCED_ROWS, (true, ANNOUNCED_ROWS)), (ANNOUNCED_ROWS + 1, (false, 0))] {
            let mut read = 0;
            let finished = run(&Table(1, 10), |rows| {
                let _ = rows.expect_rows(count);
                read = (0..count).filter(|_| rows.get(b"a").is_ok()).count();
                let _ = rows.expect_rows(0);
            });
            assert_eq!((finished.is_some(), read), expected);
        }
    }

    fn later() -> Instant {
        crate::clock::monotonic_now() + Duration::from_secs(60)
    }

    #[test]
    fn a_read_within_the_budget_is_complete_and_one_over_it_is_discarded() {
        let scan =
            |table: Table| run(&table, |rows| rows.scan(b"a", b"z", Order::Ascending, 1000).unwrap_or_default().len());
        assert_eq!(scan(Table(BUDGET_ROWS, 10)), Some(BUDGET_ROWS));
        assert_eq!(scan(Table(BUDGET_ROWS + 1, 10)), None);
        assert_eq!(scan(Table(2, 1 << 20)), Some(2));
        assert_eq!(scan(Table(3, 1 << 20)), None);
        let visit = |table: Table| {
            run(&table, |rows| rows.visit(b"a", b"z", Order::Ascending, 4, &mut |_, _| Ok(ControlFlow::Continue(()))))
        };
        assert!(visit(Table(2, 1 << 20)).is_some() && visit(Table(3, 1 << 20)).is_none());
        let gets = |count| run(&Table(1, 10), |rows| (0..count).filter(|_| rows.get(b"a").is_ok()).count());
        assert_eq!((gets(BUDGET_ROWS), gets(BUDGET_ROWS + 1)), (Some(BUDGET_ROWS), None));
    }

    #[tokio::test]
    async fn a_backlog_of_scans_delays_neither_other_accounts_nor_short_reads() {
        let pool = ReadPool::new(1);
        let hold = |_| {
            let (release, released) = mpsc::channel::<()>();
            let mut scan = pool.scan("busy", later(), move || released.recv().is_err()).boxed();
            assert!((&mut scan).now_or_never().is_none());
            (release, scan)
        };
        let held: Vec<_> = (0..10).map(hold).collect();
        assert_eq!(pool.scan("modest", later(), || 1).await.unwrap(), 1);
        assert_eq!(pool.slow_read(later(), || 2).await.unwrap(), 2);
        let expired = pool.scan("busy", crate::clock::monotonic_now(), || 3).await;
        assert!(expired.unwrap_err().is(&reasons::DEADLINE));
        for (release, scan) in held {
            drop(release);
            assert!(scan.await.unwrap());
        }
    }
}
