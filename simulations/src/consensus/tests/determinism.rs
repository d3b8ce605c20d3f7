use crate::consensus::{Plan, Trace, run};

#[test]
fn the_same_seed_gives_the_same_trace_byte_for_byte() {
    for seed in 0..8 {
        let traces: Vec<_> = (0..3).map(|_| run(Plan::of(seed), Trace::kept()).expect("the seed passes")).collect();
        assert!(traces[0].trace.as_ref().is_some_and(|trace| trace.len() > 10_000));
        for other in &traces[1..] {
            assert_eq!(traces[0].trace, other.trace, "seed {seed}");
            assert_eq!(traces[0].trace_hash, other.trace_hash);
        }
    }
}

/// Raft §7: the library's own election timeouts use the thread's random generator, so with them a seed is not
/// reproducible.
#[cfg(feature = "mutants")]
#[test]
fn runs_are_not_reproducible_without_our_own_election_timeouts() {
    let plan = || Plan::of(0).with_mutant(cluster::consensus::Mutant::RandomTimeouts);
    let hashes: std::collections::BTreeSet<_> =
        (0..4).map(|_| run(plan(), Trace::default()).map_or(0, |report| report.trace_hash)).collect();
    assert!(hashes.len() > 1);
}
