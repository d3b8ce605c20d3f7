//! Checks that random runs produce every kind of event a minimum number of times. An event that never occurs is not
//! tested.

use crate::cluster::{Counts, Plan, run};
use crate::consensus::Trace;

const SEEDS: u64 = 140;

#[test]
fn random_runs_produce_every_kind_of_event_often_enough() {
    let runs: Vec<Counts> =
        (0..SEEDS).map(|seed| run(Plan::of(seed), Trace::default()).expect("the seed passes").counts).collect();
    let sum = |of: fn(&Counts) -> u64| runs.iter().map(of).sum::<u64>();
    let events = [
        ("drains", sum(|c| c.drains), 23),
        ("drained", sum(|c| c.drained), 18),
        ("undrains", sum(|c| c.undrains), 5),
        ("removes", sum(|c| c.removes), 9),
        ("weight changes", sum(|c| c.weighs), 14),
        ("full disks", sum(|c| c.fulls), 30),
        ("proposals limited by a full disk", sum(|c| c.no_rooms), 150),
        ("slow disks", sum(|c| c.slows), 3),
        ("stops", sum(|c| c.stops), 45),
        ("stops that transferred all leaderships", sum(|c| c.handed_over), 30),
        ("clocks set wrong", sum(|c| c.clocks), 15),
        ("wrong clocks that were detected", sum(|c| c.clock_offs), 8),
        ("leases of worker numbers", sum(|c| c.leases), 300),
    ];
    let too_rare: Vec<_> = events.iter().filter(|(_, times, least)| times < least).collect();
    assert!(
        too_rare.is_empty(),
        "too rare in {SEEDS} seeds (event, count, minimum): {too_rare:?}; all events: {events:?}"
    );
    println!("in {SEEDS} seeds (event, count, minimum): {events:?}");
}
