//! Runs a guest as a future that has a thread only while it is being polled.
//!
//! A guest may compute or block for a long time, so each poll gets a thread of tokio's blocking pool, and the operating
//! system shares the cores between them. Threads are woken one after another, because one that has finished a short poll
//! can often take the next task before another thread is awake.

use crate::lock;
use futures::FutureExt;
use futures::future::BoxFuture;
use rustix::time::{ClockId, clock_gettime};
use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Wake, Waker};
use std::time::Duration;
use tokio::runtime::Handle;

thread_local! {
    /// What the task and the thread had used when the current poll began.
    static BEFORE_POLL: Cell<(Usage, Usage)> = Cell::default();
}

static READY: Mutex<Ready> =
    Mutex::new(Ready { tasks: VecDeque::new(), is_thread_coming: false, postponed: Vec::new() });

/// The tasks that wait for a thread. While there is one, a thread is coming, so no task waits for another's poll.
struct Ready {
    tasks: VecDeque<Arc<Task>>,
    is_thread_coming: bool,
    /// What the thread that is coming does first.
    postponed: Vec<Box<dyn FnOnce() + Send>>,
}

#[derive(Clone, Copy, Default)]
struct Usage {
    cpu: Duration,
    page_faults: u64,
}

struct Task {
    /// The future until it has completed, and what it has used.
    work: Mutex<Option<(BoxFuture<'static, ()>, Usage)>>,
    is_queued: AtomicBool,
    runtime: Handle,
}

pub fn spawn(future: impl Future<Output = ()> + Send + 'static) {
    let work = Mutex::new(Some((future.boxed(), Usage::default())));
    Arc::new(Task { work, is_queued: AtomicBool::new(false), runtime: Handle::current() }).wake();
}

/// Does `work` now, unless tasks are waiting for a thread. It is then left to the thread that is coming for them, and so
/// never waits for a poll.
pub fn postpone_if_busy(work: impl FnOnce() + Send + 'static) {
    let mut ready = lock(&READY);
    if ready.tasks.is_empty() {
        drop(ready);
        work();
    } else {
        ready.postponed.push(Box::new(work));
    }
}

/// Returns the CPU time that the running task has used, on all the threads that have polled it.
pub fn cpu_time() -> Duration {
    let (task, before) = BEFORE_POLL.get();
    task.cpu + thread_time().saturating_sub(before.cpu)
}

/// Returns how many page faults the running task has caused, or 0 if the system does not count them.
pub fn page_faults() -> u64 {
    let (task, before) = BEFORE_POLL.get();
    task.page_faults + thread_faults().abs_diff(before.page_faults)
}

fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

#[cfg(all(target_os = "linux", target_pointer_width = "64"))]
#[allow(unsafe_code)]
fn thread_faults() -> u64 {
    unsafe extern "C" {
        fn getrusage(who: i32, usage: *mut u64) -> i32;
    }
    const RUSAGE_THREAD: i32 = 1;
    let mut usage = [0_u64; 34];
    // SAFETY: `struct rusage` consists of 18 longs here, after which musl reserves another 16.
    unsafe { getrusage(RUSAGE_THREAD, usage.as_mut_ptr()) };
    let (minor, major) = (usage[8], usage[9]);
    minor + major
}

#[cfg(not(all(target_os = "linux", target_pointer_width = "64")))]
fn thread_faults() -> u64 {
    0
}

impl Wake for Task {
    fn wake(self: Arc<Task>) {
        if !self.is_queued.swap(true, Ordering::AcqRel) {
            let mut ready = lock(&READY);
            ready.tasks.push_back(self);
            wake_thread_if_needed(ready);
        }
    }
}

fn wake_thread_if_needed(mut ready: MutexGuard<'_, Ready>) {
    let Some(task) = ready.tasks.front().filter(|_| !ready.is_thread_coming) else { return };
    let runtime = task.runtime.clone();
    ready.is_thread_coming = true;
    drop(ready);
    runtime.spawn_blocking(poll_ready_tasks);
}

fn poll_ready_tasks() {
    let mut ready = lock(&READY);
    ready.is_thread_coming = false;
    let mut postponed = std::mem::take(&mut ready.postponed);
    loop {
        let task = ready.tasks.pop_front();
        wake_thread_if_needed(ready);
        postponed.drain(..).for_each(|work| work());
        let Some(task) = task else { return };
        task.poll();
        ready = lock(&READY);
    }
}

impl Task {
    fn poll(self: Arc<Task>) {
        let mut work = lock(&self.work);
        let Some((future, used)) = &mut *work else { return };
        self.is_queued.swap(false, Ordering::AcqRel);
        BEFORE_POLL.set((*used, Usage { cpu: thread_time(), page_faults: thread_faults() }));
        if future.poll_unpin(&mut Context::from_waker(&Waker::from(self.clone()))).is_pending() {
            *used = Usage { cpu: cpu_time(), page_faults: page_faults() };
        } else {
            *work = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::channel::oneshot;

    /// The tests share the queue of tasks.
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

    #[test]
    fn postponed_work_waits_for_the_next_thread_but_not_for_a_poll() {
        let _alone = lock(&ONE_AT_A_TIME);
        let runtime = tokio::runtime::Builder::new_current_thread().max_blocking_threads(1).build().unwrap();
        let _entered = runtime.enter();
        let (release_thread, released) = std::sync::mpsc::channel::<()>();
        runtime.spawn_blocking(move || released.recv());
        let (report, events) = std::sync::mpsc::channel();
        let reporter = |event| {
            let report = report.clone();
            move || report.send(event).unwrap()
        };
        postpone_if_busy(reporter("work without a task"));
        let report_poll = reporter("poll");
        spawn(async move { report_poll() });
        postpone_if_busy(reporter("postponed work"));
        assert_eq!(events.try_iter().collect::<Vec<_>>(), ["work without a task"]);
        drop(release_thread);
        assert_eq!(events.iter().take(2).collect::<Vec<_>>(), ["postponed work", "poll"]);
    }

    #[test]
    fn a_waiting_task_frees_its_thread_and_is_charged_only_its_own_time() {
        let _alone = lock(&ONE_AT_A_TIME);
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
        // A thread may still be coming, and the next test would wait for it.
        runtime.block_on(runtime.spawn_blocking(|| ())).unwrap();
    }
}
