//! Divides `--full` into parts that are meant to take less than 45 minutes each on two cores, if they run in order.

use anyhow::{Result, bail};
use std::sync::OnceLock;

/// A name, a number of shares, and steps. With several shares, the parts `NAME-1`, `NAME-2` and so on each do that
/// share of every step's work.
pub const PARTS: &[(&str, u32, &[&str])] = &[
    ("first", 1, &["tests"]),
    ("lints", 1, &["fmt", "tidy", "packages", "scripts", "licences", "advisories", "clippy", "build"]),
    ("ci-tests", 2, &["ci-tests"]),
    ("ci-programs", 1, &["changed-apis", "doc-tests", "released", "chaos", "life"]),
    ("scenarios", 1, &["simulator", "scenarios", "simulate"]),
    ("schemathesis", 1, &["schemathesis"]),
    ("light-builds", 1, &["light-builds"]),
    ("first-service", 1, &["first-service", "released-manual", "released-packages"]),
    ("mutants", 2, &["mutants"]),
    ("fresh-seeds", 1, &["fresh-seeds"]),
    ("upgrade", 1, &["upgrade", "released-data"]),
    ("forty-days", 1, &["fuzz", "forty-days"]),
    ("life-pairs", 2, &["life-pairs"]),
    ("life-stops", 3, &["life-stops"]),
    ("life-others", 2, &["life-others"]),
    ("release-build", 3, &["release-build"]),
    ("release-tests", 4, &["release-tests"]),
    ("large-database", 1, &["large-database"]),
    ("long-chaos", 1, &["long-chaos", "prune"]),
];

static SHARE: OnceLock<(u32, u32)> = OnceLock::new();

/// Returns which share of a step's work this process does, counted from 1, and the number of shares.
pub fn share() -> (u32, u32) {
    SHARE.get().copied().unwrap_or((1, 1))
}

/// Returns each part's name, share and steps.
pub fn all() -> impl Iterator<Item = (String, (u32, u32), &'static [&'static str])> {
    PARTS.iter().flat_map(|&(name, shares, steps)| {
        let numbered = move |share| if shares == 1 { name.into() } else { format!("{name}-{share}") };
        (1..=shares).map(move |share| (numbered(share), (share, shares), steps))
    })
}

/// Limits this process to a part's share, and returns the names of the part's steps.
pub fn enter(wanted: &str) -> Result<Vec<String>> {
    let Some((_, share, steps)) = all().find(|(name, ..)| name == wanted) else {
        bail!("`{wanted}` is not a part of --full; `cargo xtask test --parts` lists them");
    };
    SHARE.get_or_init(|| share);
    Ok(steps.iter().map(ToString::to_string).collect())
}
