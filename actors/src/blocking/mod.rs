//! Keeps slow work off the async threads, where it would delay every other call.
//!
//! Work runs on another thread through [`spawn`], under the limits of its kind: [`reads`] for queries and gathers, and
//! [`compute`] for `cx.compute`. The limits are separate so that a full CPU pool does not delay reads. Work that borrows
//! its caller's state, such as a shard's batch, cannot move to another thread, and uses [`block_in_place`] or
//! [`block_for_shard`].
//!
//! Whether a row must come from the disk is not known in advance, and changing threads costs more than reading a cached
//! row. Work therefore runs in place until it takes long once. The next few runs then leave the async thread.

pub(crate) mod compute;
mod preemption;
pub(crate) mod reads;

use crate::clock::monotonic_now;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;
use wire::Error;
use wire::error::reasons;

/// Work that takes this long counts as slow. Switching threads costs about a thirtieth of this time.
const SLOW: Duration = Duration::from_micros(500);
/// How many runs after a slow one are expected to be slow too.
const RUNS_AFTER_SLOW: u32 = 8;
/// How many shards may run a slow batch at the same time. Each takes a thread, and a node has hundreds of shards.
const SHARD_THREADS: usize = 32;

/// Predicts from the recent runs of one kind of work whether the next will be slow.
#[derive(Debug, Default)]
pub(crate) struct SlowRuns {
    remaining: AtomicU32,
}

impl SlowRuns {
    /// Counts a run, and returns whether it is expected to be slow.
    pub(crate) fn begin(&self) -> bool {
        self.remaining.fetch_update(Relaxed, Relaxed, |runs| runs.checked_sub(1)).is_ok()
    }

    /// Runs `work` and records how long it took.
    pub(crate) fn timed<T>(&self, work: impl FnOnce() -> T) -> T {
        let start = monotonic_now();
        let result = work();
        self.record(monotonic_now() - start);
        result
    }

    pub(crate) fn record(&self, time: Duration) {
        if time >= SLOW {
            self.remaining.store(RUNS_AFTER_SLOW, Relaxed);
        }
    }
}

/// Runs `work` on a thread of its own. The `permits` are held by the work and not by the caller, because the thread
/// stays busy even if the caller gives up.
async fn spawn<T: Send + 'static>(
    permits: impl Send + 'static,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    let running = tokio::task::spawn_blocking(move || {
        let _held = permits;
        work()
    });
    running.await.map_err(|_| reasons::STOPPING.refuse("the node is stopping"))
}

/// Runs `work` on this thread, while another thread takes over this thread's other tasks. The calling task itself is
/// blocked. A single-threaded runtime, as in simulations, just runs the work.
#[allow(clippy::disallowed_methods, reason = "it is called only on a runtime with several threads")]
pub(crate) fn block_in_place<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

/// Like [`block_in_place`], but first waits until fewer than [`SHARD_THREADS`] such calls are running. It occupies no
/// thread while it waits. `work` must not wait for another shard.
pub(crate) async fn block_for_shard<T>(work: impl FnOnce() -> T) -> T {
    static THREADS: Semaphore = Semaphore::const_new(SHARD_THREADS);
    let _permit = THREADS.acquire().await.expect("the semaphore is never closed");
    block_in_place(work)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;

    #[test]
    fn only_the_runs_after_a_slow_one_are_expected_to_be_slow() {
        let runs = SlowRuns::default();
        runs.record(SLOW / 2);
        assert!(!runs.begin());
        runs.record(SLOW);
        assert_eq!((0..100).filter(|_| runs.begin()).count(), RUNS_AFTER_SLOW as usize);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_while_one_blocks() {
        let blocked = tokio::spawn(async {
            let (sender, receiver) = mpsc::channel();
            tokio::spawn(async move { sender.send(7) });
            block_in_place(|| receiver.recv_timeout(Duration::from_secs(60)))
        });
        assert_eq!(blocked.await.unwrap(), Ok(7));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn slow_shards_take_a_bounded_number_of_threads_and_all_finish() {
        let (started, mut starts) = tokio::sync::mpsc::unbounded_channel();
        let shard = |_| {
            let ((release, released), started) = (mpsc::channel::<()>(), started.clone());
            (release, tokio::spawn(block_for_shard(move || started.send(()).is_ok() && released.recv().is_err())))
        };
        let (releases, shards): (Vec<_>, Vec<_>) = (0..3 * SHARD_THREADS).map(shard).unzip();
        for _ in 0..SHARD_THREADS {
            starts.recv().await.unwrap();
        }
        // This empty task is queued behind the shards' tasks. Once it has run, every shard is running or waiting for a
        // permit.
        tokio::spawn(async {}).await.unwrap();
        assert!(starts.try_recv().is_err());
        drop(releases);
        assert!(futures::future::try_join_all(shards).await.unwrap().into_iter().all(|has_run| has_run));
    }
}
