//! The internal requests of `search`. Clients cannot call them.

use super::*;

api_types! {
    /// Runs a search on the entity of its index.
    pub struct FindRequest {
        /// The search to run.
        pub search: SearchV2Request,
        /// The id of the end user who is searching. The index's read rule applies to this user. The id is empty if the
        /// user is not signed in, and absent if the caller is not an end user.
        #[schemars(transform = NEW_ID.on())]
        pub user: Option<String>,
    }

    /// The result of a search.
    pub struct FindResponse {
        /// The page of matches.
        pub page: SearchResponse,
        /// Whether the index is waiting for its re-indexing to be started.
        pub needs_reindexing: bool,
    }

    /// Re-indexes the next batch of records.
    pub struct ReindexRequest {
        /// The name of the index.
        #[schemars(transform = NAME.on())]
        pub index: String,
    }

    /// The batch is re-indexed.
    pub struct ReindexResponse {}
}
