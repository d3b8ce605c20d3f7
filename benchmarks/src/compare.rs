//! Runs one benchmark case. The two sides of the comparison run in alternation, each on its own newly started store.

use crate::Bench;
use crate::cases::Case;
use crate::load::{self, Load, Round, Work};
use crate::machine::{self, CpuTime};
use crate::processes::until;
use crate::report::Comparison;
use crate::stores::{self, Kind, Store};
use anyhow::{Context, Result};
use std::path::Path;
use std::time::{Duration, Instant};

/// A round in which other processes used more than this share of the machine is run again, at most `TRIES` times.
const OTHERS_MAX: f64 = 0.08;
const TRIES: usize = 3;
/// The longest wait for the machine to become idle before a round.
const QUIET_WITHIN: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(150);
/// The length of a long round. With `--quick` it is shorter and has fewer keys.
const LONG: Duration = Duration::from_secs(60);
const LONG_QUICK: Duration = Duration::from_secs(10);
const LONG_QUICK_KEYS: u64 = 200_000;

pub async fn run(bench: &Bench, case: &Case) -> Result<Vec<Comparison>> {
    let before = bench.args.before.as_deref();
    let mut compared = against(bench, case, case.theirs, before).await?;
    if let Some(peer) = case.beside.filter(|&peer| before.is_some() || peer != case.theirs.0) {
        compared.extend(against(bench, case, (peer, case.ours.1), None).await?);
    }
    Ok(compared)
}

/// Compares Commons with the build `before` if there is one, and otherwise with `theirs`.
async fn against(bench: &Bench, case: &Case, theirs: (Kind, Work), before: Option<&Path>) -> Result<Vec<Comparison>> {
    let (args, binary) = (&bench.args, stores::binary()?);
    let is_release = args.released && before.is_some();
    let (theirs, their_binary, peer) = match before {
        Some(before) => (case.ours, before, "before".into()),
        None => (theirs, binary.as_path(), theirs.0.to_string()),
    };
    let mut sides = [
        (Store::start(bench, case.ours.0, &binary).await?, case.ours.1),
        (Store::start(bench, theirs.0, their_binary).await?, theirs.1),
    ];
    for (store, work) in &mut sides {
        let Work::Set { keys, bytes } = work else { continue };
        if case.is_long && args.quick {
            *keys = LONG_QUICK_KEYS;
        }
        if args.preload {
            store.fill(*keys, *bytes).await.context("cannot preload the keys")?;
        }
    }
    let mut compared = Vec::new();
    for &workers in args.writers.as_deref().unwrap_or(case.workers) {
        let mut rounds = [Vec::new(), Vec::new()];
        for side in turns(if case.is_long { 1 } else { args.rounds }) {
            let (store, work) = &sides[side];
            let load = Load { work: *work, workers, length: args.round, rate: args.rate };
            let round =
                if case.is_long { long_round(bench, store, load).await } else { round(bench, store, load).await };
            rounds[side].push(round?);
        }
        let target = if is_release { case.target_over_release } else { case.target.filter(|_| before.is_none()) };
        let target = target.filter(|_| args.rate.is_none());
        let cpu_target = case.cpu_over_release.filter(|_| is_release && args.rate.is_none());
        let ranked = !matches!(theirs, (Kind::JetStream | Kind::PocketBase, _) | (Kind::Nginx(_), Work::Upload));
        compared.push(Comparison {
            id: case.id,
            what: case.what,
            workers,
            peer: peer.clone(),
            ranked,
            target,
            cpu_target,
            rounds,
        });
    }
    Ok(compared)
}

/// Returns the side that runs in each turn. The sides take turns to go first, so that leftover work from the previous
/// round affects both.
pub fn turns(rounds: usize) -> impl Iterator<Item = usize> {
    (0..rounds).flat_map(|round| [round % 2, (round + 1) % 2])
}

/// Runs a round of one store on an otherwise idle machine.
pub async fn round(bench: &Bench, store: &Store, load: Load) -> Result<Round> {
    undisturbed(bench, async || store.round(bench, load).await.with_context(|| format!("{load:?}"))).await
}

/// Runs a round on an otherwise idle machine. If other processes disturb every attempt, it returns the result of the
/// least disturbed attempt.
pub async fn undisturbed(bench: &Bench, attempt: impl AsyncFn() -> Result<Round>) -> Result<Round> {
    let mut best: Option<Round> = None;
    for _ in 0..if bench.args.busy { 1 } else { TRIES } {
        if !bench.args.busy {
            quiet().await?;
        }
        let round = attempt().await?;
        if best.is_none_or(|best| round.others < best.others) {
            best = Some(round);
        }
        if round.others <= OTHERS_MAX {
            break;
        }
    }
    best.context("no round was run")
}

/// Runs one long round. CPU time is counted from a point when the store has no background work until it has finished
/// all background work again.
async fn long_round(bench: &Bench, store: &Store, load: Load) -> Result<Round> {
    let pids = match store {
        Store::Rpc(ours) => ours.pids(),
        Store::RedisPipelined(redis) => redis.enable_rewrites().await.map(|()| vec![redis.pid()])?,
        _ => anyhow::bail!("the end of this store's compaction cannot be observed"),
    };
    let cpu_when_compacted = async || {
        until(async || match store {
            Store::Rpc(ours) => ours.ensure_compacted().await,
            Store::RedisPipelined(redis) => redis.ensure_rewritten().await,
            _ => Ok(()),
        })
        .await?;
        pids.iter().map(|&pid| CpuTime::with_children(pid)).sum::<Result<Duration>>()
    };
    let before = cpu_when_compacted().await?;
    let round = store.round(bench, Load { length: if bench.args.quick { LONG_QUICK } else { LONG }, ..load }).await?;
    Ok(Round { store: (cpu_when_compacted().await? - before) / round.answered as u32, ..round })
}

/// Waits until the machine is idle, with no other load and no work left over from an earlier round.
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
