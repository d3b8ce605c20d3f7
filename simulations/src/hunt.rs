//! Searches for a seed that exposes a mutant, which is the code with one rule removed. If no seed does, a checker is
//! too weak.

use std::fmt::Debug;

/// Returns the first seed below `within` that `fails`, and prints the failure. Panics if there is none.
pub fn found(rule: impl Debug, within: u64, fails: impl Fn(u64) -> Option<String>) -> u64 {
    let found = (0..within).find_map(|seed| Some((seed, fails(seed)?)));
    let (seed, why) = found.unwrap_or_else(|| panic!("{rule:?} is not found in {within} seeds"));
    println!("{rule:?}: seed {seed}: {why:.200}");
    seed
}
