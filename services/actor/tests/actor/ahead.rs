//! Turns that run before their message is stored (P41).

use super::*;

fn call_under(sandbox: &Sandbox, id: &str, args: Value) -> Result<Value> {
    futures::executor::block_on(sandbox.cx().under(id).call(request("a", args))).map(|reply| reply.result.0)
}

/// Returns the command of a call whose turn has read the actor now, and has set the state to `["ahead"]`.
fn run_ahead(sandbox: &Sandbox) -> PostRequest {
    let entity = actor_id(CLASS, "a");
    let turn = sandbox.call(ReadTurnRequest::default().entity(entity.clone()).if_idle(true)).unwrap().turn;
    let commit =
        ApplyRequest::default().state(Json(json!(["ahead"]))).outcomes(vec![Outcome::default().id("m".into())]);
    let begun = BegunTurn::default().id("m".into()).revision(turn.revision).commit(Some(commit));
    let message = Message::default().method("do".into()).args(Json(json!({"tag": "inbox"})));
    PostRequest::default().entity(entity).message(message).keep_seconds(600).begun(Some(begun))
}

#[test]
fn a_retry_gets_the_first_result_whichever_path_each_attempt_takes() {
    let paths: [fn(&Sandbox); 3] = [
        |_| {},
        |sandbox| send(sandbox, "a", json!({"tag": "sent"})),
        // The commit of this turn is rejected, so the command is repeated without it.
        |sandbox| {
            let has_run = std::sync::atomic::AtomicBool::new(false);
            let too_large = json!({"state": "x".repeat(300 << 10), "state_version": 1, "outcomes": []}).to_string();
            sandbox.provide(Arc::new(engine(move |code, invocation| {
                let has_run = has_run.swap(true, std::sync::atomic::Ordering::Relaxed);
                (vec![], if has_run { answer(code, invocation) } else { responded(&too_large) })
            })));
        },
    ];
    for (first, second) in (0..3).flat_map(|first| (0..3).map(move |second| (first, second))) {
        let sandbox = sandbox();
        for path in [first, second] {
            paths[path](&sandbox);
            sandbox.meanwhile(settle);
            assert_eq!(call_under(&sandbox, "id", json!({"tag": 1})).unwrap(), "one", "{first} {second}");
            deploy(&sandbox, "two");
        }
        sandbox.advance(2 * SECOND);
        let count = tags(&sandbox, "a").as_array().unwrap().iter().filter(|tag| **tag == 1).count();
        assert_eq!(count, 1, "{first} {second}");
        assert_eq!(call_under(&sandbox, "id", json!({"tag": 2})).unwrap_err().code, 422);
        delete(&sandbox, "a", false).unwrap();
        assert_eq!(call_under(&sandbox, "id", json!({"tag": 1})).unwrap(), "one");
        assert_eq!(sandbox.call(ListRequest::default()).unwrap().actors, []);
    }
}

#[test]
fn a_turn_is_accepted_only_if_no_other_came_first() {
    type Change = fn(&Sandbox);
    let (nothing, called): (Change, Change) = (|_| {}, |sandbox| drop(call(sandbox, "a", json!({"tag": 1})).unwrap()));
    let sent: Change = |sandbox| send(sandbox, "a", json!({"tag": 2}));
    let deleted: Change = |sandbox| assert!(delete(sandbox, "a", false).is_ok());
    for (before, meanwhile, want) in [
        (nothing, nothing, json!(["ahead"])),
        (nothing, sent, json!(["ahead", 2])),
        (nothing, called, json!([1, "inbox"])),
        (called, sent, json!(["ahead", 2])),
        (called, called, json!([1, 1, "inbox"])),
        (called, deleted, json!(["inbox"])),
    ] {
        let sandbox = sandbox();
        before(&sandbox);
        let post = run_ahead(&sandbox);
        meanwhile(&sandbox);
        assert_eq!(sandbox.call(post).unwrap().outcome.is_some(), want[0] == "ahead");
        sandbox.advance(2 * SECOND);
        assert_eq!(tags(&sandbox, "a"), want);
    }
}

#[test]
fn the_message_of_a_slow_turn_keeps_its_place_and_is_handled_if_its_runner_is_lost() {
    let sandbox = sandbox();
    let mut post = run_ahead(&sandbox);
    post.begun.as_mut().unwrap().commit = None;
    send(&sandbox, "a", json!({"tag": 2}));
    assert!(sandbox.call(post).unwrap().is_first);
    sandbox.advance(2 * SECOND);
    assert_eq!(tags(&sandbox, "a"), json!(["inbox", 2]));
}

#[test]
fn a_retry_does_not_write_the_log_again() {
    let sandbox = empty().0;
    deploy(&sandbox, COUNTER);
    for _attempt in 0..2 {
        let request = request("a", json!({})).class("Counter".into());
        futures::executor::block_on(sandbox.cx().under("id").call(request)).unwrap();
    }
    let log = sandbox.call(LogsRequest::default().class("Counter".into())).unwrap().logs;
    assert_eq!(log.matches("adding").count(), 1);
}
