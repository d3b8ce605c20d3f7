use super::*;
use guest::gateway::Context;
use guest::testing::{FakeGateway, engine, responded};
use sdk::{Format, Json, Sandbox};
use service_actor::DeployRequest;
use service_actor::internals::workflow_engine::journal::{Journal, State};
use service_actor::runs::{ReadRunRequest, run_entity, workflow_entity};
use std::sync::Arc;
use std::time::Duration;

/// The states and rows of four runs of `tests/released/awkward-7`, as release 0.1.4 has stored them.
const RECORDED: &str = include_str!("recorded.json");

fn recorded(name: &str) -> Value {
    serde_json::from_str::<Value>(RECORDED).unwrap()[name].take()
}

/// Returns the recorded run `name`, with one more field in the object at `pointer`.
fn changed(name: &str, pointer: &str, field: &str, value: Value) -> Value {
    let mut run = recorded(name);
    run.pointer_mut(pointer).unwrap()[field] = value;
    run
}

fn visit(sandbox: &Sandbox, entity: &str, step: fn(&mut Tx, &mut Visit) -> Result<()>) -> Vec<String> {
    let mut visit = Visit::of(Format::V7);
    sandbox.change(entity, |tx| step(tx, &mut visit)).unwrap();
    visit.findings.into_iter().map(|finding| format!("{}: {}", finding.kind, finding.text)).collect()
}

/// Stores a run and migrates it. Returns its state as the service reads it, and the findings.
fn migrate(run: &Value) -> (State, Vec<String>) {
    let (sandbox, entity) = (Sandbox::new(service_actor::service()), run_entity("order", "a"));
    let rows = run["rows"].as_object().unwrap();
    let store = |tx: &mut Tx| {
        rows.iter().try_for_each(|(key, row)| tx.put_at(&ROWS, key, &Json(row.clone())))?;
        tx.put(&STATE, &Json(run["state"].clone()))
    };
    sandbox.change(&entity, store).unwrap();
    let findings = visit(&sandbox, &entity, request_check);
    let stored = sandbox.call(ReadRunRequest::default().entity(entity)).unwrap();
    assert!(stored.rows.iter().map(|row| &row.0).eq(rows.values()), "the history has changed");
    (Journal::decode(stored).unwrap().unwrap().state, findings)
}

fn decoded(run: &Value) -> State {
    State::deserialize(&run["state"]).unwrap()
}

#[test]
fn an_unfinished_run_of_2026_loses_only_its_checkpoint_and_awaits_its_check() {
    let failed = changed("fitting", "/state", "status", json!("failed"));
    let long = changed("fitting", "/state", "checkpoint", json!("7"));
    let refused_in_the_past = changed("fitting", "/rows/step~1begin", "refusals", json!({"call": 1}));
    assert!(decoded(&recorded("pinned")).pin.is_some());
    for run in [recorded("fitting"), recorded("pinned"), failed, long, refused_in_the_past] {
        let expected = State { review: Review::Requested, checkpoint: String::new(), ..decoded(&run) };
        assert_eq!(migrate(&run), (expected, vec![]));
    }
}

#[test]
fn runs_of_2027_and_finished_runs_stay_as_they_are() {
    for (field, value) in [("edition", json!(2027)), ("status", json!("completed")), ("status", json!("cancelled"))] {
        let run = changed("racing", "/state", field, value);
        assert_eq!(migrate(&run), (decoded(&run), vec![]));
    }
}

#[test]
fn a_run_whose_replay_could_change_its_meaning_is_reported_as_stopped() {
    let mut retrying = changed("fitting", "/rows/step~1begin", "refusals", json!({"call": 1}));
    retrying["rows"]["step/begin"]["order"] = json!(0);
    for (run, doubt) in [
        (recorded("racing"), "its wait \"go\" has lost a race"),
        (recorded("undoing"), "cancelled with undo"),
        (changed("fitting", "/state", "undo", json!("requested")), "cancelled with undo"),
        (changed("fitting", "/state", "undo", json!({"stopping": {"cleanup": ["step/a"]}})), "cancelled with undo"),
        (changed("fitting", "/state", "removed", json!([1])), "has removed steps"),
        (changed("fitting", "/rows/step~1begin", "is_added", json!(true)), "has added \"begin\""),
        (retrying, "under other request ids"),
    ] {
        let (state, findings) = migrate(&run);
        assert!(state.doubt.contains(doubt) && state.review == Review::Requested, "{state:?}");
        let parts = ["stopped: The run \"a\" of the workflow order", doubt];
        assert!(findings.len() == 1 && parts.iter().all(|part| findings[0].contains(part)), "{findings:?}");
    }
}

#[test]
fn a_failed_run_keeps_its_doubt_for_its_retry() {
    let mut run = changed("fitting", "/rows/step~1begin", "refusals", json!({"call": 1}));
    run["state"]["status"] = json!("failed");
    let (state, findings) = migrate(&run);
    assert!(state.doubt.contains("other request ids") && findings.is_empty(), "{state:?} {findings:?}");
}

/// Returns the services `actor` and `workflow` with one script, whose only export is `order`, waiting for a signal.
fn services() -> (Sandbox, Sandbox) {
    let actors = Sandbox::new(service_actor::service());
    let workflows = Sandbox::new(service_workflow::service()).beside(&actors);
    let answer = |_: &str, invocation: &guest::engine::Invocation| {
        let reply = match invocation.request.as_ref().is_none_or(|request| request.body.0.is_empty()) {
            true => json!([{"name": "order", "methods": [], "open": [], "state_version": 1}]),
            false => json!({"open": [{"kind": "signal", "name": "go", "signal": "go"}], "differences": {}}),
        };
        (vec![], responded(&reply.to_string()))
    };
    for sandbox in [&actors, &workflows] {
        sandbox.provide(Arc::new(FakeGateway::default().shared()));
        sandbox.provide(Arc::new(engine(answer)));
    }
    (actors, workflows)
}

fn admin() -> Context {
    Context { scopes: vec!["admin".into()], ..Context::default() }
}

#[test]
fn code_of_2026_is_reported_unless_workers_run_it() {
    for (runtime, edition, count) in [("js", 0, 1), ("js", 2027, 0), (WORKER, 0, 0)] {
        let (actors, entity) = (services().0, "/order");
        let deploy = DeployRequest::default().class("order".into()).runtime(runtime.into()).context(admin());
        actors.call(deploy.source(if runtime == WORKER { "" } else { "script" }.into())).unwrap();
        let store_edition = |tx: &mut Tx| {
            let mut record = tx.get_or_default(&CLASS)?;
            record.shown.reserved = edition;
            tx.put(&CLASS, &record)
        };
        actors.change(entity, store_edition).unwrap();
        let findings = visit(&actors, entity, migrate_class);
        assert_eq!(findings.len(), count, "{findings:?}");
        assert!(findings.iter().all(|line| line.starts_with("changed: The actor class order gets stricter rules")));
    }
}

#[test]
fn the_runs_of_a_workflow_are_checked_once_timers_run() {
    let (actors, workflows) = services();
    workflows.call(service_workflow::DeployRequest::default().source("script".into()).context(admin())).unwrap();
    workflows.call(service_workflow::StartRequest::default().name("order".into()).id("a".into())).unwrap();
    actors.advance(Duration::ZERO);
    let entity = run_entity("order", "a");
    actors.change(&entity, |tx| tx.put(&STATE, &Json(recorded("undoing")["state"].take()))).unwrap();
    visit(&actors, &entity, request_check);
    let findings = visit(&actors, &workflow_entity("order"), migrate_class);
    assert!(findings.concat().starts_with("changed: The workflow order gets stricter rules"), "{findings:?}");

    let status = service_workflow::StatusRequest::default().name("order".into()).id("a".into());
    assert_eq!(workflows.call(status.clone()).unwrap().status, "running");
    actors.advance(Duration::ZERO);
    assert_eq!(workflows.call(status).unwrap().reason, "needs_review");
}
