//! Searches for stale lease reads (Raft §6). Each case needs its own scenario, run over many seeds, because random
//! faults find almost none. The clocks here do not drift, and only the rules shorten a lease.

use super::scenario::{GROUP, quiet, run_scenario};
use crate::consensus::checkers::Violation;
use crate::consensus::faults::REFUSED;
use crate::consensus::{Kind, Plan, Sabotage, World};
use cluster::consensus::{Input, Mutant};

const SEEDS: u64 = 40;

fn plan(seed: u64) -> Plan {
    Plan { leases: true, turn_us_max: 20, flush_every_ms: 1_000, ..quiet(seed, Kind::Leases) }
}

/// Asserts that every seed passes with all rules, and that at least one finds a stale read without the rule.
fn assert_finds_stale_read(
    without: impl Fn(Plan) -> Plan,
    scenario: impl Fn(&mut World) -> Result<(), Violation> + Copy,
) {
    let mut found = 0;
    for seed in 0..SEEDS {
        if let Err(why) = run_scenario(plan(seed), scenario) {
            panic!("seed {seed} fails even with all rules: {why}");
        }
        let mutated = without(plan(seed));
        if mutated.mutant.is_none() || cfg!(feature = "mutants") {
            found += u64::from(run_scenario(mutated, scenario).is_err_and(|why| why.contains("stale read")));
        }
    }
    let mutant_is_disabled = cfg!(not(feature = "mutants")) && without(plan(0)).mutant.is_some();
    println!("stale reads in {found} of {SEEDS} seeds");
    assert!(mutant_is_disabled || found > 0, "no seed found a stale read without the rule");
}

impl World {
    /// Performs a read at `node`, whose heartbeat round renews its lease.
    fn renew(&mut self, node: usize) -> Result<(), Violation> {
        self.read(node, GROUP);
        self.run_for_ms(8)
    }

    fn has_lease(&self, node: usize) -> bool {
        let (node, now) = (&self.nodes[node], self.now);
        node.core.as_ref().is_some_and(|core| core.lease(GROUP, node.clock(now)).is_some())
    }

    /// For `ms` milliseconds, attempts lease reads at `node` and writes at any other leader.
    fn race(&mut self, node: usize, ms: u64) -> Result<(), Violation> {
        for _ in 0..ms / 4 {
            for other in (0..self.nodes.len()).filter(|other| *other != node) {
                if self.leads(other) {
                    self.write(other, GROUP);
                }
            }
            self.lease_read_at(node, GROUP);
            self.run_for_ms(4)?;
        }
        Ok(())
    }

    /// Partitions two nodes from each other for the rest of the scenario.
    fn partition(&mut self, a: usize, b: usize) {
        let until = self.in_ms(60_000);
        self.network.cut(a, b, until);
        self.network.cut(b, a, until);
    }
}

/// tikv#15035: B is cut off; A renews its lease with C; C restarts at once and votes for B.
#[test]
fn detects_a_restarted_voter_that_votes_during_the_lease_it_granted() {
    assert_finds_stale_read(
        |plan| plan.with_mutant(Mutant::NoRefusal),
        |world| {
            world.lead(0)?;
            world.run_for_ms(500)?;
            world.partition(0, 1);
            let ms = 700 + world.rng.below(900);
            for _ in 0..ms / 10 {
                world.renew(0)?;
                world.run_for_ms(2)?;
            }
            world.renew(0)?;
            world.crash(2);
            world.partition(0, 2);
            world.restart(2)?;
            world.race(0, 900)
        },
    );
}

/// A paused voter resumes, acknowledges the queued heartbeats, catches up on its missed ticks and then votes.
#[test]
fn detects_a_resumed_voter_that_votes_during_the_lease_it_granted() {
    assert_finds_stale_read(
        |plan| plan.with_mutant(Mutant::TickDebt),
        |world| {
            world.lead(0)?;
            world.run_for_ms(500)?;
            world.partition(0, 1);
            let ms = world.rng.below(600);
            world.run_for_ms(ms)?;
            // The pause is longer than an election timeout, but short enough that the leader still counts the voter as
            // active.
            let pause = 650 + world.rng.below(350);
            world.pause_for_ms(2, pause);
            world.run_for_ms(pause - 5)?;
            world.read(0, GROUP);
            for _ in 0..200 {
                world.run_until(world.now + 100_000)?;
                if world.has_lease(0) {
                    break;
                }
            }
            world.partition(0, 2);
            world.race(0, 900)
        },
    );
}

/// A delayed `MsgTimeoutNow` forces an election regardless of any lease.
#[test]
fn detects_a_late_timeout_now_message_that_forces_an_election_during_a_lease() {
    assert_finds_stale_read(
        |plan| plan.with_mutant(Mutant::LeaseAfterTransfer),
        |world| {
            world.lead(0)?;
            world.run_for_ms(500)?;
            let pause = 800 + world.rng.below(400);
            world.pause_for_ms(1, pause);
            let to = world.replica(1);
            world.input(0, Input::Transfer { group: GROUP, to });
            for _ in 0..(pause - 10) / 10 {
                world.renew(0)?;
                world.run_for_ms(2)?;
            }
            world.renew(0)?;
            world.partition(0, 1);
            world.partition(0, 2);
            world.race(0, 900)
        },
    );
}

/// A leader is paused, and on resuming uses a clock reading from before it drained its inbox.
#[test]
fn detects_a_resumed_leader_that_trusts_a_clock_reading_from_before_its_pause() {
    assert_finds_stale_read(
        |plan| plan.with_sabotage(Sabotage::OldNow),
        |world| {
            world.lead(0)?;
            world.run_for_ms(500)?;
            world.renew(0)?;
            let pause = 2_500 + world.rng.below(500);
            world.pause_for_ms(0, pause);
            world.lease_read_at(0, GROUP);
            world.partition(0, 1);
            world.partition(0, 2);
            world.race(0, pause + 300)
        },
    );
}

/// Both followers conclude that the leader is down, although it is only cut off from them.
#[test]
fn detects_followers_that_elect_a_new_leader_during_the_old_leaders_lease() {
    assert_finds_stale_read(
        |plan| plan.with_mutant(Mutant::ForgetUnderLease),
        |world| {
            world.lead(0)?;
            world.run_for_ms(500)?;
            world.renew(0)?;
            for follower in [1, 2] {
                world.partition(0, follower);
                world.dial_fails(follower, 0, REFUSED, world.in_ms(5));
            }
            world.race(0, 900)
        },
    );
}

/// The mutant's lease is 50 % too long.
#[test]
fn a_lease_longer_than_an_election_timeout_serves_stale_reads() {
    assert_finds_stale_read(
        |plan| plan.with_mutant(Mutant::LeaseTooLong),
        |world| {
            world.lead(0)?;
            world.run_for_ms(500)?;
            world.renew(0)?;
            world.partition(0, 1);
            world.partition(0, 2);
            world.race(0, 1_500)
        },
    );
}
