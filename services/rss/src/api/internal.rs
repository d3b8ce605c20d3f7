//! The internal requests with which feeds are counted, fetched and read.

use super::{ENTRIES_MAX, Enclosure, NAME};
use wire::limits::Bound;
use wire::{Rfc3339, api_types};

const ID: Bound = Bound::bytes(0, 32);
const LINE: Bound = Bound::bytes(0, 2048);
const HTML: Bound = Bound::bytes(0, 56 << 10);
const NUMBER: Bound = Bound::any();

api_types! {
    /// The reply of a request that returns nothing.
    pub struct Nothing {}

    /// Count a new feed against the account's limit.
    pub struct CountRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Stop counting a removed feed.
    pub struct UncountRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Remove a feed that exceeded the account's limit.
    pub struct UndoAddRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Start the fetch that is due.
    pub struct DueRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Fetch and parse a feed, as a durable job.
    pub struct CrawlRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The random number that identifies this fetch.
        #[schemars(transform = NUMBER.on())]
        pub run: i64,
        /// The feed's URL.
        #[schemars(transform = LINE.on())]
        pub url: String,
        /// The `ETag` of the last response.
        #[schemars(transform = LINE.on())]
        pub etag: String,
        /// The `Last-Modified` of the last response.
        #[schemars(transform = LINE.on())]
        pub last_modified: String,
    }

    /// Store the result of a successful fetch.
    pub struct StoreRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The random number that identifies the fetch.
        #[schemars(transform = NUMBER.on())]
        pub run: i64,
        /// The `max-age` of the response, in seconds.
        #[schemars(transform = NUMBER.on())]
        pub max_age: i64,
        /// The document, or null if it has not changed.
        pub document: Option<Parsed>,
    }

    /// A feed's document.
    pub struct Parsed {
        /// The feed's title.
        #[schemars(transform = LINE.on())]
        pub title: String,
        /// The URL of its web site.
        #[schemars(transform = LINE.on())]
        pub site: String,
        /// The response's `ETag`.
        #[schemars(transform = LINE.on())]
        pub etag: String,
        /// The response's `Last-Modified`.
        #[schemars(transform = LINE.on())]
        pub last_modified: String,
        /// The feed's `ttl`, in seconds.
        #[schemars(transform = NUMBER.on())]
        pub ttl: i64,
        /// The items. No two have the same id.
        #[schemars(transform = Bound::items(0, ENTRIES_MAX).on())]
        pub items: Vec<ParsedItem>,
    }

    /// An item of a feed's document.
    pub struct ParsedItem {
        /// The entry's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// A hash of the publisher's id, the other fields and the feed's URL, which shows whether the entry has changed.
        #[schemars(transform = NUMBER.on())]
        pub digest: i64,
        /// The URL of its web page.
        #[schemars(transform = LINE.on())]
        pub link: String,
        /// Its title.
        #[schemars(transform = LINE.on())]
        pub title: String,
        /// Its summary.
        #[schemars(transform = HTML.on())]
        pub summary: String,
        /// Its content.
        #[schemars(transform = HTML.on())]
        pub content: String,
        /// Its date, if it has one.
        pub date: Option<Rfc3339>,
        /// Its attached files.
        #[schemars(transform = Bound::items(0, 10).on())]
        pub enclosures: Vec<Enclosure>,
    }

    /// Record a failed fetch.
    pub struct FailedRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The random number that identifies the fetch.
        #[schemars(transform = NUMBER.on())]
        pub run: i64,
        /// What went wrong.
        #[schemars(transform = Bound::bytes(0, 8192).on())]
        pub why: String,
        /// The response's `Retry-After`, in seconds.
        #[schemars(transform = NUMBER.on())]
        pub retry_after: i64,
    }

    /// List the ids and dates of a feed's newest entries.
    pub struct NewestRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The most entries to list.
        #[schemars(transform = NUMBER.on())]
        pub count: i64,
    }

    /// The newest entries of a feed.
    pub struct NewestResponse {
        /// The date and id of each entry, newest first.
        pub entries: Vec<(Rfc3339, String)>,
    }

    /// Read entries of a feed by their ids.
    pub struct ReadRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The ids. Those of entries that no longer exist are skipped.
        #[schemars(transform = Bound::items(0, 100).each(&ID).on())]
        pub ids: Vec<String>,
    }
}
