//! Rollbacks, the retry of all failed runs, and runs that are pinned to their version.

use super::*;

/// A step that fails every replay that reaches it, because its name is too long.
fn broken() -> Value {
    step(&"x".repeat(200), &[])
}

fn after_wait(last: Value) -> Value {
    json!([[wait("go", None)], [last]])
}

impl Test {
    fn roll_back(&self, version: i32, scope: &str) -> Result<i32> {
        let context = Context { request_id: version.to_string(), ..with_scopes(&[scope]) };
        let request = RollbackRequest::default().name(NAME.into()).version(version).context(context);
        Ok(self.workflows.call(request)?.version)
    }
}

#[test]
fn the_runs_that_a_deploy_failed_keep_their_signals_and_are_retried_together() {
    let test = Test::started(json!([[wait("item 1", None)], [wait("item 2", None)]]));
    test.start("failed before", json!({"stages": [[broken()]]}));
    test.deploy(json!([[broken()]]));
    test.start("new", Value::Null);
    test.workflows.call(UpgradeRequest::default().name(NAME.into()).id(ID.into()).force(true)).unwrap();
    for n in 1..=2 {
        test.signal("item", json!(n)).unwrap();
        assert_eq!(test.run().status, "failed");
    }
    (0..2).for_each(|_| assert_eq!(test.roll_back(0, "admin").unwrap(), 1));
    let (mut request, mut retried) = (RetryAllRequest::default().name(NAME.into()).version(2).limit(1), vec![]);
    loop {
        let page = test.workflows.call(request.clone()).unwrap();
        retried.extend(page.runs.iter().map(|run| format!("{} {}", run.id, run.status)));
        request.cursor = page.cursor;
        if request.cursor.is_empty() {
            break;
        }
    }
    retried.sort();
    assert_eq!(retried, ["new running", "run completed"]);
    assert_eq!(test.run().result.0, json!([1, 2]));
}

#[test]
fn retrying_all_runs_skips_one_that_needs_force() {
    let test = Test::started(json!([[once("ship", &["Ship"])]]));
    test.fail("Ship", lost_reply(), 1);
    test.run();
    let all = test.workflows.call(RetryAllRequest::default().name(NAME.into())).unwrap();
    assert!(all.runs[0].error.contains("only once"), "{all:?}");
    assert_eq!(test.shown(), "failed, ship unknown 1");
}

#[test]
fn a_rollback_needs_the_scopes_of_its_version_and_of_the_topic() {
    let test = Test::started(json!([]));
    assert!(test.roll_back(0, "admin").unwrap_err().is(&VERSION_NOT_FOUND));
    test.workflows.call(deploy(json!([[]])).scopes(vec!["none".into()]).topic(Some("orders".into()))).unwrap();
    assert_eq!(test.roll_back(1, "event:Consume").unwrap_err().detail, "lacks *");
    assert_eq!(test.roll_back(2, "workflow").unwrap_err().detail, "lacks event:Consume");
}

#[test]
fn a_version_is_kept_as_long_as_a_pinned_run_needs_it() {
    let test = Test::started(after_wait(step("v1", &[])));
    (2..10).for_each(|version| test.deploy(after_wait(step(&format!("v{version}"), &[]))));
    test.signal("go", Value::Null).unwrap();
    assert_eq!((test.run().result.0, test.run().version), (json!([true, "v1"]), 1));
    test.deploy(json!([]));
    assert!(test.roll_back(1, "admin").unwrap_err().detail.ends_with("[10, 9, 8, 7, 6]"));
}

#[test]
fn a_retry_moves_a_pinned_run_only_on_request_or_after_a_rollback() {
    let test = Test::started(after_wait(broken()));
    test.signal("go", Value::Null).unwrap();
    test.deploy(after_wait(step("v2", &[])));
    assert_eq!(test.retry(false).unwrap().status, "failed");
    test.deploy(after_wait(broken()));
    test.retry_upgraded().unwrap();
    assert_eq!(test.run().version, 3);
    test.roll_back(0, "admin").unwrap();
    test.retry(false).unwrap();
    assert_eq!(test.run().result.0, json!([true, "v2"]));
}

#[test]
fn a_restart_moves_a_pinned_run_to_the_version_in_use() {
    let test = Test::started(after_wait(json!({"name": "restart", "restart": {}})));
    test.deploy(after_wait(step("v2", &[])));
    test.signal("go", Value::Null).unwrap();
    assert_eq!((test.run().restarts, test.run().version), (1, 2));
}
