//! Mutants of the production code that these workloads run. Each must break a client guarantee within a given number of
//! seeds.

use super::{all, bank, chains, must_succeed, names, services, violation};
use crate::cluster::{Mutant, Plan, run_with};
use crate::consensus::Trace;
use crate::hunt;
use crate::probe::{AppendRequest, LookRequest};
use crate::run::Run;
use crate::workload::Workload;
use actors::mutants::Mutant as ShardMutant;
use std::time::Duration;

fn assert_detected(mutant: ShardMutant, within: u64) {
    let run = |seed| run_with(Plan::of(seed).with_mutant(Mutant::Shard(mutant)), Trace::default(), &services(), &all());
    hunt::find_failing_seed(mutant, within, |seed| run(seed).err());
}

/// Checks that one workload detects the mutant under a plan designed for it, and that the same seed passes without the
/// mutant.
fn assert_detected_by(mutant: ShardMutant, workload: Workload, plan: fn(u64) -> Plan) {
    let run = |plan| run_with(plan, Trace::default(), &services(), std::slice::from_ref(&workload));
    let seed = hunt::find_failing_seed(mutant, 200, |seed| run(plan(seed).with_mutant(Mutant::Shard(mutant))).err());
    run(plan(seed)).expect("the seed passes without the mutant");
}

fn assert_detected_in_chains(mutant: ShardMutant) {
    hunt::find_failing_seed(mutant, 30, |seed| chains::run(Plan::of(seed).with_mutant(Mutant::Shard(mutant))).err());
}

#[test]
fn detects_a_local_message_that_overtakes_the_outbox() {
    assert_detected_in_chains(ShardMutant::OvertakeOutbox);
}

#[test]
fn detects_a_local_chain_whose_remaining_messages_are_not_stored() {
    assert_detected_in_chains(ShardMutant::DropRestOfChain);
}

#[test]
fn detects_several_messages_with_the_same_id_in_a_saga() {
    assert_detected_in_chains(ShardMutant::ShareSagaId);
}

#[test]
fn detects_a_message_deleted_before_it_is_acknowledged() {
    assert_detected(ShardMutant::ForgetSent, 100);
}

#[test]
fn detects_a_duplicate_message_that_is_applied_again() {
    assert_detected(ShardMutant::TakeAgain, 100);
}

#[test]
fn detects_a_rejected_message_that_is_not_compensated() {
    assert_detected(ShardMutant::NoUndo, 25);
}

#[test]
fn detects_a_reply_that_does_not_wait_for_its_messages() {
    assert_detected(ShardMutant::SettleAtOnce, 100);
}

#[test]
fn detects_a_timer_that_fires_early() {
    assert_detected(ShardMutant::RingEarly, 25);
}

#[test]
fn detects_a_timer_that_is_not_deleted_after_it_fires() {
    assert_detected(ShardMutant::RingAgain, 25);
}

#[test]
fn detects_speculative_state_kept_after_a_lost_term() {
    assert_detected(ShardMutant::KeepStaged, 300);
}

#[test]
fn detects_an_idempotency_record_written_in_a_later_entry() {
    assert_detected(ShardMutant::DeferRequestRow, 300);
}

#[test]
fn detects_a_query_that_does_not_wait_for_its_read_index() {
    assert_detected(ShardMutant::ReadAtOnce, 200);
}

#[test]
fn detects_a_call_that_runs_after_its_request_id_was_fenced() {
    assert_detected(ShardMutant::NoTombstone, 100);
}

#[test]
fn detects_a_handler_whose_calls_have_no_request_ids() {
    assert_detected(ShardMutant::NoInnerIds, 100);
}

#[test]
fn detects_a_new_entity_that_gets_a_different_id_on_each_retry() {
    assert_detected(ShardMutant::RandomEntity, 200);
}

#[test]
fn detects_a_partitioned_node_that_answers_queries() {
    assert_detected(ShardMutant::CutOffReads, 200);
}

#[test]
fn detects_a_command_that_runs_on_another_accounts_rows() {
    assert_detected(ShardMutant::WrongAccount, 25);
}

/// P10 is a rule for clients that read several groups, so this mutant changes the workload's auditor instead of the
/// production code.
#[test]
fn detects_an_audit_that_treats_reads_of_several_groups_as_one_snapshot() {
    let bank = [Workload::new("bank", |run| bank::audited_by(run, |sums| sums.balances))];
    hunt::find_failing_seed(format_args!("PlainSum"), 20, |seed| {
        run_with(Plan::of(seed), Trace::default(), &services(), &bank).err()
    });
}

/// A network partition separates the entities that hold usernames and email addresses from the users that claim them,
/// for longer than a reservation may take.
#[test]
fn detects_a_reservation_that_is_released_only_because_it_is_overdue() {
    let plan = |seed| Plan {
        groups: 3,
        faulty_ms: 42_000,
        calls_cut_ms: 7_000..40_000,
        sync_us: (5_000, 20_000),
        ..Plan::calm(seed, 3)
    };
    assert_detected_by(ShardMutant::OverdueFrees, Workload::new("names", names::run), plan);
}

#[test]
fn detects_a_deadline_that_is_extended_when_a_call_is_forwarded() {
    let plan = |seed| Plan { faulty_ms: 10_000, sync_us: (50_000, 60_000), ..Plan::calm(seed, 3) };
    assert_detected_by(ShardMutant::HopAddsTime, Workload::new("hurried", short_deadline), plan);
}

/// A shard's first command has to wait for an fsync before it can run. This sends one whose deadline is shorter than
/// that wait, so the command must not run.
async fn short_deadline(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    while run.goes_on() {
        run.pause(100).await;
    }
    let append = |token| AppendRequest { entity: "e".into(), token };
    let first = client.try_once("1", Duration::from_millis(20), append(1)).await;
    must_succeed("Append", client.call(append(2)).await)?;
    let items = must_succeed("Look", client.call(LookRequest { entity: "e".into() }).await)?.items;
    if items == [2] { Ok(()) } else { violation(format!("a call ran after its deadline: {items:?}, {first:?}")) }
}
