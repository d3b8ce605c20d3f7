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
}
