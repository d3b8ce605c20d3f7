//! The internal request of live pages.

use super::*;

/// A page has up to 1,000 records, and each shows its id in one of two fields.
const PAGE_IDS: Bound = Bound::items(0, 2000).each(&ID);

api_types! {
    /// Asks which records `expand` depends on for a page.
    pub struct ExpandedRequest {
        /// The id of the page's table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The page's reader and its `expand`.
        pub bindings: Bindings,
        /// The ids of the page's records.
        #[schemars(transform = PAGE_IDS.on())]
        pub ids: Vec<String>,
    }

    /// The records that `expand` depends on.
    pub struct Expanded {
        /// Queries that match those records, and the records that would be added if they were created or made visible.
        pub queries: Vec<InterestsRequest>,
    }
}

impl Addressed for ExpandedRequest {
    fn address(&self) -> &str {
        &self.table
    }
}
