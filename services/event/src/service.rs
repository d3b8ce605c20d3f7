//! The definition of the `event` service: its rows, endpoints, errors and examples.

use super::api::*;
use super::groups::{AWAITED, FREE, GROUPS, HELD, KEYS};
use super::log::{EVENTS, TOPIC};
use super::message;
use super::{consume, log, share, watch};
use sdk::{Service, Time};

/// Returns the `event` service.
pub fn service() -> Service {
    examples(
        Service::new("event", "Publish events to topics, consume live or replay")
            .category("messaging")
            .display_name("Events")
            .row(&TOPIC)
            .table(&EVENTS)
            .table(&GROUPS)
            .table(&FREE)
            .table(&AWAITED)
            .table(&KEYS)
            .table(&HELD)
            .row(&watch::WATCHERS)
            .command(log::publish)
            .stream(consume::consume)
            .query(log::read)
            .command(log::publish_batch)
            .command(share::ack)
            .command(share::nack)
            .gather(log::topics())
            .query(share::groups)
            .command(log::delete)
            .query(log::place)
            .query(log::after)
            .query(share::state)
            .command(share::join)
            .command(share::next)
            .command(share::leave)
            .command(share::late)
            .command(log::trim)
            .command(watch::watch)
            .refuses::<PublishRequest>(&[TOPIC_BLANK, MESSAGE_TOO_LARGE])
            .refuses::<PublishBatchRequest>(&[TOPIC_BLANK, MESSAGE_TOO_LARGE])
            .refuses::<ReadRequest>(&[TOPIC_BLANK])
            .refuses::<ConsumeRequest>(&[TOPIC_BLANK, BAD_ID, TWO_STARTS, NO_GROUP, GROUP_FULL])
            .refuses::<AckRequest>(&[TOPIC_BLANK, BAD_ID, NO_GROUP])
            .refuses::<NackRequest>(&[TOPIC_BLANK, BAD_ID, NO_GROUP])
            .refuses::<GroupsRequest>(&[TOPIC_BLANK])
            .refuses::<DeleteRequest>(&[TOPIC_BLANK]),
    )
}

fn examples(service: Service) -> Service {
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
            NackRequest { topic: topic(), group: group(), ids: vec![id()] },
            NackResponse { events: 0 },
        )
        .example(
            "Publish two events of the same user",
            PublishBatchRequest { topic: topic(), events: vec![news("login"), news("logout")] },
            PublishBatchResponse {
                ids: vec!["00000000-0000-7000-b25d-fcd6297513af".into(), "00000000-0000-7000-8366-b4b5324c5930".into()],
            },
        )
        .example(
            "Show the progress of the groups",
            GroupsRequest { topic: topic() },
            GroupsResponse { groups: vec![Group { name: group(), lag: 2, ..Default::default() }] },
        )
        .example(
            "List the topics",
            TopicsRequest::default(),
            TopicsResponse {
                topics: vec![Topic { name: topic(), events: 3, bytes: 356, last: Time(3) }],
                cursor: String::new(),
            },
        )
        .example("Delete a topic", DeleteRequest { topic: topic() }, DeleteResponse {})
}
