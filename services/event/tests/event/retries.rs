//! Tests of back-off, attempt numbers and dead letters.

use super::*;
use serde_json::json;

pub const MS: Duration = Duration::from_millis(1);

pub fn group() -> String {
    "g".into()
}

pub fn configure(events: &Sandbox, max_attempts: i32, backoff_ms: i32, max_backoff_ms: i32) {
    let request = ConfigureGroupRequest::default()
        .topic(topic())
        .group(group())
        .max_attempts(Some(max_attempts))
        .backoff_ms(Some(backoff_ms))
        .max_backoff_ms(Some(max_backoff_ms));
    events.call(request).unwrap();
}

fn worker() -> ConsumeRequest {
    ConsumeRequest::default().topic(topic()).group(group()).manual_ack(true).offset(Time(1))
}

/// Takes the events that are ready in the group, and returns each event's value and attempt number, such as `a1 b2`.
pub fn take(events: &Sandbox) -> String {
    let show = |event: &ConsumeResponse| format!("{}{}", event.message.0["v"].as_str().unwrap(), event.attempt);
    events.items(worker()).unwrap().iter().map(show).collect::<Vec<_>>().join(" ")
}

fn rejection(id: &str) -> NackRequest {
    NackRequest::default().topic(topic()).group(group()).ids(vec![id.into()])
}

fn nack(events: &Sandbox, id: &str) -> i32 {
    events.call(rejection(id)).unwrap().events
}

fn ack(events: &Sandbox, id: &str) -> i32 {
    events.call(AckRequest { topic: topic(), group: group(), ids: vec![id.into()] }).unwrap().events
}

pub fn state(events: &Sandbox) -> GroupState {
    events.call(GroupsRequest::default().topic(topic())).unwrap().groups.remove(0)
}

pub fn dead_letters(events: &Sandbox) -> Vec<DeadLetter> {
    events.call(DeadLettersRequest::default().topic(topic()).limit(1000)).unwrap().dead_letters
}

pub fn replay_all(events: &Sandbox) -> (i32, i64) {
    let counts = events.call(ReplayDeadLettersRequest::default().topic(topic()).group(group()).all(true)).unwrap();
    (counts.events, counts.remaining)
}

/// Publishes an event, takes it and gives up on it.
fn dead_letter(events: &Sandbox, value: &str) -> String {
    let id = publish(events, value);
    take(events);
    assert_eq!(events.call(rejection(&id).give_up(true)).unwrap().events, 1);
    id
}

/// Checks that the group delivers `expected` after exactly `ms`.
fn comes_after(events: &Sandbox, ms: u32, expected: &str) {
    events.advance(MS * (ms - 1));
    assert_eq!(take(events), "", "before {ms} ms");
    events.advance(MS);
    assert_eq!(take(events), expected, "after {ms} ms");
}

#[test]
fn a_nack_without_options_backs_off_and_the_fifth_failure_makes_a_dead_letter() {
    let events = events();
    let id = publish(&events, "a");
    let nack = || {
        events
            .call(NackRequest { topic: topic(), group: group(), ids: vec![id.clone()], ..Default::default() })
            .unwrap()
            .events
    };
    assert_eq!(take(&events), "a1");
    for (ms, expected) in [(1000, "a2"), (2000, "a3"), (4000, "a4"), (8000, "a5")] {
        assert_eq!((nack(), nack()), (1, 0));
        assert_eq!((state(&events).lag, state(&events).retrying), (1, 1));
        comes_after(&events, ms, expected);
    }
    assert_eq!(nack(), 1);
    assert_eq!((state(&events).lag, state(&events).dead_letters), (0, 1));
    let copies = events.call(ReadRequest { topic: "user.dead".into(), ..Default::default() }).unwrap().events;
    assert_eq!((copies.len(), &copies[0].message), (1, &message("v", "a")));
}

#[test]
fn the_back_off_doubles_up_to_its_maximum_and_a_nack_can_replace_it() {
    let events = events();
    configure(&events, 100, 300, 1000);
    let id = publish(&events, "a");
    take(&events);
    for attempt in 2..80 {
        nack(&events, &id);
        comes_after(&events, *[300, 600].get(attempt - 2).unwrap_or(&1000), &format!("a{attempt}"));
    }
    events.call(rejection(&id).delay_ms(Some(7))).unwrap();
    comes_after(&events, 7, "a80");
    events.call_json("Nack", json!({"topic": "user", "group": "g", "ids": [id], "delay_ms": 0})).unwrap();
    assert_eq!(take(&events), "a81");
    assert_eq!(events.call(rejection(&id).attempt(80)).unwrap().events, 0, "a Nack of an old attempt must be ignored");
    assert_eq!(events.call(rejection(&id).attempt(81)).unwrap().events, 1);
    assert_eq!((ack(&events, &id), state(&events).lag), (1, 0), "an Ack during the back-off counts");
    events.advance(DAY);
    assert_eq!(take(&events), "");
}

#[test]
fn a_timeout_counts_towards_the_back_off() {
    let events = events();
    configure(&events, 2, 45_000, 45_000);
    publish(&events, "a");
    take(&events);
    events.advance(MS * 30_000);
    comes_after(&events, 15_000, "a2");
    events.advance(MS * 30_000);
    let letter = dead_letters(&events).remove(0);
    assert_eq!((letter.reason, &*letter.detail), (FailureReason::TimedOut, "it was not acknowledged within 30 s"));
}

#[test]
fn an_event_in_back_off_blocks_only_later_events_with_the_same_key() {
    let events = events();
    let first = publish_as(&events, "a", "x");
    take(&events);
    nack(&events, &first);
    publish_as(&events, "b", "x");
    publish_as(&events, "c", "y");
    assert_eq!(take(&events), "c1");
    comes_after(&events, 1000, "a2");
    events.call(rejection(&first).give_up(true)).unwrap();
    assert_eq!(take(&events), "b1");
}

#[test]
fn a_dead_letter_names_its_origin_and_is_replayed_to_its_group_only() {
    let events = events();
    let other = || ConsumeRequest { group: "other".into(), offset: Time(1), ..Default::default() };
    let id = publish_as(&events, "a", "x");
    let position = events.call(PlaceRequest { topic: topic(), ..Default::default() }).unwrap().after;
    let timestamp = consume(&events, other()).unwrap()[0].timestamp;
    take(&events);
    events.advance(MS);
    events.call(rejection(&id).reason("no such user".into()).give_up(true)).unwrap();
    let expected = DeadLetter::default()
        .topic(topic())
        .group(group())
        .id(id)
        .position(position)
        .timestamp(timestamp)
        .key("x".into())
        .message(message("v", "a"))
        .attempts(1)
        .reason(FailureReason::Rejected)
        .detail("no such user".into())
        .failed_at(timestamp.plus(MS));
    assert_eq!(dead_letters(&events), [expected]);
    assert_eq!((replay_all(&events), replay_all(&events)), ((1, 0), (0, 0)));
    assert_eq!((take(&events), consume(&events, other()).unwrap()), ("a1".into(), vec![]));
}

#[test]
fn retries_and_dead_letters_outlive_the_topics_retention_and_are_then_cleaned_up() {
    let events = events();
    let (dead, expires) = (dead_letter(&events, "a"), dead_letter(&events, "b"));
    let waits = publish(&events, "c");
    take(&events);
    for attempt in ["c2", "c3"] {
        events.call(rejection(&waits).delay_ms(Some(7 * 86_400_000))).unwrap();
        events.advance(DAY * 7);
        assert_eq!(take(&events), attempt);
    }
    ack(&events, &waits);
    assert!(events.call(TopicsRequest::default()).unwrap().topics.is_empty());
    assert_eq!(events.call(TopicsRequest::default().include_empty(true)).unwrap().topics[0].name, topic());
    events.advance(DAY * 16 - MS);
    events.call(ReplayDeadLettersRequest::default().topic(topic()).group(group()).ids(vec![dead.clone()])).unwrap();
    assert_eq!((take(&events), ack(&events, &dead)), ("a1".into(), 1));
    assert_eq!((&dead_letters(&events)[0].id, &dead_letters(&events)[0].message), (&expires, &message("v", "b")));
    events.advance(MS);
    assert_eq!(dead_letters(&events), []);
    events.call(DeleteGroupRequest::default().topic(topic()).group(group())).unwrap();
    events.advance(DAY * 22);
    events.sweep().unwrap();
    assert_eq!(events.row_count(), 0);
}

#[test]
fn dead_letters_are_paged_by_count_and_by_size_and_can_be_deleted() {
    let events = events();
    let ids: Vec<String> = (0..12).map(|_| dead_letter(&events, &"x".repeat(250_000))).collect();
    for (limit, group, expected) in
        [(5, "", vec![5, 5, 2]), (6, "g", vec![6, 6]), (0, "", vec![9, 3]), (0, "h", vec![0])]
    {
        let mut request = DeadLettersRequest::default().topic(topic()).group(group.into()).limit(limit);
        let mut pages = vec![];
        while pages.is_empty() || !request.cursor.is_empty() {
            let page = events.call(request.clone()).unwrap();
            request.cursor = page.cursor;
            pages.push(page.dead_letters);
        }
        assert_eq!(pages.iter().map(Vec::len).collect::<Vec<_>>(), expected);
        assert!(group == "h" || pages.iter().flatten().map(|letter| &letter.id).eq(&ids));
    }
    let delete = DeleteDeadLettersRequest::default().topic(topic()).group(group());
    assert_eq!(events.call(delete.clone().ids(ids[..2].to_vec())).unwrap().remaining, 10);
    assert_eq!(events.call(delete.all(true)).unwrap(), DeadLetterCounts::default().events(10).remaining(0));
    assert_eq!(take(&events), "");
}

#[test]
fn a_group_starts_when_it_is_configured_unless_its_first_consumer_gives_an_offset() {
    for (offset, expected) in [(Time(0), 1), (Time(1), 2)] {
        let events = events();
        publish(&events, "before");
        configure(&events, 3, 10, 10);
        publish(&events, "after");
        assert_eq!(events.items(worker().offset(offset)).unwrap().len(), expected);
        assert_eq!(take(&events), "", "a later offset is ignored");
        events.advance(DAY * 100);
        let changed = ConfigureGroupRequest::default().topic(topic()).group(group()).max_attempts(Some(9));
        let changed = events.call(changed).unwrap();
        assert_eq!((changed.max_attempts, changed.backoff_ms), (9, 10));
    }
}

#[test]
fn each_refusal_of_the_work_queue_names_its_reason() {
    let events = events();
    let id = publish(&events, "a");
    let join = JoinRequest { topic: topic(), group: group(), member: "m".into(), ..Default::default() };
    events.call(join).unwrap();
    let url = "https://example.com/";
    let cases = [
        ("Nack", json!({"ids": [id], "give_up": true, "delay_ms": 0}), "bad_delay"),
        ("Nack", json!({"ids": [id], "delay_ms": -1}), "bad_field"),
        ("ConfigureGroup", json!({"group": ""}), "no_group"),
        ("ConfigureGroup", json!({"max_attempts": 0}), "bad_field"),
        ("ConfigureGroup", json!({"backoff_ms": 2, "max_backoff_ms": 1}), "bad_delay"),
        ("DeleteGroup", json!({}), "group_in_use"),
        ("ReplayDeadLetters", json!({}), "bad_selection"),
        ("ReplayDeadLetters", json!({"ids": ["x"]}), "bad_event_id"),
        ("DeleteDeadLetters", json!({"ids": [id], "all": true}), "bad_selection"),
        ("SetWebhook", json!({"url": url}), "group_in_use"),
        ("SetWebhook", json!({"group": "h"}), "bad_webhook"),
        ("SetWebhook", json!({"group": "h", "url": "ftp://example.com/"}), "bad_webhook"),
        ("SetWebhook", json!({"group": "h", "url": url, "secret": "whsec_c2hvcnQ="}), "bad_webhook"),
    ];
    let rows = events.dump();
    for (endpoint, mut request, reason) in cases {
        request["topic"] = topic().into();
        request.as_object_mut().unwrap().entry("group").or_insert(group().into());
        assert_eq!(events.call_json(endpoint, request.clone()).unwrap_err().reason, reason, "{endpoint} {request}");
    }
    assert_eq!(events.dump(), rows);
}
