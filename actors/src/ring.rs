//! A ring buffer for the most recent items of an endless series, such as spans, log lines or fsyncs.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// A bounded buffer that drops its oldest item. Reading removes nothing, and each reader keeps its own position.
pub struct Ring<T> {
    capacity: usize,
    inner: Mutex<Inner<T>>,
}

struct Inner<T> {
    items: VecDeque<T>,
    /// The position of the first item, which is also the number of dropped items.
    first: u64,
}

/// The result of a read.
#[derive(Debug, PartialEq)]
pub struct Batch<T> {
    pub items: Vec<T>,
    /// The position for the next read.
    pub next: u64,
    /// The number of items that were dropped before this reader got to them.
    pub missed: u64,
}

impl<T: Clone> Ring<T> {
    pub fn new(capacity: usize) -> Ring<T> {
        Ring { capacity, inner: Mutex::new(Inner { items: VecDeque::new(), first: 0 }) }
    }

    pub fn push(&self, item: T) {
        self.push_after(|_| item);
    }

    /// Adds an item that is computed from the previous item.
    pub fn push_after(&self, item: impl FnOnce(Option<&T>) -> T) {
        let mut inner = self.lock();
        let item = item(inner.items.back());
        if inner.items.len() >= self.capacity {
            inner.items.pop_front();
            inner.first += 1;
        }
        inner.items.push_back(item);
    }

    /// Returns up to `limit` items, starting at `position`. The first item that was ever pushed has position 0.
    pub fn read(&self, position: u64, limit: usize) -> Batch<T> {
        let inner = self.lock();
        let from = position.max(inner.first);
        let items: Vec<T> = inner.items.iter().skip((from - inner.first) as usize).take(limit).cloned().collect();
        Batch { next: from + items.len() as u64, missed: from - position, items }
    }

    /// Returns the newest `limit` items that match `wanted`, newest first. Writers are blocked while this runs.
    pub fn newest(&self, limit: usize, wanted: impl Fn(&T) -> bool) -> Vec<T> {
        self.lock().items.iter().rev().filter(|item| wanted(item)).take(limit).cloned().collect()
    }

    fn lock(&self) -> MutexGuard<'_, Inner<T>> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_reader_is_told_how_many_items_it_missed() {
        let ring = Ring::new(3);
        (0..5).for_each(|n| ring.push(n));
        assert_eq!(ring.read(1, 2), Batch { items: vec![2, 3], next: 4, missed: 1 });
        assert_eq!(ring.read(4, 2), Batch { items: vec![4], next: 5, missed: 0 });
        assert_eq!(ring.read(5, 2), Batch { items: vec![], next: 5, missed: 0 });
        assert_eq!(ring.newest(9, |n| n % 2 == 0), [4, 2]);
    }
}
