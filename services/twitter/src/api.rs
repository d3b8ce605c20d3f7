//! The public API of the `twitter` service: its endpoints, error reasons, requests and responses.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { twitter [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler Timeline(TimelineRequest) -> TimelineResponse;
    [Grantable] reads Handler Search(SearchRequest) -> SearchResponse;
    [Grantable] reads Handler User(UserRequest) -> UserResponse;
    [Grantable] reads Handler Trends(TrendsRequest) -> TrendsResponse;
}

/// The user name is empty.
pub const MISSING_USERNAME: Reason = Reason::bad_request("missing_username");
/// The query is empty.
pub const MISSING_QUERY: Reason = Reason::bad_request("missing_query");
/// The server does not know this user.
pub const USER_NOT_FOUND: Reason = Reason::not_found("user_not_found");

const USERNAME: Bound = Bound::chars(1, 64).missing(MISSING_USERNAME, "missing username");
const LIMIT: Bound = Bound::up_to(100);

api_types! {
    /// Get the public posts of a Mastodon user.
    pub struct TimelineRequest {
        /// The user as `name` or `name@server`, with or without a leading `@`.
        #[schemars(transform = USERNAME.on())]
        pub username: String,
        /// The most posts to return, 20 by default.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
    }

    /// A user's posts.
    pub struct TimelineResponse {
        /// The posts, newest first. A private account has none.
        pub tweets: Vec<Tweet>,
        /// The provider, which is `mastodon`.
        pub source: String,
        /// When the server sent this.
        pub updated: Rfc3339,
        /// Whether this is an expired reply that is served because the server has failed.
        pub stale: bool,
    }

    /// Search public Mastodon posts.
    pub struct SearchRequest {
        /// The words to search for, or one hashtag such as `#cats`.
        #[schemars(transform = Bound::bytes(1, 500).missing(MISSING_QUERY, "missing query").on())]
        pub query: String,
        /// The most posts to return, 20 by default.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
    }

    /// The posts that match a query.
    pub struct SearchResponse {
        /// The posts, newest first.
        pub tweets: Vec<Tweet>,
        /// The provider, which is `mastodon`.
        pub source: String,
        /// When the server sent this.
        pub updated: Rfc3339,
        /// Whether this is an expired reply that is served because the server has failed.
        pub stale: bool,
    }

    /// Get the profile and the latest post of a Mastodon user.
    pub struct UserRequest {
        /// The user as `name` or `name@server`, with or without a leading `@`.
        #[schemars(transform = USERNAME.on())]
        pub username: String,
    }

    /// A user's profile and latest post.
    pub struct UserResponse {
        /// The latest public post, or null if there is none.
        pub status: Option<Tweet>,
        /// The profile.
        pub profile: Profile,
        /// The provider, which is `mastodon`.
        pub source: String,
        /// When the server sent this.
        pub updated: Rfc3339,
        /// Whether this is an expired reply that is served because the server has failed.
        pub stale: bool,
    }

    /// Get the hashtags that are trending on the Mastodon server.
    pub struct TrendsRequest {}

    /// The trending hashtags.
    pub struct TrendsResponse {
        /// Up to 20 hashtags, in the server's order.
        pub trends: Vec<Trend>,
        /// The provider, which is `mastodon`.
        pub source: String,
        /// When the server sent this.
        pub updated: Rfc3339,
        /// Whether this is an expired reply that is served because the server has failed.
        pub stale: bool,
    }

    /// A post.
    pub struct Tweet {
        /// The server's id, or a hash of it if it is not a number.
        pub id: i64,
        /// The text, without HTML. A repost starts with `RT @name: `.
        pub text: String,
        /// The author's user name.
        pub username: String,
        /// When it was posted, in the form `Mon Sep 13 13:57:37 +0000 2021`.
        pub created_at: String,
        /// The number of reposts.
        pub retweeted_count: i64,
        /// The number of favourites.
        pub favourited_count: i64,
        /// When it was posted.
        pub created: Rfc3339,
        /// The URI that identifies the post on all servers.
        pub uri: String,
    }

    /// A user's profile.
    pub struct Profile {
        /// The server's id, or a hash of it if it is not a number.
        pub id: i64,
        /// The display name.
        pub name: String,
        /// The user name.
        pub username: String,
        /// What the user says about themselves, without HTML.
        pub description: String,
        /// When the account was created, in the form `Mon Sep 13 13:57:37 +0000 2021`.
        pub created_at: String,
        /// The profile field that is called Location, if there is one.
        pub location: String,
        /// The number of followers.
        pub followers: i64,
        /// Whether the user approves each follower.
        pub private: bool,
        /// Whether the user has proved that they own a link in the profile.
        pub verified: bool,
        /// The URL of the user's picture.
        pub image_url: String,
    }

    /// A trending hashtag.
    pub struct Trend {
        /// The hashtag, with its `#`.
        pub name: String,
        /// The URL of its page.
        pub url: String,
        /// The number of posts that used it on the latest day.
        pub tweet_volume: i64,
    }
}
