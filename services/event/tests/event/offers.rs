//! Tests of offers, which give an event to an idle consumer in the command that publishes it.

use super::retries::{MS, configure, dead_letters, group, state, take};
use super::*;
use rand::{Rng, SeedableRng, rngs::SmallRng};
use service_event::internals::groups::LEASE;
use service_event::internals::offers::{RECIPIENTS, RECIPIENTS_MAX};
use std::collections::BTreeMap;

const ACK_WAIT: Duration = Duration::from_secs(2);

/// A consumer that makes the internal calls of the `Consume` stream one at a time, under the test's control.
struct Consumer {
    events: Sandbox,
    /// The query with which the consumer waits for an offer.
    waiting: OfferRequest,
    /// The events that it has received and not reported.
    done: Vec<u64>,
}

impl Consumer {
    fn join(events: &Sandbox, group: &str, member: &str) -> Consumer {
        let waiting = OfferRequest::default().topic(topic()).group(group.into()).member(member.into());
        let join = JoinRequest { topic: topic(), group: group.into(), member: member.into(), ..Default::default() };
        events.call(join).unwrap();
        Consumer { events: events.clone(), waiting, done: vec![] }
    }

    fn idle(events: &Sandbox, member: &str) -> Consumer {
        let mut consumer = Consumer::join(events, &group(), member);
        assert_eq!(consumer.ask(16), []);
        consumer
    }

    fn ask(&mut self, want: u32) -> Vec<TopicEvent> {
        let OfferRequest { topic, group, member, .. } = self.waiting.clone();
        let (done, ack_wait) = (std::mem::take(&mut self.done), ACK_WAIT.as_secs() as u32);
        let next = NextRequest { topic, group, member, done, want, ack_wait, reads_offers: true, ..Default::default() };
        let reply = self.events.call(next).unwrap();
        (self.waiting.next, self.waiting.freed, self.done) = (reply.state.next, reply.state.freed, reply.seqs);
        reply.events
    }

    fn read(&mut self) -> OfferResponse {
        let reply = self.events.call(self.waiting.clone()).unwrap();
        if reply.event.is_some() {
            (self.waiting.after, self.done) = (reply.seq, vec![reply.seq]);
        }
        reply
    }

    /// Returns the value of the offered event, `?` if the consumer should ask for events, and otherwise an empty
    /// string.
    fn news(&mut self) -> String {
        let reply = self.read();
        reply.event.as_ref().map_or(if reply.should_ask { "?" } else { "" }.into(), value)
    }

    fn leave(&mut self) {
        let OfferRequest { topic, group, member, .. } = self.waiting.clone();
        self.events.call(LeaveRequest { topic, group, member, done: std::mem::take(&mut self.done) }).unwrap();
    }
}

/// Returns a sandbox whose group has no unread events, and tries each event up to `max_attempts` times without a
/// back-off.
fn queue(max_attempts: i32) -> Sandbox {
    let events = events();
    configure(&events, max_attempts, 0, 0);
    events
}

fn ack(events: &Sandbox, id: &str) -> i32 {
    events.call(AckRequest { topic: topic(), group: group(), ids: vec![id.into()] }).unwrap().events
}

fn recipients(events: &Sandbox) -> usize {
    events.view(&topic(), |view| view.get_or_default(&RECIPIENTS).unwrap().len())
}

#[test]
fn idle_consumers_get_offers_in_turn_and_the_others_are_not_woken() {
    let events = queue(5);
    let mut consumers = ["a", "b"].map(|member| Consumer::idle(&events, member));
    for expected in [["x", ""], ["", "x"], ["x", ""]] {
        let id = publish(&events, "x");
        assert_eq!(consumers.each_mut().map(Consumer::news), expected);
        assert_eq!(consumers.each_mut().map(Consumer::news), ["", ""], "an offer is read once");
        assert_eq!(ack(&events, &id), 1);
    }
    for expected in [["", "x"], ["x", ""], ["?", "?"]] {
        publish(&events, "x");
        assert_eq!(consumers.each_mut().map(Consumer::news), expected, "a busy consumer gets no offer");
    }
}

#[test]
fn every_group_gets_the_event_even_if_the_topic_has_reached_its_recipient_limit() {
    let events = queue(5);
    let mut consumers: Vec<_> = (0..=RECIPIENTS_MAX).map(|n| Consumer::join(&events, &n.to_string(), "a")).collect();
    consumers.iter_mut().for_each(|consumer| assert_eq!(consumer.ask(16), []));
    publish(&events, "x");
    assert_eq!(consumers.iter_mut().map(Consumer::news).collect::<String>(), "x".repeat(RECIPIENTS_MAX) + "?");
    assert_eq!(values(&consumers[RECIPIENTS_MAX].ask(16)), "x");
}

#[test]
fn an_event_is_not_offered_while_an_earlier_one_is_undelivered_or_has_the_same_key() {
    let events = queue(5);
    let [mut a, mut b] = ["a", "b"].map(|member| Consumer::idle(&events, member));
    let first = publish_as(&events, "1", "k");
    publish_as(&events, "2", "k");
    assert_eq!((a.news(), b.news()), ("1".into(), "?".into()), "the key is in use");
    publish(&events, "3");
    assert_eq!(b.news(), "?", "an earlier event is unread");
    let third = b.ask(16);
    assert_eq!((values(&third), ack(&events, &third[0].id), ack(&events, &first)), ("3".into(), 1, 1));
    publish_as(&events, "4", "k");
    assert_eq!((a.news(), b.news()), ("?".into(), "?".into()), "an earlier event can be delivered");
    assert_eq!(values(&b.ask(16)), "2");
}

#[test]
fn the_first_event_after_expired_events_is_not_offered_so_that_it_reports_the_gap() {
    let events = queue(5);
    Consumer::idle(&events, "lost");
    publish(&events, "a");
    events.advance(DAY * 8);
    let mut consumer = Consumer::idle(&events, "a");
    publish(&events, "b");
    assert_eq!(consumer.news(), "?");
    assert!(consumer.ask(16)[0].gap);
}

#[test]
fn an_offer_to_a_lost_consumer_is_redelivered_without_counting_as_an_attempt() {
    let events = queue(1);
    Consumer::idle(&events, "lost");
    publish(&events, "a");
    events.advance(ACK_WAIT - MS);
    assert_eq!(take(&events), "");
    events.advance(MS);
    assert_eq!((recipients(&events), take(&events)), (0, "a1".into()));
    assert_eq!(dead_letters(&events), []);
}

#[test]
fn an_offered_event_that_is_received_but_not_acknowledged_counts_as_a_failed_attempt() {
    let events = queue(5);
    let mut consumer = Consumer::idle(&events, "a");
    publish(&events, "a");
    assert_eq!(consumer.news(), "a");
    events.advance(ACK_WAIT / 2);
    assert_eq!(consumer.ask(16), []);
    events.advance(ACK_WAIT / 2 - MS);
    assert_eq!(take(&events), "");
    events.advance(MS);
    assert_eq!(take(&events), "a2");
}

#[test]
fn an_unread_offer_is_delivered_once_by_the_next_call() {
    let events = queue(5);
    let mut consumer = Consumer::idle(&events, "a");
    publish(&events, "a");
    assert_eq!((values(&consumer.ask(16)), consumer.news()), ("a".into(), "".into()));
}

#[test]
fn a_consumer_that_leaves_stalls_or_loses_its_lease_gets_no_more_offers() {
    let ends: [fn(&mut Consumer); 3] =
        [Consumer::leave, |consumer| assert_eq!(consumer.ask(0), []), |consumer| consumer.events.advance(LEASE)];
    for end in ends {
        let events = queue(1);
        let mut consumer = Consumer::idle(&events, "a");
        events.advance(LEASE - MS);
        publish(&events, "a");
        assert_eq!(state(&events).given, 1);
        end(&mut consumer);
        publish(&events, "b");
        assert_eq!((recipients(&events), take(&events)), (0, "a1 b1".into()));
    }
}

#[test]
fn a_reset_or_the_deletion_of_the_topic_withdraws_an_offer() {
    let reset = |events: &Sandbox| drop(consume(events, ConsumeRequest { reset: true, ..worker() }));
    let delete = |events: &Sandbox| assert!(events.call(DeleteRequest { topic: topic() }).is_ok());
    for withdraw in [reset, delete] {
        let events = queue(5);
        let mut consumer = Consumer::idle(&events, "a");
        publish(&events, "a");
        withdraw(&events);
        assert_eq!((consumer.news(), consumer.ask(16)), ("?".into(), vec![]));
    }
}

fn worker() -> ConsumeRequest {
    ConsumeRequest { group: group(), manual_ack: true, ack_wait: ACK_WAIT.as_secs() as i64, ..Default::default() }
}

#[test]
fn a_stream_sends_new_retried_and_batched_events_in_order_and_records_their_receipt() {
    let events = queue(5);
    let last = |events: &Sandbox| events.call(ReadRequest { topic: topic(), ..Default::default() }).unwrap().events;
    let ids = move |events: &Sandbox| last(events).into_iter().map(|event| event.id).collect::<Vec<_>>();
    let ack_all = move |events: &Sandbox| ids(events).iter().for_each(|id| assert!(ack(events, id) <= 1));
    events.meanwhile(|events| drop(publish(events, "a")));
    events.meanwhile(move |events| {
        assert_eq!(
            events
                .call(NackRequest { topic: topic(), group: group(), ids: ids(events), ..Default::default() })
                .unwrap()
                .events,
            1
        );
    });
    events.meanwhile(ack_all);
    events.meanwhile(|events| {
        let news = ["b", "c"].map(|value| News { message: message("v", value), key: String::new() });
        events.call(PublishBatchRequest { topic: topic(), events: news.to_vec(), ..Default::default() }).unwrap();
    });
    events.meanwhile(ack_all);
    events.meanwhile(|events| drop(publish(events, "d")));
    assert_eq!(values(&consume(&events, worker()).unwrap()), "aabcd");
    assert_eq!(take(&events), "", "the client has the last event and may still acknowledge it");
    events.advance(ACK_WAIT);
    assert_eq!(take(&events), "d2");
}

#[test]
fn a_consumer_gets_offers_only_with_manual_acknowledgement() {
    for (manual_ack, expected) in [(false, 0), (true, 1)] {
        let events = events();
        events.meanwhile(move |events| assert_eq!(recipients(events), expected));
        events.meanwhile(|events| drop(publish(events, "a")));
        assert_eq!(values(&consume(&events, ConsumeRequest { manual_ack, ..worker() }).unwrap()), "a");
    }
}

/// Consumers act only when their offer query returns work, so a missed wake-up would leave an event undelivered.
#[test]
fn consumers_that_wait_for_offers_finish_every_event_in_order_for_each_key() {
    for seed in 0..100 {
        let (random, events) = (&mut SmallRng::seed_from_u64(seed), queue(1000));
        let mut consumers = ["a", "b", "c"].map(|member| Consumer::idle(&events, member));
        // The unfinished events in order, with their keys, and the consumers that have them.
        let (mut open, mut holders) = (Vec::<(String, &str)>::new(), BTreeMap::<String, usize>::new());
        for step in 0..400 {
            let (n, is_draining) = (random.random_range(0..3), step >= 100);
            match random.random_range(if is_draining { 4..16 } else { 0..16 }) {
                0..2 => {
                    let key = ["", "x", "y"][random.random_range(0..3)];
                    open.push((publish_as(&events, "v", key), key));
                }
                2 => {
                    // Every consumer is lost, and starts again when all deadlines have passed.
                    events.advance(LEASE);
                    holders.clear();
                    for (n, consumer) in consumers.iter_mut().enumerate() {
                        consumer.done.clear();
                        holders.extend(consumer.ask(16).into_iter().map(|event| (event.id, n)));
                    }
                }
                3 => {
                    let ids = holders.pop_first().into_iter().map(|(id, _)| id).collect::<Vec<_>>();
                    if !ids.is_empty() {
                        assert_eq!(
                            events
                                .call(NackRequest { topic: topic(), group: group(), ids, ..Default::default() })
                                .unwrap()
                                .events,
                            1
                        );
                    }
                }
                4..10 => {
                    let reply = consumers[n].read();
                    let given = if reply.should_ask { consumers[n].ask(16) } else { Vec::from_iter(reply.event) };
                    for event in given {
                        assert_eq!(holders.insert(event.id, n), None, "seed {seed}: two consumers have one event");
                    }
                }
                _ => {
                    let Some((id, _)) = holders.pop_last() else { continue };
                    let place = open.iter().position(|(other, _)| *other == id).expect("the event is unfinished");
                    let (_, key) = open.remove(place);
                    let overtakes = !key.is_empty() && open[..place].iter().any(|(_, other)| *other == key);
                    assert_eq!((overtakes, ack(&events, &id)), (false, 1), "seed {seed}");
                }
            }
        }
        assert_eq!((open, state(&events).lag), (vec![], 0), "seed {seed}");
        consumers.iter_mut().for_each(Consumer::leave);
        assert_eq!(recipients(&events), 0, "seed {seed}");
    }
}
