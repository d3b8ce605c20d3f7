//! An account's window: the number of its calls that may be in the runtime at a time.

use super::lock;
use std::sync::{Arc, Mutex};
use tokio::sync::Semaphore;

pub(super) const SIZE_MIN: usize = 128;
/// The largest window. A call of another account may have to wait behind this many calls.
const SIZE_MAX: usize = 1024;
/// The window's size is the account's quota of calls in flight divided by this number. The default quota gives
/// [`SIZE_MIN`].
const IN_FLIGHT_PER_PLACE: i64 = 16;

pub(super) struct Window {
    places: Arc<Semaphore>,
    size: Mutex<usize>,
}

impl Default for Window {
    fn default() -> Window {
        Window { places: Arc::new(Semaphore::new(SIZE_MIN)), size: Mutex::new(SIZE_MIN) }
    }
}

impl Window {
    /// Resizes the window for a quota of calls in flight, and returns its semaphore. Only free slots can be removed, so
    /// shrinking may take several calls.
    pub(super) fn sized_for(&self, in_flight: i64) -> Arc<Semaphore> {
        let wanted = usize::try_from(in_flight / IN_FLIGHT_PER_PLACE).unwrap_or(0).clamp(SIZE_MIN, SIZE_MAX);
        let mut size = lock(&self.size);
        if wanted > *size {
            self.places.add_permits(wanted - *size);
            *size = wanted;
        } else if wanted < *size {
            *size -= self.places.forget_permits(*size - wanted);
        }
        self.places.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_follows_the_quota_within_bounds() {
        let window = Window::default();
        let sizes = [0, 10, 2048, 4096, i64::MAX, 0].map(|quota| window.sized_for(quota).available_permits());
        assert_eq!(sizes, [128, 128, 128, 256, 1024, 128]);
    }

    #[test]
    fn a_shrinking_window_removes_occupied_slots_once_they_are_free() {
        let window = Window::default();
        let taken = window.sized_for(4096).try_acquire_many_owned(200).unwrap();
        assert_eq!(window.sized_for(0).available_permits(), 0);
        drop(taken);
        assert_eq!(window.sized_for(0).available_permits(), 128);
    }
}
