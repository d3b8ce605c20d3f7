//! Finds the rows of a file that have the same key, without remembering every key.
//!
//! A first pass puts the keys into a Bloom filter of a fixed size, and remembers only the keys that the filter reports
//! as possible duplicates. The second pass counts the rows of those keys exactly.

use std::collections::HashMap;

/// The size of the Bloom filter, which is 16 MiB. Ten million different keys give about 10,000 false positives.
const FILTER_WORDS: usize = 1 << 21;

pub struct Repeats {
    filter: Vec<u64>,
    /// The keys that may occur twice, with the number of their rows so far and the line of the first.
    suspects: HashMap<u128, (u32, u64)>,
}

impl Repeats {
    pub fn new() -> Repeats {
        Repeats { filter: vec![0; FILTER_WORDS], suspects: HashMap::new() }
    }

    /// Adds a key in the first pass. It must be a hash.
    pub fn add(&mut self, key: u128) {
        let mut is_new = false;
        for part in [0, 32, 64, 96].map(|shift| (key >> shift) as u32 as usize) {
            let (word, bit) = (&mut self.filter[part / 64 % FILTER_WORDS], 1 << (part % 64));
            is_new |= *word & bit == 0;
            *word |= bit;
        }
        if !is_new {
            self.suspects.insert(key, (0, 0));
        }
    }

    /// Counts a row in the second pass. Returns the number of earlier rows with its key, and the line of the first.
    pub fn count(&mut self, key: u128, line: u64) -> (u32, u64) {
        let Some((rows, first)) = self.suspects.get_mut(&key) else { return (0, line) };
        if *rows == 0 {
            *first = line;
        }
        *rows += 1;
        (*rows - 1, *first)
    }
}
