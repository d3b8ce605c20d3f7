//! Tests of schedules and topics.

use super::*;
use futures::future::BoxFuture;
use guest::gateway::{Gateway, GuestCall, SharedGateway};
use guest::testing::FakeGateway;
use service_event::PublishRequest;
use service_event::trigger::{Functions, SubscribeRequest, UnsubscribeRequest, Warn};

/// The `function` and `event` services, with the messages between them.
pub struct Both {
    pub functions: Sandbox,
    pub events: Sandbox,
    pub gateway: FakeGateway,
    /// How many messages from each service have been delivered.
    delivered: (usize, usize),
}

impl Both {
    pub fn new() -> Both {
        let (events, (functions, gateway)) = (Sandbox::new(service_event::service()), sandbox());
        Both {
            functions: functions.clone().beside(&events),
            events: events.beside(&functions),
            gateway,
            delivered: (0, 0),
        }
    }

    fn deliver<R: sdk::Request>(&self, request: Value) {
        self.events.call::<R>(serde_json::from_value(request).unwrap()).unwrap();
    }

    pub fn publish(&mut self, message: Value) {
        self.events
            .call(PublishRequest { topic: "orders".into(), message: object(message), ..Default::default() })
            .unwrap();
    }

    /// Lets time pass, and delivers messages until there are none.
    pub fn run(&mut self, seconds: u64) {
        self.functions.advance(Duration::from_secs(seconds));
        self.events.advance(Duration::from_secs(seconds));
        loop {
            if let Some(message) = self.functions.sent().get(self.delivered.0).cloned() {
                self.delivered.0 += 1;
                match message.endpoint.as_str() {
                    "event.subscribe" => self.deliver::<SubscribeRequest>(message.request),
                    "event.unsubscribe" => self.deliver::<UnsubscribeRequest>(message.request),
                    other => panic!("an unexpected message to {other}"),
                }
                self.events.advance(Duration::ZERO);
            } else if let Some(message) = self.events.sent().get(self.delivered.1).cloned() {
                self.delivered.1 += 1;
                self.functions.call::<Warn<Functions>>(serde_json::from_value(message.request).unwrap()).unwrap();
            } else {
                return;
            }
        }
    }
}

/// Returns the bodies of the requests that the function has received.
pub fn requests(sandbox: &Sandbox) -> Vec<String> {
    log(sandbox).lines().filter_map(|line| line.split_once("info  ")).map(|(_, body)| body.into()).collect()
}

#[test]
fn a_schedule_fires_until_it_is_removed() {
    let (sandbox, _) = sandbox();
    sandbox.call(script("a").schedule("@every 1m".into())).unwrap();
    for seconds in [59, 1, 30] {
        sandbox.advance(Duration::from_secs(seconds));
    }
    // Deploying new code does not shift the schedule, and missed firings are merged into one.
    sandbox.call(change("b")).unwrap();
    sandbox.advance(Duration::from_secs(160));
    sandbox.call(change("").schedule(Some(String::new()))).unwrap();
    sandbox.advance(Duration::from_secs(600));
    assert_eq!(requests(&sandbox), [r#"{"time":"1970-01-01T00:01:00Z"}"#, r#"{"time":"1970-01-01T00:04:00Z"}"#]);
}

#[test]
fn a_scheduled_call_that_is_given_up_after_a_week_is_logged() {
    let (sandbox, _) = sandbox();
    sandbox.call(script(r#"{"calls": ["Debit"], "fail": true}"#).schedule("@monthly".into())).unwrap();
    sandbox.provide(Arc::new(SharedGateway(Arc::new(Suspended))));
    for (days, reports) in [(31, 0), (6, 0), (2, 1), (1, 1)] {
        sandbox.advance(Duration::from_secs(days * 86_400));
        assert_eq!(log(&sandbox).matches("a scheduled call was given up").count(), reports, "{}", log(&sandbox));
    }
}

#[test]
fn new_events_arrive_in_order_also_after_the_topic_was_deleted() {
    let mut both = Both::new();
    both.publish(json!({"n": "before the deploy"}));
    both.functions.call(script("a").topic("orders".into())).unwrap();
    (0..40).for_each(|n| both.publish(json!({ "n": n })));
    both.run(0);
    both.events.call(service_event::DeleteRequest { topic: "orders".into() }).unwrap();
    both.run(0);
    both.events.advance(Duration::from_secs(1));
    both.publish(json!({"n": 40}));
    both.run(0);
    assert_eq!(requests(&both.functions), (0..=40).map(|n| json!({ "n": n }).to_string()).collect::<Vec<_>>());
}

#[test]
fn events_arrive_within_an_hour_if_the_topic_has_lost_its_watcher() {
    let mut both = Both::new();
    both.functions.call(script("a").topic("orders".into())).unwrap();
    both.delivered.0 = both.functions.sent().len();
    both.publish(json!({"n": 1}));
    both.run(0);
    assert!(requests(&both.functions).is_empty());
    both.run(3600);
    both.publish(json!({"n": 2}));
    both.run(0);
    assert_eq!(requests(&both.functions), [r#"{"n":1}"#, r#"{"n":2}"#]);
}

struct Suspended;

impl Gateway for Suspended {
    fn call(&self, _: GuestCall) -> BoxFuture<'static, sdk::Result<String>> {
        Box::pin(async { Err(sdk::Reason::forbidden("account_suspended").refuse("The account is suspended")) })
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> sdk::Result<()> {
        Ok(())
    }
}

#[test]
fn an_event_whose_call_meets_a_suspension_keeps_its_retries_and_continues_at_once() {
    let mut both = Both::new();
    both.functions.call(script("a").topic("orders".into())).unwrap();
    both.functions.provide(Arc::new(SharedGateway(Arc::new(Suspended))));
    both.publish(json!({"calls": ["Debit"], "fail": true}));
    (0..10).for_each(|_| both.run(60));
    let refused = requests(&both.functions).len();
    both.functions.provide(Arc::new(FakeGateway::default().shared()));
    for (seconds, calls) in [(1, 1), (1, 2), (4, 3), (16, 4), (64, 5)] {
        both.run(seconds);
        assert_eq!(requests(&both.functions).len(), refused + calls, "after another {seconds} s");
    }
}

#[test]
fn an_attempt_that_a_suspension_interrupts_keeps_its_journal_for_60_days() {
    for (days, is_kept) in [(60, true), (62, false)] {
        let mut both = Both::new();
        both.functions.call(script("a").topic("orders".into())).unwrap();
        both.functions.provide(Arc::new(SharedGateway(Arc::new(Suspended))));
        both.publish(json!({"calls": ["Debit"]}));
        both.run(0);
        // A sandbox would otherwise make further attempts.
        both.functions.call(DeleteRequest::default().name(script("a").name)).unwrap();
        both.functions.advance(days * Duration::from_secs(86_400));
        both.functions.sweep().unwrap();
        let has_journal = both.functions.dump().iter().any(|row| row.contains(&sdk::hex(b"\0journal\0")));
        assert_eq!(has_journal, is_kept, "after {days} days");
    }
}

#[test]
fn a_failing_event_holds_back_no_other_and_is_moved_to_the_dead_letter_topic() {
    let mut both = Both::new();
    both.functions.call(script("a").topic("orders".into()).max_attempts(5)).unwrap();
    both.publish(json!({"fail": true}));
    both.publish(json!({"n": 2}));
    for (seconds, calls) in [(0, 2), (1, 3), (3, 3), (1, 4), (16, 5), (64, 6), (3600, 6)] {
        both.run(seconds);
        assert_eq!(requests(&both.functions).len(), calls, "after another {seconds} s");
    }
    assert_eq!(requests(&both.functions)[1], r#"{"n":2}"#);
    let dead = both.events.call_json("Read", json!({"topic": "orders.dead"})).unwrap();
    assert_eq!(dead["events"][0]["message"], json!({"fail": true}));
}

#[test]
fn an_event_is_retried_with_the_same_request_ids_after_its_node_dies() {
    let mut both = Both::new();
    both.functions.call(script("a").topic("orders".into())).unwrap();
    both.publish(json!({"calls": ["Debit"], "fail": true}));
    // The node dies after the job's first three calls. These start the job, read the event and pass it to the function.
    both.events.lose_node_after(3);
    both.run(0);
    both.run(60);
    let ids: Vec<_> = both.gateway.calls().iter().map(|call| call.request_id.clone()).collect();
    assert!(ids.len() == 2 && ids[0] == ids[1] && !ids[0].is_empty(), "{ids:?}");
}

#[test]
fn a_function_gets_its_events_and_its_public_id_back_at_once_after_a_loss() {
    let mut both = Both::new();
    both.functions.account("other").call(ReserveRequest::default().name("hello".into())).unwrap();
    let id = both.functions.call(script("a").topic("orders".into())).unwrap().function.id;
    both.run(0);
    both.events.lose_entity("orders").unwrap();
    both.functions.lose_entity(&id).unwrap();
    both.publish(json!({"n": 1}));
    both.run(0);
    let proxy = ProxyRequest::default().id(id);
    assert!(requests(&both.functions).is_empty() && both.functions.call(proxy.clone()).is_err());
    both.functions.reconcile().unwrap();
    both.run(0);
    assert_eq!(requests(&both.functions), [r#"{"n":1}"#]);
    both.functions.call(proxy).unwrap();
}

#[test]
fn an_audit_leaves_a_blocked_event_to_its_timer_which_may_be_paused() {
    let mut both = Both::new();
    both.functions.call(script("a").topic("orders".into())).unwrap();
    both.publish(json!({}));
    both.functions.provide(Arc::new(engine(|_, _| (vec![], Failure::Busy("no slot".into()).into()))));
    both.run(0);
    both.functions.provide(Arc::new(engine(|_, _| (vec![], responded("{}")))));
    both.functions.reconcile().unwrap();
    for (seconds, waiting) in [(0, 1), (3, 0)] {
        both.run(seconds);
        assert_eq!(both.functions.call(BacklogRequest::default().name("hello".into())).unwrap().events, waiting);
    }
}

#[test]
fn the_backlog_has_the_events_that_are_not_finished() {
    let mut both = Both::new();
    both.publish(json!({ "before": "the deploy" }));
    both.functions.call(script("a").topic("orders".into())).unwrap();
    for _ in 0..2 {
        both.events.advance(Duration::from_secs(5));
        both.publish(json!({}));
    }
    let request = BacklogRequest::default().name(script("a").name);
    let waiting = both.functions.call(request.clone()).unwrap();
    assert_eq!((waiting.events, waiting.oldest), (2, Some(wire::Rfc3339(5_000_000_000))));
    both.run(0);
    assert_eq!(both.functions.call(request).unwrap(), BacklogResponse::default());
}
