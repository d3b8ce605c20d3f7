//! The check of migrated runs, and the runs that it stops. The crate `migrations` tests the step that asks for it.

use super::children::child;
use super::*;
use sdk::Read;
use service_actor::internals::rows::STATE;
use service_actor::runs::{BeginAdoptionRequest, ReviewRunsRequest, run_entity, workflow_entity};

/// A script that pays, does `middle`, and ships even if that throws.
fn order(payment: &str, middle: Value) -> Value {
    json!([[step(payment, &["Debit"])], [with(middle, "caught", true)], [step("ship", &["Ship"])]])
}

fn waiting(payment: &str) -> Value {
    order(payment, wait("go", None))
}

impl Test {
    /// Makes a run one that followed every deploy, and that a migration has met.
    fn migrate(&self, id: &str, doubt: &str) {
        let migrate = |tx: &mut sdk::Tx| {
            let mut state = tx.get_or_default(&STATE)?;
            state.0.as_object_mut().unwrap().retain(|name, _| !["pin", "changes"].contains(&name.as_str()));
            state.0 = with(with(state.0, "review", "requested"), "doubt", doubt);
            tx.put(&STATE, &state)
        };
        self.actors.change(&run_entity(NAME, id), migrate).unwrap();
    }

    fn check_runs(&self) {
        self.actors.call(BeginAdoptionRequest::default().entity(workflow_entity(NAME))).unwrap();
        self.advance(Duration::ZERO);
    }

    fn predicted(&self) -> Vec<String> {
        let findings = self.actors.call(ReviewRunsRequest::default()).unwrap().findings;
        findings.into_iter().map(|finding| format!("{}: {}", finding.kind, finding.text)).collect()
    }

    #[track_caller]
    fn assert_stopped(&self, id: &str, why: &str) {
        let run = self.other(id);
        assert_eq!((run.status.as_str(), run.reason.as_str(), run.expires), ("failed", NEEDS_REVIEW, None), "{run:?}");
        assert!(run.error.contains(why), "{}", run.error);
    }
}

/// Returns a migrated run that has paid and waits. Version 2 is in use, and has the script `deployed`.
fn migrated(deployed: Value) -> Test {
    let test = Test::parent(order("charge", with(wait("go", None), "version", 1)));
    test.run();
    test.deploy(deployed);
    test.migrate(ID, "");
    test
}

#[test]
fn a_run_that_fits_is_pinned_to_the_version_in_use_and_goes_on() {
    let test = migrated(waiting("charge"));
    assert_eq!(test.predicted(), [""; 0]);
    test.check_runs();
    test.deploy(waiting("pay"));
    test.signal("go", Value::Null).unwrap();
    let run = test.run();
    assert_eq!((run.status.as_str(), run.version, test.effects().as_str()), ("completed", 2, "Debit Ship"));
}

#[test]
fn the_prediction_names_a_run_that_would_stop_and_changes_nothing() {
    let test = migrated(waiting("pay"));
    let rows = test.actors.dump();
    let predicted = test.predicted().concat();
    assert!(predicted.starts_with("stopped: The run \"run\" of the workflow flow"), "{predicted}");
    assert!(predicted.contains("does not reach the step \"charge\""), "{predicted}");
    assert_eq!(test.actors.dump(), rows);
}

#[test]
fn a_run_that_does_not_fit_keeps_its_history_and_signals_until_a_retry() {
    for is_checked_early in [false, true] {
        let test = migrated(waiting("pay"));
        if is_checked_early {
            test.check_runs();
            test.assert_stopped(ID, "version 2 does not reach the step \"charge\"");
        }
        test.signal("go", json!(7)).unwrap();
        test.advance(400 * DAY);
        test.assert_stopped(ID, "version 2 does not reach the step \"charge\"");
        assert_eq!(test.shown(), "failed, charge completed 1, go waiting 0");
        assert!(test.retry(false).unwrap_err().is(&UNSAFE_RETRY));
        assert!(test.delete().unwrap_err().is(&RUN_NOT_FINISHED));

        test.deploy(waiting("charge"));
        test.retry(false).unwrap();
        let run = test.run();
        assert_eq!((run.result.0, run.reason.as_str()), (json!(["charge", 7, "ship"]), ""));
        assert_eq!(test.effects(), "Debit Ship");
    }
}

#[test]
fn a_doubt_stops_a_run_that_fits_and_only_a_forced_retry_clears_it() {
    let test = migrated(waiting("charge"));
    test.migrate(ID, "its wait has lost a race");
    test.check_runs();
    test.assert_stopped(ID, "its wait has lost a race");
    assert!(test.retry(false).unwrap_err().detail.contains("needs force"));
    test.retry(true).unwrap();
    test.signal("go", Value::Null).unwrap();
    assert_eq!((test.run().status.as_str(), test.effects().as_str()), ("completed", "Debit Ship"));
}

#[test]
fn a_step_that_is_due_does_not_begin_before_the_check() {
    for (payment, expected) in [("charge", "completed: charge"), ("pay", "failed: ")] {
        let test = Test::started(json!([[once("charge", &["Debit"])]]));
        test.deploy(json!([[once(payment, &["Debit"])]]));
        test.migrate(ID, "");
        assert_eq!(format!("{}: {}", test.run().status, test.begun()), expected);
    }
}

#[test]
fn a_stopped_step_keeps_its_request_ids_for_months() {
    let script = json!([[step("pay", &["Debit", "Ship"])]]);
    let test = Test::started(script);
    test.fail("Ship", refusal(), 1);
    assert_eq!(test.shown(), "running, pay retrying 1");
    test.migrate(ID, "it is doubtful");
    test.check_runs();
    (0..100).for_each(|_| test.advance(DAY));
    test.retry(true).unwrap();
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, pay completed 2", "Debit Ship"));
}

#[test]
fn a_rule_that_is_broken_later_stops_only_a_migrated_run() {
    let script = json!([[step("charge", &[])], [wait("go", None)], [{"broken_rule": "the wait is still open"}]]);
    let test = migrated(script);
    test.start("new", Value::Null);
    test.check_runs();
    for id in [ID, "new"] {
        test.workflows.call(SignalRequest::default().name(NAME.into()).id(id.into()).signal("go".into())).unwrap();
    }
    test.assert_stopped(ID, "the wait is still open");
    assert_eq!((test.other("new").status.as_str(), test.other("new").reason.as_str()), ("failed", ""));
}

#[test]
fn a_call_that_is_refused_under_a_stricter_rule_reaches_no_catch() {
    for reason in ["unknown_field", "bad_query", "missing_path", "protected_field", "weak_password"] {
        let reserve = with(step("reserve", &["Reserve"]), "caught", true);
        let test =
            migrated(json!([[step("charge", &[])], [wait("go", None)], [reserve], [step("refund", &["Credit"])]]));
        test.fail("Reserve", Reason::bad_request(reason).because("the request is refused"), 3);
        test.signal("go", Value::Null).unwrap();
        (0..3).for_each(|n| test.advance(n * SECOND));
        test.assert_stopped(ID, "the request is refused");
        assert_eq!(test.effects(), "Debit", "{reason}");
    }
}

fn with_stopped_child() -> Test {
    let test = Test::parent(order("charge", child("c", json!([[wait("go", Some(60))]]))));
    test.run();
    test.migrate(ID, "");
    test.migrate("c", "it is doubtful");
    test.check_runs();
    test.advance(DAY);
    test.assert_stopped("c", "it is doubtful");
    assert_eq!(test.shown(), "running, charge completed 1, c waiting 1");
    test
}

#[test]
fn the_parent_of_a_stopped_run_waits_until_that_is_retried() {
    let test = with_stopped_child();
    test.workflows.call(RetryRequest::default().name(NAME.into()).id("c".into()).force(true)).unwrap();
    assert_eq!(test.shown(), "completed, charge completed 1, c completed 1, ship completed 1");
}

#[test]
fn a_stopped_run_can_be_cancelled_by_its_owner_or_with_its_parent() {
    for (id, parent) in [("c", "completed"), (ID, "cancelled")] {
        let test = with_stopped_child();
        test.workflows.call(CancelRequest::default().name(NAME.into()).id(id.into())).unwrap();
        assert_eq!((test.other("c").status.as_str(), test.run().status.as_str()), ("cancelled", parent));
    }
}
