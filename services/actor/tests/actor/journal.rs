use sdk::Json;
use serde_json::json;
use service_actor::internals::workflow::journal::*;
use service_actor::internals::workflow::messages::Report;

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
