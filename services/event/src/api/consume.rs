//! The requests that consume a topic, and that list topics and their consumer groups.

use super::*;

wire::api_types! {
    /// Streams the events of a topic, starting now or at an earlier position.
    ///
    /// Without a group, every consumer receives every event. Within a group, each event is delivered at least once: it
    /// goes to one consumer, and to another if the first leaves before taking it. Over HTTP and WebSockets an event
    /// counts as taken when it is handed to the connection, so set `manual_ack` if a broken connection must not lose
    /// events. A group keeps its position until it is deleted.
    pub struct ConsumeRequest {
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
    pub struct ConsumeResponse {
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
        /// The request id for the consumer's writes, to which each write may append a text of its own. It is the same in
        /// every delivery of this event to this group, and lasts as long as the event can be retried or replayed.
        pub request_id: String,
    }

    /// Lists the topics that have events.
    pub struct TopicsRequest {
        /// The most topics to return. The default is 100.
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        pub cursor: String,
        /// Whether to include topics without events, which may have groups, dead letters or delayed events.
        pub include_empty: bool,
    }

    /// Lists the consumer groups of a topic, with their lag, dead letters and settings.
    pub struct GroupsRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// Whether to list the groups of triggers too, after the others.
        pub triggers: bool,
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
        /// Whether it is the group of a trigger.
        pub trigger: bool,
        /// The function or workflow that reads a trigger's group, such as `function:pay`. It is empty if there is none.
        pub consumer: String,
        /// How many events were deleted unhandled, without a dead letter. It is 0 again 30 days after the last loss.
        pub lost: i64,
        /// Whether it collects events for a trigger that is about to be deployed.
        pub reserved: bool,
        /// Describes a trigger's oldest event that keeps failing, and that is retried for a day.
        pub failing: String,
    }

    /// The groups of a topic.
    pub struct GroupsResponse {
        /// The first 1,000 groups, ordered by name.
        pub groups: Vec<GroupState>,
        /// The number of delayed events that have not entered the topic yet.
        pub delayed: i64,
    }
}
