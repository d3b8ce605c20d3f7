//! Tests of the audit after lost writes. Each test builds the rows that a rollback of one or both wallets leaves.

use super::holds::authorize;
use super::transfers::{in_flight, request, transfer};
use super::*;
use service_wallet::internals::rows::{DELETED, MISDATED, REPAIRS, WALLET};
use service_wallet::internals::transfer::start;
use service_wallet::internals::{AuditLostWritesRequest, Finding, HalvesRequest, Remedy, RepairRequest};
use service_wallet::reconcile;
use std::time::Duration;
use wire::error::reasons::SETTLING;

const GROUPS: u16 = 1024;
const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_secs(86_400);
/// A transfer id as the service generates them: its last eight digits repeat its first eight.
const LOST_ID: &str = "0badcafe-0000-4000-8000-00000badcafe";

fn group(wallet: &str) -> u16 {
    wire::slot::owner(GROUPS, "local", "wallet", wallet).0 as u16
}

fn after_losing(wallets: &[&str]) -> AuditLostWritesRequest {
    AuditLostWritesRequest::default().groups(GROUPS).lost(wallets.iter().map(|wallet| group(wallet)).collect())
}

/// Returns a sandbox in which wallet `a` has 10 and wallet `b` has nothing.
fn two() -> Sandbox {
    two_in(wallets())
}

fn two_in(on: Sandbox) -> Sandbox {
    ["a", "b"].into_iter().for_each(|id| drop(create(&on, id).unwrap()));
    credit(&on, "a", 10).unwrap();
    on.advance(MINUTE);
    on
}

/// Starts a transfer from `a`, delivers the given number of its messages, and drops the next one. Returns the
/// transfer's id.
fn interrupted(on: &Sandbox, to: &str, amount: i64, delivered: usize) -> String {
    let before = in_flight(on, "a");
    on.hold_messages();
    assert!(on.call(request("a", to, amount, &format!("key {}", before.len()))).unwrap_err().is(&SETTLING));
    (0..delivered).for_each(|_| on.deliver(0).unwrap());
    on.lose(0);
    on.release_messages().unwrap();
    in_flight(on, "a").into_iter().find(|sent| !before.contains(sent)).unwrap().transfer_id
}

/// Simulates a lost credit: `a` has paid 4 and finished the transfer, but the payee has no record of it.
fn lose_credit(on: &Sandbox, to: &str) {
    let transfer_id = interrupted(on, to, 4, 0);
    on.call(FinishRequest { from_id: "a".into(), transfer_id }).unwrap();
}

/// Works like [`interrupted`] for 4 from `a` to `b`, with an id of format 4, which has no mark.
fn interrupted_in_format_4(on: &Sandbox, delivered: usize) -> String {
    let transfer_id = "0badcafe-0000-4000-8000-000000000004";
    on.hold_messages();
    on.change("a", |tx| start(tx, request("a", "b", 4, "key"), transfer_id.into())).unwrap();
    (0..delivered).for_each(|_| on.deliver(0).unwrap());
    on.lose(0);
    on.release_messages().unwrap();
    transfer_id.into()
}

fn lose_credit_in_format_4(on: &Sandbox) {
    let transfer_id = interrupted_in_format_4(on, 0);
    on.call(FinishRequest { from_id: "a".into(), transfer_id }).unwrap();
}

/// Simulates a lost debit: `b` has received 4, but the payer has no record of it.
fn lose_debit(on: &Sandbox, from: &str) {
    let (to_id, from_id, transfer_id) = ("b".into(), from.into(), LOST_ID.into());
    on.call(AcceptRequest { to_id, from_id, transfer_id, amount: 4, ..Default::default() }).unwrap();
}

fn balances(on: &Sandbox) -> (i64, i64) {
    (balance(on, "a"), balance(on, "b"))
}

/// Audits twice, checks that the second audit changes nothing and that no wallet is blocked, and returns the findings.
#[track_caller]
fn audit_with(on: &Sandbox, request: AuditLostWritesRequest) -> Vec<Finding> {
    let findings = on.call(request.clone()).unwrap().findings;
    let rows = on.dump();
    assert_eq!(on.call(request).unwrap().findings, findings);
    assert_eq!(on.dump(), rows);
    for (id, _) in list(on) {
        assert_eq!(in_flight(on, &id), []);
        adds_up(on, &id);
    }
    findings
}

#[track_caller]
fn assert_audit(on: &Sandbox, expected: (i64, i64), repaired: bool, words: &str) {
    let findings = audit_with(on, after_losing(&["a", "b", "nobody"]));
    assert!(matches!(&findings[..], [one] if one.repaired == repaired && one.what.contains(words)), "{findings:?}");
    assert_eq!(balances(on), expected);
    if repaired {
        let history = |id: &str| {
            let all = TransactionsRequest { id: id.into(), include_hidden: true, ..Default::default() };
            on.call(all).unwrap().transactions
        };
        assert!(reconcile([("a", &history("a")[..]), ("b", &history("b")[..])]).unwrap().at_rest());
    }
}

#[test]
fn a_lost_finish_message_is_repaired_and_the_idempotency_key_stays_used() {
    let on = two();
    interrupted(&on, "b", 4, 1);
    assert_audit(&on, (6, 4), true, r#"of 4 from wallet "a" to wallet "b" had arrived"#);
    on.call(request("a", "b", 4, "key 0")).unwrap();
    assert_eq!(balances(&on), (6, 4));
    delete(&on, "a").unwrap();
}

#[test]
fn a_transfer_whose_message_to_the_payee_was_lost_is_refunded_and_frees_its_idempotency_key() {
    let on = two();
    interrupted(&on, "b", 4, 0);
    assert_audit(&on, (10, 0), true, "was refunded");
    on.call(request("a", "b", 4, "key 0")).unwrap();
    assert_eq!(balances(&on), (6, 4));
}

#[test]
fn a_lost_refund_is_paid() {
    let on = two();
    interrupted(&on, "nobody", 4, 1);
    assert_audit(&on, (10, 0), true, "was refunded");
}

#[test]
fn a_lost_credit_is_sent_again() {
    let on = two();
    lose_credit(&on, "b");
    assert_audit(&on, (6, 4), true, "was credited again");
}

#[test]
fn a_credit_for_a_wallet_whose_creation_was_lost_is_refunded() {
    let on = two();
    lose_credit(&on, "nobody");
    assert_audit(&on, (10, 0), true, "was refunded");
}

#[test]
fn a_credit_whose_debit_was_lost_is_reversed() {
    for payer in ["a", "nobody"] {
        let on = two();
        lose_debit(&on, payer);
        assert_audit(&on, (10, 0), true, "was reversed");
    }
}

#[test]
fn a_credit_of_a_transfer_that_was_also_refunded_is_reversed() {
    let on = two();
    let transfer_id = interrupted(&on, "b", 4, 1);
    on.call(RefundRequest { from_id: "a".into(), transfer_id }).unwrap();
    assert_audit(&on, (10, 0), true, "was reversed");
}

#[test]
fn a_credit_that_is_already_spent_or_held_is_reported_and_never_reversed_later() {
    let (spent, held) = (two(), two());
    [&spent, &held].into_iter().for_each(|on| lose_debit(on, "a"));
    debit(&spent, "b", 1).unwrap();
    authorize(&held, "b", 1, 0).unwrap();
    assert_audit(&spent, (10, 3), false, "hold 4 too much");
    assert_audit(&held, (10, 4), false, "hold 4 too much");
    credit(&spent, "b", 100).unwrap();
    assert_audit(&spent, (10, 103), false, "hold 4 too much");
}

#[test]
fn a_deleted_wallet_is_not_treated_as_lost_writes() {
    for (deleted, is_created_again) in [("a", false), ("a", true), ("b", false), ("b", true)] {
        let on = two();
        transfer(&on, "a", "b", 4).unwrap();
        delete(&on, deleted).unwrap();
        if is_created_again {
            create(&on, deleted).unwrap();
            credit(&on, deleted, 50).unwrap();
        }
        let before = balances(&on);
        assert_eq!(audit_with(&on, after_losing(&["a", "b"])), []);
        // Once the record of the deletion expires, the transfer is too old to be repaired or reported.
        on.advance(7 * DAY);
        credit(&on, "default", 1).unwrap();
        create(&on, "c").unwrap();
        transfer(&on, "default", "c", 1).unwrap();
        assert_eq!(audit_with(&on, after_losing(&["a", "b"])), []);
        assert_eq!(balances(&on), before);
    }
}

#[test]
fn a_stuck_transfer_to_a_deleted_wallet_ends_without_a_refund() {
    let on = two();
    interrupted(&on, "b", 4, 1);
    delete(&on, "b").unwrap();
    assert_audit(&on, (6, 0), false, r#"4 too little, unless that half was deleted with wallet "b""#);
}

#[test]
fn no_money_moves_for_a_group_that_lost_all_rows() {
    let on = two();
    lose_credit(&on, "nobody");
    let findings = audit_with(&on, after_losing(&["nobody"]).emptied(vec![group("nobody")]));
    assert!(matches!(&findings[..], [one] if !one.repaired), "{findings:?}");
    assert_eq!(balances(&on), (6, 0));
}

#[test]
fn transfers_from_format_4_that_may_have_been_corrected_are_finished_or_reported_without_moving_money() {
    let audit = |lose: &dyn Fn(&Sandbox), expected, repaired, words| {
        let on = two();
        credit(&on, "b", 1).unwrap();
        on.advance(MINUTE);
        lose(&on);
        // This may be a correction by hand.
        credit(&on, "a", 1).unwrap();
        debit(&on, "a", 1).unwrap();
        assert_audit(&on, expected, repaired, words);
    };
    audit(&|on| drop(interrupted_in_format_4(on, 1)), (6, 5), true, "had arrived");
    audit(&|on| drop(interrupted_in_format_4(on, 0)), (6, 1), false, "hold 4 too little");
    audit(&lose_credit_in_format_4, (6, 1), false, "hold 4 too little");
    let deleted_without_a_record = |on: &Sandbox| {
        interrupted_in_format_4(on, 1);
        delete(on, "b").unwrap();
        on.change("b", |tx| tx.delete(&DELETED)).unwrap();
    };
    audit(&deleted_without_a_record, (6, 0), false, "unless");
}

#[test]
fn nothing_is_repaired_while_a_message_of_the_transfer_may_still_arrive() {
    let on = two();
    on.hold_messages();
    on.call(request("a", "b", 4, "")).unwrap_err();
    assert!(on.call(after_losing(&["a"])).unwrap_err().is(&SETTLING));
    on.release_messages().unwrap();
    assert_eq!((audit_with(&on, after_losing(&["a"])), balances(&on)), (vec![], (6, 4)));
}

#[test]
fn a_repair_that_two_audits_decide_on_is_applied_once() {
    let on = two();
    lose_credit(&on, "b");
    let half = on.call(HalvesRequest::default().id("a".into())).unwrap().halves.remove(0);
    for remedy in [Remedy::Resend, Remedy::Resend, Remedy::Refund] {
        on.call(RepairRequest::default().id("a".into()).half(half.clone()).remedy(remedy)).unwrap();
    }
    assert_eq!(balances(&on), (6, 4));
}

#[test]
fn a_dry_run_names_the_wallets_and_changes_nothing() {
    let on = two();
    lose_credit(&on, "b");
    lose_debit(&on, "a");
    let (rows, findings) = (on.dump(), on.call(after_losing(&["b"]).dry_run(true)).unwrap().findings);
    assert_eq!((findings.len(), on.dump()), (2, rows));
    assert!(findings.iter().all(|it| it.what.contains(r#"of 4 from wallet "a" to wallet "b" lost"#)), "{findings:?}");
}

#[test]
fn long_histories_and_more_transfers_than_fit_into_memory_are_covered() {
    let on = two();
    credit(&on, "a", 1000).unwrap();
    for n in 0..300 {
        transfer(&on, "a", "b", 1).unwrap();
        if n % 10 == 9 {
            interrupted(&on, "b", 2, n / 10 % 2);
        }
    }
    assert_eq!(audit_with(&on, after_losing(&["a"])).len(), 30);
    assert_eq!(balances(&on), (680, 330));
}

/// Like [`two`]. `Sandbox::reconcile` then runs `edit` on every wallet, which makes changes that no endpoint can.
fn two_with(edit: fn(&mut sdk::Tx) -> Result<Vec<String>>) -> Sandbox {
    two_in(Sandbox::new(service().reconcile(WALLET.name(), edit)))
}

#[test]
fn a_transfer_that_was_corrected_by_hand_is_not_repaired_after_its_report_is_lost() {
    let on = two_with(|tx| tx.delete_at(&REPAIRS, &LOST_ID.to_string()).map(|()| vec![]));
    lose_debit(&on, "a");
    debit(&on, "b", 1).unwrap();
    assert_audit(&on, (10, 3), false, "hold 4 too much");
    debit(&on, "a", 4).unwrap();
    // The payee goes back to before its debit and the report.
    on.reconcile().unwrap();
    credit(&on, "b", 1).unwrap();
    assert_audit(&on, (6, 4), false, "hold 4 too much");
}

/// Returns wallets that were imported with a transfer of 4 from a cluster whose clock was 100 days ahead.
fn imported_from_the_future() -> Sandbox {
    let on = two_with(|tx| {
        for table in [&SHOWN, &HIDDEN] {
            for (number, entry) in tx.scan(table).take(10)? {
                tx.put_at(table, &number, &Entry { created: entry.created.plus(100 * DAY), ..entry })?;
            }
        }
        Ok(vec![])
    });
    transfer(&on, "a", "b", 4).unwrap();
    on.reconcile().unwrap();
    on.set_history(MINUTE.as_micros() as i64);
    on
}

#[test]
fn a_transfer_dated_in_the_future_is_not_paid_again_to_a_wallet_that_was_deleted() {
    for (is_of_format_5, days) in [(true, 0), (false, 101)] {
        let on = imported_from_the_future();
        delete(&on, "b").unwrap();
        if is_of_format_5 {
            on.change("b", |tx| tx.delete(&MISDATED)).unwrap();
        }
        create(&on, "b").unwrap();
        credit(&on, "b", 1).unwrap();
        on.advance(days * DAY);
        assert_audit(&on, (6, 1), false, "unless that half was deleted");
    }
}

#[test]
fn a_transfer_dated_in_the_future_hides_no_later_loss() {
    let on = imported_from_the_future();
    lose_credit(&on, "nobody");
    on.advance(8 * DAY);
    let findings = on.call(after_losing(&["nobody"])).unwrap().findings;
    assert!(matches!(&findings[..], [one] if one.what.contains("hold 4 too little")), "{findings:?}");
}

#[test]
fn a_transfer_from_format_4_is_repaired_unless_it_may_have_been_corrected_by_hand() {
    for (is_corrected, words) in [(false, "was credited again"), (true, "hold 4 too little")] {
        let on = two();
        credit(&on, "b", 1).unwrap();
        on.advance(MINUTE);
        lose_credit_in_format_4(&on);
        if is_corrected {
            credit(&on, "b", 4).unwrap();
        }
        assert_audit(&on, (6, 5), !is_corrected, words);
    }
}
