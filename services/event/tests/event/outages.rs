//! Tests of the triggers of functions, which outlast an outage. The test plays the function.

use super::retries::dead_letters;
use super::triggers::{Running, leave, next, replay, report, reservation, settle};
use super::*;
use rand::prelude::*;
use service_event::delivery::{EndDeliveryRequest, Slot};
use service_event::trigger::*;

const HOUR: Duration = Duration::from_secs(3600);

fn subscription() -> SubscribeRequest {
    SubscribeRequest::default().topic(topic()).consumer("function:pay".into())
}

fn subscribed() -> Sandbox {
    let events = events();
    events.call(subscription()).unwrap();
    events
}

/// Returns the next event, once the group has read past the blocked ones. It does that when its job finds none and ends.
fn take(events: &Sandbox) -> Option<Running> {
    events.advance(Duration::ZERO);
    next(events, "pay").or_else(|| {
        let slot = Slot::default().group("function:pay".into());
        events.call(EndDeliveryRequest { topic: topic(), slot, why: String::new() }).unwrap();
        next(events, "pay")
    })
}

fn group(events: &Sandbox) -> GroupState {
    events.call(GroupsRequest::default().topic(topic()).triggers(true)).unwrap().groups.remove(0)
}

#[test]
fn the_attempts_depend_on_the_settings_and_the_kind_of_failure() {
    let failure = || service_event::delivery::Report::failure("no".into());
    let eight = || subscription().settings(TriggerSettings::default().max_attempts(8));
    for (subscription, failure, attempts) in [
        (subscription(), failure(), 31),
        (subscription(), failure().is_refusal(true), 5),
        (subscription(), failure().is_final(true), 1),
        (eight(), failure().is_refusal(true), 8),
        (eight(), failure().is_final(true), 1),
    ] {
        let events = events();
        events.call(subscription).unwrap();
        publish(&events, "a");
        while let Some(running) = next(&events, "pay") {
            let attempt = running.attempt.number;
            report(&events, running, failure.clone());
            assert_eq!(group(&events).failing.ends_with("times: no"), attempts == 31 && (5..31).contains(&attempt));
            events.advance(HOUR);
        }
        assert_eq!(dead_letters(&events)[0].attempts, attempts);
    }
}

#[test]
fn an_event_is_delivered_exactly_when_it_is_due_and_the_first_of_its_key() {
    for seed in 0..8 {
        let (events, mut random) = (subscribed(), StdRng::seed_from_u64(seed));
        // The id and the key of each unfinished event, and whether it waits.
        let mut open: Vec<(String, &str, bool)> = vec![];
        for _ in 0..100 {
            match random.random_range(0..10) {
                0 => {
                    events.advance(HOUR);
                    open.iter_mut().for_each(|event| event.2 = false);
                }
                1..5 => {
                    let key = ["", "a", "b", "c"][random.random_range(0..4)];
                    open.push((publish_as(&events, "v", key), key, false));
                }
                _ => {
                    let is_first = |at: usize| open[at].1.is_empty() || open[..at].iter().all(|it| it.1 != open[at].1);
                    let expected = (0..open.len()).find(|at| !open[*at].2 && is_first(*at));
                    let delivery = take(&events);
                    assert_eq!(delivery.as_ref().map(|it| &it.event.id), expected.map(|at| &open[at].0), "seed {seed}");
                    let Some((delivery, at)) = delivery.zip(expected) else { continue };
                    open[at].2 = random.random_bool(0.4);
                    settle(&events, delivery, open[at].2);
                    if !open[at].2 {
                        open.remove(at);
                    }
                }
            }
            assert_eq!(group(&events).lag, open.len() as i64, "seed {seed}");
        }
    }
}

#[test]
fn a_long_line_blocks_no_other_key_and_expires_into_dead_letters() {
    let events = subscribed();
    for _ in 0..2 {
        let line = vec![News { key: "hot".into(), ..News::default() }; 600];
        events.call(PublishBatchRequest { topic: topic(), events: line, ..Default::default() }).unwrap();
    }
    let other = publish_as(&events, "v", "other");
    settle(&events, take(&events).unwrap(), true);
    let delivery = take(&events).unwrap();
    assert_eq!(delivery.event.id, other);
    settle(&events, delivery, false);
    assert_eq!(take(&events), None);
    events.advance(DAY * 8);
    assert_eq!((group(&events).lag, group(&events).dead_letters, group(&events).lost), (1, 1199, 0));
    events.call(replay("function:pay")).unwrap();
    settle(&events, take(&events).unwrap(), true);
    assert_eq!(take(&events), None);
}

#[test]
fn new_code_or_a_removal_reaches_more_waiting_events_than_one_command_handles() {
    for is_removed in [false, true] {
        let events = subscribed();
        events
            .call(PublishBatchRequest { topic: topic(), events: vec![News::default(); 510], ..Default::default() })
            .unwrap();
        while let Some(delivery) = take(&events) {
            settle(&events, delivery, true);
        }
        assert_eq!(group(&events).retrying, 510);
        if is_removed {
            leave(&events, "pay");
        } else {
            events.call(subscription().version(2)).unwrap();
        }
        events.advance(Duration::from_millis(100));
        let GroupState { retrying, lag, dead_letters, .. } = group(&events);
        assert_eq!((retrying, lag, dead_letters), if is_removed { (0, 0, 510) } else { (0, 510, 0) });
        assert_eq!(next(&events, "pay").is_none(), is_removed);
    }
}

#[test]
fn discarding_skips_the_events_since_a_rollback_and_keeps_the_dead_letters() {
    let events = subscribed();
    let unfinished = publish(&events, "a");
    events.call(reservation("pay").cancel(true).resume(true)).unwrap();
    leave(&events, "pay");
    publish(&events, "b");
    // A push that fails takes its choice back.
    events.call(reservation("pay").discard(true)).unwrap();
    events.call(reservation("pay").cancel(true)).unwrap();
    assert_eq!(group(&events).lag, 1);
    events.call(reservation("pay").discard(true)).unwrap();
    publish(&events, "c");
    events.call(subscription()).unwrap();
    assert_eq!(super::triggers::drain(&events, "pay"), "c");
    assert_eq!(Vec::from_iter(dead_letters(&events).into_iter().map(|letter| letter.id)), [unfinished]);
}

#[test]
fn the_delayed_events_of_a_removed_trigger_become_its_dead_letters() {
    for (days, resumes) in [(1, false), (1, true), (40, false)] {
        let events = subscribed();
        let delayed = || PublishRequest::default().topic(topic()).delay_ms((DAY * days).as_millis() as i64);
        let before = events.call(delayed()).unwrap().id;
        leave(&events, "pay");
        let after = events.call(delayed()).unwrap().id;
        events.advance(DAY * days + HOUR);
        assert_eq!(Vec::from_iter(dead_letters(&events).iter().map(|letter| &letter.id)), [&before]);
        events.call(reservation("pay").resume(resumes)).unwrap();
        events.call(subscription()).unwrap();
        if !resumes {
            events.call(replay("function:pay")).unwrap();
        }
        let mut handled = vec![];
        while let Some(delivery) = take(&events) {
            handled.push(delivery.event.id.clone());
            settle(&events, delivery, false);
        }
        assert_eq!(handled, if resumes { vec![before, after] } else { vec![before] });
        assert_eq!(group(&events).dead_letters, 0);
    }
}

#[test]
fn a_trigger_that_resumes_does_not_get_a_delayed_event_whose_letter_was_deleted() {
    let events = subscribed();
    events.call(PublishRequest::default().topic(topic()).delay_ms(1000 * 600)).unwrap();
    leave(&events, "pay");
    events.advance(HOUR);
    assert_eq!(dead_letters(&events).len(), 1);
    events.call(DeleteDeadLettersRequest::default().topic(topic()).group("function:pay".into()).all(true)).unwrap();
    events.call(reservation("pay").resume(true)).unwrap();
    events.call(subscription()).unwrap();
    assert!(take(&events).is_none());
}
