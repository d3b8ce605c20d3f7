//! Tests of the events that expire before a group has handled them.

use super::retries::{MS, configure, dead_letters, group, replay_all, state, take};
use super::*;
use service_event::internals::replay::replay;
use service_event::internals::retention::trim;

#[test]
fn unread_blocked_and_held_events_survive_their_expiry_without_a_dead_message() {
    let events = events();
    configure(&events, 1, 1, 1);
    let held = publish_as(&events, "a", "x");
    publish_as(&events, "b", "x");
    events.advance(MS);
    publish(&events, "c");
    events.advance(DAY * 7 + Duration::from_secs(3590));
    assert_eq!(take(&events), "a1 c1");
    events.advance(Duration::from_secs(10));
    assert_eq!(dead_letters(&events).iter().map(|letter| letter.expired).collect::<Vec<_>>(), [true]);
    assert!(events.call(TopicsRequest::default()).unwrap().topics.is_empty());
    events.call(NackRequest { topic: topic(), group: group(), ids: vec![held], ..Default::default() }).unwrap();
    publish(&events, "d");
    events.advance(DAY * 8);
    events.advance(DAY * 21);
    assert_eq!(replay_all(&events), (4, 0));
    // A replayed event that nobody takes becomes a dead letter again.
    (0..40).for_each(|_| events.advance(DAY));
    assert_eq!(replay_all(&events), (4, 0));
    assert_eq!((take(&events), state(&events).lost), ("a1 c1 d1".into(), 0));
}

#[test]
fn events_beyond_the_size_limit_are_counted_as_lost() {
    let events = events();
    configure(&events, 1, 1, 1);
    for _ in 0..3 {
        events
            .call(PublishBatchRequest { topic: topic(), events: vec![News::default(); 1000], ..Default::default() })
            .unwrap();
    }
    events.advance(DAY * 8);
    let counts = || (state(&events).dead_letters, state(&events).lost, state(&events).lag);
    assert_eq!(counts(), (2048, 952, 0));
    let probe = service().probes().iter().find(|(table, _)| *table == "lost").unwrap().1;
    let found = events.view(&topic(), probe).unwrap().unwrap();
    assert_eq!(found.subject, r#"the group "g" of the topic "user""#);
    events.call(DeleteDeadLettersRequest::default().topic(topic()).group(group()).all(true)).unwrap();
    publish(&events, "a");
    events.advance(DAY * 8);
    assert_eq!(counts(), (1549, 0, 0));
}

#[test]
fn events_that_a_full_topic_drops_become_dead_letters() {
    let events = events();
    configure(&events, 1, 1, 1);
    (0..15).for_each(|_| drop(publish(&events, &"x".repeat(100_000))));
    let GroupState { dead_letters, lag, lost, .. } = state(&events);
    assert!(dead_letters > 0 && dead_letters + lag == 15 && lost == 0, "{:?}", state(&events));
    assert!(events.call(TopicsRequest::default()).unwrap().topics[0].bytes <= BYTES_MAX.get() as i64);
}

#[test]
fn nothing_expires_in_the_grace_after_a_step_of_the_clock() {
    let events = events();
    configure(&events, 1, 1, 1);
    publish(&events, "a");
    events.advance(DAY * 8);
    publish(&events, "b");
    let letters = || dead_letters(&events).into_iter().map(|letter| letter.message).collect::<Vec<_>>();
    events.set_grace(DAY * 60);
    events.advance(DAY * 60);
    assert_eq!((letters(), state(&events).lag), (vec![message("v", "a")], 1));
    events.set_grace(Duration::ZERO);
    events.advance(Duration::from_secs(600));
    assert_eq!(letters(), [message("v", "b")]);
}

#[test]
fn groups_without_settings_share_one_size_limit_until_they_are_no_longer_read() {
    let events = events();
    for group in ["g", "h"] {
        consume(&events, ConsumeRequest { group: group.into(), ..Default::default() }).unwrap();
    }
    for _ in 0..2 {
        events
            .call(PublishBatchRequest { topic: topic(), events: vec![News::default(); 600], ..Default::default() })
            .unwrap();
    }
    events.advance(DAY * 15);
    assert_eq!((state(&events).dead_letters, state(&events).lost), (1024, 176));
    events.advance(DAY * 31);
    publish(&events, "a");
    events.advance(DAY * 8);
    assert_eq!(dead_letters(&events), []);
}

#[test]
fn one_command_examines_only_a_batch_of_the_free_events() {
    let events = Sandbox::new(service().reconcile(EVENTS.name(), |tx| {
        trim(tx, TrimRequest::default())?;
        assert_eq!(tx.timer("trim")?, Some(tx.now()), "another command must follow");
        Ok(vec!["trimmed".into()])
    }));
    configure(&events, 1, 1, 1);
    events
        .call(PublishBatchRequest { topic: topic(), events: vec![News::default(); 600], ..Default::default() })
        .unwrap();
    events.advance(DAY * 8);
    assert_eq!([replay_all(&events), replay_all(&events)], [(500, 100), (100, 0)]);
    publish(&events, "a");
    assert_eq!(events.reconcile().unwrap(), ["trimmed"]);
    events.advance(DAY * 8);
    assert_eq!((state(&events).lag, state(&events).dead_letters), (600, 1));
    events.advance(DAY * 20);
    assert_eq!(state(&events).dead_letters, 601);
}

#[test]
fn a_replay_survives_a_trim_that_comes_before_the_renewal_of_its_copy() {
    let events = Sandbox::new(service().reconcile(EVENTS.name(), |tx| {
        replay(tx, ReplayDeadLettersRequest::default().topic(topic()).group(group()).all(true))?;
        trim(tx, TrimRequest::default())?;
        Ok(vec!["trimmed".into()])
    }));
    configure(&events, 1, 1, 1);
    publish(&events, "a");
    events.advance(DAY * 8);
    events.advance(DAY * 29);
    publish(&events, "b");
    assert_eq!((dead_letters(&events).len(), events.reconcile().unwrap().len()), (1, 1));
    assert_eq!(dead_letters(&events), []);
    events.advance(MS);
    let taken = events.items(ConsumeRequest::default().topic(topic()).group(group()).manual_ack(true)).unwrap();
    assert_eq!(Vec::from_iter(taken.into_iter().map(|event| event.message)), [message("v", "a"), message("v", "b")]);
}
