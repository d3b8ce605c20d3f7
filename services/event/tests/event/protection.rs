//! Tests the request ids of deliveries, and the report of replays that they do not protect.

use super::retries::{MS, group};
use super::*;

const ONE_DAY: Duration = Duration::from_secs(86_400);

fn take(events: &Sandbox, group: &str) -> Vec<ConsumeResponse> {
    events.items(ConsumeRequest::default().topic(topic()).group(group.into()).manual_ack(true).offset(Time(1))).unwrap()
}

fn write_under(events: &Sandbox, id: &str) {
    let cx = events.cx().under(id);
    let write = std::pin::pin!(cx.call(PublishRequest {
        topic: "receipts".into(),
        message: [("n".into(), sdk::Json(1.into()))].into(),
        ..Default::default()
    }));
    let polled = write.poll(&mut std::task::Context::from_waker(std::task::Waker::noop()));
    assert!(matches!(polled, std::task::Poll::Ready(Ok(_))));
}

fn give_up(events: &Sandbox, jobs: &[ConsumeResponse]) {
    let ids = jobs.iter().map(|job| job.id.clone()).collect();
    events.call(NackRequest::default().topic(topic()).group(group()).ids(ids).give_up(true)).unwrap();
}

/// Replays all dead letters, and returns those that are reported.
fn replay(events: &Sandbox) -> Vec<String> {
    let counts = events.call(ReplayDeadLettersRequest::default().topic(topic()).group(group()).all(true)).unwrap();
    assert!(counts.events > 0);
    counts.unprotected_ids
}

#[test]
fn a_delivery_has_one_request_id_for_each_event_and_group() {
    let events = events();
    publish(&events, "a");
    publish(&events, "b");
    let first = take(&events, "g");
    assert_ne!(first[0].request_id, first[1].request_id);
    assert_ne!(first[0].request_id, take(&events, "other")[0].request_id);
    give_up(&events, &first);
    replay(&events);
    assert_eq!(take(&events, "g")[0].request_id, first[0].request_id);
}

#[test]
fn a_late_replay_is_reported_unless_the_worker_has_used_the_request_id_of_its_delivery() {
    let cases = [(ONE_DAY - MS, 0), (ONE_DAY, 1), (30 * ONE_DAY - MS, 1)];
    for (age, reported) in cases {
        let events = events();
        let ids = [publish(&events, "a"), publish(&events, "b")];
        let jobs = take(&events, "g");
        write_under(&events, &jobs[0].id);
        write_under(&events, &format!("{}:receipt", jobs[1].request_id));
        give_up(&events, &jobs);
        events.advance(age);
        assert_eq!(replay(&events), ids[..reported], "after {age:?}");
    }
}

#[test]
fn an_extension_whose_node_is_lost_is_repeated_unless_the_ids_have_expired_by_then() {
    for (calls, outage, reported) in [(0, ONE_DAY / 2, 0), (1, ONE_DAY / 2, 0), (0, ONE_DAY, 1)] {
        let events = events();
        publish(&events, "a");
        let jobs = take(&events, "g");
        write_under(&events, &jobs[0].request_id);
        events.lose_node_after(calls);
        give_up(&events, &jobs);
        for time in [outage, 60_000 * MS, 20 * ONE_DAY] {
            events.advance(time);
        }
        assert_eq!(replay(&events).len(), reported, "{calls} calls, {outage:?}");
    }
}
