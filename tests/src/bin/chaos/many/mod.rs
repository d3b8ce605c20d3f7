//! Chaos rounds for clusters of several nodes.
//!
//! In a round, clients call all nodes over the Rust client and HTTP. They credit, debit and count as with one node, and
//! also read, set and increment a few keys. A fault hits one node or all of them and is then undone, and the cluster
//! must settle. All replies are then compared with the stored data, and each key's history must be linearizable.
//! Throughout the round every node is asked which groups it leads: two leaders of one group in one term are a
//! violation.
//!
//! With `--moves`, an operator works during most rounds as well: nodes join, or are drained, removed, reweighted or
//! restarted one by one. This is optional, so that a run without it measures the write gaps that the faults alone
//! cause.

mod fault;
mod moves;
mod round;
mod sabotage;
mod stage;

pub use fault::Kind;

use crate::Options;
use anyhow::{Context, Result, bail};
use fault::Fault;
use moves::{Membership, Move};
use rand::SeedableRng;
use rand::rngs::StdRng;
use round::{Many, REST_WITHIN};
use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};
use tests::faults::Network;

/// Runs the requested rounds. The seed alone decides the schedule, which is printed before the first round.
pub async fn run(wanted: &Options) -> Result<()> {
    let started = Instant::now();
    let network = match Network::missing() {
        Some(missing) => {
            println!("skipping network partitions, which need {missing}");
            None
        }
        None => match Network::make(wanted.nodes) {
            Ok(network) => Some(network),
            // A container may have the tools but not the permission to use them.
            Err(why) => {
                println!("skipping network partitions, because the test network cannot be created: {why:#}");
                None
            }
        },
    };
    if network.is_none() && wanted.only == Some(Kind::Cut) {
        bail!("--only cut: network partitions are not available on this machine");
    }
    let mut random = StdRng::seed_from_u64(wanted.seed);
    let schedule = schedule(wanted, &mut random, network.is_some());
    println!("seed {}, {} nodes, {} clients; the schedule:", wanted.seed, wanted.nodes, wanted.clients);
    schedule.iter().enumerate().for_each(|(n, plan)| println!("  {:>4}  {plan}", n + 1));
    let mut many = Many::begin(wanted, network, random).await.context("starting the cluster")?;
    let whole = started.elapsed().as_secs_f32();
    println!("{} nodes ready after {whole:.1} s; each round must settle within {REST_WITHIN:?}", wanted.nodes);
    let mut longest = Duration::ZERO;
    for (plan, round) in schedule.iter().zip(1..) {
        let began = Instant::now();
        match many.round(round, plan).await {
            Ok((counts, rest)) => {
                longest = longest.max(rest);
                let (rest, took) = (rest.as_secs_f32(), began.elapsed().as_secs_f32());
                println!("round {round:>4}  {plan:<46} {counts}  settled after {rest:.1} s, took {took:.1} s");
            }
            Err(why) => {
                let kept = many
                    .keep()
                    .await
                    .map_or_else(|error| format!("not kept ({error:#})"), |path| path.display().to_string());
                return Err(why.context(format!("round {round} ({plan}); the nodes' folders: {kept}")));
            }
        }
    }
    let held = many.end().await.context("after the last round")?;
    println!("{} rounds, seed {}, {} s: {}", wanted.rounds, wanted.seed, started.elapsed().as_secs(), many.total());
    println!("the cluster took at most {:.1} s to settle at the end of a round", longest.as_secs_f32());
    for (what, times) in kinds(&schedule) {
        println!("{times:>5} × {what}");
    }
    print!("{}", many.gaps());
    println!("{held}; no violation");
    Ok(())
}

/// The fault and the operator action of one round.
pub struct Plan {
    fault: Fault,
    wanted: Option<Move>,
}

fn schedule(wanted: &Options, random: &mut StdRng, cuts: bool) -> Vec<Plan> {
    let mut membership = Membership::new(wanted.nodes);
    let one = |_| {
        let (act, present) = if wanted.moves { membership.random(random) } else { (None, membership.members.clone()) };
        Plan { fault: Fault::random(random, &present, wanted.only, cuts), wanted: act }
    };
    (0..wanted.rounds).map(one).collect()
}

/// Counts how often each fault and action occurs in the schedule.
fn kinds(schedule: &[Plan]) -> BTreeMap<&'static str, usize> {
    let mut kinds = BTreeMap::new();
    let names = schedule.iter().flat_map(|plan| [Some(plan.fault.name()), plan.wanted.as_ref().map(Move::name)]);
    names.flatten().for_each(|name| *kinds.entry(name).or_default() += 1);
    kinds
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.wanted {
            Some(wanted) => f.pad(&format!("{}; {wanted}", self.fault)),
            None => f.pad(&self.fault.to_string()),
        }
    }
}
