//! Tests of what a trigger gains from its consumer group.

use super::triggers::{Both, requests};
use super::*;
use service_event::{DeadLetter, DeadLettersRequest, ReplayDeadLettersRequest};

/// Code that pays, and then fails or succeeds.
const FAILS: &str = r#"{"calls": ["Debit"], "fail": true}"#;
const WORKS: &str = r#"{"calls": ["Debit"]}"#;

fn consumer(name: &str, code: &str) -> DeployRequest {
    script(code).name(name.into()).topic("orders".into())
}

pub fn letters(both: &Both) -> Vec<DeadLetter> {
    both.events.call(DeadLettersRequest::default().topic("orders".into())).unwrap().dead_letters
}

fn replay(both: &mut Both, group: &str) {
    let request = ReplayDeadLettersRequest::default().topic("orders".into()).group(group.into()).all(true);
    both.events.call(request.to("function:hello".into())).unwrap();
    both.run(0);
}

/// Counts the debits that have different request ids.
pub fn payments(both: &Both) -> usize {
    both.gateway.calls().iter().map(|call| &call.request_id).collect::<std::collections::BTreeSet<_>>().len()
}

#[test]
fn a_dead_letter_has_its_error_and_is_replayed_to_its_function_alone() {
    let mut both = Both::new();
    both.functions.call(consumer("hello", FAILS).max_attempts(3).backoff_ms(10_000).max_backoff_ms(20_000)).unwrap();
    both.functions.call(consumer("other", "a")).unwrap();
    both.publish(json!({}));
    for (seconds, calls) in [(0, 1), (9, 1), (1, 2), (19, 2), (1, 3), (29 * 86_400, 3)] {
        both.run(seconds);
        assert_eq!(requests(&both.functions).len(), calls, "after another {seconds} s");
    }
    let letter = letters(&both).remove(0);
    assert!(letter.trigger && letter.attempts == 3 && letter.detail.contains("a private detail"), "{letter:?}");
    both.functions.call(change(WORKS)).unwrap();
    replay(&mut both, &letter.group);
    assert_eq!((requests(&both.functions).len(), payments(&both), letters(&both)), (4, 1, vec![]));
    assert_eq!(both.functions.call(LogsRequest::default().name("other".into())).unwrap().logs.lines().count(), 1);
}

#[test]
fn a_rename_in_the_middle_of_a_retry_loses_no_event_and_repeats_no_payment() {
    for group in ["old", ""] {
        let mut both = Both::new();
        both.functions.call(consumer("old", FAILS)).unwrap();
        (1..=2).for_each(|n| both.publish(json!({ "n": n })));
        both.run(0);
        both.functions.call(consumer("hello", WORKS).group(group.into())).unwrap();
        both.functions.call(DeleteRequest::default().name("old".into())).unwrap();
        both.run(0);
        both.run(10);
        if group.is_empty() {
            assert!(requests(&both.functions).is_empty() && letters(&both).iter().all(|letter| letter.abandoned));
            replay(&mut both, "function:old");
        }
        assert_eq!(requests(&both.functions), [r#"{"n":1}"#, r#"{"n":2}"#], "{group}");
        assert_eq!((payments(&both), letters(&both)), (2, vec![]), "{group}");
    }
}

#[test]
fn an_event_that_expires_while_the_function_is_paused_can_be_replayed() {
    let mut both = Both::new();
    both.functions.call(consumer("hello", "a")).unwrap();
    both.run(0);
    both.events.lose_node_after(0);
    both.publish(json!({"n": 1}));
    both.run(8 * 86_400);
    assert!(letters(&both)[0].expired);
    replay(&mut both, "function:hello");
    both.run(60);
    assert_eq!(requests(&both.functions), [r#"{"n":1}"#]);
    assert!(log(&both.functions).contains("expired before they were delivered"));
}

#[test]
fn events_take_effect_once_despite_a_node_loss_at_any_point() {
    for calls in 0..20 {
        let mut both = Both::new();
        both.functions.call(consumer("hello", WORKS)).unwrap();
        (1..=2).for_each(|n| both.publish(json!({ "n": n })));
        both.functions.lose_node_after(calls);
        [0, 60, 60].into_iter().for_each(|seconds| both.run(seconds));
        let backlog = both.functions.call(BacklogRequest::default().name("hello".into())).unwrap();
        assert_eq!((payments(&both), backlog.events), (2, 0), "{calls}");
    }
}

#[test]
fn settings_are_checked() {
    let both = Both::new();
    for (request, reason) in [
        (consumer("hello", "a").group("function:old".into()), "bad_trigger"),
        (consumer("hello", "a").backoff_ms(2).max_backoff_ms(1), "bad_trigger"),
    ] {
        assert_eq!(both.functions.call(request).unwrap_err().reason, reason);
    }
    assert_eq!(both.functions.row_count(), 0);
}
