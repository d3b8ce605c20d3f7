//! A case: its two sides take turns, each on a store started for it.

use crate::Bench;
use crate::cases::Case;
use crate::load::{self, Load, Round};
use crate::machine;
use crate::report::Compared;
use crate::stores::{self, Store};
use anyhow::{Context, Result};
use std::time::{Duration, Instant};

/// A round in which others used more of the machine than this is run again, at most `TRIES` times.
const OTHERS_MAX: f64 = 0.08;
const TRIES: usize = 3;
/// A round begins once the machine does nothing else, or after so long.
const QUIET_WITHIN: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(150);

pub async fn run(bench: &Bench, case: &'static Case) -> Result<Vec<Compared>> {
    let (wanted, binary) = (&bench.wanted, stores::binary()?);
    let (theirs, their_binary, peer) = match &wanted.before {
        Some(before) => (case.ours, before, "before".into()),
        None => (case.theirs, &binary, case.theirs.0.to_string()),
    };
    let sides = [
        (Store::start(bench, case.ours.0, &binary).await?, case.ours.1),
        (Store::start(bench, theirs.0, their_binary).await?, theirs.1),
    ];
    let mut compared = Vec::new();
    for &workers in wanted.writers.as_deref().unwrap_or(case.workers) {
        let mut rounds = [Vec::new(), Vec::new()];
        // None is always the first: whatever the one before left behind hits each.
        for side in (0..wanted.rounds).flat_map(|round| [round % 2, (round + 1) % 2]) {
            let (store, work) = &sides[side];
            let load = Load { work: *work, workers, length: wanted.round, rate: wanted.rate };
            rounds[side].push(round(bench, store, load).await?);
        }
        let target = case.target.filter(|_| wanted.before.is_none() && wanted.rate.is_none());
        let ranked = theirs.0 != stores::Kind::JetStream;
        compared.push(Compared { id: case.id, what: case.what, workers, peer: peer.clone(), ranked, target, rounds });
    }
    Ok(compared)
}

/// A round of one store while the machine is left to it; if it is not, the quietest of some.
pub async fn round(bench: &Bench, store: &Store, load: Load) -> Result<Round> {
    let mut best: Option<Round> = None;
    for _ in 0..if bench.wanted.busy { 1 } else { TRIES } {
        if !bench.wanted.busy {
            quiet().await?;
        }
        let round = store.round(bench, load).await.with_context(|| format!("{load:?}"))?;
        if best.is_none_or(|best| round.others < best.others) {
            best = Some(round);
        }
        if round.others <= OTHERS_MAX {
            break;
        }
    }
    best.context("no round was run")
}

/// Waits until the machine has nothing to do: no one else's work, and none that a round before left.
pub async fn quiet() -> Result<()> {
    let begun = Instant::now();
    while begun.elapsed() < QUIET_WITHIN {
        let before = machine::user_time()?;
        load::wait(LOOK).await;
        if machine::user_time()?.saturating_sub(before) <= LOOK / 5 {
            break;
        }
    }
    Ok(())
}
