//! Mutants of the `actor` service, one for each of its guarantees. One of its workloads must detect each.

use crate::cluster::{Plan, Services, run_with};
use crate::consensus::Trace;
use crate::hunt;
use crate::workload::Workload;
use service_actor::Mutant;

fn assert_detected(mutant: Mutant) {
    let (services, mut workloads) = super::actors();
    workloads.retain(|workload| workload.name != "till");
    assert_detected_in((services, workloads), mutant);
}

/// Also checks that the seed passes without the mutant.
fn assert_detected_in((services, workloads): (Services, Vec<Workload>), mutant: Mutant) {
    let run = |seed| run_with(Plan::of(seed), Trace::default(), &services, &workloads);
    let seed = hunt::find_failing_seed(mutant, 150, |seed| mutant.during(|| run(seed)).err());
    run(seed).expect("the seed passes without the mutant");
}

#[test]
fn detects_a_stale_actor_turn_that_is_committed() {
    assert_detected(Mutant::CommitStaleTurn);
}

#[test]
fn detects_messages_sent_by_a_turn_that_was_not_committed() {
    assert_detected(Mutant::SendWithoutCommit);
}

#[test]
fn detects_a_failed_message_that_keeps_its_effects() {
    assert_detected(Mutant::KeepFailedEffects);
}

#[test]
fn detects_a_retry_that_enqueues_its_message_again() {
    assert_detected(Mutant::PostAgain);
}

#[test]
fn detects_a_result_that_is_not_stored() {
    assert_detected(Mutant::ForgetResult);
}

#[test]
fn detects_a_message_that_overtakes_another() {
    assert_detected(Mutant::Overtake);
}

#[test]
fn detects_a_call_that_is_repeated_under_another_id() {
    assert_detected(Mutant::CallAgain);
}

#[test]
fn detects_a_runner_that_keeps_old_code() {
    assert_detected(Mutant::KeepCode);
}

#[test]
fn detects_a_lost_runner_that_is_not_replaced() {
    assert_detected(Mutant::NeverWake);
}

#[test]
fn detects_a_cleared_actor_that_forgets_its_calls() {
    let (services, mut workloads) = super::actors();
    workloads.retain(|workload| workload.name == "till");
    assert_detected_in((services, workloads), Mutant::ForgetCallsOfCleared);
}

fn scripts() -> (Services, Vec<Workload>) {
    let (services, mut workloads) = super::actors();
    workloads.truncate(1);
    (services, workloads)
}

#[test]
fn detects_a_stale_turn_that_is_committed_with_its_message() {
    assert_detected_in(scripts(), Mutant::AcceptStaleBegunTurn);
}

#[test]
fn detects_a_payload_hash_that_covers_the_attached_turn() {
    assert_detected_in(scripts(), Mutant::HashBegunTurn);
}

#[test]
fn detects_a_call_that_overtakes_a_stored_message() {
    assert_detected_in(scripts(), Mutant::RunAheadOfInbox);
}

#[test]
fn detects_a_retry_that_returns_the_result_of_its_own_run() {
    assert_detected_in(scripts(), Mutant::TrustOwnRun);
}

fn assert_detected_by_workers(mutant: Mutant) {
    let (services, mut workloads) = super::actors();
    workloads.retain(|workload| workload.name == "workers");
    assert_detected_in((services, workloads), mutant);
}

#[test]
fn detects_a_worker_that_gets_a_message_that_was_not_stored() {
    assert_detected_by_workers(Mutant::OfferUnstored);
}

#[test]
fn detects_a_worker_whose_turn_overtakes_a_stored_message() {
    assert_detected_by_workers(Mutant::ReserveAheadOfInbox);
}

#[test]
fn detects_a_worker_that_gets_the_turn_of_another() {
    assert_detected_by_workers(Mutant::OfferOnEveryNode);
}

fn checkouts() -> (Services, Vec<Workload>) {
    let (services, mut workloads) = super::workflows();
    workloads.truncate(1);
    (services, workloads)
}

#[test]
fn detects_a_step_whose_calls_get_new_ids() {
    assert_detected_in(checkouts(), Mutant::RenumberStep);
}

#[test]
fn detects_a_run_once_step_that_is_repeated() {
    assert_detected_in(checkouts(), Mutant::RepeatOnce);
}
