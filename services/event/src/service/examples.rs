//! The examples of the `event` service. They run in order.

use crate::api::*;
use crate::message;
use sdk::{Service, Time};

pub fn add(service: Service) -> Service {
    let delete = DeleteRequest { topic: "user".into() };
    webhooks(work_queue(topics(service))).example("Delete a topic", delete, DeleteResponse {})
}

fn topics(service: Service) -> Service {
    let (topic, group) = (|| "user".to_string(), || "mail".to_string());
    let id = || "00000000-0000-7000-bdac-1597565b8144".to_string();
    let signup = || message("type", "signup");
    let news = |kind: &str| News { message: message("type", kind), key: "ann".into() };
    service
        .example(
            "Publish an event",
            PublishRequest { topic: topic(), message: signup(), ..Default::default() },
            PublishResponse { id: id() },
        )
        .example(
            "Read the events of a topic",
            ReadRequest { topic: topic(), ..Default::default() },
            ReadResponse { events: vec![Ev { id: id(), timestamp: Time(1), message: signup() }] },
        )
        .stream_example(
            "Consume a topic in a group, starting at a given time",
            ConsumeRequest { topic: topic(), group: group(), offset: Time(1), manual_ack: true, ..Default::default() },
            vec![ConsumeResponse {
                topic: topic(),
                id: id(),
                timestamp: Time(1),
                message: signup(),
                attempt: 1,
                request_id: super::protection::request_id(&group(), &id()),
                ..Default::default()
            }],
        )
        .example(
            "Acknowledge an event",
            AckRequest { topic: topic(), group: group(), ids: vec![id()] },
            AckResponse { events: 1 },
        )
        .example(
            "Reject an event that is already acknowledged",
            NackRequest { topic: topic(), group: group(), ids: vec![id()], ..Default::default() },
            NackResponse { events: 0 },
        )
        .example(
            "Publish two events of the same user",
            PublishBatchRequest { topic: topic(), events: vec![news("login"), news("logout")], ..Default::default() },
            PublishBatchResponse {
                ids: vec!["00000000-0000-7000-b25d-fcd6297513af".into(), "00000000-0000-7000-8366-b4b5324c5930".into()],
            },
        )
        .example(
            "Show the progress of the groups",
            GroupsRequest { topic: topic(), ..Default::default() },
            GroupsResponse {
                groups: vec![GroupState {
                    name: group(),
                    lag: 2,
                    max_attempts: 5,
                    backoff_ms: 1000,
                    max_backoff_ms: 3_600_000,
                    ..Default::default()
                }],
                delayed: 0,
            },
        )
        .example(
            "List the topics",
            TopicsRequest::default(),
            TopicsResponse {
                topics: vec![Topic { name: topic(), events: 3, bytes: 356, last: Time(3) }],
                cursor: String::new(),
            },
        )
}

/// Adds the examples of the work queue. The `Consume` stream comes last, because on a real node the replies of later
/// examples would depend on when the stream is closed.
fn work_queue(service: Service) -> Service {
    let (topic, group) = (|| "jobs".to_string(), || "workers".to_string());
    let (first, later) =
        (|| "00000000-0000-7000-95df-2ea78fec736f".to_string(), || "00000036-ee80-7000-9b08-dc2ca7ddcf7b".to_string());
    let job = || message("resize", "cat.jpg");
    let state =
        GroupState { name: group(), max_attempts: 8, backoff_ms: 500, max_backoff_ms: 60_000, ..Default::default() };
    service
        .example(
            "Allow eight attempts, with a back-off from half a second up to a minute",
            ConfigureGroupRequest {
                topic: topic(),
                group: group(),
                max_attempts: Some(8),
                backoff_ms: Some(500),
                max_backoff_ms: Some(60_000),
            },
            ConfigureGroupResponse { max_attempts: 8, backoff_ms: 500, max_backoff_ms: 60_000 },
        )
        .example(
            "Publish a job",
            PublishRequest { topic: topic(), message: job(), ..Default::default() },
            PublishResponse { id: first() },
        )
        .example(
            "Publish a job in an hour",
            PublishRequest { topic: topic(), message: job(), delay_ms: 3_600_000, ..Default::default() },
            PublishResponse { id: later() },
        )
        .example(
            "Publish a batch in a day",
            PublishBatchRequest {
                topic: topic(),
                events: vec![News { message: job(), key: String::new() }],
                delay_ms: 86_400_000,
                at: None,
            },
            PublishBatchResponse { ids: vec!["00000526-5c00-7000-bb9a-6609db5047ca".into()] },
        )
        .example(
            "Try a job again in a minute, if a consumer holds it",
            NackRequest {
                topic: topic(),
                group: group(),
                ids: vec![first()],
                reason: "the disk is full".into(),
                delay_ms: Some(60_000),
                ..Default::default()
            },
            NackResponse { events: 0 },
        )
        .example(
            "Show the lag and the dead letters of the groups",
            GroupsRequest::default().topic(topic()),
            GroupsResponse { groups: vec![GroupState { lag: 1, ..state }], delayed: 2 },
        )
        .example(
            "List the dead letters of a topic",
            DeadLettersRequest { topic: topic(), ..Default::default() },
            DeadLettersResponse::default(),
        )
        .example(
            "Deliver the dead letters again",
            ReplayDeadLettersRequest { topic: topic(), group: group(), all: true, ..Default::default() },
            DeadLetterCounts::default(),
        )
        .example(
            "Delete a dead letter, if it exists",
            DeleteDeadLettersRequest { topic: topic(), group: group(), ids: vec![first()], ..Default::default() },
            DeadLetterCounts::default(),
        )
        .example(
            "List the topics, including those without events",
            TopicsRequest { include_empty: true, ..Default::default() },
            TopicsResponse {
                topics: vec![
                    Topic { name: topic(), events: 1, bytes: 120, last: Time(1) },
                    Topic { name: "user".into(), events: 3, bytes: 356, last: Time(3) },
                ],
                cursor: String::new(),
            },
        )
        .example(
            "Allow ten more minutes for a job, if a consumer holds it",
            ExtendRequest::default().topic(topic()).group(group()).ids(vec![first()]).ack_wait(600),
            ExtendResponse { events: 0 },
        )
        .stream_example(
            "Take jobs, each with the number of its attempt",
            ConsumeRequest { topic: topic(), group: group(), manual_ack: true, ..Default::default() },
            vec![ConsumeResponse {
                topic: topic(),
                id: first(),
                timestamp: Time(1),
                message: job(),
                attempt: 1,
                request_id: super::protection::request_id(&group(), &first()),
                ..Default::default()
            }],
        )
}

fn webhooks(service: Service) -> Service {
    let (topic, group) = (|| "user".to_string(), || "crm".to_string());
    let (url, secret) = ("https://example.com/hooks/user", "whsec_ZXhhbXBsZSBvbmx5LCB1c2UgYW5vdGhlciBvbmU=");
    service
        .example(
            "Post the events of a topic to a URL",
            SetWebhookRequest::default().topic(topic()).group(group()).url(url.into()).secret(secret.into()),
            SetWebhookResponse { secret: secret.into() },
        )
        .example("Stop posting", DeleteWebhookRequest { topic: topic(), group: group() }, DeleteResponse {})
        .example("Delete a group", DeleteGroupRequest::default().topic(topic()).group(group()), DeleteResponse {})
        .example(
            "Collect events for a function that is about to be deployed",
            ReserveTriggerRequest::default().topic(topic()).group("function:welcome".into()),
            ReserveTriggerResponse {},
        )
}
