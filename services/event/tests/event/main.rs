mod batches;
mod cost;
mod delayed;
mod groups;
mod model;
mod offers;
mod outages;
mod protection;
mod releases;
mod retries;
mod signature;
mod streaks;
mod triggers;
mod unhandled;
mod webhooks;
mod workers;

use sdk::{Error, Read, Reason, Sandbox, Time};
use service_event::internals::log::{BYTES_MAX, EVENT_BYTES, EVENTS};
use service_event::message;
use service_event::*;
use std::time::Duration;

/// Returns the service, with limits that a few rows reach.
fn service() -> sdk::Service {
    service_support_common::test_limits::lower();
    service_event::service()
}

const DAY: Duration = Duration::from_secs(86_400);

fn events() -> Sandbox {
    // The tests play the functions themselves. This reply makes the job of a trigger wait.
    let absent = async |_, _: trigger::Receive<trigger::Functions>| Ok(None);
    let functions = Sandbox::new(sdk::Service::new("function", "").handler(absent));
    let sandbox = Sandbox::new(service()).beside(&functions);
    // Advance the clock well past 1970, so that an event can be more than seven days old.
    sandbox.advance(DAY * 20_000);
    sandbox
}

fn topic() -> String {
    "user".into()
}

fn publish(events: &Sandbox, value: &str) -> String {
    publish_as(events, value, "")
}

fn publish_as(events: &Sandbox, value: &str, key: &str) -> String {
    let request =
        PublishRequest { topic: topic(), message: message("v", value), key: key.into(), ..Default::default() };
    events.call(request).unwrap().id
}

/// An event as a stream or an internal endpoint returns it.
trait HasMessage {
    fn content(&self) -> &wire::JsonObject;
}

impl HasMessage for ConsumeResponse {
    fn content(&self) -> &wire::JsonObject {
        &self.message
    }
}

impl HasMessage for TopicEvent {
    fn content(&self) -> &wire::JsonObject {
        &self.message
    }
}

fn value(event: &impl HasMessage) -> String {
    event.content().0["v"].as_str().unwrap().to_string()
}

fn values(events: &[impl HasMessage]) -> String {
    events.iter().map(value).collect()
}

fn consume(events: &Sandbox, request: ConsumeRequest) -> sdk::Result<Vec<ConsumeResponse>> {
    events.items(ConsumeRequest { topic: topic(), ..request })
}

fn refused<T: std::fmt::Debug>(what: sdk::Result<T>, id: &str, reason: Reason) {
    let error: Error = what.unwrap_err();
    assert!(error.is(&reason) && error.id == id, "{error:?}");
}

#[test]
fn the_documented_examples_pass() {
    Sandbox::check_examples(service());
}

#[test]
fn a_reader_that_is_ahead_of_a_restored_topic_gets_every_new_event_once() {
    let events = events();
    let after = |after| events.call(AfterRequest { topic: topic(), after }).unwrap();
    let end = || events.call(PlaceRequest { topic: topic(), ..Default::default() }).unwrap().after;
    publish(&events, "a");
    let mut old = end() - 1;
    for (day, kept) in [(20_001, "a"), (20_002, "bc")] {
        // The reader has seen two events that the topic no longer has.
        let lost = end() + 2;
        events.advance(DAY);
        events.set_history(day * 86_400_000_000);
        publish(&events, "b");
        publish(&events, "c");
        let new = after(lost);
        assert_eq!((values(&new.events), new.last, new.events[0].gap), ("bc".into(), end(), false));
        // A trigger computes each event's position by counting back from the last position of the batch.
        assert_eq!([2, 1, 0].map(|back| values(&after(new.last - back).events)), ["bc", "c", ""]);
        let earlier = after(old);
        assert_eq!((values(&earlier.events), after(earlier.last)), (kept.into(), new));
        old = earlier.last;
        assert_eq!(events.call(trigger::LagRequest::default().topic(topic()).after(lost)).unwrap().count, 2);
    }
}

#[test]
fn events_are_read_in_the_order_of_publishing() {
    let events = events();
    let ids: Vec<String> = (0..30).map(|n| publish(&events, &format!("{n} "))).collect();
    let read = |limit, offset| events.call(ReadRequest { topic: topic(), limit, offset }).unwrap().events;
    let all = read(1000, 0);
    assert!(all.iter().map(|event| &event.id).eq(&ids));
    assert!(all.windows(2).all(|pair| pair[0].timestamp < pair[1].timestamp), "timestamps must strictly increase");
    assert_eq!((read(0, 0).len(), read(2, 29).len(), read(2, 30).len()), (25, 1, 0));
    assert_eq!(read(1, 3)[0].message, message("v", "3 "));
    assert!(
        events.account("other").call(ReadRequest { topic: topic(), ..Default::default() }).unwrap().events.is_empty()
    );
}

#[test]
fn a_batch_is_published_whole_and_in_order() {
    let events = events();
    let news = |value: &str| News { message: message("v", value), key: String::new() };
    let batch =
        PublishBatchRequest { topic: topic(), events: ["a", "b", "c"].map(news).to_vec(), ..Default::default() };
    let ids = events.call(batch).unwrap().ids;
    let read = events.call(ReadRequest { topic: topic(), ..Default::default() }).unwrap().events;
    assert!(read.iter().map(|event| &event.id).eq(&ids) && ids.len() == 3);
}

#[test]
fn a_consumer_receives_the_events_from_its_starting_position_onwards() {
    let events = events();
    publish(&events, "a");
    events.advance(DAY);
    let noon = events.view("user", |view| view.now());
    let b = publish(&events, "b");
    publish(&events, "c");
    let live = |request| {
        for value in ["d", "e"] {
            events.meanwhile(move |events| drop(publish(events, value)));
        }
        let got = values(&consume(&events, request).unwrap());
        events.call(ReadRequest { topic: topic(), ..Default::default() }).unwrap();
        got
    };
    assert_eq!(live(ConsumeRequest::default()), "de");
    assert_eq!(live(ConsumeRequest { offset: noon, ..Default::default() }), "bcdede");
    assert_eq!(live(ConsumeRequest { offset: Time(noon.0 + 1), ..Default::default() }), "cdedede");
    assert_eq!(live(ConsumeRequest { offset: Time(1), ..Default::default() }), "abcdededede");
    assert_eq!(live(ConsumeRequest { after: b, ..Default::default() }), "cdedededede");
}

#[test]
fn a_broken_stream_resumes_after_any_event() {
    let events = events();
    for n in 0..40 {
        publish(&events, &format!("{n} "));
        if n % 3 == 0 {
            events.advance(Duration::from_millis(1));
        }
    }
    let all = consume(&events, ConsumeRequest { offset: Time(1), ..Default::default() }).unwrap();
    assert_eq!(all.len(), 40);
    for (n, event) in all.iter().enumerate() {
        let rest = consume(&events, ConsumeRequest { after: event.id.clone(), ..Default::default() }).unwrap();
        assert_eq!(rest, all[n + 1..]);
    }
}

#[test]
fn events_expire_after_a_week_and_a_consumer_sees_the_gap() {
    let events = events();
    let old = publish(&events, "a");
    publish(&events, "b");
    events.advance(DAY * 6);
    publish(&events, "c");
    let from = |after: &str| consume(&events, ConsumeRequest { after: after.into(), ..Default::default() }).unwrap();
    assert_eq!(values(&from(&old)), "bc");
    events.advance(DAY * 2);
    let rest = from(&old);
    assert_eq!((values(&rest), rest[0].gap), ("c".into(), true), "b expired unread, so c must report a gap");
    let place = events.call(PlaceRequest { topic: topic(), ..Default::default() }).unwrap().after;
    let late = events.call(AfterRequest { topic: topic(), after: place - 2 }).unwrap();
    assert_eq!((values(&late.events), late.events[0].gap), ("c".into(), true));
    let topics = events.call(TopicsRequest::default()).unwrap().topics;
    assert_eq!((topics[0].events, topics[0].bytes, topics.len()), (1, 109, 1));
    events.advance(DAY * 8);
    assert!(events.call(TopicsRequest::default()).unwrap().topics.is_empty());
    events.sweep().unwrap();
    assert_eq!(events.row_count(), 0);
}

#[test]
fn a_topic_that_is_full_loses_its_oldest_events() {
    let events = events();
    let large = "x".repeat(10 << 10);
    let request =
        PublishRequest { topic: topic(), message: message("v", &large), key: String::new(), ..Default::default() };
    let bytes = large.len() as i64 + 8 + EVENT_BYTES as i64;
    for _ in 0..BYTES_MAX.get() as i64 / bytes {
        events.call(request.clone()).unwrap();
    }
    let held = |events: &Sandbox| events.call(TopicsRequest::default()).unwrap().topics[0].clone();
    let full = held(&events);
    assert_eq!(full.bytes, full.events * bytes);
    events.call(request).unwrap();
    let cut = held(&events);
    assert!(cut.bytes == cut.events * bytes && (cut.bytes - BYTES_MAX.get() as i64 / 8 * 7).abs() < bytes, "{cut:?}");
    let rows = events.view("user", |view| view.scan(&EVENTS).take(usize::MAX).unwrap().len());
    assert_eq!(rows as i64, cut.events);
}

#[test]
fn a_recreated_topic_starts_after_every_position_in_the_old_one() {
    let events = events();
    let old = publish(&events, "a");
    events.advance(Duration::from_millis(1));
    events.call(DeleteRequest { topic: topic() }).unwrap();
    publish(&events, "b");
    assert_eq!(values(&consume(&events, ConsumeRequest { after: old, ..Default::default() }).unwrap()), "b");
}

#[test]
fn each_refusal_names_its_reason() {
    let events = events();
    refused(events.call(PublishRequest::default()), "event.publish", TOPIC_BLANK);
    refused(events.items(ConsumeRequest::default()), "event.consume", TOPIC_BLANK);
    refused(events.call(ReadRequest::default()), "event.read", TOPIC_BLANK);
    let large = PublishRequest {
        topic: topic(),
        message: message("v", &"x".repeat(MESSAGE_BYTES_MAX)),
        key: String::new(),
        ..Default::default()
    };
    refused(events.call(large), "event.publish", MESSAGE_TOO_LARGE);
    publish(&events, "a");
    for after in ["x", "0190", &"g".repeat(32)] {
        refused(
            consume(&events, ConsumeRequest { after: after.into(), ..Default::default() }),
            "event.consume",
            BAD_ID,
        );
    }
    let two = ConsumeRequest { after: publish(&events, "b"), offset: Time(1), ..Default::default() };
    refused(consume(&events, two), "event.consume", TWO_STARTS);
    refused(consume(&events, ConsumeRequest { manual_ack: true, ..Default::default() }), "event.consume", NO_GROUP);
    refused(
        events.call(AckRequest { topic: topic(), ids: vec!["a".into()], ..Default::default() }),
        "event.ack",
        NO_GROUP,
    );
}

#[test]
fn a_topic_whose_positions_are_ahead_of_the_clock_repeats_none_after_it_is_deleted_or_expires() {
    let events = events();
    events.set_history(20_020 * 86_400_000_000);
    let mut position = 0;
    for (value, expires) in [("a", false), ("b", true), ("c", false)] {
        publish(&events, value);
        let read = events.call(AfterRequest { topic: topic(), after: position }).unwrap();
        assert_eq!(values(&read.events), value);
        position = read.last;
        if expires {
            events.advance(8 * DAY);
        }
        events.call(DeleteRequest { topic: topic() }).unwrap();
    }
    events.advance(20 * DAY);
    events.sweep().unwrap();
    assert_eq!(events.row_count(), 1, "only the history number is left");
}

fn read_as_group(events: &Sandbox) -> String {
    values(&consume(events, ConsumeRequest { group: "nightly".into(), ..Default::default() }).unwrap())
}

#[test]
fn a_group_that_connects_daily_keeps_its_position_through_quiet_weeks() {
    for quiet_days in 0..30 {
        let events = events();
        publish(&events, "a");
        for _ in 0..=quiet_days {
            assert_eq!(read_as_group(&events), "");
            events.advance(DAY);
        }
        publish(&events, "b");
        assert_eq!(read_as_group(&events), "b", "after {quiet_days} days");
    }
}

#[test]
fn a_group_keeps_its_position_however_long_its_consumer_stays_away() {
    let events = events();
    publish(&events, "a");
    assert_eq!(read_as_group(&events), "");
    (0..100).for_each(|_| events.advance(DAY));
    publish(&events, "b");
    assert_eq!(read_as_group(&events), "b");
}
