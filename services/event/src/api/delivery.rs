//! The requests of the job that delivers a group's events to its *target*: a webhook, a function or a workflow.

use super::trigger::{CONCURRENCY_MAX, Delivery};
use super::{DETAIL, ID, NAME, OFFSET, SEQ, STORED_NAME, TOPIC};
use std::collections::BTreeMap;
use wire::limits::Bound;

wire::api_types! {
    /// One of the places in which a group's events are delivered, one batch at a time.
    pub struct Slot {
        /// The name of the group, as the API shows it.
        #[schemars(transform = NAME.on())]
        pub group: String,
        /// A webhook has a slot for each concurrent request. The only slot of a trigger has an empty name.
        #[schemars(transform = ID.on())]
        pub name: String,
    }

    /// Starts the jobs of a group that has new events.
    pub struct DispatchRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The stored name of the group.
        #[schemars(transform = STORED_NAME.on())]
        pub group: String,
    }

    /// The job, which delivers the events of a slot until there are none.
    pub struct DeliverRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The slot.
        pub slot: Slot,
    }

    /// Reads the attempts that a slot should make now.
    pub struct PeekRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The slot.
        pub slot: Slot,
        /// What the slot has handled and not yet settled. The reply then has at most the event that follows.
        pub handled: Option<Streak>,
    }

    /// Consecutive events that a trigger has handled one at a time, and whose results will be settled together.
    pub struct Streak {
        /// The attempt of the first event.
        pub first: Attempt,
        /// The sequence number of the last event.
        #[schemars(transform = SEQ.on())]
        pub last: u64,
    }

    /// The next attempts of a slot. Both fields are empty if there is no event, or if the slot must wait.
    pub struct PeekResponse {
        /// The attempts of a trigger. They may run together.
        pub deliveries: Vec<Delivery>,
        /// The attempt of a webhook.
        pub post: Option<Post>,
    }

    /// Names one attempt to deliver an event.
    pub struct Attempt {
        /// The sequence number of the event.
        #[schemars(transform = SEQ.on())]
        pub seq: u64,
        /// The id of the event.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The number of the attempt, from 1.
        #[schemars(transform = OFFSET.on())]
        pub number: u32,
        /// Whether it tells the target that earlier events have expired.
        pub gap: bool,
    }

    /// The signed request to a webhook.
    pub struct Post {
        /// The attempt.
        pub attempt: Attempt,
        /// The trace context in which the event was published, if it is known.
        pub cause: String,
        /// The URL. It is empty if the event has been deleted.
        pub url: String,
        /// The headers.
        pub headers: BTreeMap<String, String>,
        /// The body.
        pub body: String,
    }

    /// How an attempt has ended. The default is a success.
    pub struct Report {
        /// What went wrong.
        #[schemars(transform = DETAIL.on())]
        pub error: Option<String>,
        /// Whether the error is a refusal, which by default is retried only briefly.
        pub is_refusal: bool,
        /// Whether another attempt would be pointless or harmful.
        pub is_final: bool,
        /// The least number of seconds until the next attempt.
        #[schemars(transform = OFFSET.on())]
        pub retry_after: u32,
        /// Whether the target has stored its success, and would run no code if it got the event again.
        pub is_stored: bool,
    }

    /// The result of an attempt.
    pub struct AttemptResult {
        /// The attempt.
        pub attempt: Attempt,
        /// It is missing if the attempt was interrupted, and may have to wait for a long time.
        pub report: Option<Report>,
    }

    /// Records the results of the attempts that one `Peek` has returned, or those of a streak.
    pub struct SettleRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The slot.
        pub slot: Slot,
        /// The results, in the order of the attempts.
        #[schemars(transform = Bound::items(0, CONCURRENCY_MAX).on())]
        pub results: Vec<AttemptResult>,
    }

    /// Ends the job of a slot, and starts another if more events have come.
    pub struct EndDeliveryRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The slot.
        pub slot: Slot,
        /// The error of the job, if it has failed.
        #[schemars(transform = Bound::bytes(0, 64 << 10).on())]
        pub why: String,
    }
}

impl Report {
    pub fn failure(mut error: String) -> Report {
        error.truncate(error.floor_char_boundary(super::DETAIL_BYTES_MAX));
        Report { error: Some(error), ..Report::default() }
    }
}
