//! Tests of the events that a trigger handles one at a time and settles together.

use super::groups::letters;
use super::triggers::Both;
use super::*;
use service_event::{News, PublishBatchRequest, ReplayDeadLettersRequest};
use std::sync::Mutex;

const DAY_SECONDS: u64 = 86_400;

/// The numbers of the events for which the function's code has run.
type Runs = Arc<Mutex<Vec<u64>>>;

/// Deploys a trigger whose code makes one write and logs nothing. `succeeds` gets the numbers of all its runs so far.
fn trigger(both: &mut Both, succeeds: impl Fn(&[u64]) -> bool + Send + Sync + 'static) -> Runs {
    both.functions.call(script("a").topic("orders".into())).unwrap();
    both.run(0);
    let runs = Runs::default();
    let recorded = runs.clone();
    both.functions.provide(Arc::new(engine(move |_, invocation| {
        let Some(request) = &invocation.request else { return (vec![], responded("{}")) };
        let event: Value = serde_json::from_slice(&request.body.0).unwrap();
        let mut runs = recorded.lock().unwrap();
        runs.push(event["n"].as_u64().unwrap());
        let (service, endpoint, json, key) = ("wallet".into(), "Debit".into(), "{}".into(), String::new());
        let report = if succeeds(&runs) { responded("{}") } else { Failure::Threw("Error: no".into()).into() };
        (vec![HostCall::Call { service, endpoint, json, key }], report)
    })));
    runs
}

/// Publishes one numbered event for each key, all in one command. The sandbox then delivers them.
fn publish(both: &Both, keys: &[&str]) {
    let news = |(n, key): (usize, &&str)| News { message: object(json!({ "n": n })), key: key.to_string() };
    let events = keys.iter().enumerate().map(news).collect();
    both.events.call(PublishBatchRequest::default().topic("orders".into()).events(events)).unwrap();
}

fn backlog(functions: &Sandbox) -> i64 {
    functions.call(BacklogRequest::default().name("hello".into())).unwrap().events
}

#[test]
fn an_event_takes_two_commits_beside_its_write_and_shares_the_one_that_settles_it() {
    let mut both = Both::new();
    let runs = trigger(&mut both, |_| true);
    let before = (both.functions.command_count(), both.events.command_count());
    publish(&both, &["a"; 320]);
    assert_eq!(*runs.lock().unwrap(), Vec::from_iter(0..320));
    assert_eq!(both.gateway.calls().len(), 320);
    // These store the journal's entry for the write, and the response.
    assert_eq!(both.functions.command_count() - before.0, 2 * 320);
    // One command settles 32 events. The other five publish them, and start, launch, begin and end the job.
    assert_eq!(both.events.command_count() - before.1, 10 + 5);
    assert_eq!(backlog(&both.functions), 0);
}

#[test]
fn the_loss_of_the_jobs_node_at_any_point_runs_no_code_twice_or_out_of_order() {
    let mut most_unsettled = 0;
    for calls in 0..90 {
        let mut both = Both::new();
        let runs = trigger(&mut both, |_| true);
        both.events.lose_node_after(calls);
        publish(&both, &["a"; 40]);
        let handled = runs.lock().unwrap().len() as i64;
        most_unsettled = most_unsettled.max(handled + backlog(&both.functions) - 40);
        both.run(60);
        assert_eq!(*runs.lock().unwrap(), Vec::from_iter(0..40), "after {calls} calls");
        assert_eq!(backlog(&both.functions), 0, "after {calls} calls");
    }
    assert_eq!(most_unsettled, 32);
}

#[test]
fn a_failure_holds_back_the_later_events_with_its_key() {
    let mut both = Both::new();
    let runs = trigger(&mut both, |runs| runs != [0, 1]);
    publish(&both, &["a", "a", "b", "a", "b"]);
    assert_eq!(*runs.lock().unwrap(), [0, 1, 2, 4]);
    both.run(1);
    assert_eq!(*runs.lock().unwrap(), [0, 1, 2, 4, 1, 3]);
}

#[test]
fn slow_events_are_settled_one_by_one() {
    let mut both = Both::new();
    let events = both.events.clone();
    trigger(&mut both, move |_| {
        events.advance(Duration::from_millis(100));
        true
    });
    let before = both.events.command_count();
    publish(&both, &[""; 5]);
    assert_eq!(both.events.command_count() - before, 5 + 5);
}

#[test]
fn unsettled_events_of_a_deleted_function_are_not_handled_again_by_a_late_replay() {
    let mut both = Both::new();
    let runs = trigger(&mut both, |_| true);
    both.events.lose_node_after(8);
    publish(&both, &[""; 5]);
    assert!(runs.lock().unwrap().len() > 1 && backlog(&both.functions) == 5, "{runs:?}");
    both.functions.call(DeleteRequest::default().name("hello".into())).unwrap();
    [0, 60, 20 * DAY_SECONDS].into_iter().for_each(|seconds| both.run(seconds));
    assert_eq!(letters(&both).len(), 5);
    both.functions.call(script("a").topic("orders".into())).unwrap();
    both.run(0);
    let replay = ReplayDeadLettersRequest::default().topic("orders".into()).group("function:hello".into());
    both.events.call(replay.all(true)).unwrap();
    both.run(0);
    assert_eq!(*runs.lock().unwrap(), [0, 1, 2, 3, 4]);
}
