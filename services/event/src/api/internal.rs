//! The internal requests with which a stream reads a topic, and a consumer takes part in its group.

use super::{ID, NAME, OFFSET, PREFETCH, SEQ, SEQS, TOPIC};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::{JsonObject, Rfc3339};

/// One event of a topic, apart from any attempt to handle it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TopicEvent {
    /// The name of the topic.
    pub topic: String,
    /// The id of the event.
    pub id: String,
    /// When the event was published. It is later than every earlier event of the topic.
    pub timestamp: Rfc3339,
    /// The message, a JSON object.
    pub message: JsonObject,
    /// The ordering key, if the event has one.
    pub key: String,
    /// Whether events between the previous one and this one were deleted before they could be delivered.
    pub gap: bool,
}

/// Finds the position at which a consumer starts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PlaceRequest {
    /// The name of the topic.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The field of the same name in the `Consume` request.
    pub offset: Rfc3339,
    /// The field of the same name in the `Consume` request.
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// A position in a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlaceResponse {
    /// The sequence number of the last event before the position.
    pub after: u64,
}

/// Reads the events after a position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AfterRequest {
    /// The name of the topic.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The sequence number of the last event before the position.
    #[schemars(transform = SEQ.on())]
    pub after: u64,
}

/// The events after a position.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AfterResponse {
    /// The events in order.
    pub events: Vec<TopicEvent>,
    /// The sequence number of the last event.
    pub last: u64,
}

/// Reads the counters that change when a group may have another event to deliver.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StateRequest {
    /// The name of the topic.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The name of the group.
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// Whether the consumer already holds as many events as it may. If so, it does not wait for new events.
    pub full: bool,
}

/// The counters of a group. A consumer waits for them to change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StateResponse {
    /// The sequence number of the topic's next event.
    pub next: u64,
    /// A counter that increases whenever events of the group become available again.
    pub freed: u64,
}

/// Adds a consumer to its group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JoinRequest {
    /// The name of the topic.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The name of the group.
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// The id of the consumer.
    #[schemars(transform = ID.on())]
    pub member: String,
    /// The field of the same name in the `Consume` request.
    pub offset: Rfc3339,
    /// The field of the same name in the `Consume` request.
    #[schemars(transform = ID.on())]
    pub after: String,
    /// The field of the same name in the `Consume` request.
    pub reset: bool,
}

wire::api_types! {
    /// Reports a consumer's progress and asks for more events.
    pub struct NextRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = NAME.on())]
        pub group: String,
        /// The id of the consumer.
        #[schemars(transform = ID.on())]
        pub member: String,
        /// The sequence numbers of the events that the consumer's client has received.
        #[schemars(transform = SEQS.on())]
        pub done: Vec<u64>,
        /// The sequence numbers of the events that are in flight to the client.
        #[schemars(transform = SEQS.on())]
        pub held: Vec<u64>,
        /// How many more events the consumer can accept.
        #[schemars(transform = OFFSET.on())]
        pub want: u32,
        /// The seconds allowed for an `Ack`. 0 means that an event is finished as soon as the client receives it.
        #[schemars(transform = OFFSET.on())]
        pub ack_wait: u32,
        /// Whether the consumer reads offers. An offer is an event that is assigned to the consumer as it is published.
        pub reads_offers: bool,
        /// The field of the same name in the `Consume` request.
        #[schemars(transform = PREFETCH.on())]
        pub prefetch: i32,
    }

    /// Events for one consumer.
    pub struct NextResponse {
        /// The events in order.
        pub events: Vec<TopicEvent>,
        /// The sequence numbers of the events.
        pub seqs: Vec<u64>,
        /// The current counters of the group.
        pub state: StateResponse,
        /// Whether more events are available than fit in this reply.
        pub more: bool,
        /// Whether the consumer holds the most events that are allowed.
        pub full: bool,
        /// The number of each event's attempt.
        pub attempts: Vec<u32>,
    }
}

/// Removes a consumer that left or whose lease expired, and releases the events that it had not taken.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LeaveRequest {
    /// The name of the topic.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The name of the group.
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// The id of the consumer.
    #[schemars(transform = ID.on())]
    pub member: String,
    /// The sequence numbers of the events that the consumer's client has received.
    #[schemars(transform = SEQS.on())]
    pub done: Vec<u64>,
}

/// The empty reply of an internal command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeaveResponse {}

/// Checks whether a consumer has failed to acknowledge its oldest event in time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LateRequest {
    /// The name of the topic.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The name of the group.
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// The id of the consumer.
    #[schemars(transform = ID.on())]
    pub member: String,
}

/// Deletes the events that are older than the retention period.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrimRequest {
    /// The name of the topic.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}
