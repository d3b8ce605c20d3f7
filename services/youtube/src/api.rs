//! The public API of the `youtube` service: its endpoints, error reasons, requests and responses.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { youtube [BuiltIn]:
    [Grantable, SpendsMoney] reads Handler Search(SearchRequest) -> SearchResponse;
    [Grantable] Local Embed(EmbedRequest) -> EmbedResponse;
}

/// The query is empty.
pub const MISSING_QUERY: Reason = Reason::bad_request("missing_query");
/// The URL is empty.
pub const MISSING_URL: Reason = Reason::bad_request("missing_url");
/// The URL is not that of a YouTube video.
pub const INVALID_URL: Reason = Reason::bad_request("invalid_url");

api_types! {
    /// Search YouTube for videos, channels and playlists.
    pub struct SearchRequest {
        /// The words to search for.
        #[schemars(transform = Bound::bytes(1, 500).missing(MISSING_QUERY, "missing query").on())]
        pub query: String,
    }

    /// The results of a search.
    pub struct SearchResponse {
        /// Up to 25 results, best first.
        pub results: Vec<SearchResult>,
        /// The provider: `youtube` or `invidious`.
        pub source: String,
        /// When the provider sent the results.
        pub updated: Rfc3339,
        /// Whether these are expired results that are served because the provider has failed.
        pub stale: bool,
    }

    /// A video, channel or playlist.
    pub struct SearchResult {
        /// YouTube's id.
        pub id: String,
        /// `video`, `channel` or `playlist`.
        pub kind: String,
        /// The title, as plain text.
        pub title: String,
        /// The beginning of the description, as plain text.
        pub description: String,
        /// The id of the channel that published it.
        pub channel_id: String,
        /// The name of that channel.
        pub channel_title: String,
        /// When it was published, in RFC 3339 form. It is empty if the provider does not say.
        pub published_at: String,
        /// `none`, `upcoming`, `live` or `completed`.
        pub broadcasting: String,
        /// Its URL at YouTube.
        pub url: String,
    }

    /// Get the HTML that embeds a video.
    ///
    /// This makes no call to YouTube and does not check that the video exists.
    pub struct EmbedRequest {
        /// The URL of a video, short or live stream. A start time in `t` or `start` is kept.
        #[schemars(transform = Bound::bytes(1, 2048).missing(MISSING_URL, "missing url").on())]
        pub url: String,
    }

    /// The URLs of a video and the HTML that embeds it.
    pub struct EmbedResponse {
        /// The URL of the video's page.
        pub long_url: String,
        /// The short form of that URL.
        pub short_url: String,
        /// The URL of the player.
        pub embed_url: String,
        /// An `iframe` element with the player.
        pub html_script: String,
    }
}
