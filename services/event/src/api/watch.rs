//! The requests with which a trigger waits for events, and counts those that it has not handled.

use super::{NAME, SEQ, TOPIC};

/// The prefix that marks a topic's watcher as a workflow. It is unambiguous, because function names have no colon.
pub const WORKFLOW_WATCHER: &str = "workflow:";

wire::api_types! {
    /// Asks for one `function.Wake` message as soon as the topic has an event after a position.
    pub struct WatchRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the function.
        #[schemars(transform = NAME.on())]
        pub function: String,
        /// The sequence number of the last event before the position.
        #[schemars(transform = SEQ.on())]
        pub after: u64,
    }

    /// Counts the events after a position.
    pub struct LagRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The sequence number of the last event before the position.
        #[schemars(transform = SEQ.on())]
        pub after: u64,
        /// The function or workflow. If it is in a group, that group's position applies.
        #[schemars(transform = NAME.on())]
        pub consumer: String,
    }
}
