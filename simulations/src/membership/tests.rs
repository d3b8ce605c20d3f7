//! Runs the search on the real rules, and on mutants that recreate earlier faults.

use super::search::search;
use super::state::Mutant;

fn assert_no_fault(sizes: impl IntoIterator<Item = usize>, factor: u8) {
    for nodes in sizes {
        // Each further disturbance multiplies the states by about 30.
        let depth = if cfg!(feature = "long-tests") && nodes <= 3 { 3 } else { 2 };
        let states = search(nodes, factor, depth, None).unwrap_or_else(|why| panic!("{nodes} nodes: {why}"));
        println!("{nodes} nodes, factor {factor}, depth {depth}: {states} states");
    }
}

#[test]
fn three_replicas_on_up_to_three_nodes_stay_safe_and_converge() {
    assert_no_fault(1..=3, 3);
}

#[test]
fn three_replicas_on_four_nodes_stay_safe_and_converge() {
    assert_no_fault([4], 3);
}

#[test]
fn three_replicas_on_five_nodes_stay_safe_and_converge() {
    assert_no_fault([5], 3);
}

#[test]
fn one_two_or_five_replicas_stay_safe_and_converge() {
    assert_no_fault([3], 1);
    assert_no_fault([3], 2);
    assert_no_fault([5], 5);
}

#[test]
fn the_search_finds_every_mutant() {
    let cases = [
        (Mutant::RetireAllAtOnce, 3, "has not converged"),
        (Mutant::ForgetWrongRows, 3, "wrong rows is the only copy"),
        (Mutant::OverlookPendingChange, 2, "would rebuild"),
    ];
    for (mutant, nodes, fault) in cases {
        let why = search(nodes, 3, 2, Some(mutant)).expect_err("the mutant must be found");
        assert!(why.contains(fault), "{mutant:?}: {why}");
    }
}
