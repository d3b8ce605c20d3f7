//! Refusals, exceptions, crashes and limits.

use super::*;
use service_actor::internals::commit::CHAIN_DEPTH_MAX;
use service_actor::internals::inbox::{CALLERS_WAITING_MAX, WAITING_MAX};

#[test]
fn a_failed_message_has_no_effect_and_is_a_dead_letter_only_without_a_caller() {
    let sandbox = sandbox();
    for (code, shown) in [(409, 409), (500, 500), (401, 500)] {
        let args = json!({"error": {"code": code, "reason": "why"}, "sends": [outgoing("b", json!({}))]});
        let error = call(&sandbox, "a", args.clone()).unwrap_err();
        assert_eq!((error.code, &*error.reason, error.is_refusal()), (shown, "why", true));
        send(&sandbox, "c", args);
    }
    send(&sandbox, "c", json!({"tag": "goes on"}));
    settle(&sandbox);
    let actors = sandbox.call(ListRequest::default()).unwrap().actors;
    assert_eq!(actors.iter().map(|actor| (&*actor.key, actor.dead_letters)).collect::<Vec<_>>(), [("c", 3)]);
    assert_eq!(tags(&sandbox, "c"), json!(["goes on"]));
    let one =
        DeleteDeadLettersRequest::default().class(CLASS.into()).key("c".into()).id(dead_letters(&sandbox, "c")[1].id);
    assert_eq!(sandbox.call(one).unwrap(), DeadLetterCounts::default().count(1).remaining(2));
}

#[test]
fn only_the_message_that_crashes_becomes_a_dead_letter_and_it_can_be_replayed() {
    let sandbox = sandbox();
    for args in [json!({"tag": 1}), json!({"tag": 2, "crash": true}), json!({"tag": 3})] {
        send(&sandbox, "a", args);
    }
    settle(&sandbox);
    assert_eq!(tags(&sandbox, "a"), json!([1, 3]));
    assert!(dead_letters(&sandbox, "a")[0].error.detail.ends_with("out of memory"));
    let log = sandbox.call(LogsRequest::default().class(CLASS.into())).unwrap().logs;
    assert_eq!(
        log.matches("[a] out of memory").count(),
        4,
        "the message must crash once in its batch and three times alone"
    );
    assert!(call(&sandbox, "a", json!({"tag": 4, "crash": true})).unwrap_err().is(&CRASHED));
    deploy(&sandbox, "fixed");
    sandbox.call(ReplayDeadLettersRequest::default().class(CLASS.into()).key("a".into())).unwrap();
    assert_eq!((tags(&sandbox, "a"), dead_letters(&sandbox, "a")), (json!([1, 3, 2, 4]), vec![]));
}

#[test]
fn a_message_that_exceeds_a_limit_fails_without_affecting_other_messages() {
    let sandbox = sandbox();
    let (big, timer) = ("x".repeat(60 << 10), json!({"seconds": 99, "method": "do"}));
    for _ in 0..4 {
        call(&sandbox, "state", json!({"tag": big})).unwrap();
    }
    call(&sandbox, "timers", json!({"tag": 0, "timers": vec![timer.clone(); 1000]})).unwrap();
    let deep = (0..63).fold(json!(1), |inner, _| json!([inner]));
    call(&sandbox, "deep", json!({"tag": 0})).unwrap();
    let events = vec![json!({"name": "e"}); 1000];
    for (key, args, want) in [
        ("state", json!({"tag": big}), "state: "),
        ("timers", json!({"tag": 0, "timers": [timer]}), "an actor may have 1000 timers"),
        ("effects", json!({"tag": 0, "events": events, "rows": [{"key": "k"}]}), "a message may have 1000"),
        ("name", json!({"tag": 0, "sends": [{"class": "a/b", "key": "k", "method": "m"}]}), "sends[0].class: "),
        ("deep", json!({"other": deep}), "JSON may be nested"),
    ] {
        let error = call(&sandbox, key, args.clone()).unwrap_err();
        assert!(error.is(&LIMIT_EXCEEDED) && error.detail.starts_with(want), "{key}: {error}");
        for args in [json!({"tag": "before"}), args, json!({"tag": "after"})] {
            send(&sandbox, key, args);
        }
        settle(&sandbox);
        assert!(tags(&sandbox, key).as_array().unwrap().ends_with(&[json!("before"), json!("after")]), "{key}");
        assert_eq!(dead_letters(&sandbox, key).len(), 1, "{key}");
    }
}

#[test]
fn a_full_inbox_refuses_callers_and_keeps_other_actors_messages_as_dead_letters() {
    let sandbox = sandbox();
    let deliver = DeliverRequest::default().entity(actor_id(CLASS, "a"));
    for waiting in 0..=WAITING_MAX {
        if waiting == CALLERS_WAITING_MAX {
            let error = call(&sandbox, "a", json!({})).unwrap_err();
            assert!(error.is(&INBOX_FULL) && error.outcome == wire::Outcome::NotRun, "{error:?}");
        }
        sandbox.call(deliver.clone()).unwrap();
    }
    assert_eq!(inspect(&sandbox, "a").actor.waiting, WAITING_MAX);
    assert_eq!(dead_letters(&sandbox, "a")[0].error.reason, INBOX_FULL.word);
}

#[test]
fn a_chain_of_messages_stops_at_the_depth_limit_or_when_its_message_budget_is_spent() {
    let sandbox = sandbox();
    for (key, branches, chain, ends) in [
        ("line", 1, Chain::default().depth(CHAIN_DEPTH_MAX - 20).budget(99), 1),
        ("tree", 2, Chain::default().depth(0).budget(30), 16),
    ] {
        let message = Message::default().method("do".into()).args(Json(json!({"loop": branches})));
        sandbox.call(DeliverRequest::default().entity(actor_id(CLASS, key)).message(message).chain(chain)).unwrap();
        settle(&sandbox);
        let letters = dead_letters(&sandbox, key);
        assert!(letters.iter().all(|letter| letter.error.reason == CHAIN_TOO_LONG.word), "{key}");
        assert_eq!((letters.len(), inspect(&sandbox, key).actor.waiting), (ends, 0), "{key}");
    }
}

#[test]
fn messages_wait_while_the_engine_is_busy_or_other_scripts_use_its_memory() {
    let sandbox = sandbox();
    sandbox.provide(Arc::new(engine(|_, _| (vec![], Failure::Busy("busy".into()).into()))));
    send(&sandbox, "a", json!({"tag": 1}));
    (0..100).for_each(|_| sandbox.advance(SECOND));
    let memory_in_use = guest::engine::MEMORY_IN_USE;
    sandbox.provide(Arc::new(engine(move |_, _| (vec![], Failure::Limit(memory_in_use.into()).into()))));
    (0..100).for_each(|_| sandbox.advance(3 * SECOND));
    assert_eq!((inspect(&sandbox, "a").actor.waiting, dead_letters(&sandbox, "a")), (1, vec![]));
    sandbox.provide(Arc::new(engine(|code, invocation| (vec![], answer(code, invocation)))));
    sandbox.advance(300 * SECOND);
    assert_eq!(tags(&sandbox, "a"), json!([1]));
}

/// A gateway whose calls all have an unknown outcome.
struct Failing;

impl Gateway for Failing {
    fn call(&self, _: GuestCall) -> futures::future::BoxFuture<'static, Result<String>> {
        Box::pin(async { Err(sdk::JOB_UNKNOWN.because("no answer").with_outcome(wire::Outcome::Unknown)) })
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

#[test]
fn a_failed_call_is_replayed_only_if_its_request_id_was_always_renewed_in_time() {
    for (days, is_safe) in [(30, true), (40, false)] {
        let (sandbox, gateway) = empty();
        deploy(&sandbox, "one");
        sandbox.provide(Arc::new(SharedGateway(Arc::new(Failing))));
        call(&sandbox, "a", json!({"calls": [{"service": "s", "endpoint": "E"}]})).unwrap();
        (0..50).for_each(|_| sandbox.advance(7200 * SECOND));
        // No timer fires within one advance, as in a pause.
        for days in [8, days, 8] {
            sandbox.advance(days * 86_400 * SECOND);
        }
        sandbox.provide(Arc::new(gateway.shared()));
        let replay = sandbox.call(ReplayDeadLettersRequest::default().class(CLASS.into()).key("a".into()));
        assert_eq!(replay.is_err_and(|error| error.is(&runs::UNSAFE_RETRY)), !is_safe);
        settle(&sandbox);
        let letters = dead_letters(&sandbox, "a").len();
        assert_eq!((gateway.calls().len(), letters), if is_safe { (1, 0) } else { (0, 1) });
    }
}
