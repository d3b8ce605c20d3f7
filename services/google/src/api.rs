//! The public API of the `google` service: its endpoint, error reasons, request and response.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { google [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler Search(SearchRequest) -> SearchResponse;
}

/// The query is empty.
pub const MISSING_QUERY: Reason = Reason::bad_request("missing_query");

api_types! {
    /// Search the web, with safe search on.
    pub struct SearchRequest {
        /// The words to search for.
        #[schemars(transform = Bound::chars(1, 2048).missing(MISSING_QUERY, "missing query").on())]
        pub query: String,
    }

    /// The results of a web search.
    pub struct SearchResponse {
        /// Up to 10 results, best first.
        pub results: Vec<SearchResult>,
        /// The provider: `searxng` or `brave`.
        pub source: String,
        /// When the provider sent the results.
        pub updated: Rfc3339,
        /// Whether these are expired results that are served because the provider has failed.
        pub stale: bool,
    }

    /// A web page that matches the query.
    pub struct SearchResult {
        /// A hash of the URL.
        pub id: String,
        /// Always `result`.
        pub kind: String,
        /// The page's title, as plain text.
        pub title: String,
        /// An excerpt from the page, as plain text.
        pub snippet: String,
        /// The page's URL.
        pub url: String,
        /// The host name of the URL.
        pub display_url: String,
    }
}
