//! Checks that each mutant is detected within a given number of seeds. An undetected mutant means that a checker is too
//! weak.

use crate::cluster::{Mutant, Plan, run};
use crate::consensus::Trace;
use crate::hunt;

fn assert_detected(mutant: Mutant, within: u64) {
    assert_detected_in(Plan::of, mutant, within);
}

fn assert_detected_in(plan: impl Fn(u64) -> Plan, mutant: Mutant, within: u64) {
    hunt::find_failing_seed(mutant, within, |seed| run(plan(seed).with_mutant(mutant), Trace::default()).err());
}

#[test]
fn detects_a_replica_destroyed_before_its_removal_is_durable() {
    assert_detected(Mutant::DestroyAtOnce, 200);
}

#[test]
fn detects_old_replica_ids_reused_after_a_disk_loss() {
    assert_detected(Mutant::OldIds, 300);
}

#[test]
fn detects_batches_acknowledged_before_the_fsync() {
    assert_detected(Mutant::AckBeforeSync, 200);
}

#[test]
fn detects_a_node_removed_while_it_holds_replicas() {
    assert_detected(Mutant::RetireAtOnce, 200);
}

#[test]
fn detects_leadership_given_to_drained_or_leaving_nodes() {
    assert_detected(Mutant::LeadDrained, 1000);
}

#[test]
fn detects_a_node_that_keeps_leading_with_a_wrong_clock() {
    // With this plan, some clock is wrong half of the time. Nearly all runs end in a state in which another node could
    // take over the leadership, which the check requires.
    let plan = |seed| Plan { nodes: 3, clock_every_ms: 2_500, faulty_ms: 10_000, ..Plan::of(seed) };
    assert_detected_in(plan, Mutant::ClockUnheeded, 500);
}

#[test]
fn detects_a_removed_node_that_registers_again() {
    assert_detected(Mutant::LetInAgain, 2000);
}

#[test]
fn detects_entries_applied_out_of_order() {
    assert_detected(Mutant::ApplyOutOfOrder, 200);
}

#[test]
fn detects_a_move_that_drops_the_last_entries() {
    assert_detected(Mutant::MoveDropsTail, 200);
}

#[test]
fn detects_a_damaged_log_that_is_truncated_and_trusted() {
    assert_detected_in(
        |seed| Plan { faulty_ms: 10_000, disk_every_ms: 1_000, ..Plan::calm(seed, 3) },
        Mutant::CutDamage,
        200,
    );
}

#[cfg(feature = "mutants")]
#[test]
fn detects_a_log_purged_up_to_the_applied_index() {
    assert_detected(Mutant::PurgeToApplied, 200);
}
