//! The internal requests that extend the request ids of failed events.

use super::*;

/// The most events of one job.
pub(crate) const JOB_EVENTS_MAX: usize = 100;
const EVENTS: Bound = Bound::items(0, JOB_EVENTS_MAX);

wire::api_types! {
    /// Starts the job for the extensions that are due. A timer sends it, and so does a job that has failed.
    pub struct BeginProtectingRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The error of the job, if it has failed.
        #[schemars(transform = Bound::bytes(0, 64 << 10).on())]
        pub why: String,
    }

    /// An event whose request ids are to be extended.
    pub struct ProtectedEvent {
        /// The stored name of its group.
        #[schemars(transform = STORED_NAME.on())]
        pub group: String,
        /// Its sequence number.
        #[schemars(transform = SEQ.on())]
        pub seq: u64,
        /// The request id of its deliveries or, for a trigger, the entity of its journal.
        #[schemars(transform = NAME.on())]
        pub target: String,
        /// The revision of its row when the job began.
        #[schemars(transform = SEQ.on())]
        pub revision: u64,
        /// Whether a worker may have seen the event in an earlier form.
        pub is_upgraded: bool,
    }

    /// The job that extends request ids.
    pub struct ProtectRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The events.
        #[schemars(transform = EVENTS.on())]
        pub events: Vec<ProtectedEvent>,
    }

    /// Records the result of that job.
    pub struct EndProtectingRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The events.
        #[schemars(transform = EVENTS.on())]
        pub events: Vec<ProtectedEvent>,
        /// The request ids of deliveries under which a worker has written.
        #[schemars(transform = EVENTS.each(&NAME).on())]
        pub used: Vec<String>,
        /// When the ids now expire.
        pub until: Rfc3339,
    }
}
