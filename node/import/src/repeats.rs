//! Finds the rows of a file that have the same key, without remembering every key.
//!
//! A first pass puts the keys into a Bloom filter of a fixed size, and remembers only the keys that the filter reports
//! as possible duplicates. The second pass counts the rows of those keys exactly.

use std::collections::HashMap;
use std::sync::Arc;

/// The size of the Bloom filter, which is 16 MiB. Ten million different keys give about 10,000 false positives.
const FILTER_WORDS: usize = 1 << 21;

#[derive(Clone)]
pub struct Filter(Arc<Vec<u64>>);

impl Filter {
    pub fn may_have(&self, key: u128) -> bool {
        bits(key).iter().all(|(word, bit)| self.0[*word] & bit != 0)
    }
}

fn bits(key: u128) -> [(usize, u64); 4] {
    [0, 32, 64, 96].map(|shift| (key >> shift) as u32 as usize).map(|part| (part / 64 % FILTER_WORDS, 1 << (part % 64)))
}

/// A key that may occur twice.
#[derive(Default)]
struct Suspect {
    /// The number of its rows so far, and the line of the first.
    rows: u32,
    first_line: u64,
    reserved: u32,
}

pub struct Repeats {
    pub filter: Filter,
    suspects: HashMap<u128, Suspect>,
}

impl Repeats {
    pub fn new() -> Repeats {
        Repeats { filter: Filter(Arc::new(vec![0; FILTER_WORDS])), suspects: HashMap::new() }
    }

    /// Adds a key in the first pass. It must be a hash.
    pub fn add(&mut self, key: u128) {
        if self.filter.may_have(key) {
            self.suspects.insert(key, Suspect::default());
        }
        let words = Arc::make_mut(&mut self.filter.0);
        bits(key).into_iter().for_each(|(word, bit)| words[word] |= bit);
    }

    pub fn has_suspects(&self) -> bool {
        !self.suspects.is_empty()
    }

    /// Counts a row in the second pass. Returns the number of earlier rows with its key, and the line of the first.
    pub fn count(&mut self, key: u128, line: u64) -> (u32, u64) {
        let Some(suspect) = self.suspects.get_mut(&key) else { return (0, line) };
        if suspect.rows == 0 {
            suspect.first_line = line;
        }
        suspect.rows += 1;
        (suspect.rows - 1, suspect.first_line)
    }

    /// Returns how often the key has been reserved before. This is independent of [`Repeats::count`].
    pub fn reserve(&mut self, key: u128) -> u32 {
        let Some(suspect) = self.suspects.get_mut(&key) else { return 0 };
        suspect.reserved += 1;
        suspect.reserved - 1
    }
}
