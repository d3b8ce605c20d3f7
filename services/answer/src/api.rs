//! The public API of the `answer` service: its endpoint, error reasons, request and response.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { answer [BuiltIn]:
    [Grantable] reads Handler Question(QuestionRequest) -> QuestionResponse;
}

/// The query is empty.
pub const MISSING_QUERY: Reason = Reason::bad_request("missing_query");

/// The answer when no provider has one.
pub const UNKNOWN: &str = "Sorry I don't know 😞";

api_types! {
    /// Get a short answer about a topic, or the result of a calculation or unit conversion.
    pub struct QuestionRequest {
        /// The question, such as `who was Ada Lovelace?`, `12 * (3 + 4)` or `5 miles in km`.
        #[schemars(transform = Bound::chars(1, 500).missing(MISSING_QUERY, "need a question").on())]
        pub query: String,
    }

    /// The answer to a question.
    pub struct QuestionResponse {
        /// The answer as plain text, or `Sorry I don't know 😞`.
        pub answer: String,
        /// The URL of the page that the answer comes from, if there is one.
        pub url: String,
        /// The URL of a related picture, if there is one.
        pub image: String,
        /// Where the answer comes from: `wikipedia`, `duckduckgo` or `computed`.
        pub source: String,
        /// When the answer was fetched or computed.
        pub updated: Rfc3339,
        /// Whether this is an expired answer that is served because the provider has failed.
        pub stale: bool,
    }
}
