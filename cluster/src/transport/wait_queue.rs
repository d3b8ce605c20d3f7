//! A semaphore whose waiters are served in order, with urgent waiters ahead of the others.

use super::locked;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use tokio::sync::oneshot;

#[derive(Clone)]
pub struct WaitQueue(Arc<Mutex<Waiters>>);

struct Waiters {
    free: usize,
    urgent: VecDeque<oneshot::Sender<Permit>>,
    others: VecDeque<oneshot::Sender<Permit>>,
}

/// A permit, which is released when it is dropped.
pub struct Permit(Option<WaitQueue>);

impl WaitQueue {
    pub fn new(at_a_time: usize) -> WaitQueue {
        WaitQueue(Arc::new(Mutex::new(Waiters { free: at_a_time, urgent: VecDeque::new(), others: VecDeque::new() })))
    }

    /// Waits for a permit. Dropping the future leaves the queue.
    pub async fn wait(&self, urgent: bool) -> Permit {
        loop {
            let permit = {
                let mut waiting = locked(&self.0);
                if waiting.free > 0 {
                    waiting.free -= 1;
                    return Permit(Some(self.clone()));
                }
                let (give, permit) = oneshot::channel();
                if urgent {
                    waiting.urgent.push_back(give)
                } else {
                    waiting.others.push_back(give)
                }
                permit
            };
            if let Ok(permit) = permit.await {
                return permit;
            }
        }
    }

    /// Returns the number of waiters.
    #[cfg(test)]
    pub fn len(&self) -> usize {
        let mut waiting = locked(&self.0);
        waiting.urgent.retain(|waiter| !waiter.is_closed());
        waiting.others.retain(|waiter| !waiter.is_closed());
        waiting.urgent.len() + waiting.others.len()
    }

    fn next(&self) {
        loop {
            let next = {
                let mut waiting = locked(&self.0);
                let Some(next) = waiting.urgent.pop_front().or_else(|| waiting.others.pop_front()) else {
                    waiting.free += 1;
                    return;
                };
                next
            };
            match next.send(Permit(Some(self.clone()))) {
                Ok(()) => return,
                // The waiter is gone. Disarm the permit, because dropping it would call this function recursively.
                Err(mut permit) => permit.0 = None,
            }
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if let Some(line) = self.0.take() {
            line.next();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::pin::pin;

    #[test]
    fn urgent_waiters_go_first_and_dropped_ones_are_skipped() {
        let line = WaitQueue::new(2);
        let (first, second) = (line.wait(false).now_or_never().unwrap(), line.wait(false).now_or_never().unwrap());
        let (mut third, mut urgent) = (pin!(line.wait(false)), pin!(line.wait(true)));
        let mut gone = Box::pin(line.wait(true));
        assert!(third.as_mut().now_or_never().is_none() && gone.as_mut().now_or_never().is_none());
        assert!(urgent.as_mut().now_or_never().is_none());
        drop(gone);
        drop(first);
        assert!(third.as_mut().now_or_never().is_none());
        let urgent = urgent.now_or_never().expect("the urgent waiter must go first");
        drop((second, urgent));
        let third = third.now_or_never().expect("the ordinary waiter must go next");
        let fourth = line.wait(false).now_or_never().expect("the second permit must be free");
        assert!(line.wait(false).now_or_never().is_none());
        drop((third, fourth));
        assert!(line.wait(false).now_or_never().is_some());
    }

    #[test]
    fn a_permit_given_to_a_dropped_waiter_is_not_lost() {
        let line = WaitQueue::new(1);
        let first = line.wait(false).now_or_never().unwrap();
        {
            let mut waiting = pin!(line.wait(false));
            assert!(waiting.as_mut().now_or_never().is_none());
            drop(first);
        }
        assert!(line.wait(false).now_or_never().is_some());
    }

    #[test]
    fn many_dropped_waiters_do_not_overflow_the_stack() {
        let line = WaitQueue::new(1);
        let first = line.wait(false).now_or_never().unwrap();
        for _ in 0..100_000 {
            assert!(line.wait(false).now_or_never().is_none());
        }
        drop(first);
        assert!(line.wait(false).now_or_never().is_some());
    }
}
