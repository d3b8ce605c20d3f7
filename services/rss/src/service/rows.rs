//! What the service stores. Each feed is an entity, and one more entity counts the feeds of the account.

use sdk::prelude::*;

pub static FEED: Row<StoredFeed> = Row::new("feed");
/// The feed's entries in the order in which they are read. It also remembers expired entries that the publisher still
/// lists, so that they are not stored again.
pub static INDEX: Row<Vec<Indexed>> = Row::new("index");
pub static ENTRIES: Table<String, StoredEntry> = Table::new("entries").expiring();
/// The enclosures (attached files) of each entry that has any.
pub static ENCLOSURES: Table<String, Vec<StoredEnclosure>> = Table::new("enclosures").expiring();
/// The feed names that are included in [`COUNT`]. Storing them keeps the count right if a feed is added or removed
/// twice.
pub static COUNTED: Table<String, bool> = Table::new("counted");
pub static COUNT: Row<u32> = Row::new("count");

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StoredFeed {
    pub url: String,
    pub category: String,
    pub title: String,
    pub site: String,
    pub etag: String,
    pub last_modified: String,
    pub ttl_seconds: i64,
    /// The random number that identifies the fetch in progress. The result of any other fetch is ignored.
    pub run: Option<i64>,
    /// The number of failed fetches since the last success.
    pub failures: u32,
    pub last_fetched: Option<Time>,
    pub last_error: String,
    pub next_fetch: Time,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Indexed {
    pub id: String,
    pub date: Time,
    pub expires: Time,
    pub digest: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StoredEntry {
    pub feed: String,
    pub link: String,
    pub title: String,
    pub summary: String,
    pub content: String,
    pub date: Time,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StoredEnclosure {
    pub url: String,
    pub media_type: String,
    pub size: i64,
}
