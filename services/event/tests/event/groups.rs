//! Tests of consumer groups: delivery is at least once and in order for each key, whatever happens to the consumers.

use super::*;
use rand::{Rng, SeedableRng, rngs::SmallRng};
use service_event::internals::groups::{GIVEN_MAX, LEASE};
use std::collections::{BTreeMap, BTreeSet};

fn group() -> String {
    "g".into()
}

fn of_group() -> ConsumeRequest {
    ConsumeRequest { group: group(), offset: Time(1), ..Default::default() }
}

/// What `Groups` says about a group's progress.
#[derive(Debug, Default, PartialEq)]
struct Group {
    name: String,
    consumers: i32,
    lag: i64,
    given: i64,
}

fn group_of(events: &Sandbox) -> Group {
    let mut listed = events.call(GroupsRequest { topic: topic(), ..Default::default() }).unwrap();
    let GroupState { name, consumers, lag, given, .. } = listed.groups.remove(0);
    Group { name, consumers, lag, given }
}

#[test]
fn a_group_resumes_from_its_last_position() {
    let events = events();
    (0..40).for_each(|n| drop(publish(&events, &format!("{n} "))));
    let first = events.first_items(ConsumeRequest { topic: topic(), ..of_group() }, 5).unwrap();
    assert_eq!(values(&first), "0 1 2 3 4 ");
    // The fifth event is delivered again. It does not count as received, because the client never asked for the next
    // one.
    let rest = consume(&events, of_group()).unwrap();
    assert_eq!((rest.len(), value(&rest[0])), (36, "4 ".into()));
    assert_eq!(group_of(&events), Group { name: group(), ..Default::default() });
    publish(&events, "late");
    assert_eq!(values(&consume(&events, ConsumeRequest { group: group(), ..Default::default() }).unwrap()), "late");
    let again = consume(&events, ConsumeRequest { reset: true, ..of_group() }).unwrap();
    assert_eq!(again.len(), 41);
}

#[test]
fn the_events_of_a_lost_consumer_go_to_another_consumer() {
    let events = events();
    (0..4).for_each(|n| drop(publish(&events, &format!("{n}"))));
    events
        .call(JoinRequest { topic: topic(), group: group(), offset: Time(1), member: "a".into(), ..Default::default() })
        .unwrap();
    assert_eq!(values(&next(&events, "a", &[], &[], 2).events), "01");
    assert_eq!(values(&next(&events, "b", &[], &[], 9).events), "23");
    events.advance(LEASE / 2);
    assert_eq!(group_of(&events), Group { name: group(), consumers: 2, lag: 4, given: 4 });
    let held = next(&events, "b", &[], &[], 0).seqs;
    assert!(held.is_empty());
    events.advance(LEASE / 2);
    assert_eq!(
        values(&next(&events, "c", &[], &[], 9).events),
        "0123",
        "c must get all events, because a's lease has expired and b reported that it holds none"
    );
}

fn next(events: &Sandbox, member: &str, done: &[u64], held: &[u64], want: u32) -> NextResponse {
    let (topic, group, member) = (topic(), group(), member.to_string());
    let (done, held) = (done.to_vec(), held.to_vec());
    events.call(NextRequest { topic, group, member, done, held, want, ..Default::default() }).unwrap()
}

/// The test's model of the group.
#[derive(Default)]
struct Model {
    /// Value and key of every event, by number.
    published: BTreeMap<u64, (String, String)>,
    done: BTreeSet<u64>,
    /// What each consumer holds, in order.
    held: BTreeMap<&'static str, Vec<u64>>,
}

impl Model {
    fn given(&mut self, member: &'static str, answer: NextResponse, seed: u64) {
        for (seq, event) in answer.seqs.into_iter().zip(answer.events) {
            let (value_of, key) = self.published.entry(seq).or_insert((value(&event), event.key.clone())).clone();
            assert_eq!((value(&event), &event.key), (value_of, &key), "seed {seed}");
            assert!(!self.done.contains(&seq), "seed {seed}: event {seq} was delivered after it was done");
            let other = self.held.iter().any(|(of, held)| *of != member && held.contains(&seq));
            assert!(!other, "seed {seed}: two consumers hold event {seq}");
            let mine = self.held.entry(member).or_default();
            let is_open = |(other, (_, of)): (&u64, &(String, String))| {
                *other < seq && *of == key && !key.is_empty() && !self.done.contains(other) && !mine.contains(other)
            };
            assert!(!self.published.iter().any(is_open), "seed {seed}: {seq} overtook an event with the same key");
            mine.push(seq);
        }
    }
}

#[test]
fn every_event_is_processed_in_key_order_even_when_consumers_are_lost() {
    for seed in 0..300 {
        let random = &mut SmallRng::seed_from_u64(seed);
        let (events, mut model) = (events(), Model::default());
        events.call(JoinRequest { topic: topic(), group: group(), member: "a".into(), ..Default::default() }).unwrap();
        let mut published = 0;
        for _ in 0..random.random_range(1..60) {
            let member = ["a", "b", "c"][random.random_range(0..3)];
            let held = model.held.entry(member).or_default();
            match random.random_range(0..10) {
                0..4 => {
                    let key = ["", "x", "y"][random.random_range(0..3)];
                    publish_as(&events, &format!("{published}"), key);
                    published += 1;
                }
                4 => {
                    // The consumer leaves and reports which events it has received.
                    let done: Vec<u64> = held.drain(..random.random_range(0..=held.len())).collect();
                    held.clear();
                    let (topic, group, member) = (topic(), group(), member.to_string());
                    events.call(LeaveRequest { topic, group, member, done: done.clone() }).unwrap();
                    model.done.extend(done);
                }
                5 => {
                    // Every lease expires.
                    model.held.clear();
                    events.advance(LEASE);
                }
                6 => {
                    // The reply is lost.
                    next(&events, member, &[], held, random.random_range(0..4));
                }
                7 if random.random_range(0..4) == 0 => {
                    // The group is reset to the start, even if its consumers still hold events.
                    model.done.clear();
                    model.held.clear();
                    let (topic, group, member, offset) = (topic(), group(), member.to_string(), Time(1));
                    let join = JoinRequest { topic, group, member, offset, reset: true, ..Default::default() };
                    events.call(join).unwrap();
                }
                _ => {
                    let done: Vec<u64> = held.drain(..random.random_range(0..=held.len())).collect();
                    let answer = next(&events, member, &done, held, random.random_range(0..20));
                    assert!(held.len() + answer.seqs.len() <= GIVEN_MAX, "seed {seed}");
                    model.done.extend(done);
                    model.given(member, answer, seed);
                }
            }
        }
        events.advance(LEASE);
        model.held.clear();
        loop {
            let held = model.held.remove("d").unwrap_or_default();
            model.done.extend(&held);
            let answer = next(&events, "d", &held, &[], 16);
            if answer.seqs.is_empty() {
                break;
            }
            model.given("d", answer, seed);
        }
        assert_eq!(model.done.len(), published, "seed {seed}: some events were skipped");
        assert_eq!((group_of(&events).lag, group_of(&events).given), (0, 0), "seed {seed}");
        events.call(DeleteRequest { topic: topic() }).unwrap();
        events.advance(DAY * 39);
        events.sweep().unwrap();
        assert_eq!(events.row_count(), 0, "seed {seed}");
    }
}

#[test]
fn a_waiting_consumer_receives_the_events_that_others_released() {
    let events = events();
    publish_as(&events, "0", "x");
    publish_as(&events, "1", "x");
    events
        .call(JoinRequest { topic: topic(), group: group(), offset: Time(1), member: "a".into(), ..Default::default() })
        .unwrap();
    let given = next(&events, "a", &[], &[], 1);
    // The new consumer has to wait, because the only remaining event has the same key as the event that `a` holds.
    events.meanwhile(move |events| drop(next(events, "a", &given.seqs, &[], 0)));
    assert_eq!(values(&consume(&events, of_group()).unwrap()), "1");
}

#[test]
fn each_event_gets_the_full_ack_wait_and_a_timeout_fails_only_the_oldest_event() {
    let events = events();
    let request = || ConsumeRequest { manual_ack: true, ack_wait: 10, ..of_group() };
    let ack =
        |id: &String| events.call(AckRequest { topic: topic(), group: group(), ids: vec![id.clone()] }).unwrap().events;
    let ids = ["a", "b", "c"].map(|value| publish(&events, value));
    assert_eq!(values(&consume(&events, request()).unwrap()), "abc");
    for id in &ids {
        events.advance(Duration::from_secs(9));
        assert_eq!(ack(id), 1);
    }
    let ids = ["d", "e", "f"].map(|value| publish(&events, value));
    assert_eq!(values(&consume(&events, request()).unwrap()), "def");
    events.advance(Duration::from_secs(10));
    assert_eq!((ack(&ids[0]), ack(&ids[0])), (1, 0), "a late Ack must count once if the event was not redelivered");
    assert_eq!(values(&consume(&events, request()).unwrap()), "ef");
    events.advance(Duration::from_secs(10));
    let open = events.view("user", |view| view.scan(&service_event::internals::groups::FREE).take(9).unwrap());
    assert_eq!(open.iter().map(|(_, open)| open.tries).collect::<Vec<_>>(), [1, 0]);
}

#[test]
fn an_unacknowledged_event_becomes_a_dead_letter_after_five_attempts() {
    let events = events();
    // The `retries` module tests the back-off.
    events.call(ConfigureGroupRequest::default().topic(topic()).group(group()).backoff_ms(Some(0))).unwrap();
    let id = publish(&events, "a");
    let request = || ConsumeRequest { manual_ack: true, ack_wait: 10, ..of_group() };
    let word = |ids: &str| AckRequest { topic: topic(), group: group(), ids: vec![ids.into()] };
    assert_eq!(values(&consume(&events, request()).unwrap()), "a");
    assert!(consume(&events, request()).unwrap().is_empty(), "an event in flight must not be delivered again");
    assert_eq!(events.call(word(&id)).unwrap().events, 1);
    assert_eq!(events.call(word(&id)).unwrap().events, 0);
    events.advance(Duration::from_secs(60));
    assert!(consume(&events, request()).unwrap().is_empty());

    let id = publish(&events, "b");
    for n in 0..TRIES_MAX {
        assert_eq!(values(&consume(&events, request()).unwrap()), "b", "try {n}");
        match n % 2 {
            0 => events.advance(Duration::from_secs(10)),
            _ => {
                let nack = NackRequest { topic: topic(), group: group(), ids: vec![id.clone()], ..Default::default() };
                assert_eq!(events.call(nack).unwrap().events, 1);
            }
        }
    }
    assert!(consume(&events, request()).unwrap().is_empty());
    let dead = events.call(ReadRequest { topic: "user.dead".into(), ..Default::default() }).unwrap().events;
    assert_eq!(dead[0].message, message("v", "b"));
}

#[test]
fn the_timer_of_an_acknowledged_event_does_not_shift_the_next_events_deadline() {
    let events = events();
    let request = || ConsumeRequest { manual_ack: true, ack_wait: 10, ..of_group() };
    let ids = ["a", "b"].map(|value| publish(&events, value));
    assert_eq!(values(&consume(&events, request()).unwrap()), "ab");
    events.advance(Duration::from_secs(6));
    events.call(AckRequest { topic: topic(), group: group(), ids: vec![ids[0].clone()] }).unwrap();
    events.advance(Duration::from_millis(9_999));
    assert_eq!(group_of(&events), Group { name: group(), consumers: 0, lag: 1, given: 1 });
    events.advance(Duration::from_millis(1));
    assert_eq!(group_of(&events), Group { name: group(), consumers: 0, lag: 1, given: 0 });
}
