//! Change events that wait in their topic while the fields of their table change.

use super::*;
use service_event::{ConsumeRequest, ConsumeResponse};
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);

struct App {
    db: Sandbox,
    events: Sandbox,
    forwarded: usize,
}

impl App {
    fn new(definition: Value) -> App {
        let mut app = App { db: Sandbox::new(service()), events: Sandbox::new(service_event::service()), forwarded: 0 };
        app.events.advance(DAY);
        app.define(definition);
        app
    }

    fn define(&mut self, mut definition: Value) {
        definition["topic"] = "posts".into();
        set_schema(&self.db, json!({"tables": {"posts": definition}})).unwrap();
        self.forward();
    }

    fn write(&mut self, change: Value) {
        write(&self.db, [change]);
        self.forward();
    }

    /// Takes the database's new messages to the topics.
    fn forward(&mut self) {
        for message in self.db.sent().split_off(self.forwarded) {
            match message.request.get("events") {
                Some(_) => drop(self.events.ask::<service_event::PublishBatchRequest>(message.request).unwrap()),
                None => drop(self.events.ask::<service_event::UpgradeEventsRequest>(message.request).unwrap()),
            }
            self.forwarded += 1;
        }
    }

    fn consume(&self, topic: &str, group: &str) -> Vec<ConsumeResponse> {
        let request = ConsumeRequest { topic: topic.into(), group: group.into(), ..Default::default() };
        self.events.items(ConsumeRequest { offset: sdk::Time(1), manual_ack: !group.is_empty(), ..request }).unwrap()
    }

    fn first_record(&self, topic: &str, group: &str) -> Value {
        self.consume(topic, group)[0].message.0["record"].clone()
    }
}

#[test]
fn a_waiting_event_has_every_field_that_a_read_returns_and_keeps_its_own() {
    let releases = [
        json!({"renamed": {"a": "b"}}),
        json!({"renamed": {"a": "b", "b": "c"}, "backfill": {"tag": 2, "big": 9_007_199_254_740_993_u64}}),
        json!({"dropped": ["tag"]}),
        json!({"renamed": {"b": "c"}}),
        json!({"renamed": {"c": "a"}, "backfill": {"tag": 3}}),
    ];
    let mut app = App::new(json!({}));
    app.write(create("posts", 0, json!({"a": 7, "tag": 1})));
    for (number, release) in releases.into_iter().enumerate() {
        app.define(release);
        // Each release leaves an event in its own form.
        let name = ["b", "c", "c", "c", "a"][number];
        app.write(create("posts", number + 1, json!({name: number})));
        for group in [String::new(), format!("new{number}")] {
            let events = app.consume("posts", &group);
            assert_eq!((events.len(), &events[0].message.0["record"]["a"]), (number + 2, &json!(7)));
            for (event, read) in events.iter().zip(records(&app.db, None, "posts")) {
                for (name, value) in read.as_object().unwrap().iter().filter(|(name, _)| *name != "_renamed") {
                    assert_eq!(event.message.0["record"][name], *value, "release {number}: {name} of {event:?}");
                }
            }
        }
    }
}

#[test]
fn the_record_of_an_upgraded_event_can_be_edited_under_either_name_and_saved() {
    let mut app = App::new(json!({}));
    app.write(create("posts", 0, json!({"a": 1})));
    app.write(update("posts", "0", json!({"a": 2})));
    app.define(json!({"renamed": {"a": "b"}}));
    assert_eq!(app.consume("posts", "")[1].message.0["old"]["b"], 1);
    for (name, value) in [("a", 3), ("b", 4)] {
        let mut record = app.first_record("posts", "");
        record[name] = value.into();
        app.write(update("posts", "0", record));
        assert_eq!(records(&app.db, None, "posts")[0]["b"], value);
    }
}

#[test]
fn a_dead_letter_is_upgraded_for_as_long_as_it_is_replayed() {
    let mut app = App::new(json!({}));
    app.write(create("posts", 0, json!({"a": 1})));
    let id = app.consume("posts", "work").remove(0).id;
    let events = app.events.clone();
    let call = |endpoint: &str| {
        events.call_json(endpoint, json!({"topic": "posts", "group": "work", "ids": [id]})).unwrap();
    };
    events.call_json("ConfigureGroup", json!({"topic": "posts", "group": "work", "max_attempts": 1})).unwrap();
    let wait = |days| (0..days).for_each(|_| events.advance(DAY));
    call("Nack");
    app.define(json!({"renamed": {"a": "b"}}));
    for end in ["Nack", "Nack", "Ack"] {
        assert_eq!(app.first_record("posts.dead", "")["b"], 1);
        wait(29);
        call("ReplayDeadLetters");
        assert_eq!(app.first_record("posts", "work")["b"], 1);
        call(end);
    }
    let is_stored = || events.dump().iter().any(|row| row.contains(&sdk::hex(b"upgrades")));
    assert!(is_stored());
    wait(8);
    assert!(!is_stored());
}

#[test]
fn a_forged_event_learns_nothing_and_a_stray_value_passes_no_protection() {
    let mut app = App::new(json!({"fields": {"a": "server"}}));
    app.write(create("posts", 0, json!({"b": "mine"})));
    let forged = json!({"database": "app", "table": "posts", "version": 0, "record": {"a": 1}});
    app.events.call_json("Publish", json!({"topic": "other", "message": forged})).unwrap();
    app.define(json!({"renamed": {"a": "b"}, "backfill": {"c": 2}}));
    app.events.call_json("Publish", json!({"topic": "posts", "message": forged})).unwrap();
    for topic in ["other", "posts"] {
        assert_eq!(json!(app.consume(topic, "").pop().unwrap().message), forged);
    }
    assert_eq!(app.first_record("posts", ""), json!({"id": "0", "b_before_rename": "mine", "c": 2}));
}

#[test]
fn an_event_that_would_grow_too_large_is_truncated() {
    let mut app = App::new(json!({}));
    app.write(create("posts", 0, json!({"a": "x".repeat(100 << 10)})));
    app.define(json!({"renamed": {"a": "b", "b": "c"}}));
    let message = app.consume("posts", "").remove(0).message.0;
    assert!(message["truncated"] == true && !message.contains_key("record"));
}
