//! Tests of the groups of triggers, in which the test plays the functions.

use super::retries::dead_letters;
use super::*;
use rand::prelude::*;
use service_event::delivery::*;
use service_event::trigger::*;

fn subscription(events: &Sandbox, name: &str, group: &str) -> SubscribeRequest {
    let after = events.call(PlaceRequest { topic: topic(), ..Default::default() }).unwrap().after;
    let settings = TriggerSettings::default().group(group.into()).max_attempts(2);
    SubscribeRequest::default().topic(topic()).consumer(format!("function:{name}")).settings(settings).after(after)
}

pub fn join(events: &Sandbox, name: &str, group: &str) {
    events.call(subscription(events, name, group)).unwrap();
}

pub fn leave(events: &Sandbox, name: &str) {
    events.call(UnsubscribeRequest::default().topic(topic()).consumer(format!("function:{name}"))).unwrap();
}

/// An attempt, and the slot that makes it.
#[derive(Debug, PartialEq)]
pub struct Running {
    slot: Slot,
    delivery: Delivery,
}

impl std::ops::Deref for Running {
    type Target = Delivery;

    fn deref(&self) -> &Delivery {
        &self.delivery
    }
}

/// Returns the attempts that a function should make together.
pub fn batch(events: &Sandbox, name: &str) -> Vec<Running> {
    let groups = events.call(GroupsRequest::default().topic(topic()).triggers(true)).unwrap().groups;
    let Some(group) = groups.into_iter().find(|group| group.consumer == format!("function:{name}")) else {
        return vec![];
    };
    let slot = Slot::default().group(group.name);
    let deliveries = events.call(PeekRequest { topic: topic(), slot: slot.clone(), handled: None }).unwrap().deliveries;
    deliveries.into_iter().map(|delivery| Running { slot: slot.clone(), delivery }).collect()
}

pub fn next(events: &Sandbox, name: &str) -> Option<Running> {
    let mut batch = batch(events, name);
    assert!(batch.len() <= 1, "{batch:?}");
    batch.pop()
}

/// Records the results of a batch. An attempt without a report was interrupted.
pub fn report_all(events: &Sandbox, batch: Vec<(Running, Option<Report>)>) {
    let Some(slot) = batch.first().map(|(running, _)| running.slot.clone()) else { return };
    let result = |(running, report): (Running, _)| AttemptResult { attempt: running.delivery.attempt, report };
    events.call(SettleRequest { topic: topic(), slot, results: batch.into_iter().map(result).collect() }).unwrap();
}

pub fn report(events: &Sandbox, running: Running, report: Report) {
    report_all(events, vec![(running, Some(report))]);
}

pub fn settle(events: &Sandbox, running: Running, fails: bool) {
    report(events, running, Report::default().error(fails.then(|| "no".into())));
}

/// Handles all events that a function gets.
pub fn drain(events: &Sandbox, name: &str) -> String {
    events.advance(Duration::from_secs(10));
    let mut handled = String::new();
    while let Some(delivery) = next(events, name) {
        handled += &value(&delivery.event);
        settle(events, delivery, false);
    }
    handled
}

pub fn replay(group: &str) -> ReplayDeadLettersRequest {
    ReplayDeadLettersRequest::default().topic(topic()).group(group.into()).all(true)
}

pub fn reservation(group: &str) -> ReserveTriggerRequest {
    ReserveTriggerRequest::default().topic(topic()).group(format!("function:{group}"))
}

#[test]
fn every_name_is_free_for_ordinary_groups() {
    for name in ["\u{10ffff}trigger/function:pay".to_string(), "\u{10ffff}".repeat(64)] {
        let events = events();
        join(&events, "pay", "");
        events.call(ConfigureGroupRequest::default().topic(topic()).group(name.clone())).unwrap();
        publish(&events, "a");
        let ordinary = ConsumeRequest { group: name.clone(), ..Default::default() };
        assert_eq!(values(&consume(&events, ordinary).unwrap()), "a");
        let groups = events.call(GroupsRequest::default().topic(topic()).triggers(true)).unwrap().groups;
        assert_eq!(Vec::from_iter(groups.iter().map(|group| group.name.as_str())), [name.as_str(), "function:pay"]);
        events.call(DeleteGroupRequest::default().topic(topic()).group(name)).unwrap();
        assert_eq!(drain(&events, "pay"), "a");
    }
}

#[test]
fn an_abandoned_event_keeps_its_last_error() {
    let events = events();
    join(&events, "pay", "");
    publish(&events, "a");
    settle(&events, next(&events, "pay").unwrap(), true);
    leave(&events, "pay");
    assert_eq!(dead_letters(&events)[0].detail, "its trigger was removed before it had handled it. Its last error: no");
}

#[test]
fn a_backlog_beyond_the_size_limit_waits_for_a_rollback_or_a_replay() {
    for name in ["pay", "charge"] {
        let events = events();
        join(&events, "pay", "");
        for _ in 0..3 {
            events
                .call(PublishBatchRequest { topic: topic(), events: vec![News::default(); 700], ..Default::default() })
                .unwrap();
        }
        leave(&events, "pay");
        events.advance(DAY);
        let first = || events.call(GroupsRequest::default().topic(topic()).triggers(true)).unwrap().groups.remove(0);
        assert_eq!((first().dead_letters, first().lag, first().lost), (2048, 52, 0));
        events.call(reservation(name).resume(true)).unwrap();
        join(&events, name, "");
        while name == "charge" && events.call(replay("function:pay").to("function:charge".into())).unwrap().events > 0 {
        }
        events.advance(DAY);
        assert_eq!((first().lag, dead_letters(&events)), (2100, vec![]), "{name}");
    }
}

#[test]
fn an_ordinary_group_of_the_same_name_is_separate() {
    let (events, name) = (events(), || "function:pay".to_string());
    join(&events, "pay", "");
    publish(&events, "a");
    assert_eq!(events.call(GroupsRequest { topic: topic(), ..Default::default() }).unwrap().groups, []);
    let ordinary = ConsumeRequest { group: name(), offset: Time(1), ..Default::default() };
    assert_eq!(values(&consume(&events, ordinary).unwrap()), "a");
    events.advance(DAY * 8);
    assert_eq!(events.call(replay(&name())).unwrap().events, 0);
    assert_eq!(events.call(replay(&name()).trigger(true)).unwrap().events, 1);
    let delete = DeleteGroupRequest::default().topic(topic()).group(name());
    (0..2).for_each(|_| assert!(events.call(delete.clone()).is_ok()));
    refused(events.call(delete.trigger(true)), "event.deletegroup", GROUP_IN_USE);
    assert_eq!(drain(&events, "pay"), "a");
}

#[test]
fn a_successor_does_not_repeat_the_event_in_progress_and_gives_the_group_back() {
    let events = events();
    join(&events, "old", "");
    ["a", "b"].into_iter().for_each(|value| drop(publish(&events, value)));
    let running = next(&events, "old").unwrap();
    join(&events, "new", "old");
    assert_eq!(next(&events, "new").unwrap().predecessor, "function:old");
    assert_eq!(drain(&events, "old"), "");
    settle(&events, running, false);
    join(&events, "old", "");
    assert_eq!(drain(&events, "new"), "b");
    publish(&events, "c");
    leave(&events, "new");
    assert_eq!((drain(&events, "old"), dead_letters(&events)), ("c".into(), vec![]));
}

#[test]
fn a_replay_to_another_trigger_leaves_out_what_that_one_has_received() {
    let events = events();
    join(&events, "old", "");
    publish(&events, "a");
    join(&events, "new", "");
    publish(&events, "b");
    leave(&events, "old");
    assert_eq!(drain(&events, "new"), "b");
    events.advance(DAY * 29);
    refused(events.call(replay("function:old")), "event.replaydeadletters", NO_TRIGGER);
    refused(events.call(replay("function:old").to("function:typo".into())), "event.replaydeadletters", NO_TRIGGER);
    let counts = events.call(replay("function:old").to("function:new".into())).unwrap();
    assert_eq!((counts.events, counts.duplicates, counts.remaining), (1, 1, 1));
    assert_eq!(next(&events, "new").unwrap().origin, "function:old");
    assert_eq!(drain(&events, "new"), "a");
}

#[test]
fn a_returning_consumer_starts_at_the_end_unless_it_names_its_group_or_has_a_reservation() {
    let reserve = ReserveTriggerRequest::default().topic(topic()).group("function:pay".into());
    let all = "a".repeat(600) + "bcd";
    for (group, reservations, expected, letters) in [
        ("", vec![], "d", 600),
        ("pay", vec![], &all, 0),
        ("", vec![reserve.clone()], "cd", 600),
        ("", vec![reserve.clone().resume(true)], &all, 0),
        ("", vec![reserve.clone().resume(true), reserve.cancel(true)], "d", 600),
    ] {
        let events = events();
        join(&events, "pay", "");
        let news = vec![News { message: message("v", "a"), key: String::new() }; 600];
        events.call(PublishBatchRequest { topic: topic(), events: news, ..Default::default() }).unwrap();
        leave(&events, "pay");
        publish(&events, "b");
        reservations.into_iter().for_each(|request| assert!(events.call(request).is_ok()));
        publish(&events, "c");
        join(&events, "pay", group);
        publish(&events, "d");
        assert_eq!((drain(&events, "pay"), dead_letters(&events).len()), (expected.into(), letters));
    }
}

#[test]
fn a_consumer_that_names_the_old_group_too_late_gets_no_event_twice() {
    let events = events();
    join(&events, "pay", "");
    publish(&events, "a");
    join(&events, "charge", "");
    leave(&events, "pay");
    publish(&events, "b");
    assert_eq!(drain(&events, "charge"), "b");
    publish(&events, "c");
    join(&events, "charge", "pay");
    publish(&events, "d");
    assert_eq!(drain(&events, "charge"), "d");
    for group in ["function:pay", "function:charge"] {
        events.call(replay(group).to("function:pay".into())).unwrap();
    }
    assert_eq!((drain(&events, "charge"), dead_letters(&events)), ("ac".into(), vec![]));
}

#[test]
fn several_batches_of_resumed_events_are_abandoned_again() {
    let events = events();
    join(&events, "pay", "");
    events
        .call(PublishBatchRequest { topic: topic(), events: vec![News::default(); 600], ..Default::default() })
        .unwrap();
    for _ in 0..2 {
        join(&events, "pay", "pay");
        events.advance(Duration::from_secs(10));
        assert_eq!(dead_letters(&events), []);
        leave(&events, "pay");
        events.advance(Duration::from_secs(10));
        assert_eq!(dead_letters(&events).len(), 600);
    }
}

#[test]
fn a_conversion_after_an_import_returns_to_the_imported_position() {
    let events = events();
    publish(&events, "a");
    let imported = subscription(&events, "pay", "").is_conversion(true).failures(1);
    publish(&events, "b");
    for _ in 0..2 {
        events.call(imported.clone()).unwrap();
        assert!(next(&events, "pay").is_none());
        events.call(imported.clone().is_conversion(false)).unwrap();
        assert_eq!(next(&events, "pay").unwrap().attempt.number, 2);
        assert_eq!(drain(&events, "pay"), "b");
    }
}

#[test]
fn every_event_is_handled_once_despite_random_failures_renames_and_pauses() {
    for seed in 0..120 {
        // In half of the runs, events have keys.
        let has_keys = seed >= 60;
        let (events, mut random) = (events(), StdRng::seed_from_u64(seed));
        let (mut name, mut group) = ("f".to_string(), "f".to_string());
        let (mut published, mut handled, mut pauses) = (vec![], String::new(), 0);
        let replay_all = |to: &str| {
            while let Some(letter) = dead_letters(&events).first() {
                events.call(replay(&letter.group).to(format!("function:{to}"))).unwrap();
            }
        };
        let mut member = subscription(&events, &name, "");
        events.call(member.clone()).unwrap();
        for step in 0..40 {
            if has_keys {
                events.call(member.clone()).unwrap();
            }
            let running = next(&events, &name).filter(|_| random.random_bool(if has_keys { 0.8 } else { 0.3 }));
            match random.random_range(0..10) {
                0..4 => {
                    published.push(format!("{step:02}"));
                    let key = if has_keys { ["", "a", "a", "b"][random.random_range(0..4)] } else { "" };
                    publish_as(&events, &format!("{step:02} "), key);
                }
                change @ 4..7 => {
                    let old = std::mem::replace(&mut name, format!("f{step}"));
                    match change {
                        4 => group.clone_from(&name),
                        5 => leave(&events, &old),
                        _ => {}
                    }
                    member = subscription(&events, &name, if group == name { "" } else { &group });
                    events.call(member.clone()).unwrap();
                    leave(&events, &old);
                }
                7 if pauses < 3 => {
                    pauses += 1;
                    events.advance(DAY * 8);
                }
                8 => replay_all(&group),
                _ => events.advance(Duration::from_secs(10)),
            }
            if let Some(delivery) = running {
                let fails = random.random_bool(0.5);
                handled.extend((!fails).then(|| value(&delivery.event)));
                settle(&events, delivery, fails);
            }
        }
        handled += &drain(&events, &name);
        replay_all(&group);
        handled += &drain(&events, &name);
        let mut handled: Vec<_> = handled.split_whitespace().collect();
        handled.sort_unstable();
        assert_eq!(handled, published, "seed {seed}");
        leave(&events, &name);
        (0..3).for_each(|_| events.advance(DAY * 31));
        events.sweep().unwrap();
        assert_eq!(events.row_count(), 0, "seed {seed}");
    }
}
