//! What the world sees of `event`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{JsonObject, Reason, Rfc3339, endpoints};

endpoints! { event:
    Command Publish(PublishRequest)           -> PublishResponse,      key topic;
    Stream  Consume(ConsumeRequest)           -> ConsumeResponse;
    Query   Read(ReadRequest)                 -> ReadResponse,         key topic;
    Command PublishBatch(PublishBatchRequest) -> PublishBatchResponse, key topic;
    frees Command Ack(AckRequest)             -> AckResponse,          key topic;
    Command Nack(NackRequest)                 -> NackResponse,         key topic;
    Gather  Topics(TopicsRequest)             -> TopicsResponse,       page(topics: Topic, 100..1000);
    Query   Groups(GroupsRequest)             -> GroupsResponse,       key topic;
    frees Command Delete(DeleteRequest)       -> DeleteResponse,       key topic;

    internal Query   Place(PlaceRequest)      -> PlaceResponse,        key topic;
    internal Query   After(AfterRequest)      -> AfterResponse,        key topic;
    internal Query   State(StateRequest)      -> StateResponse,        key topic;
    internal Command Join(JoinRequest)        -> StateResponse,        key topic;
    internal Command Next(NextRequest)        -> NextResponse,         key topic;
    internal frees Command Leave(LeaveRequest) -> LeaveResponse,       key topic;
    internal Command Late(LateRequest)        -> LeaveResponse,        key topic;
    internal frees Command Trim(TrimRequest)  -> LeaveResponse,        key topic;
}

/// Longest message, in bytes of JSON.
pub const MESSAGE_BYTES_MAX: usize = 256 << 10;
/// Most events of one PublishBatch.
pub const BATCH_MAX: usize = 1000;
/// An event that was given back or not acknowledged so often is dead.
pub const TRIES_MAX: u32 = 5;

pub const TOPIC_BLANK: Reason = Reason::bad_request("topic_blank");
pub const MESSAGE_TOO_LARGE: Reason = Reason::too_large("message_too_large");
/// `after` is no id of an event.
pub const BAD_ID: Reason = Reason::bad_request("bad_event_id");
/// `after` and `offset` are two places to begin at.
pub const TWO_STARTS: Reason = Reason::bad_request("two_starts");
/// Only a group can have its events acknowledged.
pub const NO_GROUP: Reason = Reason::bad_request("no_group");
/// The group has as many consumers as it may have.
pub const GROUP_FULL: Reason = Reason::too_many("group_full");

/// The doors enforce these, and the docs show them.
const TOPIC: Bound = Bound::bytes(1, 256).missing(TOPIC_BLANK, "topic is blank");
const NAME: Bound = Bound::bytes(0, 256);
const ID: Bound = Bound::bytes(0, 64);
const MESSAGE: Bound =
    Bound::bytes(0, MESSAGE_BYTES_MAX).refused(MESSAGE_TOO_LARGE, "message over 262144 bytes of JSON");
const LIMIT: Bound = Bound::up_to(1000);
const OFFSET: Bound = Bound::range(0, i32::MAX as i64);
const WAIT: Bound = Bound::range(1, 43_200).or_zero("30");
const IDS: Bound = Bound::items(1, 1000).each(&ID);
const NEWS: Bound = Bound::items(1, BATCH_MAX);
const SEQ: Bound = Bound::range(0, i64::MAX);
const SEQS: Bound = Bound::items(0, 64).each(&SEQ);

/// Publish an event: it is kept for seven days, and everybody who consumes the topic gets it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PublishRequest {
    /// topic to publish to
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// message, any JSON object
    #[schemars(transform = MESSAGE.on())]
    pub message: JsonObject,
    /// within a group, events with the same key are consumed one after the other; empty = none
    #[schemars(transform = NAME.on())]
    pub key: String,
}

/// It is kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PublishResponse {
    /// the event's id
    pub id: String,
}

/// One event of a batch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct News {
    /// message, any JSON object
    #[schemars(transform = MESSAGE.on())]
    pub message: JsonObject,
    /// as in Publish
    #[schemars(transform = NAME.on())]
    pub key: String,
}

/// Publish several events at once: all of them or none, one after the other.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PublishBatchRequest {
    /// topic to publish to
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the events, in order
    #[schemars(transform = NEWS.on())]
    pub events: Vec<News>,
}

/// They are kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PublishBatchResponse {
    /// the events' ids, in order
    pub ids: Vec<String>,
}

/// Follow a topic: what is published from now on, or from an earlier place.
///
/// Without a group everybody gets everything. Within a group each event goes to one of its consumers, and again to another
/// if that one leaves before it has taken it: at least once. Over HTTP and WebSockets an event is taken when it is handed to the
/// connection: where none may be lost with that, say `manual_ack`. The group's place is kept while nobody consumes, as long as the
/// topic has events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ConsumeRequest {
    /// topic to follow
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// consumer group that shares the events; optional
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// start from this RFC 3339 time (milliseconds allowed); not given = from now on
    pub offset: Rfc3339,
    /// start behind the event of this id: how to go on after a broken connection
    #[schemars(transform = ID.on())]
    pub after: String,
    /// a group that was here before starts from `offset` or `after` again, not where it was
    pub reset: bool,
    /// an event of a group is done when Ack says so, not when it was taken
    pub manual_ack: bool,
    /// with `manual_ack`: how many seconds a consumer has for an event before others get it, counted from when it was done with
    /// the one before; 30 by default
    #[schemars(transform = WAIT.on())]
    pub ack_wait: i64,
}

/// One event of a topic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConsumeResponse {
    /// the topic
    pub topic: String,
    /// event id
    pub id: String,
    /// when it was published, later than all before it
    pub timestamp: Rfc3339,
    /// the event body, JSON object
    pub message: JsonObject,
    /// its key, if it has one
    pub key: String,
    /// events between the last one and this one are no longer kept
    pub gap: bool,
}

/// Read what is kept of a topic, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// the event's topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// how many events, 25 by default; fewer come when they are large
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
    /// how many to skip; 0 by default
    #[schemars(transform = OFFSET.on())]
    pub offset: i32,
}

/// A kept event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Ev {
    /// event id
    pub id: String,
    /// when it was published
    pub timestamp: Rfc3339,
    /// message, any JSON object
    pub message: JsonObject,
}

/// Some events of a topic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// the events
    pub events: Vec<Ev>,
}

/// Say that events were dealt with: their group does not get them again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AckRequest {
    /// the events' topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the group that they were consumed in
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// the events' ids
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
}

/// It was heard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AckResponse {
    /// how many of them were still to be dealt with
    pub events: i32,
}

/// Give events back, so that another consumer of the group gets them.
///
/// After five tries an event goes to the topic `TOPIC.dead`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NackRequest {
    /// the events' topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the group that they were consumed in
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// the events' ids
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
}

/// It was heard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NackResponse {
    /// how many of them were still to be dealt with
    pub events: i32,
}

/// List the topics that have events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TopicsRequest {
    /// how many, 100 by default
    pub limit: i64,
    /// where the last page ended
    pub cursor: String,
}

/// A topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Topic {
    /// its name
    pub name: String,
    /// how many events are kept
    pub events: i64,
    /// bytes that they take
    pub bytes: i64,
    /// when the last one was published
    pub last: Rfc3339,
}

/// Some topics.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TopicsResponse {
    /// by name
    pub topics: Vec<Topic>,
    /// for the next page; empty at the end
    pub cursor: String,
}

/// List the groups that consume a topic, and how far they are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GroupsRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}

/// A group of consumers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    /// its name
    pub name: String,
    /// how many consume just now
    pub consumers: i32,
    /// events that nobody has dealt with yet
    pub lag: i64,
    /// those of them that some consumer has
    pub given: i64,
}

/// The groups of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupsResponse {
    /// by name, the first thousand
    pub groups: Vec<Group>,
}

/// Delete a topic: its events, and where its groups are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// the topic; it need not exist
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Where a start lies in the topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PlaceRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// as in Consume
    pub offset: Rfc3339,
    /// as in Consume
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// A place in the topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlaceResponse {
    /// the number of the event in front of it
    pub after: u64,
}

/// The events behind a place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AfterRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// number of the event in front of them
    #[schemars(transform = SEQ.on())]
    pub after: u64,
}

/// Some events, and where they end.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AfterResponse {
    /// in order
    pub events: Vec<ConsumeResponse>,
    /// number of the last one
    pub last: u64,
}

/// What changes when a group can give out another event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StateRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the group
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// the consumer has no room: new events are nothing to it
    pub full: bool,
}

/// A group's state, to be compared.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StateResponse {
    /// number of the next event of the topic
    pub next: u64,
    /// how often events of the group became free again
    pub freed: u64,
}

/// A consumer joins its group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JoinRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the group
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// the consumer
    #[schemars(transform = ID.on())]
    pub member: String,
    /// as in Consume
    pub offset: Rfc3339,
    /// as in Consume
    #[schemars(transform = ID.on())]
    pub after: String,
    /// as in Consume
    pub reset: bool,
}

/// A consumer tells what it has done with its events, and asks for more.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NextRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the group
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// the consumer
    #[schemars(transform = ID.on())]
    pub member: String,
    /// numbers of events that its reader has taken
    #[schemars(transform = SEQS.on())]
    pub done: Vec<u64>,
    /// numbers of those under way to its reader
    #[schemars(transform = SEQS.on())]
    pub held: Vec<u64>,
    /// how many more it can have
    #[schemars(transform = OFFSET.on())]
    pub want: u32,
    /// seconds for an Ack; 0 = an event that is taken is done
    #[schemars(transform = OFFSET.on())]
    pub ack_wait: u32,
}

/// Events for one consumer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NextResponse {
    /// in order
    pub events: Vec<ConsumeResponse>,
    /// their numbers
    pub seqs: Vec<u64>,
    /// the group as it is now
    pub state: StateResponse,
    /// there are others that this answer had no room for
    pub more: bool,
    /// the consumer has as many as it may have
    pub full: bool,
}

/// A consumer leaves, or has not been heard of: what it had and did not take is free again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LeaveRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the group
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// the consumer
    #[schemars(transform = ID.on())]
    pub member: String,
    /// numbers of events that its reader has taken
    #[schemars(transform = SEQS.on())]
    pub done: Vec<u64>,
}

/// Done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeaveResponse {}

/// A consumer has not acknowledged its oldest event in time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LateRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the group
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// the consumer
    #[schemars(transform = ID.on())]
    pub member: String,
}

/// Events that are old enough go.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrimRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}
