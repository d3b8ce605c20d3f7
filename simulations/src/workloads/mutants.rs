//! Mutants of the production code that these workloads run. Each must break a client guarantee within a given number of
//! seeds.

use super::{all, bank, broken, chains, names, services, sure};
use crate::cluster::{Mutant, Plan, run_with};
use crate::consensus::Trace;
use crate::hunt;
use crate::probe::{AppendRequest, LookRequest};
use crate::run::Run;
use crate::workload::Workload;
use actors::mutants::Mutant as OfShard;
use std::time::Duration;

fn found(mutant: OfShard, within: u64) {
    let run = |seed| run_with(Plan::of(seed).with_mutant(Mutant::Shard(mutant)), Trace::default(), &services(), &all());
    hunt::found(mutant, within, |seed| run(seed).err());
}

/// Checks that one workload detects the mutant under a plan designed for it, and that the same seed passes without the
/// mutant.
fn trapped(mutant: OfShard, workload: Workload, plan: fn(u64) -> Plan) {
    let run = |plan| run_with(plan, Trace::default(), &services(), std::slice::from_ref(&workload));
    let seed = hunt::found(mutant, 200, |seed| run(plan(seed).with_mutant(Mutant::Shard(mutant))).err());
    run(plan(seed)).expect("the seed passes without the mutant");
}

fn found_in_chains(mutant: OfShard) {
    hunt::found(mutant, 30, |seed| chains::run(Plan::of(seed).with_mutant(Mutant::Shard(mutant))).err());
}

#[test]
fn detects_a_local_message_that_overtakes_the_outbox() {
    found_in_chains(OfShard::OvertakeOutbox);
}

#[test]
fn detects_a_local_chain_whose_remaining_messages_are_not_stored() {
    found_in_chains(OfShard::DropRestOfChain);
}

#[test]
fn detects_several_messages_with_the_same_id_in_a_saga() {
    found_in_chains(OfShard::ShareSagaId);
}

#[test]
fn detects_a_message_deleted_before_it_is_acknowledged() {
    found(OfShard::ForgetSent, 100);
}

#[test]
fn detects_a_duplicate_message_that_is_applied_again() {
    found(OfShard::TakeAgain, 100);
}

#[test]
fn detects_a_rejected_message_that_is_not_compensated() {
    found(OfShard::NoUndo, 25);
}

#[test]
fn detects_a_reply_that_does_not_wait_for_its_messages() {
    found(OfShard::SettleAtOnce, 100);
}

#[test]
fn detects_a_timer_that_fires_early() {
    found(OfShard::RingEarly, 25);
}

#[test]
fn detects_a_timer_that_is_not_deleted_after_it_fires() {
    found(OfShard::RingAgain, 25);
}

#[test]
fn detects_speculative_state_kept_after_a_lost_term() {
    found(OfShard::KeepStaged, 300);
}

#[test]
fn detects_an_idempotency_record_written_in_a_later_entry() {
    found(OfShard::DeferRequestRow, 300);
}

#[test]
fn detects_a_query_that_does_not_wait_for_its_read_index() {
    found(OfShard::ReadAtOnce, 200);
}

#[test]
fn detects_a_call_that_runs_after_its_request_id_was_fenced() {
    found(OfShard::NoTombstone, 100);
}

#[test]
fn detects_a_handler_whose_calls_have_no_request_ids() {
    found(OfShard::NoInnerIds, 100);
}

#[test]
fn detects_a_new_entity_that_gets_a_different_id_on_each_retry() {
    found(OfShard::RandomEntity, 200);
}

#[test]
fn detects_a_partitioned_node_that_answers_queries() {
    found(OfShard::CutOffReads, 200);
}

#[test]
fn detects_a_command_that_runs_on_another_accounts_rows() {
    found(OfShard::WrongAccount, 25);
}

/// P10 is a rule for clients that read several groups, so this mutant changes the workload's auditor instead of the
/// production code.
#[test]
fn detects_an_audit_that_treats_reads_of_several_groups_as_one_snapshot() {
    let bank = [Workload::new("bank", |run| bank::audited_by(run, |sums| sums.balances))];
    hunt::found(format_args!("PlainSum"), 20, |seed| {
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
    trapped(OfShard::OverdueFrees, Workload::new("names", names::run), plan);
}

#[test]
fn detects_a_deadline_that_is_extended_when_a_call_is_forwarded() {
    let plan = |seed| Plan { faulty_ms: 10_000, sync_us: (50_000, 60_000), ..Plan::calm(seed, 3) };
    trapped(OfShard::HopAddsTime, Workload::new("hurried", hurried), plan);
}

/// A shard's first command has to wait for an fsync before it can run. This sends one whose deadline is shorter than
/// that wait, so the command must not run.
async fn hurried(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    while run.goes_on() {
        run.pause(100).await;
    }
    let append = |token| AppendRequest { entity: "e".into(), token };
    let first = client.try_once("1", Duration::from_millis(20), append(1)).await;
    sure("Append", client.call(append(2)).await)?;
    let items = sure("Look", client.call(LookRequest { entity: "e".into() }).await)?.items;
    if items == [2] { Ok(()) } else { broken(format!("a call ran after its deadline: {items:?}, {first:?}")) }
}
