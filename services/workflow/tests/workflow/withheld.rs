//! Errors that are found after a step's work has returned. `tests/tests/node/applications/flow` has a real `Date`.

use super::*;

/// A step that pays, and whose result is too large to be stored.
fn unstorable() -> Value {
    with(step("pay", &["Debit"]), "result", "x".repeat(60 << 10))
}

fn with_fallback(first: Value) -> Value {
    json!([[with(first, "caught", true)], [step("pay again", &["Debit"])]])
}

#[test]
fn the_run_fails_without_its_catch_and_a_fix_repeats_no_payment() {
    let test = Test::started(with_fallback(unstorable()));
    assert_eq!(test.shown(), "failed, pay unknown 1");
    assert!(test.run().error.contains("failed after its work had returned"), "{}", test.run().error);
    test.retry(false).unwrap();
    assert_eq!(test.shown(), "failed, pay unknown 2");
    test.deploy(json!([[step("pay", &["Debit"])]]));
    test.retry_upgraded().unwrap();
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, pay completed 3", "Debit"));
}

#[test]
fn new_code_does_not_get_the_failure_of_a_run_once_step() {
    let once = with(unstorable(), "policy", json!({"once": true}));
    let test = Test::started(json!([[once]]));
    test.run();
    test.deploy(with_fallback(once));
    assert!(test.retry_upgraded().unwrap_err().is(&UNSAFE_RETRY));
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("failed, pay unknown 1", "Debit"));
}

#[test]
fn the_catch_of_a_parent_does_not_run_either() {
    let test = Test::empty();
    // The result is too large for the input of a child, so the child runs the deployed script.
    let parent = with_fallback(json!({"kind": "child", "name": "c", "child": {"workflow": NAME}}));
    test.workflows.call(deploy(json!([[unstorable()]])).scopes(vec!["workflow:Start".into()])).unwrap();
    test.start(ID, json!({"stages": parent}));
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("failed, c unknown 1", "Debit"));
}
