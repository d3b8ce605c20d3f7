use crate::cluster::{Plan, run};
use crate::consensus::Trace;

const SEEDS: u64 = if cfg!(feature = "long-tests") { 100 } else { 25 };

#[test]
fn random_seeds_pass_all_checks() {
    for seed in 0..SEEDS {
        let plan = Plan::of(seed);
        if let Err(why) = run(plan.clone(), Trace::default()) {
            panic!("seed {seed}: {why}\n{plan:?}\nreplay: cargo xtask simulate --world cluster --seed {seed} --trace");
        }
    }
}

#[test]
fn a_node_that_knows_only_removed_nodes_learns_meta_from_one_that_contacts_it() {
    run(Plan { disk_every_ms: 0, ..Plan::of(17_770_574) }, Trace::default()).expect("the node registers again");
}
