//! What a committed turn does.

use super::*;

fn post(sandbox: &Sandbox, key: &str, keep_seconds: u32) -> AwaitRequest {
    let (entity, message) =
        (actor_id(CLASS, key), Message::default().method("do".into()).args(Json(json!({"tag": 1}))));
    let posted = sandbox
        .call(PostRequest::default().entity(entity.clone()).message(message).keep_seconds(keep_seconds))
        .unwrap();
    AwaitRequest::default().entity(entity).id(posted.id).position(posted.position)
}

fn events(sandbox: &Sandbox, after: Option<i64>) -> Vec<(String, i64)> {
    let items = sandbox.items(WatchRequest::default().class(CLASS.into()).key("a".into()).after(after)).unwrap();
    items.into_iter().map(|item| (item.r#type, item.id)).collect()
}

fn emit(sandbox: &Sandbox, count: usize) {
    call(sandbox, "a", json!({"tag": 0, "events": vec![json!({"name": "e"}); count]})).unwrap();
}

#[test]
fn a_turn_commits_its_state_messages_timers_and_calls() {
    let (sandbox, gateway) = empty();
    deploy(&sandbox, "one");
    let effects = json!({
        "tag": "first",
        "sends": [outgoing("b", json!({"tag": 1})), outgoing("b", json!({"tag": 2}))],
        "timers": [
            {"name": "t", "seconds": 5, "method": "do", "args": {"tag": "replaced"}},
            {"name": "t", "seconds": 10, "method": "do", "args": {"tag": "rang"}},
            {"name": "u", "seconds": 5, "method": "do"},
            {"name": "u"},
        ],
        "calls": [{"service": "s", "endpoint": "One"}, {"service": "s", "endpoint": "Two", "reply": "do", "context": 7}],
    });
    call(&sandbox, "a", effects).unwrap();
    sandbox.advance(9 * SECOND);
    let reply = json!({"result": {"value": "fake"}, "error": null, "context": 7});
    assert_eq!((tags(&sandbox, "a"), tags(&sandbox, "b")), (json!(["first", reply]), json!([1, 2])));
    let calls: Vec<_> = gateway.calls().iter().map(|call| (call.endpoint.clone(), call.scopes.join(","))).collect();
    assert_eq!(calls, [("One".into(), "*".into()), ("Two".into(), "*".into())]);
    sandbox.advance(SECOND);
    assert_eq!(tags(&sandbox, "a"), json!(["first", reply, "rang"]));
    let Actor { waiting, timers, calls, .. } = inspect(&sandbox, "a").actor;
    assert_eq!((waiting, timers, calls), (0, 0, 0));
}

#[test]
fn a_call_whose_node_is_lost_is_repeated_under_the_same_request_id() {
    let (sandbox, gateway) = empty();
    deploy(&sandbox, "one");
    call(&sandbox, "a", json!({"tag": 0, "calls": [{"service": "s", "endpoint": "E", "reply": "do"}]})).unwrap();
    sandbox.lose_node_after(2);
    settle(&sandbox);
    sandbox.advance(11 * SECOND);
    let calls = gateway.calls();
    assert_eq!((calls.len(), &calls[0].request_id), (2, &calls[1].request_id));
    assert_eq!(tags(&sandbox, "a").as_array().unwrap().len(), 2);
}

/// A gateway that answers every call with this JSON.
struct Replying(String);

impl Gateway for Replying {
    fn call(&self, _: GuestCall) -> futures::future::BoxFuture<'static, Result<String>> {
        Box::pin(std::future::ready(Ok(self.0.clone())))
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

#[test]
fn a_result_that_does_not_fit_is_an_error_with_an_unknown_outcome() {
    for result in [json!({"text": "x".repeat(57 << 10)}).to_string(), "[".repeat(70) + &"]".repeat(70)] {
        let (sandbox, _) = empty();
        deploy(&sandbox, "one");
        sandbox.provide(Arc::new(SharedGateway(Arc::new(Replying(result)))));
        let calls = json!([{"service": "s", "endpoint": "One"}, {"service": "s", "endpoint": "Two", "reply": "do"}]);
        call(&sandbox, "a", json!({"tag": 0, "calls": calls})).unwrap();
        sandbox.advance(SECOND);
        // The fake class fails with the error in its arguments. The call without a reply method has lost nothing.
        let letters = dead_letters(&sandbox, "a");
        assert_eq!(letters.iter().map(|letter| letter.call).collect::<Vec<_>>(), [false]);
        let error = &letters[0].message.args.0["error"];
        assert_eq!(json!([error["reason"], error["outcome"]]), json!(["result_too_large", "unknown"]));
    }
}

/// A gateway that refuses every call, as the ingress does for a suspended account.
struct Suspended;

impl Gateway for Suspended {
    fn call(&self, _: GuestCall) -> futures::future::BoxFuture<'static, Result<String>> {
        Box::pin(async { Err(sdk::Reason::forbidden("account_suspended").refuse("The account is suspended")) })
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

#[test]
fn committed_calls_wait_while_their_account_is_suspended() {
    let (sandbox, gateway) = empty();
    deploy(&sandbox, "one");
    let calls = json!([{"service": "s", "endpoint": "First"}, {"service": "s", "endpoint": "Second"}]);
    call(&sandbox, "a", json!({"calls": calls})).unwrap();
    sandbox.provide(Arc::new(SharedGateway(Arc::new(Suspended))));
    // This is longer, and allows more attempts, than any limit of a job.
    (0..150).for_each(|_| sandbox.advance(86_400 * SECOND));
    assert_eq!(inspect(&sandbox, "a").actor.calls, 2);
    sandbox.provide(Arc::new(gateway.shared()));
    (0..5).for_each(|_| sandbox.advance(SECOND));
    assert!(gateway.calls().iter().map(|call| call.endpoint.as_str()).eq(["First", "Second"]));
}

#[test]
fn an_idle_actor_has_no_timer_or_job_and_a_deleted_one_leaves_no_rows() {
    let sandbox = sandbox();
    let (before, week) = (sandbox.row_count(), 7 * 86_400 * SECOND);
    call(&sandbox, "a", json!({"tag": 1})).unwrap();
    send(&sandbox, "a", json!({"tag": 2}));
    sandbox.advance(week);
    sandbox.advance(week);
    sandbox.sweep().unwrap();
    assert_eq!(sandbox.row_count(), before + 2, "an idle actor must store only its record and its state");
    let timers = json!([{"seconds": 1e8, "method": "do"}]);
    call(&sandbox, "a", json!({"timers": timers, "events": [{"name": "e"}], "rows": [{"key": "k", "value": 1}]}))
        .unwrap();
    send(&sandbox, "a", json!({}));
    assert!(delete(&sandbox, "a", false).unwrap_err().is(&ACTOR_BUSY));
    delete(&sandbox, "a", true).unwrap();
    call(&sandbox, "refused", json!({"error": {"code": 400}})).unwrap_err();
    sandbox.advance(week);
    sandbox.sweep().unwrap();
    assert_eq!(sandbox.row_count(), before);
}

#[test]
fn a_message_whose_caller_is_lost_is_still_handled() {
    let sandbox = sandbox();
    let waiting = post(&sandbox, "a", 600);
    settle(&sandbox);
    assert_eq!(sandbox.call(waiting.clone()).unwrap(), Progress::default().is_next(true));
    sandbox.advance(2 * SECOND);
    assert_eq!(sandbox.call(waiting).unwrap().outcome.unwrap().result.0, "one");
}

#[test]
fn a_result_is_kept_as_long_as_its_request_id_even_if_the_actor_is_deleted() {
    for (id, seconds) in [("", 120), ("id", 24 * 3600), ("session:id", 600), ("trigger:id", 7 * 24 * 3600)] {
        let sandbox = sandbox();
        // With a message before it, the call goes through the inbox.
        post(&sandbox, "a", 0);
        sandbox.meanwhile(settle);
        let context = Context { request_id: id.into(), ..Context::default() };
        sandbox.call(request("a", json!({})).context(context)).unwrap();
        delete(&sandbox, "a", false).unwrap();
        let results = || {
            let count = |view: &sdk::View| {
                sdk::Read::scan(view, &service_actor::internals::rows::RESULTS).take(9).unwrap().len()
            };
            sandbox.view("Box/a", count)
        };
        sandbox.advance((seconds - 1) * SECOND);
        assert_eq!(results(), 1, "{id}");
        sandbox.advance(2 * SECOND);
        assert_eq!(results(), 0, "{id}");
    }
}

#[test]
fn a_turn_that_began_before_a_deletion_cannot_change_the_recreated_actor() {
    let sandbox = sandbox();
    let waiting = post(&sandbox, "a", 600);
    let old = sandbox.call(ReadTurnRequest::default().entity(waiting.entity.clone())).unwrap().turn;
    delete(&sandbox, "a", true).unwrap();
    let new = post(&sandbox, "a", 600);
    let stale = ApplyRequest::default().entity(new.entity).revision(old.revision);
    assert!(!sandbox.call(stale.outcomes(vec![Outcome::default().id(new.id)])).unwrap().is_current);
    assert!(sandbox.call(waiting).unwrap_err().is(&ACTOR_DELETED));
}

#[test]
fn waiting_messages_run_on_newly_deployed_code_and_deleting_a_class_keeps_actor_state() {
    let sandbox = sandbox();
    let waiting = post(&sandbox, "a", 600);
    deploy(&sandbox, "two");
    sandbox.advance(2 * SECOND);
    assert_eq!(sandbox.call(waiting).unwrap().outcome.unwrap().result.0, "two");
    send(&sandbox, "a", json!({"tag": 2}));
    sandbox.call(DeleteClassRequest::default().class(CLASS.into())).unwrap();
    assert_eq!(dead_letters(&sandbox, "a")[0].error.reason, CLASS_NOT_FOUND.word);
    deploy(&sandbox, "three");
    sandbox.call(ReplayDeadLettersRequest::default().class(CLASS.into()).key("a".into())).unwrap();
    assert_eq!(tags(&sandbox, "a"), json!([1, 2]));
}

#[test]
fn rows_are_read_by_prefix_in_both_directions() {
    let sandbox = sandbox();
    let keys = ["a", "b", "b\u{10ffff}", "b1", "b2", "c", "gone"];
    call(&sandbox, "a", json!({"tag": 0, "rows": keys.map(|key| json!({"key": key, "value": 1}))})).unwrap();
    call(&sandbox, "a", json!({"tag": 0, "rows": [{"key": "gone"}, {"key": "never"}, {"key": "a", "value": 2}]}))
        .unwrap();
    assert_eq!(inspect(&sandbox, "a").actor.rows, 6);
    for (prefix, after, reverse, limit, want, more) in [
        ("", "", false, 2, "a b", true),
        ("b", "", false, 0, "b b1 b2 b\u{10ffff}", false),
        ("b", "a", false, 1, "b", true),
        ("b", "b1", false, 2, "b2 b\u{10ffff}", false),
        ("b", "z", false, 0, "", false),
        ("b", "b2", true, 0, "b1 b", false),
        ("b", "z", true, 1, "b\u{10ffff}", true),
        ("b", "a", true, 0, "", false),
        ("", "", true, 1, "c", true),
    ] {
        let request =
            RowsRequest::default().class(CLASS.into()).key("a".into()).prefix(prefix.into()).after(after.into());
        let page = sandbox.call(request.reverse(reverse).limit(limit)).unwrap();
        let keys: Vec<_> = page.rows.into_iter().map(|row| row.key).collect();
        assert_eq!((keys.join(" ").as_str(), page.more), (want, more), "{prefix:?} after {after:?}");
    }
}

#[test]
fn a_watcher_resumes_and_is_told_of_events_that_it_has_missed() {
    let sandbox = sandbox();
    let item = |kind: &str, id| (kind.to_string(), id);
    emit(&sandbox, 2);
    sandbox.meanwhile(|sandbox| emit(sandbox, 1));
    assert_eq!(events(&sandbox, None), [item("open", 2), item("event", 3)]);
    assert_eq!(events(&sandbox, Some(1)), [item("open", 1), item("event", 2), item("event", 3)]);
    emit(&sandbox, 1000);
    assert_eq!(events(&sandbox, Some(3)).len(), 1001);
    assert_eq!(events(&sandbox, Some(2))[1..3], [item("gap", 0), item("event", 4)]);
    sandbox.set_history(5000);
    emit(&sandbox, 1);
    assert_eq!(events(&sandbox, Some(1010))[1..], [item("gap", 0), item("event", 5001)]);
}

#[test]
fn event_ids_of_a_deleted_actor_are_not_used_again_for_24_hours() {
    for (seconds, id) in [(24 * 3600 - 1, 3), (24 * 3600 + 1, 1)] {
        let sandbox = sandbox();
        emit(&sandbox, 2);
        delete(&sandbox, "a", false).unwrap();
        sandbox.advance(seconds * SECOND);
        emit(&sandbox, 1);
        let items = events(&sandbox, Some(2));
        assert_eq!((items.last().unwrap().1, items[1].0 == "gap"), (id, id == 1));
    }
}
