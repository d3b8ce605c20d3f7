use sdk::Json;
use serde_json::json;
use service_actor::internals::workflow_engine::journal::*;
use service_actor::internals::workflow_engine::messages::Report;

#[test]
fn a_step_fails_if_its_result_or_signal_would_exceed_the_size_limit_of_the_run() {
    let text = |bytes: usize| Json(json!("x".repeat(bytes - 2)));
    let steps = [
        StoredStep { result: text((4 << 20) - 100), order: 1, ..Default::default() },
        StoredStep { status: StepStatus::Running, attempt: "a".into(), ..Default::default() },
        StoredStep { kind: Kind::Signal, signal: "go".into(), ..Default::default() },
    ];
    let mut journal = Journal::default();
    journal.steps.extend(["0", "1", "2"].map(String::from).into_iter().zip(steps));
    journal.record("a", Report { result: text(101), ..Report::default() });
    journal.add_signal("go".into(), text(101), Default::default()).unwrap();
    for step in journal.steps.values().skip(1) {
        assert!(step.has_failed() && step.error.as_ref().unwrap().message.contains("4 MiB in total"), "{step:?}");
    }
}

#[test]
fn only_a_late_signal_is_stored_with_its_time() {
    for (now, fields) in [(0, 2), (2, 3)] {
        let mut journal = Journal::default();
        let sleep = StoredStep { kind: Kind::Sleep, due: Some(sdk::Time(1)), ..Default::default() };
        journal.steps.insert("0".into(), sleep);
        journal.state.status = Status::Failed;
        journal.add_signal("go".into(), Json(json!(1)), sdk::Time(now)).unwrap();
        let stored = json!(journal.state);
        assert_eq!(stored["signals"][0].as_array().unwrap().len(), fields);
        assert_eq!(decode::<State>(Json(stored)).unwrap(), journal.state);
    }
}

#[test]
fn a_run_that_format_7_stored_during_its_cancellation_decodes() {
    let state: State = decode(Json(json!({"undo": {"stopping": {"cleanup": []}}, "edition": 2027}))).unwrap();
    assert_eq!(state.undo, Undo::Stopping {});
}
