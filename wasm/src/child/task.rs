//! Runs a guest as a future that has a thread only while it is being polled.
//!
//! A guest may compute or block for a long time, so each poll gets a thread of tokio's blocking pool, and the operating
//! system shares the cores between them.

use crate::lock;
use futures::FutureExt;
use futures::future::BoxFuture;
use rustix::time::{ClockId, clock_gettime};
use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Wake, Waker};
use std::time::Duration;
use tokio::runtime::Handle;

thread_local! {
    /// The CPU times of the task and of the thread when the current poll began.
    static BEFORE_POLL: Cell<(Duration, Duration)> = const { Cell::new((Duration::ZERO, Duration::ZERO)) };
}

struct Task {
    /// The future until it has completed, and the CPU time that it has used.
    work: Mutex<Option<(BoxFuture<'static, ()>, Duration)>>,
    is_queued: AtomicBool,
    runtime: Handle,
}

pub fn spawn(future: impl Future<Output = ()> + Send + 'static) {
    let work = Mutex::new(Some((future.boxed(), Duration::ZERO)));
    Arc::new(Task { work, is_queued: AtomicBool::new(false), runtime: Handle::current() }).wake();
}

/// Returns the CPU time that the running task has used, on all the threads that have polled it.
pub fn cpu_time() -> Duration {
    let (task, thread) = BEFORE_POLL.get();
    task + thread_time().saturating_sub(thread)
}

fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

impl Wake for Task {
    fn wake(self: Arc<Task>) {
        if !self.is_queued.swap(true, Ordering::AcqRel) {
            self.runtime.clone().spawn_blocking(move || self.poll());
        }
    }
}

impl Task {
    fn poll(self: Arc<Task>) {
        let mut work = lock(&self.work);
        let Some((future, used)) = &mut *work else { return };
        self.is_queued.swap(false, Ordering::AcqRel);
        BEFORE_POLL.set((*used, thread_time()));
        if future.poll_unpin(&mut Context::from_waker(&Waker::from(self.clone()))).is_pending() {
            *used = cpu_time();
        } else {
            *work = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::channel::oneshot;

    #[test]
    fn a_waiting_task_frees_its_thread_and_is_charged_only_its_own_time() {
        let runtime = tokio::runtime::Builder::new_current_thread().max_blocking_threads(1).build().unwrap();
        let (_entered, (wake, woken), (report, reported)) = (runtime.enter(), oneshot::channel(), oneshot::channel());
        let (short, long) = (Duration::from_millis(5), Duration::from_millis(200));
        spawn(async move {
            while cpu_time() < short {}
            woken.await.unwrap();
            report.send(cpu_time()).unwrap();
        });
        spawn(async move {
            while cpu_time() < long {}
            wake.send(()).unwrap();
        });
        assert!((short..long).contains(&runtime.block_on(reported).unwrap()));
    }
}
