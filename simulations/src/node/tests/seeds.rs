use crate::consensus::Trace;
use crate::node::{Counts, Plan, run};

const SEEDS: u64 = if cfg!(feature = "long-tests") { 200 } else { 24 };

#[test]
fn random_seeds_pass_and_produce_every_kind_of_event() {
    let mut all = Counts::default();
    for seed in 0..SEEDS {
        let plan = Plan::of(seed);
        let report = run(plan.clone(), Trace::default());
        let report = report.unwrap_or_else(|why| {
            panic!("seed {seed}: {why}\n{plan:?}\nreplay: cargo xtask simulate --world node --seed {seed} --trace")
        });
        all += report.counts;
    }
    let events = [
        all.crashes,
        all.failed_opens,
        all.fatals,
        all.terms,
        all.purges,
        all.proposals_lost,
        all.shards_dropped,
        all.refused,
        all.not_run,
        all.unknown,
        all.repeated,
        all.late_copies,
        all.forged,
        all.panics,
        all.queries,
    ];
    assert!(events.iter().all(|count| *count > SEEDS / 8), "every kind of event must occur often enough: {all:?}");
}
