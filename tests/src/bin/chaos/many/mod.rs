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
use round::{ClusterChaos, SETTLE_TIMEOUT};
use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};
use tests::faults::Network;

/// Runs the requested rounds. The seed alone decides the schedule, which is printed before the first round.
pub async fn run(options: &Options) -> Result<()> {
    let started = Instant::now();
    let network = match Network::missing() {
        Some(missing) => {
            println!("skipping network partitions, which need {missing}");
            None
        }
        None => match Network::make(options.nodes) {
            Ok(network) => Some(network),
            // A container may have the tools but not the permission to use them.
            Err(why) => {
                println!("skipping network partitions, because the test network cannot be created: {why:#}");
                None
            }
        },
    };
    if network.is_none() && options.only == Some(Kind::Cut) {
        bail!("--only cut: network partitions are not available on this machine");
    }
    let mut random = StdRng::seed_from_u64(options.seed);
    let schedule = schedule(options, &mut random, network.is_some());
    println!("seed {}, {} nodes, {} clients; the schedule:", options.seed, options.nodes, options.clients);
    schedule.iter().enumerate().for_each(|(n, plan)| println!("  {:>4}  {plan}", n + 1));
    let mut chaos = ClusterChaos::begin(options, network, random).await.context("starting the cluster")?;
    let startup_secs = started.elapsed().as_secs_f32();
    println!(
        "{} nodes ready after {startup_secs:.1} s; each round must settle within {SETTLE_TIMEOUT:?}",
        options.nodes
    );
    let mut longest = Duration::ZERO;
    for (plan, round) in schedule.iter().zip(1..) {
        let began = Instant::now();
        match chaos.round(round, plan).await {
            Ok((counts, settle_time)) => {
                longest = longest.max(settle_time);
                let (settle_time, took) = (settle_time.as_secs_f32(), began.elapsed().as_secs_f32());
                println!("round {round:>4}  {plan:<46} {counts}  settled after {settle_time:.1} s, took {took:.1} s");
            }
            Err(why) => {
                let saved = chaos
                    .save_files()
                    .await
                    .map_or_else(|error| format!("not kept ({error:#})"), |path| path.display().to_string());
                return Err(why.context(format!("round {round} ({plan}); the nodes' folders: {saved}")));
            }
        }
    }
    let summary = chaos.end().await.context("after the last round")?;
    println!("{} rounds, seed {}, {} s: {}", options.rounds, options.seed, started.elapsed().as_secs(), chaos.total());
    println!("the cluster took at most {:.1} s to settle at the end of a round", longest.as_secs_f32());
    for (what, times) in kinds(&schedule) {
        println!("{times:>5} × {what}");
    }
    print!("{}", chaos.gaps());
    println!("{summary}; no violation");
    Ok(())
}

/// The fault and the operator action of one round.
pub struct Plan {
    fault: Fault,
    operator_move: Option<Move>,
}

fn schedule(options: &Options, random: &mut StdRng, cuts: bool) -> Vec<Plan> {
    let mut membership = Membership::new(options.nodes);
    let one = |_| {
        let (action, present) =
            if options.moves { membership.random(random) } else { (None, membership.members.clone()) };
        Plan { fault: Fault::random(random, &present, options.only, cuts), operator_move: action }
    };
    (0..options.rounds).map(one).collect()
}

/// Counts how often each fault and action occurs in the schedule.
fn kinds(schedule: &[Plan]) -> BTreeMap<&'static str, usize> {
    let mut kinds = BTreeMap::new();
    let names = schedule.iter().flat_map(|plan| [Some(plan.fault.name()), plan.operator_move.as_ref().map(Move::name)]);
    names.flatten().for_each(|name| *kinds.entry(name).or_default() += 1);
    kinds
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.operator_move {
            Some(operator_move) => f.pad(&format!("{}; {operator_move}", self.fault)),
            None => f.pad(&self.fault.to_string()),
        }
    }
}
