//! Tests of runs that are started by a schedule or by the events of a topic.

use super::*;
use sdk::Format;
use service_event::trigger::{SubscribeRequest, UnsubscribeRequest};
use service_event::{DeadLettersRequest, PublishRequest, ReadRequest};

fn ids(test: &Test) -> Vec<String> {
    test.workflows.call(ListRequest::default()).unwrap().runs.into_iter().map(|run| run.id).collect()
}

/// Returns services in the last format in which a trigger keeps its own position.
fn without_groups() -> Test {
    let test = Test::empty();
    set_format(&test, Format::V6);
    test
}

fn set_format(test: &Test, format: Format) {
    test.workflows.set_format(format);
    test.events.set_format(format);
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
                _ => deliver::<service_event::WatchRequest>(&test.events, message.request),
            }
        } else if let Some(message) = test.events.sent().get(seen.1).cloned() {
            seen.1 += 1;
            deliver::<WakeRequest>(&test.workflows, message.request);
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
    let test = without_groups();
    let publish = || test.events.call(PublishRequest { topic: "orders".into(), ..Default::default() }).unwrap();
    publish();
    test.workflows.call(deploy(json!([])).topic(Some("orders".into()))).unwrap();
    for _ in 0..2 {
        publish();
        test.events.advance(4 * DAY);
    }
    test.advance(3600 * SECOND);
    let log = test.workflows.call(LogsRequest::default().name(NAME.into())).unwrap().logs;
    assert_eq!((ids(&test).len(), log.matches("expired before they were delivered").count()), (1, 1), "{log}");
}

#[test]
fn events_start_runs_within_an_hour_if_the_topic_subscription_was_lost() {
    let test = without_groups();
    test.workflows.call(deploy(json!([])).topic(Some("orders".into()))).unwrap();
    for runs in 1..=2 {
        test.events.call(PublishRequest { topic: "orders".into(), ..Default::default() }).unwrap();
        assert!(test.events.sent().is_empty());
        let backlog = |name: &str| test.workflows.call(BacklogRequest::default().name(name.into()));
        assert!(backlog(NAME).is_ok_and(|backlog| backlog.events == 1 && backlog.oldest.is_some()));
        assert!(backlog("other").unwrap_err().is(&WORKFLOW_NOT_FOUND));
        test.advance(3600 * SECOND);
        assert_eq!(backlog(NAME).unwrap(), BacklogResponse::default());
        assert_eq!(ids(&test).len(), runs);
    }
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
    for calls in 0..8 {
        let test = without_groups();
        let publish = |text: String| {
            let message = serde_json::from_value(json!({ "text": text })).unwrap();
            test.events.call(PublishRequest { topic: "orders".into(), message, key: String::new() }).unwrap().id
        };
        publish("earlier".into());
        test.workflows.call(deploy(json!([[step("a", &[])]])).topic(Some("orders".into()))).unwrap();
        let watch = test.workflows.sent().remove(0).request;
        test.events.call(serde_json::from_value::<service_event::WatchRequest>(watch).unwrap()).unwrap();
        let events = [publish("one".into()), publish("x".repeat(60 << 10)), publish("two".into())];
        let woken = test.events.sent().remove(0);
        assert_eq!((woken.endpoint.as_str(), woken.entity.as_str()), ("workflow.wake", NAME));
        test.workflows.call(serde_json::from_value::<WakeRequest>(woken.request).unwrap()).unwrap();
        test.workflows.lose_node_after(calls);
        test.advance(Duration::ZERO);
        test.advance(10 * SECOND);
        assert_eq!(ids(&test), [&events[2], &events[0]].map(|id| format!("event-{id}")));
        assert_eq!(test.begun(), "a a");
        let dead = test.events.call(ReadRequest { topic: "orders.dead".into(), ..Default::default() }).unwrap();
        assert_eq!(dead.events.len(), 1);
        let position = test.workflows.call(ReadTriggersRequest::default().name(NAME.into())).unwrap().position;
        let last = test.events.call(service_event::PlaceRequest { topic: "orders".into(), ..Default::default() });
        assert_eq!(position, last.unwrap().after);
    }
}

#[test]
fn a_workflow_watches_its_topic_again_after_a_loss() {
    let test = without_groups();
    test.workflows.call(deploy(json!([])).topic(Some("orders".into()))).unwrap();
    let watches = || test.workflows.sent().iter().filter(|message| message.endpoint == "event.watch").count();
    assert_eq!(watches(), 1);
    test.workflows.reconcile().unwrap();
    assert_eq!(watches(), 2);

    // The timer of a retry may be paused, so an audit must not start the delivery.
    let wake = WakeRequest::default().name(NAME.into()).why("the topic was unreachable".into());
    test.workflows.call(wake).unwrap();
    test.workflows.reconcile().unwrap();
    assert_eq!(watches(), 2);
}

#[test]
fn each_event_starts_one_run_despite_a_conversion_a_node_loss_and_a_rename() {
    for calls in 0..24 {
        let (test, mut seen) = (without_groups(), (0, 0));
        test.workflows.call(deploy(json!([])).topic(Some("orders".into()))).unwrap();
        let events = ["one".into(), "x".repeat(60 << 10), "two".into()].map(|text: String| {
            let message = serde_json::from_value(json!({ "text": text, "stages": [] })).unwrap();
            test.events.call(PublishRequest { topic: "orders".into(), message, key: String::new() }).unwrap().id
        });
        set_format(&test, Format::V7);
        test.workflows.lose_node_after(calls);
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
