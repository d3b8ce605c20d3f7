//! Actors that end themselves.

use super::*;

fn exists(sandbox: &Sandbox, key: &str) -> bool {
    sandbox.call(InspectRequest::default().class(CLASS.into()).key(key.into())).is_ok()
}

/// Returns a message that writes a row, sets a timer and emits an event.
fn fill() -> Value {
    json!({
        "tag": "old",
        "rows": [{"key": "r", "value": 1}],
        "timers": [{"seconds": 60, "method": "do", "args": {"tag": "timer"}}],
        "events": [{"name": "filled"}],
    })
}

#[test]
fn a_cleared_actor_makes_its_calls_and_then_leaves_no_rows() {
    let (sandbox, gateway) = empty();
    deploy(&sandbox, "one");
    let rows = sandbox.row_count();
    call(&sandbox, "a", fill()).unwrap();
    let credit = json!({"service": "wallet", "endpoint": "Credit"});
    let last =
        json!({"clears_actor": true, "result": 7, "calls": [credit, credit], "rows": [{"key": "s", "value": 1}]});
    assert_eq!(call(&sandbox, "a", last).unwrap(), 7);
    settle(&sandbox);
    assert_eq!(gateway.calls().len(), 2);
    assert!(!exists(&sandbox, "a"));
    sandbox.advance(2 * 86_400 * SECOND);
    sandbox.sweep().unwrap();
    assert_eq!(sandbox.row_count(), rows);
}

#[test]
fn messages_behind_a_clearing_one_reach_a_new_actor_and_dead_letters_stay() {
    let sandbox = sandbox();
    call(&sandbox, "a", fill()).unwrap();
    let events = || sandbox.call(EventsRequest::default().entity(actor_id(CLASS, "a")).after(Some(0))).unwrap();
    let before = events();
    send(&sandbox, "a", json!({"error": {"code": 400}}));
    send(&sandbox, "a", json!({"clears_actor": true, "sends": [outgoing("b", json!({"tag": "bye"}))]}));
    send(&sandbox, "a", json!({"tag": "new", "events": [{"name": "begun"}]}));
    settle(&sandbox);
    sandbox.advance(120 * SECOND);
    assert_eq!((tags(&sandbox, "a"), tags(&sandbox, "b")), (json!(["new"]), json!(["bye"])));
    let actor = inspect(&sandbox, "a").actor;
    assert_eq!((actor.rows, actor.timers, actor.dead_letters), (0, 0, 1));
    assert_eq!(events().events, [Event::default().name("begun".into())]);
    assert_ne!(events().incarnation, before.incarnation);
}

#[test]
fn a_message_that_fails_or_emits_clears_nothing() {
    let sandbox = sandbox();
    call(&sandbox, "a", fill()).unwrap();
    call(&sandbox, "a", json!({"clears_actor": true, "error": {"code": 400}})).unwrap_err();
    assert!(call(&sandbox, "a", json!({"clears_actor": true, "events": [{"name": "bye"}]})).unwrap_err().is(&FAILED));
    assert_eq!((tags(&sandbox, "a"), inspect(&sandbox, "a").actor.rows), (json!(["old"]), 1));
}
