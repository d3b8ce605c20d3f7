//! The internal requests for offers, delays, retries and webhooks. Timers and jobs send most of them.

use super::*;

wire::api_types! {
    /// Counts the unfinished events that are assigned to a consumer.
    pub struct HoldingRequest {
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

    /// The number of unfinished events that are assigned to a consumer.
    pub struct HoldingResponse {
        /// The number of events.
        pub events: i32,
    }

    /// Reads an offer: an event that was assigned to the consumer as it was published.
    ///
    /// The reply is empty until there is an offer or a reason to call `Next`.
    pub struct OfferRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = NAME.on())]
        pub group: String,
        /// The id of the consumer.
        #[schemars(transform = ID.on())]
        pub member: String,
        /// The sequence number of the last offer that the consumer has read.
        #[schemars(transform = SEQ.on())]
        pub after: u64,
        /// The sequence number of the topic's next event, from the reply to the consumer's last `Next`.
        #[schemars(transform = SEQ.on())]
        pub next: u64,
        /// The group's `freed` counter from the reply to the consumer's last `Next`. It increases whenever events
        /// become available again.
        #[schemars(transform = SEQ.on())]
        pub freed: u64,
    }

    /// A new offer for a waiting consumer, or a signal to call `Next`.
    pub struct OfferResponse {
        /// The offered event, if there is a new one. It is in its first attempt.
        pub event: Option<TopicEvent>,
        /// The sequence number of the event.
        pub seq: u64,
        /// Whether the group may have events that the consumer must ask for with `Next`.
        pub should_ask: bool,
    }

    /// Appends the delayed events that are due.
    pub struct PublishDueRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
    }

    /// Ends the back-off of an event.
    pub struct RetryRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = STORED_NAME.on())]
        pub group: String,
        /// The sequence number of the event.
        #[schemars(transform = SEQ.on())]
        pub seq: u64,
    }

    /// Copies an event that has failed, so that it outlives the topic's retention.
    pub struct KeepRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = STORED_NAME.on())]
        pub group: String,
        /// The sequence number of the event.
        #[schemars(transform = SEQ.on())]
        pub seq: u64,
    }

    /// Deletes a dead letter at the end of its retention.
    pub struct ExpireRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = STORED_NAME.on())]
        pub group: String,
        /// The sequence number of the event.
        #[schemars(transform = SEQ.on())]
        pub seq: u64,
    }

    /// Handles a timer of a trigger's group.
    #[doc(hidden)]
    pub struct ProceedRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The stored name of the group.
        #[schemars(transform = STORED_NAME.on())]
        pub group: String,
        /// Whether the time for which a group without a consumer is kept has passed.
        pub is_expired: bool,
    }

    /// Starts posting a group's new events to its webhook.
    pub struct DispatchRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = NAME.on())]
        pub group: String,
    }

    /// Makes one attempt to post an event to a webhook, as a durable job.
    pub struct PostRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = NAME.on())]
        pub group: String,
        /// The id of the webhook slot that holds the event. A webhook has one slot for each concurrent request.
        #[schemars(transform = ID.on())]
        pub member: String,
        /// The sequence number of the event.
        #[schemars(transform = SEQ.on())]
        pub seq: u64,
        /// The number of the attempt.
        #[schemars(transform = OFFSET.on())]
        pub attempt: u32,
        /// Whether earlier events were deleted before they could be delivered.
        pub gap: bool,
    }

    /// Builds the signed HTTP request of an attempt.
    pub struct SignRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The attempt.
        pub post: PostRequest,
    }

    /// A signed HTTP request.
    pub struct SignResponse {
        /// The URL. It is empty if the attempt is over, or if the event has been deleted.
        pub url: String,
        /// The headers.
        pub headers: std::collections::BTreeMap<String, String>,
        /// The body.
        pub body: String,
    }

    /// Records the result of an attempt to post an event.
    pub struct PostedRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The attempt.
        pub post: PostRequest,
        /// Whether the webhook accepted the event.
        pub is_done: bool,
        /// What went wrong.
        #[schemars(transform = Bound::bytes(0, 2 * DETAIL_BYTES_MAX).on())]
        pub why: String,
        /// The seconds to wait before the next attempt, from the webhook's `Retry-After` header.
        #[schemars(transform = OFFSET.on())]
        pub retry_after: u32,
    }
}
