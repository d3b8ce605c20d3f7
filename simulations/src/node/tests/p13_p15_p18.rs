//! Tests of the group's clock (P13), of sweeps (P15) and of what the log may purge (P18).

use super::scenario::{PROBE, Scenario};
use crate::node::Plan;
use crate::node::calls::Kind;
use crate::node::world::{Event, MS};

const SECOND_NS: i64 = 1_000_000_000;

#[test]
fn p13_setting_the_clock_ahead_does_not_expire_anything_immediately() {
    let mut scenario = Scenario::new();
    let client = scenario.bare("alice");
    let before = scenario.add(client, Kind::Lend { ttl_ms: 60_000 }, "e").now_ns;
    scenario.world.clocks.wall_off_ns += 86_400 * SECOND_NS;
    for _ in 0..200 {
        assert_eq!(scenario.look("alice", "e").lent.len(), 1);
    }
    let now_ns = scenario.add(client, Kind::Append, "e").now_ns;
    assert!(now_ns - before < 2 * SECOND_NS, "the group's clock jumped {} ns", now_ns - before);
}

#[test]
fn p13_the_clock_never_goes_back_not_even_over_restarts() {
    let mut scenario = Scenario::new();
    let client = scenario.bare("alice");
    let mut last = 0;
    for _ in 0..6 {
        let position = scenario.add(client, Kind::Lend { ttl_ms: 1 }, "e");
        assert!(position.now_ns >= last, "the clock went back to {} from {last}", position.now_ns);
        last = position.now_ns;
        scenario.world.clocks.wall_off_ns -= 3_600 * SECOND_NS;
        // Restart twice, because the first view that is opened after a restart also writes a high-water mark.
        scenario.restart();
        scenario.add(client, Kind::Append, "other");
        scenario.restart();
    }
}

#[test]
fn p13_a_query_after_a_restart_sees_no_time_earlier_than_the_last_commit() {
    let mut scenario = Scenario::new();
    let client = scenario.bare("alice");
    scenario.run_ms(1000);
    let committed = scenario.add(client, Kind::Append, "e").now_ns;
    scenario.world.clocks.wall_off_ns -= 3_600 * SECOND_NS;
    // Nothing was flushed since the bootstrap, so the restart reads the high-water marks that the bootstrap wrote.
    scenario.restart();
    assert!(scenario.look("alice", "e").now_ns >= committed);
}

#[test]
fn p15_one_sweep_deletes_all_expired_rows_in_small_batches_and_calls_run_in_between() {
    let mut scenario = Scenario::new();
    let client = scenario.bare("alice");
    let calls: Vec<usize> =
        (0..2000).map(|n| scenario.begin(client, Kind::Lend { ttl_ms: 1 }, &format!("e{n}"))).collect();
    calls.into_iter().for_each(|call| drop(scenario.end(call)));
    scenario.run_ms(10);
    assert_eq!(scenario.leftover_rows(), 2 * 2000, "each call must leave a row and an expiry index entry");
    scenario.world.plan.sweep_every_ms = 3_600_000;
    scenario.world.at(0, Event::Sweep(scenario.world.lives));
    scenario.add(client, Kind::Append, "e");
    let mut before = scenario.leftover_rows();
    assert!(before > 2000, "the call must not wait for most of the sweep");
    let until = scenario.world.now + 500 * MS;
    while before > 0 {
        assert!(scenario.world.now < until, "{before} expired rows were not swept in time");
        scenario.world.run_until(scenario.world.now + 10, |_| false).expect("no checker fails");
        let left = scenario.leftover_rows();
        assert!(before - left <= 2 * 256, "one sweep entry deleted too many rows: {}", before - left);
        before = left;
    }
}

#[test]
fn p15_sessions_expire_ten_minutes_after_their_last_call_even_on_an_idle_shard() {
    let mut scenario = Scenario::with(Plan { sweep_every_ms: 1000, ..Plan::quiet() });
    for _ in 0..40 {
        let client = scenario.session("alice");
        let calls: Vec<usize> = (0..10).map(|_| scenario.begin(client, Kind::Append, "e")).collect();
        calls.into_iter().for_each(|call| drop(scenario.end(call)));
    }
    assert!(scenario.leftover_rows() > 256);
    // No call reaches the shard after this restart, so it must find the expired sessions by itself.
    scenario.restart();
    scenario.run_ms(2_000);
    scenario.world.sleep(11 * 60_000 * MS);
    scenario.run_ms(10_000);
    assert_eq!(scenario.leftover_rows(), 0);
}

#[test]
fn p18_the_log_purges_only_entries_whose_state_is_flushed() {
    let mut scenario = Scenario::with(Plan { window_bytes_max: 8 << 10, ..Plan::quiet() });
    let client = scenario.bare("alice");
    for _ in 0..120 {
        scenario.add(client, Kind::Fill { rows: 2, bytes: 200 }, "e");
    }
    assert_eq!(scenario.world.counts.purges, 0, "the log purged entries whose state was not flushed");
    scenario.restart();
    assert_eq!(scenario.look("alice", "e").len, 120);
    scenario.world.plan.flush_every_ms = 50;
    scenario.world.at(0, Event::Flush(scenario.world.lives));
    for _ in 0..120 {
        scenario.add(client, Kind::Fill { rows: 2, bytes: 200 }, "e");
    }
    assert!(scenario.world.counts.purges > 0, "nothing was purged");
    for _ in 0..3 {
        scenario.restart();
        assert_eq!(scenario.look("alice", "e").len, 240);
        assert!(scenario.world.process_mut().stores[&PROBE.1].state().applied.0 > 100);
    }
}
