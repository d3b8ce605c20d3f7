use super::{all, services};
use crate::cluster::{Plan, run_with};
use crate::consensus::Trace;

#[test]
fn the_same_seed_gives_the_same_trace_byte_for_byte() {
    for seed in if cfg!(feature = "long-tests") { vec![0, 3] } else { vec![3] } {
        let run = || run_with(Plan::of(seed), Trace::kept(), &services(), &all()).expect("the seed passes");
        let traces: Vec<_> = (0..3).map(|_| run()).collect();
        assert!(traces[0].counts.calls > 100, "{:?}", traces[0].counts);
        for other in &traces[1..] {
            let lines = |report: &crate::cluster::Report| report.trace.clone().unwrap_or_default();
            let (one, two) = (lines(&traces[0]), lines(other));
            let differs = one.lines().zip(two.lines()).find(|(a, b)| a != b);
            assert_eq!(differs, None, "seed {seed}");
            assert_eq!(traces[0].trace_hash, other.trace_hash);
        }
    }
}

#[test]
fn random_seeds_pass_all_checks() {
    for seed in 0..if cfg!(feature = "long-tests") { 20 } else { 3 } {
        let plan = Plan::of(seed);
        if let Err(why) = run_with(plan.clone(), Trace::default(), &services(), &all()) {
            panic!("seed {seed}: {why}\n{plan:?}\nreplay: cargo xtask simulate --world services --seed {seed} --trace");
        }
    }
}

#[test]
fn a_declared_trigger_handles_each_of_its_changes_once() {
    let (services, _) = super::apps();
    let workloads = [crate::workload::Workload::new("triggers", super::declared_triggers::run).within_ms(120_000)];
    for seed in 0..if cfg!(feature = "long-tests") { 30 } else { 2 } {
        if let Err(why) = run_with(Plan::of(seed), Trace::default(), &services, &workloads) {
            panic!("seed {seed}: {why}");
        }
    }
}

#[test]
fn end_users_and_functions_write_once_and_get_their_first_reply() {
    let (services, workloads) = super::apps();
    for seed in 0..if cfg!(feature = "long-tests") { 60 } else { 5 } {
        if let Err(why) = run_with(Plan::of(seed), Trace::default(), &services, &workloads) {
            panic!("seed {seed}: {why}\nreplay: cargo xtask simulate --world apps --seed {seed} --trace");
        }
    }
}

#[test]
fn a_bank_of_actors_preserves_its_total_and_gives_retries_the_same_reply() {
    let (services, workloads) = super::actors();
    for seed in 0..if cfg!(feature = "long-tests") { 60 } else { 3 } {
        if let Err(why) = run_with(Plan::of(seed), Trace::default(), &services, &workloads) {
            panic!("seed {seed}: {why}\nreplay: cargo xtask simulate --world actors --seed {seed} --trace");
        }
    }
}

#[test]
fn workflows_end_and_their_steps_take_effect_once() {
    let (services, workloads) = super::workflows();
    // With seed 6, a node whose clock is a day ahead runs a turn.
    for seed in if cfg!(feature = "long-tests") { (0..60).collect() } else { vec![0, 1, 2, 6] } {
        if let Err(why) = run_with(Plan::of(seed), Trace::default(), &services, &workloads) {
            panic!("seed {seed}: {why}\nreplay: cargo xtask simulate --world workflows --seed {seed} --trace");
        }
    }
}

#[test]
fn conversions_are_exact_under_concurrent_writes_and_lost_leaders() {
    // The workload lowers the limits of `db` for its thread, which no other test may share.
    let seeds = std::thread::spawn(|| {
        let workloads = [crate::workload::Workload::new("conversions", super::conversions::run).within_ms(120_000)];
        for seed in 0..if cfg!(feature = "long-tests") { 12 } else { 2 } {
            if let Err(why) = run_with(Plan::of(seed), Trace::default(), &super::apps().0, &workloads) {
                panic!("seed {seed}: {why}");
            }
        }
    });
    seeds.join().unwrap();
}

#[test]
fn deletions_are_whole_under_concurrent_writes_and_lost_leaders() {
    run_with_low_limits(|| crate::workload::Workload::new("deletions", super::deletions::run));
}

#[test]
fn records_keep_their_files_and_numbers_through_deletions_and_lost_leaders() {
    run_with_low_limits(|| crate::workload::Workload::new("record_files", super::record_files::run));
}

#[test]
fn renames_fail_no_call_and_lose_no_write_when_nodes_are_lost() {
    run_with_low_limits(|| crate::workload::Workload::new("renames", super::renames::run));
}

#[test]
fn a_deleted_user_loses_all_records_and_the_next_user_of_the_id_none() {
    run_with_low_limits(|| crate::workload::Workload::new("user_tables", super::user_tables::run));
}

#[test]
fn every_record_gets_the_vector_of_its_latest_text() {
    let services: crate::cluster::Services = std::sync::Arc::new(super::vectors::services);
    // A lease may have to expire, and the job waits after each failure of the model.
    let workloads = [crate::workload::Workload::new("vectors", super::vectors::run).within_ms(300_000)];
    for seed in 0..if cfg!(feature = "long-tests") { 30 } else { 3 } {
        if let Err(why) = run_with(Plan::of(seed), Trace::default(), &services, &workloads) {
            panic!("seed {seed}: {why}");
        }
    }
}

/// Runs a workload that lowers the limits of `db` for its thread, which no other test may share.
fn run_with_low_limits(workload: fn() -> crate::workload::Workload) {
    let seeds = std::thread::spawn(move || {
        let (workloads, of_apps) = ([workload().within_ms(120_000)], super::apps().0);
        let services: crate::cluster::Services =
            std::sync::Arc::new(move || of_apps().into_iter().chain([services::space::service()]).collect());
        for seed in 0..if cfg!(feature = "long-tests") { 12 } else { 2 } {
            if let Err(why) = run_with(Plan::of(seed), Trace::default(), &services, &workloads) {
                panic!("seed {seed}: {why}");
            }
        }
    });
    seeds.join().unwrap();
}

#[test]
fn detects_that_transactions_without_read_checks_are_not_serializable() {
    let unchecked = crate::workload::Workload::new("unchecked", |run| super::transactions::run_with_checks(run, false));
    let why = run_with(Plan::of(0), Trace::default(), &super::apps().0, &[unchecked])
        .map(drop)
        .expect_err("transactions without read checks must fail the workload");
    assert!(why.to_string().contains("not serializable"), "{why}");
}

#[test]
fn no_row_is_seen_by_another_account() {
    crate::Simulation::of(|| vec![::services::cache::service()]).clients(1, super::accounts::run).seeds(5).check();
}

/// The queue workload is not in `all`, because adding it would change what the fixed seeds in the tests below
/// reproduce.
#[test]
fn a_work_queue_loses_no_job() {
    // The jobs of a lost consumer are redelivered only after its lease expires.
    let workloads = [crate::workload::Workload::new("queue", super::queue::run).within_ms(60_000)];
    for seed in 0..if cfg!(feature = "long-tests") { 40 } else { 5 } {
        run_with(Plan::of(seed), Trace::default(), &services(), &workloads)
            .unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn chains_of_messages_keep_their_order_with_and_without_local_delivery() {
    for seed in 0..if cfg!(feature = "long-tests") { 60 } else { 6 } {
        super::chains::run(Plan::of(seed)).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn timers_fire_under_a_leader_whose_clock_started_a_day_behind_and_was_corrected() {
    run_with(Plan::of(107), Trace::default(), &services(), &all()).expect("all timers fire");
}

fn storm(seed: u64) {
    let (plan, workloads) = super::storm(seed);
    run_with(plan, Trace::default(), &services(), &workloads).expect("the seed passes");
}

#[test]
fn a_group_recovers_after_losing_its_only_replica_that_is_not_being_removed() {
    storm(38);
}

#[test]
fn no_call_runs_twice_when_one_of_two_nodes_starts_with_its_clock_a_day_ahead() {
    storm(74);
}
