//! Checks that each mutant is detected within a given number of seeds. An undetected mutant means that a checker is too
//! weak.

use crate::cluster::{Mutant, Plan, run};
use crate::consensus::Trace;
use crate::hunt;

fn found(mutant: Mutant, within: u64) {
    found_in(Plan::of, mutant, within);
}

fn found_in(plan: impl Fn(u64) -> Plan, mutant: Mutant, within: u64) {
    hunt::found(mutant, within, |seed| run(plan(seed).with_mutant(mutant), Trace::default()).err());
}

#[test]
fn a_replica_destroyed_when_it_is_to_leave() {
    found(Mutant::DestroyAtOnce, 200);
}

#[test]
fn a_lost_disk_that_comes_back_under_old_ids() {
    found(Mutant::OldIds, 300);
}

#[test]
fn batches_acknowledged_before_the_fsync() {
    found(Mutant::AckBeforeSync, 200);
}

#[test]
fn a_node_removed_while_replicas_are_on_it() {
    found(Mutant::RetireAtOnce, 200);
}

#[test]
fn groups_led_by_nodes_that_are_to_go() {
    found(Mutant::LeadDrained, 1000);
}

#[test]
fn a_node_that_leads_by_a_clock_that_is_off() {
    // Clocks are wrong half of the time, and nearly all worlds end so that others could lead.
    let plan = |seed| Plan { nodes: 3, clock_every_ms: 2_500, faulty_ms: 10_000, ..Plan::of(seed) };
    found_in(plan, Mutant::ClockUnheeded, 500);
}

#[test]
fn a_removed_node_that_is_let_in_again() {
    found(Mutant::LetInAgain, 2000);
}

#[test]
fn entries_applied_out_of_order() {
    found(Mutant::ApplyOutOfOrder, 200);
}

#[test]
fn a_move_that_drops_the_last_entries() {
    found(Mutant::MoveDropsTail, 200);
}

#[test]
fn a_damaged_log_that_is_cut_and_believed() {
    found_in(|seed| Plan { faulty_ms: 10_000, disk_every_ms: 1_000, ..Plan::calm(seed, 3) }, Mutant::CutDamage, 200);
}

#[cfg(feature = "mutants")]
#[test]
fn a_log_purged_up_to_what_is_applied() {
    found(Mutant::PurgeToApplied, 200);
}
