//! Scenarios in which a voter is absent. Its return costs a snapshot only if it has missed more than the budget for
//! holds, which is about 200 writes here (Raft §3).

use super::scenario::{GROUP, quiet, run_scenario};
use crate::consensus::{Kind, Plan};

/// Crashes node `absent` while node 0 leads, writes, moves the leadership, and checks the number of snapshots that the
/// node installs after its return.
fn assert_installs(absent: usize, writes: usize, installs: u64) {
    // Only these seeds hold the log for voters and have no archive.
    for seed in (1..40).step_by(4) {
        let plan = Plan { entry_bytes_max: 200, ..quiet(seed, Kind::Three) };
        let result = run_scenario(plan, |world| {
            world.lead(0)?;
            world.writes(0, 100)?;
            world.run_for_ms(1_000)?;
            world.crash(absent);
            let leaders = (0..3).filter(|node| *node != absent);
            for leader in leaders.clone() {
                world.lead(leader)?;
                world.writes(leader, writes / 2)?;
            }
            world.run_for_ms(1_000)?;
            assert!(leaders.clone().any(|node| world.view(node, GROUP).is_some_and(|view| view.copies() == 2)));
            world.restart(absent)?;
            world.heal()?;
            assert_eq!(world.installs, installs);
            Ok(())
        });
        result.unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn a_follower_or_a_leader_that_missed_several_windows_of_log_needs_no_snapshot() {
    assert_installs(2, 140, 0);
    assert_installs(0, 140, 0);
}

#[test]
fn a_voter_that_missed_more_than_the_budget_takes_one_snapshot() {
    assert_installs(2, 600, 1);
}
