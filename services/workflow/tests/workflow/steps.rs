//! Tests of attempts, retries, interruptions, deploys during a run, and limits.

use super::*;
use guest::engine::{Failure, MEMORY_IN_USE};

const LEASE: Duration = Duration::from_secs(10);

#[test]
fn a_step_is_retried_with_back_off_and_only_its_refused_call_gets_a_new_id() {
    let test = Test::started(json!([[step("pay", &["Reserve", "Debit"])]]));
    test.fail("Debit", refusal(), 2);
    assert_eq!((test.shown().as_str(), test.run().steps[0].error.as_str()), ("running, pay retrying 1", "too little"));
    test.advance(SECOND);
    test.advance(SECOND);
    assert_eq!(test.shown(), "running, pay retrying 2");
    test.advance(SECOND);
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, pay completed 3", "Reserve Debit"));
}

#[test]
fn a_back_off_doubles_up_to_an_hour_or_its_first_value_while_calls_are_recognised() {
    for (first, expected) in [(20, [20, 40, 60]), (1440, [1440; 3]), (5000, [5000, 4240, 60])] {
        let policy = json!({"retries": 3, "backoff_seconds": first * 60});
        let test = Test::started(json!([[with(step("pay", &["Debit"]), "policy", policy)]]));
        test.fail("Debit", refusal(), 3);
        for minutes in expected {
            let run = test.run();
            assert_eq!(run.updated.until(run.steps[0].due.unwrap()), SECOND * 60 * minutes);
            assert_eq!(run.warnings.concat().contains("\"pay\" is shortened"), first == 5000);
            test.advance(SECOND * 60 * minutes);
        }
        assert_eq!(test.shown(), "completed, pay completed 4");
    }
}

#[test]
fn a_call_whose_reply_is_lost_takes_effect_once() {
    let test = Test::started(json!([[step("pay", &["Debit"])]]));
    test.fail("Debit", lost_reply(), 1);
    assert_eq!(test.shown(), "running, pay retrying 1");
    test.advance(SECOND);
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, pay completed 2", "Debit"));
}

#[test]
fn a_refused_call_is_not_retried_if_its_step_went_on_to_make_another_write() {
    let test = Test::started(json!([[step("pay", &["Optional", "Fallback", "Notify"])]]));
    test.fail("Optional", refusal(), 1);
    test.fail("Notify", refusal(), 1);
    test.run();
    test.advance(SECOND);
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, pay completed 2", "Fallback Notify"));
}

#[test]
fn a_node_loss_at_any_point_repeats_neither_a_calls_effect_nor_a_run_once_step() {
    let mut seen = std::collections::BTreeSet::new();
    for (calls, is_once) in (0..10).flat_map(|calls| [(calls, false), (calls, true)]) {
        let test = Test::started(json!([[if is_once { once("pay", &["Debit"]) } else { step("pay", &["Debit"]) }]]));
        test.actors.lose_node_after(calls);
        test.run();
        test.advance(LEASE);
        assert!(test.effects().len() <= "Debit".len());
        seen.insert(format!("{is_once}: {}: {}", test.shown(), test.begun()));
    }
    let expected = [
        "false: completed, pay completed 1: pay",
        "false: completed, pay completed 1: pay pay",
        "true: completed, pay completed 1: pay",
        "true: failed, pay unknown 1: ",
        "true: failed, pay unknown 1: pay",
    ];
    assert!(seen.iter().eq(expected), "{seen:#?}");
}

#[test]
fn a_run_once_step_waits_for_a_busy_engine_and_is_repeated_only_by_a_forced_retry() {
    let test = Test::started(json!([[once("ship", &["Ship"])]]));
    test.world.lock().failures.push(Failure::Busy("busy".into()));
    test.fail("Ship", lost_reply(), 1);
    assert_eq!(test.shown(), "running, ship running 1");
    test.advance(SECOND);
    assert_eq!(test.shown(), "failed, ship unknown 1");
    assert!(test.retry(false).unwrap_err().is(&UNSAFE_RETRY));
    assert_eq!(test.begun(), "ship");
    test.retry(true).unwrap();
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, ship completed 2", "Ship"));
}

#[test]
fn steps_and_replays_wait_while_other_functions_use_the_memory() {
    let test = Test::started(json!([[step("pay", &["Debit"])], [wait("go", None)]]));
    let crowd = || test.world.lock().failures = vec![Failure::Limit(MEMORY_IN_USE.into()); 3];
    let pass_time = || (0..30).for_each(|_| test.advance(SECOND));
    crowd();
    pass_time();
    assert!(test.shown().starts_with("running, pay completed 1"), "{}", test.shown());
    crowd();
    // The signal is stored, although its caller may not learn the outcome in time.
    let _ = test.signal("go", json!(7));
    pass_time();
    assert_eq!((test.run().status.as_str(), test.effects().as_str()), ("completed", "Debit"));
}

#[test]
fn new_code_can_handle_the_failure_of_a_run_once_step() {
    let test = Test::started(json!([[once("ship", &["Ship"])]]));
    test.fail("Ship", lost_reply(), 1);
    test.run();
    test.deploy(json!([[with(once("ship", &["Ship"]), "caught", true)], [step("ask", &[])]]));
    test.retry_upgraded().unwrap();
    assert_eq!(test.shown(), "completed, ship unknown 1, ask completed 1");
}

fn exhaust(test: &Test, endpoint: &str) {
    test.fail(endpoint, refusal(), 3);
    (0..3).for_each(|n| test.advance(n * SECOND));
}

#[test]
fn a_retry_repeats_only_the_steps_at_which_the_run_failed() {
    let optional = with(once("optional", &["Extra"]), "caught", true);
    let test = Test::started(json!([[optional], [step("a", &["Debit"])], [step("b", &["Ship"])]]));
    test.fail("Extra", refusal(), 1);
    exhaust(&test, "Ship");
    assert_eq!(test.shown(), "failed, optional failed 1, a completed 1, b failed 3");
    test.retry(true).unwrap();
    assert_eq!(test.shown(), "completed, optional failed 1, a completed 1, b completed 4");
    assert_eq!((test.effects().as_str(), test.run().error.as_str()), ("Debit Ship", ""));
}

#[test]
fn a_failed_step_is_not_retried_after_a_later_step_has_compensated_for_it() {
    let test = Test::started(json!([[with(step("ship", &["Ship"]), "caught", "rethrown")], [step("refund", &[])]]));
    exhaust(&test, "Ship");
    assert_eq!(test.shown(), "failed, ship failed 3, refund completed 1");
    assert!(test.retry(false).unwrap_err().detail.contains("later steps have reacted"));
}

#[test]
fn a_step_is_not_repeated_once_its_request_ids_may_have_expired() {
    let after = |time| {
        let test = Test::started(json!([[step("pay", &["Debit"])]]));
        test.fail("Debit", lost_reply(), 1);
        test.run();
        // The cluster was down, or has been restored from an old backup.
        test.advance(time);
        test
    };
    let limit = 73 * DAY / 2;
    assert_eq!(after(limit - SECOND).shown(), "completed, pay completed 2");
    let test = after(limit);
    assert_eq!(test.shown(), "failed, pay unknown 1");
    assert!(test.retry(false).unwrap_err().is(&UNSAFE_RETRY));
    test.retry(true).unwrap();
    assert_eq!(test.shown(), "completed, pay completed 2");
}

#[test]
fn a_failed_run_can_be_retried_a_month_later() {
    let test = Test::started(json!([[step("pay", &["Debit", "Ship"])]]));
    for _ in 0..2 {
        exhaust(&test, "Ship");
        test.advance(30 * DAY - SECOND);
        test.retry(false).unwrap();
    }
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, pay completed 7", "Debit Ship"));
}

#[test]
fn a_forced_upgrade_can_add_reorder_and_remove_steps_during_a_run() {
    let test = Test::started(json!([[step("a", &[])], [step("b", &[])], [wait("go", None)], [step("c", &[])]]));
    let upgrade = |stages: Value| {
        test.deploy(stages);
        test.workflows.call(UpgradeRequest::default().name(NAME.into()).force(true)).unwrap();
    };
    test.run();
    upgrade(json!([[step("b", &[])], [step("a", &[])], [wait("go", None)], [step("c", &[]), step("gone", &[])]]));
    test.signal("go", json!(1)).unwrap();
    // The steps `c` and `gone` are scheduled, but their code has not begun to run.
    upgrade(json!([[step("b", &[])], [step("new", &[])], [wait("go", None)], [step("c", &[])]]));
    assert_eq!((test.run().result.0, test.begun().as_str()), (json!(["b", "new", 1, "c"]), "a b new c"));
    assert!(test.shown().ends_with("c completed 1, gone cancelled 0, new completed 1"), "{}", test.shown());
}

#[test]
fn sixteen_steps_run_at_a_time_and_a_failed_run_waits_for_them() {
    let steps: Value = (0..40).map(|n| once(&n.to_string(), &["Debit"])).collect();
    let test = Test::started(json!([steps]));
    assert_eq!(test.find().unwrap().steps.iter().filter(|step| step.status == "running").count(), 16);
    test.fail("Debit", refusal(), 1);
    let run = test.run();
    let count = |status| run.steps.iter().filter(|step| step.status == status).count();
    assert_eq!((run.status.as_str(), count("failed"), count("running")), ("failed", 1, 0));
    assert_eq!(count("completed"), test.world.lock().effects.len());
    test.retry(true).unwrap();
    assert_eq!((test.run().status.as_str(), test.world.lock().effects.len()), ("completed", 40));
}

#[test]
fn a_run_past_a_limit_fails_with_a_clear_error() {
    let sleeps = |count| -> Value {
        (0..count).map(|n: u32| json!({"kind": "sleep", "name": n.to_string(), "seconds": 0.5})).collect()
    };
    let large = |name: u32, bytes: usize| with(step(&name.to_string(), &[]), "result", "x".repeat(bytes));
    let deep = (0..70).fold(json!(1), |inner, _| json!([inner]));
    let cases = [
        (json!([sleeps(1000)]), ""),
        (json!([sleeps(1000), [step("more", &[])]]), "too many steps"),
        (json!([[large(0, 56 << 10)]]), "the result is too large"),
        (json!([[large(0, 30 << 10), large(1, 30 << 10)]]), "the result is too large"),
        (json!([[with(step("deep", &[]), "result", deep)]]), "the result may be nested"),
        (json!([[step(&"é".repeat(100), &[])]]), "the name of a step"),
    ];
    for (stages, error) in cases {
        let test = Test::started(stages);
        test.advance(SECOND);
        let run = test.run();
        assert!(run.status != "running" && run.error.is_empty() == error.is_empty(), "{error}: {}", run.error);
        assert!(run.error.contains(error), "{}", run.error);
    }
}
