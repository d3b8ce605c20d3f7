//! Searches for a seed that exposes a mutant, which is the code with one rule removed. If no seed does, a checker is
//! too weak.

use std::fmt::Debug;

/// Returns the first seed below `within` for which `fails` returns a failure, and prints that failure. Panics if there
/// is no such seed.
pub fn find_failing_seed(rule: impl Debug, within: u64, fails: impl Fn(u64) -> Option<String>) -> u64 {
    let found = (0..within).find_map(|seed| Some((seed, fails(seed)?)));
    let (seed, why) = found.unwrap_or_else(|| panic!("none of {within} seeds detected the mutant {rule:?}"));
    println!("{rule:?}: seed {seed}: {why:.200}");
    seed
}
