//! Tests of delayed publishing.

use super::retries::MS;
use super::*;

fn delayed(value: &str, delay_ms: i64) -> PublishRequest {
    PublishRequest::default().topic(topic()).message(message("v", value)).delay_ms(delay_ms)
}

fn stored(events: &Sandbox) -> Vec<ConsumeResponse> {
    consume(events, ConsumeRequest { offset: Time(1), ..Default::default() }).unwrap()
}

#[test]
fn delayed_events_enter_the_topic_when_due_and_keep_the_ids_that_publish_returned() {
    let events = events();
    let now = events.view("user", |view| view.now());
    let requests = [
        delayed("d", 20),
        delayed("e", 0).at(Some(now.plus(MS * 20))),
        delayed("c", 10),
        delayed("a", 0),
        delayed("b", 0).at(Some(Time(1))),
        delayed("f", PUBLISH_DELAY_MS_MAX),
    ];
    let [d, e, c, a, b, f] = requests.map(|request| events.call(request).unwrap().id);
    for (ms, expected, waiting) in [(9, "ab", 4), (1, "abc", 3), (9, "abc", 3), (1, "abcde", 1)] {
        events.advance(MS * ms);
        let counted = events.call(GroupsRequest::default().topic(topic())).unwrap().delayed;
        assert_eq!((values(&stored(&events)), counted), (expected.into(), waiting));
    }
    assert!(stored(&events).into_iter().map(|event| event.id).eq([a, b, c, d, e]));
    for _ in 0..365 {
        events.advance(DAY);
    }
    assert!(stored(&events).into_iter().map(|event| event.id).eq([f]));
    events.advance(DAY * 8);
    events.sweep().unwrap();
    assert_eq!(events.row_count(), 0);
}

#[test]
fn a_stream_resumes_after_any_event_although_delayed_ones_were_appended_late() {
    let events = events();
    for n in 0..10 {
        events.call(delayed(&format!("late{n} "), 1 + n)).unwrap();
        events.call(delayed(&format!("later{n} "), 40 - n)).unwrap();
    }
    // Each jump of the clock makes many events due at once, as happens when a topic has had no leader for a while.
    for n in 0..3 {
        publish(&events, &format!("{n} "));
        events.advance(MS * 18);
    }
    let all = stored(&events);
    assert_eq!(all.len(), 23);
    for (n, event) in all.iter().enumerate() {
        let rest = consume(&events, ConsumeRequest { after: event.id.clone(), ..Default::default() }).unwrap();
        assert_eq!(rest, all[n + 1..]);
    }
}

#[test]
fn a_large_batch_keeps_its_order() {
    let events = events();
    let news = (0..1000).map(|n| News { message: message("v", &n.to_string()), key: String::new() }).collect();
    let ids = events.call(PublishBatchRequest::default().topic(topic()).events(news).delay_ms(5)).unwrap().ids;
    assert_eq!(stored(&events), []);
    events.advance(MS * 5);
    assert!(stored(&events).into_iter().map(|event| event.id).eq(ids));
}

#[test]
fn a_contradictory_delay_and_too_many_delayed_bytes_are_refused() {
    let events = events();
    refused(events.call(delayed("a", 1).at(Some(Time(1)))), "event.publish", BAD_DELAY);
    refused(events.call(delayed("a", 0).at(Some(Time(i64::MAX)))), "event.publish", BAD_DELAY);
    let large = delayed(&"x".repeat(BYTES_MAX.get() as usize / 5), 1);
    (0..4).for_each(|_| drop(events.call(large.clone()).unwrap()));
    refused(events.call(large.clone()), "event.publish", TOO_MANY_DELAYED);
    events.advance(MS);
    assert_eq!(stored(&events).len(), 4);
    events.call(large).unwrap();
}
