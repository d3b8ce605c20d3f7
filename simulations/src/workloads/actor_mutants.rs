//! Mutants of the `actor` service, one for each of its guarantees. The bank or checkout workload must detect each.

use crate::cluster::{Plan, Services, run_with};
use crate::consensus::Trace;
use crate::hunt;
use crate::workload::Workload;
use service_actor::Mutant;

fn found(mutant: Mutant) {
    found_in(super::actors(), mutant);
}

/// Also checks that the seed passes without the mutant.
fn found_in((services, workloads): (Services, Vec<Workload>), mutant: Mutant) {
    let run = |seed| run_with(Plan::of(seed), Trace::default(), &services, &workloads);
    let seed = hunt::found(mutant, 30, |seed| mutant.during(|| run(seed)).err());
    run(seed).expect("the seed passes without the mutant");
}

#[test]
fn detects_a_stale_actor_turn_that_is_committed() {
    found(Mutant::CommitStaleTurn);
}

#[test]
fn detects_messages_sent_by_a_turn_that_was_not_committed() {
    found(Mutant::SendWithoutCommit);
}

#[test]
fn detects_a_failed_message_that_keeps_its_effects() {
    found(Mutant::KeepFailedEffects);
}

#[test]
fn detects_a_retry_that_enqueues_its_message_again() {
    found(Mutant::PostAgain);
}

#[test]
fn detects_a_result_that_is_not_stored() {
    found(Mutant::ForgetResult);
}

#[test]
fn detects_a_message_that_overtakes_another() {
    found(Mutant::Overtake);
}

#[test]
fn detects_a_call_that_is_repeated_under_another_id() {
    found(Mutant::CallAgain);
}

#[test]
fn detects_a_runner_that_keeps_old_code() {
    found(Mutant::KeepCode);
}

#[test]
fn detects_a_lost_runner_that_is_not_replaced() {
    found(Mutant::NeverWake);
}

#[test]
fn detects_a_step_whose_calls_get_new_ids() {
    found_in(super::workflows(), Mutant::RenumberStep);
}

#[test]
fn detects_a_run_once_step_that_is_repeated() {
    found_in(super::workflows(), Mutant::RepeatOnce);
}
