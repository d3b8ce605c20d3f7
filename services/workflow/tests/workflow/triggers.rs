//! Tests of runs that are started by a schedule or by the events of a topic.

use super::*;
use service_event::trigger::{SubscribeRequest, UnsubscribeRequest, Warn, Workflows};
use service_event::{DeadLettersRequest, PublishRequest, ReadRequest};

fn ids(test: &Test) -> Vec<String> {
    test.workflows.call(ListRequest::default()).unwrap().runs.into_iter().map(|run| run.id).collect()
}

fn subscribed() -> Test {
    let test = Test::empty();
    test.workflows.call(deploy(json!([[step("a", &[])]])).topic(Some("orders".into()))).unwrap();
    test
}

fn publish(test: &Test, text: String) -> String {
    let message = serde_json::from_value(json!({ "text": text })).unwrap();
    test.events.call(PublishRequest { topic: "orders".into(), message, ..Default::default() }).unwrap().id
}

/// Delivers the messages between `workflow` and `event`. `seen` counts those that each of the two has sent before.
fn exchange(test: &Test, seen: &mut (usize, usize)) {
    fn deliver<R: sdk::Request>(to: &Sandbox, request: Value) {
        to.call::<R>(serde_json::from_value(request).unwrap()).unwrap();
    }
    loop {
        if let Some(message) = test.workflows.sent().get(seen.0).cloned() {
            seen.0 += 1;
            match message.endpoint.as_str() {
                "event.subscribe" => deliver::<SubscribeRequest>(&test.events, message.request),
                "event.unsubscribe" => deliver::<UnsubscribeRequest>(&test.events, message.request),
                "actor.append" => deliver::<service_actor::AppendRequest>(&test.actors, message.request),
                other => panic!("the workflow has sent {other}"),
            }
            test.events.advance(Duration::ZERO);
            test.advance(Duration::ZERO);
        } else if let Some(message) = test.events.sent().get(seen.1).cloned() {
            seen.1 += 1;
            deliver::<Warn<Workflows>>(&test.workflows, message.request);
            test.advance(Duration::ZERO);
        } else {
            return;
        }
    }
}

#[test]
fn a_schedule_starts_one_run_for_each_scheduled_time_and_keeps_its_timing_across_deploys() {
    let test = Test::empty();
    test.workflows.call(deploy(json!([])).schedule(Some("@every 1m".into()))).unwrap();
    test.advance(30 * SECOND);
    test.deploy(json!([[]]));
    test.advance(30 * SECOND);
    test.advance(180 * SECOND);
    assert_eq!(ids(&test), ["schedule-1970-01-01T00:04:00Z", "schedule-1970-01-01T00:01:00Z"]);
    test.workflows.call(DeleteWorkflowRequest::default().name(NAME.into())).unwrap();
    assert_eq!(test.workflows.row_count(), 0);
}

#[test]
fn events_that_expired_before_they_started_a_run_are_logged() {
    let test = subscribed();
    // The workflow has handed its position over in a migration, and its timers are paused.
    let subscription: SubscribeRequest = serde_json::from_value(test.workflows.sent().remove(0).request).unwrap();
    test.events.call(subscription.is_conversion(true)).unwrap();
    for _ in 0..2 {
        publish(&test, "late".into());
        test.events.advance(4 * DAY);
    }
    test.advance(3600 * SECOND);
    exchange(&test, &mut (1, 0));
    let log = test.workflows.call(LogsRequest::default().name(NAME.into())).unwrap().logs;
    assert_eq!((ids(&test).len(), log.matches("before they were").count()), (1, 1), "{log}");
}

#[test]
fn events_start_runs_within_an_hour_if_the_topic_subscription_was_lost() {
    let test = subscribed();
    let mut seen = (test.workflows.sent().len(), 0);
    publish(&test, "one".into());
    exchange(&test, &mut seen);
    let backlog = |name: &str| test.workflows.call(BacklogRequest::default().name(name.into()));
    assert!(ids(&test).is_empty());
    assert!(backlog(NAME).is_ok_and(|backlog| backlog.events == 1 && backlog.oldest.is_some()));
    assert!(backlog("other").unwrap_err().is(&WORKFLOW_NOT_FOUND));
    test.advance(3600 * SECOND);
    exchange(&test, &mut seen);
    assert_eq!((backlog(NAME).unwrap(), ids(&test).len()), (BacklogResponse::default(), 1));
    test.workflows.call(DeleteWorkflowRequest::default().name(NAME.into())).unwrap();
    test.advance(30 * DAY);
    test.workflows.sweep().unwrap();
    assert_eq!(test.workflows.row_count(), 0);
}

#[test]
fn a_bad_trigger_deploys_nothing() {
    let test = Test::empty();
    let two = deploy(json!([])).source("two".into()).topic(Some("orders".into()));
    assert!(test.workflows.call(two.clone()).unwrap_err().is(&BAD_SOURCE));
    assert!(test.workflows.call(deploy(json!([])).schedule(Some("soon".into()))).unwrap_err().is(&BAD_SCHEDULE));
    assert_eq!(test.workflows.row_count() + test.actors.row_count(), 0);
    test.workflows.call(two.name("b".into())).unwrap();
    let listed = test.workflows.call(WorkflowsRequest::default()).unwrap().workflows;
    assert!(listed.iter().map(|one| (one.name.as_str(), one.topic.as_str())).eq([("b", "orders")]));
}

#[test]
fn each_new_event_starts_one_run_despite_a_node_loss_at_any_point() {
    for calls in 0..16 {
        let (test, mut seen) = (Test::empty(), (0, 0));
        publish(&test, "earlier".into());
        test.workflows.call(deploy(json!([[step("a", &[])]])).topic(Some("orders".into()))).unwrap();
        let events = ["one".into(), "x".repeat(60 << 10), "two".into()].map(|text| publish(&test, text));
        test.events.lose_node_after(calls);
        exchange(&test, &mut seen);
        test.events.advance(10 * SECOND);
        test.advance(10 * SECOND);
        exchange(&test, &mut seen);
        let (mut runs, mut expected) = (ids(&test), [&events[0], &events[2]].map(|id| format!("event-{id}")));
        runs.sort();
        expected.sort();
        assert_eq!((runs, test.begun().as_str()), (expected.into(), "a a"), "{calls}");
        let dead = test.events.call(ReadRequest { topic: "orders.dead".into(), ..Default::default() }).unwrap();
        assert_eq!(dead.events.len(), 1);
        assert_eq!(test.workflows.call(BacklogRequest::default().name(NAME.into())).unwrap().events, 0);
    }
}

#[test]
fn a_workflow_watches_its_topic_again_after_a_loss() {
    let test = subscribed();
    let watches = || test.workflows.sent().iter().filter(|message| message.endpoint == "event.subscribe").count();
    assert_eq!(watches(), 1);
    test.workflows.reconcile().unwrap();
    assert_eq!(watches(), 2);
}

#[test]
fn each_event_starts_one_run_despite_a_node_loss_and_a_rename() {
    for calls in 0..24 {
        let test = subscribed();
        let mut seen = (0, 0);
        let events = ["one".into(), "x".repeat(60 << 10), "two".into()].map(|text: String| {
            let message = serde_json::from_value(json!({ "text": text, "stages": [] })).unwrap();
            test.events.call(PublishRequest { topic: "orders".into(), message, ..Default::default() }).unwrap().id
        });
        test.events.lose_node_after(calls);
        exchange(&test, &mut seen);
        let renamed = deploy(json!([])).source("two".into()).name("b".into()).topic(Some("orders".into()));
        test.workflows.call(renamed.group(Some(NAME.into()))).unwrap();
        test.workflows.call(deploy(json!([])).topic(Some(String::new()))).unwrap();
        exchange(&test, &mut seen);
        test.events.advance(10 * SECOND);
        exchange(&test, &mut seen);
        let (mut runs, mut expected) = (ids(&test), [&events[0], &events[2]].map(|id| format!("event-{id}")));
        runs.sort();
        expected.sort();
        assert_eq!(runs, expected, "{calls}");
        let letters = test.events.call(DeadLettersRequest::default().topic("orders".into())).unwrap().dead_letters;
        assert!(letters.len() == 1 && letters[0].detail.starts_with("an input may have"), "{calls}");
        let dead = test.events.call(ReadRequest { topic: "orders.dead".into(), ..Default::default() }).unwrap();
        assert_eq!(dead.events.len(), 1);
    }
}
