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

/// By one workload in a world made for it, which is clean without the mutant.
fn trapped(mutant: OfShard, workload: Workload, plan: fn(u64) -> Plan) {
    let run = |plan| run_with(plan, Trace::default(), &services(), std::slice::from_ref(&workload));
    let seed = hunt::found(mutant, 200, |seed| run(plan(seed).with_mutant(Mutant::Shard(mutant))).err());
    run(plan(seed)).expect("clean with all rules on");
}

fn found_in_chains(mutant: OfShard) {
    hunt::found(mutant, 30, |seed| chains::run(Plan::of(seed).with_mutant(Mutant::Shard(mutant))).err());
}

#[test]
fn a_local_message_that_overtakes_the_outbox() {
    found_in_chains(OfShard::OvertakeOutbox);
}

#[test]
fn a_local_chain_whose_rest_is_not_stored() {
    found_in_chains(OfShard::DropRestOfChain);
}

#[test]
fn several_messages_with_one_id_in_their_saga() {
    found_in_chains(OfShard::ShareSagaId);
}

#[test]
fn a_message_forgotten_when_it_leaves() {
    found(OfShard::ForgetSent, 100);
}

#[test]
fn a_message_that_happens_as_often_as_it_arrives() {
    found(OfShard::TakeAgain, 100);
}

#[test]
fn a_refused_message_that_nobody_undoes() {
    found(OfShard::NoUndo, 25);
}

#[test]
fn a_reply_that_does_not_wait_for_what_it_sent() {
    found(OfShard::SettleAtOnce, 100);
}

#[test]
fn a_timer_that_rings_early() {
    found(OfShard::RingEarly, 25);
}

#[test]
fn a_timer_that_is_there_when_it_has_rung() {
    found(OfShard::RingAgain, 25);
}

#[test]
fn a_staged_view_kept_over_a_lost_term() {
    found(OfShard::KeepStaged, 300);
}

#[test]
fn a_request_id_in_an_entry_of_its_own() {
    found(OfShard::DeferRequestRow, 300);
}

#[test]
fn a_query_that_does_not_wait_for_its_read_index() {
    found(OfShard::ReadAtOnce, 200);
}

#[test]
fn a_call_that_runs_behind_its_fence() {
    found(OfShard::NoTombstone, 100);
}

#[test]
fn a_handler_whose_calls_have_no_ids() {
    found(OfShard::NoInnerIds, 100);
}

#[test]
fn a_new_entity_named_anew_at_every_retry() {
    found(OfShard::RandomEntity, 200);
}

#[test]
fn a_node_that_is_cut_off_and_answers_queries() {
    found(OfShard::CutOffReads, 200);
}

#[test]
fn a_command_on_the_rows_of_another_account() {
    found(OfShard::WrongAccount, 25);
}

/// P10 is a rule for readers, so this mutant is in the auditor.
#[test]
fn an_audit_that_takes_a_gather_for_a_moment() {
    let bank = [Workload::new("bank", |run| bank::audited_by(run, |sums| sums.balances))];
    hunt::found(format_args!("PlainSum"), 20, |seed| {
        run_with(Plan::of(seed), Trace::default(), &services(), &bank).err()
    });
}

/// The entities of names and of their claimants are partitioned for longer than a reservation may take.
#[test]
fn a_reservation_that_ends_by_the_clock() {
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
fn a_deadline_that_grows_on_its_way() {
    let plan = |seed| Plan { faulty_ms: 10_000, sync_us: (50_000, 60_000), ..Plan::calm(seed, 3) };
    trapped(OfShard::HopAddsTime, Workload::new("hurried", hurried), plan);
}

/// A shard's first command waits for an fsync, which opens the view. This one has less time than that.
async fn hurried(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    while run.goes_on() {
        run.pause(100).await;
    }
    let append = |token| AppendRequest { entity: "e".into(), token };
    let first = client.try_once("1", Duration::from_millis(20), append(1)).await;
    sure("an item", client.call(append(2)).await)?;
    let items = sure("a look", client.call(LookRequest { entity: "e".into() }).await)?.items;
    if items == [2] { Ok(()) } else { broken(format!("a call ran when its time was over: {items:?}, {first:?}")) }
}
