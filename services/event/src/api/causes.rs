//! The request with which a trigger finds the traces that its events belong to.

use super::TOPIC;
use wire::limits::Bound;

const ID: Bound = Bound::bytes(0, 64);
const IDS: Bound = Bound::items(0, 256).each(&ID);

wire::api_types! {
    /// Reads the trace contexts in which events were published.
    pub struct CausesRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The ids of the events.
        #[schemars(transform = IDS.on())]
        pub ids: Vec<String>,
    }

    /// The trace contexts of events.
    pub struct Causes {
        /// One context for each id, which is empty if it is not known.
        pub contexts: Vec<String>,
    }
}

impl CausesRequest {
    /// Asks for the contexts of `events`.
    pub fn of(topic: &str, events: &[super::TopicEvent]) -> CausesRequest {
        CausesRequest { topic: topic.into(), ids: events.iter().map(|event| event.id.clone()).collect() }
    }
}
