//! Child runs and restarts.

use super::*;
use service_actor::runs::{MarkRestoredRequest, run_entity};

/// A child of the same workflow, whose id is its name and whose script is in its input.
pub fn child(name: &str, stages: Value) -> Value {
    json!({"kind": "child", "name": name, "child": {"workflow": NAME, "id": name, "input": {"stages": stages}}})
}

fn restart(stages: Value) -> Value {
    json!({"name": "restart", "restart": {"stages": stages}})
}

impl Test {
    /// Like [`Test::started`], with the scope that children need.
    pub fn parent(stages: Value) -> Test {
        let test = Test::empty();
        test.workflows.call(deploy(stages).scopes(vec!["workflow:Start".into()])).unwrap();
        test.start(ID, Value::Null);
        test
    }

    pub fn other(&self, id: &str) -> StatusResponse {
        self.advance(Duration::ZERO);
        self.workflows.call(StatusRequest::default().name(NAME.into()).id(id.into())).unwrap()
    }
}

#[test]
fn the_results_of_more_children_than_one_turn_starts_reach_the_parent() {
    let children: Value =
        (0..40).map(|n| child(&n.to_string(), json!([[with(step("a", &[]), "result", n)]]))).collect();
    let test = Test::parent(json!([children]));
    assert_eq!(test.run().result.0, (0..40).map(|n| json!([n])).collect::<Value>());
    assert_eq!((test.run().steps[7].child.as_str(), test.other("7").parent.as_str()), ("flow/7", "flow/run"));
}

#[test]
fn a_child_runs_once_wherever_a_node_is_lost() {
    for calls in 0..12 {
        let test = Test::parent(json!([[child("c", json!([[step("pay", &["Debit"])]]))]]));
        test.actors.lose_node_after(calls);
        (0..3).for_each(|_| test.advance(600 * SECOND));
        assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, c completed 1", "Debit"));
    }
}

fn with_failed_child() -> Test {
    let test = Test::parent(json!([[child("c", json!([[step("pay", &["Debit"])], [once("ship", &["Ship"])]]))]]));
    test.fail("Ship", refusal(), 1);
    assert_eq!((test.shown().as_str(), test.run().error.as_str()), ("failed, c failed 1", "too little"));
    test
}

#[test]
fn the_retry_of_a_parent_continues_its_failed_child() {
    let test = with_failed_child();
    let all = test.workflows.call(RetryAllRequest::default().name(NAME.into())).unwrap();
    assert!(all.runs[0].error.contains("retry the parent"), "{all:?}");
    assert!(test.run().error.contains("it may run only once"), "{:?}", test.run());
    test.retry(true).unwrap();
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, c completed 3", "Debit Ship"));
}

#[test]
fn the_outcome_of_a_child_stays_unknown_when_a_retry_does_not_run_it_again() {
    let test = Test::parent(json!([[child("c", json!([[once("ship", &["Ship"])]]))]]));
    test.fail("Ship", lost_reply(), 1);
    assert_eq!(test.shown(), "failed, c unknown 1");
    test.retry(false).unwrap();
    assert_eq!(test.shown(), "failed, c unknown 2");
    test.workflows.call(DeleteRequest::default().name(NAME.into()).id("c".into())).unwrap();
    test.retry(false).unwrap();
    assert_eq!(test.shown(), "failed, c unknown 3");
}

#[test]
fn a_retried_parent_gets_the_result_of_a_child_that_was_retried_before() {
    let test = with_failed_child();
    test.workflows.call(RetryRequest::default().name(NAME.into()).id("c".into()).force(true)).unwrap();
    assert_eq!(test.shown(), "failed, c failed 1");
    test.retry(false).unwrap();
    assert_eq!((test.run().result.0, test.effects().as_str()), (json!([["pay", "ship"]]), "Debit Ship"));
}

#[test]
fn only_a_forced_retry_starts_a_deleted_child_again() {
    let test = with_failed_child();
    test.workflows.call(DeleteRequest::default().name(NAME.into()).id("c".into())).unwrap();
    test.retry(false).unwrap();
    assert!(test.run().error.contains("was deleted or has expired"));
    test.retry(true).unwrap();
    assert_eq!((test.run().status.as_str(), test.effects().as_str()), ("completed", "Debit Debit Ship"));
}

#[test]
fn a_parent_neither_adopts_nor_cancels_a_run_that_has_the_id_of_its_child() {
    for is_cancelled in [false, true] {
        let test = Test::parent(json!([[wait("go", None)], [child("taken", json!([]))]]));
        test.start("taken", Value::Null);
        test.signal("go", Value::Null).unwrap();
        if is_cancelled {
            test.cancel().unwrap();
        }
        assert!(test.run().steps[1].error.contains("already has a run"));
        assert_eq!(test.other("taken").status, "running");
    }
}

#[test]
fn a_child_that_cannot_start_fails_its_parent_with_the_cause() {
    let of = |workflow: &str| json!([[{"kind": "child", "name": "c", "child": {"workflow": workflow}}]]);
    for (workflow, error) in [("missing", "is not deployed"), ("a/b", "is not the name"), (NAME, "nested 16 levels")] {
        let run = Test::parent(of(workflow)).run();
        assert!(run.error.contains(error), "{run:?}");
    }
    let test = Test::empty();
    test.workflows.call(deploy(of(NAME)).scopes(vec!["wallet".into()])).unwrap();
    test.start(ID, Value::Null);
    assert!(test.run().error.contains("needs the scope workflow:Start"));
}

#[test]
fn a_restart_keeps_the_signals_and_gives_its_steps_new_request_ids() {
    let round = |next: Value| json!([[step("pay", &["Debit"])], [wait("item", None)], next]);
    let test = Test::started(round(json!([restart(round(json!([restart(round(json!([])))])))])));
    for n in 1..=4 {
        test.signal("item", json!(n)).unwrap();
    }
    let run = test.run();
    assert_eq!((run.result.0, run.restarts, run.signals.len(), run.steps.len()), (json!(["pay", 3]), 2, 1, 2));
    assert_eq!(test.effects(), "Debit Debit Debit");
}

#[test]
fn a_child_that_restarts_still_answers_its_parent() {
    let test = Test::parent(json!([[child("c", json!([[restart(json!([[step("a", &[])]]))]]))]]));
    assert_eq!(test.run().result.0, json!([["a"]]));
}

#[test]
fn a_run_that_only_restarts_fails() {
    let run = Test::started(json!([[{"name": "restart", "restart": {}}]])).run();
    assert!(run.error.contains("since its last restart"), "{run:?}");
}

#[test]
fn a_restore_stops_run_once_steps_only_as_far_as_the_replaced_run_had_come() {
    let round = |next: Value| json!([[with(once("ship", &["Ship"]), "caught", true)], next]);
    let test = Test::started(round(json!([restart(round(json!([restart(round(json!([])))])))])));
    let mark = MarkRestoredRequest::default().entity(run_entity(NAME, ID)).steps(vec!["ship".into()]);
    test.actors.call(mark.restarts(1)).unwrap();
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, ship completed 1", "Ship"));
}
