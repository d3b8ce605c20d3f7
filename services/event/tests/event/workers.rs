//! Tests of `prefetch` and `Extend`.

use super::retries::{MS, configure, group, state, take};
use super::*;
use service_event::internals::groups::LEASE;

const SECOND: Duration = Duration::from_secs(1);

fn worker(prefetch: i32) -> ConsumeRequest {
    ConsumeRequest::default().topic(topic()).group(group()).manual_ack(true).prefetch(prefetch)
}

fn queue(values: &[&str]) -> (Sandbox, Vec<String>) {
    let events = events();
    configure(&events, 5, 0, 0);
    let ids = values.iter().map(|value| publish(&events, value)).collect();
    (events, ids)
}

fn received(events: &Sandbox, request: ConsumeRequest) -> String {
    events.items(request).unwrap().iter().map(|event| event.message.0["v"].as_str().unwrap()).collect()
}

fn ack(events: &Sandbox, id: &str) {
    assert_eq!(events.call(AckRequest { topic: topic(), group: group(), ids: vec![id.into()] }).unwrap().events, 1);
}

fn extension(id: &str, seconds: i64) -> ExtendRequest {
    ExtendRequest::default().topic(topic()).group(group()).ids(vec![id.into()]).ack_wait(seconds)
}

#[test]
fn a_worker_holds_no_more_jobs_than_it_prefetches() {
    let (events, _) = queue(&["a", "b", "c", "d", "e", "f"]);
    assert_eq!([1, 1, 2, 0].map(|prefetch| received(&events, worker(prefetch))), ["a", "b", "cd", "ef"]);
}

#[test]
fn a_worker_at_its_prefetch_limit_gets_the_next_job_right_after_an_ack_or_nack() {
    let (events, ids) = queue(&["a", "b", "c", "d"]);
    let (first, second) = (ids[0].clone(), ids[1].clone());
    events.meanwhile(move |events| ack(events, &first));
    events.meanwhile(move |events| {
        events.call(NackRequest::default().topic(topic()).group(group()).ids(vec![second]).give_up(true)).unwrap();
    });
    assert_eq!(received(&events, worker(1)), "abc");
    assert_eq!(state(&events).given, 1);
}

#[test]
fn a_worker_at_its_prefetch_limit_receives_an_event_published_right_after_its_ack() {
    let (events, ids) = queue(&["a"]);
    events.meanwhile(move |events| {
        ack(events, &ids[0]);
        publish(events, "b");
    });
    assert_eq!(received(&events, worker(1)), "ab");
}

#[test]
fn an_extended_job_returns_only_after_its_new_deadline() {
    let (events, ids) = queue(&["a"]);
    assert_eq!(take(&events), "a1");
    events.advance(20 * SECOND);
    assert_eq!(events.call(extension(&ids[0], 0)).unwrap().events, 1);
    events.advance(29 * SECOND);
    assert_eq!(events.call(extension(&ids[0], 600)).unwrap().events, 1);
    assert_eq!(events.call(extension(&ids[0], 1)).unwrap().events, 1, "a shorter extension must be accepted");
    events.advance(600 * SECOND - MS);
    assert_eq!(take(&events), "");
    events.advance(MS);
    assert_eq!(events.call(extension(&ids[0], 600)).unwrap().events, 0, "an expired attempt must not be extended");
    assert_eq!(take(&events), "a2");
    assert_eq!([1, 2].map(|attempt| events.call(extension(&ids[0], 9).attempt(attempt)).unwrap().events), [0, 1]);
}

#[test]
fn an_extended_deadline_still_applies_after_the_workers_other_jobs_finish() {
    let (events, ids) = queue(&["a", "b"]);
    let (first, second) = (ids[0].clone(), ids[1].clone());
    events.meanwhile(move |events| {
        events.call(extension(&second, 600)).unwrap();
        events.call(NackRequest { topic: topic(), group: group(), ids: vec![first], ..Default::default() }).unwrap();
    });
    assert_eq!(received(&events, worker(0)), "aba");
    events.advance(LEASE + 60 * SECOND);
    ack(&events, &ids[0]);
    events.advance(500 * SECOND);
    assert_eq!(take(&events), "");
    ack(&events, &ids[1]);
}
