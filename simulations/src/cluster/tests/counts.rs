//! Checks that random runs produce every kind of event a minimum number of times. An event that never occurs is not
//! tested.

use crate::cluster::{Counts, Plan, run};
use crate::consensus::Trace;

const SEEDS: u64 = 90;

#[test]
fn random_runs_produce_every_kind_of_event_often_enough() {
    let runs: Vec<Counts> =
        (0..SEEDS).map(|seed| run(Plan::of(seed), Trace::default()).expect("clean").counts).collect();
    let sum = |of: fn(&Counts) -> u64| runs.iter().map(of).sum::<u64>();
    let met = [
        ("drains", sum(|c| c.drains), 23),
        ("drained", sum(|c| c.drained), 18),
        ("undrains", sum(|c| c.undrains), 5),
        ("removes", sum(|c| c.removes), 9),
        ("weighs", sum(|c| c.weighs), 14),
        ("full disks", sum(|c| c.fulls), 30),
        ("refused for want of room", sum(|c| c.no_rooms), 150),
        ("slow disks", sum(|c| c.slows), 3),
        ("stops", sum(|c| c.stops), 45),
        ("stops that handed over", sum(|c| c.handed_over), 30),
        ("clocks set wrong", sum(|c| c.clocks), 15),
        ("clocks found off", sum(|c| c.clock_offs), 8),
        ("worker numbers", sum(|c| c.leases), 300),
    ];
    let seldom: Vec<_> = met.iter().filter(|(_, times, least)| times < least).collect();
    assert!(seldom.is_empty(), "in {SEEDS} seeds, and at least: {seldom:?} of {met:?}");
    println!("in {SEEDS} seeds, and at least: {met:?}");
}
