//! Counts the commands and queries that it takes to publish, consume and acknowledge an event.

use super::retries::group;
use super::*;
use sdk::Service;
use service_event::internals::{consume, delayed, offers, share, without_endpoints};
use std::cell::Cell;

const RELAYED: u32 = 100;

thread_local! {
    /// The numbers of commands and of queries.
    static COUNTS: Cell<(u32, u32)> = const { Cell::new((0, 0)) };
    static LAST_ID: Cell<String> = const { Cell::new(String::new()) };
}

fn command<T>(reply: T) -> T {
    COUNTS.with(|counts| counts.update(|(commands, queries)| (commands + 1, queries)));
    reply
}

fn query<T>(reply: T) -> T {
    COUNTS.with(|counts| counts.update(|(commands, queries)| (commands, queries + 1)));
    reply
}

/// Returns the endpoints that a group uses, with counters. On a node, each command is one commit.
fn counted() -> Service {
    service_support_common::test_limits::lower();
    without_endpoints()
        .stream(consume::consume)
        .command(|tx, req: PublishRequest| command(delayed::publish(tx, req)))
        .command(|tx, req: AckRequest| command(share::ack(tx, req)))
        .command(|tx, req: JoinRequest| command(share::join(tx, req)))
        .command(|tx, req: NextRequest| command(share::next(tx, req)))
        .command(|tx, req: LateRequest| command(share::late(tx, req)))
        .command(|tx, req: LeaveRequest| command(share::leave(tx, req)))
        .query(|view, req: StateRequest| query(share::state(view, req)))
        .query(|view, req: OfferRequest| query(offers::read(view, req)))
}

/// Publishes, consumes and acknowledges events one at a time, with a pause before each. Returns the numbers of commands
/// and queries.
fn cost(pause: Duration) -> (u32, u32) {
    let events = Sandbox::new(counted());
    events.advance(DAY);
    publish(&events, "creates the topic");
    events.meanwhile(|_| COUNTS.set((0, 0)));
    for _ in 0..RELAYED {
        events.meanwhile(move |events| {
            events.advance(pause);
            LAST_ID.set(publish(events, "x"));
        });
        events.meanwhile(|events| {
            let ack = AckRequest { topic: topic(), group: group(), ids: vec![LAST_ID.take()] };
            assert_eq!(events.call(ack).unwrap().events, 1);
        });
    }
    let received = consume(&events, ConsumeRequest { group: group(), manual_ack: true, ..Default::default() });
    assert_eq!(values(&received.unwrap()), "x".repeat(RELAYED as usize));
    // Subtract one command and one query that belong to no event: the consumer's `Leave`, and the query that it makes
    // after the counters are reset.
    let (commands, queries) = COUNTS.get();
    (commands - 1, queries - 1)
}

#[test]
fn an_event_takes_two_commits() {
    assert_eq!(cost(Duration::ZERO), (2 * RELAYED, 3 * RELAYED));
}

#[test]
fn a_consumer_that_reads_offers_renews_its_lease_every_five_seconds() {
    let (commands, _) = cost(Duration::from_millis(250));
    assert_eq!(commands, 2 * RELAYED + 5);
}
