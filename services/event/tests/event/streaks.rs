//! Tests of which event continues a streak. The test plays the function.

use super::triggers::{join, leave, next, settle};
use super::*;
use service_event::delivery::{Attempt, PeekRequest, Slot, Streak};
use service_event::trigger::{SubscribeRequest, TriggerSettings};

/// Returns the values of the events that continue the streak which begins with `first`, if none is settled.
fn following(events: &Sandbox, first: &Attempt) -> String {
    let (mut values, mut last) = (String::new(), first.seq);
    loop {
        let request = PeekRequest::default().topic(topic()).slot(Slot::default().group("function:pay".into()));
        let deliveries = events.call(request.handled(Some(Streak { first: first.clone(), last }))).unwrap().deliveries;
        assert!(deliveries.len() <= 1, "{deliveries:?}");
        let Some(delivery) = deliveries.first() else { return values };
        values += &value(&delivery.event);
        last = delivery.attempt.seq;
    }
}

#[test]
fn a_streak_ends_when_another_event_is_due_first_or_its_consumer_changes() {
    type Change = fn(&Sandbox);
    let cases: [(&str, Change, &str); 5] = [
        ("the event e waits behind a", |_| {}, "cd"),
        ("the retry of a is due", |events| events.advance(Duration::from_secs(1)), ""),
        ("the first event is settled", |events| settle(events, next(events, "pay").unwrap(), false), ""),
        ("the consumer has left", |events| leave(events, "pay"), ""),
        (
            "the consumer has got a concurrency",
            |events| {
                let request = SubscribeRequest::default().topic(topic()).consumer("function:pay".into());
                events.call(request.settings(TriggerSettings::default().concurrency(2))).unwrap();
            },
            "",
        ),
    ];
    for (case, change, expected) in cases {
        let events = events();
        join(&events, "pay", "");
        for (value, key) in [("a", "1"), ("b", "2"), ("c", "2"), ("d", ""), ("e", "1"), ("f", "3")] {
            publish_as(&events, value, key);
        }
        settle(&events, next(&events, "pay").unwrap(), true);
        let first = next(&events, "pay").unwrap().attempt.clone();
        change(&events);
        assert_eq!(following(&events, &first), expected, "{case}");
    }
}

#[test]
fn a_streak_has_at_most_32_events_and_begins_with_the_event_that_was_delivered() {
    let events = events();
    join(&events, "pay", "");
    let ids = Vec::from_iter((0..40).map(|_| publish(&events, "x")));
    let first = next(&events, "pay").unwrap().attempt.clone();
    assert_eq!(following(&events, &first).len(), 31);
    assert_eq!(following(&events, &first.id(ids[1].clone())), "");
}
