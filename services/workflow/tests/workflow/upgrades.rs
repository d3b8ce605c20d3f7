//! Upgrades of runs. `tests/edits` has the cases that need the real runtime.

use super::*;

/// A script that runs `first`, waits and then runs `last`.
fn script(first: &str, last: &str) -> Value {
    json!([[step(first, &[])], [wait("go", None)], [step(last, &[])]])
}

fn waiting(stages: Value) -> Test {
    let test = Test::started(stages);
    test.run();
    test
}

fn all() -> UpgradeRequest {
    UpgradeRequest::default().name(NAME.into())
}

fn upgrade(test: &Test, request: UpgradeRequest) -> Vec<String> {
    let line = |run: &UpgradedRun| format!("{} {} {} {}", run.id, run.status, run.version, run.error).trim().into();
    let mut lines: Vec<String> = test.workflows.call(request).unwrap().runs.iter().map(line).collect();
    lines.sort();
    lines
}

fn finish(test: &Test) -> String {
    test.signal("go", Value::Null).unwrap();
    format!("{}: {}", test.run().status, test.begun())
}

#[test]
fn an_upgrade_moves_the_runs_that_fit_and_names_the_others() {
    let test = waiting(script("charge", "v1"));
    test.deploy(script("pay", "v2"));
    test.start("later", Value::Null);
    test.deploy(script("pay", "v3"));
    test.run();
    let stays = "run running 1 version 3 does not reach the step \"charge\", which the run has completed";
    assert_eq!(upgrade(&test, all().dry_run(true)), ["later running 3", stays]);
    assert_eq!(upgrade(&test, all().version(2)), ["later running 3"]);
    assert_eq!(upgrade(&test, all()), [stays]);
    assert_eq!(finish(&test), "completed: charge pay v1");
    assert!(test.workflows.call(all().id(ID.into())).unwrap_err().is(&RUN_FINISHED));
}

#[test]
fn a_forced_difference_is_shown_and_does_not_block_the_next_upgrade() {
    let test = waiting(script("charge", "v1"));
    test.deploy(script("pay", "v2"));
    assert_eq!(upgrade(&test, all().force(true)), ["run running 2"]);
    assert!(test.run().warnings.concat().contains("no longer asks for the step \"charge\", which"));
    test.deploy(script("pay", "v3"));
    assert_eq!(upgrade(&test, all()), ["run running 3"]);
    assert_eq!(finish(&test), "completed: charge pay v3");
}

#[test]
fn a_dry_run_moves_no_run() {
    let test = waiting(script("charge", "v1"));
    test.deploy(script("pay", "v2"));
    assert_eq!(upgrade(&test, all().force(true).dry_run(true)), ["run running 2"]);
    assert_eq!((test.run().version, test.begun().as_str()), (1, "charge"));
}

#[test]
fn a_failed_run_is_checked_too_and_its_new_code_may_handle_the_failure() {
    let test = Test::empty();
    test.deploy(json!([[once("ship", &["Ship"])]]));
    test.fail("Ship", lost_reply(), 1);
    test.start(ID, Value::Null);
    test.run();
    test.deploy(json!([[once("send", &["Ship"])]]));
    assert!(test.retry_upgraded().unwrap_err().is(&UNSAFE_RETRY));
    test.deploy(json!([[with(once("ship", &["Ship"]), "caught", true)]]));
    assert_eq!(upgrade(&test, all()), ["run failed 3"]);
    assert_eq!(test.retry(false).unwrap().status, "completed");
    assert_eq!(test.effects(), "Ship");
}

#[test]
fn the_retry_of_a_parent_checks_its_child_after_a_rollback() {
    let test = Test::empty();
    test.workflows.call(deploy(json!([[step("charge", &[])]])).scopes(vec!["workflow:Start".into()])).unwrap();
    test.deploy(json!([[step("pay", &[])], [step(&"x".repeat(200), &[])]]));
    let child = json!({"kind": "child", "name": "c", "child": {"workflow": NAME, "id": "child"}});
    test.start(ID, json!({"stages": [[child]]}));
    assert_eq!(test.run().status, "failed");
    let rollback = RollbackRequest::default().name(NAME.into()).context(with_scopes(&["admin"]));
    let left = test.workflows.call(rollback).unwrap().left_behind.remove(0);
    assert_eq!((left.version, left.runs.join(" ").as_str()), (2, "child run"));
    test.retry(false).unwrap();
    assert!(test.run().error.contains("version 1 does not reach the step \"pay\""), "{}", test.run().error);
    assert_eq!(test.begun(), "pay");
}

#[test]
fn a_run_of_a_deleted_workflow_continues_by_itself_only_with_the_same_script() {
    for (last, expected) in [("v1", "completed: charge v1"), ("v2", "failed: charge")] {
        let test = waiting(script("charge", "v1"));
        test.workflows.call(DeleteWorkflowRequest::default().name(NAME.into())).unwrap();
        test.advance(SECOND);
        test.deploy(script("charge", last));
        assert_eq!(finish(&test), expected);
        test.workflows.call(RetryAllRequest::default().name(NAME.into())).unwrap();
        assert_eq!(test.run().result.0, json!(["charge", true, last]));
    }
}
