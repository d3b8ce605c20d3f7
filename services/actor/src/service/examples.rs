//! The examples of the `actor` service. They run in this order.

use crate::api::*;
use guest::code::digest;
use sdk::{Json, Service};
use serde_json::json;

pub const COUNTER: &str = "export class Counter { state = { n: 0 }; add({ n }) { \
    this.emit('added', n); console.log('adding'); return this.state.n += n } }";

pub fn add(service: Service) -> Service {
    let (class, key, add) = (|| "Counter".to_string(), || "visits".to_string(), || "add".to_string());
    let mailer = || "Mailer".to_string();
    let deploy = DeployRequest::default().source(COUNTER.into()).scopes(vec!["none".into()]);
    let counter = Class::default().name(class()).runtime("js".into()).version(1).state_version(1).methods(vec![add()]);
    let counter = counter.timeout(10).memory(128).digest(digest(COUNTER.as_bytes()));
    let of_workers = Class::default().name(mailer()).runtime("worker".into()).version(1).timeout(10).memory(128);
    let actor = Actor::default().class(class()).key(key());
    let version = ClassVersion::default().version(1).bytes(COUNTER.len() as i64).current(true);
    let line = LogLine::default().number(1).level("info".into()).text("[visits] adding".into());
    service
        .example(
            "Deploy a class that may call no service",
            deploy.clone(),
            DeployResponse { classes: vec![counter.clone()] },
        )
        .example(
            "Add 2 to a counter",
            CallRequest::default().class(class()).key(key()).method(add()).args(Json(json!({"n": 2}))),
            CallResponse { result: Json(json!(2)) },
        )
        .stream_example(
            "Follow its events from the start",
            WatchRequest::default().class(class()).key(key()).after(Some(0)),
            vec![
                Update::default().r#type("open".into()),
                Update::default().r#type("event".into()).id(1).name("added".into()).data(Json(json!(2))),
            ],
        )
        .example(
            "Send its watchers a signal, which is not stored",
            SignalRequest::default().class(class()).key(key()).name("typing".into()),
            SignalResponse {},
        )
        .example(
            "List the counters",
            ListRequest::default().class(class()),
            ListResponse::default().actors(vec![actor.clone()]),
        )
        .example(
            "Show an actor's state",
            InspectRequest { class: class(), key: key() },
            InspectResponse::default().actor(actor).state(Json(json!({"n": 2}))).state_version(1),
        )
        .example("Read its rows", RowsRequest::default().class(class()).key(key()), RowsResponse::default())
        .example(
            "List its dead letters",
            DeadLettersRequest::default().class(class()).key(key()),
            DeadLettersResponse::default(),
        )
        .example(
            "Replay them",
            ReplayDeadLettersRequest::default().class(class()).key(key()),
            DeadLetterCounts::default(),
        )
        .example(
            "Delete them",
            DeleteDeadLettersRequest::default().class(class()).key(key()),
            DeadLetterCounts::default(),
        )
        .example(
            "List the classes",
            ClassesRequest::default(),
            ClassesResponse::default().classes(vec![counter.clone()]),
        )
        .example(
            "Show a class",
            DescribeRequest { class: class() },
            DescribeResponse::default().class(counter.clone()).source(COUNTER.into()).versions(vec![version]),
        )
        .example(
            "Read the log",
            LogsRequest::default().class(class()),
            LogsResponse { logs: "1970-01-01T00:00:00Z info  [visits] adding\n".into() },
        )
        .stream_example("Follow the log", TailRequest::default().class(class()), vec![line])
        .example(
            "Raise the time limit",
            deploy.timeout(20),
            DeployResponse { classes: vec![counter.version(2).timeout(20)] },
        )
        .example("Go back one version", RollbackRequest::default().class(class()), RollbackResponse { version: 1 })
        .example(
            "Add 1 without waiting for the result",
            SendRequest { class: class(), key: key(), method: add(), args: Json(json!({"n": 1})) },
            SendResponse { id: "ba0b3b92-5ada-437d-a9c7-d0c892f8a358".into() },
        )
        .example(
            "Declare a class that workers run",
            DeployRequest::default().runtime("worker".into()).class(mailer()),
            DeployResponse { classes: vec![of_workers.digest(digest(b""))] },
        )
        .example(
            "Ask for a turn while no message waits",
            TakeRequest::default().class(mailer()),
            TakeResponse::default(),
        )
        .example(
            "Commit a turn that is no longer current",
            CommitRequest::default()
                .class(mailer())
                .key("ann".into())
                .revision("4f1c".into())
                .state(Json(json!({"sent": 1}))),
            CommitResponse { committed: false },
        )
        .example("Delete an actor", DeleteRequest::default().class(class()).key(key()).force(true), DeleteResponse {})
        .example("Delete a class", DeleteClassRequest { class: class() }, DeleteResponse {})
}
