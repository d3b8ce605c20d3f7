//! The endpoints, errors and API types of the `event` service.

mod background;
#[doc(hidden)]
pub mod changes;
mod consume;
#[doc(hidden)]
pub mod delivery;
mod internal;
mod queue;
#[doc(hidden)]
pub mod trigger;
mod upgrades;

pub use background::*;
pub use consume::*;
pub use internal::*;
pub use queue::*;
#[doc(hidden)]
pub use upgrades::{EraseEventsRequest, ErasedRecord, UpgradeEventsRequest};

use changes::PublishChangesRequest;
use delivery::{DeliverRequest, DispatchRequest, EndDeliveryRequest, PeekRequest, PeekResponse, SettleRequest};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trigger::{LagRequest, SubscribeRequest, UnsubscribeRequest};
use wire::limits::Bound;
use wire::{JsonObject, Reason, Rfc3339, endpoints};

endpoints! { event [BuiltIn, InPackages, LongJobs, StartsWork]:
    [Grantable, PublishesTo("topic")] Command Publish(PublishRequest) -> PublishResponse, key topic;
    [Grantable] Stream Consume(ConsumeRequest) -> ConsumeResponse;
    [Grantable] Query Read(ReadRequest) -> ReadResponse, key topic;
    [Grantable, PublishesTo("topic")] Command PublishBatch(PublishBatchRequest) -> PublishBatchResponse, key topic;
    [Grantable] frees Command Ack(AckRequest) -> AckResponse, key topic;
    [Grantable] Command Nack(NackRequest) -> NackResponse, key topic;
    [Grantable] Gather Topics(TopicsRequest) -> TopicsResponse, page(topics: Topic, 100..1000);
    [Grantable, RevealsCredentials] Query Groups(GroupsRequest) -> GroupsResponse, key topic;
    [Grantable, ChangesDefinitions] frees Command Delete(DeleteRequest) -> DeleteResponse, key topic;

    [Grantable, ChangesDefinitions, Overwrites]
    Command ConfigureGroup(ConfigureGroupRequest) -> ConfigureGroupResponse, key topic;
    [Grantable, ChangesDefinitions] frees Command DeleteGroup(DeleteGroupRequest) -> DeleteResponse, key topic;
    [Grantable] Query DeadLetters(DeadLettersRequest) -> DeadLettersResponse, key topic;
    [Grantable] Command ReplayDeadLetters(ReplayDeadLettersRequest) -> DeadLetterCounts, key topic;
    [Grantable] frees Command DeleteDeadLetters(DeleteDeadLettersRequest) -> DeadLetterCounts, key topic;
    [RevealsCredentials, ChangesDefinitions, Overwrites]
    sensitive Command SetWebhook(SetWebhookRequest) -> SetWebhookResponse, key topic;
    [Grantable, ChangesDefinitions] frees Command DeleteWebhook(DeleteWebhookRequest) -> DeleteResponse, key topic;
    [Grantable] Command Extend(ExtendRequest) -> ExtendResponse, key topic;
    // This is a part of deploying a trigger, and the tokens for that may be older than this endpoint.
    [
        ChangesDefinitions,
        AlsoAllowedWith(&["event:Consume", "function:Deploy"]),
        AlsoAllowedWith(&["event:Consume", "function:Update"]),
        AlsoAllowedWith(&["event:Consume", "workflow:Deploy"])
    ]
    Command ReserveTrigger(ReserveTriggerRequest) -> ReserveTriggerResponse, key topic;

    internal Query Place(PlaceRequest) -> PlaceResponse, key topic;
    internal Query After(AfterRequest) -> AfterResponse, key topic;
    internal Query State(StateRequest) -> StateResponse, key topic;
    internal Command Join(JoinRequest) -> StateResponse, key topic;
    internal Command Next(NextRequest) -> NextResponse, key topic;
    internal frees Command Leave(LeaveRequest) -> LeaveResponse, key topic;
    internal Command Late(LateRequest) -> LeaveResponse, key topic;
    internal frees Command Trim(TrimRequest) -> LeaveResponse, key topic;

    internal Query Offer(OfferRequest) -> OfferResponse, key topic;
    internal Command PublishDue(PublishDueRequest) -> LeaveResponse, key topic;
    internal Command Retry(RetryRequest) -> LeaveResponse, key topic;
    internal Command Keep(KeepRequest) -> LeaveResponse, key topic;
    internal frees Command Expire(ExpireRequest) -> LeaveResponse, key topic;
    internal Command Dispatch(DispatchRequest) -> LeaveResponse, key topic;
    internal Query Holding(HoldingRequest) -> HoldingResponse, key topic;
    internal Query Lag(LagRequest) -> sdk::survey::Tally, key topic;
    internal frees Command UpgradeEvents(UpgradeEventsRequest) -> LeaveResponse, key topic;
    internal frees Command EraseEvents(EraseEventsRequest) -> LeaveResponse, key topic;
    internal Command Subscribe(SubscribeRequest) -> LeaveResponse, key topic;
    internal Command Unsubscribe(UnsubscribeRequest) -> LeaveResponse, key topic;
    internal Command Proceed(ProceedRequest) -> LeaveResponse, key topic;
    internal Handler Deliver(DeliverRequest) -> LeaveResponse;
    internal sensitive Query Peek(PeekRequest) -> PeekResponse, key topic;
    internal Command Settle(SettleRequest) -> LeaveResponse, key topic;
    internal Command EndDelivery(EndDeliveryRequest) -> LeaveResponse, key topic;
    internal Command PublishChanges(PublishChangesRequest) -> LeaveResponse, key topic;
}

/// The largest message, in bytes of JSON.
pub const MESSAGE_BYTES_MAX: usize = 256 << 10;
/// The most events in one `PublishBatch`.
pub const BATCH_MAX: usize = 1000;
/// How many failed attempts make an event a dead letter, unless its group is configured otherwise.
pub const TRIES_MAX: u32 = 5;

pub const TOPIC_BLANK: Reason = Reason::bad_request("topic_blank");
pub const MESSAGE_TOO_LARGE: Reason = Reason::too_large("message_too_large");
/// `after` is not an event id.
pub const BAD_ID: Reason = Reason::bad_request("bad_event_id");
/// Both `after` and `offset` are set, but a consumer can start at only one position.
pub const TWO_STARTS: Reason = Reason::bad_request("two_starts");
/// The call needs a consumer group. For example, only the events of a group can be acknowledged.
pub const NO_GROUP: Reason = Reason::bad_request("no_group");
/// The call needs the group of a trigger, and for a replay one that a function or a workflow reads.
pub const NO_TRIGGER: Reason = Reason::bad_request("no_trigger");
/// The group already has the most consumers that are allowed.
pub const GROUP_FULL: Reason = Reason::too_many("group_full");
/// The call needs a group without connected consumers.
pub const GROUP_IN_USE: Reason = Reason::conflict("group_in_use");
/// A group that delivers to a webhook takes no consumers.
pub const GROUP_HAS_WEBHOOK: Reason = Reason::conflict("group_has_webhook");
/// The fields that delay an event contradict each other, or the delay is too long.
pub const BAD_DELAY: Reason = Reason::bad_request("bad_delay");
/// The topic's delayed events have reached their size limit.
pub const TOO_MANY_DELAYED: Reason = Reason::conflict("too_many_delayed");
/// Exactly one of `ids` and `all` must be set.
pub const BAD_SELECTION: Reason = Reason::bad_request("bad_selection");
/// The webhook's URL or secret is not valid.
pub const BAD_WEBHOOK: Reason = Reason::bad_request("bad_webhook");
/// The topic already has the most webhooks that are allowed.
pub const TOO_MANY_WEBHOOKS: Reason = Reason::conflict("too_many_webhooks");

/// The longest delay of a published event, in milliseconds: 365 days.
pub const PUBLISH_DELAY_MS_MAX: i64 = 365 * 86_400_000;
/// The most dead letters that one call replays or deletes.
pub const DEAD_LETTER_BATCH_MAX: usize = 500;
/// The most requests that one webhook can have in flight.
pub const WEBHOOK_CONCURRENCY_MAX: u32 = 16;
/// The longest description of a failure, in bytes.
pub const DETAIL_BYTES_MAX: usize = 1024;
/// The longest name of a group. It cannot change, because the stored names of triggers are the longer ones.
pub(crate) const NAME_BYTES_MAX: usize = 256;

/// The limits of the request fields. A node enforces them, and the API description shows them.
const TOPIC: Bound = Bound::bytes(1, 256).missing(TOPIC_BLANK, "topic is blank");
const DELAY: Bound = Bound::range(0, PUBLISH_DELAY_MS_MAX);
const NAME: Bound = Bound::bytes(0, NAME_BYTES_MAX);
const STORED_NAME: Bound = Bound::bytes(0, 3 * NAME_BYTES_MAX);
const GROUP: Bound = Bound::bytes(1, NAME_BYTES_MAX).missing(NO_GROUP, "group is blank");
const DETAIL: Bound = Bound::bytes(0, DETAIL_BYTES_MAX);
const RETRY_DELAY: Bound = Bound::range(0, 7 * 86_400_000);
const ID: Bound = Bound::bytes(0, 64);
const MESSAGE: Bound =
    Bound::bytes(0, MESSAGE_BYTES_MAX).refused(MESSAGE_TOO_LARGE, "message over 262144 bytes of JSON");
const LIMIT: Bound = Bound::up_to(1000);
const OFFSET: Bound = Bound::range(0, i32::MAX as i64);
const WAIT: Bound = Bound::range(1, 43_200).or_zero("30");
const PREFETCH: Bound = Bound::range(1, 16).or_zero("16");
const IDS: Bound = Bound::items(1, 1000).each(&ID);
const NEWS: Bound = Bound::items(1, BATCH_MAX);
const SEQ: Bound = Bound::range(0, i64::MAX);
const SEQS: Bound = Bound::items(0, 64).each(&SEQ);

wire::api_types! {
    /// Publishes an event to the consumers of a topic, now or later. It is kept for seven days from then.
    pub struct PublishRequest {
        /// The topic to publish to.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The message, which can be any JSON object.
        #[schemars(transform = MESSAGE.on())]
        pub message: JsonObject,
        /// An optional ordering key. Within a group, events with the same key are consumed one after another.
        #[schemars(transform = NAME.on())]
        pub key: String,
        /// The milliseconds after which the event enters the topic. Nobody sees it until then.
        #[schemars(transform = DELAY.on())]
        pub delay_ms: i64,
        /// The time at which the event enters the topic, in place of `delay_ms`. A time in the past means now.
        pub at: Option<Rfc3339>,
    }
}

/// The event is stored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PublishResponse {
    /// The id of the event.
    pub id: String,
}

/// One event of a batch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct News {
    /// The message, which can be any JSON object.
    #[schemars(transform = MESSAGE.on())]
    pub message: JsonObject,
    /// An optional ordering key, as in `Publish`.
    #[schemars(transform = NAME.on())]
    pub key: String,
}

wire::api_types! {
    /// Publishes several events in order, now or later. Either all of them are stored or none is.
    pub struct PublishBatchRequest {
        /// The topic to publish to.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The events in order.
        #[schemars(transform = NEWS.on())]
        pub events: Vec<News>,
        /// The milliseconds after which the events enter the topic. Nobody sees them until then.
        #[schemars(transform = DELAY.on())]
        pub delay_ms: i64,
        /// The time at which the events enter the topic, in place of `delay_ms`. A time in the past means now.
        pub at: Option<Rfc3339>,
    }
}

/// The events are stored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PublishBatchResponse {
    /// The ids of the events, in order.
    pub ids: Vec<String>,
}

/// Reads the stored events of a topic, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The topic to read.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The most events to return. The default is 25. Fewer are returned if they are large.
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
    /// The number of events to skip.
    #[schemars(transform = OFFSET.on())]
    pub offset: i32,
}

/// A stored event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Ev {
    /// The id of the event.
    pub id: String,
    /// When the event was published.
    pub timestamp: Rfc3339,
    /// The message, which can be any JSON object.
    pub message: JsonObject,
}

/// A page of a topic's events.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// The events.
    pub events: Vec<Ev>,
}

/// Acknowledges events, so that their group does not receive them again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AckRequest {
    /// The topic of the events.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The group that consumed them.
    #[schemars(transform = NAME.on())]
    pub group: String,
    /// The ids of the events.
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
}

/// The number of events that the call affected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AckResponse {
    /// How many of the events were still waiting for an acknowledgement.
    pub events: i32,
}

wire::api_types! {
    /// Rejects events, so that the group receives them again.
    ///
    /// An event returns after the group's back-off. After its last attempt it becomes a dead letter.
    pub struct NackRequest {
        /// The topic of the events.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The group that consumed them.
        #[schemars(transform = NAME.on())]
        pub group: String,
        /// The ids of the events.
        #[schemars(transform = IDS.on())]
        pub ids: Vec<String>,
        /// The milliseconds until the next attempt, in place of the group's back-off. 0 means at once.
        #[schemars(transform = RETRY_DELAY.on())]
        pub delay_ms: Option<i32>,
        /// What went wrong. If the event becomes a dead letter, the reason of its last attempt is shown as `detail`.
        #[schemars(transform = DETAIL.on())]
        pub reason: String,
        /// The attempt that failed. If it is set, an event that has moved on to another attempt is left alone.
        #[schemars(transform = OFFSET.on())]
        pub attempt: i32,
        /// Whether the events become dead letters now, because another attempt cannot help.
        pub give_up: bool,
    }
}

/// The number of events that the call affected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NackResponse {
    /// How many of the events were still waiting for an acknowledgement.
    pub events: i32,
}

/// A topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Topic {
    /// The name.
    pub name: String,
    /// The number of stored events.
    pub events: i64,
    /// The size of the stored events, in bytes.
    pub bytes: i64,
    /// When the last event was published.
    pub last: Rfc3339,
}

/// A page of topics.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TopicsResponse {
    /// The topics, ordered by name.
    pub topics: Vec<Topic>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Deletes a topic with its events and the positions of its groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The name of the topic. It does not have to exist.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}

/// The result of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}
