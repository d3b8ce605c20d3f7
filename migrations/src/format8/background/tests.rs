use super::*;
use guest::gateway::Context;
use guest::testing::{FakeGateway, engine, responded};
use sdk::{Format, Sandbox};
use serde_json::json;
use service_event::trigger::UnsubscribeRequest;
use service_event::{ConfigureGroupRequest, DeadLettersRequest, GroupsRequest, PlaceRequest, SetWebhookRequest};
use service_function::{DeleteRequest, DeployRequest, DescribeRequest, RenewRequest};
use std::sync::{Arc, Mutex};

const TOPIC: &str = "orders";

fn visit(sandbox: &Sandbox, entity: &str, step: fn(&mut Tx, &mut Visit) -> Result<()>) -> Visit {
    let mut visit = Visit::of(Format::V6);
    sandbox.change(entity, |tx| step(tx, &mut visit)).unwrap();
    visit
}

/// A function `pay` as format 6 has stored it. It has handled the first of three events.
struct Stored {
    events: Sandbox,
    functions: Sandbox,
    delivered: usize,
    bodies: Arc<Mutex<String>>,
}

fn script(name: &str) -> DeployRequest {
    let context = Context { scopes: vec!["admin".into()], ..Context::default() };
    DeployRequest::default().name(name.into()).runtime("js".into()).source("a".into()).context(context)
}

impl Stored {
    fn new(failures: u32, status: u16) -> Stored {
        let events = Sandbox::new(service_event::service());
        let functions = Sandbox::new(service_function::service()).beside(&events);
        let (events, bodies) = (events.beside(&functions), Arc::new(Mutex::new(String::new())));
        let seen = bodies.clone();
        functions.provide(Arc::new(FakeGateway::default().shared()));
        functions.provide(Arc::new(engine(move |_, invocation| {
            let Some(request) = &invocation.request else { return (vec![], responded("{}")) };
            seen.lock().unwrap().extend(String::from_utf8_lossy(&request.body.0).matches(char::is_numeric));
            (vec![], if status == 200 { responded("{}") } else { guest::engine::Failure::Threw("no".into()).into() })
        })));
        functions.call(script("pay").max_attempts(5)).unwrap();
        let stored = Stored { events, functions, delivered: 0, bodies };
        stored.publish(1);
        let position = stored.events.call(PlaceRequest { topic: TOPIC.into(), ..Default::default() }).unwrap().after;
        stored.publish(2);
        stored.publish(3);
        let store = |tx: &mut Tx| {
            let mut record = tx.get_or_default(&FUNCTION)?;
            (record.shown.topic, record.position, record.reserved) = (TOPIC.into(), position, failures);
            tx.set_timer(EVENTS, tx.now(), RenewRequest { name: "pay".into() })?;
            tx.put(&FUNCTION, &record)
        };
        stored.functions.change("pay", store).unwrap();
        assert_eq!(visit(&stored.functions, "pay", migrate_function).findings, []);
        stored
    }

    fn publish(&self, number: u32) {
        self.events.call_json("Publish", json!({"topic": TOPIC, "message": {"n": number}})).unwrap();
    }

    /// Delivers the messages to the topic, and returns the numbers of all events that functions have got.
    fn deliver(&mut self) -> String {
        self.functions.release_messages().unwrap();
        for message in self.functions.sent().into_iter().skip(self.delivered) {
            self.delivered += 1;
            match message.endpoint.as_str() {
                "event.subscribe" => {
                    self.events.call::<SubscribeRequest>(serde_json::from_value(message.request).unwrap())
                }
                _ => self.events.call::<UnsubscribeRequest>(serde_json::from_value(message.request).unwrap()),
            }
            .unwrap();
        }
        self.events.advance(Duration::ZERO);
        self.bodies.lock().unwrap().clone()
    }
}

#[test]
fn a_stored_trigger_gets_each_remaining_event_once_but_none_before_its_timers_run() {
    let mut stored = Stored::new(0, 200);
    assert_eq!(stored.functions.view("pay", |view| view.timer(EVENTS)).unwrap(), None);
    stored.functions.reconcile().unwrap();
    stored.deliver();
    stored.publish(4);
    assert_eq!(stored.deliver(), "");
    for seconds in [0, 7200] {
        stored.functions.advance(Duration::from_secs(seconds));
        assert_eq!(stored.deliver(), "234");
    }
    let described = stored.functions.call(DescribeRequest { name: "pay".into() }).unwrap();
    assert_eq!(described.function.consumer_group, "function:pay");
}

#[test]
fn a_stored_trigger_keeps_the_failures_of_its_next_event() {
    let mut stored = Stored::new(4, 500);
    stored.functions.advance(Duration::ZERO);
    assert_eq!(stored.deliver(), "23");
    let letters = stored.events.call(DeadLettersRequest::default().topic(TOPIC.into())).unwrap().dead_letters;
    assert_eq!(Vec::from_iter(letters.iter().map(|letter| letter.attempts)), [5]);
}

#[test]
fn a_renamed_function_continues_at_the_position_of_a_stored_trigger() {
    let mut stored = Stored::new(0, 200);
    stored.functions.call(script("renamed").topic(TOPIC.into()).group("pay".into())).unwrap();
    stored.functions.call(DeleteRequest::default().name("pay".into())).unwrap();
    assert_eq!(stored.deliver(), "23");
}

#[test]
fn only_a_workflow_without_a_group_hands_its_position_over() {
    for is_in_group in [false, true] {
        let workflows = Sandbox::new(service_workflow::service());
        let triggers = service_workflow::Triggers::default().topic(TOPIC.into()).position(7).reserved(is_in_group);
        workflows.change("order", |tx| tx.put(&TRIGGERS, &triggers)).unwrap();
        visit(&workflows, "order", migrate_workflow);
        workflows.release_messages().unwrap();
        workflows.advance(Duration::ZERO);
        let sent = workflows.sent();
        let conversions = Vec::from_iter(sent.iter().map(|message| message.request["is_conversion"] == true));
        assert_eq!(conversions, if is_in_group { &[false][..] } else { &[true, false] });
        assert!(sent.iter().all(|message| message.request["after"] == 7));
    }
}

#[test]
fn a_webhook_with_the_old_default_gets_the_day_of_retries() {
    for (stored, expected) in [(5, 36), (3, 3)] {
        let events = Sandbox::new(service_event::service());
        let configure = ConfigureGroupRequest::default().topic(TOPIC.into()).group("hook".into());
        events.call(configure.max_attempts(Some(stored))).unwrap();
        let webhook = SetWebhookRequest::default().topic(TOPIC.into()).group("hook".into());
        events.call(webhook.url("https://example.com/".into())).unwrap();
        visit(&events, TOPIC, migrate_webhooks);
        let groups = events.call(GroupsRequest::default().topic(TOPIC.into())).unwrap().groups;
        assert_eq!(groups[0].max_attempts, expected);
    }
}

#[test]
fn the_waiting_extensions_of_request_ids_move_to_the_scheduler() {
    let (events, due) = (Sandbox::new(service_event::service().table(&PROTECTION_QUEUE)), Time(1_000_000_000));
    let keys = Vec::from_iter((0..=BATCH_MAX as u64).map(|seq| ("workers".to_string(), seq)));
    events
        .change(TOPIC, |tx| keys.iter().try_for_each(|key| tx.put_at(&PROTECTION_QUEUE, &(due.0, key.clone()), &())))
        .unwrap();
    assert!(visit(&events, TOPIC, migrate_queue).next.is_some());
    assert!(visit(&events, TOPIC, migrate_queue).next.is_none());
    let is_scheduled = |key| events.change(TOPIC, |tx| scheduler::is_scheduled(tx, &event::work_of(key))).unwrap();
    assert!(keys.iter().all(is_scheduled));

    let actors = Sandbox::new(service_actor::service());
    let moved = actors.change("run", |tx| {
        tx.set_timer("protect/0", due, service_actor::WakeRequest { entity: "run".into() })?;
        move_timer(tx, actor::RUN)?;
        Ok((tx.timer("protect/0")?, scheduler::is_scheduled(tx, "0")?))
    });
    assert_eq!(moved.unwrap(), (None, true));
}

#[test]
fn every_step_may_use_the_tables_that_it_needs_in_the_real_service() {
    let all =
        [service_event::service(), service_function::service(), service_workflow::service(), service_actor::service()];
    for step in STEPS {
        let sandbox = Sandbox::new(all.iter().find(|service| service.name() == step.service).unwrap().clone());
        let mut visit = Visit::of(Format::V6);
        assert_eq!(sandbox.change(TOPIC, |tx| step.apply(tx, &mut visit)), Ok(()), "{}", step.name);
    }
}
