//! Tests of triggers with a `concurrency`. The test plays the function.

use super::retries::dead_letters;
use super::triggers::{Running, batch, leave, report_all};
use super::*;
use rand::prelude::*;
use service_event::delivery::{EndDeliveryRequest, Report, Slot};
use service_event::trigger::*;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

fn join(events: &Sandbox, name: &str, concurrency: i32) {
    let settings = TriggerSettings::default().group("pay".into()).concurrency(concurrency).max_attempts(1000);
    let request = SubscribeRequest::default().topic(topic()).consumer(format!("function:{name}"));
    events.call(request.settings(settings.max_backoff_ms(1000))).unwrap();
}

/// Returns the next batch, once the group has read past the blocked events.
fn take(events: &Sandbox, name: &str) -> Vec<Running> {
    let slot = Slot::default().group("function:pay".into());
    events.call(EndDeliveryRequest { topic: topic(), slot, why: String::new() }).unwrap();
    events.advance(Duration::ZERO);
    batch(events, name)
}

/// Handles the next batch, in which the events with the value `failing` fail. Returns its values.
fn handle(events: &Sandbox, failing: &str) -> String {
    let batch = take(events, "pay");
    let handled = batch.iter().map(|running| value(&running.event)).collect();
    let with_report = |running: Running| {
        let error = (value(&running.event) == failing).then(|| "no".into());
        (running, Some(Report::default().error(error)))
    };
    report_all(events, batch.into_iter().map(with_report).collect());
    handled
}

#[test]
fn a_batch_has_the_oldest_event_of_each_key_and_a_failure_holds_back_only_its_key() {
    let events = events();
    join(&events, "pay", 4);
    for (value, key) in [("a", "1"), ("b", "1"), ("c", "2"), ("d", ""), ("e", ""), ("f", "2"), ("g", "3")] {
        publish_as(&events, value, key);
    }
    assert_eq!([(); 3].map(|()| handle(&events, "a")), ["acde", "fg", ""]);
    events.advance(Duration::from_secs(1));
    assert_eq!([(); 3].map(|()| handle(&events, "")), ["a", "b", ""]);
}

#[test]
fn a_batch_of_large_events_fits_into_one_command_even_if_all_become_dead_letters() {
    let events = events();
    join(&events, "pay", 32);
    (0..32).for_each(|_| drop(publish(&events, &"x".repeat(20 << 10))));
    let batch = take(&events, "pay");
    let size = batch.len();
    assert!((2..32).contains(&size), "{size}");
    let last = || Some(Report::failure("no".into()).is_final(true));
    report_all(&events, batch.into_iter().map(|running| (running, last())).collect());
    assert_eq!(dead_letters(&events).len(), size);
}

#[test]
fn each_key_keeps_its_order_through_failures_interruptions_and_handovers() {
    let mut largest = 0;
    for seed in 0..40 {
        let (events, mut random) = (events(), StdRng::seed_from_u64(seed));
        let (mut name, mut concurrency) = ("pay".to_string(), 8);
        join(&events, &name, concurrency);
        // An event without a key is listed under its own value.
        let mut unfinished: BTreeMap<String, VecDeque<String>> = BTreeMap::new();
        for step in 0..400 {
            let is_disturbed = step < 25;
            for nth in 0..if is_disturbed { random.random_range(0..6) } else { 0 } {
                let (value, key) =
                    (format!("{step}.{nth}"), *["", "a", "a", "a", "b", "c"].choose(&mut random).unwrap());
                publish_as(&events, &value, key);
                unfinished.entry(if key.is_empty() { value.clone() } else { key.into() }).or_default().push_back(value);
            }
            let batch = take(&events, &name);
            assert!(batch.len() <= concurrency as usize, "seed {seed}");
            largest = largest.max(batch.len());
            if is_disturbed && random.random_bool(0.2) {
                let old = std::mem::replace(&mut name, format!("pay{step}"));
                concurrency = random.random_range(1..=8);
                join(&events, &name, concurrency);
                leave(&events, &old);
            }
            // The node may die before it reports any result.
            let is_lost = is_disturbed && random.random_bool(0.1);
            let (mut keys, mut results) = (BTreeSet::new(), vec![]);
            for running in batch {
                let value = value(&running.event);
                let key = if running.event.key.is_empty() { value.clone() } else { running.event.key.clone() };
                let line = unfinished.get_mut(&key).unwrap();
                assert!(keys.insert(key) && line.front() == Some(&value), "seed {seed}: {value} is out of order");
                let report = match random.random_range(0..if is_disturbed { 5 } else { 3 }) {
                    3 => None,
                    4 => Some(Report::failure("no".into())),
                    _ => Some(Report::default()),
                };
                if !is_lost && report == Some(Report::default()) {
                    line.pop_front();
                }
                results.push((running, report));
            }
            report_all(&events, if is_lost { vec![] } else { results });
            events.advance(Duration::from_millis(random.random_range(0..1500)));
            if !is_disturbed && unfinished.values().all(VecDeque::is_empty) {
                break;
            }
        }
        assert!(unfinished.values().all(VecDeque::is_empty) && take(&events, &name).is_empty(), "seed {seed}");
        leave(&events, &name);
        (0..3).for_each(|_| events.advance(DAY * 31));
        events.sweep().unwrap();
        assert_eq!(events.row_count(), 0, "seed {seed}");
    }
    assert_eq!(largest, 8);
}
