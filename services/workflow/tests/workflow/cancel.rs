//! Cancellations that reach child runs, and those that let the code undo its steps.

use super::children::child;
use super::*;

/// Charges, does `middle`, and refunds if that throws.
fn saga(middle: Value) -> Value {
    json!([
        [step("charge", &["Debit"])],
        [with(middle, "caught", "rethrown")],
        [protected(once("refund", &["Credit"]))]
    ])
}

impl Test {
    fn undo(&self) -> String {
        self.workflows.call(CancelRequest::default().name(NAME.into()).id(ID.into()).undo(true)).unwrap().status
    }

    fn skip(&self, step: &str) {
        self.workflows.call(RetryRequest::default().name(NAME.into()).id(ID.into()).skip(vec![step.into()])).unwrap();
    }

    fn undo_during_next_step(&self) {
        let racer = self.clone();
        self.world.lock().meanwhile = Some(Box::new(move || assert_eq!(racer.undo(), "running")));
    }
}

#[test]
fn the_cancellation_is_thrown_at_the_wait() {
    let test = Test::started(saga(wait("go", None)));
    test.run();
    (0..2).for_each(|_| assert_eq!(test.undo(), "running"));
    assert!(test.find().unwrap().cancelling);
    assert_eq!(test.shown(), "cancelled, charge completed 1, go cancelled 0, refund completed 1");
    assert_eq!((test.undo().as_str(), test.effects().as_str()), ("cancelled", "Debit Credit"));
}

#[test]
fn the_code_gets_the_result_of_a_step_in_flight_and_can_undo_it() {
    let test = Test::started(saga(step("ship", &["Ship"])));
    test.undo_during_next_step();
    assert_eq!(test.shown(), "cancelled, charge completed 1, ship cancelled 0, refund completed 1");
    assert_eq!(test.effects(), "Debit Credit");
}

#[test]
fn a_step_that_fails_in_flight_throws_the_cancellation_with_its_outcome() {
    for (error, status) in [(refusal(), "cancelled"), (lost_reply(), "unknown")] {
        let test = Test::started(json!([
            [with(step("ship", &["Ship"]), "caught", "rethrown")],
            [protected(step("refund", &[]))]
        ]));
        test.fail("Ship", error, 1);
        test.undo_during_next_step();
        assert!(test.run().error.starts_with("the step \"ship\" was interrupted by the cancellation"));
        test.skip("ship");
        assert_eq!(test.shown(), format!("cancelled, ship {status} 1, refund completed 1"));
    }
}

#[test]
fn a_step_that_has_not_begun_runs_only_if_it_is_not_cancellable() {
    for (is_protected, effects) in [(false, ""), (true, "Debit")] {
        let test =
            Test::started(json!([[with(step("a", &["Debit"]), "is_protected", is_protected)], [wait("go", None)]]));
        test.undo();
        assert_eq!((test.run().status.as_str(), test.effects().as_str()), ("cancelled", effects));
        assert_eq!(test.run().warnings.concat().contains("the cancellation stopped \"a\""), !is_protected);
    }
}

#[test]
fn a_cancellation_does_not_interrupt_the_protected_undoing_of_an_earlier_failure() {
    let test = Test::started(json!([
        [with(once("ship", &["Ship"]), "caught", "rethrown")],
        [protected(step("refund", &["Credit"]))]
    ]));
    test.fail("Ship", refusal(), 1);
    test.fail("Credit", refusal(), 1);
    assert_eq!(test.shown(), "running, ship failed 1, refund retrying 1");
    test.undo();
    test.advance(SECOND);
    assert_eq!(test.shown(), "failed, ship failed 1, refund completed 2");
}

#[test]
fn a_cancellation_spares_a_protected_child_and_sleep_that_undo_an_earlier_failure() {
    let pause = json!({"kind": "sleep", "name": "pause", "seconds": 1});
    let refund = child("c", json!([[pause], [step("refund", &["Credit"])]]));
    let stages = [once("ship", &["Ship"]), protected(refund), protected(pause)];
    let [ship, refund, pause] = stages.map(|one| with(one, "caught", "rethrown"));
    let test = Test::parent(json!([[ship], [refund], [pause], [protected(step("mail", &["Mail"]))]]));
    test.fail("Ship", refusal(), 1);
    assert_eq!(test.shown(), "running, ship failed 1, c waiting 1");
    test.undo();
    (0..3).for_each(|_| test.advance(SECOND));
    assert_eq!(test.shown(), "failed, ship failed 1, c completed 1, pause completed 0, mail completed 1");
    assert_eq!(test.effects(), "Credit Mail");
}

#[test]
fn a_run_that_cannot_undo_fails_and_its_retry_goes_on_undoing() {
    let test = Test::started(saga(step("ship", &["Ship"])));
    test.fail("Credit", refusal(), 1);
    test.undo_during_next_step();
    assert_eq!(test.run().status, "failed");
    test.retry(true).unwrap();
    assert_eq!((test.run().status.as_str(), test.effects().as_str()), ("cancelled", "Debit Credit"));
}

fn with_waiting_child() -> Test {
    let booking = json!([[with(wait("go", None), "caught", "rethrown")], [protected(step("release", &["Release"]))]]);
    let test = Test::parent(saga(child("c", booking)));
    assert_eq!(test.shown(), "running, charge completed 1, c waiting 1");
    test
}

#[test]
fn a_child_undoes_its_steps_before_its_parent_does() {
    let test = with_waiting_child();
    test.undo();
    assert_eq!(test.shown(), "cancelled, charge completed 1, c cancelled 1, refund completed 1");
    assert_eq!(test.effects(), "Debit Release Credit");
}

#[test]
fn a_parent_waits_for_a_decision_about_a_child_that_could_not_undo_its_steps() {
    let booking = json!([[with(wait("go", None), "caught", "rethrown")], [protected(once("release", &["Release"]))]]);
    let test = Test::parent(saga(child("c", booking)));
    test.run();
    test.fail("Release", refusal(), 1);
    test.undo();
    assert!(test.run().error.starts_with("the child \"c\" has not undone its steps"));
    assert_eq!(test.effects(), "Debit");
    test.skip("c");
    let run = test.run();
    assert_eq!((run.status.as_str(), test.effects().as_str()), ("cancelled", "Debit Credit"));
    assert!(run.warnings.concat().contains("the child \"c\" failed during the cancellation"), "{:?}", run.warnings);
}

#[test]
fn a_plain_cancellation_ends_the_children_and_undoes_nothing() {
    let test = with_waiting_child();
    test.cancel().unwrap();
    test.delete().unwrap();
    assert_eq!((test.other("c").status.as_str(), test.effects().as_str()), ("cancelled", "Debit"));
    assert!(test.find().unwrap_err().is(&RUN_NOT_FOUND));
}

#[test]
fn a_cancelled_child_throws_in_its_parent() {
    let test = with_waiting_child();
    test.workflows.call(CancelRequest::default().name(NAME.into()).id("c".into())).unwrap();
    assert_eq!((test.run().error.as_str(), test.effects().as_str()), ("the child run was cancelled", "Debit Credit"));
}

#[test]
fn the_undo_of_a_failed_run_reaches_its_failed_child() {
    let test = Test::parent(json!([[child("c", json!([[step("ship", &["Ship"])]]))]]));
    test.fail("Ship", refusal(), 3);
    (0..6).for_each(|_| test.advance(SECOND));
    assert_eq!(test.undo(), "failed");
    test.retry(false).unwrap();
    assert_eq!(test.run().status, "cancelled");
    test.workflows.call(RetryRequest::default().name(NAME.into()).id("c".into())).unwrap();
    assert_eq!((test.other("c").status.as_str(), test.effects().as_str()), ("cancelled", ""));
}
