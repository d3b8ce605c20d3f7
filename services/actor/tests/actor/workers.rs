//! Turns that workers take and commit.

use super::*;

fn workers() -> (Sandbox, FakeGateway) {
    let (sandbox, gateway) = empty();
    let deploy = DeployRequest::default().runtime("worker".into()).class(CLASS.into());
    sandbox.call(deploy.context(with_scopes(&["admin"]))).unwrap();
    (sandbox, gateway)
}

fn take(sandbox: &Sandbox, state_version: u32) -> Vec<Turn> {
    settle(sandbox);
    sandbox.call(TakeRequest::default().class(CLASS.into()).limit(8).state_version(state_version)).unwrap().turns
}

fn commit_of(turn: &Turn) -> CommitRequest {
    let outcomes = turn.messages.iter().map(|message| Outcome::default().id(message.id.clone())).collect();
    let request = CommitRequest::default().class(CLASS.into()).key(turn.key.clone()).revision(turn.revision.clone());
    request.outcomes(outcomes).state(Json(json!(turn.messages.len())))
}

#[test]
fn a_turn_goes_to_one_worker_and_is_committed_once() {
    let sandbox = workers().0;
    ["a", "a", "b"].into_iter().for_each(|key| send(&sandbox, key, json!({})));
    let mut turns = take(&sandbox, 1);
    turns.sort_by_key(|turn| turn.key.clone());
    assert_eq!(turns.iter().map(|turn| turn.messages.len()).collect::<Vec<_>>(), [2, 1]);
    assert_eq!(take(&sandbox, 1), []);
    let mut commit = commit_of(&turns[0]);
    commit.outcomes.reverse();
    assert!(sandbox.call(commit.clone()).unwrap_err().is(&BAD_OUTCOMES));
    commit.outcomes.remove(0);
    assert_eq!([(); 2].map(|()| sandbox.call(commit.clone()).unwrap().committed), [true, false]);
    assert_eq!(take(&sandbox, 1)[0].messages, turns[0].messages[1..]);
}

#[test]
fn a_message_waits_for_a_worker_and_becomes_a_dead_letter_after_three_workers_time_out() {
    let sandbox = workers().0;
    send(&sandbox, "a", json!({}));
    (0..50).for_each(|_| sandbox.advance(300 * SECOND));
    for attempt in 1..=3 {
        let turn = take(&sandbox, 1).remove(0);
        assert_eq!((turn.attempt, turn.messages.len()), (attempt, 1));
        sandbox.advance(12 * SECOND);
    }
    assert_eq!(take(&sandbox, 1), []);
    assert_eq!(dead_letters(&sandbox, "a")[0].error.reason, CRASHED.word);
}

#[test]
fn a_slow_worker_cannot_commit_a_turn_that_another_worker_has_taken_over() {
    let sandbox = workers().0;
    send(&sandbox, "a", json!({}));
    let slow = take(&sandbox, 1).remove(0);
    sandbox.advance(12 * SECOND);
    let next = take(&sandbox, 1).remove(0);
    assert_eq!([slow, next].map(|turn| sandbox.call(commit_of(&turn)).unwrap().committed), [false, true]);
}

#[test]
fn a_worker_gets_no_turn_whose_state_version_is_newer_than_its_own() {
    let sandbox = workers().0;
    send(&sandbox, "a", json!({}));
    sandbox.call(commit_of(&take(&sandbox, 2)[0]).state_version(2)).unwrap();
    send(&sandbox, "a", json!({}));
    assert_eq!(take(&sandbox, 1), []);
    sandbox.advance(2 * SECOND);
    assert_eq!(take(&sandbox, 2)[0].state_version, 2);
}

#[test]
fn a_workers_messages_and_service_calls_are_limited_to_the_scopes_of_its_token() {
    let (sandbox, gateway) = workers();
    send(&sandbox, "a", json!({}));
    let mut commit = commit_of(&take(&sandbox, 1)[0]).context(with_scopes(&["actor:Commit"]));
    commit.outcomes[0].sends.push(outgoing("b", json!({})));
    assert_eq!(sandbox.call(commit.clone()).unwrap_err().code, 403);
    commit.outcomes[0].sends.clear();
    commit.outcomes[0].calls.push(ServiceCall::default().service("wallet".into()).endpoint("Credit".into()));
    assert!(sandbox.call(commit).unwrap().committed);
    settle(&sandbox);
    assert_eq!(gateway.calls()[0].scopes, ["actor:Commit"]);
}

#[test]
fn a_script_takes_over_from_workers() {
    let sandbox = workers().0;
    send(&sandbox, "a", json!({"tag": 1}));
    let turn = take(&sandbox, 1).remove(0);
    deploy(&sandbox, "one");
    assert!(!sandbox.call(commit_of(&turn)).unwrap().committed);
    assert!(sandbox.call(TakeRequest::default().class(CLASS.into())).unwrap_err().is(&BAD_RUNTIME));
    sandbox.advance(12 * SECOND);
    assert_eq!(tags(&sandbox, "a"), json!([1]));
}

#[test]
fn a_turn_that_no_worker_takes_from_memory_is_queued_without_counting_a_crash() {
    let sandbox = workers().0;
    // This worker leaves, but the node still expects it back.
    sandbox.call(TakeRequest::default().class(CLASS.into()).wait(1)).unwrap_err();
    sandbox.meanwhile(|sandbox| {
        let turn = take(sandbox, 1).remove(0);
        assert_eq!(turn.attempt, 1);
        assert!(sandbox.call(commit_of(&turn)).unwrap().committed);
    });
    call(&sandbox, "a", json!({})).unwrap();
    assert_eq!(tags(&sandbox, "a"), 1);
}

#[test]
fn a_commit_reserves_the_next_turn_whose_loss_counts_as_a_crash() {
    let sandbox = workers().0;
    let wait = |version| sandbox.call(TakeRequest::default().class(CLASS.into()).wait(1).state_version(version));
    send(&sandbox, "a", json!({}));
    settle(&sandbox);
    let first = wait(2).unwrap().turns.remove(0);
    send(&sandbox, "a", json!({}));
    sandbox.call(commit_of(&first).state_version(2)).unwrap();
    assert_eq!(take(&sandbox, 2), [], "the actor must not be in the stored queue");
    assert!(wait(1).is_err(), "an older worker must go on waiting");
    let lost = wait(2).unwrap().turns.remove(0);
    sandbox.advance(13 * SECOND);
    let next = take(&sandbox, 2).remove(0);
    assert_eq!((next.attempt, &next.messages), (2, &lost.messages));
    assert!(!sandbox.call(commit_of(&lost)).unwrap().committed);
}

#[test]
fn a_worker_can_clear_an_actor() {
    let sandbox = workers().0;
    send(&sandbox, "a", json!({}));
    let mut commit = commit_of(&take(&sandbox, 1).remove(0));
    commit.outcomes[0].clears_actor = true;
    sandbox.call(commit).unwrap();
    assert_eq!(sandbox.call(ListRequest::default()).unwrap().actors, []);
}
