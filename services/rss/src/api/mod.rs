//! The public API of the `rss` service: its endpoints, error reasons, requests and responses.

pub(crate) mod internal;

use internal::*;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { rss [BuiltIn]:
    [ChangesDefinitions] settles Command Add(AddRequest) -> AddResponse, key name;
    [Grantable, ChangesDefinitions] frees Command Remove(RemoveRequest) -> RemoveResponse, key name;
    [Grantable, RevealsCredentials] reads Handler Feed(FeedRequest) -> FeedResponse;
    [Grantable, RevealsCredentials] Gather List(ListRequest) -> ListResponse, page(feeds: Feed, 1000..1000);
    internal Command Count(CountRequest) -> Nothing, key(|_| REGISTRY.into(), "the account");
    internal frees Command Uncount(UncountRequest) -> Nothing, key(|_| REGISTRY.into(), "the account");
    internal frees Command UndoAdd(UndoAddRequest) -> Nothing, key name;
    internal Command Due(DueRequest) -> Nothing, key name;
    internal Handler Crawl(CrawlRequest) -> Nothing;
    internal body(4 << 20) Command Store(StoreRequest) -> Nothing, key name;
    internal Command Failed(FailedRequest) -> Nothing, key name;
    internal Query Newest(NewestRequest) -> NewestResponse, key name;
    internal Query Read(ReadRequest) -> FeedResponse, key name;
}

/// The entity that counts an account's feeds.
const REGISTRY: &str = "~feeds";
/// The most feeds of one account.
pub const FEEDS_MAX: u32 = 1000;
/// The most entries that are kept of one feed.
pub const ENTRIES_MAX: usize = 500;

/// The name is empty.
pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
/// The URL is empty, or is not an `http` or `https` URL.
pub const INVALID_URL: Reason = Reason::bad_request("invalid_url");
/// The account has no feed of this name.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The account has [`FEEDS_MAX`] feeds already.
pub const TOO_MANY_FEEDS: Reason = Reason::too_many("too_many_feeds");

const NAME: Bound = Bound::chars(1, 128).missing(MISSING_NAME, "name is required");
const LABEL: Bound = Bound::chars(0, 128);

api_types! {
    /// Follow an RSS, Atom or JSON feed.
    ///
    /// It is fetched at once in the background, and then about every 15 minutes.
    pub struct AddRequest {
        /// Your name for the feed. If the name exists, its URL and category are replaced and its entries stay.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The feed's public http or https URL.
        #[schemars(transform = Bound::bytes(1, 2048).missing(INVALID_URL, "invalid url: it is required").on())]
        pub url: String,
        /// A category of your choice, such as `news`.
        #[schemars(transform = LABEL.on())]
        pub category: String,
    }

    /// The feed was added. List shows whether it could be read.
    pub struct AddResponse {}

    /// Stop following a feed and delete its entries. An unknown name is not an error.
    pub struct RemoveRequest {
        /// The feed's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The feed is gone.
    pub struct RemoveResponse {}

    /// Read the entries of one feed or of all feeds, newest first.
    pub struct FeedRequest {
        /// The feed's name. If it is empty, the entries of all feeds are merged.
        #[schemars(transform = LABEL.on())]
        pub name: String,
        /// The most entries to return, 25 by default.
        #[schemars(transform = Bound::up_to(100).on())]
        pub limit: i64,
        /// The number of entries to skip.
        #[schemars(transform = Bound::up_to(10_000).on())]
        pub offset: i64,
        /// If set, only feeds of this category are merged. It is ignored if `name` is set.
        #[schemars(transform = LABEL.on())]
        pub category: String,
    }

    /// A page of entries.
    pub struct FeedResponse {
        /// The entries, ordered by descending date and then by id.
        pub entries: Vec<Entry>,
    }

    /// An article, episode or other item of a feed.
    pub struct Entry {
        /// The MD5 of the id that the publisher gave the entry, in hex. If the publisher gave several entries the same
        /// id, each still gets a different value here.
        pub id: String,
        /// The URL of the feed.
        pub feed: String,
        /// The URL of the entry's web page.
        pub link: String,
        /// The title, as plain text.
        pub title: String,
        /// The summary, as sanitised HTML.
        pub summary: String,
        /// The full content as sanitised HTML, if the feed has it.
        pub content: String,
        /// When the entry was published, or first seen if it is `undated`.
        pub date: Rfc3339,
        /// Whether the feed gives no readable date for the entry.
        pub undated: bool,
        /// The entry's first ten files, such as the audio of an episode.
        pub enclosures: Vec<Enclosure>,
    }

    /// A file that belongs to an entry.
    pub struct Enclosure {
        /// The file's URL.
        #[schemars(transform = Bound::bytes(0, 2048).on())]
        pub url: String,
        /// Its media type, such as `audio/mpeg`, if the feed states one.
        #[schemars(transform = Bound::bytes(0, 256).on())]
        pub media_type: String,
        /// Its size in bytes, or 0 if the feed does not state it.
        #[schemars(transform = Bound::range(0, i64::MAX).on())]
        pub size: i64,
    }

    /// List the feeds that you follow, with the result of their last fetch.
    pub struct ListRequest {
        /// The most feeds to return, 1000 by default.
        #[schemars(transform = Bound::up_to(1000).on())]
        pub limit: i64,
        /// The cursor of the previous page.
        #[schemars(transform = Bound::bytes(0, 2048).on())]
        pub cursor: String,
    }

    /// A page of feeds.
    pub struct ListResponse {
        /// The feeds, ordered by name.
        pub feeds: Vec<Feed>,
        /// The cursor of the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// A feed that you follow.
    pub struct Feed {
        /// A number that is derived from the name.
        pub id: String,
        /// Your name for the feed.
        pub name: String,
        /// The feed's URL.
        pub url: String,
        /// Your category for the feed.
        pub category: String,
        /// The publisher's title for the feed.
        pub title: String,
        /// The URL of the publisher's web site.
        pub site: String,
        /// When the feed was last fetched successfully, or null if it never was.
        pub last_fetched: Option<Rfc3339>,
        /// Why the last fetch failed. It is empty after a success.
        pub last_error: String,
        /// When the next fetch is due.
        pub next_fetch: Rfc3339,
    }
}
