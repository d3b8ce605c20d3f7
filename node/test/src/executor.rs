//! Runs tasks on one thread under a virtual clock, which jumps to the next timer when no task is ready.
//!
//! It makes no choice of its own. Tasks run in the order in which they were woken, and timers that are due at the same
//! time fire in the order in which they were set.

use futures::channel::oneshot;
use futures::future::{BoxFuture, Either, select};
use futures::task::{ArcWake, waker};
use sdk::Time;
use std::collections::{BTreeMap, VecDeque};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

/// A wait that is longer than this is treated as infinite.
const WAIT_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The task may wait indefinitely, as the test itself, a stream or a timer does.
    Background,
    /// The task is work in flight, so the cluster is not idle while it runs.
    Work,
    /// The task is work on one node, and ends if that node dies.
    OnNode,
    /// The task only reads, and its calls take no time.
    Observer,
}

/// Why a future did not finish.
#[derive(Debug, PartialEq)]
pub enum Stall {
    /// No task is ready, and no timer is set.
    Deadlock,
    /// The limit on wall-clock time was reached.
    Timeout,
}

#[derive(Clone)]
pub struct Executor {
    ready: Arc<Mutex<VecDeque<u64>>>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    start: Time,
    now: Time,
    last_id: u64,
    tasks: BTreeMap<u64, Task>,
    timers: BTreeMap<(Time, u64), Waker>,
    /// The number of tasks that are not in the background. `awaiting_idle` is notified when it reaches 0.
    working: usize,
    awaiting_idle: Vec<oneshot::Sender<()>>,
    /// The role and the label of the task that is being polled.
    current: Option<(Role, Arc<str>)>,
    is_interrupted: bool,
}

struct Task {
    future: BoxFuture<'static, ()>,
    waker: Waker,
    role: Role,
    label: Arc<str>,
}

struct TaskWaker(u64, Arc<Mutex<VecDeque<u64>>>);

impl ArcWake for TaskWaker {
    fn wake_by_ref(task: &Arc<TaskWaker>) {
        lock(&task.1).push_back(task.0);
    }
}

impl Executor {
    pub fn new(now: Time) -> Executor {
        Executor { ready: Arc::default(), state: Arc::new(Mutex::new(State { start: now, now, ..State::default() })) }
    }

    pub fn now(&self) -> Time {
        lock(&self.state).now
    }

    pub fn elapsed(&self) -> Duration {
        let state = lock(&self.state);
        state.start.until(state.now)
    }

    /// Starts a task that appears as `label` in the timeline, and returns a receiver for its result. The task keeps
    /// running if the receiver is dropped. The receiver gets an error if the task is interrupted.
    pub fn spawn<T: Send + 'static>(
        &self,
        role: Role,
        label: &str,
        future: impl Future<Output = T> + Send + 'static,
    ) -> oneshot::Receiver<T> {
        let ((done, result), mut state) = (oneshot::channel(), lock(&self.state));
        state.last_id += 1;
        state.working += usize::from(role != Role::Background);
        let (id, future) = (state.last_id, Box::pin(async move { drop(done.send(future.await)) }));
        let waker = waker(Arc::new(TaskWaker(id, self.ready.clone())));
        waker.wake_by_ref();
        state.tasks.insert(id, Task { future, waker, role, label: label.into() });
        result
    }

    /// Returns the label of the running task.
    pub fn label(&self) -> Arc<str> {
        lock(&self.state).current.as_ref().map_or_else(Arc::default, |(_, label)| label.clone())
    }

    /// Returns whether the running task has this role.
    pub fn has_role(&self, role: Role) -> bool {
        lock(&self.state).current.as_ref().is_some_and(|(current, _)| *current == role)
    }

    /// Aborts the running task: it is dropped at this await point.
    pub async fn interrupt(&self) {
        lock(&self.state).is_interrupted = true;
        std::future::pending().await
    }

    pub fn sleep(&self, time: Duration) -> Sleep {
        let mut state = lock(&self.state);
        state.last_id += 1;
        Sleep { executor: self.clone(), key: (state.now.plus(time), state.last_id) }
    }

    /// Returns `None` if `future` does not finish within `time`.
    pub async fn timeout<T>(&self, time: Duration, future: impl Future<Output = T>) -> Option<T> {
        match select(pin!(future), self.sleep(time)).await {
            Either::Left((done, _)) => Some(done),
            Either::Right(_) => None,
        }
    }

    /// Waits until only tasks in the background are left.
    pub async fn idle(&self) {
        loop {
            let (idle, is_idle) = oneshot::channel();
            {
                let mut state = lock(&self.state);
                if state.working == 0 {
                    return;
                }
                state.awaiting_idle.push(idle);
            }
            let _ = is_idle.await;
        }
    }

    /// Runs all tasks until `future` has finished, for at most `real_time`.
    pub fn run<T: Send + 'static>(
        &self,
        real_time: Duration,
        future: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, Stall> {
        let (began, mut result) = (Instant::now(), self.spawn(Role::Background, "", future));
        loop {
            if let Ok(Some(done)) = result.try_recv() {
                return Ok(done);
            }
            if began.elapsed() > real_time {
                return Err(Stall::Timeout);
            }
            let ready = lock(&self.ready).pop_front();
            match ready {
                Some(id) => self.poll(id),
                None => self.fire_next_timer()?,
            }
        }
    }

    fn poll(&self, id: u64) {
        let mut state = lock(&self.state);
        let Some(mut task) = state.tasks.remove(&id) else { return };
        state.current = Some((task.role, task.label.clone()));
        drop(state);
        let is_done = task.future.as_mut().poll(&mut Context::from_waker(&task.waker)).is_ready();
        let mut state = lock(&self.state);
        if !std::mem::take(&mut state.is_interrupted) && !is_done {
            state.tasks.insert(id, task);
            return;
        }
        state.working -= usize::from(task.role != Role::Background);
        if state.working == 0 {
            state.awaiting_idle.clear();
        }
        // Dropping a task cancels its timers, which needs the lock.
        drop(state);
    }

    fn fire_next_timer(&self) -> Result<(), Stall> {
        let mut state = lock(&self.state);
        let next = state.timers.pop_first().filter(|((due, _), _)| state.start.until(*due) < WAIT_MAX);
        let ((due, _), waker) = next.ok_or(Stall::Deadlock)?;
        state.now = due;
        waker.wake();
        Ok(())
    }

    /// Drops all tasks, which may refer to the executor.
    pub fn clear(&self) {
        let tasks = std::mem::take(&mut lock(&self.state).tasks);
        drop(tasks);
    }
}

pub struct Sleep {
    executor: Executor,
    key: (Time, u64),
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Sleep>, context: &mut Context<'_>) -> Poll<()> {
        let mut state = lock(&self.executor.state);
        if state.now >= self.key.0 {
            return Poll::Ready(());
        }
        state.timers.insert(self.key, context.waker().clone());
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        lock(&self.executor.state).timers.remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);

    #[test]
    fn the_virtual_clock_skips_a_sleep_and_an_interrupted_task_is_cancelled() {
        let executor = Executor::new(Time::default());
        let (inner, outer) = (executor.clone(), executor.clone());
        let interrupted = executor.spawn(Role::OnNode, "", async move {
            inner.sleep(DAY).await;
            inner.interrupt().await;
        });
        let ended = executor.run(DAY, async move {
            outer.idle().await;
            interrupted.await
        });
        assert_eq!((ended, executor.elapsed()), (Ok(Err(oneshot::Canceled)), DAY));
    }

    #[test]
    fn a_future_that_never_ends_is_reported() {
        let executor = Executor::new(Time::default());
        assert_eq!(executor.run(DAY, std::future::pending::<()>()), Err(Stall::Deadlock));
        let clock = executor.clone();
        let ticking = async move {
            loop {
                clock.sleep(Duration::from_nanos(1)).await;
            }
        };
        assert_eq!(executor.run::<()>(Duration::from_millis(1), ticking), Err(Stall::Timeout));
    }
}
