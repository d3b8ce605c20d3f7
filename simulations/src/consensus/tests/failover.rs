//! Scenarios for early elections (P37, Raft §11). A leader that has crashed must be replaced quickly and in one term,
//! and a leader that lives must keep its term.

use super::scenario::{GROUP, quiet, run_scenario};
use crate::consensus::checkers::Violation;
use crate::consensus::faults::REFUSED;
use crate::consensus::world::MS;
use crate::consensus::{Kind, World};
use cluster::consensus::{FailedDial, Mutant};

const SEEDS: u64 = 40;

/// Asserts that every seed passes with all rules, and that at least one fails with the mutant. The scenario begins
/// with an idle group that node 0 leads.
fn assert_detects(mutant: Mutant, kind: Kind, scenario: impl Fn(&mut World) -> Result<(), Violation>) {
    let scenario = |world: &mut World| {
        world.lead(0)?;
        let ms = world.rng.between(500, 750);
        world.run_for_ms(ms)?;
        scenario(world)
    };
    for seed in 0..SEEDS {
        if let Err(why) = run_scenario(quiet(seed, kind), scenario) {
            panic!("seed {seed} fails even with all rules: {why}");
        }
    }
    let fails = |seed| run_scenario(quiet(seed, kind).with_mutant(mutant), scenario).is_err();
    assert!(!cfg!(feature = "mutants") || (0..SEEDS).any(fails), "{mutant:?} was not detected");
}

impl World {
    /// Ends a node's process. The others notice that soon after its last messages have arrived.
    fn kill(&mut self, node: usize) {
        self.crash(node);
        for other in 0..self.nodes.len() {
            let when = self.now + (self.plan.delay_us.1 + self.rng.below(5_000)) * 1000;
            self.dial_fails(other, node, REFUSED, when);
        }
    }

    /// The highest term of any running replica.
    fn term(&self) -> u64 {
        (0..self.nodes.len()).filter_map(|node| self.view(node, GROUP)).map(|view| view.term.0).max().unwrap_or(0)
    }

    /// Fails unless some leader has committed an entry of its term within `ms`.
    fn serves_within(&mut self, ms: u64) -> Result<(), Violation> {
        for _ in 0..ms {
            self.run_for_ms(1)?;
            if self.leader(GROUP).is_some_and(|(_, view)| view.serving) {
                return Ok(());
            }
        }
        Err(format!("no leader serves after {ms} ms"))
    }

    /// Runs `steps`, and fails unless the term rose by exactly `elections`.
    fn expect_elections(
        &mut self,
        elections: u64,
        steps: impl FnOnce(&mut World) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        let before = self.term();
        steps(self)?;
        self.run_for_ms(1_500)?;
        let held = self.term() - before;
        if held == elections { Ok(()) } else { Err(format!("{held} elections instead of {elections}")) }
    }

    /// Commits a write that node 2 does not get, so that only node 1 can succeed node 0.
    fn leave_node_2_behind(&mut self) -> Result<(), Violation> {
        self.network.cut(0, 2, self.in_ms(1_000));
        self.writes(0, 2)
    }
}

#[test]
fn a_killed_leader_is_replaced_in_one_term() {
    for kind in [Kind::Three, Kind::Five] {
        assert_detects(Mutant::CampaignTogether, kind, |world| {
            world.expect_elections(1, |world| {
                world.kill(0);
                world.serves_within(150)
            })
        });
    }
}

#[test]
fn a_pre_vote_is_repeated_for_a_voter_that_notices_the_crash_late() {
    assert_detects(Mutant::CampaignOnce, Kind::Three, |world| {
        world.leave_node_2_behind()?;
        world.crash(0);
        world.dial_fails(1, 0, REFUSED, world.in_ms(5));
        world.dial_fails(2, 0, REFUSED, world.in_ms(130));
        world.serves_within(350)
    });
}

#[test]
fn a_voter_that_has_just_started_votes_once_its_leader_is_down() {
    assert_detects(Mutant::KeepRefusingVotes, Kind::Three, |world| {
        world.crash(2);
        world.restart(2)?;
        world.run_for_ms(300)?;
        world.leave_node_2_behind()?;
        world.kill(0);
        world.serves_within(250)
    });
}

/// The leader loses power, so it is not reported as down. The long delays make the two survivors split their votes in
/// some seeds.
#[test]
fn an_election_with_a_split_vote_is_retried_before_the_election_timeout() {
    assert_detects(Mutant::WaitAfterSplitVote, Kind::Three, |world| {
        world.plan.delay_us = (20_000, 20_001);
        let (term, give_up) = (world.term(), world.in_ms(3_000));
        world.crash(0);
        while world.term() == term && world.now < give_up {
            world.run_for_ms(1)?;
        }
        world.serves_within(450)
    });
}

/// With slow disks the election takes so long that every voter gets its chance to campaign early. It still ends within
/// the election timeout, even if reordered messages make a voter fsync twice.
#[test]
fn an_election_on_slow_disks_is_not_interrupted() {
    assert_detects(Mutant::InterruptElections, Kind::Three, |world| {
        world.plan.sync_us = (130_000, 140_000);
        world.expect_elections(1, |world| {
            world.kill(0);
            world.serves_within(1_200)
        })
    });
}

#[test]
fn a_replica_without_a_quorum_falls_back_to_its_election_timeout() {
    assert_detects(Mutant::CampaignForEver, Kind::Three, |world| {
        world.kill(0);
        world.kill(1);
        world.run_for_ms(2_000)?;
        let before = world.messages;
        world.run_for_ms(6_000)?;
        // At most ten election timeouts have passed, and each sends two pre-votes.
        let sent = world.messages - before;
        if sent <= 20 { Ok(()) } else { Err(format!("{sent} messages were sent, expected at most 20")) }
    });
}

/// All of the leader's connections break at once, and the new ones are reset or time out.
#[test]
fn resets_and_a_slow_leader_cause_no_election() {
    assert_detects(Mutant::DownWithoutRefusal, Kind::Three, |world| {
        world.expect_elections(0, |world| {
            for round in 0..6 {
                world.writes(0, 100)?;
                match round % 2 {
                    0 => world.isolate(0, world.in_ms(200)),
                    _ => world.pause_for_ms(0, 400),
                }
                let reset = FailedDial { is_refused: false, has_inbound: false };
                [1, 2].into_iter().for_each(|node| world.dial_fails(node, 0, reset, world.in_ms(5)));
                world.run_for_ms(700)?;
            }
            Ok(())
        })
    });
}

/// A firewall rejects connections to the leader, or the leader has closed its listener in order to stop.
#[test]
fn a_leader_that_can_only_dial_out_causes_no_election() {
    assert_detects(Mutant::DownDespiteInbound, Kind::Three, |world| {
        world.expect_elections(0, |world| {
            let one_way = FailedDial { is_refused: true, has_inbound: true };
            [1, 2].into_iter().for_each(|node| world.dial_fails(node, 0, one_way, world.in_ms(5)));
            Ok(())
        })
    });
}

/// One follower's link to the leader flaps, in one direction or in both. Each time, the follower concludes that the
/// leader is down.
#[test]
fn a_flapping_follower_causes_no_election() {
    assert_detects(Mutant::SkipPreVote, Kind::Three, |world| {
        world.expect_elections(0, |world| {
            for _ in 0..6 {
                let until = world.now + world.rng.between(10, 1_500) * MS;
                world.network.cut(0, 2, until);
                if world.rng.chance(500) {
                    world.network.cut(2, 0, until);
                }
                world.dial_fails(2, 0, REFUSED, world.in_ms(5));
                world.run_until(until)?;
                let writes = world.rng.below(60) as usize;
                world.writes(0, writes)?;
            }
            Ok(())
        })
    });
}

#[test]
fn wrong_reports_at_different_times_that_the_leader_is_down_cause_no_election() {
    assert_detects(Mutant::CampaignDespiteLeader, Kind::Three, |world| {
        world.expect_elections(0, |world| {
            for node in [1, 2, 1, 2] {
                world.dial_fails(node, 0, REFUSED, world.now);
                world.run_for_ms(320)?;
            }
            Ok(())
        })
    });
}

/// Each node transfers its leadership before it stops, so the transfers are the only elections.
#[test]
fn a_rolling_restart_causes_no_further_election() {
    assert_detects(Mutant::ForgetAnyLeader, Kind::Five, |world| {
        for node in 0..2 {
            world.lead(node + 1)?;
            world.expect_elections(0, |world| {
                world.kill(node);
                world.run_for_ms(500)?;
                world.restart(node)
            })?;
        }
        Ok(())
    });
}
