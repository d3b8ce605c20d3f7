//! The internal requests of `search`. Clients cannot call them.

use super::*;

api_types! {
    /// Runs an end user's search on the entity of its index.
    pub struct FindRequest {
        /// The search to run.
        pub search: SearchRequest,
        /// The id of the end user who is searching. The index's read rule applies to this user. The id is empty if the
        /// user is not signed in.
        #[schemars(transform = NEW_ID.on())]
        pub user: String,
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
