//! Starting, signalling, cancelling and expiring runs.

use super::*;
use guest::engine::Failure;

#[test]
fn a_run_starts_once_and_is_kept_for_30_days_after_it_has_finished() {
    let test = Test::empty();
    test.deploy(json!([[step("charge", &["Debit"])]]));
    let deployed = test.actors.row_count();
    assert!(test.start(ID, json!(1)).started && !test.start(ID, json!(2)).started);
    assert_eq!((test.run().input.0, test.run().result.0), (json!(1), json!(["charge"])));
    test.advance(30 * DAY - SECOND);
    assert_eq!(
        test.start(ID, json!(3)),
        StartResponse::default().id(ID.into()).started(false).status("completed".into())
    );
    test.advance(SECOND);
    assert!(test.find().unwrap_err().is(&RUN_NOT_FOUND));
    test.advance(DAY);
    test.actors.sweep().unwrap();
    assert_eq!(test.actors.row_count(), deployed);
    // The new run reuses the id, but its calls must not be deduplicated against those of the expired run.
    assert!(test.start(ID, json!({"keep_seconds": 60})).started);
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("completed, charge completed 1", "Debit Debit"));
    test.advance(59 * SECOND);
    test.find().unwrap();
    test.advance(SECOND);
    assert!(test.find().is_err());
}

#[test]
fn a_generated_id_is_the_same_for_a_retry_and_runs_are_listed_newest_first() {
    let test = Test::empty();
    test.deploy(json!([[wait("go", None)]]));
    let start = |request_id: &str| {
        test.advance(SECOND);
        let context = Context { request_id: request_id.into(), ..Context::default() };
        test.workflows.call(StartRequest::default().name(NAME.into()).context(context)).unwrap().id
    };
    let ids = [start("a"), start("a"), start("b"), start("")];
    let list = |request: ListRequest| test.workflows.call(request).unwrap();
    let first = list(ListRequest::default().name(NAME.into()).limit(2));
    let rest = list(ListRequest::default().name(NAME.into()).cursor(first.cursor));
    assert!(first.runs.iter().chain(&rest.runs).map(|run| &run.id).eq([&ids[3], &ids[2], &ids[1]]));
    assert_eq!(list(ListRequest::default().name("flo".into())).runs, []);
    assert_eq!(list(ListRequest::default().status("failed".into())).runs, []);
    assert!(test.workflows.call(ListRequest::default().status("done".into())).unwrap_err().is(&BAD_STATUS));
}

#[test]
fn signals_that_arrive_early_are_stored_and_consumed_once_in_order() {
    let waits = (0..40).map(|n| json!([wait(&format!("item {n}"), None)]));
    let test = Test::started([json!([wait("go", None)])].into_iter().chain(waits).collect());
    for n in 0..40 {
        test.signal("item", json!(n)).unwrap();
    }
    assert_eq!(test.run().signals.len(), 40);
    test.signal("go", Value::Null).unwrap();
    assert_eq!(test.run().result.0, [json!(true)].into_iter().chain((0..40).map(Value::from)).collect::<Value>());
    assert!(test.signal("item", json!(1)).unwrap_err().is(&RUN_FINISHED));
}

#[test]
fn a_wait_finishes_at_the_time_of_its_signal() {
    let (test, hour) = (Test::started(json!([[wait("go", None)]])), Duration::from_secs(3600));
    test.advance(hour);
    test.signal("go", Value::Null).unwrap();
    let run = test.run();
    assert_eq!(run.steps[0].finished, Some(run.steps[0].started.unwrap().plus(hour)));
}

#[test]
fn stored_signals_are_limited_but_an_awaited_signal_is_always_accepted() {
    let (test, large) = (Test::started(json!([[wait("go", None)]])), json!("x".repeat(50 << 10)));
    for _ in 0..2 {
        test.signal("other", large.clone()).unwrap();
    }
    assert!(test.signal("other", large.clone()).unwrap_err().is(&TOO_MANY_SIGNALS));
    test.signal("go", large).unwrap();
    assert_eq!(test.run().status, "completed");
}

#[test]
fn a_refused_message_leaves_no_run_behind() {
    let test = Test::empty();
    test.deploy(json!([]));
    let deployed = test.actors.row_count();
    for error in [test.signal("go", json!(1)).err(), test.cancel().err(), test.retry(true).err()] {
        assert!(error.unwrap().is(&RUN_NOT_FOUND));
    }
    test.delete().unwrap();
    let deep = (0..70).fold(json!(1), |inner, _| json!([inner]));
    let error = test.workflows.call(StartRequest::default().name(NAME.into()).input(Json(deep))).unwrap_err();
    assert!(error.detail.starts_with("input: JSON may be nested"), "{error}");
    test.advance(DAY);
    test.actors.sweep().unwrap();
    assert_eq!(test.actors.row_count(), deployed);
}

#[test]
fn sleeps_and_timeouts_end_on_time_without_running_anything_meanwhile() {
    let sleep = json!({"kind": "sleep", "name": "30d", "seconds": 30 * 86_400});
    let test = Test::started(json!([[sleep], [wait("go", Some(60))]]));
    // Any invocation of the script would consume this failure, so the test can tell that there was none.
    test.world.lock().failures.push(Failure::Threw("woken".into()));
    test.advance(30 * DAY - SECOND);
    assert_eq!(test.shown(), "running, 30d waiting 0");
    assert_eq!(test.world.lock().failures.drain(..).count(), 1);
    test.advance(SECOND);
    test.advance(59 * SECOND);
    assert_eq!(test.shown(), "running, 30d completed 0, go waiting 0");
    test.advance(SECOND);
    assert_eq!(test.shown(), "completed, 30d completed 0, go timed_out 0");
}

#[test]
fn a_cancelled_run_begins_no_step() {
    let test = Test::started(json!([[once("ship", &["Ship"]), wait("go", Some(1))]]));
    assert!(test.delete().unwrap_err().is(&RUN_NOT_FINISHED));
    (0..2).for_each(|_| assert_eq!(test.cancel().unwrap().status, "cancelled"));
    test.advance(DAY);
    assert_eq!((test.shown().as_str(), test.begun().as_str()), ("cancelled, ship cancelled 0, go cancelled 0", ""));
    assert!(test.retry(true).unwrap_err().is(&RUN_NOT_FAILED));
    test.delete().unwrap();
    assert!(test.find().is_err());
}

#[test]
fn a_step_that_is_running_when_its_run_is_cancelled_is_recorded() {
    let test = Test::started(json!([[step("charge", &["Debit"])], [step("ship", &["Ship"])]]));
    let racer = test.clone();
    test.world.lock().meanwhile = Some(Box::new(move || {
        racer.cancel().unwrap();
        assert!(racer.delete().unwrap_err().is(&RUN_NOT_FINISHED));
    }));
    assert_eq!((test.shown().as_str(), test.effects().as_str()), ("cancelled, charge completed 1", "Debit"));
}

#[test]
fn a_replay_that_keeps_crashing_fails_the_run_and_loses_no_message() {
    let test = Test::started(json!([[wait("go", None)], [step("a", &[])]]));
    test.world.lock().failures = vec![Failure::Time("too slow".into()); 3];
    test.signal("go", json!(7)).unwrap();
    test.advance(SECOND);
    assert_eq!(test.run().status, "running");
    test.advance(SECOND);
    assert_eq!((test.shown().as_str(), test.run().error.as_str()), ("failed, go completed 0", "too slow"));
    test.retry(false).unwrap();
    assert_eq!(test.run().result.0, json!([7, "a"]));
    assert!(test.cancel().unwrap_err().is(&RUN_FINISHED));
}

#[test]
fn a_run_whose_workflow_is_deleted_fails_and_continues_after_a_deploy() {
    let stages = json!([[step("a", &[])]]);
    let test = Test::started(stages.clone());
    test.workflows.call(DeleteWorkflowRequest::default().name(NAME.into())).unwrap();
    assert_eq!(test.run().error, "the workflow flow is not deployed");
    test.deploy(stages);
    test.retry(false).unwrap();
    assert_eq!(test.shown(), "completed, a completed 1");
}
