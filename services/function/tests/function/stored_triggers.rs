//! Tests the triggers that were stored before format 7, which have their own position and no consumer group.

use super::groups::{letters, payments};
use super::triggers::{Both, requests};
use super::*;
use guest::triggers::EVENTS;
use sdk::{Key, Read, Request, Retry, Tx};
use serde::{Deserialize, Serialize};
use service_function::internals::FUNCTION;

/// Gives a function the topic `orders` in that form.
#[derive(Clone, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct StoreTrigger {
    position: u64,
    failures: u32,
    /// Whether a job delivers its events. Otherwise a timer is about to wake it.
    has_job: bool,
}

impl Request for StoreTrigger {
    type Response = ();
    type Kind = wire::endpoint::kind::Command;
    const SERVICE: &'static str = "function";
    const ENDPOINT: &'static str = "StoreTrigger";
    const INTERNAL: bool = true;

    fn key(&self) -> Key {
        Key::Entity("hello".into())
    }
}

pub fn store(tx: &mut Tx, req: StoreTrigger) -> Result<()> {
    let mut record = tx.get_or_default(&FUNCTION)?;
    (record.shown.topic, record.position, record.failures) = ("orders".into(), req.position, req.failures);
    tx.put(&FUNCTION, &record)?;
    let wake = WakeRequest::default().name("hello".into());
    if !req.has_job {
        return tx.set_timer(EVENTS, tx.now().plus(Duration::from_secs(1)), wake);
    }
    let consume = ConsumeRequest::default().name("hello".into()).topic("orders".into()).after(req.position);
    tx.start(EVENTS, consume, Retry::never())?.if_failed(wake)
}

/// Publishes three events, of which the function has handled the first.
fn after_the_first_event(code: &str, trigger: StoreTrigger) -> Both {
    let mut both = Both::new();
    both.functions.call(script(code).max_attempts(5)).unwrap();
    both.publish(json!({"n": 1}));
    let place = service_event::PlaceRequest { topic: "orders".into(), ..Default::default() };
    let position = both.events.call(place).unwrap().after;
    (2..=3).for_each(|n| both.publish(json!({ "n": n })));
    both.functions.call(StoreTrigger { position, ..trigger }).unwrap();
    both
}

#[test]
fn a_stored_trigger_gets_each_remaining_event_once() {
    assert!(wire::Endpoint::of::<WakeRequest>().frees, "a paused account would hold its timer until the events expire");
    for has_job in [false, true] {
        let mut both = after_the_first_event(r#"{"calls": ["Debit"]}"#, StoreTrigger { has_job, ..Default::default() });
        both.run(1);
        both.publish(json!({"n": 4}));
        both.run(7200);
        assert_eq!(requests(&both.functions), [r#"{"n":2}"#, r#"{"n":3}"#, r#"{"n":4}"#], "{has_job}");
        assert_eq!((payments(&both), &*described(&both.functions).consumer_group), (3, "function:hello"));
    }
}

#[test]
fn a_stored_trigger_keeps_the_failures_of_its_next_event() {
    let mut both = after_the_first_event(r#"{"fail": true}"#, StoreTrigger { failures: 4, ..Default::default() });
    both.run(1);
    assert_eq!(requests(&both.functions), [r#"{"n":2}"#, r#"{"n":3}"#]);
    assert_eq!(Vec::from_iter(letters(&both).iter().map(|letter| letter.attempts)), [5]);
}

#[test]
fn a_renamed_function_continues_at_the_position_of_a_stored_trigger() {
    let mut both = after_the_first_event("a", StoreTrigger::default());
    both.functions.call(script("b").name("renamed".into()).topic("orders".into()).group("hello".into())).unwrap();
    both.functions.call(DeleteRequest::default().name("hello".into())).unwrap();
    both.run(0);
    both.run(10);
    let logs = both.functions.call(LogsRequest::default().name("renamed".into())).unwrap().logs;
    assert_eq!([1, 2, 3].map(|n| logs.matches(&json!({ "n": n }).to_string()).count()), [0, 1, 1], "{logs}");
}
