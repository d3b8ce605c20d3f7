//! The replay window. It records which sequence numbers of one sender have been accepted.

const WORDS: usize = 32;

/// How far a sequence number may lag the highest one. UDP reorders by only a few datagrams.
pub const WINDOW: u64 = WORDS as u64 * 64;

/// One bit for each of the last [`WINDOW`] sequence numbers. Older numbers count as already accepted.
#[derive(Debug, Default)]
pub struct Window {
    highest: u64,
    taken: [u64; WORDS],
}

impl Window {
    /// Marks the number as accepted, and returns whether it was new.
    pub fn take(&mut self, number: u64) -> bool {
        if number > self.highest {
            self.forget_up_to(number);
            self.highest = number;
        } else if self.highest - number >= WINDOW {
            return false;
        }
        let (word, bit) = bit_position(number);
        let new = self.taken[word] & bit == 0;
        self.taken[word] |= bit;
        new
    }

    /// Clears the bits for the sequence numbers above the highest one, up to `number`. The bits are reused, so they
    /// still describe numbers that are [`WINDOW`] lower.
    fn forget_up_to(&mut self, number: u64) {
        if number - self.highest >= WINDOW {
            self.taken = [0; WORDS];
            return;
        }
        for skipped in self.highest + 1..=number {
            let (word, bit) = bit_position(skipped);
            self.taken[word] &= !bit;
        }
    }
}

fn bit_position(number: u64) -> (usize, u64) {
    let at = number % WINDOW;
    ((at / 64) as usize, 1 << (at % 64))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{Rng, SeedableRng, rngs::SmallRng};
    use std::collections::BTreeSet;

    #[test]
    fn each_sequence_number_is_accepted_only_once() {
        let mut window = Window::default();
        for number in [1, 2, 5, 3, 4] {
            assert!(window.take(number), "{number}");
            assert!(!window.take(number), "{number} again");
        }
    }

    #[test]
    fn a_number_older_than_the_window_counts_as_seen() {
        let mut window = Window::default();
        assert!(window.take(WINDOW + 1));
        assert!(!window.take(1));
        assert!(window.take(2));
    }

    #[test]
    fn the_window_handles_the_largest_number() {
        let mut window = Window::default();
        assert!(window.take(u64::MAX));
        assert!(!window.take(u64::MAX));
        assert!(window.take(u64::MAX - 1));
    }

    #[test]
    fn the_window_accepts_the_same_numbers_as_a_set_based_model() {
        let mut chance = SmallRng::seed_from_u64(1);
        let (mut window, mut model, mut highest) = (Window::default(), BTreeSet::new(), 0u64);
        for _ in 0..100_000 {
            let leap = if chance.random_ratio(1, 500) { 3 * WINDOW } else { 3 };
            let number = (highest + chance.random_range(0..=leap)).saturating_sub(chance.random_range(0..WINDOW + 50));
            highest = highest.max(number);
            let new = highest - number < WINDOW && model.insert(number);
            assert_eq!(window.take(number), new, "{number} when {highest} was the highest");
        }
    }
}
