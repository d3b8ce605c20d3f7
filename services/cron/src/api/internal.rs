//! The internal requests that make and record the attempts of a run.

use super::{BODY, CALLBACK, COUNT, HEADERS, ID, METHOD, RUN, SIGNATURE, WHY};
use std::collections::BTreeMap;
use wire::{Rfc3339, api_types};

api_types! {
    /// Read what a job sends to its callback.
    pub struct ReadContentRequest {
        /// The job's id.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// What a job sends to its callback. The default value is a plain GET.
    pub struct Content {
        /// The HTTP method in upper case. Empty means GET.
        #[schemars(transform = METHOD.on())]
        pub method: String,
        /// The caller's headers, with names in lower case.
        #[schemars(transform = HEADERS.on())]
        pub headers: BTreeMap<String, String>,
        /// The request body.
        #[schemars(transform = BODY.on())]
        pub body: String,
    }

    /// Call a job's callback once, as a durable job.
    pub struct AttemptRequest {
        /// The job's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The number of the run.
        #[schemars(transform = RUN.on())]
        pub run: i64,
        /// The time for which the run was due.
        pub fire: Rfc3339,
        /// The number of calls that the run has already made.
        #[schemars(transform = COUNT.on())]
        pub attempts_before: i64,
        /// The URL to call.
        #[schemars(transform = CALLBACK.on())]
        pub callback: String,
        /// The signature by the current secret.
        #[schemars(transform = SIGNATURE.on())]
        pub signature: String,
        /// The signature by the previous secret, or empty.
        #[schemars(transform = SIGNATURE.on())]
        pub previous_signature: String,
    }

    /// Record the result of an attempt, and end the run or schedule a retry.
    pub struct AttemptedRequest {
        /// The job's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The number of the run.
        #[schemars(transform = RUN.on())]
        pub run: i64,
        /// The time for which the run was due.
        pub fire: Rfc3339,
        /// The number of calls that the run has made, including this one.
        #[schemars(transform = COUNT.on())]
        pub attempts: i64,
        /// The HTTP status, or 0 if there was none.
        #[schemars(transform = COUNT.on())]
        pub code: i64,
        /// How long the call took, in milliseconds.
        #[schemars(transform = COUNT.on())]
        pub latency_ms: i64,
        /// Whether the call succeeded.
        pub is_done: bool,
        /// What went wrong, or empty.
        #[schemars(transform = WHY.on())]
        pub error: String,
        /// The earliest time for a retry. It is absent if a retry would not help.
        pub retry_from: Option<Rfc3339>,
    }

    /// Start the next attempt of the unfinished run. A timer sends this.
    pub struct RetryRequest {
        /// The job's id.
        #[schemars(transform = ID.on())]
        pub id: String,
    }
}
