//! The second versions of the public endpoints. They add delays, attempt numbers and the state of retries.

use super::*;

const DELAY: Bound = Bound::range(0, PUBLISH_DELAY_MS_MAX);

wire::api_types! {
    /// Publishes an event to the consumers of a topic, now or later. It is kept for seven days from then.
    pub struct PublishV2Request {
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

    /// Publishes several events in order, now or later. Either all of them are stored or none is.
    pub struct PublishBatchV2Request {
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

    /// Streams the events of a topic, starting now or at an earlier position.
    ///
    /// Without a group, every consumer receives every event. Within a group, each event is delivered at least once: it
    /// goes to one consumer, and to another if the first leaves before taking it. Over HTTP and WebSockets an event
    /// counts as taken when it is handed to the connection, so set `manual_ack` if a broken connection must not lose
    /// events. A group keeps its position while it has no consumers, as long as the topic has events or the group is
    /// configured.
    pub struct ConsumeV2Request {
        /// The topic to subscribe to.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The consumer group that shares the events, if any.
        #[schemars(transform = NAME.on())]
        pub group: String,
        /// The RFC 3339 time to start at, which may have milliseconds. If it is left out, the stream starts now.
        pub offset: Rfc3339,
        /// The id of the event to start after. To resume a broken stream, pass the last id received.
        #[schemars(transform = ID.on())]
        pub after: String,
        /// Whether an existing group restarts at `offset` or `after` instead of its stored position.
        pub reset: bool,
        /// Whether an event in a group must be acknowledged with `Ack`. Otherwise it is finished on delivery.
        pub manual_ack: bool,
        /// With `manual_ack`, how many seconds a consumer has for an event before the attempt fails. The time starts
        /// when the consumer finishes the previous event. The default is 30.
        #[schemars(transform = WAIT.on())]
        pub ack_wait: i64,
        /// Within a group, the most unfinished events that this consumer holds. Use 1 with `manual_ack` for slow jobs,
        /// so that no job waits for a busy worker while another worker is idle.
        #[schemars(transform = PREFETCH.on())]
        pub prefetch: i32,
    }

    /// One event of a topic.
    pub struct ConsumeV2Response {
        /// The name of the topic.
        pub topic: String,
        /// The id of the event.
        pub id: String,
        /// When the event entered the topic. It is later than every earlier event of the topic.
        pub timestamp: Rfc3339,
        /// The message, a JSON object.
        pub message: JsonObject,
        /// The ordering key, if the event has one.
        pub key: String,
        /// Whether events between the previous one and this one were deleted before they could be delivered.
        pub gap: bool,
        /// The number of this attempt: 1, plus the number of attempts in this group that were rejected or timed out.
        pub attempt: i32,
    }

    /// Rejects events, so that the group receives them again.
    ///
    /// An event returns after the group's back-off. After its last attempt it becomes a dead letter.
    pub struct NackV2Request {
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

    /// Lists the topics that have events.
    pub struct TopicsV2Request {
        /// The most topics to return. The default is 100.
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        pub cursor: String,
        /// Whether to include topics without events, which may have groups, dead letters or delayed events.
        pub include_empty: bool,
    }

    /// Lists the consumer groups of a topic, with their lag, dead letters and settings.
    pub struct GroupsV2Request {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
    }

    /// A group of consumers.
    pub struct GroupState {
        /// The name.
        pub name: String,
        /// The number of connected consumers.
        pub consumers: i32,
        /// The number of events that the group has not finished, without its dead letters.
        pub lag: i64,
        /// How many of those events are assigned to a consumer or are being posted to the webhook.
        pub given: i64,
        /// How many of those events have failed and wait for their next attempt.
        pub retrying: i64,
        /// The number of dead letters.
        pub dead_letters: i64,
        /// How many attempts an event gets.
        pub max_attempts: i32,
        /// The milliseconds between an event's first failure and its second attempt.
        pub backoff_ms: i32,
        /// The longest back-off in milliseconds.
        pub max_backoff_ms: i32,
        /// The URL to which the group posts its events, if it has a webhook.
        pub webhook_url: String,
    }

    /// The groups of a topic.
    pub struct GroupsV2Response {
        /// The first 1,000 groups, ordered by name.
        pub groups: Vec<GroupState>,
        /// The number of delayed events that have not entered the topic yet.
        pub delayed: i64,
    }
}
